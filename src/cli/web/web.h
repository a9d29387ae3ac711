/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One request of a browser to godwit web: from its bytes to what is to be done.
 * Promise: pure; any bytes give a decision, and whoever does not know the secrets gets nothing but a sentence.
 * Must not: read, write or ask the daemon.
 */
#ifndef GODWIT_CLI_WEB_H
#define GODWIT_CLI_WEB_H

#include <stddef.h>
#include <stdint.h>

#define WEB_SIGNAL "Signal" /* no method of the daemon: godwit web sends it by itself */
#define WEB_TRACE "Trace" /* answered by lines, of struct watch */
#define WEB_SECRET 32 /* hexadecimal digits */

struct web_secrets {
	uint16_t port;
	char key[WEB_SECRET + 1]; /* in the address that is printed; it opens the page once */
	char cookie[WEB_SECRET + 1];
	char folder[WEB_SECRET + 1]; /* browsers send a cookie to all ports of a machine, but only for its path */
};

enum web_what { WEB_REFUSE, WEB_ENTER, WEB_FILE, WEB_CALL };

struct web_request {
	enum web_what what;
	int status; /* WEB_REFUSE: of HTTP */
	const char *sentence; /* WEB_REFUSE: why */
	char name[32]; /* of the file, or the method of the control interface */
	size_t body; /* bytes that follow the head */
};

/* head: a NUL-terminated text up to and with its empty line. */
void web_judge(const struct web_secrets *s, const char *head, struct web_request *ret);

#endif
