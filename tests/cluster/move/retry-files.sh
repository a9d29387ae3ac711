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
# as ID FIRST SECOND: the job of a user who has a watcher of their own
as() { echo "chown -R $1 .; exec setpriv --reuid=$1 --regid=$1 --clear-groups job '$2' '$3'"; }
# send_to NODE: moves the jobs that were started since the last call
send_to() {
	local name
	for name in "${names[@]}"; do
		if ! wait_quietly 60 test -s "$work/$name/own" ||
			! wait_quietly 60 on n1 godwit migrate "$(cat "$work/$name/own")" "$1"; then
			bad "$name does not get to $1"
		fi
	done
	names=()
}
# Waits until opens of a file or directory are watched, which the watchers' fdinfo shows.
cat >"$work/marked" <<'J'
#!/bin/sh
until grep -qs "ino:$(printf %x "$(stat -c %i "$1")") " $(pgrep -x godwit-watcher | sed 's|.*|/proc/&/fdinfo/*|'); do :; done
J
chmod +x "$work/marked"

up 3
# These are places where the first open of a file is not seen. All are mounted before any job starts.
places=("$work/public")
mkdir -m 1777 "$work"/{public,server,client,lower,upper,scratch,overlay,exported}
chown 65534 "$work/public"
if command -v bindfs >/dev/null && [ -e /dev/fuse ]; then # as NFS, whose other clients cannot be seen
	on n1 bindfs -o attr_timeout=0 "$work/server" "$work/client" 7>&- 8>&- 9>&-
	places+=("$work/client")
fi
! on n1 mount -t overlay -o "lowerdir=$work/lower,upperdir=$work/upper,workdir=$work/scratch" none "$work/overlay" || places+=("$work/overlay")
[ ! -e /dev/fuse ] || ! wait_for "n1 sees the files of n3" 60 on n1 test -d "/run/mfs/n3$work/exported" ||
	places+=("/run/mfs/n3$work/exported")
for place in "${places[@]}"; do
	name=in-${place##*/}
	with "$name-once" "job '/bin/echo one >>$place/once' 'echo one >>$place/once'"
	with "$name-rewritten" "f='cd $place; echo \$1 >out; echo \$1 >new; mv new renamed; echo x >>gone; rm gone; echo >m.py
		$python -EX pycache_prefix=cache -c \"import m\"; cat out renamed >\$OLDPWD/got; cd \$OLDPWD'; job \"set one; \$f\" \"set two; \$f\""
done
with looped 'job "echo one >>../public/loop; marked ../public/loop; echo two >>../public/loop" ": >again"'
with sought "f='perl -e \"open F, q(+<in); seek F, 0, 2; print F qq(4\\\\n)\"'; "'job "$f" "$f"'
with away 'job "exec perl -e \"open F, q(>own); print F \\\$\\\$; close F; select undef, undef, undef, 0.05 until -e q(moved);
	open F, q(>>../public/away); print F qq(one\n); close F; mkdir q(written); sleep 1000\"" "echo one >>../public/away"'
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
# Another directory of the user is watched once the job has written there.
with below 'job "mkdir sub; : >sub/first; marked sub; /bin/echo one >>sub/log" ": >again"'
with recreated 'job "echo one >got; echo two >>got" "echo one >got; echo two >>got; echo three >>got"'
with headed 'job "echo head >got; echo one >>got" "echo one >>got; echo two >>got"'
with locked 'job "flock 5 5>>in; echo x >>gone; rm gone; mkfifo fifo; cat fifo >/dev/null & echo x >>fifo" "echo two >got"'
with neighbour '{ until [ -e own ]; do :; done; (/bin/echo other &) >>in; until grep -q other in; do :; done; : >written; } & job : "echo two >>in"'
with user 'chown -R 65534 .; exec setpriv --reuid=65534 --regid=65534 --clear-groups job "echo 4 >>in" "echo 4 >>in"'
with made "printf 'got:\\n\\texec >got; echo one; sleep 1000\\n' >Makefile; "'job "make -s & until [ -s got ]; do :; done" "make -s"'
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
[[ ${places[*]} != */client* ]] || with served 'job "echo one" "echo two" >../client/log'
# FUSE opens a watched local file while the watcher opens the one that stands for it.
[[ ${places[*]} != */client* ]] || with stacked 'job ": >../server/both; marked ../server; echo one >>../client/both; cat ../client/both >got
	echo two >>../client/both" "echo one >>../client/both"'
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
send_to n2
: >"$work/away/moved"
wait_quietly 60 test -e "$work/away/written"
echo other >>"$work/visitor/got"
wait_quietly 60 test -e "$work/sibling/written"
wait_quietly 60 test -e "$work/neighbour/written"
echo ': >read' >"$work/background/keys"
wait_quietly 60 test -e "$work/background/read"
godwit sandbox kill n2 all

for place in "${places[@]}"; do
	name=in-${place##*/}
	left "$name-rewritten" 0 got "two two"
	wait_quietly 120 test -s "$work/$name-once/status"
	is "$name-once" "137: one" "$(cat "$work/$name-once/status"): $(on n1 cat "$place/once" | xargs)"
	told "$name-once" "$place/once"
done
left looped 137 ../public/loop "one two"
told looped "does not begin again, as it was appending to $work/public/loop; --repeat-output allows"
left sought 137 in "1 2 3 4"
left away 137 ../public/away "one"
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
[ ! -d "$work/stacked" ] || left stacked 137 ../server/both "one two"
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
told headed "it was about to write to $work/headed/got without emptying it"
left locked 0 got "two"
left neighbour 0 in "1 2 3 other two"
left user 137 in "1 2 3 4"
left made 74 got "one"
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

echo "# files that may have gone unseen"
watcher_of() { on n1 pgrep -xu "$1" godwit-watcher; }
mkdir "$work/flood"
on n1 mount -t tmpfs none "$work/flood"
with flooded "$(as 65530 : :)"
send_to n3
on n1 kill -STOP "$(watcher_of 65530)"
is "a stopped watcher holds up nobody" "1 2 3" "$(on n1 timeout -s KILL 30 cat "$work/flooded/in" | xargs)"
launcher=$(on n1 pgrep -x godwit-launcher)
on n1 kill -STOP "$launcher" "$(watcher_of 65530)"
on n1 perl -e 'open F, ">$ARGV[0]/$_" for 0 .. $ARGV[1] + 1' "$work/flood" "$(cat /proc/sys/fs/fanotify/max_queued_events)"
says "unread reports keep no disk in use" 0 "" on n1 umount "$work/flood"
on n1 kill -CONT "$launcher"
with abandoned "$(as 65531 : :)"
with mounted "$(as 65532 'mkdir -m 700 private private/new' :)"
with unconcerned "$(as 65533 : 'echo two >got')"
with unguarded "$(as 65529 : 'kill $(pgrep -xu 65529 godwit-watcher); while pgrep -xu 65529 godwit-watcher; do :; done')"
send_to n3
on n1 kill -KILL "$(watcher_of 65531)"
on n1 mount -t tmpfs none "$work/mounted/private/new"
on n1 mv /run/godwit/watcher.sock{,.away}
with unserved 'job : :'
with unneeded 'REPEAT=1 job : "echo two >got"'
send_to n3
godwit sandbox kill n3 all
for name in flooded abandoned mounted unguarded unserved; do left $name 137 in "1 2 3"; done
told flooded "unseen (files were written faster than they could be watched); --repeat-output allows"
told abandoned "does not begin again, as it may append to files unseen (no godwit-watcher"
told mounted "$work/mounted/private/new was mounted while it ran"
told unguarded "godwit-watcher has ended, so that lines may have repeated"
told unserved "will not begin again if it is lost, as it may append to files unseen"
left unconcerned 0 got "two"
left unneeded 0 got "two"
result
