#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# No lie of a peer that has ever crashed a program does so again, nor do a few new ones: tests/fuzz/live.py.
for target in shepherd agent files joining; do
	"$(dirname "$0")/../../fuzz/live.py" $target 1 || exit
done
