/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What newer kernels can do with pages, and Debian 12's headers lack: for those who use it, and for the doctor. */
#ifndef GODWIT_BASE_PAGE_ABILITIES_H
#define GODWIT_BASE_PAGE_ABILITIES_H

#define MADV_GUARD_INSTALL_ 102 /* Linux 6.13 */
#define UFFD_FEATURE_WP_ASYNC_ (1 << 15) /* Linux 6.7 */

#endif
