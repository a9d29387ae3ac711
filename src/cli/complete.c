/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit complete SHELL WORD...: what may stand in place of the last word, which is being typed. The completions of the
 * shells (packaging/completion) ask this. A line is a word, a tab and what it means; or it tells the shell what it
 * knows itself: :command N     from word N on (0: the first after godwit) it is the command line of another program
 *   :files  :directories  :users
 * Promise: follows the table of verbs; an answer within a second, at worst an empty one. Must not: complain.
 */
#include <ctype.h>
#include <string.h>
#include "parse.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "sandbox/sandbox.h"

#define WORDS_MAX 256
#define ANSWER_S 1

struct line {
	const char *word[WORDS_MAX];
	int number[WORDS_MAX]; /* of the word as the shell counts them */
	int n;
	const char *typed; /* the last word */
	size_t kept; /* characters of it that stand before what is completed: "--node=", or "n1," of a list */
	const struct cli_verb *verb, *parent;
	int verb_at, first; /* the words that are the verb, and its first argument */
	const char *at; /* --at */
};

static void offer(const struct line *l, const char *word, const char *help)
{
	if (!strncmp(word, l->typed + l->kept, strlen(l->typed + l->kept)))
		(void)printf("%.*s%s\t%s\n", (int)l->kept, l->typed, word, help);
}

static void offer_command(const struct line *l, int i)
{
	(void)printf(":command %d\n", l->number[i]);
}

static void offer_verbs(const struct line *l, const struct cli_verb *list)
{
	for (; list && list->name; list++) {
		if (!list->hidden)
			offer(l, list->name, list->summary);
	}
}

static void offer_options(const struct line *l, const struct cli_option *list)
{
	char word[64];

	for (; list && list->name; list++) {
		(void)snprintf(word, sizeof(word), "--%s", list->name);
		offer(l, word, list->help);
	}
}

static void offer_nodes(const struct line *l)
{
	struct sandbox s = {0};
	_cleanup_json_ json_t *reply = nullptr;
	const json_t *node;
	struct err e = {0};
	size_t i;

	if (l->parent && !strcmp(l->parent->name, "sandbox")) {
		if (sandbox_named(&s, nullptr, &e) == 0 && sandbox_load(&s, &e) == 0)
			for (i = 0; i < s.n; i++)
				offer(l, s.nodes[i].name, s.nodes[i].address);
		sandbox_release(&s);
		return;
	}
	if (client_ask(l->at, "Nodes", nullptr, ANSWER_S, &reply, &e) == 0)
		json_array_foreach(json_object_get(reply, "nodes"), i, node)
		    offer(l, out_str(node, "name"), out_str(node, "state"));
}

static void offer_processes(const struct line *l)
{
	_cleanup_json_ json_t *reply = nullptr;
	const json_t *process;
	struct err e = {0};
	char pid[24];
	size_t i;

	if (client_ask(l->at, "Processes", json_pack("{s:b}", "all", 1), ANSWER_S, &reply, &e) < 0)
		return;
	json_array_foreach(json_object_get(reply, "processes"), i, process)
	{
		_cleanup_free_ char *command = out_safe(out_str(process, "command"));

		(void)snprintf(pid, sizeof(pid), "%.0f", out_num(process, "pid"));
		offer(l, pid, command ? command : "");
	}
}

/* The words of `godwit help VERB...`. */
static void offer_help(const struct line *l)
{
	const struct cli_verb *list = cli_verbs, *v;

	for (int i = l->first; list && i < l->n - 1; i++) {
		v = cli_find(list, l->word[i]);
		list = v ? v->sub : nullptr;
	}
	offer_verbs(l, list);
}

/* One word of a synopsis: it stands for itself in small letters, for a kind of thing in capitals. */
static void offer_kind(struct line *l, const char *kind, size_t n)
{
	static const struct {
		const char *kind, *line;
	} shells[] = {
	    {"FILE", ":files"}, {"PATH", ":files"}, {"SOCKET", ":files"}, {"DIR", ":directories"}, {"USER", ":users"}};
	char word[64];
	const char *comma;

	(void)snprintf(word, sizeof(word), "%.*s", (int)n, kind);
	if (islower((unsigned char)*word)) {
		offer(l, word, "");
	} else if (!strncmp(word, "NODE", 4)) {
		comma = word[4] == ',' ? strrchr(l->typed + l->kept, ',') : nullptr;
		l->kept = comma ? (size_t)(comma + 1 - l->typed) : l->kept;
		offer_nodes(l);
	} else if (!strcmp(word, "PID")) {
		offer_processes(l);
	} else if (!strcmp(word, "VERB")) {
		offer_help(l);
	} else if (!strcmp(word, "COMMAND")) {
		offer_command(l, l->n - 1);
	}
	for (size_t i = 0; i < ARRAY_SIZE(shells); i++) {
		if (!strcmp(word, shells[i].kind))
			(void)puts(shells[i].line);
	}
}

/* "NODE|home|best" */
static void offer_kinds(struct line *l, const char *kinds, size_t n)
{
	const char *end = kinds + n;
	size_t k;

	for (; kinds < end; kinds += k + 1) {
		k = strcspn(kinds, "|[].");
		k = k > (size_t)(end - kinds) ? (size_t)(end - kinds) : k;
		if (k)
			offer_kind(l, kinds, k);
	}
}

/* Word i of a synopsis such as "PID NODE|home|best", or of what stands before its " | "; the last one may stand for
 * many. */
static const char *synopsis_word(const char *args, int i, size_t *ret_n)
{
	size_t n = strcspn(args, " ");

	for (; i > 0 && !memmem(args, n, "...", 3); i--) {
		if (!args[n] || args[n + 1] == '|') {
			n = 0;
			break;
		}
		args += n + 1;
		n = strcspn(args, " ");
	}
	*ret_n = n;
	return args;
}

/* Of "cut NODE | heal NODE" only what goes on from the first argument counts. */
static void offer_argument(struct line *l, int i)
{
	const char *args = l->verb->args, *first = l->word[l->first], *word;
	size_t n;

	for (; args; args = (args = strstr(args, " | ")) ? args + 3 : nullptr) {
		if (i && islower((unsigned char)*args) && !memmem(args, strcspn(args, " "), first, strlen(first)))
			continue;
		word = synopsis_word(args, i, &n);
		offer_kinds(l, word, n);
	}
}

static const struct cli_option *find_option(const struct cli_verb *v, const char *word)
{
	const struct cli_option *lists[] = {v ? v->options : nullptr, cli_common_options};

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		for (const struct cli_option *o = lists[i]; o && o->name; o++) {
			size_t n = strlen(o->name);

			if (!strncmp(word, "--", 2) && !strncmp(word + 2, o->name, n) &&
			    (!word[2 + n] || word[2 + n] == '='))
				return o;
			if (o->letter && word[1] == o->letter && !word[2])
				return o;
		}
	}
	return nullptr;
}

/* The words but the '=' that bash makes a word of its own. */
static void take_words(struct line *l, bool bash, int argc, char **argv)
{
	for (int i = 0; i < argc && l->n < WORDS_MAX; i++) {
		bool equals = bash && l->n && !strcmp(argv[i], "=") && !strncmp(l->word[l->n - 1], "--", 2);

		if (equals && i + 1 < argc)
			continue;
		l->number[l->n] = i;
		l->word[l->n++] = equals ? "" : argv[i];
	}
	l->typed = l->n ? l->word[l->n - 1] : "";
}

/* What is typed begins with '-'. */
static void complete_option(struct line *l)
{
	const struct cli_option *o = find_option(l->verb, l->typed);
	const char *equals = strchr(l->typed, '=');

	if (o && o->arg && equals) {
		l->kept = (size_t)(equals + 1 - l->typed);
		offer_kinds(l, o->arg, strlen(o->arg));
		return;
	}
	if (l->verb)
		offer_options(l, l->verb->options);
	offer_options(l, cli_common_options);
	if (l->verb && l->verb->foreign)
		offer_command(l, l->verb_at);
}

static void complete(struct line *l)
{
	const struct cli_verb *list = cli_verbs;
	const struct cli_option *o;
	bool ended = false; /* by "--" */
	int i, arguments = 0;
	size_t n;

	for (i = 0; i < l->n - 1; i++) {
		const char *word = l->word[i];

		if (l->verb && !ended && !strcmp(word, "--")) {
			ended = true;
		} else if (!ended && *word == '-' && (o = find_option(l->verb, word))) {
			if (!o->arg || strchr(word, '='))
				continue;
			if (++i == l->n - 1) {
				offer_kinds(l, o->arg, strlen(o->arg));
				return;
			}
			if (!strcmp(o->name, "at"))
				l->at = l->word[i];
		} else if (l->verb && l->verb->foreign) {
			offer_command(l, l->verb_at);
			return;
		} else if (!ended && *word == '-') {
			continue;
		} else if (list) {
			l->parent = l->verb;
			l->verb = cli_find(list, word);
			l->verb_at = i;
			if (!l->verb)
				return;
			list = l->verb->sub;
		} else {
			word = synopsis_word(l->verb->args, arguments, &n);
			if (l->verb->command && !strncmp(word, "COMMAND", 7)) {
				offer_command(l, i);
				return;
			}
			l->first = arguments++ ? l->first : i;
		}
	}
	l->first = arguments ? l->first : i;
	if (!ended && *l->typed == '-')
		complete_option(l);
	else if (list)
		offer_verbs(l, list);
	else if (l->verb->foreign)
		offer_command(l, l->verb_at);
	else
		offer_argument(l, arguments);
}

int verb_complete(struct cli *cx)
{
	struct line l = {0};

	take_words(&l, !strcmp(cx->argv[0], "bash"), cx->argc - 1, cx->argv + 1);
	complete(&l);
	return CLI_OK;
}
