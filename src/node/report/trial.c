/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A trial of an agent; see trial.h. Containers and security modules forbid things that no file of /proc tells of.
 * Promise: the agent takes the same steps as for a real offer, and is ended afterwards. Must not: decide anything; an
 * offer finds out for itself.
 */
#include "trial.h"

#include <stdio.h>
#include "node/host/guest_memory.h"
#include "node/process/helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/core/random.h"

#define TRIAL_NS (10 * NSEC_PER_SEC) /* then another may begin; an agent that gets no guest ends by itself */
#define GUEST_PID 2

static void conclude(struct trial *t, enum trial_state state, const char *sentence)
{
	t->state = state;
	(void)snprintf(t->sentence, sizeof(t->sentence), "%s", sentence);
}

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	struct trial *t = arg;

	t->launch = nullptr;
	if (e->code)
		conclude(t, TRIAL_FAILED, e->text);
}

void trial_begin(struct node *n)
{
	struct trial *t = n->trial;
	uint64_t now = clock_mono_ns();
	struct err e = {0};

	if (t->state == TRIAL_RUNS && now < t->begun_ns + TRIAL_NS)
		return;
	launch_forget(t->launch);
	*t = (struct trial){.state = TRIAL_NONE};
	if (!launcher_there(n) || n->settings.node_gatekeeper || !n->settings.guests_take)
		return;
	*t = (struct trial){.state = TRIAL_RUNS, .mig = random_id(), .begun_ns = now};
	t->launch = launch_agent(n, t->mig, guest_memory_bound(n), on_launched, t, &e);
	if (!t->launch)
		conclude(t, TRIAL_FAILED, e.text);
}

static bool is_on_trial(const struct helper *h)
{
	return h->node->trial->state == TRIAL_RUNS && h->mig == h->node->trial->mig;
}

bool trial_helper_hello(struct helper *h)
{
	struct node *n = h->node;
	struct wire_helper_guest m = {.mig = h->mig, .host = wire_str(n->name), .pid = GUEST_PID};

	if (!is_on_trial(h))
		return false;
	n->trial->has_group = n->room->dir[0];
	launch_keep(take_ptr(n->trial->launch));
	if (helper_send(h, NODE_FRAME(n, helper_guest, &m), -1) < 0)
		conclude(n->trial, TRIAL_FAILED, "the agent takes no order");
	return true;
}

bool trial_helper_prepared(struct helper *h, const struct wire_helper_prepared *m)
{
	char sentence[ERR_TEXT_MAX];

	if (!is_on_trial(h))
		return false;
	wire_str_copy(sentence, sizeof(sentence), m->sentence);
	conclude(h->node->trial, m->error ? TRIAL_FAILED : TRIAL_PASSED, sentence);
	if (!m->error)
		launch_kill(h->node, h->os_pid);
	return true;
}
