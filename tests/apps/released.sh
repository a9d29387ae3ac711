#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A cluster in the middle of an upgrade: n1 and n2 run this version, n3 and n4 a released one, which is built from git.
# They know each other, the common verbs work with the other version's daemon, and the released test programs say the
# same when they move among all four, from a home of either version. Then n3 and n4 are upgraded while processes are away.
#
#   released.sh [DIRECTORY-OF-PROGRAMS [--seed N] [NAME...]]      GODWIT_RELEASE=COMMIT: only that one, instead of all at once
# check: timeout 3600
set -u
first=054a9ba
if [ -z "${GODWIT_RELEASE-}" ]; then
	set -o pipefail
	runs=() status=0
	for release in $first 009cd901; do
		(GODWIT_RELEASE=$release "$0" "$@" 2>&1 | sed -u "s/\$/ [$release]/") &
		runs+=($!)
	done
	for run in "${runs[@]}"; do
		wait "$run"
		case $? in 0) ;; 77) [ $status = 1 ] || status=77 ;; *) status=1 ;; esac
	done
	[ $status != 77 ] || echo "released.sh: not every release can be tried here; skipped"
	exit $status
fi
arguments=("${@:2}")
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" released.sh "${1-}"

release=$GODWIT_RELEASE
tree=$bin/../tests/released-$release # kept for the next run
old=$tree/build/src

# The first release's proc-threads gets today's check of /proc/self/maps: the released one fails without any move if mappings merge between two reads.
build_release() {
	rm -rf "$tree" && mkdir -p "$tree" && git -C "$lib/../.." archive "$release" | tar -x -C "$tree" &&
		sed -i 's/from >= last/to > last/' "$tree/tests/programs/proc-threads.c" &&
		meson setup "$tree/build" "$tree" && ninja -C "$tree/build" -t targets all >"$tree/targets" &&
		sed -En 's,^((src|tests/(programs|lib))/.*): c_LINKER$,\1,p' "$tree/targets" | xargs ninja -C "$tree/build" && : >"$tree/built"
}
if [ ! -e "$tree/built" ]; then
	git -C "$lib" cat-file -e "$release^{commit}" 2>/dev/null || { echo "released.sh: git does not have commit $release; skipped"; exit 77; }
	build_release >"$work/build.log" 2>&1 || { bad "the released version cannot be built: $(tail "$work/build.log")"; exit 1; }
fi

# A release need not know the sandbox's settings, and the first one has no tree of files.
[ "$release" = $first ] && launcher_options='--exec all' || launcher_options='"$@"'
mkdir "$work/mixed"
cat >"$work/mixed/godwitd" <<EOF
#!/bin/bash
[ ! -e ${work@Q}/"new-\$HOSTNAME" ] || exec ${bin@Q}/godwitd "\$@"
exec ${old@Q}/godwitd "\$@" --config /dev/null
EOF
cat >"$work/mixed/godwit-launcher" <<EOF
#!/bin/bash
[ ! -e ${work@Q}/"new-\$HOSTNAME" ] || exec ${bin@Q}/godwit-launcher "\$@"
exec ${old@Q}/godwit-launcher $launcher_options
EOF
chmod 755 "$work/mixed/"*
touch "$work/new-n1" "$work/new-n2"
GODWIT_LIBEXEC=$work/mixed up 4 --cpus-per-node 2
for node in n1 n3; do
	expect_soon "$node sees all" $node Nodes '{}' 'len(r["nodes"]) == 4 and all(x["state"] == "up" for x in r["nodes"])'
done
version() { "$1/godwitd" --version | cut -d ' ' -f 2; }
expect "each node tells its version" n1 Nodes '{}' \
	"[v for _, v in sorted((x['name'], x['version']) for x in r['nodes'])] == ['$(version "$bin")'] * 2 + ['$(version "$old")'] * 2"
# Two versions may have one number.
runs() { on "$1" sh -c 'readlink "/proc/$(pgrep -o -x godwitd)/exe"'; }
is "n3 runs the release" "$(realpath "$old/godwitd")" "$(runs n3)"

mkdir "$work/project"
for i in 1 2 3 4 5 6 7 8; do echo "int f$i(void) { return $i; }" >"$work/project/$i.c"; done
echo 'all: 1.o 2.o 3.o 4.o 5.o 6.o 7.o 8.o; @echo built $^' >"$work/project/Makefile"
head -c 3000000 /dev/urandom >"$work/bytes"
sum=$(cksum <"$work/bytes")

# verbs DIRECTORY-OF-PROGRAMS FROM TO
verbs() {
	local godwit=(on "$2" "$1/godwit") what job=job$((++jobs))
	what="$("$1/godwit" --version | head -n 1) on $2"
	says "$what: nodes" 0 "$3" "${godwit[@]}" nodes
	says "$what: run" 7 said "${godwit[@]}" run --node "$3" sh -c 'echo said; exit 7'
	says "$what: exec" 7 "$3" "${godwit[@]}" exec --node "$3" sh -c 'hostname; exit 7'
	says "$what: exec reads a file" 0 "$sum" "${godwit[@]}" exec --node "$3" cksum <"$work/bytes"
	says "$what: exec reads a pipe" 0 "$sum" "${godwit[@]}" exec --node "$3" cksum < <(cat "$work/bytes")
	says "$what: make" 0 'built 1.o' "${godwit[@]}" make -B -j8 -C "$work/project"
	steady "$job" "$2"
	says "$what: migrate" 0 "$3" "${godwit[@]}" migrate "$pid" "$3"
	says "$what: where" 0 "$3" "${godwit[@]}" where "$pid"
	says "$what: why" 0 "$3" "${godwit[@]}" why "$pid"
	says "$what: ps" 0 "$pid" "${godwit[@]}" ps
	let_end "$job"
}
jobs=0
for commands in "$bin" "$old"; do
	verbs "$commands" n1 n3
	verbs "$commands" n3 n1
done

if [ "$release" != $first ]; then
	says "this version reads a file of the release" 0 "$sum" on n1 cksum "/run/mfs/n3$work/bytes"
	says "and the other way round" 0 "$sum" on n3 cksum "/run/mfs/n1$work/bytes"
fi

mkfifo "$work/go"
lacks_of_the_first() {
	says "a token is not said to serve more nodes than it does" 3 "does not know --uses" on n3 godwit token --uses 3
	says "patience that the daemon does not know" 0 "does not know --patience" on n3 godwit run --patience 1h true
	# 28: madvise, 102: MADV_GUARD_INSTALL, 9: mmap
	start guard n3 perl -e 'open F, $ARGV[0]; syscall(28, syscall(9, 0, 4096, 3, 0x22, -1, 0), 4096, 102) < 0 and print $!' "$work/go"
	says "a process of the released version leaves" 0 n1 on n3 godwit migrate "$pid" n1
	guard_tried() { : <>"$work/go" && test -s "$work/guard/status"; }
	wait_for "and asks for a guard" 30 guard_tried
	is "which it does not get, as its home could not remove it" "Invalid argument" "$(cat "$work/guard/out")"
}
[ "$release" != $first ] || lacks_of_the_first

start flood n3 "$python" -IS -c 'import signal, sys
signal.signal(signal.SIGALRM, lambda *_: None)
print("ready", flush=True)
open(sys.argv[1])
signal.setitimer(signal.ITIMER_REAL, 5e-5, 5e-5)
sum(range(10 ** 7))
signal.setitimer(signal.ITIMER_REAL, 0)' "$work/go"
wait_for "another one is ready" 30 grep -q ready "$work/flood/out"
says "and leaves" 0 n1 on n3 godwit migrate "$pid" n1
flood_ended() { : <>"$work/go" && test -s "$work/flood/status"; }
wait_for "a flood of signals does not starve it" 30 flood_ended
is "and it ends well" 0 "$(cat "$work/flood/status")"

for node in n1 n3; do
	[ -e "$work/new-$node" ] || [ "$release" != $first ] && home=() || home=(--released-home)
	if on $node env GODWIT_BUILD="$tree/build" "$python" "$lib/moved_by_daemon.py" "${home[@]}" "${arguments[@]}"; then
		ok "programs whose home is $node"
	else
		bad "programs whose home is $node"
		grep -h -e 'error:' -e 'is lost' -e 'was lost' -e 'signal 9' "$dir"/n?/log | sort | tail -n 100 # they lie far back in the logs
	fi
done

declare -A pids
ways='n1-n4 n3-n1 n3-n4'
for way in $ways; do
	steady "$way" "${way%-*}"
	pids[$way]=$pid
	says "$way: it leaves before the upgrade" 0 "${way#*-}" on "${way%-*}" godwit migrate "$pid" "${way#*-}"
done
for node in n3 n4; do
	touch "$work/new-$node"
	godwit sandbox kill $node launcher && godwit sandbox kill $node daemon || bad "$node cannot be upgraded"
done
for node in n1 n3 n4; do
	expect_soon "after the upgrade, $node sees all" $node Nodes '{}' '[x["state"] for x in r["nodes"]] == ["up"] * 4 and len({x["version"] for x in r["nodes"]}) == 1'
	expect_soon "$node has a launcher" $node Status '{}' 'r["launcher"]'
	is "$node runs this version" "$(realpath "$bin/godwitd")" "$(runs $node)"
done
for way in $ways; do
	beats "$way" || bad "$way: it does not compute"
	expect_soon "$way: its home knows where it is" "${way%-*}" Where "{\"pid\":${pids[$way]}}" "r['node'] == '${way#*-}'"
	for to in n2 n4 home; do
		says "$way: it goes to $to" 0 '' on "${way%-*}" godwit migrate "${pids[$way]}" $to
	done
	let_end "$way"
done
result
