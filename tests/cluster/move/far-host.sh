#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# With a round trip of 5.5 ms, as by wifi: the balancer counts that for each call, reading ahead goes on, and faults bring more.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" far-host.sh
[ -e /dev/net/tun ] || { echo "far-host.sh: there is no /dev/net/tun; skipped"; exit 77; }

up 2 --cpus-per-node 1
# Only what n1 sends passes the cable, and takes half of its round trip.
on n1 "$bin/../bench/bench-cable" 0 11000 <"$work/never" >"$work/cable" 2>"$work/cable.err" 9>&- &
wait_for "the cable is there" 30 test -s "$work/cable"
on n1 sh -ec 'cd /proc/sys/net/ipv4
	echo 1 | tee conf/cable/forwarding conf/cable/accept_local
	echo 0 | tee conf/cable/rp_filter conf/all/rp_filter
	ip link set cable up txqueuelen 10000
	ip route add default dev cable table 1
	ip rule add preference 1 iif lo table 1' >/dev/null || bad "nothing leads through it"
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'

# At 100 us each, these calls would cost it 2 %. None of them is timed, as each may sleep.
talks='import os, socket, sys, time
def compute(steps):
    for _ in range(steps): pass
here, there = socket.socketpair()
before = time.process_time()
compute(1000000)
between_calls = int(float(sys.argv[1]) * 1000000 / (time.process_time() - before))
print("ready", flush=True)
while True:
    compute(between_calls)
    os.write(here.fileno(), b"x"), os.read(there.fileno(), 1)'
start talks n1 -u games godwit run --home "$python" -IS -c "$talks" 0.01
wait_for "it knows its speed" 60 grep -q ready "$work/talks/out"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
expect_soon "a guest that waits for such calls returns" n1 Where "{\"pid\":$pid}" 'r["node"] == "n1"'
on n1 kill "$pid"

start swamped n1 -u games godwit run --home "$python" -IS -c "$talks" 0.001
wait_for "and so does the next" 60 grep -q ready "$work/swamped/out"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
expect_soon "home learns what they cost" n1 Why "{\"pid\":$pid}" 'any("its place is at home" in x["sentence"] for x in r["reasons"])'
on n1 kill "$pid"

# Its first reads come too late for what was read ahead.
scans='import os, sys, time
def packets():
    with open("/proc/net/dev") as f: return next(int(line.split()[2]) for line in f if "cable:" in line)
with open(sys.argv[1] + "/f", "w+b") as f:
    f.truncate(2000 * 4096)
    while not os.path.exists(sys.argv[1] + "/go"): time.sleep(0.05)
    for page in range(30):
        os.pread(f.fileno(), 4096, page * 4096)
        until = time.monotonic() + 0.02
        while time.monotonic() < until: pass
    before = packets()
    for page in range(30, 2000): os.pread(f.fileno(), 4096, page * 4096)
    print(packets() - before)'
start scans n1 godwit run --home --pin "$python" -IS -c "$scans" "$work/scans"
wait_for "it has its file" 30 test -s "$work/scans/f"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
: >"$work/scans/go"
wait_for "it has read a file without a lease" 120 test -s "$work/scans/status"
packets=$(cat "$work/scans/out")
[ "${packets:-2000}" -lt 1500 ] || bad "$packets packets for 2000 pages"

# Backwards, so that no pages come ahead. On a near host it waits once for each 32 KiB, which is 2,048 times.
maps='import mmap, os, signal, sys, time
with open(sys.argv[1] + "/f", "wb") as f: f.writelines(bytes([i]) * (1 << 20) for i in range(64))
with open(f.name) as f: m = mmap.mmap(f.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)
print("ready", flush=True)
while not os.path.exists(sys.argv[1] + "/go"): time.sleep(0.05)
print(m[::-4096] == bytes(i // 256 for i in reversed(range(16384))), flush=True)
signal.pause()'
# shellcheck disable=SC2016 # expanded in the node
waits() { on n2 sh -c 'exec awk "/^voluntary/ { print \$2 }" "/proc/$(pgrep -x python3)/status"'; }
start maps n1 godwit run --home --pin "$python" -IS -c "$maps" "$work/maps"
wait_for "it has mapped a file" 60 grep -q ready "$work/maps/out"
on n1 godwit migrate "$pid" n2 || bad "it does not move"
: >"$work/maps/go"
wait_for "and read it" 120 grep -q True "$work/maps/out"
waits=$(waits)
[ "${waits:-2048}" -lt 1600 ] || bad "it has waited $waits times"
on n1 kill "$pid"
wait_quietly 30 test -s "$work/maps/status"
result
