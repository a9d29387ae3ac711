/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Texts that somebody types or sends, by their first letter: T a token, I what is inside of one, K the key of a client,
 * E a recording of the policy's events, L an address to listen at, an amount or a name, R a request of the control
 * socket, P what is in /proc, C a configuration file, S a scenario of the simulator, V what a host says of its guest's
 * files of /proc, and behind a "|" what home has. Must hold: each is taken whole, or refused.
 */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "client/key.h"
#include "image/maps.h"
#include "image/procfs.h"
#include "node/core/control.h"
#include "node/core/node.h"
#include "node/process/sample.h"
#include "link/token_text.h"
#include "sim/sim.h"

static void note(void *arg, const char *file, unsigned line, const char *sentence, bool warning)
{
	if (!*sentence)
		abort();
}

/* The parser wants a name; this file has one as long as it is open. */
static void read_configuration(const char *text, size_t n)
{
	static int fd = -1;
	static char path[40];
	struct settings s;

	if (fd < 0)
		fd = memfd_create("configuration", MFD_CLOEXEC);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (ftruncate(fd, 0) == 0 && pwrite(fd, text, n, 0) == (ssize_t)n)
		(void)!settings_load(path, true, &s, nullptr, note, nullptr);
}

static void read_token(const char *text)
{
	struct token_text t, again;
	struct err e = {0};
	char back[TOKEN_TEXT_MAX];

	if (token_decode(text, &t, &e) < 0) {
		if (!e.text[0])
			abort();
		return;
	}
	if (token_encode(&t, back, sizeof(back)) < 0 || token_decode(back, &again, &e) < 0 || again.id != t.id)
		abort();
}

/* Puts the check and the base64 around it, which no fuzzer finds by itself. */
static void read_token_inside(const uint8_t *p, size_t n)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	char text[2 * TOKEN_TEXT_MAX] = "gw1.";
	uint8_t bytes[TOKEN_TEXT_MAX + 5] = {0};
	uint32_t check = 2166136261U;

	if (n > TOKEN_TEXT_MAX)
		return;
	for (size_t i = 0; i < n; i++)
		check = (check ^ (bytes[i] = p[i])) * 16777619U;
	for (size_t i = 0; i < 4; i++)
		bytes[n++] = (uint8_t)(check >> 8 * i);
	for (size_t bit = 0; bit < 8 * n; bit += 6)
		text[4 + bit / 6] = digits[(bytes[bit / 8] << 8 | bytes[bit / 8 + 1]) >> (10 - bit % 8) & 63];
	read_token(text);
}

static void read_key(const char *text)
{
	struct err e = {0};
	struct key k;

	if (key_parse(text, &k, &e) < 0 ? !e.text[0] : !k.id || !memchr(k.address, 0, sizeof(k.address)))
		abort();
}

static void read_recording(const uint8_t *p, size_t n)
{
	struct sim_replay done;
	struct err e = {0};

	if (sim_replay(p, n, &done, &e) < 0 && !e.text[0])
		abort();
}

static void read_value(const char *text)
{
	struct node_config c = {0};
	uint64_t bytes;
	uint32_t milli;

	if (config_parse_listen(&c, text) == 0 && strlen(c.listen) >= sizeof(c.listen))
		abort();
	(void)!config_parse_milli(text, &milli);
	(void)!config_parse_bytes(text, 4096, &bytes);
	(void)!config_parse_seconds(text, &(uint32_t){0});
	(void)config_name_ok(text);
}

static void read_scenario(const char *text)
{
	static struct sim_scenario s;
	struct err e = {0};

	if (sim_scenario_parse("scenario", text, &s, &e) < 0 && !e.text[0])
		abort();
}

static void read_view(char *host)
{
	char *cut = strchr(host, '|'), *home = cut ? cut + 1 : host + strlen(host);
	_cleanup_free_ char *copy = strdup(home);
	struct view_sizes sizes = {0};
	struct image_maps maps;
	struct buf out;

	if (cut)
		*cut = '\0';
	buf_init(&out, 0);
	for (enum view_kind kind = VIEW_MAPS; kind < VIEW_KIND__MAX; kind++) {
		if (view_position(kind, host, strlen(host) / 2, home) > strlen(home))
			abort();
		(void)!view_figures(kind, home, &(struct view_host){.status = host}, &sizes, &out);
		(void)!view_with_state(kind, home, host[0], &out);
	}
	(void)!view_maps(host, home, 0x7f0000016000, 0x7f0000018000, &out, &sizes);
	buf_release(&out);
	maps_init(&maps);
	if (copy)
		(void)!maps_parse(&maps, copy);
	maps_release(&maps);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	char *text = calloc(1, n + 1);
	json_t *request = nullptr;
	uint64_t run, wait;

	if (!text || n < 1) {
		free(text);
		return 0;
	}
	memcpy(text, p + 1, n - 1);
	if (*p == 'T')
		read_token(text);
	else if (*p == 'I')
		read_token_inside(p + 1, n - 1);
	else if (*p == 'K')
		read_key(text);
	else if (*p == 'E')
		read_recording(p + 1, n - 1);
	else if (*p == 'L')
		read_value(text);
	else if (*p == 'R' && control_frame(text, n, &request) > 0)
		json_decref(request);
	else if (*p == 'P')
		(void)!sample_parse_schedstat(text, &run, &wait);
	else if (*p == 'C')
		read_configuration(text, n - 1);
	else if (*p == 'S')
		read_scenario(text);
	else if (*p == 'V')
		read_view(text);
	free(text);
	return 0;
}
