#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# /mfs under outages, broken connections and slow disks: docs/files.md.
# check: timeout 600
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" mfs-patience.sh
[ -e /dev/fuse ] || { echo "mfs-patience.sh: there is no /dev/fuse; skipped"; exit 77; }

begin() {
	up 2
	chmod 777 "$work"
	far=/run/mfs/n2$work
	wait_for "the other node's files are there" 30 on n1 test -d "$far"
}
patience() {
	on n1 sh -c 'printf "\n[node]\npatience = %s\n" "$1" >>/run/godwit-state/godwit.conf' sh "$1"
	call n1 NodeSet '{"action":"reload"}' || { bad "the configuration of n1"; exit 1; }
}
has_ended() { wait_for "$1" 90 test -s "$work/$2/status"; }
waits_in_mfs() { on n1 grep -q request_wait_answer "/proc/$1/wchan"; }

# Holds a lock of each kind and an open file, and writes numbered lines until it is told to stop.
holder='import fcntl, os, select, sys
far, near = sys.argv[1:]
whole, part = open(far + "/whole", "w"), open(far + "/part", "w")
fcntl.flock(whole, fcntl.LOCK_EX)
fcntl.lockf(part, fcntl.LOCK_EX)
out, n = os.open(far + "/lines", os.O_WRONLY | os.O_CREAT | os.O_APPEND), 0
while not os.path.exists(near + "/stop"):
    n += 1
    os.write(out, b"%d\n" % n)
    select.select([], [], [], 0.01)
os.close(out)
print(n)'
hold() {
	start holder n1 "$python" -IS -c "$holder" "$far" "$work"
	wait_for "a program writes" 30 test -s "$work/lines"
}
writes_on() { wait_for "$1" 90 sh -c '[ "$(stat -c %s "$1")" -gt "$2" ]' sh "$work/lines" $(($(stat -c %s "$work/lines") + 200)); }
has_lost_nothing() {
	says "its flock holds" 1 "" on n2 flock -n "$work/whole" true
	says "its record lock holds" 1 "unavailable" on n2 "$python" -IS -c 'import fcntl, sys
fcntl.lockf(open(sys.argv[1], "a"), fcntl.LOCK_EX | fcntl.LOCK_NB)' "$work/part"
	: >"$work/stop"
	has_ended "it ends" holder
	is "with each line once, in order" "0 $(seq "$(cat "$work/holder/out")" | cksum)" "$(cat "$work/holder/status") $(cksum <"$work/lines")"
}

outage() {
	begin
	hold
	echo old >"$work/cached"
	mkfifo -m 666 "$work/changed"
	start reader n1 "$python" -IS -c 'import os, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
print(os.pread(fd, 3, 0).decode(), flush=True)
open(sys.argv[2]).read()
print(os.pread(fd, 3, 0).decode())' "$far/cached" "$work/changed"
	wait_for "another has a file in its cache" 30 test -s "$work/reader/out"
	godwit sandbox net cut n2 >/dev/null
	start newcomer n1 -u games cat "$far/cached"
	logs "the log tells of the wait" n1 "files of n2 for user 0 wait"
	start killed n1 sh -c 'echo gone >"$1"' sh "$far/never-made"
	wait_for "a third program waits" 30 waits_in_mfs "$pid"
	on n1 kill "$pid"
	has_ended "and can be ended" killed
	is "a writer on the file's own node does not wait for the network" 0 "$(on n2 timeout 40 sh -c 'echo new 1<>"$1"' sh "$work/cached"; echo $?)"
	: >"$work/changed"
	godwit sandbox net heal n2 >/dev/null
	writes_on "the writer goes on"
	printf 'old\nnew\n' >"$work/reader.want"
	ended reader
	echo new >"$work/newcomer.want"
	ended newcomer
	has_lost_nothing
	says "what the killed one asked for is not done" 1 "" test -e "$work/never-made"
}
aside outage

broken_connection() {
	local node
	command -v nft >/dev/null || { echo "skipped: there is no nft to break a connection with"; return; }
	begin
	hold
	for node in n1 n2; do
		on $node nft -f - <<<'table inet r { chain c { type filter hook input priority 0; meta l4proto tcp counter reject with tcp reset; }; }'
		wait_for "$node resets the connections" 30 on n1 sh -c '! ss -Htnp | grep -q godwit-files || ! ss -Htnp state established | grep -qv godwit-files'
		on $node nft delete table inet r
		writes_on "the writer goes on"
	done
	has_lost_nothing
}
aside broken_connection

too_long() {
	up 2
	patience 10s
	far=/run/mfs/n2$work
	wait_for "the other node's files are there" 30 on n1 test -d "$far"
	hold
	mkdir "$work/dir"
	start shell n1 sh -c 'exec 9>"$1/script" && flock 9 && exec sleep 600' sh "$far"
	shell=$pid
	start directory n1 flock "$far/dir" sleep 600
	start idle n1 "$python" -IS -c 'import fcntl, os, select, sys
held, free = open(sys.argv[1] + "/part"), open(sys.argv[1] + "/free", "w")
for how in fcntl.LOCK_EX, fcntl.LOCK_UN:
    fcntl.flock(free, how), fcntl.lockf(free, how, 1, 5)
print("ready", flush=True)
while True: os.write(free.fileno(), b"."), select.select([], [], [], 0.1)' "$far"
	wait_for "others have locks" 30 on n2 sh -c '! flock -n "$1/script" true && ! flock -n "$1/dir" true && test -s "$1/idle/out"' sh "$work"
	godwit sandbox net cut n2 >/dev/null
	wait_for "an outage beyond the patience ends the locks" 90 on n2 flock -n "$work/script" true
	has "whose holders have been killed by then" "it has lost its lock on $work/script on n2" "$(on n1 godwit log "$shell")"
	for name in holder shell directory; do has_ended "the $name ends" $name; done
	is "by SIGKILL" "137 137 137" "$(cat "$work"/{holder,shell,directory}/status | xargs)"
	has_ended "the wait of a process without a lock ends" idle
	has "with an error" "Input/output error" "$(cat "$work/idle/err")"
	says "whoever comes later does not wait again" 1 "Input/output error" on -u games n1 timeout 60 cat "$far/lines"
	godwit sandbox net heal n2 >/dev/null
	wait_for "the files are there again" 60 on n1 test -s "$far/lines"
}
aside too_long

server_killed() {
	begin
	mkdir "$work/dir"
	start shell n1 -u games sh -c 'exec 9>"$1/script" && flock 9 && exec sleep 600' sh "$far"
	shell=$pid
	start directory n1 flock "$far/dir" sleep 600
	start part n1 "$python" -IS -c 'import fcntl, signal, sys
held = open(sys.argv[1] + "/record", "w")
fcntl.lockf(held, fcntl.LOCK_EX)
print("ready", flush=True)
signal.pause()' "$far"
	start idle n1 sh -c 'exec 9>"$1/free" && flock 9 && flock -u 9 && echo ready && exec sleep 600' sh "$far"
	idle=$pid
	wait_for "processes have locks" 30 on n2 sh -c 'cd "$1" && test -s idle/out -a -e script &&
		! flock -n script true && ! flock -n dir true' sh "$work"
	wait_for "also on a record" 30 test -s "$work/part/out"
	on n1 sh -c 'kill -STOP $(pgrep -x godwit-locks); kill -KILL $(pgrep -x godwit-files)'
	wait_for "the server is killed" 30 on n1 sh -c '! pgrep -x -r R,S,D godwit-files'
	says "the locks last as long as their holders" 1 "" on n2 flock -w 1 "$work/script" true
	on n1 sh -c 'kill -CONT $(pgrep -x godwit-locks)'
	wait_for "then they end" 30 on n2 flock -n "$work/script" true
	has "which is reported" "it may hold the lock on its open file $far/script" "$(on n1 godwit log "$shell")"
	for name in part shell directory; do has_ended "the holder $name ends" $name; done
	is "by SIGKILL" "137 137 137" "$(cat "$work"/{part,shell,directory}/status | xargs)"
	wait_for "the files are there again" 60 on n1 test -e "$far/script"
	says "who has given a lock up lives on" 0 "" on n1 kill "$idle"
}
aside server_killed

companion_killed() {
	local round name
	begin
	for round in godwit-locks godwit-files; do
		name=holder-$round
		start $name n1 -u games sh -c 'exec 9>"$1" && flock 9 && echo ready && exec sleep 600' sh "$far/lock"
		wait_for "a process has a lock" 30 test -s "$work/$name/out"
		on n1 sh -c 'kill -KILL $(pgrep -x -r R,S,D "$1")' sh $round
		wait_for "which ends with $round" 30 on n2 flock -n "$work/lock" true || return
		has_ended "and so does its holder" $name || return
		wait_for "which is reported" 30 on n1 sh -c 'godwit log "$1" | grep -q "is killed"' sh "$pid"
		wait_for "both servers are there again" 60 on n1 sh -c 'pgrep -x -r R,S,D godwit-locks && test -e "$1"' sh "$far/lock"
	done
}
aside companion_killed

slow_disk() {
	local server
	command -v bindfs >/dev/null || { echo "skipped: there is no bindfs to be a slow disk"; return; }
	begin
	mkdir "$work/disk" "$work/slow" "$work/other"
	mkfifo -m 666 "$work/stands"
	start server n2 bindfs -f -o allow_other,attr_timeout=3600,entry_timeout=3600 "$work/disk" "$work/slow"
	server=$pid
	wait_for "a disk is mounted" 30 on n2 mountpoint "$work/slow"
	hold
	start writer n1 "$python" -IS -c 'import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT, 0o644)
os.fsync(fd)
open(sys.argv[2]).read()
os.write(fd, b"text\n")
print("written", flush=True)
os.close(fd)' "$far/slow/file" "$work/stands"
	exec 7>"$work/stands"
	on n2 kill -STOP "$server"
	exec 7>&-
	wait_for "a write to it waits" 30 waits_in_mfs "$pid"
	start follower n1 cat "$far/slow/file"
	wait_for "a reader of that file waits" 30 waits_in_mfs "$pid"
	start killed n1 cat "$far/slow/missing"
	wait_for "a lookup there waits" 30 waits_in_mfs "$pid"
	on n1 kill "$pid"
	has_ended "and can be ended" killed
	writes_on "the user's other files go on"
	is "and so do new ones" "text 600" "$(on n1 timeout 30 sh -c 'umask 77 && echo text >"$1" && echo $(cat "$1") $(stat -c %a "$1")' sh "$far/other/new")"
	is "and other users" "$(cat /etc/hostname)" "$(on -u games n1 timeout 30 cat /run/mfs/n2/etc/hostname)"
	is "a lease that another thread has taken is given up for a writer" 0 \
		"$(on n1 sh -c 'exec 3<"$1" && godwit exec --node n2 timeout 30 sh -c ": >$2"; echo $?' sh "$far/other/new" "$work/other/new")"
	on n2 kill -CONT "$server"
	echo written >"$work/writer.want"
	ended writer
	echo text >"$work/follower.want"
	ended follower
	has_lost_nothing
}
aside slow_disk

begin
echo "# an error of one file system"
start refusing n2 env PYTHONPATH="$lib" "$python" -B "$lib/refusing_fs.py" "$work/odd"
wait_for "it is mounted" 30 test -s "$work/refusing/out"
says "nothing can be made there" 1 "not supported" on n1 touch "$far/odd/new"
is "elsewhere a file is still made and opened in one step" text "$(on -u games n1 sh -c 'umask 222; echo text >"$1"; cat "$1"' sh "$far/read-only" 2>&1)"

echo "# /mfs does not lead through /mfs"
echo text >"$work/file"
mkdir "$work/bound"
wait_for "n2 has the files of n1" 30 on n2 mount --bind "/run/mfs/n1$work/" "$work/bound"
is "its /mfs is empty" "" "$(on n1 ls -A /run/mfs/n2/run/mfs 2>&1)"
for path in "/run/mfs/n1$work" "/run/mfs/.n1$work" "$work/bound"; do
	says "no file by $path" 1 "Permission denied" on n1 cat "/run/mfs/n2$path/file"
done
is "its state is there" up "$(on n1 cat /run/mfs/n2/run/godwit/cluster/nodes/n1/state)"

echo "# a file that is cached"
mkfifo -m 666 "$work/turn"
start reader n1 "$python" -IS -c 'import os, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
for _ in range(2):
    print(len(os.pread(fd, 100, 0)), flush=True)
    open(sys.argv[2]).read()
print(len(os.pread(fd, 100, 0)))' "$far/file" "$work/turn"
lines() { [ "$(wc -l <"$work/reader/out")" = "$1" ]; }
wait_for "it has been read" 30 lines 1
says "a writer with O_NONBLOCK gets it" 0 "" on n2 truncate -s 3 "$work/file"
: >"$work/turn"
wait_for "it has been read again" 30 lines 2
on n2 sh -c 'echo more >>"$1"' sh "$work/file"
: >"$work/turn"
printf '5\n3\n8\n' >"$work/reader.want"
ended reader

echo "# the cluster's state"
start job n1 godwit run --home --pin sleep 600
goto=/run/godwit/cluster/processes/$pid/goto
wait_for "a process has its files" 30 on n1 test -e "$goto"
says "who has opened goto counts, not who writes" 1 "not permitted" on n1 "$python" -IS -c 'import os, pwd, sys
os.seteuid(pwd.getpwnam("games").pw_uid)
fd = os.open(sys.argv[1], os.O_WRONLY)
os.seteuid(0)
os.write(fd, b"n2")' "$goto"
is "a directory is read from any position" "True" "$(on -u games n1 "$python" -IS -c 'import os, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
for at in *range(200), 1 << 62:
    os.lseek(fd, at, os.SEEK_SET)
    assert set(os.listdir(fd)) <= {"nodes", "processes", "self"}
print(True)' /run/godwit/cluster 2>&1)"

echo "# a server that ends"
for server in "n2 pgrep -u games godwit-execut" "n1 pgrep -x godwit-files"; do
	read -r node find <<<"$server"
	wait_for "the files are there" 30 on -u games n1 test -r "$far/file"
	start "$node" n1 -u games flock "$far/file" sh -c ': >"$1" && exec sleep 600' sh "$work/$node.locked"
	wait_for "a user has a lock" 30 test -e "$work/$node.locked"
	on "$node" sh -c "kill \$($find)"
	has_ended "on $node ends its holder" "$node"
	is "by SIGKILL" 137 "$(cat "$work/$node/status")"
done
result
