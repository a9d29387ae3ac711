#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Whom a node serves: no closed account, system accounts and confined services only if its administrator names them, and the
# members of groups as [guests] users says.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" who-may.sh

# The launcher as the package starts it: that of a sandbox allows every user.
mkdir "$work/programs"
ln -s "$bin/godwitd" "$work/programs/"
printf '#!/bin/sh\nexec %s --tree /run/mfs\n' "$bin/godwit-launcher" >"$work/programs/godwit-launcher"
chmod 755 "$work/programs/godwit-launcher"
GODWIT_LIBEXEC=$work/programs up 2
for n in n1 n2; do # each gets accounts of its own
	on $n sh -ec 'mkdir -p /run/etc/upper/godwit /run/etc/work
		mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work overlay /etc
		echo UID_MIN 41000 >/etc/login.defs
		: >/etc/godwit/exec.allow
		printf "%s:x:%s:%s::/:/bin/sh\n" service 40999 40999 dynamic 61200 61200 anna 41001 41001 bob 41002 41100 eve 41003 41003 >>/etc/passwd
		printf "students:x:41100:anna\n" >>/etc/group' || { echo "who-may.sh: needs overlayfs; skipped"; exit 77; }
done
as() { # USER COMMAND...: on n1
	local who=$1
	shift
	on n1 setpriv --reuid "$who" --regid 41000 --clear-groups env -C / "$@"
}
there() { as "$1" godwit exec --node n2 id -un; }

echo "# system accounts"
wait_for "a person runs commands there" 60 there eve
for user in service dynamic root; do
	says "$user does not, and is told what would allow it" 125 "/etc/godwit/exec.allow" there $user
done
if on n1 mountpoint -q /run/mfs; then
	wait_for "a person reads files there" 60 as eve cat /run/mfs/n2/etc/login.defs
	says "a service does not" 1 "Permission denied" as service cat /run/mfs/n2/etc/login.defs
fi
on n2 sh -c 'printf "# dynamic\nservice # makes the backups\n" >/etc/godwit/exec.allow; chmod 666 /etc/godwit/exec.allow'
says "a list that others may change allows nobody" 125 "others may write to it" there service
on n2 chmod 644 /etc/godwit/exec.allow
wait_for "root's list does" 60 there service
says "but only those on it" 125 "system account dynamic" there dynamic

echo "# closed accounts"
reads() { as "$@" cat /run/mfs/n2/etc/login.defs; }
shadow() { on n2 sh -c "sed -i /^eve:/d /etc/shadow; echo 'eve:$1' >>/etc/shadow"; }
on n1 mountpoint -q /run/mfs && files=yes || files=
shadow '!:19000:0:99999:7:::'
says "a disabled password is no obstacle" 0 eve there eve
[ -z "$files" ] || says "nor to files" 0 UID_MIN reads eve
shadow '!:19000:0:99999:7::1:'
says "an expired account gets no more commands" 125 "locked or has expired" there eve
[ -z "$files" ] || says "and no files" 1 "" reads eve
shadow '*:19000:0:99999:7:::'
on n2 sed -i '/^eve:/s,/bin/sh,/usr/sbin/nologin,' /etc/passwd
says "nor does one without a shell" 125 "no login shell" there eve
on n2 sed -i '/^eve:/s,/usr/sbin/nologin,/bin/sh,' /etc/passwd
on n2 sh -c 'echo "account required pam_deny.so" >/etc/pam.d/godwit'
says "nor one that PAM refuses" 125 "locked or has expired" there eve
on n2 sh -c 'printf "account required pam_permit.so\nsession required pam_exec.so log=/run/sessions /usr/bin/printenv PAM_TYPE PAM_USER\n" >/etc/pam.d/godwit'
says "a command" 0 eve there eve
wait_for "has a session" 30 on n2 grep -aq open_session /run/sessions
on n1 pkill -u eve godwit-execd
wait_for "which ends with its executor" 30 on n2 grep -aq close_session /run/sessions

echo "# confined services"
wait_for "the user has a link" 60 there eve
[ -z "$files" ] || wait_for "and one for files" 60 reads eve
eve=(setpriv --reuid eve --regid 41000 --clear-groups env -C /)
confined() { # WHAT COMMAND...: which ends by becoming eve
	local what=$1
	shift
	says "$what: no command" 125 "confined by $what" on n1 "$@" godwit exec --node n2 true
	says "$what: nor with a broker of its own" 125 "confined by $what" on n1 "$@" godwit exec --at /run/godwit//control.sock --node n2 true
	[ -z "$files" ] || says "$what: no files" 1 "Permission denied" on n1 "$@" cat /run/mfs/n2/etc/login.defs
}
confined no_new_privs setpriv --no-new-privs "${eve[@]}"
confined "a mount namespace" unshare --mount "${eve[@]}"
confined "a capability bounding set" setpriv --bounding-set -net_raw "${eve[@]}"
confined "a user namespace" "${eve[@]}" unshare --user --map-current-user
says "a network namespace" 125 "confined by a network namespace" on n1 unshare --net "${eve[@]}" godwit exec --node n2 true
says "the user's other processes are served" 0 eve as eve godwit exec --at /run/godwit//control.sock --node n2 id -un
on n1 sh -c 'echo eve >/etc/godwit/exec.allow'
says "root may allow the service" 0 eve on n1 setpriv --no-new-privs "${eve[@]}" godwit exec --node n2 id -un
on n1 sh -c ': >/etc/godwit/exec.allow'

echo "# groups"
# shellcheck disable=SC2016 # expanded in the node
users() { on n2 sh -c 'printf "[guests]\nusers = %s\n" "$0" >/run/godwit-state/godwit.conf && godwit node reload' "$1" >/dev/null; }
declare -A pids
for user in anna bob eve; do
	start $user n1 setpriv --reuid $user --regid 41000 --clear-groups sleep 1000
	pids[$user]=$pid
	wait_for "$user's process runs" 60 on n1 grep -qx sleep "/proc/$pid/comm"
done
offer() { on n1 godwit migrate --dry-run "${pids[$1]}" n2; }
for list in '* !@students' '* !%students'; do
	users "$list"
	says "$list refuses a member" 3 "takes no guests of user anna" offer anna
	says "and one whose primary group it is" 3 "takes no guests of user bob" offer bob
	says "but no other" 0 "" offer eve
done
users @students
says "a group is admitted" 0 "" offer anna
says "and nobody else" 3 "takes no guests of user eve" offer eve
users '* !@studnets'
says "a group that is not known lets nobody slip in" 3 "there is no group studnets" offer anna
says "and the check says so" 0 "knows no group studnets" on n2 godwitd --config /run/godwit-state/godwit.conf --check-config
result
