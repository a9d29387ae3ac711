/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which node has room for a job that is to begin. */
#ifndef GODWIT_NODE_VACANCIES_H
#define GODWIT_NODE_VACANCIES_H

#include "base/err.h"

struct node;
struct tracked;

struct vacancies *vacancies_new(void); /* NULL: out of memory */
void vacancies_free(struct node *n);
int vacancies_survey(struct node *n) _must_check_; /* after claims_look(); -ENOMEM */

/* After a survey, for the root of a job that waits. */
int vacancies_refuse(const struct tracked *t, struct err *e) _must_check_; /* -E2BIG: no node is large enough */
/* REASON_NONE: its claim has begun, says where, and counts there. Else what it waits for. */
unsigned vacancies_take(struct tracked *t);
/* Keeps others from taking the room that it waits for. False: no job's end would make enough. */
bool vacancies_reserve(const struct tracked *t);
void vacancies_unreserve(struct node *n);

/* For any member of a family. -EBUSY: it would take room on that node which a job has been promised. */
int vacancies_allow(const struct tracked *t, const char *to, struct err *e) _must_check_;
bool vacancies_refused(const struct tracked *t); /* claims_refuge() has not taken it. True: there is another now */

#endif
