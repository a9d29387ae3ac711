/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The control socket: clients, varlink framing, requests and their replies.
 * Promise: a slow, silent or babbling client costs a bounded buffer and no other client's time. Every request is
 * answered exactly once, unless its client is gone. No input ends the daemon. An answer runs no callback, so its caller
 * finds all state unchanged.
 * Must not: know what the methods do; they are in the table that control_open() gets.
 */
#ifndef GODWIT_NODE_CONTROL_H
#define GODWIT_NODE_CONTROL_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"

#define CONTROL_REQUEST_MAX (64 * 1024)
#define CONTROL_REPLY_MAX (32 * 1024 * 1024) /* This is enough for 30,000 processes. */
#define CONTROL_SLOTS_MAX 32768 /* This bounds all connections, as does half of the daemon's limit of open files. */
#define CONTROL_CLIENTS_MAX 8192 /* This and the next two limits do not count the connections of waiting jobs. */
#define CONTROL_CLIENTS_ROOT 16 /* Root may have so many more. */
#define CONTROL_CLIENTS_PER_USER 4096
/* The clients of one user may have so many bytes of requests and replies buffered. */
#define CONTROL_USER_BYTES (256U << 20)
/* A connection that is idle for so long may lose its slot to another. */
#define CONTROL_SILENT_NS (1ULL * 1000000000ULL)
#define CONTROL_REQUEST_NS (60ULL * 1000000000ULL) /* A request may take so long from its first byte to its last. */

struct loop;
struct control;
struct control_client;

/* A request lives from its arrival until req_reply(), req_refuse() or another final answer frees it. */
struct request {
	struct control_client *client; /* nullptr: the client has gone, and answers are dropped. */
	void *data; /* This is the argument of control_open(). */
	json_t *params; /* The request owns this object. */
	pid_t pid; /* The client had this pid when it connected. */
	uid_t uid;
	bool more, oneway;
	struct lookup *found; /* The method has had this name resolved: see cluster/lookup.h. */
	/* The loop calls this once if the client goes before the final answer. The callback may give that answer
	 * itself. */
	void (*gone)(struct request *req, void *arg);
	void *gone_arg;
	void (*part)(struct request *req, void *gone_arg); /* See req_go_on(). */
};

enum control_access { ACCESS_ALL, ACCESS_ADMIN };

struct control_method {
	const char *name; /* The name is given in full, as "org.godwit.Nodes". */
	void (*fn)(struct request *req); /* The method answers now or later. */
	enum control_access access;
	bool needs_more;
};

/* Listens on path, with mode 0666. The table `methods` ends with a nullptr name, and stays the caller's. Besides root,
 * the user `admin` may use ACCESS_ADMIN. `interface` is the varlink description. Returns 0 or -errno. */
[[nodiscard]] int control_open(struct loop *loop, const char *path, const struct control_method *methods, void *data,
			       uid_t admin, const char *interface, struct control **ret, struct err *e);
void control_free(struct control *c); /* Accepts nullptr. Requests under way lose their client. */
void control_hold(struct control *c, bool held); /* While the socket is held, new clients wait in its queue. */
unsigned control_clients(const struct control *c);

/* These functions give the final answer, and free req. They take over `reply`, which is nullptr if it has no parameters
 * or memory is short. */
void req_reply(struct request *req, json_t *reply);
void req_refuse(struct request *req, unsigned reason, const char *fmt, ...) _printf_(3, 4);
/* Refuses with e->reason, or with "internal" if e has none. */
void req_refuse_err(struct request *req, const struct err *e);
void req_invalid(struct request *req, const char *parameter);
/* A final answer that takes long to make is sent in parts, each in a turn of its own. req_write() sends a piece of the
 * text, and req_go_on() has `part` called in the client's next turn, unless the client goes. The last piece ends with a
 * NUL, and req_answered() follows it. If p is nullptr, memory is short, and the connection ends. */
void req_write(struct request *req, const void *p, size_t n);
void req_go_on(struct request *req, void (*part)(struct request *req, void *gone_arg));
/* Lends the client's socket, for a final answer that another process writes. Returns -EAGAIN if earlier answers are
 * still waiting, and -EPIPE if no answer is wanted. */
[[nodiscard]] int req_socket(const struct request *req);
void req_answered(struct request *req); /* Frees the request, and sends nothing. */
/* Sends a reply that is not the last, and takes over `reply`. */
void req_continue(struct request *req, json_t *reply);

/* Declares that the request is a job that may wait for long. Until the final answer, its connection then counts apart:
 * one user's jobs get three quarters of the slots, and all jobs seven eighths. Returns 0, or -EBUSY after refusing req
 * with REASON_NODE_FULL. */
[[nodiscard]] int req_join_queue(struct request *req);

/* Returns true if kill(2) would let the client signal a process with these real and saved user ids. */
bool req_may_kill(const struct request *req, uid_t real, uid_t saved);

/* These functions read a parameter into *ret, which stays untouched if an optional one is absent or null. They return
 * 0, or -EINVAL after answering req with InvalidParameter. */
[[nodiscard]] int req_string(struct request *req, const char *name, bool needed, size_t max, const char **ret);
[[nodiscard]] int req_int(struct request *req, const char *name, bool needed, int64_t min, int64_t max, int64_t *ret);
[[nodiscard]] int req_bool(struct request *req, const char *name, bool needed, bool *ret);

/* Searches the n bytes for one complete message. Returns its length with the NUL, and in *ret an object with a string
 * "method", which the caller owns. Returns 0 if the message is incomplete, and -EBADMSG if it is no such object. */
[[nodiscard]] ssize_t control_frame(const char *p, size_t n, json_t **ret);

#endif
