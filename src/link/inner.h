/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a link is made of. Only for src/link. */
#ifndef GODWIT_LINK_INNER_H
#define GODWIT_LINK_INNER_H

#include <openssl/ssl.h>
#include "link.h"
#include "socket_bio.h"

#define LINK_IDENTITY_MAX 128

struct again; /* again.c */

enum link_state { /* of the connection, where the link may outlive it */
		  LINK_OPEN,
		  LINK_CUT, /* nothing comes or goes until there is another */
		  LINK_OVER, /* the same, but there will be none: the other end has closed it */
};

struct link {
	SSL *ssl;
	struct socket_bio socket;
	bool ready, failed;
	enum link_state state;
	bool want_out; /* the last operation waits for room in the socket */
	size_t writing; /* bytes at the head of `out` whose record is under way */
	bool drained; /* the last link_recv() found the socket empty */
	unsigned accept;
	struct buf in, out;
	size_t given; /* bytes at the head of `in` that the last link_recv() gave out */
	struct wire_header head; /* of the frame at the head of `in` */
	bool head_known;
	uint64_t sent, received, records, rekey;
	bool resends; /* by a new connection: `out` has what its callers take for sent */
	uint64_t heard, heard_ns; /* link_look(): `received` then, and since when it is that */
	uint64_t patience_ns;
	unsigned again_ms; /* between two attempts of the kernel; 0: as it likes */
	char peer[LINK_NAME_MAX + 1];
	uint8_t peer_key[LINK_KEY_SIZE];
	struct err error; /* that ended the link */
	char identity[LINK_IDENTITY_MAX + 1];
	uint8_t psk[LINK_PSK_MAX];
	size_t psk_len; /* 0: certificates, or wiped */
	struct again *again; /* NULL: it ends with its connection */
};

void link_release(struct link *l); /* link_free() of one without `again`; without a goodbye where it is not ready */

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
