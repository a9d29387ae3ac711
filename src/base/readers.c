/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See readers.h. A pipe has no way to give its reader an error, so the reader is killed, as SIGPIPE kills a writer.
 * A TCP socket that is closed with SO_LINGER 0 resets its peer, and so does a Unix socket that is closed with unread
 * bytes: unix_release_sock() in net/unix/af_unix.c.
 */
#include "readers.h"

#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "family_mark.h"
#include "file.h"
#include "sock_diag.h"
#include "unfinished.h"

constexpr int PIPES_OF_SERVER = 2; /* A process that has opened so many further pipes for reading serves others. */
constexpr int SHELL_FD_LEAST = 10; /* Lower numbers are left to scripts. */
constexpr unsigned PTMX_MAJOR = 5;
constexpr unsigned PTMX_MINOR = 2;

struct open_file {
	int fd;
	unsigned flags;
	uint64_t ino;
};

struct process {
	struct proc_stat st;
	struct open_file *files;
	size_t n;
};

/* A pipe that a victim writes, or one of its connected sockets. */
struct output {
	struct open_file file;
	dev_t dev;
	enum { OUTPUT_PIPE, OUTPUT_TCP, OUTPUT_UNIX } kind;
	ino_t read_ino; /* This is the inode that a reader holds; 0 if it is not known. */
	bool shared; /* A process that survives holds the same socket, or writes the same pipe. */
};

struct victims {
	pid_t *pids; /* Each reader comes after its writer. */
	size_t n;
	int (*sockets)[2]; /* These are copies of a victim's Unix socket and of its peer. */
	size_t sockets_n;
};

/* Appends a value to an array. A value for which there is no memory is left out. */
#define APPEND(array, n, ...)                                                             \
	do {                                                                              \
		typeof(array) more_ = reallocarray(array, (n) + 1, sizeof(*(array)));     \
		if (more_)                                                                \
			memcpy(&((array) = more_)[(n)++], __VA_ARGS__, sizeof(*(array))); \
	} while (0)

/* ---- processes ------------------------------------------------------------------------------------------------- */

static void process_release(struct process *p)
{
	free(p->files);
}

/* A tracer may read the fdinfo of any process, but the fd directory only of its own user's. */
static struct process process_read(pid_t pid)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	struct process p = {};
	char path[60], text[160];

	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo", pid);
	dir = proc_read_stat(pid, &p.st) == 0 ? opendir(path) : nullptr;
	for (const struct dirent *e; dir && (e = readdir(dir));) {
		struct open_file f = {.fd = (int)strtol(e->d_name, nullptr, 10)};

		(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%d", pid, f.fd);
		if (e->d_name[0] != '.' && file_read_small(path, text, sizeof(text)) > 0 &&
		    sscanf(text, "pos: %*d flags: %o mnt_id: %*d ino: %" SCNu64, &f.flags, &f.ino) == 2 &&
		    !(f.flags & O_PATH))
			APPEND(p.files, p.n, &f);
	}
	return p;
}

/* Asks no file server. The mode is 0 if the file cannot be seen. */
static struct statx stat_file(const struct process *p, int fd)
{
	_cleanup_close_ int copy = -1;
	struct statx x = {};
	char path[60];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", p->st.pid, fd);
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_TYPE, &x) < 0 && (copy = proc_copy_fd(p->st.pid, fd)) >= 0)
		(void)statx(copy, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &x);
	return x;
}

static dev_t device_of(struct statx x)
{
	return makedev(x.stx_dev_major, x.stx_dev_minor);
}

static bool is_same_file(const struct process *p, const struct open_file *a, const struct open_file *b)
{
	return a->ino == b->ino && device_of(stat_file(p, a->fd)) == device_of(stat_file(p, b->fd));
}

/* Returns the lowest descriptor for that inode whose access mode is not `except`, or nullptr. */
static const struct open_file *find_file(const struct process *p, dev_t dev, uint64_t ino, unsigned except)
{
	for (const struct open_file *f = p->files; f < p->files + p->n; f++) {
		bool may_match = f->ino == ino && (f->flags & O_ACCMODE) != except;
		struct statx x = may_match ? stat_file(p, f->fd) : (struct statx){};

		if (x.stx_mode && device_of(x) == dev)
			return f;
	}
	return nullptr;
}

static bool holds_output(const struct process *p, const struct output *o)
{
	return find_file(p, o->dev, o->file.ino, O_RDONLY);
}

static bool has_signal_in(pid_t pid, const char *set, int sig)
{
	char text[24];

	return proc_read_status(pid, set, text, sizeof(text)) == 0 && strtoull(text, nullptr, 16) >> (sig - 1) & 1;
}

static bool is_supervisor(const struct proc_stat *st)
{
	return !strcmp(st->comm, "godwit-keeper") || /* It leaves the signal pending: exec/keeper.h. */
	       (!strcmp(st->comm, "godwit") && has_signal_in(st->pid, "SigCgt", LOSS_SIGNAL));
}

/* timeout(1) also leads a process group and ignores SIGTTOU, but it catches SIGQUIT. */
static bool is_interactive_shell(const struct proc_stat *st)
{
	return st->tty_nr && st->pgrp == st->pid && has_signal_in(st->pid, "SigIgn", SIGTTOU) &&
	       has_signal_in(st->pid, "SigIgn", SIGQUIT);
}

/* An interpreter without arguments that catches SIGINT and has the terminal is at its prompt. */
static bool is_at_prompt(const struct proc_stat *st)
{
	char path[40], line[256];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%d/cmdline", st->pid);
	n = st->tty_nr && st->pgrp == st->pid ? file_read_small(path, line, sizeof(line)) : 0;
	return n > 0 && (size_t)n == strlen(line) + 1 && has_signal_in(st->pid, "SigCgt", SIGINT);
}

static bool to_parent(struct proc_stat *st)
{
	return st->ppid > 0 && proc_read_stat(st->ppid, st) == 0;
}

static bool is_ancestor(pid_t pid, struct proc_stat of)
{
	while (to_parent(&of))
		if (of.pid == pid)
			return true;
	return false;
}

static bool have_same_user(pid_t a, pid_t b)
{
	uid_t of_a[4], of_b[4];
	gid_t groups[4];

	return proc_read_uids(a, of_a, groups) == 0 && proc_read_uids(b, of_b, groups) == 0 && of_a[0] == of_b[0];
}

/* The family of an interactive shell is more than one job. Its editors start their helpers in other sessions. */
static bool are_of_one_job(const struct proc_stat *a, const struct proc_stat *b)
{
	struct family_mark of_a, of_b;
	struct proc_stat root;

	if (!family_mark_read(a->pid, &of_a) || !family_mark_read(b->pid, &of_b) || of_a.root != of_b.root)
		return false;
	return a->session == b->session || proc_read_stat(of_a.root, &root) < 0 || !is_interactive_shell(&root);
}

/* ---- which readers are killed ---------------------------------------------------------------------------------- */

static int socket_option(int fd, int name)
{
	int value;

	return getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof(value)}) < 0 ? -1 : value;
}

/* The kernel hands out the lowest free number. A shell skips the low ones when it passes the pipe of <(...), and when
 * it saves a standard descriptor during a redirection. */
static bool is_placed_by_shell(const struct process *p, const struct open_file *f)
{
	bool low_ones_are_taken = p->n >= SHELL_FD_LEAST && p->files[SHELL_FD_LEAST - 1].fd < SHELL_FD_LEAST;

	return f->fd >= SHELL_FD_LEAST && !low_ones_are_taken;
}

static bool is_substituted(const struct process *p, const struct open_file *f)
{
	return is_placed_by_shell(p, f) && !(f->flags & O_CLOEXEC);
}

/* Tells whether the process was given that file, as a standard descriptor or by a shell, and has not opened it. */
static bool was_given(const struct process *p, const struct open_file *file)
{
	for (const struct open_file *f = p->files; f < p->files + p->n; f++)
		if ((f->fd <= STDERR_FILENO || is_substituted(p, f)) && is_same_file(p, f, file))
			return true;
	return false;
}

static bool is_own(const struct process *p, const struct open_file *f)
{
	return !was_given(p, f) && !is_placed_by_shell(p, f);
}

/* A socket serves others if it listens, or is the process's own connection to another process. One that the writer has
 * as well is merely being handed down. A worker may call its master for work, but the job itself calls as a client. */
static bool is_serving_socket(const struct process *p, const struct open_file *f, dev_t dev,
			      const struct process *writer)
{
	_cleanup_close_ int copy = proc_copy_fd(p->st.pid, f->fd);
	ino_t peer;

	if (copy < 0 || socket_option(copy, SO_ACCEPTCONN) == 1)
		return true;
	if (!is_own(p, f) || socket_option(copy, SO_TYPE) == SOCK_DGRAM || find_file(writer, dev, f->ino, O_RDONLY))
		return false;
	if (are_of_one_job(&p->st, &writer->st) && sock_diag_is_outgoing(copy, f->ino))
		return false;
	return sock_diag_unix_peer(f->ino, &peer) < 0 || !find_file(p, dev, peer, O_RDONLY);
}

/* A server has such a socket, or the master side of a terminal. A pool counts as one: it has several further pipes of
 * its own, and does not hear from its workers by their standard output. */
static bool serves_others(const struct process *p, const struct open_file *input, const struct process *writer,
			  const struct output *o)
{
	int pipes = 0;

	for (const struct open_file *f = p->files; f < p->files + p->n; f++) {
		struct statx x = f->fd > STDERR_FILENO && f->ino != input->ino ? stat_file(p, f->fd) : (struct statx){};
		bool is_master = S_ISCHR(x.stx_mode) && x.stx_rdev_major == PTMX_MAJOR &&
				 x.stx_rdev_minor == PTMX_MINOR;
		bool reads_pipe = S_ISFIFO(x.stx_mode) &&
				  (f->flags & (O_ACCMODE | O_CLOEXEC)) == (O_RDONLY | O_CLOEXEC);

		if (is_master || (S_ISSOCK(x.stx_mode) && is_serving_socket(p, f, device_of(x), writer)))
			return true;
		pipes += reads_pipe && is_own(p, f);
	}
	return pipes >= PIPES_OF_SERVER && o->file.fd > STDERR_FILENO;
}

static bool is_standard_error(const struct process *writer, const struct output *o)
{
	for (const struct open_file *f = writer->files; f < writer->files + writer->n; f++)
		if (f->fd == STDERR_FILENO)
			return is_same_file(writer, f, &o->file);
	return false;
}

/* cron and ninja set a command apart, go by its status, and only keep a log of what it prints, errors included. cron
 * does so in a forked copy of itself. A shell's pipe of $(timeout ...) is not closed on execve(). */
static bool keeps_log(const struct process *p, const struct open_file *input, const struct process *writer,
		      const struct output *o)
{
	if (p->st.session != writer->st.session)
		return is_standard_error(writer, o) || (p->st.flags & PROC_FORKED);
	return p->st.pgrp != writer->st.pgrp && (input->flags & O_CLOEXEC) && is_standard_error(writer, o);
}

/* Each worker of a pool has copies of the pipes by which its parent hears from the older workers. */
static bool is_left_from_fork(const struct process *p, const struct open_file *input, const struct output *o)
{
	_cleanup_(process_release) struct process parent = process_read(p->st.ppid);

	return (p->st.flags & PROC_FORKED) && (input->flags & O_CLOEXEC) &&
	       find_file(&parent, o->dev, o->read_ino, O_WRONLY);
}

/* A process of another user fails only in the writer's process group, where Ctrl-C would reach it as well. */
static bool must_fail(const struct process *p, const struct open_file *input, const struct process *writer,
		      const struct output *o)
{
	bool is_in_reach = p->st.pgrp == writer->st.pgrp || have_same_user(p->st.pid, writer->st.pid);
	bool above = is_ancestor(p->st.pid, writer->st);

	if (p->st.pid == 1 || holds_output(p, o) || !is_in_reach || (above && is_supervisor(&p->st)))
		return false;
	if (was_given(p, input) || is_interactive_shell(&p->st))
		return true;
	if (above && keeps_log(p, input, writer, o))
		return false;
	return !serves_others(p, input, writer, o) && !is_left_from_fork(p, input, o);
}

/* ---- the outputs of a victim ----------------------------------------------------------------------------------- */

/* Returns false for a file that has no end of stream to be mistaken. */
static bool describe_output(const struct process *p, const struct open_file *f, struct output *ret)
{
	bool writes = (f->flags & O_ACCMODE) != O_RDONLY;
	struct statx x = writes ? stat_file(p, f->fd) : (struct statx){};
	_cleanup_close_ int copy = S_ISSOCK(x.stx_mode) ? proc_copy_fd(p->st.pid, f->fd) : -1;
	int type = socket_option(copy, SO_TYPE);

	*ret = (struct output){.file = *f, .dev = device_of(x), .read_ino = f->ino};
	if (copy < 0)
		return S_ISFIFO(x.stx_mode);
	ret->kind = socket_option(copy, SO_DOMAIN) == AF_UNIX ? OUTPUT_UNIX : OUTPUT_TCP;
	if (ret->kind == OUTPUT_TCP || sock_diag_unix_peer(f->ino, &ret->read_ino) < 0)
		ret->read_ino = 0;
	return (type == SOCK_STREAM || type == SOCK_SEQPACKET) && socket_option(copy, SO_ACCEPTCONN) == 0;
}

/* The output of a supervisor or of an interactive shell outlasts the commands that they start. */
static bool belongs_to_ancestor(struct proc_stat st, const struct output *o)
{
	bool belongs = false;

	while (!belongs && to_parent(&st)) {
		_cleanup_(process_release) struct process p = {};

		if (is_supervisor(&st) || is_interactive_shell(&st))
			p = process_read(st.pid);
		belongs = holds_output(&p, o);
	}
	return belongs;
}

static bool is_victim(const struct victims *all, pid_t pid)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->pids[i] == pid)
			return true;
	return false;
}

/* Keeps both ends of a Unix socket until the victim can no longer read. Returns false if the peer cannot send the
 * byte that is to stay unread, as after shutdown(2). */
static bool prepare_reset(struct victims *all, pid_t writer, const struct output *o, pid_t reader, int fd)
{
	_cleanup_close_ int own = proc_copy_fd(writer, o->file.fd), peer = proc_copy_fd(reader, fd);

	if (own < 0 || o->shared || send(peer, "", 0, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return false;
	APPEND(all->sockets, all->sockets_n, ((int[]){take_fd(&own), take_fd(&peer)}));
	return true;
}

static void reset_at_close(pid_t writer, const struct output *o)
{
	_cleanup_close_ int copy = proc_copy_fd(writer, o->file.fd);

	(void)setsockopt(copy, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
}

/* An output that lives on in another process is that process's, if it is only the victim's standard error, or a socket
 * that nobody has handed to the victim on purpose. */
static bool is_of_survivor(const struct output *o)
{
	bool is_private_socket = o->kind != OUTPUT_PIPE && (o->file.flags & O_CLOEXEC);

	return o->shared && (o->file.fd == STDERR_FILENO || is_private_socket);
}

static void judge_reader(struct victims *all, pid_t pid, const struct process *writer, const struct output *v, size_t n)
{
	_cleanup_(process_release) struct process p = process_read(pid);

	for (const struct output *o = v; o < v + n && !is_victim(all, pid); o++) {
		const struct open_file *input = o->read_ino ? find_file(&p, o->dev, o->read_ino, O_WRONLY) : nullptr;

		if (!input || is_of_survivor(o))
			continue;
		if (o->kind == OUTPUT_UNIX && prepare_reset(all, writer->st.pid, o, pid, input->fd))
			continue;
		if (!must_fail(&p, input, writer, o))
			continue;
		/* A prompt drops its command line, as after Ctrl-C. */
		if (is_interactive_shell(&p.st) || (is_ancestor(pid, writer->st) && is_at_prompt(&p.st)))
			(void)kill(pid, SIGINT);
		else
			APPEND(all->pids, all->n, &pid);
	}
}

/* Searches all processes. Returns how many may read one of the outputs, and notes which outputs are shared. Godwit's
 * helpers do not count, as they only keep copies of their guests' descriptors. */
static size_t find_holders(const struct victims *all, struct output *v, size_t n, pid_t **ret)
{
	_cleanup_closedir_ DIR *proc = n ? opendir("/proc") : nullptr;
	size_t found = 0;

	for (const struct dirent *e; proc && (e = readdir(proc));) {
		pid_t pid = (pid_t)strtol(e->d_name, nullptr, 10);
		bool counts = pid > 0 && pid != getpid() && !is_victim(all, pid), reads = false;
		_cleanup_(process_release) struct process p = counts ? process_read(pid) : (struct process){};

		for (struct output *o = v; o < v + n && strcmp(p.st.comm, "godwit-shepherd") != 0; o++) {
			o->shared |= holds_output(&p, o);
			reads |= o->read_ino && find_file(&p, o->dev, o->read_ino, O_WRONLY);
		}
		if (reads)
			APPEND(*ret, found, &pid);
	}
	return found;
}

/* Adds the readers of the process's descriptors, and prepares its sockets. */
static void add_readers(struct victims *all, pid_t pid)
{
	_cleanup_(process_release) struct process writer = process_read(pid);
	_cleanup_free_ struct output *v = nullptr;
	_cleanup_free_ pid_t *readers = nullptr;
	size_t n = 0, readers_n;

	for (const struct open_file *f = writer.files; f < writer.files + writer.n; f++) {
		struct output o;

		if (describe_output(&writer, f, &o) && !belongs_to_ancestor(writer.st, &o))
			APPEND(v, n, &o);
	}
	readers_n = find_holders(all, v, n, &readers);
	for (size_t i = 0; i < readers_n; i++)
		judge_reader(all, readers[i], &writer, v, n);
	for (size_t i = 0; i < n; i++)
		if (v[i].kind == OUTPUT_TCP && !is_of_survivor(&v[i]))
			reset_at_close(pid, &v[i]);
}

/* ---- the end --------------------------------------------------------------------------------------------------- */

static void victims_release(struct victims *all)
{
	for (size_t i = 0; i < all->sockets_n; i++) {
		(void)send(all->sockets[i][1], "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
		(void)close(all->sockets[i][1]);
		(void)close(all->sockets[i][0]);
	}
	free(all->sockets);
	free(all->pids);
}

pid_t readers_find_supervisor(pid_t pid)
{
	struct proc_stat st = {.ppid = pid};

	while (to_parent(&st))
		if (st.pid != pid && is_supervisor(&st))
			return st.pid;
	return 0;
}

size_t readers_kill_with(const pid_t *lost, size_t n)
{
	_cleanup_(victims_release) struct victims all = {};

	for (size_t i = 0; i < n; i++) {
		pid_t supervisor = readers_find_supervisor(lost[i]);

		assert(lost[i] > 0);
		if (supervisor)
			(void)sigqueue(supervisor, LOSS_SIGNAL, (union sigval){});
		APPEND(all.pids, all.n, &lost[i]);
	}
	for (size_t i = 0; i < all.n; i++) {
		add_readers(&all, all.pids[i]);
		unfinished_note(readers_find_supervisor(all.pids[i]), all.pids[i]);
	}
	/* A reader dies before its writer, so it never sees the end of its input. */
	for (size_t i = all.n; i-- > n;)
		(void)kill(all.pids[i], SIGKILL);
	for (size_t i = 0; i < n; i++)
		if (lost[i] != getpid())
			(void)kill(lost[i], SIGKILL);
	return all.n > n ? all.n - n : 0;
}
