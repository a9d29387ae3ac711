/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds helpers, sends to them, and measures their guests. Must not: read what they send; see helper_messages.c. */
#include "helpers.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "base/file.h"
#include "base/sock.h"
#include "base/threads.h"
#include "node/core/node.h"
#include "sample.h"

bool helper_is_agent_of(const struct helper *h, pid_t pid, pid_t ppid)
{
	return h->guest ? h->guest == pid : h->os_pid == ppid;
}

struct helper *helper_find_agent(const struct node *n, const char *home, int64_t pid)
{
	struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == HELPER_AGENT && h->pid == pid && !strcmp(h->home, home))
			return h;
	return nullptr;
}

struct helper *helper_find_guest(const struct node *n, pid_t pid, pid_t ppid)
{
	struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == HELPER_AGENT && helper_is_agent_of(h, pid, ppid))
			return h;
	return nullptr;
}

struct helper *helper_find_guest_here(const struct node *n, pid_t pid)
{
	struct proc_stat st;
	struct helper *h = proc_read_stat(pid, &st) == 0 ? helper_find_guest(n, pid, st.ppid) : nullptr;

	return h && h->arrived_ns ? h : nullptr;
}

struct helper *helper_find_forked(const struct node *n, uint64_t link_id)
{
	struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->greeted && h->forked && h->kind == HELPER_AGENT && h->link_id == link_id)
			return h;
	return nullptr;
}

struct helper *helper_find_mig(const struct node *n, enum helper_kind kind, uint64_t mig)
{
	struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == kind && h->mig == mig)
			return h;
	return nullptr;
}

struct helper *helper_find_pid(const struct node *n, enum helper_kind kind, pid_t os_pid)
{
	struct helper *h;

	for (h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == kind && h->os_pid == os_pid)
			return h;
	return nullptr;
}

int helper_send(struct helper *h, const struct buf *frame, int fd)
{
	ssize_t k;

	if (!frame)
		return -EMSGSIZE;
	k = sock_send_fd(h->fd, buf_head(frame), frame->len, fd);
	return k < 0 ? (int)k : 0;
}

void helpers_tell_agents(struct node *n, const struct buf *frame)
{
	for (struct helper *h = n->helpers; h; h = h->next)
		if (h->greeted && h->kind == HELPER_AGENT)
			(void)!helper_send(h, frame, -1);
}

bool helper_has_guest(const struct helper *h)
{
	return h->greeted && h->kind == HELPER_AGENT && h->arrived_ns;
}

unsigned helpers_guests(const struct node *n)
{
	const struct helper *h;
	unsigned k = 0;

	for (h = n->helpers; h; h = h->next)
		k += helper_has_guest(h);
	return k;
}

/* This does not use the last sample, which lacks a guest that has just arrived. */
pid_t helper_read_guest(const struct helper *h, struct proc_stat *ret)
{
	_cleanup_fclose_ FILE *children = h->guest ? nullptr : proc_open_children(h->os_pid, h->os_pid);

	if (h->guest)
		return proc_read_stat(h->guest, ret) == 0 ? h->guest : 0;
	for (pid_t pid; (pid = proc_next_child(children));)
		if (proc_read_stat(pid, ret) == 0 && !sample_is_godwit(ret->comm))
			return pid;
	return 0;
}

uint64_t helper_guest_bytes(const struct helper *h)
{
	struct proc_stat st;

	if (!helper_read_guest(h, &st))
		return h->rss;
	return st.rss_pages > 0 ? (uint64_t)(st.rss_pages * h->node->sampler->page_size) : 0;
}

uint64_t helpers_free_memory(const struct node *n, uint64_t within_ns)
{
	uint64_t left = n->sampler->mem_free, now = clock_mono_ns();
	const struct helper *h;

	for (h = n->helpers; h; h = h->next) {
		uint64_t has, comes;

		if (!helper_has_guest(h) || now - h->arrived_ns > within_ns)
			continue;
		has = helper_guest_bytes(h);
		comes = h->rss > has ? h->rss - has : 0;
		left = left > comes ? left - comes : 0;
	}
	return left;
}
