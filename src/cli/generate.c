/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A build tool: writes a manual page as scdoc reads it.
 *   generate TEMPLATE CONFIGURATION
 * In the template, @VERBS@, @COMMON@ and @EXITS@ are replaced by what the table of verbs says, and @SETTINGS@ by what
 * stands in the configuration file with all defaults (docs/godwit.conf). Must not: be installed.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "parse.h"

/* Text with the characters escaped that mean something to scdoc. */
static void man_text(const char *text)
{
	for (const char *p = text; *p; p++) {
		if (strchr("\\_*#<>", *p) || (*p == '-' && p == text))
			(void)putchar('\\');
		(void)putchar(*p);
	}
}

static void man_options(const struct cli_option *list)
{
	for (const struct cli_option *o = list; o && o->name; o++) {
		if (o->letter)
			(void)printf("*-%c*, ", o->letter);
		(void)printf("*--%s*", o->name);
		if (o->arg) {
			(void)printf(" ");
			man_text(o->arg);
		}
		(void)printf("\n\t");
		man_text(o->help);
		(void)printf("\n\n");
	}
}

static void man_verb(const struct cli_verb *parent, const struct cli_verb *v)
{
	(void)printf("## godwit ");
	if (parent) {
		man_text(parent->name);
		(void)printf(" ");
	}
	man_text(v->name);
	for (const struct cli_option *o = v->options; o && o->name; o++) {
		(void)printf(" [--%s%s", o->name, o->arg ? " " : "");
		if (o->arg)
			man_text(o->arg);
		(void)printf("]");
	}
	(void)printf(" ");
	man_text(v->args);
	(void)printf("\n\n*");
	man_text(v->summary);
	(void)printf("*\n\n");
	man_text(v->text);
	(void)printf("\n\n");
	man_options(v->options);
	(void)printf("```\n");
	for (const struct cli_example *x = v->examples; x && x->command; x++)
		(void)printf("$ %-48s # %s\n", x->command, x->what);
	(void)printf("```\n\n");
	for (const struct cli_verb *w = v->sub; w && w->name; w++)
		man_verb(v, w);
}

static void man_verbs(void)
{
	for (const struct cli_verb *v = cli_verbs; v->name; v++) {
		if (v->hidden)
			continue;
		if (v->group)
			(void)printf("# %s\n\n", v->group);
		man_verb(nullptr, v);
	}
}

static void man_exits(void)
{
#define EXIT(number, name, text)          \
	(void)printf("*%d*\n\t", number); \
	man_text(text);                   \
	(void)printf("\n\n");
#include "cli/core/exits.def"
#undef EXIT
}

static FILE *open_file(const char *path)
{
	FILE *f = fopen(path, "re");

	if (!f) {
		(void)fprintf(stderr, "generate: %s: %s\n", path, strerror(errno));
		exit(1);
	}
	return f;
}

/* "# what it means" stands before "#name = default"; "[section]" before "# what it is about". */
static void man_settings(const char *path)
{
	char line[1024], help[1024] = "";
	FILE *f = open_file(path);
	bool section = false;

	while (fgets(line, sizeof(line), f)) {
		line[strcspn(line, "\n")] = '\0';
		if (*line == '[') {
			(void)printf("## %s\n\n", line);
			section = true;
		} else if (section && !strncmp(line, "# ", 2)) {
			(void)snprintf(help, sizeof(help), "%s", line + 2);
		} else if (section && *line == '#') {
			(void)printf("*%.*s*", (int)strcspn(line + 1, " "), line + 1);
			man_text(line + 1 + strcspn(line + 1, " "));
			(void)printf("\n\t");
			man_text(help);
			(void)printf("\n\n");
			*help = '\0';
		} else if (*help) { /* of the section */
			man_text(help);
			(void)printf("\n\n");
			*help = '\0';
		}
	}
	(void)fclose(f);
}

static int man(const char *path, const char *settings)
{
	FILE *f = open_file(path);
	char line[1024];

	while (fgets(line, sizeof(line), f)) {
		if (strcmp(line, "@VERBS@\n") == 0)
			man_verbs();
		else if (strcmp(line, "@EXITS@\n") == 0)
			man_exits();
		else if (strcmp(line, "@COMMON@\n") == 0)
			man_options(cli_common_options);
		else if (strcmp(line, "@SETTINGS@\n") == 0)
			man_settings(settings);
		else
			(void)fputs(line, stdout);
	}
	(void)fclose(f);
	return 0;
}

int main(int argc, char **argv)
{
	if (argc == 3)
		return man(argv[1], argv[2]);
	(void)fprintf(stderr, "usage: generate TEMPLATE CONFIGURATION\n");
	return 2;
}
