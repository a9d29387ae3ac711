/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See ../counter.h. The architecture's counter has one speed on all processors. Where an erratum makes its readings
 * unreliable, the kernel traps them, and answers rightly: arch/arm64/kernel/traps.c, cntvct_read_handler().
 */
#include "../counter.h"

#include <string.h>

#include "../file.h"

#define CLOCKSOURCE "/sys/devices/system/clocksource/clocksource0/current_clocksource"

const char *cpu_counter_bad(void)
{
	char name[64];

	if (file_read_small(CLOCKSOURCE, name, sizeof(name)) <= 0)
		return "the kernel does not say what clocks it has";
	return strstr(name, "arch_sys_counter") ? nullptr : "the kernel does not trust the processor's counter";
}
