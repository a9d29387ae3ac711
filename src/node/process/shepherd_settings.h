/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a shepherd up to date with the settings of its process and of this node. */
#ifndef GODWIT_NODE_SHEPHERD_SETTINGS_H
#define GODWIT_NODE_SHEPHERD_SETTINGS_H

struct helper;
struct tracked;

/* Sends the process's shepherd, if it has one, the settings that have changed. */
void tracked_tell_shepherd(struct tracked *t);
/* Closes the inotify instance that all shepherds of a user share, if h is the last of them. */
void shepherd_release_notifier(struct helper *h);

#endif
