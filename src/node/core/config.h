/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's command line, and the reading of its configuration file. */
#ifndef GODWIT_NODE_CONFIG_H
#define GODWIT_NODE_CONFIG_H

#include <stdint.h>
#include "base/err.h"

struct settings;

#define NODE_NAME_MAX 64 /* bytes without the NUL, as on the wire */
#define NODE_PORT 7117
#define NODE_MEMORY_BARE_LEAST (32U << 20) /* bytes; a smaller number was meant in another unit */

struct node_config {
	char state_dir[256], run_dir[256];
	char name[NODE_NAME_MAX + 1]; /* "": that of node.json, else the host's */
	char listen[NODE_NAME_MAX + 1]; /* "": all addresses */
	char advertise[NODE_NAME_MAX + 1]; /* "": that of node.json, else found out */
	char user[64];
	char record[256]; /* "": no recording */
	uint16_t port; /* 0: that of node.json, else NODE_PORT */
	uint32_t cpus_milli; /* 0: no limit */
	uint64_t memory; /* bytes, 0: no limit */
	char file[256]; /* the configuration file */
	int ready_fd;
	bool check_only, show_only, user_given, file_given;
};

enum config_result { CONFIG_RUN, CONFIG_DONE, CONFIG_WRONG };

/* Reads the command line. CONFIG_DONE: --help or --version was answered; CONFIG_WRONG: e says why. */
enum config_result config_parse(struct node_config *c, int argc, char **argv, struct err *e);
/* "1.5" -> 1500. -EINVAL */
[[nodiscard]] int config_parse_milli(const char *text, uint32_t *ret);
/* "4G", "1.5 GiB", "12 GB", all in powers of 1024. -EINVAL; -ERANGE: above 0 and below bare_least without a unit. */
[[nodiscard]] int config_parse_bytes(const char *text, uint64_t bare_least, uint64_t *ret);
[[nodiscard]] int config_parse_seconds(const char *text, uint32_t *ret); /* "90s", "10 min", "1h30m". -EINVAL */
bool config_address_ok(const char *text); /* may it be one name or address, without a port? */
[[nodiscard]] int config_parse_listen(struct node_config *c, const char *text); /* "ADDR", "ADDR:PORT", ":PORT" */
bool config_name_ok(const char *name); /* may it be a node's name? */
/* Reads the configuration file; all mistakes are logged, the first one is in e. -EINVAL; *ret is then as before.
 * starts: as settings_load_stored(). */
[[nodiscard]] int config_read(const struct node_config *c, bool starts, struct settings *ret, unsigned *ret_files,
			      struct err *e);
void config_merge(struct node_config *c, const struct settings *s); /* what the command line does not say */

#endif
