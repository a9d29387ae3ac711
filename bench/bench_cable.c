/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A cable with a speed and a length, for kernels without netem: each packet that is routed into the device `cable`
 * comes out of it again later. It prints a line when the device is there, and ends with its standard input.
 *
 *   bench-cable MBIT US     MBIT in each direction, 0: no limit; a round trip takes US more
 *
 * One direction leads to the ports that listen, the other from them: for links, from home and to home. Nothing is lost.
 */
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define HEAD sizeof(struct virtio_net_hdr)
#define PACKET_MAX (HEAD + 65536) /* TCP's segments stay together, or copying them would take a processor */
#define PORTS (HEAD + 20) /* IPv4 without options */
#define FLAGS (PORTS + 13)
#define SYN 2
#define ACK 16
#define FRAMING 1.06 /* a frame of Ethernet with 1448 bytes of TCP takes 1538 */
#define SECOND 1000000000

struct packet {
	struct packet *next;
	uint64_t due_ns;
	size_t n;
	uint8_t bytes[PACKET_MAX];
};

static struct direction {
	struct packet *first, *last;
	uint64_t free_ns; /* the sender is busy until then */
} directions[2];
static struct packet *spare;
static double byte_ns;
static uint64_t way_ns;

static uint64_t now_ns(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * SECOND + (uint64_t)ts.tv_nsec;
}

static void fail(const char *what) __attribute__((noreturn));
static void fail(const char *what)
{
	perror(what);
	exit(1);
}

static int make_device(void)
{
	struct ifreq request = {.ifr_name = "cable", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, TUNSETIFF, &request) < 0 || ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) < 0)
		fail("/dev/net/tun");
	return fd;
}

static struct direction *direction_of(const struct packet *p)
{
	static bool listens[UINT16_MAX + 1];
	const uint8_t *ports = p->bytes + PORTS;
	unsigned from = ports[0] << 8 | ports[1], to = ports[2] << 8 | ports[3];

	if ((p->bytes[FLAGS] & (SYN | ACK)) == SYN) {
		listens[from] = false;
		listens[to] = true;
	}
	return &directions[listens[to]];
}

static void take_packet(int device)
{
	struct packet *p = spare ? spare : calloc(1, sizeof(*p));
	ssize_t n = p ? read(device, p->bytes, PACKET_MAX) : -1;
	uint64_t now = now_ns();
	struct direction *d;

	if (n < 0)
		fail("read");
	spare = p->next;
	d = direction_of(p);
	d->free_ns = (d->free_ns > now ? d->free_ns : now) + (uint64_t)((double)n * byte_ns);
	p->due_ns = d->free_ns + way_ns;
	p->n = (size_t)n;
	p->next = nullptr;
	*(d->first ? &d->last->next : &d->first) = p;
	d->last = p;
}

/* So long it is until the next one is due, but no more than `most_ns`. */
static uint64_t deliver_packets(int device, struct direction *d, uint64_t most_ns)
{
	for (struct packet *p; (p = d->first);) {
		uint64_t now = now_ns();

		if (p->due_ns > now)
			return p->due_ns - now < most_ns ? p->due_ns - now : most_ns;
		if (write(device, p->bytes, p->n) < 0)
			fail("write");
		d->first = p->next;
		p->next = spare;
		spare = p;
	}
	return most_ns;
}

int main(int argc, char **argv)
{
	struct pollfd fds[] = {{.events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
	double mbit;

	if (argc != 3) {
		(void)fputs("usage: bench-cable MBIT US\n", stderr);
		return 2;
	}
	mbit = strtod(argv[1], nullptr);
	byte_ns = mbit > 0 ? 8000 * FRAMING / mbit : 0;
	way_ns = strtoull(argv[2], nullptr, 10) * 1000 / 2;
	fds[0].fd = make_device();
	if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}) < 0)
		perror("bench-cable: packets will be late on a busy machine");
	(void)puts("ready");
	(void)fflush(stdout);
	while (!fds[1].revents) {
		uint64_t ns = SECOND - 1;

		if (fds[0].revents & POLLIN)
			take_packet(fds[0].fd);
		for (int i = 0; i < 2; i++)
			ns = deliver_packets(fds[0].fd, &directions[i], ns);
		if (ppoll(fds, 2, &(struct timespec){.tv_nsec = (long)ns}, nullptr) < 0)
			fail("ppoll");
	}
	return 0;
}
