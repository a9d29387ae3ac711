/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See system_account.h. */
#include "system_account.h"

#include <stdlib.h>
#include <string.h>

#include "cleanup.h"
#include "text.h"

#define DEFS_MAX (1U << 20) /* bytes */
#define UID_MIN_DEFAULT 1000 /* login.defs(5) */

uid_t login_defs_uid_min(const char *text)
{
	uid_t least = UID_MIN_DEFAULT;

	for (; *text; text += strcspn(text, "\n")) {
		unsigned long v;
		char *end;

		text += strspn(text, " \t\n");
		if (strncmp(text, "UID_MIN", 7) != 0 || !strspn(text + 7, " \t"))
			continue;
		text += 7 + strspn(text + 7, " \t\"");
		v = strtoul(text, &end, 0);
		if (*text >= '0' && *text <= '9' && v < (uid_t)-1 && strchr(" \t\"\n", *end))
			least = (uid_t)v;
	}
	return least;
}

bool is_system_account(uid_t uid)
{
	/* Above UID_MAX are also people: those of systemd-homed and of directory services. */
	static const struct {
		uid_t first, last;
	} reserved[] = {
	    {60578, 60705}, /* systemd's greeters */
	    {61184, 65535}, /* systemd's dynamic users, and nobody */
	    {(uid_t)-2, (uid_t)-2}, /* nfsnobody */
	};
	_cleanup_free_ char *defs = NULL;
	struct err e = {0};

	for (size_t i = 0; i < ARRAY_SIZE(reserved); i++)
		if (uid >= reserved[i].first && uid <= reserved[i].last)
			return true;
	if (text_read("/etc/login.defs", DEFS_MAX, &defs, &e) < 0 &&
	    text_read("/usr/etc/login.defs", DEFS_MAX, &defs, &e) < 0)
		return uid < UID_MIN_DEFAULT;
	return uid < login_defs_uid_min(defs);
}
