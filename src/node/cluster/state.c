/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores what survives a restart: the keys, node.json (name, address, port, settings) and peers.json (known nodes).
 * Promise: a crash leaves the old or the new content, and the command line overrides a file. Must not: fail over a
 * damaged node.json or peers.json, which can be made anew.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "absent.h"
#include "address.h"
#include "base/file.h"
#include "base/log.h"
#include "node/core/config.h"
#include "node/core/json.h"
#include "node/core/key_monitor.h"
#include "node/core/node.h"
#include "peers.h"
#include "node/core/speed.h"
#include "state.h"

#define CPU_MODEL_MAX 96
#define FILE_MAX (4U << 20)

static json_t *load_json(const struct node *n, const char *name, const char *loss)
{
	_cleanup_free_ char *text = nullptr;
	char path[300];
	json_t *doc;
	int r;

	(void)snprintf(path, sizeof(path), "%s/%s", n->cfg.state_dir, name);
	r = file_read_all(path, FILE_MAX, &text, nullptr);
	doc = r < 0 ? nullptr : json_loads(text, 0, nullptr);
	if (r == 0 && !doc)
		log_warn("%s is damaged, so %s", path, loss);
	return doc;
}

static int save_json(const struct node *n, const char *name, json_t *doc)
{
	_cleanup_free_ char *text = doc ? json_dumps(doc, JSON_INDENT(1)) : nullptr;
	char path[300];

	json_decref(doc);
	if (!text)
		return -ENOMEM;
	(void)snprintf(path, sizeof(path), "%s/%s", n->cfg.state_dir, name);
	return file_write_atomic(path, text, strlen(text), 0600);
}

/* Host names may have characters that node names do not. */
static void host_name(char *buf, size_t cap)
{
	size_t i;

	if (gethostname(buf, cap) < 0)
		buf[0] = '\0';
	buf[cap - 1] = '\0';
	buf[strcspn(buf, ".")] = '\0';
	for (i = 0; buf[i]; i++)
		if (!((buf[i] >= 'a' && buf[i] <= 'z') || (buf[i] >= 'A' && buf[i] <= 'Z') ||
		      (buf[i] >= '0' && buf[i] <= '9') || buf[i] == '-'))
			buf[i] = '-';
	if (!config_name_ok(buf))
		(void)snprintf(buf, cap, "node");
}

static json_t *model_text(void)
{
	char model[CPU_MODEL_MAX];

	speed_cpu_model(model, sizeof(model));
	return json_text(model);
}

/* The best measured speed is kept, so that a restart under load changes nothing. Another processor starts afresh. */
static void load_speed(struct node *n, const json_t *doc)
{
	char model[CPU_MODEL_MAX] = "", here[CPU_MODEL_MAX];
	int64_t speed = json_get_int(doc, "speed", 0);

	json_get_text(doc, "cpu_model", model, sizeof(model));
	speed_cpu_model(here, sizeof(here));
	if (!strcmp(model, here) && speed > 0 && speed <= INT32_MAX)
		n->speed = (uint32_t)speed;
}

void state_find_name(struct node *n)
{
	if (*n->cfg.name)
		(void)snprintf(n->name, sizeof(n->name), "%s", n->cfg.name);
	else
		host_name(n->name, sizeof(n->name) - 1);
}

void state_forget(struct node *n)
{
	state_find_name(n);
	n->port = n->cfg.port ? n->cfg.port : NODE_PORT;
	n->address[0] = n->given[0] = '\0';
	n->given_far = n->given_unknown = n->stay = n->blocked = n->expelled = false;
	address_choose(n);
}

static void load_address(struct node *n, const json_t *doc)
{
	json_get_text(doc, "address", n->address, sizeof(n->address));
	json_get_text(doc, "given", n->given, sizeof(n->given));
	n->given_far = json_is_true(json_object_get(doc, "given_far"));
	n->given_unknown = !json_object_get(doc, "given");
}

/* Loads the node's name, address and port. A node in no cluster stores them too, but they mean nothing there. */
static void load_place(struct node *n, const json_t *doc)
{
	json_int_t port = json_get_int(doc, "port", n->port);
	char name[sizeof(n->name)] = "";

	json_get_text(doc, "name", name, sizeof(name) - 1);
	if (config_name_ok(name))
		memcpy(n->name, name, sizeof(name));
	load_address(n, doc);
	n->port = port > 0 && port <= UINT16_MAX ? (uint16_t)port : NODE_PORT;
}

int state_check_readable(const struct node *n, struct err *e)
{
	static const char *const names[] = {"ca.crt",       "node.crt",     "node.json",     "peers.json",
					    "members.json", "clients.json", "families.json", "auto.json"};
	char path[300];

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", n->cfg.state_dir, names[i]);
		if (faccessat(AT_FDCWD, path, R_OK, AT_EACCESS) < 0 && errno == EACCES)
			return err_set(e, -EACCES, "the daemon's user may not read %s: run chown -R %u %s", path,
				       n->uid, n->cfg.state_dir);
	}
	return 0;
}

static int load_keys(struct node *n, struct err *e)
{
	int r = key_monitor_load(n, e);

	if (r < 0 && r != -ENOENT && keys_check_library(e) < 0)
		return e->code;
	if (r == -EINVAL)
		return err_prefix(e, "restore the keys in %s from a backup, or delete node.key there and join again",
				  n->cfg.state_dir);
	return r == -ENOENT ? 0 : r;
}

int state_load(struct node *n, struct err *e)
{
	const struct node_config *c = &n->cfg;
	json_t *doc;

	if (load_keys(n, e) < 0)
		return e->code;
	e->code = 0;
	state_forget(n);
	doc = load_json(
	    n, "node.json",
	    "the node forgets its port, its address, and whether it was blocked or told to keep its processes");
	if (doc) {
		if (n->keys)
			load_place(n, doc);
		n->stay = json_is_true(json_object_get(doc, "stay"));
		n->blocked = json_is_true(json_object_get(doc, "blocked"));
		n->expelled = n->blocked && json_is_true(json_object_get(doc, "expelled"));
		load_speed(n, doc);
		json_decref(doc);
	}
	/* In a cluster the name is that of the certificate, whatever has become of node.json. */
	if (n->keys)
		(void)snprintf(n->name, sizeof(n->name), "%s", link_identity_name(keys_identity(n->keys)));
	if (*c->name && n->keys && strcmp(c->name, n->name) != 0)
		log_warn("this node stays %s; to call it %s, run godwit leave and join again", n->name, c->name);
	if (c->port)
		n->port = c->port;
	address_choose(n);
	return 0;
}

int state_save(const struct node *n, struct err *e)
{
	json_t *doc = json_pack("{s:s, s:s, s:i, s:b, s:b, s:b, s:i, s:o}", "name", n->name, "address", n->address,
				"port", n->port, "stay", n->stay, "blocked", n->blocked, "expelled", n->expelled,
				"speed", (int)n->speed, "cpu_model", model_text());
	int r;

	if (doc && !n->given_unknown)
		(void)json_object_update_new(doc,
					     json_pack("{s:s, s:b}", "given", n->given, "given_far", n->given_far));
	r = save_json(n, "node.json", doc);
	return r < 0 ? err_set(e, r, "the settings cannot be written to %s: %s", n->cfg.state_dir, strerror(-r)) : 0;
}

static void add_node(json_t *list, const char *name, const char *address, uint16_t port)
{
	(void)json_array_append_new(
	    list, json_pack("{s:s, s:o, s:i}", "name", name, "address", json_text(address), "port", port));
}

void state_save_peers(const struct node *n)
{
	struct policy_node_view v;
	json_t *list = json_array(), *absent = json_array();
	unsigned cursor = 0;

	while (policy_node_next(n->policy, &cursor, &v))
		if (v.health != POLICY_SELF && !v.left)
			add_node(list, v.node->name, v.node->address, v.node->port);
	for (const struct absent *a = n->absent; a; a = a->next)
		add_node(absent, a->name, a->address, a->port);
	/* Some peers of the last run have not been met in this one. */
	for (const struct peer *p = n->peers; p; p = p->next)
		if (!p->left && !policy_node_find(n->policy, p->name, &v))
			add_node(absent, p->name, p->address, p->port);
	if (save_json(n, "peers.json", json_pack("{s:o, s:o}", "nodes", list, "absent", absent)) < 0)
		log_warn("peers.json cannot be written to %s", n->cfg.state_dir);
}

static uint16_t read_node(json_t *v, char name[static NODE_NAME_MAX + 1], char address[static NODE_NAME_MAX + 1])
{
	name[0] = address[0] = '\0';
	json_get_text(v, "name", name, NODE_NAME_MAX + 1);
	json_get_text(v, "address", address, NODE_NAME_MAX + 1);
	return (uint16_t)json_get_int(v, "port", 0);
}

/* Each node of the last run is pinged, and its answer makes it known to the planner. */
void state_load_peers(struct node *n)
{
	json_t *doc = load_json(n, "peers.json", "the node waits until another one finds it"), *v;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	struct peer *p;
	uint16_t port;
	size_t i;

	json_array_foreach(json_object_get(doc, "nodes"), i, v)
	{
		port = read_node(v, name, address);
		p = peer_get(n, name, address, port);
		if (p)
			peer_ping(p);
	}
	json_array_foreach(json_object_get(doc, "absent"), i, v)
	{
		port = read_node(v, name, address);
		absent_note(n, name, address, port);
	}
	json_decref(doc);
}
