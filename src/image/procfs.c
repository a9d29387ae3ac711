/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files of /proc that tell a process of itself: which file is which, and where a reader goes on after a move. See
 * procfs.h; procfs_maps.c and procfs_figures.c make the texts.
 */
#include "procfs.h"

#include <stdlib.h>
#include <string.h>

/* Every file of /proc/PID that the deputy may have for its guest; all others are VIEW_HOME. Of a directory, also what
 * is below it. */
static const struct {
	const char *name;
	enum view_kind kind;
} rows[] = {
    {"", VIEW_RIGHT}, /* the directory itself */
    {"maps", VIEW_MAPS},
    {"smaps", VIEW_SMAPS},
    {"smaps_rollup", VIEW_ROLLUP},
    {"stat", VIEW_STAT},
    {"statm", VIEW_STATM},
    {"status", VIEW_STATUS},
    {"stat", VIEW_THEIR_STAT},
    {"status", VIEW_THEIR_STATUS},
    {"cmdline", VIEW_ARGUMENTS},
    {"environ", VIEW_ARGUMENTS},
    /* What a task has besides memory and CPU time is the deputy's. */
    {"attr", VIEW_RIGHT},
    {"autogroup", VIEW_RIGHT},
    {"auxv", VIEW_RIGHT},
    {"cgroup", VIEW_RIGHT},
    {"children", VIEW_RIGHT},
    {"comm", VIEW_RIGHT},
    {"coredump_filter", VIEW_RIGHT},
    {"cpuset", VIEW_RIGHT},
    {"fd", VIEW_RIGHT},
    {"fdinfo", VIEW_RIGHT},
    {"gid_map", VIEW_RIGHT},
    {"io", VIEW_RIGHT},
    {"limits", VIEW_RIGHT},
    {"loginuid", VIEW_RIGHT},
    {"mountinfo", VIEW_RIGHT},
    {"mounts", VIEW_RIGHT},
    {"mountstats", VIEW_RIGHT},
    {"net", VIEW_RIGHT},
    {"ns", VIEW_RIGHT},
    {"oom_adj", VIEW_RIGHT},
    {"oom_score", VIEW_RIGHT},
    {"oom_score_adj", VIEW_RIGHT},
    {"personality", VIEW_RIGHT},
    {"projid_map", VIEW_RIGHT},
    {"sessionid", VIEW_RIGHT},
    {"setgroups", VIEW_RIGHT},
    {"timens_offsets", VIEW_RIGHT},
    {"timers", VIEW_RIGHT},
    {"timerslack_ns", VIEW_RIGHT},
    {"uid_map", VIEW_RIGHT},
};

/* ---- which file it is ------------------------------------------------------------------------------------------ */

static bool number(const char **p, int64_t *ret)
{
	char *end;

	if (**p < '1' || **p > '9')
		return false;
	*ret = strtoll(*p, &end, 10);
	if (*end && *end != '/')
		return false;
	*p = *end ? end + 1 : end;
	return true;
}

struct view view_of(const char *link)
{
	struct view v = {VIEW_RIGHT, 0, 0};
	const char *p = link;
	size_t n;

	if (strncmp(p, "/proc/", 6) != 0)
		return v;
	p += 6;
	if (!number(&p, &v.pid))
		return v;
	if (strcmp(p, "task") == 0)
		return v;
	if (strncmp(p, "task/", 5) == 0) {
		p += 5;
		if (!number(&p, &v.tid))
			return v;
	}
	n = strcspn(p, "/");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (strlen(rows[i].name) == n && memcmp(rows[i].name, p, n) == 0) {
			v.kind = rows[i].kind;
			return v;
		}
	}
	v.kind = VIEW_HOME;
	return v;
}

const char *view_name(enum view_kind kind)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (rows[i].kind == kind)
			return rows[i].name;
	}
	return "";
}

/* ---- from one text to another ---------------------------------------------------------------------------------- */

static size_t line_of(const char *text, size_t pos)
{
	while (pos && text[pos - 1] != '\n')
		pos--;
	return pos;
}

static size_t next_line(const char *text, size_t at)
{
	at += strcspn(text + at, "\n");
	return at + (text[at] == '\n');
}

static bool begins_mapping(const char *line)
{
	return (*line >= '0' && *line <= '9') || (*line >= 'a' && *line <= 'f');
}

/* The first mapping that is the one of this line, or lies behind it; *exact: the one. */
static size_t find_mapping(const char *text, const char *line, bool *exact)
{
	uint64_t start = strtoull(line, nullptr, 16), found = 0;
	size_t at = 0;

	for (; text[at]; at = next_line(text, at)) {
		found = begins_mapping(text + at) ? strtoull(text + at, nullptr, 16) : 0;
		if (found >= start)
			break;
	}
	*exact = text[at] && found == start;
	return at;
}

size_t view_position(enum view_kind kind, const char *old, size_t pos, const char *now)
{
	bool words = kind == VIEW_STAT || kind == VIEW_STATM || kind == VIEW_THEIR_STAT, exact = true;
	size_t line = line_of(old, pos), within = pos - line, at = 0, skip = 0, rest;

	if (kind == VIEW_MAPS || kind == VIEW_SMAPS) {
		size_t mapping = line;

		for (; mapping && !begins_mapping(old + mapping); skip++)
			mapping = line_of(old, mapping - 1);
		at = find_mapping(now, old + mapping, &exact);
	} else {
		for (size_t i = 0; i < line; i++)
			skip += old[i] == '\n';
	}
	if (!exact)
		return at;
	for (; skip; skip--)
		at = next_line(now, at);
	for (size_t i = line; words && i < pos; i++) {
		if (old[i] != ' ')
			continue;
		at += strcspn(now + at, " ");
		at += now[at] == ' ';
		within = pos - i - 1;
	}
	rest = strcspn(now + at, words ? " \n" : "\n");
	return at + (within < rest ? within : rest);
}
