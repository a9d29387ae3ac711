#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# No user shuts another out: of godwit web or the metrics by silent connections, nor of the hook by slow calls.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" fair-turns.sh

up 1
mkdir -m 1777 "$work/called"
# shellcheck disable=SC2016 # expanded by the hook
printf '#!/bin/sh\ntouch %s/called/$GODWIT_USER.$$\n[ "$GODWIT_USER" != games ] || exec sleep 1000\n' "$work" >"$work/hook"
chmod 755 "$work/hook"
on n1 sh -c 'printf "[node]\nmetrics = :9117\n[history]\nrun = %s\n" "$0" >/run/godwit-state/godwit.conf' "$work/hook"
old=$(call n1 Status '{}' --print pid)
godwit sandbox kill n1 daemon >/dev/null
expect_soon "the daemon has its settings" n1 Status '{}' "r['pid'] != $old and r['launcher']"

start web n1 godwit web --port 7118
wait_for "the page is served" 60 test -s "$work/web/out"
ask() { # PORT PATH
	on n1 "$python" -c 'import http.client, socket, sys
held = [socket.create_connection(("127.0.0.1", int(sys.argv[1]))) for _ in range(40)]
c = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=60)
c.request("GET", sys.argv[2])
print(c.getresponse().status)' "$@"
}
says "beside silent connections, the page answers" 0 200 ask 7118 "/$(cut -d/ -f4 "$work/web/out")"
says "and so do the metrics" 0 200 ask 9117 /metrics

called() { [ "$(find "$work/called" -name "$1.*" | wc -l)" = "$2" ]; }
for _ in {1..12}; do on -u games n1 godwit run --home true; done
wait_for "one user gets four calls at a time" 40 called games 4
on n1 godwit run --home true
wait_for "and another does not wait for them" 40 called root 1
result
