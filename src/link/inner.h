/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a link is made of. Only for src/link. */
#ifndef GODWIT_LINK_INNER_H
#define GODWIT_LINK_INNER_H

#include <openssl/ssl.h>
#include "link.h"
#include "socket_bio.h"
#include "worth.h"

#define LINK_IDENTITY_MAX 128

struct again; /* again.c */
struct recording; /* file.c */

struct compression {
	struct worth worth;
	struct ZSTD_CCtx_s *compressor; /* nullptr while it is not in use */
	struct ZSTD_DCtx_s *expander;
	size_t left; /* bytes at the head of `out`: the rest of the frame that goes in parts */
	struct buf frame; /* the one that is being put together */
	bool given; /* it is whole, and the last link_recv() gave it out */
	bool shrunk; /* a part has been compressed, by either end */
	uint64_t used_ns; /* when the last part has come or gone; 0: none has */
};

enum link_state { /* of the connection, where the link may outlive it */
		  LINK_OPEN,
		  LINK_CUT, /* nothing comes or goes until there is another */
		  LINK_OVER, /* the same, but there will be none: the other end has closed it */
};

struct link {
	SSL *ssl; /* nullptr with a file */
	enum { LINK_NO_FILE, LINK_RECORDS, LINK_REPLAYS } file;
	struct recording *recording; /* of a file; it owns the descriptor */
	struct socket_bio socket;
	bool ready, failed;
	enum link_state state;
	bool want_out; /* the last operation waits for room in the socket */
	size_t writing; /* bytes at the head of `first`, or else of `out`, whose record is under way */
	bool drained; /* the last link_recv() found the socket empty */
	unsigned accept;
	struct buf in, out;
	struct buf first; /* goes before `out`, and as it is: a compressed part, or what a connection has lost */
	size_t plain; /* bytes at the head of `out` that go as they are */
	struct compression *compression; /* nullptr: the ends have not agreed on it */
	size_t given; /* bytes at the head of `in` that the last link_recv() gave out */
	struct wire_header head; /* of the frame at the head of `in` */
	bool head_known;
	uint64_t sent, received, records, rekey;
	bool resends; /* by a new connection: `first` has what its callers take for sent */
	uint64_t heard, heard_ns; /* link_look(): `received` then, and since when it is that */
	uint64_t patience_ns;
	unsigned again_ms; /* between two attempts of the kernel; 0: as it likes */
	char peer[LINK_NAME_MAX + 1];
	uint8_t peer_key[LINK_KEY_SIZE];
	struct err error; /* that ended the link */
	char identity[LINK_IDENTITY_MAX + 1];
	uint8_t psk[LINK_PSK_MAX];
	size_t psk_len; /* 0: certificates, or wiped */
	struct again *again; /* nullptr: it ends with its connection */
};

int link_fail(struct link *l, struct err *e); /* ends it with l->error, and returns that */
int link_not_ready(struct link *l, struct err *e); /* the error of one that has ended, or has not shaken hands */
void link_forget_errors(void); /* of OpenSSL, before each of its calls */
int link_ssl_result(struct link *l, int r, const char *what, struct err *e);
int link_wait_ready(struct link *l, short events, uint64_t deadline_ns, const char *what, struct err *e);
uint64_t link_unacknowledged(const struct link *l); /* bytes that the other machine has yet to confirm */
void link_release(struct link *l); /* link_free() of one without `again`; without a goodbye where it is not ready */

/* ---- file.c ------------------------------------------------------------------------------------------------------ */

int file_flush(struct link *l, struct err *e);
int file_read(struct link *l, struct err *e); /* Adds a record to `in`. Returns 1, or an error. */
void file_release(struct link *l);

/* ---- compress.c; errors are in l->error -------------------------------------------------------------------------- */

int compress_accept(SSL *ssl, const uint8_t **ret, uint8_t *ret_len, const uint8_t *offer, unsigned len, void *arg);
void compress_settle(struct link *l); /* after the handshake */
/* Decides how the head of `out` goes: sets `plain`, or moves a part to `first`. Both are empty. */
[[nodiscard]] int compress_next(struct link *l);
[[nodiscard]] int compress_take_part(struct link *l, const uint8_t *body, size_t len); /* adds to `frame` */
void compress_look(struct link *l, uint64_t now_ns); /* frees what is not in use */
void compress_free(struct link *l);

/* ---- again.c; the link has `again` ---------------------------------------------------------------------------- */

/* These are the last bytes that l->sent counts. */
void again_keep(struct link *l, const uint8_t *p, size_t n);
/* The connection has failed, or is given up: what has come by it is kept for again_late(), and l->state says how it is.
 */
void again_cut(struct link *l);
/* Bytes that came by an earlier connection, at most n. */
size_t again_late(struct link *l, uint8_t *p, size_t n);
bool again_is_late(const struct link *l); /* are there any? */
void again_heard(struct link *l); /* something has come */
/* One step towards another connection, where the present one is silent or cut. True: it is there, or the link has
 * ended. */
bool again_step(struct link *l);
bool again_searches(const struct link *l);
void again_free(struct link *l);

#endif
