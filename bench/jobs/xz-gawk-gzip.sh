# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# xz -d | gawk | gzip over a log.
# Needs: xz-utils gawk gzip
# Kind: spreads
# Model: tasks=2 memory=1M calls=100 stream=10M
n=$(((10 * SCALE + 99) / 100))

prepare() {
	gawk -v n=200000 'BEGIN { srand(1); for (i = 0; i < n; i++) printf "{\"id\":%d,\"user\":\"u%d\",\"ms\":%.3f,\"path\":\"/item/%d/part/%d\"}\n", i, rand() * 5000, rand() * 900, rand() * 1e5, rand() * 40 }' | xz -1 >part.xz
	for i in $(seq $n); do cat part.xz; done >events.xz
}
job=(bash -c "xz -dc ../events.xz | gawk -F'[:,]' '{ print \$2, \$4, \$6 * 2, \$8 }' | gzip")
