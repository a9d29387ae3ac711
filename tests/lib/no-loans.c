/* SPDX-License-Identifier: GPL-2.0-or-later */
/* In the place of src/guest/loan: a host that returns each loan at once. */
#include "guest/answer/answer.h"
#include "guest/core/link.h"
#include "guest/loan/loans.h"

#include "wire/loan_messages.h"

struct loans {
	char nothing;
};

struct loans *loans_new(void)
{
	static struct loans none;

	return &none;
}

struct loans *loans_after_fork(struct loans *of_maker)
{
	return of_maker;
}

int loans_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	struct loan_grant m;
	int r = 0;

	if (h->type == WIRE_LOAN_GRANT && (r = loan_grant_read(&m, body, h->length)) == 0 && m.loan.id)
		r = loan_put_return(link_out(a->link), m.loan.id, LOAN_NEVER, nullptr);
	return r < 0 ? r : agent_send(a);
}

int64_t loans_replied(struct guest_thread *g, const struct wire_reply *m)
{
	return m->ret;
}

int loans_finish_wait(struct guest_thread *g, int64_t ret)
{
	return answer_value(g->proc, g->call.id, ret);
}

#define NONE(type, name, ...)   \
	type name(__VA_ARGS__)  \
	{                       \
		return (type)0; \
	}
#define NOTHING(name, ...)     \
	void name(__VA_ARGS__) \
	{                      \
	}
NONE(int, loans_serve, struct guest_thread *g, const struct seccomp_notif *req)
NONE(int, loans_accept_long, struct guest_thread *g, const struct seccomp_notif *req, bool *ret_accepted)
NONE(int, loans_send_long, struct guest_thread *g, const struct seccomp_notif *req)
NONE(int, loans_before_trip, struct agent *a, const struct seccomp_notif *req)
NONE(int, loans_event, struct agent *a, enum loans_event event)
NONE(int64_t, loans_interrupt, struct guest_thread *g)
NONE(int, loans_go_on, struct agent *a)
NONE(uint64_t, loans_signals, const struct agent *a)
NONE(bool, loans_have_direct, const struct agent *a)
NONE(uint64_t, loans_direct_bytes, struct agent *a)
NONE(bool, loans_take_back_short, struct agent *a, unsigned nr, const uint64_t args[6], uint64_t done)
NOTHING(loans_end, struct agent *a)
NOTHING(loans_note_home, struct agent *a, uint64_t home_mono_ns)
NOTHING(loans_mind_term, struct agent *a)
NOTHING(loans_log_term, struct agent *a)
NOTHING(loans_show_signals, struct guest_thread *g, const struct seccomp_notif *req, bool changed)
NOTHING(loans_bar_direct, struct agent *a)
NOTHING(loans_memory_arrived, struct agent *a)
