#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A token is shown to no other user, and root can withdraw it.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" tokens.sh

up 2
on n2 godwit leave >/dev/null 2>&1
token() { on n1 godwit token --uses 4 2>/dev/null; }
first=$(token) second=$(token) third=$(token)

says "only root withdraws" 3 "root" on -u games n1 godwit token --withdraw
says "one token" 0 "1 token withdrawn" on n1 godwit token --withdraw - <<<"$first"
says "which is gone then" 3 "does not know the token" on n1 godwit token --withdraw - <<<"$first"
says "and admits nobody" 3 "withdrawn" on n2 godwit join - <<<"$first"
says "a time that is too long is named" 2 "30d at most" on n1 godwit token --for 31d

daemon=$(call n2 Status '{}' --print pid)
on n2 kill -STOP "$daemon" # so that the command waits
on n2 godwit join "$second" >"$work/join" 2>&1 &
joining=$!
is_wiped() { on -u games n2 ps -ww -eo args | grep -qx 'godwit join *'; }
wait_for "an argument is wiped" 10 is_wiped
on n2 kill -CONT "$daemon"
wait $joining
is "and works" 0 $?

on n2 godwit leave >/dev/null 2>&1
says "on a terminal it is asked for, and not shown" 0 "2 nodes" on n2 "$python" -c 'import os, pty, sys
token = input().encode()
pid, fd = pty.fork()
if not pid: os.execvp("godwit", ["godwit", "join"])
said = b""
while b"not shown" not in said: said += os.read(fd, 1000)
os.write(fd, token + b"\n")
while b" nodes" not in said: said += os.read(fd, 1000)
print(said.decode())
sys.exit(token in said or os.waitpid(pid, 0)[1])' <<<"$third"

on n2 godwit leave >/dev/null 2>&1
says "all tokens" 0 "2 tokens withdrawn" on n1 godwit token --withdraw
says "admit nobody" 3 "withdrawn" on n2 godwit join <<<"$third"
result
