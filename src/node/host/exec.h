/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Remote execution, seen from the node where commands run. */
#ifndef GODWIT_NODE_EXEC_H
#define GODWIT_NODE_EXEC_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "wire/wire.h"
#include "node/core/config.h"

struct exec_session;
struct exec_stranger;
struct loop_watch;
struct node;
struct peer;

struct exec_sent { /* commands that this node has sent lately, while nobody's load shows them yet */
	char name[NODE_NAME_MAX + 1];
	uint64_t since_ns;
	unsigned count;
};

struct exec_state {
	struct exec_session *sessions; /* executors here */
	struct exec_stranger *strangers;
	unsigned n_sessions, n_strangers;
	struct loop_watch *watch;
	int fd; /* exec.sock */
	struct exec_sent sent[64];
};

[[nodiscard]] int exec_open_socket(struct node *n, struct err *e); /* exec.sock, while it may be made */
void exec_open(struct node *n, struct peer *p, const struct wire_peer_exec_open *m); /* there */
void exec_ready(struct node *n, struct peer *p, const struct wire_peer_exec_ready *m); /* here */
/* Is it an executor's link? Then fd is taken over. */
bool exec_link(struct node *n, int fd, uint64_t link_id);
[[nodiscard]] int exec_open_removed(struct node *n, struct err *e); /* link/removed.h; while we may make a file */
void exec_note_address(const struct node *n); /* ours or a peer's has changed: users' new commands get new links */
void exec_close(struct node *n); /* executors that would be refused now take no more commands; those that run go on */
/* Those that still have commands then, and those of clients outside of the cluster. */
void exec_each_last(struct node *n, void (*fn)(struct node *n, uid_t uid, void *arg), void *arg);
/* For a client outside of the cluster: answered by client_ready() with the same id. */
void exec_open_client(struct node *n, uint64_t client, const char *user, uid_t uid, uint64_t id);
void exec_end_client(struct node *n, uint64_t client); /* ends its commands; 0: those of all clients */
void exec_end_node(struct node *n, const char *name); /* those of the users of that node */
void exec_free(struct node *n);

#endif
