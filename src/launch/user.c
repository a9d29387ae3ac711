/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See user.h. */
#include "user.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

int user_become(const char *name, uid_t uid)
{
	const struct passwd *pw = getpwnam(name);

	if (!pw || pw->pw_uid != uid)
		return -ENOENT;
	if (clearenv() != 0 || setenv("PATH", "/usr/local/bin:/usr/bin:/bin", 1) < 0 ||
	    setenv("HOME", pw->pw_dir, 1) < 0 || setenv("USER", name, 1) < 0 || setenv("LOGNAME", name, 1) < 0)
		return -ENOMEM;
	if (geteuid() != 0)
		return geteuid() == uid ? 0 : -EPERM;
	if (initgroups(name, pw->pw_gid) < 0 || setresgid(pw->pw_gid, pw->pw_gid, pw->pw_gid) < 0 ||
	    setresuid(uid, uid, uid) < 0)
		return -errno;
	return 0;
}
