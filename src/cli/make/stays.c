/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See make.h. Promise: each reason is told once, with the programs that are most often its cause. */
#include <string.h>
#include "make.h"
#include "cli/core/out.h"

#define PROGRAMS 5 /* that are named for each reason */

void make_stays_add(struct make_stays *s, const struct make_note *m)
{
	const char *why = m->why, *what = m->what;
	unsigned i;

	if (!*why)
		return;
	s->movable += m->stays != MAKE_STAYS_ALWAYS;
	for (i = 0; i < s->n && (strcmp(s->list[i].why, why) != 0 || strcmp(s->list[i].what, what) != 0); i++)
		;
	if (i == MAKE_STAYS_MAX)
		return;
	if (i == s->n) {
		s->n++;
		(void)snprintf(s->list[i].why, sizeof(s->list[i].why), "%s", why);
		(void)snprintf(s->list[i].what, sizeof(s->list[i].what), "%s", what);
	}
	s->list[i].count++;
}

/* The most frequent program of this reason that has not been told. -1: there is none. */
static int next(const struct make_stays *s, const char *why, const bool *told)
{
	int found = -1;

	for (unsigned i = 0; i < s->n; i++)
		if (!told[i] && !strcmp(s->list[i].why, why) && (found < 0 || s->list[i].count > s->list[found].count))
			found = (int)i;
	return found;
}

void make_stays_tell(const struct make_stays *s, FILE *f)
{
	bool told[MAKE_STAYS_MAX] = {0};
	int i;

	for (unsigned k = 0; k < s->n; k++) {
		unsigned count = 0, named = 0;

		if (told[k])
			continue;
		for (unsigned j = k; j < s->n; j++)
			count += !strcmp(s->list[j].why, s->list[k].why) ? s->list[j].count : 0;
		(void)fprintf(f, "godwit make: %u recipes ran only here, because each %s:", count, s->list[k].why);
		while ((i = next(s, s->list[k].why, told)) >= 0) {
			_cleanup_free_ char *safe = out_safe(s->list[i].what);

			told[i] = true;
			if (named++ < PROGRAMS)
				(void)fprintf(f, "%s %s (%u)", named > 1 ? "," : "", safe ? safe : "",
					      s->list[i].count);
		}
		(void)fprintf(f, "%s\n", named > PROGRAMS ? " ..." : "");
	}
	if (s->movable)
		(void)fprintf(f, "godwit make: %u recipes might go elsewhere by --remote PATTERN\n", s->movable);
}
