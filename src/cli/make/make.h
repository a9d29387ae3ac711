/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parts of godwit make. Must not: be included outside of src/cli/make*.c.
 */
#ifndef GODWIT_CLI_MAKE_H
#define GODWIT_CLI_MAKE_H

#include <stdint.h>
#include <stdio.h>
#include <jansson.h>
#include "base/cleanup.h"
#include "base/clock.h"
#include "cli/core/client.h"
#include "messages.h"

#define MAKE_LOOK_NS (2 * NSEC_PER_SEC) /* between two looks at the nodes */
#define MAKE_NODES_MAX 1024
#define MAKE_HISTORY 3
/* So many recipes of a build run whatever others do, if there are as many nodes: with fewer, it would be luck whose
 * nodes have less to do than others', and builds that begin together would end far apart. */
#define MAKE_ALWAYS 4
#define MAKE_TRIES 4 /* nodes that are asked before the one with least to do has to take such a recipe */
#define MAKE_BUSY_NS (NSEC_PER_SEC / 2) /* a node that had enough to do is not asked again for so long */

/* A node, and what of ours runs there. The first one is this node. */
struct make_node {
	char name[68];
	bool usable;
	double cpus, power, runnable; /* power: CPUs of a standard machine */
	unsigned running; /* of our recipes */
	uint64_t work_ns, since_ns; /* sum of their times since the last look, up to since_ns */
	double lately[MAKE_HISTORY]; /* how many ran, in each of the last times between two looks */
	double foreign; /* CPUs that others use */
	unsigned slots;
	unsigned busy; /* what wanted a CPU there when it had no room for us */
	uint64_t busy_ns; /* until when that is believed */
	unsigned failures;
	uint64_t until_ns; /* it is left alone */
	/* for the summary */
	unsigned done, refused;
	uint64_t wall_ns;
	uint64_t cpu_us; /* of recipes elsewhere, those that failed there included */
};

struct make_nodes {
	struct make_node *list;
	unsigned n;
	uint64_t looked_ns; /* when the daemon was heard last */
};

/* nodes.c: pure but for memory and luck; times are CLOCK_MONOTONIC ns. */
/* Before any daemon has answered there is this node alone, with so many CPUs. -ENOMEM */
[[nodiscard]] int make_nodes_init(struct make_nodes *all, double cpus);
void make_nodes_release(struct make_nodes *all);
/* The daemon's answer to Nodes. */
void make_nodes_update(struct make_nodes *all, const json_t *reply, uint64_t now);
/* The daemon does not answer: only this node is used. */
void make_nodes_forget(struct make_nodes *all);
/* Where a recipe may begin now: an index, or -1. here: only on this node. What is known of others is seconds old, and
 * all who build see the same free node; so *ret_most tells with how many tasks on its CPUs it is to refuse; 0: never.
 */
int make_nodes_choose(const struct make_nodes *all, bool here, uint64_t now, unsigned *ret_most);
/* It has refused, for so many want its CPUs. */
void make_nodes_busy(struct make_nodes *all, int i, unsigned running, uint64_t now);
void make_nodes_begin(struct make_nodes *all, int i, uint64_t now);
void make_nodes_end(struct make_nodes *all, int i, uint64_t now);
/* It has failed: true, unless it is being left alone already. */
bool make_nodes_failed(struct make_nodes *all, int i, uint64_t now);

struct make_record {
	char *command;
	int node, status; /* -1: not known, it ran here */
	uint64_t begin_ns, end_ns, cpu_us; /* cpu_us: not known of what ran here */
	bool again; /* it ran once more elsewhere */
};

struct make_history {
	struct make_record *list;
	size_t n, cap;
	uint64_t begin_ns;
};

/* jobs.c */
struct make_jobs {
	int fd; /* ours; -1: make or ninja has its own -j */
	int pipe[2]; /* those of the makes, which know it by these numbers; -1: they know it by its name */
	char path[256];
	bool unnamed; /* the user has asked for such a pipe */
	unsigned tokens; /* that there are, in the pipe or taken */
};

#define MAKE_JOBS_INIT ((struct make_jobs){.fd = -1, .pipe = {-1, -1}})

/* words: what MAKEFLAGS has to say of it; n is the number that recipes find there. false: the tool knows none. */
bool make_jobs_open(struct make_jobs *j, const char *tool, bool is_make, unsigned n, char *words, size_t cap);
/* Do the makes that ninja may start know this jobserver? */
bool make_jobs_suit_make(const struct make_jobs *j);
/* In the child that is to become the tool. */
void make_jobs_inherit(const struct make_jobs *j);
void make_jobs_close(struct make_jobs *j);
/* So many commands may run at once from now on. false: too many still do; to be called again when fd can be read. */
bool make_jobs_set(struct make_jobs *j, unsigned n);

/* stays.c: which recipes ran here because of the rule (rule.h), by their programs. */
#define MAKE_STAYS_MAX 64

struct make_stays {
	unsigned n, movable; /* so many would leave by --remote */
	struct {
		char why[64], what[48];
		unsigned count;
	} list[MAKE_STAYS_MAX];
};

void make_stays_add(struct make_stays *s, const struct make_note *m);
void make_stays_tell(const struct make_stays *s, FILE *f);

struct build {
	struct cli *cx;
	struct loop *loop;
	struct make_nodes nodes;
	struct make_history history;
	struct make_stays stays;
	struct make_jobs tokens;
	struct loop_watch *tokens_watch;
	unsigned most; /* -j of the user; 0: none */
	bool spreads; /* the last recipe that began was one that may leave */
	struct job *jobs;
	char control[256]; /* the daemon's socket */
	struct client daemon;
	struct loop_watch *answer;
	int tool; /* its process */
	struct loop_watch *tool_watch;
	bool is_make; /* not ninja */
	bool progress;
	size_t shown; /* columns of the progress line */
};

/* recipes.c */
unsigned make_cpus_here(const struct build *b);
/* Is there a place for whatever has a token? ninja looks for tokens only when a command of its own ends, so it must
 * have them beforehand, and its commands wait here. */
bool make_tokens_are_places(const struct build *b);
void make_set_tokens(struct build *b); /* to as many as may run now */
void make_schedule(struct build *b); /* lets those begin for which there is room */
void make_accept_recipe(void *arg, int fd, uint32_t events); /* for the loop; arg is the build */
void make_forget_recipes(struct build *b);

/* tool.c */
/* Settles how many commands the tool may run. The caller frees the list, but not its words. nullptr: out of memory. */
char **make_tool_argv(struct build *b, const char *tool);
/* Sets what makes the tool load the library, and the library find the socket `name`. */
[[nodiscard]] int make_tool_environment(const char *library, const char *name, struct err *e);

/* progress.c */
void make_show_progress(struct build *b); /* in a moment: a short build says nothing */
void make_hide_progress(struct build *b);
void make_say(struct build *b, const char *node, const char *text, const char *then);

/* report.c */
void make_summary(const struct make_history *h, const struct make_nodes *all, double cpu_here, FILE *f);
[[nodiscard]] int make_report(const struct make_history *h, const struct make_nodes *all,
			      const char *path); /* -errno */

#endif
