/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Small helpers around jansson and the words of reasons.def.
 * Promise: text from outside (process names, sentences of peers) becomes valid JSON, whatever its bytes are.
 * Must not: know the daemon's state.
 */
#ifndef GODWIT_NODE_JSON_H
#define GODWIT_NODE_JSON_H

#include <jansson.h>
#include <stddef.h>

/* Returns s as a JSON string, with '?' for bytes that are no printable UTF-8, or nullptr if memory is short. */
json_t *json_text(const char *s);

/* Copies the string member of obj into dst. Leaves dst alone if the member is absent, no string or too long. */
void json_get_text(const json_t *obj, const char *name, char *dst, size_t cap);
/* Returns the integer member of obj, or `otherwise`. */
json_int_t json_get_int(const json_t *obj, const char *name, json_int_t otherwise);

/* Takes elements off the end until the text of the list has at most so many bytes. Returns how many. */
size_t json_shorten(json_t *list, size_t max);

/* Returns {reason, number, kind, sentence}. If `sentence` is nullptr or empty, that of reasons.def is used. */
json_t *json_refusal(unsigned reason, const char *sentence);

#endif
