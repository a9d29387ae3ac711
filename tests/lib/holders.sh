# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154 # after lib.sh
#
# Programs that hold as much memory as a test says, on small nodes.

# Whenever the file "want" beside its output changes, it holds that many MiB and says so in the file "has".
holder='import os, sys, time
with open(sys.argv[1] + "/self", "w") as f: print(os.getpid(), file=f)
chunks, beat = [], os.open(sys.argv[1] + "/beat", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
while not os.path.exists(sys.argv[1] + "/stop"):
    with open(sys.argv[1] + "/want") as f: want = int(f.read())
    if want != len(chunks):
        del chunks[want:]
        while len(chunks) < want: chunks.append(bytes([len(chunks) % 251]) * (1 << 20))
        with open(sys.argv[1] + "/has", "w") as f: print(want, file=f)
    os.write(beat, b".")
    time.sleep(0.05)
sys.exit(any(c.count(i % 251) != len(c) for i, c in enumerate(chunks)))'
wrapper=()
want() { echo "$2" >"$work/$1/want.new" && mv "$work/$1/want.new" "$work/$1/want"; }
holds() { # NAME MIB
	want "$@"
	wait_quietly 60 grep -qx "$2" "$work/$1/has" || { bad "$1 does not get $2 MiB"; exit 1; }
}
hold() { # NAME NODE [-u USER]: starts one
	mkdir "$work/$1"
	: >"$work/$1.want"
	want "$1" 1
	start "$@" "${wrapper[@]}" "$python" -IS -c "$holder" "$work/$1"
	holds "$1" 1
	pid=$(cat "$work/$1/self")
}
guest() { # NAME MIB: one of n1 that gets its memory on n2
	hold "$1" n1
	wait_for "$1 goes to n2" 60 on n1 godwit migrate "$pid" n2
	on n1 godwit pin "$pid" >/dev/null
	holds "$@"
}
lives() { if beats "$1" && [ ! -e "$work/$1/status" ]; then ok "$1 lives"; else bad "$1 has ended or stands still"; fi; }
order() { on "$1" godwit node "$2" >/dev/null || bad "$2 on $1"; }
open_for_guests() { # NODE
	expect_soon "n1 sees room on $1" n1 Nodes '{}' \
		"any(x['name'] == '$1' and x['state'] == 'up' and not x['blocked'] and x['free'] > 250 << 20 for x in r['nodes'])"
}
# What a machine's init does to a program of that name.
signal_all() { # NODE SIGNAL NAME
	# shellcheck disable=SC2016 # expanded in the node
	on "$1" sh -c 'for p in /proc/[0-9]*; do [ "$(cat "$p/comm")" != "$2" ] || kill -"$1" "${p#/proc/}"; done' sh "$2" "$3" 2>/dev/null
}
small_nodes() { # HOW MANY [OPTION...]
	local n=$1 i size
	size=$(node_mib 400)
	spare_memory
	up "$@"
	for ((i = 1; i <= n; i++)); do
		godwit sandbox memory "n$i" "${size}M" || { echo "$test_name: no control group for memory here; skipped"; exit 77; }
	done
	expect_soon "the nodes are small" n1 Nodes '{}' "sum(x['state'] == 'up' and x['memory'] == $size << 20 for x in r['nodes']) == $n"
}
