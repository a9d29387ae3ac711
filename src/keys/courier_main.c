/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-courier: serves one connection by which a node joins (carry.h). godwit-keys is at descriptor 0, godwitd at 1.
 * Promise: before it reads from the network it has no capability, and can open neither a file nor a connection.
 */
#include <sys/prctl.h>
#include <unistd.h>
#include "base/log.h"
#include "base/sock.h"
#include "carry.h"
#include "link/link.h"
#include "privilege/own_filter.h"

int main(void)
{
	struct wire_msg order;
	struct err e = {0};
	uint8_t bytes[128];
	int outside = -1;
	ssize_t n;

	log_open("godwit-courier", LOG_INFO_);
	(void)prctl(PR_SET_DUMPABLE, 0);
	link_warm(); /* OpenSSL reads its configuration */
	if (own_filter_drop_and_enter(OWN_COURIER, &e) < 0) {
		log_error("%s", e.text);
		return 1;
	}
	n = sock_recv_fd(STDIN_FILENO, bytes, sizeof(bytes), &outside);
	if (n <= 0 || outside < 0 || wire_frame_decode(&order, bytes, (size_t)n) < 0 || order.type != WIRE_KEYS_CARRY) {
		log_error("it has no order from godwit-keys");
		return 2;
	}
	carry(&order.keys_carry, STDIN_FILENO, outside, STDOUT_FILENO);
	return 0;
}
