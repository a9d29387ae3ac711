#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# On a node that Godwit chooses, a command has its own output file and its caller's pid, and does not wait for events that
# cannot come. On any node, the loss of one of its processes reaches the readers of godwit exec.
# check: timeout 300
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" exec-chosen.sh

g() { timeout 60 godwit sandbox on -u games n1 env --default-signal=INT "$@" </dev/null; }
# in_dir SCRIPT [WORD...]: in an empty directory below $place, where $x starts a command on n2, or as the words say
in_dir() {
	local script=$1
	shift
	g env x="${*:-godwit exec --from n2}" sh -c "cd \$(mktemp -dp $place) && mkfifo ../meet\$\$ && meet=../meet\$\$ || exit; $script" 2>&1
}
alike() { is "$1" "$(in_dir "$2" env)" "$(in_dir "$2")"; }

mkdir -m 777 "$work/shared" && cd "$work/shared" || exit 1
up 3
expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
on n1 mkdir -m 777 /run/only-here
cat >seeks <<'END'
import os
os.write(1, b'size ?\nbody\n')
os.pwrite(1, b'5', os.lseek(1, 0, os.SEEK_CUR) - 7)
END
cat >awaits <<'END'
until [ -e "$1" ]; do sleep 0.05; done
END
export seeks="$python $PWD/seeks" awaits="sh $PWD/awaits"

for place in "$work/shared" /run/only-here; do
	echo "# output files in $place"
	alike "grep knows its output" 'seq 99999 >in; $x sh -c "grep -r 9 ." >out; echo $?; cksum out'
	alike "so does tar" 'seq 99999 >in; $x sh -c "tar cf - ." >a.tar; echo $?; tar tf a.tar'
	alike "and cat, by a name that is computed" 'seq 9 >out; $x sh -c "cat ou\$(echo t)" >>out; echo $?; cksum out'
	alike "a header is filled in" '$x $seeks >out; cat out'
	alike "also in the background" '$x $seeks >out & wait; cat out'
	alike "and between the lines of a script" '{ echo 1; $x $seeks; $seeks; $x true; $seeks; } >out; cat out'
	alike "a log is complete, and in order" '$x sh -c "echo 1; echo 2 >&2; echo 3 >&3; wc -l <out" >out 2>&1 3>&1; cat out'
	alike "so is one of errors" '$x sh -c "echo 1 >&2; cat err" 2>err'
	alike "a file is overwritten in place" 'seq 9 >out; $x echo a 1<>out; { $x echo b; echo c; } 1<>out; cat out'
	alike "a detached writer and the script keep their lines" '{ $x sh -c "echo 1; { $awaits go; echo 3; : >done; } &"; echo 2
		: >go; $awaits done; echo 4; } >out; cat out'
	alike "so does a script that has killed its command" '{ $x sh -c "echo 1; echo \$\$ >p; mv p pid; $awaits never"; echo 2; } >out 2>/dev/null &
		$awaits pid; kill -KILL $(cat pid); wait; cat out'
	for how in '>' '>>'; do
		is "concurrent writers with $how keep all lines, on other nodes" "$(seq -f 'n2 %g' 24)" \
			"$(in_dir "seq 24 | xargs -P 8 -n 1 \$x sh -c 'echo \$(uname -n) \$0' $how out; sort -k 2n out")"
	done
	alike "and so do orphans" '(for i in 1 2 3 4; do ($awaits go; exec $x sh -c "echo $i; : >$i") & done) >out; : >go
		until [ $(wc -l <out) = 4 ]; do sleep 0.05; done; sort out'
	said=$(in_dir 'seq 99999 >in; echo in out | xargs $x sh -c "cat \"\$@\"; true" sh >out; echo $?')
	has "one of them that reads the file fails" 123 "$said"
	has "and says what helps" "has read its own output file, which it cannot recognise on another node; put that file elsewhere" "$said"
	is "others may read it meanwhile" "1 2 0" "$(in_dir '{ echo go | xargs $x sh -c "echo 1; $awaits \$0; echo 2"; echo $?; } >out &
		until grep -qs 1 out; do sleep 0.05; done; : >go; wait; cat out' | xargs)"
done
on n1 sh -c 'mkdir /run/small && mount -t tmpfs -o size=64k,mode=777 none /run/small'
says "a full disk fails the command" 1 "No space left on device" g sh -c 'godwit exec --from n2 seq 999999 >/run/small/out'

echo "# pids"
is "a command has its caller's pid" 1 "$(in_dir 'sh -c "echo \$\$; exec $x sh -c \"echo \\\$\\\$; cd /proc/self && basename \\\$(pwd -P)\""' | uniq | wc -l)"
is "the descendants of commands on two nodes have pids of their own" 48 "$(in_dir 'for n in n2 n3 n2 n3 n2 n3; do
	godwit exec --from $n bash -c "for i in \$(seq 8); do (echo \$BASHPID); done" & done; wait' | sort -u | grep -c '^[0-9]*$')"
is "a script that names a file by its pid may leave" n2 "$(in_dir '$x sh -c "uname -n >tmp.\$\$; cat tmp.\$\$"')"
is "signals reach it" 143 "$(in_dir '$x sh -c ": >up; exec sleep 1234" & $awaits up; kill $!; wait $! 2>/dev/null; echo $?')"
start killed n1 -u games godwit exec --from n2 sh -c 'setsid sleep 1777 & (sleep 1777 &); echo up; sleep 1777'
wait_for "a command has descendants" 30 grep -q up "$work/killed/out"
on n1 kill -KILL "$pid"
wait_for "which end with its caller" 30 on n2 sh -c '! pgrep -x sleep'
is "a command may start another" n3 "$(in_dir '$x godwit exec --node n3 --dir / uname -n')"
is "which leaves the node's own callers a broker" n3 "$(on -u games n2 godwit exec --node n3 --dir / uname -n 2>&1)"
echo covered >"$work/version"
on n3 mount --bind "$work/version" /proc/version
is "what covers a part of /proc stays there" covered "$(on -u man n1 godwit exec --from n3 cat /proc/version 2>&1)"

cat >tells <<'END'
import ctypes, errno, os, sys
def tell(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    return 'ok'
if sys.argv[1] == 'pidfd':
    print(tell(os.pidfd_open, int(sys.argv[2])), tell(os.pidfd_open, os.getpid()))
elif sys.argv[1] == 'queue':
    queue = ctypes.CDLL(None, use_errno=True).sigqueue
    print(*(errno.errorcode[ctypes.get_errno()] if queue(int(pid), signo, None) else 'ok' for pid in sys.argv[2:] for signo in (0, 15)))
else:
    print(*(tell(os.kill, int(pid), int(sys.argv[1])) for pid in sys.argv[2:]))
END
export tells="$python $PWD/tells"
start foreign n1 sleep 1778
export foreign=$pid
is "kill() finds the processes of the caller's node" "ok EPERM ESRCH" \
	"$(in_dir 'true & wait; $x $tells 0 $$ $foreign $!')"
is "and other commands" ok "$(in_dir 'godwit exec --from n3 sh -c "echo \$\$ >p; mv p pid; $awaits go" &
	$awaits pid; $x $tells 0 $(cat pid); : >go; wait')"
alike "a signal reaches one of them, or a group" 'sleep 1779 & one=$!; setsid sh -c ": >up; exec sleep 1779" & $awaits up
	$x $tells 15 $one -$!; wait $one 2>/dev/null; echo $?; wait $! 2>/dev/null; echo $?'
is "also from a detached descendant" ok "$(in_dir '$x sh -c "{ $awaits go; $tells 0 $$ >o; mv o out; } >/dev/null 2>&1 &"
	: >go; $awaits out; cat out')"
is "pidfd_open() sends a program to kill()" "ENOSYS ok" "$(in_dir '$x $tells pidfd $$')"
is "sigqueue() finds a process, but sends nothing" "ok EPERM ESRCH ESRCH" "$(in_dir 'true & wait; $x $tells queue $$ $!')"
is "who has left root's rights cannot use them" EPERM \
	"$(on n1 godwit exec --from n2 setpriv --reuid games "$python" tells 15 "$foreign" 2>&1)"
on n1 kill "$foreign"
cat >as-pid <<'END'
import os, sys
for _ in range(100):
    with open('/proc/sys/kernel/ns_last_pid', 'w') as last:
        last.write(str(int(sys.argv[1]) - 1))
    child = os.fork()
    if not child:
        os.execvp(sys.argv[2], sys.argv[2:]) if os.getpid() == int(sys.argv[1]) else os._exit(0)
    os.wait()
    if child == int(sys.argv[1]):
        break
END
echo 'true & wait; echo $!; [ $# = 0 ] || exec $tells 15 $! "$@"' >ends-child
as_pid() { on n1 "$python" as-pid "$@" </dev/null 2>&1; }
child=$(as_pid 9000 godwit exec --from n2 sh ends-child)
for twin in $((child + 9)) "$child"; do
	start "twin$twin" n1 "$python" as-pid "$twin" sleep 1781
	wait_for "the caller's node uses a pid of the command's descendants" 30 on n1 grep -qx sleep "/proc/$twin/comm"
done
is "a signal for a child that has ended goes nowhere, but one for the next pid arrives" "$child ESRCH ok" \
	"$(as_pid 9000 godwit exec --from n2 sh ends-child $((child + 9)) | xargs)"
says "so the child's namesake lives" 0 "" on n1 kill "$child"
is "signals of children do not interrupt kill()" "" "$(in_dir '$x sh -c "for i in \$(seq 200); do sleep 1780 & all=\"\$all \$!\"; done
	kill -KILL \$all; wait"')"

cat >holds <<'END'
import os, signal, sys
signal.signal(signal.SIGUSR1, lambda *_: open('got', 'w').close())
with open('p', 'w') as file:
    file.write(str(os.getpid()))
os.rename('p', 'pid')
while not os.path.exists('go'):
    signal.sigtimedwait([], 0.05)
END
cat >finds <<'END'
$awaits pid
until kill -0 "$(cat pid)" 2>/dev/null; do sleep 0.05; done
END
export holds="$python $PWD/holds" finds="sh $PWD/finds"
for place in "$work/shared" /run/only-here; do
	alike "a wrapped program's pid file locks until it ends, in $place" '$x timeout 50 $holds & $finds
		godwit exec --from n3 $tells 0 $(cat pid); : >go; wait; $tells 0 $(cat pid)'
done
alike "signals for that pid reach the program" '$x timeout 50 $holds & $finds
	kill -USR1 $(cat pid); $awaits got; kill $(cat pid); wait $! 2>/dev/null; echo $?'
alike "so does SIGKILL" '$x sh -c "$holds 2>/dev/null & wait \$! 2>/dev/null; echo \$?" & $finds; kill -KILL $(cat pid); wait'
alike "a detached program can be found and ended" '$x sh -c "setsid $holds >/dev/null 2>&1 &"; $finds; kill $(cat pid)
	while kill -0 $(cat pid) 2>/dev/null; do sleep 0.05; done; echo ended'
is "a placeholder comes back after its executor was killed" 143 "$(in_dir '$x timeout 50 $holds & $finds
	old=$(ps -o ppid= -p $(cat pid)); kill -KILL $old
	until new=$(ps -o ppid= -p $(cat pid)) && [ $new != $old ] && [ $new != 1 ]; do sleep 0.05; done; kill $(cat pid); wait $! 2>/dev/null; echo $?')"
wait_for "no placeholder is left" 30 on n1 sh -c '! pgrep -x godwit-remote'

says "a script with a pid file stays" 125 "looks for processes" g godwit exec --from n2 sh -c 'kill -0 "$(cat lock)"'
echo 'test -d "/proc/$(cat lock)"' >searches
says "also behind wrappers" 125 "looks for processes" g godwit exec --from n2 nice -n 5 timeout 9 sh searches
says "a report finds its command in the pid namespace" 0 "try next" g godwit exec --from n2 godwit run --report true

echo "# watches"
cat >watches <<'END'
import ctypes, errno
print(ctypes.CDLL(None, use_errno=True).inotify_init1(0) >= 0 or errno.errorcode[ctypes.get_errno()])
END
is "inotify is refused" ENOSYS "$(g godwit exec --from n2 "$python" watches 2>&1)"
is "but not on a named node" True "$(g godwit exec --node n2 "$python" watches 2>&1)"
cat >confined <<'END'
import ctypes, os, sys
seccomp = ctypes.CDLL('libseccomp.so.2')
seccomp.seccomp_init.restype = ctypes.c_void_p
assert seccomp.seccomp_load(ctypes.c_void_p(seccomp.seccomp_init(0x7fff0000))) == 0  # SCMP_ACT_ALLOW
os.execvp(sys.argv[1], sys.argv[1:])
END
# Such a process gets no files either, so it reaches the daemon only while the kernel remembers the path.
says "a further filter still confines" 125 "" g godwit exec --from n2 "$python" confined godwit exec --node n3 --dir / true
is "and is refused for that" 1 "$(grep -Ec 'confined by a seccomp filter|Permission denied' "$work/said")"
is "tail follows what the caller appends" "1 2" "$(in_dir 'echo 1 >log; $x tail -s 0.05 -f log >out 2>/dev/null &
	until grep -qs 1 out; do sleep 0.05; done; echo 2 >>log; until grep -q 2 out; do sleep 0.05; done; kill $!; cat out' | xargs)"

echo "# a process of the command is lost with its host"
cat >computes <<'END'
import os
print(os.getpid(), flush=True)
while True:
    pass
END
cat >piped <<'END'
godwit exec --node n2 sh -c "$2" | { tee "$1.pid" | cat >/dev/null && echo complete; }
echo "${PIPESTATUS[0]}"
END
guest="godwit run --node n3 $python computes"
start last n1 -u games bash piped last "$guest; true"
start behind n1 -u games bash piped behind "$guest &"
for name in last behind; do
	wait_for "$name begins" 30 test -s $name.pid
	expect_soon "$name computes on n3" n2 Where "{\"pid\":$(cat $name.pid)}" 'r["node"] == "n3"'
done
godwit sandbox kill n3 all
for name in last behind; do wait_for "$name ends" 120 test -s "$work/$name/status"; done
is "the reader does not see a clean end" 125 "$(cat "$work/last/out")"
has "and the loss is named" "was lost" "$(cat "$work/last/err")"
is "nor after the command has ended" 0 "$(cat "$work/behind/out")"
is "the next command is not blamed" n2 "$(g godwit exec --node n2 uname -n 2>&1)"

echo "# the server of /mfs is killed"
kill_server() {
	local server
	server=$(on n2 pgrep -x godwit-files)
	on n2 kill -KILL "$server"
	wait_for "another takes its place" 60 on n2 sh -c '! pgrep -x godwit-files | grep -qx "$1" && test -d /run/mfs/n1/run/only-here' sh "$server"
}
is "a command leaves its mounts for the next" ok "$(g sh -c 'godwit exec --from n2 $tells 0 $$' 2>&1)"
kill_server
is "which gets new ones" ok "$(g sh -c 'godwit exec --from n2 $tells 0 $$' 2>&1)"
cat >asks-later <<'END'
echo up
$awaits "$1"
$tells 0 "$2" >"$1.answer"
: >"$1.went-on"
END
start attached n1 -u games sh -c 'godwit exec --from n2 sh asks-later attached $$'
wait_for "a command runs" 30 grep -q up "$work/attached/out"
g sh -c 'godwit exec --from n2 sh -c "sh asks-later detached $$ >/dev/null 2>&1 &"'
wait_for "and so does a detached descendant" 30 on n2 pgrep -f '^sh asks-later detached'
kill_server
touch attached detached
wait_for "a kill() that cannot be passed on ends the command" 30 test -s "$work/attached/status"
is "as a failure of Godwit" 125 "$(cat "$work/attached/status")"
has "which is named" "its kill() cannot reach" "$(cat "$work/attached/err")"
wait_for "it also ends the descendant" 30 on n2 sh -c '! pgrep -f "^sh asks-later"'
is "neither has had an answer, or has gone on" "" "$(find . -name '*.went-on' -o -name '*.answer' -size +0)"
result
