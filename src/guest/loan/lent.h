/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of this folder share. */
#ifndef GODWIT_GUEST_LENT_H
#define GODWIT_GUEST_LENT_H

#include "blocks.h"
#include "content.h"
#include "loans.h"
#include "guest/core/epoch.h"
#include "guest/answer/answer.h"
#include "guest/memory/dedup.h"
#include "guest/stub/pace.h"
#include "guest/stub/windows.h"
#include "wire/loan_messages.h"

#define FILES_MOST 512 /* each takes a descriptor of the shepherd; one that is read needs a ring besides */
#define AT_MOST WINDOW_PLACE_END /* home judges a place beyond: a file of ext4 may end at 2 TiB */
#define PLACE_UNKNOWN UINT64_MAX
#define LOANS_FILES (LOANS_OF(LOAN_READ) | LOANS_OF(LOAN_WRITE) | LOANS_OF(LOAN_SCAN) | LOANS_OF(LOAN_DEVICE))
#define NEAR (64U << 10) /* so far a pread() may lie from the end of the one before, in a row */

struct guest_device {
	bool takes;
	enum device_gives gives;
};

/* What decides whether a file or a channel gets a window. */
struct turn {
	unsigned streak; /* small calls in a row */
	uint64_t written_at; /* loans.written behind its last write; 0: none has been answered */
	bool in_window; /* the one for writing takes it, while that is open */
};

/* A loan of LOANS_FILES. */
struct guest_file {
	struct loan loan;
	struct turn turn;
	bool touched; /* home has made calls by the descriptor, which may have locked the file or moved a written one */
	int flags; /* as F_GETFL gives them after the open(); 0: not known */
	bool cloexec; /* of the descriptor; known like those flags */
	unsigned trial; /* writes that are to follow at once, or it goes back: flags.c */
	uint64_t used_ns; /* when it was lent */
	uint64_t read_to; /* where the last pread() ended */
	int row; /* preads in a row, each near the one before; negative: so many do not count */
	unsigned jumps; /* to content that was not here */
	unsigned asks; /* FILE_ASK without an answer yet, of a file that is written */
	struct guest_device device;
	uint64_t position, told; /* of the descriptor; as home has it */
	bool jumped; /* its next write at the position follows a seek */
	bool has_position; /* of a written file: these two are valid (position.c) */
	/* The rest is of LOAN_READ, but for the ring and the cache. */
	bool notes_read; /* the first one sets the access time of this */
	uint64_t inode;
	bool shared; /* others go on at its position when the guest has ended */
	bool begun; /* the guest has read from it */
	bool window; /* one is open: the guest may be beyond that position */
	uint64_t size;
	int direct; /* the file itself; -1: its content comes from home, */
	struct twin_file twin; /* or from this one */
	struct content content;
	struct cache_place cached; /* where its next write probably goes; .file is 0 if it is not to be cached */
};

/* What home has read of a file at one moment. It lies in the file's ring. */
struct scan_part {
	uint64_t at, bytes;
	uint64_t asked_ns; /* 0: there is no such part */
	bool awaited;
	bool last; /* the file ends there */
};

/* Content of a file without a lease. */
struct scan {
	uint32_t file; /* 0: none */
	uint64_t call; /* the notification that waits for `now`; 0: none */
	struct scan_part now, next;
	struct stamp stamp; /* both hold as long as it is the last */
	uint64_t entered_ns; /* when it began to read `now` */
	unsigned quick; /* whole parts that it has lately read in a short time */
	unsigned timed; /* for so many parts more it is taken to read clocks */
	uint64_t fits; /* so many bytes can come and be read while a part holds; 0: not known */
	struct loop_watch *timer; /* closes the window; nullptr: none is open */
	struct guest_file *shown; /* by that */
	bool with_position; /* it answers read() and lseek(), too */
};

struct signal_loan {
	struct loan loan;
	uint64_t signals; /* as in a mask; 0: there is no loan */
	uint32_t actions; /* bit n: home lacks that of signal n */
	uint32_t changes;
	struct loop_watch *timer;
};

struct loans {
	struct loan_table table;
	struct direct *direct; /* nullptr: none were offered yet */
	struct signal_loan signals;
	struct loop_watch *timer; /* what was written is sent by then */
	struct loan *writes; /* has opened the window for writing; nullptr: it is closed */
	bool mixed; /* that takes other descriptors, too */
	uint64_t written; /* bytes of all answered writes */
	struct long_call *long_call; /* that is under way; nullptr: none */
	struct loop_watch *tell; /* the positions of shared files */
	struct loop_watch *look; /* closes those for reading */
	struct pace reading, writing; /* move them, and the one for writing */
	uint64_t direct_bytes; /* read since loans_direct_bytes() */
	uint64_t wrote_ns; /* when the agent last answered a write */
	bool window_costs; /* the window for writing takes a file, and so needs credit */
	struct credit { /* for writes to files: FILE_CREDIT */
		uint64_t bytes, spent, arrived;
	} credit;
	uint64_t served; /* calls that were answered, and home was not told of */
	bool locks; /* closing any descriptor of a file takes the process's locks from it: fcntl_locking(2) */
	uint64_t spread; /* the last CALL that may have given descriptors to others */
	struct term {
		uint64_t until; /* by home's monotonic clock; 0: nothing was heard */
		int64_t offset; /* of that clock from ours since boot, which goes on while we are suspended */
		bool logged; /* that it is over */
	} term;
	struct channels *channels;
	struct scan scan;
	struct blocks *cache; /* nullptr: there is none */
	bool cache_tried;
};

static inline struct guest_file *file_of(struct loan *l) /* or nullptr */
{
	return (struct guest_file *)l;
}

static inline struct guest_file *lent_by_fd(const struct agent *a, int fd) /* nullptr: there is none */
{
	return file_of(loan_by_fd(&a->loans->table, LOANS_FILES, fd));
}

static inline struct guest_file *lent_by_id(const struct agent *a, uint32_t id)
{
	return file_of(loan_by_id(&a->loans->table, LOANS_FILES, id));
}

static inline struct guest_file *lent_next(const struct agent *a, unsigned kinds, size_t *cursor) /* loan_next() */
{
	return file_of(loan_next(&a->loans->table, kinds, cursor));
}

/* loans.c: a grant goes back at once. */
[[nodiscard]] int loan_refuse(struct agent *a, uint32_t id, enum loan_how how);

/* file.c. The first four are what a kind supplies: loans.c. */
[[nodiscard]] int file_take(struct agent *a, const struct loan_grant *m);
[[nodiscard]] int file_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l);
[[nodiscard]] int file_sync(struct agent *a, struct loan *l, const struct seccomp_notif *req, unsigned *events);
[[nodiscard]] int file_give_back(struct agent *a, struct loan *l); /* frees it */
struct guest_file *lent_new(struct agent *a, struct loan l); /* nullptr: there is no room for it */
void lent_before_message(struct agent *a); /* that may tell the guest that a file of /mfs was written */
bool lent_has_written_since(const struct agent *a, uint64_t seq); /* ahead, since that call went home */
bool lent_look_soon(struct agent *a); /* at leases and open windows. False: out of memory */
bool lent_reads_on(struct guest_file *f, uint64_t at, uint64_t bytes); /* notes a pread(): is it one of a row? */

bool term_lasts(const struct agent *a); /* home has said lately enough that it is there */
/* A call went home at that time of ours, and was answered at that time of home's. */
void term_note_answer(struct agent *a, uint64_t asked_boot_ns, uint64_t home_mono_ns);

/* Those that take a call return as in answer/answer.h. */
void reads_note_reply(struct agent *a); /* a trip has ended */
[[nodiscard]] int reads_content(struct agent *a, const uint8_t *body, size_t n); /* FILE_CONTENT */
[[nodiscard]] int reads_same(struct agent *a, const uint8_t *body, size_t n); /* FILE_SAME */
void reads_end(struct agent *a, struct guest_file *f); /* closes its window */
int reads_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct sysc_transfer *t);
int reads_seek(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f);
[[nodiscard]] int reads_tell_rest(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f);
int reads_answer(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at, int64_t ret);
int scans_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct sysc_transfer *t);
void scans_close_window(struct agent *a); /* before the guest may learn or do anything */
/* content.data is nullptr if home has confirmed a guess. */
[[nodiscard]] int scans_content(struct agent *a, struct guest_file *f, struct wire_bytes content);
int writes_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		 const struct sysc_transfer *t);
int devices_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		  const struct sysc_transfer *t);
void writes_begin(struct agent *a, const struct seccomp_notif *req, struct loan *l); /* opens the window */
/* What the guest has written into its window goes home before whatever is said next. */
[[nodiscard]] int writes_flush(struct agent *a);
[[nodiscard]] int writes_end(struct agent *a); /* the same, but nothing is sent yet */
void writes_send_soon(struct agent *a); /* unless something else is sent first, and takes along what waits */
void writes_note_effect(struct agent *a); /* others will see what the guest has just done */
[[nodiscard]] int writes_credited(struct agent *a, const uint8_t *body, size_t n); /* FILE_CREDIT */
void writes_note_grant(struct agent *a, uint64_t credit); /* LOAN_TAG_CREDIT */
bool positions_are_movable(const struct guest_file *f); /* of a written file, without a trip */
[[nodiscard]] int positions_move(struct agent *a, struct guest_file *f, uint64_t to); /* the guest has done so */
int positions_seek(struct agent *a, const struct seccomp_notif *req, struct guest_file *f);
[[nodiscard]] int positions_tell(struct agent *a, struct guest_file *f); /* goes with what is sent next */
[[nodiscard]] int positions_set(struct agent *a, struct guest_file *f, uint64_t position); /* and tells it */
[[nodiscard]] int positions_told(struct agent *a, const uint8_t *body, size_t n); /* LOAN_SYNC */
bool positions_tell_soon(struct agent *a); /* of shared files. False: out of memory */
/* Tells them now: if the guest is killed, the next reader must not get input again whose output is written. */
[[nodiscard]] int positions_before_write(struct agent *a);
[[nodiscard]] int
writes_put(struct agent *a); /* as writes_flush(), but the window stays open and nothing is sent yet */
void cached_note_read(struct agent *a, const struct guest_file *f, uint64_t at, struct wire_bytes content);
void cached_note_write(struct agent *a, struct guest_file *f,
		       const struct wire_file_write *m); /* at the old position */
uint64_t cached_run(const struct agent *a, const struct guest_file *f, uint64_t at, uint64_t most,
		    bool *ret_there); /* as blocks_run() */
/* Asks home for content. The guest must not see that part of the ring, which may be overwritten at once. */
[[nodiscard]] int cached_ask(struct agent *a, const struct guest_file *f, uint64_t at, uint32_t bytes);
[[nodiscard]] int signal_loan_take(struct agent *a, const struct loan_grant *m);
[[nodiscard]] int signal_loan_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l);
[[nodiscard]] int signal_loan_end_now(struct agent *a); /* if there is one; sends at once */
[[nodiscard]] int signal_loan_give_back(struct agent *a, struct loan *l);
int opens_serve(struct agent *a, const struct seccomp_notif *req, struct guest_file *f); /* any other call */
void opens_note(const struct agent *a, struct guest_file *f, uint64_t seq); /* it is lent behind that CALL */
bool opens_trial_has_expired(const struct guest_file *f);
bool opens_trial_ends_by(const struct guest_file *f, unsigned nr, const uint64_t args[6]); /* a call at home */

#endif
