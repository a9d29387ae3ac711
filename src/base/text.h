/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Text files as people save them: with a byte-order mark, in UTF-16, with the line ends of Windows, with blanks that do
 * not break.
 * Promise: the same text gives the same bytes, however it was saved; lines keep their numbers. Must not: guess what no
 * mark says; a file that is no text is an error.
 */
#ifndef GODWIT_BASE_TEXT_H
#define GODWIT_BASE_TEXT_H

#include <stddef.h>
#include <uchar.h>
#include "err.h"

/* The whole file as UTF-8, each line ending with \n, without a mark; the caller frees it. -errno with e, a sentence
 * without the file's name; -EFBIG above max bytes. */
[[nodiscard]] int text_read(const char *path, size_t max, char **ret, struct err *e);
/* Returns the length of a line of n bytes without its comment and the blanks at its end. A comment starts with ; or #
 * at the start or behind a blank, unless that stands in quotes. */
size_t text_without_comment(const char *line, size_t n);
/* As text_read(), for n bytes that were read already. */
[[nodiscard]] int text_decode(const char *bytes, size_t n, char **ret, struct err *e);
/* The same for a key or token, which is ASCII. So UTF-16 needs no mark, and all other characters become blanks. */
[[nodiscard]] int text_decode_ascii(const char *bytes, size_t n, char **ret, struct err *e);

/* The next four take UTF-8, whatever the user's locale is. A byte that begins no character counts as '?'. */
char32_t text_next(const char **p); /* returns the character at *p, which is not the end, and steps over it */
unsigned text_char_width(char32_t c); /* columns on a terminal: 0, 1 or 2 */
size_t text_width(const char *text);
size_t text_fitting(const char *text, size_t columns); /* bytes of the longest beginning that is no wider */
/* Makes any bytes fit for JSON: controls of ASCII and bytes that are not UTF-8 become '?'. Returns text. */
char *text_repair(char *text);

/* How many bytes at p are one character that commands a terminal, or turns round the order in which it shows text? */
size_t text_control(const char *p);
void text_defuse(char *text); /* each such byte becomes '?' */

#endif
