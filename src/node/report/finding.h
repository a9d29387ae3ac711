/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The result of one of the doctor's checks. */
#ifndef GODWIT_NODE_FINDING_H
#define GODWIT_NODE_FINDING_H

#include <jansson.h>
#include "base/cleanup.h"
#include "base/err.h"

struct finding {
	enum { OK, WARN, FAIL } state;
	char text[ERR_TEXT_MAX];
	const char *mend;
};

void set_finding(struct finding *f, int state, const char *mend, const char *fmt, ...) _printf_(4, 5);
json_t *finding_json(const char *name, const struct finding *f);

#endif
