# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# tar | tr | cksum strips the carriage returns from gigabytes of logs, and takes their checksum.
# Needs: tar gawk
# Kind: stays
# Model: tasks=2 memory=2M calls=3000 stream=600M
n=$(((60 * SCALE + 99) / 100))

prepare() {
	gawk 'BEGIN { srand(1); for (i = 0; i < 600000; i++) printf "%d GET /item/%d/part/%d HTTP/1.1 200 %d\r\n", i, rand() * 1e5, rand() * 40, rand() * 1e6 }' >0.log
	for i in $(seq $n); do ln 0.log "$i.log"; done
}
job=(bash -o pipefail -c "cd .. && tar -c --hard-dereference *.log | tr -d '\\r' | cksum")
