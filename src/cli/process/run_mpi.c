/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See run_mpi.h. Sockets are slower than shared memory, so a job that fits at home gets no variables unasked. */
#include "run_mpi.h"

#include <ctype.h>
#include <libgen.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/file.h"
#include "base/output.h"
#include "base/text.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "mpi_settings.h"
#include "nproc.h"
#include "run_environment.h"

static constexpr uint64_t ANSWER_NS = 20 * NSEC_PER_SEC; /* The program may come from a slow file server. */
static constexpr size_t VERSION_MAX = 256;
static constexpr size_t WORD_MAX = 128;
static constexpr size_t INFO_MAX = 128 * 1024;
static constexpr int VERSION_SHOWN = 60;

/* These variables choose the transport, and work only together. */
static constexpr char TRANSPORT[] = "@(OMPI_MCA_@(pml|btl*|osc)|MPIR_CVAR_*|UCX_*|FI_*)";
static constexpr char LOOPBACK[] = "@(OMPI_MCA_btl_tcp_if_include|UCX_NET_DEVICES|FI_TCP_IFACE)";

/* Open MPI refuses each of these settings beside the variables that follow it. */
static const struct {
	const char *setting, *variables;
} conflicts[] = {
    {"btl_tcp_if_@(in|ex)clude", "OMPI_MCA_btl_tcp_if_include"},
    {"*@(no?([-_])oversubscribe|NOOVERSUBSCRIBE)*", "*_MCA_rmaps_*"},
    {"*@(bind[-_]to[-_]|cpus[-_]per[-_])*", "*_binding_policy"},
};

struct job {
	struct variables *v;
	struct mpi_settings settings;
	bool asked; /* --mpi was given. */
	bool has_launcher, has_open_mpi_4, has_other_than_open_mpi;
};

/* ---- the command line of a launcher ------------------------------------------------------------------------------ */

static bool is_launcher(const struct variables *v, const char *command)
{
	const char *slash = strrchr(command, '/');

	return variables_match(v, VARIABLES_LAUNCHER, slash ? slash + 1 : command);
}

/* Matches a prefix and `word` up to its =. */
static bool names(const struct variables *v, enum variables_kind kind, const char *prefix, const char *word)
{
	char name[WORD_MAX];

	(void)snprintf(name, sizeof(name), "%s%.*s", prefix, (int)strcspn(word, "="), word);
	return variables_match(v, kind, name);
}

/* Launchers also look in the working directory. */
static bool is_program(const char *word)
{
	char path[PATH_MAX];

	return run_find_program(word, path) ||
	       (snprintf(path, sizeof(path), "./%s", word) < PATH_MAX && run_find_program(path, (char[PATH_MAX]){}));
}

struct launch {
	long ranks;
	bool hosts; /* The launcher starts ranks on other machines. */
	bool maybe_hosts; /* It may do so, if a word that counts as the program is the value of an unknown option. */
};

/* A ":" starts the options of another program. */
static struct launch read_launch(const struct variables *v, char **argv)
{
	struct launch l = {};
	bool options = true;
	unsigned values = 0;

	for (char **variable = environ; *variable; variable++)
		l.hosts |= names(v, VARIABLES_HOSTS, "$", *variable);
	for (char **word = argv + 1; *word; word++) {
		const char *equals = strchr(*word, '='), *value = equals ? equals + 1 : word[1];

		l.maybe_hosts |= names(v, VARIABLES_HOSTS, "", *word);
		if (values)
			values--;
		else if (!options || **word != '-')
			options = options ? !is_program(*word) : !strcmp(*word, ":");
		else if (names(v, VARIABLES_HOSTS, "", *word))
			l.hosts = true;
		else if (value && names(v, VARIABLES_RANKS, "", *word))
			l.ranks += (int)strtol(value, nullptr, 10);
		else if (!equals)
			values = names(v, VARIABLES_PAIR, "", *word) ? 2 : names(v, VARIABLES_VALUE, "", *word);
	}
	return l;
}

/* Open MPI has a slot for each core, not for each hardware thread. A core counts at the first of its threads. */
static unsigned count_cores(void)
{
	unsigned cores = 0;
	cpu_set_t allowed, seen;

	if (getenv("HWLOC_SYNTHETIC") || getenv("HWLOC_XMLFILE") || sched_getaffinity(0, sizeof(allowed), &allowed) < 0)
		return 1; /* The topology that the launcher sees is unknown, and may be the smallest. */
	CPU_ZERO(&seen);
	for (int cpu = 0; cpu < CPU_SETSIZE; cpu++) {
		char path[96], siblings[256];
		int first = cpu;

		if (!CPU_ISSET(cpu, &allowed))
			continue;
		(void)snprintf(path, sizeof(path), "/sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", cpu);
		if (file_read_small(path, siblings, sizeof(siblings)) > 0)
			first = (int)strtol(siblings, nullptr, 10);
		cores += !CPU_ISSET(first, &seen);
		CPU_SET(first, &seen);
	}
	return cores;
}

static bool needs_cluster(const struct cli *cx, long ranks)
{
	_cleanup_json_ json_t *count = ranks > 1 ? nproc_ask(cx->at) : nullptr;
	double home = out_num(count, "home");

	return out_num(count, "processors") > home && ((double)ranks > home || ranks > count_cores());
}

/* ---- the implementation ------------------------------------------------------------------------------------------ */

static void ask_version(const char *launcher, char ret[static VERSION_MAX])
{
	char *to = ret;

	(void)!output_of((const char *const[]){launcher, "--version", nullptr}, ANSWER_NS, ret, VERSION_MAX);
	for (const char *from = ret; *from; from++)
		if (!isspace((unsigned char)*from))
			*to++ = *from;
		else if (to > ret && to[-1] != ' ')
			*to++ = ' ';
	*to = '\0';
	text_defuse(ret);
}

/* Over sockets, Open MPI 4 has two components for windows, and pt2pt refuses programs with MPI_THREAD_MULTIPLE. */
static bool lacks_windows(const char *bin)
{
	_cleanup_free_ char *info = malloc(INFO_MAX);
	char path[PATH_MAX + sizeof("/ompi_info")];

	(void)snprintf(path, sizeof(path), "%s/ompi_info", bin);
	return info && output_of((const char *const[]){path, "--parsable", nullptr}, ANSWER_NS, info, INFO_MAX) == 0 &&
	       strstr(info, "mca:osc:pt2pt:") && !strstr(info, "mca:osc:ucx:");
}

/* Returns false if the launcher's ranks must not use sockets. A name that is no program does not count. */
static bool check_launcher(struct job *j, const char *name)
{
	char path[PATH_MAX], real[PATH_MAX], version[VERSION_MAX];
	const char *fault = nullptr, *bin;
	bool open_mpi, open_mpi_4;

	if (!run_find_program(name, path) || !realpath(path, real))
		return true;
	ask_version(path, version);
	bin = dirname(real);
	mpi_settings_add_site(&j->settings, bin);
	open_mpi = strstr(version, "(Open");
	open_mpi_4 = open_mpi && strstr(version, ") 4.");
	j->has_launcher = true;
	j->has_open_mpi_4 |= open_mpi_4;
	j->has_other_than_open_mpi |= !open_mpi;
	if (variables_match(j->v, VARIABLES_BROKEN, version))
		fault = "may hang over sockets; install a newer version to let them move";
	else if (open_mpi_4 && lacks_windows(bin))
		fault = "needs shared memory for its windows; install one with UCX, or version 5, to let them move";
	else if (!j->asked && !variables_match(j->v, VARIABLES_SOUND, version))
		fault = "is not known to work over sockets; --mpi tries it";
	if (fault)
		(void)fprintf(stderr, "godwit: the ranks stay here, as this MPI (\"%.*s\") %s\n", VERSION_SHOWN,
			      version, fault);
	return !fault;
}

/* A script may use each launcher that it names. If it names none, it will use the usual one. */
static bool check_script(struct job *j)
{
	char name[PATH_MAX], last[PATH_MAX] = "";

	/* The loop holds an offset, because check_launcher() moves the words. */
	for (size_t at = 0; at < j->settings.given; at += strlen(j->settings.words + at) + 1) {
		(void)snprintf(name, sizeof(name), "%s", j->settings.words + at);
		if (!is_launcher(j->v, name) || !strcmp(name, last))
			continue;
		if (!check_launcher(j, name))
			return false;
		(void)memcpy(last, name, sizeof(last));
	}
	return j->has_launcher || check_launcher(j, "mpiexec");
}

/* ---- the job's own settings -------------------------------------------------------------------------------------- */

/* Returns a setting with which the ranks might not reach each other over Godwit's transport, or nullptr. */
static const char *own_transport(const struct job *j)
{
	static constexpr char choices[] =
	    "@(pml|btl|mtl|osc|UCX_@(TLS|NET_DEVICES)|FI_@(PROVIDER|TCP_IFACE)|I_MPI_FABRICS)";
	const struct mpi_settings *s = &j->settings;
	const char *name = nullptr;

	while ((name = mpi_settings_find(s, MPI_GIVEN, choices, name))) {
		char variable[WORD_MAX];
		const char *ours;

		(void)snprintf(variable, sizeof(variable), "%s%s", islower((unsigned char)*name) ? "OMPI_MCA_" : "",
			       name);
		ours = variables_value(j->v, VARIABLES_MPI, variable);
		if (!ours || strcmp(ours, mpi_settings_value(s, name)) != 0)
			return name;
	}
	while ((name = mpi_settings_find(s, MPI_ANYWHERE, conflicts[0].setting, name)))
		if (!mpi_leaves_interface(mpi_settings_value(s, name), strstr(name, "exclude")))
			return name;
	return nullptr;
}

static const char *drop_conflicts(struct job *j, bool on_one_machine)
{
	const char *windows = variables_value(j->v, VARIABLES_MPI, "OMPI_MCA_osc"), *own;

	/* Version 4 needs UCX for its windows, even if the site excludes that. Version 5 prints errors with it. */
	if ((j->has_open_mpi_4 || !j->has_launcher) && windows && !strcmp(windows, "^ucx"))
		variables_change(j->v, "OMPI_MCA_osc", "^none");
	own = own_transport(j);
	for (size_t i = 0; i < ARRAY_SIZE(conflicts); i++)
		if (mpi_settings_find(&j->settings, MPI_ANYWHERE, conflicts[i].setting, nullptr))
			variables_change(j->v, conflicts[i].variables, "");
	if (!on_one_machine && mpi_leaves_interface("lo", true))
		variables_change(j->v, LOOPBACK, "");
	if (!j->has_other_than_open_mpi) /* A script may still find an MPICH of unknown version. */
		variables_change(j->v, "MPIR_CVAR_*", "");
	if (!own)
		return "so that ranks can move";
	variables_change(j->v, TRANSPORT, "");
	(void)fprintf(stderr, "godwit: it keeps your own transport (%s); ranks that share memory stay here\n",
		      strstr(own, "_MCA_") ? strstr(own, "_MCA_") + strlen("_MCA_") : own);
	return "for MPI";
}

const char *run_mpi_choose(const struct cli *cx, struct variables *v)
{
	struct job j = {.v = v, .asked = cli_given(cx, "mpi")};
	bool direct = is_launcher(v, cx->argv[0]), usable;
	struct launch l = direct ? read_launch(v, cx->argv) : (struct launch){.maybe_hosts = true};
	const char *purpose = nullptr;

	if (!j.asked && (l.hosts || cli_given(cx, "pin") || !needs_cluster(cx, l.ranks)))
		return nullptr;
	mpi_settings_read(&j.settings, cx->argv);
	usable = direct ? check_launcher(&j, cx->argv[0]) : check_script(&j);
	l.hosts |= j.settings.default_hosts ||
		   mpi_settings_find(&j.settings, MPI_ANYWHERE, "*default_hostfile", nullptr);
	l.maybe_hosts |= mpi_settings_find(&j.settings, MPI_GIVEN, "-?(-)@(app|configfile)", nullptr) != nullptr;
	if (usable && !j.settings.incomplete && (j.asked || !l.hosts))
		purpose = drop_conflicts(&j, !l.hosts && !l.maybe_hosts);
	mpi_settings_release(&j.settings);
	return purpose;
}
