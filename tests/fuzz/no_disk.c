/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A target need not wait for the disk. */
int __wrap_fsync(int fd);

int __wrap_fsync(int fd)
{
	return 0;
}
