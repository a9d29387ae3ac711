/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See call_counts.h. */
#include "call_counts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "helpers.h"
#include "processes.h"
#include "syscalls/syscalls.h"

#define SHOWN_MAX 32

struct call_count {
	unsigned nr;
	uint64_t forwarded, brought_home, kept, direct, bytes;
};

/* A trip home costs about a thousand times what a forwarded call does, and that eight times what a host's answer does.
 */
static uint64_t weight_of(const struct call_count *c)
{
	return 8 * (c->forwarded + 1000 * c->brought_home) + c->kept + c->direct + (c->bytes != 0);
}

static int compare_count(const void *a, const void *b)
{
	uint64_t x = weight_of(a), y = weight_of(b);

	return (x < y) - (x > y);
}

/* The earlier stays and the present one, the most expensive first. Returns how many different calls it has made. */
static size_t sum_counts(const struct tracked *t, struct call_count all[static SERVED_CALLS])
{
	const struct helper *h = t->shepherd;
	size_t n = 0;

	for (unsigned nr = 0; nr < SERVED_CALLS; nr++)
		all[nr] = (struct call_count){.nr = nr};
	for (size_t i = 0; i < t->call_counts.n; i++)
		all[t->call_counts.v[i].nr] = t->call_counts.v[i];
	for (size_t i = 0; h && i < h->n_counts; i++) {
		const struct helper_count *c = &h->counts[i];

		if (c->nr >= SERVED_CALLS)
			continue;
		all[c->nr].forwarded += c->forwarded;
		all[c->nr].brought_home += c->brought_home;
	}
	for (size_t i = 0; h && i < h->n_served; i++) {
		const struct wire_served_count *c = &h->served[i];

		if (c->nr >= SERVED_CALLS)
			continue;
		all[c->nr].kept += c->kept;
		all[c->nr].direct += c->direct;
		all[c->nr].bytes += c->bytes;
	}
	qsort(all, SERVED_CALLS, sizeof(*all), compare_count);
	while (n < SERVED_CALLS && weight_of(&all[n]))
		n++;
	return n;
}

void call_counts_keep(struct tracked *t)
{
	struct call_count all[SERVED_CALLS];
	size_t n = sum_counts(t, all);
	struct call_count *v = n ? reallocarray(t->call_counts.v, n, sizeof(*v)) : nullptr;

	if (!v)
		return;
	t->call_counts.v = memcpy(v, all, n * sizeof(*v));
	t->call_counts.n = n;
}

/* Such a call ends the stay. Only if coming home has failed can there be several, and then none is named. */
void call_counts_note_home(struct tracked *t, const struct helper *h)
{
	unsigned nr = 0, found = 0;

	for (size_t i = 0; i < h->n_counts; i++) {
		if (h->counts[i].brought_home) {
			nr = h->counts[i].nr;
			found++;
		}
	}
	(void)snprintf(t->call_counts.last_home, sizeof(t->call_counts.last_home), "%s",
		       found == 1 ? sysc_name(nr) : "");
}

json_t *call_counts_json(const struct tracked *t)
{
	struct call_count all[SERVED_CALLS];
	size_t n = sum_counts(t, all);
	json_t *list = json_array();

	for (const struct call_count *c = all; c < all + n && c < all + SHOWN_MAX; c++)
		(void)json_array_append_new(list, json_pack("{s:s, s:I, s:I, s:I, s:I, s:I}", "call", sysc_name(c->nr),
							    "forwarded", (json_int_t)c->forwarded, "brought_home",
							    (json_int_t)c->brought_home, "kept", (json_int_t)c->kept,
							    "direct", (json_int_t)c->direct, "uncounted_bytes",
							    (json_int_t)c->bytes));
	return list;
}
