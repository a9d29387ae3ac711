/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The settings that an MPI job already has: in its environment, on its command line, in the scripts and files that the
 * command line names, and in Open MPI's configuration files. All are split into words, and a setting is a word followed
 * by its value.
 * Promise: a mistake finds a setting too many, never one too few. Must not: run or change anything.
 */
#ifndef GODWIT_CLI_MPI_SETTINGS_H
#define GODWIT_CLI_MPI_SETTINGS_H

#include <stddef.h>

struct mpi_settings {
	char *words; /* An argz vector. */
	size_t size;
	size_t given; /* The words before this offset override Godwit's variables. The rest come from files. */
	bool default_hosts; /* A default host file lists machines. */
	bool incomplete; /* Memory ran out. */
};

enum mpi_source { MPI_GIVEN, MPI_ANYWHERE };

void mpi_settings_read(struct mpi_settings *ret, char *const *argv);
/* Adds the configuration files of the installation in whose directory `bin` a launcher lies. */
void mpi_settings_add_site(struct mpi_settings *s, const char *bin);
void mpi_settings_release(struct mpi_settings *s);

/* Returns the first word behind `after` (nullptr: the start) that matches an extended shell pattern, or nullptr. A
 * prefix such as OMPI_MCA_ is ignored. */
const char *mpi_settings_find(const struct mpi_settings *s, enum mpi_source source, const char *pattern,
			      const char *after);
/* Returns the value of a setting that mpi_settings_find() has found, or "". */
const char *mpi_settings_value(const struct mpi_settings *s, const char *name);
/* Says whether an IPv4 interface passes a list of Open MPI, which has names and networks with commas between them. */
bool mpi_leaves_interface(const char *list, bool excluded);

#endif
