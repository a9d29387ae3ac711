/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See account.h. */
#include "account.h"

#include <errno.h>
#include <pwd.h>
#include <security/pam_appl.h>
#include <shadow.h>
#include <string.h>
#include <unistd.h>
#include "system_account.h"

static int answer_nothing(int n, const struct pam_message **messages, struct pam_response **ret, void *arg)
{
	return PAM_CONV_ERR;
}

static pam_handle_t *start_pam(const char *user)
{
	static const struct pam_conv conversation = {.conv = answer_nothing};
	pam_handle_t *pam = nullptr;
	/* Without a file of its own a service counts as "other", which refuses everybody where there is "system-auth".
	 */
	bool borrows = access("/etc/pam.d/godwit", F_OK) < 0 && access("/etc/pam.d/system-auth", F_OK) == 0;

	return pam_start(borrows ? "system-auth" : "godwit", user, &conversation, &pam) == PAM_SUCCESS ? pam : nullptr;
}

/* System accounts have no shell as a rule, and are allowed one by one. */
static bool has_lost_shell(const struct passwd *pw)
{
	const char *shell = basename(pw->pw_shell);

	return (!strcmp(shell, "nologin") || !strcmp(shell, "false")) && !is_system_account(pw->pw_uid);
}

/* Such lines are common in containers. pam_unix refuses them, although nobody has closed the account. */
static bool is_only_in_passwd(const char *user)
{
	const struct passwd *pw = getpwnam(user);
	char name[65];

	if (!pw || strcmp(pw->pw_passwd, "x") != 0 || !local_account_name(pw->pw_uid, name))
		return false;
	errno = 0;
	return !strcmp(name, user) && !getspnam(user) && errno != EACCES;
}

int account_check(const char *user, struct err *e)
{
	const struct passwd *pw = getpwnam(user);
	pam_handle_t *pam;
	int r;

	if (pw && has_lost_shell(pw))
		return err_set(e, -EPERM, "the account %s has no login shell here; ask this node's administrator",
			       user);
	pam = start_pam(user);
	if (!pam)
		return err_set(e, -EPERM, "the account %s cannot be checked; root should repair /etc/pam.d", user);
	r = pam_acct_mgmt(pam, PAM_SILENT);
	(void)pam_end(pam, r);
	if (r == PAM_SUCCESS || is_only_in_passwd(user))
		return 0;
	if (r == PAM_NEW_AUTHTOK_REQD)
		return err_set(e, -EPERM, "the password of %s has expired here; log in and change it", user);
	return err_set(e, -EPERM, "the account %s is locked or has expired here; ask this node's administrator", user);
}

struct pam_handle *account_open_session(const char *user)
{
	pam_handle_t *pam = start_pam(user);
	int r = pam ? pam_putenv(pam, "XDG_SESSION_CLASS=background") : PAM_ABORT;

	if (r == PAM_SUCCESS)
		r = pam_open_session(pam, PAM_SILENT);
	if (pam && r != PAM_SUCCESS)
		(void)pam_end(pam, r);
	return r == PAM_SUCCESS ? pam : nullptr;
}

void account_close_session(struct pam_handle *session)
{
	if (session)
		(void)pam_end(session, pam_close_session(session, PAM_SILENT));
}
