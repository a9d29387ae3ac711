#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Links for commands and files that are open already end with a node's membership, in both directions.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" removed.sh

# shellcheck disable=SC2329 # called by wait_for
fails() { ! "$@"; }
# x FROM TO COMMAND...
x() { on "$1" timeout 60 godwit exec --no-stdin --dir / --node "$2" "${@:3}"; }

up 3
echo "# a node is forgotten"
wait_for "a link for commands is open" 20 x n1 n2 true
start running n1 godwit exec --dir / --node n2 sleep 1004
wait_for "a command runs there" 20 on n2 pgrep -fx 'sleep 1004'
files=$(on n1 timeout 20 cat /run/mfs/.n2/etc/passwd >/dev/null 2>&1 && echo yes)
on n1 godwit node forget n2 >/dev/null
says "it gets no new command" 125 "n2" x n1 n2 true
wait_for "the one that ran is given up" 20 test -s "$work/running/status"
has "with the reason" "n2 was removed from the cluster" "$(cat "$work/running/err")"
if [ "$files" ]; then
	wait_for "its files are out of reach" 20 fails on n1 timeout 20 cat /run/mfs/.n2/etc/passwd
else
	echo "files are not tried, as /mfs is not mounted here"
fi

echo "# a node leaves"
wait_for "a link for commands is open" 20 x n3 n1 true
on n3 godwit leave >/dev/null
wait_for "its users can begin no more commands" 20 fails x n3 n1 true
result
