#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Makes this machine a node, with a /run of its own.
#
#   node.sh ADDRESS [serve]     serve: on the emulated machine; it joins with the token that comes to port 7000, and ends with that connection
set -eu
if [ "${2-}" = serve ]; then
	ip address add "$1/24" dev eth0
	ip link set eth0 up
fi
mkdir /run/mfs
godwit-launcher --exec all --tree /run/mfs &
godwitd --state /run/state --listen "$1" --cpus 1 --ready-fd 3 3> >(head -c 1 >/run/ready) &
timeout 120 sh -c 'until test -s /run/ready; do read -r _ </proc/uptime; done'
[ "${2-}" = serve ] || exit 0
python3 -c 'import socket, subprocess
lines = socket.create_server(("", 7000)).accept()[0].makefile("rb")
subprocess.run(["godwit", "join", "-"], input=lines.readline(), check=True)
lines.read()'
