/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a handler does to an interrupted call; see sigframe.h. The frames are in the architecture's folder. */
#include "sigframe.h"

#include <errno.h>

#include "image.h"

void sigframe_cut_call(struct regs *regs, int64_t code, uint64_t flags)
{
	if (code == -ERESTARTNOINTR_ || (code == -ERESTARTSYS_ && (flags & SA_RESTART)))
		regs_repeat_call(regs);
	else if (code)
		regs_end_call(regs, -EINTR);
}
