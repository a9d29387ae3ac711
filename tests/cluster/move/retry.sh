#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit run --retry begins a command again whichever of its processes was lost, and never beside what is left of the last try.
# With or without it, whoever reads a lost process gets a failure.
# shellcheck disable=SC2016 # expanded in the node
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" retry.sh

AT_ONCE=8
# Each script gets its directory. It says "again" in its second try, and touches "there" when its process is on n2.
again='mkdir "$0/tried" 2>/dev/null || { echo again; exit; }'
retried() {
	start "$1" n1 godwit run --home --checkpoints 0 --retry 1 sh -c "$again; $2" "$work/$1"
	echo again >"$work/$1.want"
}

# Writes a line to its standard output or to a socket, and waits on n2.
cat >"$work/writer" <<P
#!$python -IS
import os, socket, sys, time
print('part', flush=True)
if len(sys.argv) > 1:
    peer = socket.create_connection(('127.0.0.1', sys.argv[1])) if sys.argv[1].isdigit() else socket.socket(socket.AF_UNIX)
    sys.argv[1].isdigit() or peer.connect(sys.argv[1])
    peer.send(b'part')
os.system(f'until godwit migrate {os.getpid()} n2 >/dev/null; do :; done; : >there')
time.sleep(1000)
P
cat >"$work/server" <<P
#!$python -IS
import os, socket, subprocess, sys
kind, writer = sys.argv[1], ['godwit', 'run', '--home', '--pin', '--checkpoints', '0', 'writer']
listener = socket.create_server(('127.0.0.1', 0)) if kind == 'tcp' else socket.create_server('socket', family=socket.AF_UNIX)
if kind == 'pipe':
    print(subprocess.run('writer', stdout=subprocess.PIPE).returncode)
    sys.exit()
subprocess.Popen([*writer, str(listener.getsockname()[1]) if kind == 'tcp' else 'socket'], stdout=subprocess.DEVNULL)
client = listener.accept()[0]
try:
    while client.recv(99): pass
except ConnectionResetError:
    print('reset')
P
chmod +x "$work/writer" "$work/server"
declare -A outcomes=()
# reads NAME "STATUS OUTPUT" COMMAND...: runs in its own directory
reads() {
	outcomes[$1]=$2
	start "$1" n1 env -C "$work/$1" "PATH=$work:$PATH" "${@:3}"
}

up 2
echo "# without a loss"
says "a caller that ignores SIGCHLD" 7 "ignored" on n1 timeout 20 perl -e '$SIG{CHLD} = "IGNORE";
	exec qw(godwit run --retry 1), @ARGV' "$python" -c 'import signal; signal.getsignal(17) == signal.SIG_IGN and print("ignored"); exit(7)'
start killed n1 godwit run --home --retry 1 sleep 1001
wait_for "the command runs" 20 on n1 pgrep -fx 'sleep 1001'
on n1 kill -KILL "$pid"
wait_for "SIGKILL ends it with godwit" 20 on n1 sh -c '! pgrep -fx "sleep 1001"'

says "a command that was not begun" 125 "no node named n9" on n1 timeout 2 godwit run --retry 1 --node n9 true

echo "# a host is lost"
job=(godwit run --home --pin --checkpoints 0)
reads pipeline "137 " "${job[@]}" sh -c 'writer | sort | wc -l'
reads outside "137 " sh -c 'godwit run --home --pin --checkpoints 0 writer | wc -l'
reads group "137 " "${job[@]}" sh -c '{ writer; echo more; } | wc -l'
reads substitution "137 " "${job[@]}" sh -c 'echo "got $(writer)"'
reads operand "137 " bash -c 'wc -l <(godwit run --home --pin --checkpoints 0 writer); exit'
reads operands "137 " bash -c 'sort -m <(godwit run --home --pin --checkpoints 0 writer) <(seq 2) <(seq 2) <(seq 2); exit'
reads parent "137 " bash -c '(sort <(godwit run --home --pin --checkpoints 0 writer)); exit'
reads logger "0 1" bash -c '{ godwit run --home --pin --checkpoints 0 writer >/dev/null; true; } 2>&1 | grep -c "^godwit: writer.* was lost"'
reads executed "137 " bash -c 'godwit exec --node n2 sh -c "echo part; : >there; exec sleep 1000" | wc -l'
reads loop "137 " bash -c 'while read -r; do :; done < <(godwit run --home --pin --checkpoints 0 writer)'
reads fifo "137 " sh -c 'mkfifo fifo; godwit run --home --pin --checkpoints 0 writer >fifo & setsid wc -l fifo; exit'
reads popen "137 " "${job[@]}" "$python" -IS -c 'import os; print(os.popen("exec writer").read())'
reads caller "137 " sh -c 'x=$(godwit run --home --pin --checkpoints 0 writer); echo $?'
reads caller-of-retry "137 " sh -c 'x=$(godwit run --home --pin --checkpoints 0 --retry 1 writer); echo $?'
reads caller-of-exec "137 " sh -c 'x=$(godwit exec --node n2 sh -c "echo part; : >there; exec sleep 1000"); echo $?'
reads serving "0 -9" "${job[@]}" server pipe
reads tcp "0 reset" server tcp
reads unix "0 reset" server unix
reads ignored "0 again" "${job[@]}" --retry 1 sh -c 'mkdir tried 2>/dev/null || { echo again; exit; }; writer >/dev/null; true'
reads reported "137 " "${job[@]}" --report sh -c 'writer >/dev/null; true'
for name in "${!outcomes[@]}"; do wait_quietly 120 test -e "$work/$name/there" || bad "$name does not get to n2"; done
start told n1 godwit run --home --checkpoints 0 --retry 1 sh -c "$again"'; sleep 1000 & until godwit migrate $! n2 >/dev/null; do :; done
	: >"$0/there"; wait $!; : >"$0/survived"; exec sleep 1000' "$work/told"
told=$pid
names=()
for i in $(seq $AT_ONCE); do
	retried "child$i" 'sleep 1000 & until godwit migrate $! n2 >/dev/null; do :; done; : >"$0/there"; wait $!'
	names+=("child$i")
done
retried born "exec $python -IS -c 'import os, signal, sys
move = lambda pid, to: os.system(f\"until godwit migrate {pid} {to} >/dev/null; do :; done\")
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
move(os.getpid(), \"n2\")
child = os.fork() or os.kill(os.getppid(), signal.SIGUSR1) or signal.pause()
signal.sigwait([signal.SIGUSR1])
move(os.getpid(), \"home\")
open(sys.argv[1] + \"/there\", \"w\").close()
sys.exit(os.waitpid(child, 0)[1])' \"\$0\""
start wrapper n1 bash -c '(until [ -e "$0/tried" ]; do :; done; sleep 1002 &) & exec "$@"' "$work/wrapper" godwit run --home --checkpoints 0 --retry 1 sh -c 'mkdir "$0/tried" 2>/dev/null ||
	{ pgrep -cfx "sleep 1003"; pgrep -cfx "sleep 1002"; pkill -fx "sleep 1002"; pgrep -cx godwit-execd; exit; }
	godwit exec --dir / --node n2 true; until pgrep -fx "sleep 1002" >/dev/null; do :; done
	(sleep 1003 &); setsid sleep 1003 & until godwit migrate $$ n2 >/dev/null; do :; done; : >"$0/there"; wait' "$work/wrapper"
printf '0\n1\n1\n' >"$work/wrapper.want"
names+=(born wrapper)
for name in told "${names[@]}"; do wait_quietly 60 test -e "$work/$name/there" || bad "$name does not get to n2"; done
godwit sandbox kill n2 all
for name in "${names[@]}"; do ended "$name"; done
for name in "${!outcomes[@]}"; do
	wait_quietly 120 test -s "$work/$name/status"
	is "$name: status and output" "${outcomes[$name]}" "$(cat "$work/$name/status") $(cat "$work/$name/out")"
done
wait_for "a script goes on without its child" 60 test -e "$work/told/survived"
on n1 kill "$told"
wait_quietly 60 test -s "$work/told/status"
is "it does not begin again after SIGTERM" "143 " "$(cat "$work/told/status") $(cat "$work/told/out")"

echo "# stopped and continued by its pid"
# shellcheck disable=SC2016 # expanded in the node
start paused n1 setsid -w "$python" -c 'import os, subprocess, sys; sys.exit(subprocess.call(sys.argv[1:], preexec_fn=os.setpgrp))' \
	godwit run --home --checkpoints 0 --retry 1 sh -c 'echo $$ >"$0/own"; kill -TSTP $$; echo goes on' "$work/paused"
echo "goes on" >"$work/paused.want"
is_stopped() { on n1 ps -o state= -p "$(cat "$work/paused/own")" | grep -q T; }
wait_for "it stops" 60 is_stopped
on n1 kill -CONT "$(cat "$work/paused/own")"
ended paused

echo "# without a daemon"
says "it says why it does not try again" 1 "does not begin again" godwit --at "$work/nobody.sock" run --retry 1 false

echo "# without a history"
on n1 sh -c "printf '[history]\nsize = 0\n' >/run/godwit-state/godwit.conf; godwit node reload" >/dev/null
wait_for "it says that it cannot know" 30 on n1 sh -c 'godwit run --retry 1 false 2>&1 | grep -F "see [history] size"'
result
