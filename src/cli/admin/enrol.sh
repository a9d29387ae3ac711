#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit enrol: installs Godwit on other machines by ssh and sudo, joins them to this node's cluster, and runs doctor there.
#
#   godwit-enrol GODWIT PACKAGE MACHINE...     PACKAGE: a file, or empty for the deb that is installed here
#   godwit-enrol --there                       on such a machine, beside the files that were sent to it
#
# Promise: every machine is tried, and each failure is named; a second run changes only what is missing or older.
# Must not: put a token on a command line, leave one valid, or change or copy a machine's configuration.
set -u
PATH=$PATH:/usr/sbin:/sbin
COPY_SECONDS=600
INSTALL_SECONDS=1200
DAEMON_SECONDS=30
DEFAULTS=/usr/share/godwit/defaults

fail() {
	printf 'godwit enrol: %s\n' "$1" >&2
	exit "${2:-1}"
}

as_root() {
	if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

# The fingerprint of the node's cluster, or nothing. Fails without a daemon.
cluster_of() {
	nodes=$("$1" nodes --json 2> /dev/null) && printf '%s\n' "$nodes" | sed -n 's/.*"cluster": *"\([0-9a-f]*\)".*/\1/p'
}

# ---- on the other machine; its exit codes are the rows of `meaning` ----------------------------------------------------

# DEBIAN_FRONTEND does not answer dpkg's question about an edited configuration file. The options keep the file.
install_deb() {
	DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=120 -o APT::Sandbox::User=root -o Dpkg::Use-Pty=0 \
		-o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold --no-remove "$@" install ./godwit.deb < /dev/null
}

install_package() {
	if [ -e godwit.deb ]; then
		install_deb --download-only 2> /dev/null || apt-get -qq update < /dev/null
		install_deb
	else
		dnf -q -y install ./godwit.rpm < /dev/null && systemctl enable --now godwitd
	fi
}

there_as_root() {
	install_package || exit 11
	end=$(($(date +%s) + DAEMON_SECONDS))
	until its=$(cluster_of godwit); do
		[ "$(date +%s)" -lt $end ] || exit 12
		sleep 1
	done
	[ -z "$its" ] || [ "$its" = "$(cat cluster)" ] || exit 13
	[ -n "$its" ] || godwit join - < token || exit 14
	godwit doctor > findings
	status=$?
	grep -v '^ok' findings
	[ $status = 0 ] || exit 15
}

there() {
	cd "$(dirname "$0")" || exit 1
	trap 'rm -rf "$PWD"' EXIT
	trap 'exit 1' HUP INT TERM
	[ "$(id -u)" = 0 ] || sudo true || exit 10
	as_root sh ./enrol --as-root
}

meaning() {
	case $1 in
	10) echo 'sudo does not let this user become root there' ;;
	11) echo 'the package cannot be installed there; the reason is printed above' ;;
	12) echo 'godwitd does not start there; see journalctl -u godwitd' ;;
	13) echo 'it belongs to another cluster; run "sudo godwit leave" there first' ;;
	14) echo 'it has the package, but cannot join' ;;
	15) echo 'it has joined, but "godwit doctor" finds a fault there' ;;
	124) echo 'it has not finished in time' ;;
	255) echo 'ssh cannot log in there' ;;
	*) echo "a command has failed there, with exit status $1" ;;
	esac
}

# ---- on this machine ---------------------------------------------------------------------------------------------------

# Puts the installed deb together again, from dpkg's own records. A file that was found somewhere might be anybody's.
repack() {
	tree=$work/tree
	dpkg-query --listfiles godwit 2> /dev/null | grep -qx "$godwit" ||
		fail 'this Godwit was not installed from a deb; name the package for the others by --package FILE' 2
	mkdir -p "$tree/DEBIAN" || return
	dpkg-query --listfiles godwit | while IFS= read -r file; do
		case $file in /*) ;; *) continue ;; esac
		if [ -d "$file" ]; then
			mkdir -p "$tree$file"
		elif [ -e "$file" ] || [ -L "$file" ]; then # a system may leave out manuals
			cp -P --preserve=mode,timestamps "$file" "$tree$file"
		fi || exit
	done || return
	for name in $(dpkg-query --control-list godwit); do
		dpkg-query --control-show godwit "$name" > "$tree/DEBIAN/$name" || return
		case $name in p*inst | p*rm) chmod 755 "$tree/DEBIAN/$name" ;; esac
	done
	# The configuration files go as they were packed, never as they were edited here.
	dpkg-query --show --showformat '${Conffiles}\n' godwit | while read -r file sum obsolete; do
		[ -n "$file" ] && rm -f "$tree$file" && [ -z "$obsolete" ] || continue
		mkdir -p "$tree${file%/*}" && cp "$DEFAULTS/${file##*/}" "$tree$file" && echo "$sum  $tree$file" | md5sum --check --quiet >&2 || exit
		echo "$file"
	done > "$tree/DEBIAN/conffiles" || return
	(cd "$tree" && md5sum --check --quiet --ignore-missing DEBIAN/md5sums) || return # nor does any other edited file go
	dpkg-query --status godwit | awk '/^[^ ]/ { local = /^(Status|Config-Version|Conffiles):/ } !local' > "$tree/DEBIAN/control"
	dpkg-deb --root-owner-group -Zgzip -z1 --build "$tree" "$work/send/godwit.deb" > /dev/null
}

prepare_package() {
	case $1 in
	'') repack || fail 'the installed package cannot be put together again; name its file by --package FILE' ;;
	*.deb | *.rpm) cp -- "$1" "$work/send/godwit.${1##*.}" || exit 1 ;;
	*) fail '--package takes a .deb or an .rpm' 2 ;;
	esac
}

# remote SECONDS OPTION MACHINE COMMAND. Both commands for a machine share one login.
remote() {
	timeout --foreground "$1" ssh -o ConnectTimeout=15 -o ServerAliveInterval=15 -o ControlMaster=auto -o ControlPersist=20 \
		-o "ControlPath=$work/ssh" -o LogLevel=ERROR "$2" -- "$3" "$4"
}

withdraw_token() {
	[ ! -s "$work/send/token" ] || as_root "$godwit" token --withdraw - < "$work/send/token" > /dev/null 2>&1
	rm -f "$work/send/token"
}

enrol() {
	printf '== %s\n' "$1"
	folder=/tmp/godwit-enrol.$(od -An -N8 -tx1 /dev/urandom | tr -d ' ')
	terminal=-n
	[ ! -t 0 ] || terminal=-t # for sudo's password
	as_root "$godwit" token --for 30m > "$work/send/token" 2> "$work/said" || fail "no token can be made here: $(cat "$work/said")"
	tar -c -C "$work/send" . | remote $COPY_SECONDS -T "$1" "mkdir -m 700 $folder && tar -x -m --no-same-owner -C $folder" &&
		remote $INSTALL_SECONDS $terminal "$1" "sh $folder/enrol --there"
	status=$?
	ssh -o "ControlPath=$work/ssh" -O exit -- "$1" 2> /dev/null
	withdraw_token
	return $status
}

here() {
	godwit=$1 package=$2
	shift 2
	umask 022
	work=$(mktemp -d) && mkdir -m 700 "$work/send" || exit 1
	trap 'withdraw_token; rm -rf "$work"' EXIT
	trap 'exit 130' HUP INT TERM
	prepare_package "$package"
	cluster=$(cluster_of "$godwit") || fail 'no godwitd answers on this machine; install the package here first' 4
	[ "$(id -u)" = 0 ] || sudo true || fail 'it takes root, or sudo, on this machine' 3
	[ -n "$cluster" ] || as_root "$godwit" init 2> "$work/said" || fail "$(cat "$work/said")"
	cluster_of "$godwit" > "$work/send/cluster" && cp "$0" "$work/send/enrol" || exit 1
	failed=0
	statuses=''
	for machine; do
		enrol "$machine"
		statuses="$statuses$? "
	done
	for machine; do
		status=${statuses%% *} statuses=${statuses#* } result=enrolled
		# Its doctor may only have minded later machines, which still had the old protocol.
		[ "$status" != 15 ] || [ -z "$statuses" ] || enrol "$machine"
		[ "$status" = 0 ] || result="FAILED: $(meaning "$status")" failed=1
		printf '%s: %s\n' "$machine" "$result" >> "$work/summary"
	done
	printf '\n'
	cat "$work/summary"
	exit $failed
}

case ${1-} in
--there) there ;;
--as-root) there_as_root ;;
*) here "$@" ;;
esac
