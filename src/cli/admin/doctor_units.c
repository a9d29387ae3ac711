/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See doctor_units.h. The command asks, and not the daemon: an old unit may well have started an old daemon.
 * Promise: it judges what systemd has loaded, with all drop-ins and masks, within five seconds. Must not: mend
 * anything.
 */
#include "doctor_units.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/output.h"
#include "base/units.h"

#define ASK_NS (5 * NSEC_PER_SEC)
#define ANSWER_MAX (256 * 1024)
#define OWN_DIR "/etc/systemd/system/" /* the administrator's; it overrides all others */
#define RESTART "systemctl daemon-reload && systemctl restart godwit-launcher godwitd"
#define INSTALL "under \"Install\" in docs/install.md"

enum unit { DAEMON, LAUNCHER, GUESTS, HELPERS, EVACUATE, SLEEP, N_OURS, SLEEP_TARGET = N_OURS, SESSIONS, N_UNITS };

static const char *const names[N_UNITS] = {
    [DAEMON] = "godwitd.service",
    [LAUNCHER] = UNIT_LAUNCHER,
    [GUESTS] = UNIT_GUESTS,
    [HELPERS] = UNIT_HELPERS,
    [EVACUATE] = "godwit-evacuate.service",
    [SLEEP] = "godwit-sleep.service",
    [SLEEP_TARGET] = "sleep.target",
    [SESSIONS] = "user@0.service", /* stands for all that have stop-late.conf */
};

struct units {
	const char *lines[N_UNITS]; /* NAME=VALUE each */
};

void doctor_add(json_t *checks, const char *name, const char *state, const char *mend, const char *fmt, ...)
{
	json_t *text;
	va_list ap;

	va_start(ap, fmt);
	text = json_vsprintf(fmt, ap);
	va_end(ap);
	(void)json_array_append_new(
	    checks, json_pack("{s:s, s:s, s:o, s:s}", "name", name, "state", state, "text", text, "mend", mend));
}

/* ---- asking ---------------------------------------------------------------------------------------------------- */

/* *ret points into text. The units come in the order in which they were named, with an empty line between them. */
static int ask_systemd(char *text, size_t cap, struct units *ret)
{
	const char *argv[4 + N_UNITS] = {
	    "systemctl", "show",
	    "--property=Id,LoadState,ActiveState,MainPID,Wants,Before,FragmentPath,NeedDaemonReload"};
	int r;

	memcpy(argv + 3, names, sizeof(names));
	r = output_of(argv, ASK_NS, text, cap);
	for (size_t i = 0; r == 0 && i < N_UNITS; i++) {
		char *end = strstr(text, "\n\n");

		ret->lines[i] = text;
		if (!end)
			return i == N_UNITS - 1 ? 0 : -ENODATA;
		end[1] = '\0';
		text = end + 2;
	}
	return r;
}

/* It ends at a newline; "" if the unit has no such property. */
static const char *value(const struct units *u, enum unit unit, const char *property)
{
	size_t n = strlen(property);

	for (const char *p = u->lines[unit]; p && *p; p += strcspn(p, "\n"), p += *p == '\n')
		if (!strncmp(p, property, n) && p[n] == '=')
			return p + n + 1;
	return "";
}

/* Is it the value, or one of its words? */
static bool has(const struct units *u, enum unit unit, const char *property, const char *word)
{
	size_t len;

	for (const char *p = value(u, unit, property); (len = strcspn(p, " \n")); p += len + (p[len] == ' '))
		if (len == strlen(word) && !strncmp(p, word, len))
			return true;
	return false;
}

/* ---- judging --------------------------------------------------------------------------------------------------- */

/* Has systemd loaded a file of the administrator in place of one that was installed? */
static bool is_overridden(const struct units *u, enum unit unit)
{
	static const char *const dirs[] = {"/usr/local/lib", "/usr/lib", "/lib"};
	char path[128];
	struct stat st;

	(void)snprintf(path, sizeof(path), OWN_DIR "%s", names[unit]);
	if (!has(u, unit, "FragmentPath", path) || lstat(path, &st) < 0 || !S_ISREG(st.st_mode))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
		(void)snprintf(path, sizeof(path), "%s/systemd/system/%s", dirs[i], names[unit]);
		if (access(path, F_OK) == 0)
			return true;
	}
	return false;
}

/* The first of our units of which that is so; N_OURS: none. */
static enum unit first(const struct units *u, const char *property, const char *word, bool so)
{
	enum unit unit = DAEMON;

	while (unit < N_OURS && has(u, unit, property, word) != so)
		unit++;
	return unit;
}

static void check_files(json_t *checks, const struct units *u)
{
	bool wired = has(u, DAEMON, "Wants", names[EVACUATE]) && has(u, LAUNCHER, "Wants", names[GUESTS]) &&
		     has(u, LAUNCHER, "Wants", names[HELPERS]);
	enum unit missing = first(u, "LoadState", "loaded", false), changed = first(u, "NeedDaemonReload", "yes", true);
	char copies[N_OURS * 64] = "", mend[sizeof(copies) + 256];
	size_t n = 0;

	for (enum unit unit = DAEMON; unit < N_OURS; unit++)
		if (is_overridden(u, unit))
			n += (size_t)snprintf(copies + n, sizeof(copies) - n, " " OWN_DIR "%s", names[unit]);
	(void)snprintf(mend, sizeof(mend),
		       "rm%s && systemctl reenable godwit-launcher godwitd && " RESTART
		       "; changes of your own belong into drop-ins (systemctl edit)",
		       copies);
	if (n && !wired)
		doctor_add(checks, "units", "fail", mend, "copies of an older version override the installed units:%s",
			   copies);
	else if (changed < N_OURS)
		doctor_add(checks, "units", wired ? "warn" : "fail", RESTART,
			   "%s has changed, and systemd has not read it again", names[changed]);
	else if (missing < N_OURS)
		doctor_add(checks, "units", "fail", "unmask it, or register it as described " INSTALL,
			   "%s is missing or masked", names[missing]);
	else if (!wired)
		doctor_add(
		    checks, "units", "fail", "replace them as described " INSTALL,
		    "the units of godwitd and the launcher are of an older version, and do not start the others");
	else if (n)
		doctor_add(checks, "units", "warn", mend,
			   "copies override the installed units, and no upgrade changes them:%s", copies);
	else
		doctor_add(checks, "units", "ok", "", "systemd has all of Godwit's units");
}

static void check_shutdown(json_t *checks, const struct units *u)
{
	static const char name[] = "units.shutdown";

	if (!has(u, DAEMON, "Wants", names[EVACUATE]) || !has(u, EVACUATE, "LoadState", "loaded"))
		doctor_add(
		    checks, name, "fail", "mend \"units\"; until then, run godwit node drain --wait before a shutdown",
		    "godwitd does not start %s: a shutdown kills guests and processes that are away", names[EVACUATE]);
	else if (!has(u, EVACUATE, "ActiveState", "active") && !has(u, EVACUATE, "ActiveState", "activating"))
		doctor_add(checks, name, "fail", "systemctl start godwit-evacuate",
			   "%s is not active: a shutdown kills guests and processes that are away", names[EVACUATE]);
	else if (has(u, SESSIONS, "LoadState", "loaded") && !has(u, SESSIONS, "Before", names[EVACUATE]))
		doctor_add(checks, name, "fail", "link the drop-ins as described " INSTALL,
			   "a shutdown ends the sessions of users before their processes have come home");
	else
		doctor_add(checks, name, "ok", "", "processes go home before a shutdown");
}

static void check_sleep(json_t *checks, const struct units *u)
{
	static const char name[] = "units.sleep";

	if (has(u, SLEEP_TARGET, "LoadState", "masked"))
		doctor_add(checks, name, "ok", "", "this machine never sleeps, as sleep.target is masked");
	else if (!has(u, SLEEP, "LoadState", "loaded"))
		doctor_add(checks, name, "fail", "mend \"units\"",
			   "without %s, guests stand still while this machine sleeps, and may be lost", names[SLEEP]);
	else if (!has(u, SLEEP_TARGET, "Wants", names[SLEEP]))
		doctor_add(
		    checks, name, "fail", "systemctl add-wants sleep.target godwit-sleep.service",
		    "sleep.target does not want %s: guests stand still while this machine sleeps, and may be lost",
		    names[SLEEP]);
	else
		doctor_add(checks, name, "ok", "", "processes go home before this machine sleeps");
}

void doctor_units(json_t *checks, json_int_t daemon)
{
	_cleanup_free_ char *text = nullptr;
	struct units u = {0};
	int r;

	if (access("/run/systemd/system", F_OK) < 0) /* sd_booted(3) */
		return;
	text = calloc(1, ANSWER_MAX);
	r = text ? ask_systemd(text, ANSWER_MAX, &u) : -ENOMEM;
	if (r < 0) {
		doctor_add(checks, "units", "warn", "run godwit doctor as root",
			   "systemctl does not tell whether processes go home before a shutdown: %s", strerror(-r));
	} else if (atoll(value(&u, DAEMON, "MainPID")) == daemon) {
		check_files(checks, &u);
		check_shutdown(checks, &u);
		check_sleep(checks, &u);
	}
}
