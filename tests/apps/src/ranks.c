/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ranks of MPI that compute, pass a number round a ring and reduce, round after round, until the file argv[1] exists.
 * Each writes its pid to argv[1].RANK. The output does not depend on the number of rounds.
 */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define STEPS 20000000

static unsigned long compute(unsigned long x)
{
	for (long i = 0; i < STEPS; i++)
		x = x * 6364136223846793005UL + (x >> 17) + 1;
	return x;
}

static unsigned long one_round(int rank, int size)
{
	unsigned long own = compute((unsigned long)rank), got, sum;

	MPI_Sendrecv(&own, 1, MPI_UNSIGNED_LONG, (rank + 1) % size, 0, &got, 1, MPI_UNSIGNED_LONG,
		     (rank + size - 1) % size, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
	got *= (unsigned long)(rank + 1);
	MPI_Allreduce(&got, &sum, 1, MPI_UNSIGNED_LONG, MPI_BXOR, MPI_COMM_WORLD);
	return sum;
}

/* Returns the sum of all ranks' numbers at rank 0. Programs that use mpi4py have such windows and threads. */
static int sum_by_window(int rank)
{
	int sum[2] = {0};
	MPI_Win window;

	MPI_Win_create(sum, sizeof(sum), sizeof(*sum), MPI_INFO_NULL, MPI_COMM_WORLD, &window);
	MPI_Win_fence(0, window);
	MPI_Accumulate(&rank, 1, MPI_INT, 0, 0, 1, MPI_INT, MPI_SUM, window);
	MPI_Win_fence(0, window);
	MPI_Win_free(&window);
	return *sum;
}

int main(int argc, char **argv)
{
	unsigned long first;
	int rank, size, threads, sum, done = 0;
	char path[4096];
	FILE *f;

	MPI_Init_thread(&argc, &argv, MPI_THREAD_MULTIPLE, &threads);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &size);
	first = one_round(rank, size);
	(void)snprintf(path, sizeof(path), "%s.%d", argv[1], rank);
	f = fopen(path, "w");
	if (!f || fprintf(f, "%d\n", getpid()) < 0 || fclose(f) != 0)
		MPI_Abort(MPI_COMM_WORLD, 2);
	while (!done) {
		done = access(argv[1], F_OK) == 0;
		if (one_round(rank, size) != first)
			MPI_Abort(MPI_COMM_WORLD, 3);
		MPI_Bcast(&done, 1, MPI_INT, 0, MPI_COMM_WORLD);
	}
	sum = sum_by_window(rank);
	if (rank == 0)
		printf("%d ranks: %lx %d\n", size, first, sum);
	return MPI_Finalize();
}
