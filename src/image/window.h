/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that agent and guest share, and from which a stub in the guest answers calls: src/guest/stub/windows.c. */
#ifndef GODWIT_IMAGE_WINDOW_H
#define GODWIT_IMAGE_WINDOW_H

#include <stdint.h>

#include "sigframe.h"

#define FILE_WINDOWS 32U /* for reading; a descriptor has the one of its lowest bits */
#define SIGNAL_WINDOW FILE_WINDOWS /* for rt_sigprocmask() and rt_sigaction() */
#define WRITE_WINDOW (FILE_WINDOWS + 1) /* one for all descriptors, which keeps the order of their writes */
#define WINDOWS (FILE_WINDOWS + 2)
#define WINDOW_TABLE 8192U /* bytes for all of them, and what their address is a multiple of */
#define WINDOW_CLOSED (INT64_MIN / 2) /* stays negative, whatever a call adds */
#define WINDOW_END_MOST (INT64_MAX / 4)
#define WINDOW_RING (2U << 20) /* bytes */
#define WINDOW_BYTES (512U << 10) /* of the one for writing */
#define WINDOW_RUNS 8192U
#define WINDOW_UNPLACED INT64_MIN /* the shift of write(); a position that is not known */
#define WINDOW_PLACE_END (1ULL << 40) /* the place of a pwrite() or an lseek() lies before that */
#define WINDOW_SIGNALS 32 /* the action of a signal below that may be set */

/* Bytes that the guest may read, or room that it may write; in memory that guest and agent share. One for reading also
 * answers pread(), lseek() and the question whether the file is a terminal. The one for writing tells one position. */
struct window {
	_Atomic int64_t at; /* the descriptor's position; negative: closed. In WRITE_WINDOW, bytes + (runs << 32) */
	int64_t begin,
	    end; /* the positions that it has. In WRITE_WINDOW, that of fd or WINDOW_UNPLACED, and its room */
	uint64_t base; /* of a ring, or of a struct window_room */
	uint64_t wrap; /* the ring's size, a power of two, less one: a byte lies at its position & wrap */
	int32_t nr; /* read, write, or pread64 for a window that knows no position */
	int32_t fd;
	uint16_t last; /* the file ends where the window does */
	uint16_t pipe; /* lseek() fails, and pread() and pwrite() are not answered */
	_Atomic uint32_t
	    busy; /* a lock, acquired and released: only who has it uses the bytes, or opens or moves the window */
	int64_t result; /* of the thread that has it */
	uint64_t saved[8]; /* its registers, and what else it has to remember */
};

/* Of SIGNAL_WINDOW. Bit n of its `at` says which half of of[n] counts; a change fills the other one. */
struct window_signals {
	uint64_t fixed; /* bits of the mask that may not change */
	uint64_t refused_flags;
	uint32_t settable; /* bit n: the action of signal n may change */
	uint32_t changes;
	alignas(64) struct sigframe_action of[WINDOW_SIGNALS][2]; /* the `mask` of the first is the thread's */
};

struct window_table {
	struct window v[WINDOWS];
	int32_t writable[256]; /* descriptors that WRITE_WINDOW takes, each at its lowest bits */
	uint8_t seekable[256 / 8]; /* a bit for each of those: it takes SEEK_SET, too */
	struct window_signals signals;
};

/* What the guest has written, in its order. A run is the bytes of calls that home can make as one.
 * A seek is a run without bytes, whose shift is WINDOW_PLACE_END plus the new position. */
struct window_room {
	uint8_t bytes[WINDOW_BYTES];
	struct window_run {
		uint32_t start; /* in `bytes`; it ends where the next one starts */
		int32_t fd;
		int64_t shift; /* of pwrite(): a byte's place in the file, less that in `bytes` */
	} runs[WINDOW_RUNS];
};

#endif
