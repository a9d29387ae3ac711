/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The doctor's checks of what systemd has made of Godwit's units. */
#ifndef GODWIT_CLI_DOCTOR_UNITS_H
#define GODWIT_CLI_DOCTOR_UNITS_H

#include <jansson.h>
#include "base/cleanup.h"

/* Appends a check as the method Doctor has them. */
void doctor_add(json_t *checks, const char *name, const char *state, const char *mend, const char *fmt, ...)
    _printf_(5, 6);
/* Appends "units", "units.shutdown" and "units.sleep" if godwitd.service runs the daemon with that pid, else nothing.
 */
void doctor_units(json_t *checks, json_int_t daemon);

#endif
