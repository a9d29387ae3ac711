/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How many processors the caller's processes can get. */
#ifndef GODWIT_CLI_NPROC_H
#define GODWIT_CLI_NPROC_H

#include <jansson.h>

/* The reply of the method Processors, which the caller owns. If the daemon does not give one, that is said on standard
 * error, and only this machine counts. nullptr: out of memory. */
json_t *nproc_ask(const char *at);

#endif
