/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A line on the terminal of a process: see tell.c. */
#ifndef GODWIT_HOME_TELL_H
#define GODWIT_HOME_TELL_H

#include "shepherd.h"

void tell_owner(pid_t pid, const char *fmt, ...) _printf_(2, 3);
void tell_lost(const struct shepherd *s, const char *why); /* before it is ended */

void tell_silent(const struct shepherd *s, uint64_t silent_ns, uint64_t patience_ns); /* its host is */
void tell_heard_again(const struct shepherd *s);

#endif
