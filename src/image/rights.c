/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Capabilities; see rights.h. */
#include "rights.h"

#include <cap-ng.h>
#include <errno.h>

bool rights_have(unsigned capability)
{
	return capng_have_capability(CAPNG_PERMITTED, capability);
}

int rights_keep(uint64_t rights)
{
	uint64_t kept = 0;

	for (unsigned c = 0; c <= CAP_LAST_CAP; c++)
		kept |= (rights & RIGHT(c)) && rights_have(c) ? RIGHT(c) : 0;
	capng_clear(CAPNG_SELECT_BOTH);
	for (unsigned c = 0; c <= CAP_LAST_CAP; c++) {
		if ((kept & RIGHT(c)) && capng_update(CAPNG_ADD, CAPNG_EFFECTIVE | CAPNG_PERMITTED, c) < 0)
			return -EPERM;
	}
	return capng_apply(CAPNG_SELECT_CAPS) < 0 ? -EPERM : 0;
}
