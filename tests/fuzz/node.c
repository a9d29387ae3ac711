/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The whole daemon, and what it is told by others than users. It has no network.
 * Input: a digit and the text of that file of the state directory; or steps of three letters:
 *
 *   p K V   take the K-th message of daemons, its V-th sample     c A B   its byte at A is B
 *   h K V   the same of helpers                                   1 . .   a second passes
 *   g . .   it is the other node's greeting                       b A B   a stranger of kind A sends it, as id B
 *   n . .   the other node sends it                               s . .   a shepherd does; a . .   an agent
 *
 * Must hold: the daemon lives, and no file gives it another name or no port.
 */
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include "lib/daemon.h"
#include "link/disk_file.h"
#include "node/cluster/conns.h"

struct sample {
	struct wire_msg msg;
	const uint8_t *bytes; /* the frame, with its header */
	size_t n;
};

#include "wire_samples.h"

#define FRAME_MAX 4096
#define SECONDS_MOST 2 /* in one input, as each costs more than all its messages */
#ifdef __clang__
#define UNWATCHED __attribute__((no_sanitize("coverage")))
#else
#define UNWATCHED
#endif

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

/* ---- files ------------------------------------------------------------------------------------------------------- */

static void load_node(void)
{
	static struct node other;
	struct err e = {0};

	other = (struct node){.cfg = me.cfg, .keys_fd = -1};
	daemon_must(state_load(&other, &e), e.text);
	if (strcmp(other.name, me.name) != 0 || !other.port)
		abort();
	keys_free(other.keys);
}

static void load_peers(void)
{
	state_load_peers(&me);
}

/* Only those of this boot are looked at. */
static void load_families(void)
{
	char path[100], boot[64] = "";
	json_t *doc;

	(void)snprintf(path, sizeof(path), "%s/families.json", daemon_dir);
	(void)!file_read_small("/proc/sys/kernel/random/boot_id", boot, sizeof(boot));
	doc = json_load_file(path, 0, nullptr);
	if (json_object_set_new(doc, "boot", json_stringn(boot, strcspn(boot, "\n"))) == 0)
		(void)json_dump_file(doc, path, 0);
	json_decref(doc);
	families_load(&me);
}

static void load_helpers(void)
{
	struct err e = {0};

	helpers_close(&me);
	daemon_must(helpers_open(&me, &e), e.text);
}

static void load_clients(void)
{
	clients_free(&me);
	clients_load(&me);
}

static void load_members(void)
{
	struct err e = {0};

	members_free(&me);
	daemon_must(members_load(&me, &e), e.text);
}

static void load_day(void)
{
	day_open(&me);
	day_close(&me);
}

static const struct {
	const char *name;
	void (*load)(void);
} files[] = {
    {"node.json", load_node},       {"peers.json", load_peers},     {"families.json", load_families},
    {"helpers.json", load_helpers}, {"clients.json", load_clients}, {"members.json", load_members},
    {"day.json", load_day},
};

static void load(size_t file, const uint8_t *p, size_t n)
{
	char path[100];
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/%s", daemon_dir, files[file].name);
	f = fopen(path, "we");
	if (!f || fwrite(p, 1, n, f) != n || fclose(f) != 0)
		abort();
	files[file].load();
	(void)unlink(path);
}

/* ---- messages ---------------------------------------------------------------------------------------------------- */

static uint8_t frame[FRAME_MAX];
static size_t frame_n;
static unsigned seconds;
static int helper[2] = {-1, -1};

static unsigned type_of(const struct sample *s)
{
	struct wire_header h;

	return wire_header_decode(s->bytes, &h) == 0 ? h.type : 0;
}

/* Its comparisons would tell the fuzzer nothing, at a high price. */
UNWATCHED static void take_sample(unsigned type, unsigned which)
{
	static unsigned types[ARRAY_SIZE(samples)];
	const struct sample *found[8];
	size_t n = 0;

	for (size_t i = 0; !types[ARRAY_SIZE(samples) - 1] && i < ARRAY_SIZE(samples); i++)
		types[i] = type_of(&samples[i]);
	for (size_t i = 0; i < ARRAY_SIZE(samples) && n < ARRAY_SIZE(found); i++) {
		if (types[i] == type && samples[i].n <= FRAME_MAX)
			found[n++] = &samples[i];
	}
	frame_n = n ? found[which % n]->n : 0;
	if (n)
		memcpy(frame, found[which % n]->bytes, frame_n);
}

const char *__wrap_link_peer_name(const struct link *l);
const char *__wrap_link_peer_name(const struct link *l)
{
	return "n2";
}

/* As if it had greeted. A handshake would take longer than all else, so what is sent goes nowhere. */
static struct conn *connect_n2(void)
{
	struct peer *n2 = peer_get(&me, "n2", "127.0.0.1", 1);
	struct disk_file *sink;
	struct conn *c;

	if (!n2 || n2->in)
		return n2 ? n2->in : nullptr;
	c = conn_new(&me, eventfd(0, EFD_CLOEXEC), CONN_OPEN, 0);
	daemon_must(disk_file_create(&sink, "/var/tmp", DISK_HALF, 0, &(struct err){}), "a file");
	daemon_must(c ? link_new_file(&c->link, sink) : -ENOMEM, "a link");
	loop_remove(take_ptr(c->deadline));
	c->peer = n2;
	n2->in = c;
	return c;
}

static void node_sends(bool greets)
{
	struct conn *c = frame_n ? connect_n2() : nullptr;
	struct wire_header h;
	struct err e = {0};

	if (!c || wire_header_decode(frame, &h) < 0)
		return;
	if (greets)
		c->state = CONN_HELLO;
	if (peers_frame(c, &h, frame + WIRE_HEADER_SIZE, &e) < 0 && conn_alive(&me, c))
		conn_fail(c, &e);
}

static void stranger_sends(uint8_t kind, uint8_t id)
{
	uint8_t preamble[WIRE_PREAMBLE_SIZE];
	int pair[2];

	wire_preamble_encode(&(struct wire_preamble){.version = WIRE_PROTOCOL + (id == 255), .kind = kind, .id = id},
			     preamble);
	daemon_must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), "sockets");
	(void)!write(pair[1], preamble, sizeof(preamble));
	(void)!write(pair[1], frame, frame_n);
	(void)close(pair[1]);
	daemon_must(conn_new(&me, pair[0], CONN_PREAMBLE, EPOLLIN) ? 0 : -ENOMEM, "a connection");
}

/* The shepherd's process is ourselves: the daemon sends no signal but by its launcher. */
static void helper_sends(bool agent)
{
	struct wire_helper_hello m = {.kind = agent ? HELPER_AGENT : HELPER_SHEPHERD,
				      .state = HELPER_AWAY,
				      .pid = getpid(),
				      .home = wire_str(agent ? "n2" : "me"),
				      .host = wire_str(agent ? "me" : "n2")};
	struct proc_stat st;
	char path[100];
	struct buf b;

	if (helper[agent] < 0) {
		(void)snprintf(path, sizeof(path), "%s/helper.sock", daemon_dir);
		helper[agent] = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
		daemon_must(proc_read_stat(getpid(), &st), "/proc");
		m.start_time = agent ? 0 : st.start_time;
		buf_init(&b, 0);
		daemon_must(wire_helper_hello_encode(&m, &b), "the greeting");
		(void)!send(helper[agent], buf_head(&b), b.len, MSG_NOSIGNAL);
		buf_release(&b);
	}
	(void)!send(helper[agent], frame, frame_n, MSG_NOSIGNAL);
}

static void step(uint8_t what, uint8_t a, uint8_t b)
{
	if (what == 'p' || what == 'h')
		take_sample(what == 'p' ? WIRE_PEER_HELLO + a % 32U : WIRE_HELPER_HELLO + a % 64U, b);
	else if (what == 'c' && frame_n > WIRE_HEADER_SIZE)
		frame[WIRE_HEADER_SIZE + a % (frame_n - WIRE_HEADER_SIZE)] = b;
	else if (what == 'n' || what == 'g')
		node_sends(what == 'g');
	else if (what == 'b')
		stranger_sends(a, b);
	else if (what == 's' || what == 'a')
		helper_sends(what == 'a');
	else if (what == '1' && seconds++ < SECONDS_MOST)
		daemon_second();
	else if (what)
		return;
	for (int i = 0; i < 2 && what != 'p' && what != 'h' && what != 'c'; i++)
		daemon_must(loop_once(me.loop, 0), "the loop");
}

static void finish(void)
{
	daemon_down();
}

/* Files and messages name addresses, where the daemon would look for nodes. */
static void begin(void)
{
	struct err e = {0};
	char path[100];

	daemon_up();
	(void)atexit(finish);
	if (unshare(CLONE_NEWNET) < 0 && unshare(CLONE_NEWUSER | CLONE_NEWNET) < 0) {
		(void)printf("SKIP: needs a network namespace of its own: %s\n", strerror(errno));
		exit(77);
	}
	(void)snprintf(path, sizeof(path), "%s/helper.sock", daemon_dir);
	me.helper_fd = sock_listen_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, &e);
	daemon_must(me.helper_fd, e.text);
	daemon_must(helpers_open(&me, &e), e.text);
	load_members();
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	if (!me.loop)
		begin();
	daemon_knows_n2();
	frame_n = seconds = 0;
	if (n && (size_t)(*p - '0') < ARRAY_SIZE(files))
		load((size_t)(*p - '0'), p + 1, n - 1);
	else
		for (size_t at = 0; at + 3 <= n && at < 120; at += 3)
			step(p[at], p[at + 1], p[at + 2]);
	for (size_t i = 0; i < ARRAY_SIZE(helper); i++) {
		if (helper[i] >= 0)
			(void)close(take_fd(&helper[i]));
	}
	step(0, 0, 0);
	for (struct peer *q = me.peers, *next; q; q = next) {
		next = q->next;
		if (strcmp(q->name, "n2") != 0)
			peer_drop(q);
	}
	return 0;
}
