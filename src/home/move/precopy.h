/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that comes home before the process. */
#ifndef GODWIT_HOME_PRECOPY_H
#define GODWIT_HOME_PRECOPY_H

#include "home/core/shepherd.h"

#include "link/depth.h"

enum precopy_state {
	PRECOPY_NONE,
	PRECOPY_ASKED, /* the host was told */
	PRECOPY_WAITS, /* for a deputy, to make room for the pages */
	PRECOPY_COMES, /* pages arrive */
	PRECOPY_READY, /* to freeze the guest */
	PRECOPY_STATE__MAX
};

struct precopy {
	enum precopy_state state;
	bool kept; /* the deputy has pages that came ahead */
	struct buf vmas; /* PRECOPY_VMAS, in PRECOPY_WAITS */
	struct loop_watch *late; /* ends PRECOPY_WAITS */
	struct image_maps room; /* where the pages go */
	struct image_maps files; /* that the guest has mapped while there was no room yet */
	unsigned asked; /* requests without an answer */
	struct depth depth;
	unsigned tries; /* to make that room */
	uint64_t bytes; /* that have come */
};

/* The process is to come home, and nothing in it waits for that. True: it runs on until its memory is here. */
bool precopy_begin(struct shepherd *s);
void precopy_forget(struct shepherd *s); /* it stays away, and the deputy's memory goes */
int precopy_mapped(struct shepherd *s, const struct image_vma *v) _must_check_; /* a file, by a call of the guest */
void precopy_make_room(struct shepherd *s); /* if that waits for a deputy */
int precopy_vmas(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* PRECOPY_VMAS */
int precopy_pages(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* PRECOPY_PAGES */
int precopy_part(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* PRECOPY_PART */

#endif
