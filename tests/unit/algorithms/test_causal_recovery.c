/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_causal_recovery.c - outages and mixed latencies, in a simulated service with overlapping requests and a simulated clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "../../../bench/deadlines/staged_load.h"
#include "causal/graph.h"

#define CHECK(call) assert_int_equal(call, ST_OK)

enum { FIRST, SECOND, ANSWER, STAGES, MAX_CALLS = 512 };

static const int64_t ms = 1000000, second = 1000000000, ceiling = 100000000;
static const int64_t intervals[] = {4000000, 100000000, 1000000000, 2400000000}; /* between requests */
static int64_t now;

static int64_t simulated_clock(void) { return now; }

/* What happens to a call that is abandoned. */
typedef enum stage_kind { CANCELED, KEEPS_RUNNING, BLOCKS_THE_CALLER } stage_kind;

typedef struct backend {
    int64_t latency, slow_latency;
    double slow_share;
    int fails;
} backend;

typedef struct pending_call {
    st_causal_plan *plan; /* NULL after it was abandoned */
    int64_t run_start, start, end, latency;
    int32_t number, outcome;
} pending_call;

typedef struct tally {
    int requests, late, started[STAGES], used[STAGES], fast[STAGES];
} tally;

/* Two optional stages and a required one. The second waits for the first, but can do without it. */
typedef struct service {
    st_causal *graph;
    stage_kind kind;
    int64_t interval;
    backend backends[STAGES];
    uint64_t random;
    pending_call calls[MAX_CALLS];
    int call_count;
    tally counts;
} service;

static void open_service(service *self, int is_parallel, stage_kind kind, int64_t interval, const double effects[2], double threshold) {
    const st_causal_options options = {.struct_size = sizeof options, .threads = 8, .skip_threshold = threshold, .waking_ns = ms};
    *self = (service){.kind = kind, .interval = interval, .backends = {{.latency = ms}, {.latency = ms}, {.latency = ms}}, .random = 1};
    CHECK(is_parallel ? st_causal_create_parallel(NULL, &options, &self->graph) : st_causal_create(NULL, &options, &self->graph));
    self->graph->clock = simulated_clock;
    now = 1000 * second;
    for (int32_t i = 0; i < STAGES; i++) {
        const st_causal_stage stage = {
            sizeof stage, i == ANSWER, &"abc"[i], i == ANSWER ? 0 : effects[i], ms, .input_count = i, .inputs = (int32_t[]){FIRST, SECOND}};
        CHECK(st_causal_add(self->graph, &stage, NULL));
        if (kind != KEEPS_RUNNING && i != ANSWER) CHECK(st_causal_set_max_abandoned(self->graph, i, 64));
    }
}

static void assert_replays(st_causal_plan *plan) {
    static char bytes[32768];
    static st_causal_forecast run = {.struct_size = sizeof run}, replayed = {.struct_size = sizeof replayed};
    st_causal_plan *copy;
    uint64_t length;
    if (st_causal_plan_save(plan, bytes, sizeof bytes, &length) == ST_E_STATE) return; /* it has no record */
    CHECK(st_causal_replay(NULL, bytes, length, -1, &copy));
    CHECK(st_causal_plan_read(plan, &run));
    CHECK(st_causal_plan_read(copy, &replayed));
    for (int i = 0; i < STAGES; i++)
        assert_true(run.steps[i].fate == replayed.steps[i].fate && run.steps[i].end_ns == replayed.steps[i].end_ns);
    st_causal_plan_destroy(copy);
}

static void start_call(service *self, st_causal_plan *plan, int64_t run_start, int32_t number, int64_t reserve) {
    const backend *called = &self->backends[number];
    const int is_slow = load_uniform(&self->random) < called->slow_share;
    const double jitter = 0.95 + 0.1 * load_uniform(&self->random);
    const int64_t latency = (int64_t)(jitter * (double)(is_slow ? called->slow_latency : called->latency));
    pending_call call = {plan, run_start, now, now + latency, latency, number, called->fails ? ST_CAUSAL_FAILED : ST_CAUSAL_USED};
    if (number != ANSWER && self->kind != BLOCKS_THE_CALLER && call.end > run_start + ceiling - reserve) {
        call.end = run_start + ceiling - reserve;
        call.outcome = ST_CAUSAL_LEFT_BEHIND;
    }
    self->counts.started[number]++;
    self->counts.fast[number] += !is_slow;
    assert_true(self->call_count < MAX_CALLS);
    self->calls[self->call_count++] = call;
}

static void advance(service *self, st_causal_plan *plan, int64_t run_start, const st_causal_ending *ending) {
    st_causal_actions actions = {.struct_size = sizeof actions};
    CHECK(st_causal_plan_advance(plan, now - run_start, ending, &actions));
    for (int32_t i = 0; i < STAGES; i++)
        if (actions.start >> i & 1) start_call(self, plan, run_start, i, actions.reserve_ns[i]);
    if (actions.start != 0) return;
    self->counts.late += now - run_start > ceiling;
    for (int32_t i = 0; i < STAGES; i++) self->counts.used[i] += (int)(actions.used >> i & 1);
    assert_replays(plan);
    st_causal_plan_destroy(plan);
}

static void end_call(service *self, pending_call call) {
    const st_causal_ending ending = {sizeof ending, call.number, call.outcome, call.start - call.run_start, .ns = call.end - call.start};
    now = call.end;
    if (call.plan == NULL) {
        CHECK(st_causal_record(self->graph, call.number, (st_causal_outcome)call.outcome, ending.ns, NULL));
        return;
    }
    advance(self, call.plan, call.run_start, &ending);
    if (call.outcome != ST_CAUSAL_LEFT_BEHIND) return;
    call.plan = NULL;
    call.outcome = self->kind == CANCELED ? ST_CAUSAL_GAVE_UP : ST_CAUSAL_RETURNED;
    if (self->kind != CANCELED) call.end = call.start + call.latency;
    self->calls[self->call_count++] = call;
}

static void pass_time(service *self, int64_t ns) {
    const int64_t until = now + ns;
    while (self->call_count > 0) {
        int first = 0;
        for (int i = 1; i < self->call_count; i++)
            if (self->calls[i].end < self->calls[first].end) first = i;
        const pending_call call = self->calls[first];
        if (call.end > until) break;
        self->calls[first] = self->calls[--self->call_count];
        end_call(self, call);
    }
    now = until;
}

/* Sends requests, and waits for one more ceiling so that they end. Every seventh is recorded and replayed. */
static tally serve(service *self, int requests) {
    self->counts = (tally){.requests = requests};
    for (int i = 0; i < requests; i++) {
        st_causal_plan *plan;
        CHECK(i % 7 == 0 ? st_causal_compile(self->graph, ceiling, &plan) : st_causal_begin(self->graph, ceiling, &plan));
        advance(self, plan, now, NULL);
        pass_time(self, i + 1 < requests || self->interval > ceiling ? self->interval : ceiling);
    }
    return self->counts;
}

static int requests_in(const service *self, int64_t ns) { return (int)((ns + self->interval - 1) / self->interval); }

/* After five seconds, the stage must be used in every request, but for one in which the aged estimate of a rival may win. */
static void assert_recovers(service *self, int32_t number) {
    serve(self, requests_in(self, 5 * second));
    const tally after = serve(self, 100);
    assert_true(after.used[number] >= after.requests - 1);
    assert_int_equal(after.late, 0);
}

static void close_service(service *self) {
    pass_time(self, 100 * second);
    st_causal_destroy(self->graph);
}

/* A variant is a serial or a parallel graph, calls that are canceled or that keep running, and a request rate. */
enum { VARIANTS = 16 };

static void open_variant(service *self, int variant, double first_effect, double second_effect, double threshold) {
    open_service(self, variant & 1, variant & 2 ? KEEPS_RUNNING : CANCELED, intervals[variant / 4], (double[]){first_effect, second_effect},
                 threshold);
}

static void test_a_stage_that_displaces_nothing_is_back_at_once(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < 2 * VARIANTS; variant++) {
        open_variant(&self, variant / 2, 1, 0, 0.5);
        self.backends[FIRST].latency = 40 * ms;
        serve(&self, 70);
        self.backends[FIRST].latency = second;
        assert_int_equal(serve(&self, variant % 2 ? 2500 : 45).late, 0);
        self.backends[FIRST].latency = 40 * ms;
        pass_time(&self, 2 * second); /* for the abandoned calls */
        assert_int_equal(serve(&self, 100).used[FIRST], 100);
        close_service(&self);
    }
}

static void test_every_fast_request_is_served(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < VARIANTS; variant++) {
        for (int percent = 30; percent < 100; percent += 20) {
            open_variant(&self, variant, 1, 0, 0.5);
            self.backends[FIRST] = (backend){5 * ms, 500 * ms, .slow_share = percent / 100.0};
            const tally mixed = serve(&self, 400);
            assert_true(mixed.late == 0 && mixed.used[FIRST] == mixed.fast[FIRST]);
            if (self.kind == CANCELED || self.interval >= second) assert_int_equal(mixed.started[FIRST], mixed.requests);
            close_service(&self);
        }
    }
}

static void test_a_slow_stage_leaves_time_for_the_next(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < 2 * VARIANTS; variant++) {
        open_variant(&self, variant / 2, variant % 2 ? 1 : 3, 2, 0);
        self.backends[SECOND] = (backend){20 * ms, 50 * ms, .slow_share = 0.2};
        serve(&self, 70);
        self.backends[FIRST].latency = second;
        serve(&self, self.kind == CANCELED ? 100 : 80 * requests_in(&self, second)); /* until the median is slow */
        const tally outage = serve(&self, 100);
        assert_true(outage.late == 0 && outage.used[SECOND] >= outage.requests - 1); /* the median ages once in 200 runs */
        assert_true(outage.started[FIRST] > 0 || self.kind == KEEPS_RUNNING);
        self.backends[FIRST].latency = ms;
        assert_recovers(&self, FIRST);
        close_service(&self);
    }
}

static void test_slow_calls_leave_time_for_the_next_whatever_the_median(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        for (int percent = 25; percent < 75; percent += 10) {
            open_variant(&self, 4 + variant / 2, 1, variant % 2 ? 2 : 0.5, 0);
            self.backends[FIRST] = (backend){5 * ms, 500 * ms, .slow_share = percent / 100.0};
            self.backends[SECOND].latency = 10 * ms;
            serve(&self, 70);
            const tally mixed = serve(&self, 100);
            assert_true(mixed.late == 0 && mixed.used[FIRST] == mixed.fast[FIRST] && mixed.used[SECOND] == mixed.requests);
            close_service(&self);
        }
    }
}

/* The latencies of the first stage straddle the deadline, so those that fit need the time of the second. */
static void test_slow_calls_that_fit_keep_their_time(void **state) {
    static service self;
    (void)state;
    for (int is_parallel = 0; is_parallel < 2; is_parallel++) {
        open_variant(&self, 4 + is_parallel, 3, 1, 0);
        self.backends[FIRST] = (backend){5 * ms, 97 * ms, .slow_share = 0.4};
        self.backends[SECOND].latency = 30 * ms;
        for (int i = 0; i < 64; i++) CHECK(st_causal_record(self.graph, FIRST, ST_CAUSAL_USED, (i % 3 ? 5 : 95) * ms, NULL));
        const tally mixed = serve(&self, 500);
        assert_true(mixed.late == 0 && mixed.used[FIRST] >= mixed.fast[FIRST] + 80);
        close_service(&self);
    }
}

static void test_two_slow_stages_share_the_spare_time(void **state) {
    static service self;
    (void)state;
    for (int is_parallel = 0; is_parallel < 2; is_parallel++) {
        open_variant(&self, 4 + is_parallel, 1, 1, 0);
        serve(&self, 70);
        self.backends[FIRST].latency = second;
        self.backends[SECOND] = (backend){5 * ms, second, .slow_share = 0.8};
        serve(&self, 150);
        const tally mixed = serve(&self, 100);
        assert_true(mixed.late == 0 && mixed.started[SECOND] >= 99 && mixed.used[SECOND] == mixed.fast[SECOND]);
        close_service(&self);
    }
}

/* Only one of the two stages fits, so the better one can show its recovery only by displacing the other. */
static void test_a_stage_wins_its_time_back(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < 8 * VARIANTS; variant++) {
        const int32_t better = variant & 1, worse = 1 - better;
        const int fails = variant & 2, was_healthy = variant & 4;
        open_variant(&self, variant / 8, better == FIRST ? 3 : 2, better == FIRST ? 2 : 3, 0);
        self.backends[better].latency = self.backends[worse].latency = 75 * ms;
        if (was_healthy) serve(&self, 300);
        self.backends[better] = (backend){fails ? 75 * ms : 500 * ms, .fails = fails};
        serve(&self, 100 + requests_in(&self, 20 * second));
        const tally outage = serve(&self, 100 + requests_in(&self, 10 * second));
        assert_int_equal(outage.late, 0);
        assert_true(outage.used[worse] >= (self.interval < second ? 0.9 : 0.45) * outage.requests);
        self.backends[better] = (backend){.latency = 75 * ms};
        assert_recovers(&self, better);
        close_service(&self);
    }
}

static void test_a_healthy_stage_does_not_probe_against_a_better_one(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < VARIANTS; variant++) {
        open_variant(&self, variant, 2, 3, 0);
        self.backends[FIRST].latency = self.backends[SECOND].latency = 75 * ms;
        serve(&self, 1000);
        assert_true(serve(&self, 1000).used[SECOND] >= 990);
        close_service(&self);
    }
}

static void test_a_failing_stage_is_probed_by_the_clock(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < VARIANTS; variant++) {
        open_variant(&self, variant, 1, 0, 0.5);
        serve(&self, 70);
        self.backends[FIRST].fails = 1;
        serve(&self, 300);
        self.backends[FIRST].fails = 0;
        assert_recovers(&self, FIRST);
        close_service(&self);
    }
}

static void test_a_stage_that_cannot_be_abandoned_is_rarely_tried(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < 8; variant++) {
        open_service(&self, variant & 1, BLOCKS_THE_CALLER, intervals[variant / 2], (double[]){1, 0}, 0.5);
        serve(&self, 70);
        self.backends[FIRST].latency = 300 * ms;
        serve(&self, 200);
        assert_in_range(serve(&self, 1000).late, 1, 1000 / 32 + 1);
        self.backends[FIRST].latency = ms;
        serve(&self, 32);
        assert_recovers(&self, FIRST);
        close_service(&self);
    }
}

static void test_one_stall_does_not_end_speculation(void **state) {
    static service self;
    (void)state;
    open_variant(&self, 1, 1, 0, 0.5);
    self.backends[FIRST].latency = second;
    serve(&self, 200);
    for (int i = 0; i < 10; i++) {
        st_causal_plan *plan;
        CHECK(st_causal_begin(self.graph, ceiling, &plan));
        advance(&self, plan, now, NULL);
    }
    for (int i = 0; i < self.call_count; i++) self.calls[i].end += 3 * ceiling;
    pass_time(&self, 5 * ceiling);
    assert_int_equal(self.counts.late, 10);
    assert_int_equal(serve(&self, 10).started[FIRST], 10);
    close_service(&self);
}

static void test_an_outage_of_a_required_stage_ends_too(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < 2 * 12; variant++) { /* at least one request a second */
        open_variant(&self, variant / 2, 1, 0, 0.5);
        self.backends[FIRST].latency = 50 * ms;
        serve(&self, 70);
        self.backends[ANSWER].latency = variant % 2 ? 80 * ms : 300 * ms;
        serve(&self, 200);
        self.backends[ANSWER].latency = ms;
        assert_recovers(&self, FIRST);
        close_service(&self);
    }
}

static void test_occasional_slow_required_work_stays_reserved(void **state) {
    static service self;
    (void)state;
    for (int variant = 0; variant < VARIANTS; variant++) {
        open_variant(&self, variant, 1, 0, 0.5);
        self.backends[FIRST].latency = second;
        self.backends[ANSWER] = (backend){ms, 60 * ms, .slow_share = 0.1};
        serve(&self, 200);
        assert_true(serve(&self, 1000).late <= 2);
        close_service(&self);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stage_that_displaces_nothing_is_back_at_once),
        cmocka_unit_test(test_every_fast_request_is_served),
        cmocka_unit_test(test_a_slow_stage_leaves_time_for_the_next),
        cmocka_unit_test(test_slow_calls_leave_time_for_the_next_whatever_the_median),
        cmocka_unit_test(test_slow_calls_that_fit_keep_their_time),
        cmocka_unit_test(test_two_slow_stages_share_the_spare_time),
        cmocka_unit_test(test_a_stage_wins_its_time_back),
        cmocka_unit_test(test_a_healthy_stage_does_not_probe_against_a_better_one),
        cmocka_unit_test(test_a_failing_stage_is_probed_by_the_clock),
        cmocka_unit_test(test_a_stage_that_cannot_be_abandoned_is_rarely_tried),
        cmocka_unit_test(test_one_stall_does_not_end_speculation),
        cmocka_unit_test(test_an_outage_of_a_required_stage_ends_too),
        cmocka_unit_test(test_occasional_slow_required_work_stays_reserved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
