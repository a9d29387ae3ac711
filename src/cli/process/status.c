/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit status, and godwit alone: this node, the others, the caller's programs, and what to type next.
 * Promise: fits a screen of 80 columns and 24 lines, however many nodes and programs there are. Must not: fail where
 * there is no daemon; that is a state of things, too.
 */
#include <string.h>
#include <unistd.h>
#include "base/say.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

#define ASK_SECONDS 5
#define PROGRAMS_SHOWN 6
#define NODES_NAMED 6
#define LINE 200

static const char *plural(double n)
{
	return n == 1 ? "" : "s";
}

static bool is_well(const char *state)
{
	return !strcmp(state, "up") || !strcmp(state, "single");
}

static const char *state_words(const char *state)
{
	return !strcmp(state, "key") ? "has another key" : !strcmp(state, "version") ? "has another version" : nullptr;
}

static void print_self(const json_t *node)
{
	_cleanup_free_ char *name = out_safe(out_str(node, "name"));
	double guests = out_num(node, "guests");
	struct said programs = say_milli((uint64_t)(out_wanting(node) * 1000 + 0.5)),
		    cpus = say_milli((uint64_t)(out_num(node, "cpus") * 1000 + 0.5));

	(void)printf("This node is %s: %s program%s for %s processor%s, %.0f guest%s%s\n", name ? name : "?",
		     programs.s, strcmp(programs.s, "1") ? "s" : "", cpus.s, strcmp(cpus.s, "1") ? "s" : "", guests,
		     plural(guests), out_bool(node, "blocked") ? " (takes none)" : "");
}

/* Those that are not well are named. How many there are. */
static size_t print_others(const json_t *nodes)
{
	size_t others = 0, named = 0, i;
	char text[NODES_NAMED * LINE] = "";
	const json_t *node;

	json_array_foreach(nodes, i, node)
	{
		const char *state = out_str(node, "state"), *words = state_words(state);

		if (out_bool(node, "self"))
			continue;
		others++;
		if (is_well(state) || named++ >= NODES_NAMED)
			continue;
		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%.64s %s%.32s",
			       named > 1 ? ", " : "; ", out_str(node, "name"), words ? "" : "is ",
			       words ? words : state);
	}
	if (others) {
		_cleanup_free_ char *safe = out_safe(text);

		(void)printf("Other nodes: %zu%s%s\n", others, named ? (safe ? safe : "") : ", all up",
			     named > NODES_NAMED ? ", ..." : "");
	}
	return others;
}

/* The caller's, with where they compute. How many there are. */
static size_t print_programs(const json_t *processes, const char *self)
{
	size_t mine = 0, away = 0, i;
	const json_t *p;

	json_array_foreach(processes, i, p)
	{
		if (out_num(p, "uid") != (double)getuid() || !strcmp(out_str(p, "state"), "guest"))
			continue;
		mine++;
		away += strcmp(out_str(p, "node"), self) != 0;
	}
	if (!mine)
		return 0;
	(void)printf(away ? "Your programs: %zu, %zu of them on other nodes\n" : "Your programs: %zu, all here\n", mine,
		     away);
	mine = 0;
	json_array_foreach(processes, i, p)
	{
		_cleanup_free_ char *command = nullptr, *node = nullptr;

		if (out_num(p, "uid") != (double)getuid() || !strcmp(out_str(p, "state"), "guest") ||
		    mine++ >= PROGRAMS_SHOWN)
			continue;
		command = out_safe(*out_str(p, "command") ? out_str(p, "command") : out_str(p, "comm"));
		node = out_safe(out_str(p, "node"));
		(void)printf("  %7.0f  %-10s %.56s\n", out_num(p, "pid"), node ? node : "?", command ? command : "?");
	}
	if (mine > PROGRAMS_SHOWN)
		(void)printf("      ...  godwit ps shows all\n");
	return mine;
}

static void print_next(bool single, size_t others, size_t programs)
{
	if (single)
		(void)puts("Next: make it the first node of a cluster by \"sudo godwit init\", or join one by \"sudo "
			   "godwit\njoin -\" (it asks for what \"sudo godwit token\" prints on a node of it)");
	else if (!others)
		(void)puts("Next: \"sudo godwit token\" prints what another machine needs to join");
	else if (!programs)
		(void)puts("Next: \"godwit run COMMAND\" starts a program that moves to where there is room");
	else
		(void)puts("Next: \"godwit why PID\" says why a program is where it is");
	(void)puts("\"godwit help\" lists all verbs");
}

int verb_status(struct cli *cx)
{
	_cleanup_json_ json_t *nodes = nullptr, *programs = nullptr;
	const json_t *list, *node;
	size_t others, mine, i;
	bool single = false;
	struct err e = {0};
	int code;

	if (client_ask(cx->at, "Nodes", nullptr, ASK_SECONDS, &nodes, &e) < 0 ||
	    client_ask(cx->at, "Processes", nullptr, ASK_SECONDS, &programs, &e) < 0) {
		code = cli_fail(&e);
		(void)puts("Next: \"sudo systemctl start godwitd\"; or, to try Godwit on this machine alone, \"sudo "
			   "godwit\nsandbox up 3\"\n\"godwit help\" lists all verbs");
		return cx->words ? code : CLI_OK; /* who typed no verb has asked for no more than this */
	}
	list = json_object_get(nodes, "nodes");
	json_array_foreach(list, i, node)
	{
		if (!out_bool(node, "self"))
			continue;
		single = !strcmp(out_str(node, "state"), "single");
		print_self(node);
	}
	others = print_others(list);
	mine = print_programs(json_object_get(programs, "processes"), out_str(nodes, "self"));
	print_next(single, others, mine);
	return CLI_OK;
}
