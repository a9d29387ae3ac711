/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See system_account.h. */
#include "system_account.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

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
	_cleanup_free_ char *defs = nullptr;
	struct err e = {0};

	for (size_t i = 0; i < ARRAY_SIZE(reserved); i++)
		if (uid >= reserved[i].first && uid <= reserved[i].last)
			return true;
	if (text_read("/etc/login.defs", DEFS_MAX, &defs, &e) < 0 &&
	    text_read("/usr/etc/login.defs", DEFS_MAX, &defs, &e) < 0)
		return uid < UID_MIN_DEFAULT;
	return uid < login_defs_uid_min(defs);
}

int check_roots_file(const char *path, struct err *e)
{
	struct stat st;

	if (*path != '/' || stat(path, &st) < 0 || !S_ISREG(st.st_mode))
		return err_set(e, -ENOENT, "%.100s is no file", path);
	if (st.st_uid != 0 || st.st_mode & (S_IWGRP | S_IWOTH))
		return err_set(e, -EPERM, "%.100s is not root's, or others may write to it", path);
	return 0;
}

int exec_allow_has(const char *user, uid_t uid, struct err *e)
{
	_cleanup_free_ char *text = nullptr;
	char *line, *name, *lines = nullptr, *names = nullptr, id[16];
	struct err why = {0};

	if (check_roots_file(EXEC_ALLOW_FILE, &why) < 0)
		return why.code == -ENOENT ? 0 : err_set(e, -EPERM, "%s", why.text);
	if (text_read(EXEC_ALLOW_FILE, DEFS_MAX, &text, &why) < 0)
		return err_set(e, -EPERM, EXEC_ALLOW_FILE ": %s", why.text);
	(void)snprintf(id, sizeof(id), "%u", uid);
	for (line = strtok_r(text, "\n", &lines); line; line = strtok_r(nullptr, "\n", &lines)) {
		line[strcspn(line, "#")] = '\0';
		for (name = strtok_r(line, " \t,", &names); name; name = strtok_r(nullptr, " \t,", &names))
			if (!strcmp(name, user) || !strcmp(name, id))
				return 1;
	}
	return 0;
}

bool local_account_name(uid_t uid, char ret[static 65])
{
	_cleanup_fclose_ FILE *accounts = fopen("/etc/passwd", "re");
	struct passwd entry, *found;
	char text[4096];

	while (accounts && fgetpwent_r(accounts, &entry, text, sizeof(text), &found) == 0)
		if (entry.pw_uid == uid)
			return snprintf(ret, 65, "%s", entry.pw_name) < 65;
	return false;
}
