/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What earlier runs and running siblings have shown of a program. This is a cache with two places for each key, in
 * which the older entry gives way.
 * Promise: a lost or wrong entry costs only time, or a wait. Must not: interpret an entry.
 */
#include <errno.h>
#include "internal.h"

constexpr uint64_t FLEETING_NS = 600'000 * MS;

static struct program *first_place(const struct policy *p, uint64_t key)
{
	return &p->plan.program[hash_number(0, key) & p->plan.program_mask & ~1U];
}

static bool matches(const struct policy *p, const struct program *entry, uint64_t key)
{
	bool has_expired = entry->is_fleeting && p->now >= entry->noted_ns + FLEETING_NS;

	return key && entry->known.key == key && !has_expired;
}

const struct program *program_find(const struct policy *p, uint64_t key)
{
	const struct program *pair = first_place(p, key);

	for (unsigned i = 0; i < 2; i++)
		if (matches(p, &pair[i], key))
			return &pair[i];
	return nullptr;
}

struct program *program_note(struct policy *p, uint64_t key, bool is_fleeting)
{
	struct program *pair = first_place(p, key), *entry = &pair[pair[1].noted_ns < pair[0].noted_ns];
	const struct program *found = program_find(p, key);

	if (!key)
		return nullptr;
	if (found)
		entry = &pair[found - pair];
	else
		*entry = (struct program){.known.key = key, .is_fleeting = is_fleeting};
	entry->noted_ns = p->now;
	p->plan.program_changes += !entry->is_fleeting;
	return entry;
}

int program_load(struct policy *p, const struct policy_program *known)
{
	bool is_plausible = MAX(MAX(known->cpu_us, known->hold_us), MAX(known->grow_us, known->bytes)) <= BYTES_MAX &&
			    known->grow_ns <= BYTES_MAX;

	if (!known->key || !is_plausible)
		return -EINVAL;
	program_note(p, known->key, false)->known = *known;
	return 0;
}

const struct policy_program *policy_next_program(const struct policy *p, unsigned *cursor)
{
	while (*cursor <= p->plan.program_mask) {
		const struct program *entry = &p->plan.program[(*cursor)++];

		if (entry->known.key && !entry->is_fleeting)
			return &entry->known;
	}
	return nullptr;
}

uint64_t policy_programs_changes(const struct policy *p)
{
	return p->plan.program_changes;
}
