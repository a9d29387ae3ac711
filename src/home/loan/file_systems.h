/* SPDX-License-Identifier: GPL-2.0-or-later */
/* On what kind of file system a descriptor of the process lies. See file_systems.c. */
#ifndef GODWIT_HOME_FILE_SYSTEMS_H
#define GODWIT_HOME_FILE_SYSTEMS_H

#include <stdint.h>
#include <sys/types.h>

/* Those that were asked about last. All zero: none. */
struct file_systems {
	struct known_file_system {
		dev_t dev;
		uint32_t type;
		uint64_t until_ns;
	} known[8];
};

/* The f_type of statfs(2), or 0 if it cannot be found out. It may be wrong for a second after a file system has got the
 * device number of one that was unmounted. */
uint32_t file_systems_type(struct file_systems *all, pid_t pid, int fd);

#endif
