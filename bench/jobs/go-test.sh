# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# go test -p 2 runs tests of the standard library, which are compiled already. SCALE has no effect.
# Needs: golang-go
# Kind: spreads
# Model: tasks=2 memory=9M

packages=(sort strconv math/big compress/flate index/suffixarray encoding/json)
prepare() { go test -vet=off -run NONE "${packages[@]}"; }
job=(go test -vet=off -p 2 -count 6 -short "${packages[@]}")
result() { cut -f1,2 stdout; }
