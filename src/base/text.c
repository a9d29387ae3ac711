/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See text.h. */
#include "text.h"

#include <ctype.h>
#include <errno.h>
#include <iconv.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>
#include "cleanup.h"
#include "file.h"

constexpr char32_t UNICODE_LAST = 0x10ffff;
constexpr size_t UTF8_LONGEST = 4;

/* Returns the length of the result, or -errno. */
static ssize_t to_utf8(const char *encoding, const char *bytes, size_t n, char *out, size_t cap)
{
	iconv_t cd = iconv_open("UTF-8", encoding);
	char *in = (char *)(uintptr_t)bytes, *end = out;
	size_t r;

	if (cd == (iconv_t)-1)
		return -ENOTSUP;
	r = iconv(cd, &in, &n, &end, &cap);
	(void)iconv_close(cd);
	return r == (size_t)-1 ? -EILSEQ : end - out;
}

/* UTF-16 with its mark to UTF-8, which is at most half as long again. The C library has UCS-2 built in. Only surrogates
 * need its module for UTF-16, which a static program may be unable to load. */
static int from_utf16(const char *bytes, size_t n, char *out, size_t cap, size_t *ret_n, struct err *e)
{
	ssize_t r = to_utf8(bytes[0] == '\xff' ? "UCS-2LE" : "UCS-2BE", bytes, n, out, cap);

	if (r < 0)
		r = to_utf8("UTF-16", bytes, n, out, cap);
	if (r < 0)
		return err_set(e, (int)r, "it is in UTF-16, %s; save it as UTF-8",
			       r == -ENOTSUP ? "which cannot be read here" : "and damaged");
	*ret_n = (size_t)r;
	return 0;
}

/* How many bytes of a blank that does not break stand here? Editors and web pages have them where people mean " ". */
static size_t wide_blank(const char *p)
{
	static const char *const blanks[] = {"\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x87"};

	for (size_t i = 0; i < ARRAY_SIZE(blanks); i++)
		if (!strncmp(p, blanks[i], strlen(blanks[i])))
			return strlen(blanks[i]);
	return 0;
}

/* In place; it only becomes shorter. */
static void make_plain(char *text)
{
	const char *from = text;
	size_t k;

	if (!strncmp(from, "\xef\xbb\xbf", 3))
		from += 3;
	/* NOLINTNEXTLINE(clang-analyzer-core.uninitialized.Branch): the text is terminated */
	while (*from) {
		if ((k = wide_blank(from)) > 0) {
			*text++ = ' ';
			from += k;
		} else if (*from == '\r') {
			*text++ = '\n';
			from += from[1] == '\n' ? 2 : 1;
		} else {
			*text++ = *from++;
		}
	}
	*text = '\0';
}

static bool is_utf16(const char mark[static 2])
{
	return !memcmp(mark, "\xff\xfe", 2) || !memcmp(mark, "\xfe\xff", 2);
}

int text_decode(const char *bytes, size_t n, char **ret, struct err *e)
{
	bool wide = n >= 2 && is_utf16(bytes);
	size_t cap = wide ? n + n / 2 : n;
	_cleanup_free_ char *text = malloc(cap + 1);

	if (!text)
		return err_set(e, -ENOMEM, "out of memory");
	if (wide && from_utf16(bytes, n, text, cap, &n, e) < 0)
		return e->code;
	if (!wide && n)
		memcpy(text, bytes, n);
	text[n] = '\0';
	if (strlen(text) != n)
		return err_set(e, -EILSEQ, "it is no text in UTF-8: it has bytes that are zero");
	make_plain(text);
	*ret = take_ptr(text);
	return 0;
}

size_t text_without_comment(const char *line, size_t n)
{
	char quote = '\0';
	size_t i;

	for (i = 0; i < n; i++) {
		if (quote)
			quote = line[i] == quote ? '\0' : quote;
		else if (i && (line[i] == '"' || line[i] == '\'') && strchr(" \t=:", line[i - 1]))
			quote = line[i];
		else if ((line[i] == '#' || line[i] == ';') && (!i || line[i - 1] == ' ' || line[i - 1] == '\t'))
			break;
	}
	while (i && (line[i - 1] == ' ' || line[i - 1] == '\t'))
		i--;
	return i;
}

int text_decode_ascii(const char *bytes, size_t n, char **ret, struct err *e)
{
	size_t mark = n >= 2 && (!bytes[0] || !bytes[1]) ? 2 : 0; /* of UTF-16, which it lacks */
	_cleanup_free_ char *marked = malloc(mark + n + 1);

	if (!marked)
		return err_set(e, -ENOMEM, "out of memory");
	memcpy(marked, mark && bytes[0] ? "\xff\xfe" : "\xfe\xff", mark);
	memcpy(marked + mark, bytes, n);
	if (n >= 2 && is_utf16(marked))
		n -= n % 2; /* a script may have appended a line end of one byte */
	if (text_decode(marked, mark + n, ret, e) < 0)
		return e->code;
	for (char *p = *ret; *p; p++)
		*p = isascii(*p) ? *p : ' ';
	return 0;
}

int text_read(const char *path, size_t max, char **ret, struct err *e)
{
	_cleanup_free_ char *bytes = nullptr;
	size_t n = 0;
	int r = file_read_all(path, max, &bytes, &n);

	return r < 0 ? err_set(e, r, "it cannot be read: %s", strerror(-r)) : text_decode(bytes, n, ret, e);
}

/* Unlike mbrtoc32(), this conversion needs no locale, and the C library has it built in. */
char32_t text_next(const char **p)
{
	static thread_local iconv_t cd = (iconv_t)-1;
	wchar_t c = 0;
	char *in = (char *)(uintptr_t)*p, *out = (char *)&c;
	size_t n = strnlen(in, UTF8_LONGEST), cap = sizeof(c);

	if (isascii(*in))
		return (char32_t) * (*p)++;
	if (cd == (iconv_t)-1)
		cd = iconv_open("WCHAR_T", "UTF-8");
	if (cd != (iconv_t)-1)
		(void)iconv(cd, &in, &n, &out, &cap); /* it stops after one character, for lack of room */
	if (cap || (char32_t)c > UNICODE_LAST) {
		(*p)++;
		return '?';
	}
	*p = in;
	return (char32_t)c;
}

/* The locale C.UTF-8 comes with the C library. Without it, the program's own locale has to do. */
unsigned text_char_width(char32_t c)
{
	static thread_local locale_t utf8;
	locale_t before;
	int columns;

	if (isascii((int)c))
		return 1;
	if (!utf8)
		utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr) ?: LC_GLOBAL_LOCALE;
	before = uselocale(utf8);
	columns = wcwidth((wchar_t)c);
	(void)uselocale(before);
	return columns < 0 ? 1 : (unsigned)columns;
}

size_t text_width(const char *text)
{
	size_t columns = 0;

	while (*text)
		columns += text_char_width(text_next(&text));
	return columns;
}

size_t text_fitting(const char *text, size_t columns)
{
	const char *p = text, *end = text;

	for (size_t used = 0; *p && (used += text_char_width(text_next(&p))) <= columns;)
		end = p;
	return (size_t)(end - text);
}

char *text_repair(char *text)
{
	for (const char *p = text; *p;) {
		size_t at = (size_t)(p - text);
		char32_t c = text_next(&p);

		if (c == '?' || c < ' ' || c == 0x7f)
			text[at] = '?';
	}
	return text;
}

size_t text_control(const char *text)
{
	const unsigned char *p = (const unsigned char *)text;

	if ((*p && *p < ' ') || *p == 0x7f)
		return 1;
	if (*p == 0xc2 && p[1] >= 0x80 && p[1] <= 0x9f) /* the second set of controls, in UTF-8 */
		return 2;
	if (*p == 0xe2 && p[1] == 0x80)
		return p[2] == 0x8e || p[2] == 0x8f || (p[2] >= 0xaa && p[2] <= 0xae) ? 3 : 0;
	return *p == 0xe2 && p[1] == 0x81 && p[2] >= 0xa6 && p[2] <= 0xa9 ? 3 : 0;
}

void text_defuse(char *text)
{
	for (; *text; text++)
		memset(text, '?', text_control(text));
}
