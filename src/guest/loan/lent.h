/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files and pipes that home has lent: for file.c, file_*.c, device.c, long_calls.c, pipe.c and cache/refusals.c.
 */
#ifndef GODWIT_GUEST_LENT_H
#define GODWIT_GUEST_LENT_H

#include "blocks.h"
#include "content.h"
#include "file.h"
#include "guest/cache/epoch.h"
#include "guest/stub/pace.h"
#include "guest/core/iovec.h"
#include "guest/memory/dedup.h"

#define FILES_MOST 512 /* each takes a descriptor of the shepherd; one that is read needs a ring besides */
#define AT_MOST WINDOW_PLACE_END /* home judges a place beyond: a file of ext4 may end at 2 TiB */
#define PLACE_UNKNOWN UINT64_MAX
#define NEAR (64U << 10) /* so far a pread() may lie from the end of the one before, in a row */

struct guest_device {
	bool is;
	bool takes;
	enum device_gives gives;
};

/* A file of home whose calls are answered here. */
struct guest_file {
	int fd; /* the guest's descriptor */
	int copy; /* another descriptor with the same position; -1: none */
	uint32_t id; /* home's number for it */
	bool touched; /* home has made calls by the descriptor, which may have locked the file or moved a written one */
	int flags; /* as F_GETFL gives them after the open(); 0: not known */
	bool cloexec; /* of the descriptor; known like those flags */
	unsigned trial; /* writes that are to follow at once, or it goes back: flags.c */
	unsigned streak; /* small calls in a row */
	uint64_t used_ns; /* of one that is read: when it was lent, or we last saw a read or a seek */
	uint64_t read_to; /* where the last pread() ended */
	int row; /* preads in a row, each near the one before; negative: so many do not count */
	unsigned jumps; /* to content that was not here */
	unsigned asks; /* FILE_ASK without an answer yet, of a file that is written */
	struct {
		uint64_t written, until, most; /* room, as in PIPE_ROOM */
		uint64_t heard_ns; /* 0: it is no pipe */
	} pipe;
	struct guest_device device; /* such a file is `written`, and home does not know that we have it */
	uint64_t position, told; /* of the descriptor; as home has it */
	uint64_t written_at; /* files.written behind its last write; 0: none has been answered */
	uint64_t farthest; /* of the places to which it has jumped */
	bool in_window; /* the one for writing takes it, while that is open */
	bool has_position; /* of a written file: these two are valid (position.c) */
	bool only_scanned; /* it counts as written, but is not open for that */
	bool written; /* writes are answered, and scans; the rest is of files that are only read, but for the ring: */
	bool shared; /* others go on at its position when the guest has ended */
	bool begun; /* the guest has read from it */
	bool window; /* one is open: the guest may be beyond that position */
	uint64_t size;
	int direct; /* the file itself; -1: its content comes from home, */
	struct twin_file twin; /* or from this one */
	struct content content;
	struct cache_place cached; /* where its next write probably goes; .file is 0 if it is not to be cached */
	_Alignas(struct stat) uint8_t attributes[sizeof(struct stat)];
	struct moment moment; /* of those */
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
	struct moment moment; /* both hold as long as it is the last */
	uint64_t entered_ns; /* when it began to read `now` */
	unsigned quick; /* whole parts that it has lately read in a short time */
	unsigned timed; /* for so many parts more it is taken to read clocks */
	uint64_t fits; /* so many bytes can come and be read while a part holds; 0: not known */
	struct loop_watch *timer; /* closes the window; NULL: none is open */
	struct guest_file *shown; /* by that */
	bool with_position; /* it answers read() and lseek(), too */
};

/* What follows in a pipe. Its positions count from the end of the read that has brought it. */
struct pipe_loan {
	struct content content; /* without a ring there is no loan; it begins where home's pipe does */
	int fd;
	uint64_t seq; /* of that read */
	uint64_t position;
	bool window; /* one is open: the guest may be beyond that position */
	unsigned asks; /* PIPE_TAKEN without an answer yet */
	uint64_t reads; /* that the agent has answered, also of earlier loans */
	struct pace pace;
};

struct files {
	struct guest_file **v;
	size_t n;
	struct loop_watch *timer; /* what was written is sent by then */
	struct guest_file *writes; /* has opened the window for writing; NULL: it is closed */
	bool mixed; /* that takes other descriptors, too */
	uint64_t written; /* bytes of all answered writes */
	struct {
		uint32_t file, mask;
		uint8_t attributes[WIRE_FILE_STATX_ATTRIBUTES_MAX];
	} statx; /* the last FILE_STATX */
	struct wire_file_copy copy; /* the last FILE_COPY */
	struct {
		uint32_t file, len;
		char text[WIRE_FILE_PATH_PATH_MAX];
	} path; /* the last FILE_PATH */
	struct long_call *long_call; /* that is under way; NULL: none */
	struct loop_watch *tell; /* the positions of shared files */
	struct loop_watch *look; /* closes those for reading */
	struct loop_watch *idle; /* gives back those that are not read any more */
	struct pace reading, writing; /* move them, and the one for writing */
	uint64_t direct_bytes; /* read since files_direct_bytes() */
	uint64_t wrote_ns; /* when the agent last answered a write */
	uint64_t jumped; /* bytes of disk that writes at other places may have taken */
	uint64_t served; /* calls that were answered, and home was not told of */
	unsigned no_terminals; /* cache/refusals.c: a bit for each descriptor */
	bool locks; /* closing any descriptor of a file takes the process's locks from it: fcntl_locking(2) */
	uint64_t spread; /* the last CALL that may have given descriptors to others */
	struct term {
		uint64_t until; /* by home's monotonic clock; 0: nothing was heard */
		int64_t offset; /* of that clock from ours since boot, which goes on while we are suspended */
		bool logged; /* that it is over */
	} term;
	struct pipe_loan pipe;
	struct scan scan;
	struct cache *cache; /* NULL: there is none */
	bool cache_tried;
};

struct guest_file *lent_by_fd(const struct agent *a, int fd); /* NULL: there is none */
struct guest_file *lent_by_id(const struct agent *a, uint32_t id);
struct guest_file *lent_new(struct agent *a, uint32_t fd, bool written);
/* Home has said something behind the call `seq`. Is one of another thread under way, which may move or close it? */
bool lent_is_in_use(const struct agent *a, uint64_t seq, int fd, bool written);
bool lent_has_written_since(const struct agent *a, uint64_t seq); /* ahead, since that call went home */
/* The thread whose call `seq` is at home, and the last one that has gone there; or NULL. */
const struct guest_thread *lent_last_caller(const struct agent *a, uint64_t seq);
bool lent_may_take(const struct agent *a, uint64_t seq, uint32_t fd, bool written); /* what home offers behind that */
int lent_give_back(struct agent *a, struct guest_file *f) _must_check_; /* frees it */
bool lent_look_soon(struct agent *a); /* at leases and open windows. False: out of memory */
bool lent_reads_on(struct guest_file *f, uint64_t at, uint64_t bytes); /* notes a pread(): is it one of a row? */
int lent_wait_for(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req,
		  uint64_t done); /* 1 */

/* Those that take a call return as files_call() does. */
void reads_end(struct agent *a, struct guest_file *f); /* closes its window */
bool reads_watch_idle(struct agent *a); /* a file is about to be lent for reading. False: out of memory */
int reads_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct sysc_transfer *t);
int reads_seek(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f);
int reads_tell_rest(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f) _must_check_;
int reads_answer(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at, int64_t ret);
int scans_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct sysc_transfer *t);
/* content.data is NULL if home has confirmed a guess. */
int scans_content(struct agent *a, struct guest_file *f, struct wire_bytes content) _must_check_;
int writes_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		 const struct sysc_transfer *t);
int devices_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		  const struct sysc_transfer *t);
void writes_begin(struct agent *a, const struct seccomp_notif *req, struct guest_file *f); /* opens the window */
int writes_end(struct agent *a) _must_check_; /* as files_flush(), but nothing is sent yet */
void writes_send_soon(struct agent *a); /* unless something else is sent first, and takes along what waits */
void writes_note_jump(struct agent *a, struct guest_file *f, uint64_t to); /* a seek, or a pwrite() */
bool positions_are_movable(const struct guest_file *f); /* of a written file, without a trip */
int positions_move(struct agent *a, struct guest_file *f, uint64_t to) _must_check_; /* the guest has done so */
int positions_seek(struct agent *a, const struct seccomp_notif *req, struct guest_file *f);
int positions_tell(struct agent *a, struct guest_file *f) _must_check_; /* goes with what is sent next */
int positions_set(struct agent *a, struct guest_file *f, uint64_t position) _must_check_; /* and tells it */
bool positions_tell_soon(struct agent *a); /* of shared files. False: out of memory */
int writes_put(struct agent *a) _must_check_; /* as files_flush(), but the window stays open and nothing is sent yet */
void cached_note_read(struct agent *a, const struct guest_file *f, uint64_t at, struct wire_bytes content);
void cached_note_write(struct agent *a, struct guest_file *f,
		       const struct wire_file_write *m); /* at the old position */
uint64_t cached_run(const struct agent *a, const struct guest_file *f, uint64_t at, uint64_t most,
		    bool *ret_there); /* as blocks_run() */
/* Asks home for content. The guest must not see that part of the ring, which may be overwritten at once. */
int cached_ask(struct agent *a, const struct guest_file *f, uint64_t at, uint32_t bytes) _must_check_;
int pipe_reads_call(struct guest_thread *g, const struct seccomp_notif *req);
int pipe_reads_end(struct agent *a) _must_check_; /* of the loan; that goes with what is sent next */
int opens_serve_path(struct agent *a, const struct seccomp_notif *req) _must_check_; /* 1: it is answered */
int opens_serve(struct agent *a, const struct seccomp_notif *req, struct guest_file *f); /* any other call */
void opens_note(const struct agent *a, struct guest_file *f, uint64_t seq); /* it is lent behind that CALL */
void opens_begin_trial(struct guest_file *f);
bool opens_trial_has_expired(const struct guest_file *f);
bool opens_trial_ends_by(const struct guest_file *f, unsigned nr, const uint64_t args[6]); /* a call at home */

#endif
