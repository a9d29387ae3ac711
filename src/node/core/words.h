/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A list in the configuration file: paths, or patterns for users, nodes and programs. */
#ifndef GODWIT_NODE_WORDS_H
#define GODWIT_NODE_WORDS_H

#include <stddef.h>
#include "base/cleanup.h"

#define WORDS_MAX 4096 /* bytes of a list */

struct words {
	char text[WORDS_MAX]; /* one blank between two words */
};

/* Each returns 0, or -E2BIG. Blanks separate words; commas also separate patterns. */
[[nodiscard]] int words_add(struct words *list, const char *text);
[[nodiscard]] int words_add_patterns(struct words *list, const char *text);

enum words_of { WORDS_OF_NODES, WORDS_OF_USERS, WORDS_OF_PROGRAMS, WORDS_OF_PATHS, WORDS_OF_FEATURES };
/* -EINVAL: a pattern would not match what it seems to, and `why` continues a sentence about its line. */
[[nodiscard]] int words_check(const struct words *list, enum words_of of, char *why, size_t cap);

#define WORDS_NAME_MAX 256
bool words_group(const char *pattern, char ret[static WORDS_NAME_MAX]); /* is it @GROUP or %GROUP? ret: the name */
/* As words_match(), with groups. `excludes`: the group stands behind a !. */
typedef bool (*words_member)(void *arg, const char *user, const char *group, bool excludes);
bool words_match_user(const struct words *words, const char *user, words_member is_member, void *arg);

/* Is the word in the list? Words are patterns of fnmatch(3). A list with nothing but !PATTERNs takes all others. */
bool words_match(const struct words *words, const char *word);
/* The same for a process's name, which a program's whole name or path matches, too. */
bool words_match_program(const struct words *words, const char *comm);
bool words_exclude_some(const struct words *words);

#endif
