/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Home lets writers go on once its host has been silent for FILE_TERM_NS and a bit.
 * Promise: the term is over here before it is there, also after a suspend. Must not: rely on the link or the loop.
 */
#include "lent.h"

#include "base/clock.h"
#include "base/log.h"

/* Home's word may have been long on its way, so the quickest one says best what its clock shows. */
void loans_note_home(struct agent *a, uint64_t home_mono_ns)
{
	struct term *t = &a->loans->term;
	int64_t offset = (int64_t)(home_mono_ns - clock_boot_ns());

	if (!t->until || offset > t->offset)
		t->offset = offset;
	t->until = home_mono_ns + FILE_TERM_NS;
}

/* If home's clock has stood still, as that of a paused virtual machine does, all its words seem late. Only an answer
 * proves that they are not. */
void term_note_answer(struct agent *a, uint64_t asked_boot_ns, uint64_t home_mono_ns)
{
	struct term *t = &a->loans->term;
	int64_t most = (int64_t)(home_mono_ns - asked_boot_ns);

	if (most < t->offset)
		t->offset = most;
}

bool term_lasts(const struct agent *a)
{
	return clock_boot_ns() + (uint64_t)a->loans->term.offset < a->loans->term.until;
}

void loans_log_term(struct agent *a)
{
	struct term *t = &a->loans->term;
	bool over = t->until && !term_lasts(a);

	if (over && !t->logged)
		log_info("guest %d uses no lent or direct file: %s has been silent or late for %u s", a->guest.home_pid,
			 a->home, (unsigned)(FILE_TERM_NS / NSEC_PER_SEC));
	t->logged = over;
}
