/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file of events; see history.h.
 *
 * The first line is {"godwit-history":1}, each other one an event. A line is written with its newline by one write(2).
 * If that writes a part only, the part is taken back; if even this fails, the next line begins with a newline, so that
 * only the torn one is lost. A file that is full is written anew beside the old one, with half of the events.
 */
#include "history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/file.h"
#include "node/core/json.h"

#define READ_MAX ((size_t)1 << 30) /* a file beyond that is none of ours */
#define AGAIN_US (60ULL * 1000000) /* after a file could not be written anew */
#define DAY_US (24 * 3600 * 1000000ULL)
#define HEAD_MAX 64

struct history {
	struct history_line *lines;
	size_t n, cap;
	size_t bytes; /* of all lines with their newlines, which is what the file should have */
	size_t max;
	uint64_t age_us;
	uint64_t anew_us, not_before_us; /* when the file was written anew, and when that may be tried again */
	char *path;
	int fd; /* -1: it cannot be written */
	size_t size; /* of the file */
	bool torn; /* its last line has no end */
	bool unread; /* there is something that cannot be read: it is left alone */
	int trouble;
};

/* ---- lines ---------------------------------------------------------------------------------------------------- */

static bool get_bounded(const json_t *event, const char *name, json_int_t max, json_int_t *ret)
{
	const json_t *v = json_object_get(event, name);

	*ret = json_integer_value(v);
	return json_is_integer(v) && *ret >= 0 && *ret <= max;
}

/* What the index needs of an event. */
static bool index_event(const json_t *event, struct history_line *ret)
{
	json_int_t time_us, uid, pid, start;

	if (!get_bounded(event, "time_us", INT64_MAX, &time_us) || !get_bounded(event, "uid", UINT32_MAX, &uid) ||
	    !get_bounded(event, "pid", INT32_MAX, &pid) || !get_bounded(event, "start", INT64_MAX, &start))
		return false;
	*ret = (struct history_line){
	    .time_us = (uint64_t)time_us, .uid = (uid_t)uid, .pid = (pid_t)pid, .start = (uint64_t)start};
	return true;
}

/* Takes over line->text, also when it fails. */
static int keep_line(struct history *h, struct history_line *line)
{
	if (h->n == h->cap) {
		size_t cap = h->cap ? 2 * h->cap : 64;
		struct history_line *more = reallocarray(h->lines, cap, sizeof(*more));

		if (!more) {
			free(line->text);
			return -ENOMEM;
		}
		h->lines = more;
		h->cap = cap;
	}
	h->lines[h->n++] = *line;
	h->bytes += line->len + 1;
	return 0;
}

/* ---- reading -------------------------------------------------------------------------------------------------- */

/* A line that is no event is passed over: it is the first one, or damaged. */
static int read_line(struct history *h, const char *p, size_t n)
{
	json_t *event = n <= HISTORY_LINE_MAX ? json_loadb(p, n, JSON_REJECT_DUPLICATES, nullptr) : nullptr;
	struct history_line line;
	bool good = index_event(event, &line);

	json_decref(event);
	if (!good)
		return 0;
	line.len = (uint32_t)n;
	line.text = strndup(p, n);
	return line.text ? keep_line(h, &line) : -ENOMEM;
}

static int read_file(struct history *h)
{
	_cleanup_free_ char *text = nullptr;
	const char *p, *end;
	size_t n;
	int r = file_read_all(h->path, READ_MAX, &text, &n);

	if (r < 0) {
		h->trouble = r == -ENOENT ? 0 : r;
		h->unread = h->trouble;
		return r == -ENOMEM ? r : 0;
	}
	h->torn = n && text[n - 1] != '\n';
	for (p = text; p < text + n; p = end + 1) {
		end = memchr(p, '\n', (size_t)(text + n - p));
		end = end ? end : text + n;
		r = read_line(h, p, (size_t)(end - p));
		if (r < 0)
			return r;
	}
	return 0;
}

/* ---- forgetting ----------------------------------------------------------------------------------------------- */

struct share {
	uid_t uid;
	size_t has, keeps;
};

static struct share *share_of(struct share *s, size_t n, uid_t uid)
{
	size_t i;

	for (i = 0; i < n && s[i].uid != uid; i++)
		;
	return s + i;
}

/* How much each user may keep, so that all have together what is left: whoever has less than the others loses nothing.
 */
static size_t cap_of(const struct share *s, size_t n, size_t room)
{
	size_t low = 0, high = room;

	while (low < high) {
		size_t cap = high - (high - low) / 2, sum = 0;

		for (size_t i = 0; i < n; i++)
			sum += s[i].has < cap ? s[i].has : cap;
		if (sum <= room)
			low = cap;
		else
			high = cap - 1;
	}
	return low;
}

static void drop_lines(struct history *h, bool (*goes)(void *arg, const struct history_line *line), void *arg)
{
	size_t kept = h->n;

	/* From the newest to the oldest, as that is the order in which they are worth something. */
	for (size_t i = h->n; i-- > 0;) {
		if (goes(arg, &h->lines[i])) {
			h->bytes -= h->lines[i].len + 1;
			free(h->lines[i].text);
		} else {
			h->lines[--kept] = h->lines[i];
		}
	}
	memmove(h->lines, h->lines + kept, (h->n - kept) * sizeof(*h->lines));
	h->n -= kept;
}

struct budget {
	struct share *shares;
	size_t n, cap;
};

static bool exceeds_room(void *arg, const struct history_line *line)
{
	const struct budget *b = arg;
	struct share *s = share_of(b->shares, b->n, line->uid);

	s->keeps += line->len + 1;
	return s->keeps > b->cap;
}

/* Until the events have at most so many bytes. */
static void shrink_history(struct history *h, size_t room)
{
	_cleanup_free_ struct share *shares = h->bytes > room ? calloc(h->n, sizeof(*shares)) : nullptr;
	struct budget b = {.shares = shares};

	if (!shares)
		return;
	for (size_t i = 0; i < h->n; i++) {
		struct share *s = share_of(shares, b.n, h->lines[i].uid);

		if (s == shares + b.n)
			shares[b.n++].uid = h->lines[i].uid;
		s->has += h->lines[i].len + 1;
	}
	b.cap = cap_of(shares, b.n, room);
	drop_lines(h, exceeds_room, &b);
}

static bool is_older(void *arg, const struct history_line *line)
{
	return line->time_us < *(const uint64_t *)arg;
}

static void forget_old(struct history *h, uint64_t now_us)
{
	uint64_t before = h->age_us && now_us > h->age_us ? now_us - h->age_us : 0;

	if (h->n && h->lines[0].time_us < before)
		drop_lines(h, is_older, &before);
}

/* ---- writing -------------------------------------------------------------------------------------------------- */

static void reopen_file(struct history *h)
{
	struct stat st;

	if (h->fd >= 0)
		(void)close(h->fd);
	h->fd = open(h->path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (h->fd < 0 || fstat(h->fd, &st) < 0 || !S_ISREG(st.st_mode)) {
		h->trouble = h->fd < 0 ? -errno : -EINVAL;
		if (h->fd >= 0)
			(void)close(h->fd);
		h->fd = -1;
		return;
	}
	h->size = (size_t)st.st_size;
}

/* The file becomes what memory has. */
static void write_anew(struct history *h, uint64_t now_us)
{
	_cleanup_free_ char *text = nullptr;
	size_t n;
	int r;

	if (h->unread || now_us < h->not_before_us)
		return;
	text = malloc(h->bytes + HEAD_MAX);
	if (!text)
		return;
	n = (size_t)snprintf(text, HEAD_MAX, "{\"godwit-history\":%d}\n", HISTORY_VERSION);
	for (size_t i = 0; i < h->n; i++) {
		memcpy(text + n, h->lines[i].text, h->lines[i].len);
		n += h->lines[i].len;
		text[n++] = '\n';
	}
	r = file_write_atomic(h->path, text, n, 0600);
	h->trouble = r;
	if (r < 0) {
		h->not_before_us = now_us + AGAIN_US;
		return;
	}
	h->torn = false;
	h->anew_us = now_us;
	reopen_file(h);
}

static void append_line(struct history *h, const struct history_line *line)
{
	char bytes[HISTORY_LINE_MAX + 2];
	size_t n = 0;
	ssize_t w;

	if (h->torn)
		bytes[n++] = '\n';
	memcpy(bytes + n, line->text, line->len);
	n += line->len;
	bytes[n++] = '\n';
	w = write(h->fd, bytes, n);
	if (w == (ssize_t)n) {
		h->torn = false;
		h->size += n;
		return;
	}
	h->trouble = w < 0 ? -errno : -ENOSPC;
	if (w > 0 && ftruncate(h->fd, (off_t)h->size) < 0) {
		h->torn = true;
		h->size += (size_t)w;
	}
}

void history_settle(struct history *h, uint64_t now_us)
{
	bool more;

	forget_old(h, now_us);
	if (h->bytes + HEAD_MAX > h->max)
		shrink_history(h, h->max / 2);
	/* It has lines that are damaged, or old: those may wait. */
	more = h->size > h->bytes + HEAD_MAX && (now_us < h->anew_us || now_us > h->anew_us + DAY_US);
	if (more || !h->size || h->size > h->max + HEAD_MAX || h->trouble || h->fd < 0)
		write_anew(h, now_us);
}

int history_add(struct history *h, const json_t *event, uint64_t now_us)
{
	struct history_line line;
	int r;

	if (!index_event(event, &line))
		return -EINVAL;
	if (!h->max)
		return 0;
	line.text = json_dumps(event, JSON_COMPACT);
	if (!line.text)
		return -ENOMEM;
	line.len = (uint32_t)strlen(line.text);
	if (line.len > HISTORY_LINE_MAX) {
		free(line.text);
		return -EINVAL;
	}
	r = keep_line(h, &line);
	if (r < 0)
		return r;
	if (h->fd >= 0 && !h->trouble)
		append_line(h, &line);
	history_settle(h, now_us);
	return 0;
}

/* ---- the whole ------------------------------------------------------------------------------------------------ */

int history_open(struct history **ret, const char *path, size_t max_bytes, uint64_t age_us, uint64_t now_us)
{
	struct history *h = calloc(1, sizeof(*h));
	int r;

	if (!h)
		return -ENOMEM;
	*h = (struct history){.max = max_bytes, .age_us = age_us, .fd = -1, .path = strdup(path)};
	r = h->path ? read_file(h) : -ENOMEM;
	if (r < 0) {
		history_free(h);
		return r;
	}
	if (!h->trouble)
		reopen_file(h);
	history_settle(h, now_us);
	*ret = h;
	return 0;
}

void history_limit(struct history *h, size_t max_bytes, uint64_t age_us, uint64_t now_us)
{
	h->max = max_bytes;
	h->age_us = age_us;
	history_settle(h, now_us);
}

void history_free(struct history *h)
{
	if (!h)
		return;
	for (size_t i = 0; i < h->n; i++)
		free(h->lines[i].text);
	if (h->fd >= 0)
		(void)close(h->fd);
	free(h->lines);
	free(h->path);
	free(h);
}

size_t history_count(const struct history *h)
{
	return h->n;
}

const struct history_line *history_at(const struct history *h, size_t i)
{
	return &h->lines[i];
}

int history_trouble(const struct history *h)
{
	return h->trouble;
}
