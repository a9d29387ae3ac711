#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The owner is told: what has happened to a program stands in godwit log, ps --ended and why, for its owner alone; a line on its
# terminal, and nowhere else, says that its host was lost or that the named node cannot be had; --retry begins it again then; and
# the administrator's program is called. From any node he sees what runs anywhere, and which node does not answer.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" history.sh

# terminal NAME COMMAND...: on n1, with a terminal of its own; what is to be seen there goes to $work/NAME.tty
cat >"$work/terminal" <<'EOF'
import os, pty, sys
status = pty.spawn(sys.argv[1:], lambda fd: os.read(fd, 1024))
sys.exit(os.waitstatus_to_exitcode(status) % 256)
EOF
terminal() {
	local name=$1
	shift
	on n1 "$python" "$work/terminal" "$@" <"$work/never" >"$work/$name.tty" 2>&1 &
}
away() { call n1 Processes '{}' "any(x['comm'] == '$1' and x['node'] == '$2' and x['state'] == 'away' for x in r['processes'])"; }

up 3
on n3 sh -c 'echo 5000 >/proc/sys/kernel/ns_last_pid' # keeps the numbers of n1's processes free there
cp "$(command -v sleep)" "$work/first"
cp "$(command -v sleep)" "$work/second"
cp "$(command -v sleep)" "$work/third"

echo "# a named node that cannot be had"
on n2 godwit node block >/dev/null
terminal blocked godwit run --node n2 "$work/first" 1000
wait_for "it is told on the terminal" 60 grep -q "first runs here, not on n2: n2 takes no guests" "$work/blocked.tty"
on n1 pkill -x first
wait $!
wait_for "it is forgotten when it has ended" 60 call n1 Processes '{}' "not any(x['comm'] == 'first' for x in r['processes'])"
on n2 godwit node unblock >/dev/null

echo "# a host that is lost"
terminal lost godwit run --node n2 "$work/first" 1000
lost=$!
terminal retry godwit run --node n2 --retry 2 sh -c "'$work/second' 1000; exit 5"
retry=$!
start piped n1 godwit run --node n2 "$work/third" 1000
for p in first sh third; do wait_for "$p is away" 60 away $p n2; done
pid=$(on n1 pgrep -x first)

echo "# seen from another node"
cp "$(command -v sleep)" "$work/fourth"
gone=$pid
start other n1 -u nobody godwit run --home sh -c "exec godwit run --node n3 '$work/fourth' 1000"
pid=$gone
wait_for "fourth is away" 60 away fourth n3
# seen ARGUMENTS: user, home, node, program and its arguments of each process
seen() { on "$@" | awk 'NR > 1 { n = split($12, p, "/"); print $2, $3, $4, p[n] ($13 ? " " $13 : "") }' | sort; }
mine="root n1 n2 first 1000
root n1 n2 sh -c
root n1 n2 third 1000"
is "one's own processes" "$mine" "$(seen n3 godwit ps --cluster | grep -v ' second')"
is "a user sees his own only" "nobody n1 n3 fourth 1000" "$(seen -u nobody n2 godwit ps --cluster)"
has "those of others without their arguments" "root n1 n2 third|" "$(seen -u nobody n2 godwit ps --cluster --all | tr '\n' '|')"
has "root sees them whole" "nobody n1 n3 fourth 1000" "$(seen n2 godwit ps --cluster --all)"
has "a host tells on a terminal whose its guests are" " HOME " "$(on n2 env TERM=xterm "$python" "$work/terminal" godwit ps </dev/null)"
once=$(on n3 godwit top --once)
has "by the name that it has now" " fourth 1000 went n1 → n3. " "$(on -u nobody n3 godwit top --once)"
has "top tells what moved between others" " went n1 → n2. " "$once"
has "and lists it" "third 1000" "$once"
is "this node first, the others by name" "n3 n1 n2" "$(echo "$once" | awk '$2 == "up" { print $1 }' | paste -sd ' ')"
is "as JSON" "3 3 n3" "$(on n3 godwit top --json | python3 -c 'import json, sys; r = json.load(sys.stdin); print(len(r["answers"]), len(r["nodes"]), r["self"])')"
has "metrics of the home" 'godwit_processes{place="away"} ' "$(on n1 godwit metrics)"
has "and of the host" "godwit_guests 1" "$(on n3 godwit metrics)"

echo "# top in a terminal"
mkfifo "$work/keys"
exec 8<>"$work/keys"
on n1 env TERM=xterm "$python" "$work/terminal" godwit top <&8 >"$work/top.tty" 2>&1 &
wait_for "it is drawn" 20 grep -q Quit "$work/top.tty"
printf '/third\r\033OBh' >&8 # a filter, the first row, home
wait_for "the process comes home" 20 grep -q 'it back' "$work/top.tty"
printf b >&8
wait_for "and goes back" 20 away third n2
printf t >&8
wait_for "it is traced" 20 grep -q "made at home in" "$work/top.tty"
on n1 pkill -f "terminal godwit top"
wait_for "nothing stays when the terminal is closed" 20 on n1 sh -c '! pgrep -f "[g]odwit top"'

says "without a daemon it ends as ps does" 4 "" on n1 env TERM=xterm "$python" "$work/terminal" godwit --at /run/none.sock top </dev/null

says "without a terminal for keys it prints once" 0 "Running? Yes" on n1 env TERM=xterm timeout 20 "$python" "$work/terminal" sh -c 'godwit top </dev/null' </dev/null

echo "# top for a screen reader"
on n1 env TERM=dumb "$python" "$work/terminal" godwit top <&8 >"$work/plain.tty" 2>&1 &
wait_for "it begins with the answers" 20 grep -q '^Running? Yes' "$work/plain.tty"
on n1 godwit run true
wait_for "an event is a line" 20 grep -q ' true [0-9]* ended on n1' "$work/plain.tty"
godwit sandbox kill n1 daemon
wait_for "it waits for the next daemon" 20 grep -q 'godwitd answers again' "$work/plain.tty"
on n1 godwit run false
wait_for "and tells that one's events" 20 grep -q ' false [0-9]* ended on n1' "$work/plain.tty"
is "but no old one again" 1 "$(grep -c ' true [0-9]* ended on n1' "$work/plain.tty")"
echo "trace $pid" >&8
wait_for "a trace begins" 20 on n1 pgrep -f "^godwit trace $pid"
printf '\003' >&8
wait_for "Ctrl-C ends it" 20 on n1 sh -c '! pgrep -f "^godwit trace"'
printf 'nodes\nquit\n' >&8
wait $!
is "and not top" 0 $?
is "nodes lists no processes" "1 0" "$(grep -c '^NODE' "$work/plain.tty") $(grep -c 'WHY THERE' "$work/plain.tty")"

godwit sandbox kill n2 all
SECONDS=0
wait_for "a node that has gone is named" 2 sh -c "godwit sandbox on n3 godwit top --once | grep -q '^Missing *n2 '"
wait $lost
is "it ends by SIGKILL" 247 $?
has "and the terminal says why" "first (process $pid) was lost with n2: the machine was switched off or cut off, or Godwit was killed there. " "$(cat "$work/lost.tty")"
is "what is said of a node names it once" "" "$(on n3 godwit nodes 2>&1 | grep "n2: n2 ")"
wait_for "the other one begins again" 60 grep -q "sh was lost with n2: .*; it begins again (1 of 2)" "$work/retry.tty"
wait_for "here, as n2 is gone" 60 grep -q "runs here, not on n2: " "$work/retry.tty"
warned() { on n1 godwit run --node n2 true 2>&1 | grep -q "runs here, not on n2: n2 cannot be reached"; }
wait_for "a short program without a terminal is told, too" 20 warned
on n1 pkill -x second
wait $retry
is "one that fails by itself is not begun again" 5 $?
told() { on n1 godwit top --once | grep -q "^Latest .* was lost on n2\. "; }
wait_for "a loss is told although other things have happened since" 5 told # a view is up to a second old
row() { on n3 godwit top --once | tr -s ' ' | grep -qF "$pid n1 n2 - - - lost first 1000"; }
wait_for "each lost one keeps a row, seen from any node" 5 row
wait_quietly 60 test -s "$work/piped/status"
has "without a terminal, standard error names the loss" "was lost with n2" "$(cat "$work/piped/err")"
gone() { ! seen n3 godwit ps --cluster 2>/dev/null | grep -q ' n2 '; }
wait_for "what was lost is not there any more" 5 gone

echo "# afterwards"
says "why" 3 "lost with n2: " on n1 godwit why "$pid"
is "to a script, as version 0.1.0 did" 3 "$(on n1 godwit why --json "$pid" 2>/dev/null; echo $?)"
# shellcheck disable=SC2016 # expanded in the node
on n3 sh -c 'echo $(($1 - 1)) >/proc/sys/kernel/ns_last_pid; sleep 1000 >/dev/null 2>&1 &' sh "$pid"
wait_for "a guest with the same number comes" 20 on n3 godwit migrate "$pid" n1
says "and hides nothing" 0 "lost with n2: " on n1 godwit why "$pid"
on n3 kill "$pid"
has "its way" "moved n1 -> n2: its user has named that node" "$(on n1 godwit log "$pid")"
is "each time" 3 "$(on n1 godwit log "$pid" | wc -l)"
has "among those that have ended" " n2 lost $work/third 1000" "$(on n1 godwit ps --ended | tr -s ' ')"
says "nobody else sees it" 0 "nothing is known" on -u daemon n1 godwit log
on -u nobody n1 godwit run sh -c 'exit 3'
wait_for "but what is his own" 20 sh -c "godwit sandbox on -u nobody n1 godwit log | grep -q 'ended on n1'"
has "root sees it too" "nobody" "$(on n1 godwit ps --ended)"
on n1 godwit log --follow --json >"$work/follow" &
wait_for "a follower sees what was" 20 grep -q 'third 1000' "$work/follow"
on n1 godwit run true "$(printf '\033[31m<b>')"
wait_for "and what comes, as text" 20 grep -q '"true ?\[31m<b>"' "$work/follow"
kill $!

says "also in JSON" 0 'true \u009B1m \u202E' on n1 sh -c 'godwit run true "$(printf "\302\2331m \342\200\256")"; godwit log --json --last 2'
says "since before 1970" 0 "true" on n1 godwit log --since 30000d

echo "# a restart of the daemon"
on n1 godwit log --follow --json --last 5000 >"$work/across" 2>"$work/across.err" &
follower=$!
wait_for "a follower has begun" 20 test -s "$work/across"
start spent n1 godwit run --pin perl -e '1 until -e $ARGV[0]; select undef, undef, undef, 0.05 while 1' "$work/enough"
wait_for "a program leaves" 20 on n1 godwit migrate "$pid" n3
mine="[x for x in r['processes'] if x['pid'] == $pid][0]"
expect_soon "computes there" n1 Processes '{}' "${mine}['cpu_us'] > 1500000"
touch "$work/enough"
says "and comes home" 0 "" on n1 godwit migrate "$pid" home
godwit sandbox kill n1 daemon
expect_soon "the next daemon knows its CPU time" n1 Processes '{}' "${mine}['cpu_us'] > 1500000"
on n1 kill "$pid"
start returns n1 godwit run --pin perl -e 'select undef, undef, undef, 0.05 until -e $ARGV[0]; exec "sleep", 1236' "$work/return"
wait_for "another one leaves" 20 on n1 godwit migrate "$pid" n3
on n1 kill -STOP "$(call n1 Status '{}' --print pid)"
touch "$work/return"
wait_for "and comes home while the daemon does not look" 20 on n1 sh -c "pgrep -xf 'sleep 1236' && grep -q '^TracerPid:.0' /proc/$pid/status"
godwit sandbox kill n1 daemon
wait_for "the next daemon notes that" 20 sh -c "godwit sandbox on n1 godwit log $pid | grep -q 'came home'"
on n1 kill "$pid"
start becomes n1 godwit run --pin perl -e '$< = $> = 1; sleep 1000'
expect_soon "a program of root becomes another user's" n1 Processes '{}' "[x['uid'] for x in r['processes'] if x['pid'] == $pid] == [1]"
on n1 kill "$pid"
wait_for "who sees its end" 20 sh -c "godwit sandbox on -u daemon n1 godwit log $pid | grep -q ended"

has_followed() { on n1 godwit log --json --last 5000 | cmp -s - "$work/across"; }
wait_for "the follower has seen each event once" 20 has_followed
has "and has said why it waits" "godwitd has stopped" "$(cat "$work/across.err")"
kill $follower

echo "# a history that was damaged"
printf '\xff{\n{"time_us":%s000000,"uid":0,"pid":77,"start":1,"event":"\\u001b[2J"}\n{"time' "$(date +%s)" |
	on n1 sh -c 'cat >>/run/godwit-state/history'
godwit sandbox kill n1 daemon
wait_for "what can be read of it is shown as text" 20 sh -c "godwit sandbox on n1 godwit log 77 2>&1 | grep -qF ' ?[2J'"

echo "# a program of the administrator"
mkdir -m 777 "$work/told"
cat >"$work/hook" <<EOF
#!/bin/sh
echo "\$1 \$(id -u) \$USER \$GODWIT_EXIT \$GODWIT_COMMAND" >"$work/told/\$GODWIT_PID"
EOF
chmod 755 "$work/hook"
on n1 sh -c 'printf "\n[history]\nrun = %s\n" "$1" >>/run/godwit-state/godwit.conf' sh "$work/hook"
says "a reload takes it" 0 "" on n1 godwit node reload
on -u daemon n1 godwit run sh -c 'exit 3; $(reboot)' # nobody is the user of godwitd here
wait_for "it is called as the user, with text" 20 grep -rqE 'ended [0-9]+ daemon (3|) sh -c exit 3; \$\(reboot\)' "$work/told"
start unseen n1 -u daemon godwit run --pin sleep 1000
wait_for "a program begins" 20 on n1 pgrep -u daemon -x sleep
on n1 kill -STOP "$(call n1 Status '{}' --print pid)"
on n1 kill "$pid"
wait_for "and ends while the daemon does not look" 20 test -s "$work/unseen/status"
godwit sandbox kill n1 daemon
wait_for "the next daemon calls it" 20 test -s "$work/told/$pid"
rm "$work"/told/*
chmod 777 "$work/hook"
on -u daemon n1 godwit run true
logs "but not when others may change it" n1 "others may write to it"
is "so it was not" "" "$(ls "$work/told")"

echo "# a program that is to begin again"
start stopped n1 godwit run --retry 1 sleep 1234
wait_for "it runs" 20 on n1 pgrep -xf 'sleep 1234'
on n1 pkill -STOP -xf 'sleep 1234'
wait_for "it is stopped" 20 on n1 pgrep -r T -xf 'sleep 1234'
on n1 pkill -KILL -xf 'sleep 1234'
wait_for "its end is seen" 20 test -s "$work/stopped/status"
start old n1 godwit run --pin sleep 1235
wait_for "another one is away" 20 on n1 godwit migrate "$pid" n3
on n1 kill -STOP "$(call n1 Status '{}' --print pid)"
on n1 rm /run/godwit-state/history
godwit sandbox kill n1 daemon
expect_soon "and has left the history" n1 Where "{\"pid\":$pid}" 'r["node"] == "n3"'
godwit sandbox kill n3 all
wait_for "its loss is noted" 60 sh -c "godwit sandbox on n1 godwit log $pid | grep -q 'lost '"
result
