#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# sandbox up --network: nothing between nodes is faster than was asked for, data arrives whole, and cables can be cut as ever.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" network.sh

serves='import hashlib, socket, socketserver
class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        digest = hashlib.sha256()
        self.request.sendall(self.request.recv(1))
        while data := self.request.recv(1 << 16):
            digest.update(data)
        self.request.sendall(digest.digest())
with socketserver.ThreadingTCPServer(("", 9000), Handler) as server:
    print("ready", flush=True)
    server.serve_forever()'
# Prints milliseconds for a round trip, and Mbit/s for 5 MB.
sends='import hashlib, os, socket, time
data = os.urandom(5000000)
with socket.create_connection(("10.77.0.2", 9000), 120) as s:
    begun = time.monotonic()
    s.sendall(b".")
    s.recv(1)
    asked = time.monotonic()
    s.sendall(data)
    s.shutdown(socket.SHUT_WR)
    assert s.recv(32, socket.MSG_WAITALL) == hashlib.sha256(data).digest()
print(int((asked - begun) * 1000), int(len(data) * 8 / (time.monotonic() - asked) / 1e6))'

for word in fast 1Gbit,0.3 0.3ms,1Gbit 1Gbit,-1ms nanGbit 1Gbit,1ms,1ms 1kbit; do
	says "$word is refused" 2 "as 1Gbit,0.3ms" godwit sandbox up 2 --network "$word"
done
up 3 --network 20Mbit,30ms
start server n2 "$python" -IS -c "$serves"
wait_for "a server listens" 60 test -s "$work/server/out"
read -r ms mbit < <(on n1 "$python" -IS -c "$sends")
is "a round trip takes its time" "" "$([ "${ms:-0}" -ge 30 ] || echo "$ms ms")"
is "and data, too" "" "$([ "${mbit:-99}" -lt 20 ] || echo "$mbit Mbit/s")"
begun=${EPOCHREALTIME/[.,]/}
on n3 "$python" -IS -c "$sends" >/dev/null &
on n1 "$python" -IS -c "$sends" >/dev/null || bad "n1 cannot send"
wait $! || bad "n3 cannot send"
ms=$(((${EPOCHREALTIME/[.,]/} - begun) / 1000))
is "two senders share the receiver's port" "" "$([ $ms -ge 4000 ] || echo "10 MB in $ms ms")"

start job n1 godwit run --home --pin perl -e '$| = 1; print "ready\n"; select undef, undef, undef, 0.1 until -e $ARGV[0]' "$work/stop"
echo ready >"$work/job.want"
wait_for "a job begins" 60 test -s "$work/job/out"
says "and moves" 0 n3 on n1 godwit migrate "$pid" n3
godwit sandbox net cut n3 >/dev/null
says "a cut cable carries nothing" 1 "" on n3 "$python" -IS -c 'import socket; socket.create_connection(("10.77.0.2", 9000), 2)'
godwit sandbox net heal n3 >/dev/null
: >"$work/stop"
ended job
result
