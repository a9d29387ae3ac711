#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 700
#
# The main job of the cluster, with real daemons and programs: jobs that are started on one node spread over all by themselves
# and give the same output as at home; a process that is older than the daemon moves, and so does one of an ordinary user.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" spread.sh

for program in awk perl sha256sum; do
	command -v $program >/dev/null || { echo "spread.sh: there is no $program; skipped"; exit 77; }
done

# Some seconds of CPU time each.
# shellcheck disable=SC2016 # the programs' own variables
awk_job='BEGIN { for (i = 1; i < N * 1000000; i++) { x = (x * 31 + i) % 1000003; if (x % 100000 == 7) print i, x } print x }'
# shellcheck disable=SC2016
perl_job='my ($x, $n) = (1, shift); for my $i (1 .. $n * 1000000) { $x = ($x * 31 + $i) % 1000003; print "$i $x\n" if $x % 100000 == 7 } print "$x\n"'
python_job='import hashlib, sys
h = hashlib.sha256()
for i in range(int(sys.argv[1]) * 100000):
    h.update(str(i).encode() * 20)
    if i % 50000 == 0: print(i, h.hexdigest(), flush=True)
print(h.hexdigest())'
declare -A job
job[a]="awk -v N=12 \$awk_job" job[c]="perl -e \$perl_job 12" job[e]="python3 -c \$python_job 50"
job[b]=${job[a]} job[d]=${job[c]} job[f]=${job[e]}
command_of() { # the words of a job, in the array "words"
	local w
	words=()
	for w in ${job[$1]}; do
		case $w in
		\$*) w=${w#\$}; words+=("${!w}") ;;
		*) words+=("$w") ;;
		esac
	done
}

echo "# what the jobs say when nothing moves"
for pair in ab cd ef; do
	command_of "${pair:0:1}"
	"${words[@]}" | tee "$work/${pair:0:1}.want" >"$work/${pair:1}.want" &
done
wait
[ -s "$work/a.want" ] && [ -s "$work/c.want" ] && [ -s "$work/e.want" ] || { echo "spread.sh: a job does not run here; skipped"; exit 77; }

# Two nodes, of which n2 keeps its guests.
# shellcheck disable=SC2317,SC2329 # called by aside
pair() {
	up 2
	on n2 sh -c 'printf "\n[policy]\nresidence-ms = 3600000\n" >>/run/godwit-state/godwit.conf'
	call n2 NodeSet '{"action":"reload"}' || bad "the configuration of n2"
	expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
}

# shellcheck disable=SC2317,SC2329 # called by aside
swamped() {
	pair
	start busy n1 sh -c 'while :; do :; done'
	local busy=$pid
	start opener n1 godwit run "$python" -IS -c 'import os
while True: os.close(os.open("/dev/null", os.O_RDONLY))'
	expect_soon "one that the balancer has sent, and that only calls, need not stay its time" n1 Processes '{}' \
		"any(x['pid'] == $pid and x['moves'] >= 2 for x in r['processes'])"
	on n1 kill "$pid" "$busy"
}
aside swamped

# shellcheck disable=SC2317,SC2329 # called by aside
expected() {
	echo "# a program on its way counts once, also when its host has told of it"
	export GODWIT_FAULT_FILE=$work/faults
	echo shep-frozen:hold >"$work/faults"
	pair
	start crowd n1 setsid sh -c 'while :; do :; done & while :; do :; done'
	local crowd=$pid
	expect_soon "home is busy" n1 Nodes '{}' 'any(x["self"] and x["programs"] > 1.8 for x in r["nodes"])'
	start leaver n1 godwit run perl -e '1 while 1'
	wait_for "its move stands" 60 on n1 pgrep -r T -x godwit-shepherd
	expect_soon "its host has gossiped" n1 Nodes '{}' \
		"any(not x['self'] and __import__('time').time() * 1e6 - x['age_ms'] * 1e3 > ${EPOCHREALTIME/[.,]/} + 1e5 for x in r['nodes'])"
	expect "the host is still the better node" n1 Place '{}' 'r["node"] == "n2"'
	on n1 pkill -CONT -x godwit-shepherd
	on n1 kill -TERM -- "$pid" "-$crowd"
}
aside expected

# shellcheck disable=SC2317,SC2329 # called by aside
workers() {
	pair
	start crowd n1 sh -c 'while :; do :; done'
	crowd=$pid
	# Samples are a second apart, so that they have measured the second child when it begins to compute.
	for nap in 0.1 2.5; do
		echo "# a child that was born on a host, and that a call brings home after $nap s, while it sets itself up"
		# shellcheck disable=SC2016 # perl's own
		start "server$nap" n1 godwit run --node n2 perl -e 'select undef, undef, undef, 0.1 until -e $ARGV[0];
			if (!fork) { select undef, undef, undef, $ARGV[1]; syscall 26, 0, 0, 4; 1 while 1 } wait' "$work/server$nap/away" "$nap"
		expect_soon "its parent goes to its node" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2" and r["state"] == "away"'
		expect_soon "home is busy" n1 Status '{}' 'r["load"] > 0.9'
		: >"$work/server$nap/away"
		wait_for "it is born" 30 on n1 pgrep -P "$pid"
		child=$(on n1 pgrep -P "$pid")
		expect_soon "it comes home for the call" n1 History '{}' "any(x['event'] == 'home' and x['pid'] == $child for x in r['events'])"
		expect_soon "and leaves" n1 History '{}' "any(x['event'] == 'moved' and x['pid'] == $child for x in r['events'])"
		expect "at once, as a new program" n1 History '{}' "any(x['pid'] == $child and 'new program' in x['why'] for x in r['events'])"
		on n1 kill "$child"
		wait_quietly 60 test -s "$work/server$nap/status" || bad "it does not end"
	done

	echo "# one that has only polled on a host is not held to be costly there"
	# shellcheck disable=SC2016 # perl's own
	start poller n1 godwit run --home perl -e 'mkdir "$ARGV[0].not"; select undef, undef, undef, 0.1 until -e $ARGV[0]; syscall 26, 0, 0, 4; 1 while 1' "$work/poller/work"
	wait_for "it has begun" 30 test -e "$work/poller/work.not"
	says "it is sent away" 0 n2 on n1 godwit migrate "$pid" n2
	expect_soon "it polls for some seconds" n1 Why "{\"pid\":$pid}" 'sum(x["forwarded"] for x in r["calls"]) > 80'
	: >"$work/poller/work"
	expect_soon "the balancer sends it away again" n1 History '{}' "sum(x['event'] == 'moved' and x['pid'] == $pid for x in r['events']) == 2"
	is "before a costly one would get another try" yes "$(on n1 awk '{ print $14 + $15 < 550 ? "yes" : $14 + $15 " ticks" }' "/proc/$pid/stat")"
	on n1 kill "$pid" "$crowd"

	echo "# short tasks leave, also long after their starter has begun, and from its threads"
	# shellcheck disable=SC2016 # perl's own
	start tasks n1 setsid godwit run "$python" -IS -c 'import subprocess, threading
def work():
    while True: subprocess.run(["perl", "-e", "do { 1 for 1 .. 3e6 } until (times)[0] > 0.8"])
for _ in 1, 2: threading.Thread(target=work).start()'
	expect_soon "several do, as new programs" n1 History '{}' \
		"sum(x['event'] == 'moved' and x['family'] == $pid and 'new program' in x['why'] for x in r['events']) >= 3"
	on n1 kill -TERM -- "-$pid"

	echo "# an orphan belongs to the family that leads its process group"
	start orphans n1 setsid godwit run --pin sh -c '(sleep 4711 &); exec sleep 600'
	leader=$pid
	start stranger n1 setsid sh -c '(sleep 4712 &); exec sleep 600'
	stranger=$pid
	start nested n1 setsid godwit run --home sh -c 'godwit run --pin sh -c "(sleep 4713 &)"; (sleep 4714 &); sleep 600'
	wait_for "an inner family has left an orphan" 30 on n1 pgrep -xf 'sleep 4714'
	expect_soon "a sample has been taken" n1 Processes '{}' "sum(x['family'] == $pid for x in r['processes']) >= 2"
	expect "which the outer one does not get" n1 Processes '{}' "not any(x['family'] == $pid and x['pid'] == $(on n1 pgrep -xf 'sleep 4713') for x in r['processes'])"
	on n1 kill -TERM -- "-$pid"
	for n in 4711 4712; do wait_for "an orphan runs" 30 on n1 pgrep -xf "sleep $n"; done
	ours=$(on n1 pgrep -xf 'sleep 4711') other=$(on n1 pgrep -xf 'sleep 4712')
	expect_soon "it is found" n1 Processes '{}' "any(x['pid'] == $ours for x in r['processes'])"
	expect "that of another group is not" n1 Processes '{}' "not any(x['pid'] == $other for x in r['processes'])"
	on n1 kill "$ours" "$other" "$leader" "$stranger"
}
aside workers

up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'

echo "# a host is free at once when guests end that no sample has seen"
start first n1 sh -c 'while :; do :; done'
expect_soon "n2 has heard of a busy n1" n2 Nodes '{}' 'any(x["name"] == "n1" and x["programs"] > 0.5 for x in r["nodes"])'
# shellcheck disable=SC2016 # expanded in the node
on n1 sh -c 'for i in 1 2 3; do sleep 1000 & all="$all $!"; godwit migrate $! n2; done; kill $all; wait' >"$work/said" 2>&1
is "three have been there" 3 "$(grep -c n2 "$work/said")"
expect_soon "they have gone" n2 Processes '{}' 'r["processes"] == []'
expect "n2 does not count them" n2 Place '{"nodes":["n1","n2"]}' 'r["node"] == "n2"'
on n1 kill "$pid"

echo "# six jobs on n1 of three nodes"
for j in a b c d e f; do
	command_of $j
	start $j n1 godwit run --home "${words[@]}"
done
expect_soon "every node computes some of them" n1 Processes '{}' 'set(x["node"] for x in r["processes"] if x["home"] == "n1") == {"n1", "n2", "n3"}'
expect_soon "the hosts show their guests" n2 Processes '{}' 'any(x["home"] == "n1" and x["state"] == "guest" and x["comm"] in ("awk", "mawk", "gawk", "perl", "python3") for x in r["processes"])'
for j in a b c d e f; do ended $j; done
expect_soon "nothing stays on n2" n2 Processes '{}' 'r["processes"] == []'
expect_soon "nothing stays on n3" n3 Processes '{}' 'r["processes"] == []'

echo "# what a script executes begins where the script was to"
start by n1 godwit run --node n2 sh -c 'exec env sleep 1000'
expect_soon "it is there" n1 Processes '{}' "any(x['pid'] == $pid and x['comm'] == 'sleep' and x['node'] == 'n2' for x in r['processes'])"
on n1 kill "$pid"
wait_quietly 60 test -s "$work/by/status" || bad "it does not end"

echo "# and a program of the same name as the wrapper that a sample has seen"
# shellcheck disable=SC2016 # perl's own
start same n1 godwit run --pin perl -e 'select undef, undef, undef, 0.1 until -e $ARGV[0]; exec qw(godwit run --node n2 perl -e sleep)' "$work/same/seen"
expect_soon "the wrapper is known" n1 Processes '{}' "any(x['pid'] == $pid and x['comm'] == 'perl' for x in r['processes'])"
: >"$work/same/seen"
expect_soon "the program leaves" n1 History '{}' "any(x['event'] == 'moved' and x['pid'] == $pid for x in r['events'])"
on n1 kill "$pid"

echo "# so does one that gives itself another command line all the time"
# shellcheck disable=SC2016 # perl's own
start named n1 godwit run --node n2 perl -e 'for (;;) { $0 = "step " . $n++; $m++ for 1 .. 2e4 }'
expect_soon "it goes there" n1 History '{}' "any(x['event'] == 'moved' and x['pid'] == $pid for x in r['events'])"
on n1 kill "$pid"
wait_quietly 60 test -s "$work/named/status" || bad "it does not end"

echo "# and one that a call brings home while it sets itself up"
# shellcheck disable=SC2016 # perl's own; call 26 is msync
start runtime n1 godwit run --node n2 perl -e 'select undef, undef, undef, 0.1 until -e $ARGV[0]; syscall 26, 0, 0, 4; 1 while 1' "$work/runtime/away"
expect_soon "it goes to its node" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2" and r["state"] == "away"'
: >"$work/runtime/away"
expect_soon "and again after the call" n1 History '{}' "sum(x['event'] == 'moved' and x['pid'] == $pid and 'named' in x['why'] for x in r['events']) == 2"
on n1 kill "$pid"
wait_quietly 60 test -s "$work/runtime/status" || bad "it does not end"

echo "# a process says how it wants to be treated"
# shellcheck disable=SC2016 # the program's own variables
start self n1 godwit run --pin "$python" -c 'import os, subprocess, sys
def treat(how): subprocess.run(["godwit", "treat", how, str(os.getpid())], check=True)
def work_until(name):
    while not os.path.exists(sys.argv[1] + "/" + name): sum(range(20000))
work_until("away")
treat("cpu")
work_until("seen")
treat("io")
work_until("home")
print("was home again")' "$work/self"
echo "was home again" >"$work/self.want"
call n1 Migrate "{\"pid\":$pid,\"to\":\"n2\"}" 'r["where"] == "n2"' >"$work/said" 2>&1 || bad "it does not move: $(cat "$work/said")"
: >"$work/self/away"
expect_soon "its host hears what it said of itself" n2 Processes '{}' "any(x['pid'] == $pid and x['treat'] == 'cpu' for x in r['processes'])"
: >"$work/self/seen"
expect_soon "an I/O-bound one is called home" n1 Where "{\"pid\":$pid}" 'r["state"] == "home"'
expect_soon "and is shown as one" n1 Processes '{}' "any(x['pid'] == $pid and x['reason'] == 'io-bound' for x in r['processes'])"
: >"$work/self/home"
ended self

echo "# a process that mostly reads does not leave in the first place"
start reader n1 godwit run --home "$python" -c 'import os, sys
zero = os.open("/dev/zero", os.O_RDONLY)
while not os.path.exists(sys.argv[1]):
    for i in range(10000): os.read(zero, 1)
print("read")' "$work/reader/stop"
reader=$pid
echo "read" >"$work/reader.want"
expect_soon "it is known for its calls" n1 Why "{\"pid\":$reader}" 'any("its place is at home" in x["sentence"] for x in r["reasons"])'

echo "# a process that mostly makes calls returns to a busy home"
for i in 1 2 3; do
	: >"$work/busy$i.want"
	start busy$i n1 sh -c "until [ -e '$work/busy$i/stop' ]; do :; done"
done
start copier n1 godwit run dd if=/dev/zero of=/dev/null bs=1
copier=$pid
start caller n1 godwit run --pin "$python" -c 'import os, sys
while not os.path.exists(sys.argv[1]): pass
print("called")' "$work/caller/stop"
echo "called" >"$work/caller.want"
call n1 Migrate "{\"pid\":$pid,\"to\":\"n2\"}" 'r["where"] == "n2"' >"$work/said" 2>&1 || bad "it does not move: $(cat "$work/said")"
on n1 godwit unpin "$pid" >"$work/said" 2>&1 || bad "it stays pinned: $(cat "$work/said")"
expect_soon "it is home again" n1 Where "{\"pid\":$pid}" 'r["state"] == "home"'
expect_soon "and known for its calls" n1 Why "{\"pid\":$pid}" 'any("its place is at home" in x["sentence"] for x in r["reasons"])'
let_end caller

echo "# so does one that mostly waits for the pages of mapped files"
start mapper n1 godwit run --pin "$python" -c 'import mmap, os, sys
with open(sys.argv[1] + ".data", "wb") as f: f.truncate(256 << 20)
with open(f.name) as f:
    while not os.path.exists(sys.argv[1]): assert not any(mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)[::4096])
print("mapped")' "$work/mapper/stop"
echo "mapped" >"$work/mapper.want"
call n1 Migrate "{\"pid\":$pid,\"to\":\"n2\"}" 'r["where"] == "n2"' >"$work/said" 2>&1 || bad "it does not move: $(cat "$work/said")"
on n1 godwit unpin "$pid" >"$work/said" 2>&1 || bad "it stays pinned: $(cat "$work/said")"
expect_soon "that one is home again, too" n1 Where "{\"pid\":$pid}" 'r["state"] == "home"'
expect_soon "and known for its waits" n1 Why "{\"pid\":$pid}" 'any("its place is at home" in x["sentence"] for x in r["reasons"])'
let_end mapper
# What a driver starts and waits for is what is sent away.
start driver n1 godwit run sh -c "until [ -e '$work/driver/stop' ]; do perl -e 'do { 1 for 1 .. 1e7 } until (times)[0] > 0.8'; done"
driver=$pid
: >"$work/driver.want"
expect_soon "a driver's child begins elsewhere" n1 History '{}' \
	"any(x['event'] == 'moved' and x['family'] == $driver != x['pid'] and x['why'] == 'the best node for a new program' for x in r['events'])"
expect_soon "the driver does not" n1 Processes '{}' "any(x['pid'] == $driver and x['moves'] == 0 for x in r['processes'])"
let_end driver
rest=0 steady worker n1 godwit run --home
expect_soon "one that computes leaves" n1 Processes '{}' "any(x['pid'] == $pid and x['moves'] for x in r['processes'])"
expect_soon "the reader never has" n1 Processes '{}' "any(x['pid'] == $reader and x['moves'] == 0 for x in r['processes'])"
expect_soon "nor one that has begun there by luck" n1 Processes '{}' "any(x['pid'] == $copier and x['moves'] == 0 and x['node'] == 'n1' for x in r['processes'])"
on n1 kill "$copier"
let_end worker
let_end reader
for i in 1 2 3; do let_end busy$i; done

echo "# a program whose start is costly stays at home for that, but not for the rest of its life"
start busy n1 sh -c "until [ -e '$work/busy/stop' ]; do :; done"
: >"$work/busy.want"
mkdir "$work/starts"
starter() {
	start "$1" n1 godwit run "$python" -c 'import os, sys, time
def until(name, work):
    while not os.path.exists(sys.argv[1] + "/" + name): work()
while time.process_time() < 0.05: pass
until("started", lambda: sum(range(500)) + os.getppid())  # a trip, which the question about the name seldom is
until("stop", lambda: sum(range(5000000)))' "$work/starts"
	: >"$work/$1.want"
}
starter first-run
expect_soon "it leaves, and comes back for its calls" n1 Processes '{}' "any(x['pid'] == $pid and x['moves'] >= 2 for x in r['processes'])"
: >"$work/starts/started"
expect_soon "it leaves again once it computes" n1 Processes '{}' \
	"any(x['pid'] == $pid and x['node'] != 'n1' and x['cpu_us'] > 4e6 for x in r['processes'])"
: >"$work/starts/stop"
ended first-run
rm "$work/starts/stop"
expect_soon "its end is noted" n1 Processes '{}' "all(x['pid'] != $pid for x in r['processes'])"
starter second-run
expect_soon "the next run leaves too, but not at once" n1 History '{}' \
	"min([x['used'].get('n1', 0) for x in r['events'] if x['event'] == 'moved' and x['pid'] == $pid] or [0]) >= 100000"
: >"$work/starts/stop"
ended second-run

echo "# one that goes through file after file, as imports do, leaves only afterwards; one that reads a single file does not wait"
start importer n1 godwit run "$python" -ISc 'import os, time
while time.process_time() < 0.4: os.read(fd := os.open(os.__file__, os.O_RDONLY), 9), os.close(fd), sum(range(9000))
while True: pass'
expect_soon "the importer leaves late" n1 History '{}' \
	"min([x['used'].get('n1', 0) for x in r['events'] if x['event'] == 'moved' and x['pid'] == $pid] or [0]) >= 350000"
on n1 kill "$pid"
start streamer n1 godwit run "$python" -IS -c 'import os
fd = os.open(os.__file__, os.O_RDONLY)
while True: os.pread(fd, 9000, 0), sum(range(9000))'
expect_soon "the other one early" n1 History '{}' \
	"min([x['used'].get('n1', 0) for x in r['events'] if x['event'] == 'moved' and x['pid'] == $pid] or [9e9]) < 2500000"
on n1 kill "$pid"

echo "# one whose first thread only waits for a worker is placed, too"
start threaded n1 godwit run "$python" -IS -c 'import _thread, signal
_thread.start_new_thread(exec, ("while True: pass", {}))
signal.pause()'
expect_soon "as a new program" n1 History "{\"pid\":$pid}" "any(x['event'] == 'moved' and 'new program' in x['why'] for x in r['events'])"
on n1 kill "$pid"
let_end busy

echo "# what is done at home for those that are away takes no more from others there than they would"
start loop n1 sh -c 'while :; do :; done'
loop=$pid
for i in 1 2; do
	start calls$i n1 godwit run --node n2 dd if=/dev/zero of=/dev/null bs=1
	calls[i]=$pid
	expect_soon "one that does nothing but calls is away" n1 Where "{\"pid\":$pid}" 'r["node"] == "n2" and r["state"] == "away"'
	on n1 godwit treat cpu "$pid" >/dev/null || bad "$pid cannot be treated" # or it would be called home
done
# What the loop has had, and all of the node, which has no more than its share of a busy machine.
# shellcheck disable=SC2016 # awk's
had() { on n1 sh -c 'cat "/proc/$0/schedstat" /proc/[0-9]*/schedstat 2>/dev/null' "$loop" | awk 'NR == 1 { l = $1 } NR > 1 { a += $1 } END { printf "%d %d", l / 1000, a / 1000 }'; }
wait_quietly 3 false
read -r loop_before all_before < <(had; echo)
wait_quietly 5 false
read -r loop_after all_after < <(had; echo)
part=$(((loop_after - loop_before) * 100 / (all_after - all_before)))
echo "a loop at home gets $part % of what its node has"
is "about a third of it" "" "$([ $part -ge 20 ] || echo "$part %")"
on n1 kill "$loop" "${calls[@]}"

echo "# a process that is older than the daemon"
steady old n1
before=$(call n1 Status '{}' --print pid)
godwit sandbox kill n1 daemon
expect_soon "there is another daemon" n1 Status '{}' "r['pid'] != $before and r['launcher']"
expect_soon "which knows the nodes" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
says "it moves by hand" 0 "$pid" on n1 godwit migrate "$pid" n3
is "it is there" n3 "$(place n1 "$pid")"
let_end old

echo "# a process of an ordinary user"
steady user n1 -u games
says "another user may not move it" 3 "belongs to another user" on -u daemon n1 godwit migrate "$pid" n2
is "it stays" n1 "$(place n1 "$pid")"
says "its owner may" 0 "$pid" on -u games n1 godwit migrate "$pid" n2
is "it is there" n2 "$(place n1 "$pid")"
says "another user may not take it home" 3 "belongs to another user" on -u daemon n1 godwit migrate "$pid" home
let_end user

echo "# a node leaves the cluster whose daemon has just begun"
steady last n1 godwit run --pin --node n3
expect_soon "a guest is there" n3 Processes '{}' "any(x['pid'] == $pid for x in r['processes'])"
godwit sandbox kill n3 daemon
wait_for "n3 leaves" 60 call n3 Leave '{}' True
logs "n1 hears of it" n1 "node n3 leaves the cluster"
is "the guest has gone first" "moved leaves" "$(sed -n "s/.*info: moved $pid .* n3 -> n[12].*/moved/p; s/.*node n3 leaves the cluster.*/leaves/p" "$dir/n1/log" | tail -2 | tr '\n' ' ' | sed 's/ $//')"
let_end last
result
