/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ranks SIDE STEPS [GO]: prints the mean time of a step in us. In a step, the ranks exchange their outer rows of a
 * square, smooth it, and agree on its largest value. With SIDE 0, a step is one round trip of 8 bytes. With GO, each
 * rank writes its pid to GO.RANK and waits for the file GO.
 */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define WARM_UP 50

static int rank, ranks;

static void round_trip(void)
{
	double word = 0;

	if (rank == 0)
		MPI_Send(&word, 1, MPI_DOUBLE, 1, 0, MPI_COMM_WORLD);
	MPI_Recv(&word, 1, MPI_DOUBLE, !rank, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
	if (rank == 1)
		MPI_Send(&word, 1, MPI_DOUBLE, 0, 0, MPI_COMM_WORLD);
}

static void shift(const double *out, int to, double *in, int from, int n)
{
	MPI_Sendrecv(out, n, MPI_DOUBLE, to, 0, in, n, MPI_DOUBLE, from, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
}

static void smooth(double *from, double *to, int side)
{
	int above = rank ? rank - 1 : MPI_PROC_NULL, below = rank + 1 < ranks ? rank + 1 : MPI_PROC_NULL;
	long end = (long)(side / ranks + 1) * side;
	double most = 0;

	shift(from + side, above, from + end, below, side);
	shift(from + end - side, below, from, above, side);
	for (long i = side; i < end; i++) {
		to[i] = (from[i - 1] + from[i + 1] + from[i - side] + from[i + side]) / 4;
		most = to[i] > most ? to[i] : most;
	}
	MPI_Allreduce(MPI_IN_PLACE, &most, 1, MPI_DOUBLE, MPI_MAX, MPI_COMM_WORLD);
}

static void await_go(const char *go)
{
	char path[4096];
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s.%d", go, rank);
	f = fopen(path, "w");
	if (!f || fprintf(f, "%d\n", getpid()) < 0 || fclose(f) != 0)
		MPI_Abort(MPI_COMM_WORLD, 1);
	while (access(go, F_OK) < 0)
		(void)usleep(20000);
}

int main(int argc, char **argv)
{
	int side = (int)strtol(argv[1], nullptr, 10), steps = (int)strtol(argv[2], nullptr, 10);
	double *squares[2], begun = 0;
	size_t cells;

	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &ranks);
	cells = (size_t)(side / ranks + 2) * (size_t)side + 1;
	for (int k = 0; k < 2; k++) {
		squares[k] = malloc(cells * sizeof(double));
		for (size_t i = 0; i < cells; i++)
			squares[k][i] = (double)(1 + i % 1009);
	}
	if (argc > 3)
		await_go(argv[3]);
	for (int i = -WARM_UP; i < steps; i++) {
		begun = i ? begun : MPI_Wtime();
		if (side)
			smooth(squares[i & 1], squares[!(i & 1)], side);
		else
			round_trip();
	}
	if (rank == 0)
		printf("%.1f\n", (MPI_Wtime() - begun) / steps * 1e6);
	return MPI_Finalize();
}
