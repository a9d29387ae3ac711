#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit run --retry: a second try finds its files as the first did, and never gets only a part of its input.
# shellcheck disable=SC2016 # expanded in the node
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" retry-files.sh

# job FIRST SECOND: runs FIRST and waits on n2; the second try runs SECOND.
cat >"$work/job" <<'J'
#!/bin/bash
exec godwit run --home --pin --retry 1 bash -c 'mkdir tried 2>/dev/null || { eval "$2"; exit; }
	eval "$1"; exec perl -e "open F, q(>own); print F \$\$; close F; sleep 1000"' - "$@"
J
chmod +x "$work/job"
names=()
# with NAME SCRIPT: on n1, in a directory of its own with a file "in"
with() {
	mkdir "$work/$1"
	printf '1\n2\n3\n' >"$work/$1/in"
	start "$1" n1 env "PATH=$work:$PATH" bash -c 'cd "$0" && eval "$1"' "$work/$1" "$2" 7>&- 8>&-
	names+=("$1")
}
# left NAME STATUS FILE LINES
left() {
	wait_quietly 120 test -s "$work/$1/status"
	is "$1" "$2: $4" "$(cat "$work/$1/status"): $(grep -av '^godwit: ' "$work/$1/$3" | xargs)"
}
told() { has "$1 is told" "$2" "$(cat "$work/$1/${3:-err}")"; }

up 2
with input '{ read -r; job "read -r; read -r <&7" "cat; cat <&7"; } <in 7<in >got'
with output '{ echo before; job "seq 1000; echo x >&2" "echo out; echo err >&2"; echo after; } >got 2>&1'
with append 'job "seq 1000 >&5" "echo new >&5" 5>>in'
with both 'job "read -r; seq 7 100 >&0" cat <>in >got'
with visitor 'job "echo one" "echo two" >>in'
with sibling '{ job "echo one" "echo two" & until [ -e own ]; do :; done; /bin/echo other; : >written; wait $!; } >got'
with hidden 'job "echo one; until [ -e written ]; do :; done; echo more" "echo two" >>in'
exec 8>>"$work/hidden/in" # outside of the node's pid namespace
wait_quietly 60 grep -q one "$work/hidden/in" && echo other >&8 && : >"$work/hidden/written"
# A reader keeps a lease from telling whether there is a writer, too.
with common 'chmod 666 in; exec 6<in; job "echo one; until [ -e written ]; do :; done; echo more" "echo two" >>in 6<&-; exit'
exec 7>>"$work/common/in"
wait_quietly 60 grep -q one "$work/common/in" && echo other >&7 && : >"$work/common/written"
with alone 'chmod 666 in; job "echo one" "echo two" >>in'
if command -v bindfs >/dev/null && [ -e /dev/fuse ]; then # as NFS, whose other clients cannot be seen
	mkdir "$work/server" "$work/client"
	on n1 bindfs -o attr_timeout=0 "$work/server" "$work/client" 7>&- 8>&- 9>&-
	with served 'job "echo one; until [ -e written ]; do :; done; [ -s ../client/log ] && echo more" "echo two" >>../client/log'
	wait_quietly 60 grep -q one "$work/server/log" && echo other >>"$work/server/log" && : >"$work/served/written"
fi
with changed 'job "read -r; echo 1 >in" cat <in >got'
with pipe 'cat in | job "read -r" cat >got'
with unread 'cat in | job : cat >got'
with socket "$python"' -c "import socket, subprocess, sys; a, b = socket.socketpair(); a.send(b\"1\n2\n\"); a.close()
sys.exit(subprocess.call([\"job\", \"read -r\", \"cat\"], stdin=b) % 256)" >got'
with piped 'job "echo one" "echo two" | cat >got'
with typed 'mkfifo keys; exec 3<>keys; echo 1 >&3; script -qefc "job \"read -r\" \"echo two\" 3<&-" /dev/null <&3 >got'
with untyped 'script -qefc "job : \": >again\"" /dev/null <>'"$work/never"' >got'
# The shell reads its commands from the job's terminal.
with background 'mkfifo keys; exec 3<>keys; echo "job : \": >again\" 3<&- &" >&3; script -qefc "bash --norc -i" /dev/null <&3 >got'
for name in "${names[@]}"; do
	if ! wait_quietly 60 test -s "$work/$name/own" ||
		! wait_quietly 60 on n1 godwit migrate "$(cat "$work/$name/own")" n2; then
		bad "$name does not get to n2"
	fi
done
echo other >>"$work/visitor/in"
wait_quietly 60 test -e "$work/sibling/written"
echo ': >read' >"$work/background/keys"
wait_quietly 60 test -e "$work/background/read"
godwit sandbox kill n2 all

left input 0 got "2 3 1 2 3"
left output 0 got "before out err after"
left append 0 in "1 2 3 new"
left both 0 got "1 2 3"
left visitor 0 in "1 2 3 one other two"
left sibling 0 got "one other two"
left hidden 0 in "1 2 3 one other more two"
left common 0 in "1 2 3 one other more two"
left alone 0 in "1 2 3 two"
[ ! -d "$work/served" ] || left served 0 ../server/log "one other more two"
for name in visitor sibling hidden common; do told $name "standard output (a file that others may have written to)"; done
left changed 137 got ""
told changed "does not begin again, as its standard input (a file) has been changed"
left pipe 137 got ""
told pipe "a second try would get only the rest"
wait_quietly 120 test -s "$work/unread/status"
grep -q "may have been read" "$work/unread/err" || left unread 0 got "1 2 3" # an older kernel does not tell
left socket 247 got ""
told socket "will not begin again if it is lost"
told socket "(a socket) may have been read from"
left piped 0 got "one two"
told piped "standard output (a pipe) stays there, so that output repeats"
wait_quietly 120 test -s "$work/typed/status"
told typed "(a terminal) has been read from" got
wait_for "a terminal that was not read is no obstacle" 120 test -e "$work/untyped/again"
wait_for "its output repeats" 60 grep -q "standard output (a terminal)" "$work/untyped/got"
wait_for "what the shell has read is no obstacle" 60 test -e "$work/background/again"
echo exit >"$work/background/keys"
expect "only the losses that were not made good are shown" n1 Cluster '{}' "len(r['lost']) == $(cat "$work"/*/{err,got} | grep -ac 'it does not begin again')"
result
