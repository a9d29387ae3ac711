/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A list in the configuration file: paths, or patterns for users, nodes and programs. */
#ifndef GODWIT_NODE_WORDS_H
#define GODWIT_NODE_WORDS_H

#include <stddef.h>
#include "base/cleanup.h"

#define WORDS_MAX 4096 /* A list has at most so many bytes. */

struct words {
	char text[WORDS_MAX]; /* One blank separates two words. */
};

/* Each returns 0, or -E2BIG. Blanks separate words; commas also separate patterns. */
[[nodiscard]] int words_add(struct words *list, const char *text);
[[nodiscard]] int words_add_patterns(struct words *list, const char *text);

enum words_of { WORDS_OF_NODES, WORDS_OF_USERS, WORDS_OF_PROGRAMS, WORDS_OF_PATHS, WORDS_OF_FEATURES };
/* Returns -EINVAL if a pattern would not match what it seems to. `why` then continues a sentence about its line. */
[[nodiscard]] int words_check(const struct words *list, enum words_of of, char *why, size_t cap);

#define WORDS_NAME_MAX 256
/* Returns true for @GROUP and %GROUP, and stores the group's name. */
bool words_group(const char *pattern, char ret[static WORDS_NAME_MAX]);
/* words_match_user() works as words_match(), and asks this callback about groups. `excludes` is set if the group
 * follows a !. */
typedef bool (*words_member)(void *arg, const char *user, const char *group, bool excludes);
bool words_match_user(const struct words *words, const char *user, words_member is_member, void *arg);

/* Returns true if the word matches the list of fnmatch(3) patterns. A list of nothing but !PATTERNs takes all other
 * words. */
bool words_match(const struct words *words, const char *word);
/* Works as words_match() for a process's name, which a program's whole name or path matches, too. */
bool words_match_program(const struct words *words, const char *comm);
bool words_exclude_some(const struct words *words);

#endif
