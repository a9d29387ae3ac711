#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Each of Godwit's programs runs as SECURITY.md says, and users' commands lose nothing.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" privileges.sh

# NODE PID-COMMAND: user, capabilities, no_new_privs, and filters beyond the machine's own
rights() {
	on "$1" sh -c 'p=$(eval "$0") && v() { awk "/^$2:/ { print \$2 }" /proc/$1/status; } &&
		echo "$(id -nu "$(v $p Uid)") $(v $p CapPrm) $(($(v $p NoNewPrivs) - $(v 1 NoNewPrivs))) $(($(v $p Seccomp_filters) - $(v 1 Seccomp_filters)))"' "$2"
}
# NODE PROGRAM USER FILTERS CAPABILITY...
runs() {
	local node=$1 program=$2 account=$3 filters=$4 set=0 cap
	shift 4
	for cap; do set=$((set | 1 << cap)); done
	wait_quietly 30 on "$node" pgrep -x "$program"
	local want
	want="$account $(printf %016x $((set & bounding))) $((1 - inherited)) $filters"
	wait_quietly 10 has_rights "$node" "$program" "$want"
	is "$program" "$want" "$(rights "$node" "pgrep -nx $program")"
}
# shellcheck disable=SC2329 # called by wait_quietly
has_rights() { [ "$(rights "$1" "pgrep -nx $2")" = "$3" ]; }
CHOWN=0 DAC_OVERRIDE=1 DAC_READ_SEARCH=2 KILL=5 SETUID=7 PTRACE=19 ADMIN=21 NICE=23 LEASE=28 RESTORE=40
bounding=0x$(awk '/^CapBnd/ { print $2 }' /proc/self/status)
inherited=$(awk '/^NoNewPrivs/ { print $2 }' /proc/self/status)

up 2
daemon=$(id -nu godwit 2>/dev/null || echo nobody)
set_config n1 '[node]' 'metrics = :9117'
godwit sandbox kill n1 daemon
wait_for "n1 serves metrics" 60 on n1 pgrep -x godwit-metrics
start retried n1 -u games godwit run --home --pin --retry 1 sleep 1000
runs n1 godwit-watcher games 1 $DAC_READ_SEARCH $PTRACE $ADMIN
on n1 kill "$pid"
steady job n1 -u games
wait_for "a process is away" 60 on n1 godwit migrate "$pid" n2
runs n1 godwitd "$daemon" 1
runs n1 godwit-keys root 1 $DAC_OVERRIDE
runs n1 godwit-metrics "$daemon" 1
is "the metrics name nobody" "True" "$(on n1 "$python" -ISc 'import re, urllib.request
text = urllib.request.urlopen("http://127.0.0.1:9117/metrics").read().decode()
print("godwit_nodes" in text and not re.search(r"games|python|\bn[12]\b", text))')"
runs n1 godwit-shepherd games 1 $KILL $PTRACE $NICE $LEASE $RESTORE
runs n1 godwit-gate root 1 $DAC_OVERRIDE $KILL $PTRACE $LEASE
runs n2 godwit-agent root 1 $KILL $PTRACE $NICE
runs n2 godwit-init root 1 $RESTORE
if on n1 pgrep -x godwit-files >/dev/null; then
	runs n1 godwit-files root 1 $CHOWN $DAC_OVERRIDE $KILL $SETUID $PTRACE $ADMIN
else
	echo "godwit-files is not tried, as /mfs is not mounted here"
fi

echo "# a courier, before the other end has proved its token"
start joiner n2 "$python" -ISc 'import base64, socket, sys, time
token = base64.urlsafe_b64decode(sys.argv[1][4:] + "==")
while True:
    with socket.create_connection((token[2:2 + token[1]].decode(), 7117)) as s:
        s.sendall(b"GODWIT\2J" + token[4 + token[1]:12 + token[1]])
        s.recv(1)' "$(on n1 godwit token 2>/dev/null)"
runs n1 godwit-courier root 2
is "it has no key" "" "$(on n1 sh -c '"$0" -IS "$1" "$(pgrep -nx godwit-courier)" $2/ca.key $2/node.key' "$python" "$lib/find-keys.py" /run/godwit-state 2>&1)"
on n2 kill "$pid"

echo "# users' commands, and processes that have come home"
show='grep -E "^(CapBnd|NoNewPrivs|Seccomp)" /proc/self/status'
is "a command on another node has what it has here" "$(on -u games n2 sh -c "$show")" "$(on -u games n1 godwit exec --no-stdin --dir / --node n2 sh -c "$show")"
pid=$(cat "$work/job/pid")
on n1 godwit migrate "$pid" home >/dev/null
is "a process has no filter afterwards" "games 0000000000000000 0 0" "$(rights n1 "echo $pid")"
let_end job

echo "# sockets"
is "only the daemon's user reaches the launcher" "$daemon 600" "$(on n1 stat -c '%U %a' /run/godwit/launcher.sock)"
says "nobody else reaches exec.sock" 1 "" on -u games n1 test -w /run/godwit/exec.sock
start impostor n1 -u games "$python" -ISc 'import os, socket, struct, sys, time
s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
s.connect("/run/godwit/helper.sock")
begun = int(open("/proc/self/stat").read().split()[21])
hello = struct.pack("<BBqQH2sH2sQQ", 1, 2, os.getpid(), begun, 2, b"n1", 2, b"n2", 1, 1)
try: s.send(struct.pack("<IHH", len(hello), 200, 0) + hello); said = s.recv(999)
except OSError: said = b""
print(said, flush=True)
time.sleep(600)'
wait_for "a user who plays a shepherd is sent away" 60 grep -qx "b''" "$work/impostor/out"
is "and not believed" n1 "$(place n1 "$pid")"

brokers() { on n1 awk '$4 == "00010000" && $8 ~ /^@.*godwit/ { print substr($8, 2) }' /proc/net/unix; }
names=$(brokers)
on n1 pkill -KILL -x godwit-execd
wait_for "a user's broker has ended" 20 on n1 sh -c '! grep -q "@.*godwit" /proc/net/unix'
# shellcheck disable=SC2086 # a list of words
start squatter n1 -u daemon "$python" -ISc 'import select, socket, sys
ports = [socket.create_server("\0" + name, family=socket.AF_UNIX) for name in sys.argv[1:]]
print(len(ports), flush=True)
while True: print(len(select.select(ports, [], [])[0][0].accept()[0].recv(999)), flush=True)' $names
wait_for "another user takes its name" 20 grep -qx '[1-9]' "$work/squatter/out"
is "commands still run" n2 "$(on -u games n1 godwit exec --no-stdin --dir / --node n2 hostname)"
is "and he is told nothing" "" "$(tail -n +2 "$work/squatter/out" | grep -vx 0)"
result
