/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See make_rule.h: the programs that are known, their options, and where files lie. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "make_rule.h"

#define OUTSIDE "has files that only this machine can use"
#define UNKNOWN "may do more than read and write shared files"

static const struct {
	const char *name; /* also behind a prefix (x86_64-linux-gnu-) and before a version (-12) */
	enum make_tool_kind kind;
} programs[] = {
    {"cc", TOOL_COMPILER},          {"c++", TOOL_COMPILER},
    {"gcc", TOOL_COMPILER},         {"g++", TOOL_COMPILER},
    {"clang", TOOL_COMPILER},       {"clang++", TOOL_COMPILER},
    {"cpp", TOOL_COMPILER},         {"gfortran", TOOL_COMPILER},
    {"f95", TOOL_COMPILER},         {"gdc", TOOL_COMPILER},
    {"as", TOOL_COMPILER},          {"nasm", TOOL_COMPILER},
    {"yasm", TOOL_COMPILER},        {"ld", TOOL_LINKER},
    {"ld.bfd", TOOL_LINKER},        {"ld.gold", TOOL_LINKER},
    {"ld.lld", TOOL_LINKER},        {"lld", TOOL_LINKER},
    {"mold", TOOL_LINKER},          {"ar", TOOL_OBJECTS},
    {"gcc-ar", TOOL_OBJECTS},       {"llvm-ar", TOOL_OBJECTS},
    {"ranlib", TOOL_OBJECTS},       {"gcc-ranlib", TOOL_OBJECTS},
    {"llvm-ranlib", TOOL_OBJECTS},  {"strip", TOOL_OBJECTS},
    {"llvm-strip", TOOL_OBJECTS},   {"objcopy", TOOL_OBJECTS},
    {"llvm-objcopy", TOOL_OBJECTS},
};

/* What scripts have beside them; without a path, as shells have most of them built in. */
static const struct {
	const char *name;
	enum make_tool_kind kind;
} helpers[] = {
    {"rm", TOOL_FILES},        {"mv", TOOL_FILES}, {"cp", TOOL_FILES},  {"mkdir", TOOL_FILES}, {"touch", TOOL_FILES},
    {"test", TOOL_FILES},      {"[", TOOL_FILES},  {"echo", TOOL_TEXT}, {"printf", TOOL_TEXT}, {"true", TOOL_TEXT},
    {"false", TOOL_TEXT},      {":", TOOL_TEXT},   {"exit", TOOL_TEXT}, {"cd", TOOL_CD},       {"sed", TOOL_SED},
    {"trap", TOOL_TRAP},       {"set", TOOL_SET},  {"sh", TOOL_SHELL},  {"bash", TOOL_SHELL},  {"dash", TOOL_SHELL},
    {"ccache", TOOL_LAUNCHER},
};

/* What becomes of an option's value, which follows it, or is its rest: a file that is 'w'ritten or 'r'ead, or 't'ext.
 * 'o': the output, which is written. 'l': it is a word for the linker. '!': with it the
 * recipe runs here. */
struct option {
	const char *name;
	char value;
};

static const struct option of_compilers[] = {
    {"-o", 'o'},
    {"--output", 'w'},
    {"-MF", 'w'},
    {"-MJ", 'w'},
    {"-J", 'w'},
    {"-aux-info", 'w'},
    {"-dumpdir", 'w'},
    {"-dumpbase", 'w'},
    {"-I", 'r'},
    {"-isystem", 'r'},
    {"-iquote", 'r'},
    {"-idirafter", 'r'},
    {"-include", 'r'},
    {"-imacros", 'r'},
    {"-isysroot", 'r'},
    {"--sysroot", 'r'},
    {"-L", 'r'},
    {"-B", 'r'},
    {"-T", 'r'},
    {"-D", 't'},
    {"-U", 't'},
    {"-MT", 't'},
    {"-MQ", 't'},
    {"-x", 't'},
    {"-l", 'w'}, /* of nasm: a listing */
    {"-u", 't'},
    {"-z", 't'},
    {"--param", 't'},
    {"-target", 't'},
    {"-rpath", 't'},
    {"-version-info", 't'},
    {"-version-number", 't'},
    {"-release", 't'},
    {"-fplugin", '!'},
    {"-fpass-plugin", '!'},
    {"-wrapper", '!'},
    {"-specs", '!'},
    {"--specs", '!'},
    {"--config", '!'},
    {"-load", '!'},
    {"-march=native", '!'},
    {"-mcpu=native", '!'},
    {"-mtune=native", '!'},
    {"-flto=jobserver", '!'},
    {"-fmodule-mapper", '!'},
    {"-dlopen", 'w'},
    {"-dlpreopen", 'w'},
    {"-frandom-seed=", 't'},
    {"-Xlinker", 'l'},
    {"-ffile-prefix-map=", 't'},
    {"-fdebug-prefix-map=", 't'},
    {"-fmacro-prefix-map=", 't'},
    {"-fprofile-prefix-map=", 't'},
    {"-fdebug-compilation-dir", 't'},
    {"-export-symbols-regex", 't'},
    {"-Xclang", '\0'},
    {"-Xcompiler", '\0'},
    {"-Xpreprocessor", '\0'},
    {"-Xassembler", '\0'},
};

static const struct option of_linkers[] = {
    {"-o", 'o'},
    {"--output", 'w'},
    {"--out-implib", 'w'},
    {"-Map", 'w'},
    {"--Map", 'w'},
    {"-rpath-link", 'r'},
    {"--rpath-link", 'r'},
    {"-rpath", 't'},
    {"--rpath", 't'},
    {"-R", 't'},
    {"-soname", 't'},
    {"--soname", 't'},
    {"-h", 't'},
    {"-z", 't'},
    {"-L", 'r'},
    {"-T", 'r'},
    {"--script", 'r'},
    {"--version-script", 'r'},
    {"--dynamic-list", 'r'},
    {"-dynamic-linker", 't'},
    {"--dynamic-linker", 't'},
    {"-plugin", '!'},
    {"--plugin", '!'},
    {"-m", 't'},
    {"-l", 't'},
    {"-u", 't'},
    {"--sysroot", 'r'},
    {"--build-id", 't'},
};

/* -Wp,-MD,FILE */
static const struct option of_preprocessors[] = {{"-MD", 'w'}, {"-MMD", 'w'}, {"-MF", 'w'}, {"-MT", 't'},
						 {"-D", 't'},  {"-U", 't'},   {"-I", 'r'}};

/* What automake makes of a file's name to have that of its dependencies. */
static const char *const sed_scripts[] = {
    "s|[^/]*$|.deps/&|;s|\\.o$||",
    "s|[^/]*$|.deps/&|;s|\\.lo$||",
    "s|[^/]*$|.deps/&|;s|\\.obj$||",
};

bool make_here(struct make_look *l, const char *why, const char *what)
{
	const char *slash = strrchr(what, '/');

	l->rule->why = why;
	(void)snprintf(l->rule->what, sizeof(l->rule->what), "%s", slash && slash[1] ? slash + 1 : what);
	return false;
}

/* ---- where files lie --------------------------------------------------------------------------------------------- */

static bool is_under(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	return !strncmp(path, dir, n) && (path[n] == '/' || !path[n] || (n && dir[n - 1] == '/'));
}

/* Do packages bring it? */
static bool is_system(const char *path)
{
	static const char *const dirs[] = {"/usr", "/lib",  "/lib32", "/lib64",     "/libx32",
					   "/bin", "/sbin", "/opt",   "/nix/store", "/gnu/store"};

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
		if (is_under(path, dirs[i]))
			return !is_under(path, "/usr/src");
	return false;
}

/* What there is of the path, without links. false also for a link to what is not there yet: that may be anywhere. */
static bool resolve(const struct make_look *l, const char *path, char real[PATH_MAX], struct stat *st)
{
	char full[PATH_MAX], *slash;

	if (snprintf(full, sizeof(full), "%s%s%s", *path == '/' ? "" : l->dir, *path == '/' ? "" : "/", path) >=
	    (int)sizeof(full))
		return false;
	while (!realpath(full, real)) {
		slash = strrchr(full, '/');
		if ((errno != ENOENT && errno != ENOTDIR) || !slash || slash == full || !strcmp(slash, "/..") ||
		    lstat(full, st) == 0)
			return false;
		*slash = '\0';
	}
	return stat(real, st) == 0;
}

/* In a view (view.h), parts of these directories are the other node's. */
static bool is_of_machine(const char *path)
{
	return is_under(path, "/proc") || is_under(path, "/sys") || is_under(path, "/run") ||
	       (is_under(path, "/dev") && !is_under(path, "/dev/shm"));
}

static bool use_path(struct make_look *l, const char *path, char value)
{
	char real[PATH_MAX];
	struct stat st;

	if (!strcmp(path, "/dev/null"))
		return true;
	/* /dev/fd/3 and /dev/stdout may lead to a regular file, but only for this process. */
	if (is_under(path, "/dev/fd") || !strncmp(path, "/dev/std", 8) || is_under(path, "/proc"))
		return make_here(l, "needs a descriptor of make, or this machine's /proc", path);
	if (!resolve(l, path, real, &st) || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
		return make_here(l, OUTSIDE, path);
	if (is_under(real, l->dir))
		return true;
	if (value == 'w' && is_system(real))
		return make_here(l, "writes to the system", path);
	return !is_of_machine(real) || make_here(l, OUTSIDE, path);
}

void make_rule_add_output(struct make_rule *rule, const char *path)
{
	size_t n = strlen(rule->outputs);

	if (!strchr(path, '\n') && n + strlen(path) + 2 <= MAKE_OUTPUTS)
		(void)snprintf(rule->outputs + n, MAKE_OUTPUTS - n, "%s\n", path);
}

bool make_tool_output(struct make_look *l, const char *path)
{
	char full[PATH_MAX];

	if (snprintf(full, sizeof(full), "%s/%s", *path == '/' ? "" : l->dir, path) < (int)sizeof(full))
		make_rule_add_output(l->rule, full);
	return use_path(l, path, 'w');
}

bool make_tool_path(struct make_look *l, const char *path, bool written)
{
	return use_path(l, path, written ? 'w' : 'r');
}

/* A word of a compiler or linker that is no option. It may be the value of an option that the tables do not have, so it
 * counts as written unless it is named like a source, an object or a library. */
static bool operand(struct make_look *l, const char *word)
{
	static const char *const ends[] = {".a", ".o", ".so", ".la", ".lo", ".c", ".cc", ".cpp", ".cxx", ".s", ".S"};
	const char *dot = strrchr(word, '.');
	bool read = strstr(word, ".so.") != nullptr;

	if (*word == '@')
		return make_here(l, "has its words in a file", word);
	for (size_t i = 0; dot && i < ARRAY_SIZE(ends); i++)
		read |= !strcmp(dot, ends[i]);
	return make_tool_path(l, word, !read);
}

/* What may be NAME=FILE, also behind an option's own '='. */
static bool named_file(struct make_look *l, const char *word)
{
	const char *file = strrchr(word, '=');

	return !file || !strchr(file, '/') || make_tool_path(l, file + 1, true);
}

bool make_tool_piece(struct make_look *l, const char *text)
{
	if (*text == '-' || strpbrk(text, " \t\n"))
		return make_here(l, "is a script that has to be run to know what it does", text);
	return make_tool_path(l, text, true);
}

/* ---- programs ---------------------------------------------------------------------------------------------------- */

/* Is it the name, perhaps with a prefix and a version? */
static bool is_named(const char *word, const char *name)
{
	size_t n = strlen(word), k = strlen(name), digits;

	for (digits = n; digits && strchr("0123456789.", word[digits - 1]); digits--)
		;
	if (digits < n && digits && word[digits - 1] == '-')
		n = digits - 1;
	return n >= k && !strncmp(word + n - k, name, k) && (n == k || word[n - k - 1] == '-');
}

static const char *base_of(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

static enum make_tool_kind kind_of(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(programs); i++)
		if (is_named(name, programs[i].name))
			return programs[i].kind;
	return TOOL_NONE;
}

static bool is_ccache(const char *real)
{
	return is_system(real) && !strcmp(base_of(real), "ccache");
}

/* The file that a shell would execute, without links. ccache under a compiler's name executes the next one in PATH. */
static bool find_program(const struct make_look *l, const char *word, char real[PATH_MAX])
{
	char path[PATH_MAX];
	size_t n;

	if (strchr(word, '/')) {
		if (snprintf(path, PATH_MAX, "%s/%s", *word == '/' ? "" : l->dir, word) >= PATH_MAX ||
		    !realpath(path, real))
			return false;
		if (!is_ccache(real))
			return true;
	}
	for (const char *p = l->path; p && *p; p += n + (p[n] == ':')) {
		n = strcspn(p, ":");
		if (snprintf(path, PATH_MAX, "%s/%.*s/%s", *p == '/' ? "" : l->dir, (int)n, p, base_of(word)) <
			PATH_MAX &&
		    access(path, X_OK) == 0 && realpath(path, real) && !is_ccache(real))
			return true;
	}
	return false;
}

/* A compiler by name may be anybody's script: so it has to be one of the system, and no script. */
static bool is_true_program(struct make_look *l, const char *word)
{
	char real[PATH_MAX], head[4] = "";
	_cleanup_close_ int fd = -1;

	if (!find_program(l, word, real))
		return make_here(l, UNKNOWN, word);
	if (!is_system(real))
		return make_here(l, "runs a program that is not installed in /usr or /opt", word);
	if (!kind_of(base_of(real)) || (fd = open(real, O_RDONLY | O_CLOEXEC)) < 0 ||
	    read(fd, head, sizeof(head)) != sizeof(head) || memcmp(head, "\177ELF", sizeof(head)) != 0)
		return make_here(l, UNKNOWN, word);
	l->scripts |= strstr(real, "/store/") != nullptr;
	return true;
}

static bool begin(struct make_look *l, const char *word)
{
	static const char *const in_kernels[] = {"scripts/basic/fixdep", "tools/objtool/objtool"};
	const char *name = base_of(word);
	size_t n = strlen(word), k;

	l->tool.kind = kind_of(name);
	if (l->tool.kind) {
		l->works = true;
		return is_true_program(l, word);
	}
	for (size_t i = 0; i < ARRAY_SIZE(helpers); i++)
		if (!strcmp(helpers[i].name, name) && (name == word || is_system(word)))
			l->tool.kind = helpers[i].kind;
	if (!strcmp(name, "libtool"))
		l->tool.kind = TOOL_LIBTOOL;
	l->scripts |= l->tool.kind == TOOL_LIBTOOL || l->tool.kind == TOOL_SHELL;
	for (size_t i = 0; i < ARRAY_SIZE(in_kernels); i++) {
		k = strlen(in_kernels[i]);
		if (n >= k && !strcmp(word + n - k, in_kernels[i]))
			l->tool.kind = TOOL_TEXT;
	}
	return l->tool.kind || make_here(l, UNKNOWN, word);
}

/* ---- options ----------------------------------------------------------------------------------------------------- */

static bool use(struct make_look *l, char value, const char *word)
{
	if (value == 't' || !*word)
		return true;
	return value == 'o' ? make_tool_output(l, word) : use_path(l, word, value);
}

/* An option of the table, whose value is its rest or the next word. What is not in the table may have a value, too:
 * then it is taken for a file that is written. *next: what the next word is. */
static bool option(struct make_look *l, const struct option *table, size_t n, const char *word, char *next)
{
	const struct option *found = nullptr;
	const char *rest;
	size_t k = 0;

	for (size_t i = 0; i < n; i++)
		if (strlen(table[i].name) > k && !strncmp(word, table[i].name, strlen(table[i].name))) {
			found = &table[i];
			k = strlen(found->name);
		}
	if (found && found->value == '!')
		return make_here(l, "depends on the machine or runs other programs", word);
	if (found && found->value) {
		rest = word + k + (word[k] == '=');
		*next = word[k] ? '\0' : found->value;
		return use(l, found->value, rest);
	}
	rest = strchr(word, '=');
	rest = rest ? rest + 1 : strchr(word, '/');
	return !rest || !strchr(rest, '/') || (make_tool_path(l, rest, true) && named_file(l, rest));
}

/* One word for a program with these options. *next: what it is by the option before it, then what the next one is. */
static bool word_by(struct make_look *l, const struct option *table, size_t n, const char *word, char *next)
{
	char value = *next;

	*next = '\0';
	if (value)
		return use(l, value, word);
	return *word == '-' ? option(l, table, n, word, next) : operand(l, word);
}

/* -Wl,-Map,x.map and the like: words for another program, with commas between. */
static bool passed_on(struct make_look *l, const char *word)
{
	bool link = word[2] == 'l';
	const struct option *table = link ? of_linkers : word[2] == 'p' ? of_preprocessors : of_compilers;
	size_t n = link             ? ARRAY_SIZE(of_linkers)
		   : word[2] == 'p' ? ARRAY_SIZE(of_preprocessors)
				    : ARRAY_SIZE(of_compilers);
	char part[PATH_MAX], value, *next = link ? &l->tool.link_value : &value;

	value = '\0';
	for (word += 4; *word; word += *word == ',') {
		size_t len = strcspn(word, ",");

		if (len >= sizeof(part))
			return make_here(l, "has a word that is too long", word);
		memcpy(part, word, len);
		part[len] = '\0';
		word += len;
		if (!word_by(l, table, n, part, next))
			return false;
	}
	return true;
}

static bool compiler_word(struct make_look *l, const char *word)
{
	struct make_tool *t = &l->tool;

	if (t->value == 'l') {
		t->value = '\0';
		return word_by(l, of_linkers, ARRAY_SIZE(of_linkers), word, &t->link_value);
	}
	if (!t->value && !strncmp(word, "-W", 2) && word[2] && strchr("alp", word[2]) && word[3] == ',')
		return passed_on(l, word);
	return t->kind == TOOL_LINKER ? word_by(l, of_linkers, ARRAY_SIZE(of_linkers), word, &t->value)
				      : word_by(l, of_compilers, ARRAY_SIZE(of_compilers), word, &t->value);
}

/* ---- the words of a command -------------------------------------------------------------------------------------- */

static bool text_word(struct make_look *l, const char *word)
{
	/* What tells of the machine, or of what was done elsewhere, is not printed by those. */
	return !l->sub || make_tool_piece(l, word);
}

static bool files_word(struct make_look *l, const char *word)
{
	/* An option with its value in it may name a directory: cp -t/usr/bin, --target-directory=/usr/bin. */
	if (*word == '-' && (word[1] == '-' ? strchr(word, '=') != nullptr : word[strcspn(word, "t")] && word[2]))
		return make_here(l, UNKNOWN, word);
	return *word == '-' || !strcmp(word, "]") || !strcmp(word, "!") || !strcmp(word, "=") || !*word ||
	       make_tool_path(l, word, true);
}

static bool libtool_word(struct make_look *l, const char *word)
{
	static const char mode[] = "--mode=";

	if (!strncmp(word, mode, sizeof(mode) - 1)) {
		word += sizeof(mode) - 1;
		return !strcmp(word, "compile") || !strcmp(word, "link") ||
		       make_here(l, "installs or runs something", "libtool");
	}
	return *word == '-' || begin(l, word);
}

static bool shell_word(struct make_look *l, const char *word)
{
	l->tool.kind = TOOL_LIBTOOL;
	return !strcmp(base_of(word), "libtool") ? make_tool_path(l, word, false) : make_here(l, UNKNOWN, word);
}

static bool sed_word(struct make_look *l, const char *word)
{
	for (size_t i = 0; i < ARRAY_SIZE(sed_scripts); i++)
		if (!strcmp(word, sed_scripts[i]))
			return true;
	return make_here(l, UNKNOWN, "sed");
}

static void keep(struct make_look *l, const char *word)
{
	l->tool.operands++;
	(void)snprintf(l->tool.last, sizeof(l->tool.last), "%s", word);
}

bool make_tool_word(struct make_look *l, const char *word)
{
	static const char *const ends[] = {"HUP", "INT", "QUIT", "TERM", "PIPE"};

	switch (l->tool.kind) {
	case TOOL_NONE:
		return begin(l, word);
	case TOOL_COMPILER:
	case TOOL_LINKER:
		return compiler_word(l, word);
	case TOOL_OBJECTS:
		if (*word == '@' || !strncmp(word, "--plugin", 8) || !strcmp(word, "-M"))
			return make_here(l, "has its words in a file", word);
		return *word == '-' ? option(l, nullptr, 0, word, &l->tool.value)
				    : make_tool_path(l, word, true) && named_file(l, word);
	case TOOL_LIBTOOL:
		return libtool_word(l, word);
	case TOOL_LAUNCHER:
		return begin(l, word) && (l->tool.kind == TOOL_COMPILER || make_here(l, UNKNOWN, "ccache"));
	case TOOL_SHELL:
		return shell_word(l, word);
	case TOOL_FILES:
		return files_word(l, word);
	case TOOL_TEXT:
		return text_word(l, word);
	case TOOL_SED:
		return sed_word(l, word);
	case TOOL_CD:
		keep(l, word);
		return true;
	case TOOL_SET:
		return !strcmp(word, "-e") || !strcmp(word, "-x") || !strcmp(word, "-u") || !strcmp(word, "-ex") ||
		       make_here(l, UNKNOWN, "set");
	case TOOL_TRAP: /* what it does when it is ended, it does there */
		if (!l->tool.operands++)
			return true;
		for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
			if (!strcmp(word, ends[i]))
				return true;
		return make_here(l, UNKNOWN, "trap");
	}
	return false;
}

static bool change_directory(struct make_look *l)
{
	char real[PATH_MAX];
	struct stat st;

	if (l->tool.operands != 1 || *l->tool.last == '-' || !*l->tool.last || !resolve(l, l->tool.last, real, &st) ||
	    !S_ISDIR(st.st_mode))
		return make_here(l, "changes to a directory that is not there yet", "cd");
	if (!make_tool_path(l, l->tool.last, true))
		return false;
	(void)snprintf(l->dir, sizeof(l->dir), "%s", real);
	return true;
}

bool make_tool_end(struct make_look *l)
{
	bool ok = l->tool.kind != TOOL_CD || change_directory(l);

	l->tool.kind = TOOL_NONE;
	l->tool.value = l->tool.link_value = '\0';
	l->tool.operands = 0;
	return ok;
}
