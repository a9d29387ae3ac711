/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From one host to another. */
#ifndef GODWIT_HOME_RELAY_H
#define GODWIT_HOME_RELAY_H

#include "home/core/shepherd.h"

/* 1: not yet; see next_host_link(). */
int shepherd_go_on(struct shepherd *s, const struct wire_helper_move *order, struct err *e) _must_check_;
/* The guest has asked for home in vain, and goes on where it is. It does so after an error, too. */
int shepherd_let_stay(struct shepherd *s, struct err *e) _must_check_;

#endif
