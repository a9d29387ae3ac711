/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of verbs, and what is made from it: the parser and the help. */
#ifndef GODWIT_CLI_PARSE_H
#define GODWIT_CLI_PARSE_H

#include "cli/core/cli.h"

extern const struct cli_verb cli_verbs[];
extern const struct cli_option cli_common_options[];

/* Parses a command line, and may reorder argv; argv[0] is skipped. Returns 0, or -EINVAL with a sentence that names the
 * nearest word for a typo. ret->verb then says how far parsing came, and may be nullptr. */
[[nodiscard]] int cli_parse(struct cli *ret, int argc, char **argv, struct err *e);
/* Parses the command line and runs the verb. Returns the exit code. */
int cli_main(int argc, char **argv);

const struct cli_verb *cli_find(const struct cli_verb *list, const char *name);
/* Returns -EINVAL, with a sentence that the word is no verb and what may have been meant. */
int cli_unknown_verb(const struct cli_verb *list, const char *word, struct err *e);
/* Returns the name in the list that is at most two typos away from the word, or nullptr. */
const char *cli_nearest(const struct cli_verb *list, const char *word);
/* Counts the typos (insert, drop, change, swap neighbours) between two words. Words beyond 32 bytes count as 99. */
unsigned cli_distance(const char *a, const char *b);

void cli_help_overview(FILE *f);
void cli_help_verb(FILE *f, const struct cli_verb *parent, const struct cli_verb *v);
void cli_synopsis(FILE *f, const struct cli_verb *parent, const struct cli_verb *v);

#endif
