/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers about names. The functions are those of cache.h. */
#ifndef GODWIT_HOME_CACHE_ATTRIBUTES_H
#define GODWIT_HOME_CACHE_ATTRIBUTES_H

#include "home/core/deputy.h"

struct names *attributes_new(void); /* nullptr: out of memory */
void attributes_forget(struct names *n);
void attributes_let_go(struct names *n);
void attributes_note_call(struct names *n, const struct deputy *d, int64_t ret); /* each that the deputy has made */
/* What the host wants with the reply to this call, valid until the next; nullptr: nothing can be told. */
const struct wire_names *attributes_look(struct names *n, struct deputy *d);
[[nodiscard]] int attributes_wanted(struct names *n, const uint8_t *body, size_t len);

#endif
