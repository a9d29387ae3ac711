/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The epoll loop; see loop.h. Removed watches are freed only between rounds, so that no event meets freed memory. */
#include "loop.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/signalfd.h>

#include "clock.h"
#include "sock.h"

#define ROUND_EVENTS 32
#define ROUND_SIGNALS 8
#define PUT_OFF_MOST 1000 /* more messages than a socket holds */
#define TURN_NS (200 * NSEC_PER_USEC)
#define TAKEN_NS NSEC_PER_MSEC /* longer than a program needs between two calls */
#define SLEEP_FACTOR 50 /* so many times as long as others have had the processor */
#define CREDIT_NS (500 * NSEC_PER_MSEC) /* of that sleep is forgiven: every machine has work at times */
#define SLEEP_MOST_NS (2 * NSEC_PER_SEC)
#define PUNCTUAL_MOST 2 /* calls come in bursts, so one pause does not end the waiting awake */
#define JUST_LATE_NS (100 * NSEC_PER_USEC) /* what a sender needs once it has the processor */
#define EXACT_NS (2 * NSEC_PER_MSEC) /* a longer wait may be a millisecond too long */
#define CROWDED 3
#define REST 256

struct loop_watch {
	struct loop *loop;
	struct loop_watch *next, *prev;
	struct loop_watch *next_dead;
	int fd; /* -1: a timer */
	uint64_t deadline_ns;
	loop_fd_fn fd_fn;
	loop_timer_fn timer_fn;
	void *arg;
	unsigned put_off; /* so often by loop_read_first() */
	bool dead;
};

struct loop {
	int epoll, signal_fd;
	int near_fd; /* -1: none */
	bool stopped;
	int value;
	struct loop_watch *descriptors, *timers; /* A round walks only the timers. */
	const struct loop_watch *due; /* the timer whose callback runs */
	struct loop_watch *dead; /* These stay in their lists until the round ends. */
	loop_signal_fn signal_fn;
	void *signal_arg;
	pid_t signal_sender;
	loop_timer_fn after_fn;
	void *after_arg;
	bool unfinished; /* that is to be called again without an event */
	uint64_t looked_ns; /* for events, the last time */
	uint64_t due_ns; /* of the event that is expected; 0: none is */
	unsigned punctual; /* so many may come late before the next is awaited asleep */
	enum { LOOK_NONE, LOOK_ALONE, LOOK_SWITCHED } look; /* the last one for it: had others run just before? */
	unsigned crowded; /* so many in a row seemed to come from this processor */
	unsigned rest; /* so many are awaited asleep, as their sender seems to share the processor */
	long switches;
	uint64_t owed_ns; /* until then it should sleep, as others have wanted the processor */
};

int loop_new(struct loop **ret)
{
	struct loop *l = calloc(1, sizeof(*l));

	if (!l)
		return -ENOMEM;
	l->signal_fd = l->near_fd = -1;
	l->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (l->epoll < 0) {
		int r = -errno;

		free(l);
		return r;
	}
	*ret = l;
	return 0;
}

static void free_list(struct loop_watch *w)
{
	while (w) {
		struct loop_watch *next = w->next;

		free(w);
		w = next;
	}
}

void loop_free(struct loop *l)
{
	if (!l)
		return;
	free_list(l->descriptors);
	free_list(l->timers);
	if (l->signal_fd >= 0)
		(void)close(l->signal_fd);
	(void)close(l->epoll);
	free(l);
}

static struct loop_watch **list_of(const struct loop_watch *w)
{
	return w->fd < 0 ? &w->loop->timers : &w->loop->descriptors;
}

static struct loop_watch *add(struct loop *l, int fd, void *arg)
{
	struct loop_watch *w = calloc(1, sizeof(*w));

	if (!w)
		return nullptr;
	w->loop = l;
	w->fd = fd;
	w->arg = arg;
	w->next = *list_of(w);
	if (w->next)
		w->next->prev = w;
	*list_of(w) = w;
	return w;
}

static void unlink_watch(struct loop_watch *w)
{
	if (w->prev)
		w->prev->next = w->next;
	else
		*list_of(w) = w->next;
	if (w->next)
		w->next->prev = w->prev;
	free(w);
}

struct loop_watch *loop_add_fd(struct loop *l, int fd, uint32_t events, loop_fd_fn fn, void *arg)
{
	struct loop_watch *w = add(l, fd, arg);
	struct epoll_event ev = {.events = events, .data.ptr = w};

	if (!w)
		return nullptr;
	w->fd_fn = fn;
	if (epoll_ctl(l->epoll, EPOLL_CTL_ADD, fd, &ev) < 0) {
		unlink_watch(w);
		return nullptr;
	}
	return w;
}

int loop_set_events(struct loop_watch *w, uint32_t events)
{
	struct epoll_event ev = {.events = events, .data.ptr = w};

	return epoll_ctl(w->loop->epoll, EPOLL_CTL_MOD, w->fd, &ev) < 0 ? -errno : 0;
}

struct loop_watch *loop_add_timer(struct loop *l, uint64_t deadline_ns, loop_timer_fn fn, void *arg)
{
	struct loop_watch *w = add(l, -1, arg);

	if (w) {
		w->timer_fn = fn;
		w->deadline_ns = deadline_ns;
	}
	return w;
}

void loop_set_deadline(struct loop_watch *timer, uint64_t deadline_ns)
{
	timer->deadline_ns = deadline_ns;
}

struct loop_watch *loop_read_first(struct loop *l, int fd)
{
	struct loop_watch *w;

	if (l->due->put_off == PUT_OFF_MOST || !sock_has_input(fd))
		return nullptr;
	w = loop_add_timer(l, 0, l->due->timer_fn, l->due->arg);
	if (w)
		w->put_off = l->due->put_off + 1;
	return w;
}

void loop_remove(struct loop_watch *w)
{
	if (!w || w->dead)
		return;
	if (w->fd >= 0)
		(void)epoll_ctl(w->loop->epoll, EPOLL_CTL_DEL, w->fd, nullptr);
	w->dead = true;
	w->next_dead = w->loop->dead;
	w->loop->dead = w;
}

static void sweep(struct loop *l)
{
	while (l->dead) {
		struct loop_watch *w = l->dead;

		l->dead = w->next_dead;
		unlink_watch(w);
	}
}

/* One read takes all that there are, nearly always; what it leaves wakes the next round. */
static void on_signal(void *arg, int fd, uint32_t events)
{
	struct loop *l = arg;
	struct signalfd_siginfo info[ROUND_SIGNALS];
	ssize_t n = read(fd, info, sizeof(info));

	(void)events;
	for (ssize_t i = 0; i < n / (ssize_t)sizeof(*info); i++) {
		l->signal_sender = (pid_t)info[i].ssi_pid;
		l->signal_fn(l->signal_arg, (int)info[i].ssi_signo);
	}
}

pid_t loop_signal_sender(const struct loop *l)
{
	return l->signal_sender;
}

int loop_add_signals(struct loop *l, const sigset_t *set, loop_signal_fn fn, void *arg)
{
	if (l->signal_fd >= 0)
		return -EBUSY;
	if (sigprocmask(SIG_BLOCK, set, nullptr) < 0)
		return -errno;
	l->signal_fd = signalfd(-1, set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (l->signal_fd < 0)
		return -errno;
	l->signal_fn = fn;
	l->signal_arg = arg;
	return loop_add_fd(l, l->signal_fd, EPOLLIN, on_signal, l) ? 0 : -ENOMEM;
}

void loop_after_each(struct loop *l, loop_timer_fn fn, void *arg)
{
	l->after_fn = fn;
	l->after_arg = arg;
}

bool loop_turn_is_over(const struct loop *l)
{
	return clock_mono_ns() - l->looked_ns > TURN_NS;
}

void loop_come_back(struct loop *l)
{
	l->unfinished = true;
}

static void after(struct loop *l)
{
	l->unfinished = false;
	if (l->after_fn)
		l->after_fn(l->after_arg);
}

static uint64_t next_deadline(const struct loop *l)
{
	uint64_t t = UINT64_MAX;

	for (const struct loop_watch *w = l->timers; w; w = w->next) {
		if (!w->dead && w->deadline_ns < t)
			t = w->deadline_ns;
	}
	return t;
}

/* What a deadline waits for may have come while a handler was stalled. So the loop first looks for events again. */
static void run_timers(struct loop *l)
{
	for (struct loop_watch *w = l->timers; w; w = w->next) {
		if (w->dead || w->deadline_ns > l->looked_ns)
			continue;
		loop_remove(w);
		l->due = w;
		w->timer_fn(w->arg);
		after(l);
	}
}

void loop_expect(struct loop *l, uint64_t ns)
{
	l->due_ns = clock_mono_ns() + ns;
}

/* Who shares a processor with the sender saves no wake-up by looking, and delays it: since Linux 6.6 a yield may come
 * back at once although others are ready. Such a sender runs between two looks, or as soon as we give up. */
static void note_crowding(struct loop *l, bool sender_was_near)
{
	if (l->look == LOOK_NONE)
		return;
	l->crowded = sender_was_near ? l->crowded + 1 : 0;
	if (l->crowded == CROWDED) {
		l->crowded--;
		l->rest = REST;
	}
}

void loop_arrived(struct loop *l, uint64_t slack_ns)
{
	uint64_t now;

	if (!l->due_ns)
		return;
	now = clock_mono_ns();
	if (now < l->due_ns + slack_ns) {
		l->punctual += l->punctual < PUNCTUAL_MOST;
		l->rest -= l->rest > 0;
		note_crowding(l, l->look == LOOK_SWITCHED);
	} else {
		l->punctual -= l->punctual > 0;
		if (now < l->due_ns + slack_ns + JUST_LATE_NS)
			note_crowding(l, true);
	}
	l->look = LOOK_NONE;
	l->due_ns = 0;
}

static long switches(void)
{
	struct rusage u;

	return getrusage(RUSAGE_THREAD, &u) < 0 ? 0 : u.ru_nivcsw;
}

/* Who takes the processor for a whole time slice delays the next event, as only a sleeper may interrupt it. On a busy
 * machine the loop therefore sleeps. */
static bool stays_awake(struct loop *l)
{
	uint64_t before = clock_mono_ns(), now, sleep_ns;
	long n;

	if (!l->punctual || l->rest || before >= l->due_ns || l->owed_ns >= before + CREDIT_NS)
		return false;
	n = l->look == LOOK_NONE ? switches() : l->switches;
	(void)sched_yield();
	now = clock_mono_ns();
	l->switches = switches();
	l->look = l->switches == n ? LOOK_ALONE : LOOK_SWITCHED;
	sleep_ns = SLEEP_FACTOR * (now - before);
	if (now - before > TAKEN_NS && l->look == LOOK_SWITCHED) /* else a hypervisor has taken it */
		l->owed_ns = (l->owed_ns > now ? l->owed_ns : now) +
			     (sleep_ns < SLEEP_MOST_NS ? sleep_ns : SLEEP_MOST_NS);
	return true;
}

void loop_wake_near(struct loop *l, int fd)
{
	l->near_fd = fd;
}

/* poll() passes a waker's wish for its own processor on to the scheduler. epoll does not: ep_poll_callback() in
 * fs/eventpoll.c. Both round a timeout up to milliseconds. ppoll() is exact, but does not count the time of a stop. */
static int wait_for_events(const struct loop *l, struct epoll_event events[ROUND_EVENTS], uint64_t deadline_ns)
{
	struct pollfd both[] = {{.fd = l->near_fd, .events = POLLIN}, {.fd = l->epoll, .events = POLLIN}};
	uint64_t now;
	int n, ms;

	if (!deadline_ns || (now = clock_mono_ns()) >= deadline_ns)
		return epoll_wait(l->epoll, events, ROUND_EVENTS, 0);
	ms = deadline_ns == UINT64_MAX ? -1 : clock_ms_until(deadline_ns);
	if (now < l->due_ns) /* what is expected comes first, and from elsewhere */
		return epoll_wait(l->epoll, events, ROUND_EVENTS, ms);
	if (deadline_ns - now <= EXACT_NS)
		n = ppoll(both, ARRAY_SIZE(both), &(struct timespec){.tv_nsec = (long)(deadline_ns - now)}, nullptr);
	else if (l->near_fd >= 0)
		n = poll(both, ARRAY_SIZE(both), ms);
	else
		return epoll_wait(l->epoll, events, ROUND_EVENTS, ms);
	return n <= 0 ? n : epoll_wait(l->epoll, events, ROUND_EVENTS, 0);
}

int loop_once(struct loop *l, int timeout_ms)
{
	struct epoll_event events[ROUND_EVENTS];
	uint64_t deadline = next_deadline(l);
	int n;

	if (!timeout_ms || l->unfinished || stays_awake(l))
		deadline = 0;
	else if (timeout_ms > 0 && clock_ms_until(deadline) > timeout_ms)
		deadline = clock_mono_ns() + (uint64_t)timeout_ms * NSEC_PER_MSEC;
	n = wait_for_events(l, events, deadline);
	l->looked_ns = clock_mono_ns();
	if (n >= 0 && l->unfinished) /* first, as an event may use up the turn */
		after(l);
	if (n < 0)
		return errno == EINTR ? 0 : -errno;
	for (int i = 0; i < n; i++) {
		struct loop_watch *w = events[i].data.ptr;

		if (w->dead)
			continue;
		w->fd_fn(w->arg, w->fd, events[i].events);
		after(l);
	}
	run_timers(l);
	sweep(l);
	return 0;
}

bool loop_has_news(const struct loop *l)
{
	struct epoll_event event;

	return epoll_wait(l->epoll, &event, 1, 0) > 0;
}

int loop_run(struct loop *l)
{
	l->stopped = false;
	after(l);
	while (!l->stopped) {
		int r = loop_once(l, -1);

		if (r < 0)
			return r;
	}
	return l->value;
}

void loop_stop(struct loop *l, int value)
{
	l->stopped = true;
	l->value = value;
}
