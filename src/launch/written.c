/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See written.h. */
#include "written.h"

#include <fcntl.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

struct file {
	struct file_identity id;
	unsigned try; /* This is the last try that has written it. */
	off_t size_before; /* That try has found it with this size, or with an unknown one if this is 0. */
	bool may_be_extended; /* That try may have opened it for writing without emptying it. */
	bool is_settled; /* That try has emptied it first, or its append has been reported. */
};

static int compare_identities(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct file_identity));
}

static struct file *find_file(const struct written *all, const struct file_identity *id)
{
	struct file **known = tfind(id, &all->tree, compare_identities);

	return known ? *known : nullptr;
}

static struct file *add_file(struct written *all, struct file file)
{
	_cleanup_free_ struct file *f = malloc(sizeof(*f));

	if (!f)
		return nullptr;
	*f = file;
	if (!tsearch(f, &all->tree, compare_identities))
		return nullptr;
	all->count++;
	return take_ptr(f);
}

enum written_verdict written_note_open(struct written *all, const struct file_identity *id, off_t size, int flags)
{
	bool empties = flags & (O_TRUNC | O_EXCL);
	struct file first = {*id, all->try, .size_before = empties ? 0 : size, .is_settled = empties};
	struct file *f = find_file(all, id) ?: add_file(all, first);

	if (!f)
		return WRITTEN_NO_MEMORY;
	if (f->try != all->try) {
		bool holds_earlier_output = f->may_be_extended && size > 0 && size != f->size_before;

		if (holds_earlier_output && !empties)
			return WRITTEN_REPEATS;
		*f = first;
	}
	f->may_be_extended |= !empties;
	if (f->is_settled || empties || !(flags & O_APPEND))
		return WRITTEN_PASSES;
	f->is_settled = true;
	return WRITTEN_APPENDS;
}

/* An entry of an earlier try keeps its number, because the writer may have been a bystander. */
enum written_verdict written_note_unseen(struct written *all, const struct file_identity *id, off_t size)
{
	struct file *f = find_file(all, id) ?: add_file(all, (struct file){*id, all->try, .is_settled = size == 0});

	if (!f)
		return WRITTEN_NO_MEMORY;
	f->size_before = 0;
	f->may_be_extended |= size > 0;
	return WRITTEN_PASSES;
}

void written_release(struct written *all)
{
	tdestroy(all->tree, free);
	*all = (struct written){};
}
