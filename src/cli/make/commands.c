/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Judges one simple command for rule.h, by the known programs, their options, and the places of their files. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "rule.h"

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

/* Scripts may also use these commands. They have no path, as shells have most of them built in. */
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

/* An option's value is the next word, or the rest of its own. It is a file that is written ('w') or read ('r'), text
 * ('t'), the output ('o'), or a word for the linker ('l'). An option with '!' keeps the recipe local. */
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

/* automake derives the name of a dependency file with these scripts. */
static const char *const sed_scripts[] = {
    "s|[^/]*$|.deps/&|;s|\\.o$||",
    "s|[^/]*$|.deps/&|;s|\\.lo$||",
    "s|[^/]*$|.deps/&|;s|\\.obj$||",
};

bool make_keep_local(struct make_scan *scan, const char *why, const char *what)
{
	const char *slash = strrchr(what, '/');

	scan->rule->why = why;
	(void)snprintf(scan->rule->what, sizeof(scan->rule->what), "%s", slash && slash[1] ? slash + 1 : what);
	return false;
}

/* ---- where files lie --------------------------------------------------------------------------------------------- */

static bool is_under(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	return !strncmp(path, dir, n) && (path[n] == '/' || !path[n] || (n && dir[n - 1] == '/'));
}

/* Returns true if the path belongs to installed software. */
static bool is_system(const char *path)
{
	static const char *const dirs[] = {"/usr", "/lib",  "/lib32", "/lib64",     "/libx32",
					   "/bin", "/sbin", "/opt",   "/nix/store", "/gnu/store"};

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
		if (is_under(path, dirs[i]))
			return !is_under(path, "/usr/src");
	return false;
}

/* Resolves the part of the path that exists. Returns false also for a dangling link, which may lead anywhere. */
static bool resolve(const struct make_scan *scan, const char *path, char real[PATH_MAX], struct stat *st)
{
	char full[PATH_MAX], *slash;

	if (snprintf(full, sizeof(full), "%s%s%s", *path == '/' ? "" : scan->dir, *path == '/' ? "" : "/", path) >=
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

/* In a view (exec/view.h), parts of these directories are the other node's. */
static bool is_of_machine(const char *path)
{
	return is_under(path, "/proc") || is_under(path, "/sys") || is_under(path, "/run") ||
	       (is_under(path, "/dev") && !is_under(path, "/dev/shm"));
}

static bool use_path(struct make_scan *scan, const char *path, char value)
{
	char real[PATH_MAX];
	struct stat st;

	if (!strcmp(path, "/dev/null"))
		return true;
	/* /dev/fd/3 and /dev/stdout may lead to a regular file, but only for this process. */
	if (is_under(path, "/dev/fd") || !strncmp(path, "/dev/std", 8) || is_under(path, "/proc"))
		return make_keep_local(scan, "needs a descriptor of make, or this machine's /proc", path);
	if (!resolve(scan, path, real, &st) || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
		return make_keep_local(scan, OUTSIDE, path);
	if (is_under(real, scan->dir))
		return true;
	if (value == 'w' && is_system(real))
		return make_keep_local(scan, "writes to the system", path);
	return !is_of_machine(real) || make_keep_local(scan, OUTSIDE, path);
}

void make_rule_add_output(struct make_rule *rule, const char *path)
{
	size_t n = strlen(rule->outputs);

	if (!strchr(path, '\n') && n + strlen(path) + 2 <= MAKE_OUTPUTS)
		(void)snprintf(rule->outputs + n, MAKE_OUTPUTS - n, "%s\n", path);
}

bool make_tool_output(struct make_scan *scan, const char *path)
{
	char full[PATH_MAX];

	if (snprintf(full, sizeof(full), "%s/%s", *path == '/' ? "" : scan->dir, path) < (int)sizeof(full))
		make_rule_add_output(scan->rule, full);
	return use_path(scan, path, 'w');
}

bool make_tool_path(struct make_scan *scan, const char *path, bool written)
{
	return use_path(scan, path, written ? 'w' : 'r');
}

/* Checks a word of a compiler or linker that is no option. It may be the value of an unknown option, so it counts as
 * written unless it is named like a source, an object or a library. */
static bool operand(struct make_scan *scan, const char *word)
{
	static const char *const ends[] = {".a", ".o", ".so", ".la", ".lo", ".c", ".cc", ".cpp", ".cxx", ".s", ".S"};
	const char *dot = strrchr(word, '.');
	bool read = strstr(word, ".so.") != nullptr;

	if (*word == '@')
		return make_keep_local(scan, "has its words in a file", word);
	for (size_t i = 0; dot && i < ARRAY_SIZE(ends); i++)
		read |= !strcmp(dot, ends[i]);
	return make_tool_path(scan, word, !read);
}

/* Checks a word that may be NAME=FILE, also behind an option's own '='. */
static bool named_file(struct make_scan *scan, const char *word)
{
	const char *file = strrchr(word, '=');

	return !file || !strchr(file, '/') || make_tool_path(scan, file + 1, true);
}

bool make_tool_piece(struct make_scan *scan, const char *text)
{
	if (*text == '-' || strpbrk(text, " \t\n"))
		return make_keep_local(scan, "is a script that has to be run to know what it does", text);
	return make_tool_path(scan, text, true);
}

/* ---- programs ---------------------------------------------------------------------------------------------------- */

/* Returns true if the word is that name, perhaps with a prefix and a version. */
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

/* Finds the file that a shell would execute. ccache under a compiler's name executes the next one in PATH. */
static bool find_program(const struct make_scan *scan, const char *word, char real[PATH_MAX])
{
	char path[PATH_MAX];
	size_t n;

	if (strchr(word, '/')) {
		if (snprintf(path, PATH_MAX, "%s/%s", *word == '/' ? "" : scan->dir, word) >= PATH_MAX ||
		    !realpath(path, real))
			return false;
		if (!is_ccache(real))
			return true;
	}
	for (const char *p = scan->path; p && *p; p += n + (p[n] == ':')) {
		n = strcspn(p, ":");
		if (snprintf(path, PATH_MAX, "%s/%.*s/%s", *p == '/' ? "" : scan->dir, (int)n, p, base_of(word)) <
			PATH_MAX &&
		    access(path, X_OK) == 0 && realpath(path, real) && !is_ccache(real))
			return true;
	}
	return false;
}

/* Anybody's script may have a compiler's name, so the program must be a binary of the system. */
static bool is_true_program(struct make_scan *scan, const char *word)
{
	char real[PATH_MAX], head[4] = "";
	_cleanup_close_ int fd = -1;

	if (!find_program(scan, word, real))
		return make_keep_local(scan, UNKNOWN, word);
	if (!is_system(real))
		return make_keep_local(scan, "runs a program that is not installed in /usr or /opt", word);
	if (!kind_of(base_of(real)) || (fd = open(real, O_RDONLY | O_CLOEXEC)) < 0 ||
	    read(fd, head, sizeof(head)) != sizeof(head) || memcmp(head, "\177ELF", sizeof(head)) != 0)
		return make_keep_local(scan, UNKNOWN, word);
	scan->scripts |= strstr(real, "/store/") != nullptr;
	return true;
}

static bool begin(struct make_scan *scan, const char *word)
{
	static const char *const in_kernels[] = {"scripts/basic/fixdep", "tools/objtool/objtool"};
	const char *name = base_of(word);
	size_t n = strlen(word), k;

	scan->tool.kind = kind_of(name);
	if (scan->tool.kind) {
		scan->works = true;
		return is_true_program(scan, word);
	}
	for (size_t i = 0; i < ARRAY_SIZE(helpers); i++)
		if (!strcmp(helpers[i].name, name) && (name == word || is_system(word)))
			scan->tool.kind = helpers[i].kind;
	if (!strcmp(name, "libtool"))
		scan->tool.kind = TOOL_LIBTOOL;
	scan->scripts |= scan->tool.kind == TOOL_LIBTOOL || scan->tool.kind == TOOL_SHELL;
	for (size_t i = 0; i < ARRAY_SIZE(in_kernels); i++) {
		k = strlen(in_kernels[i]);
		if (n >= k && !strcmp(word + n - k, in_kernels[i]))
			scan->tool.kind = TOOL_TEXT;
	}
	return scan->tool.kind || make_keep_local(scan, UNKNOWN, word);
}

/* ---- options ----------------------------------------------------------------------------------------------------- */

static bool use(struct make_scan *scan, char value, const char *word)
{
	if (value == 't' || !*word)
		return true;
	return value == 'o' ? make_tool_output(scan, word) : use_path(scan, word, value);
}

/* Checks an option and its value. An unknown option's value is taken for a file that is written. *next is set to the
 * kind of the next word. */
static bool option(struct make_scan *scan, const struct option *table, size_t n, const char *word, char *next)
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
		return make_keep_local(scan, "depends on the machine or runs other programs", word);
	if (found && found->value) {
		rest = word + k + (word[k] == '=');
		*next = word[k] ? '\0' : found->value;
		return use(scan, found->value, rest);
	}
	rest = strchr(word, '=');
	rest = rest ? rest + 1 : strchr(word, '/');
	return !rest || !strchr(rest, '/') || (make_tool_path(scan, rest, true) && named_file(scan, rest));
}

/* Checks one word of a program with these options. *next holds the kind of this word, and then that of the next. */
static bool word_by(struct make_scan *scan, const struct option *table, size_t n, const char *word, char *next)
{
	char value = *next;

	*next = '\0';
	if (value)
		return use(scan, value, word);
	return *word == '-' ? option(scan, table, n, word, next) : operand(scan, word);
}

/* Checks the words that an option such as -Wl,-Map,x.map passes on to another program. */
static bool passed_on(struct make_scan *scan, const char *word)
{
	bool link = word[2] == 'l';
	const struct option *table = link ? of_linkers : word[2] == 'p' ? of_preprocessors : of_compilers;
	size_t n = link             ? ARRAY_SIZE(of_linkers)
		   : word[2] == 'p' ? ARRAY_SIZE(of_preprocessors)
				    : ARRAY_SIZE(of_compilers);
	char part[PATH_MAX], value, *next = link ? &scan->tool.link_value : &value;

	value = '\0';
	for (word += 4; *word; word += *word == ',') {
		size_t len = strcspn(word, ",");

		if (len >= sizeof(part))
			return make_keep_local(scan, "has a word that is too long", word);
		memcpy(part, word, len);
		part[len] = '\0';
		word += len;
		if (!word_by(scan, table, n, part, next))
			return false;
	}
	return true;
}

static bool compiler_word(struct make_scan *scan, const char *word)
{
	struct make_tool *t = &scan->tool;

	if (t->value == 'l') {
		t->value = '\0';
		return word_by(scan, of_linkers, ARRAY_SIZE(of_linkers), word, &t->link_value);
	}
	if (!t->value && !strncmp(word, "-W", 2) && word[2] && strchr("alp", word[2]) && word[3] == ',')
		return passed_on(scan, word);
	return t->kind == TOOL_LINKER ? word_by(scan, of_linkers, ARRAY_SIZE(of_linkers), word, &t->value)
				      : word_by(scan, of_compilers, ARRAY_SIZE(of_compilers), word, &t->value);
}

/* ---- the words of a command -------------------------------------------------------------------------------------- */

static bool text_word(struct make_scan *scan, const char *word)
{
	/* These commands print nothing that depends on the machine. */
	return !scan->in_substitution || make_tool_piece(scan, word);
}

static bool files_word(struct make_scan *scan, const char *word)
{
	/* An option with its value in it may name a directory: cp -t/usr/bin, --target-directory=/usr/bin. */
	if (*word == '-' && (word[1] == '-' ? strchr(word, '=') != nullptr : word[strcspn(word, "t")] && word[2]))
		return make_keep_local(scan, UNKNOWN, word);
	return *word == '-' || !strcmp(word, "]") || !strcmp(word, "!") || !strcmp(word, "=") || !*word ||
	       make_tool_path(scan, word, true);
}

static bool libtool_word(struct make_scan *scan, const char *word)
{
	static const char mode[] = "--mode=";

	if (!strncmp(word, mode, sizeof(mode) - 1)) {
		word += sizeof(mode) - 1;
		return !strcmp(word, "compile") || !strcmp(word, "link") ||
		       make_keep_local(scan, "installs or runs something", "libtool");
	}
	return *word == '-' || begin(scan, word);
}

static bool shell_word(struct make_scan *scan, const char *word)
{
	scan->tool.kind = TOOL_LIBTOOL;
	return !strcmp(base_of(word), "libtool") ? make_tool_path(scan, word, false)
						 : make_keep_local(scan, UNKNOWN, word);
}

static bool sed_word(struct make_scan *scan, const char *word)
{
	for (size_t i = 0; i < ARRAY_SIZE(sed_scripts); i++)
		if (!strcmp(word, sed_scripts[i]))
			return true;
	return make_keep_local(scan, UNKNOWN, "sed");
}

static void keep(struct make_scan *scan, const char *word)
{
	scan->tool.operands++;
	(void)snprintf(scan->tool.last, sizeof(scan->tool.last), "%s", word);
}

bool make_tool_word(struct make_scan *scan, const char *word)
{
	static const char *const ends[] = {"HUP", "INT", "QUIT", "TERM", "PIPE"};

	switch (scan->tool.kind) {
	case TOOL_NONE:
		return begin(scan, word);
	case TOOL_COMPILER:
	case TOOL_LINKER:
		return compiler_word(scan, word);
	case TOOL_OBJECTS:
		if (*word == '@' || !strncmp(word, "--plugin", 8) || !strcmp(word, "-M"))
			return make_keep_local(scan, "has its words in a file", word);
		return *word == '-' ? option(scan, nullptr, 0, word, &scan->tool.value)
				    : make_tool_path(scan, word, true) && named_file(scan, word);
	case TOOL_LIBTOOL:
		return libtool_word(scan, word);
	case TOOL_LAUNCHER:
		return begin(scan, word) &&
		       (scan->tool.kind == TOOL_COMPILER || make_keep_local(scan, UNKNOWN, "ccache"));
	case TOOL_SHELL:
		return shell_word(scan, word);
	case TOOL_FILES:
		return files_word(scan, word);
	case TOOL_TEXT:
		return text_word(scan, word);
	case TOOL_SED:
		return sed_word(scan, word);
	case TOOL_CD:
		keep(scan, word);
		return true;
	case TOOL_SET:
		return !strcmp(word, "-e") || !strcmp(word, "-x") || !strcmp(word, "-u") || !strcmp(word, "-ex") ||
		       make_keep_local(scan, UNKNOWN, "set");
	case TOOL_TRAP: /* The trap runs on the recipe's node. */
		if (!scan->tool.operands++)
			return true;
		for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
			if (!strcmp(word, ends[i]))
				return true;
		return make_keep_local(scan, UNKNOWN, "trap");
	}
	return false;
}

static bool change_directory(struct make_scan *scan)
{
	char real[PATH_MAX];
	struct stat st;

	if (scan->tool.operands != 1 || *scan->tool.last == '-' || !*scan->tool.last ||
	    !resolve(scan, scan->tool.last, real, &st) || !S_ISDIR(st.st_mode))
		return make_keep_local(scan, "changes to a directory that is not there yet", "cd");
	if (!make_tool_path(scan, scan->tool.last, true))
		return false;
	(void)snprintf(scan->dir, sizeof(scan->dir), "%s", real);
	return true;
}

bool make_tool_end(struct make_scan *scan)
{
	bool ok = scan->tool.kind != TOOL_CD || change_directory(scan);

	scan->tool.kind = TOOL_NONE;
	scan->tool.value = scan->tool.link_value = '\0';
	scan->tool.operands = 0;
	return ok;
}
