# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# make -j2 compiles the stb libraries, real C files of 0.1 to 2 s each.
# Needs: make gcc libstb-dev
# Kind: spreads
# Model: tasks=14 memory=6M
n=$(((2 * SCALE + 99) / 100))

prepare() {
	for copy in $(seq $n); do
		for part in image image_write image_resize truetype rect_pack sprintf perlin dxt ds; do
			printf '#define STB_%s_IMPLEMENTATION\n#include <stb/stb_%s.h>\n' ${part^^} $part >$part"$copy".c
		done
	done
	cat >Makefile <<'END'
VPATH = ..
CFLAGS = -O2
all: $(patsubst ../%.c,%.o,$(wildcard ../*.c))
END
}
job=(make -j2 -f ../Makefile)
result() { cat ./*.o; }
