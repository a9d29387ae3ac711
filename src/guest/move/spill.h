/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Network RAM: cold pages of a guest that outgrows its host lie in a store at home. */
#ifndef GODWIT_GUEST_SPILL_H
#define GODWIT_GUEST_SPILL_H

#include "postcopy.h"

/* Only spill.c writes it. What is absent, and how it comes back, is post-copy's: postcopy.spills */
struct agent_spill {
	int uffd; /* until post-copy takes it over; else -1 */
	uint64_t budget; /* bytes that the guest may have here */
	uint64_t room; /* of that, at the last look, less what has come since */
	uint64_t short_until; /* see agent_bear_shortage(); 0: the host has not refused the last page */
	struct loop_watch *look; /* at its size */
	uint64_t hand; /* the address from which on the next pages go */
	struct missing leaving; /* sent, but home has yet to say that it has them */
	bool of_maker; /* the guest has the memory of one that spills, in vfork() */
};

struct agent_spill *spill_new(void); /* NULL: out of memory */
void spill_after_fork(struct agent *a); /* in the agent of the child */
int spill_budget_told(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* HELPER_BUDGET */
void spill_host_is_short(struct agent *a);
void spill_note_come(struct agent *a, uint64_t bytes);
bool spill_bears_shortage(struct agent *a); /* the host has refused a page. True: it comes again after a round */
/* The guest stands, its threads' images are taken, and m has its mappings. */
int spill_send_pages(struct agent *a, const struct image_maps *m, bool all) _must_check_;
int spill_kept(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SPILL_KEPT */
void spill_resumes(struct agent *a);
int spill_tell(struct agent *a) _must_check_; /* SPILL_STATE, if it spills */
int spill_send_list(struct agent *a) _must_check_; /* IMAGE_SPILLED, if it spills */
int spill_announce(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* the same, on the next host */
bool spill_has_room_for(struct agent *a, uint64_t addr, uint64_t n); /* all that is absent of the range */

#endif
