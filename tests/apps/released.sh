#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A cluster of each earlier release, which is built from git, is upgraded to this version node by node, as packaging/upgrade does it.
# Promise: no running or waiting job is lost, or the upgrade is refused and the node stays in service. Nodes of different protocols
# exchange nothing, and say what to do. Everything that the release has stored still opens.
#
#   released.sh [DIRECTORY-OF-PROGRAMS]      GODWIT_RELEASE=COMMIT: only that release, instead of all at once
# check: timeout 3600
set -u
first=054a9ba # It has no drain, so only its stored files are tested.
with_queue=7e6659c3
if [ -z "${GODWIT_RELEASE-}" ]; then
	set -o pipefail
	runs=() status=0
	for release in $first 009cd901 $with_queue; do
		(GODWIT_RELEASE=$release "$0" "$@" 2>&1 | sed -u "s/\$/ [$release]/") &
		runs+=($!)
	done
	for run in "${runs[@]}"; do
		wait "$run"
		case $? in 0) ;; 77) [ $status = 1 ] || status=77 ;; *) status=1 ;; esac
	done
	[ $status != 77 ] || echo "released.sh: not every release can be tried here; skipped"
	exit $status
fi
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" released.sh "${1-}"

release=$GODWIT_RELEASE
tree=$bin/../tests/released-$release # kept for the next run
old=$tree/build/src
upgrade=$lib/../../packaging/upgrade

build_release() {
	rm -rf "$tree" && mkdir -p "$tree" && git -C "$lib/../.." archive "$release" | tar -x -C "$tree" &&
		meson setup -Doptimization=0 -Ddebug=false "$tree/build" "$tree" && ninja -C "$tree/build" -t targets all >"$tree/targets" &&
		sed -En 's,^(src/[^/]*): c_LINKER$,\1,p' "$tree/targets" | xargs ninja -C "$tree/build" && : >"$tree/built"
}
if [ ! -e "$tree/built" ]; then
	git -C "$lib" cat-file -e "$release^{commit}" 2>/dev/null || { echo "released.sh: git does not have commit $release; skipped"; exit 77; }
	build_release >"$work/build.log" 2>&1 || { bad "the released version cannot be built: $(tail "$work/build.log")"; exit 1; }
fi

# Each node has its own installation in $work/NODE. Like a package manager, this makes new files.
install_on() { # NODE DIRECTORY-OF-PROGRAMS
	mkdir -p "$work/$1"
	find "$2/" -maxdepth 1 -type f -name '*godwit*' -perm -100 -exec cp --remove-destination -t "$work/$1" {} +
}
at() { on "$1" env PATH="$work/$1:$PATH" "${@:2}"; }

# The daemon waits while NODE.gate exists. The first release has no tree of files.
mkdir "$work/wrappers"
cat >"$work/wrappers/godwitd" <<EOF
#!/bin/bash
installed=${work@Q}/\$HOSTNAME
[ ! -p "\$installed.gate" ] || read -r <"\$installed.gate"
[ -e "\$installed.new" ] || set -- "\$@" --record "\$installed.rec"
exec "\$installed/godwitd" "\$@" --config ${work@Q}/godwit.conf
EOF
cat >"$work/wrappers/godwit-launcher" <<EOF
#!/bin/bash
installed=${work@Q}/\$HOSTNAME
[ -e "\$installed/godwit-files" ] || set -- --exec all
exec "\$installed/godwit-launcher" "\$@"
EOF
chmod 755 "$work/wrappers/"*
git -C "$lib" show "$release:docs/godwit.conf" >"$work/godwit.conf" 2>/dev/null
printf '[guests]\nusers = * !news\n' >>"$work/godwit.conf"
for node in n1 n2 n3; do
	install_on $node "$old"
	install -m 666 /dev/null "$work/$node.rec"
done
GODWIT_LIBEXEC=$work/wrappers up 3 --memory "$(node_mib 512)M"

all_up='[x["state"] for x in r["nodes"]] == ["up"] * 3'
blocked() { echo "[x['blocked'] for x in r['nodes'] if x['self']] == [$1]"; }
replaced_programs() { on "$1" sh -c 'find /proc/[0-9]*/exe -lname "*/godwit?* (deleted)" -printf "%l\n" 2>/dev/null'; }
none_replaced() { [ -z "$(replaced_programs "$1")" ]; }
has_no() { ! on "$1" pgrep -x "$2"; }

# The sandbox has no systemd, so the script asks for the restart.
replace_and_restart() { # NODE
	install_on "$1" "$bin"
	touch "$work/$1.new"
	says "$1: the old daemons are noticed" 1 'restart godwit-launcher and godwitd' at "$1" "$upgrade" finish
	local daemon
	daemon=$(call "$1" Status '{}' --print pid)
	godwit sandbox kill "$1" launcher && on "$1" kill "$daemon" || bad "$1 cannot be restarted"
	expect_soon "$1 has new daemons" "$1" Status '{}' "r['launcher'] and r['pid'] != $daemon"
	says "$1: the upgrade is finished" 0 '' at "$1" "$upgrade" finish
	wait_for "$1: no daemon or helper of the release is left" 60 none_replaced "$1" || replaced_programs "$1"
}
upgrade_node() {
	says "$1 is prepared" 0 '' at "$1" "$upgrade" prepare
	replace_and_restart "$1"
}

# ---- what the release stores --------------------------------------------------------------------------------------

expect_soon "the release's nodes see each other" n1 Nodes '{}' "$all_up"
cluster=$(call n1 Nodes '{}' --print cluster)
says "a client gets a key" 0 '' at n1 sh -c 'umask 077; godwit client add --user games --name laptop >"$1"' sh "$work/client.key"
says "n3 keeps its processes" 0 keeps at n3 godwit node stay
token=$(at n1 godwit token 2>/dev/null)
[ "$release" = $first ] || says "a job ends" 7 '' at n1 godwit run sh -c 'exit 7' remembered
[ "$release" != $with_queue ] || says "a user lets all programs move" 0 '' on -u games n1 "$work/n1/godwit" auto on

# ---- upgrades that are refused ------------------------------------------------------------------------------------

refused() { # WHAT ADVICE
	says "refused: $1" 1 "$2" at n1 env GODWIT_UPGRADE_SECONDS=2 "$upgrade" prepare
	[ -p "$work/n1.gate" ] || expect_soon "and n1 stays in service" n1 Nodes '{}' "$(blocked False)"
}
is_moved() { at "$1" godwit migrate "$2" "$3" || [ "$(place "$1" "$2")" = "$3" ]; }
move() { wait_for "process $2 of $1 goes to $3" 60 is_moved "$@"; }

# Starts a command that says "ready" and then waits for the end of $work/NAME.go.
hold() { # NAME NODE COMMAND...
	mkfifo "$work/$1.go"
	echo ready >"$work/$1.want"
	start "$1" "$2" "${@:3}"
	wait_for "$1 is ready" 60 grep -q ready "$work/$1/out"
}
release_held() {
	timeout 60 sh -c ': >"$1"' sh "$work/$1.go"
	ended "$1"
}

refusals() {
	# It polls, because a deputy keeps its memory for as long as it waits in a call.
	local large='$| = 1; $x = "x"; $x x= 260 << 20; print "ready\n"; select undef, undef, undef, 0.1 while -e $ARGV[0]'

	hold large n1 "$work/n1/godwit" run --pin perl -e "$large" "$work/large.go"
	expect_soon "n1 has noticed it" n1 Nodes '{}' '[x["free"] < 250 << 20 for x in r["nodes"] if x["self"]] == [True]'
	move n1 "$pid" n2
	expect_soon "its pages have left" n1 Nodes '{}' '[x["free"] > 400 << 20 for x in r["nodes"] if x["self"]] == [True]'
	hold other n1 perl -e "$large" "$work/other.go"
	expect_soon "n1 has little memory" n1 Nodes '{}' '[x["free"] < 250 << 20 for x in r["nodes"] if x["self"]] == [True]'
	expect_soon "and knows its process's size" n1 Processes '{}' 'any(p["node"] == "n2" and p["memory"] > 250 << 20 for p in r["processes"])'
	refused "a process does not fit at home" 'would return to n1'
	rm "$work/other.go" && ended other

	mkfifo "$work/n1.gate"
	on n1 kill "$(call n1 Status '{}' --print pid)"
	wait_for "the daemon has stopped" 60 has_no n1 godwit-keys
	refused "the daemon is stopped" 'Start godwitd'
	timeout 60 sh -c 'exec 3>"$1"; rm "$1"' sh "$work/n1.gate"
	expect_soon "the daemon is back" n1 Nodes '{}' "$all_up"
	rm "$work/large.go" && ended large

	if [ "$release" = $with_queue ]; then
		steady frozen n1
		move n1 "$pid" disk
		refused "a process is frozen" "godwit migrate $pid home"
		move n1 "$pid" home
		let_end frozen
	fi

	hold incoming n2 "$work/n2/godwit" exec --node n1 sh -c 'echo ready; cat "$0"' "$work/incoming.go"
	hold outgoing n1 "$work/n1/godwit" exec --node n2 sh -c 'echo ready; cat "$0"' "$work/outgoing.go"
	printf 'all:\n\t@echo ready; cat %s\n' "$work/build.go" >"$work/Makefile"
	hold build n1 sh -c 'cd "$1" && exec n1/godwit make -s' sh "$work"
	hold reader n1 sh -c 'exec 3<"$1"; echo ready; cat "$0"' "$work/reader.go" "/run/mfs/n2$work/Makefile"
	refused "a file of /mfs is open" "process $pid uses /run/mfs"
	says "another node's command is named" 1 'serves a command' at n1 env GODWIT_UPGRADE_SECONDS=2 "$upgrade" prepare
	has "and so is this node's" 'serves "godwit exec"' "$(cat "$work/said")"
	has "and the build" 'is a "godwit make"' "$(cat "$work/said")"
	for name in incoming outgoing build reader; do release_held $name; done
}

# ---- jobs that run and wait ---------------------------------------------------------------------------------------

# n1 is the home of one job and the host of another. Only n3, which its administrator has drained, is large enough for the third.
start_jobs() {
	says "n3 is drained" 0 '' at n3 godwit node drain --wait
	steady away n1
	away=$pid
	at n1 godwit pin "$pid" >/dev/null
	move n1 "$pid" n2
	steady guest n2
	guest=$pid
	at n2 godwit pin "$pid" >/dev/null
	move n2 "$pid" n1
	hold retried n1 "$work/n1/godwit" run --retry 2 --node n2 perl -e '$| = 1; print "ready\n"; open F, $ARGV[0]' "$work/retried.go"
	[ "$release" = $with_queue ] || return 0
	godwit sandbox memory n3 2G >/dev/null
	expect_soon "n1 knows of the large node" n1 Nodes '{}' 'any(x["memory"] > 1500 << 20 and x["blocked"] for x in r["nodes"])'
	start waiting n1 "$work/n1/godwit" run --memory 1G echo begun
	expect_soon "a job waits" n1 Processes '{}' 'any(p.get("queued") for p in r["processes"])'
}

exchange_nothing() {
	expect_soon "n1 names the others' protocol" n1 Nodes '{}' 'sorted(x["state"] for x in r["nodes"] if not x["self"]) == ["version"] * 2'
	has "nodes says what to do" upgrade "$(at n1 godwit nodes 2>&1 | tr '[:upper:]' '[:lower:]')"
	has "and so does doctor" upgrade "$(at n1 godwit doctor 2>&1 | tr '[:upper:]' '[:lower:]')"
	at n1 godwit migrate "$away" n2 >/dev/null 2>&1 && bad "a process goes to the release"
	at n2 godwit migrate "$guest" n1 >/dev/null 2>&1 && bad "a process comes from the release"
	is "no process moves either way" "n1 n2" "$(place n1 "$away") $(place n2 "$guest")"
	is "no command runs there" '' "$(at n1 godwit exec --node n2 echo ran 2>/dev/null)"
	is "nor here" '' "$(at n2 godwit exec --node n1 echo ran 2>/dev/null)"
}

finish_jobs() {
	expect "n3 is still drained" n3 Nodes '{}' "$(blocked True)"
	move n1 "$away" n2
	move n2 "$guest" n1
	let_end away
	let_end guest
	release_held retried
	says "n3 returns to service" 0 '' at n3 godwit node undrain
	[ "$release" = $with_queue ] || return 0
	echo begun >"$work/waiting.want"
	ended waiting
}

if [ "$release" != $first ]; then
	refusals
	start_jobs
fi
upgrade_node n1
expect_soon "n1 takes guests again" n1 Nodes '{}' "$(blocked False)"
if [ "$release" != $first ]; then
	exchange_nothing
	expect "the last day opens, with nodes that this daemon has never heard" n1 Day '{}' 'len(r["nodes"]) == 3'
	# So long a new daemon waits for gossip before it refuses a job that fits on no node.
	expect_soon "n1 has run alone for a while" n1 Status '{}' 'r["uptime_s"] > 12'
fi
replace_and_restart n2 # as after "ninja install" alone
upgrade_node n3
for node in n1 n2 n3; do
	expect_soon "after the upgrade, $node sees all" $node Nodes '{}' "$all_up and r['cluster'] == '$cluster'"
done
[ "$release" = $first ] || finish_jobs

# ---- all of it still opens ----------------------------------------------------------------------------------------

wait_for "the new server of /mfs reads another node's file" 60 on n1 cmp "/run/mfs/n2$work/godwit.conf" "$work/godwit.conf"
says "the client's key opens" 0 games on n1 sh -c 'cd / && godwit-client --config "$1" id -un' sh "$work/client.key"
expect "a node's own settings hold" n3 Nodes '{}' '[x["stay"] for x in r["nodes"] if x["self"]] == [True]'
says "the configuration holds" 125 news on -u news n1 sh -c 'cd / && godwit exec --node n2 true'
says "the token is read, though no daemon keeps one through a restart" 3 'does not know the token' at n1 godwit token --withdraw "$token"
[ "$release" = $first ] || says "the history opens" 0 remembered at n1 godwit ps --ended
[ "$release" != $with_queue ] || says "the user's choice holds" 0 '"on": true' on -u games n1 godwit auto --json
godwit sim --replay "$work/n2.rec" >"$work/said" 2>&1
[ $? -le 1 ] && ok "the recording opens" || bad "the recording does not open: $(cat "$work/said")"
is "no daemon complains of a stored file" '' "$(grep -hiE '(warning|error):.*(\.json|history|\.crt|\.key|\.conf)' "$dir"/n?/log)"
result
