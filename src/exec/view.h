/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A view: a mount namespace in which a command finds the files of its caller's node at their own paths. They come
 * through /mfs (docs/files.md), apart from mounts that both nodes have in common.
 * Promise: no other process sees anything of it, and nothing in it can gain a privilege. Must not: show a file that the
 * user could not reach before, or trust the request, which comes from the user.
 *
 * Making one takes CAP_SYS_ADMIN. A user namespace would not, but there the files of others would belong to nobody.
 */
#ifndef GODWIT_EXEC_VIEW_H
#define GODWIT_EXEC_VIEW_H

#include <limits.h>
#include <stdint.h>
#include "../base/err.h"
#include "place.h"

struct view {
	char node[65]; /* the caller's */
	char run[108]; /* the directory of this node's daemon */
	uint64_t digest; /* view_digest() of the caller, whose whole tree is wanted; or 0 */
	uint64_t root_ns; /* its view_root_time() */
	uint64_t server_ns; /* view_server_time() of this node */
	char top[PATH_MAX + 1]; /* without a digest: the only directory that is wanted, or "" */
};

static inline bool view_is_wanted(const struct view *v)
{
	return v->digest || *v->top;
}

/* Sums up the mounts and the group of this process, for its commands. Never returns 0. */
uint64_t view_digest();
/* Returns the time of the last change of "/". A view has a copy of its entries, which is good until the next one. */
uint64_t view_root_time();
/* Returns the time at which this node's server of /mfs started. A view's mounts are dead once that server has ended. */
uint64_t view_server_time(const char *run);

/* Moves this process into the view for good. Returns a descriptor of the caller's root in /mfs, or -errno with e
 * (reason DIRECTORY), after which the process should exit. */
[[nodiscard]] int view_enter(const struct view *v, struct err *e);

/* Makes the next command see all changes to the caller's system files so far (files/recall.h), as view_enter() does
 * for the first one. root is what that has returned. Returns 0, or -errno with e (reason DIRECTORY) if its mount is
 * dead. */
[[nodiscard]] int view_renew(const struct view *v, int root, struct err *e);

/* In a view, changes to the caller's working directory. Returns 0, or -errno with e (reason DIRECTORY). */
[[nodiscard]] int view_change_directory(const struct place *want, const char *node, struct err *e);

#endif
