#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 700
#
# The memory of a host: a guest that outgrows it is sent home in time and computes on there; one that must leave because the
# owner of the host needs the memory too; those that are faster than anybody can look wait for memory until they are sent home. Only
# where nobody sends them do they end, alone. The host's own processes and its daemon notice nothing, and the control group of the
# guests is gone when they are.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" memory.sh

# Holds argv[2] MiB, then waits for the file "go", and then grows to argv[3] MiB, all the while computing and looking at what it has.
# Each of those further MiB takes at least argv[4] seconds.
grower='import hashlib, os, sys, time
chunks, beat = [], os.open(sys.argv[1] + "/beat", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
def grow(mib, seconds=0):
    while len(chunks) < mib:
        if seconds: time.sleep(seconds)
        chunks.append(bytes([len(chunks) % 251]) * (1 << 20))
        for i in range(8): hashlib.sha256(chunks[-1]).digest()
        os.write(beat, b".")
def wait(name):
    while not os.path.exists(sys.argv[1] + "/" + name):
        for i in range(20): hashlib.sha256(chunks[-1]).digest()
        os.write(beat, b".")
grow(int(sys.argv[2]))
print("begins", flush=True)
wait("go")
grow(int(sys.argv[3]), float(sys.argv[4]))
print("grown", flush=True)
wait("stop")
h = hashlib.sha256()
for c in chunks: h.update(c)
print(h.hexdigest())'
grow() { # NAME NODE FIRST LAST [SECONDS]: starts one
	python3 -c 'import hashlib, sys
print("begins\ngrown")
print(hashlib.sha256(b"".join(bytes([i % 251]) * (1 << 20) for i in range(int(sys.argv[1])))).hexdigest())' "$4" >"$work/$1.want"
	start "$1" "$2" "$python" -c "$grower" "$work/$1" "$3" "$4" "${5-0}"
	wait_quietly 60 grep -q begins "$work/$1/out" || { bad "$1 does not begin"; exit 1; }
}
groups() { find /sys/fs/cgroup -path "*/godwit-$GODWIT_SANDBOX-*/*" -name 'godwit-guests*' 2>/dev/null; }
no_groups() { [ -z "$(groups)" ]; }
migrate() { on n1 godwit migrate "$@"; }
goes() { wait_for "n2 has memory again, and the guest goes there" 30 migrate "$1" n2; } # offers go by the last sample

spare_memory
up 2
size=$(node_mib 256)
godwit sandbox memory n2 "${size}M" || { echo "memory.sh: no control group for memory here; skipped"; exit 77; }
# What is tested is the host's last resort; the policy would send growing guests away before (ushering.sh).
on n2 sh -c 'printf "\n[policy]\nusher-percent = 0\n" >>/run/godwit-state/godwit.conf'
call n2 NodeSet '{"action":"reload"}' || bad "the configuration of n2"
expect_soon "n2 is small" n1 Nodes '{}' 'len(r["nodes"]) == 2 and any(x["name"] == "n2" and x["state"] == "up" and x["memory"] == '"$size"' << 20 for x in r["nodes"])'
steady owner n2
daemon=$(call n2 Status '{}' --print pid)
has "doctor says what there is" "can hold guests to the memory that is free" "$(on n2 godwit doctor 2>&1)"

echo "# a guest that grows"
grow job n1 20 400
job=$pid
says "away" 0 "n1 -> n2" migrate "$job" n2
group=$(groups)
case $group in
*/godwit-guests*) ok "guests have a control group" ;;
*) bad "no control group: \"$group\"" ;;
esac
# shellcheck disable=SC2016 # expanded in the node
is "the kernel would take the guest first" 1000 "$(on n2 sh -c 'for p in $(cat "$1/cgroup.procs"); do cat /proc/$p/oom_score_adj; done | sort -n | tail -n 1' \
	sh "$group")"
limit=$group/memory.limit_in_bytes
[ -e "$limit" ] || limit=$group/memory.max
bounded() { [ "$(cat "$limit")" -lt $((size << 20)) ]; }
wait_for "it is bounded" 60 bounded
has "and doctor says so" "$group" "$(on n2 godwit doctor 2>&1)"
godwit sandbox kill n2 daemon
expect_soon "a new daemon finds the guest" n2 Processes '{}' "any(x['pid'] == $job and x['state'] == 'guest' for x in r['processes'])"
has "and its group" "$group" "$(on n2 godwit doctor 2>&1)"
daemon=$(call n2 Status '{}' --print pid)
: >"$work/job/go"
expect_soon "it goes home by itself" n1 Where "{\"pid\":$job}" 'r["state"] == "home"'
logs "n2 says why" n2 "guest $job (python3) of n1 is sent home"
has "and n1 too" "host-memory" "$(on n1 godwit why "$job")"
if wait_quietly 60 grep -q grown "$work/job/out"; then ok "there it grows on"; else bad "it does not grow on"; fi
says "n2 does not take it again" 3 "n2: the node has not enough free memory" migrate "$job" n2
let_end job
wait_for "the control group is gone" 60 no_groups

echo "# small programs of the owner, while more than half of the memory is in use"
# shellcheck disable=SC2016 # perl's own variables
start big n1 perl -e 'my $held = "x"; $held x= 130 << 20; open my $f, ">", "$ARGV[0]/full"; sleep 1000' "$work/big"
wait_for "a guest has its memory" 60 test -e "$work/big/full"
goes "$pid"
expect_soon "n2 is half full" n2 Status '{}' 'r["free"] < 128 << 20'
for _ in $(seq 10); do on n2 "$python" -c 'for i in range(2000000): pass'; done
is "the guest is not sent home for them" "n2 0" "$(place n1 "$pid") $(grep -c "guest $pid .* is sent home" "$dir/n2/log")"
on n1 kill "$pid"
wait_for "the control group is gone" 60 no_groups

echo "# a guest in the way of the owner"
grow second n1 60 60
second=$pid
goes "$second"
grow mine n2 10 180
: >"$work/mine/go"
expect_soon "it goes home" n1 Where "{\"pid\":$second}" 'r["state"] == "home"'
if wait_quietly 60 grep -q grown "$work/mine/out"; then ok "the owner has what he needs"; else bad "the owner's process does not grow"; fi
: >"$work/second/go"
let_end second
let_end mine

echo "# a guest whose files fill the host's memory"
truncate -s 400M "$work/large"
start reader n1 "$python" -c 'import os, sys
while not os.path.exists(sys.argv[1] + "/stop"):
    with open(sys.argv[2], "rb") as f:
        while part := f.read(1 << 16): assert not part.strip(b"\0")
    with open(sys.argv[1] + "/beat", "a") as f: f.write(".")' "$work/reader" "$work/large"
reader=$pid
: >"$work/reader.want"
goes "$reader"
# shellcheck disable=SC2016 # expanded in the node
cached() { on n2 sh -c 'for p in $(cat "$1/cgroup.procs"); do cat /proc/$p/smaps_rollup; done' sh "$(groups)" | awk '/^LazyFree/ { n += $2 } END { exit n < 130000 }'; }
wait_for "its agent caches them" 60 cached
grow owners n2 10 130 0.08 # for one that grew faster, the daemon would rightly make room ahead
: >"$work/owners/go"
wait_for "the owner gets that memory" 60 grep -q grown "$work/owners/out"
is "and the guest stays" "n2 0" "$(place n1 "$reader") $(grep -c "guest $reader .* is sent home" "$dir/n2/log")"
let_end reader
let_end owners

echo "# guests that grow faster than anybody looks"
# shellcheck disable=SC2016 # perl's own variables
bomb='my ($w, @x) = @ARGV; 1 until -e "$w/go"; push @x, chr(97 + $_ % 26) x 4e6 for 1 .. 70; open my $f, ">", "$w/full"; 1 until -e "$w/stop";
print length($x[$_]), substr($x[$_], 2e6, 1), "\n" for 0 .. $#x'
"$python" -c 'for i in range(1, 71): print("4000000" + chr(97 + i % 26))' >"$work/bomb.want"
if sanitized; then
	echo "not tried: an agent with sanitizers needs more memory than the host keeps for it"
	ROUNDS=0
fi
for round in $(seq "${ROUNDS:-3}"); do
	cp "$work/bomb.want" "$work/bomb$round.want"
	start "bomb$round" n1 perl -e "$bomb" "$work/bomb$round"
	goes "$pid"
	: >"$work/bomb$round/go"
	wait_for "it is sent home in time, and grows there" 60 test -e "$work/bomb$round/full"
	is "n2 has it no more" n1 "$(place n1 "$pid")"
	let_end "bomb$round"
	wait_for "the control group is gone" 60 no_groups
done

echo "# the control group is removed and made again between two samples"
# shellcheck disable=SC2016 # expanded in the node
reads_usage() { on n2 sh -c 'cat "$(find "/proc/$1/fd" -lname "*/godwit-guests*/memory.*" | head -n 1)"' sh "$daemon"; }
steady again n1
for round in 1 2 3 4; do
	goes "$pid"
	wait_for "the daemon reads the usage of the new one" 10 reads_usage
	says "the guest leaves" 0 "n2 -> n1" migrate "$pid" home
	wait_for "the control group is gone" 60 no_groups
done
let_end again

# Only in version 1 does a guest wait at the bound.
waits_at_bound() { [ "${ROUNDS:-3}" != 0 ] && [ "${limit##*/}" = memory.limit_in_bytes ]; }
is_stuck() { grep -q 'under_oom 1' "$(groups)/memory.oom_control"; }
stands() { on n2 pgrep -x --runstates t perl; }
if waits_at_bound; then
	echo "# a guest that grows while its home does not answer"
	cp "$work/bomb.want" "$work/unheard.want"
	start unheard n1 perl -e "$bomb" "$work/unheard"
	goes "$pid"
	shepherd=$(on n1 pgrep -nx godwit-shepherd)
	on n2 kill -STOP "$daemon"
	: >"$work/unheard/go"
	wait_for "it waits for memory" 60 is_stuck
	on n1 kill -STOP "$shepherd"
	on n2 kill -CONT "$daemon"
	wait_for "its host stops it" 20 stands
	on n1 kill -CONT "$shepherd"
	wait_for "it goes home, and grows there" 60 test -e "$work/unheard/full"
	let_end unheard
	wait_for "the control group is gone" 60 no_groups
fi

# Reads at scattered places are trips. So the agent is the first to touch each page, and the only one to lack memory.
filler='import mmap, os, sys
room, fd, piece = memoryview(mmap.mmap(-1, 280 << 20, mmap.MAP_PRIVATE)), os.open(sys.argv[2], os.O_RDWR), 1 << 18
open(sys.argv[1] + "/ready", "w").close()
while not os.path.exists(sys.argv[1] + "/go"): pass
for i, at in enumerate(range(0, len(room), piece)):
    assert os.preadv(fd, [room[at:at + piece]], i * 37 % 100 << 20) == piece'
was_refused() { [ "$(cat "$(groups)/memory.failcnt")" -gt 100 ] || is_stuck; }
if waits_at_bound; then
	echo "# a guest that reads into memory for which its host has no room"
	: >"$work/filler.want"
	start filler n1 "$python" -c "$filler" "$work/filler" "$work/large"
	wait_for "it is ready" 60 test -e "$work/filler/ready"
	goes "$pid"
	on n2 kill -STOP "$daemon"
	: >"$work/filler/go"
	wait_for "its agent gets no page" 60 was_refused
	on n2 kill -CONT "$daemon"
	ended filler
	wait_for "the control group is gone" 60 no_groups
fi

echo "# a guest that grows while the daemon is stopped: nobody waits for ever"
cp "$work/bomb.want" "$work/last.want"
start last n1 perl -e "$bomb" "$work/last"
goes "$pid"
on n2 pgrep -x perl >/dev/null || bad "n2 does not show its guest"
on n2 kill -STOP "$daemon"
: >"$work/last/go"
no_guest() { ! on n2 pgrep -x perl; }
wait_for "the kernel ends it" 60 no_guest
# The kernel may end its agent, too. Then only the daemon can tell home.
on n2 kill -CONT "$daemon"
wait_for "its home hears of it" 60 test -s "$work/last/status"
is "it ended as by SIGKILL" 137 "$(cat "$work/last/status")"
logs "the log says why" n1 "$pid.*killed on"
wait_for "and after how long" 20 grep -rq "has waited for memory" "$dir/n2"
wait_for "the control group is gone" 60 no_groups
if beats owner; then ok "the owner's process goes on"; else bad "the owner's process does not go on"; fi
is "and the daemon" "$daemon" "$(call n2 Status '{}' --print pid)"
let_end owner
result
