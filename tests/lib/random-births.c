/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes children in all ways, and kills, stops or outlives them at any moment of their first milliseconds
 * (random-steps.h).
 * Promise: the output follows from the arguments alone, as a child that is to get a signal never ends by itself.
 * Must not: be run by root, whom no limit on processes binds.
 */
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "random-steps.h"

#define PAGE 4096
#define PAGES 64
#define SIBLINGS 4
#define THINGS 5 /* that make_something() knows */
#define AGAIN_MS 100
#define SURVIVOR_MS 10000

enum pastime { COMPUTES, LOOKS, OPENS, MASKS, TOUCHES, WRITES, SLEEPS, EXECUTES, FAILS_TO_EXECUTE, PASTIMES };

static const int deadly[] = {SIGKILL, SIGKILL, SIGKILL, SIGTERM, SIGINT, 40};
static char sleep_path[] = "/bin/sleep", long_time[] = "1000", *sleeper[] = {sleep_path, long_time, nullptr};
static const volatile char *mapped; /* PAGES pages of the file, each of which begins with its number */
static volatile pid_t lent_to;
static int file, null;

static void compute(uint64_t steps)
{
	for (volatile uint64_t i = 0; i < steps; i++)
		;
}

/* From nothing to some 30 ms, mostly little. */
static uint64_t a_while(void)
{
	return below(2ULL << below(25));
}

static bool pages_are_right(void)
{
	for (int i = PAGES - 1; i >= 0; i -= 7) {
		if (mapped[(size_t)i * PAGE] != i)
			return false;
	}
	return true;
}

static void spend_time(enum pastime how)
{
	sigset_t set;
	struct stat st;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	if (how == LOOKS)
		(void)stat("/", &st);
	if (how == OPENS)
		(void)close(open("/etc/passwd", O_RDONLY));
	if (how == MASKS)
		(void)(sigprocmask(SIG_BLOCK, &set, nullptr) || getppid() < 0 ||
		       sigprocmask(SIG_UNBLOCK, &set, nullptr));
	if (how == TOUCHES && !pages_are_right())
		_exit(3);
	if (how == WRITES)
		(void)!write(null, "x", 1);
	if (how == SLEEPS)
		(void)pause();
	if (how == EXECUTES || how == FAILS_TO_EXECUTE)
		(void)execv(how == EXECUTES ? sleeper[0] : "/none", sleeper);
}

/* Chance is the parent's, so that a child of vfork() changes nothing. */
struct life {
	enum pastime first, then;
	uint64_t times;
};

static struct life some_life(void)
{
	return (struct life){(enum pastime)below(PASTIMES), (enum pastime)below(PASTIMES), below(20)};
}

static int live(void *arg)
{
	const struct life *l = arg;

	for (uint64_t i = 0;; i++)
		spend_time(i < l->times ? l->first : l->then);
	return 0;
}

static pid_t endless_child(void)
{
	struct life l = some_life();
	pid_t pid = -1;

	if (below(6) == 0)
		return (errno = posix_spawn(&pid, sleeper[0], nullptr, nullptr, sleeper, environ)) ? -1 : pid;
	pid = fork();
	if (pid == 0)
		_exit(live(&l));
	return pid;
}

static void end_child(pid_t pid)
{
	int signo = PICK(deadly);

	(void)noted(pid > 0 ? kill(pid, signo) : -1);
	note_end(pid);
}

static void killed(void)
{
	pid_t pid = endless_child();

	compute(a_while());
	end_child(pid);
}

static void siblings(void)
{
	pid_t pids[SIBLINGS];

	for (int i = 0; i < SIBLINGS; i++)
		pids[i] = endless_child();
	for (int i = 0, first = (int)below(SIBLINGS); i < SIBLINGS; i++)
		end_child(pids[(first + i) % SIBLINGS]);
}

static void stopped(void)
{
	pid_t pid = endless_child();
	int status = 0;

	compute(a_while());
	if (noted(pid > 0 ? kill(pid, SIGSTOP) : -1) < 0)
		return;
	(void)noted(waitpid(pid, &status, WUNTRACED) < 0 ? -1 : status);
	(void)noted(kill(pid, SIGCONT));
	(void)noted(waitpid(pid, &status, WCONTINUED) < 0 ? -1 : status);
	end_child(pid);
}

/* Either may come first. */
static void killed_as_it_ends(void)
{
	uint64_t its = a_while() / 16, mine = a_while() / 16;
	bool executes = below(2);
	pid_t pid = fork();
	int status = 0;

	if (pid == 0) {
		compute(its);
		_exit(executes ? execl("/bin/false", "false", nullptr) : 1);
	}
	compute(mine);
	(void)noted(pid > 0 && kill(pid, SIGKILL) == 0 && waitpid(pid, &status, 0) == pid &&
		    (status == SIGKILL || status == 1 << 8));
}

static void *kill_borrower(void *arg)
{
	while (!lent_to)
		(void)sched_yield();
	compute(*(const uint64_t *)arg);
	return lent_to > 0 && kill(lent_to, SIGKILL) == 0 ? arg : nullptr;
}

static int borrow(void *arg)
{
	lent_to = (pid_t)syscall(SYS_getpid);
	return live(arg);
}

/* Its maker stands still, so another thread ends it. */
static void killed_with_our_memory(void)
{
	static char stack[64 << 10] __attribute__((aligned(16)));
	struct life l = some_life();
	uint64_t delay = a_while();
	pthread_t killer;
	pid_t pid;

	lent_to = 0;
	if (noted(pthread_create(&killer, nullptr, kill_borrower, &delay)))
		return;
	pid = clone(borrow, stack + sizeof(stack), CLONE_VM | CLONE_VFORK | SIGCHLD, &l);
	if (!lent_to)
		lent_to = -1;
	(void)noted(pthread_join(killer, nullptr));
	note_end(pid);
}

static void map_file(void)
{
	mapped = mmap((void *)mapped, (size_t)PAGES * PAGE, PROT_READ, MAP_PRIVATE | (mapped ? MAP_FIXED : 0), file, 0);
	if (mapped == MAP_FAILED)
		_exit(2);
}

/* The child has pages of a file that nobody has touched, and its maker puts something else in their place. */
static void mapped_over(void)
{
	uint64_t delay = a_while();
	int other = open("/bin/sleep", O_RDONLY);
	pid_t pid;

	map_file();
	pid = fork();
	if (pid == 0) {
		compute(delay);
		_exit(pages_are_right());
	}
	(void)noted(mmap((void *)mapped, (size_t)PAGES * PAGE, PROT_READ, MAP_PRIVATE | MAP_FIXED, other, 0) == mapped);
	(void)close(other);
	note_end(pid);
	map_file();
}

static void orphan(void)
{
	uint64_t delay = a_while();
	int ends[2];
	pid_t pid = pipe(ends) < 0 ? -1 : fork();
	char byte = 0;

	if (pid == 0 && fork() == 0) {
		compute(delay);
		_exit(write(ends[1], pages_are_right() ? "y" : "n", 1) != 1);
	}
	if (pid == 0)
		_exit(delay & 1 ? raise(SIGKILL) : 0);
	note_end(pid);
	if (pid < 0)
		return;
	(void)close(ends[1]);
	(void)noted(read(ends[0], &byte, 1) == 1 ? byte : 0);
	(void)close(ends[0]);
}

static void *nothing(void *arg)
{
	return arg;
}

/* A thread, or a child in one of four ways, and its end. 1 if all went right. */
static int make_something(uint64_t what)
{
	struct life asleep = {SLEEPS, SLEEPS, 0};
	pthread_t thread;
	int status = 1;
	pid_t pid;

	if (what == 0)
		return pthread_create(&thread, nullptr, nothing, nullptr) == 0 && pthread_join(thread, nullptr) == 0;
	if (what == 1 && posix_spawn(&pid, "/bin/true", nullptr, nullptr, sleeper, environ) != 0)
		return 0;
	if (what > 1 && (pid = fork()) == 0)
		_exit(what == 2 ? !pages_are_right() : what == 3 ? write(null, "x", 1) != 1 : live(&asleep));
	if (what == 4 && pid > 0)
		(void)kill(pid, SIGKILL);
	return pid > 0 && waitpid(pid, &status, 0) == pid && status == (what == 4 ? SIGKILL : 0);
}

/* The argument is its own chance; it gets back how much went right. */
static void *make_some(void *arg)
{
	uint64_t *plan = arg, right = 0;

	for (int i = 0; i < SIBLINGS; i++, *plan /= THINGS)
		right += (uint64_t)make_something(*plan % THINGS);
	*plan = right;
	return nullptr;
}

static void side_by_side(void)
{
	pthread_t threads[SIBLINGS];
	uint64_t plans[SIBLINGS];

	for (int i = 0; i < SIBLINGS; i++) {
		plans[i] = below(1U << 30);
		if (pthread_create(&threads[i], nullptr, make_some, &plans[i]) != 0)
			_exit(2);
	}
	for (int i = 0; i < SIBLINGS; i++)
		(void)noted(pthread_join(threads[i], nullptr) == 0 ? (long)plans[i] : -1);
}

static void *make_for_ever(void *arg)
{
	while (make_something(*(const uint64_t *)arg)) /* that fails once execve() has begun */
		;
	return nullptr;
}

/* A child ends or executes a program while its other thread is making something. */
static void ends_amid_births(void)
{
	uint64_t what = below(THINGS - 1), delay = a_while();
	bool executes = below(2);
	pthread_t thread;
	pid_t pid = fork();

	if (pid == 0 && pthread_create(&thread, nullptr, make_for_ever, &what) == 0)
		compute(delay);
	if (pid == 0)
		_exit(executes ? execl("/bin/false", "false", nullptr) : 7);
	note_end(pid);
}

static void *idle(void *arg)
{
	(void)pause();
	return arg;
}

/* A signal for a process group reaches every child, whenever it is born: copy_process() in kernel/fork.c. */
static void group_killed(void)
{
	struct life l = some_life();
	int ends[2], signo = PICK(deadly);
	bool threaded = below(2);
	pid_t pid = pipe(ends) < 0 ? -1 : fork();
	pthread_t thread;

	if (pid == 0 && threaded)
		(void)pthread_create(&thread, nullptr, idle, nullptr);
	for (int i = 0; pid == 0 && i < 2 * SIBLINGS && setpgid(0, 0) == 0 && fork() != 0; i++)
		;
	if (pid == 0)
		_exit(live(&l));
	if (noted(pid < 0 ? -1 : 0) < 0)
		return;
	(void)close(ends[1]);
	(void)setpgid(pid, pid);
	compute(a_while());
	(void)noted(kill(-pid, signo));
	note_end(pid);
	(void)noted(poll(&(struct pollfd){.fd = ends[0]}, 1, SURVIVOR_MS));
	(void)kill(-pid, SIGKILL);
	(void)close(ends[0]);
}

static void on_signal(int signo)
{
}

/* As by `timeout --kill-after`, only faster. The child says when it has its handler. */
static void warned_and_killed(void)
{
	struct life l = some_life();
	int ends[2];
	pid_t pid = pipe(ends) < 0 ? -1 : fork();
	char byte;

	if (pid == 0 && signal(SIGWINCH, on_signal) != SIG_ERR && write(ends[1], "", 1) == 1)
		_exit(live(&l));
	if (pid == 0)
		_exit(2);
	if (noted(pid < 0 ? -1 : 0) < 0)
		return;
	(void)close(ends[1]);
	(void)noted(read(ends[0], &byte, 1));
	(void)close(ends[0]);
	(void)kill(pid, SIGWINCH);
	compute(a_while() / 256);
	end_child(pid);
}

/* A job makes things while it is stopped and continued, or while handlers run in all its processes. */
static void job_disturbed(void)
{
	static const int signals[] = {SIGSTOP, SIGTSTP, SIGWINCH};
	const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
	uint64_t plan = below(1U << 30);
	struct pollfd end = {.events = POLLIN};
	pid_t pid = fork();

	if (pid == 0 && setpgid(0, 0) == 0 && sigaction(SIGWINCH, &action, nullptr) == 0 &&
	    sigaction(SIGCHLD, &action, nullptr) == 0)
		(void)make_some(&plan);
	if (pid == 0)
		_exit((int)plan);
	if (noted(pid < 0 ? -1 : 0) < 0)
		return;
	(void)setpgid(pid, pid);
	for (int i = 0; i < 2 * SIBLINGS; i++) {
		compute(a_while() / 4);
		(void)kill(-pid, PICK(signals));
		compute(a_while() / 4);
		(void)kill(-pid, SIGCONT);
	}
	/* The kernel itself may give a new child the stop, and not the SIGCONT that followed during its birth. */
	end.fd = (int)syscall(SYS_pidfd_open, pid, 0);
	while (end.fd >= 0 && poll(&end, 1, AGAIN_MS) == 0)
		(void)kill(-pid, SIGCONT);
	(void)close(end.fd);
	(void)kill(-pid, SIGKILL); /* if somebody else has killed it, its children sleep on */
	note_end(pid);
}

/* Its children end by themselves, and each closes the pipe. */
static void maker_killed(void)
{
	uint64_t what = 1 + below(THINGS - 2);
	int ends[2];
	pid_t pid = pipe(ends) < 0 ? -1 : fork();

	if (pid == 0)
		_exit(make_for_ever(&what) == nullptr);
	if (noted(pid < 0 ? -1 : 0) < 0)
		return;
	(void)close(ends[1]);
	compute(a_while());
	end_child(pid);
	(void)noted(poll(&(struct pollfd){.fd = ends[0]}, 1, SURVIVOR_MS));
	(void)close(ends[0]);
}

static void crashes(void)
{
	uint64_t delay = a_while();
	pid_t pid = fork();

	if (pid == 0) {
		compute(delay);
		*(volatile char *)mapped = 1;
	}
	note_end(pid);
}

static void told_ids(void)
{
	pid_t ours = 0, its = 0;
	pid_t pid = (pid_t)syscall(SYS_clone, CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | SIGCHLD, 0, &ours, &its, 0);

	if (pid == 0)
		_exit(its == syscall(SYS_getpid));
	(void)noted(ours == pid && !its);
	note_end(pid);
}

static void at_the_limit(void)
{
	struct rlimit was, none = {0};
	pthread_t thread;
	pid_t pid;

	if (noted(getrlimit(RLIMIT_NPROC, &was)) < 0)
		return;
	none.rlim_max = was.rlim_max;
	(void)noted(setrlimit(RLIMIT_NPROC, &none));
	pid = fork();
	if (pid == 0)
		_exit(0);
	note_end(pid);
	(void)noted(posix_spawn(&pid, "/bin/true", nullptr, nullptr, sleeper, environ));
	(void)noted(pthread_create(&thread, nullptr, nothing, nullptr));
	(void)noted(setrlimit(RLIMIT_NPROC, &was));
}

static void begin(void)
{
	static char page[PAGE];
	const sa_family_t any_name = AF_UNIX;
	int listener = socket(AF_UNIX, SOCK_STREAM, 0);

	/* A server is not killed for reading the pipe of a child that is lost. */
	if (bind(listener, (const struct sockaddr *)&any_name, sizeof(any_name)) < 0 || listen(listener, 1) < 0)
		_exit(2);
	null = open("/dev/null", O_WRONLY);
	file = open("pages", O_RDWR | O_CREAT | O_TRUNC, 0600);
	for (page[0] = 0; page[0] < PAGES; page[0]++) {
		if (write(file, page, PAGE) != PAGE)
			_exit(2);
	}
	(void)close(file);
	file = open("pages", O_RDONLY);
	map_file();
	if (setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) < 0 || signal(SIGINT, SIG_DFL) == SIG_ERR)
		_exit(2);
}

int main(int argc, char **argv)
{
	static const struct step steps[] = {STEP(killed, 10),
					    STEP(siblings, 2),
					    STEP(stopped, 3),
					    STEP(killed_as_it_ends, 6),
					    STEP(killed_with_our_memory, 4),
					    STEP(mapped_over, 2),
					    STEP(orphan, 2),
					    STEP(crashes, 1),
					    STEP(warned_and_killed, 6),
					    STEP(job_disturbed, 3),
					    STEP(maker_killed, 3),
					    STEP(side_by_side, 2),
					    STEP(ends_amid_births, 3),
					    STEP(group_killed, 3),
					    STEP(told_ids, 1),
					    STEP(at_the_limit, 1)};

	return take_steps(argc, argv, begin, steps, COUNT(steps));
}
