/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a call that goes home means for a loan. Must not: look at anything but the loan and syscalls.tbl. */
#ifndef GODWIT_GUEST_LOAN_EVENTS_H
#define GODWIT_GUEST_LOAN_EVENTS_H

#include "wire/loan_table.h"

/* A set of enum loan_event. alone: the process has one thread. */
unsigned loan_events_of_call(const struct loan *l, unsigned nr, const uint64_t args[6], bool alone);

#endif
