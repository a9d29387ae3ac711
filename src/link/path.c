/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See path.h. The rate leaves out the times in which the sender has nothing to send: net/ipv4/tcp_rate.c, from Linux
 * 4.9 on. The C library's struct tcp_info lacks both fields, and its header conflicts with the kernel's.
 */
#include "path.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "../base/clock.h"

struct path path_of(int fd)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0 || info.tcpi_min_rtt == UINT32_MAX)
		return (struct path){0};
	return (struct path){info.tcpi_delivery_rate, info.tcpi_min_rtt * NSEC_PER_USEC, info.tcpi_retransmits,
			     info.tcpi_snd_mss};
}
