/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads lists of words, and matches names against those that are patterns (words.h). */
#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include "words.h"

#define COMM_BYTES 15
#define PATTERN_MAX 256 /* more than a line of the configuration file holds */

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

static bool is_curly_quote(const char *s) /* U+2018 to U+201F */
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

/* The kernel keeps neither a program's directory, nor more of its name than so many bytes. */
static bool fits_program(const char *pattern, const char *comm)
{
	const char *slash = strrchr(pattern, '/'), *name = slash ? slash + 1 : pattern;

	if (fits(pattern, comm))
		return true;
	if (strlen(comm) == COMM_BYTES && !strncmp(name, comm, COMM_BYTES))
		return true;
	return !strcmp(name, comm);
}

static bool match(const struct words *words, const char *word, bool (*fit)(const char *, const char *))
{
	char pattern[PATTERN_MAX];
	const char *p;
	bool in = false, positive = false, out = false;
	size_t n;

	for (p = words->text; *p; p += n + (p[n] == ' ')) {
		n = strcspn(p, " ");
		if (n >= sizeof(pattern))
			continue;
		memcpy(pattern, p, n);
		pattern[n] = '\0';
		if (*pattern == '!')
			out |= fit(pattern + 1, word);
		else
			in |= fit(pattern, word);
		positive |= *pattern != '!';
	}
	return !out && (in || (!positive && *words->text));
}

bool words_match(const struct words *words, const char *word)
{
	return match(words, word, fits);
}

bool words_exclude_some(const struct words *words)
{
	return *words->text == '!' || strstr(words->text, " !");
}

bool words_match_program(const struct words *words, const char *comm)
{
	return match(words, comm, fits_program);
}
