/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The output that a lost try has left in a file, and that is cut off before the next try.
 * Promise: it is on disk in a file of its own before it is cut, and stays there unless the last try has produced it
 * again. A job that resumes by itself does not.
 */
#ifndef GODWIT_CLI_CUT_OUTPUT_H
#define GODWIT_CLI_CUT_OUTPUT_H

#include <sys/types.h>
#include "base/cleanup.h"

/* Moves everything behind `size` to FILE.lost-XXXXXX. The descriptor must stay open. is_log: the file is standard
 * error, where a loss leaves messages that no other try repeats. Returns 0, or -errno with the file unchanged. */
[[nodiscard]] int cut_output(int fd, off_t size, bool is_log);
/* Returns true if all lines behind `size` are messages about a loss, by godwit or by sh, and so no output. */
bool cut_output_is_needless(int fd, off_t size);
/* Notes where the output of the try begins that is about to start. */
void cut_output_note_start(void);
/* After the last try: removes the copies whose bytes have come again, and names the others on standard error. Returns
 * false if one of those is not of a log, so that a file lacks output. */
bool cut_output_has_come_again(void);

#endif
