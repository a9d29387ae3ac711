/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether another process is on its way out, before anybody is told that it has ended. */
#ifndef GODWIT_IMAGE_ENDING_H
#define GODWIT_IMAGE_ENDING_H

#include <sys/types.h>

bool ending_thread(pid_t tid); /* it has been killed, exits, or has ended */
bool ending_process(pid_t pid); /* all its threads do; not so if one of them executes a program */

#endif
