/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See web.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "http/server.h"
#include "web.h"

/* Takes as long wherever they differ. */
static bool same(const char *a, const char *b, size_t n)
{
	unsigned char differs = 0;

	for (size_t i = 0; i < n; i++) {
		if (!a[i])
			return false;
		differs |= (unsigned char)(a[i] ^ b[i]);
	}
	return !differs;
}

static bool has_cookie(const struct web_secrets *s, const struct http_request *in)
{
	static const char name[] = "godwit=";
	char all[HTTP_HEAD_MAX];

	if (http_field(in, "Cookie", all, sizeof(all)) != 1)
		return false;
	for (const char *p = all; p; p = strchr(p, ';')) {
		p += strspn(p, "; ");
		if (!strncmp(p, name, sizeof(name) - 1) && same(p + sizeof(name) - 1, s->cookie, WEB_SECRET))
			return true;
	}
	return false;
}

static void refuse(struct web_request *r, int status, const char *sentence)
{
	*r = (struct web_request){.what = WEB_REFUSE, .status = status, .sentence = sentence};
}

/* A page from elsewhere may have a name that leads to this machine, or send a form here: both are told by the browser.
 */
static bool from_here(const struct web_secrets *s, const struct http_request *in, bool post, struct web_request *r)
{
	static const char *const names[] = {"127.0.0.1", "localhost"};
	char host[64], origin[80], right[64];
	int n = http_field(in, "Origin", origin, sizeof(origin));
	bool known = false;

	if (http_field(in, "Host", host, sizeof(host)) == 1) {
		for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
			(void)snprintf(right, sizeof(right), "%s:%u", names[i], s->port);
			known |= !strcmp(host, right);
		}
	}
	if (!known)
		return refuse(r, 421, "This page is at 127.0.0.1 only, with the port that godwit web has printed."),
		       false;
	if (n > 1 || (post && !n) || (n && (strncmp(origin, "http://", 7) != 0 || strcmp(origin + 7, host) != 0)))
		return refuse(r, 403, "Only the page itself may ask this."), false;
	return true;
}

static void judge_call(const struct http_request *in, const char *name, struct web_request *r)
{
	static const char *const methods[] = {"Cluster", "Day", "History",  "Migrate",
					      "Pin",     "Why", WEB_SIGNAL, WEB_TRACE};
	long n = http_body_length(in);
	char type[64];

	if (n == -ENODATA)
		return refuse(r, 411, "The length of the request is missing.");
	if (n < 0)
		return refuse(r, 400, "The length of the request is no number.");
	if (n > HTTP_BODY_MAX)
		return refuse(r, 413, "The request is too long.");
	if (http_field(in, "Content-Type", type, sizeof(type)) != 1 || strcmp(type, "application/json") != 0)
		return refuse(r, 415, "The request must be application/json.");
	for (size_t i = 0; i < sizeof(methods) / sizeof(*methods); i++) {
		if (strcmp(name, methods[i]) != 0)
			continue;
		*r = (struct web_request){.what = WEB_CALL, .body = (size_t)n};
		(void)snprintf(r->name, sizeof(r->name), "%s", name);
		return;
	}
	refuse(r, 404, "There is no such request.");
}

void web_judge(const struct web_secrets *s, const char *head, struct web_request *ret)
{
	static const char enter[] = "/?key=";
	struct http_request in;
	const char *method = in.method, *path = in.path;
	bool post;

	if (http_parse(head, &in) < 0)
		return refuse(ret, 400, "This is no request that a browser sends.");
	post = !strcmp(method, "POST");
	if (!from_here(s, &in, post, ret))
		return;
	if (!post && strcmp(method, "GET") != 0)
		return refuse(ret, 405, "Only GET and POST are understood.");
	if (!post && !strncmp(path, enter, sizeof(enter) - 1) && same(path + sizeof(enter) - 1, s->key, WEB_SECRET) &&
	    !path[sizeof(enter) - 1 + WEB_SECRET]) {
		*ret = (struct web_request){.what = WEB_ENTER};
		return;
	}
	if (path[0] != '/' || !same(path + 1, s->folder, WEB_SECRET) || path[1 + WEB_SECRET] != '/' ||
	    !has_cookie(s, &in))
		return refuse(ret, 403,
			      "Open the address that godwit web has printed. It serves once: for another browser, "
			      "start godwit web again.");
	if (post)
		return judge_call(&in, path + 2 + WEB_SECRET, ret);
	*ret = (struct web_request){.what = WEB_FILE};
	(void)snprintf(ret->name, sizeof(ret->name), "%s", path + 2 + WEB_SECRET);
}
