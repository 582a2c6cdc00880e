/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_mesh_waiting.c - agents keep in step, and admit only related models. They form a chain on a simulated network, in which each dials
 * the one before it. A round takes a millisecond.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "mesh/message.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { MAX_AGENTS = 12, WEIGHTS = 64, MESSAGE_BYTES = 800, INBOX = 256, MAX_ROUNDS = 200000 };
enum { POSITION, COUNTER, MARKER }; /* of the weights: descends to the site's optimum; counts updates; is left alone */

#define CHECK(call) assert_int_equal(call, ST_OK)

typedef struct packet {
    int due;
    int64_t size;
    char bytes[MESSAGE_BYTES];
} packet;

typedef struct site {
    st_agent *agent;
    float weights[WEIGHTS];
    double optimum, epochs; /* it trains until its progress is `epochs`, and then relays */
    int period, wakes;      /* the rounds of a training step; the round of its next call */
    int updates, refusals, reports, asked_at;
    size_t queued;
    packet inbox[INBOX];
} site;

static struct {
    st_random random;
    int round, delay;
    uint32_t loss; /* percent */
    site sites[MAX_AGENTS];
} net;

static void reset(void) {
    for (int i = 0; i < MAX_AGENTS; i++) st_agent_destroy(net.sites[i].agent);
    memset(&net, 0, sizeof net);
    st_random_seed(&net.random, 1);
}

/* The weights after the marker are random, and are multiplied by `factor`. */
static site *start_with(int id, st_sharing_options sharing, int joins, uint64_t seed, float factor) {
    site *self = &net.sites[id];
    const st_shared_array array = {"weights", WEIGHTS, 0, ST_F32, ST_SHARED_PARAMETER};
    st_agent_options options;
    st_random random;
    st_agent_options_init(&options, (uint64_t)id);
    options.joins = joins;
    sharing.struct_size = sizeof sharing;
    st_agent_destroy(self->agent);
    memset(self, 0, sizeof *self);
    self->period = 1;
    st_random_seed(&random, seed);
    for (int i = MARKER + 1; i < WEIGHTS; i++) self->weights[i] = factor * ((float)st_random_below(&random, 2001) / 1000 - 1);
    CHECK(st_agent_create_shared(NULL, 1, &array, (void *[]){self->weights}, &options, &sharing, &self->agent));
    if (id > 0) CHECK(st_agent_connect(self->agent, (uint64_t)id - 1));
    return self;
}

static site *start(int id, double share, double epochs) {
    site *self = start_with(id, (st_sharing_options){.share = share, .rejoins = 1, .patience = 1}, 0, 0, 1);
    self->epochs = epochs;
    return self;
}

static st_agent_info info_of(int id) {
    st_agent_info info = {.struct_size = sizeof info};
    CHECK(st_agent_get_info(net.sites[id].agent, &info));
    return info;
}

static void receive(site *self) {
    size_t kept = 0;
    for (size_t i = 0; i < self->queued; i++) {
        if (self->inbox[i].due > net.round)
            self->inbox[kept++] = self->inbox[i];
        else
            self->refusals += st_agent_read(self->agent, self->inbox[i].bytes, self->inbox[i].size) != ST_OK;
    }
    self->queued = kept;
}

typedef st_status message_writer(st_agent *agent, uint64_t neighbour, void *message, int64_t capacity, int64_t *size);

static void send_to(site *self, uint64_t id, message_writer *write) {
    site *recipient = &net.sites[id];
    packet sent = {.due = net.round + net.delay};
    CHECK(write(self->agent, id, sent.bytes, MESSAGE_BYTES, &sent.size));
    self->reports += sent.size > 0 && write == st_agent_write_progress;
    if (sent.size > 0 && recipient->queued < INBOX && !st_random_chance(&net.random, net.loss, 100))
        recipient->inbox[recipient->queued++] = sent;
}

static void transmit(site *self) {
    st_neighbour_info link = {.struct_size = sizeof link};
    for (int32_t i = 0; st_agent_get_neighbour(self->agent, i, &link) == ST_OK; i++) {
        if (!link.awaits || net.round >= self->asked_at + 3 * net.delay + 7) {
            if (link.is_asked) self->asked_at = net.round;
            send_to(self, link.id, st_agent_write);
        }
        send_to(self, link.id, st_agent_write_progress);
    }
}

static int has_work(int id) { return net.sites[id].agent != NULL && info_of(id).progress < net.sites[id].epochs; }

/* One turn of the loop in mesh.h. A wait that has ended is followed by the time of the next training step. */
static void step(int id) {
    site *self = &net.sites[id];
    const st_agent_info before = info_of(id);
    const int trains = !before.must_wait && has_work(id);
    if (trains) {
        const double rate = 0.05 * (1 - before.progress / self->epochs);
        self->weights[POSITION] -= (float)(rate * ((double)self->weights[POSITION] - self->optimum));
        self->weights[COUNTER] += 1;
        self->updates++;
    }
    CHECK(st_agent_begin_step(self->agent, (void *[]){self->weights}, trains, 1e-3 * net.round));
    receive(self);
    transmit(self);
    CHECK(st_agent_end_step(self->agent, (void *[]){self->weights}));
    if (!info_of(id).must_wait && has_work(id)) self->wakes = net.round + self->period;
}

static void run(int rounds) {
    for (int i = 0; i < rounds; i++, net.round++)
        for (int id = 0; id < MAX_AGENTS; id++)
            if (net.sites[id].agent != NULL && net.sites[id].wakes <= net.round) step(id);
}

/* Returns the round in which the last agent finished, and then lets the values agree. */
static int finish(void) {
    for (int id = 0; id < MAX_AGENTS; id++)
        while (has_work(id)) {
            assert_true(net.round < MAX_ROUNDS);
            run(1);
        }
    const int end = net.round;
    run(2000);
    return end;
}

static void assert_near(double found, double expected, double tolerance) {
    if (!(fabs(found - expected) <= tolerance)) fail_msg("%.17g is not within %g of %.17g", found, tolerance, expected);
}

static double weight(int id, int index) { return (double)net.sites[id].weights[index]; }

/* ---- waiting ---- */

static void test_shares_weigh_sites_at_any_speeds_and_all_updates_count(void **state) {
    (void)state;
    for (int variant = 0; variant < 24; variant++) {
        const int count = 2 + variant % 3, last = count - 1, slow = variant / 3 % 2 * last, share = variant / 6 % 2 ? 30 : 90;
        reset();
        net.loss = variant < 12 ? 0 : 10;
        for (int id = 0; id < count; id++) { /* a relay whose handshake is lost would adopt a model, which changes the sum */
            const st_sharing_options sharing = {.share = id == 0 ? 90 : share, .always_averages = 1};
            start_with(id, sharing, 0, 0, 1)->epochs = id == 0 || id == last ? 6 : 0;
        }
        net.sites[last].optimum = 1;
        net.sites[slow].period = 10;
        finish();
        assert_true(net.sites[0].updates == 540 && net.sites[last].updates == 6 * share);
        assert_near(count * weight(0, COUNTER), 540 + 6 * share, 0.01);
        assert_near(weight(0, POSITION), share / (90.0 + share), 0.05);
        for (int id = 0; id < count; id++) assert_false(info_of(id).has_uneven_finish);
    }
}

static void test_the_slowest_of_a_long_chain_never_waits(void **state) {
    (void)state;
    reset();
    for (int id = 0; id < MAX_AGENTS; id++) {
        site *self = start(id, 100, 8);
        self->optimum = id / 11.0;
        self->period = id == 7 ? 12 : 4;
    }
    assert_true(finish() < 1.02 * 12 * 800);
    assert_near(weight(0, POSITION), 0.5, 0.05);
}

static void test_the_lead_is_two_strides(void **state) {
    (void)state;
    reset();
    start(0, 100, 10);
    start(1, 100, 10)->period = 20;
    run(500);
    net.sites[1].wakes = net.round + 900;
    run(800);
    assert_true(info_of(0).must_wait && net.sites[0].updates == net.sites[1].updates + 2);
}

static void test_a_slow_link_widens_the_lead(void **state) {
    (void)state;
    reset();
    net.delay = 20;
    for (int id = 0; id < 2; id++) start(id, 100, 40);
    assert_true(finish() < 1.2 * 4000);
}

/* Lets each agent step until it has reached its epoch and need not wait, and then no more. Returns the rounds that this took. */
static int run_to_barrier(int count, int epoch) {
    const int first = net.round;
    for (int id = 0; id < count; id++) {
        net.sites[id].epochs = epoch;
        net.sites[id].period = 1 + (int)st_random_below(&net.random, 3);
    }
    for (int is_running = 1; is_running; net.round++) {
        is_running = 0;
        for (int id = 0; id < count; id++) {
            if (!has_work(id) && !info_of(id).must_wait) continue;
            is_running = 1;
            if (net.sites[id].wakes <= net.round) step(id);
        }
    }
    return net.round - first;
}

static void test_a_barrier_stalls_nobody(void **state) {
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        const int count = 2 + variant % 3;
        reset();
        net.delay = variant / 3;
        for (int id = 0; id < count; id++) start(id, 10 - 3 * (id % 2), 0);
        for (int epoch = 1; epoch <= 100; epoch++) assert_in_range(run_to_barrier(count, epoch), 1, 500);
    }
}

static void test_a_silent_neighbor_gets_few_reports(void **state) {
    (void)state;
    reset();
    site *fast = start_with(0, (st_sharing_options){.share = 100, .never_waits = 1}, 0, 0, 1);
    fast->epochs = 100;
    start(1, 100, 100);
    run(100);
    net.sites[1].wakes = MAX_ROUNDS;
    fast->reports = 0;
    run(4000);
    assert_in_range(fast->reports, 1, 12);

    int64_t size;
    char message[MESSAGE_BYTES];
    assert_int_equal(st_agent_write_progress(fast->agent, 7, message, sizeof message, &size), ST_E_ARGUMENT);
    assert_int_equal(st_agent_write_progress(NULL, 1, message, sizeof message, &size), ST_E_ARGUMENT);
}

/* The responder is busy, and reads the request only after the requester has dropped the link. */
static void test_a_timeout_during_an_exchange_loses_no_update(void **state) {
    (void)state;
    reset();
    start(0, 10, 1);
    start(1, 10, 1);
    finish();
    net.sites[0].wakes = net.round + 100;
    net.sites[0].weights[COUNTER] += 1000;
    run(50);
    CHECK(st_agent_drop(net.sites[1].agent, 0, 0));
    assert_int_equal(info_of(1).neighbours, 0);
    run(100);
    CHECK(st_agent_connect(net.sites[1].agent, 0));
    run(200);
    assert_near(weight(0, COUNTER), 510, 0.01);
    assert_near(weight(1, COUNTER), 510, 0.01);
}

static void test_a_second_timeout_starts_a_new_handshake(void **state) {
    (void)state;
    st_neighbour_info link = {.struct_size = sizeof link};
    reset();
    start(0, 10, 1);
    start(1, 10, 1);
    finish();
    net.sites[0].wakes = MAX_ROUNDS;
    for (int timeouts = 1; timeouts <= 2; timeouts++) {
        run(50);
        CHECK(st_agent_drop(net.sites[1].agent, 0, 0));
        CHECK(st_agent_connect(net.sites[1].agent, 0));
        CHECK(st_agent_get_neighbour(net.sites[1].agent, 0, &link));
        assert_int_equal(link.version, timeouts == 1 ? ST_EXTENDED_VERSION : 0);
    }
}

/* Their shares give the same progress by different roundings. */
static void test_followers_hold_up_nobody(void **state) {
    (void)state;
    reset();
    start(0, 10, 200)->period = 4;
    start(1, 30, 0.3);
    start(2, 0.1 * 3 / 0.03, 0.3);
    start(3, 0, 0);
    assert_true(finish() < 1.1 * 4 * 2000);
    assert_near(info_of(3).progress, 200, 1e-9);
}

static void test_no_wait_outlasts_the_patience(void **state) {
    (void)state;
    for (int has_answered = 0; has_answered < 2; has_answered++) {
        reset();
        start(1, 100, 100);
        if (has_answered) start(0, 100, 100);
        run(100 * has_answered);
        net.sites[0].wakes = MAX_ROUNDS;
        run(50);
        const int updates = net.sites[1].updates;
        run(900);
        assert_int_equal(net.sites[1].updates, updates);
        run(200);
        assert_in_range(net.sites[1].updates, updates + 100, updates + 200);
    }
}

static void test_the_first_step_waits_for_an_expected_caller(void **state) {
    (void)state;
    reset();
    CHECK(st_agent_expect(start(0, 100, 1)->agent, 1));
    run(500);
    assert_true(info_of(0).must_wait && net.sites[0].updates == 1);
    CHECK(st_agent_expect(net.sites[0].agent, 0));
    assert_false(info_of(0).must_wait);
}

static void test_a_late_or_paused_agent_catches_up_while_the_other_goes_at_half_speed(void **state) {
    (void)state;
    for (int is_paused = 0; is_paused < 2; is_paused++) {
        reset();
        start(0, 100, 100)->period = 4;
        if (is_paused) start(1, 100, 100)->period = 4;
        run(100 * is_paused);
        net.sites[1].wakes = net.round + 2000;
        run(2000);
        if (!is_paused) start(1, 100, 100)->period = 4;
        run(100);
        const int before[2] = {net.sites[0].updates, net.sites[1].updates};
        run(800);
        assert_near(net.sites[0].updates - before[0], 100, 8);
        assert_near(net.sites[1].updates - before[1], 200, 2);
        run(4000);
        assert_near(net.sites[0].updates, net.sites[1].updates, 6);
    }
}

static void test_a_restarted_or_joining_agent_takes_over_the_progress(void **state) {
    (void)state;
    for (int variant = 0; variant < 3; variant++) {
        const st_sharing_options sharing = {.share = 100, .rejoins = variant == 0, .always_averages = variant == 2};
        const int joins = variant == 1;
        reset();
        start(0, 100, 10)->period = 3;
        if (!joins) start(1, 100, 10)->optimum = 1;
        while (info_of(0).progress < 5) run(1);
        site *again = start_with(1, sharing, joins, 0, 1);
        again->optimum = 1, again->epochs = 10;
        finish();
        assert_in_range(again->updates, 490, 505);
        assert_near(weight(0, POSITION), 0.5, 0.05);
        assert_false(info_of(0).has_uneven_finish || info_of(1).has_uneven_finish);
    }
}

static void test_an_uneven_finish_is_a_lag_of_over_16_steps(void **state) {
    (void)state;
    for (int variant = 0; variant < 8; variant++) {
        const int missed = variant % 2 ? 25 : 12, last = 1 + variant / 2 % 2, leaves = variant / 4;
        reset();
        start(0, 100, 1);
        if (last == 2) start(1, 0, 0);
        start(last, 100, (100 - missed) / 100.0);
        while (has_work(last)) run(1);
        run(4);
        if (leaves) net.sites[last].wakes = MAX_ROUNDS;
        if (leaves) CHECK(st_agent_drop(net.sites[last - 1].agent, (uint64_t)last, 0));
        finish();
        assert_int_equal(info_of(last - 1).has_uneven_finish, missed > 16);
        if (last == 1 && !leaves) assert_int_equal(info_of(1).has_uneven_finish, missed > 16);
    }
}

static void test_training_needs_a_share_and_the_wait(void **state) {
    (void)state;
    for (int variant = 0; variant < 3; variant++) {
        reset();
        site *self = start_with(1, (st_sharing_options){.share = variant == 1, .never_waits = variant == 2}, 0, 0, 1);
        void *const data[] = {self->weights};
        self->weights[0] = variant > 0;
        CHECK(st_agent_begin_step(self->agent, data, 1, 0));
        CHECK(st_agent_end_step(self->agent, data));
        self->weights[0] = 2;
        assert_int_equal(st_agent_begin_step(self->agent, data, 1, 0), ((st_status[]){ST_E_ARGUMENT, ST_E_STATE, ST_OK})[variant]);
        if (variant == 2) continue;
        assert_non_null(strstr(st_last_message(), "never_waits"));
        CHECK(st_agent_end_wait(self->agent));
        CHECK(st_agent_begin_step(self->agent, data, variant, 0));
        CHECK(st_agent_end_step(self->agent, data));
        assert_true(self->weights[0] == 2);
    }
}

/* ---- admission ---- */

static void test_models_from_other_weights_are_refused_once_one_has_trained(void **state) {
    const struct {
        uint64_t seed;
        float factor;
        int trains, always_averages, is_refused;
    } cases[] = {{1, 1, 1, 0, 1}, {0, 1.03F, 1, 0, 1}, {0, 1.004F, 1, 0, 0}, {1, 1, 0, 0, 0}, {1, 1, 1, 1, 0}};
    (void)state;
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        reset();
        start(0, 100, cases[c].trains);
        start_with(1, (st_sharing_options){.always_averages = cases[c].always_averages}, 0, cases[c].seed, cases[c].factor);
        CHECK(st_agent_expect(net.sites[0].agent, 1));
        const float own = net.sites[1].weights[WEIGHTS - 1];
        run(100);
        assert_int_equal(net.sites[1].weights[WEIGHTS - 1] == own, cases[c].is_refused);
        assert_true(net.sites[0].refusals == cases[c].is_refused && net.sites[1].refusals == cases[c].is_refused);
        assert_true(info_of(1).is_rejected == cases[c].is_refused && !info_of(0).is_rejected);
    }
}

static void test_a_running_mesh_goes_on_and_the_newcomer_is_rejected_at_each_attempt(void **state) {
    (void)state;
    for (int newcomer = 0; newcomer < 3; newcomer += 2) {
        const int first = newcomer == 0;
        reset();
        for (int id = first; id < first + 2; id++) start(id, 100, 100)->period = 4;
        run(1200);
        const int updates = net.sites[1].updates;
        for (int attempt = 0; attempt < 2; attempt++) {
            start_with(newcomer, (st_sharing_options){.share = 100, .rejoins = 1}, 0, 1, 1)->epochs = 1;
            run(200);
            assert_true(info_of(newcomer).is_rejected && !info_of(1).is_rejected);
            assert_true(weight(newcomer, COUNTER) == net.sites[newcomer].updates);
        }
        assert_true(net.sites[1].updates >= updates + 98);
        for (int id = first; id < first + 2; id++) {
            net.sites[id].epochs = 0;
            CHECK(st_agent_settle(net.sites[id].agent, 1e-3));
        }
        run(500);
        assert_true(info_of(1).is_settled);
    }
}

/* Agent 1 joined from other weights, and must have taken the origin of the model that it adopted. */
static void test_newcomers_with_the_same_weights_adopt_a_model_that_is_further_on(void **state) {
    (void)state;
    reset();
    start(0, 100, 1);
    net.sites[0].weights[MARKER] = 8;
    start_with(1, (st_sharing_options){.share = 0}, 1, 1, 1);
    finish();
    net.sites[1].wakes = net.round + 30;
    start(2, 100, 1)->period = 20;
    start(3, 100, 1)->period = 20;
    run(300);
    for (int id = 0; id < 4; id++) assert_true(weight(id, MARKER) == 8 && !info_of(id).has_rejoined);
    assert_true(info_of(2).progress < 0.2);
}

/* The neighbor that has not answered may know that this agent was restarted. The listener gives its only caller time to come back. */
static void test_a_refusal_ends_no_first_wait_before_its_time(void **state) {
    (void)state;
    reset();
    CHECK(st_agent_expect(start(0, 100, 100)->agent, 1));
    start_with(1, (st_sharing_options){.share = 100, .patience = 1}, 0, 1, 1)->epochs = 100;
    CHECK(st_agent_connect(net.sites[1].agent, 2));
    run(100);
    CHECK(st_agent_expect(net.sites[0].agent, 0));
    run(800);
    assert_true(net.sites[1].refusals == 1 && !info_of(1).is_rejected && net.sites[0].updates == 1);
    run(200);
    assert_true(info_of(1).is_rejected && net.sites[0].updates > 1);
}

/* While the link is down, agent 1 averages with agent 0, which gives it another lineage in a third of the trials. */
static void test_agents_that_have_averaged_stay_related(void **state) {
    (void)state;
    for (int trial = 0; trial < 30; trial++) {
        reset();
        for (int id = 0; id < 3; id++) start_with(id, (st_sharing_options){.share = 100}, 0, (uint64_t)id, 1);
        net.sites[0].wakes = 30;
        run(20);
        CHECK(st_agent_drop(net.sites[2].agent, 1, 0));
        run(40);
        net.sites[2].epochs = 1;
        CHECK(st_agent_connect(net.sites[2].agent, 1));
        finish();
        assert_near(3 * weight(0, COUNTER), 100, 0.01);
    }
}

static void test_an_earlier_release_is_named(void **state) {
    const st_message_header hello = {.magic = {'S', 'T', 'g', 'm'},
                                     .version = 1,
                                     .flags = ST_ASKS | ST_KNOWS_VERSION_2,
                                     .from = 1,
                                     .sender = {1, 1},
                                     .numbers = WEIGHTS};
    (void)state;
    reset();
    site *self = start(0, 0, 0);
    CHECK(st_agent_begin_step(self->agent, (void *[]){self->weights}, 0, 0));
    assert_int_equal(st_agent_read(self->agent, &hello, sizeof hello), ST_E_FORMAT);
    assert_non_null(strstr(st_last_message(), "agent 1 runs an earlier release"));
    assert_int_equal(info_of(0).neighbours, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shares_weigh_sites_at_any_speeds_and_all_updates_count),
        cmocka_unit_test(test_the_slowest_of_a_long_chain_never_waits),
        cmocka_unit_test(test_the_lead_is_two_strides),
        cmocka_unit_test(test_a_slow_link_widens_the_lead),
        cmocka_unit_test(test_a_barrier_stalls_nobody),
        cmocka_unit_test(test_a_silent_neighbor_gets_few_reports),
        cmocka_unit_test(test_a_timeout_during_an_exchange_loses_no_update),
        cmocka_unit_test(test_a_second_timeout_starts_a_new_handshake),
        cmocka_unit_test(test_followers_hold_up_nobody),
        cmocka_unit_test(test_no_wait_outlasts_the_patience),
        cmocka_unit_test(test_the_first_step_waits_for_an_expected_caller),
        cmocka_unit_test(test_a_late_or_paused_agent_catches_up_while_the_other_goes_at_half_speed),
        cmocka_unit_test(test_a_restarted_or_joining_agent_takes_over_the_progress),
        cmocka_unit_test(test_an_uneven_finish_is_a_lag_of_over_16_steps),
        cmocka_unit_test(test_training_needs_a_share_and_the_wait),
        cmocka_unit_test(test_models_from_other_weights_are_refused_once_one_has_trained),
        cmocka_unit_test(test_a_running_mesh_goes_on_and_the_newcomer_is_rejected_at_each_attempt),
        cmocka_unit_test(test_newcomers_with_the_same_weights_adopt_a_model_that_is_further_on),
        cmocka_unit_test(test_a_refusal_ends_no_first_wait_before_its_time),
        cmocka_unit_test(test_agents_that_have_averaged_stay_related),
        cmocka_unit_test(test_an_earlier_release_is_named),
    };
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);
    reset();
    return failures;
}
