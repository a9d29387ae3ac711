#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A host with a CPU quota gives no direct files. It may get a tight one while a guest has such a file, which goes home a second
# later. Until then signals find the guest in calls whose buffers have yet to come from home.
# A thread that spun there in the kernel would use up the quota, and leave none to the agent.
# Recent kernels, such as Linux 7.3, do not throttle such a thread. Fetching ahead misses a read into a private file mapping,
# and what lies beyond 16 MiB of a buffer, or beyond 1 MiB of one to read into.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" quota.sh

job='import mmap, os, signal, sys, zlib
PART, PARTS = 256 << 10, 96
how, f = sys.argv[1], open(sys.argv[2], "rb")
mapped = memoryview(mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_COPY))
memory = memoryview(bytearray(b"old") * (PART * PARTS if how == "read" else 1))
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
os.write(1, b"ready\n")
signal.sigwait([signal.SIGUSR1])
fd = os.open(".", os.O_TMPFILE | os.O_RDWR)
for i in range(100): os.write(fd, b"%4000d" % i)
os.write(1, b"open\n")
while not signal.sigtimedwait([signal.SIGUSR1], 0.2): os.pread(fd, 1, 0)
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.02, 0.02)
for at in (i * 37 % PARTS * PART for i in range(PARTS)):
    if how == "write": os.write(fd, mapped[at:at + PART])
    if how == "vector": os.writev(fd, [b"", mapped[at:at + 5], mapped[at + 5:at + PART]])
    if how == "read": os.lseek(fd, 0, 0), os.readv(fd, [memory[3 * at:3 * at + PART]])
signal.setitimer(signal.ITIMER_REAL, 0)
os.write(1, b"done\n")
print(zlib.crc32(os.pread(fd, 1 << 30, 0)), zlib.crc32(memory))'

lift() { godwit sandbox cpu n2 4096 >/dev/null 2>&1; }
host_files() { on n2 sh -c 'readlink /proc/[0-9]*/fd/*' | grep '(deleted)$'; }

has_no_files() { ! host_files | grep -q /var/tmp/; }

# takes_steps NAME HOW [HOST]: the host gets its quota once the file is open, unless it has one
takes_steps() {
	start "$1" n1 -u games env -C "$work/$1" "$python" -IS -c "$job" "$2" "$work/input"
	wait_quietly 60 grep -q ready "$work/$1/out" || bad "$1 does not get ready"
	[ -z "${3-}" ] || on n1 godwit migrate "$pid" "$3" >/dev/null 2>&1 || bad "$1 does not move"
	on n1 kill -USR1 "$pid"
	wait_quietly 60 grep -q open "$work/$1/out" || bad "$1 does not open its file"
	if [ "$1" = limited ]; then
		has "$1: the host does not have its file" "none" "$(host_files | grep /var/tmp/ || echo none)"
	elif [ -n "${3-}" ]; then
		has "$1: the host has its file" /var/tmp/ "$(host_files)"
		godwit sandbox cpu n2 0.1 >/dev/null 2>&1 || bad "$1: the host gets no quota"
		[ "$1" != later ] || wait_for "$1: the file goes home" 60 has_no_files
	fi
	on n1 kill -USR1 "$pid"
	wait_for "$1: its calls are done" 40 grep -q 'done' "$work/$1/out"
	lift
}

case $(stat -fc %T "$work") in ext2/ext3 | xfs | btrfs) ;; *) echo "quota.sh: no temporary file of $work would live on a host; skipped" && exit 77 ;; esac
head -c 24M /dev/urandom >"$work/input"
up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
for node in n1 n2; do
	on $node sh -c 'printf "[files]\ndirect = yes\n" >/run/godwit-state/godwit.conf; godwit node reload' >/dev/null
done
godwit sandbox cpu n2 0.1 >/dev/null 2>&1 || { echo "quota.sh: a node cannot be given a quota here; skipped"; exit 77; }
lift
for how in write vector read; do
	takes_steps "$how-at-home" $how
	wait_quietly 60 test -s "$work/$how-at-home/status"
	cp "$work/$how-at-home/out" "$work/$how.want"
	takes_steps $how $how n2
	ended $how
done
cp "$work/write.want" "$work/later.want"
takes_steps later write n2
ended later
cp "$work/write.want" "$work/limited.want"
godwit sandbox cpu n2 0.5 >/dev/null
takes_steps limited write n2
ended limited
result
