/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See oom.h. */
#include "oom.h"

#include <stdio.h>
#include <stdlib.h>
#include "file.h"

#define OWN "/proc/self/oom_score_adj"

int oom_read(pid_t pid, int *ret)
{
	char text[16];
	ssize_t n;

	n = file_read_small(pid ? proc_path(pid, "oom_score_adj") : OWN, text, sizeof(text));
	if (n < 0)
		return (int)n;
	*ret = atoi(text);
	return 0;
}

int oom_set(int score)
{
	char text[16];

	return file_write(OWN, text, (size_t)snprintf(text, sizeof(text), "%d", score));
}

int oom_protect(void)
{
	int score, r = oom_read(0, &score);

	if (r < 0 || score <= OOM_PROTECTED)
		return r;
	r = oom_set(OOM_PROTECTED);
	if (r < 0 && score > 0)
		(void)!oom_set(0);
	return r;
}
