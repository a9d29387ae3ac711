/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is done next, and the wish to come home. */
#ifndef GODWIT_HOME_STEP_H
#define GODWIT_HOME_STEP_H

#include "home/move/room.h"
#include "home/core/shepherd.h"

/* That the process must come home. Only step.c writes it. */
struct wish {
	bool stands;
	bool follows; /* SIGTERM has begun a pre-copy: it stands if that ends with the process away */
	bool optional; /* the process can go on where it is, if only slowly */
	unsigned reason, nr; /* nr: of the call for which it must; 0: none */
	unsigned told; /* the reason that godwitd shows as the last one */
	struct room room; /* a wish of others, before it stands */
};

enum shepherd_next {
	STEP_NOTHING,
	STEP_END,
	STEP_ORDER,
	STEP_LOOK,
	STEP_MAIL,
	STEP_READ,
	STEP_NEWS,
	STEP_WAKE,
	STEP_HOME,
	STEP_ORDERED,
	STEP_PUT_OFF,
	STEP_STAY,
	STEP_SPILL,
	STEP_CHECKPOINT
};
enum shepherd_next shepherd_next(const struct shepherd *s);
void shepherd_step(void *arg); /* the shepherd: after each event */
/* For handlers: the process must come home, when they have returned. */
void shepherd_want_home(struct shepherd *s, unsigned reason, unsigned nr);
/* The same, if there is no other reason yet; and without waiting for the next try, if one has failed. */
void shepherd_want_home_now(struct shepherd *s, unsigned reason);
/* It would run better at home. If it cannot get there, it stays. */
void shepherd_prefer_home(struct shepherd *s, unsigned reason);
void shepherd_drop_wish(struct shepherd *s);
/* Home is wanted, not because of an attempt that failed just now, and possible. */
bool shepherd_home_now(const struct shepherd *s);

#endif
