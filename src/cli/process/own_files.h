/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What `godwit run --retry` makes of the files that a lost try has opened by itself (base/unfinished.h).
 * Promise: no try appends to what a lost one has appended, and a half-written file that no later try has touched is no
 * success. Must not: change or remove such a file, from which the job may resume.
 */
#ifndef GODWIT_CLI_OWN_FILES_H
#define GODWIT_CLI_OWN_FILES_H

#include <sys/types.h>
#include "base/err.h"

/* Until this is called, the other functions find nothing. */
void own_files_watch(void);
void own_files_begin_try(void);
/* After a try that was not lost. Returns why it was ended before it could repeat lines, or nullptr if it was not. */
const char *own_files_refusal(void);
/* Before a try, and after all of the last one has ended. Returns -errno with e if there must be no further try. */
[[nodiscard]] int own_files_allow_retry(struct err *e);
/* After the last try. Names each file that is still half written on standard error, and then returns false. */
bool own_files_are_finished(void);

#endif
