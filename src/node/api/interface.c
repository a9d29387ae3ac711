/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The description of the control interface, which the daemon gives to clients that ask for it. */
#include "interface.h"

const char interface_text[] = {
#embed "org.godwit.varlink" suffix(, 0)
};
