/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ranks of MPI that send each other short and long messages all the time, until the file `stop` exists. */
#include <mpi.h>
#include <stdio.h>
#include <unistd.h>

#define MOST 40000
#define SIZES 12

static unsigned long out[MOST], in[MOST];

/* Each word says who has sent it, and when. */
static unsigned long word(int rank, long round, int i)
{
	return (unsigned long)round << 32 | (unsigned long)i << 8 | (unsigned long)rank;
}

int main(int argc, char **argv)
{
	int rank, size, done = 0;
	long wrong = 0, all = 0;

	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &size);
	for (long round = 0; !done; round++) {
		int step = 1 + (int)(round % (size - 1)), from = (rank + size - step) % size;
		int n = 1 + ((MOST - 1) >> 2 * (round % SIZES));

		for (int i = 0; i < n; i++)
			out[i] = word(rank, round, i);
		MPI_Sendrecv(out, n, MPI_UNSIGNED_LONG, (rank + step) % size, 0, in, n, MPI_UNSIGNED_LONG, from, 0,
			     MPI_COMM_WORLD, MPI_STATUS_IGNORE);
		for (int i = 0; i < n; i++)
			wrong += in[i] != word(from, round, i);
		if (round % (SIZES * 4) != SIZES * 4 - 1)
			continue;
		done = rank == 0 && access("stop", F_OK) == 0;
		MPI_Bcast(&done, 1, MPI_INT, 0, MPI_COMM_WORLD);
		if (rank == 0 && round < SIZES * 4)
			(void)fclose(fopen("begun", "w"));
	}
	MPI_Reduce(&wrong, &all, 1, MPI_LONG, MPI_SUM, 0, MPI_COMM_WORLD);
	if (rank == 0)
		printf("%d ranks, %ld wrong words\n", size, all);
	return MPI_Finalize();
}
