/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's address; see address.h. */
#include "address.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "base/log.h"
#include "base/sock.h"
#include "node/core/config.h"
#include "conns.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "peers.h"
#include "state.h"
#include "node/process/measure.h"

/* Nobody's addresses (RFC 5737, RFC 3849): what the default route leads to. */
static const char *const anywhere[] = {"192.0.2.1", "2001:db8::1"};

#define DOCKER_ID_LETTERS 12
#define PEERS_TRIED 16 /* whose routes are looked at */

static_assert(ADDRESS_MAX == NODE_NAME_MAX + 1, "an address has the room of a name on the wire");

/* ---- texts ------------------------------------------------------------------------------------------------- */

static bool parse_address(const char *text, struct sockaddr_storage *ret)
{
	struct sockaddr_in *four = (struct sockaddr_in *)ret;
	struct sockaddr_in6 *six = (struct sockaddr_in6 *)ret;

	*ret = (struct sockaddr_storage){.ss_family = AF_INET};
	four->sin_port = htons(9); /* discard; nothing is sent there */
	if (inet_pton(AF_INET, text, &four->sin_addr) == 1)
		return true;
	*ret = (struct sockaddr_storage){.ss_family = AF_INET6};
	six->sin6_port = htons(9);
	return inet_pton(AF_INET6, text, &six->sin6_addr) == 1;
}

int address_text(const struct sockaddr_storage *sa, char ret[ADDRESS_MAX])
{
	const struct in6_addr *six = &((const struct sockaddr_in6 *)sa)->sin6_addr;

	if (sa->ss_family == AF_INET)
		(void)inet_ntop(AF_INET, &((const struct sockaddr_in *)sa)->sin_addr, ret, ADDRESS_MAX);
	else if (sa->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(six))
		(void)inet_ntop(AF_INET, &six->s6_addr[12], ret, ADDRESS_MAX);
	else if (sa->ss_family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(six))
		(void)inet_ntop(AF_INET6, six, ret, ADDRESS_MAX);
	else
		return -EAFNOSUPPORT;
	return 0;
}

bool address_is_name(const char *address)
{
	struct sockaddr_storage sa;

	return !parse_address(address, &sa);
}

bool address_is_loopback(const char *address)
{
	return !strncmp(address, "127.", 4) || !strcmp(address, "::1") || !strcmp(address, "localhost");
}

/* ---- what the kernel knows ----------------------------------------------------------------------------------- */

/* The address from which this machine speaks to that one. Connecting a datagram socket sends nothing. */
static int source_towards(const struct sockaddr_storage *to, char ret[ADDRESS_MAX])
{
	_cleanup_close_ int fd = socket(to->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_storage own = {0};
	socklen_t len = sizeof(own);

	if (fd < 0)
		return -errno;
	if (to->ss_family == AF_INET6)
		sock_prefer_lasting(fd);
	if (connect(fd, (const struct sockaddr *)to, sizeof(*to)) < 0 ||
	    getsockname(fd, (struct sockaddr *)&own, &len) < 0)
		return -errno;
	return address_text(&own, ret);
}

int address_bound(int fd, char ret[ADDRESS_MAX])
{
	struct sockaddr_storage own = {0};
	socklen_t len = sizeof(own);

	return getsockname(fd, (struct sockaddr *)&own, &len) < 0 ? -errno : address_text(&own, ret);
}

int address_towards(int fd, char ret[ADDRESS_MAX])
{
	struct sockaddr_storage peer = {0};
	socklen_t len = sizeof(peer);

	return getpeername(fd, (struct sockaddr *)&peer, &len) < 0 ? -errno : source_towards(&peer, ret);
}

static const uint8_t *bytes_of(const struct sockaddr *sa, size_t *ret_n)
{
	*ret_n = sa->sa_family == AF_INET ? 4 : 16;
	return sa->sa_family == AF_INET ? (const uint8_t *)&((const struct sockaddr_in *)sa)->sin_addr
					: (const uint8_t *)&((const struct sockaddr_in6 *)sa)->sin6_addr;
}

/* Is it the address of that interface, or one of its network? */
static enum address_kind kind_there(const struct ifaddrs *i, const struct sockaddr_storage *sa)
{
	const uint8_t *own, *mask, *other;
	size_t n, k;

	if (!i->ifa_addr || !i->ifa_netmask || i->ifa_addr->sa_family != sa->ss_family)
		return ADDRESS_FAR;
	own = bytes_of(i->ifa_addr, &n);
	mask = bytes_of(i->ifa_netmask, &n);
	other = bytes_of((const struct sockaddr *)sa, &n);
	if (!memcmp(own, other, n))
		return ADDRESS_OWN;
	for (k = 0; k < n && (own[k] & mask[k]) == (other[k] & mask[k]); k++)
		;
	return k == n ? ADDRESS_NEIGHBOUR : ADDRESS_FAR;
}

enum address_kind address_kind(const char *address)
{
	enum address_kind kind = ADDRESS_FAR, one;
	struct ifaddrs *list = nullptr, *i;
	struct sockaddr_storage sa;

	if (!parse_address(address, &sa))
		return ADDRESS_NAME;
	if (address_is_loopback(address))
		return ADDRESS_OWN;
	if (getifaddrs(&list) < 0)
		return ADDRESS_FAR;
	for (i = list; i && kind != ADDRESS_OWN; i = i->ifa_next) {
		one = kind_there(i, &sa);
		kind = one < kind ? one : kind;
	}
	freeifaddrs(list);
	return kind;
}

/* Asked every second. The route to it mostly tells, and costs less than a list of the interfaces. */
static bool is_own(const char *address)
{
	struct sockaddr_storage sa;
	char source[ADDRESS_MAX];

	if (parse_address(address, &sa) && source_towards(&sa, source) == 0 && !strcmp(source, address))
		return true;
	return address_kind(address) == ADDRESS_OWN;
}

/* Bridges to the containers and virtual machines of this machine, by their usual names. Others have the same. */
static bool leads_inward(const char *interface)
{
	static const char *const names[] = {"docker", "podman", "virbr", "lxcbr", "lxdbr", "incusbr", "cni"};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (!strncmp(interface, names[i], strlen(names[i])))
			return true;
	return !strncmp(interface, "br-", 3) && strspn(interface + 3, "0123456789abcdef") == DOCKER_ID_LETTERS;
}

/* The first one of an interface that is connected, IPv4 before IPv6, and such bridges last; for a network that leads
 * nowhere else. */
static bool first_of_interfaces(char ret[ADDRESS_MAX])
{
	static const sa_family_t families[] = {AF_INET, AF_INET6, AF_INET, AF_INET6};
	struct ifaddrs *list = nullptr, *i;
	struct sockaddr_storage sa;
	bool found = false;

	if (getifaddrs(&list) < 0)
		return false;
	for (size_t f = 0; f < ARRAY_SIZE(families) && !found; f++)
		for (i = list; i && !found; i = i->ifa_next) {
			if (!i->ifa_addr || i->ifa_addr->sa_family != families[f] || i->ifa_flags & IFF_LOOPBACK ||
			    !(i->ifa_flags & IFF_RUNNING) || leads_inward(i->ifa_name) != (f >= 2))
				continue;
			memset(&sa, 0, sizeof(sa));
			memcpy(&sa, i->ifa_addr,
			       families[f] == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6));
			found = address_text(&sa, ret) == 0;
		}
	freeifaddrs(list);
	return found;
}

/* The address from which this machine speaks to others: `now` if that is one, else the first. False: it speaks to
 * nobody. */
static bool find_speaking(const struct peer *peers, const char *now, char ret[ADDRESS_MAX])
{
	struct sockaddr_storage sa;
	const struct peer *p;
	char text[ADDRESS_MAX];
	unsigned tried = 0;
	bool found = false;

	for (p = peers; p && tried < PEERS_TRIED; p = p->next) {
		if (!parse_address(p->address, &sa) || source_towards(&sa, text) < 0 || address_is_loopback(text))
			continue;
		if (!found || !strcmp(text, now))
			memcpy(ret, text, sizeof(text));
		found = true;
		tried++;
		if (!strcmp(text, now))
			return true;
	}
	for (size_t i = 0; i < ARRAY_SIZE(anywhere) && !found; i++)
		found = parse_address(anywhere[i], &sa) && source_towards(&sa, ret) == 0 && !address_is_loopback(ret);
	return found;
}

void address_find(char ret[ADDRESS_MAX])
{
	if (!find_speaking(nullptr, "", ret) && !first_of_interfaces(ret))
		(void)snprintf(ret, ADDRESS_MAX, "127.0.0.1");
}

/* ---- what a person types ------------------------------------------------------------------------------------- */

/* What resolves to nothing serves nobody; one that others may resolve otherwise is theirs to judge. */
static int read_name(const struct addrinfo *found, struct address_wish *w, struct err *e)
{
	const char *name = w->given;
	const struct addrinfo *a;
	struct sockaddr_storage sa;
	char text[ADDRESS_MAX] = "";
	bool own = false;
	int r;

	for (r = 0; name[r]; r++)
		if (!isalnum((unsigned char)name[r]) && !strchr("-._", name[r]))
			return err_set(e, -EINVAL, "\"%s\" is neither an address nor the name of a machine", name);
	if (r && strspn(name, "0123456789.") == (size_t)r) /* getaddrinfo() knows old short forms */
		return err_set(e, -EINVAL, "%s is no IPv4 address", name);
	if (!found)
		return -EAGAIN;
	for (a = found; a && !own; a = a->ai_next) {
		memset(&sa, 0, sizeof(sa));
		memcpy(&sa, a->ai_addr, a->ai_addrlen);
		own = address_text(&sa, text) == 0 && is_own(text) && !address_is_loopback(text);
	}
	w->far = true;
	if (!own)
		(void)snprintf(w->note, sizeof(w->note),
			       "%s leads to %s here, which is no address that others could reach this machine by: it "
			       "must lead here for them",
			       name, *text ? text : "nowhere");
	return 0;
}

/* Addresses of nobody: all (0.0.0.0, ::), many at once, or those of one cable. */
static bool no_target(const struct sockaddr_storage *sa)
{
	const struct in6_addr *six = &((const struct sockaddr_in6 *)sa)->sin6_addr;
	uint32_t four = ntohl(((const struct sockaddr_in *)sa)->sin_addr.s_addr);

	return sa->ss_family == AF_INET
		   ? four >> 24 == 0 || four >> 28 >= 14
		   : IN6_IS_ADDR_UNSPECIFIED(six) || IN6_IS_ADDR_MULTICAST(six) || IN6_IS_ADDR_LINKLOCAL(six);
}

int address_read(const char *typed, const struct addrinfo *found, struct address_wish *ret, struct err *e)
{
	size_t n = strlen(typed);
	struct sockaddr_storage sa;
	char own[ADDRESS_MAX];

	*ret = (struct address_wish){.far = false};
	if (*typed == '[' && n > 2 && typed[n - 1] == ']') {
		typed++;
		n -= 2;
	}
	if (!n || n >= ADDRESS_MAX)
		return err_set(e, -EINVAL, "an address has 1 to %d characters", ADDRESS_MAX - 1);
	memcpy(ret->given, typed, n);
	if (strchr(ret->given, '%'))
		return err_set(e, -EINVAL,
			       "%s is valid on one link only; a node needs another IPv6 address, or one of IPv4",
			       ret->given);
	if (!parse_address(ret->given, &sa))
		return strchr(ret->given, ':')
			   ? err_set(e, -EINVAL, "%s is no IPv6 address; a port is given by --port", ret->given)
			   : read_name(found, ret, e);
	if (no_target(&sa) || address_text(&sa, ret->given) < 0)
		return err_set(e, -EINVAL, "%s is not the address of one machine: nobody can connect to it",
			       ret->given);
	address_find(own);
	switch (address_kind(ret->given)) {
	case ADDRESS_NEIGHBOUR:
		return err_set(e, -EINVAL,
			       "%s belongs to another machine of this network; this one has %s. If others do reach it "
			       "there, say advertise = %s in godwit.conf",
			       ret->given, own, ret->given);
	case ADDRESS_FAR:
		ret->far = true;
		(void)snprintf(
		    ret->note, sizeof(ret->note),
		    "%s is no address of this machine, which has %s: others get here only if a router passes "
		    "the port on",
		    ret->given, own);
		return 0;
	default:
		if (address_is_loopback(ret->given))
			(void)snprintf(
			    ret->note, sizeof(ret->note),
			    "%s leads each machine to itself: only programs of this one reach the node there",
			    ret->given);
		return 0;
	}
}

/* ---- the node's own ------------------------------------------------------------------------------------------ */

const char *address_configured(const struct node *n)
{
	static const char *const all[] = {"", "*", "0.0.0.0", "::"};
	size_t i;

	if (*n->cfg.advertise)
		return n->cfg.advertise;
	for (i = 0; i < ARRAY_SIZE(all) && strcmp(n->cfg.listen, all[i]) != 0; i++)
		;
	return i < ARRAY_SIZE(all) ? nullptr : n->cfg.listen;
}

/* A machine with two networks may have lost the one to which all known addresses belong, and have met a node by the
 * other. */
static bool find_connected(const struct node *n, char ret[ADDRESS_MAX])
{
	if (!n->conns || is_own(n->address))
		return false;
	for (const struct conn *c = n->conns; c; c = c->next)
		if (c->peer && c->state == CONN_OPEN && address_bound(link_fd(c->link), ret) == 0 &&
		    !address_is_loopback(ret) && is_own(ret))
			return true;
	return false;
}

/* An address that is lost for a moment, as when a cable is out, is kept until the machine speaks from another. */
static void choose_address(const struct node *n, char ret[ADDRESS_MAX])
{
	const char *configured = address_configured(n);

	if (!*n->cfg.advertise && *n->given && (n->given_far || is_own(n->given)))
		configured = n->given;
	if (configured)
		(void)snprintf(ret, ADDRESS_MAX, "%s", configured);
	else if (!find_speaking(n->peers, n->address, ret) && !find_connected(n, ret) &&
		 ((n->peers && !address_is_loopback(n->address)) || !first_of_interfaces(ret)))
		(void)snprintf(ret, ADDRESS_MAX, "%s", *n->address ? n->address : "127.0.0.1");
}

/* Version 0.1.0 stored an address without saying whose idea it was. As soon as this machine has one, it can be told:
 * what it has itself, or a neighbour has got since, was found; any other was given. But its network may only be down,
 * so that stays open. */
static void judge_old(struct node *n)
{
	char own[ADDRESS_MAX];
	enum address_kind kind;

	address_find(own);
	if (address_is_loopback(own))
		return;
	kind = address_is_loopback(n->address) ? ADDRESS_OWN : address_kind(n->address);
	n->given_unknown = kind == ADDRESS_FAR && !address_configured(n);
	n->given_far = kind == ADDRESS_FAR || kind == ADDRESS_NAME;
	(void)snprintf(n->given, sizeof(n->given), "%s", n->given_far ? n->address : "");
}

void address_choose(struct node *n)
{
	char address[ADDRESS_MAX];

	if (n->given_unknown)
		judge_old(n);
	if (n->given_unknown && !address_configured(n))
		return;
	choose_address(n, address);
	memcpy(n->address, address, sizeof(address));
}

static int announce_address(struct node *n, const char *old, struct err *e)
{
	if (strcmp(old, n->address) != 0) {
		log_info("the address of this node is %s now, no longer %s", n->address, old);
		(void)snprintf(n->old_address, sizeof(n->old_address), "%s", old);
		policy_reconfigure(n);
		peers_new_address(n);
	}
	return state_save(n, e);
}

void address_second(struct node *n)
{
	char old[ADDRESS_MAX];
	struct err e = {0};
	bool was_unknown = n->given_unknown;

	memcpy(old, n->address, sizeof(old));
	address_choose(n);
	if (n->keys && (was_unknown != n->given_unknown || strcmp(old, n->address) != 0) &&
	    announce_address(n, old, &e) < 0)
		log_warn("%s", e.text);
}

void address_take(struct node *n, const struct address_wish *w)
{
	memcpy(n->given, w->given, sizeof(n->given));
	n->given_far = w->far;
	n->given_unknown = false;
	n->address[0] = '\0';
	address_choose(n);
}

int address_change(struct node *n, const struct address_wish *w, struct err *e)
{
	char old[ADDRESS_MAX];

	memcpy(old, n->address, sizeof(old));
	address_take(n, w);
	return announce_address(n, old, e);
}

json_t *address_warnings(const struct node *n, const struct address_wish *w)
{
	json_t *list = json_array();

	if (*w->note)
		(void)json_array_append_new(list, json_text(w->note));
	else if (address_is_loopback(n->address) && !address_configured(n))
		(void)json_array_append_new(
		    list, json_string("this machine has no address at which others could reach it; the node takes the "
				      "first one that it gets"));
	return list;
}
