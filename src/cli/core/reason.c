/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Advice about reasons; see reason.h. */
#include "reason.h"

#include <string.h>
#include "base/cleanup.h"

const char *cli_advice(unsigned reason)
{
	static const char *const advice[] = {
#define ADVICE(name, text) [CLI_REASON_##name] = (text),
#include "wire/advice.def"
#undef ADVICE
	};

	return reason < ARRAY_SIZE(advice) && advice[reason] ? advice[reason] : "";
}

const char *cli_advice_for(const char *word)
{
	static const char *const words[] = {
#define REASON(number, name, kind, word, sentence) [number] = (word),
#include "wire/reasons.def"
#undef REASON
	};

	for (unsigned i = 0; i < ARRAY_SIZE(words); i++)
		if (words[i] && !strcmp(words[i], word))
			return cli_advice(i);
	return "";
}
