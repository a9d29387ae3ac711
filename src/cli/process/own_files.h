/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What `godwit run --retry` makes of the files that a lost try has opened by itself (base/unfinished.h).
 * Promise: no try adds to what a lost one may have appended, and there is no further try if files were not watched.
 * A half-written file that no later try has touched is no success.
 * Must not: change or remove such a file, from which the job may resume.
 */
#ifndef GODWIT_CLI_OWN_FILES_H
#define GODWIT_CLI_OWN_FILES_H

#include <sys/types.h>
#include "base/err.h"

/* Before the first try. Until this is called, the other functions find nothing. Returns -errno with e if it is certain
 * already that own_files_allow_retry() will refuse. */
[[nodiscard]] int own_files_watch(struct err *e);
/* After a later try that was not lost. Returns why it does not count, as lines could repeat, or nullptr if it does. */
const char *own_files_refusal(void);
/* Before a try, and after all of the last one has ended. Returns -errno with e if there must be no further try. */
[[nodiscard]] int own_files_allow_retry(struct err *e);
/* After the last try. Names each file that is still half written on standard error, and then returns false. */
bool own_files_are_finished(void);

#endif
