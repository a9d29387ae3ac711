/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See loan_messages.h. */
#include "loan_messages.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <string.h>

static_assert(LOAN_TAG__MAX <= WIRE_LOAN_GRANT_ATTRIBUTES_MAX && LOAN_TAG__MAX <= WIRE_LOAN_RETURN_ATTRIBUTES_MAX,
	      "a message may have all");

void loan_set(struct loan_tags *t, enum loan_tag tag, uint64_t value)
{
	t->has |= 1ULL << tag;
	t->value[tag] = value;
}

void loan_set_data(struct loan_tags *t, enum loan_tag tag, const void *data, size_t bytes)
{
	t->has |= 1ULL << tag;
	t->data[tag] = (struct wire_bytes){data, bytes};
}

void loan_tags_read(struct loan_tags *ret, struct wire_list attributes)
{
	struct wire_loan_attribute one;

	*ret = (struct loan_tags){0};
	while (wire_loan_attribute_next(&attributes, &one)) {
		if (one.tag >= LOAN_TAG__MAX)
			continue;
		loan_set(ret, one.tag, one.value);
		ret->data[one.tag] = one.data;
	}
}

static struct wire_list list_tags(const struct loan_tags *t, struct wire_loan_attribute v[static LOAN_TAG__MAX])
{
	struct wire_list list = {.items = v};

	for (unsigned tag = 1; t && tag < LOAN_TAG__MAX; tag++) {
		if (loan_has(t, tag))
			v[list.count++] = (struct wire_loan_attribute){(uint8_t)tag, t->value[tag], t->data[tag]};
	}
	return list;
}

int loan_put_grant(struct buf *out, uint64_t seq, const struct loan *l, const struct loan_tags *t)
{
	struct wire_loan_grant m = {.seq = seq, .loan = l->id, .kind = (uint8_t)l->kind, .fd = l->fds_n ? l->fd : -1};
	struct wire_loan_attribute v[LOAN_TAG__MAX];
	struct loan_tags all = *t;

	if (l->copy >= 0)
		loan_set(&all, LOAN_TAG_COPY, (uint64_t)l->copy);
	if (l->fds_n > 1)
		loan_set_data(&all, LOAN_TAG_DESCRIPTORS, l->fds + 1, (l->fds_n - 1) * sizeof(l->fd));
	m.attributes = list_tags(&all, v);
	return wire_loan_grant_encode(&m, out);
}

int loan_put_return(struct buf *out, uint32_t id, enum loan_how how, const struct loan_tags *t)
{
	struct wire_loan_attribute v[LOAN_TAG__MAX];

	return wire_loan_return_encode(&(struct wire_loan_return){id, (uint8_t)how, list_tags(t, v)}, out);
}

int loan_grant_read(struct loan_grant *ret, const uint8_t *body, size_t n)
{
	struct loan *l = &ret->loan;
	struct wire_loan_grant m;
	struct wire_bytes more;

	if (wire_loan_grant_decode(&m, body, n) < 0)
		return -EPROTO;
	ret->seq = m.seq;
	*l = loan_of(m.kind, m.loan, m.fd);
	loan_tags_read(&ret->tags, m.attributes);
	more = ret->tags.data[LOAN_TAG_DESCRIPTORS];
	if (ret->tags.value[LOAN_TAG_COPY] > INT_MAX || ret->tags.value[LOAN_TAG_POSITION] > INT64_MAX ||
	    more.len % sizeof(l->fd) || more.len > l->fds_n * (LOAN_FDS - 1) * sizeof(l->fd))
		return -EPROTO;
	if (loan_has(&ret->tags, LOAN_TAG_COPY))
		l->copy = (int)ret->tags.value[LOAN_TAG_COPY];
	if (more.len)
		memcpy(l->fds + 1, more.data, more.len);
	l->fds_n += (unsigned)(more.len / sizeof(l->fd));
	return 0;
}
