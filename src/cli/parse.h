/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of verbs, and what is made from it: the parser and the help. */
#ifndef GODWIT_CLI_PARSE_H
#define GODWIT_CLI_PARSE_H

#include "cli/core/cli.h"

extern const struct cli_verb cli_verbs[]; /* the table */
extern const struct cli_option cli_common_options[];

/* Understands a command line; does nothing else. argv[0] is skipped; argv may be reordered. 0, or -EINVAL with a
 * sentence that names the nearest word for a typo; ret->verb then says how far it came (may be nullptr). */
[[nodiscard]] int cli_parse(struct cli *ret, int argc, char **argv, struct err *e);
/* Parses and runs; the whole program. Returns the exit code. */
int cli_main(int argc, char **argv);

const struct cli_verb *cli_find(const struct cli_verb *list, const char *name);
/* Says that the word is no verb, and what may have been meant. Always -EINVAL. */
int cli_unknown_verb(const struct cli_verb *list, const char *word, struct err *e);
/* The name in the list that is at most two slips away from the word, or nullptr. */
const char *cli_nearest(const struct cli_verb *list, const char *word);
/* Slips (insert, drop, change, swap neighbours) between two words; bytes. Words beyond 32 bytes count as 99. */
unsigned cli_distance(const char *a, const char *b);

void cli_help_overview(FILE *f);
void cli_help_verb(FILE *f, const struct cli_verb *parent, const struct cli_verb *v);
void cli_synopsis(FILE *f, const struct cli_verb *parent, const struct cli_verb *v);

#endif
