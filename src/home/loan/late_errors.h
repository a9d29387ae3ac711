/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Errors of writes that the guest has been told were done. */
#ifndef GODWIT_HOME_LATE_ERRORS_H
#define GODWIT_HOME_LATE_ERRORS_H

#include "home/core/shepherd.h"

bool late_errors_have(struct shepherd *s, int fd); /* then its writes have to come here */
void late_errors_note(struct shepherd *s, int fd, int error); /* -errno */
void late_errors_before(struct deputy *d); /* its call is about to be made, with d->call.args */
int64_t late_errors_result(struct deputy *d, int64_t ret); /* what the guest is to hear of a call that returned ret */
void late_errors_tell_owner(struct shepherd *s); /* of all: no call can fail for them any more */
bool late_errors_spoil_end(const struct shepherd *s); /* unless a call reports them, it must end with a failure */
uint64_t late_errors_status(uint64_t status); /* with which it then ends, if it exits with this one */
void late_errors_tell_daemon(struct shepherd *s); /* what godwitd has yet to hear */
void late_errors_forget(struct shepherd *s); /* in the shepherd of a child: they are its maker's */

#endif
