/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sets of registers, as bits of XCR0 and of the header of an XSAVE area. */
#ifndef GODWIT_BASE_X86_64_XSAVE_SETS_H
#define GODWIT_BASE_X86_64_XSAVE_SETS_H

#define MPX_SETS 0x18U /* no program uses them under a kernel that we run on */
#define PKRU_SET 0x200U

#endif
