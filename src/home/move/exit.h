/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The exit of a shepherd. The formatted sentence goes to godwitd and to the log. */
#ifndef GODWIT_HOME_EXIT_H
#define GODWIT_HOME_EXIT_H

#include "home/core/shepherd.h"

[[noreturn]] void shepherd_end(struct shepherd *s, enum helper_end how, unsigned reason, const char *fmt, ...)
    _printf_(4, 5);

#endif
