/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The messages of Godwit as structs, and the two fixed headers; the format is described in PROTOCOL.md.
 * Promise: a decoder reads nothing outside of the bytes it was given and accepts exactly what an encoder writes, so
 * that encoding a decoded message gives the same bytes. Must not: allocate (but for growing a struct buf), do I/O, log.
 *
 * For each message NAME of messages.def wire_gen.h declares
 *   struct wire_name;
 *   int wire_name_encode(const struct wire_name *m, struct buf *out);
 *       Appends header and body. 0; -EMSGSIZE: a field is above its bound; -EINVAL: a str with a NUL, or bytes
 *       without data; -ENOBUFS: more than out may hold; -ENOMEM. On an error out is as it was.
 *   int wire_name_decode(struct wire_name *ret, const uint8_t *body, size_t n);
 *       0 or -EPROTO. The fields of ret point into body and are valid as long as it is.
 *   int wire_name_encode_reserve(const struct wire_name *m, size_t n, struct buf *out, uint8_t **ret);
 *       Only where the last field is of kind bytes: as encode, but that field has n bytes which the caller then
 *       writes to *ret, before out is changed or sent. The field in m is ignored.
 * and for each struct NAME
 *   bool wire_name_next(struct wire_list *cursor, struct wire_name *ret);
 *       Takes the first element from the list. False at its end.
 */
#ifndef GODWIT_WIRE_WIRE_H
#define GODWIT_WIRE_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "../base/buf.h"
#include "link_timeout.h"
#include "../base/cleanup.h"
#include "../base/clock.h"

#ifndef WIRE_PROTOCOL /* a test builds a daemon of another version */
#define WIRE_PROTOCOL 2 /* grows with each release that changes a message; programs of another protocol are refused */
#endif

/* A str or bytes field: not owned, without a NUL at its end. */
struct wire_bytes {
	const uint8_t *data;
	size_t len;
};

/*
 * A list field. To encode: items is an array of count structs of the element's type. Decoded: items is nullptr and
 * data/len are the elements as they came, already validated; wire_NAME_next() reads them. Either form may be encoded
 * and iterated. data/len must come from a decoder.
 */
struct wire_list {
	const void *items;
	uint32_t count;
	const uint8_t *data;
	size_t len;
};

/* The text as a field; the terminating NUL is not a part. s must outlive the use. */
struct wire_bytes wire_str(const char *s);
/* Copies with a NUL to dst. 0, or -EMSGSIZE: dst (cap > 0 bytes) holds as much as fits. */
int wire_str_copy(char *dst, size_t cap, struct wire_bytes s);
bool wire_str_equal(struct wire_bytes s, const char *text);
/* The field `error` of a message that tells of a failure, as a negative errno: -EIO when it is none. */
int wire_errno(int64_t error);

enum device_gives { DEVICE_GIVES_NOTHING, DEVICE_GIVES_END, DEVICE_GIVES_ZEROS, DEVICE_GIVES_RANDOM };

#define LONG_PART_BYTES WIRE_LONG_PART_CONTENT_MAX /* of each but the last */
#define LONG_AHEAD (16 * LONG_PART_BYTES) /* asked for at a time: 10 Gb/s with a trip of 3 ms */

/* So long after home's last LINK_PING an agent reads lent files; then home may have let somebody write them. */
#define FILE_TERM_NS (10 * NSEC_PER_SEC)
#define SIGNALS_TERM_NS (10 * NSEC_PER_MSEC) /* so long a host keeps lent signals, and one may wait */
#define FILE_LINK "/proc/self/fd/%d" /* whose text ANSWERS tells */
#define FILE_LINK_SIZE 40
#define FILE_OFTEN 3 /* reads or writes by a descriptor, after which home looks whether it can lend the file */

/* Who may send a message (wire_type_from()); a receiver accepts those whose bits it has set. */
enum wire_from {
	WIRE_FROM_PEER = 1, /* a daemon to another node's daemon */
	WIRE_FROM_JOINER = 2,
	WIRE_FROM_MEMBER = 4,
	WIRE_FROM_DAEMON = 8, /* a daemon to its helpers and its launcher */
	WIRE_FROM_HELPER = 16,
	WIRE_FROM_LAUNCHER = 32,
	WIRE_FROM_SHEPHERD = 64,
	WIRE_FROM_AGENT = 128,
	WIRE_FROM_CALLER = 256, /* godwit exec, and the broker of its user; godwit-client */
	WIRE_FROM_EXECUTOR = 512,
	WIRE_FROM_KEYS = 1024, /* godwit-keys */
};

#define WIRE_STATE_KIND_SHIFT 9 /* node_entry.state has two bits of enum machine_kind */
#define WIRE_STATE_KIND(state) ((state) >> WIRE_STATE_KIND_SHIFT & 3)

/* State of a helper in HELPER_HELLO and HELPER_STATUS. */
/* Names of the program that traces a process: while that is away, and when it is at home and has a call to end. */
#define SHEPHERD_COMM "godwit-shepherd"
#define SHEPHERD_REST_COMM "godwit-rest"
/* A shepherd sends it to the daemon when it connects again. Its user may not. */
#define HELPER_PROOF_SIGNAL SIGURG

enum helper_state {
	HELPER_HOME = 1, /* the process is at home, or on its way there */
	HELPER_AWAY, /* it runs on a host */
	HELPER_MOVING, /* a move is under way */
	HELPER_PREPARING, /* an agent that waits for its guest */
	HELPER_PAUSED, /* the shepherd holds the process at home; only in HELPER_HELLO */
};

/* How the user of a process, or itself, wants it to be treated; in HELPER_SETTINGS, LINK_PING and HELPER_STATUS. */
enum process_treat {
	TREAT_AUTO,
	TREAT_CPU, /* its calls do not count against a move */
	TREAT_IO, /* its place is where its calls are made: at home */
	TREAT_ALONE, /* pinned, or moved by hand only */
	TREAT__MAX
};

enum exec_error { /* EXEC_ERROR */
		  EXEC_ERROR_COMMAND = 1, /* execve(2) says so */
		  EXEC_ERROR_PLACE, /* the directory is not the same there */
		  EXEC_ERROR_NODE, /* the node does not take it */
		  EXEC_ERROR_AGAIN, /* not begun: another link is needed */
		  EXEC_ERROR_LOST, /* begun, and lost */
		  EXEC_ERROR_BUSY, /* more runs there than the caller allowed */
};

enum freeze_kind { /* FREEZE: what the host sends once the guest has stopped */
		   FREEZE_NONE, /* never in a message */
		   FREEZE_WHOLE, /* the whole image */
		   FREEZE_POSTCOPY, /* for another host; large mappings may stay until that host asks for them */
		   FREEZE_PRECOPIED, /* without the pages that PRECOPY_PAGES has brought home */
		   FREEZE_HELD, /* without the pages that never left home */
		   FREEZE_SPILL, /* no image, but the pages above the budget by SPILL_PAGES, and IMAGE_END */
		   FREEZE_SPILL_ALL, /* the same for all pages that can be spilled */
		   FREEZE__MAX
};

enum helper_kind { HELPER_SHEPHERD = 1, HELPER_AGENT = 2 }; /* HELPER_HELLO */
enum helper_end { /* HELPER_ENDED: what became of the process */
		  HELPER_END_HOME = 1, /* it goes on at home (shepherd), or has left this host (agent) */
		  HELPER_END_DONE, /* it has ended as programs end */
		  HELPER_END_LOST,
};
#define HOST_DISK "(disk)" /* the host of a process that is frozen in a file at home; no node can have this name */
#define CHECKPOINT_PERCENT_MAX 50

/* How long a process with a checkpoint waits for a host that was last heard of then. */
uint64_t rollback_wait_ns(uint64_t patience_ns, uint64_t taken_ns, uint64_t heard_ns);
int checkpoint_share_parse(const char *text); /* "2%" or "2", in percent; -EINVAL, also above the maximum */

#define SPILL_STORE_MAX (1ULL << 40)
#define SPILL_KEEPERS_MAX 64

enum run_option { /* bits: what `godwit run` was told for a family */
		  RUN_REPEAT_OUTPUT = 1,
		  RUN_SPILL = 2,
};

enum helper_room { /* HELPER_ROOM: does the process fit at home? */
		   HELPER_ROOM_NO,
		   HELPER_ROOM_YES,
		   HELPER_ROOM_WAIT, /* no, and another node is being tried */
};
enum served_by { SERVED_HOME, SERVED_KEPT, SERVED_DIRECT }; /* SERVED_CALL, HELPER_TRACE */
#define SERVED_CALLS 512 /* numbers of calls in SERVED are below that */
#define SERVED_PER_TRIP 8 /* so many calls that a host answers count as one trip: 12 us, and 100 */
#define TRACE_SERVED 2 /* HELPER_TRACE_ON */

#include "wire_gen.h" /* enum wire_type, structs, encoders, decoders */

#define WIRE_HEADER_SIZE 8

struct wire_header {
	uint32_t length; /* bytes of the body that follows */
	uint16_t type; /* enum wire_type */
};

/* 0, or -EPROTO: unknown type, more than the type's maximum, or reserved bits set. */
[[nodiscard]] int wire_header_decode(const uint8_t buf[WIRE_HEADER_SIZE], struct wire_header *ret);

/* One whole frame of n bytes, as a datagram brings it. 0 or -EPROTO. */
[[nodiscard]] int wire_frame_decode(struct wire_msg *ret, const uint8_t *p, size_t n);

/* Appends a frame as it came. -ENOMEM */
[[nodiscard]] int wire_pass_on(const struct wire_header *h, const uint8_t *body, struct buf *out);

const char *wire_type_name(unsigned type); /* "CALL"; "?" when unknown. Never nullptr. */
unsigned wire_type_from(unsigned type); /* bits of enum wire_from; 0 when unknown */
uint32_t wire_type_max(unsigned type); /* the longest body in bytes; 0 when unknown or when it has none */

#define WIRE_PREAMBLE_SIZE 16

/* What a TCP connection begins with, before TLS. */
struct wire_preamble {
	uint8_t version; /* WIRE_PROTOCOL of the sender */
	uint8_t kind; /* enum wire_kind */
	uint64_t id; /* of the link, token or client; 0 for peers */
};

enum wire_kind { WIRE_KIND_PEER = 'P', WIRE_KIND_LINK = 'L', WIRE_KIND_JOIN = 'J', WIRE_KIND_CLIENT = 'C' };

void wire_preamble_encode(const struct wire_preamble *p, uint8_t buf[WIRE_PREAMBLE_SIZE]);
/* 0; -EPROTO: not Godwit, or an unknown kind; -EPROTONOSUPPORT: another version, ret->version tells which. */
[[nodiscard]] int wire_preamble_decode(const uint8_t buf[WIRE_PREAMBLE_SIZE], struct wire_preamble *ret);

#endif
