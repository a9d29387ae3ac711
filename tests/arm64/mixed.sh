#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This machine and an emulated arm64 one form a cluster: they share membership, ps, top and files, but neither gets the other's work.
#
#   mixed.sh EMULATOR...     in namespaces of its own; the emulator uses the tap device "arm", and runs node.sh
set -u
mount -t tmpfs -o mode=755 none /run && echo x86 >/proc/sys/kernel/hostname || exit 1
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" mixed.sh

ip link set lo up && ip tuntap add dev arm mode tap && ip address add 10.81.0.1/24 dev arm && ip link set arm up || exit 1
"$@" >"$work/console" 2>&1 &
emulator=$!
"$lib/../arm64/node.sh" 10.81.0.1 || exit 1
user() { (cd / && timeout 120 setpriv --reuid games --regid games --clear-groups "$@" 2>&1); }
godwit_there=/godwit/build/src/godwit
there() { user godwit exec --node arm --dir / "$@"; }
# shellcheck disable=SC2317 # called by wait_for
connect() { exec 7<>/dev/tcp/10.81.0.2/7000; }
# shows PATTERN COMMAND...
# shellcheck disable=SC2317 # called by wait_for
shows() { "${@:2}" | grep -q -e "$1"; }

says "a cluster is made" 0 "" godwit init --address 10.81.0.1
wait_for "the other machine has booted" 300 connect || exit 1
godwit token 2>/dev/null >&7
wait_for "it joins, and its kind is shown" 120 shows '^arm  *up,arm64' godwit nodes
is "a command runs there if the node is named" aarch64 "$(there uname -m)"
wait_for "it knows our kind" 60 shows '^x86  *up,x86-64' there $godwit_there nodes

head -c 3000000 /dev/urandom >"$work/data"
user cp "$work/data" /run/mfs/arm/tmp/data
is "a file is written there" "$(cksum <"$work/data") /tmp/data" "$(there cksum /tmp/data)"
is "and read back" "$(cksum <"$work/data")" "$(user cat /run/mfs/arm/tmp/data | cksum)"
is "it reads ours" "$(cksum <"$work/data")" "$(there cat "/run/mfs/x86$work/data" | cksum)"
is "with their attributes" "$(stat -c '%s %a %Y %F' "$work/data")" "$(there stat -c '%s %a %Y %F' "/run/mfs/x86$work/data")"

there $godwit_there run tail -f /dev/null >/dev/null 7>&- &
wait_for "ps shows its processes" 120 shows 'arm .*tail' godwit ps --all --cluster
has "so does top" arm "$(godwit top --once 2>&1)"

busy=()
for _ in 1 2 3 4; do
	nice godwit run sha256sum /dev/zero &
	busy+=($!)
done
wait_for "why names the kind" 120 shows 'it is an arm64 machine' godwit why "${busy[0]}"
has "a move by hand is refused" "arm is an arm64 machine, and x86 is x86-64" "$(godwit migrate "${busy[0]}" arm 2>&1)"
is "exec stays on a busy machine of its kind" x86_64 "$(user godwit exec uname -m | tail -n 1)"
printf 'all: a b c d\na b c d:\n\t@uname -m\n' >"$work/Makefile"
is "so does make" x86_64 "$(user godwit make --quiet --remote '*' -f "$work/Makefile" | sort -u)"
is "no process has been sent there" 0 "$(godwit nodes --json | "$python" -c 'import json, sys; print(sum(x["guests"] for x in json.load(sys.stdin)["nodes"]))')"
kill "${busy[@]}"

exec 7>&-
wait $emulator
cat "$work/console"
[ "$failures" = 0 ]
