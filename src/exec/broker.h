/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The broker (execd.c), for those who end all that a command has started. */
#ifndef GODWIT_EXEC_BROKER_H
#define GODWIT_EXEC_BROKER_H

#include <sys/types.h>

/* The broker of a godwit exec in a command serves others, too, and ends by itself when nobody needs it. */
bool exec_is_broker(pid_t pid);

#endif
