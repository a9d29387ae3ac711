/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The descriptors that a command inherits, for a second try of it.
 * Promise: the second try finds all the input that the first one found, and no file or pipeline gets its output twice,
 * or there is no second try. Must not: cut away what another process has written; stand between the command and its
 * descriptors.
 */
#ifndef GODWIT_CLI_INHERITED_H
#define GODWIT_CLI_INHERITED_H

#include "base/cleanup.h"
#include "base/err.h"

struct inherited;

/* Notes how they are, just before a try. may_repeat: standard output and error are left as they are. -errno with e: no
 * second try will be possible. */
[[nodiscard]] int inherited_note(bool may_repeat, struct inherited **ret, struct err *e);
/* -errno with e: it is certain already that inherited_put_back() will refuse. nullptr is legal. */
[[nodiscard]] int inherited_foresee(const struct inherited *all, struct err *e);
void inherited_free(struct inherited **all); /* of nullptr is legal */
/* While the try runs: whenever this descriptor (-1: none) is readable, inherited_look() is to be called. */
int inherited_events(const struct inherited *all);
void inherited_look(void *all);
/* After all processes of the try have ended. -errno with e: there can be no second try, and why; as a rule nothing was
 * changed then. */
[[nodiscard]] int inherited_put_back(struct inherited *all, struct err *e);
/* After that: the outputs that still have what the try wrote, as "standard output (a pipe)"; "": none. */
const char *inherited_repeats(const struct inherited *all);

#endif
