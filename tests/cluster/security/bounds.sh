#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A host bounds each guest and each user's guests, and one guest does not drive the others home.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" bounds.sh
# shellcheck source=tests/lib/holders.sh
. "$(dirname "$0")/../../lib/holders.sh"

away() { # NAME USER MIB
	hold "$1" n1 -u "$2"
	holds "$1" "$3"
	wait_for "$1 goes to n2" 60 on n1 godwit migrate "$pid" n2
	on n1 godwit pin "$pid" >/dev/null
}
pid_of() { cat "$work/$1/pid"; }
comes_home() { expect_soon "$2" n1 Where "{\"pid\":$(pid_of "$1")}" 'r["state"] == "home"'; }
stays() { is "$1 stays" n2 "$(place n1 "$(pid_of "$1")")"; }
refused() { says "$1" 1 "$2" on n1 sh -c 'godwit migrate "$0" n2 2>&1 || exit 1' "$(pid_of "$3")"; }

# shellcheck disable=SC2329 # called by aside
memory() {
	up 2
	set_config n2 '[guests]' 'each-memory = 100M' 'user-memory = 150M'
	away other daemon 70
	away first games 10
	away second games 30
	holds first 130
	comes_home first "one that outgrows each-memory is sent home"
	logs "and the log says why" n2 "more than \[guests\] each-memory allows"
	refused "it is not let in again" "each-memory = 100 MB" first
	stays second
	holds first 5
	wait_for "until it is smaller" 60 on n1 godwit migrate "$(pid_of first)" n2
	holds second 80
	holds first 60
	comes_home second "of a user's guests that outgrow user-memory, the biggest is sent home"
	refused "and is not let in again" "user-memory = 150 MB" second
	stays first
	stays other
	for name in first second other; do let_end $name; done
}

# shellcheck disable=SC2329
processes() {
	up 2
	set_config n2 '[guests]' 'each-processes = 6' 'user-processes = 2'
	away first games 1
	away second games 1
	hold third n1 -u games
	refused "a user has user-processes there" "user-processes = 2" third
	set_config n2 '[guests]' 'each-processes = 6'
	start maker n1 -u games "$python" -ISc 'import os, sys, threading, time
def wait_for(name):
    while not os.path.exists(sys.argv[1] + name): time.sleep(0.05)
wait_for("/go")
child = os.fork()
threads = [threading.Thread(target=wait_for, args=["/stop"]) for _ in range(2 if child else 4)]
for t in threads: t.start()
for t in threads: t.join()
if child: print(os.wait()[1])' "$work/maker"
	echo 0 >"$work/maker.want"
	wait_for "it goes to n2" 60 on n1 godwit migrate "$pid" n2
	: >"$work/maker/go"
	logs "its children and threads count for each-processes" n2 "more than \[guests\] each-processes allows"
	stays first
	stays second
	for name in maker first second third; do let_end $name; done
}

# Of its time over three seconds, in percent.
share() { on n2 "$python" -ISc 'import os, sys, time
def ns(): return sum(int(open(f"/proc/{pid}/schedstat").read().split()[0]) for pid in sys.argv[1:])
before, begun = ns(), time.monotonic_ns()
time.sleep(3)
print(100 * (ns() - before) // (time.monotonic_ns() - begun))' "$@"; }
at_most() { if [ "$3" -le "$2" ]; then ok "$1"; else bad "$1: $3 %"; fi; }
# shellcheck disable=SC2329
processors() {
	local guests
	up 2
	set_config n2 '[guests]' 'each-cpus = 0.1'
	for name in first second third; do
		rest=0 steady $name n1 -u games
		wait_for "$name goes to n2" 60 on n1 godwit migrate "$pid" n2
		on n1 godwit pin "$pid" >/dev/null
	done
	read -ra guests < <(on n2 ps -eo pid=,uid= | awk '$2 > 65535 || $2 < 0 { printf "%s ", $1 }')
	is "there are three guests" 3 ${#guests[@]}
	at_most "each gets each-cpus" 13 "$(share "${guests[0]}")"
	set_config n2 '[guests]' 'each-cpus = 0.5' 'user-cpus = 0.15'
	wait_for "a reload holds for those that are there" 20 on n2 grep -q 'user-.*-150/guest-.*-500' "/proc/${guests[2]}/cgroup"
	at_most "together they get user-cpus" 19 "$(share "${guests[@]}")"
	set_config n2 '[guests]'
	wait_for "and without the settings, no group holds them" 20 on n2 sh -c '! grep -q guest- "/proc/$0/cgroup"' "${guests[2]}"
	for name in first second third; do let_end $name; done
}

aside memory
aside processes
aside processors

echo "# without any bound, the guest that takes the host's memory goes"
small_nodes 2
godwit sandbox memory n1 2G
expect_soon "home has room for both" n1 Nodes '{}' "any(x['name'] == 'n1' and x['memory'] == 2 << 30 for x in r['nodes'])"
set_config n2 '[policy]' 'usher-percent = 0'
away big games 220
away growing games 1
want growing 200
comes_home growing "the one that grows is sent home"
stays big
holds growing 1
let_end big
let_end growing
result
