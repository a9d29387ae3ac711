# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A heat stencil on two ranks, which exchange a row each way about every 20 ms.
# Needs: gcc mpich libmpich-dev
# Kind: cannot
# Model: tasks=2 confined_percent=100
n=$(((210 * SCALE + 99) / 100))

prepare() {
	cat >solve.c <<'END'
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#define W 512
#define H 256
static double u[H + 2][W], v[H + 2][W];
int main(int argc, char **argv)
{
	int rank, size, steps = atoi(argv[1]), sweeps = atoi(argv[2]);
	double sum = 0, total;

	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &size);
	int up = (rank + size - 1) % size, down = (rank + 1) % size;
	for (int i = 1; i <= H; i++)
		for (int j = 0; j < W; j++)
			u[i][j] = 1 + (i * 31 + j * 17 + rank * 7) % 100;
	for (int step = 0; step < steps; step++) {
		MPI_Sendrecv(u[1], W, MPI_DOUBLE, up, 0, u[H + 1], W, MPI_DOUBLE, down, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
		MPI_Sendrecv(u[H], W, MPI_DOUBLE, down, 1, u[0], W, MPI_DOUBLE, up, 1, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
		for (int s = 0; s < sweeps; s++) {
			for (int i = 1; i <= H; i++)
				for (int j = 1; j < W - 1; j++)
					v[i][j] = (u[i - 1][j] + u[i + 1][j] + u[i][j - 1] + u[i][j + 1]) / 4;
			for (int i = 1; i <= H; i++)
				for (int j = 1; j < W - 1; j++)
					u[i][j] = (u[i][j] + v[i][j]) / 2;
		}
	}
	for (int i = 1; i <= H; i++)
		for (int j = 0; j < W; j++)
			sum += u[i][j] * (i + j);
	MPI_Reduce(&sum, &total, 1, MPI_DOUBLE, MPI_SUM, 0, MPI_COMM_WORLD);
	if (!rank)
		printf("%.17g\n", total);
	return MPI_Finalize();
}
END
	mpicc.mpich -O2 -o solve solve.c -lm
}
job=(mpirun.mpich -np 2 ../solve "$n" 320)
