/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: The loader finds the functions of the vdso on a host as it does at home, and they work.
 * Proves: no-call
 */
#include <dlfcn.h>
#include <time.h>

#include "../promise.h"

static void round_(void)
{
	void *vdso = dlopen("linux-vdso.so.1", RTLD_NOW | RTLD_NOLOAD);
	int (*get)(clockid_t, struct timespec *);
	struct timespec now;

	must(vdso);
	get = dlvsym(vdso, "__kernel_clock_gettime", "LINUX_2.6.39");
	must(get && get(CLOCK_MONOTONIC, &now) == 0 && (uint64_t)now.tv_sec <= now_ns() / 1000000000);
	must(dlclose(vdso) == 0);
	say("found");
}

int main(void)
{
	return promise_run(round_);
}
