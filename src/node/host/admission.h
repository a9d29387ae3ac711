/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whom the node takes as guests. */
#ifndef GODWIT_NODE_ADMISSION_H
#define GODWIT_NODE_ADMISSION_H

#include "base/cpu_features.h"
#include "base/err.h"

struct node;

/* Why this node takes no guests at all now; nullptr: it does. */
const char *admission_closed(const struct node *n);
struct owner *owner_new(void); /* nullptr: out of memory */
void admission_tell(struct node *n); /* the policy, when that has changed */
[[nodiscard]] int admission_open(struct node *n, struct err *e); /* while there is the right to make a file */
void admission_close(struct node *n);
void admission_second(struct node *n); /* is the owner there? */
void admission_expel(struct node *n); /* sends away the guests that are here, and those that are on their way */
/* Does it take this one's processes? 0, or -EBUSY with e. */
[[nodiscard]] int admission_check(const struct node *n, const char *home, const char *user, struct err *e);
/* Checks only the settings `nodes` and `users`, and not whether the node takes guests just now. */
[[nodiscard]] int admission_check_user(const struct node *n, const char *home, const char *user, struct err *e);
/* Can processes of a home with that CPU run here, and go back? 0, or -ENOTSUP with e. *cpu is emptied unless they must
 * be shown no other features. */
[[nodiscard]] int admission_check_cpu(const struct node *n, const char *home, struct cpu_features *cpu, struct err *e);
/* Reads the configuration file again, and has everybody use it. -EINVAL with e: it has a mistake, nothing is changed.
 */
[[nodiscard]] int admission_reload(struct node *n, struct err *e);

#endif
