/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The configuration file, in which an administrator decides about this node.
 * Promise: a file with any mistake changes nothing, and each mistake is reported with file, line and reason. Must not:
 * apply a setting, which is the work of the part that it concerns.
 */
#ifndef GODWIT_NODE_SETTINGS_H
#define GODWIT_NODE_SETTINGS_H

#include <stdint.h>
#include <stdio.h>
#include "base/cleanup.h"
#include "base/err.h"
#include "policy/policy.h"
#include "words.h"

/* The files SETTINGS_FILE.d/NAME.conf are read after this one, in the order of their names. */
#define SETTINGS_FILE "/etc/godwit/godwit.conf"
#define SETTINGS_TEXT_MAX 80

enum owner_then { OWNER_NOTHING, OWNER_YIELD, OWNER_BLOCK, OWNER_EXPEL };

#define SETTINGS_NAME struct settings_text
#define SETTINGS_ADDRESS struct settings_text
#define SETTINGS_LISTEN struct settings_text
#define SETTINGS_SERVE struct settings_text
#define SETTINGS_CPUS uint32_t /* thousandths */
#define SETTINGS_BYTES uint64_t
#define SETTINGS_MEMORY uint64_t
#define SETTINGS_RESERVE uint64_t
#define SETTINGS_COUNT uint32_t
#define SETTINGS_SPEED uint32_t
#define SETTINGS_DAYS uint32_t
#define SETTINGS_SECONDS uint32_t
#define SETTINGS_PATIENCE uint32_t /* seconds */
#define SETTINGS_PROGRAM struct settings_text
#define SETTINGS_DIRECTORY struct settings_text
#define SETTINGS_SHARE uint32_t /* percent */
#define SETTINGS_SWITCH bool
#define SETTINGS_NODES struct words
#define SETTINGS_USERS struct words
#define SETTINGS_PROGRAMS struct words
#define SETTINGS_PATHS struct words
#define SETTINGS_FEATURES struct words
#define SETTINGS_SHARED struct words /* "yes", "no", or absolute paths */
#define SETTINGS_OWNER enum owner_then

struct settings_text {
	char text[SETTINGS_TEXT_MAX];
};

struct settings { /* The fields are called section_name, and none is a pointer. */
#define SECTION(section, help)
#define SETTING(section, name, kind, def, when, help) SETTINGS_##kind section##_##name;
#include "settings.def"
#undef SETTING
#undef SECTION
	struct policy_params policy;
	char misleading[ERR_TEXT_MAX]; /* settings_load_stored() notes the first misleading line here, and why. */
};

/* Receives a mistake, or a warning, which does not count as one. Line 0 means the file as a whole. */
typedef void (*settings_complain)(void *arg, const char *file, unsigned line, const char *sentence, bool warning);

void settings_init(struct settings *ret); /* Sets the defaults. */

/* Reads path and the drop-ins in path.d over the defaults; later files win. If `needed` is set, a missing file is a
 * mistake. Returns the number of mistakes, and changes *ret only if there is none. *ret_files gets the number of files
 * read, unless that pointer is nullptr. */
[[nodiscard]] unsigned settings_load(const char *path, bool needed, struct settings *ret, unsigned *ret_files,
				     settings_complain complain, void *arg);
/* Works as settings_load(), but for the start of a daemon, which an upgrade must not prevent. A misleading value that
 * version 0.1.1 accepted only causes a warning, and keeps the meaning that it had there. */
[[nodiscard]] unsigned settings_load_stored(const char *path, bool needed, struct settings *ret, unsigned *ret_files,
					    settings_complain complain, void *arg);

/* Writes s as a configuration file, with an explanation of each setting. A setting that has its default is commented
 * out. */
void settings_show(const struct settings *s, FILE *out);

/* Calls fn for each setting that differs and counts only when the daemon starts, as "[node] name". */
void settings_late(const struct settings *a, const struct settings *b, void (*fn)(void *arg, const char *name),
		   void *arg);

#endif
