/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Events of the history (method History of docs/control-interface.md) in words.
 * Promise: what comes from users is made safe for a terminal. Must not: ask the daemon.
 */
#ifndef GODWIT_CLI_EVENTS_H
#define GODWIT_CLI_EVENTS_H

#include <jansson.h>
#include <stddef.h>

/* Each writes into buf, which is returned. */
const char *event_time(char *buf, size_t cap, double time_us); /* "Dec 22 14:31:58" */
const char *event_span(char *buf, size_t cap, double us); /* "64 ms", "9 s", "12 min", "3 h 12 min", "2 d 3 h" */
const char *event_program(char *buf, size_t cap, const json_t *event); /* "python3" */
const char *event_end(char *buf, size_t cap, const json_t *event); /* "exit 0", "SIGKILL", "lost", "-": not known */
/* Returns a new string such as "moved n1 -> n3: it is faster elsewhere", or nullptr if memory is short. */
char *event_text(const json_t *event);

#endif
