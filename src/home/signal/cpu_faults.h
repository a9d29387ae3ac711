/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Instructions of the guest that fail. */
#ifndef GODWIT_HOME_CPU_FAULTS_H
#define GODWIT_HOME_CPU_FAULTS_H

#include "home/core/shepherd.h"

[[nodiscard]] int cpu_fault_arrives(struct shepherd *s, const uint8_t *body, size_t n); /* GUEST_FAULT */

#endif
