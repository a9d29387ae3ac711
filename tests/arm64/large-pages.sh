#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# On a kernel with pages of 16 KiB, doctor and a move say why nothing moves, and commands still run.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" large-pages.sh "${1-}"

is "the pages are large" 16384 "$(getconf PAGESIZE)"
up 2
expect_soon "all see each other" n1 Nodes '{}' '[x["state"] for x in r["nodes"]] == ["up"] * 2'
says "doctor refuses them" 1 "boot a kernel with pages of 4 KiB" on n1 godwit doctor
steady python n1
has "so does a move" "pages of more than 4 KiB" "$(on n1 godwit migrate "$pid" n2 2>&1)"
let_end python
is "a command runs on another node" n2 "$(cd / && on -u games n1 godwit exec --node n2 uname -n 2>&1)"
result
