/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See mounts.h. */
#include "mounts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/file.h"

constexpr size_t TEXT_MAX = 4 << 20;

/* Takes the next field of a line, and decodes the kernel's octal escapes in it. Returns nullptr at the end. */
static const char *next_field(char **line)
{
	char *field = strsep(line, " "), *to = field;

	if (!field)
		return nullptr;
	for (const char *from = field; *from; from++) {
		if (*from == '\\' && strspn(from + 1, "01234567") >= 3) {
			*to++ = (char)((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
			from += 3;
		} else {
			*to++ = *from;
		}
	}
	*to = '\0';
	return field;
}

static bool parse_line(struct mounts_entry *m, char *line)
{
	const char **before[] = {&m->id, &m->parent, &m->dev, &m->root, &m->point, &m->options};
	const char *optional;

	for (size_t i = 0; i < ARRAY_SIZE(before); i++)
		*before[i] = next_field(&line);
	do
		optional = next_field(&line);
	while (optional && strcmp(optional, "-") != 0);
	m->type = next_field(&line);
	m->source = next_field(&line);
	m->super_options = next_field(&line);
	return m->super_options && *m->point == '/';
}

int mounts_read(struct mounts *ret, const char *path)
{
	size_t size, lines = 1;
	char *rest;
	int r;

	*ret = (struct mounts){};
	r = file_read_all(path, TEXT_MAX, &ret->text, &size);
	if (r < 0)
		return r;
	for (size_t i = 0; i < size; i++)
		lines += ret->text[i] == '\n';
	ret->list = calloc(lines, sizeof(*ret->list));
	if (!ret->list)
		return -ENOMEM;
	for (rest = ret->text; rest && *rest; ret->n++)
		if (!parse_line(&ret->list[ret->n], strsep(&rest, "\n")))
			return -EPROTO;
	return 0;
}

void mounts_release(struct mounts *m)
{
	free(take_ptr(m->list));
	free(take_ptr(m->text));
}

bool mounts_path_is_under(const char *path, const char *dir)
{
	size_t n = strcmp(dir, "/") ? strlen(dir) : 0;

	return !strncmp(path, dir, n) && (!path[n] || path[n] == '/');
}

/* Finds the mount that a lookup of the path ends in. Of a mount's children, the highest one hides the others. */
static const struct mounts_entry *mount_of(const struct mounts *t, const char *path)
{
	const struct mounts_entry *found = nullptr;

	for (size_t depth = 0; depth < t->n; depth++) {
		const struct mounts_entry *next = nullptr;

		for (const struct mounts_entry *m = t->list; m < t->list + t->n; m++) {
			bool is_child = found ? m != found && !strcmp(m->parent, found->id) : !strcmp(m->point, "/");

			if (is_child && mounts_path_is_under(path, m->point) &&
			    (!next || strlen(m->point) < strlen(next->point)))
				next = m;
		}
		if (!next)
			break;
		found = next;
	}
	return found;
}

/* Writes the path as seen from the root of the mount's file system. Returns false if that is too long. */
static bool inner_path(const struct mounts_entry *m, const char *path, char ret[static PATH_MAX])
{
	const char *root = strcmp(m->root, "/") ? m->root : "";
	const char *rest = path + (m->point[1] || !path[1] ? strlen(m->point) : 0);

	return snprintf(ret, PATH_MAX, "%s%s", root, rest) < PATH_MAX;
}

static bool is_read_only(const struct mounts_entry *m)
{
	return !strncmp(m->options, "ro", 2);
}

/* Clients of NFS and SMB cache names and sizes, so one that writes would miss the other's changes. */
static bool have_one_server(const struct mounts_entry *a, const struct mounts_entry *b)
{
	const char *address = strstr(a->super_options, ",addr="), *other = strstr(b->super_options, ",addr=");
	bool coherent = !strcmp(a->type, "ceph") || !strcmp(a->type, "lustre");
	bool exported = !strcmp(a->type, "nfs") || !strcmp(a->type, "nfs4");
	size_t n = address ? 1 + strcspn(address + 1, ",") : 0;

	if (strcmp(a->type, b->type) != 0 || strcmp(a->source, b->source) != 0)
		return false;
	if (coherent)
		return true;
	if (!exported || !is_read_only(a) || !address || !other)
		return false;
	if (!strncmp(address, ",addr=127.", 10) || !strncmp(address, ",addr=::1", 9))
		return false;
	return !strncmp(address, other, n) && (!other[n] || other[n] == ',');
}

bool mounts_agree(const struct mounts *a, const struct mounts *b, const char *path, bool one_kernel)
{
	const struct mounts_entry *x = mount_of(a, path), *y = mount_of(b, path);
	char in_x[PATH_MAX], in_y[PATH_MAX];

	if (!x || !y || is_read_only(x) != is_read_only(y))
		return false;
	if (!inner_path(x, path, in_x) || !inner_path(y, path, in_y) || strcmp(in_x, in_y) != 0)
		return false;
	return (one_kernel && !strcmp(x->dev, y->dev)) || have_one_server(x, y);
}
