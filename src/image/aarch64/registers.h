/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of this folder share. */
#ifndef GODWIT_IMAGE_AARCH64_REGISTERS_H
#define GODWIT_IMAGE_AARCH64_REGISTERS_H

#include "../image.h"
#include "../tracee.h"

#define RETURN_CODE "\x68\x11\x80\xd2" SYSCALL_CODE /* of a handler, in the vdso: mov x8, 139 */

/* One of the kernel's sets of registers, NT_*. The first gives its size. */
[[nodiscard]] ssize_t regset_get(pid_t pid, unsigned set, void *ret, size_t n);
[[nodiscard]] int regset_put(pid_t pid, unsigned set, const void *p, size_t n);

[[nodiscard]] int vectors_get(pid_t pid, struct vectors *ret);
[[nodiscard]] int vectors_put(pid_t pid, const struct vectors *v); /* -ENOEXEC: this machine has not that length */

bool stop_is_call_instruction(pid_t pid, uint64_t addr);

static inline bool regs_restart(const struct regs *r)
{
	return r->call != REG_NO_CALL && image_is_restart((int64_t)r->x[0]);
}

/* The first argument of the last call that the task has made; it stands at TRACEE_EVENT or TRACEE_GROUP. Newer
 * kernels give x0 instead. */
[[nodiscard]] int stop_last_argument(pid_t pid, uint64_t *ret);
/* The same if that call has ended with these registers, whose x0 is its result. 1; 0: nobody knows it any more. */
[[nodiscard]] int stop_ended_argument(struct tracee *t, const struct regs *r, uint64_t *ret);
[[nodiscard]] int stop_put_call(pid_t pid, uint64_t nr);

#endif
