/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sizes as people write them, on the command line, in settings and in scenarios. */
#ifndef GODWIT_BASE_SIZE_H
#define GODWIT_BASE_SIZE_H

/* Parses a decimal number that is not negative, with an optional unit: "4096", "1.5G", "512 MiB" or "2gb". Units are
 * powers of 1,024. Returns 0, or -EINVAL if the text is anything else or the value does not fit into 64 bits. */
[[nodiscard]] int size_parse(const char *text, long double *ret);

#endif
