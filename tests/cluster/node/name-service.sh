#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A name service that hangs holds up only the users whom it has yet to name.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" name-service.sh

up 2
# setpriv would ask the name service itself.
as() { on n1 "$python" -IS -c 'import os, sys; os.setuid(int(sys.argv[1])); os.execvp(sys.argv[2], sys.argv[2:])' "$@"; }
known=$(id -u games) new=$(id -u man)
says "a user is known while it answers" 0 n2 as "$known" godwit exec --dir / --node n2 uname -n
says "and a guest arrives" 0 "" as "$known" godwit run --node n2 true

# A lease holds up the first who opens the file for a second.
cp /etc/passwd "$work/slow"
on n1 mount --bind "$work/slow" /etc/passwd
says "a command waits for a slow answer" 0 n2 on n1 "$python" -IS -c 'import fcntl, os, signal, subprocess, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
with open("/etc/passwd") as held:
    fcntl.fcntl(held, fcntl.F_SETLEASE, fcntl.F_WRLCK)
    command = subprocess.Popen(sys.argv[2:], user=int(sys.argv[1]))
    assert signal.sigtimedwait([signal.SIGIO], 30), "nobody has asked"
    try: sys.exit(f"it has ended at once, with {command.wait(1)}")
    except subprocess.TimeoutExpired: pass
sys.exit(command.wait())' "$(id -u lp)" godwit exec --dir / --node n2 uname -n
on n1 umount --lazy /etc/passwd

# Whoever opens it waits for a writer.
mkfifo -m 666 "$work/passwd"
on n2 mount --bind "$work/passwd" /etc/passwd
as "$new" godwit ps --cluster >/dev/null 2>&1
logs "a host says what it waits for" n2 "the name service .* is slow"
expect "and answers meanwhile" n2 Status '{}' True
says "its guests have children" 0 "child 0" on n1 godwit run --pin --node n2 perl -e 'fork or select(undef, undef, undef, 0.5), exit; wait; print "child $?\n"'
on n2 umount --lazy /etc/passwd

on n1 mount --bind "$work/passwd" /etc/passwd
says "home refuses a user whom it does not know yet" 125 "the name service has yet to say who user 4711 is" as 4711 godwit exec --dir / --node n2 true
says "and goes by its last answer for another" 0 n2 as "$known" env GODWIT_SOCKET=/run/godwit/./control.sock godwit exec --dir / --node n2 uname -n
on n1 umount --lazy /etc/passwd
: <>"$work/passwd"
result
