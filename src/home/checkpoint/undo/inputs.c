/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A rollback discards what the process has computed and written, which is right only if it can read the same inputs
 * again. So each name and descriptor that it consults gets a stamp, which is compared from time to time and before a
 * rollback.
 * Promise: a checkpoint ends if a file or directory has changed or gone since the process consulted it. Must not: open
 * such a file other than with O_PATH, or keep it open.
 *
 * Two inputs lose nothing by changing, unless output rests on them: a name that was absent, as programs wait for files,
 * and a sample of the machine's state from /proc or /sys. These two end a checkpoint only if output has followed.
 */
#include "inputs.h"
#include "appends.h"
#include "home/core/buffers.h"
#include "undo.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

static constexpr size_t INPUTS_MAX = 20000;
static constexpr uint64_t CHECK_NS = 5 * NSEC_PER_MSEC; /* INPUTS_SOME checks for this long. */
/* This many lookups within BURST_NS, without a wait between them, are worth a listing. */
static constexpr unsigned BURST_LOOKUPS = 16;
static constexpr uint64_t BURST_NS = 200 * NSEC_PER_MSEC;

struct stamp {
	int error; /* This is the lookup's error. If it is 0, the other members are set. */
	bool live; /* The kernel generates the content at each read. */
	mode_t mode;
	uint64_t device, inode, size;
	struct statx_timestamp modified, changed;
};

enum input_kind {
	INPUT_NAME, /* The input is a name, whose last symbolic link is not followed. */
	INPUT_TARGET, /* The input is the target of such a link. */
	INPUT_MAPPED, /* The deputy keeps the file mapped, so only its content counts. */
	INPUT_DESCRIPTOR, /* The input is a descriptor that was open at the checkpoint. */
};

struct input {
	enum input_kind kind;
	int fd; /* This is valid for INPUT_DESCRIPTOR. */
	/* The path starts at the process's root or working directory. It is allocated with this struct. */
	const char *path;
	struct stamp stamp;
	uint64_t outputs; /* This was `outputs` of struct inputs when the stamp was taken. */
};

struct inputs {
	int root, cwd; /* These are the process's directories. Changing either is an effect. */
	struct input *v[INPUTS_MAX];
	size_t n, turn;
	void *tree; /* This indexes the same inputs for tsearch(3). */
	uint64_t outputs; /* This counts the calls of inputs_note_output(). */
	bool sampled;
	unsigned lookups; /* This counts lookups since burst_ns, and stays at BURST_LOOKUPS once it is reached. */
	uint64_t burst_ns;
};

/* ---- stamps ---------------------------------------------------------------------------------------------------- */

static bool is_live(uint32_t type)
{
	return type == PROC_SUPER_MAGIC || type == SYSFS_MAGIC || type == CGROUP_SUPER_MAGIC ||
	       type == CGROUP2_SUPER_MAGIC || type == DEBUGFS_MAGIC || type == TRACEFS_MAGIC ||
	       type == SECURITYFS_MAGIC || type == RDTGROUP_SUPER_MAGIC;
}

static struct stamp stamp_of(const struct statx *x)
{
	return (struct stamp){.mode = x->stx_mode,
			      .device = makedev(x->stx_dev_major, x->stx_dev_minor),
			      .inode = x->stx_ino,
			      .size = x->stx_size,
			      .modified = x->stx_mtime,
			      .changed = x->stx_ctime};
}

static bool is_same_time(struct statx_timestamp a, struct statx_timestamp b)
{
	return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

static bool is_same_file(const struct stamp *a, const struct stamp *b)
{
	return a->error == b->error && a->device == b->device && a->inode == b->inode;
}

static bool has_same_content(const struct stamp *a, const struct stamp *b)
{
	return a->size == b->size && is_same_time(a->modified, b->modified);
}

static void link_of(const struct shepherd *s, int fd, char ret[static PROC_PATH_SIZE])
{
	if (fd == AT_FDCWD)
		(void)proc_format_path(ret, s->pid, "cwd");
	else
		(void)proc_format_path(ret, s->pid, "fd/%d", fd);
}

/* Returns an O_PATH descriptor, or -errno. A relative path that leaves the working directory gives -EXDEV, because a
 * symbolic link would lead it to the shepherd's root directory instead of the process's. */
static int resolve(const struct shepherd *s, const struct input *in)
{
	const struct inputs *all = s->undo->inputs;
	bool absolute = in->path[0] == '/';
	struct open_how how = {.flags = O_PATH | O_CLOEXEC | (in->kind == INPUT_TARGET ? 0 : O_NOFOLLOW),
			       .resolve = absolute ? RESOLVE_IN_ROOT : RESOLVE_BENEATH};
	char link[PROC_PATH_SIZE];
	int fd = -1;

	if (in->kind == INPUT_DESCRIPTOR) {
		const struct undo_descriptor *x = &s->undo->fds[in->fd];

		if (x->state == FD_CLOSED)
			(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", x->copy);
		else
			link_of(s, in->fd, link);
		fd = open(link, O_PATH | O_CLOEXEC);
		return fd < 0 ? -errno : fd;
	}
	/* Any rename on the machine makes a lookup with ".." fail with EAGAIN: openat2(2). */
	for (int tries = 0; tries < 8 && fd < 0 && (!tries || errno == EAGAIN); tries++)
		fd = (int)syscall(SYS_openat2, absolute ? all->root : all->cwd, in->path, &how, sizeof(how));
	return fd < 0 ? -errno : fd;
}

static struct stamp take_stamp(const struct shepherd *s, const struct input *in, int sync)
{
	_cleanup_close_ int fd = resolve(s, in);
	struct stamp stamp;
	struct statfs fs;
	struct statx x;

	if (fd < 0)
		return (struct stamp){.error = fd == -ENOTDIR ? -ENOENT : fd};
	if (statx(fd, "", AT_EMPTY_PATH | sync, STATX_BASIC_STATS, &x) < 0)
		return (struct stamp){.error = -errno};
	stamp = stamp_of(&x);
	/* Live files have no blocks. That test spares file servers most calls of fstatfs(2). */
	stamp.live = !x.stx_dev_major && !x.stx_blocks && fstatfs(fd, &fs) == 0 && is_live((uint32_t)fs.f_type);
	return stamp;
}

static bool has_changed(const struct shepherd *s, const struct input *in, const struct stamp *now)
{
	const struct stamp *was = &in->stamp;
	bool has_content = S_ISREG(was->mode) || S_ISDIR(was->mode) || S_ISLNK(was->mode);

	if (was->error)
		return now->error != was->error && in->outputs != s->undo->inputs->outputs;
	if (!is_same_file(was, now))
		return in->kind != INPUT_MAPPED;
	if (!has_content || appends_has(s, was->device, was->inode)) /* appends.c watches the process's own output. */
		return false;
	return !has_same_content(was, now) || (in->kind != INPUT_MAPPED && !is_same_time(was->changed, now->changed));
}

void inputs_check(struct shepherd *s, enum inputs_extent extent)
{
	struct inputs *all = s->undo->inputs;
	uint64_t deadline = extent == INPUTS_ALL ? UINT64_MAX : clock_mono_ns() + CHECK_NS;

	for (size_t i = 0; all && i < all->n && clock_mono_ns() < deadline; i++) {
		const struct input *in = all->v[all->turn++ % all->n];
		struct stamp now = take_stamp(s, in, extent == INPUTS_ALL ? AT_STATX_FORCE_SYNC : AT_STATX_DONT_SYNC);

		if (has_changed(s, in, &now)) {
			undo_note_effect(s, EFFECT_CHANGED, nullptr);
			return;
		}
	}
}

/* ---- the table ------------------------------------------------------------------------------------------------- */

void inputs_end(struct shepherd *s)
{
	_cleanup_free_ struct inputs *all = take_ptr(s->undo->inputs);

	if (!all)
		return;
	cleanup_closep(&all->root);
	cleanup_closep(&all->cwd);
	tdestroy(all->tree, free);
}

/* Returns nullptr if no checkpoint holds. */
static struct inputs *table_of(struct shepherd *s)
{
	struct inputs *all = s->undo->inputs;
	char link[PROC_PATH_SIZE];

	if (all || !undo_holds(s))
		return all;
	all = s->undo->inputs = calloc(1, sizeof(*all));
	if (all) {
		link_of(s, AT_FDCWD, link);
		all->cwd = open(link, O_PATH | O_CLOEXEC);
		all->root = open(proc_path(s->pid, "root"), O_PATH | O_CLOEXEC);
	}
	if (!all || all->cwd < 0 || all->root < 0)
		undo_note_effect(s, EFFECT_UNTRACKED, nullptr);
	return s->undo->inputs;
}

static int compare_inputs(const void *left, const void *right)
{
	const struct input *a = left, *b = right;

	return (int)a->kind - (int)b->kind ?: a->fd - b->fd ?: strcmp(a->path, b->path);
}

static void add_input(struct shepherd *s, const struct input *like)
{
	struct inputs *all = s->undo->inputs;
	struct input *in = all->n < INPUTS_MAX ? malloc(sizeof(*in) + strlen(like->path) + 1) : nullptr;

	if (in) {
		*in = *like;
		in->path = strcpy((char *)(in + 1), like->path);
	}
	if (in && tsearch(in, &all->tree, compare_inputs)) {
		all->v[all->n++] = in;
		return;
	}
	free(in);
	undo_note_effect(s, EFFECT_UNTRACKED, nullptr);
}

/*
 * Enters an input, and returns what it is; -ECANCELED in `error` if no checkpoint holds any more. With `absent`, the
 * process has not found the name, which counts even if it has appeared since.
 *
 * A file keeps its first stamp, because no later change can restore its ctime.
 */
static struct stamp note_input(struct shepherd *s, struct input in, bool absent)
{
	struct inputs *all = table_of(s);
	struct input **known = all ? tfind(&in, &all->tree, compare_inputs) : nullptr;

	if (!all)
		return (struct stamp){.error = -ECANCELED};
	if (known && !(*known)->stamp.error && !absent)
		return (*known)->stamp;
	in.stamp = take_stamp(s, &in, AT_STATX_DONT_SYNC);
	in.outputs = all->outputs;
	if (in.stamp.error == -EXDEV && in.path[0] != '/')
		return in.stamp;
	if (absent && !in.stamp.error && !S_ISLNK(in.stamp.mode))
		in.stamp = (struct stamp){.error = -ENOENT};
	if (known && has_changed(s, *known, &in.stamp))
		undo_note_effect(s, EFFECT_CHANGED, nullptr);
	else if (in.stamp.live)
		all->sampled = true;
	else if (!known)
		add_input(s, &in);
	else if (!in.stamp.error)
		(*known)->stamp = in.stamp;
	return in.stamp;
}

/* ---- names ----------------------------------------------------------------------------------------------------- */

/* Writes the path of `name` in the directory behind a link of /proc, as the process would. */
static bool join_path(const struct shepherd *s, const char *link, const char *name, char ret[static PATH_MAX])
{
	char directory[PATH_MAX];
	ssize_t n = readlink(link, directory, sizeof(directory) - 1);

	if (n <= 0 || directory[0] != '/')
		return false;
	directory[n] = '\0';
	return snprintf(ret, PATH_MAX, "%s%s%s", proc_path_inside(s->pid, directory), *name ? "/" : "", name) <
	       PATH_MAX;
}

/* What /proc says about the process itself is no input, as it follows from the work that is repeated. */
static bool describes_itself(const struct shepherd *s, const char *path, bool follows)
{
	const char *const prefixes[] = {"/proc/self/", "/proc/thread-self/", proc_path(s->pid, "%s", "")};

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
		if (strncmp(path, prefixes[i], strlen(prefixes[i])) != 0)
			continue;
		return !follows ||
		       !(strstr(path, "/fd/") || strstr(path, "/cwd") || strstr(path, "/root") || strstr(path, "/net"));
	}
	return false;
}

/* Enters a name, and its target if it is a symbolic link. `found` is what the process has got, if that is known. */
static void note_name(struct shepherd *s, const char *path, int64_t ret, const struct statx *found)
{
	struct stamp name = note_input(s, (struct input){INPUT_NAME, .path = path}, ret == -ENOENT), target = name;
	char link[PROC_PATH_SIZE], absolute[PATH_MAX];
	bool agrees = ret < 0 || !name.error;

	if (S_ISLNK(name.mode))
		target = note_input(s, (struct input){INPUT_TARGET, .path = path}, ret == -ENOENT);
	link_of(s, AT_FDCWD, link);
	if (target.error == -EXDEV && path[0] != '/' && join_path(s, link, path, absolute)) {
		note_name(s, absolute, ret, found);
		return;
	}
	if (found && !target.live) {
		struct stamp got = stamp_of(found);
		const struct stamp *ours = S_ISLNK(got.mode) ? &name : &target;

		agrees = is_same_file(ours, &got) && (!S_ISDIR(got.mode) || is_same_time(ours->changed, got.changed));
	}
	if (!agrees)
		undo_note_effect(s, EFFECT_CHANGED, nullptr);
}

static void note_lookup(struct deputy *d, int argument, const char *path, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	int directory = argument ? (int)m->args[0] : AT_FDCWD;
	bool opened = call_is(m) == SYSC_IS_OPEN && ret >= 0;
	struct shepherd *s = d->s;
	char link[PROC_PATH_SIZE], absolute[PATH_MAX];
	struct statx x;

	if (path[0] != '/' && directory != AT_FDCWD) {
		link_of(s, directory, link);
		if (!join_path(s, link, path, absolute)) {
			undo_note_effect(s, EFFECT_UNTRACKED, nullptr);
			return;
		}
		path = absolute;
	}
	if (describes_itself(s, path, call_is(m) != SYSC_IS_READLINK))
		return;
	link_of(s, (int)ret, link);
	if (opened && statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_BASIC_STATS, &x) < 0)
		undo_note_effect(s, EFFECT_UNTRACKED, nullptr);
	else
		note_name(s, path, ret, opened ? &x : nullptr);
}

static void count_lookups(struct inputs *all, unsigned nr)
{
	uint64_t now = clock_mono_ns();

	if (all->lookups == BURST_LOOKUPS)
		return;
	if (sysc_waits(nr) || now > all->burst_ns + BURST_NS) {
		all->lookups = 0;
		all->burst_ns = now;
	}
	all->lookups += sysc_has_path(nr);
}

void inputs_note_call(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	struct inputs *all = table_of(d->s);
	enum sysc_meaning is = call_is(m);
	const char *path;
	int argument;

	if (!all)
		return;
	count_lookups(all, m->nr);
	if (image_is_restart(ret) || ret == -EINTR || ret == -EBADF)
		return;
	argument = sysc_path_argument(m->nr);
	path = argument < 0 ? nullptr : buffers_string(d, (unsigned)argument);
	if (sysc_undo(m->nr, m->args) == SYSC_UNDO_SAMPLE)
		all->sampled = true;
	else if (path && path[0])
		note_lookup(d, argument, path, ret);
	else if (argument == 1 && (int)m->args[0] == AT_FDCWD)
		note_name(d->s, ".", 0, nullptr);
	else if (is == SYSC_IS_STAT || is == SYSC_IS_STATX || is == SYSC_IS_UNREAD)
		inputs_note_descriptor(d->s, (int)m->args[0]);
}

/* A listing answers for names that home never learns, so any change of the directory then ends the checkpoint. */
bool inputs_allow_listings(const struct shepherd *s)
{
	return !undo_holds(s) || (s->undo->inputs && s->undo->inputs->lookups == BURST_LOOKUPS);
}

void inputs_note_entry(struct shepherd *s, int directory, const char *name, const struct statx *told)
{
	char link[PROC_PATH_SIZE], path[PATH_MAX];

	if (!undo_holds(s))
		return;
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", directory);
	if (join_path(s, link, name, path))
		note_name(s, path, 0, told);
	else
		undo_note_effect(s, EFFECT_UNTRACKED, nullptr);
}

/* ---- descriptors, mappings and output -------------------------------------------------------------------------- */

/* A newer descriptor was entered by its name when it was opened. */
void inputs_note_descriptor(struct shepherd *s, int fd)
{
	char link[PROC_PATH_SIZE], path[PATH_MAX];
	struct undo_descriptor *x;

	if (!undo_is_old(s, fd))
		return;
	x = &s->undo->fds[fd];
	if (x->kind != UNDO_FILE || x->consulted)
		return;
	x->consulted = true;
	link_of(s, fd, link);
	if (!join_path(s, link, "", path) || !describes_itself(s, path, true))
		(void)note_input(s, (struct input){INPUT_DESCRIPTOR, fd, ""}, false);
}

/* A file that has lost its name is left out, as hardly any process can still write to it. */
void inputs_note_mapping(struct shepherd *s, const struct image_vma *v)
{
	char path[PATH_MAX];

	if (join_path(
		s, proc_path(s->pid, "map_files/%llx-%llx", (unsigned long long)v->start, (unsigned long long)v->end),
		"", path))
		(void)note_input(s, (struct input){INPUT_MAPPED, .path = path}, false);
}

void inputs_note_output(struct shepherd *s)
{
	struct inputs *all = s->undo->inputs;

	if (all && all->sampled)
		undo_note_effect(s, EFFECT_SAMPLE, nullptr);
	else if (all)
		all->outputs++;
}
