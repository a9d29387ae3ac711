/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses a recipe for rule.h, also if it is a shell script.
 *
 * The parser knows only what the recipes of compilers use: sequences of simple commands, conditions, redirections to
 * files, and command substitution. Anything else keeps the recipe local, such as a background process, a loop, an
 * environment variable or the process id.
 */
#include "rule.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "base/cleanup.h"

#define DEPTH 4 /* of $(...) and (...) */
#define VARIABLES 8
#define SCRIPT "is a script that has to be run to know what it does"

struct script {
	struct make_scan *scan;
	const char *p;
	unsigned depth, n_names;
	char names[VARIABLES][32]; /* the variables that the script has set */
};

struct word {
	char text[PATH_MAX];
	size_t n;
	bool printed; /* The word contains a command's output, or a variable. */
	bool quoted;
};

static bool list(struct script *s, char end);

static bool refuse(struct script *s)
{
	char what[40];

	(void)snprintf(what, sizeof(what), "%.*s", (int)strcspn(s->p, "\n/"), s->p);
	return make_keep_local(s->scan, SCRIPT, what);
}

static bool add(struct script *s, struct word *w, char c)
{
	if (w->n + 1 >= sizeof(w->text))
		return refuse(s);
	w->text[w->n++] = c;
	w->text[w->n] = '\0';
	return true;
}

/* Parses a subshell, at whose end the working directory is restored. */
static bool subshell(struct script *s, char end)
{
	char dir[PATH_MAX];
	bool ok;

	if (++s->depth > DEPTH)
		return refuse(s);
	(void)snprintf(dir, sizeof(dir), "%s", s->scan->dir);
	ok = list(s, end);
	(void)snprintf(s->scan->dir, sizeof(s->scan->dir), "%s", dir);
	s->depth--;
	return ok;
}

/* ---- words ------------------------------------------------------------------------------------------------------ */

/* Parses a command substitution, whose output becomes part of the word. */
static bool printed(struct script *s, struct word *w, char end)
{
	struct make_tool outer = s->scan->tool;
	bool in_substitution = s->scan->in_substitution, ok;

	s->scan->tool = (struct make_tool){.kind = TOOL_NONE};
	s->scan->in_substitution = w->printed = true;
	ok = subshell(s, end);
	s->scan->tool = outer;
	s->scan->in_substitution = in_substitution;
	return ok && add(s, w, 'x');
}

static bool variable(struct script *s, struct word *w)
{
	bool braces = *s->p == '{';
	const char *name = s->p + braces;
	size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");
	char what[40];

	if (*name == '$')
		return make_keep_local(s->scan, "uses its process id", "$$");
	if (*name == '?' && !braces) {
		s->p++;
		return add(s, w, '0');
	}
	for (unsigned i = 0; i < s->n_names; i++)
		if (n && strlen(s->names[i]) == n && !memcmp(s->names[i], name, n) && (!braces || name[n] == '}')) {
			s->p = name + n + braces;
			w->printed = true;
			return add(s, w, 'x');
		}
	(void)snprintf(what, sizeof(what), "$%.*s", n ? (int)n : 1, name);
	return make_keep_local(s->scan, "uses variables that are not its own", what);
}

/* Parses what follows a '$'. */
static bool expansion(struct script *s, struct word *w)
{
	if (*s->p != '(')
		return variable(s, w);
	if (s->p[1] == '(')
		return refuse(s);
	s->p++;
	return printed(s, w, ')');
}

/* Parses from behind an opening double quote to behind the closing one. */
static bool in_quotes(struct script *s, struct word *w)
{
	bool ok = true;

	while (ok && *s->p != '"') {
		if (!*s->p)
			return refuse(s);
		if (*s->p == '$') {
			s->p++;
			ok = expansion(s, w);
		} else if (*s->p == '`') {
			s->p++;
			ok = printed(s, w, '`');
		} else {
			s->p += *s->p == '\\' && s->p[1] && strchr("$`\"\\\n", s->p[1]);
			ok = add(s, w, *s->p++);
		}
	}
	s->p++;
	return ok;
}

static bool word(struct script *s, struct word *w)
{
	bool ok = true;
	char c;

	w->n = 0;
	w->text[0] = '\0';
	w->printed = w->quoted = false;
	while (ok && (c = *s->p) && !strchr(" \t\n;&|<>()", c) && !(c == '`' && s->depth && s->scan->in_substitution)) {
		s->p++;
		switch (c) {
		case '\'':
			for (w->quoted = true; ok && *s->p != '\''; s->p++)
				ok = *s->p ? add(s, w, *s->p) : refuse(s);
			s->p++;
			break;
		case '"':
			w->quoted = true;
			ok = in_quotes(s, w);
			break;
		case '\\':
			if (*s->p != '\n')
				ok = *s->p ? add(s, w, *s->p) : refuse(s);
			s->p++;
			break;
		case '$':
			ok = *s->p != '\'' && *s->p != '"' ? expansion(s, w) : refuse(s);
			break;
		case '`':
			ok = printed(s, w, '`');
			break;
		case '[': /* Only the command [ is allowed. A pattern may miss files that are new to a node. */
			ok = !w->n && strchr(" \t", *s->p) ? add(s, w, c) : refuse(s);
			break;
		case '*':
		case '?':
		case '{':
		case '}':
			s->p--;
			ok = refuse(s);
			break;
		case '~':
			ok = w->n ? add(s, w, c) : refuse(s);
			break;
		default:
			ok = add(s, w, c);
		}
	}
	return ok && (!w->printed || !strstr(w->text, "..") || refuse(s));
}

/* ---- commands ---------------------------------------------------------------------------------------------------- */

/* Returns true if the word is an assignment. *ret then says whether the recipe may still leave. */
static bool assignment(struct script *s, struct word *w, bool *ret)
{
	static const char *const harmless[] = {"LC_ALL=", "LANG=", "LC_MESSAGES=", "CCACHE_"};
	size_t n = strspn(w->text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");

	if (!n || w->text[n] != '=' || s->scan->tool.kind != TOOL_NONE)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(harmless) && strncmp(w->text, "CCACHE_PREFIX", 13) != 0; i++)
		if (!strncmp(w->text, harmless[i], strlen(harmless[i]))) {
			*ret = true;
			return true;
		}
	w->text[n] = '\0';
	/* An environment variable may change what commands do, while a shell variable is only text. */
	bool is_shell_variable = strchr(";\n&", *s->p) && w->text[0] >= 'a';
	bool fits = s->n_names < VARIABLES && n < sizeof(*s->names);

	*ret = is_shell_variable && fits ? make_tool_piece(s->scan, w->text + n + 1)
					 : make_keep_local(s->scan, SCRIPT, w->text);
	if (*ret) {
		memcpy(s->names[s->n_names], w->text, n);
		s->names[s->n_names++][n] = '\0';
	}
	return true;
}

/* Parses >FILE, <FILE or 2>&1. fd is the descriptor that is redirected. */
static bool redirection(struct script *s, int fd)
{
	const char *begin = s->p;
	bool output = *s->p++ == '>';
	/* Appending to a file on NFS may lose what others append. */
	bool is_plain = *s->p != '<' && *s->p != '>' && *s->p != '(';
	struct word w;

	if (fd > 2 || !is_plain)
		return refuse(s);
	if (*s->p == '&') {
		s->p += 2;
		if ((s->p[-1] == '1' || s->p[-1] == '2') && strchr(" \t\n;&|)", *s->p))
			return true;
		s->p = begin;
		return refuse(s);
	}
	s->p += *s->p == '|';
	s->p += strspn(s->p, " \t");
	return word(s, &w) && w.n &&
	       (output ? make_tool_output(s->scan, w.text) : make_tool_path(s->scan, w.text, false));
}

static bool is_keyword(const struct make_scan *scan, const struct word *w)
{
	static const char *const words[] = {"if", "then", "else", "elif", "fi", "!"};

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (scan->tool.kind == TOOL_NONE && !w->quoted && !strcmp(w->text, words[i]))
			return true;
	return false;
}

static bool command_word(struct script *s)
{
	struct word w;
	bool may_leave;

	if (!word(s, &w))
		return false;
	if (is_keyword(s->scan, &w))
		return true;
	if (assignment(s, &w, &may_leave))
		return may_leave;
	if (s->scan->tool.kind == TOOL_NONE && w.printed) /* The program's name is computed. */
		return refuse(s);
	return make_tool_word(s->scan, w.text);
}

/* Parses one simple command, up to its separator. */
static bool command(struct script *s)
{
	bool ok = true;

	while (ok) {
		s->p += strspn(s->p, " \t");
		if (s->p[0] == '\\' && s->p[1] == '\n') {
			s->p += 2;
			continue;
		}
		if (!*s->p || strchr("\n;&|)", *s->p) || (*s->p == '`' && s->scan->in_substitution))
			break;
		if (*s->p == '(')
			return refuse(s);
		if (*s->p == '<' || *s->p == '>') {
			ok = redirection(s, *s->p == '>');
		} else if (*s->p >= '0' && *s->p <= '9' && (s->p[1] == '<' || s->p[1] == '>')) {
			s->p++;
			ok = redirection(s, s->p[-1] - '0');
		} else {
			ok = command_word(s);
		}
	}
	if (ok && s->scan->tool.kind == TOOL_CD && *s->p == '|' && s->p[1] != '|')
		return refuse(s);
	return ok && make_tool_end(s->scan);
}

static bool in_parentheses(struct script *s)
{
	s->p++;
	return subshell(s, ')');
}

/* Parses commands up to and including the character `end`. */
static bool list(struct script *s, char end)
{
	for (;;) {
		s->p += strspn(s->p, " \t\n;");
		if (*s->p == end) {
			s->p += end != '\0';
			return true;
		}
		if (*s->p == '#') {
			s->p += strcspn(s->p, "\n");
			continue;
		}
		if (!*s->p || *s->p == ')' || !(*s->p == '(' ? in_parentheses(s) : command(s)))
			return s->scan->rule->why ? false : refuse(s);
		s->p += strspn(s->p, " \t");
		if (*s->p == '&' && s->p[1] != '&')
			return make_keep_local(s->scan, "leaves a process behind", "&");
		if (*s->p == '&' || *s->p == '|')
			s->p += 1 + (s->p[1] == *s->p);
		else if (*s->p && *s->p != end && !strchr(";\n", *s->p))
			return refuse(s);
		if (s->p[0] == ';' && s->p[1] == ';')
			return refuse(s);
	}
}

/* ---- the whole --------------------------------------------------------------------------------------------------- */

/* Returns the script of `SHELL [OPTION...] -c SCRIPT`, or nullptr for any other command. */
static const char *script_of(char *const *argv)
{
	static const char *const shells[] = {"sh", "bash", "dash"};
	const char *name = strrchr(argv[0], '/');
	size_t n = 1, i;

	name = name ? name + 1 : argv[0];
	for (i = 0; i < ARRAY_SIZE(shells) && strcmp(shells[i], name) != 0; i++)
		;
	if (i == ARRAY_SIZE(shells))
		return nullptr;
	while (argv[n] && (argv[n][0] == '-' || !strcmp(argv[n - 1], "-o") || !strcmp(argv[n - 1], "pipefail")))
		n++;

	bool is_last_word = argv[n] && !argv[n + 1];
	bool follows_c = argv[n - 1][0] == '-' && argv[n - 1][1] != '-' && strchr(argv[n - 1], 'c');

	return is_last_word && follows_c ? argv[n] : nullptr;
}

/* A user who is told of a directory's last name alone would look for it in the makefile. */
static bool blame_variable(struct make_scan *scan, const char *assignment)
{
	(void)snprintf(scan->rule->what, sizeof(scan->rule->what), "%.*s", (int)strcspn(assignment, "="), assignment);
	return false;
}

/* Checks for variables that let other programs take part in a compiler's work. Environment modules set BASH_ENV, which
 * only bash reads, and not under the name of sh. Libtool and Nix's compilers are bash scripts. */
static bool environment(struct make_scan *scan, char *const *env, bool by_bash)
{
	static const char *const hooks[] = {
	    "LD_PRELOAD=",          "FAKEROOTKEY=",         "BASH_ENV=",         "LD_AUDIT=",
	    "DEPENDENCIES_OUTPUT=", "SUNPRO_DEPENDENCIES=", "CXX_MODULE_MAPPER="};

	for (; *env; env++) {
		if (!strchr("LFBDSC", **env) || (!by_bash && !strncmp(*env, "BASH_ENV=", strlen("BASH_ENV="))))
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
			if (!strncmp(*env, hooks[i], strlen(hooks[i])) && (*env)[strlen(hooks[i])])
				return make_keep_local(scan, "runs with what belongs to this machine", "") ||
				       blame_variable(scan, *env);
	}
	return true;
}

void make_rule(struct make_rule *ret, const char *file, char *const *argv, char *const *env)
{
	struct make_scan scan = {.rule = ret};
	struct script s = {.scan = &scan, .p = script_of(argv)};
	bool ok;

	ret->why = nullptr;
	ret->what[0] = ret->outputs[0] = '\0';
	if (!getcwd(scan.dir, sizeof(scan.dir)) || scan.dir[0] != '/') {
		(void)make_keep_local(&scan, "has no directory", argv[0]);
		return;
	}
	for (char *const *v = env; *v; v++)
		if (!strncmp(*v, "PATH=", 5))
			scan.path = *v + 5;
	if (s.p) {
		ok = list(&s, '\0');
	} else {
		ok = make_tool_word(&scan, strchr(file, '/') ? file : argv[0]);
		for (argv++; ok && *argv; argv++)
			ok = make_tool_word(&scan, *argv);
		ok = ok && make_tool_end(&scan);
	}
	if (ok && !scan.works)
		ret->why = "";
	else if (ok)
		(void)environment(&scan, env, scan.scripts || (s.p && !strcmp(basename(argv[0]), "bash")));
}
