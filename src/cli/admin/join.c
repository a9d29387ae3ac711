/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit join: into the cluster that made the token. Must not: show the token. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>
#include "base/text.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "membership.h"
#include "cli/core/out.h"

#define JOIN_SECONDS 60 /* longer than the daemon tries */

/* Reads the first line with text, however it was saved, and does not wait for the end of the input. Returns its length.
 */
static size_t read_line(char *buf, size_t cap)
{
	char bytes[4 * TOKEN_LINE_MAX];
	size_t n = 0;

	for (bool done = false; !done;) {
		_cleanup_free_ char *text = nullptr;
		struct err e = {0};
		int c = getchar();
		const char *line;

		if (c != EOF)
			bytes[n++] = (char)c;
		done = c == EOF || n == sizeof(bytes);
		if (text_decode_ascii(bytes, n, &text, &e) < 0) /* half a character may have come so far */
			continue;
		line = text + strspn(text, " \t\n");
		if (done || strchr(line, '\n')) {
			(void)snprintf(buf, cap, "%.*s", (int)strcspn(line, "\n"), line);
			return strlen(buf);
		}
	}
	return 0;
}

static struct termios terminal; /* as it was before the prompt */

static void end_prompt(int signo)
{
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &terminal);
	(void)raise(signo);
}

/* Without an echo, which a recording of the session would keep. */
static size_t prompt_line(char *buf, size_t cap)
{
	static const int ends[] = {SIGINT, SIGQUIT, SIGTERM};
	const struct sigaction restore = {.sa_handler = end_prompt, .sa_flags = (int)SA_RESETHAND};
	struct sigaction before[ARRAY_SIZE(ends)];
	struct termios quiet = terminal;
	size_t i, n;

	quiet.c_lflag &= ~(tcflag_t)ECHO;
	for (i = 0; i < ARRAY_SIZE(ends); i++)
		(void)sigaction(ends[i], &restore, &before[i]);
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &quiet);
	(void)fputs("Paste the token and press Enter (it is not shown): ", stderr);
	n = read_line(buf, cap);
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &terminal);
	for (i = 0; i < ARRAY_SIZE(ends); i++)
		(void)sigaction(ends[i], &before[i], nullptr);
	(void)fputc('\n', stderr);
	return n;
}

int membership_token(char *argument, char buf[static TOKEN_LINE_MAX], struct err *e)
{
	size_t n;

	if (argument && strcmp(argument, "-") != 0) {
		(void)snprintf(buf, TOKEN_LINE_MAX, "%s", argument);
		explicit_bzero(argument, strlen(argument)); /* /proc/PID/cmdline shows these bytes to everybody */
		return 0;
	}
	n = (tcgetattr(STDIN_FILENO, &terminal) == 0 ? prompt_line : read_line)(buf, TOKEN_LINE_MAX);
	return n ? 0 : err_set(e, -EINVAL, "there is no token on standard input");
}

int verb_join(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	bool shown = cx->argc && strcmp(cx->argv[0], "-") != 0;
	char token[TOKEN_LINE_MAX];
	struct err e = {0};
	json_t *params;

	if (membership_token(cx->argc ? cx->argv[0] : nullptr, token, &e) < 0)
		return cli_fail(&e);
	if (shown && isatty(STDERR_FILENO))
		(void)fputs("godwit: others may have seen a token that is given as an argument; \"godwit join -\" asks "
			    "for it.\n"
			    "godwit: When all have joined, run \"godwit token --withdraw\" on the node that made it.\n",
			    stderr);
	params = membership_params(cx, &e);
	if (params)
		(void)json_object_set_new(params, "token", json_string(text_repair(token)));
	if (!params || client_ask(cx->at, "Join", params, JOIN_SECONDS, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	(void)printf("node %s at %s port %.0f\ncluster %s, %zu nodes\n", out_str(reply, "name"),
		     out_str(reply, "address"), out_num(reply, "port"), out_str(reply, "fingerprint"),
		     json_array_size(json_object_get(reply, "nodes")) + 1); /* these are the others */
	membership_warn(reply);
	return CLI_OK;
}
