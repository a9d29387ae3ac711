/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A link that compresses, after its handshake.
 * Input: what the other end has sent, decrypted. Must hold: the link hands out only whole frames that the other end may
 * send, never a part; it ends at the first wrong one, and stays ended.
 */
#include <errno.h>
#include "input.h"
#include "link/inner.h"

/* Without a connection, it has only what has come already. */
static struct link *link_with(const uint8_t *p, size_t n)
{
	struct link *l = malloc(sizeof(*l));

	must(l);
	*l = (struct link){.ready = true, .state = LINK_CUT, .socket.fd = -1, .accept = WIRE_FROM_SHEPHERD};
	l->compression = calloc(1, sizeof(*l->compression));
	must(l->compression && buf_append(&l->in, p, n) == 0);
	return l;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct link *l = link_with(p, n);
	struct wire_header h;
	const uint8_t *body;
	struct wire_msg m;
	int r;

	while ((r = link_recv(l, &h, &body, nullptr)) == 1) {
		must(h.type != WIRE_LINK_PART && (wire_type_from(h.type) & WIRE_FROM_SHEPHERD));
		compress_look(l, 0);
		compress_look(l, INT64_MAX); /* frees what is idle: the body must stay */
		r = wire_msg_decode(&m, h.type, body, h.length);
		must(r == 0 || r == -EPROTO);
	}
	must(r == 0 || r == -EPROTO);
	must(link_recv(l, &h, &body, nullptr) == r);
	compress_free(l);
	buf_release(&l->in);
	free(l);
	return 0;
}
