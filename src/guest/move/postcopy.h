/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory of the guest that is still to come. */
#ifndef GODWIT_GUEST_POSTCOPY_H
#define GODWIT_GUEST_POSTCOPY_H

#include "image/forecast.h"
#include "image/missing.h"
#include "link/depth.h"
#include "link/speed.h"
#include "guest/core/agent.h"

struct postcopy_request {
	uint64_t addr, pages; /* by home's addresses */
	uint64_t guest; /* where that was when it was asked for */
};

/* Memory of the guest that is still at home. */
struct agent_postcopy {
	int uffd; /* tells of its faults; -1: there is no such memory */
	struct loop_watch *watch; /* NULL: the guest does not run yet, or has all */
	struct missing missing;
	struct buf asked; /* requests without an answer: struct postcopy_request each */
	struct forecast forecast; /* what the guest will want */
	struct speed speed;
	struct depth depth;
	uint64_t come; /* bytes, so far */
	struct loop_watch *growth; /* for the next look at its size */
	uint64_t told; /* the size that such a look has told godwitd last */
	uint64_t next; /* address of the guest from which on to ask for the rest */
	uint64_t waited_ns; /* when it has last waited for a page */
	struct loop_watch *quiet; /* asks on when it has not done so for a while */
	bool starves; /* then: it is the guest's turn to have the processor */
	uint64_t released; /* all has come, and memory below this address is the kernel's alone again; or 0 */
	struct missing remapped; /* what the guest may have got by mremap(2) meanwhile, at the old address */
	bool moved; /* some of it is not where home has it */
	bool track; /* the kernel tells what was written since it came */
	bool leaves; /* the guest is about to go home, where the rest is: only what it waits for comes */
	/* Home's addresses are places in its store, nothing comes unless it is wanted, and it never ends: spill.c */
	bool spills;
	unsigned foreseen; /* then: so many more blocks may come that nobody waits for */
	bool idle; /* a fault point: until `quiet`, only what is needed is asked for */
	/* Of the guest that stands still here, when another host has its image but not all memory. */
	struct image_maps left;
};

int postcopy_announce(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* IMAGE_LATER */
/* After IMAGE_END: from now on pages that are missing are waited for. */
int postcopy_prepare(struct agent *a, struct err *e) _must_check_;
void postcopy_begin(struct agent *a); /* the guest runs */
void postcopy_go_on(struct agent *a); /* at each LINK_PING: what paused may go on */
int postcopy_reply(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* POSTCOPY_REPLY */
/* From now on the guest spills; no post-copy is under way. Takes over the descriptor. */
int postcopy_spills(struct agent *a, int uffd) _must_check_;
bool postcopy_before_fork(struct agent *a, bool shares); /* false: what the guest has spilled would not fit */
void postcopy_after_fork(struct agent *a); /* in the agent of a child */
/* Returns when all is here; for a guest that spills, when no page is on its way. */
void postcopy_finish(struct agent *a);
/* The same, if that takes no trip. For who relies on what is tracked, or on mappings being whole. */
void postcopy_finish_release(struct agent *a);
/* Can home do without what is missing here, and what was not written? Then the memory that an image is made from is
 * here when this returns. False: all has to be here. */
bool postcopy_hold(struct agent *a);
/* The same for one range, so that we can access it. */
void postcopy_present(struct agent *a, uint64_t addr, uint64_t n);
void postcopy_fetch(struct agent *a, uint64_t addr, uint64_t n); /* only what is missing of it */
/* After postcopy_hold(): sets VMA_INTACT for the image. */
void postcopy_mark_intact(const struct agent *a, struct image_maps *m);
/* The guest is about to move the range by mremap(2). With several threads, all of it is here when this returns. */
void postcopy_before_remap(struct agent *a, uint64_t addr, uint64_t n, uint64_t new_n);
/* After EAGAIN of the userfaultfd: the thread that has changed something has to run first, perhaps on our processor. */
void postcopy_await_change(struct agent *a);
/* For tracee.meanwhile: a call of ours that unmaps such memory returns only when its news has been taken. */
void postcopy_meanwhile(void *agent);
/* POSTCOPY_REQUEST: the guest has gone on to another host, which asks for what was left here. */
int postcopy_give(struct agent *a, const uint8_t *body, size_t n) _must_check_;
uint64_t postcopy_to_come(const struct agent *a); /* bytes, about; none of what is spilled */
/* Is some of the range missing? */
bool postcopy_absent(const struct agent *a, uint64_t addr, uint64_t n);

#endif
