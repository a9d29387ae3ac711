/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * realpath(), and Python's abspath() and relpath(), call getcwd() for each relative path.
 * Promise: the guest gets the deputy's last answer, and only if home's word has the same path. Must not: take that word
 * alone. The shepherd reads a link in /proc, which does not show that the directory cannot be reached from the root:
 * d_path() and getcwd() in fs/d_path.c.
 */
#include "cwd.h"
#include "guest/core/memory.h"

#include <errno.h>
#include <string.h>

int cwd_told(struct cwd *c, const uint8_t *body, size_t n)
{
	struct wire_names_cwd m;

	if (wire_names_cwd_decode(&m, body, n) < 0 || wire_str_copy(c->told, sizeof(c->told), m.path) < 0)
		return -EPROTO;
	c->told_seq = m.seq;
	return 0;
}

void cwd_replied(struct cwd *c, const struct agent_call *call, int64_t ret, const struct buf *answer)
{
	bool asked = sysc_question(call->nr, call->args).asks == SYSC_ASKS_CWD;
	size_t n = answer->len;
	const uint8_t *path = asked && ret > 0 ? sysc_answer_bytes(buf_head(answer), &n) : NULL;

	if (path && n <= sizeof(c->answered) && !path[n - 1])
		memcpy(c->answered, path, n);
	else if (asked || sysc_enters(call->nr))
		*c->answered = '\0';
}

bool cwd_serve(struct agent *a, const struct cwd *c, uint64_t seq, const struct sysc_question *q, int64_t *ret)
{
	size_t n = strlen(c->answered) + 1;

	*ret = (int64_t)n;
	return n > 1 && n <= q->size && c->told_seq == seq && strcmp(c->told, c->answered) == 0 &&
	       agent_mem_write(a, q->out, c->answered, n) == 0;
}
