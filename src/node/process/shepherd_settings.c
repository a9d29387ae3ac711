/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See shepherd_settings.h. */
#include "shepherd_settings.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>
#include "node/core/node.h"
#include "helpers.h"
#include "processes.h"

/* Returns the instance that another shepherd of the user has, or -1. */
static int find_notifier(const struct helper *h, uid_t user)
{
	for (const struct helper *other = h->node->helpers; other; other = other->next) {
		if (other != h && other->safety.has_notifier && other->safety.user == user)
			return other->safety.notifier;
	}
	return -1;
}

/* Returns the inotify instance for the process's shepherd, or -1. The instance counts against the limit of godwitd's
 * user, not of the process's. */
static int get_notifier(struct tracked *t)
{
	struct safety *s = &t->shepherd->safety;

	assert(t->shepherd->kind == HELPER_SHEPHERD);
	if (s->has_notifier)
		return s->notifier;
	s->user = t->ruid;
	s->notifier = find_notifier(t->shepherd, s->user);
	if (s->notifier < 0)
		s->notifier = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	s->has_notifier = s->notifier >= 0;
	return s->notifier;
}

void shepherd_release_notifier(struct helper *h)
{
	if (h->safety.has_notifier && find_notifier(h, h->safety.user) < 0)
		(void)close(h->safety.notifier);
}

static void fill_direct_files(const struct settings *s, struct wire_helper_settings *m)
{
	const char *text = s->files_direct.text;

	m->direct = s->files_lend && strcmp(text, "no") != 0;
	m->loose = wire_str(*text == '/' ? text : "");
}

static void tell_protection(struct tracked *t)
{
	const struct settings *set = &t->node->settings;
	struct wire_helper_checkpoints m = {.percent = t->protection.has_share ? t->protection.percent
									       : (uint8_t)set->node_checkpoints,
					    .options = t->protection.options,
					    .asks = true,
					    .paid_ns = t->paid_ns,
					    .directory = wire_str(set->node_checkpoint_directory.text),
					    .out_device = t->protection.outputs[0],
					    .out_inode = t->protection.outputs[1],
					    .err_device = t->protection.outputs[2],
					    .err_inode = t->protection.outputs[3]};
	struct safety *s = &t->shepherd->safety;
	char told[sizeof(s->told)];

	(void)snprintf(told, sizeof(told), "%u %u %ju %ju %s", m.percent, m.options, (uintmax_t)m.out_inode,
		       (uintmax_t)m.err_inode, set->node_checkpoint_directory.text);
	if (strcmp(told, s->told) != 0 &&
	    helper_send(t->shepherd, NODE_FRAME(t->node, helper_checkpoints, &m), get_notifier(t)) == 0)
		memcpy(s->told, told, sizeof(told));
}

/* The shepherd passes the settings on to its host, and to each later host. */
void tracked_tell_shepherd(struct tracked *t)
{
	struct helper *h = t->shepherd;
	struct wire_helper_settings m = {.treat = (uint8_t)tracked_treat(t),
					 .patience = t->patience ? t->patience : t->node->settings.node_patience,
					 .lend = t->node->settings.files_lend};
	const struct buf *frame;

	if (!h)
		return;
	tell_protection(t);
	fill_direct_files(&t->node->settings, &m);
	frame = NODE_FRAME(t->node, helper_settings, &m);
	if (!frame || (frame->len == h->settings.len && !memcmp(buf_head(frame), buf_head(&h->settings), frame->len)))
		return;
	buf_clear(&h->settings);
	if (helper_send(h, frame, -1) == 0 && buf_append(&h->settings, buf_head(frame), frame->len) == 0)
		h->patience = m.patience;
}
