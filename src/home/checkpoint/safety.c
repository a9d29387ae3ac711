/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Says whether the process is safe, and if not, why. Must not: name a file, as other users may ask. */
#include "safety.h"
#include "checkpoint.h"
#include "home/spill/spill.h"
#include "home/core/daemon.h"

#include <stdio.h>

#include "base/clock.h"

#define REPEAT "; if that is the job's own standard output, and may repeat, use `godwit run --repeat-output`"

/* A call or a message has its name behind. */
static const char *const words[EFFECT__MAX] = {
    [EFFECT_MESSAGE] = "its host has asked for what home cannot take back: ",
    [EFFECT_CALL] = "it has made a call that cannot be taken back: ",
    [EFFECT_INPUT] = "it has taken input from a pipe, socket or terminal, where a file could be read again: ",
    [EFFECT_OUTPUT] = "it has written to a pipe, socket or device" REPEAT,
    [EFFECT_CHANNEL] = "it has read or written a pipe or socket" REPEAT,
    [EFFECT_OVERWRITE] = "it has overwritten a file, and only appending can be taken back",
    [EFFECT_READER] = "a file that it writes has been opened or read" REPEAT,
    [EFFECT_WRITER] = "another process writes to the same file" REPEAT,
    [EFFECT_UNWATCHED] = "it writes to a file that is not local, or that cannot be watched" REPEAT,
    [EFFECT_WRITE_FAILED] = "one of its writes has failed",
    [EFFECT_POSITION] = "it uses an open file that another process has, too; give it one of its own",
    [EFFECT_DIRECT] = "its host writes one of its files directly; `[files] direct = no` prevents that",
    [EFFECT_SIGNAL] = "it has handled a signal",
    [EFFECT_UNMAP] = "it has unmapped a file",
    [EFFECT_OBJECT] = "it has used a semaphore or other shared memory",
    [EFFECT_SPILL] = "a part of its memory lies on other nodes",
    [EFFECT_CHANGED] = "a file or directory that it has read or asked about has changed or gone",
    [EFFECT_SAMPLE] = "it has written output after sampling the machine's state, which cannot be had again",
    [EFFECT_UNTRACKED] = "it has used more files than home can check for changes",
};

const char *safety_effect_words(enum effect effect)
{
	return words[effect] ?: "it has no checkpoint";
}

static void say_why(const struct shepherd *s, char *text, size_t cap)
{
	const struct checkpoints *c = s->checkpoints;
	const struct undo *u = s->undo;
	bool named = u->effect == EFFECT_MESSAGE || u->effect == EFFECT_CALL || u->effect == EFFECT_INPUT;

	if (spill_is_on(s))
		(void)snprintf(text, cap, "%s", words[EFFECT_SPILL]);
	else if (c->failure[0])
		(void)snprintf(text, cap, "it cannot have a checkpoint: %.300s", c->failure);
	else if (u->effect != EFFECT_NONE)
		(void)snprintf(text, cap, "%s%s", words[u->effect], named ? u->detail : "");
	else
		(void)snprintf(text, cap,
			       c->schedule.percent ? "it has no checkpoint yet" : "its checkpoints are turned off");
}

void safety_tell(struct shepherd *s)
{
	struct checkpoints *c = s->checkpoints;
	struct wire_helper_safety m = {.safe = undo_holds(s),
				       .answers = c->answers,
				       .taken_ns = s->undo->taken_ns,
				       .bytes = s->undo->image ? link_bytes_sent(s->undo->image) : 0,
				       .next_ns = c->schedule.percent ? c->next_ns : 0,
				       .paid_ns = c->schedule.paid_ns};
	_cleanup_(buf_release) struct buf b = {0};
	char text[ERR_TEXT_MAX] = "";

	if (!shepherd_on_disk(s) && (!m.safe || c->failure[0]))
		say_why(s, text, sizeof(text));
	m.sentence = wire_str(text);
	c->effect = s->undo->effect;
	c->on_disk = shepherd_on_disk(s);
	c->untold = c->heard && (wire_helper_safety_encode(&m, &b) < 0 || shepherd_say(s, &b) < 0);
	c->answers &= c->untold;
}

void safety_tell_changes(struct shepherd *s)
{
	const struct checkpoints *c = s->checkpoints;

	if (c->untold || c->on_disk != shepherd_on_disk(s) || c->effect != s->undo->effect)
		safety_tell(s);
}

void safety_note_plan(struct shepherd *s, uint64_t next_ns)
{
	struct checkpoints *c = s->checkpoints;
	bool moved = next_ns > c->next_ns + NSEC_PER_SEC || next_ns + NSEC_PER_SEC < c->next_ns;

	if (moved)
		c->next_ns = next_ns;
	c->untold |= moved;
}

void safety_tell_went_back(struct shepherd *s, uint64_t repeated_ns, const char *why)
{
	const struct wire_helper_went_back m = {repeated_ns / NSEC_PER_USEC, wire_str(why)};
	_cleanup_(buf_release) struct buf b = {0};

	if (s->checkpoints->heard && wire_helper_went_back_encode(&m, &b) == 0)
		(void)!shepherd_say(s, &b); /* else its next figures say where it is */
}
