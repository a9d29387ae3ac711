/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether those who share an open file with this process take turns at it, as the commands of a plain script do.
 * Promise: in doubt, the answer is no. Must not: touch the file.
 */
#ifndef GODWIT_EXEC_TURNS_H
#define GODWIT_EXEC_TURNS_H

/* Besides this process, only its parent and further ancestors have it, and these do nothing until it has ended. */
bool turns_others_wait(int fd);
/* Returns true if no other process has the open file. */
bool turns_is_alone(int fd);
/* Returns true if the parent has the open file too, under any number. */
bool turns_parent_has(int fd);
/* Returns true if a program that may use the open file at any time has it too: neither an ancestor nor a shell. */
bool turns_has_rival(int fd);

#endif
