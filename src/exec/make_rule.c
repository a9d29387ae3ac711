/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See make_rule.h: what a recipe consists of, also when it is a script.
 *
 * Of the language of shells that is read which recipes of compilers have: simple commands, one behind the other, also
 * under conditions, redirections to files, and text that other commands print. Whatever else stands there, such as a
 * background process, a loop, a variable of the environment or the process id, makes the recipe run here.
 */
#include "make_rule.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../base/cleanup.h"

#define DEPTH 4 /* of $(...) and (...) */
#define VARIABLES 8
#define SCRIPT "is a script that has to be run to know what it does"

struct script {
	struct make_look *l;
	const char *p;
	unsigned depth, n_names;
	char names[VARIABLES][32]; /* variables that it has set itself */
};

struct word {
	char text[PATH_MAX];
	size_t n;
	bool printed; /* a part of it is what a command has printed, or a variable's */
	bool quoted;
};

static bool list(struct script *s, char end);

static bool refuse(struct script *s)
{
	char what[40];

	(void)snprintf(what, sizeof(what), "%.*s", (int)strcspn(s->p, "\n/"), s->p);
	return make_here(s->l, SCRIPT, what);
}

static bool add(struct script *s, struct word *w, char c)
{
	if (w->n + 1 >= sizeof(w->text))
		return refuse(s);
	w->text[w->n++] = c;
	w->text[w->n] = '\0';
	return true;
}

/* A cd in it lasts up to its end. */
static bool subshell(struct script *s, char end)
{
	char dir[PATH_MAX];
	bool ok;

	if (++s->depth > DEPTH)
		return refuse(s);
	(void)snprintf(dir, sizeof(dir), "%s", s->l->dir);
	ok = list(s, end);
	(void)snprintf(s->l->dir, sizeof(s->l->dir), "%s", dir);
	s->depth--;
	return ok;
}

/* ---- what stands for text ---------------------------------------------------------------------------------------- */

/* The commands between `...` or $(...), whose words become parts of a word. */
static bool printed(struct script *s, struct word *w, char end)
{
	struct make_tool outer = s->l->tool;
	bool sub = s->l->sub, ok;

	s->l->tool = (struct make_tool){.kind = TOOL_NONE};
	s->l->sub = w->printed = true;
	ok = subshell(s, end);
	s->l->tool = outer;
	s->l->sub = sub;
	return ok && add(s, w, 'x');
}

static bool variable(struct script *s, struct word *w)
{
	bool braces = *s->p == '{';
	const char *name = s->p + braces;
	size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");
	char what[40];

	if (*name == '$')
		return make_here(s->l, "uses its process id", "$$");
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
	return make_here(s->l, "uses variables that are not its own", what);
}

/* Behind a '$'. */
static bool expansion(struct script *s, struct word *w)
{
	if (*s->p != '(')
		return variable(s, w);
	if (s->p[1] == '(')
		return refuse(s);
	s->p++;
	return printed(s, w, ')');
}

/* Behind the first quote, to behind the last one. */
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
	while (ok && (c = *s->p) && !strchr(" \t\n;&|<>()", c) && !(c == '`' && s->depth && s->l->sub)) {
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
		case '[': /* the command; otherwise names of files that a node may not have heard of yet */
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

/* NAME=...: true with *ret, which says whether it may stand there. */
static bool assignment(struct script *s, struct word *w, bool *ret)
{
	static const char *const harmless[] = {"LC_ALL=", "LANG=", "LC_MESSAGES=", "CCACHE_"};
	size_t n = strspn(w->text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789");

	if (!n || w->text[n] != '=' || s->l->tool.kind != TOOL_NONE)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(harmless) && strncmp(w->text, "CCACHE_PREFIX", 13) != 0; i++)
		if (!strncmp(w->text, harmless[i], strlen(harmless[i]))) {
			*ret = true;
			return true;
		}
	w->text[n] = '\0';
	/* A variable of the environment may change what commands do; one of the script itself is text. */
	*ret = strchr(";\n&", *s->p) && w->text[0] >= 'a' && s->n_names < VARIABLES && n < sizeof(*s->names)
		   ? make_tool_piece(s->l, w->text + n + 1)
		   : make_here(s->l, SCRIPT, w->text);
	if (*ret) {
		memcpy(s->names[s->n_names], w->text, n);
		s->names[s->n_names++][n] = '\0';
	}
	return true;
}

/* > FILE, < FILE, 2>&1; fd: the digit before it. */
static bool redirection(struct script *s, int fd)
{
	const char *begin = s->p;
	bool output = *s->p++ == '>';
	struct word w;

	if (fd > 2 || *s->p == '<' || *s->p == '>' ||
	    *s->p == '(') /* appending to a file on NFS may lose what others append */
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
	return word(s, &w) && w.n && (output ? make_tool_output(s->l, w.text) : make_tool_path(s->l, w.text, false));
}

static bool is_keyword(const struct make_look *l, const struct word *w)
{
	static const char *const words[] = {"if", "then", "else", "elif", "fi", "!"};

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (l->tool.kind == TOOL_NONE && !w->quoted && !strcmp(w->text, words[i]))
			return true;
	return false;
}

/* One simple command, up to what separates it from the next. */
static bool command(struct script *s)
{
	struct word w;
	bool ok = true;

	while (ok) {
		s->p += strspn(s->p, " \t");
		if (s->p[0] == '\\' && s->p[1] == '\n') {
			s->p += 2;
			continue;
		}
		if (!*s->p || strchr("\n;&|)", *s->p) || (*s->p == '`' && s->l->sub))
			break;
		if (*s->p == '(')
			return refuse(s);
		if (*s->p == '<' || *s->p == '>') {
			ok = redirection(s, *s->p == '>');
		} else if (*s->p >= '0' && *s->p <= '9' && (s->p[1] == '<' || s->p[1] == '>')) {
			s->p++;
			ok = redirection(s, s->p[-1] - '0');
		} else {
			ok = word(s, &w) &&
			     (is_keyword(s->l, &w) || assignment(s, &w, &ok) ||
			      ((s->l->tool.kind || !w.printed || refuse(s)) && make_tool_word(s->l, w.text))) &&
			     ok;
		}
	}
	if (ok && s->l->tool.kind == TOOL_CD && *s->p == '|' && s->p[1] != '|')
		return refuse(s);
	return ok && make_tool_end(s->l);
}

static bool in_parentheses(struct script *s)
{
	s->p++;
	return subshell(s, ')');
}

/* Commands up to the end, which is taken, too. */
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
			return s->l->rule->why ? false : refuse(s);
		s->p += strspn(s->p, " \t");
		if (*s->p == '&' && s->p[1] != '&')
			return make_here(s->l, "leaves a process behind", "&");
		if (*s->p == '&' || *s->p == '|')
			s->p += 1 + (s->p[1] == *s->p);
		else if (*s->p && *s->p != end && !strchr(";\n", *s->p))
			return refuse(s);
		if (s->p[0] == ';' && s->p[1] == ';')
			return refuse(s);
	}
}

/* ---- the whole --------------------------------------------------------------------------------------------------- */

/* Is it SHELL -c SCRIPT, with whatever options? nullptr: it is none. */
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
	return argv[n] && !argv[n + 1] && argv[n - 1][0] == '-' && argv[n - 1][1] != '-' && strchr(argv[n - 1], 'c')
		   ? argv[n]
		   : nullptr;
}

/* A user who is told of a directory's last name alone would look for it in the makefile. */
static bool blame_variable(struct make_look *l, const char *assignment)
{
	(void)snprintf(l->rule->what, sizeof(l->rule->what), "%.*s", (int)strcspn(assignment, "="), assignment);
	return false;
}

/* Variables by which others take part in what a compiler does. Environment modules set
 * BASH_ENV, which no other shell reads, nor bash by the name of sh. Libtool and Nix's compilers are scripts. */
static bool environment(struct make_look *l, char *const *env, bool by_bash)
{
	static const char *const hooks[] = {
	    "LD_PRELOAD=",          "FAKEROOTKEY=",         "BASH_ENV=",         "LD_AUDIT=",
	    "DEPENDENCIES_OUTPUT=", "SUNPRO_DEPENDENCIES=", "CXX_MODULE_MAPPER="};

	for (; *env; env++) {
		if (!strchr("LFBDSC", **env) || (!by_bash && !strncmp(*env, "BASH_ENV=", strlen("BASH_ENV="))))
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
			if (!strncmp(*env, hooks[i], strlen(hooks[i])) && (*env)[strlen(hooks[i])])
				return make_here(l, "runs with what belongs to this machine", "") ||
				       blame_variable(l, *env);
	}
	return true;
}

void make_rule(struct make_rule *ret, const char *file, char *const *argv, char *const *env)
{
	struct make_look l = {.rule = ret};
	struct script s = {.l = &l, .p = script_of(argv)};
	bool ok;

	ret->why = nullptr;
	ret->what[0] = ret->outputs[0] = '\0';
	if (!getcwd(l.dir, sizeof(l.dir)) || l.dir[0] != '/') {
		(void)make_here(&l, "has no directory", argv[0]);
		return;
	}
	for (char *const *v = env; *v; v++)
		if (!strncmp(*v, "PATH=", 5))
			l.path = *v + 5;
	if (s.p) {
		ok = list(&s, '\0');
	} else {
		ok = make_tool_word(&l, strchr(file, '/') ? file : argv[0]);
		for (argv++; ok && *argv; argv++)
			ok = make_tool_word(&l, *argv);
		ok = ok && make_tool_end(&l);
	}
	if (ok && !l.works)
		ret->why = "";
	else if (ok)
		(void)environment(&l, env, l.scripts || (s.p && !strcmp(basename(argv[0]), "bash")));
}
