/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The queue and the ledger of one home, in virtual time. Each test is a story of jobs that ask, start and end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

constexpr unsigned JOBS = 8;

enum fate { ABSENT, WAITS, RUNS, PAUSED, REFUSED };

/* Home is n0. A job has one process, which takes its memory at once. */
static struct {
	struct cluster *cluster;
	struct story_job {
		enum fate fate;
		uint64_t bytes;
		bool sleeps, is_stopped, is_confined;
	} job[JOBS];
	uint64_t foreign_bytes;
	bool host_bars;
	unsigned questions; /* that n1 has been asked */
} story;

static void begin(unsigned nodes)
{
	if (story.cluster)
		cluster_free(story.cluster);
	story = (typeof(story)){.cluster = cluster_new()};
	for (unsigned i = 0; i < nodes; i++)
		story.cluster->node[cluster_node(story.cluster, 2000, 10000)].config.mem_total = 10 * GIB;
	cluster_start(story.cluster);
	cluster_run(story.cluster, 11000);
}

static struct policy_actions step(unsigned node, struct policy_event ev)
{
	cluster_event(story.cluster, node, &ev);
	return story.cluster->act;
}

static void obey(struct policy_actions actions);

static void ask_host(struct policy_reservation r)
{
	struct policy_actions answer;

	(void)step(1, (struct policy_event){.type = POLICY_EV_MEMORY, .memory = {10 * GIB, 10 * GIB}});
	strcpy(r.node, "n0");
	answer = story.host_bars ? (struct policy_actions){0}
				 : step(1, (struct policy_event){.type = POLICY_EV_RESERVE, .reservation = r});
	if (!r.asks)
		return;
	story.questions++;
	strcpy(r.node, "n1");
	r.granted = answer.n && answer.a[0].admit.accept;
	r.barred = story.host_bars;
	obey(step(0, (struct policy_event){.type = POLICY_EV_RESERVED, .reservation = r}));
}

static void obey(struct policy_actions actions)
{
	for (const struct policy_action *a = actions.a; a < actions.a + actions.n; a++) {
		if (a->type == POLICY_DO_RESERVE)
			ask_host(a->reservation);
		else if (a->type == POLICY_DO_START || a->type == POLICY_DO_PAUSE)
			story.job[a->job.pid].fate = a->type == POLICY_DO_PAUSE && a->job.value ? PAUSED : RUNS;
		else if (a->type == POLICY_DO_REFUSE)
			story.job[a->job.pid].fate = REFUSED;
	}
}

static uint64_t report(int64_t pid)
{
	const struct story_job *j = &story.job[pid];
	bool has_started = j->fate == RUNS || j->fate == PAUSED;
	struct policy_task t = {.pid = pid, .job = pid, .flags = POLICY_TASK_SAMPLED, .confined = j->is_confined};

	if (j->fate == ABSENT || j->fate == REFUSED)
		return 0;
	t.flags |= j->is_stopped ? POLICY_TASK_STOPPED : 0;
	t.cpu_milli = t.demand_milli = j->fate == RUNS && !j->sleeps && !j->is_stopped ? 1000 : 0;
	t.rss = t.own_bytes = has_started ? j->bytes : MIB;
	(void)step(0, (struct policy_event){.type = POLICY_EV_TASK, .task = t});
	return t.rss;
}

static void pass(unsigned seconds)
{
	for (unsigned round = 0; round < 2 * seconds; round++) {
		uint64_t used = story.foreign_bytes;

		cluster_run(story.cluster, 500);
		for (int64_t pid = 1; pid < JOBS; pid++)
			used += report(pid);
		assert_true(used <= 10 * GIB);
		(void)step(0, (struct policy_event){.type = POLICY_EV_MEMORY, .memory = {10 * GIB, 10 * GIB - used}});
		obey(step(0, (struct policy_event){.type = POLICY_EV_PLAN}));
	}
}

/* The job takes `bytes`, whatever it has declared. */
static void submit(struct policy_job asked, uint64_t bytes)
{
	asked.wait = asked.wait ? asked.wait : POLICY_WAIT_ROOM;
	story.job[asked.pid] = (struct story_job){.fate = asked.wait == POLICY_WAIT_OVER ? RUNS : WAITS,
						  .bytes = bytes};
	(void)step(0, (struct policy_event){.type = POLICY_EV_JOB, .job = asked});
}

static void end(int64_t pid)
{
	story.job[pid].fate = ABSENT;
	(void)step(0, (struct policy_event){.type = POLICY_EV_PROCESS_GONE, .id.pid = pid});
}

/* Compares the fates of jobs 1, 2, ... with letters: absent, waits, runs, paused, refused. */
static void expect(const char *fates)
{
	char seen[JOBS] = "";

	for (size_t i = 0; i < strlen(fates); i++)
		seen[i] = "-wrpx"[story.job[i + 1].fate];
	assert_string_equal(seen, fates);
}

static void declared_memory_counts_before_it_is_used(void **state)
{
	begin(1);
	for (int64_t pid = 1; pid <= 3; pid++)
		submit((struct policy_job){.pid = pid, .bytes = 4 * GIB}, MIB);
	pass(60);
	expect("rrw");
	end(1);
	pass(1);
	expect("-rr");
}

static void a_small_job_overtakes_only_beside_the_first(void **state)
{
	begin(1);
	submit((struct policy_job){.pid = 1, .bytes = 5 * GIB}, 5 * GIB);
	submit((struct policy_job){.pid = 2, .bytes = 8 * GIB}, 8 * GIB);
	submit((struct policy_job){.pid = 3, .bytes = 2 * GIB}, 2 * GIB);
	pass(5);
	expect("rww");
	end(1);
	pass(1);
	expect("-rw");
}

static void users_take_turns(void **state)
{
	begin(1);
	for (int64_t pid = 1; pid <= 4; pid++) {
		submit((struct policy_job){.pid = pid, .uid = pid == 4, .bytes = 6 * GIB}, MIB);
		pass(1);
	}
	end(1);
	pass(1);
	expect("-wwr");
}

static void a_job_that_fits_nowhere_is_refused(void **state)
{
	begin(2);
	submit((struct policy_job){.pid = 1, .bytes = 11 * GIB}, MIB);
	submit((struct policy_job){.pid = 2, .cpus_milli = 3000}, MIB);
	pass(1);
	expect("xx");
}

static void a_job_does_not_wait_for_memory_that_no_job_holds(void **state)
{
	begin(1);
	story.foreign_bytes = 5 * GIB;
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, MIB);
	pass(20);
	expect("w");
	pass(20);
	expect("x");
}

static void a_job_that_has_run_starts_again(void **state)
{
	const struct policy_job large = {.pid = 1, .keys = {7}};

	begin(1);
	submit(large, 9900 * MIB);
	pass(40);
	end(1);
	submit(large, 9900 * MIB);
	pass(2);
	expect("r");
}

static void a_learnt_size_keeps_the_next_run_waiting(void **state)
{
	begin(1);
	submit((struct policy_job){.pid = 1, .keys = {7}}, 6 * GIB);
	pass(40);
	submit((struct policy_job){.pid = 2, .keys = {7}}, 6 * GIB);
	pass(100);
	expect("rw");
	end(1);
	pass(1);
	expect("-r");
}

static void an_inner_job_borrows_from_the_job_that_waits_for_it(void **state)
{
	begin(1);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB, .cpus_milli = 2000}, MIB);
	pass(1);
	story.job[1].sleeps = true;
	submit((struct policy_job){.pid = 2, .bytes = 6 * GIB}, MIB);
	submit((struct policy_job){.pid = 3, .bytes = 6 * GIB, .cpus_milli = 1000, .outer = 1}, 6 * GIB);
	pass(2);
	expect("rwr");
}

static void all_stages_of_a_pipeline_start(void **state)
{
	begin(1);
	for (int64_t pid = 1; pid <= 3; pid++)
		submit(
		    (struct policy_job){
			.pid = pid, .cpus_milli = 2000, .input_pipe = 10 + pid, .output_pipe = 11 + pid},
		    MIB);
	pass(3);
	expect("rrr");
}

static void submit_pipeline(uint64_t taken_bytes)
{
	for (int64_t pid = 1; pid <= 2; pid++) {
		struct policy_job stage = {
		    .pid = pid, .bytes = 6 * GIB, .input_pipe = 10 + pid, .output_pipe = 11 + pid};

		submit(stage, taken_bytes);
	}
}

static void a_pipeline_that_cannot_fit_is_refused(void **state)
{
	begin(1);
	submit_pipeline(6 * GIB);
	story.job[1].sleeps = true;
	pass(40);
	expect("rx");
}

static void a_stage_lends_the_memory_that_it_has_not_needed(void **state)
{
	begin(1);
	submit_pipeline(GIB);
	pass(5);
	expect("rw");
	story.job[1].sleeps = true;
	pass(3);
	expect("rr");
}

static void a_lender_that_grows_is_paused_until_the_borrower_ends(void **state)
{
	begin(1);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, GIB);
	pass(1);
	story.job[1].is_stopped = true;
	submit((struct policy_job){.pid = 2, .bytes = 6 * GIB}, 6 * GIB);
	pass(2);
	story.job[1].is_stopped = false;
	pass(2);
	expect("rr");
	story.job[1].bytes = 2 * GIB;
	pass(60);
	expect("pr");
	end(2);
	pass(1);
	expect("r-");
}

static void a_paused_lender_goes_on_if_the_borrower_waits_for_it(void **state)
{
	a_stage_lends_the_memory_that_it_has_not_needed(state);
	story.job[1].bytes = 2 * GIB;
	story.job[1].sleeps = false;
	story.job[2].sleeps = true;
	pass(30);
	expect("rr");
}

static void a_blocked_host_is_awaited_for_five_minutes(void **state)
{
	begin(2);
	story.foreign_bytes = 5 * GIB;
	(void)step(1, (struct policy_event){.type = POLICY_EV_ADMIN, .admin.op = POLICY_ADMIN_BLOCK});
	pass(3);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, MIB);
	pass(290);
	expect("w");
	pass(20);
	expect("x");
}

static bool may_return_for_a_call(int64_t pid, uint64_t bytes)
{
	const struct policy_task guest = {.pid = pid, .job = pid, .rss = bytes, .own_bytes = bytes, .host = "n1"};
	const struct policy_return ask = {.op = POLICY_RETURN_RESERVE, .pid = pid, .bytes = bytes, .is_needed = true};

	(void)step(0, (struct policy_event){.type = POLICY_EV_TASK, .task = guest});
	return step(0, (struct policy_event){.type = POLICY_EV_RETURN, .ret = ask}).a[0].admit.accept;
}

static void a_guest_that_needs_home_waits_for_its_room_and_comes_first(void **state)
{
	begin(2);
	story.host_bars = true;
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, 6 * GIB);
	submit((struct policy_job){.pid = 2, .bytes = 6 * GIB}, 6 * GIB);
	pass(2);
	assert_false(may_return_for_a_call(7, 6 * GIB));
	end(1);
	pass(1);
	expect("-w");
	assert_true(may_return_for_a_call(7, 6 * GIB));
}

static void it_does_not_wait_for_a_job_that_may_be_waiting_for_it(void **state)
{
	begin(2);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, 6 * GIB);
	story.job[1].sleeps = true;
	pass(1);
	assert_false(may_return_for_a_call(7, 6 * GIB));
	pass(590);
	assert_false(may_return_for_a_call(7, 6 * GIB));
	pass(20);
	assert_true(may_return_for_a_call(7, 6 * GIB));
}

/* To a daemon that has just started, a job looks like any other process. */
static void it_waits_ten_minutes_for_a_process_that_is_no_job(void **state)
{
	begin(2);
	story.foreign_bytes = 6 * GIB;
	pass(1);
	assert_true(may_return_for_a_call(6, 11 * GIB));
	(void)step(0, (struct policy_event){.type = POLICY_EV_RETURN, .ret = {.op = POLICY_RETURN_CANCEL, .pid = 6}});
	assert_false(may_return_for_a_call(7, 6 * GIB));
	pass(590);
	assert_false(may_return_for_a_call(7, 6 * GIB));
	pass(20);
	assert_true(may_return_for_a_call(7, 6 * GIB));
}

static void small_guests_count_together(void **state)
{
	const struct policy *home;

	begin(2);
	home = story.cluster->node[0].policy;
	story.foreign_bytes = 9 * GIB;
	pass(1);
	for (int64_t pid = 1; pid <= 50; pid++) {
		const struct policy_task guest = {.pid = JOBS + pid, .rss = 20 * MIB, .host = "n1"};

		(void)step(0, (struct policy_event){.type = POLICY_EV_TASK, .task = guest});
		assert_int_equal(policy_small_guests_fit(home, 32 * MIB), pid <= 46);
	}
}

static bool may_return_for_speed(int64_t pid, uint64_t bytes)
{
	const struct policy_task guest = {.pid = pid, .job = pid, .rss = bytes, .own_bytes = bytes, .host = "n1"};
	const struct policy_offer offer = {.mig = 1,
					   .from = "n1",
					   .bytes = bytes,
					   .job = pid,
					   .features_ok = true,
					   .automatic = true,
					   .returning = true};

	(void)step(0, (struct policy_event){.type = POLICY_EV_TASK, .task = guest});
	pass(1);
	return step(0, (struct policy_event){.type = POLICY_EV_GUEST_OFFER, .offer = offer}).a[0].admit.accept;
}

static void a_guest_returns_for_speed_only_if_it_fits_when_it_has_grown(void **state)
{
	const struct policy_job guest = {.pid = JOBS, .wait = POLICY_WAIT_OVER, .bytes = 6 * GIB};

	begin(2);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, GIB);
	pass(1);
	(void)step(0, (struct policy_event){.type = POLICY_EV_JOB, .job = guest});
	assert_false(may_return_for_speed(JOBS, GIB));
	end(1);
	assert_true(may_return_for_speed(JOBS, GIB));
}

static void it_leaves_room_for_a_job_that_is_still_growing(void **state)
{
	begin(2);
	story.foreign_bytes = 4 * GIB;
	submit((struct policy_job){.pid = 1}, 100 * MIB);
	assert_false(may_return_for_speed(JOBS, 4 * GIB));
	pass(40);
	assert_true(may_return_for_speed(JOBS, 4 * GIB));
}

static void a_pause_of_an_earlier_daemon_ends_when_home_has_room(void **state)
{
	const struct policy_task paused = {.pid = 2, .job = 2, .flags = POLICY_TASK_PAUSED};

	begin(2);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB, .wait = POLICY_WAIT_OVER}, MIB);
	submit((struct policy_job){.pid = 2, .bytes = 6 * GIB, .wait = POLICY_WAIT_OVER}, MIB);
	story.job[2].fate = PAUSED;
	(void)step(0, (struct policy_event){.type = POLICY_EV_TASK, .task = paused});
	pass(5);
	expect("rp");
	end(1);
	pass(1);
	expect("-r");
}

static void a_stopped_job_keeps_nobody_waiting(void **state)
{
	begin(1);
	submit((struct policy_job){.pid = 1, .cpus_milli = 2000}, MIB);
	submit((struct policy_job){.pid = 2, .cpus_milli = 2000}, MIB);
	submit((struct policy_job){.pid = 3, .cpus_milli = 2000}, MIB);
	pass(1);
	story.job[2].is_stopped = true;
	end(1);
	pass(1);
	expect("-wr");
}

static void a_job_starts_for_a_host_only_when_that_has_granted_it(void **state)
{
	begin(2);
	for (int64_t pid = 1; pid <= 3; pid++)
		submit((struct policy_job){.pid = pid, .bytes = 6 * GIB}, MIB);
	pass(5);
	expect("rrw");
	assert_int_equal(story.questions, 1);
}

static void a_host_that_bars_a_user_is_not_asked_for_each_job(void **state)
{
	begin(2);
	story.host_bars = true;
	for (int64_t pid = 1; pid <= 4; pid++)
		submit((struct policy_job){.pid = pid, .bytes = 6 * GIB}, MIB);
	pass(10);
	expect("rwww");
	assert_int_equal(story.questions, 1);
}

static void a_job_that_cannot_move_pauses_until_home_has_room(void **state)
{
	begin(2);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB}, 6 * GIB);
	submit((struct policy_job){.pid = 2, .bytes = 6 * GIB, .keys = {7}}, 100 * MIB);
	story.job[2].is_confined = true;
	pass(3);
	expect("rp");
	submit((struct policy_job){.pid = 3, .bytes = 6 * GIB, .keys = {7}}, 100 * MIB);
	pass(3);
	expect("rpw");
	end(1);
	pass(1);
	expect("-rw");
}

static void the_jobs_of_an_earlier_daemon_keep_their_reservations(void **state)
{
	begin(1);
	submit((struct policy_job){.pid = 1, .bytes = 6 * GIB, .wait = POLICY_WAIT_OVER}, MIB);
	submit((struct policy_job){.pid = 2, .bytes = 6 * GIB}, MIB);
	pass(60);
	expect("rw");
}

/* Returns the first action of a round in which the task has used so much CPU time. */
static struct policy_action plan_with(struct policy_task t, uint64_t cpu_s)
{
	struct policy_actions actions;

	t.cpu_us = cpu_s * 1'000'000;
	(void)step(0, (struct policy_event){.type = POLICY_EV_TASK, .task = t});
	actions = step(0, (struct policy_event){.type = POLICY_EV_PLAN});
	return actions.n ? actions.a[0] : (struct policy_action){0};
}

static void an_adopted_task_comes_home_and_is_let_go_when_it_rests(void **state)
{
	struct policy_task t = {.pid = 7, .job = 7, .flags = POLICY_TASK_ADOPTED, .host = "n1"};

	begin(2);
	for (uint64_t cpu_s = 10; cpu_s <= 30; cpu_s += 5) {
		assert_int_equal(plan_with(t, cpu_s).type, 0);
		cluster_run(story.cluster, 40'000);
	}
	assert_int_equal(plan_with(t, 31).type, 0);
	cluster_run(story.cluster, 30'000);
	assert_int_equal(plan_with(t, 31).move.motive, POLICY_LET_GO);
	(void)step(0, (struct policy_event){.type = POLICY_EV_MOVE_DONE, .move = {.id.pid = 7, .ok = true}});
	t.host[0] = '\0';
	assert_int_equal(plan_with(t, 31).type, POLICY_DO_RELEASE);
}

static void a_task_that_outgrows_its_control_group_comes_home(void **state)
{
	struct policy_event ev = {.type = POLICY_EV_GROUP, .group = {.pid = 7, .away_bytes = GIB, .room = GIB}};

	begin(2);
	assert_int_equal(plan_with((struct policy_task){.pid = 7, .job = 7, .host = "n1"}, 1).type, 0);
	assert_int_equal(step(0, ev).n, 0);
	ev.group.away_bytes++;
	assert_int_equal(step(0, ev).a[0].move.motive, POLICY_LIMIT);
	assert_int_equal(step(0, ev).n, 0);
}

static int clean_up(void **state)
{
	cluster_free(story.cluster);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(declared_memory_counts_before_it_is_used),
	    cmocka_unit_test(a_small_job_overtakes_only_beside_the_first),
	    cmocka_unit_test(users_take_turns),
	    cmocka_unit_test(a_job_that_fits_nowhere_is_refused),
	    cmocka_unit_test(a_job_does_not_wait_for_memory_that_no_job_holds),
	    cmocka_unit_test(a_job_that_has_run_starts_again),
	    cmocka_unit_test(a_learnt_size_keeps_the_next_run_waiting),
	    cmocka_unit_test(an_inner_job_borrows_from_the_job_that_waits_for_it),
	    cmocka_unit_test(all_stages_of_a_pipeline_start),
	    cmocka_unit_test(a_pipeline_that_cannot_fit_is_refused),
	    cmocka_unit_test(a_stage_lends_the_memory_that_it_has_not_needed),
	    cmocka_unit_test(a_lender_that_grows_is_paused_until_the_borrower_ends),
	    cmocka_unit_test(a_paused_lender_goes_on_if_the_borrower_waits_for_it),
	    cmocka_unit_test(a_blocked_host_is_awaited_for_five_minutes),
	    cmocka_unit_test(a_guest_that_needs_home_waits_for_its_room_and_comes_first),
	    cmocka_unit_test(it_does_not_wait_for_a_job_that_may_be_waiting_for_it),
	    cmocka_unit_test(small_guests_count_together),
	    cmocka_unit_test(a_guest_returns_for_speed_only_if_it_fits_when_it_has_grown),
	    cmocka_unit_test(it_leaves_room_for_a_job_that_is_still_growing),
	    cmocka_unit_test(it_waits_ten_minutes_for_a_process_that_is_no_job),
	    cmocka_unit_test(a_pause_of_an_earlier_daemon_ends_when_home_has_room),
	    cmocka_unit_test(a_stopped_job_keeps_nobody_waiting),
	    cmocka_unit_test(a_job_starts_for_a_host_only_when_that_has_granted_it),
	    cmocka_unit_test(a_host_that_bars_a_user_is_not_asked_for_each_job),
	    cmocka_unit_test(a_job_that_cannot_move_pauses_until_home_has_room),
	    cmocka_unit_test(the_jobs_of_an_earlier_daemon_keep_their_reservations),
	    cmocka_unit_test(an_adopted_task_comes_home_and_is_let_go_when_it_rests),
	    cmocka_unit_test(a_task_that_outgrows_its_control_group_comes_home),
	};

	return cmocka_run_group_tests(tests, nullptr, clean_up);
}
