/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names of systemd units (packaging/systemd) that programs rely on. */
#ifndef GODWIT_BASE_UNITS_H
#define GODWIT_BASE_UNITS_H

/* Its control group (version 2) is ours to divide: guests live in it, and commands of other nodes. */
#define UNIT_GUESTS "godwit-guests.service"
/* The launcher's, and the one into whose control group (version 2) it puts its helpers. */
#define UNIT_LAUNCHER "godwit-launcher.service"
#define UNIT_HELPERS "godwit-helpers.service"

#endif
