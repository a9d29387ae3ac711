/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest has mapped or reads, and that this node has as well. */
#ifndef GODWIT_GUEST_DEDUP_H
#define GODWIT_GUEST_DEDUP_H

#include "guest/core/agent.h"

/* This node's file with the content of one of home's. */
struct twin_file {
	int fd; /* -1: there is none */
	struct stat st;
};

/* path, size and digest: as home has told them. most: as for twin_digest(). */
struct twin_file dedup_open(const struct agent *a, struct wire_bytes path, uint64_t size, struct wire_bytes digest,
			    off_t most);
/* False: there is none, or it has changed and is closed now. */
bool dedup_read(const struct agent *a, struct twin_file *t, uint64_t at, void *to, size_t n);
/* Puts the page at addr of this mapping into the guest, and those around it. 1: done; 0: home has to give it, and may
 * have been asked which file it is. */
[[nodiscard]] int dedup_fill(struct guest_process *proc, const struct image_vma *v, uint64_t addr);
/* Once an IMAGE_AHEAD is laid out: puts those of its pages into the guest-to-be that twins have. */
void dedup_fill_ahead(struct agent *a, const uint8_t *body, size_t n);
[[nodiscard]] int dedup_soon(struct agent *a, const uint8_t *body, size_t n); /* TWIN_SOON */
[[nodiscard]] int dedup_told(struct agent *a, const uint8_t *body, size_t n); /* TWIN */
/* Home has just mapped a file of that number, which may have been another one's. */
void dedup_forget(struct agent *a, uint32_t file);
void dedup_forget_maker(struct agent *a); /* in the agent of a child: no answer is for us */
struct twins *dedup_new(void); /* nullptr: out of memory */

#endif
