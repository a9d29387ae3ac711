#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The cluster as files, docs/files.md: what a user reads and writes with a shell.
# check: timeout 600
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" mfs.sh
[ -e /dev/fuse ] || { echo "mfs.sh: there is no /dev/fuse; skipped"; exit 77; }

newcomer() {
	up 2
	wait_for "the tree is there" 10 on n1 test -d /run/mfs/n1/etc
	on n2 godwit leave >/dev/null 2>&1 || bad "n2 does not leave"
	on n1 ls /run/mfs >/dev/null
	call n2 Join "{\"token\":\"$(call n1 Token '{}' --print token)\",\"name\":\"late\"}" >/dev/null || bad "it does not join"
	expect_soon "a node has joined" n1 Nodes '{}' 'any(x["name"] == "late" for x in r["nodes"])'
	says "its name leads somewhere at once" 0 late on n1 readlink /run/mfs/late
}
aside newcomer

stalled_executor() {
	up 2
	on n1 sh -c 'printf "\n[node]\npatience = 10s\n" >>/run/godwit-state/godwit.conf'
	call n1 NodeSet '{"action":"reload"}' || bad "the configuration of n1"
	wait_for "the other node's files are there" 30 on n1 test -d /run/mfs/n2/etc
	echo v0 >"$work/data"
	mkfifo "$work/stands"
	start writer n1 "$python" -IS -c 'import os, sys, threading
def put(fd, text):
    try: return os.pwrite(fd(), text, 0), os.fsync(fd())
    except OSError: return threading.Event().wait(0.2)
old = os.open(sys.argv[1], os.O_WRONLY)
open(sys.argv[2]).read()
assert not put(lambda: old, b"v1")
while not put(lambda: os.open(sys.argv[1], os.O_WRONLY | os.O_SYNC), b"v2"): pass' "/run/mfs/n2$work/data" "$work/stands"
	exec 7>"$work/stands"
	executor=$(on n2 pgrep -o godwit-execut)
	on n2 kill -STOP "$executor"
	exec 7>&-
	: >"$work/writer.want"
	ended writer
	on n2 kill -CONT "$executor"
	wait_for "an executor that was given up ends" 30 on n2 test ! -e "/proc/$executor"
	is "and writes nothing over newer data" v2 "$(cat "$work/data")"
}
aside stalled_executor

state=/run/godwit/cluster
up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
wait_for "the state is there" 10 on n1 test -d $state/nodes

echo "# state"
# shellcheck disable=SC2016 # expanded in the node
{
	is "the nodes" "n1 n2" "$(on n1 sh -c 'cd $1/nodes && echo *' sh $state)"
	is "one value a file" "up 0" "$(on n1 sh -c 'cd $1/nodes/n2 && echo $(cat state guests)' sh $state)"
	is "a node that is not there" "" "$(on n1 cat $state/nodes/n3/load 2>/dev/null)"
	is "who asks" True "$(on n1 "$python" -c 'import os, sys; print(os.readlink(sys.argv[1]) == f"processes/{os.getpid()}")' $state/self)"
	start job n1 -u games sh -c 'while :; do :; done'
	job=$state/processes/$pid
	is "it is at home" n1 "$(on n1 cat "$job/where")"
	on -u games n1 bash -c "echo n2 >$job/goto" || bad "goto fails"
	is "it has moved when goto returns" n2 "$(on n1 cat "$job/where")"
	is "guests there" 1 "$(until_ n1 Nodes '{}' '[x for x in r["nodes"] if x["name"] == "n2"][0]["guests"] == 1' >/dev/null; on n1 cat $state/nodes/n2/guests)"
	on -u games n1 bash -c "echo n2 >$job/goto" || bad "goto where it is fails"
	says "another user may not" 1 "Operation not permitted" on -u daemon n1 bash -c "echo home >$job/goto"
	is "and is told why" "process $pid belongs to another user" "$(on -u daemon n1 cat "$job/why")"
	is "which is told to him alone" "it was not started under godwit, so it only moves by hand" "$(on -u games n1 cat "$job/why")"
	says "a node that is not known" 1 "No such device" on -u games n1 bash -c "echo n7 >$job/goto"
	is "the sentence" "no node named n7 is known" "$(on -u games n1 cat "$job/why")"
	on -u games n1 bash -c "printf 'n\302\233' >$job/goto" 2>/dev/null
	is "a control in it is only shown" "no node named n?? is known" "$(on -u games n1 cat "$job/why")"
	on -u games n1 bash -c "echo 1 >$job/lock"
	is "pinned" 1 "$(on n1 cat "$job/lock")"
	says "neither 0 nor 1" 1 "Invalid argument" on -u games n1 bash -c "echo 2 >$job/lock"
	on -u games n1 bash -c "echo home >$job/goto" || bad "goto home fails"
	is "home" n1 "$(on n1 cat "$job/where")"
	on n1 kill "$pid"
	wait_for "a process that has ended has no files" 10 on n1 test ! -e "$job"
}

echo "# the files of n2, seen from n1"
mkdir "$work/tree" && chmod 777 "$work/tree"
cd "$work/tree" || exit 1
far=/run/mfs/n2$work/tree
mkdir from && cp "$lib"/*.py from && ln -s control.py from/link && ln from/yard.py from/hard && chmod 640 from/yard.py && touch -d '2001-02-03 04:05:06.789' from/yard.py
g() { on -u games n1 "$@"; }
is "the nodes" "here home n1 n2" "$(g sh -c 'cd /run/mfs && echo *')"
is "the own node is the machine itself" / "$(g readlink /run/mfs/n1)"
is "a file made there" "hello" "$(g bash -c "echo hello >$far/new && cat $far/new")"
is "belongs to who made it" "games hello" "$(stat -c %U new) $(cat new)"
g mkdir "$far/mine"
on n1 cp -a "$far/from" "$far/there" && on n1 cp -a "$far/from" "$work/here" && on n1 cp -a "$work/here" "$far/back" || bad "cp -a fails"
listing() { (cd "$1" && find . -printf '%P %y %m %u %g %s %n %T@ %l\n' | sort); }
for copy in there back; do
	if diff <(listing from) <(listing $copy) && diff -r from $copy; then ok "cp -a: $copy"; else bad "cp -a: $copy"; fi
done
is "tar" "$(tar -c --sort=name --numeric-owner from | sha256sum)" "$(on n1 tar -c --sort=name --numeric-owner -C "$far" from | sha256sum)"
echo secret >secret && chmod 600 secret
says "what the user may not there" 1 "Permission denied" g cat "$far/secret"
says "nor write" 1 "Permission denied" g bash -c "echo x >>$far/from/yard.py"
is "a directory that has become a file" new "$(g sh -c 'mkdir d && ls "$1/d" && rmdir d && echo new >d && cat "$1/d"' sh "$far" 2>&1)"
says "a name that is not there" 1 "No such file" g cat "$far/nothing"

says "a user whom the node does not know" 1 "Permission denied" on n1 setpriv --reuid=54321 --regid=54321 --clear-groups cat "$far/new"
is "who crawls stays on the machine" "5 1 5" "$(g sh -c 'echo $(find /run/mfs | wc -l) $(du /run/mfs | wc -l) $(tar -cC /run mfs | tar -t | wc -l)')"
mkdir -m 777 names
is "names with any byte" True "$(g "$python" -c 'import os, sys
far, near = map(os.fsencode, sys.argv[1:])
names = {b"a" + bytes([c]) for c in range(1, 256) if c != 47} | {b"\xff" * 255}
for name in names: open(far + name, "wb").write(name)
print(set(os.listdir(far)) == set(os.listdir(near)) == names and all(open(far + n, "rb").read() == n for n in names))' "$far/names/" "$PWD/names")"
mkdir listed && touch listed/a && chmod 444 listed
is "names of which no more may be known" "['a']" "$(g "$python" -c 'import os, sys; print(os.listdir(sys.argv[1]))' "$far/listed" 2>&1)"
many=${GODWIT_FULL:+1000000}
on n2 sh -c 'mkdir /run/many && mount -t tmpfs -o nr_inodes=0 many /run/many && cd /run/many && seq "$1" | xargs touch' sh "${many:=3000}"
is "$many files in a directory" "$(seq "$many" | cksum)" "$(g ls -U /run/mfs/n2/run/many | sort -n | cksum)"
on n2 sh -c 'umount /run/many && mount -t tmpfs -o size=1m,mode=777 small /run/many'
on n2 sh -c 'echo a >/run/many/mapped'
is "a change through a mapping on tmpfs" "a b" "$(for _ in 1 2; do
	g cat /run/mfs/n2/run/many/mapped
	on n2 "$python" -c 'import mmap, os; m = mmap.mmap(os.open("/run/many/mapped", os.O_RDWR), 0); m[0] += 1'
done | xargs)"
on n2 sh -c 'cd /run && mkdir -p lower/d up work layers && touch lower/d/a lower/d/b && chmod 777 lower/d && mount -t overlay -o lowerdir=lower,upperdir=up,workdir=work layers layers'
is "a directory that overlayfs copies up" "" "$(g sh -c 'cd /run/mfs/n2/run/layers/d && rm a && timeout 0.6 tail -f /dev/null; rm b' 2>&1)"
says "a full disk" 1 "No space left" g dd if=/dev/zero of=/run/mfs/n2/run/many/f bs=64k count=32
has "has what was said to be written" "$(on n2 stat -c %s /run/many/f) bytes" "$(cat "$work/said")"
is "each further write fails, too" "28 28 28 28" "$(g "$python" -c 'import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
for _ in range(4):
    try: print("wrote", os.write(fd, bytes(65536)))
    except OSError as e: print(e.errno)' /run/mfs/n2/run/many/f 2>&1 | xargs)"

echo "# programs do there what they do here"
programs='cd "$1" && export HOME=/nonexistent && git -c init.defaultBranch=m init -q . && echo "int main(void) { return 3; }" >a.c && git add a.c &&
	git -c user.name=n -c user.email=n@localhost commit -qm m && make a && sed -i s/3/4/ a.c && make a && { ./a; echo $?; } && make a &&
	sqlite3 db "create table t as select value from generate_series(1, 9999); create index i on t (value); pragma integrity_check" &&
	git status --short && cksum a a.c db'
g mkdir near remote
is "git, make, an editor's save, sqlite3" "$(g sh -c "$programs" sh "$PWD/near" 2>&1 && echo well)" "$(g sh -c "$programs" sh "$far/remote" 2>&1; echo well)"

odd() { g timeout 20 "$python" - "$1" <"$lib/mfs_locks.py" 2>&1; }
is "locks, files without a name, links, times" "$(odd "$PWD/near" && echo well)" "$(odd "$far/remote"; echo well)"
g mkdir others.near others.far
others() { g timeout 120 "$python" - "$1/$2" "$PWD/$2" <"$lib/mfs_others.py" 2>&1; }
is "files that others change too" "$(others "$PWD" others.near && echo well)" "$(others "$far" others.far; echo well)"
is "the mode of an open file whose name another one has taken" "600 644" "$(g "$python" -c 'import os, sys
fd = os.open(sys.argv[1] + "/log", os.O_WRONLY | os.O_CREAT, 0o600)
os.rename("log", "log.1")
os.close(os.open("log", os.O_CREAT, 0o600))
os.fchmod(fd, 0o644)' "$far" 2>&1; stat -c %a log log.1 | xargs)"
is "a link of /proc that changes" "/run/mfs/n2/usr /run/mfs/n2/usr/share" "$(g godwit exec --node n2 sh -c 'for d in /usr /usr/share; do cd $d; godwit exec --node n1 readlink /run/mfs/n2/proc/$$/cwd; done' | xargs)"

echo "# links"
for node in n1 n2; do on $node sh -c 'mkdir -m 777 /run/own && uname -n | tee /run/whose >/run/own/file'; done
mkdir -m 777 links
ups=$(printf '../%.0s' {1..20})
ln -s /run/whose links/absolute && ln -s / links/root && ln -s "${ups}run/whose" links/climbs && ln -s "root/${ups}run/whose" links/detour
ln -s /run/mfs/home/run/whose links/home && ln -s /run/mfs/n1/run/whose links/back && ln -s /dev/null links/null && ln -s /run/own links/own
is "lead where they do on their node" "n2 n2 n2 n2 n1" "$(g sh -c 'cd "$1" && cat absolute climbs detour home back null' sh "$far/links" 2>&1 | xargs)"
is "also for realpath" /run/mfs/.n2/run/whose "$(g realpath "$far/links/absolute")"
is "their size is that of their target" "21 /run/mfs/n2/run/whose" "$(g find "$far/links/absolute" -printf '%s %l')"
g rm -f "$far/links/own/file"
is "rm through one removes that node's file" "file," "$(on n1 ls /run/own),$(on n2 ls /run/own)"
g cp -a "$far/links/absolute" "$far/links/copy"
is "a copy on the same node has the same target" /run/whose "$(readlink links/copy)"
is "the verbatim view changes none" "$(readlink links/{absolute,climbs})" "$(g readlink "/run/mfs/..n2$PWD"/links/{absolute,climbs})"

echo "# mount points"
mkdir -m 777 mounts mounts/{a,b,bound,crowded,late,made}
on n2 sh -c 'cd mounts && for d in a b crowded late made; do mount -t tmpfs -o mode=777 none $d && echo kept >$d/file; done &&
	mkdir a/deep && mount -t tmpfs none a/deep && touch a/deep/file && mount --bind b bound'
says "one that is first met by mkdir" 0 "" g mkdir -p "$far/mounts/made/new"
says "or by a descriptor of O_PATH" 1 "are the same file" g cp "$far/mounts/b/file" "$far/mounts/bound/"
is "or by many at once has one device number" 1 "$(g sh -c 'for i in $(seq 12); do stat -c %d "$1/file" 2>&1 & done | uniq | wc -l' sh "$far/mounts/crowded")"
says "a crawler that cannot get the mount stops there" 2 "cross-device" on n1 unshare -m ls "$far/mounts/late"
crawl='cd "$1" && find . -xdev | sort && du -xa | cut -f 2 | sort && find . | sort'
is "find and du see them as on their node" "$(on n2 sh -c "$crawl" sh mounts)" "$(g sh -c "$crawl" sh "$far/mounts" 2>&1)"
is "a user who is refused there takes nobody's mount away" "/run/mfs/.n2$PWD/mounts/a" "$(on n1 sh -c 'cd "$1" && timeout 0.3 tail -f /dev/null
	setpriv --reuid=54321 --regid=54321 --clear-groups stat "$1" 2>/dev/null; env pwd -P' sh "$far/mounts/a" 2>&1)"
g rm -rf --one-file-system "$far/mounts" 2>/dev/null
is "rm --one-file-system spares them" "kept kept" "$(on n2 cat mounts/a/file mounts/late/file | xargs)"
on n2 umount mounts/late
wait_for "one that goes there, goes here" 10 g sh -c '[ $(stat -c %d "$1" "$1/late" | uniq | wc -l) = 1 ]' sh "$far/mounts"

echo "# locks on directories"
says "exclude local processes" 1 "" g flock "$far/mine" flock -n "$far/mine" true
says "and those of its node" 1 "" g flock "$far/mine" godwit exec --node n2 flock -n mine true
says "and the other way round" 1 "" g flock mine flock -n "$far/mine" true
says "also with O_DIRECTORY" 1 "BlockingIOError" g flock mine "$python" -c 'import fcntl, os, sys
fcntl.flock(os.open(sys.argv[1], os.O_DIRECTORY), fcntl.LOCK_EX | fcntl.LOCK_NB)' "$far/mine"
says "but keep nobody from opening it" 0 "" g flock mine sync "$far/mine"
says "a shared one admits another" 0 "" g flock -s mine timeout 60 flock -s "$far/mine" true
says "but no exclusive one" 1 "" g flock -s mine flock -w 0.5 "$far/mine" true
says "which it still excludes when the first has ended" 1 "" g sh -c 'exec 8<mine && flock -s 8 && exec 9<"$1" && flock -s 9 &&
	exec 8<&- && flock -w 0.5 mine true' sh "$far/mine"
echo 0 >mine/count && chmod 666 mine/count
counters=()
for place in "$far" "$far" "$PWD"; do
	g sh -c 'for i in $(seq 10); do flock "$1" sh -c "n=\$(cat $1/count) && echo \$((n + 1)) >$1/count"; done' sh "$place/mine" &
	counters+=($!)
done
wait "${counters[@]}"
is "are waited for" 30 "$(cat mine/count)"
says "a locked file excludes its node, too" 1 "" g flock "$far/new" godwit exec --node n2 flock -n new true

echo "# running programs"
install -m 755 -o games /bin/dash running
overwrite='godwit exec --node n2 sh -c "true 1<>running"; exit'
says "one that runs from another node cannot be overwritten" 2 "Text file busy" g "$far/running" -c "$overwrite"
says "until it has ended" 0 "" g sh -c '"$1" -c true && cp /bin/dash "$1" && "$1" -c true && '"$overwrite" sh "$far/running"
says "one that is being written cannot be started" 126 "Text file busy" g sh -c 'exec 3>>running && "$1" -c true' sh "$far/running"

echo "# what does not work across nodes"
is "inotify tells only of what this node does, and polling of all" "by-n1 by-n1 by-n2" "$(g "$python" -c 'import ctypes, os, subprocess, sys
far, libc = sys.argv[1], ctypes.CDLL(None)
os.mkdir(far)
events = libc.inotify_init1(os.O_NONBLOCK)
libc.inotify_add_watch(events, far.encode(), 0x100)  # IN_CREATE
subprocess.run("godwit exec --node n2 mkdir watched/by-n2".split(), check=True)
os.mkdir(far + "/by-n1")
print(os.read(events, 4096)[16:].rstrip(bytes(1)).decode(), *sorted(os.listdir(far)))' "$far/watched" 2>&1)"

echo "# a guest reads its host's files directly"
head -c 8000000 /dev/urandom >big
sum=$(sha256sum <big | cut -d ' ' -f 1)
head -c 100000 /dev/zero | tr '\0' A >changes && chmod 666 changes
is "here is this node for one process" n1 "$(g readlink /run/mfs/here)"
is "what it has opened at home and there, and never an old byte" "$sum direct $sum direct n2" "$(g "$python" - "$far" <"$lib/mfs_direct.py" 2>&1)"
is "and again, after a guest has asked" n1 "$(g readlink /run/mfs/here)"
truncate -s 1T huge
start pinned n1 -u games godwit run --pin cksum "$far/huge"
wait_for "a pinned program reads" 60 on n1 awk '/^rchar/ { exit $2 < 1e8 }' "/proc/$pid/io"
is "and stays" n1 "$(place n1 "$pid")"
on n1 kill "$pid"
on n2 tc qdisc add dev eth0 root tbf rate 100mbit burst 32k latency 20ms || bad "the network is not slowed"
start reader n1 -u games cksum "$far/huge"
wait_for "one that was not started under godwit reads" 60 on n1 awk '/^rchar/ { exit $2 < 1e7 }' "/proc/$pid/io"
# On a busy machine a single wait may be too long, so each move has a second try.
sent() { on n1 godwit migrate "$pid" "$1" >"$work/said" 2>&1; }
is "it can be moved, although it nearly always waits for a page" "" \
	"$(for to in n2 home n2 home n2 home; do sent $to || sent $to || cat "$work/said"; done)"
on n1 kill "$pid"
on n2 tc qdisc del dev eth0 root
start search n1 -u games godwit run --home cksum "$far/huge"
wait_for "another is drawn to its data" 60 on n1 sh -c "godwit log $pid | grep -q 'most of what it reads lies there'"
on n1 kill "$pid"

echo "# both write"
rounds=${GODWIT_FULL:+10000}
rounds=${rounds:-300}
mkfifo turn1 turn2
on n2 "$python" "$lib/mfs_rounds.py" "$PWD/turns" turn2 turn1 1 "$rounds" >"$work/rounds" 2>&1 &
is "each open sees the other's change" "$rounds" "$(on n1 "$python" "$lib/mfs_rounds.py" "$far/turns" turn1 turn2 0 "$rounds" 2>&1)"
wait $! || bad "on the file's own node: $(cat "$work/rounds")"
is "also when several open at once" 0 "$(on n1 "$python" "$lib/mfs_crowd.py" "$far/crowd" "$PWD/crowd" $((rounds / 50)) 2>&1)"
for n in n1 n2; do
	place=$work/tree
	[ $n = n1 ] && place=$far
	on $n bash -c 'cd "$1" && for i in {1..10}; do
		(flock 9; n=$(cat count 2>/dev/null); echo $((n + 1)) >count) 9>>lock || exit 1; done' sh "$place" &
done
wait %+ %-
is "each sees what the other has written" 20 "$(cat count)"

echo "# SQLite with a write-ahead log"
wal() { on "$1" "$python" "$lib/mfs_wal.py" "${@:2}" 2>&1; }
is "one node at a time has the index, and knows the log's size then" "busy 7 shared busy" "$(wal n1 "$far" "$PWD" | xargs)"
on n1 sqlite3 "$far/wal" "pragma journal_mode = wal; create table t (n unique, b)" >/dev/null
connections=${GODWIT_FULL:+100}
connections=${connections:-5}
wal n2 "$PWD/wal" 2 "$connections" 5 >"$work/wal" &
is "processes of two nodes write" "" "$(wal n1 "$far/wal" 2 "$connections" 5)"
wait $! || bad "on the file's own node: $(cat "$work/wal")"
is "and nothing is lost" "$((20 * connections)) ok" "$(sqlite3 wal "select count(*) from t; pragma integrity_check" | xargs)"

if [ -n "${GODWIT_FULL-}" ]; then
	echo "# a link that is not needed for a minute"
	is "is made again at once" "" "$(on -u man n1 "$python" -c 'import os, sys, time
os.listdir(sys.argv[1])
time.sleep(0.5)
os.listdir(sys.argv[1])
time.sleep(61)
os.listdir(sys.argv[1])' "$far" 2>&1)"
	wait_for "unused mounts go" 120 on n1 sh -c '! grep -q /mounts/b /proc/mounts'
	says "and come back" 1 "are the same file" g cp "$far/mounts/b/file" "$far/mounts/bound/"

	echo "# a node that stands still for a minute"
	g sh -c "echo before >$far/kept"
	godwit sandbox stall n2 on 2>/dev/null
	end=$((SECONDS + 60))
	while [ $SECONDS -lt $end ]; do
		g timeout 15 sh -c "echo meanwhile >>$far/kept" 2>&1 | sed 's/.*: //'
		g timeout 5 ls /run/mfs >/dev/null || echo "the root hangs"
	done >"$work/stalled"
	is "is waited for, and holds up nothing else" "" "$(sort -u "$work/stalled")"
	godwit sandbox stall n2 off 2>/dev/null
	wait_for "then it answers again" 60 g sh -c "echo after >>$far/kept"
	is "with all that was written, and nothing of those who have given up" "before after" "$(xargs <kept)"
fi

echo "# a daemon that starts again"
mkfifo -m 666 restarted
start old n1 -u man "$python" -c 'import os, sys
def make(name):
    fd = os.open(f"{sys.argv[1]}/{name}", os.O_RDWR | os.O_CREAT)
    os.write(fd, b"text")
    os.fsync(fd)
    return fd
a = make("before")
open(sys.argv[2]).read()
make("after")
os.ftruncate(a, 1)' "$far" "$PWD/restarted"
wait_for "a file is open" 20 test -s before
daemon=$(call n2 Status '{}' --print pid)
godwit sandbox kill n2 daemon
expect_soon "there is another daemon" n2 Status '{}' "r['pid'] != $daemon and r['launcher']"
wait_for "which is reached" 30 g godwit exec --node n2 true
: >restarted
wait_for "the file is truncated" 30 test -s "$work/old/status"
is "and no other one" "t text" "$(cat "$work/old/err" before) $(cat after)"

echo "# a directory that has files of its own"
on n2 sh -c 'umount -l /run/mfs && echo own >/run/mfs/file && pkill -x godwit-files'
logs "is not hidden" n2 "/run/mfs is not empty"
is "and they can be read" own "$(on n2 cat /run/mfs/file)"

echo "# a node that dies"
on n1 bash -c "exec 5<$far/from/yard.py; touch /run/opened; until [ -e /run/dead ]; do read -r -t 0.05 <>/run/never; done; cat <&5; cat $far/new; ls /run/mfs" >"$work/dead" 2>&1 &
on n1 mkfifo /run/never
wait_for "a file is open" 20 on n1 test -e /run/opened
godwit sandbox kill n2 all 2>/dev/null
on n1 touch /run/dead
wait $!
is "EIO, and the root answers" "2 n2" "$(grep -c "Input/output error" "$work/dead") $(tail -n 1 "$work/dead")"
result
