/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The three answers with which every screen begins: is my work running, could it be faster, what just happened?
 * Promise: the only place where they are worded; pure, so that a test can give any cluster. Must not: ask the daemon.
 */
#ifndef GODWIT_NODE_SUMMARY_H
#define GODWIT_NODE_SUMMARY_H

#include <jansson.h>

/* view: what the method Cluster replies, without "answers". A list of three {question, short, state, text, more}. */
json_t *summary_make(const json_t *view);

#endif
