#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit run --retry: a second try finds its files as the first did, and never gets only a part of its input.
# No output is destroyed, and none repeats in a file or a pipeline unless --repeat-output allows it.
# shellcheck disable=SC2016 # expanded in the node
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" retry-files.sh

# job FIRST SECOND: runs FIRST and waits on n2; the second try runs SECOND.
cat >"$work/job" <<'J'
#!/bin/bash
exec godwit run --home --pin --checkpoints 0 --retry 1 ${REPEAT:+--repeat-output} bash -c 'mkdir tried 2>/dev/null || { eval "$2"; exit; }
	eval "$1"; exec perl -e "open F, q(>own); print F \$\$; close F; sleep 1000"' - "$@"
J
chmod +x "$work/job"
names=()
# with NAME SCRIPT: on n1, in a directory of its own with a file "in"
with() {
	mkdir "$work/$1"
	printf '1\n2\n3\n' >"$work/$1/in"
	start "$1" n1 env "PATH=$work:$PATH" bash -c 'cd "$0" && eval "$1"' "$work/$1" "$2" 7>&- 8>&-
	names+=("$1")
}
# left NAME STATUS FILE LINES
left() {
	wait_quietly 120 test -s "$work/$1/status"
	is "$1" "$2: $4" "$(cat "$work/$1/status"): $(grep -av '^godwit: ' "$work/$1/$3" | xargs)"
}
told() { has "$1 is told" "$2" "$(cat "$work/$1/${3:-err}")"; }

up 2
with input '{ read -r; job "read -r; read -r <&7" "cat; cat <&7"; } <in 7<in >got'
with output '{ echo before; job "seq 1000; echo x >&2" "echo out; echo err >&2"; echo after; } >got 2>&1'
with same 'job "seq 2" "seq 4" >got'
with resumes 'job "seq 2" "seq 3 4" >got'
with allowed 'REPEAT=1 job "seq 2" "seq 3 4" >got'
with append 'job "echo one" "echo two" >>in'
with appends 'REPEAT=1 job "echo one" "echo two" >>in'
with fifth 'REPEAT=1 job "echo one >&5" "echo two >&5" 5>>in'
with silent 'job "echo godwit: of another job; echo Killed" "echo two" >>in'
with both 'job "read -r; echo 7 >&0" cat <>in >got'
with opened 'job "exec >>in; echo one" "echo two >>in"'
with reopened 'REPEAT=1 job "exec >>in; echo one" "echo two >>in"'
with closed 'job "for i in 4 5; do echo \$i >>in; done" "echo 4 >>in"'
with closing 'REPEAT=1 job "echo 4 >>in" "echo 4 >>in"'
# Another directory is watched once the job has written there. A mark is visible in the watcher's fdinfo.
with below 'job "mkdir sub; : >sub/first; until grep -qs \"ino:\$(printf %x \$(stat -c %i sub)) \" /proc/\$(pgrep -ox godwit-watcher)/fdinfo/*
	do :; done; /bin/echo one >>sub/log" "echo one >>sub/log"'
with recreated 'job "echo one >got; echo two >>got" "echo one >got; echo two >>got; echo three >>got"'
with headed 'job "echo head >got; echo one >>got" "echo one >>got; echo two >>got"'
with locked 'job "flock 5 5>>in; echo x >>gone; rm gone; mkfifo fifo; cat fifo >/dev/null & echo x >>fifo" "echo two >got"'
with neighbour '{ until [ -e own ]; do :; done; echo other >>in; : >written; } & job : "echo two >>in"'
with user 'chown -R 65534 .; exec setpriv --reuid=65534 --regid=65534 --clear-groups job "echo 4 >>in" "echo 4 >>in"'
with skipped 'job "exec >got; echo one" "test -e got"'
with rewritten 'job "exec >got; echo one" "echo two >got"'
with visitor 'job "echo one" "echo two" >got'
with sibling '{ job "echo one" "echo two" & until [ -e own ]; do :; done; /bin/echo other; : >written; wait $!; } >got'
# The job's user cannot see what root's process writes through the same descriptor.
with stranger 'chmod 777 .; exec setpriv --reuid=65534 --regid=65534 --clear-groups --inh-caps=+setuid --ambient-caps=+setuid bash -c "
	exec >got; setpriv --reuid=0 sh -c \"echo other; : >written; exec sleep 1000\" & until [ -e written ]; do :; done
	exec setpriv --inh-caps=-all sh -c \"job echo\\ one :; exit\""'
# A reader keeps a lease from telling whether there is a writer, too.
with common 'chmod 666 in; exec 6<in; job "echo one" "echo two" >in 6<&-; exit'
with alone 'chmod 666 in; job "echo one" "echo one; echo two" >in'
if command -v bindfs >/dev/null && [ -e /dev/fuse ]; then # as NFS, whose other clients cannot be seen
	mkdir "$work/server" "$work/client"
	on n1 bindfs -o attr_timeout=0 "$work/server" "$work/client" 7>&- 8>&- 9>&-
	with served 'job "echo one" "echo two" >../client/log'
fi
with changed 'job "read -r; echo 1 >in" cat <in >got'
with pipe 'cat in | job "read -r" cat >got'
with unread 'cat in | job : cat >got'
with socket "$python"' -c "import socket, subprocess, sys; a, b = socket.socketpair(); a.send(b\"1\n2\n\"); a.close()
sys.exit(subprocess.call([\"job\", \"read -r\", \"cat\"], stdin=b) % 256)" >got'
with piped 'job "echo one" "echo two" | cat >got'
with unwritten 'job : "echo two" | cat >got'
with teed 'REPEAT=1 job "echo one" "echo two" | cat >got'
with logged "$python"' -c "import subprocess; print(subprocess.check_output([\"job\", \"echo one\", \"echo two\"], text=True))" >got'
with typed 'mkfifo keys; exec 3<>keys; echo 1 >&3; script -qefc "job \"read -r\" \"echo two\" 3<&-" /dev/null <&3 >got'
with untyped 'script -qefc "job : \": >again\"" /dev/null <>'"$work/never"' >got'
# The shell reads its commands from the job's terminal.
with background 'mkfifo keys; exec 3<>keys; echo "job : \": >again\" 3<&- &" >&3; script -qefc "bash --norc -i" /dev/null <&3 >got'
for name in "${names[@]}"; do
	if ! wait_quietly 60 test -s "$work/$name/own" ||
		! wait_quietly 60 on n1 godwit migrate "$(cat "$work/$name/own")" n2; then
		bad "$name does not get to n2"
	fi
done
echo other >>"$work/visitor/got"
wait_quietly 60 test -e "$work/sibling/written"
wait_quietly 60 test -e "$work/neighbour/written"
echo ': >read' >"$work/background/keys"
wait_quietly 60 test -e "$work/background/read"
godwit sandbox kill n2 all

left input 0 got "2 3 1 2 3"
left output 0 got "before out err after"
left same 0 got "1 2 3 4"
is "a copy that has come again is removed" "" "$(find "$work/same" -name '*.lost-*')"
left resumes 74 got "3 4"
is "what has not come again is kept" "1 2" "$(cat "$work"/resumes/got.lost-* | xargs)"
told resumes "it is in $work/resumes/got.lost-"
left allowed 0 got "1 2 3 4"
left append 137 in "1 2 3 one"
told append "has been appended to, so that output could repeat; --repeat-output allows that"
left appends 0 in "1 2 3 one two"
left fifth 137 in "1 2 3 one"
left silent 0 in "1 2 3 Killed two"
left both 137 in "1 7 3"
left visitor 137 got "one other"
left sibling 137 got "one other"
left stranger 137 got "other one"
left common 137 in "one"
left alone 0 in "one two"
[ ! -d "$work/served" ] || left served 137 ../server/log "one"
for name in visitor sibling stranger common; do told $name "perhaps also by another process"; done
left changed 137 got ""
told changed "does not begin again, as its standard input (a file) has been changed"
left pipe 137 got ""
told pipe "a second try would get only the rest"
wait_quietly 120 test -s "$work/unread/status"
grep -q "may have been read" "$work/unread/err" || left unread 0 got "1 2 3" # an older kernel does not tell
left opened 137 in "1 2 3 one"
told opened "it was appending to"
left reopened 0 in "1 2 3 one two"
left closed 137 in "1 2 3 4 5"
told closed "it was appending to $work/closed/in"
left closing 0 in "1 2 3 4 4"
left below 137 sub/log "one"
left recreated 0 got "one two three"
left headed 137 got "head one"
told headed "it was about to append to $work/headed/got again"
left locked 0 got "two"
left neighbour 0 in "1 2 3 other two"
left user 137 in "1 2 3 4"
left skipped 74 got "one"
told skipped "no later try has touched it"
left rewritten 0 got "two"
left socket 247 got ""
told socket "will not begin again if it is lost"
told socket "(a socket) may have been read from"
left piped 137 got "one"
wait_quietly 120 test -s "$work/unwritten/status"
grep -q "may have been written" "$work/unwritten/err" || left unwritten 0 got "two"
wait_quietly 120 test -s "$work/logged/status"
told logged "(a pipe) has been written to"
left teed 0 got "one two"
told teed "standard output (a pipe) stays there, so that output repeats"
wait_quietly 120 test -s "$work/typed/status"
told typed "(a terminal) has been read from" got
wait_for "a terminal that was not read is no obstacle" 120 test -e "$work/untyped/again"
wait_for "its output repeats" 60 grep -q "standard output (a terminal)" "$work/untyped/got"
wait_for "what the shell has read is no obstacle" 60 test -e "$work/background/again"
echo exit >"$work/background/keys"

echo "# a watcher ends while a file of its directory is being opened"
start opener n1 perl -e 'open F, "<$ARGV[0]" while 1' "$work/opener/out"
for end in : : : 'kill -KILL $(pgrep -x godwit-watcher)'; do
	on n1 env -C "$work/opener" godwit run --home --pin --retry 1 sh -c "$end"
	wait_for "it is gone after $end" 20 on n1 sh -c '! pgrep -x godwit-watcher'
done
on n1 kill -KILL "$pid"

echo "# many jobs that read a pipe"
start many n1 bash -c 'sleep 1000 | { for i in $(seq 40); do godwit run --home --retry 1 sleep 1004 <&0 & done; wait; }'
wait_for "all run" 60 on n1 sh -c '[ "$(pgrep -cfx "sleep 1004")" = 40 ]'
instances=$(on n1 sh -c 'for p in $(pgrep -x godwit); do ls -l /proc/$p/fd; done | grep -c inotify')
if [ "$instances" -le 32 ]; then ok "they leave inotify instances"; else bad "they take $instances inotify instances"; fi
expect "only the caller's losses that were not made good are shown" n1 Cluster '{}' "len(r['lost']) + 2 == $(cat "$work"/*/{err,got} | grep -ac 'it does not begin again')"
result
