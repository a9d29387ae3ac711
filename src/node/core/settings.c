/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the configuration file (settings.h; the table is settings.def). The lines themselves are libinih's.
 */
#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <ini.h>
#include <limits.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include "base/err.h"
#include "base/text.h"
#include "config.h"
#include "node.h"
#include "settings.h"

#define FILE_MAX_ (1U << 20) /* bytes */
#define LINE_MAX_ 199 /* Debian's libinih takes no longer line. Lists continue in indented lines. */
#define SPEED_LEAST 100 /* A speed up to this was meant as a factor or a percentage. */

enum when { LIVE, START };

struct setting {
	const char *section, *name, *def, *help;
	int (*parse)(const char *text, void *field, char *why, size_t cap);
	void (*print)(const void *field, char *buf, size_t cap);
	size_t offset, size;
	enum when when;
};

/* ---- kinds ------------------------------------------------------------------------------------------------------ */

static int complain_kind(char *why, size_t cap, const char *what)
{
	(void)snprintf(why, cap, "%s", what);
	return -EINVAL;
}

static int parse_text(const char *text, struct settings_text *field, char *why, size_t cap)
{
	if (strlen(text) >= sizeof(field->text))
		return complain_kind(why, cap, "is too long");
	(void)snprintf(field->text, sizeof(field->text), "%s", text);
	return 0;
}

/* The value is stored all the same, with the meaning that it has in version 0.1.1. */
static int misleads(char *why, size_t cap, const char *sentence)
{
	(void)complain_kind(why, cap, sentence);
	return -EDOM;
}

static bool means_none(const char *text)
{
	return !strcasecmp(text, "no") || !strcasecmp(text, "off") || !strcasecmp(text, "none") ||
	       !strcasecmp(text, "false");
}

static int parse_NAME(const char *text, void *field, char *why, size_t cap)
{
	if (*text && !config_name_ok(text))
		return complain_kind(why, cap, "is no name of a node: letters, digits and . _ - are");
	return parse_text(text, field, why, cap);
}

static int parse_ADDRESS(const char *text, void *field, char *why, size_t cap)
{
	if (strlen(text) > NODE_NAME_MAX)
		return complain_kind(why, cap, "is too long");
	if (parse_text(means_none(text) || !strcasecmp(text, "auto") ? "" : text, field, why, cap) < 0)
		return -EINVAL;
	if (!config_address_ok(text))
		return misleads(why, cap, "is not one address or name; a port belongs to `listen`");
	return 0;
}

static int parse_LISTEN(const char *text, void *field, char *why, size_t cap)
{
	struct node_config c = {0};

	if (*text && config_parse_listen(&c, text) < 0)
		return complain_kind(why, cap, "is no ADDRESS, ADDRESS:PORT or :PORT");
	return parse_text(text, field, why, cap);
}

static int parse_SERVE(const char *text, void *field, char *why, size_t cap)
{
	struct node_config c = {0};

	if (means_none(text))
		text = "";
	if (*text && (config_parse_listen(&c, text) < 0 || !c.port))
		return complain_kind(why, cap, "is no ADDRESS:PORT or :PORT");
	return parse_text(text, field, why, cap);
}

static int parse_CPUS(const char *text, void *field, char *why, size_t cap)
{
	uint32_t v = 0;

	if (strcmp(text, "0") != 0 && config_parse_milli(text, &v) < 0)
		return complain_kind(why, cap, "is no number of processors, as 2 or 0.5");
	*(uint32_t *)field = v;
	return 0;
}

static int parse_size(const char *text, uint64_t bare_least, uint64_t *field, char *why, size_t cap)
{
	int r = config_parse_bytes(text, bare_least, field);

	if (r == -ERANGE && config_parse_bytes(text, 0, field) == 0)
		return misleads(why, cap, "has no unit, and would be so many bytes; write it as 512M or 4G");
	if (r < 0)
		return complain_kind(why, cap, "is no amount of memory, as 512M or 4G");
	return 0;
}

/* These three kinds differ in the least number without a unit that is taken for bytes. */
static int parse_MEMORY(const char *text, void *field, char *why, size_t cap)
{
	return parse_size(text, NODE_MEMORY_BARE_LEAST, field, why, cap);
}

static int parse_RESERVE(const char *text, void *field, char *why, size_t cap)
{
	return parse_size(text, 1U << 20, field, why, cap);
}

static int parse_BYTES(const char *text, void *field, char *why, size_t cap)
{
	return parse_size(text, 4096, field, why, cap);
}

static int parse_COUNT(const char *text, void *field, char *why, size_t cap)
{
	char *end;
	unsigned long v = isdigit((unsigned char)*text) ? strtoul(text, &end, 10) : ULONG_MAX;

	if (v > 1000000 || *end)
		return complain_kind(why, cap, "is no whole number up to 1000000");
	*(uint32_t *)field = (uint32_t)v;
	return 0;
}

static int parse_SPEED(const char *text, void *field, char *why, size_t cap)
{
	static const char sentence[] = "is no speed: the standard machine has 10000, one twice as fast 20000";
	const uint32_t *v = field;

	if (parse_COUNT(text, field, why, cap) < 0)
		return complain_kind(why, cap, sentence);
	if (*v && *v <= SPEED_LEAST)
		return misleads(why, cap, sentence);
	return 0;
}

static int parse_SECONDS(const char *text, void *field, char *why, size_t cap)
{
	if (parse_COUNT(text, field, why, cap) < 0 && config_parse_seconds(text, field) < 0)
		return complain_kind(why, cap, "is no time, as 90s, 10m or 2h");
	return 0;
}

static int parse_DAYS(const char *text, void *field, char *why, size_t cap)
{
	uint32_t seconds;

	if (parse_COUNT(text, field, why, cap) == 0)
		return 0;
	if (config_parse_seconds(text, &seconds) < 0 || seconds % 86400)
		return complain_kind(why, cap, "is no whole number of days");
	*(uint32_t *)field = seconds / 86400;
	return 0;
}

static const struct {
	char unit;
	unsigned seconds;
} times[] = {{'d', 86400}, {'h', 3600}, {'m', 60}, {'s', 1}};

static int parse_PATIENCE(const char *text, void *field, char *why, size_t cap)
{
	uint32_t v;

	if (config_parse_seconds(text, &v) < 0 || v < PATIENCE_MIN || v > PATIENCE_MAX)
		return complain_kind(why, cap, "is no time between 10s and 7d, as 90s, 15m or 12h");
	*(uint32_t *)field = v;
	return 0;
}

static int parse_PROGRAM(const char *text, void *field, char *why, size_t cap)
{
	if (*text && *text != '/')
		return complain_kind(why, cap, "is no path from the root on");
	if (parse_text(text, field, why, cap) < 0)
		return -EINVAL;
	if (strpbrk(text, " \t") && access(text, F_OK) < 0 && errno != EACCES)
		return misleads(why, cap, "is no file; the program takes no arguments here, so put them into a script");
	return 0;
}

static int parse_DIRECTORY(const char *text, void *field, char *why, size_t cap)
{
	if (*text != '/')
		return complain_kind(why, cap, "is no path from the root on");
	return parse_text(text, field, why, cap);
}

static int parse_SHARE(const char *text, void *field, char *why, size_t cap)
{
	int percent = checkpoint_share_parse(text);

	if (percent < 0)
		return complain_kind(why, cap, "is no whole percentage up to 50%");
	*(uint32_t *)field = (uint32_t)percent;
	return 0;
}

static int parse_SWITCH(const char *text, void *field, char *why, size_t cap)
{
	static const char *const words[][2] = {{"no", "yes"}, {"false", "true"}, {"off", "on"}, {"0", "1"}};

	for (size_t i = 0; i < 2 * ARRAY_SIZE(words); i++)
		if (!strcasecmp(text, words[i / 2][i % 2])) {
			*(bool *)field = i % 2;
			return 0;
		}
	return complain_kind(why, cap, "is neither yes nor no");
}

static int parse_list(const char *text, enum words_of of, struct words *field, char *why, size_t cap)
{
	struct words more = {""};

	if (words_add_patterns(&more, text) < 0 || words_add(field, more.text) < 0)
		return complain_kind(why, cap, "makes the list too long");
	return words_check(&more, of, why, cap) < 0 ? -EDOM : 0;
}

static int parse_NODES(const char *text, void *field, char *why, size_t cap)
{
	return parse_list(text, WORDS_OF_NODES, field, why, cap);
}

static int parse_USERS(const char *text, void *field, char *why, size_t cap)
{
	return parse_list(text, WORDS_OF_USERS, field, why, cap);
}

static int parse_PROGRAMS(const char *text, void *field, char *why, size_t cap)
{
	return parse_list(text, WORDS_OF_PROGRAMS, field, why, cap);
}

static int parse_PATHS(const char *text, void *field, char *why, size_t cap)
{
	return parse_list(means_none(text) ? "" : text, WORDS_OF_PATHS, field, why, cap);
}

/* Manuals write SSE4.1 for what the kernel calls sse4_1. */
static int parse_FEATURES(const char *text, void *field, char *why, size_t cap)
{
	char own[LINE_MAX_ + 1] = "";

	for (size_t i = 0; i < LINE_MAX_ && text[i]; i++)
		own[i] = (char)(text[i] == '.' ? '_' : tolower((unsigned char)text[i]));
	return parse_list(own, WORDS_OF_FEATURES, field, why, cap);
}

static int parse_SHARED(const char *text, void *field, char *why, size_t cap)
{
	struct words list = {""};
	char own[LINE_MAX_ + 1];
	bool on;

	(void)snprintf(own, sizeof(own), "%s", text);
	for (char *comma = own; (comma = strchr(comma, ',')); comma++)
		if (strchr("/ \t", comma[1]))
			*comma = ' ';
	text = own;
	if (parse_SWITCH(text, &on, why, cap) == 0)
		text = on ? "yes" : "no";
	else if (*text != '/')
		return complain_kind(why, cap, "is neither yes, no nor a list of absolute paths");
	if (words_add(&list, text) < 0 || strlen(list.text) > WORDS_MAX / 2)
		return complain_kind(why, cap, "makes the list too long");
	for (const char *blank = list.text; (blank = strchr(blank, ' ')); blank++)
		if (blank[1] != '/')
			return complain_kind(why, cap, "has a path that is not absolute");
	*(struct words *)field = list;
	if (strpbrk(text, "*?{"))
		return misleads(why, cap, "has a pattern; name the directories themselves");
	return 0;
}

static const char *const owner_words[] = {"nothing", "yield", "block", "expel"};

static int parse_OWNER(const char *text, void *field, char *why, size_t cap)
{
	char none[80] = "is none of";
	size_t n = strlen(none);
	unsigned i;

	for (i = 0; i < ARRAY_SIZE(owner_words) && strcasecmp(text, owner_words[i]) != 0; i++)
		n += (size_t)snprintf(none + n, sizeof(none) - n, "%s %s", i ? "," : "", owner_words[i]);
	if (i == ARRAY_SIZE(owner_words))
		return complain_kind(why, cap, none);
	*(enum owner_then *)field = (enum owner_then)i;
	return 0;
}

static void print_NAME(const void *field, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s", ((const struct settings_text *)field)->text);
}

#define print_ADDRESS print_NAME
#define print_LISTEN print_NAME
#define print_SERVE print_NAME
#define print_PROGRAM print_NAME
#define print_DIRECTORY print_NAME

static void print_CPUS(const void *field, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%g", *(const uint32_t *)field / 1000.0);
}

static void print_BYTES(const void *field, char *buf, size_t cap)
{
	static const char *const units[] = {"B", "K", "M", "G", "T"};
	uint64_t v = *(const uint64_t *)field;
	unsigned unit = 0;

	while (v && v % 1024 == 0 && unit < 4) {
		v /= 1024;
		unit++;
	}
	(void)snprintf(buf, cap, "%llu%s", (unsigned long long)v, v ? units[unit] : "");
}

#define print_MEMORY print_BYTES
#define print_RESERVE print_BYTES

static void print_COUNT(const void *field, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%u", *(const uint32_t *)field);
}

#define print_SECONDS print_COUNT
#define print_SPEED print_COUNT
#define print_DAYS print_COUNT

static void print_PATIENCE(const void *field, char *buf, size_t cap)
{
	uint32_t v = *(const uint32_t *)field;
	size_t i = 0;

	while (v % times[i].seconds)
		i++;
	(void)snprintf(buf, cap, "%u%c", v / times[i].seconds, times[i].unit);
}

static void print_SHARE(const void *field, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%u%%", *(const uint32_t *)field);
}

static void print_SWITCH(const void *field, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s", *(const bool *)field ? "yes" : "no");
}

static void print_WORDS(const void *field, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s", ((const struct words *)field)->text);
}

#define print_SHARED print_WORDS
#define print_NODES print_WORDS
#define print_USERS print_WORDS
#define print_PROGRAMS print_WORDS
#define print_PATHS print_WORDS
#define print_FEATURES print_WORDS

static void print_OWNER(const void *field, char *buf, size_t cap)
{
	assert(*(const enum owner_then *)field < ARRAY_SIZE(owner_words));
	(void)snprintf(buf, cap, "%s", owner_words[*(const enum owner_then *)field]);
}

/* ---- the table -------------------------------------------------------------------------------------------------- */

static const struct setting table[] = {
#define SECTION(section, help)
#define SETTING(sec, nam, kind, d, w, h)                            \
	{.section = #sec,                                           \
	 .name = #nam,                                              \
	 .def = (d),                                                \
	 .help = (h),                                               \
	 .parse = parse_##kind,                                     \
	 .print = print_##kind,                                     \
	 .offset = offsetof(struct settings, sec##_##nam),          \
	 .size = sizeof(((struct settings *)nullptr)->sec##_##nam), \
	 .when = (w)},
#include "settings.def"
#undef SETTING
#undef SECTION
};

static const struct {
	const char *name, *help;
} sections[] = {
#define SECTION(section, help) {#section, help},
#define SETTING(section, name, kind, def, when, help)
#include "settings.def"
#undef SETTING
#undef SECTION
};

static void *field_of(const struct setting *t, struct settings *s)
{
	assert(t->offset + t->size <= sizeof(*s));
	return (char *)s + t->offset;
}

/* "keep-cpus" in the file is keep_cpus here; people write both. */
static char table_letter(char c)
{
	return (char)(c == '-' ? '_' : tolower((unsigned char)c));
}

static bool same_name(const char *in_file, const char *name)
{
	for (; *in_file && *name; in_file++, name++)
		if (table_letter(*in_file) != *name)
			return false;
	return !*in_file && !*name;
}

void settings_init(struct settings *ret)
{
	char why[64];
	size_t i;

	memset(ret, 0, sizeof(*ret));
	for (i = 0; i < ARRAY_SIZE(table); i++)
		if (table[i].parse(table[i].def, field_of(&table[i], ret), why, sizeof(why)) < 0)
			abort(); /* A unit test parses every default. */
	policy_params_init(&ret->policy);
}

/* ---- reading ---------------------------------------------------------------------------------------------------- */

struct reading {
	struct settings *to;
	const char *path;
	const char *rest; /* This points at the next line of the file. */
	unsigned line, mistakes;
	bool stored; /* The caller is settings_load_stored(). */
	bool continues; /* The line is indented, and continues a value. */
	bool seen[ARRAY_SIZE(table)]; /* These settings have occurred in this file. */
	settings_complain complain;
	void *arg;
};

_printf_(2, 3) static void mistake(struct reading *r, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	r->mistakes++;
	r->complain(r->arg, r->path, r->line, text, false);
}

/* Released versions accepted such a line silently, so it must not keep a daemon from starting. */
static void warn(const struct reading *r, const char *sentence)
{
	r->complain(r->arg, r->path, r->line, sentence, true);
}

/* This check lets every malformed line of a file be reported. libinih would report only the first. */
static bool is_line(const char *s)
{
	s += strspn(s, " \t\r\n");
	if (*s == '[')
		return strchr(s, ']') != nullptr;
	return !*s || *s == '#' || *s == ';' || strpbrk(s, "=:") != nullptr;
}

static bool known_section(const char *name)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(sections); i++)
		if (!strcasecmp(sections[i].name, name))
			return true;
	return !strcasecmp(name, "policy");
}

/* Spells the name of a parameter as the planner's table does. */
static void param_name(char *buf, size_t cap, const char *name, size_t n)
{
	size_t i;

	for (i = 0; i < n && i + 1 < cap; i++)
		buf[i] = table_letter(name[i]);
	buf[i] = '\0';
}

/* Returns true if an indented line starts a section or a setting, since people like to indent those. A word that
 * continues a list is never one of our names followed by =, and no pattern looks like a section. */
static bool starts_entry(const char *s)
{
	size_t n = strcspn(s, *s == '[' ? "]\n" : " \t=:\n"), i;
	char name[64];

	if (n >= sizeof(name))
		return false;
	if (*s == '[') {
		(void)snprintf(name, sizeof(name), "%.*s", (int)n - 1, s + 1);
		return s[n] == ']' && known_section(name);
	}
	i = n + strspn(s + n, " \t");
	if (s[i] != '=' && s[i] != ':')
		return false;
	(void)snprintf(name, sizeof(name), "%.*s", (int)n, s);
	for (i = 0; i < ARRAY_SIZE(table); i++)
		if (same_name(name, table[i].name))
			return true;
	param_name(name, sizeof(name), s, n);
	for (i = 0; policy_param_at(i); i++)
		if (!strcmp(policy_param_at(i)->name, name))
			return true;
	return false;
}

static char *next_line(char *buf, int cap, void *stream)
{
	struct reading *r = stream;
	size_t blanks = strspn(r->rest, " \t"), all, n;

	if (!*r->rest)
		return nullptr;
	r->line++;
	r->continues = blanks && !starts_entry(r->rest + blanks);
	if (!r->continues)
		r->rest += blanks;
	all = strcspn(r->rest, "\n");
	n = text_without_comment(r->rest, all);
	if (n > LINE_MAX_ || (int)n > cap - 2) {
		mistake(r, "the line is longer than %d characters; a list may go on in indented lines", LINE_MAX_ - 1);
		n = 0;
	}
	(void)snprintf(buf, (size_t)cap, "%.*s\n", (int)n, r->rest);
	r->rest += all + (r->rest[all] == '\n');
	if (!r->continues && !is_line(buf)) {
		mistake(r, "the line is neither [section] nor NAME = VALUE");
		(void)snprintf(buf, (size_t)cap, "\n");
	}
	if (*buf == '[' && strchr(buf, ']')[1] != '\n')
		warn(r, "what follows the section's name is ignored; give it a line of its own");
	return buf;
}

static void take_param(struct reading *r, const char *name, const char *value)
{
	const struct policy_param_info *info;
	char own[64];
	size_t i;
	int k;

	if (r->continues)
		warn(r, "the line is indented, so it replaces the value in the line above");
	param_name(own, sizeof(own), name, strlen(name));
	k = policy_param_set(&r->to->policy, own, value);
	if (k == -ENOENT) {
		mistake(r, "[policy] has no parameter %.60s (docs/configuration.md lists them)", name);
		return;
	}
	for (i = 0; k < 0 && (info = policy_param_at(i)); i++)
		if (!strcmp(info->name, own))
			mistake(r, "%s is from %u to %u %s, not \"%.40s\"", name, info->min, info->max, info->unit,
				value);
}

static void note_misleading(const struct reading *r, const char *value, const char *why)
{
	char sentence[ERR_TEXT_MAX];

	(void)snprintf(sentence, sizeof(sentence), "\"%.60s\" %s", value, why);
	warn(r, sentence);
	if (!r->to->misleading[0])
		(void)snprintf(r->to->misleading, sizeof(r->to->misleading), "%s:%u: %s", r->path, r->line, sentence);
}

/* Returns true for a list of patterns, which may continue in indented lines. */
static bool can_continue(const struct setting *t)
{
	return t->print == print_WORDS && t->parse != parse_SHARED;
}

static void take_setting(struct reading *r, size_t i, const char *value)
{
	const struct setting *t = &table[i];
	char why[240];
	int wrong;

	if (r->seen[i] && !r->continues) {
		mistake(r, "%s is said twice in this file", t->name);
		return;
	}
	if (r->continues && !can_continue(t)) {
		mistake(r, "the line is indented, which only lists are that go on");
		return;
	}
	if (!r->seen[i] && can_continue(t))
		memset(field_of(t, r->to), 0, t->size); /* The list replaces the default, or that of another file. */
	if (r->continues && strchr(value, '='))
		warn(r, "the line is indented and names no setting, so its words go into the list above");
	r->seen[i] = true;
	wrong = t->parse(value, field_of(t, r->to), why, sizeof(why));
	if (wrong == -EDOM && r->stored)
		note_misleading(r, value, why);
	else if (wrong)
		mistake(r, "\"%.60s\" %s", value, why);
}

/* Copies the value to buf, without the quotes around the whole or, in a list, around each word. */
static const char *strip_quotes(const char *value, char *buf, size_t cap)
{
	size_t n = 0, k;

	for (; *value && n + 1 < cap; value += k) {
		char quote = *value;

		k = 1;
		if ((quote == '"' || quote == '\'') && strchr(value + 1, quote)) {
			k = strcspn(value + 1, (char[]){quote, '\0'}) + 2;
			n += (size_t)snprintf(buf + n, cap - n, "%.*s", (int)k - 2, value + 1);
		} else {
			buf[n++] = *value;
		}
	}
	buf[MIN(n, cap - 1)] = '\0';
	return buf;
}

static int take_line(void *user, const char *section, const char *name, const char *text)
{
	struct reading *r = user;
	char own[LINE_MAX_ + 1];
	const char *value = strip_quotes(text, own, sizeof(own));
	size_t i;

	for (i = 0; i < ARRAY_SIZE(table); i++)
		if (!strcasecmp(section, table[i].section) && same_name(name, table[i].name)) {
			take_setting(r, i, value);
			return 1;
		}
	if (!*section)
		mistake(r, "%.60s stands before the first [section]", name);
	else if (!known_section(section))
		mistake(r, "there is no section [%.60s]", section);
	else if (!strcasecmp(section, "policy"))
		take_param(r, name, value);
	else
		mistake(r, "[%s] has no setting %.60s (godwitd --show-config lists them)", section, name);
	return 1;
}

/* Returns 0, or -errno after reporting a mistake. A missing file is a mistake only if it is needed. */
static int read_file(struct reading *r, const char *path, bool needed)
{
	_cleanup_free_ char *text = nullptr;
	struct err e = {0};
	int line;

	r->path = path;
	r->line = 0;
	memset(r->seen, 0, sizeof(r->seen));
	if (text_read(path, FILE_MAX_, &text, &e) < 0) {
		if (needed || e.code != -ENOENT)
			mistake(r, "%s", e.text);
		return e.code;
	}
	r->rest = text;
	line = ini_parse_stream(next_line, r, take_line, r);
	if (line > 0) {
		r->line = (unsigned)line;
		mistake(r, "the line is neither [section] nor NAME = VALUE");
	} else if (line < 0) {
		r->line = 0;
		mistake(r, "out of memory");
	}
	return 0;
}

static int is_drop_in(const struct dirent *d)
{
	size_t n = strlen(d->d_name);

	return *d->d_name != '.' && n > 5 && !strcmp(d->d_name + n - 5, ".conf");
}

static unsigned load(struct reading r, bool needed, struct settings *ret, unsigned *ret_files)
{
	_cleanup_free_ struct settings *s = malloc(sizeof(*s));
	const char *path = r.path;
	struct dirent **found = nullptr;
	unsigned files = 0;
	char dir[512], file[800];
	int i, n;

	if (!s) {
		mistake(&r, "out of memory");
		return r.mistakes;
	}
	r.to = s;
	settings_init(s);
	files += read_file(&r, path, needed) == 0;
	(void)snprintf(dir, sizeof(dir), "%s.d", path);
	n = scandir(dir, &found, is_drop_in, alphasort);
	if (n < 0 && errno != ENOENT && errno != ENOTDIR) {
		r.path = dir;
		r.line = 0;
		mistake(&r, "it cannot be read: %s", strerror(errno));
	}
	for (i = 0; i < n; i++) {
		(void)snprintf(file, sizeof(file), "%s/%s", dir, found[i]->d_name);
		free(found[i]);
		files += read_file(&r, file, true) == 0;
	}
	free(found);
	if (!r.mistakes)
		*ret = *s;
	if (ret_files)
		*ret_files = files;
	return r.mistakes;
}

unsigned settings_load(const char *path, bool needed, struct settings *ret, unsigned *ret_files,
		       settings_complain complain, void *arg)
{
	return load((struct reading){.path = path, .complain = complain, .arg = arg}, needed, ret, ret_files);
}

unsigned settings_load_stored(const char *path, bool needed, struct settings *ret, unsigned *ret_files,
			      settings_complain complain, void *arg)
{
	return load((struct reading){.path = path, .stored = true, .complain = complain, .arg = arg}, needed, ret,
		    ret_files);
}

/* ---- writing ---------------------------------------------------------------------------------------------------- */

static void show_name(FILE *out, const char *name)
{
	for (; *name; name++)
		(void)fputc(*name == '_' ? '-' : *name, out);
}

/* A list that is too long for one line continues in indented lines. */
static void show_value(FILE *out, const char *value)
{
	size_t n, column = 40;

	for (; *value; value += n + (value[n] == ' ')) {
		n = strcspn(value, " ");
		if (column + n + 1 > LINE_MAX_ - 20) {
			(void)fputs("\n ", out);
			column = 1;
		}
		(void)fprintf(out, " %.*s", (int)n, value);
		column += n + 1;
	}
	(void)fputc('\n', out);
}

static void show_section(const struct settings *s, const char *section, FILE *out)
{
	char value[WORDS_MAX];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(table); i++) {
		const struct setting *t = &table[i];

		if (strcmp(t->section, section) != 0)
			continue;
		t->print((const char *)s + t->offset, value, sizeof(value));
		(void)fprintf(out, "\n# %s%s\n%s", t->help, t->when == START ? " (when godwitd starts)" : "",
			      strcmp(value, t->def) != 0 ? "" : "#");
		show_name(out, t->name);
		(void)fputs(" =", out);
		show_value(out, value);
	}
}

void settings_show(const struct settings *s, FILE *out)
{
	const struct policy_param_info *info;
	uint32_t v;
	size_t i;

	(void)fputs("# Godwit: the configuration of a node. A line with a # before it tells the default.\n"
		    "# `godwitd --check-config` looks for mistakes, `godwit node reload` has them taken over.\n"
		    "# NAME.conf in the directory godwit.conf.d counts more than this file, the last one most.\n",
		    out);
	for (i = 0; i < ARRAY_SIZE(sections); i++) {
		(void)fprintf(out, "\n[%s]\n# %s\n", sections[i].name, sections[i].help);
		show_section(s, sections[i].name, out);
	}
	(void)fputs("\n[policy]\n# How this node decides; docs/policy.md explains each.\n", out);
	for (i = 0; (info = policy_param_at(i)); i++) {
		v = *(const uint32_t *)((const char *)&s->policy + info->offset);
		(void)fprintf(out, "\n# %s (%u to %u %s)\n%s", info->help, info->min, info->max, info->unit,
			      v == info->def ? "#" : "");
		show_name(out, info->name);
		(void)fprintf(out, " = %u\n", v);
	}
}

void settings_late(const struct settings *a, const struct settings *b, void (*fn)(void *arg, const char *name),
		   void *arg)
{
	char name[80];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(table); i++)
		if (table[i].when == START &&
		    memcmp((const char *)a + table[i].offset, (const char *)b + table[i].offset, table[i].size) != 0) {
			(void)snprintf(name, sizeof(name), "[%s] %s", table[i].section, table[i].name);
			fn(arg, name);
		}
}
