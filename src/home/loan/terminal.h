/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The terminal to which the guest writes without waiting for home. */
#ifndef GODWIT_HOME_TERMINAL_H
#define GODWIT_HOME_TERMINAL_H

#include "home/core/shepherd.h"

struct terminal *terminal_new(void); /* NULL: out of memory */
void terminal_forget(struct shepherd *s); /* in the shepherd of a child */
/* The device behind the guest's descriptor, if writes to it may be answered ahead just now; else 0. */
unsigned terminal_device(const struct shepherd *s, int fd);
bool terminal_may_be_own(const struct shepherd *s); /* the process has the master of some pseudoterminal */
/* What the host has answered. It may have to wait, and then terminal_device() is 0. */
int terminal_write(struct shepherd *s, int fd, struct wire_bytes content) _must_check_;
/* The guest's calls are to wait for earlier writes. Their idle deputies are interrupted when that is over. */
bool terminal_holds_calls(struct shepherd *s);
bool terminal_holds_call(const struct deputy *d); /* the same, for a call that may be an exception */
bool terminal_holds_end(const struct shepherd *s); /* the process has exited, and is ahead of its terminal */
void terminal_drain(struct shepherd *s); /* before an end: as terminal_settle(), but it first waits for a while */
void terminal_moved_on(struct shepherd *s); /* before signals are counted anew, for another host */
/* Before the process runs at home: whatever it writes next follows what still waits. */
void terminal_settle(struct shepherd *s);

#endif
