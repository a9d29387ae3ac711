/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pages of files that the guest has mapped. */
#ifndef GODWIT_HOME_FILE_PAGES_H
#define GODWIT_HOME_FILE_PAGES_H

#include "home/core/shepherd.h"

[[nodiscard]] int file_pages_give(struct shepherd *s, const uint8_t *body, size_t n); /* PAGE_REQUEST */

#endif
