# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# xargs -P2 starts bzip2 for each of many small files. Each takes about 40 ms.
# Needs: bzip2 gawk
# Kind: spreads
# Model: tasks=220 memory=6M
n=$(((220 * SCALE + 99) / 100))

prepare() {
	gawk -v n=10000 'BEGIN { srand(1); for (i = 0; i < n; i++) printf "{\"id\":%d,\"user\":\"u%d\",\"ms\":%.3f,\"path\":\"/item/%d/part/%d\"}\n", i, rand() * 5000, rand() * 900, rand() * 1e5, rand() * 40 }' >events.json
	seq $n >list
}
before() { for i in $(seq $n); do cp ../events.json "$i"; done; }
job=(xargs -a ../list -P2 -n1 bzip2)
result() { cat ./*.bz2; }
