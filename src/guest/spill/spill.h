/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Spilling keeps the cold pages of a guest that outgrows its host in a store at home. */
#ifndef GODWIT_GUEST_SPILL_H
#define GODWIT_GUEST_SPILL_H

#include "guest/memory/postcopy.h"

/* Only spill.c writes this struct. Post-copy tracks the absent pages and fetches them back: see postcopy.spills. */
struct agent_spill {
	int uffd; /* This is -1 once post-copy has taken the descriptor over. */
	uint64_t budget; /* The guest may have this many bytes here. */
	uint64_t headroom; /* This much of the budget was free at the last sample, less what has arrived since. */
	/* agent_wait_for_memory() uses this. It is 0 unless the host has refused the last page. */
	uint64_t short_until;
	struct loop_watch *sampler; /* This timer samples the guest's size. */
	uint64_t hand; /* The next round starts at this address. */
	struct missing leaving; /* These pages are sent, but home has yet to confirm them. */
	bool of_maker; /* After vfork(), the guest shares the memory of a process that spills. */
};

/* Returns null if memory is short. */
struct agent_spill *spill_new(void);
/* Resets the state in the agent of a child. */
void spill_after_fork(struct agent *a);
/* Handles HELPER_BUDGET. */
[[nodiscard]] int spill_budget_told(struct agent *a, const uint8_t *body, size_t n);
void spill_host_is_short(struct agent *a);
void spill_note_installed(struct agent *a, uint64_t bytes);
/* Starts a round because the host has refused a page. Returns true if the page may be requested again afterwards. */
bool spill_handle_shortage(struct agent *a);
/* Sends a round of pages. The guest must be stopped, with its threads' images taken and its mappings in `m`. */
[[nodiscard]] int spill_send_pages(struct agent *a, const struct image_maps *m, bool all);
/* Handles SPILL_KEPT. */
[[nodiscard]] int spill_kept(struct agent *a, const uint8_t *body, size_t n);
void spill_resumes(struct agent *a);
/* Encodes SPILL_STATE, if the guest spills. */
[[nodiscard]] int spill_tell(struct agent *a);
/* Sends IMAGE_SPILLED, if the guest spills. */
[[nodiscard]] int spill_send_list(struct agent *a);
/* Handles IMAGE_SPILLED on the next host. */
[[nodiscard]] int spill_announce(struct agent *a, const uint8_t *body, size_t n);
/* Returns true if all absent pages of the range would fit into the budget. */
bool spill_fits_budget(struct agent *a, uint64_t addr, uint64_t n);

#endif
