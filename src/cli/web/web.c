/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit web: a page that shows the cluster and moves processes, for a browser on this machine.
 * Promise: asks the daemon as the user who started it; a request is bounded in size and time, and so is how many there
 * are. Must not: serve another address than loopback, or anybody who has not opened the address that was printed.
 *
 * Each connection is one request, and a child of its own: a move may take a minute.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/wait.h>
#include "base/clock.h"
#include "base/sock.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "cli/core/signal_process.h"
#include "cli/core/trace_watch.h"
#include "web.h"

#define CHILDREN_MAX 32
#define READ_NS (5 * NSEC_PER_SEC)
#define WRITE_NS (10 * NSEC_PER_SEC)
#define MOVE_SECONDS 65 /* the daemon answers within 60 */
#define ASK_SECONDS 5
#define TRACE_SECONDS 600

extern const char web_html[], web_css[], web_js[];

struct shared { /* with the children */
	atomic_flag entered; /* the key has been used */
	atomic_bool trusted[CHILDREN_MAX]; /* the request of that child has passed web_judge() */
};

struct web {
	struct web_secrets secrets;
	const char *at;
	struct shared *shared;
	int place; /* of this child */
};

static bool send_all(int fd, const char *p, size_t n)
{
	uint64_t deadline = clock_mono_ns() + WRITE_NS;

	while (n) {
		ssize_t k = send(fd, p, n, MSG_NOSIGNAL);

		if (k < 0 && (errno != EAGAIN || sock_wait(fd, POLLOUT, deadline) < 0))
			return false;
		if (k > 0) {
			p += k;
			n -= (size_t)k;
		}
	}
	return true;
}

/* extra: further lines of the head, each with its end. Without a length, the end of the connection ends the body. */
static void send_head(int fd, int status, const char *type, const char *extra)
{
	char head[1024];
	int n = snprintf(
	    head, sizeof(head),
	    "HTTP/1.1 %d %s\r\nContent-Type: %s; charset=utf-8\r\nConnection: close\r\n"
	    "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n"
	    "Cross-Origin-Resource-Policy: same-origin\r\nCross-Origin-Opener-Policy: same-origin\r\n"
	    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
	    "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n%s\r\n",
	    status, status == 200 ? "OK" : "Refused", type, extra);

	(void)send_all(fd, head, (size_t)n);
}

static void reply(int fd, int status, const char *type, const char *extra, const char *body)
{
	char more[400];

	(void)snprintf(more, sizeof(more), "Content-Length: %zu\r\n%s", strlen(body), extra);
	send_head(fd, status, type, more);
	(void)send_all(fd, body, strlen(body));
}

static void refuse_with(int fd, int status, const char *sentence, const char *advice)
{
	_cleanup_json_ json_t *text = json_pack("{s:s, s:s}", "sentence", sentence, "advice", advice);
	_cleanup_free_ char *body = text ? json_dumps(text, JSON_COMPACT) : NULL;

	reply(fd, status, "application/json", status == 405 ? "Allow: GET, POST\r\n" : "",
	      body ? body : "{\"sentence\":\"The daemon has refused it.\"}");
}

static void refuse(int fd, int status, const char *sentence)
{
	refuse_with(fd, status, sentence, "");
}

/* Reads until there are n bytes, or (n 0) until the empty line that ends the head. Where that ends, or -errno. */
static ssize_t read_until(int fd, char *buf, size_t *len, size_t cap, size_t n, uint64_t deadline)
{
	for (;;) {
		const char *end = n ? NULL : memmem(buf, *len, "\r\n\r\n", 4);
		ssize_t k;

		if (end)
			return end + 4 - buf;
		if (n && *len >= n)
			return (ssize_t)n;
		if (*len >= cap)
			return -EMSGSIZE;
		k = recv(fd, buf + *len, cap - *len, 0);
		if (k == 0)
			return -EPIPE;
		if (k < 0 && errno != EAGAIN && errno != EINTR)
			return -errno;
		if (k < 0 && sock_wait(fd, POLLIN, deadline) == -ETIMEDOUT)
			return -ETIMEDOUT;
		if (k > 0)
			*len += (size_t)k;
		buf[*len] = '\0';
	}
}

static void send_signal(const struct web *w, int fd, const json_t *params)
{
	struct err e = {0};

	if (signal_process(w->at, params, out_str(params, "signal"), &e) < 0)
		refuse(fd, 409, e.text);
	else
		reply(fd, 200, "application/json", "", "{}");
}

/* False: the page wants no more. */
static bool send_trace(int fd, const struct watch *t)
{
	_cleanup_json_ json_t *told = watch_json(t);
	_cleanup_free_ char *text = told ? json_dumps(told, JSON_COMPACT) : NULL;

	return text && send_all(fd, text, strlen(text)) && send_all(fd, "\n", 1);
}

/* A line each second, until the page has gone or no more can come. */
static void trace(const struct web *w, int fd, const json_t *params)
{
	uint64_t end = clock_mono_ns() + TRACE_SECONDS * NSEC_PER_SEC, next = 0, now;
	struct err e = {0};
	struct watch t;

	if (watch_begin(&t, w->at, params, &e) < 0) {
		refuse(fd, 409, e.text);
		watch_end(&t);
		return;
	}
	send_head(fd, 200, "application/x-ndjson", "");
	while (!*t.over && (now = clock_mono_ns()) < end) {
		struct pollfd fds[] = {{.fd = fd, .events = POLLIN}, {.fd = t.c.fd, .events = POLLIN}};

		if (now >= next) {
			if (!send_trace(fd, &t))
				break;
			next = now + NSEC_PER_SEC;
		}
		(void)poll(fds, ARRAY_SIZE(fds), (int)((next - now) / NSEC_PER_MSEC) + 1);
		if (fds[0].revents)
			break;
		(void)watch_look(&t);
	}
	if (*t.over)
		(void)send_trace(fd, &t);
	watch_end(&t);
}

static void call(const struct web *w, int fd, const char *method, const char *body, size_t n)
{
	_cleanup_json_ json_t *answer = NULL;
	_cleanup_free_ char *text = NULL;
	json_t *params = json_loadb(body, n, 0, NULL);
	struct err e = {0};

	if (!json_is_object(params)) {
		json_decref(params);
		refuse(fd, 400, "The request is no JSON object.");
		return;
	}
	if (!strcmp(method, WEB_SIGNAL) || !strcmp(method, WEB_TRACE)) {
		(!strcmp(method, WEB_TRACE) ? trace : send_signal)(w, fd, params);
		json_decref(params);
		return;
	}
	if (client_ask(w->at, method, params, !strcmp(method, "Migrate") ? MOVE_SECONDS : ASK_SECONDS, &answer, &e) <
	    0) {
		refuse_with(fd, cli_exit_of(&e) == CLI_UNREACHABLE ? 503 : 409, e.text, cli_advice(e.reason));
		return;
	}
	text = json_dumps(answer, JSON_COMPACT);
	if (text)
		reply(fd, 200, "application/json", "", text);
	else
		refuse(fd, 500, "There is not enough memory.");
}

static void file(int fd, const char *name)
{
	static const struct {
		const char *name, *type, *text;
	} files[] = {
	    {"", "text/html", web_html}, {"page.css", "text/css", web_css}, {"page.js", "text/javascript", web_js}};

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		if (!strcmp(name, files[i].name)) {
			reply(fd, 200, files[i].type, "", files[i].text);
			return;
		}
	}
	refuse(fd, 404, "There is no such page.");
}

/* The page follows by itself: a cookie for this site alone is not sent when another one has led here. */
static void enter(const struct web *w, int fd)
{
	const struct web_secrets *s = &w->secrets;
	char extra[300];

	if (atomic_flag_test_and_set(&w->shared->entered)) {
		refuse(fd, 403,
		       "This address has been opened already, and serves once. End godwit web with ^C, and start it "
		       "again.");
		return;
	}
	(void)snprintf(extra, sizeof(extra),
		       "Set-Cookie: godwit=%s; Path=/%s/; HttpOnly; SameSite=Strict\r\nRefresh: 0; url=/%s/\r\n",
		       s->cookie, s->folder, s->folder);
	reply(fd, 200, "text/plain", extra, "Godwit\n");
}

static void serve(const struct web *w, int fd)
{
	char buf[WEB_HEAD_MAX + WEB_BODY_MAX + 1] = "", c;
	uint64_t deadline = clock_mono_ns() + READ_NS;
	struct web_request r;
	size_t len = 0;
	ssize_t head = read_until(fd, buf, &len, WEB_HEAD_MAX, 0, deadline);

	if (head == -EMSGSIZE)
		refuse(fd, 431, "The request is too long.");
	if (head < 0)
		return;
	c = buf[head];
	buf[head] = '\0';
	web_judge(&w->secrets, buf, &r);
	buf[head] = c;
	w->shared->trusted[w->place] = r.what != WEB_REFUSE;
	if (r.what == WEB_REFUSE)
		refuse(fd, r.status, r.sentence);
	else if (r.what == WEB_ENTER)
		enter(w, fd);
	else if (r.what == WEB_FILE)
		file(fd, r.name);
	else if (!r.body || read_until(fd, buf, &len, sizeof(buf) - 1, (size_t)head + r.body, deadline) > 0)
		call(w, fd, r.name, buf + head, r.body);
}

static int secret(char *buf, struct err *e)
{
	unsigned char bytes[WEB_SECRET / 2];

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return err_set(e, -errno, "the kernel gives no random numbers");
	for (size_t i = 0; i < sizeof(bytes); i++)
		(void)snprintf(buf + 2 * i, 3, "%02x", bytes[i]);
	return 0;
}

/* The listening socket, or -errno. */
static int begin(struct web *w, uint16_t port, struct err *e)
{
	struct sockaddr_in a = {
	    .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	_cleanup_close_ int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(a);
	int on = 1;

	if (secret(w->secrets.key, e) < 0 || secret(w->secrets.cookie, e) < 0 || secret(w->secrets.folder, e) < 0)
		return e->code;
	w->shared = mmap(NULL, sizeof(*w->shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (w->shared == MAP_FAILED)
		return err_set(e, -ENOMEM, "out of memory");
	atomic_flag_clear(&w->shared->entered);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(fd, (struct sockaddr *)&a, sizeof(a)) < 0 || listen(fd, CHILDREN_MAX) < 0 ||
	    getsockname(fd, (struct sockaddr *)&a, &len) < 0)
		return err_set(e, -errno, "port %u of 127.0.0.1 cannot be used: %s", port, strerror(errno));
	w->secrets.port = ntohs(a.sin_port);
	return take_fd(&fd);
}

/* A connection that is closed while something has not been read takes the answer with it. */
static void finish(int fd)
{
	uint64_t deadline = clock_mono_ns() + NSEC_PER_SEC;
	char rest[1024];
	ssize_t n;

	(void)shutdown(fd, SHUT_WR);
	do
		n = recv(fd, rest, sizeof(rest), 0);
	while ((n > 0 && clock_mono_ns() < deadline) ||
	       (n < 0 && errno == EAGAIN && sock_wait(fd, POLLIN, deadline) > 0));
}

static _Noreturn void child(const struct web *w, int fd, pid_t parent)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (getppid() == parent)
		serve(w, fd);
	finish(fd);
	_exit(0);
}

struct served {
	pid_t pid; /* 0: the place is free */
	uint64_t turn;
};

/* A free place; failing that, the place of the oldest child that has not been shown the key. -1: there is none. */
static int make_room(const struct web *w, struct served children[static CHILDREN_MAX])
{
	int i, oldest = -1;

	for (i = 0; i < CHILDREN_MAX; i++)
		if (children[i].pid && waitpid(children[i].pid, NULL, WNOHANG) != 0)
			children[i].pid = 0;
	for (i = 0; i < CHILDREN_MAX; i++) {
		if (!children[i].pid)
			return i;
		if (!w->shared->trusted[i] && (oldest < 0 || children[i].turn < children[oldest].turn))
			oldest = i;
	}
	if (oldest >= 0) {
		(void)kill(children[oldest].pid, SIGKILL);
		(void)waitpid(children[oldest].pid, NULL, 0);
		children[oldest].pid = 0;
	}
	return oldest;
}

int verb_web(struct cli *cx)
{
	struct web w = {.at = cx->at};
	_cleanup_close_ int listener = -1;
	struct served children[CHILDREN_MAX] = {0};
	uint64_t turn = 0;
	struct err e = {0};
	double port = 0;
	pid_t self = getpid(), pid;

	if (cli_given(cx, "port") && cli_number(cli_value(cx, "port"), "port", 1024, 65535, &port, &e) < 0)
		return cli_fail(&e);
	listener = begin(&w, (uint16_t)port, &e);
	if (listener < 0)
		return cli_fail(&e);
	(void)printf("http://127.0.0.1:%u/?key=%s\n", w.secrets.port, w.secrets.key);
	(void)fflush(stdout);
	(void)fprintf(stderr, "Open this address in a browser on this machine; it serves once. ^C ends the page.\n");
	for (;;) {
		_cleanup_close_ int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd < 0 && errno != EINTR && errno != ECONNABORTED) {
			(void)err_set(&e, -errno, "no more connections can be taken: %s", strerror(errno));
			return cli_fail(&e);
		}
		w.place = fd < 0 ? -1 : make_room(&w, children);
		if (w.place < 0)
			continue;
		w.shared->trusted[w.place] = false;
		pid = fork();
		if (pid == 0) {
			(void)close(listener);
			child(&w, fd, self);
		}
		children[w.place] = (struct served){pid > 0 ? pid : 0, turn++};
	}
}
