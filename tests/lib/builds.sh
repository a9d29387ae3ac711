# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# What the tests of godwit make share; sourced instead of lib.sh, with the test's name as argument.

# shellcheck source=tests/lib/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh" "$1"

# A wrapper script in the place of gcc would keep every recipe local, so the distribution's compiler comes first.
[ "$(head -c 2 "$(command -v gcc)" 2>/dev/null)" != '#!' ] || PATH=$bin:/usr/bin:$PATH
for program in make gcc ninja; do
	command -v $program >/dev/null || { echo "$test_name: needs $program; skipped"; exit 77; }
done
# g COMMAND...: as an ordinary user on n1
g() { timeout 120 godwit sandbox on -u games n1 "$@" 9>&-; }
# what is tested is most often that a recipe is the same elsewhere, so it goes there whatever it does
gm() { g godwit make --quiet --remote '*' "$@" </dev/null; }
pm() { g make "$@" </dev/null; }
# project NAME: a directory for a case, its makefile from standard input
project() {
	cd "$work/shared" && mkdir "$1" && cd "$1" || exit 1
	cat >Makefile
	chmod -R 777 .
}
# equal NAME FILTER: $work/plain and $work/spread, which are filtered
equal() {
	if cmp -s <(sh -c "$2" <"$work/plain") <(sh -c "$2" <"$work/spread"); then ok "$1"; else bad "$1: $(diff "$work/plain" "$work/spread" | head -n 8)"; fi
}

# elsewhere NAME FILE...: do the files name another node?
elsewhere() {
	local what=$1
	shift
	if grep -q '^n[23]$' "$@"; then ok "$what"; else bad "$what: all on $(sort -u "$@" | tr '\n' ' ')"; fi
}

cluster() {
	mkdir -m 777 "$work/shared" && cd "$work/shared" || exit 1
	up 3
	expect_soon "all see each other" n1 Nodes '{}' 'len(r["nodes"]) == 3 and all(x["state"] == "up" for x in r["nodes"])'
}
