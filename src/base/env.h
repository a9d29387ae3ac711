/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a program takes from its environment, and what it passes on to one that is to be told only what is meant for it.
 * Promise: what is not named does not get through. Must not: change the environment of this program.
 */
#ifndef GODWIT_BASE_ENV_H
#define GODWIT_BASE_ENV_H

#include <stddef.h>

#define RUN_DIR "/run/godwit"

const char *env_run_dir(void); /* GODWIT_RUN; RUN_DIR if that is unset or empty */

/* Puts NAME=VALUE of each of those names that this program has been given into env[0...], the bytes into text. Returns
 * how many; env needs room for n_names. One that text (cap bytes) has no room for is left out. */
size_t env_pick(char *env[], char *text, size_t cap, const char *const names[], size_t n_names);

#endif
