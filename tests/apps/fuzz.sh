#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# All fuzz targets, for ten minutes.
# check: timeout 3600
# check: alone
if ! echo 'int LLVMFuzzerTestOneInput(void); int LLVMFuzzerTestOneInput(void) { return 0; }' | clang-22 -fsanitize=fuzzer -x c -o /dev/null -; then
	echo "fuzz.sh: needs clang-22 with libFuzzer; skipped"
	exit 77
fi
exec "$(dirname "$0")/../fuzz/run" 10
