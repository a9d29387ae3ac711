/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The system-call table and what follows from it: the guests' seccomp filter, the marshalling of a
 * forwarded call on both ends, and the decoder for `godwit trace`.
 * Promise: one row for every call number of Linux 6.18, all knowledge about a call in that row. Pure: memory of
 * the guest comes in through struct sysc_memory. Must not: execute a call, do I/O, log.
 *
 * A forwarded call travels as segments. The agent makes them from the table and the guest's memory
 * (sysc_request). The shepherd needs no table for them: it lays them out in the deputy's scratch memory
 * (sysc_place), lets the deputy run the call, and cuts the answer out of that memory (sysc_collect). The agent
 * writes the answer into the guest (sysc_apply). Before it runs a call the shepherd asks sysc_permitted() and
 * sysc_covered(). HOWTO_ADD.md describes the bytes.
 */
#ifndef GODWIT_SYSCALLS_SYSCALLS_H
#define GODWIT_SYSCALLS_SYSCALLS_H

#include <stdint.h>
#include <stddef.h>
#include <sys/types.h>
#include "call_numbers.h"
#include "meaning.h"
#include "../base/buf.h"

enum sysc_class {
	SYSC_NATIVE, /* site-independent: the filter allows it on the host */
	SYSC_NATIVE_IF, /* native when the filter's argument test holds, else as `otherwise` says */
	SYSC_FORWARD, /* run by the deputy */
	SYSC_AGENT, /* answered by the agent (clocks) */
	SYSC_EXIT, /* the deputy ends; so does the guest */
	SYSC_HOME, /* the process comes home and makes the call there */
	SYSC_NOSYS, /* not implemented by the kernel either: -ENOSYS */
	SYSC_CLASS__MAX
};

/* What the kernel does with the call when a signal interrupts it; signal(7). The number is what the register shows. */
enum sysc_restart {
	SYSC_RESTART_NONE, /* no signal cuts it off */
	SYSC_RESTART_NEVER, /* -EINTR */
	SYSC_RESTART_SYS, /* -ERESTARTSYS 512 */
	SYSC_RESTART_NOHAND, /* -ERESTARTNOHAND 514 */
	SYSC_RESTART_BLOCK /* -ERESTART_RESTARTBLOCK 516 */
};

struct sysc_row {
	uint16_t nr;
	const char *name;
	enum sysc_class cls;
	enum sysc_restart restart;
	/* further fields (arguments, argument test) are private to src/syscalls */
	const struct sysc_detail *detail;
};

/* The row of call nr, nullptr for a number that the table does not have (treated as SYSC_HOME). */
const struct sysc_row *sysc_row(unsigned nr);
unsigned sysc_max(void); /* highest number in the table */
const char *sysc_name(unsigned nr); /* "syscall_999" in a static buffer for unknown numbers */
/* The number of a call by name, -1 if unknown. */
int sysc_number(const char *name);

/* Reads or writes the guest's memory. Return 0, or -EFAULT when any byte is not accessible; addr may be anything, also
 * so high that addr + n is not. */
struct sysc_memory {
	int (*read)(void *ctx, uint64_t addr, void *p, size_t n);
	int (*write)(void *ctx, uint64_t addr, const void *p, size_t n);
	void *ctx;
	/* May all of it be written? nullptr: it is not looked at. */
	bool (*writable)(void *ctx, uint64_t addr, size_t n);
};

/* Agent: what to do with this call. Returns the class that holds for these arguments: SYSC_FORWARD with the
 * segments appended to *out, or SYSC_HOME (also when an argument cannot be read: home will say -EFAULT itself),
 * SYSC_AGENT, SYSC_EXIT, SYSC_NOSYS, or SYSC_NATIVE (let the kernel of the host run it: seccomp CONTINUE). */
enum sysc_class sysc_request(unsigned nr, const uint64_t args[6], const struct sysc_memory *mem, struct buf *out);
/* The same for a call whose first argument points into a shared object at home: SYSC_FORWARD or SYSC_HOME. */
enum sysc_class sysc_request_object(unsigned nr, const uint64_t args[6], const struct sysc_memory *mem,
				    struct buf *out);
bool sysc_suits_object(unsigned nr, const uint64_t args[6]); /* is such a call forwarded, and so permitted? */

/* Shepherd: bytes of scratch memory that these segments need; -EPROTO when they are malformed. */
ssize_t sysc_scratch_size(const uint8_t *segments, size_t n);
/* Shepherd: how many bytes at the beginning of the scratch memory the call may read; only these need be written into
 * the deputy (a read of 1 MiB has none). <= sysc_scratch_size(). -EPROTO. */
ssize_t sysc_image_size(const uint8_t *segments, size_t n);
/* Shepherd: builds in local[0..size) the image of the scratch memory that will lie at address base (a multiple of 4096)
 * in the deputy, and rewrites the pointers among args. size: at least sysc_image_size(). 0 or -EPROTO. */
int sysc_place(const uint8_t *segments, size_t n, uint64_t base, uint8_t *local, size_t size, uint64_t args[6]);
/* Shepherd: from the scratch memory after the call, the answer segments, appended to out. read_scratch reads
 * `n` bytes at scratch offset `off` of the deputy. The first `had` bytes of ret, and what else such a call only writes,
 * the guest has from the call's first part. 0 or -errno. */
int sysc_collect(const uint8_t *segments, size_t n, int64_t ret, uint64_t had,
		 int (*read_scratch)(void *ctx, size_t off, void *p, size_t n), void *ctx, struct buf *out);
/* Agent: writes the answer segments into the guest. Returns 0, -EFAULT (the guest gets -EFAULT) or -EPROTO. */
int sysc_apply(const uint8_t *answer, size_t n, const struct sysc_memory *mem);

/* Shepherd: may this call with these arguments be asked for by a guest at all (class FORWARD or EXIT)?
 * A hostile host gets -EPERM here, not the owner's rights to mount or ptrace. */
int sysc_permitted(unsigned nr, const uint64_t args[6]);

/* Shepherd, before sysc_place(): does every argument that the kernel takes for an address lie in a segment that is
 * long enough? Otherwise the call would read or write the deputy's own memory. 0, -EPERM, or -EPROTO. */
int sysc_covered(unsigned nr, const uint64_t args[6], const uint8_t *segments, size_t n);

/* One line "openat(AT_FDCWD, "/etc/passwd", O_RDONLY, 0) = 3" from what the shepherd has: the arguments as the
 * guest gave them, the request and answer segments. Always terminated, cut at cap. */
void sysc_decode(unsigned nr, const uint64_t args[6], const uint8_t *segments, size_t n, int64_t ret,
		 const uint8_t *answer, size_t answer_len, char *line, size_t cap);

/* Addresses [start,end). */
struct sysc_range {
	uint64_t start, end;
};
/* Returns the least range that has both. One that ends at 0 is empty. */
static inline struct sysc_range sysc_span(struct sysc_range a, struct sysc_range b)
{
	if (!a.end || !b.end)
		return a.end ? a : b;
	return (struct sysc_range){a.start < b.start ? a.start : b.start, a.end > b.end ? a.end : b.end};
}
/* Does the call change mappings there? */
bool sysc_touches(unsigned nr, const uint64_t args[6], const struct sysc_range *r);
/* From this length on, the filter leaves a call with the flag `allocates` to the agent. Every host has more memory. */
#define SYSC_LARGE_BYTES (128U << 20)
bool sysc_allocates(unsigned nr);

/* On its host a guest has direct files below this descriptor, and its two files of memory from there on. */
#define SYSC_DIRECT_FDS 1022
#define SYSC_DIRECT_CALLS SYS_read, SYS_write, SYS_lseek, SYS_pread64, SYS_pwrite64, SYS_readv, SYS_writev

bool sysc_names(unsigned nr, const uint64_t args[6], int fd); /* is that descriptor one of its arguments? */
bool sysc_has_path(unsigned nr);
int sysc_path_argument(unsigned nr); /* the first; -1: it has none */
bool sysc_opens(unsigned nr, const uint64_t args[6], uint64_t *ret_flags); /* a path, with flags that are an argument */
bool sysc_awaits_child(unsigned nr, const uint64_t args[6]); /* for as long as it takes */
bool sysc_sets_id_bit(unsigned nr, const uint64_t args[6]); /* set-user-ID or set-group-ID, as by chmod(); no open() */

/* What makes the filter of one guest differ from another's. */
struct sysc_fence {
	/* The agent has calls of native_if rows, those that change mappings, and close() made so that they return here.
	 * They are allowed whatever their arguments; so is clone() if own_word is its sixth. 0: there is no such place.
	 */
	uint64_t own_ip, own_word;
	uint64_t direct_ip; /* SYSC_DIRECT_CALLS on descriptors below SYSC_DIRECT_FDS may return here; 0: nowhere */
	/* Calls that would change mappings in one of these are asked; so are, now and then, some near them. */
	const struct sysc_range *kept;
	unsigned nkept;
	struct sysc_range objects; /* the same for futex(2) with its word in there; it may be empty */
	struct sysc_range read_only[2]; /* the same for mprotect(2) alone; they may be empty */
	unsigned first_lacking; /* calls from this number on are asked, as the kernel lacks them; 0: none */
	/* For each number up to sysc_max(), whether the host's own filter refuses it. Null: the host has none. */
	const bool *refused;
};

/* The guests' filter: struct sock_filter instructions, allocated, owned by the caller; *ret_count of them.
 * Everything not native is SECCOMP_RET_USER_NOTIF, or SECCOMP_RET_TRAP if the host may refuse it. 0 or -errno. */
struct sock_filter;
int sysc_filter(const struct sysc_fence *fence, struct sock_filter **ret, unsigned *ret_count);

/* Does the call, when it succeeds, put another program in the place of the one that makes it? */
bool sysc_begins_program(unsigned nr, const uint64_t args[6]);
/* Is it the call by which abort(3) ends a process? */
bool sysc_aborts(unsigned nr, const uint64_t args[6]);
bool sysc_sets_limit(unsigned nr, const uint64_t args[6]); /* setrlimit(2), or prlimit(2) with a new one */

/* True when a host's own kernel makes the call, or may make it: the filter asks nobody, or looks at its arguments. */
bool sysc_made_by_host(unsigned nr);
/* True of those among them that a signal may end. The rest are made again after its handler, whatever code the kernel
 * gives to a thread that was still waiting for the agent's leave. */
bool sysc_waits_on_host(unsigned nr, const uint64_t args[6]);

/* True when the call may sleep for as long as it likes (a read from a terminal); the agent then expects no
 * answer within the link's deadline. */
int sysc_may_block(unsigned nr);

/* What the first argument has to be for the call to end early only by a signal, a stop, or because there is nothing
 * more to be had: then the kernel, left alone, would have gone on. */
enum sysc_on {
	SYSC_ON_NOTHING, /* a short count is as good as any */
	SYSC_ON_STREAM, /* a pipe, terminal or socket: writing to a regular file is not cut short */
	SYSC_ON_SOCKET, /* one of type SOCK_STREAM */
	SYSC_ON_SOURCE, /* /dev/zero, /dev/random, /dev/urandom */
	SYSC_ON_ANY /* but a pipe */
};
enum sysc_on sysc_goes_on(unsigned nr, const uint64_t args[6]);
/* True when a signal that nobody wants may change the call's result, once it has woken the task: it ends early, or with
 * EINTR. Any other the kernel simply makes again. */
bool sysc_disturbed(unsigned nr, const uint64_t args[6]);
/* A call that does the next piece of what is left. */
struct sysc_piece {
	unsigned nr;
	uint64_t args[6];
	uint64_t len; /* what it returns if all goes well */
};
/* Of a call that has returned `done` there is: 1 a next piece, 0 nothing. -EFAULT. */
int sysc_rest(unsigned nr, const uint64_t args[6], uint64_t done, const struct sysc_memory *mem,
	      struct sysc_piece *ret);
/* What a call that home makes does to a descriptor of the guest. */
enum sysc_leaves {
	SYSC_LEAVES_ALL, /* nothing */
	SYSC_LEAVES_POSITION, /* nothing, but it may use the position */
	SYSC_LEAVES_OPEN, /* it may have another position */
	SYSC_LEAVES_NOTHING /* it may be closed, or be something else, or others may have it too */
};
enum sysc_leaves sysc_leaves(unsigned nr, const uint64_t args[6], int fd);

/* True for a call that was cut short and has changed nothing but its own buffer: it is simply made again. */
bool sysc_begins_anew(unsigned nr, const uint64_t args[6], int64_t ret);

/* True when the kernel counts the call among a process's reads and writes, /proc/PID/io. */
bool sysc_counted(unsigned nr);
/* The flags `stores` and `splices` of syscalls.tbl. */
bool sysc_stores(unsigned nr);
bool sysc_splices(unsigned nr);
unsigned sysc_target(unsigned nr); /* the argument with the descriptor that it reads or writes; of a copy, its target */

/* A pointer into user memory that a call's restart block keeps: kernel/time/hrtimer.c, fs/select.c. */
struct sysc_kept {
	unsigned nr;
	int arg, count_arg; /* the pointer, and the argument that counts its elements (-1: one) */
	size_t size;
	bool in; /* the call reads it, and nothing else */
};
const struct sysc_kept *sysc_kept(unsigned nr); /* nullptr: the call has none */
uint64_t sysc_kept_bytes(const struct sysc_kept *k, const uint64_t args[6]);

/* A call of the family of read(2) or write(2). Its first argument is the descriptor; all is false for any other. */
struct sysc_transfer {
	bool reads, writes;
	bool vector; /* args[1] and [2] are a vector and its length, not a buffer and its size */
	bool at; /* args[3] is the position */
	bool flags; /* args[5] has those of preadv2(2), and the position may be -1 */
};
struct sysc_transfer sysc_transfer(unsigned nr);
/* The same for one call: preadv2(2) and pwritev2(2) have `at` and `flags` only if it gives them. */
struct sysc_transfer sysc_transfer_made(unsigned nr, const uint64_t args[6]);

/* True when the call does nothing but to wait, until it is done at once: interrupted and made again with the time that
 * is left it is the same call for whoever made it. */
bool sysc_waits(unsigned nr);
/* Does it only look whether descriptors are ready, with a timeout of 0 ms? args nullptr: can it? */
bool sysc_polls(unsigned nr, const uint64_t args[6]);
bool sysc_did_nothing(unsigned nr, int64_t ret); /* it gave EINTR, and may be made again */
bool sysc_is_passive(unsigned nr); /* it only waits for others, or receives from them */

/* Does a process that was forked away from home make the call there before it has helpers of its own? Such a call
 * needs nothing but the process's own state at home, does not sleep for long, and is the same with signals
 * blocked. Home sees to that for a write. */
bool sysc_is_early(unsigned nr, const uint64_t args[6]);
/* Does a thread get the same answer each time? Until it makes a call for which sysc_unsettles() holds. */
bool sysc_is_stable(unsigned nr, const uint64_t args[6]);
bool sysc_unsettles(unsigned nr);
unsigned sysc_nargs(unsigned nr);

/* True when the call may sleep until a handler cuts it off, and does so with the signal mask that the thread has
 * outside of it. One with a mask of its own (argument sigmask) may wait for just the signals that are blocked outside.
 */
bool sysc_cut_by_signal(unsigned nr, const uint64_t args[6]);
/* May home make the call although it has begun a handler for the thread? It must then look as if the signal had come
 * during the call. */
bool sysc_may_precede_handler(unsigned nr, const uint64_t args[6]);

#endif
