/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the features of all architectures have in common; see cpu_features.h. */
#include "cpu_features.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

void cpu_features_take(struct cpu_features *ret, const uint8_t *bytes, size_t n)
{
	*ret = (struct cpu_features){.n = MIN(n, sizeof(ret->bytes))};
	if (ret->n)
		memcpy(ret->bytes, bytes, ret->n);
}

enum machine_kind cpu_features_kind(const struct cpu_features *f)
{
	static const char marks[MACHINE_KINDS][4] = {CPU_MARK_X86_64, CPU_MARK_ARM64};
	enum machine_kind kind = 0;

	while (kind < MACHINE_KINDS && memcmp(f->bytes, marks[kind], sizeof(marks[kind])) != 0)
		kind++;
	return kind;
}

void cpu_names_add(char names[static CPU_NAMES_MAX], const char *name)
{
	static const char more[] = " ...";
	size_t n = strlen(names), len = strlen(name);

	for (const char *p = names; (p = strstr(p, name)); p += len) {
		if ((p == names || p[-1] == ' ') && (!p[len] || p[len] == ' '))
			return;
	}
	if (strstr(names, more))
		return;
	if (n + 1 + len + sizeof(more) > CPU_NAMES_MAX)
		memcpy(names + n, more, sizeof(more));
	else
		(void)snprintf(names + n, CPU_NAMES_MAX - n, "%s%s", n ? " " : "", name);
}
