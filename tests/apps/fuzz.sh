#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# libFuzzer looks for inputs that the targets of tests/fuzz do not bear, a minute for each and one on each processor.
# What it finds is kept beside the build as failed-TARGET-...: mend it, and add it to tests/fuzz/seeds/TARGET.
# check: timeout 3600
# check: alone
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
build=$GODWIT_BUILD-fuzz
trap 'rm -f "$TMPDIR/try" "$TMPDIR/why"' EXIT
if ! echo 'int LLVMFuzzerTestOneInput(void); int LLVMFuzzerTestOneInput(void) { return 0; }' |
	clang-14 -fsanitize=fuzzer -x c -o "$TMPDIR/try" - 2>"$TMPDIR/why"; then
	cat "$TMPDIR/why"
	echo "fuzz.sh: needs clang-14 with libFuzzer; skipped"
	exit 77
fi
[ -d "$build" ] || CC=clang-14 meson setup "$build" "$top" -Dfuzz=true -Db_sanitize=address,undefined -Db_lundef=false
export UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1
seeds=$top/tests/fuzz/seeds
(cd "$seeds" && printf 'tests/fuzz/fuzz-%s\n' *) | xargs ninja -C "$build"
(cd "$seeds" && printf '%s\n' *) | xargs -n 1 -P "$(nproc)" sh -c '
	mkdir "$TMPDIR/$3"
	"$1/tests/fuzz/fuzz-$3" -max_total_time=60 -max_len=4096 -timeout=10 -rss_limit_mb=2048 \
		-artifact_prefix="$1/failed-$3-" "$TMPDIR/$3" "$2/$3" >"$TMPDIR/$3.log" 2>&1
	status=$?
	cat "$TMPDIR/$3.log"
	rm -r "$TMPDIR/$3" "$TMPDIR/$3.log"
	[ $status = 0 ] || { echo "FAIL $3"; exit 1; }' sh "$build" "$seeds"
