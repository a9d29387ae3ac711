#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The configuration file of a node: mistakes are told and change nothing, each setting does what it says, and a reload is enough.
# usage: config.sh [DIRECTORY_OF_PROGRAMS]      default: $GODWIT_BUILD/src, else build/src of the source tree
# Promise: ends everything that it started, whatever happens. Must not: need root, or any address but 127.0.0.1.
set -eu
test_name=config
# shellcheck source=tests/lib/daemons.sh
. "$(dirname "$0")/../../lib/daemons.sh"

play_helpers
start()
{
	mkdir -p "$tmp/$1"
	: >"$tmp/$1/conf"
	GODWIT_CONFIG=$tmp/$1/conf start_playing "$1" "$2"
}
configure() { printf '%b' "$2" >"$tmp/$1/conf"; call "$1" NodeSet '{"action":"reload"}' ${3:+"$3"}; }

echo "1. godwitd looks at the file"
printf '[guests]\nmost = 3\n' >"$tmp/right"
printf '[guests]\ntake = x\nmost = y\n' >"$tmp/wrong"
"$bin/godwitd" --check-config --config "$tmp/right" --state "$tmp/none" | grep -qx "$tmp/right: right" || die "a right file"
! "$bin/godwitd" --check-config --config "$tmp/wrong" --state "$tmp/none" 2>"$tmp/said" || die "a wrong file is taken"
grep -q "$tmp/wrong:2: \"x\" is neither yes nor no" "$tmp/said" || die "line 2: $(cat "$tmp/said")"
grep -q "$tmp/wrong:3: \"y\" is no whole number" "$tmp/said" || die "line 3: $(cat "$tmp/said")"
code=0
timeout 10 "$bin/godwitd" --config "$tmp/wrong" --state "$tmp/none" --run "$tmp/none" 2>"$tmp/said" || code=$?
[ $code != 0 ] && [ $code != 124 ] && grep -q "$tmp/wrong:2:" "$tmp/said" || die "it starts with a wrong file: $code"
! "$bin/godwitd" --check-config --config "$tmp/nowhere" --state "$tmp/none" 2>"$tmp/said" || die "a file that is not there"
grep -q "$tmp/nowhere: it cannot be read: No such file" "$tmp/said" || die "not there: $(cat "$tmp/said")"
mkdir "$tmp/right.d"
printf '[guests]\nmost = 4\n' >"$tmp/right.d/x.conf"
"$bin/godwitd" --show-config --config "$tmp/right" --state "$tmp/none" | grep -qx "most = 4" || die "a drop-in counts more"

start a 1
start b 2
call a Init
call b Join "{\"token\":\"$(call a Token '{}' --print token)\"}"
for n in a b; do call $n Nodes '{}' --until 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'; done
sleep 1000 &
pid=$!
pids="$pids $pid"
migrate() { call a Migrate "{\"pid\":$pid,\"to\":\"$1\"}" "$2"; }
# Comes home when it was there.
taken() { migrate b 'r["where"] == "b"' && migrate home 'r["where"] == "a"'; }

echo "2. a mistake changes nothing"
configure b '[guests]\nmost = 1\n'
configure b '[guests]\nmost = 2\ntake = maybe\n' 'p["reason"] == "config" and ":3: " in p["sentence"]'
sleep 1000 &
other=$!
pids="$pids $other"
call a Migrate "{\"pid\":$other,\"to\":\"b\"}" 'r["where"] == "b"'
migrate b '"as many guests as it takes" in p["sentence"]'
call a Migrate "{\"pid\":$other,\"to\":\"home\"}" 'r["where"] == "a"'

echo "3. whose processes are taken"
configure b '[guests]\nnodes = * !a\n'
migrate b 'p["reason"] == "blocked" and p["sentence"] == "b takes no guests from a"'
configure b '[guests]\nnodes = a\n'
taken
configure b "[guests]\nusers = !$(id -un)\n"
migrate b "p['reason'] == 'blocked' and p['sentence'] == 'b takes no guests of user $(id -un)'"
configure b "[guests]\nusers = $(id -un)\n"
taken
configure b '[guests]\ntake = no\n'
migrate b 'p["reason"] == "blocked"'
call a Nodes '{}' --until 'any(x["name"] == "b" and x["blocked"] for x in r["nodes"])'
call b NodeSet '{"action":"unblock"}' 'r["blocked"]' # the file says otherwise
configure b ''
call a Nodes '{}' --until 'any(x["name"] == "b" and not x["blocked"] for x in r["nodes"])'
taken

echo "4. how many, and what is kept"
call b Status '{}' --until 'r["guests"] == 0'
configure b '[guests]\nmost = 1\n'
call a Migrate "{\"pid\":$other,\"to\":\"b\"}" 'r["where"] == "b"'
migrate b 'p["reason"] == "blocked" and "as many guests as it takes" in p["sentence"]'
call a Nodes '{}' --until 'any(x["name"] == "b" and x["blocked"] for x in r["nodes"])'
call a Migrate "{\"pid\":$other,\"to\":\"home\"}" 'r["where"] == "a"'
call a Nodes '{}' --until 'any(x["name"] == "b" and not x["blocked"] for x in r["nodes"])'
taken
cpus=$(call b Status '{}' --print cpus)
free=$(call b Status '{}' --print free)
configure b '[guests]\nkeep-cpus = 0.25\nkeep-memory = 128M\n'
call b Status '{}' --until "abs(r['cpus'] - ($cpus - 0.25)) < 0.01"
configure b '[node]\ncpus = 0.5\nmemory = 64M\n'
call b Status '{}' --until "r['cpus'] == 0.5 and r['memory'] == 64 << 20 and r['free'] < $free"
configure b "[guests]\nkeep-memory = 100T\n"
call b Status '{}' --until 'r["free"] == 0'
migrate b 'p["reason"] == "full"'
configure b ''
call b Status '{}' --until "r['cpus'] == $cpus and r['free'] > 0"

configure b '[node]\nspeed = 300\n'
call a Nodes '{}' --until 'any(x["name"] == "b" and x["speed"] == 300 for x in r["nodes"])'
configure b ''
call a Nodes '{}' --until 'any(x["name"] == "b" and x["speed"] != 300 for x in r["nodes"])'

echo "5. the owner comes back"
: >"$tmp/tty1"
touch -a -d '1 hour ago' "$tmp/tty1"
touch -d '2 hours' "$tmp/tty2" # the clock has been set back
configure b "[owner]\nterminals = $tmp/nothing* $tmp/tty*\nidle = 600\nthen = expel\n"
migrate b 'r["where"] == "b"'
touch -a "$tmp/tty1"
call a Where "{\"pid\":$pid}" --until 'r["node"] == "a" and r["state"] == "home"'
migrate b 'p["reason"] == "blocked" and "while its owner is there" in p["sentence"]'
touch -a -d '1 hour ago' "$tmp/tty1"
call a Nodes '{}' --until 'any(x["name"] == "b" and not x["blocked"] for x in r["nodes"])'
migrate b 'r["where"] == "b"'
configure b "[owner]\nterminals = $tmp/tty*\nidle = 600\nthen = block\n"
touch -a "$tmp/tty1"
call a Nodes '{}' --until 'any(x["name"] == "b" and x["blocked"] for x in r["nodes"])'
call a Where "{\"pid\":$pid}" 'r["node"] == "b"' # it may stay
configure b ''
migrate home 'r["where"] == "a"'

echo "6. programs that stay, and parameters"
sh -c 'while :; do :; done' &
busy=$!
pids="$pids $busy"
configure a '[programs]\nstay = nothing\n  s[gh]\n'
call a Register "{\"pid\":$busy}"
call a Processes '{}' --until "any(x['pid'] == $busy and x['reason'] == 'program' for x in r['processes'])"
call a Why "{\"pid\":$busy}" --until "any(x['reason'] == 'program' for x in r['reasons'])"
call a Migrate "{\"pid\":$busy,\"to\":\"b\"}" 'r["where"] == "b"' # by hand it goes
call a Migrate "{\"pid\":$busy,\"to\":\"home\"}" 'r["where"] == "a"'
printf '[policy]\nact-percent = 100\n[node]\nname = z\n' >"$tmp/a/conf"
kill -HUP "$(cat "$tmp/a/pid")"
call a Processes '{}' --until "any(x['pid'] == $busy and x['reason'] != 'program' for x in r['processes'])"
grep -q '\[node\] name counts when godwitd starts next' "$tmp/a/log" || die "a setting that needs a start"

echo "7. a command waits for its turn before it begins"
configure a '[policy]\nmax-moves = 1\n'
echo shepherd-holds >"$tmp/bin/faults"
migrate b 'p["reason"] == "threads"' &
slow=$!
call a Where "{\"pid\":$pid}" --until 'r["state"] == "moving"'
GODWIT_RUN=$tmp/a/run "$bin/godwit" run --node b sleep 1000 &
turn=$!
pids="$pids $turn"
call a Register "{\"pid\":$busy,\"home\":true}" 'not r["again"]' # who stays is in nobody's way
call a Register "{\"pid\":$busy,\"node\":\"b\"}" 'r["again"]'
call a Where "{\"pid\":$pid}" 'r["state"] == "moving"'
is_waiting() { [ "$(cat /proc/$turn/comm)" = godwit ]; }
is_waiting || die "it has begun before its turn: $(cat /proc/$turn/comm)"
timeout 0.5 python3 "$lib/control.py" "$tmp/a/run/control.sock" Register "{\"pid\":$other,\"node\":\"b\"}" && die "it had its turn"
: >"$tmp/bin/faults"
wait $slow || die "the move that was in the way"
call a Where "{\"pid\":$turn}" --until 'r["node"] == "b"'
call a Where "{\"pid\":$other}" 'r["node"] == "a"' # its client did not wait

# Those that have ended before they could go are in nobody's way, where each would cost a quarter of a second.
# One that stays at home never waits, and tells how fast this machine is.
ms_of()
{
	began=$(date +%s%3N)
	GODWIT_RUN=$tmp/a/run timeout 60 "$bin/godwit" run "$@" true || die "a short command fails"
	echo $(($(date +%s%3N) - began))
}
staying=0 leaving=0
for _ in $(seq 20); do
	ms=$(ms_of --home)
	staying=$((staying + ms))
	ms=$(ms_of --node b)
	leaving=$((leaving + ms))
done
[ $leaving -lt $((2 * staying + 2500)) ] || die "short commands wait for others that have ended: $leaving ms against $staying"

echo "8. a speed that was measured too low is raised, and a higher one stays"
start_with_speed()
{
	mkdir -p "$tmp/$1/state"
	python3 -c 'import json, sys; print(json.dumps({"speed": int(sys.argv[1]), "cpu_model": json.load(sys.stdin)["cpu_model"]}))' \
		"$3" <"$tmp/a/state/node.json" >"$tmp/$1/state/node.json"
	start "$1" "$2"
	call "$1" Init
}
start_with_speed c 3 900000
start_with_speed d 4 1
call d Nodes '{}' --until 'r["nodes"][0]["speed"] >= 250'
! grep -q '"speed": *1\b' "$tmp/d/state/node.json" || die "the higher speed is not stored"
call c Nodes '{}' 'r["nodes"][0]["speed"] == 900000'

echo "9. a policy of OpenSSL that forbids links is not taken for bad keys"
forbid() { printf 'openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\n%s\n' "$1" >"$tmp/openssl.cnf"; }
forbid SignatureAlgorithms=ECDSA+SHA256
OPENSSL_CONF=$tmp/openssl.cnf start_daemon "$tmp/bin" e 5 e
call e Init '{}' '"TLS 1.3 with Ed25519" in p["sentence"]'
call e Join '{"token":"gw1.x"}' '"TLS 1.3 with Ed25519" in p["sentence"]'
forbid CipherString=DEFAULT:@SECLEVEL=4
cp -r "$tmp/c/state" "$tmp/e/member"
out=$(OPENSSL_CONF=$tmp/openssl.cnf timeout 30 "$bin/godwitd" --state "$tmp/e/member" --run "$tmp/e/other" --listen "127.0.0.1:$((base + 6))" --user "$(id -un)" 2>&1) || :
case $out in *"TLS 1.3 with Ed25519"*) ;; *) die "a member that cannot use its keys says: $out" ;; esac

echo "10. a value that misleads does not keep an upgraded daemon from starting, but fails the doctor"
mkdir "$tmp/f"
printf '[node]\nmemory = 800\n' >"$tmp/f/conf"
! "$bin/godwitd" --check-config --config "$tmp/f/conf" --state "$tmp/none" 2>"$tmp/said" || die "800 bytes pass the check"
GODWIT_CONFIG=$tmp/f/conf start_playing f 7
finding='[x for x in r["checks"] if x["name"] == "configuration"][0]'
call f Doctor '{}' "$finding"'["state"] == "fail" and "conf:2" in '"$finding"'["text"]'
configure f '[node]\nmemory = 800M\n'
call f Doctor '{}' "$finding"'["state"] == "ok"'

# The helpers that only play end with a daemon whose process is no more.
kill "$pid" "$other" "$busy" "$turn"
wait "$pid" "$other" "$busy" "$turn" || :
! grep -E "Sanitizer|runtime error" "$tmp"/?/log || die "a sanitizer has something to say"
echo ok
