/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who makes a call of the guest. */
#ifndef GODWIT_HOME_DISPATCH_H
#define GODWIT_HOME_DISPATCH_H

#include "home/core/deputy.h"

int call_begin(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* CALL */
int call_at_last(struct deputy *d) _must_check_; /* begins one that a stop has kept from beginning */

#endif
