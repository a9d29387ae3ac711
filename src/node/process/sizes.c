/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See sizes.h. */
#include "sizes.h"

#include <string.h>
#include <sys/param.h>
#include "base/cleanup.h"
#include "base/clock.h"
#include "estimates.h"

#define LIKE_NS (600 * NSEC_PER_SEC)

struct size_keys size_keys_of(uid_t uid, const char *command)
{
	size_t one = strcspn(command, " "), two = command[one] ? one + 1 + strcspn(command + one + 1, " ") : one;

	return (struct size_keys){{
	    [SIZE_OWN] = program_of(uid, command, strlen(command)).all,
	    [SIZE_TWO_WORDS] = program_of(uid, command, two).begin,
	    [SIZE_ONE_WORD] = program_of(uid, command, one).begin,
	}};
}

static bool holds(const struct size_entry *e, const struct size_keys *keys, enum size_source i, uint64_t now_ns)
{
	return keys->of[i] && e->of == keys->of[i] && (i == SIZE_OWN || now_ns < e->noted_ns + LIKE_NS);
}

static uint64_t merge(uint64_t before, uint64_t now, bool ended)
{
	return now >= before ? now : ended ? before - (before - now) / 4 : before;
}

void sizes_note(struct sizes *s, const struct size_keys *keys, struct size size, bool ended, uint64_t now_ns)
{
	for (enum size_source i = SIZE_OWN; i < SIZE_UNKNOWN; i++) {
		struct size_entry *e = &s->table[keys->of[i] % ARRAY_SIZE(s->table)];

		if (!holds(e, keys, i, now_ns))
			*e = (struct size_entry){.of = keys->of[i]};
		e->size.bytes = merge(e->size.bytes, size.bytes, ended);
		e->size.grows_ns = merge(e->size.grows_ns, size.grows_ns, ended);
		e->size.grows_us = merge(e->size.grows_us, size.grows_us, ended);
		e->size.cpu_us = merge(e->size.cpu_us, size.cpu_us, ended);
		e->noted_ns = now_ns;
	}
}

enum size_source sizes_expect(const struct sizes *s, const struct size_keys *keys, uint64_t now_ns, struct size *ret)
{
	for (enum size_source i = SIZE_OWN; i < SIZE_UNKNOWN; i++) {
		const struct size_entry *e = &s->table[keys->of[i] % ARRAY_SIZE(s->table)];

		if (holds(e, keys, i, now_ns)) {
			*ret = e->size;
			return i;
		}
	}
	*ret = (struct size){0};
	return SIZE_UNKNOWN;
}
