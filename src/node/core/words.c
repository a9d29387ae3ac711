/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads lists of words, and matches names against those that are patterns (words.h). */
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include "words.h"

#define COMM_BYTES 15
#define DIGITS "0123456789"
#define UID_DIGITS 5 /* Longer numbers are user names, as those of students. */
#define PATTERN_MAX 256 /* This is more than a line of the configuration file holds. */

int words_add(struct words *list, const char *text)
{
	size_t n = strlen(list->text), k;

	for (; *text; text += k) {
		text += strspn(text, " \t");
		k = strcspn(text, " \t");
		if (n + k + 2 > sizeof(list->text))
			return -E2BIG;
		if (k && n)
			list->text[n++] = ' ';
		memcpy(list->text + n, text, k);
		n += k;
		list->text[n] = '\0';
	}
	return 0;
}

static bool is_curly_quote(const char *s) /* These quotes are U+2018 to U+201F. */
{
	return !strncmp(s, "\xe2\x80", 2) && ((unsigned char)s[2] & 0xf8) == 0x98;
}

/* Copies one pattern, and returns its end: a blank, or a comma outside of brackets. */
static const char *copy_pattern(const char *text, char *to, size_t cap)
{
	bool in_brackets = false;
	size_t n = 0;

	for (; *text && !isblank((unsigned char)*text); text += is_curly_quote(text) ? 3 : 1) {
		char last = n ? to[n - 1] : '\0';

		if (*text == ',' && !in_brackets && last != '\\')
			break;
		in_brackets = *text == '[' || (in_brackets && (*text != ']' || last == ':'));
		if (n + 1 < cap && !is_curly_quote(text))
			to[n++] = *text;
	}
	to[n] = '\0';
	return text;
}

/* People also write "a, b", "! a" and "!a,b". Taken as they stand, such patterns would match nothing. */
int words_add_patterns(struct words *list, const char *text)
{
	char word[PATTERN_MAX] = "!", *pattern = word + 1;
	bool excludes = false;
	int r = 0;

	while (r == 0 && *(text += strspn(text, " \t,"))) {
		const char *bare;

		text = copy_pattern(text, pattern, sizeof(word) - 1);
		bare = pattern + (*pattern == '!');
		excludes |= bare != pattern;
		if (!*bare)
			continue;
		r = words_add(list, excludes && bare == pattern ? word : pattern);
		excludes &= *text == ',' && !isblank((unsigned char)text[1]);
	}
	return r;
}

/* A backslash may also stand for itself, as in the names of Active Directory. */
static bool fits(const char *pattern, const char *word)
{
	return fnmatch(pattern, word, 0) == 0 || fnmatch(pattern, word, FNM_NOESCAPE) == 0;
}

/* The kernel keeps neither a program's directory, nor more than COMM_BYTES of its name. */
static bool fits_program(const char *pattern, const char *comm)
{
	const char *slash = strrchr(pattern, '/'), *name = slash ? slash + 1 : pattern;

	if (fits(pattern, comm))
		return true;
	if (strlen(comm) == COMM_BYTES && !strncmp(name, comm, COMM_BYTES))
		return true;
	return !strcmp(name, comm);
}

bool words_group(const char *pattern, char ret[static WORDS_NAME_MAX])
{
	if (*pattern != '@' && *pattern != '%')
		return false;
	(void)snprintf(ret, WORDS_NAME_MAX, "%s", pattern + 1);
	for (char *blank = ret; (blank = strchr(blank, '?'));)
		*blank = ' ';
	return true;
}

static bool match(const struct words *words, const char *word, bool (*fit)(const char *, const char *),
		  words_member is_member, void *arg)
{
	char pattern[PATTERN_MAX], group[WORDS_NAME_MAX];
	const char *p;
	bool in = false, positive = false, out = false, excludes, hit;
	size_t n;

	for (p = words->text; *p; p += n + (p[n] == ' ')) {
		n = strcspn(p, " ");
		if (n >= sizeof(pattern))
			continue;
		memcpy(pattern, p, n);
		pattern[n] = '\0';
		excludes = *pattern == '!';
		if (is_member && words_group(pattern + excludes, group))
			hit = is_member(arg, word, group, excludes);
		else
			hit = fit(pattern + excludes, word);
		out |= excludes && hit;
		in |= !excludes && hit;
		positive |= !excludes;
	}
	return !out && (in || (!positive && *words->text));
}

bool words_match(const struct words *words, const char *word)
{
	return match(words, word, fits, nullptr, nullptr);
}

bool words_match_user(const struct words *words, const char *user, words_member is_member, void *arg)
{
	return match(words, user, fits, is_member, arg);
}

bool words_exclude_some(const struct words *words)
{
	return *words->text == '!' || strstr(words->text, " !");
}

bool words_match_program(const struct words *words, const char *comm)
{
	return match(words, comm, fits_program, nullptr, nullptr);
}

/* ---- patterns that read otherwise than they match ---------------------------------------------------------------- */

static bool is_regex(const char *p)
{
	return *p == '^' || strpbrk(p, "{}|") || !strcmp(p, ".*");
}

/* n[1-10] of Slurm and pdsh matches n1 and n0. [0-35-9] is what it seems to be. */
static bool has_number_range(const char *p)
{
	for (; (p = strpbrk(p, "[,")); p++) {
		size_t from = strspn(p + 1, DIGITS), to = 0;
		const char *end = p + 1 + from;
		bool is_range, is_in_list;

		if (*end == '-')
			to = strspn(end + 1, DIGITS);
		is_range = from && to && strchr("],", end[1 + to]);
		is_in_list = !to && strchr("],", *end) && (*p == ',' || *end == ',');
		if ((from > 1 || to > 1) && (is_range || is_in_list))
			return true;
	}
	return false;
}

static bool is_other_negation(const char *p)
{
	return strchr("-~+!", *p) || !strcasecmp(p, "not") || !strcasecmp(p, "except");
}

static bool is_all(const char *p)
{
	return !strcasecmp(p, "all") || !strcasecmp(p, "any") || !strcasecmp(p, "everyone") ||
	       !strcasecmp(p, "everybody");
}

static bool ends_in_backslash(const char *p)
{
	assert(*p);
	return p[strlen(p) - 1] == '\\';
}

static bool is_uid(const char *p)
{
	size_t n;
	bool is_short_number, is_range;

	p += strchr("@%", *p) != nullptr;
	n = strspn(p, DIGITS);
	is_short_number = n && n <= UID_DIGITS;
	is_range = p[n] == '-' && !p[n + 1 + strspn(p + n + 1, DIGITS)];
	return *p == '#' || strpbrk(p, "<>") || (is_short_number && (!p[n] || is_range));
}

static bool is_odd_group(const char *p)
{
	if (strchr("@%", *p))
		return !p[1] || strpbrk(p, "*[");
	return !strncasecmp(p, "group:", 6) || *p == ':';
}

static bool is_no_node(const char *p)
{
	bool has_two_dots = strchr(p, '.') != strrchr(p, '.');
	bool is_ipv4 = isdigit((unsigned char)*p) && !p[strspn(p, DIGITS ".*")] && has_two_dots;
	bool is_ipv6 = strchr(p, ':') && !strstr(p, "[:");

	return strpbrk(p, "/@%$") || is_ipv4 || is_ipv6;
}

static bool is_directory(const char *p)
{
	return strchr(p, '/') && (strpbrk(strrchr(p, '/'), "*?[") || !strrchr(p, '/')[1]);
}

static bool is_relative(const char *p)
{
	return *p != '/';
}

#define OF(kind) (1U << WORDS_OF_##kind)
#define OF_NAMES (OF(NODES) | OF(USERS) | OF(PROGRAMS) | OF(FEATURES))

static const struct {
	unsigned lists;
	bool (*is)(const char *pattern);
	const char *why;
} pitfalls[] = {
    {OF_NAMES | OF(PATHS), is_regex, "a pattern knows only *, ? and [a-z]"},
    {OF_NAMES | OF(PATHS), has_number_range, "[ ] stands for one character; for 1 to 12, write n[1-9] n1[0-2]"},
    {OF_NAMES | OF(PATHS), ends_in_backslash, "write ? for a blank, and indent a line that goes on"},
    {OF(NODES) | OF(USERS) | OF(FEATURES), is_other_negation, "write NAME to include, and !NAME to exclude"},
    {OF_NAMES, is_all, "write * for all"},
    {OF(USERS), is_uid, "users and groups go by their names, not their ids; a name of digits is written [1]234"},
    {OF(USERS), is_odd_group, "a group is written @NAME or %NAME, without patterns"},
    {OF(NODES), is_no_node, "nodes go by their names in godwit nodes, not by addresses or groups"},
    {OF(PROGRAMS), is_directory, "only a program's name counts, not its directory"},
    {OF(PATHS), is_relative, "write whole paths, as /dev/tty1; none can be excluded"},
};

int words_check(const struct words *list, enum words_of of, char *why, size_t cap)
{
	char text[WORDS_MAX], *word, *save = nullptr;

	memcpy(text, list->text, sizeof(text));
	for (word = strtok_r(text, " ", &save); word; word = strtok_r(nullptr, " ", &save)) {
		const char *pattern = word + (*word == '!' && word[1] && of != WORDS_OF_PATHS);

		for (size_t i = 0; i < ARRAY_SIZE(pitfalls); i++) {
			if (!(pitfalls[i].lists & 1U << of) || !pitfalls[i].is(pattern))
				continue;
			(void)snprintf(why, cap, "has %.60s, which would not match as it reads: %s", word,
				       pitfalls[i].why);
			return -EINVAL;
		}
	}
	return 0;
}
