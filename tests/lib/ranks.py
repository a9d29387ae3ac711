# SPDX-License-Identifier: GPL-2.0-or-later
"""Two processes that compute, exchange the number of their step, and spin until they have the other's, as ranks of MPI do.

  ranks.py DIRECTORY LOOPS

The second writes its pid to DIRECTORY/second. They end once DIRECTORY/stop exists.
"""
import os
import select
import socket
import sys

directory, loops = sys.argv[1], int(sys.argv[2])
with socket.create_server(('127.0.0.1', 0)) as listener:
    first = os.fork()
    sock = listener.accept()[0] if first else socket.create_connection(listener.getsockname())
sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
if not first:
    with open(f'{directory}/second', 'w') as f:
        print(os.getpid(), file=f)
poller, step, last = select.poll(), 0, False
poller.register(sock, select.POLLIN)
while not last:
    step += 1
    for _ in range(loops):
        pass
    last = step * (loops + 1000) % 3000000 < loops + 1000 and os.path.exists(f'{directory}/stop')
    sock.sendall(b'%011d%d' % (step, last))
    while not poller.poll(0):
        os.sched_yield()
    theirs = sock.recv(12, socket.MSG_WAITALL)
    assert int(theirs[:11]) == step
    last |= theirs.endswith(b'1')
sys.exit(os.waitstatus_to_exitcode(os.wait()[1]) if first else 0)
