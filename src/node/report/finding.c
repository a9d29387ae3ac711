/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The result of one of the doctor's checks; see finding.h. */
#include "finding.h"

#include <stdarg.h>
#include <stdio.h>
#include "node/core/json.h"

void set_finding(struct finding *f, int state, const char *mend, const char *fmt, ...)
{
	va_list ap;

	f->state = state;
	f->mend = mend;
	va_start(ap, fmt);
	(void)vsnprintf(f->text, sizeof(f->text), fmt, ap);
	va_end(ap);
}

json_t *finding_json(const char *name, const struct finding *f)
{
	static const char *const words[] = {"ok", "warn", "fail"};

	return json_pack("{s:o, s:s, s:o, s:s}", "name", json_text(name), "state", words[f->state], "text",
			 json_text(f->text), "mend", f->mend);
}
