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
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include "base/clock.h"
#include "base/sock.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "cli/core/signal_process.h"
#include "cli/core/trace_watch.h"
#include "http/server.h"
#include "web.h"

#define MOVE_SECONDS 65 /* the daemon answers within 60 */
#define ASK_SECONDS 5
#define TRACE_SECONDS 600

static const unsigned char web_html[] = {
#embed "../../web/page.html" suffix(, 0)
};
static const unsigned char web_css[] = {
#embed "../../web/page.css" suffix(, 0)
};
static const unsigned char web_js[] = {
#embed "../../web/page.js" suffix(, 0)
};

struct web {
	struct web_secrets secrets;
	const char *at;
	atomic_flag *entered; /* the key has been used; shared with the children */
};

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

	(void)http_send(fd, head, (size_t)n);
}

static void reply(int fd, int status, const char *type, const char *extra, const char *body)
{
	char more[400];

	(void)snprintf(more, sizeof(more), "Content-Length: %zu\r\n%s", strlen(body), extra);
	send_head(fd, status, type, more);
	(void)http_send(fd, body, strlen(body));
}

static void refuse_with(int fd, int status, const char *sentence, const char *advice)
{
	_cleanup_json_ json_t *text = json_pack("{s:s, s:s}", "sentence", sentence, "advice", advice);
	_cleanup_free_ char *body = text ? json_dumps(text, JSON_COMPACT) : nullptr;

	reply(fd, status, "application/json", status == 405 ? "Allow: GET, POST\r\n" : "",
	      body ? body : "{\"sentence\":\"The daemon has refused it.\"}");
}

static void refuse(int fd, int status, const char *sentence)
{
	refuse_with(fd, status, sentence, "");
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
	_cleanup_free_ char *text = told ? json_dumps(told, JSON_COMPACT) : nullptr;

	return text && http_send(fd, text, strlen(text)) && http_send(fd, "\n", 1);
}

/* A line each second, until the page has gone or no more can come. */
static void trace(const struct web *w, int fd, const json_t *params)
{
	uint64_t end = clock_mono_ns() + TRACE_SECONDS * NSEC_PER_SEC, next = 0, now;
	struct err e = {0};
	struct watch t;

	if (watch_start(&t, w->at, params, &e) < 0) {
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
		(void)watch_poll(&t);
	}
	if (*t.over)
		(void)send_trace(fd, &t);
	watch_end(&t);
}

static void call(const struct web *w, int fd, const char *method, const char *body, size_t n)
{
	_cleanup_json_ json_t *answer = nullptr;
	_cleanup_free_ char *text = nullptr;
	json_t *params = json_loadb(body, n, 0, nullptr);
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
		const char *name, *type;
		const unsigned char *text;
	} files[] = {
	    {"", "text/html", web_html}, {"page.css", "text/css", web_css}, {"page.js", "text/javascript", web_js}};

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		if (!strcmp(name, files[i].name)) {
			reply(fd, 200, files[i].type, "", (const char *)files[i].text);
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

	if (atomic_flag_test_and_set(w->entered)) {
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

static void serve(void *arg, struct http_client *c)
{
	const struct web *w = arg;
	struct web_request r;
	const char *body;
	int k = http_read_head(c);

	if (k == -EMSGSIZE)
		refuse(c->fd, 431, "The request is too long.");
	if (k < 0)
		return;
	web_judge(&w->secrets, c->head, &r);
	*c->is_welcome = r.what != WEB_REFUSE;
	if (r.what == WEB_REFUSE)
		refuse(c->fd, r.status, r.sentence);
	else if (r.what == WEB_ENTER)
		enter(w, c->fd);
	else if (r.what == WEB_FILE)
		file(c->fd, r.name);
	else if ((body = http_read_body(c, r.body)))
		call(w, c->fd, r.name, body, r.body);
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
	w->entered = mmap(nullptr, sizeof(*w->entered), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (w->entered == MAP_FAILED)
		return err_set(e, -ENOMEM, "out of memory");
	atomic_flag_clear(w->entered);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(fd, (struct sockaddr *)&a, sizeof(a)) < 0 || listen(fd, SOMAXCONN) < 0 ||
	    getsockname(fd, (struct sockaddr *)&a, &len) < 0)
		return err_set(e, -errno, "port %u of 127.0.0.1 cannot be used: %s", port, strerror(errno));
	w->secrets.port = ntohs(a.sin_port);
	return take_fd(&fd);
}

int verb_web(struct cli *cx)
{
	struct web w = {.at = cx->at};
	_cleanup_close_ int listener = -1;
	struct err e = {0};
	double port = 0;
	int r;

	if (cli_given(cx, "port") && cli_number(cli_value(cx, "port"), "port", 1024, 65535, &port, &e) < 0)
		return cli_fail(&e);
	listener = begin(&w, (uint16_t)port, &e);
	if (listener < 0)
		return cli_fail(&e);
	(void)printf("http://127.0.0.1:%u/?key=%s\n", w.secrets.port, w.secrets.key);
	(void)fflush(stdout);
	(void)fprintf(stderr, "Open this address in a browser on this machine; it serves once. ^C ends the page.\n");
	r = http_serve(listener, -1, serve, &w);
	(void)err_set(&e, r, "no more connections can be taken: %s", strerror(-r));
	return cli_fail(&e);
}
