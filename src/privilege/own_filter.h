/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The system-call filters of Godwit's own programs; own_calls.def lists what each may call. Guests have another kind:
 * syscalls/filter.h.
 * Promise: any other call fails with ENOSYS, as on an older kernel, so a C library takes its older way and nobody dies.
 * Must not: be entered by a process that goes on to start a guest or a user's command, which would inherit it.
 */
#ifndef GODWIT_PRIVILEGE_OWN_FILTER_H
#define GODWIT_PRIVILEGE_OWN_FILTER_H

#include "base/err.h"
#include "programs.h"

void own_filter_warm(enum own_program program); /* compiles it, so that those who are forked need not */
/* Sets no_new_privs and the filter, for all threads. -errno with e. Where the system has no seccomp(2) at all, as under
 * valgrind, it returns 1 with a sentence for the log. */
[[nodiscard]] int own_filter_enter(enum own_program program, struct err *e);
[[nodiscard]] int own_filter_drop_and_enter(enum own_program program, struct err *e); /* rights_keep(), then the same */
bool own_filter_is_on(void);
bool own_filter_found_no_new_privs(void); /* did this process have that from whoever started it? */

#endif
