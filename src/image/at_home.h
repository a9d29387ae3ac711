/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared objects that stay at home while their process leaves: all that it neither has alone (alone.h) nor can lease
 * for reading. Their mappings, and their entry in the list of files, have VMA_AT_HOME.
 */
#ifndef GODWIT_IMAGE_AT_HOME_H
#define GODWIT_IMAGE_AT_HOME_H

#include "maps.h"

bool at_home_leave(pid_t pid, struct image_maps *m, uint32_t file); /* false: it confines the process */
void at_home_choose(pid_t pid, struct image_maps *m, bool alone); /* each that may be written, and can stay */
void at_home_forget(struct image_maps *m); /* before the mappings are read anew */
bool at_home_has_inode(const struct image_maps *m, uint64_t ino); /* Btrfs tells another device to stat(2) */

#endif
