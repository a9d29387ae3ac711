#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# libFuzzer looks for inputs that the targets of tests/fuzz do not bear, a minute for each. What it finds is kept beside the
# build as failed-TARGET-...: mend it, and add it to tests/fuzz/seeds/TARGET.
# check: timeout 3600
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
failed=0
for source in "$top"/tests/fuzz/seeds/*; do
	target=$(basename "$source")
	ninja -C "$build" "tests/fuzz/fuzz-$target"
	mkdir "$TMPDIR/$target"
	"$build/tests/fuzz/fuzz-$target" -max_total_time=60 -max_len=4096 -timeout=10 -rss_limit_mb=2048 \
		-artifact_prefix="$build/failed-$target-" "$TMPDIR/$target" "$source" || failed=1
	rm -r "${TMPDIR:?}/$target"
done
exit $failed
