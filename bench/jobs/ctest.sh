# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# ctest -j2 runs test programs of 0.05 to 0.5 s each.
# Needs: cmake gcc
# Kind: spreads
# Model: tasks=28 memory=1M
n=$(((28 * SCALE + 99) / 100))

prepare() {
	cat >check.c <<'END'
#include <stdio.h>
#include <stdlib.h>
static int order(const void *a, const void *b) { return *(const int *)a - *(const int *)b; }
int main(int argc, char **argv)
{
	static int v[100000];
	int seed = atoi(argv[1]), n = sizeof(v) / sizeof(*v);

	srand(seed);
	for (int round = 0; round < 6 * (1 + seed * 7 % 10); round++) {
		for (int i = 0; i < n; i++)
			v[i] = rand();
		qsort(v, n, sizeof(*v), order);
		printf("round %d: median %d\n", round, v[n / 2]);
	}
}
END
	gcc -O2 -o check check.c
}
before() { for i in $(seq $n); do echo "add_test(case$i $HOME/check $i)"; done >CTestTestfile.cmake; }
job=(ctest -j2)
result() { grep median Testing/Temporary/LastTest.log | sort; }
