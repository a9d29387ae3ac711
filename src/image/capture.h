/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Taking a user context apart: from the stopped process at home, or from a guest.
 * Promise: the source is only read (and made to answer brk(0)); after an error it can go on. Must not: decide where
 * the image goes.
 */
#ifndef GODWIT_IMAGE_CAPTURE_H
#define GODWIT_IMAGE_CAPTURE_H

#include "../link/link.h"
#include "build.h"

/* Pre-copy: what the target has already. */
struct capture_ahead {
	struct image_maps maps; /* those mappings of the source whose pages are sent ahead */
	size_t i; /* the present one */
	uint64_t at; /* all before this address was sent at least once; in later rounds everything was */
	unsigned round;
	bool held; /* the target has all that the source came with, some of which the source still needs from there */
	uint64_t pages, before; /* sent in this round; in the one before, if that was paced */
	enum {
		AHEAD_FREE,
		AHEAD_PACED, /* the source writes too much, and is to be slowed down */
		AHEAD_DONE, /* another round is not worth it */
	} state;
	unsigned in_vain; /* paced rounds that were not much shorter than the one before */
};

struct capture {
	struct tracee *t;
	const struct image_maps *maps; /* of the source, numbered as the receiver shall know the files */
	const struct image_maps *guards; /* in them; set by the functions here */
	bool unguarded; /* it is known that there are none */
	bool guarded; /* there were some */
	int pagemap_fd;
	bool track; /* file ranges are write-protect tracked: send only what was written */
	const struct missing *brought; /* on a host where they are not: their pages of the image; else nullptr */
	bool send_vdso; /* the source has the true vdso */
	bool postcopy; /* big anonymous memory is only named, and follows when the guest runs */
	bool left; /* there was some */
	const uint32_t *twins; /* files that the target may have itself, up to a 0; nullptr: none */
	const struct capture_ahead *ahead; /* what the target has; nullptr: nothing */
	const struct missing *held; /* the target still has all that the source came with, and the source never got
				       this; nullptr: it has nothing */
	uint8_t *batch; /* CAPTURE_BATCH bytes that have been written before, so that they are there; nullptr: had when
			   needed */
	uint64_t patience_ns; /* for a receiver that takes nothing; 0: 30 s, where the source can go on without it */
	uint64_t pages, bytes; /* counted */
};

#define CAPTURE_LATER_PAGES 256 /* neighbouring mappings with fewer travel in the image */
#define CAPTURE_BIG_BYTES ((uint64_t)4 << 20) /* of a process; the freeze is shorter then, if it rewrites all, too */
#define CAPTURE_BATCH ((size_t)64 * IMAGE_PAGE) /* stays in the CPU's cache from reading to sending */

/* Registers, extended state, rseq and robust list of the stopped task into ret; a running restartable sequence is
 * aborted. */
[[nodiscard]] int capture_thread(struct tracee *t, struct image_thread *ret, struct err *e);

/* While the task still runs: sends its mappings, and in IMAGE_AHEAD where most of its pages are, so that the target can
 * lay out and have memory ready before the freeze. Whatever changes afterwards costs only time. */
[[nodiscard]] int capture_announce(struct capture *c, struct link *link, struct err *e);

/* Sends IMAGE_BEGIN, all threads, all mappings but scratch ones, all pages that must travel now, IMAGE_END. */
[[nodiscard]] int capture_send(struct capture *c, struct image_head *h, const struct image_threads *threads,
			       struct link *link, struct err *e);
/* Answers a POSTCOPY_REQUEST for memory that capture_send() has left, of a task that stands still or whose memory
 * nobody changes. buffer: room for `room` bytes. -EPROTO: it may not ask that; -EFAULT: a page cannot be read. */
[[nodiscard]] int capture_give(struct capture *c, const struct wire_postcopy_request *m, uint8_t *buffer, size_t room,
			       struct link *link);
/* The source runs: chooses the big mappings of c->maps, and tells them in PRECOPY_VMAS. Their memory is tracked from
 * then on, by the source's own userfaultfd. uffd -1: it is already, and only what was written is sent. */
[[nodiscard]] int capture_choose(struct capture *c, struct capture_ahead *ahead, int uffd, struct link *link);
/* Answers PRECOPY_NEXT. 0 or -errno */
[[nodiscard]] int capture_ahead(struct capture *c, struct capture_ahead *ahead, struct link *link, struct err *e);
/* A file is mapped there. Of its pages the image has only the written ones, so none may be taken before. -ENOMEM */
[[nodiscard]] int capture_ahead_without(struct capture_ahead *a, uint64_t start, uint64_t end);
/* Sends only the pages of one range, all of them (the vdso, for an image that is passed on). */
[[nodiscard]] int capture_send_range(struct capture *c, uint64_t start, uint64_t end, struct link *link, struct err *e);

#endif
