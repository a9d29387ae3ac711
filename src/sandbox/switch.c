/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Many kernels lack netem, so a process takes each frame from its cable and passes it on later.
 * Promise: a port sends no faster than its speed, in order, and each frame takes half a round trip more. Must not:
 * take TCP's large segments apart: to copy them one by one would cost a processor.
 *
 * Senders are held back by a token bucket on their own end of the cable (net.c), as a network card would do it.
 */
#include "switch.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/sock.h"

#define FRAME_MAX (65536 + 256)
#define PORT_BYTES (4U << 20) /* wait at one port; further frames are dropped */
#define SOCKET_BYTES (32 << 20)
#define START_NS (10 * NSEC_PER_SEC)

struct frame {
	struct frame *next;
	uint64_t due_ns;
	size_t n; /* of both that follow */
	uint8_t bytes[]; /* struct virtio_net_hdr, and the frame */
};

struct port {
	int index; /* of its interface */
	uint8_t address[ETH_ALEN]; /* of its node, once that has sent something */
	struct frame *first, *last;
	size_t waiting; /* bytes */
	uint64_t free_ns; /* it is sending until then */
};

struct ethernet {
	struct sandbox_network network;
	int fd;
	unsigned n;
	struct port ports[SANDBOX_NODES_MAX];
};

/* What it would take on a wire, where each segment has headers of its own. */
static uint64_t wire_bytes(const uint8_t *bytes, size_t n)
{
	struct virtio_net_hdr h;

	memcpy(&h, bytes, sizeof(h));
	n -= sizeof(h);
	if (h.gso_type == VIRTIO_NET_HDR_GSO_NONE || !h.gso_size)
		return n + SANDBOX_FRAMING;
	return (uint64_t)n * (ETH_FRAME_LEN + SANDBOX_FRAMING) / h.gso_size;
}

static void enqueue(const struct ethernet *all, struct port *p, const uint8_t *bytes, size_t n, uint64_t came_ns)
{
	struct frame *f = p->waiting + n <= PORT_BYTES ? malloc(sizeof(*f) + n) : nullptr;

	if (!f)
		return;
	p->free_ns = MAX(p->free_ns, came_ns) + wire_bytes(bytes, n) * 8 * NSEC_PER_SEC / all->network.bits_per_s;
	*f = (struct frame){.due_ns = p->free_ns + all->network.round_trip_ns / 2, .n = n};
	memcpy(f->bytes, bytes, n);
	*(p->first ? &p->last->next : &p->first) = f;
	p->last = f;
	p->waiting += n;
}

/* A frame for an address that no port has shown goes to all others. */
static void forward(struct ethernet *all, int from, const uint8_t *bytes, size_t n, uint64_t came_ns)
{
	const uint8_t *to = bytes + sizeof(struct virtio_net_hdr);
	const struct port *only = nullptr;

	for (struct port *p = all->ports; p < all->ports + all->n; p++) {
		if (p->index == from)
			memcpy(p->address, to + ETH_ALEN, ETH_ALEN);
		if (!memcmp(p->address, to, ETH_ALEN))
			only = p;
	}
	for (struct port *p = all->ports; p < all->ports + all->n; p++)
		if (p->index != from && (!only || p == only))
			enqueue(all, p, bytes, n, came_ns);
}

/* By the kernel's stamp, so that the time which we need to wake up is a part of the delay. */
static uint64_t arrival_ns(struct msghdr *m)
{
	const struct cmsghdr *c = CMSG_FIRSTHDR(m);
	uint64_t real_ns = clock_real_ns(), now = clock_mono_ns(), ago_ns;
	struct timespec stamp;

	if (!c || c->cmsg_type != SCM_TIMESTAMPNS)
		return now;
	memcpy(&stamp, CMSG_DATA(c), sizeof(stamp));
	ago_ns = real_ns - ((uint64_t)stamp.tv_sec * NSEC_PER_SEC + (uint64_t)stamp.tv_nsec);
	return ago_ns < NSEC_PER_SEC ? now - ago_ns : now; /* else the clock has been set */
}

/* False: there was none. */
static bool receive(struct ethernet *all)
{
	static uint8_t bytes[FRAME_MAX];
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timespec))];
	struct sockaddr_ll from = {0};
	struct msghdr m = {.msg_name = &from,
			   .msg_namelen = sizeof(from),
			   .msg_iov = &(struct iovec){bytes, sizeof(bytes)},
			   .msg_iovlen = 1,
			   .msg_control = control,
			   .msg_controllen = sizeof(control)};
	ssize_t n = recvmsg(all->fd, &m, MSG_DONTWAIT);

	if (n >= (ssize_t)(sizeof(struct virtio_net_hdr) + ETH_HLEN) && !(m.msg_flags & MSG_TRUNC))
		forward(all, from.sll_ifindex, bytes, (size_t)n, arrival_ns(&m));
	return n >= 0;
}

/* Returns when its next frame is due. A cable that is cut takes none. */
static uint64_t send_due(int fd, struct port *p)
{
	struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = p->index};

	for (struct frame *f; (f = p->first); free(f)) {
		if (f->due_ns > clock_mono_ns())
			return f->due_ns;
		(void)!sendto(fd, f->bytes, f->n, MSG_DONTWAIT, (struct sockaddr *)&to, sizeof(to));
		p->first = f->next;
		p->waiting -= f->n;
	}
	return UINT64_MAX;
}

[[noreturn]] static void serve(struct ethernet *all)
{
	for (;;) {
		struct pollfd came = {.fd = all->fd, .events = POLLIN};
		bool more = receive(all);
		uint64_t next_ns = UINT64_MAX, now;

		for (unsigned i = 0; i < all->n; i++) {
			uint64_t due_ns = send_due(all->fd, &all->ports[i]);

			next_ns = MIN(next_ns, due_ns);
		}
		now = clock_mono_ns();
		if (!more && next_ns > now) {
			const struct timespec left = {(time_t)((next_ns - now) / NSEC_PER_SEC),
						      (long)((next_ns - now) % NSEC_PER_SEC)};

			(void)ppoll(&came, 1, next_ns == UINT64_MAX ? nullptr : &left, nullptr);
		}
	}
}

static int set(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value));
}

static int plug_in(struct ethernet *all, const struct sandbox *s)
{
	char path[SANDBOX_PATH_MAX];
	_cleanup_close_ int netns = -1;

	sandbox_netns_path(s, "wire", path, sizeof(path));
	netns = open(path, O_RDONLY | O_CLOEXEC);
	if (netns < 0 || setns(netns, CLONE_NEWNET) < 0)
		return -errno;
	for (unsigned i = 0; i < s->n; i++)
		all->ports[i].index = (int)if_nametoindex(s->nodes[i].name);
	all->fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
	if (all->fd < 0 || set(all->fd, SOL_PACKET, PACKET_VNET_HDR, 1) < 0 ||
	    set(all->fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, 1) < 0 ||
	    set(all->fd, SOL_SOCKET, SO_TIMESTAMPNS, 1) < 0 ||
	    set(all->fd, SOL_SOCKET, SO_RCVBUFFORCE, SOCKET_BYTES) < 0 ||
	    set(all->fd, SOL_SOCKET, SO_SNDBUFFORCE, SOCKET_BYTES) < 0)
		return -errno;
	return 0;
}

/* Keeps no descriptor of its caller, who may wait for the end of a pipe, nor the sandbox's lock. */
[[noreturn]] static void become_switch(const struct sandbox *s, int told)
{
	static struct ethernet all;
	int r;

	if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}) < 0)
		(void)dprintf(STDERR_FILENO, "godwit: without a real-time priority, the network is slower while "
					     "the machine is busy\n");
	(void)prctl(PR_SET_TIMERSLACK, 1);
	(void)prctl(PR_SET_NAME, "sandbox-switch");
	(void)signal(SIGTERM, SIG_DFL);
	if (setsid() < 0 || chdir("/") < 0 || dup2(told, 0) < 0 || close_range(1, ~0U, 0) < 0)
		_exit(1);
	all = (struct ethernet){.network = s->network, .n = s->n};
	r = plug_in(&all, s);
	if (write(0, &r, sizeof(r)) < 0 || r < 0)
		_exit(1);
	serve(&all);
}

int switch_start(const struct sandbox *s, struct err *e)
{
	_cleanup_close_ int told = -1;
	int ends[2], r = -EIO;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return err_set(e, -errno, "pipe: %s", strerror(errno));
	told = ends[0];
	(void)fflush(nullptr);
	pid = fork();
	if (pid == 0)
		become_switch(s, ends[1]);
	(void)close(ends[1]);
	if (pid > 0 && sock_wait(told, POLLIN, clock_mono_ns() + START_NS) > 0)
		(void)!read(told, &r, sizeof(r));
	return r < 0 ? err_set(e, r, "the switch for --network cannot be started: %s", strerror(-r)) : 0;
}
