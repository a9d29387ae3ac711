/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where in the stub or in a patched entry a thread stands; for vdso_leave() of ../vdso.h. */
#ifndef GODWIT_IMAGE_X86_64_VDSO_PLACES_H
#define GODWIT_IMAGE_X86_64_VDSO_PLACES_H

#include "../vdso.h"

enum vdso_function { VDSO_GETTIME, VDSO_GETTIMEOFDAY, VDSO_TIME, VDSO_GETRANDOM };

/* VDSO_RESTART: continue at *ret_entry as if just called; VDSO_RETURN: the function is done, return to the caller;
 * VDSO_OUTSIDE: rip lies in neither. */
enum vdso_place { VDSO_OUTSIDE, VDSO_RESTART, VDSO_RETURN };
enum vdso_place vdso_stub_place(const struct vdso_copy *c, uint64_t rip, uint64_t *ret_entry);
/* The same for patched entries, given the 15 bytes around rip (from rip - 7 on). */
#define VDSO_ENTRY_SIZE 8
enum vdso_place vdso_place(const uint8_t around[2 * VDSO_ENTRY_SIZE - 1], uint64_t rip, uint64_t *ret_entry);

#endif
