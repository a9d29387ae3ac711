/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See readers.h. */
#include "readers.h"

#include "tree.h"

#define WORTH_TELLING (16U << 20)
#define ASK_SECONDS 5

static struct reader *reader_of(struct tree *t, pid_t thread, const char *node)
{
	struct reader *r = &t->readers[((uintptr_t)thread + (uintptr_t)node) % READERS];

	if (r->thread != thread || r->node != node)
		*r = (struct reader){.thread = thread, .node = node};
	return r;
}

void readers_note_open(struct tree *t, pid_t thread, const char *node)
{
	reader_of(t, thread, node)->opens++;
}

/* Without a daemon nothing moves anyhow. */
static void told(void *arg, const json_t *reply, const struct err *e)
{
}

void readers_note_read(struct tree *t, pid_t thread, const char *node, size_t bytes)
{
	struct reader *r = reader_of(t, thread, node);
	struct err e = {0};

	r->bytes += bytes;
	if (r->bytes < WORTH_TELLING || !thread)
		return;
	(void)!ask_daemon(t->loop, t->run, 0, "Reads",
			  json_pack("{s:i, s:s, s:I, s:I}", "pid", thread, "node", node, "bytes", (json_int_t)r->bytes,
				    "opens", (json_int_t)r->opens),
			  ASK_SECONDS, told, nullptr, &e);
	r->bytes = r->opens = 0;
}
