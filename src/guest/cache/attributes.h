/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Questions about names and directories that are answered here. */
#ifndef GODWIT_GUEST_NAMES_H
#define GODWIT_GUEST_NAMES_H

#include "guest/core/agent.h"

/* Sees each call of the guest before anybody answers it. 1: it is answered; 0: it is somebody else's. */
int attributes_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
void attributes_missed(struct agent *a); /* but for this one, on a direct file */
/* This call is next for home, with the agent's present `seq`: says what goes before it. */
int attributes_settle(struct agent *a, const struct seccomp_notif *req) _must_check_;
void attributes_replied(struct guest_thread *g, int64_t ret);
void attributes_forget_inode(struct agent *a, uint64_t inode); /* the guest changes its attributes */
int attributes_give_back(struct agent *a) _must_check_; /* the guest leaves; goes with what is sent next */

int attributes_begin(struct agent *a) _must_check_; /* home takes NAMES_WANT */
int attributes_told(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* NAMES */

#endif
