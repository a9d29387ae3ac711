/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What an agent says behind its CPU's layout, in the xlayout of its LINK_HELLO. Older ones say less of it. */
#ifndef GODWIT_WIRE_HELLO_H
#define GODWIT_WIRE_HELLO_H

#include <stdint.h>

#include "direct.h"

struct link_cpus {
	uint16_t end; /* a guest gets only lower numbers for its CPU */
	uint8_t has_cid; /* and an mm_cid, for restartable sequences */
} __attribute__((packed));

struct agent_hello {
	uint8_t knows; /* LINK_KNOWS_*, the lowest byte */
	char boot[DIRECT_BOOT]; /* says that it knows of direct files */
	uint8_t knows_more[3];
	struct link_cpus cpus;
};

#endif
