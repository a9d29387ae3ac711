/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's command line, and the reading of its configuration file. */
#ifndef GODWIT_NODE_CONFIG_H
#define GODWIT_NODE_CONFIG_H

#include <stdint.h>
#include "base/err.h"

struct settings;

#define NODE_NAME_MAX 64 /* A name has at most so many bytes, without the NUL, as on the wire. */
#define NODE_PORT 7117
#define NODE_MEMORY_BARE_LEAST (32U << 20) /* A smaller number of bytes was meant in another unit. */

struct node_config {
	char state_dir[256], run_dir[256];
	char name[NODE_NAME_MAX + 1]; /* "": the name in node.json, or else the machine's */
	char listen[NODE_NAME_MAX + 1]; /* "": all addresses */
	char advertise[NODE_NAME_MAX + 1]; /* "": the address in node.json, or else one that is detected */
	char user[64];
	char record[256]; /* "": no recording */
	uint16_t port; /* 0: the port in node.json, or else NODE_PORT */
	uint32_t cpus_milli; /* 0: no limit */
	uint64_t memory; /* bytes, 0: no limit */
	char file[256]; /* the configuration file */
	int ready_fd;
	bool check_only, show_only, user_given, file_given;
};

enum config_result { CONFIG_RUN, CONFIG_DONE, CONFIG_WRONG };

/* Reads the command line. Returns CONFIG_DONE after answering --help or --version, and CONFIG_WRONG with e. */
enum config_result config_parse(struct node_config *c, int argc, char **argv, struct err *e);
/* Parses "1.5" as 1500. Returns 0 or -EINVAL. */
[[nodiscard]] int config_parse_milli(const char *text, uint32_t *ret);
/* Parses "4G", "1.5 GiB" or "12 GB", all in powers of 1024. Returns 0, -EINVAL, or -ERANGE for a number without a unit
 * that lies above 0 and below bare_least. */
[[nodiscard]] int config_parse_bytes(const char *text, uint64_t bare_least, uint64_t *ret);
/* Parses "90s", "10 min" or "1h30m". Returns 0 or -EINVAL. */
[[nodiscard]] int config_parse_seconds(const char *text, uint32_t *ret);
bool config_address_ok(const char *text); /* Returns true if the text can be one name or address, without a port. */
/* Parses "ADDR", "ADDR:PORT", "[V6]:PORT", "V6" or ":PORT" into c. Returns 0 or -EINVAL. */
[[nodiscard]] int config_parse_listen(struct node_config *c, const char *text);
bool config_name_ok(const char *name); /* Returns true if a node may have this name. */
/* Reads the configuration file, by settings_load_stored() if the daemon `starts`. Logs every mistake, and returns
 * -EINVAL with the first one in e; *ret is then unchanged. */
[[nodiscard]] int config_read(const struct node_config *c, bool starts, struct settings *ret, unsigned *ret_files,
			      struct err *e);
/* Fills in from the settings what the command line has left open. */
void config_merge(struct node_config *c, const struct settings *s);

#endif
