/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Godwit's own programs that read what others have written, and so give up what they do not need. */
#ifndef GODWIT_PRIVILEGE_PROGRAMS_H
#define GODWIT_PRIVILEGE_PROGRAMS_H

enum own_program {
	OWN_DAEMON,
	OWN_KEYS,
	OWN_COURIER,
	OWN_METRICS,
	OWN_FILES,
	OWN_SHEPHERD,
	OWN_AGENT,
	OWN_INIT,
	OWN_OPENER,
	OWN_GATE,
	OWN_WATCHER,
	OWN__MAX
};

#endif
