#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A cluster in the middle of an upgrade: n1 and n2 run this version, n3 and n4 the released one, which is built from git.
# They know each other, each godwit command works with the other version's daemon, and the released test programs say the
# same when they move among all four, from a home of either version.
#
#   released.sh [DIRECTORY-OF-PROGRAMS [--seed N] [NAME...]]
# check: timeout 3600
set -u
arguments=("${@:2}")
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh" released.sh "${1-}"

release=054a9ba
tree=$bin/../tests/released-$release # kept for the next run
old=$tree/build/src

build_release() {
	rm -rf "$tree" && mkdir -p "$tree" && git -C "$here/../.." archive $release | tar -x -C "$tree" &&
		meson setup "$tree/build" "$tree" && ninja -C "$tree/build" && : >"$tree/built"
}
if [ ! -e "$tree/built" ]; then
	git -C "$here" cat-file -e "$release^{commit}" 2>/dev/null || { echo "released.sh: git does not have commit $release; skipped"; exit 77; }
	build_release >"$work/build.log" 2>&1 || { bad "the released version cannot be built: $(tail "$work/build.log")"; exit 1; }
fi

# The released version has neither a tree of files nor the sandbox's settings.
mkdir "$work/mixed"
cat >"$work/mixed/godwitd" <<EOF
#!/bin/bash
case \$HOSTNAME in n1 | n2) exec ${bin@Q}/godwitd "\$@" ;; esac
exec ${old@Q}/godwitd "\$@" --config /dev/null
EOF
cat >"$work/mixed/godwit-launcher" <<EOF
#!/bin/bash
case \$HOSTNAME in n1 | n2) exec ${bin@Q}/godwit-launcher "\$@" ;; esac
exec ${old@Q}/godwit-launcher --exec all
EOF
chmod 755 "$work/mixed/"*
GODWIT_LIBEXEC=$work/mixed up 4 --cpus-per-node 2
for node in n1 n3; do
	expect_soon "$node sees all" $node Nodes '{}' 'len(r["nodes"]) == 4 and all(x["state"] == "up" for x in r["nodes"])'
done
expect "the versions differ" n1 Nodes '{}' 'len({x["version"] for x in r["nodes"]}) == 2'

for commands in "$bin" "$old"; do
	for pair in 'n1 n3' 'n3 n1'; do
		read -r from to <<<"$pair"
		what="$("$commands/godwit" --version | head -n 1) on $from"
		says "$what: nodes" 0 "$to" on "$from" "$commands/godwit" nodes
		says "$what: ps" 0 '' on "$from" "$commands/godwit" ps
		says "$what: run" 7 said on "$from" "$commands/godwit" run --node "$to" sh -c 'echo said; exit 7'
		says "$what: exec" 7 "$to" on "$from" "$commands/godwit" exec --node "$to" sh -c 'hostname; exit 7'
	done
done

for node in n1 n3; do
	if on $node env GODWIT_BUILD="$tree/build" "$python" "$here/../lib/moved_by_daemon.py" "${arguments[@]}"; then
		ok "programs whose home is $node"
	else
		bad "programs whose home is $node"
	fi
done
result
