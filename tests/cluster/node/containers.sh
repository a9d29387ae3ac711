#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Nodes in containers: each does what its rights allow, and says what it lacks for the rest.
# check: timeout 450
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" containers.sh

# Among others, Docker refuses these to a container that has CAP_SYS_PTRACE as its only further capability.
docker=(--without 'lease,sys_admin,sys_nice,sys_resource,sys_time,checkpoint_restore'
	--refuse 'clone3,userfaultfd,pivot_root,mount,unshare,setns,keyctl,fanotify_init,quotactl_fd,get_mempolicy,mbind,io_uring_setup')
confine=("$python" -IS "$lib/container.py")
port=7117

inside() { on n1 nsenter -t "$init" -m -p -u "${users[@]}" "${confine[@]}" "${rules[@]}" "$@"; }
# container NAME [--ids COUNT] [--setup COMMAND] [RULE...]: the present one from now on, and a member. godwitd is its first process.
container() {
	local outer=() setup=:
	name=$1 users=()
	shift
	[ "${1-}" = --ids ] && { outer=("${confine[@]}" "$1" "$2") users=(-U); shift 2; }
	[ "${1-}" = --setup ] && { setup=$2; shift 2; }
	rules=("$@")
	echo "# $name"
	# shellcheck disable=SC2016 # expanded in the container
	start "$name" n1 "${outer[@]}" unshare -pfmu --mount-proc sh -c "hostname $name && mount -t tmpfs -o mode=755 none /run &&
		mount -t tmpfs -o ro none /sys/fs/cgroup && $setup && : >/run/godwit.conf && umask 077 &&"' exec "$@"' sh "${confine[@]}" "${rules[@]}" \
		sh -c "godwit-launcher & exec godwitd --config /run/godwit.conf --state /run/state --listen 10.77.0.1:$((++port))"
	wait_for "its daemons are ready" 30 grep -q 'the launcher is there' "$work/$name/err" || { cat "$work/$name/err"; exit 1; }
	init=$(on n1 pgrep -P "$pid")
	inside godwit join "$(call n1 Token '{}' --print token)" >"$work/said" 2>&1 || bad "it does not join: $(cat "$work/said")"
	expect_soon "it is a member" n1 Nodes '{}' "any(x['name'] == '$name' and x['state'] == 'up' for x in r['nodes'])"
}
remove() {
	inside godwit leave >"$work/said" 2>&1 || bad "it does not leave: $(cat "$work/said")"
	on n1 kill "$init"
}
# keeps_promises PROGRAMS RUNNER...: the daemon there moves them to and fro
keeps_promises() {
	local programs
	read -ra programs <<<"$1"
	shift
	if "$@" env GODWIT_BUILD="$bin/.." "$python" "$lib/moved_by_daemon.py" "${programs[@]}" >"$work/said" 2>&1; then
		ok "moved programs keep their promises"
	else
		bad "moved programs: $(grep -v ': ok' "$work/said")"
	fi
}
refuses_guests() { # SENTENCE
	says "a move there is refused with its cause" 3 "$1" on n1 godwit migrate "$sleeper" "$name"
	says "and doctor has it, too" 1 "$1" inside godwit doctor
}
has_no_orphans() { ! inside pgrep -x godwit-init && ! inside pgrep -r Z .; }
# shellcheck disable=SC2016 # expanded in the container
moves_sleeper='LC_ALL=C.UTF-8 sleep 60 & until grep -q "(sleep) S" /proc/$!/stat; do :; done; godwit migrate $! n1; s=$?; kill $!; exit $s'
some=${GODWIT_PROGRAMS-thread-timeouts process-fork process-spawn}

up 1
start sleeper n1 sleep 600
sleeper=$pid
says "an ordinary node passes the trial" 0 "an agent has got ready for a guest" on n1 godwit doctor

container docker "${docker[@]}"
refuses_guests "lacks CAP_SYS_ADMIN"
keeps_promises "$some" inside
says "users reach a daemon that was started with umask 077" 0 "docker -> n1" \
	inside setpriv --reuid games --regid games --clear-groups sh -c "$moves_sleeper"
inside install -m 644 /etc/passwd /run/journal
says "without a lease, a shared mapping of a file that root may write keeps a process at home" 3 /run/journal \
	inside setpriv --reuid games --regid games --clear-groups "$python" -IS -c 'import mmap, os, sys
with open("/run/journal", "rb") as f: m = mmap.mmap(f.fileno(), 0, mmap.MAP_SHARED, mmap.PROT_READ)
sys.exit(os.system(f"godwit migrate {os.getpid()} n1") >> 8)'
says "the container's filter holds for a process that is away" 0 "n1 1" inside "$python" -IS -c 'import ctypes, os
os.system(f"godwit migrate {os.getpid()} n1 >/dev/null")
where = os.popen(f"godwit where {os.getpid()}").read().strip()
ctypes.CDLL(None, use_errno=True).unshare(0)
print(where, ctypes.get_errno())'
says "a filter of its own keeps a process at home" 3 "filter of its own" \
	inside setpriv --no-new-privs "${confine[@]}" --refuse acct sh -c "$moves_sleeper"
says "also if it has entered without the container's" 3 "filter of its own" \
	on n1 nsenter -t "$init" -m -p -u setpriv --no-new-privs "${confine[@]}" --refuse acct sh -c "$moves_sleeper"
says "a mapped file is not taken for one that covers it" 3 "cannot be known" on n1 nsenter -t "$init" -m -p -u "$python" -IS -c 'import mmap, os, sys
os.system("mount -t tmpfs none /mnt && echo old >/mnt/f")
m = mmap.mmap(os.open("/mnt/f", os.O_RDONLY), 0, mmap.MAP_SHARED, mmap.PROT_READ)
os.system("mount -t tmpfs none /mnt && echo new >/mnt/f")
sys.exit(os.system(f"godwit migrate {os.getpid()} n1") >> 8)'
inside sh -c 'printf "[guests]\ntake = no\n" >/run/godwit.conf; godwit node reload' >/dev/null
says "doctor is content with a node that only sends" 0 "takes no guests" inside godwit doctor
remove

container no-tracing --without sys_ptrace
says "a move from there is refused with its cause" 3 "lacks CAP_SYS_PTRACE" inside sh -c "$moves_sleeper"
says "and doctor has it, too" 1 "lacks CAP_SYS_PTRACE: no process can move" inside godwit doctor
remove

container no-device --setup '{ [ ! -e /dev/userfaultfd ] || mount --bind -o nodev /dev/null /dev/userfaultfd; }' --refuse userfaultfd
refuses_guests "needs the device /dev/userfaultfd"
remove

container no-pivot --refuse pivot_root
refuses_guests "have to allow mount and pivot_root"
remove

container watched --listener
refuses_guests "a seccomp listener watches all processes"
remove

container few-rights --without sys_nice,checkpoint_restore
says "doctor says what guests lack" 0 "cannot have threads here" inside godwit doctor
says "and that nothing holds their memory" 0 "warn  guests.memory" inside godwit doctor
keeps_promises process-fork on n1
wait_for "guests leave no process behind" 30 has_no_orphans
remove

if [ -c /dev/userfaultfd ] && unshare -U true; then
	container few-ids --ids 65536
	refuses_guests "has to map the user and group ids"
	remove

	container unprivileged --ids 2415919104
	says "doctor says what guests lack" 0 "goes home for each new child" inside godwit doctor
	keeps_promises "$some" on n1
	keeps_promises "$some" inside
	remove
else
	echo "there is no /dev/userfaultfd or no user namespace: unprivileged containers are skipped"
fi
result
