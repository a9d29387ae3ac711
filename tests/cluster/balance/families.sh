#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A family never loses a member, and `godwit adopt` makes one of what runs already. No member changes its control group.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" families.sh

mkdir -m 777 "$work/pids"
mkfifo -m 666 "$work/end"
# member NAME: notes its pid, and waits
printf '#!/bin/sh\necho $$ >%s/pids/$1.new && mv %s/pids/$1.new %s/pids/$1 && exec cat %s/end\n' "$work" "$work" "$work" "$work" >"$work/member"
chmod 755 "$work/member"

g() { on -u games n1 env -C "$work" TMUX_TMPDIR="$work/pids" "$@" </dev/null 9>&-; }
pid_of() { wait_quietly 60 test -s "$work/pids/$1" && cat "$work/pids/$1"; }
# belongs NAME ROOT [CONDITION]
belongs() { expect_soon "$1 is of the family" n1 Processes '{}' "any(p['pid'] == $(pid_of "$1") and p['family'] == $2 and ${3-True} for p in r['processes'])"; }
# leaves NAME SCRIPT [OPTION]: the root ends at once, and so does each process between it and the member
leaves() { g godwit run --home "${@:3}" sh -c 'echo $$ >pids/$0.root; eval "$1"' "$1" "$2" >/dev/null 2>&1; }

up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'

echo "# whatever lies between the root and a member"
leaves orphan '(nohup ./member orphan &)'
leaves session 'setsid -f ./member session'
leaves timeout '(timeout 600 ./member timeout &)'
leaves bare 'env -i setsid -f sh -c "(./member bare &)"'
names=(orphan session timeout bare)
if command -v tmux >/dev/null; then
	leaves tmux 'SHELL=/bin/sh tmux new-session -d ./member tmux'
	g tmux new-window ./member window
	belongs window "$(pid_of tmux.root)"
	names+=(tmux)
fi
for name in "${names[@]}"; do belongs "$name" "$(pid_of "$name.root")"; done
is "a member keeps its control groups" "$(g cat /proc/self/cgroup)" "$(g cat "/proc/$(pid_of session)/cgroup")"
leaves pinned 'setsid -f ./member pinned' --pin
belongs pinned "$(pid_of pinned.root)" 'p["pinned"]'

echo "# the daemon has not seen it"
mkfifo -m 666 "$work/go"
leaves late '(read -r _ <go; setsid -f ./member late) &'
godwit sandbox kill n1 daemon
echo >"$work/go"
belongs late "$(pid_of late.root)"

echo "# adopt"
g setsid -f sh -c 'echo $$ >pids/old; ./member child & read -r _ <go; setsid -f ./member later; wait' >/dev/null 2>&1
old=$(pid_of old)
says "it is no member" 0 "not started under godwit" g godwit why "$(pid_of child)"
says "it is not another user's to adopt" 3 "belongs to another user" on -u nobody n1 godwit adopt "$old"
says "nor is init" 3 "init cannot be adopted" on n1 godwit adopt 1
says "it is adopted" 0 "process $old and its 1 descendant may move" g godwit adopt "$old"
says "but only once" 0 "in the family of $old already" g godwit adopt "$(pid_of child)"
echo >"$work/go"
for name in old child later; do belongs $name "$old"; done

echo "# the mark stays on its node"
is "a command on another node has none" unlimited "$(g godwit run --home godwit exec --node n2 --dir / bash -c 'ulimit -x')"
says "a hard limit is told" 0 "file locks have a hard limit" g bash -c 'ulimit -x 100; exec godwit run true'
result
