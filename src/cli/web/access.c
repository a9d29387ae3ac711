/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See web.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "web.h"

/* How often the field is there; its last value is in buf. One that does not fit counts as several. */
static int field(const char *head, const char *name, char *buf, size_t cap)
{
	size_t n = strlen(name);
	int found = 0;

	*buf = '\0';
	for (const char *line = strstr(head, "\r\n"); line && line[2]; line = strstr(line + 2, "\r\n")) {
		const char *value = line + 2 + n;

		if (strncasecmp(line + 2, name, n) != 0 || *value != ':')
			continue;
		value += 1 + strspn(value + 1, " \t");
		found += snprintf(buf, cap, "%.*s", (int)strcspn(value, "\r\n"), value) < (int)cap ? 1 : 2;
	}
	return found;
}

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

static bool has_cookie(const struct web_secrets *s, const char *head)
{
	static const char name[] = "godwit=";
	char all[WEB_HEAD_MAX];

	if (field(head, "Cookie", all, sizeof(all)) != 1)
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
static bool from_here(const struct web_secrets *s, const char *head, bool post, struct web_request *r)
{
	static const char *const names[] = {"127.0.0.1", "localhost"};
	char host[64], origin[80], right[64];
	int n = field(head, "Origin", origin, sizeof(origin));
	bool known = false;

	if (field(head, "Host", host, sizeof(host)) == 1) {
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

static void judge_call(const char *head, const char *name, struct web_request *r)
{
	static const char *const methods[] = {"Cluster", "Day", "History",  "Migrate",
					      "Pin",     "Why", WEB_SIGNAL, WEB_TRACE};
	char type[64], length[16], other[16], *end;
	unsigned long n;

	if (field(head, "Transfer-Encoding", other, sizeof(other)) ||
	    field(head, "Content-Length", length, sizeof(length)) != 1)
		return refuse(r, 411, "The length of the request is missing.");
	n = strtoul(length, &end, 10);
	if (*end || end == length || *length < '0' || *length > '9')
		return refuse(r, 400, "The length of the request is no number.");
	if (n > WEB_BODY_MAX)
		return refuse(r, 413, "The request is too long.");
	if (field(head, "Content-Type", type, sizeof(type)) != 1 || strcmp(type, "application/json") != 0)
		return refuse(r, 415, "The request must be application/json.");
	for (size_t i = 0; i < sizeof(methods) / sizeof(*methods); i++) {
		if (strcmp(name, methods[i]) != 0)
			continue;
		*r = (struct web_request){.what = WEB_CALL, .body = n};
		(void)snprintf(r->name, sizeof(r->name), "%s", name);
		return;
	}
	refuse(r, 404, "There is no such request.");
}

void web_judge(const struct web_secrets *s, const char *head, struct web_request *ret)
{
	static const char enter[] = "/?key=";
	char method[8], path[128], version[12];
	bool post;

	if (sscanf(head, "%7[A-Z] %127[!-~] HTTP/%11[0-9.]\r\n", method, path, version) != 3 ||
	    strncmp(version, "1.", 2) != 0)
		return refuse(ret, 400, "This is no request that a browser sends.");
	post = !strcmp(method, "POST");
	if (!from_here(s, head, post, ret))
		return;
	if (!post && strcmp(method, "GET") != 0)
		return refuse(ret, 405, "Only GET and POST are understood.");
	if (!post && !strncmp(path, enter, sizeof(enter) - 1) && same(path + sizeof(enter) - 1, s->key, WEB_SECRET) &&
	    !path[sizeof(enter) - 1 + WEB_SECRET]) {
		*ret = (struct web_request){.what = WEB_ENTER};
		return;
	}
	if (path[0] != '/' || !same(path + 1, s->folder, WEB_SECRET) || path[1 + WEB_SECRET] != '/' ||
	    !has_cookie(s, head))
		return refuse(ret, 403,
			      "Open the address that godwit web has printed. It serves once: for another browser, "
			      "start godwit web again.");
	if (post)
		return judge_call(head, path + 2 + WEB_SECRET, ret);
	*ret = (struct web_request){.what = WEB_FILE};
	(void)snprintf(ret->name, sizeof(ret->name), "%s", path + 2 + WEB_SECRET);
}
