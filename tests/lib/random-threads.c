/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Threads that use files, memory, signals, waits and children at the same time (random-steps.h). Each has its own
 * chance, directory and part of the memory, and checks its own results. A step notes the line of each one's first
 * failure, or 0.
 * Promise: that is 0 however they are scheduled. Must not: assume that a call is not interrupted.
 */
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

#include "random-steps.h"

#define PAGE 4096U
#define WORDS (PAGE / sizeof(uint64_t))
#define WORKERS 4
#define PAGES 512 /* of each; together so many that they follow a move */
#define FILE_PAGES 64
#define CHOSEN 4
#define NS 1000000000L
#define RW (PROT_READ | PROT_WRITE)
#define must(condition) ((condition) ? (void)0 : fail(__LINE__))

typedef void action(void);

static struct worker {
	pthread_t thread;
	uint64_t luck, want[PAGES], in_file[FILE_PAGES];
	uint64_t (*memory)[WORDS];
	const uint64_t *_Atomic shown; /* a mapping of one page of the file `pages`, */
	atomic_uint shown_page; /* and which */
	_Atomic uint64_t version; /* its file `version` holds that, or a later one */
	int dir, line, error;
	atomic_uint sent, got; /* signals */
	atomic_uint marks; /* directories in its own that it has made, for others to find */
} workers[WORKERS];

static _Thread_local struct worker *me;
static _Thread_local char *closed; /* a page that the handler of a fault opens */
static _Thread_local volatile unsigned faults;
static _Thread_local volatile int handled;
static pthread_barrier_t all_there;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint64_t appended;
static action *const *chosen; /* the actions of this step: few, so that they meet often */
static bool sets_user; /* glibc hangs if a thread is cancelled in the handler that setuid() has it run */
/* Threads that may hold the lock of dl_iterate_phdr(), which an unwinder takes and fork() leaves locked in a child. */
static atomic_uint in_linker;
static bool linker_is_locked; /* perhaps, and for ever: a thread that is cancelled would hang */
static int top, pages, in_turn, journal;

static void fail(int line)
{
	if (me->line)
		return;
	me->line = line;
	me->error = errno;
}

static uint64_t luck(uint64_t n)
{
	me->luck = me->luck * 6364136223846793005U + 1442695040888963407U;
	return (me->luck >> 24) % n;
}

static int64_t now(clockid_t clock)
{
	struct timespec t;

	(void)clock_gettime(clock, &t);
	return t.tv_sec * NS + t.tv_nsec;
}

static void use_memory(void)
{
	for (uint64_t i = luck(PAGES), n = luck(PAGES), step = 1 + luck(7); n; n--, i = (i + step) % PAGES) {
		must(me->memory[i][0] == me->want[i] && me->memory[i][WORDS - 1] == me->want[i]);
		me->memory[i][0] = me->memory[i][WORDS - 1] = me->want[i] = luck(1U << 30);
	}
}

static void drop_memory(void)
{
	uint64_t from = luck(PAGES - 16), n = 1 + luck(16);
	void *at = me->memory[from];

	if (luck(2))
		must(madvise(at, n * PAGE, MADV_DONTNEED) == 0);
	else
		must(mmap(at, n * PAGE, RW, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == at);
	memset(&me->want[from], 0, n * sizeof(me->want[0]));
}

static void grow_memory(void)
{
	size_t size = 1 + luck(1 << 20);
	char *p = calloc(size, 1), *q;

	p[size - 1] = 1;
	q = realloc(p, size + luck(1 << 22));
	must(memchr(q, 1, size) == q + size - 1);
	free(q);
}

static void map_pages(void)
{
	uint64_t from = luck(FILE_PAGES), n = 1 + luck(FILE_PAGES - from);
	uint64_t (*p)[WORDS] = mmap(nullptr, n * PAGE, RW, MAP_PRIVATE, pages, (off_t)(from * PAGE));

	must(p != MAP_FAILED);
	for (uint64_t i = 0, step = 1 + luck(9); p != MAP_FAILED && i < n; i += step) {
		p[i][1] = i;
		must(p[i][0] == from + i);
	}
	must(munmap(p, n * PAGE) == 0);
}

static void show_page(void)
{
	const uint64_t *old = atomic_exchange(&me->shown, nullptr);
	void *p;

	must(!old || munmap((void *)old, PAGE) == 0);
	me->shown_page = (unsigned)luck(FILE_PAGES);
	p = mmap(nullptr, PAGE, PROT_READ, MAP_PRIVATE, pages, (off_t)me->shown_page * PAGE);
	must(p != MAP_FAILED);
	me->shown = p;
}

/* A child has each mapping that its memory tells of. */
static void look_at_shown(void)
{
	for (const struct worker *w = workers; w < workers + WORKERS; w++)
		must(!w->shown || *w->shown == w->shown_page);
}

static void load_library(void)
{
	double (*root)(double) = nullptr;
	void *library;

	in_linker++;
	library = dlopen("libm.so.6", RTLD_NOW);
	*(void **)&root = library ? dlsym(library, "cbrt") : nullptr;
	must(root && (int)(root(1000) + 0.5) == 10 && dlclose(library) == 0);
	in_linker--;
}

static void write_file(void)
{
	int fd = openat(me->dir, "file", O_WRONLY | O_CLOEXEC);
	uint64_t from = luck(FILE_PAGES), n = 1 + luck(FILE_PAGES - from);

	must(lseek(fd, (off_t)(from * PAGE), SEEK_SET) >= 0);
	for (uint64_t i = 0, page = luck(PAGES - n); i < n; i++) {
		must(write(fd, me->memory[page + i], PAGE) == PAGE);
		me->in_file[from + i] = me->want[page + i];
	}
	must(close(fd) == 0);
}

static void read_file(void)
{
	int fd = openat(me->dir, "file", (luck(4) ? O_RDONLY : O_RDWR) | O_CLOEXEC);

	for (uint64_t i = 0, n = luck(FILE_PAGES), page = luck(PAGES - n); i < n; i++) {
		must(read(fd, me->memory[page + i], PAGE) == PAGE);
		me->want[page + i] = me->in_file[i];
		must(me->memory[page + i][0] == me->in_file[i]);
		if (luck(64) == 0) /* the reader's own lease must give way */
			write_file();
	}
	must(close(fd) == 0);
}

static void temporary_file(void)
{
	int fd = openat(me->dir, ".", O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
	uint64_t n = 1 + luck(40), page = luck(PAGES - n), word = 0;

	for (uint64_t i = 0; i < n; i++)
		must(write(fd, me->memory[page + i], PAGE) == PAGE);
	for (uint64_t i = 0; i < n; i++)
		must(pread(fd, &word, sizeof(word), (off_t)(i * PAGE)) == sizeof(word) && word == me->want[page + i]);
	must(lseek(fd, 0, SEEK_CUR) == (off_t)(n * PAGE) && close(fd) == 0);
}

/* Other threads disturb what the host knows of its content and position. */
static void update_file(void)
{
	int fd = openat(me->dir, "updated", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	uint64_t n = 1 + luck(200), word, step = 1 + luck(50);

	for (uint64_t i = 0; i < n; i++)
		must(write(fd, &i, sizeof(i)) == sizeof(i));
	for (uint64_t more = 0; more < 2; more++) {
		must(lseek(fd, 0, SEEK_SET) == 0);
		for (uint64_t i = 0; i < n; i++) {
			must(read(fd, &word, sizeof(word)) == sizeof(word) && word == i + (i % step ? 0 : more));
			if (i % step)
				continue;
			word++;
			must(lseek(fd, -8, SEEK_CUR) == (off_t)i * 8 && write(fd, &word, sizeof(word)) == sizeof(word));
		}
	}
	must(read(fd, &word, sizeof(word)) == 0 && close(fd) == 0);
}

/* All read through one descriptor. */
static void read_shared(void)
{
	for (uint64_t n = luck(30), word = 0; n; n--) {
		uint64_t page = luck(FILE_PAGES);

		must(pread(pages, &word, sizeof(word), (off_t)(page * PAGE)) == sizeof(word) && word == page);
	}
}

static void append(void)
{
	struct stat st;

	(void)pthread_mutex_lock(&lock);
	for (uint64_t n = luck(20); n; n--, appended++)
		must(write(journal, "x", 1) == 1);
	if (luck(3) == 0)
		must(fstatat(top, "journal", &st, 0) == 0 && (uint64_t)st.st_size == appended);
	(void)pthread_mutex_unlock(&lock);
}

static void write_version(void)
{
	int fd = openat(me->dir, "version", O_WRONLY | O_CLOEXEC);

	for (uint64_t n = luck(30), next = me->version + 1; n; n--, next++) {
		must(pwrite(fd, &next, sizeof(next), (off_t)(next % FILE_PAGES * sizeof(next))) == sizeof(next));
		me->version = next;
	}
	must(close(fd) == 0);
}

static void read_version(void)
{
	const struct worker *other = &workers[luck(WORKERS)];
	int fd = openat(other->dir, "version", (luck(2) ? O_RDWR : O_RDONLY) | O_CLOEXEC);

	for (uint64_t n = luck(30); n; n--) {
		uint64_t least = other->version, word = 0;

		must(pread(fd, &word, sizeof(word), (off_t)(least % FILE_PAGES * sizeof(word))) >= 0 && word >= least);
	}
	must(close(fd) == 0);
}

static void use_versions(void)
{
	(luck(2) ? read_version : write_version)();
}

/* Both descriptors have the same content, so readers notice nothing. */
static void replace_shared(void)
{
	int fd = openat(top, "pages", O_RDONLY | O_CLOEXEC);

	must(dup3(fd, pages, O_CLOEXEC) == pages && close(fd) == 0);
	read_shared();
}

/* What a thread has learnt through memory holds for names, too. */
static void find_marks(void)
{
	const struct worker *other = &workers[luck(WORKERS)];
	unsigned marks = other->marks;
	struct stat st;
	char name[20];

	(void)snprintf(name, sizeof(name), "%u", marks - 1);
	must(!marks || fstatat(other->dir, name, &st, 0) == 0);
	(void)snprintf(name, sizeof(name), "%u", marks);
	(void)fstatat(other->dir, name, &st, 0);
	(void)snprintf(name, sizeof(name), "%u", me->marks);
	if (luck(4) == 0) {
		must(mkdirat(me->dir, name, 0700) == 0);
		me->marks++;
	}
}

static void change_directory(void)
{
	struct stat here = {0}, own = {0};

	(void)stat("file", &here);
	(void)pthread_mutex_lock(&lock);
	must(fchdir(me->dir) == 0 && stat("file", &here) == 0 && fstatat(me->dir, "file", &own, 0) == 0);
	must(here.st_ino == own.st_ino);
	(void)pthread_mutex_unlock(&lock);
}

/* Whoever has the lock finds the position where the last one left it, whatever others do beside. */
static void read_on(void)
{
	static uint64_t page;
	uint64_t words[WORDS];

	(void)pthread_mutex_lock(&lock);
	for (uint64_t n = luck(20); n; n--, page++) {
		if (page == FILE_PAGES)
			must(lseek(in_turn, 0, SEEK_SET) == (off_t)(page = 0));
		must(read(in_turn, words, PAGE) == PAGE && words[0] == page);
	}
	(void)pthread_mutex_unlock(&lock);
	if (luck(3) == 0)
		must(close(fcntl(in_turn, F_DUPFD_CLOEXEC, 0)) == 0);
}

static void list_marks(void)
{
	DIR *dir = fdopendir(openat(me->dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	const struct dirent *entry;
	unsigned found = 0;
	struct stat st;

	while (dir && (entry = readdir(dir)))
		found += fstatat(dirfd(dir), entry->d_name, &st, 0) == 0 && S_ISDIR(st.st_mode);
	must(dir && found == me->marks + 2 && closedir(dir) == 0);
}

static void *echo(void *arg)
{
	int fd = *(int *)arg;
	uint64_t word;

	while (read(fd, &word, sizeof(word)) == sizeof(word) && write(fd, &word, sizeof(word)) == sizeof(word))
		;
	return nullptr;
}

/* With a new thread, which ends by itself or is cancelled in its read(). */
static void talk(void)
{
	pthread_t thread;
	bool cancels;
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0 ||
	    (errno = pthread_create(&thread, nullptr, echo, &ends[1]))) {
		fail(__LINE__);
		return;
	}
	for (uint64_t n = luck(10), word; n; n--)
		must(write(ends[0], &n, sizeof(n)) == sizeof(n) && read(ends[0], &word, sizeof(word)) > 0 && word == n);
	cancels = luck(2) && !sets_user && !linker_is_locked;
	in_linker += cancels;
	must(cancels ? pthread_cancel(thread) == 0 : shutdown(ends[0], SHUT_WR) == 0);
	must(pthread_join(thread, nullptr) == 0 && close(ends[0]) == 0 && close(ends[1]) == 0);
	in_linker -= cancels;
}

static void wait_a_little(void)
{
	clockid_t clock = luck(2) ? CLOCK_REALTIME : CLOCK_MONOTONIC;
	int64_t ns = (int64_t)luck(2ULL << luck(21)), end = now(clock) + ns;
	struct timespec until = {end / NS, end % NS}, left = {0, ns};
	pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
	pthread_cond_t never = PTHREAD_COND_INITIALIZER;
	uint64_t how = luck(3);

	(void)pthread_mutex_lock(&mutex);
	while (how == 0 && pthread_cond_clockwait(&never, &mutex, clock, &until) != ETIMEDOUT)
		;
	while (how == 1 && nanosleep(&left, &left) < 0)
		;
	while (how == 2 && ppoll(nullptr, 0, &left, nullptr) < 0)
		;
	must(now(clock) >= end - 200000); /* a host's clock may lag: docs/differences.md */
	(void)pthread_mutex_unlock(&mutex);
}

static void on_signal(int signo, siginfo_t *info, void *context)
{
	((struct worker *)info->si_ptr)->got += pthread_equal(pthread_self(), ((struct worker *)info->si_ptr)->thread);
}

static void signal_another(void)
{
	struct worker *to = &workers[luck(WORKERS)];

	to->sent++;
	must(pthread_sigqueue(to->thread, SIGRTMIN, (union sigval){.sival_ptr = to}) == 0);
}

static void block_signals(void)
{
	sigset_t all, old, seen;
	unsigned got;

	(void)sigemptyset(&all);
	(void)sigaddset(&all, SIGRTMIN);
	must(pthread_sigmask(SIG_BLOCK, &all, &old) == 0);
	got = me->got;
	read_shared();
	must(got == me->got && pthread_sigmask(SIG_SETMASK, &old, &seen) == 0 && sigismember(&seen, SIGRTMIN));
}

static void on_one(int signo)
{
	handled = 1;
}

static void on_two(int signo)
{
	handled = 2;
}

/* Not at the same time as another thread. */
static void use_handler(void)
{
	struct sigaction old;
	int which = 1 + (int)luck(2);

	must(sigaction(SIGUSR1, nullptr, &old) == 0 && signal(SIGUSR1, which == 1 ? on_one : on_two) != SIG_ERR);
	handled = 0;
	must(luck(2) || (raise(SIGUSR1) == 0 && handled == which));
}

static void change_handler(void)
{
	(void)pthread_mutex_lock(&lock);
	use_handler();
	(void)pthread_mutex_unlock(&lock);
}

static void run_handler(void)
{
	handled = 0;
	must(raise(SIGUSR1) == 0 && handled);
}

static void on_fault(int signo)
{
	faults++;
	if (!closed || mprotect(closed, PAGE, RW) < 0)
		_exit(3);
}

static void fault(void)
{
	uint64_t page = luck(PAGES);
	unsigned before = faults;

	closed = (char *)me->memory[page];
	atomic_signal_fence(memory_order_seq_cst);
	must(mprotect(closed, PAGE, PROT_NONE) == 0);
	must(*(volatile uint64_t *)me->memory[page] == me->want[page] && faults == before + 1);
	closed = nullptr;
}

/* The C library has each thread make the call, by a signal. */
static void set_user(void)
{
	must(!sets_user || setuid(getuid()) == 0);
}

static void await_child(pid_t pid)
{
	int status = 0;

	must(pid > 0 && waitpid(pid, &status, 0) == pid);
	errno = status;
	must(status == 0);
}

static char true_path[] = "/bin/true", *true_argv[] = {true_path, nullptr};

static void run_program(void)
{
	pid_t pid = -1;

	must((errno = posix_spawn(&pid, true_path, nullptr, nullptr, true_argv, environ)) == 0);
	await_child(pid);
}

static void fork_child(void)
{
	static action *const lives[] = {use_memory,  map_pages,    read_shared, temporary_file, talk,
					run_program, read_version, fault,       wait_a_little};
	action *life = lives[luck(COUNT(lives))];
	pid_t pid = fork();

	if (pid == 0) {
		me->line = 0;
		linker_is_locked = in_linker > 0;
		if (luck(2))
			use_handler();
		life();
		look_at_shown();
		use_memory();
		_exit(me->line || (luck(3) == 0 && execv(true_path, true_argv)));
	}
	await_child(pid);
}

static action *const actions[] = {
    use_memory,  drop_memory, grow_memory,    map_pages,  load_library, write_file,    read_file,      temporary_file,
    read_shared, append,      find_marks,     list_marks, talk,         wait_a_little, signal_another, block_signals,
    fault,       set_user,    run_program,    fork_child, show_page,    use_versions,  replace_shared, change_directory,
    read_on,     run_handler, change_handler, fork_child, run_program,  update_file};

static void *work(void *arg)
{
	me = arg;
	(void)pthread_barrier_wait(&all_there);
	for (uint64_t n = luck(25); n; n--)
		chosen[luck(CHOSEN)]();
	(void)pthread_barrier_wait(&all_there);
	(void)getppid(); /* a signal that was sent has its handler run before a call returns */
	must(me->got == me->sent);
	return nullptr;
}

static void work_together(action *const these[CHOSEN])
{
	chosen = these;
	sets_user = below(4) == 0;
	for (struct worker *w = workers; w < workers + WORKERS; w++) {
		w->luck = below(1U << 30);
		w->line = w->error = 0;
	}
	workers[0].thread = pthread_self();
	for (struct worker *w = workers + 1; w < workers + WORKERS; w++) {
		if (pthread_create(&w->thread, nullptr, work, w) != 0)
			_exit(2);
	}
	(void)work(workers);
	for (struct worker *w = workers; w < workers + WORKERS; w++) {
		if (w > workers && pthread_join(w->thread, nullptr) != 0)
			_exit(2);
		if (noted(w->line))
			(void)noted(w->error);
	}
}

static void any_actions(void)
{
	action *some[CHOSEN];

	for (size_t i = 0; i < CHOSEN; i++)
		some[i] = PICK(actions);
	work_together(some);
}

/* A birth may have to wait on the host, when home has made it already: src/guest/task/fork_lock.c. */
static void births_and_mappings(void)
{
	work_together((action *const[]){talk, run_program, fork_child, show_page});
}

static void births_and_handlers(void)
{
	work_together((action *const[]){change_handler, run_program, fork_child, change_handler});
}

static void handlers(void)
{
	work_together((action *const[]){change_handler, change_handler, run_handler, run_handler});
}

static void begin_worker(struct worker *w)
{
	char name[] = {(char)('a' + (w - workers)), 0};
	int fd;

	w->dir = mkdir(name, 0700) < 0 ? -1 : open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	fd = openat(w->dir, "file", O_WRONLY | O_CREAT, 0600);
	w->memory = mmap(nullptr, PAGES * PAGE, RW, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
	if (w->memory == MAP_FAILED || ftruncate(fd, FILE_PAGES * PAGE) < 0 || close(fd) < 0 ||
	    mknodat(w->dir, "version", S_IFREG | 0600, 0) < 0)
		_exit(2);
}

static void *sleep_on(void *arg)
{
	(void)pause();
	return arg;
}

/* glibc sets a handler at the first time. A child that is made just then may get the note of that, but no handler. */
static void cancel_once(void)
{
	pthread_t thread;

	if (pthread_create(&thread, nullptr, sleep_on, nullptr) || pthread_cancel(thread) ||
	    pthread_join(thread, nullptr))
		_exit(2);
}

static void begin(void)
{
	const struct sigaction queued = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
	int fd = open("pages", O_WRONLY | O_CREAT, 0600);

	for (uint64_t page[WORDS] = {0}; page[0] < FILE_PAGES; page[0]++) {
		if (write(fd, page, PAGE) != PAGE)
			_exit(2);
	}
	(void)close(fd);
	cancel_once();
	top = open(".", O_PATH | O_CLOEXEC);
	pages = open("pages", O_RDONLY | O_CLOEXEC);
	in_turn = open("pages", O_RDONLY | O_CLOEXEC);
	journal = open("journal", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	for (struct worker *w = workers; w < workers + WORKERS; w++)
		begin_worker(w);
	if (sigaction(SIGRTMIN, &queued, nullptr) < 0 || signal(SIGSEGV, on_fault) == SIG_ERR ||
	    signal(SIGUSR1, on_one) == SIG_ERR || pthread_barrier_init(&all_there, nullptr, WORKERS) != 0)
		_exit(2);
}

int main(int argc, char **argv)
{
	static const struct step steps[] = {STEP(any_actions, 5), STEP(births_and_mappings, 1),
					    STEP(births_and_handlers, 1), STEP(handlers, 1)};

	return take_steps(argc, argv, begin, steps, COUNT(steps));
}
