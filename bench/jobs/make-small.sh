# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# make -j2 compiles many small generated C files of about 60 ms each, and links them.
# Needs: make gcc python3
# Kind: spreads
# Model: tasks=85 memory=7M calls=60
n=$(((85 * SCALE + 99) / 100))

prepare() {
	python3 - $n <<'END'
import sys
for f in range(int(sys.argv[1])):
    with open(f'part{f}.c', 'w') as out:
        out.write('#include <math.h>\n#include <stdio.h>\n#include <stdlib.h>\n#include <string.h>\n')
        for i in range(12):
            out.write(f"""double f{f}_{i}(const char *s, int n) {{ double sum = 0; char text[64];
  for (int k = 0; k < n; k++) {{ snprintf(text, sizeof(text), "%s%d", s, k * {i + f}); sum += strlen(text) > {i} ? sqrt(atof(text)) : k % {i + 2}; }}
  return sum; }}\n""")
END
	cat >Makefile <<'END'
VPATH = ..
CFLAGS = -O2 -fPIC
lib.so: $(patsubst ../%.c,%.o,$(wildcard ../*.c))
	$(CC) -shared -o $@ $^
END
}
job=(make -j2 -f ../Makefile)
result() { cat lib.so; }
