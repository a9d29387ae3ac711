/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Programs that go through a directory take its entries in their order, and treat all of a kind alike: find asks about
 * directories and opens them, du also asks about files, tar opens those too.
 * Promise: noting a call takes microseconds, however long the listing is. Must not: decide any answer by a habit, which
 * only says what to ask home for.
 */
#include "listing.h"

#include <strings.h>

#define SEARCH 16384U /* bytes in which the next entry is looked for */
#define STREAK_LEAST 2U
#define REACH_MOST 32U /* the guest takes no more before they are too old */

void listing_clear(struct listing *l)
{
	buf_release(&l->entries);
	*l = (struct listing){0};
}

int listing_type(const struct listing *l, const char *name)
{
	int type = LISTING_ABSENT;
	struct names_entry e;

	for (size_t at = 0; names_entry(buf_head(&l->entries), l->entries.len, at, &e); at = e.next) {
		if (strcasecmp(e.name, name) != 0)
			continue;
		if (strcmp(e.name, name) == 0)
			return e.type;
		type = DT_UNKNOWN; /* XFS can be made to ignore the case of ASCII letters */
	}
	return type;
}

/* Where it is, from `from` on; *passed gets the kinds of those before it. SIZE_MAX: not near. */
static size_t find_entry(const struct listing *l, size_t from, const char *name, struct names_entry *e, uint8_t *passed)
{
	for (size_t at = from; at - from < SEARCH && names_entry(buf_head(&l->entries), l->entries.len, at, e);
	     at = e->next) {
		if (strcmp(e->name, name) == 0)
			return at;
		*passed |= at == l->at && l->at != l->next ? 0 : e->kind;
	}
	return SIZE_MAX;
}

static void go_on_to(struct listing *l, struct habit *h, size_t at, const struct names_entry *e, uint8_t passed)
{
	h->asks &= (uint8_t) ~(passed | (l->asked ? 0 : l->kind));
	h->opens &= (uint8_t) ~(passed | (l->opened ? 0 : l->kind));
	h->streak = passed & e->kind ? 0 : h->streak + (h->streak < REACH_MOST);
	*l = (struct listing){.entries = l->entries, .at = at, .next = e->next, .kind = e->kind};
}

void listing_note(struct listing *l, struct habit *h, const char *name, bool opens)
{
	struct names_entry e;
	uint8_t passed = 0;
	size_t at;

	if (!l->entries.len || names_is_dots(name))
		return;
	at = find_entry(l, l->at, name, &e, &passed);
	if (at == SIZE_MAX && l->at) { /* it may begin anew */
		at = find_entry(l, 0, name, &e, &passed);
		passed = UINT8_MAX;
	}
	if (at == SIZE_MAX)
		return;
	if (at != l->at || l->at == l->next)
		go_on_to(l, h, at, &e, passed);
	*(opens ? &l->opened : &l->asked) = true;
	*(opens ? &h->opens : &h->asks) |= e.kind;
}

unsigned habit_reach(const struct habit *h)
{
	return !h->asks || h->streak < STREAK_LEAST ? 0 : h->streak < REACH_MOST / 2 ? 2 * h->streak : REACH_MOST;
}
