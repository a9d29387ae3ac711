#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What was done to a file on one node shows on all at once, writes that are lost are told, and no call on /mfs itself
# harms its server: docs/files.md.
# check: timeout 300
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" mfs-fresh.sh
[ -e /dev/fuse ] || { echo "mfs-fresh.sh: there is no /dev/fuse; skipped"; exit 77; }

up 3
mkdir -m 777 "$work/tree"
cd "$work/tree" || exit 1
install -m 644 "$lib/mfs_fresh.py" .
far=/run/mfs/n2$PWD
g() { on -u games n1 "$@"; }
step=("$python" -IS "$PWD/mfs_fresh.py")
for node in n1 n3; do wait_for "$node sees the files of n2" 30 on -u games $node test -d "$far"; done

echo "# names and attributes"
is "what the file's node has done" "" "$(g "${step[@]}" changes "$far" n2 "$PWD" 2>&1)"
is "what a third node has done" "" "$(g "${step[@]}" changes "$far" n3 "$far" 2>&1)"
is "a name that is replaced all the time can be opened" "" "$(g "${step[@]}" contention "$far" "$PWD" 2>&1)"

echo "# closes"
is "a flock outlives a duplicate and a child" "" "$(g "${step[@]}" copies "$far/copies" "$PWD/copies" 2>&1)"
is "a closed file is not locked for who is told by input" "" "$(g "${step[@]}" closes-here "$far/a" "$PWD/a" 2>&1)"
is "nor for who is told by output" "" "$(g "${step[@]}" closes-there "$far/b" "$PWD/b" 2>&1)"
mkfifo -m 666 turn back
start other n2 -u games sh -c 'exec "$@" <turn >back' sh "${step[@]}" tries "$PWD/c"
is "nor for who is told past Godwit" "" "$(g "${step[@]}" tells-by-fifo "$far/c" 2>&1)"
install -m 755 -o games /bin/true program
is "a command waits until its program is closed" 0 "$(on n1 "${step[@]}" busy "$far/program" "$PWD/program" 2>&1)"

echo "# a full disk"
on n2 sh -c 'mkdir /run/disk && mount -t tmpfs -o mode=777,size=300m disk /run/disk'
result=/run/mfs/n2/run/disk/result
is "holds all that was accepted" 0 "$(g "${step[@]}" streams $result /run/mfs/n2/run/disk/other 2>&1)"
on n2 rm /run/disk/other /run/disk/result
mkfifo -m 666 opened full
# loses NAME STATUS COMMAND...: the disk shrinks to $size when the command has opened its file
loses() {
	local name=$1 status=$2
	shift 2
	on n2 sh -c 'rm -f /run/disk/result && mount -o remount,size=1g /run/disk'
	start "$name" n1 -u games "$@"
	writer_pid=$(timeout 60 cat opened)
	wait_for "$name: nothing stays reserved" 30 on n2 mount -o remount,size="$size" /run/disk
	[ "$name" != guest ] || g godwit migrate "$writer_pid" n3 >/dev/null || bad "the writer does not move"
	timeout 60 tee full </dev/null
	wait_quietly 60 test -s "$work/$name/status"
	is "$name: the exit status" "$status" "$(cat "$work/$name/status")"
}
size=4k
loses write 1 "${step[@]}" writer $result
loses output 125 sh -c 'exec godwit exec --node n3 "$@" >/run/mfs/n2/run/disk/result' sh "${step[@]}" writer -

echo "# lost writes"
size=1g
writer=("${step[@]}" late "$result")
told="wrote to /run/disk/result on n2 is lost: "
loses plain 0 "${step[@]}" terminal "${writer[@]}"
has "the terminal is told" "$told" "$(cat "$work/plain/out")"
has "and the history" "$told" "$(g godwit log "$writer_pid")"
loses exec 74 godwit exec --node n3 sh -c '"$@"; true' sh "${writer[@]}"
has "the caller is told" "$told" "$(cat "$work/exec/err")"
says "the next command is not blamed" 0 "" g godwit exec --node n3 true
printf 'all:\n\t%s\n' "${writer[*]}" >Makefile
loses make 74 godwit make
has "the build tells" "$told" "$(cat "$work/make/err")"
loses guest 74 godwit run --home --pin "${writer[@]}"

echo "# the root"
is "every call on the root, its links and directories" "" "$(g "${step[@]}" root /run/mfs "$far/program" 2>&1)"

echo "# a command that stays"
on n1 mkdir -m 777 /run/only-here
start load n1 sh -c 'for i in $(seq $(($(nproc) * 2))); do nice sh -c "while [ -d $PWD ] && [ ! -e stop ]; do :; done" & done; wait'
expect_soon "another node is the best" n1 Place '{}' 'not r["self"]'
stays() { g sh -c 'cd /run/only-here && mkfifo pipe.$$ && godwit exec sh -c "echo ran" pipe.$$' >"$work/out" 2>"$work/err" && [ -s "$work/err" ]; }
wait_for "it runs" 60 stays
touch stop
is "with its own output" ran "$(cat "$work/out")"
has "and says why it runs here" "the command runs here" "$(cat "$work/err")"

cd /
result
