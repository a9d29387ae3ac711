#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Thousands of sleeping processes hold up nobody, and doctor tells of a full disk.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" crowd.sh

up 1
start crowd n1 perl -e 'for (1 .. 3000) { fork // die or exec "sleep", 600 } $| = 1; print "ready\n"; sleep 600'
wait_for "3,000 processes sleep" 120 test -s "$work/crowd/out"
expect_soon "each is listed once" n1 Processes '{"all":true}' \
	"sorted(p['pid'] for p in r['processes']) == sorted({p['pid'] for p in r['processes']}) and sum(p['comm'] == 'sleep' for p in r['processes']) >= 3000"
# By the daemon's CPU time, the short answer comes in the first half of the long one.
says "another client is served meanwhile" 0 "True" on n1 "$python" -ISc 'import json, socket, struct
lister, other = (socket.socket(socket.AF_UNIX) for _ in range(2))
for s in lister, other:
    s.connect("/run/godwit/control.sock"); s.sendall(b"{\"method\":\"org.godwit.Status\"}\0"); s.recv(1 << 20)
lister.sendall(b"{\"method\":\"org.godwit.Processes\",\"parameters\":{\"all\":true}}\0")
def spent(pid=struct.unpack("3i", other.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]):
    return int(open(f"/proc/{pid}/schedstat").read().split()[0])
begun = spent()
other.sendall(b"{\"method\":\"org.godwit.Status\"}\0"); other.recv(1 << 20)
served, text = spent(), b""
while not text.endswith(b"\0"): text += lister.recv(1 << 20)
print(len(json.loads(text[:-1])["parameters"]["processes"]) > 3000 and served - begun < (spent() - begun) / 2)'
on n1 "$python" -ISc 'import socket
s = socket.socket(socket.AF_UNIX); s.connect("/run/godwit/control.sock")
s.sendall(b"{\"method\":\"org.godwit.Processes\",\"parameters\":{\"all\":true}}\0"); s.recv(1)'
expect "a client that leaves in the midst of the list does no harm" n1 Status '{}' 'r["name"] == "n1"'
on n1 pkill -x 'sleep|perl'

finding() { expect "$1" n1 Doctor '{}' "any(f['name'] == '$2' and f['state'] == '$3' and '$4' in f['text'] for f in r['checks'])"; }
finding "doctor finds room" disk.state ok "has room"
on n1 sh -c 'mount -o remount,size=$(($(df -k --output=used /run | tail -n 1) + 256))k /run && cat /dev/zero >/run/filler' 2>/dev/null
finding "and tells of a full /run" disk.run fail "is full"
on n1 sh -c 'mount -t tmpfs -o size=256k none $0 && cat /dev/zero >$0/filler' /run/godwit-state 2>/dev/null
finding "and of a full state directory" disk.state fail "is full"
result
