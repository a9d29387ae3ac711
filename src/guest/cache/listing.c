/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Programs that go through a directory take its entries in their order, and treat all of a kind alike: find asks about
 * directories and opens them, du also asks about files, tar opens those too.
 * Others sort the names first, and go by whole paths: Go, rsync, Octave, and the shell's patterns.
 * Promise: noting a call takes microseconds, however long the listing is, unless that has to be sorted. Must not:
 * decide any answer by a habit, which only says what to ask home for.
 */
#include "listing.h"

#include <stdlib.h>
#include <strings.h>
#include <sys/param.h>

#include "base/cleanup.h"

#define SEARCH 16384U /* bytes in which the next entry is looked for */
#define STREAK_LEAST 2U
#define REACH_MOST 32U /* the guest takes no more before they are too old */
#define RISING_MOST 8U
#define FALL 3U /* names in no order ascend half the time */

enum guess { GUESS_NONE, GUESS_RIGHT, GUESS_WRONG }; /* of the next entry */

void listing_clear(struct listing *l)
{
	buf_release(&l->entries);
	buf_release(&l->other);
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

static int by_name(const void *a, const void *b, void *entries)
{
	const char *names = (const char *)entries + offsetof(struct dirent64, d_name);

	return strcmp(names + *(const size_t *)a, names + *(const size_t *)b);
}

/* Into l->other, which stays empty without memory. */
static void sort_entries(struct listing *l)
{
	uint8_t *entries = buf_head(&l->entries);
	_cleanup_free_ size_t *at = calloc(l->entries.len / offsetof(struct dirent64, d_name) + 1, sizeof(*at));
	struct names_entry e;
	size_t n = 0;

	if (!at || !buf_reserve(&l->other, l->entries.len))
		return;
	while (names_entry(entries, l->entries.len, at[n], &e))
		at[++n] = e.next;
	qsort_r(at, n, sizeof(*at), by_name, entries);
	for (size_t i = 0; i < n && names_entry(entries, l->entries.len, at[i], &e); i++)
		(void)!buf_append(&l->other, entries + at[i], e.next - at[i]);
}

static void change_order(struct listing *l)
{
	if (!l->other.len)
		sort_entries(l);
	if (l->other.len)
		*l = (struct listing){.entries = l->other, .other = l->entries, .sorted = !l->sorted};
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
	l->at = at;
	l->next = e->next;
	l->kind = e->kind;
	l->asked = l->opened = false;
}

static enum guess note_entry(struct listing *l, struct habit *h, const char *name, bool opens)
{
	enum guess guess = GUESS_NONE;
	struct names_entry e;
	uint8_t passed = 0;
	size_t at;

	if (!l->entries.len || names_is_dots(name))
		return GUESS_NONE;
	at = find_entry(l, l->at, name, &e, &passed);
	if (at == SIZE_MAX && l->at) { /* it may begin anew */
		at = find_entry(l, 0, name, &e, &passed);
		passed = UINT8_MAX;
	}
	if (at == SIZE_MAX)
		return GUESS_WRONG;
	if (at != l->at || l->at == l->next) {
		go_on_to(l, h, at, &e, passed);
		guess = h->streak ? GUESS_RIGHT : GUESS_WRONG;
	}
	*(opens ? &l->opened : &l->asked) = true;
	*(opens ? &h->opens : &h->asks) |= e.kind;
	return guess;
}

void listing_note(struct listing *l, struct habit *h, const char *name, bool opens)
{
	(void)note_entry(l, h, name, opens);
}

/* A directory's own order may mostly ascend, as on XFS. So only wrong guesses speak against an order. */
void listing_note_path(struct listing *l, struct habit *h, const char *name, bool opens)
{
	int order = strcmp(name, h->last);
	enum guess guess;

	if (l->entries.len && l->sorted != h->sorts)
		change_order(l);
	guess = note_entry(l, h, name, opens);
	memcpy(h->last, name, strlen(name) + 1);
	if (guess == GUESS_NONE || !order || opens) /* an open is a trip in any order */
		return;
	if (h->sorts ? guess == GUESS_WRONG : order < 0)
		h->rising -= MIN(h->rising, FALL);
	else if (h->sorts || guess == GUESS_WRONG)
		h->rising = MIN(h->rising + 1, RISING_MOST);
	h->sorts = h->sorts ? h->rising > 0 : h->rising == RISING_MOST;
}

unsigned habit_reach(const struct habit *h)
{
	return !h->asks || h->streak < STREAK_LEAST ? 0 : h->streak < REACH_MOST / 2 ? 2 * h->streak : REACH_MOST;
}
