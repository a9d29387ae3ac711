#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""reset_input.py COMMAND...: runs it with a socket as input that gives four bytes, and then ECONNRESET."""
import os
import socket
import sys

ours, theirs = socket.socketpair()
ours.send(b'part')
theirs.send(b'never read')
ours.close()
os.dup2(theirs.fileno(), 0)
theirs.close()
os.execvp(sys.argv[1], sys.argv[1:])
