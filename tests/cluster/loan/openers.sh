#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Direct files by real daemons and launchers: only where both nodes allow them, and opened as the guest's user.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" openers.sh

up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'
configure() { on "$1" sh -c 'printf "[files]\ndirect = %s\n" "$1" >/run/godwit-state/godwit.conf; godwit node reload' sh "$2" >/dev/null; }
openers() { on n2 ps -C godwit-opener -o user= | xargs; }
# The job reads its file, and lets it grow without a write, which would take turns with direct files.
steady=${steady/'os.O_WRONLY | os.O_CREAT | os.O_APPEND)'/'os.O_WRONLY | os.O_CREAT); own = os.open(sys.argv[1] + "/beat", os.O_RDONLY)'}
steady=${steady/'os.write(beat, b".")'/'os.ftruncate(beat, os.fstat(beat).st_size + 1); [os.pread(own, 1, 0) for _ in range(3)]'}
away() { # NAME USER: a job that reads a file, and has done so on n2
	steady "$1" n1 -u "$2"
	on n1 godwit migrate "$pid" n2 >/dev/null 2>&1 || bad "$1 does not move"
	{ beats "$1" && beats "$1" && beats "$1"; } || bad "$1 does not go on"
}

away plain games
is "a sandbox has none by itself" "" "$(openers)"
let_end plain

configure n1 yes
away refused games
is "none where the host does not allow them" "" "$(openers)"
let_end refused

configure n2 yes
away direct games
is "the opener is the user" games "$(openers)"
is "without capabilities, under a filter" "0000000000000000 1 2" "$(on n2 sh -c 'grep -E "^(CapPrm|NoNewPrivs|Seccomp):" /proc/$(pgrep -x godwit-opener)/status | cut -f 2 | xargs')"
has "the guest has the file" "$work/direct/beat" "$(on n2 sh -c 'readlink /proc/[0-9]*/fd/4')"
let_end direct
wait_for "the opener ends with its agent" 10 on n2 sh -c '! ps -C godwit-opener'

install -m 666 /dev/null "$work/both"
# shellcheck disable=SC2094 # both write
{
	on -u games n1 godwit run --pin --node n2 "$python" -IS -c 'import os, sys
n = 0
while not os.path.exists(sys.argv[1]): n += sum(os.write(1, b"guest\n") for _ in range(20))
print(n + 20 * len("other\n"), file=sys.stderr)' "$work/enough" 2>"$work/bytes" &
	for _ in $(seq 20); do
		size=$(stat -c %s "$work/both")
		wait_quietly 60 sh -c '[ "$(stat -c %s "$1")" -gt $(($2 + 2000)) ]' sh "$work/both" "$size"
		echo other
	done
	: >"$work/enough"
	wait $!
} >"$work/both"
is "no line is lost beside a writer outside the node" "$(cat "$work/bytes")" "$(stat -c %s "$work/both")"

away daemons "$(on n2 ps -C godwitd -o user= | xargs)"
is "none for the daemon's user, who could read the keys" "" "$(openers)"
let_end daemons

says "a mistake in the setting" 3 "neither yes, no nor a list of absolute paths" configure n1 data
result
