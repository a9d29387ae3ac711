/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit-files tells of writes to /mfs that were answered ahead and are lost: files/loss.h. */
#include "node/report/lifecycle.h"
#include "methods.h"
#include "node/core/node.h"
#include "node/process/tty_notice.h"

#define COMMAND_MAX 64

void method_writes_lost(struct request *req)
{
	int64_t pid = 0, parent = 0, session = 0, uid = 0;
	const char *command = nullptr, *why = nullptr;

	if (req_int(req, "pid", true, 0, INT32_MAX, &pid) < 0 ||
	    req_int(req, "parent", true, 0, INT32_MAX, &parent) < 0 ||
	    req_int(req, "session", true, 0, INT32_MAX, &session) < 0 ||
	    req_int(req, "uid", true, 0, UINT32_MAX, &uid) < 0 ||
	    req_string(req, "command", true, COMMAND_MAX, &command) < 0 ||
	    req_string(req, "why", true, ERR_TEXT_MAX, &why) < 0)
		return;
	lifecycle_writes_lost(req->data, (pid_t)pid, (uid_t)uid, command, why);
	tty_notice_near(req->data, (struct say_address){(pid_t)pid, (pid_t)parent, (pid_t)session}, "%s", why);
	req_reply(req, json_object());
}
