/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the command line of godwitd, and the values that it shares with the configuration file.
 * Promise: every wrong option is refused with a sentence that names it. Must not: touch files or the system.
 */
#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/env.h"
#include "base/log.h"
#include "base/size.h"
#include "config.h"
#include "node.h"

int config_parse_milli(const char *text, uint32_t *ret)
{
	char *end;
	double v;

	if (!isdigit((unsigned char)*text))
		return -EINVAL;
	v = strtod(text, &end);
	if (*end || !(v >= 0.001) || v > 65536)
		return -EINVAL;
	*ret = (uint32_t)(v * 1000 + 0.5);
	return 0;
}

/* Reads "12" or "1.5" and the blanks after it. Returns nullptr if there is no number, and for "1.500", which may mean
 * 1500. */
static const char *read_number(const char *text, long double *ret)
{
	size_t whole = strspn(text, "0123456789"), decimals = 0, n = whole;
	char digits[32];

	if (text[whole] == '.')
		decimals = strspn(text + whole + 1, "0123456789");
	if (decimals)
		n += 1 + decimals;
	if (!whole || decimals > 2 || n >= sizeof(digits))
		return nullptr;
	(void)snprintf(digits, sizeof(digits), "%.*s", (int)n, text);
	*ret = strtold(digits, nullptr);
	return text + n + strspn(text + n, " \t");
}

int config_parse_bytes(const char *text, uint64_t bare_least, uint64_t *ret)
{
	long double v;
	const char *unit = read_number(text, &v);

	if (!unit || (*unit && !isalpha((unsigned char)*unit)) || size_parse(text, &v) < 0)
		return -EINVAL;
	if (!*unit && v > 0 && v < (long double)bare_least)
		return -ERANGE;
	*ret = (uint64_t)v;
	return 0;
}

int config_parse_seconds(const char *text, uint32_t *ret)
{
	static const struct {
		const char *words;
		unsigned seconds;
	} units[] = {{" s sec secs second seconds ", 1},
		     {" m min mins minute minutes ", 60},
		     {" h hr hrs hour hours ", 3600},
		     {" d day days ", 86400}};
	long double sum = 0, v;

	do {
		size_t i = 0, n;
		char word[16];

		text = read_number(text, &v);
		for (n = 0; text && isalpha((unsigned char)text[n]); n++)
			;
		if (!n || n + 3 > sizeof(word))
			return -EINVAL;
		(void)snprintf(word, sizeof(word), " %.*s ", (int)n, text);
		/* Case counts: M is a month elsewhere. */
		while (i < ARRAY_SIZE(units) && !strstr(units[i].words, word))
			i++;
		if (i == ARRAY_SIZE(units))
			return -EINVAL;
		sum += v * units[i].seconds;
		text += n + strspn(text + n, " \t");
	} while (*text);
	if (sum > UINT32_MAX)
		return -EINVAL;
	*ret = (uint32_t)(sum + 0.5L);
	return 0;
}

/* A bare number is refused, since its writer means a port while the resolver takes it for an address. */
bool config_address_ok(const char *text)
{
	const char *colon = strchr(text, ':');
	bool is_number = *text && !text[strspn(text, "0123456789")];
	bool has_port = colon && !strchr(colon + 1, ':');

	return !strpbrk(text, " \t,;/*[]=") && !is_number && !has_port;
}

bool config_name_ok(const char *name)
{
	size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
	bool is_well_formed = n > 0 && n < NODE_NAME_MAX && !name[n] && isalnum((unsigned char)*name);

	/* The words "home" and "best" stand for a node in commands. */
	return is_well_formed && strcmp(name, "home") != 0 && strcmp(name, "best") != 0;
}

int config_parse_listen(struct node_config *c, const char *text)
{
	const char *colon = strrchr(text, ':'), *end;
	unsigned long port;
	size_t n;

	if (*text == '[') {
		end = strchr(text, ']');
		if (!end || (end[1] && end[1] != ':'))
			return -EINVAL;
		colon = end[1] ? end + 1 : nullptr;
		n = (size_t)(end - ++text);
	} else {
		if (colon && strchr(text, ':') != colon) /* A bare IPv6 address has no port. */
			colon = nullptr;
		n = colon ? (size_t)(colon - text) : strlen(text);
	}
	if (n >= sizeof(c->listen))
		return -EINVAL;
	if (colon) {
		if (!isdigit((unsigned char)colon[1]))
			return -EINVAL;
		port = strtoul(colon + 1, (char **)&end, 10);
		if (!port || port > 65535 || *end)
			return -EINVAL;
		c->port = (uint16_t)port;
	}
	memcpy(c->listen, text, n);
	c->listen[n] = '\0';
	return config_address_ok(c->listen) || !strcmp(c->listen, "*") ? 0 : -EINVAL;
}

static int copy_option(char *dst, size_t cap, const char *text)
{
	if (!*text || strlen(text) >= cap)
		return -EINVAL;
	memcpy(dst, text, strlen(text) + 1);
	return 0;
}

static const char help[] =
    "usage: godwitd [options]\n"
    "The daemon of one node of a Godwit cluster; runs in the foreground.\n"
    "  --state DIR           keys and settings (/var/lib/godwit)\n"
    "  --run DIR             sockets (" RUN_DIR ", or GODWIT_RUN)\n"
    "  --name NAME           the node's name (the host's)\n"
    "  --listen ADDR[:PORT]  where other nodes connect (all addresses, port 7117)\n"
    "  --advertise ADDR      the address that other nodes are told\n"
    "  --cpus F              use at most this many processors, as 1.5\n"
    "  --memory BYTES        use at most this much memory, as 4G\n"
    "  --user USER           run as this user (godwit, else nobody)\n"
    "  --record FILE         write down what the policy sees and decides, for godwit sim --replay\n"
    "  --ready-fd N          write one byte to this descriptor when ready\n"
    "  --config FILE         what the administrator has decided (" SETTINGS_FILE ", or GODWIT_CONFIG),\n"
    "                        and FILE.d/NAME.conf\n"
    "  --check-config        read the configuration, say what is wrong, end\n"
    "  --show-config         write the configuration as it is in effect, with what each setting means\n"
    "  --version, --help\n";

static int set_option(struct node_config *c, int opt, const char *arg)
{
	char *end;

	switch (opt) {
	case 's':
		return copy_option(c->state_dir, sizeof(c->state_dir), arg);
	case 'r':
		return copy_option(c->run_dir, sizeof(c->run_dir) - 32, arg);
	case 'n':
		if (!config_name_ok(arg))
			return -EINVAL;
		return copy_option(c->name, sizeof(c->name), arg);
	case 'l':
		return config_parse_listen(c, arg);
	case 'a':
		if (!config_address_ok(arg))
			return -EINVAL;
		return copy_option(c->advertise, sizeof(c->advertise), arg);
	case 'c':
		return config_parse_milli(arg, &c->cpus_milli);
	case 'm':
		return config_parse_bytes(arg, NODE_MEMORY_BARE_LEAST, &c->memory) < 0 || !c->memory ? -EINVAL : 0;
	case 'u':
		c->user_given = true;
		return copy_option(c->user, sizeof(c->user), arg);
	case 'R':
		return copy_option(c->record, sizeof(c->record), arg);
	case 'f':
		if (!isdigit((unsigned char)*arg))
			return -EINVAL;
		c->ready_fd = (int)strtol(arg, &end, 10);
		return c->ready_fd >= 0 && !*end ? 0 : -EINVAL;
	case 'C':
		c->file_given = true;
		return copy_option(c->file, sizeof(c->file), arg);
	case 'k':
		c->check_only = true;
		return 0;
	case 'S':
		c->show_only = true;
		return 0;
	default:
		return -EINVAL;
	}
}

enum config_result config_parse(struct node_config *c, int argc, char **argv, struct err *e)
{
	static const struct option options[] = {{"state", required_argument, nullptr, 's'},
						{"run", required_argument, nullptr, 'r'},
						{"name", required_argument, nullptr, 'n'},
						{"listen", required_argument, nullptr, 'l'},
						{"advertise", required_argument, nullptr, 'a'},
						{"cpus", required_argument, nullptr, 'c'},
						{"memory", required_argument, nullptr, 'm'},
						{"user", required_argument, nullptr, 'u'},
						{"record", required_argument, nullptr, 'R'},
						{"ready-fd", required_argument, nullptr, 'f'},
						{"config", required_argument, nullptr, 'C'},
						{"check-config", no_argument, nullptr, 'k'},
						{"show-config", no_argument, nullptr, 'S'},
						{"version", no_argument, nullptr, 'V'},
						{"help", no_argument, nullptr, 'h'},
						{nullptr, 0, nullptr, 0}};
	const char *file = getenv("GODWIT_CONFIG");
	int opt, index = 0;

	*c = (struct node_config){.state_dir = "/var/lib/godwit", .file = SETTINGS_FILE, .ready_fd = -1};
	if (copy_option(c->run_dir, sizeof(c->run_dir) - 32, env_run_dir()) < 0) {
		(void)err_set(e, -EINVAL, "GODWIT_RUN is too long");
		return CONFIG_WRONG;
	}
	c->file_given = file && *file;
	if (c->file_given && copy_option(c->file, sizeof(c->file), file) < 0) {
		(void)err_set(e, -EINVAL, "GODWIT_CONFIG is too long");
		return CONFIG_WRONG;
	}
	opterr = 0;
	optind = 1;
	while ((opt = getopt_long(argc, argv, ":", options, &index)) != -1) {
		if (opt == 'V' || opt == 'h') {
			(void)fputs(opt == 'V' ? "godwitd " GODWIT_VERSION "\n" : help, stdout);
			return CONFIG_DONE;
		}
		if (opt == '?' || opt == ':') {
			(void)err_set(e, -EINVAL, "the option %s is %s (see --help)", argv[optind - 1],
				      opt == '?' ? "not known" : "missing its value");
			return CONFIG_WRONG;
		}
		if (set_option(c, opt, optarg) < 0) {
			(void)err_set(e, -EINVAL, "%s is no good value for --%s", optarg ? optarg : "nothing",
				      options[index].name);
			return CONFIG_WRONG;
		}
	}
	if (optind < argc) {
		(void)err_set(e, -EINVAL, "the argument %s is not expected", argv[optind]);
		return CONFIG_WRONG;
	}
	return CONFIG_RUN;
}

static void log_mistake(void *arg, const char *file, unsigned line, const char *sentence, bool warning)
{
	struct err *first = arg;

	if (warning) {
		log_warn("%s:%u: %s", file, line, sentence);
		return;
	}
	if (line)
		log_error("%s:%u: %s", file, line, sentence);
	else
		log_error("%s: %s", file, sentence);
	if (first->code)
		return;
	if (line)
		(void)err_reason(first, REASON_CONFIG, -EINVAL, "%s:%u: %s", file, line, sentence);
	else
		(void)err_reason(first, REASON_CONFIG, -EINVAL, "%s: %s", file, sentence);
}

/* This runs only for --check-config, since a running daemon does not wait for the name service. */
static void warn_of_groups(const struct settings *s)
{
	char list[WORDS_MAX], group[WORDS_NAME_MAX], *word, *save = nullptr;

	memcpy(list, s->guests_users.text, sizeof(list));
	for (word = strtok_r(list, " ", &save); word; word = strtok_r(nullptr, " ", &save))
		if (words_group(word + (*word == '!'), group) && !getgrnam(group))
			log_warn("[guests] users: this machine knows no group %s, so %s", group,
				 *word == '!' ? "it cannot tell whom to exclude, and takes nobody"
					      : "that word admits nobody");
}

int config_read(const struct node_config *c, bool starts, struct settings *ret, unsigned *ret_files, struct err *e)
{
	unsigned mistakes = (starts ? settings_load_stored : settings_load)(c->file, c->file_given, ret, ret_files,
									    log_mistake, e);

	if (!mistakes && c->check_only)
		warn_of_groups(ret);
	return mistakes ? -EINVAL : 0;
}

void config_merge(struct node_config *c, const struct settings *s)
{
	if (!*c->name)
		(void)snprintf(c->name, sizeof(c->name), "%s", s->node_name.text);
	if (!*c->advertise)
		(void)snprintf(c->advertise, sizeof(c->advertise), "%s", s->node_advertise.text);
	if (!*c->listen && !c->port && *s->node_listen.text)
		(void)!config_parse_listen(c, s->node_listen.text); /* The value was checked when the file was read. */
}
