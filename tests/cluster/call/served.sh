#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What a host serves itself: `godwit trace` and `godwit why` say where each call was served, and pages of a system file come
# from the host's own file only while that is equal to home's.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" served.sh

case $(stat -f -c %T "$work") in
ext2/ext3 | xfs | btrfs) ;;
*)
	echo "served.sh: the temporary directory has no file system that vouches for its files; skipped"
	exit 77
	;;
esac

# Home has them in /usr/local/src, and so has the host.
mkdir -p "$work/home" "$work/usr/local/src"
head -c $((4 * 1024 * 1024 - 100)) /dev/urandom >"$work/home/equal"
for name in other changes private; do cp "$work/home/equal" "$work/home/$name"; done
chmod 644 "$work"/home/*
cp -p "$work"/home/* "$work/usr/local/src"
printf 'not the same' | dd of="$work/usr/local/src/other" bs=1 seek=2000000 conv=notrunc status=none
chmod 600 "$work/usr/local/src/private"
made=$(date +%s)
up 2

echo "# where calls are served"
# reads NAME CONDITION PATTERN...: of a program that reads a file again and again, Why counts that for read, and trace shows those
reads() {
	local name=$1 counted=$2 pattern traces
	shift 2
	# shellcheck disable=SC2016 # perl's own
	start "$name" n1 godwit run --pin --node n2 perl -e 'until (-e "$ARGV[0]/stop") {
		open my $f, "<", "$ARGV[0]/../home/equal" or die; sysread $f, $_, 4096 for 1 .. 40;
		$ARGV[0] =~ /awaited$/ and sysseek($f, $_ << 20, 0), sysread $f, my $part, 4096 for 3, 2, 1; select undef, undef, undef, 0.05 }' "$work/$name"
	: >"$work/$name.want"
	expect_soon "why counts what is $name, and what goes home" n1 Why "{\"pid\":$pid}" \
		"any(c['call'] == 'read' and $counted for c in r['calls']) and any(c['call'] == 'pselect6' and c['forwarded'] and not c['kept'] for c in r['calls'])"
	[ "$name" = direct ] || expect_soon "and the bytes that come for it" n1 Why "{\"pid\":$pid}" "any(t['received_per_s'] > 100000 for t in r['usage']['io'])"
	says "why shows it" 0 "KEPT  DIRECT" on n1 godwit why "$pid"
	on n1 timeout 200 godwit trace --json "$pid" >"$work/trips" 2>&1 &
	traces=$!
	on n1 timeout 200 godwit trace "$pid" >"$work/trace" 2>&1 &
	for pattern in "$@" '  pselect6(.*> home$'; do
		wait_for "trace shows \"$pattern\"" 30 grep -q "$pattern" "$work/trace"
	done
	wait_for "trace --json shows a trip" 30 grep -q pselect6 "$work/trips"
	touch "$work/$name/stop"
	ended "$name"
	wait $traces $!
	! grep -v '"served":"home"' "$work/trips" || bad "trace --json shows more than trips"
}
# direct WORD: the setting of both nodes
direct() {
	for node in n1 n2; do
		on $node sh -c "printf '[files]\ndirect = $1\n' >/run/godwit-state/godwit.conf; godwit node reload" >/dev/null || bad "$node does not take direct = $1"
	done
}
reads kept "c['kept'] and c['uncounted_bytes'] and not c['direct']" '  read(3, .*) = 4096.*  kept$' '  read(3, \.\.\.) = [0-9]* in several calls  kept$'
reads awaited "c['kept']" '  read(3, .*) = 4096 (waited .* for content)  kept$'
direct yes
reads direct "c['direct'] > 200" '  read(\.\.\.) = [0-9]* in [0-9]* calls  direct$'
direct no

echo "# a guest that overwrites a path right after the answer"
start paths n1 godwit run --pin --node n2 "$python" -IS -c 'import ctypes, os, sys
libc, path, found = ctypes.CDLL(None), ctypes.create_string_buffer(99), ctypes.create_string_buffer(256)
os.chdir(sys.argv[1])
while not os.path.exists("stop"):
    for _ in range(50):
        path.value = b"../home/equal"
        libc.stat(path, found)
        path.value = b"overwritten"' "$work/paths"
: >"$work/paths.want"
expect_soon "its questions are answered on the host" n1 Why "{\"pid\":$pid}" "any('stat' in c['call'] and c['kept'] for c in r['calls'])"
on n1 timeout 200 godwit trace "$pid" >"$work/trace" 2>&1 &
wait_for "trace shows them" 30 awk '/stat.*  kept$/ { n++ } END { exit n < 200 }' "$work/trace"
touch "$work/paths/stop"
ended paths
wait $!
! grep -m1 overwritten "$work/trace" || bad "trace shows a path that the call did not have"

echo "# a guest that makes no call, but uses a semaphore all the time"
start locks n1 godwit run "$python" -IS -c 'import multiprocessing, signal, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
lock = multiprocessing.get_context("fork").Lock()
open(sys.argv[1] + "/begun", "w").close()
while True:
    with lock: pass' "$work/locks"
: >"$work/locks.want"
wait_for "it has its lock" 30 test -e "$work/locks/begun"
on n1 godwit migrate "$pid" n2 >/dev/null
# shellcheck disable=SC2329 # called by wait_for
is_back() { on n1 godwit log | grep -q " $pid .*came home n2 -> n1: it is faster there"; }
wait_for "its host sends it home" 60 is_back
on n1 godwit pin "$pid" >/dev/null
says "why says that nobody has asked for that" 0 "because of: balanced" on n1 godwit why "$pid"
on n1 kill "$pid"
ended locks

echo "# pages of system files"
cat >"$work/maps.py" <<'END'
import hashlib, mmap, os, sys
def rss(name):
    with open(f'/proc/{sys.argv[2]}/smaps') as f: return int(f.read().split('/usr/local/src/' + name)[1].split('Rss:')[1].split()[0])
if sys.argv[1] == 'given': sys.exit(print(*(name for name in ('equal', 'other', 'changes', 'private') if rss(name) > 1024)))
def mapped(name):
    with open('/usr/local/src/' + name, 'rb') as f: return mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)
def step(name):
    open(f'{sys.argv[1]}/{name}', 'w').close()
    with open(f'{sys.argv[1]}/go') as f: f.read()
maps = [mapped(name) for name in ('equal', 'other', 'changes')]
step('mapped')
maps.append(mapped('private'))
for m in maps: m[0], m[500000]
step('touched')
for m in maps: print(hashlib.sha256(m).hexdigest(), flush=True)
step('read')
END
# shellcheck disable=SC2329 # called by wait_for
settled() { [ "$(date +%s)" -gt $((made + 3)) ]; }
reached() { wait_for "the program has $1 them" 30 test -e "$work/maps/$1"; }
go_on() { timeout 30 tee "$work/maps/go" </dev/null || bad "the program does not wait"; }
wait_for "the files are old enough" 10 settled
on n1 mount --bind "$work/home" /usr/local/src
mkdir "$work/maps"
mkfifo "$work/maps/go"
start maps n1 godwit run --pin "$python" -IS "$work/maps.py" "$work/maps"
for name in equal other changes private; do sha256sum <"$work/home/$name" | cut -d' ' -f1; done >"$work/maps.want"
reached mapped
on n1 godwit migrate "$pid" n2 >/dev/null || bad "it does not move"
on n2 mount --bind "$work/usr" /usr
go_on
reached touched
printf 'not any more' | dd of="$work/usr/local/src/changes" bs=1 seek=3000000 conv=notrunc status=none
go_on
reached read
is "it is still away" n2 "$(place n1 "$pid")"
is "home has given the pages of all but the equal file" "other changes private" "$(on n1 "$python" "$work/maps.py" given "$pid")"
go_on
ended maps
result
