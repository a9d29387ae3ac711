/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Helpers around jansson: see json.h.
 * Promise: no function fails but by returning nullptr or leaving its output. Must not: keep references.
 */
#include "json.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/cleanup.h"
#include "base/text.h"
#include "wire/reasons.h"

json_t *json_text(const char *s)
{
	_cleanup_free_ char *copy = strdup(s);

	return copy ? json_string(text_repair(copy)) : nullptr;
}

void json_get_text(const json_t *obj, const char *name, char *dst, size_t cap)
{
	const json_t *v = json_object_get(obj, name);

	if (json_is_string(v) && json_string_length(v) < cap)
		memcpy(dst, json_string_value(v), json_string_length(v) + 1);
}

json_int_t json_get_int(const json_t *obj, const char *name, json_int_t otherwise)
{
	const json_t *v = json_object_get(obj, name);

	return json_is_integer(v) ? json_integer_value(v) : otherwise;
}

size_t json_shorten(json_t *list, size_t max)
{
	size_t n = json_array_size(list), kept = n, bytes;

	while (kept && (bytes = json_dumpb(list, nullptr, 0, JSON_COMPACT)) > max) {
		size_t fits = (size_t)((double)kept * (double)max / (double)bytes);

		for (fits = MIN(fits, kept - 1); kept > fits; kept--)
			(void)json_array_remove(list, kept - 1);
	}
	return n - kept;
}

json_t *json_refusal(unsigned reason, const char *sentence)
{
	return json_pack("{s:s, s:i, s:s, s:o}", "reason", reason_word(reason), "number", (int)reason, "kind",
			 reason_kind_name(reason_kind(reason)), "sentence",
			 json_text(sentence && *sentence ? sentence : reason_sentence(reason)));
}
