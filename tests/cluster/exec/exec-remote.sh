#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit exec: a command on another node finds there what its caller has, and its caller finds what the command does; whatever
# fails says so, and leaves nothing running. Each case is what a user would type.
# check: timeout 600
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" exec-remote.sh

fault() { printf '%s' "$1" >"$work/faults.new" && mv "$work/faults.new" "$work/faults"; }
full=${GODWIT_FULL:-}
reset_input=$(realpath "$(dirname "$0")/../../lib/reset_input.py")
# g COMMAND...: as an ordinary user on n1; x: the command there on n2
g() { timeout 120 godwit sandbox on -u games n1 "$@"; }
x() { g godwit exec --node n2 "$@"; }
# there NAME WANTED COMMAND...: what it writes on n2
there() {
	local what=$1 wanted=$2
	shift 2
	is "$what" "$wanted" "$(x "$@" 2>&1)"
}
# here_and_there NAME COMMAND...: the same as without godwit
here_and_there() {
	local what=$1
	shift
	g "$@" >"$work/here" 2>&1
	echo "exit code $?" >>"$work/here"
	x "$@" >"$work/there" 2>&1
	echo "exit code $?" >>"$work/there"
	if cmp -s "$work/here" "$work/there"; then ok "$what"; else bad "$what: $(diff "$work/here" "$work/there" | head -n 5)"; fi
}
# sleepers NODE N: the states of the processes there that are "sleep N"
sleepers() { on "$1" ps -C sleep -o state=,args= | sed -n "s/ .* $2\$//p"; }
sleeps() { [ "$(sleepers "$1" "$2")" = "$3" ]; } # NODE N STATES
none() { sleeps "$1" "$2" ''; }

# fresh N: another name for the daemon's socket, and so another broker, which has no link yet
fresh() { printf '/run/godwit%*s/control.sock' "$1" '' | tr ' ' /; }
# begin NAME COMMAND...: a godwit exec on n1 whose pid there is $pid, once its command has written "up"
begin() {
	local name=$1
	shift
	# a shell has its background commands ignore some signals, and so would theirs
	start "$name" n1 -u games env --default-signal=INT,QUIT godwit exec --node n2 "$@"
	wait_quietly 30 grep -q up "$work/$name/out" || bad "$name does not begin: $(cat "$work/$name/err")"
}
code() { # NAME WANTED: how it has ended
	wait_quietly 60 test -s "$work/$1/status" || bad "$1 does not end"
	is "$1" "$2" "$(cat "$work/$1/status")"
}

cluster() {
	export GODWIT_FAULT_FILE=$work/faults # read by the daemons at each point
	: >"$work/faults"
	mkdir -m 777 "$work/shared" && cd "$work/shared" || exit 1
	up 3
	expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
}

# It also shows that what has failed holds no place any more.
flood() {
	echo "# more than run at once" # exec-storm.sh has thousands
	# 300 commands of one user wait for a lock: more than run together; another user is not among those who wait
	exec 7>lock
	chmod 666 lock
	flock 7
	# shellcheck disable=SC2016 # expanded there
	start flood n1 -u games sh -c 'for i in $(seq 300); do godwit exec --node n2 sh -c "echo $i >>begun; flock -s lock echo $i" & done; wait'
	wait_for "256 of 300 run" 60 sh -c '[ "$(wc -l <begun)" = 256 ]'
	is "another user is served at once" n2 "$(timeout 20 godwit sandbox on -u man n1 godwit exec --node n2 uname -n)"
	is "the others still wait" 256 "$(wc -l <begun)"
	flock -u 7
	wait_quietly 120 test -s "$work/flood/status" || bad "the flood does not end"
	is "all 300 have run" "$(seq 300 | sha256sum)" "$(sort -n "$work/flood/out" | sha256sum)"
}

network_fails() {
	echo "# the network fails, and a node"
	cluster
	# A network that comes back is waited for, unless the user does not want to.
	mkfifo -m 666 healed
	begin cut sh -c 'echo up; read -r x <healed; echo "$x"; exit 7'
	begin unwanted sh -c 'echo up; exec sleep 1555'
	godwit sandbox net cut n2
	# 4c0: the handlers of a sanitizer for SIGBUS, SIGFPE and SIGSEGV.
	# shellcheck disable=SC2016 # expanded in the node
	wait_for "the network cut: signals are for godwit exec itself" 40 on n1 sh -c 'grep -q "^SigCgt:.0*\(4c0\)\?$" /proc/$1/status' sh "$pid"
	on n1 kill -INT "$pid"
	code unwanted 130
	says "a new command does not wait" 125 "n2" x true
	godwit sandbox net heal n2
	wait_for "the command that was ended has gone" 60 none n2 1555
	timeout 60 sh -c 'echo "it goes on" >healed'
	code cut 7
	has "and the other goes on" "it goes on" "$(cat "$work/cut/out")"
	start node n1 -u games godwit exec --node n3 sh -c 'echo up; exec sleep 1444'
	wait_quietly 30 grep -q up "$work/node/out" || bad "node does not begin"
	godwit sandbox kill n3 all
	code node 125
	has "the node killed: it is said" "n3" "$(cat "$work/node/err")"
	expect_soon "n2 is reached" n1 Nodes '{}' 'any(x["name"] == "n2" and x["state"] == "up" for x in r["nodes"])'
	there "n2 answers" n2 uname -n
	flood
}
aside network_fails

stalled_keeper() {
	echo "# a keeper stands still for longer than a start may take"
	cluster
	begin holder sh -c 'echo up; exec sleep 1666'
	wait_for "the next keeper is ready" 30 on n2 sh -c '[ "$(pgrep -c godwit-execut)" -ge 3 ]'
	keeper=$(on n2 pgrep -n godwit-execut)
	on n2 kill -STOP "$keeper"
	says "the command runs here" 0 "runs here" on -u games n1 nohup godwit exec --node n2 --or-local sh -c 'uname -n >>runs'
	on n2 kill -CONT "$keeper"
	wait_for "the keeper ends" 30 on n2 test ! -e "/proc/$keeper"
	is "and it has run only once" n1 "$(cat runs)"
}
aside stalled_keeper
cluster

echo "# what a command finds"
there "it runs there" n2 uname -n
there "as the same user" "uid=5(games) gid=60(games) groups=60(games)" id
there "in the same directory" "$work/shared" pwd
# shellcheck disable=SC2016 # expanded there
{
	here_and_there "the umask" sh -c 'umask'
	here_and_there "its output and errors, and its exit code" sh -c 'echo out; echo err >&2; exit 7'
	here_and_there "both on one pipe stay in order" sh -c 'for i in $(seq 200); do echo $i; echo $i >&2; done'
	here_and_there "arguments with odd bytes" sh -c 'printf "%s|" "$@"' sh 'a b' '' $'c\nd' '*' $'\xff\x01' '$HOME' "'"
	is "the umask of the caller" 0027 "$(g sh -c 'umask 027; godwit exec --node n2 sh -c umask')"
	is "limits" "777 unlimited 5555" "$(g sh -c 'ulimit -n 777; ulimit -t 5555; godwit exec --node n2 sh -c "echo \$(ulimit -n) \$(ulimit -v) \$(ulimit -t)"')"
	is "niceness" 7 "$(g nice -n 7 godwit exec --node n2 nice)"
	is "a signal that is ignored" "0000000000000001" "$(g sh -c 'trap "" HUP; godwit exec --node n2 sh -c "sed -n s/SigIgn:.//p /proc/self/status"')"
	is "a descriptor that is closed" closed "$(g sh -c 'godwit exec --node n2 sh -c "readlink /proc/self/fd/0 || echo closed" <&-')"
	is "what is /dev/null" "/dev/null /dev/null" "$(g sh -c 'godwit exec --node n2 sh -c "echo \$(readlink /proc/self/fd/0 /proc/self/fd/2)" </dev/null 2>/dev/null')"
	g sh -c 'umask 077; ulimit -n 99; cd /; trap "" USR1; nice -n 9 godwit exec --node n2 true'
	here_and_there "nothing of the command before" sh -c 'umask; ulimit -n; nice; pwd; grep "^Sig[BIC]" /proc/self/status'
}
g env -i A=1 "B=x y" $'C=\xfe\nnewline' D= PATH="$PATH" GODWIT_RUN=/run/godwit godwit exec --node n2 env -0 | sort -z >"$work/there"
g env -i A=1 "B=x y" $'C=\xfe\nnewline' D= PATH="$PATH" GODWIT_RUN=/run/godwit env -0 | sort -z >"$work/here"
if cmp -s "$work/here" "$work/there"; then ok "the environment, with odd bytes"; else bad "the environment: $(tr '\0' '\n' <"$work/there" | head -n 5)"; fi
is "only some of it" "A=1" "$(g env A=1 B=2 godwit exec --node n2 --clear-env --env A,Z /usr/bin/env)"
is "nothing of it" "" "$(g env A=1 godwit exec --node n2 --clear-env /usr/bin/env)"
python3 - "$work" <<'END'
import sys
with open(sys.argv[1] + '/words', 'w') as f:
    f.write('\n'.join('%d%s' % (i, 'y' * 25000) for i in range(40)))
END
# shellcheck disable=SC2016 # expanded there
is "1 MB of arguments" "$(tr '\n' ' ' <"$work/words" | sha256sum)" "$(g sh -c 'xargs -s 1500000 -x godwit exec --node n2 sh -c '"'"'printf "%s " "$@"'"'"' sh <"$1"' sh "$work/words" | sed 's/ $//' | { cat; printf ' '; } | sed 's/ $//' | sha256sum)"

echo "# streams"
is "standard input" "a b" "$(printf 'a b' | x cat)"
is "it has an end" "" "$(x cat </dev/null)"
is "none is read with --no-stdin" "left" "$(echo left | g sh -c 'godwit exec --node n2 --no-stdin cat; cat')"
printf 'one\ntwo\nthree\n' >lines
# shellcheck disable=SC2016 # expanded there
is "of a file only what the command has read" "one/x:two/three/x:" \
	"$(g sh -c 'while read -r l; do echo "$l"; godwit exec --node n2 sh -c "read -r x; echo x:\$x"; done <lines' | tr '\n' '/' | sed 's/.$//')"
# Whoever reads next finds what it would find without godwit. /run is another one on each node.
cat >alike <<'END'
r=$*
seq 200000 >big
cp lines big /run/$(id -un)
for f in lines big /run/$(id -un)/lines /run/$(id -un)/big; do
	echo "$f"
	{ $r head -n 1; sort | tail -n 2; } <$f
	{ $r sed 2q; wc; } <$f
	{ $r true; wc -l; } <$f
done
[ -d /run/mfs ] && for f in /run/$(id -un)/huge; do # too much to be sent before the command begins
	seq 2500000 >$f
	{ $r head -n 1; head -n 1; } <$f
	{ $r sed 2q; wc; } <$f
	$r tail -c 8 <$f
done
seq 100000 | { $r true; wc; }
seq 100000 | { $r head -n 1; wc; }
seq 300000 | { $r sh -c 'read -r x; echo $x; sort | tail -n 1'; wc; }
seq 3 | while read -r l; do $r echo "$l"; done
{ echo one; $r sleep 0.1; echo two; } | $r cat
{ $r sh -c 'read -r x <&3; echo $x'; cat <&3; } 3<lines
$r sh -c 'echo first >&5; echo second >&5' 5>new; cat new
$r sh -c 'echo "where 1 leads" >&3' 3>&1 1>/dev/null
$r sh -c 'echo first on 3 >&3; echo 4 >&4; echo last >&3' 3>twice 4>&3; cat twice
$r sh -c 'for i in $(seq 200); do echo o$i; echo e$i >&2; done' >>both 2>>both; cksum both; rm both
rm -f answer; mkfifo answer
$r bash -c 'exec 6<>answer >&-; read -r -t 20 -u 6 x; echo "the reader has seen the end: $x" >&2' | { cat; echo yes 1<>answer; }
$r sh -c 'cat <&4; echo x >&4' 4</dev/null; echo $?
(flock 9; $r echo "with a lock of this node") 9>/run/$(id -un)/lock
exec 7<lines 8< <(sleep 1000)
$r echo "with what a shell has left open"
END
on n1 sh -c 'mkdir /run/games; chown games /run/games'
g bash ./alike >"$work/here" 2>&1 </dev/null
g bash ./alike godwit exec --node n2 >"$work/there" 2>&1 </dev/null
if cmp -s "$work/here" "$work/there"; then ok "input and files are left as they would be here"; else bad "$(diff "$work/here" "$work/there")"; fi
is "there was something to compare" 1 "$(grep -c 'with what a shell' "$work/there")"
says "a pipe that is given to a command" 125 "descriptor 63 of the command is a pipe of this node" g bash -c 'godwit exec --node n2 cat <(echo x)'
says "a file that only this node has" 125 "n2: descriptor 3 is /run/games/lines, which cannot be opened there" g sh -c 'godwit exec --node n2 cat /dev/fd/3 3</run/games/lines'
says "one that only shows when it is missed" 2 "had only files that n2 shares" \
	g bash -c 'exec 5< <(echo x); echo "cat <&5" | godwit exec --node n2 sh; exit'
cat >logs <<'END'
echo "$1" >&3
END
writers='seq 8 | xargs -P 4 -n 1 godwit exec'
says "a descriptor that others might write" 125 "others may use meanwhile" g sh -c 'exec 3>log; godwit exec --node n2 sh logs 1 & wait $!'
says "or read" 125 "others may use meanwhile" g sh -c 'exec 3<lines; godwit exec --node n2 sh -c "cat <&3" & wait $!'
mkfifo -m 666 meet
says "input that another program has too" 125 "others may read the command's input" g bash -c '{ cat meet <&0 &
	exec 5>meet; godwit exec --node n2 cat 5>&-; } <lines; exit'
echo 'cat meet; read -r x <&3' >takes
says "an offset that is moved meanwhile" 125 "others have used descriptor 3" g bash -c 'exec 3<lines; godwit exec --node n2 sh takes &
	{ read -r x <&3; } >meet; wait $!'
says "that of the input" 125 "others have used descriptor 0" g bash -c 'exec <lines; godwit exec --node n2 sh -c "cat meet; read -r x" <&0 &
	{ read -r x; } >meet; wait $!'
is "writers that take turns" "1 2 3 4" "$(g env --default-signal=INT sh -c 'exec 3>log; echo 1 >&3; godwit exec --node n2 sh logs 2
	(godwit exec --node n2 sh -c "echo 3 >&3"; echo 4 >&3); cat log' 2>&1 | xargs)"
is "writers that append" "1 2 3 4 5 6 7 8" "$(g sh -c "$writers --node n2 sh logs 3>>appended; sort appended" 2>&1 | xargs)"
says "a lock for the caller" 125 "flock can lock descriptor 9 for its caller only on this node" g sh -c 'godwit exec --node n2 flock -w 1 9 9>>log'
there "a lock for a command" 9 flock log echo 9
says "here it can have them" 0 "x" g bash -c 'godwit exec --node n2 --or-local cat <(echo x)'
is "a reader that goes ends the command as it would here" "y 141" "$(g bash -c 'godwit exec --node n2 yes | head -n 1; echo ${PIPESTATUS[0]}' | tr '\n' ' ' | sed 's/ $//')"
says "output that cannot be written" 125 "cannot be written: No space left on device" g sh -c 'godwit exec --node n2 echo x >/dev/full'
says "also much of it" 125 "cannot be written: No space left on device" g sh -c 'godwit exec --node n2 yes >/dev/full'
cp "$reset_input" resets # the user may not see the tests
says "input that breaks off" 125 "cannot be read: Connection reset by peer" g python3 resets godwit exec --node n2 wc -c
cat >by-socket <<'END'
import socket, subprocess, sys
listener = socket.create_server(('127.0.0.1', 0))
for ours, theirs in socket.socketpair(), (socket.create_connection(listener.getsockname()), listener.accept()[0]):
    writer = subprocess.Popen(['seq', '500000'], stdout=ours)
    ours.close()
    subprocess.run(['sh', '-c', '"$@" true; "$@" sh -c "read -r x; echo \\$x"; "$@" head -c 2000000 | cksum; head -c 8; "$@" cksum',
                    'sh', *sys.argv[1:]], stdin=theirs, check=True)
    writer.wait()
END
is "of a socket only what the command has read" "$(g "$python" by-socket env)" "$(g "$python" by-socket godwit exec --node n2 2>&1)"
says "a directory as input" 0 "cannot be read: Is a directory" g sh -c 'godwit exec --node n2 wc -c </'
is "messages that cannot be written" end "$(g sh -c 'godwit exec --node n2 sh -c "seq 500000 >&2 && echo end" 2>/dev/full')"
mkfifo -m 666 begins written
cat >grows <<'END'
import fcntl, os
open('begins').read()
fcntl.fcntl(1, fcntl.F_SETPIPE_SZ, 1 << 20)
os.write(1, bytes(500000))
os.close(1)
open('written', 'w').close()
END
# The output of seq is more than a window: godwit exec has gone round its loop when the command reads.
is "a pipe that its writer enlarges" 500000 \
	"$(g sh -c "$python grows | godwit exec --node n2 sh -c 'echo; read -r x <written; seq 300000; wc -c' | { read -r x; : >begins; tail -n 1; }")"
size=$((64 << 20))
[ -z "$full" ] || size=$((1 << 30))
is "$((size >> 20)) MB through cat" "$(head -c $size /dev/zero | openssl enc -aes-128-ctr -K 0 -iv 0 2>/dev/null | sha256sum)" \
	"$(head -c $size /dev/zero | openssl enc -aes-128-ctr -K 0 -iv 0 2>/dev/null | g godwit exec --node n2 cat | sha256sum)"

echo "# what it has used"
busy='import os, time
while time.process_time() < 0.6: pass
os.system("exit 0"); raise SystemExit(3)'
# timed NAME NODE COMMAND...: the line of --time, by which at least 0.6 s of a CPU was used there
timed() {
	local what=$1 node=$2
	shift 2
	"$@" >"$work/out" 2>"$work/said"
	is "$what: its exit code" 3 $?
	is "$what" "yes" "$(sed -n "s/^godwit: on $node: \\([0-9.]*\\) s elapsed, \\([0-9.]*\\) s user, \\([0-9.]*\\) s system, \\([0-9]*\\) KB\$/\\1 \\2 \\3 \\4/p" "$work/said" |
		awk '{ print(($1 >= 0.6 && $2 + $3 >= 0.59 && $2 + $3 < 2 && $4 > 2000) ? "yes" : $0) }')"
}
timed "--time" n2 g godwit exec --node n2 --time "$python" -c "$busy"
timed "--time, of a command that runs here" "this node" g godwit exec --node n1 --time "$python" -c "$busy"
# shellcheck disable=SC2016 # expanded there
says "--time, and a signal that ends it" 143 "godwit: on this node:" g godwit exec --node n1 --time sh -c 'kill -TERM $$'
echo "# exit codes and signals"
says "no such command" 127 'n2: cannot execute "./no-such-command": No such file' x ./no-such-command
says "not executable" 126 'n2: cannot execute "./lines": Permission denied' x ./lines
says "a directory" 126 "Permission denied" x /tmp
for signal in TERM KILL INT SEGV; do
	number=$(kill -l $signal)
	g bash -c "godwit exec --node n2 sh -c 'kill -$signal \$\$'; exit \$?" 2>/dev/null
	is "ended by SIG$signal" $((128 + number)) $?
done
for signal in INT TERM HUP QUIT USR1 USR2; do
	begin "caught-$signal" bash -c "trap 'echo got; exit 9' $signal; echo up; sleep 1000 & wait; sleep 1000"
	on n1 kill -$signal "$pid"
	code "caught-$signal" 9
done
begin "deadly" sh -c 'echo up; exec sleep 1000'
on n1 kill -TERM "$pid"
code "deadly" 143
cat >unread <<'END'
import subprocess, sys
for command in 'yes', 'head -c 700000 /dev/zero':
    p = subprocess.Popen(['godwit', 'exec', '--node', 'n2', 'sh', '-c', f'head -c 650000 /dev/zero; echo >&2; exec {command}'],
                         stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    p.stderr.readline()
    p.terminate()
    print(p.wait(30), len(p.stdout.read()) >= 650000)
END
is "SIGTERM while nobody reads" "-15 True -15 True" "$(g "$python" unread 2>&1 | xargs)"
begin stops sh -c 'echo up; exec sleep 1234'
wait_for "it sleeps there" 20 sleeps n2 1234 S
on n1 kill -TSTP "$pid"
# shellcheck disable=SC2016 # expanded in the node
{
	wait_for "stopped here" 20 on n1 sh -c 'grep -q "^State:.T" /proc/$1/status' sh "$pid"
	wait_for "and there" 20 sleeps n2 1234 T
	on n1 kill -CONT "$pid"
	wait_for "both go on" 20 sleeps n2 1234 S
}
on n1 kill -TERM "$pid"
code stops 143

echo "# the caller goes"
begin killed sh -c 'setsid sleep 1777 & (sleep 1777 &) ; nohup sleep 1777 >/dev/null 2>&1 & echo up; sleep 1777'
on n1 kill -KILL "$pid"
wait_for "the command has gone, and all that it started" 20 none n2 1777
is "a command leaves a job behind" "done" "$(g godwit exec --at "$(fresh 4)" --node n2 sh -c 'setsid sh -c "cat meet >finished" >/dev/null 2>&1 </dev/null & echo done')"
on n1 pkill -u games godwit-execd
wait_for "its executor ends" 20 on n2 sh -c '! ss -Htnp state established | grep -q godwit-execut'
timeout 20 sh -c 'echo late >meet'
wait_for "and the job goes on" 20 grep -q late finished
# as they do without godwit, a command ends when it ends, and what it has left behind may write on
mkfifo "$work/shared/later" && chmod 666 "$work/shared/later"
exec 8<>"$work/shared/later"
x sh -c '(read -r x <later; echo $x) & echo now; exit 5' >"$work/left" 2>&1
is "a command that leaves a writer behind ends" 5 $?
is "with its output" now "$(cat "$work/left")"
echo more >&8
wait_for "and the other's output comes, too" 20 grep -q more "$work/left"
# shellcheck disable=SC2016 # expanded in the node
is "one that holds only the errors keeps no other pipe open" now \
	"$(timeout 30 godwit sandbox on -u games n1 sh -c 'x=$(yes | godwit exec --node n2 sh -c "(exec >/dev/null; read -r x <later) & echo now"); echo $x' 2>"$work/left")"
echo >&8
exec 8>&-

# The end of a batch job kills its control group, and the broker in it. A cgroup namespace makes the groups look different.
# shellcheck disable=SC2016 # expanded in the node
is "another control group has another broker" 2 "$(on n1 sh -c 'for how in env "unshare --cgroup"; do
	$how setpriv --reuid man --regid man --clear-groups godwit exec --dir / --node n2 true; done; pgrep -cu man godwit-execd')"
on n1 pkill -u man godwit-execd
# shellcheck disable=SC2016 # expanded in the node
is "no caller gets a broker with another's limit on CPU time" "1 unlimited" "$(on n1 sh -c 'for how in "prlimit --cpu=1" "prlimit --cpu=1:unlimited"; do
	$how setpriv --reuid lp --regid lp --clear-groups godwit exec --dir / --node n2 true; done
	for p in $(pgrep -u lp godwit-execd); do awk "/cpu time/ { print \$4 }" /proc/$p/limits; done' | sort | xargs)"
# shellcheck disable=SC2016 # expanded in the node
is "more commands with limits of their own than a node has executors" 140 "$(on n1 sh -c 'for i in $(seq 100 239); do
	prlimit --cpu=$i setpriv --reuid lp --regid lp --clear-groups godwit exec --dir / --node n2 echo; done' | wc -l)"
on n1 pkill -u lp godwit-execd
is "more arguments than fit with the usual stack" 300000 "$(g bash -c 'ulimit -s unlimited; godwit exec --node n2 sh -c "echo \$#" sh $(seq 300000)')"

# Another user has taken all names where a broker would listen: he accepts nobody, has not begun to listen, or lets nobody in.
cat >"$work/takes-names" <<'END'
import signal, socket, sys
control, user, kept = sys.argv[1], 5, []
name = 0xcbf29ce484222325
for byte in control.encode() + open('/proc/self/cgroup', 'rb').read():
    name = ((name ^ byte) * 0x100000001b3) % 2**64
for number in range(8):
    kept.append(socket.socket(socket.AF_UNIX))
    kept[-1].bind(f'\0godwit-execd-{sys.argv[2]}-{user}-{name:016x}-{number}')
    if number % 3:
        kept[-1].listen(0)
    if number % 3 == 2: # whoever comes next would wait
        kept.append(socket.socket(socket.AF_UNIX))
        kept[-1].connect(kept[-2].getsockname())
print('up', flush=True)
signal.pause()
END
start squat n1 -u man "$python" "$work/takes-names" "$(fresh 1)" "$(godwit --version | sed 's/.* //')"
wait_quietly 30 grep -q up "$work/squat/out" || bad "the names cannot be taken: $(cat "$work/squat/err")"
named() { on n1 grep -c ' 00010000 .*@godwit-execd-.*-5-.*-0$' /proc/net/unix; }
before=$(named)
is "all names of the broker taken by another user" n2 "$(g env GODWIT_SOCKET="$(fresh 1)" timeout 20 godwit exec --node n2 uname -n 2>&1)"
[ "$(named)" -le "$before" ] || bad "those were not its names"
on n1 kill "$pid"

echo "# refusals"
says "no such node" 125 "no node named n9 is known" g godwit exec --node n9 true
says "two ways to say where" 125 "exclude each other" g godwit exec --node n2 --best true
mkdir "$work/shared/gone"
says "a directory that has gone" 125 "has no name any more" g sh -c "cd $work/shared/gone && rmdir $work/shared/gone && godwit exec --node n2 ls"
on n1 mkdir -m 777 /run/only-here /run/both && on n2 mkdir -m 777 /run/both
says "a directory that is not there" 125 "n2: the directory /run/only-here cannot be entered there: No such file" g sh -c 'cd /run/only-here && godwit exec --node n2 ls'
has "and what helps" "--dir DIR" "$(cat "$work/said")"
on n1 sh -c 'echo of n1 >/run/only-here/file; echo of n1 >/run/both/file; chmod 666 /run/only-here/file'
is "one that it may use from here" "/run/both of n1" "$(g sh -c 'cd /run/both && godwit exec --node n2 --own-dir sh -c "pwd; cat file"' 2>&1 | tr '\n' ' ' | sed 's/ $//')"
is "each command sees it as it is by then" "" "$(g sh -c 'cd /run/both && for i in 1 2 3; do
	touch gone && godwit exec --node n2 --own-dir ls >/dev/null && rm gone && godwit exec --node n2 --own-dir mkdir gone && rmdir gone; done' 2>&1)"
godwit sandbox net loss n2 3 2>/dev/null
is "and has closed its files when it ends" "" "$(g sh -c 'cd /run/both && echo x >closed && for i in $(seq 25); do
	godwit exec --node n2 --own-dir flock closed cat closed >/dev/null && flock -n closed truncate -s 2 closed || echo $i; done' 2>&1)"
godwit sandbox net loss n2 0 2>/dev/null
is "which nothing else there sees" "" "$(on n2 ls /run/both)"
says "but not one that others here do not see either" 125 "that only this process has" on n1 unshare -m sh -c 'mount -t tmpfs none /run/both && cd /run/both && godwit exec --node n2 --own-dir ls'
says "nor where it has no place" 125 "n2: /run/only-here has no place there: No such file" g sh -c 'cd /run/only-here && godwit exec --node n2 --own-dir cat file'
says "another directory of that name" 125 "n2: /run/both is another directory there" g sh -c 'cd /run/both && godwit exec --node n2 ls'
says "it runs here if that is wanted" 0 "n1" g sh -c 'cd /run/both && godwit exec --node n2 --or-local sed n /proc/sys/kernel/hostname'
has "which is said" "the command runs here" "$(cat "$work/said")"
g sh -c 'for i in 1 2 3 4 5 6 7 8; do timeout 60 sh -c "while :; do :; done" & echo $!; done >/run/games/crowd; wait' &
crowd=$!
wait_for "n2 is the better one" 30 g sh -c '[ "$(godwit exec uname -n)" = n2 ]'
# shellcheck disable=SC2329 # called by wait_for
goes() { g sh -c 'cd /run/only-here && godwit exec sh -c "uname -n; cat file"' | xargs | grep -qx "n[23] of n1"; }
wait_for "a command goes without a shared directory, where nobody has named a node" 30 goes
says "one that needs a pipe" 0 "x" g bash -c 'godwit exec cat <(echo x)'
says "one that might write at a shared offset" 0 "n1" g sh -c 'xargs godwit exec uname -n </dev/null 3>log'
is "writers that share an offset" "1 2 3 4 5 6 7 8" "$(g sh -c "$writers sh logs 3>log 2>/dev/null; sort log" | xargs)"
says "one that locks for its caller" 1 "" g sh -c 'exec 9>>log; godwit exec flock 9; flock -n log true'
is "readers that share an offset" "one three two" "$(g sh -c "seq 3 | xargs -P 3 -I{} godwit exec flock lines sh -c 'head -n 1 <&3' 3<lines 2>/dev/null" | sort | xargs)"
on n1 sh -c 'xargs kill </run/games/crowd'
wait $crowd 2>/dev/null
is "a command that does not look at it" n2 "$(g sh -c 'cd /run/only-here && godwit exec --node n2 uname -n' 2>&1)"
is "nor at one that was removed" n2 "$(g sh -c 'mkdir gone && cd gone && rmdir ../gone && godwit exec --node n2 uname -n' 2>&1)"
is "the next command is where it belongs" "$work/shared" "$(x pwd)"
says "unless an option names a file" 125 "another directory there" g sh -c 'cd /run/both && godwit exec --node n2 date -r file'
on n2 touch /run/both/of-n2
is "another one that is asked for" "/run/both of-n2" "$(g godwit exec --node n2 --dir /run/both sh -c 'echo $(pwd; ls)')"
is "here, too" "/run/both" "$(g godwit exec --node n1 --dir /run/both pwd)"
says "which is not there" 125 "n2: the directory /run/only-here cannot be entered there" g godwit exec --node n2 --dir /run/only-here ls
says "or has no whole name" 125 "needs an absolute path" g godwit exec --node n2 --dir both ls

echo "# the caller's files, on a node that Godwit has chosen"
cat >sees <<'END'
cat /run/both/file "$PWD/apart/file" "$PWD/covered/file" /dev/shm/file /run/both/link /run/mfs/home/run/both/file
ls /run/both /run/mfs/n2/run/both
readlink /run/both/link
stat -c '%U %G %a' /etc/passwd /run/both
id
pwd -P
echo made >"$PWD/apart/made"; ln -sf /etc/passwd "$PWD/apart/link"
godwit exec --node n3 --dir / uname -n
END
mkdir -m 777 apart covered && echo shared >covered/file
on n1 ln -s /run/both/file /run/both/link
on n2 mount -t tmpfs none "$PWD/covered"
for n in n1 n2; do
	# shellcheck disable=SC2016 # expanded in the node
	on $n sh -c 'for d in "$0/apart" /dev/shm; do mount -t tmpfs -o mode=777 none "$d" && uname -n >"$d/file"; done' "$PWD"
done
sees() { g sh -c "rm -f apart/made apart/link; $1 sh sees; cat apart/made; readlink apart/link" 2>&1 </dev/null; }
is "under every path" "$(sees env)" "$(sees 'godwit exec --from n2')"
is "there" n2 "$(g godwit exec --from n2 uname -n 2>&1)"
# Another boot id makes n2 another machine, which has no disk in common with n1.
echo another >"$work/boot_id"
on n2 mount --bind "$work/boot_id" /proc/sys/kernel/random/boot_id
on n1 mount -t tmpfs -o mode=777 none /run/only-here
is "also on another machine" "$(sees env)" "$(sees 'godwit exec --from n2')"
is "whose programs are the caller's" fuseblk "$(g godwit exec --from n2 stat -f -c %T /usr/bin 2>&1 | sed 's/^fuse$/fuseblk/')"
on n2 umount /proc/sys/kernel/random/boot_id
on n1 umount /run/only-here
on n1 sh -c 'echo one two >/run/both/words'
is "descriptors, too" "one/ two" "$(g sh -c '{ godwit exec --from n2 sh -c "head -c 3 <&3"; printf /; cat <&3; } 3</run/both/words' 2>&1)"
cat >pool.py <<'END'
import multiprocessing
if __name__ == '__main__':
    with multiprocessing.get_context('spawn').Pool(2) as pool:
        print(sum(pool.map(abs, [-1, -2])))
END
is "semaphores in the caller's /dev/shm" 3 "$(g godwit exec --from n2 "$python" pool.py 2>&1)"
is "a named node keeps its own" n2 "$(x cat "$PWD/apart/file")"
is "no privilege is to be had" "0000000000000000 1" "$(g godwit exec --from n2 sed -n 's/^\(CapPrm\|NoNewPrivs\):.//p' /proc/self/status | xargs)"
says "a named pipe stays here" 125 "meet is a named pipe of this node" g godwit exec --from n2 sh -c 'cat <meet'
on n1 mkfifo -m 666 "$PWD/apart/tube"
says "one that it finds by itself cannot be opened" 1 "Object is remote" g godwit exec --from n2 sh -c 'cat apart/tub?'
is "one that it makes works" hello "$(g godwit exec --from n2 sh -c 'p=/dev/shm/own$$; mkfifo $p && { echo hello >$p & cat $p; rm $p; }' 2>&1)"
is "a detached child gets all of a pipe" 300000 "$(g bash -c 'mkfifo returned; { seq 9; cat returned; seq 10 300000; } |
	{ godwit exec --from n2 setsid -f wc -l; : >returned; }')"
echo 'cat <&5' >reads5
says "so does a pipe that a script reads" 125 "descriptor 5 of the command is a pipe" g bash -c 'exec 5< <(echo x); godwit exec --from n2 sh reads5; exit'
says "a privileged program" 125 "su is a privileged program" g godwit exec --from n2 su --version
says "and a caller with mounts of its own" 125 "mounts or a group of its own" on n1 unshare -m godwit exec --from n2 true
start looks n1 -u games godwit exec --from n2 sh -c 'echo up; until [ -e enough ]; do [ -e apart/file ] || echo missed; done'
wait_for "a command uses the caller's files" 30 grep -q up "$work/looks/out"
# shellcheck disable=SC2329 # called by wait_for
has_new_link() { [ "$(g godwit exec --from n2 cat apart/file 2>&1)" = n1 ]; }
on n1 godwit node block >/dev/null
wait_for "a blocked node's commands still get them" 30 has_new_link
on n1 godwit node unblock >/dev/null
godwit sandbox kill n1 daemon
wait_for "and so do those of a restarted daemon" 60 has_new_link
: >enough
code looks 0
is "the running command has missed none" up "$(sort -u "$work/looks/out")"
for n in n1 n2; do on $n umount /dev/shm "$PWD/apart"; done
on n2 umount "$PWD/covered"

echo "# rights"
is "the same as here" "$(g grep ^Cap /proc/self/status)" "$(g godwit exec --node n2 grep ^Cap /proc/self/status)"
is "no unit takes any from them" "" "$(grep -E '^(CapabilityBoundingSet|NoNewPrivileges|AmbientCapabilities)=' "$lib/../../packaging/systemd/godwit-launcher.service.in")"
mkdir -m 700 "$work/secret"
says "a directory that the user may not enter" 125 "the working directory cannot be looked at: Permission denied" on n1 sh -c "cd $work/secret && setpriv --reuid 5 --regid 60 --clear-groups godwit exec --node n2 ls"
grep -v '^games:' /etc/passwd >"$work/passwd"
on n2 mount --bind "$work/passwd" /etc/passwd
says "a user who is not known there" 125 "n2: there is no user games" g env GODWIT_SOCKET="$(fresh 2)" godwit exec --node n2 true
sed 's/^games:x:5:/games:x:4444:/' /etc/passwd >"$work/passwd2"
on n2 sh -c "umount /etc/passwd && mount --bind $work/passwd2 /etc/passwd"
says "a user of another number there" 125 "user games has the number 4444 here, and 5 there" g env GODWIT_SOCKET="$(fresh 3)" godwit exec --node n2 true
on n2 umount /etc/passwd
says "the daemon's user" 125 "is that of the node's daemon" on -u nobody n1 godwit exec --node n2 true
on n2 godwit node block >/dev/null
says "a blocked node" 125 "takes no guests" x true
on n2 godwit node unblock >/dev/null
users() { on n2 sh -c "printf '[guests]\nusers = $1\n' >/run/godwit-state/godwit.conf; godwit node reload" >/dev/null; }
wait_for "a link is open" 20 x true
users '* !games'
# shellcheck disable=SC2329 # called by wait_for
is_refused() { x true 2>&1 | grep -q "takes no guests of user games"; }
wait_for "a user who is excluded gets no more commands by it" 20 is_refused
users '*'
there "it takes commands again" n2 uname -n
mkdir "$work/shared/small"
on n2 mount -t tmpfs -o size=64k,mode=777 none "$work/shared/small"
says "a full disk there is the command's own error" 1 "No space left on device" x dd if=/dev/zero of="$work/shared/small/file" bs=1k count=1000
on n2 umount "$work/shared/small"
rmdir "$work/shared/small"
says "no daemon" 125 "no godwitd answers" g env GODWIT_SOCKET=/run/godwit/none.sock godwit exec true
says "no daemon, but here it may be" 0 "n1" g env GODWIT_SOCKET=/run/godwit/none.sock godwit exec --or-local uname -n
is "on this node it simply runs" n1 "$(g godwit exec --node n1 uname -n)"
case $(g godwit exec uname -n) in n[123]) ok "some node is the best" ;; *) bad "no node is the best" ;; esac
case $(g godwit exec --from n2,n3 uname -n) in n[23]) ok "one of two" ;; *) bad "none of two" ;; esac

echo "# faults"
n=10
for point in executor-launch executor-pass; do
	n=$((n + 1))
	fault $point:error
	says "$point fails" 125 "n3" g env GODWIT_SOCKET="$(fresh $n)" godwit exec --node n3 true
done
fault executor-start:error
says "executor-start fails" 125 "it executes too much already" g godwit exec --node n3 true
fault ""
is "then it goes" n3 "$(g godwit exec --node n3 uname -n)"
begin daemon sh -c "echo up; cat $work/never2; echo end"
before=$(call n2 Status '{}' --print pid)
godwit sandbox kill n2 daemon
expect_soon "there is another daemon there" n2 Status '{}' "r['pid'] != $before and r['launcher']"
expect_soon "which is known again" n1 Nodes '{}' 'all(x["state"] == "up" for x in r["nodes"])'
# the command fails at once, for there is no such file: what it says came over the link of the executor before
code daemon 0
there "a new daemon, new commands" n2 uname -n
begin broker sh -c 'echo up; exec sleep 1999'
# shellcheck disable=SC2016 # expanded in the node
on n1 sh -c 'for p in /proc/[0-9]*; do [ "$(cat $p/comm 2>/dev/null)" = godwit-execd ] && kill -KILL ${p#/proc/}; done'
code broker 125
has "the broker killed: it is said" "was lost" "$(cat "$work/broker/err")"
wait_for "and the command has gone" 20 none n2 1999
there "there is another broker" n2 uname -n
rm -f ran
broker=$(on n1 pgrep -u games -n godwit-execd)
on n2 pkill -STOP -u games godwit-execut
start unheard n1 -u games godwit exec --node n2 --or-local sh -c 'uname -n >>ran'
wait_for "a command is on its way" 20 on n2 sh -c "ss -Htnp state established | awk '/godwit-execut/ && \$1 > 200 { n++ } END { exit !n }'"
on n1 kill -STOP "$broker"
on n2 pkill -CONT -u games godwit-execut
wait_for "and runs" 20 test -s ran
on n1 kill -KILL "$broker"
code unheard 125
is "a broker that is lost before it has told of the start: nothing runs twice" n2 "$(cat ran)"
begin keeper sh -c 'echo up; sleep 1666 & exec sleep 1666'
# shellcheck disable=SC2016 # expanded in the node
on n2 sh -c 'for p in /proc/[0-9]*; do [ "$(cat $p/comm 2>/dev/null)" = godwit-keeper ] && kill -KILL ${p#/proc/}; done'
code keeper 125
wait_for "the keeper killed: the command has gone" 20 none n2 1666

flood

echo "# another address"
there "the broker has a link" n2 uname -n
on n2 sh -c 'ip addr del 10.77.0.2/16 dev eth0 && ip addr add 10.77.0.22/16 dev eth0'
expect_soon "n1 hears of it" n1 Nodes '{}' 'any(x["address"] == "10.77.0.22" for x in r["nodes"])'
is "a new command does not go to the old one" n2 "$(g timeout 30 godwit exec --node n2 uname -n 2>&1)"
result
