/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See links.h. */
#include "links.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Returns the rest of path behind these leading components, or nullptr if it does not begin with them. */
static const char *behind(const char *path, const char *components)
{
	size_t n = strlen(components);

	return path && !strncmp(path, components, n) && (!path[n] || path[n] == '/') ? path + n : nullptr;
}

/* These devices are the same on all nodes, or belong to the process. In the tree, none could be opened. */
static bool is_common_device(const char *path)
{
	static const char *const all[] = {"/dev/null", "/dev/zero",  "/dev/full",   "/dev/random", "/dev/urandom",
					  "/dev/tty",  "/dev/stdin", "/dev/stdout", "/dev/stderr"};

	for (size_t i = 0; i < ARRAY_SIZE(all); i++)
		if (!strcmp(path, all[i]))
			return true;
	return false;
}

/* Returns the absolute path on the link's own node that target names, or nullptr if target is right as it is. */
static const char *path_on_own_node(const char *dir, const char *target)
{
	const char *in_tree = behind(target, dir);

	if (in_tree)
		return behind(in_tree, "/home") ?: behind(in_tree, "/here");
	return *target == '/' && !is_common_device(target) ? target : nullptr;
}

int link_set_target(struct inode *link, const char *dir, struct wire_bytes data)
{
	const char *text = (const char *)data.data, *clamped, *path;

	if (link->target || !data.len || text[data.len - 1] || strlen(text) + 1 == data.len)
		return 0;
	clamped = text + strlen(text) + 1;
	path = link->verbatim ? nullptr : path_on_own_node(dir, clamped);
	if (!path)
		link->target = strdup(link->verbatim ? text : clamped);
	else if (asprintf(&link->target, "%s/%s%s", dir, link->node, path) < 0)
		link->target = nullptr;
	return link->target ? 0 : ENOMEM;
}

const char *link_stored_target(const struct inode *parent, const char *dir, const char *target)
{
	const char *in_tree = parent->verbatim ? nullptr : behind(target, dir);
	const char *path = in_tree && *in_tree ? behind(in_tree + 1 + (in_tree[1] == '.'), parent->node) : nullptr;

	return !path ? target : *path ? path : "/";
}
