/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A session of godwit-client, and what the node that it trusts with its terminal says to it. The system and TLS are
 * dummies.
 *
 * Input: a byte (bits 0 to 2: which streams are a terminal; 3: nobody reads the output), then frames. Must hold: the
 * session ends, with a sentence if it fails; it keeps no more than a window, and leaves the terminal as it was.
 */
#include <errno.h>
#include "client/session.h"
#include "client/sys.h"
#include "client/tls.h"
#include "exec/exec.h"
#include "input.h"

#define UNREAD 8

static struct world {
	struct input in;
	uint8_t how;
	uint64_t ms;
	unsigned reads;
	bool has_come, raw;
} world;

uint64_t sys_ms(void)
{
	return world.ms;
}

void sys_wait(struct sys_wait *w)
{
	world.ms += 100;
	must(world.ms < 3600 * 1000);
}

long sys_read(void *p, size_t n)
{
	must(n > 0);
	*(char *)p = 'x';
	return world.reads++ < 3;
}

long sys_write(int fd, const void *p, size_t n)
{
	must((fd == 1 || fd == 2) && n <= EXEC_WINDOW_BYTES);
	return world.how & UNREAD ? -2 : n > 100 ? 100 : (long)n;
}

void sys_look(uint8_t *ret_open, uint8_t *ret_tty, bool *ret_merged)
{
	*ret_open = 7;
	*ret_tty = world.how & 7;
	*ret_merged = false;
}

bool sys_size(uint16_t *ret_rows, uint16_t *ret_cols)
{
	*ret_rows = 24;
	*ret_cols = 80;
	return true;
}

void sys_raw(bool raw)
{
	world.raw = raw;
}

void sys_catch(void)
{
}

bool sys_signal(int *ret_signo, bool *ret_group)
{
	return false;
}

void sys_end_output(void)
{
}

void sys_release_stop(void)
{
}

void sys_stop(void)
{
	must(!world.raw);
}

int tls_open(struct tls *t, const char *address, const char *port, uint8_t kind, uint64_t id, const uint8_t *key,
	     size_t key_len, unsigned ms, struct err *e)
{
	must(key_len <= TLS_KEY_MAX);
	buf_init(&t->out, 0);
	return 0;
}

void tls_close(struct tls *t)
{
	buf_release(&t->out);
}

int tls_flush(struct tls *t, struct err *e)
{
	take_said(&t->out, WIRE_FROM_CALLER);
	return 0;
}

/* One frame for each turn of the session's loop. */
int tls_fill(struct tls *t, struct err *e)
{
	world.has_come = true;
	return world.in.n ? 0 : err_set(e, -EPIPE, "the input has ended");
}

int tls_next(struct tls *t, struct wire_header *h, const uint8_t **body)
{
	if (!world.has_come)
		return 0;
	world.has_come = false;
	if (!input_next(&world.in))
		return -EPROTO;
	*h = world.in.h;
	*body = world.in.body;
	return 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct session_orders o = {.node = "", .dir = ""};
	struct err e = {0};
	int status, r;

	if (n < 1)
		return 0;
	world = (struct world){.in = {p + 1, n - 1}, .how = *p};
	buf_init(&o.argv, 0);
	must(buf_append(&o.argv, "true", sizeof("true")) == 0);
	r = session_run(&o, &status, &e);
	must(r == 0 || ((r < 0 || r == SESSION_WARNS) && e.text[0]));
	must(!world.raw);
	buf_release(&o.argv);
	input_release(&world.in);
	return 0;
}
