/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See submounts.h. Nothing can be mounted on a name while its first lookup waits. So the mount is made on a staging
 * name in the same directory, and the lookup is then answered with the same inode. A directory has only one name, so
 * the kernel moves it together with its mount: d_splice_alias(). FUSE_ATTR_SUBMOUNT would be simpler, but only virtiofs
 * has it.
 *
 * The source of a bind mount has to be mounted itself. That is done below the run directory, where only root gets. Its
 * copies stay its peers, so the bind mounts of a remote command go on receiving new mounts when ours has expired.
 */
#include "submounts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>
#include "../base/file.h"
#include "../base/log.h"
#include "tree.h"

constexpr unsigned VOLUMES_MAX = 512;
constexpr uint64_t IDLE_NS = 60 * NSEC_PER_SEC;
constexpr uint64_t POLL_NS = 50 * NSEC_PER_MSEC;
constexpr unsigned POLLS_MAX = 200;

struct submount {
	struct submount *next;
	struct inode *point; /* in the connection of its parent directory */
	struct inode *root; /* the same directory in its own connection, as the child of point with an empty name */
	bool busy; /* the errand mounts or unmounts it */
	bool staged; /* it has the staging name */
	bool reached; /* the errand has got past the parent directory */
	struct call *waiting;
	struct errand errand;
	char staging_name[40];
	char source[PATH_MAX];
};

/* ---- connections ------------------------------------------------------------------------------------------------ */

static void volume_path(const struct tree *t, unsigned number, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/volumes/%u", t->run, number);
}

/* A connection stays, so that the device number of a file does not change. */
static struct mount *volume_mount(struct tree *t, const char *node, uint64_t dev, struct err *e)
{
	struct submounts *all = &t->submounts;
	char dir[PATH_MAX];
	struct volume *v;

	for (v = all->volumes; v; v = v->next)
		if (v->node == node && v->dev == dev)
			return &v->mount;
	v = all->n_volumes < VOLUMES_MAX ? malloc(sizeof(*v)) : nullptr;
	if (!v) {
		(void)err_set(e, -ENOMEM, "%u file systems are in use already", all->n_volumes);
		return nullptr;
	}
	*v = (struct volume){.next = all->volumes, .node = node, .dev = dev};
	volume_path(t, all->n_volumes, dir);
	if (tree_mount(t, &v->mount, dir, node, e) < 0) {
		free(v);
		return nullptr;
	}
	all->volumes = v;
	all->n_volumes++;
	return &v->mount;
}

int submounts_open(struct tree *t)
{
	char dir[PATH_MAX];
	unsigned number = 0;

	do {
		volume_path(t, number++, dir);
		(void)umount2(dir, MNT_DETACH);
	} while (unlinkat(AT_FDCWD, dir, AT_REMOVEDIR) == 0);
	*strrchr(dir, '/') = '\0';
	return file_mkdir_p(dir, 0700);
}

void submounts_close(struct tree *t)
{
	for (struct volume *v = t->submounts.volumes; v; v = v->next)
		mount_close(&v->mount);
}

/* ---- mounting and unmounting ------------------------------------------------------------------------------------ */

static struct submount *find(const struct tree *t, const struct inode *point)
{
	struct submount *s = t->submounts.list;

	while (s && s->point != point)
		s = s->next;
	return s;
}

static void forget(struct tree *t, struct submount *s)
{
	struct submount **p = &t->submounts.list;

	while (*p != s)
		p = &(*p)->next;
	*p = s->next;
	inode_forget(&t->inodes, s->root, 1);
	free(s);
}

static void give_point(struct call *c)
{
	struct submount *s = find(c->tree, c->inode);

	if (s)
		s->staged = false;
	c->inode->lookups++;
	c->inode->children--;
	names_give(c, c->inode, &c->entry);
}

static int bind(struct errand *e)
{
	const struct submount *s = e->arg;

	return mount(s->source, e->path, nullptr, MS_BIND, nullptr) < 0 ? -errno : 0;
}

static void bound(struct errand *e, int result)
{
	struct submount *s = e->arg;
	struct call *next = take_ptr(s->waiting);

	s->busy = false;
	if (result < 0) {
		log_some(LOG_WARN_, "a file system of %s cannot be mounted: %s", s->point->node, strerror(-result));
		forget(e->tree, s);
	}
	for (struct call *c; (c = next); give_point(c))
		next = c->next;
}

static int unbind(struct errand *e)
{
	return umount2(e->path, 0) < 0 ? -errno : 0;
}

static void cross(struct call *c);

static void unbound(struct errand *e, int result)
{
	struct submount *s = e->arg;
	struct call *next = take_ptr(s->waiting);

	s->busy = false;
	if (result != -EBUSY)
		forget(e->tree, s);
	for (struct call *c; (c = next); cross(c))
		next = c->next;
}

/* The kernel itself detaches the mounts of a name that has gone, and then forgets the mount point. */
static bool is_detached(const struct submount *s)
{
	return !s->busy && !s->point->lookups;
}

static void expire(void *arg)
{
	struct tree *t = arg;
	uint64_t now = clock_mono_ns();

	for (struct submount *s = t->submounts.list, *next; s; s = next) {
		next = s->next;
		if (s->busy || now < s->point->looked_ns + IDLE_NS)
			continue;
		if (is_detached(s) || errand_set_path(t, &s->errand, s->point, nullptr) < 0) {
			forget(t, s);
			continue;
		}
		s->errand.work = unbind;
		s->errand.done = unbound;
		s->reached = false;
		s->busy = errand_start(t, &s->errand) == 0;
	}
	t->submounts.expiry = t->submounts.list ? loop_add_timer(t->loop, now + IDLE_NS / 4, expire, t) : nullptr;
}

/* Returns nullptr if the mount cannot be started. c->at is the device of the node's root. */
static struct submount *start_mount(struct call *c)
{
	struct tree *t = c->tree;
	struct inode *point = c->inode;
	struct err e = {0};
	struct mount *m = point->dev == c->at ? &t->mount : volume_mount(t, point->node, point->dev, &e);
	struct submount *s = m ? calloc(1, sizeof(*s)) : nullptr;

	if (!m)
		log_some(LOG_WARN_, "a file system of %s cannot be mounted: %s", point->node, e.text);
	if (!s || !(s->root = inode_look(&t->inodes, point, "", &c->entry))) {
		free(s);
		return nullptr;
	}
	s->root->mount = m;
	s->point = point;
	s->staged = !point->lookups;
	s->errand = (struct errand){.work = bind, .done = bound, .arg = s};
	(void)snprintf(s->staging_name, sizeof(s->staging_name), ".godwit-mount-%lu", (unsigned long)point->serial);
	(void)snprintf(s->source, sizeof(s->source), "%s/%s", m->dir, s->staging_name);
	s->next = t->submounts.list;
	t->submounts.list = s;
	s->busy = errand_set_path(t, &s->errand, c->parent, s->staged ? s->staging_name : c->name) == 0 &&
		  errand_start(t, &s->errand) == 0;
	if (!s->busy) {
		forget(t, s);
		return nullptr;
	}
	if (!t->submounts.expiry)
		t->submounts.expiry = loop_add_timer(t->loop, clock_mono_ns() + IDLE_NS, expire, t);
	return s;
}

/* ---- lookups ---------------------------------------------------------------------------------------------------- */

/* mkdir(2) and the like keep the parent directory locked during their lookup, and the errand waits for that lock. They
 * get a directory without a name. Any request on that gives ESTALE, upon which the kernel looks the path up again. */
static void check_deadlock(void *arg)
{
	struct call *c = arg, **p;
	struct inodes *inodes = &c->tree->inodes;
	struct submount *s = find(c->tree, c->inode);
	struct proc_stat st;
	struct inode *nameless;
	bool blocked = !s->reached && proc_read_thread_stat(getpid(), s->errand.thread, &st) == 0 && st.state == 'D';

	c->again = nullptr;
	if (!blocked && ++c->size < POLLS_MAX) {
		c->again = loop_add_timer(c->tree->loop, clock_mono_ns() + POLL_NS, check_deadlock, c);
		return;
	}
	for (p = &s->waiting; *p != c; p = &(*p)->next)
		;
	*p = c->next;
	c->inode->children--;
	nameless = inode_look(inodes, c->parent, "/", &c->entry);
	inode_unname(inodes, c->parent, "/");
	names_give(c, nameless, &c->entry);
}

static void cross(struct call *c)
{
	struct submount *s = find(c->tree, c->inode);

	if (s && is_detached(s))
		forget(c->tree, take_ptr(s));
	if (!s)
		s = start_mount(c);
	if (!s || !s->busy) {
		give_point(c);
		return;
	}
	c->next = s->waiting;
	s->waiting = c;
	if (!c->again)
		c->again = loop_add_timer(c->tree->loop, clock_mono_ns() + POLL_NS, check_deadlock, c);
}

/* A caller whose mount namespace does not receive our mounts sees what they cover. Nothing is mounted there. */
static bool is_covered(const struct inode *i)
{
	while (i && !i->mount_point && !(i->name && !*i->name))
		i = i->parent;
	return i && i->mount_point;
}

void submounts_cross(struct call *c, const struct wire_file_entry *e, uint64_t root_dev)
{
	struct inode *point = inode_look(&c->tree->inodes, c->parent, c->name, e);

	if (point)
		point->mount_point = true;
	if (!point || is_covered(c->parent)) {
		names_give(c, point, e);
		return;
	}
	point->lookups--; /* The kernel is not told yet, so the call holds it as a child would. */
	point->children++;
	c->inode = point;
	c->entry = *e;
	c->at = root_dev;
	cross(c);
}

struct inode *submounts_find_staged(fuse_req_t req, const struct inode *parent, const char *name)
{
	const struct tree *t = fuse_req_userdata(req);
	const struct errand *own = errand_of(req);

	for (struct submount *s = t->submounts.list; s; s = s->next) {
		if (strcmp(name, s->staging_name) != 0)
			continue;
		s->reached |= own == &s->errand;
		if (parent && parent == s->point->parent && s->staged)
			return s->point;
		if (!parent && mount_of_request() == s->root->mount)
			return s->root;
	}
	return nullptr;
}

bool submounts_lie_below(const struct tree *t, const struct inode *dir)
{
	for (const struct submount *s = t->submounts.list; s; s = s->next)
		for (const struct inode *i = s->point; i; i = i->parent)
			if (i == dir)
				return true;
	return false;
}
