/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See direct.h. Whether the user may have an opener, the launcher decides. */
#include "direct.h"

#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "node/core/launcher.h"
#include "node/core/node.h"

static bool is_allowed(const struct node *n)
{
	return n->settings.files_lend && strcmp(n->settings.files_direct.text, "no") != 0;
}

void direct_tell(struct helper *h)
{
	const char *text = is_allowed(h->node) ? h->node->settings.files_direct.text : "no";
	struct wire_helper_direct m = {.allowed = is_allowed(h->node), .loose = wire_str(*text == '/' ? text : "")};

	if ((h->direct && !strcmp(h->direct, text)) || helper_send(h, NODE_FRAME(h->node, helper_direct, &m), -1) < 0)
		return;
	free(h->direct);
	h->direct = strdup(text);
}

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	if (!pid)
		log_some(LOG_INFO_, "a guest gets no direct files: %s", e->text);
}

void direct_start_opener(struct helper *h, const struct wire_helper_opener *m, int fd)
{
	struct err e = {0};

	if (strcmp(h->node->settings.files_direct.text, "no") != 0 &&
	    !launch_opener(h->node, h->user, m->uid, fd, on_launched, NULL, &e))
		on_launched(h->node, NULL, 0, &e);
}
