/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is where in the image of a vdso, which may come from another node. */
#ifndef GODWIT_IMAGE_VDSO_SYMBOLS_H
#define GODWIT_IMAGE_VDSO_SYMBOLS_H

#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"

struct vdso_range { /* inside the image */
	size_t from, to;
};

/* Each gives 1; 0: it has none; -EPROTO: it is not an ELF file that we understand. */
[[nodiscard]] int vdso_find_function(const uint8_t *image, size_t n, const char *name, struct vdso_range *ret,
				     struct err *e);
[[nodiscard]] int vdso_find_code(const uint8_t *image, size_t n, struct vdso_range *ret, struct err *e); /* .text */

#endif
