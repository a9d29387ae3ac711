/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See mpi_settings.h. */
#include "mpi_settings.h"

#include <argz.h>
#include <arpa/inet.h>
#include <fnmatch.h>
#include <glob.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"

static constexpr size_t FILE_MAX = 256 * 1024;
static constexpr char VARIABLES[] = "@(*([A-Z])_MCA|UCX|FI|I_MPI)_*";
static constexpr char SITE_FILES[] = "*{mca-params*.conf,default-hostfile}";

void mpi_settings_release(struct mpi_settings *s)
{
	free(s->words);
}

static void add_text(struct mpi_settings *s, const char *text)
{
	_cleanup_free_ char *copy = strdup(text);
	char *lines = copy;

	s->incomplete |= !copy;
	for (char *line; (line = strsep(&lines, "\n"));) {
		if (line[strspn(line, " \t")] == '#')
			continue;
		for (char *word; (word = strsep(&line, " \t\r=\"';&|()`"));)
			s->incomplete |= *word && argz_add(&s->words, &s->size, word) != 0;
	}
}

static void add_file(struct mpi_settings *s, const char *path)
{
	_cleanup_free_ char *text = nullptr;
	size_t size, before = s->size;
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode) || !st.st_size || (size_t)st.st_size > FILE_MAX)
		return;
	if (file_read_all(path, FILE_MAX, &text, &size) == 0 && strlen(text) == size)
		add_text(s, text);
	s->default_hosts |= s->size > before && strstr(path, "default-hostfile");
}

/* Adds the files that the words between two offsets name, as --tune and mca_base_param_files do. */
static void add_named_files(struct mpi_settings *s, size_t from, size_t to)
{
	char paths[PATH_MAX];

	for (; from < to; from += strlen(s->words + from) + 1) {
		char *rest = paths;

		(void)snprintf(paths, sizeof(paths), "%s", s->words + from);
		while (rest)
			add_file(s, strsep(&rest, ",:"));
	}
}

static void add_directory(struct mpi_settings *s, const char *dir, const char *below)
{
	char pattern[2 * PATH_MAX];
	glob_t found = {};

	(void)snprintf(pattern, sizeof(pattern), "%s/%s%s", dir ? dir : "", below, SITE_FILES);
	if (dir && glob(pattern, GLOB_BRACE, nullptr, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc; i++)
			add_file(s, found.gl_pathv[i]);
	globfree(&found);
}

void mpi_settings_read(struct mpi_settings *ret, char *const *argv)
{
	size_t variables;

	*ret = (struct mpi_settings){};
	for (char **variable = environ; *variable; variable++)
		if (fnmatch(VARIABLES, *variable, FNM_EXTMATCH) == 0)
			add_text(ret, *variable);
	variables = ret->size;
	for (; *argv; argv++)
		add_text(ret, *argv);
	add_named_files(ret, variables, ret->size);
	ret->given = ret->size;
	add_named_files(ret, 0, variables);
	add_directory(ret, getenv("HOME"), ".{openmpi,prte}/");
	add_directory(ret, getenv("OPAL_SYSCONFDIR"), "");
	add_directory(ret, "/etc", "{,openmpi*/,prrte/}");
}

void mpi_settings_add_site(struct mpi_settings *s, const char *bin)
{
	add_directory(s, bin, "../etc/");
}

const char *mpi_settings_find(const struct mpi_settings *s, enum mpi_source source, const char *pattern,
			      const char *after)
{
	while ((after = argz_next(s->words, source == MPI_GIVEN ? s->given : s->size, after))) {
		const char *prefix = strstr(after, "_MCA_");

		if (fnmatch(pattern, prefix ? prefix + strlen("_MCA_") : after, FNM_EXTMATCH) == 0)
			break;
	}
	return after;
}

const char *mpi_settings_value(const struct mpi_settings *s, const char *name)
{
	const char *value = argz_next(s->words, s->size, name);

	return value ? value : "";
}

/* Open MPI also takes the beginning of a name, as "sppp" for "sppp0". */
static bool is_listed(const struct ifaddrs *interface, const char *list)
{
	struct sockaddr_in own;

	memcpy(&own, interface->ifa_addr, sizeof(own));
	for (size_t n; *list; list += n + (list[n] == ',')) {
		char address[INET_ADDRSTRLEN];
		struct in_addr network;
		unsigned bits;

		n = strcspn(list, ",");
		if (n && !strncmp(interface->ifa_name, list, n))
			return true;
		if (sscanf(list, "%15[0-9.]/%2u", address, &bits) == 2 && bits <= 32 &&
		    inet_pton(AF_INET, address, &network) == 1 &&
		    (uint64_t)ntohl(own.sin_addr.s_addr ^ network.s_addr) >> (32 - bits) == 0)
			return true;
	}
	return false;
}

bool mpi_leaves_interface(const char *list, bool excluded)
{
	struct ifaddrs *all;
	bool left = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *i = all; i && !left; i = i->ifa_next)
		if (i->ifa_addr && i->ifa_addr->sa_family == AF_INET && i->ifa_flags & IFF_UP)
			left = is_listed(i, list) != excluded;
	freeifaddrs(all);
	return left;
}
