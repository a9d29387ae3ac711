/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The version of the link between shepherd and agent. Both use the lower of their two. The agent tells its own in the
 * xlayout of its LINK_HELLO, behind its CPU's layout; the shepherd answers with LINK_LASTS and LINK_VERSION.
 */
#ifndef GODWIT_WIRE_HELLO_H
#define GODWIT_WIRE_HELLO_H

#include <stdint.h>

#include "direct.h"

enum link_version {
	LINK_PLAIN, /* Godwit 0.1.0, whose agents send no xlayout */
	LINK_LASTING, /* 0.1.1: survives its connection; guard pages, locked and shared memory, young children */
	LINK_LOANS, /* loans, cached answers, and the calls with the flag `newer` */
	LINK_NEWEST = LINK_LOANS
};

struct link_cpus {
	uint16_t end; /* a guest gets only lower numbers for its CPU */
	uint8_t has_cid; /* and an mm_cid, for restartable sequences */
} __attribute__((packed));

struct agent_hello {
	uint8_t of_0_1_1; /* not 0 in that release, whose shepherds take 0 for LINK_LASTING */
	char boot[DIRECT_BOOT]; /* its kernel's boot id; zeros: not known */
	uint8_t version; /* enum link_version, unless it is of that release */
	uint8_t unused[2];
	struct link_cpus cpus;
};

#endif
