#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Users of other nodes who have commands on a node get the same of its processors, however many commands one of them has. What
# the kernel needs for that is gone with the commands. While a node's owner is there, guests yield to what else runs there.
# check: timeout 700
# check: alone
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" shares.sh

grep -qw cpu /proc/cgroups || { echo "this kernel has no control groups for processors"; exit 77; }
used=$work/used.py loop=$work/loop
# How much CPU time the user's loops on n2 have had, in ticks; or how nice the guest is.
cat >"$used" <<'END'
import glob, os, sys
sum_ = 0
what = sys.argv[1]
for p in glob.glob('/proc/[0-9]*'):
    try:
        with open(p + '/stat') as f:
            name, fields = f.read().rpartition(')')[::2]
        uid = os.stat(p).st_uid
        if name.endswith('(loop') and (uid >= 0x80000000 if what in ('guests', 'nice') else uid == int(what)):
            sum_ += int(fields.split()[16]) if what == 'nice' else sum(map(int, fields.split()[11:13]))
    except OSError:
        pass
print(sum_)
END
# used USER: of this machine; or "guests", each of whom has a user of its own there
used() { on n2 "$python" "$used" "$([ "$1" = guests ] && echo guests || id -u "$1")"; }
cp /bin/dash "$loop" && chmod 755 "$work" "$loop"
# loops USER N: so many commands of that user on n2, until "stop" is there
loops() {
	# shellcheck disable=SC2016 # expanded there
	start "$1" n1 -u "$1" sh -c 'for i in $(seq $2); do godwit exec --node n2 "$1/loop" -c "while [ ! -e $1/stop ]; do :; done" & done; wait' sh "$work" "$2"
}
more_than() { [ "$(used "$1")" -gt "$2" ]; }
groups() { find /sys/fs/cgroup -path "*/godwit-$GODWIT_SANDBOX-*" -name 'godwit-commands*' 2>/dev/null; }

nodes() { # N
	up "$1" --cpus-per-node 1
	expect_soon "they see each other" n1 Nodes '{}' 'len(r["nodes"]) == '"$1"' and all(x["state"] == "up" for x in r["nodes"])'
}

# in_job CONTROLLER FILE1 VALUE1 FILE2 VALUE2 COMMAND...: starts it on n1 in a group with that limit, in version 1 or 2 of the interface
# shellcheck disable=SC2016 # expanded there
in_job='c=$1 file=$2 value=$3
g=$(sed -n "s|^[0-9]*:$c\(,[^:]*\)\?:|/sys/fs/cgroup/$c|p" /proc/self/cgroup)
[ -n "$g" ] || { file=$4 value=$5 g=$(sed -n "s|^0::|/sys/fs/cgroup|p" /proc/self/cgroup) g=${g%/*}; }
shift 5
mkdir -p "$g/job" && echo "$value" >"$g/job/$file" && echo $$ >"$g/job/cgroup.procs" && exec "$@"'
in_job() {
	local name=$1
	shift
	start "$name" n1 sh -c "$in_job" sh "$@"
	wait_quietly 60 on n1 sh -c '[ "$(cat /proc/$1/comm)" != sh ]' sh "$pid" || bad "$name does not begin"
}
jobs_left() { find /sys/fs/cgroup -path "*/godwit-$GODWIT_SANDBOX-*" -name '*job-*' 2>/dev/null; }
quotas_are() {
	[ "$(for g in $(jobs_left); do cat "$g/cpu.cfs_quota_us" "$g/cpu.max" 2>/dev/null; done | cut -d' ' -f1 | xargs)" = "$1" ]
}
no_jobs() { [ -z "$(jobs_left)" ]; }
half='import signal
signal.signal(signal.SIGUSR1, lambda *_: None)
print("ready", flush=True)
signal.pause()
has = b"x" * (36 << 20)
print("grown", flush=True)
signal.pause()'
grows='import time
has = []
while True:
    has.append(b"x" * (1 << 20))
    time.sleep(0.05 if len(has) > 20 else 0)'

pool='import os, time
open("/proc/self/comm", "w").write("loop")
data = b"x" * (60 << 20)
for _ in range(3):
    if not os.fork():
        while True: pass
print("forked", flush=True)
time.sleep(1000)'

limits() {
	nodes 3
	for i in 1 2; do
		in_job "job$i" cpu cpu.cfs_quota_us 20000 cpu.max '20000 100000' "$loop" -c 'while :; do :; done'
		says "a job that may have a fifth of a processor leaves" 0 "n1 -> n2" on n1 godwit migrate "$pid" n2
	done
	before=$(used guests) begun=${EPOCHREALTIME/./}
	wait_for "its two processes compute there" 60 more_than guests $((before + 50))
	ticks=$((($(used guests) - before) * 10000)) us=$((${EPOCHREALTIME/./} - begun))
	is "they get no more than that together" "" "$([ $((ticks * 10)) -le $((us * 3)) ] || echo "$ticks us in $us")"
	says "one of them goes to another host" 0 "n2 -> n3" on n1 godwit migrate "$pid" n3
	wait_for "each host gives half of it" 30 quotas_are "10000 10000"
	on n1 kill "$(cat "$work/job2/pid")"
	wait_for "and the one that is left all" 30 quotas_are 20000
	on n1 kill "$(cat "$work/job1/pid")"
	wait_for "and their group is gone with them" 30 no_jobs
	for i in 1 2; do
		in_job "half$i" memory memory.limit_in_bytes 64M memory.max 64M "$python" -IS -c "$half"
		wait_for "one of two that may have 64 MiB together" 60 grep -q ready "$work/half$i/out"
		says "leaves" 0 "n1 -> n$((i + 1))" on n1 godwit migrate "$pid" "n$((i + 1))"
		on n1 kill -USR1 "$pid"
		wait_for "and takes more than half" 60 grep -q grown "$work/half$i/out"
	done
	for i in 1 2; do
		logs "both come home" n1 "process $(cat "$work/half$i/pid") .* comes home: with its .* MiB, its job has more memory than it may"
	done
	for i in 1 2; do
		on n1 kill "$(cat "$work/half$i/pid")" 2>/dev/null
		wait_quietly 60 test -s "$work/half$i/status" || bad "half$i does not end"
	done
	in_job big memory memory.limit_in_bytes 64M memory.max 64M "$python" -c "$grows"
	says "a job that may have 64 MiB leaves" 0 "n1 -> n2" on n1 godwit migrate "$pid" n2
	logs "it comes home when it has more" n1 "process $pid .* comes home: with its .* MiB, its job has more memory than it may"
	wait_for "where its limit holds" 60 test -s "$work/big/status"
	in_job pool memory memory.limit_in_bytes 128M memory.max 128M setsid godwit run --home "$python" -IS -c "$pool"
	wait_for "three workers share 60 MiB of the 128 that their job may have" 60 grep -q forked "$work/pool/out"
	wait_for "the balancer leaves them at home" 60 on n1 sh -c 'for p in $(pgrep -P $1); do godwit why $p; done | grep -q "no room for a copy"' sh "$pid"
	workers=$(on n1 pgrep -P "$pid")
	for worker in $workers; do
		says "but not their user" 0 "n1 -> n2" on n1 godwit migrate "$worker" n2
		on n1 godwit pin "$worker" >/dev/null
	done
	wait_for "they compute there, until their job has been looked at again" 60 more_than guests 500
	is "and what they would share does not count against the limit" "n2 n2 n2" "$(for worker in $workers; do place n1 "$worker"; done | xargs)"
	on n1 pkill -g "$pid"
	wait_quietly 60 test -s "$work/pool/status" || bad "the pool does not end"
}
aside limits

# Shares and nice are exact only on one processor, and a small machine has no third one to give to a node.
nodes 2
loops games 6
loops man 1
wait_for "all of them compute" 60 more_than man 20
is "each in the group of its user" "" "$(on n2 sh -c 'for p in $(pgrep -x loop); do grep -L godwit-commands /proc/$p/cgroup; done')"
before_games=$(used games) before_man=$(used man)
wait_for "for some seconds" 60 more_than man $((before_man + 250))
many=$(($(used games) - before_games)) one=$(($(used man) - before_man))
echo "six loops of one user: $many ticks, one loop of another: $one"
# Without shares one loop gets a seventh.
is "one loop gets about as much as six of another user" "" "$([ $((one * 10)) -ge $((many * 6)) ] || echo "$one of $((one + many))")"
has "by a group for each user" "-$(id -u man)" "$(groups)"
: >"$work/stop"
for user in games man; do wait_quietly 60 test -s "$work/$user/status" || bad "the commands of $user do not end"; done
gone() { [ -z "$(groups)" ]; }
wait_quietly 30 gone && : >"$work/gone" & # the broker stays for 20 s
going=$!

: >"$work/tty"
on n2 sh -c 'echo "[owner]
terminals = $1/tty" >/run/godwit-state/godwit.conf; godwit node stay; godwit node reload' sh "$work" >/dev/null || bad "n2 does not take its configuration"
start guest n1 -u games godwit run --node n2 "$loop" -c 'while :; do :; done'
wait_for "a guest computes on n2" 60 more_than guests 20
start local n2 "$loop" -c 'while :; do :; done'
wait_for "so does a program that was started there" 60 more_than root 20
# shellcheck disable=SC2016 # expanded in the node
relaxed() { on n1 sh -c 'grep -q "nice 0" "/proc/$(pgrep -u games -f godwit-shepherd)/autogroup"'; }
[ ! -e /proc/self/autogroup ] || wait_for "a user's shepherd has the weight of others after the move" 30 relaxed
# ratio: how many tenths of what the guest gets the other one gets in some seconds
ratio() {
	local guest own
	guest=$(used guests) own=$(used root)
	wait_for "for some seconds" 60 more_than root $((own + 200))
	own=$(($(used root) - own)) guest=$(($(used guests) - guest))
	echo "the node's own loop: $own ticks, the guest's: $guest"
	ratio=$((own * 10 / (guest + 1)))
}
nice_of_guest() { on n2 "$python" "$used" nice; }
yields() { [ "$(nice_of_guest)" = "$1" ]; }
wait_for "the guest yields while somebody uses the terminal" 30 yields 10
ratio
is "it gets little then" "" "$([ $ratio -ge 40 ] || echo "$ratio tenths")"
touch -a -d '1 hour ago' "$work/tty"
wait_for "not afterwards" 30 yields 0
ratio
is "and then half" "" "$([ $ratio -le 15 ] || echo "$ratio tenths")"
for who in guest:n1 local:n2; do
	on "${who#*:}" kill "$(cat "$work/${who%:*}/pid")"
	wait_quietly 60 test -s "$work/${who%:*}/status" || bad "${who%:*} does not end"
done
wait $going
if [ -e "$work/gone" ]; then ok "the groups of the users are gone with their commands"; else bad "groups outlive their commands"; fi
result
