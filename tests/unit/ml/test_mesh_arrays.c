/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_mesh_arrays.c - agents that share arrays: pieces on a faulty network, frozen arrays, statistics, shares, restarts and version 1. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "mesh/agent.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { AGENTS = 4, WEIGHTS = 21, COUNT = WEIGHTS + 6, BYTES = 600, IN_FLIGHT = 512 };

#define CHECK(call) assert_int_equal(call, ST_OK)

typedef struct site {
    st_agent *agent;
    int is_reversed, shares_base;
    float weights[WEIGHTS], base[2];
    double precise[2], variance[2];
} site;

typedef struct letter {
    uint64_t to;
    int64_t size;
    char bytes[BYTES];
} letter;

/* Agents in a chain, in which each dials the one before it. The clock advances by a millisecond per round. */
typedef struct network {
    st_random random;
    uint32_t loss, disorder; /* percentages; disorder both delays and duplicates */
    int count;
    int is_draining; /* no new exchange begins, so that no move stays in flight */
    double now;
    site sites[AGENTS];
    letter letters[IN_FLIGHT];
    size_t in_flight;
    int64_t largest, bytes;
} network;

static network net;

static double uniform(void) { return (double)(st_random_next(&net.random) >> 32) * 0x1p-32; }

static void reset(uint64_t seed, int count) {
    for (int i = 0; i < AGENTS; i++) st_agent_destroy(net.sites[i].agent);
    memset(&net, 0, sizeof net);
    net.count = count;
    st_random_seed(&net.random, seed);
}

static int position(const site *at, int array) { return at->is_reversed ? 3 - array : array; }

static void list_data(site *at, void *data[4]) {
    void *const all[4] = {at->weights, at->precise, at->variance, at->shares_base ? at->base : NULL};
    for (int i = 0; i < 4; i++) data[position(at, i)] = all[i];
}

static st_agent_options options_of(int id) {
    st_agent_options options;
    st_agent_options_init(&options, (uint64_t)id);
    return options;
}

static st_status try_start(st_context *context, st_agent_options options, st_sharing_options sharing) {
    site *at = &net.sites[options.id];
    const st_shared_array all[4] = {{"weights", WEIGHTS, 0, ST_F32, ST_SHARED_PARAMETER},
                                    {"precise", 2, 0, ST_F64, ST_SHARED_PARAMETER},
                                    {"variance", 2, 0, ST_F64, ST_SHARED_STATISTIC},
                                    {"base", 2, (uint64_t)at->base[0], ST_F32, ST_SHARED_FROZEN}};
    st_shared_array arrays[4];
    void *data[4];
    for (int i = 0; i < 4; i++) arrays[position(at, i)] = all[i];
    list_data(at, data);
    st_agent_destroy(at->agent);
    sharing.struct_size = sizeof sharing;
    const st_status status = st_agent_create_shared(context, 4, arrays, data, &options, &sharing, &at->agent);
    return status == ST_OK && options.id > 0 ? st_agent_connect(at->agent, options.id - 1) : status;
}

static void start(int id, st_sharing_options sharing) { CHECK(try_start(NULL, options_of(id), sharing)); }

static st_agent_info info_of(int id) {
    st_agent_info info = {.struct_size = sizeof info};
    CHECK(st_agent_get_info(net.sites[id].agent, &info));
    return info;
}

static st_status receive(st_agent *agent) {
    st_status status = ST_OK;
    size_t kept = 0;
    for (size_t i = 0; i < net.in_flight; i++) {
        const int arrives = net.letters[i].to == agent->options.id && !st_random_chance(&net.random, net.disorder, 100);
        if (arrives && status == ST_OK) status = st_agent_read(agent, net.letters[i].bytes, net.letters[i].size);
        if (!arrives || st_random_chance(&net.random, net.disorder, 200)) net.letters[kept++] = net.letters[i];
    }
    net.in_flight = kept;
    return status;
}

static st_status transmit(st_agent *agent) {
    st_neighbour_info link = {.struct_size = sizeof link};
    for (int32_t i = 0; st_agent_get_neighbour(agent, i, &link) == ST_OK; i++) do {
            letter sent = {.to = link.id};
            if (net.is_draining && link.is_asked && st_link_find(agent, link.id)->round.number == (uint64_t)link.exchanges) break;
            const st_status status = st_agent_write(agent, link.id, sent.bytes, BYTES, &sent.size);
            if (status != ST_OK) return status;
            if (sent.size == 0) break;
            net.bytes += sent.size;
            net.largest = sent.size > net.largest ? sent.size : net.largest;
            if (net.in_flight < IN_FLIGHT && !st_random_chance(&net.random, net.loss, 100)) net.letters[net.in_flight++] = sent;
            CHECK(st_agent_get_neighbour(agent, i, &link));
        } while (!link.awaits);
    return ST_OK;
}

static st_status try_step(int id, int64_t updates) {
    site *at = &net.sites[id];
    const int shares_arrays = at->agent->arrays != NULL;
    void *data[4];
    at->shares_base |= st_agent_wants(at->agent, position(at, 3));
    list_data(at, data);
    if (shares_arrays) CHECK(st_agent_begin_step(at->agent, data, updates, net.now));
    st_status status = receive(at->agent);
    if (status == ST_OK) status = transmit(at->agent);
    if (shares_arrays) CHECK(st_agent_end_step(at->agent, data));
    return status;
}

static void run(int rounds) {
    for (int round = 0; round < rounds; round++) {
        net.now += 1e-3;
        for (int i = 0; i < net.count; i++) CHECK(try_step(i, 0));
    }
}

static void settle(void) {
    for (int i = 0; i < net.count; i++) CHECK(st_agent_settle(net.sites[i].agent, 1e-8));
    for (int round = 0, settled = 0; settled < net.count; round++) {
        assert_true(round < 50000);
        run(1);
        settled = 0;
        for (int i = 0; i < net.count; i++) settled += info_of(i).is_settled;
    }
    for (int i = 0; i < net.count; i++) CHECK(st_agent_settle(net.sites[i].agent, -1));
}

/* The sum over all agents of an element's total, modulo 2^64. */
static uint64_t sum_of(int array, size_t element) {
    uint64_t sum = 0;
    for (int i = 0; i < net.count; i++) {
        st_agent *agent = net.sites[i].agent;
        const st_totals totals = st_array_totals(agent->values, &agent->arrays[position(&net.sites[i], array)], element);
        sum += totals.low[0] + (totals.high != NULL ? totals.high[0] << 58 : 0);
    }
    return sum;
}

static void assert_near(double found, double expected, double tolerance) {
    if (!(fabs(found - expected) <= tolerance)) fail_msg("%.17g is not within %g of %.17g", found, tolerance, expected);
}

static void test_conversions_match_those_of_the_compiler(void **state) {
    (void)state;
    reset(1, 0);
    for (int i = 0; i < 100000; i++) {
        const int64_t total = (int64_t)st_random_next(&net.random) / (INT64_C(4) << st_random_below(&net.random, 60));
        const double number = (double)total * 0x1p-32, between = number + 0x1p-32 * uniform();
        assert_true(st_from_fixed((uint64_t)total) == number);
        assert_true((int64_t)st_to_fixed(between) == llrint(between * 0x1p32) && st_to_fixed(-between) == 0 - st_to_fixed(between));
    }
}

static void test_pieces_conserve_totals_on_a_faulty_network(void **state) {
    st_context *portable;
    (void)state;
    CHECK(st_context_create(
        &(st_context_options){.struct_size = sizeof(st_context_options), .threads = 1, .cpu_disable = "avx512,avx2,neon"}, &portable));
    for (uint64_t seed = 0; seed < 60; seed++) {
        reset(seed, 2 + (int)(seed % 3));
        net.loss = (uint32_t)st_random_below(&net.random, 40);
        net.disorder = (uint32_t)st_random_below(&net.random, 50);
        double weight = 0, variance = 0, base = 0;
        for (int i = 0; i < net.count; i++) {
            site *at = &net.sites[i];
            *at = (site){
                .is_reversed = st_random_chance(&net.random, 1, 2), .precise = {uniform()}, .variance = {1e15 * uniform(), uniform()}};
            for (int j = 0; j < WEIGHTS; j++) at->weights[j] = (float)(ldexp(uniform() - 0.5, j));
            at->base[0] = seed % 2 == 1 && i == 0 ? 13 : 1;
            weight += (double)at->weights[0] / net.count, variance += at->variance[0] / net.count, base += (double)at->base[0] / net.count;
            const st_sharing_options sharing = {.piece = 1 + (int32_t)st_random_below(&net.random, 12), .takes_back = seed % 5 == 0};
            CHECK(try_start(i % 2 == 0 ? portable : NULL, options_of(i), sharing));
        }
        const uint64_t sums[] = {sum_of(0, 0), sum_of(0, WEIGHTS - 1), sum_of(1, 0), sum_of(2, 0)};
        run(60);
        settle();
        net.is_draining = 1;
        run(300);
        assert_true(sums[0] == sum_of(0, 0) && sums[1] == sum_of(0, WEIGHTS - 1) && sums[2] == sum_of(1, 0) && sums[3] == sum_of(2, 0));
        for (int i = 0; i < net.count; i++) {
            assert_near((double)net.sites[i].weights[0], weight, 1e-7);
            assert_near(net.sites[i].variance[0], variance, 4);
            assert_near((double)net.sites[i].base[0], base, 1e-6);
            assert_int_equal(net.sites[i].shares_base, seed % 2);
            assert_int_equal(info_of(i).refused, 0);
            assert_int_equal(net.sites[i].agent->links[0].flow != NULL, seed % 5 == 0);
        }
        assert_true(net.largest <= (int64_t)st_header_bytes(2) + 4 * 16 + 12 * 8);
    }
    reset(0, 0);
    st_context_destroy(portable);
}

static void test_weights_travel_as_float32_until_settling(void **state) {
    (void)state;
    reset(0, 2);
    for (int i = 0; i < 2; i++) start(i, (st_sharing_options){.piece = 0});
    run(5);
    for (int width = 4; width <= 8; width += 4) {
        net.bytes = 0;
        run(1);
        assert_int_equal(net.bytes, 2 * ((int)st_header_bytes(2) + 3 * 16 + WEIGHTS * width + 4 * 8));
        CHECK(st_agent_settle(net.sites[1].agent, 1e-6));
        run(1);
    }
}

static void test_an_array_that_is_unfrozen_spreads(void **state) {
    (void)state;
    reset(0, 3);
    for (int i = 0; i < 3; i++) start(i, (st_sharing_options){.piece = 4});
    run(9);
    net.sites[0].base[1] = 6;
    net.sites[0].shares_base = 1;
    settle();
    for (int i = 0; i < 3; i++) assert_near((double)net.sites[i].base[1], 2, 1e-6);
}

/* Site 0 has its optimum at 0 and updates every round. The last site has it at 1, and updates every `period` rounds. */
static void train(int rounds, int period) {
    for (int round = 0; round < rounds; round++) {
        net.now += 1e-3;
        for (int i = 0; i < net.count; i++) {
            const int is_last = i == net.count - 1, trains = i == 0 || (is_last && period > 0 && round % period == 0);
            float *weight = &net.sites[i].weights[0];
            if (trains) *weight -= 0.01F * (*weight - (float)is_last);
            if (trains) net.sites[i].weights[1] += 1;
            if (trains) net.sites[i].variance[0] += 1;
            CHECK(try_step(i, trains));
        }
    }
}

static void test_shares_set_the_weights_of_sites(void **state) {
    const struct {
        double shares[2], optimum;
        int period;
    } cases[] = {{{0, 0}, 1 / 6.0, 5}, {{1, 1}, 0.5, 5}, {{1, 3}, 0.75, 2}, {{300, 100}, 0.25, 5}, {{9, 1}, 0.1, 3}};
    (void)state;
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        reset(c, 3);
        net.loss = 10;
        for (int i = 0; i < 3; i++) start(i, (st_sharing_options){.share = cases[c].shares[i / 2]});
        train(6000, cases[c].period);
        assert_near(info_of(0).pace, 1000, 1);
        assert_true(fmax(info_of(0).scale, info_of(2).scale) == 1);
        settle();
        assert_near((double)net.sites[1].weights[0], cases[c].optimum, 0.02);
        assert_near(3 * net.sites[1].variance[0], 6000 + 6000.0 / cases[c].period, 1e-3);
    }
}

static void test_a_paused_agent_stops_slowing_the_others(void **state) {
    (void)state;
    reset(0, 3);
    for (int i = 0; i < 3; i++) start(i, (st_sharing_options){.share = 1});
    train(500, 10);
    assert_near(info_of(0).scale, 0.1, 0.001);
    train(1200, 0);
    assert_true(info_of(0).scale == 1 && info_of(2).pace == 0);
    train(100, 10);
    assert_near(info_of(0).scale, 0.1, 0.015); /* the pause does not count as slowness */
}

/* The sites at the ends of the chain update every periods[0] and periods[1] rounds, or never with 0. The clock jitters. */
static void train_at_both_ends(int rounds, const int periods[2], double seconds_per_round) {
    for (int round = 0; round < rounds; round++) {
        net.now += seconds_per_round * (0.9 + 0.2 * uniform());
        for (int i = 0; i < net.count; i++) {
            const int is_end = i == 0 || i == net.count - 1, period = periods[i > 0];
            const int trains = is_end && period > 0 && round % period == 0;
            net.sites[i].weights[0] += (float)trains;
            CHECK(try_step(i, trains));
        }
    }
}

static int count_uneven(void) {
    int count = 0;
    for (int i = 0; i < net.count; i++) count += info_of(i).has_uneven_finish;
    return count;
}

static void test_an_uneven_finish_is_noticed_directly_and_through_relays(void **state) {
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        const int count = 2 + variant / 4, early = variant % 2 * (count - 1), has_share = variant / 2 % 2 || count == 4;
        int periods[2] = {2, 2};
        reset((uint64_t)variant, count);
        net.loss = net.disorder = 10;
        for (int i = 0; i < count; i++) start(i, (st_sharing_options){.share = has_share});
        train_at_both_ends(400, periods, 0.01);

        periods[early > 0] = 0;
        train_at_both_ends(6, periods, 0.01);
        assert_int_equal(count_uneven(), 0);

        train_at_both_ends(600, periods, 0.01);
        settle();
        const int neighbour = early > 0 ? early - 1 : 1;
        assert_true(info_of(neighbour).has_uneven_finish);
        if (has_share || count == 2) assert_true(info_of(early).has_uneven_finish);
    }
}

static void test_both_of_two_agents_notice_16_or_so_missed_steps(void **state) {
    (void)state;
    for (int early = 0; early < 2; early++) {
        const int periods[2] = {early != 0, early != 1};
        reset(0, 2);
        for (int i = 0; i < 2; i++) start(i, (st_sharing_options){.share = 0});
        train_at_both_ends(60, (int[]){1, 1}, 0.001);
        train_at_both_ends(12, periods, 0.001);
        assert_int_equal(count_uneven(), 0);

        train_at_both_ends(8, periods, 0.001);
        settle();
        assert_int_equal(count_uneven(), 2);
    }
}

/* A pace is first sent at step 33. Site 0 trains on while site 1 pauses near that step, which must not set its usual interval. */
static void test_an_early_delay_does_not_hide_an_uneven_finish(void **state) {
    (void)state;
    for (int delayed_at = 30; delayed_at < 38; delayed_at++) {
        reset(0, 2);
        for (int i = 0; i < 2; i++) start(i, (st_sharing_options){.share = 0});
        train_at_both_ends(delayed_at, (int[]){1, 1}, 0.001);
        train_at_both_ends(10, (int[]){1, 0}, 0.001);
        train_at_both_ends(60 - delayed_at, (int[]){1, 1}, 0.001);
        train_at_both_ends(40, (int[]){1, 0}, 0.001);
        settle();
        assert_int_equal(count_uneven(), 2);
    }
}

static void test_a_common_end_is_even_at_any_pace_and_after_a_pause(void **state) {
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        const int count = 2 + variant % 3, period = 1 + 10 * (variant / 3);
        reset((uint64_t)variant, count);
        net.loss = net.disorder = 10;
        for (int i = 0; i < count; i++) start(i, (st_sharing_options){.share = 1});
        train_at_both_ends(40 * period, (int[]){1, period}, 0.001);
        train_at_both_ends(40 * period, (int[]){1, 0}, 0.001);
        train_at_both_ends(40 * period, (int[]){1, period}, 0.001);
        settle();
        assert_int_equal(count_uneven(), 0);
    }
}

static void test_a_neighbour_that_left_early_is_an_uneven_finish(void **state) {
    (void)state;
    reset(0, 2);
    for (int i = 0; i < 2; i++) start(i, (st_sharing_options){.share = 1});
    train_at_both_ends(100, (int[]){1, 1}, 0.001);
    CHECK(st_agent_drop(net.sites[0].agent, 1, 0));
    net.count = 1;
    net.in_flight = 0;
    assert_false(info_of(0).has_uneven_finish);

    train_at_both_ends(100, (int[]){1, 0}, 0.001);
    assert_true(info_of(0).has_uneven_finish);
}

static void test_a_restarted_agent_adopts_a_trained_model(void **state) {
    (void)state;
    for (int variant = 0; variant < 20; variant++) {
        const int restarted = variant % 2, rejoins = variant / 2 % 5 != 1, has_trained = variant / 2 % 5 != 2;
        const int takes_back = variant / 2 % 5 == 3, adopts = rejoins && has_trained && !takes_back;
        st_agent_options options[2] = {options_of(0), options_of(1)};
        const st_sharing_options sharing = {.piece = 5, .rejoins = rejoins, .takes_back = takes_back};
        reset((uint64_t)variant, 2);
        net.loss = net.disorder = variant >= 10 ? 30 : 0;
        for (int i = 0; i < 2; i++) {
            options[i].part = variant / 2 % 5 == 4 ? 0.2 : 1;
            net.sites[i].weights[20] = has_trained ? 0 : 8;
            CHECK(try_start(NULL, options[i], sharing));
            net.sites[i].weights[20] = 8;
        }
        settle();
        assert_false(info_of(0).has_rejoined || info_of(1).has_rejoined);
        net.sites[restarted].weights[20] = 0;
        net.sites[restarted].shares_base = 0;
        CHECK(try_start(NULL, options[restarted], sharing));
        run(100);
        settle();
        assert_int_equal(info_of(restarted).has_rejoined, adopts);
        for (int i = 0; i < 2; i++) assert_near((double)net.sites[i].weights[20], adopts ? 8 : 4, 1e-6);
    }
}

static void test_taking_back_restores_a_large_statistic(void **state) {
    void *data[4];
    (void)state;
    reset(0, 2);
    for (int i = 0; i < 2; i++) {
        net.sites[i].variance[0] = i == 0 ? 0.5 : 1e20;
        start(i, (st_sharing_options){.takes_back = i == 0});
    }
    settle();
    assert_near(net.sites[0].variance[0], 5e19, 1e5);
    assert_int_equal(st_agent_drop(net.sites[1].agent, 0, 1), ST_E_ARGUMENT);
    assert_int_equal(st_agent_drop(net.sites[0].agent, 1, 1), ST_E_STATE);
    list_data(&net.sites[0], data);
    CHECK(st_agent_begin_step(net.sites[0].agent, data, 0, net.now));
    CHECK(st_agent_drop(net.sites[0].agent, 1, 1));
    CHECK(st_agent_end_step(net.sites[0].agent, data));
    assert_true(net.sites[0].variance[0] == 0.5);
}

static void test_version_1_gets_all_arrays_in_order(void **state) {
    (void)state;
    for (int old = 0; old < 2; old++) {
        double vector[COUNT] = {[0] = 2, [WEIGHTS + 2] = 4, [COUNT - 1] = 6};
        const st_agent_options options = options_of(old);
        st_neighbour_info link = {.struct_size = sizeof link};
        st_tensor *tensor;
        reset(0, 2);
        site *shared = &net.sites[1 - old];
        shared->base[1] = 2;
        start(1 - old, (st_sharing_options){.piece = 3});
        CHECK(st_tensor_view_shaped(NULL, ST_F64, 1, (int64_t[]){COUNT}, vector, &tensor));
        CHECK(st_agent_create(NULL, tensor, &options, &net.sites[old].agent));
        CHECK(st_agent_connect(net.sites[1].agent, 0));
        settle();
        CHECK(st_agent_value(net.sites[old].agent, tensor, NULL));
        st_tensor_destroy(tensor);
        CHECK(st_agent_get_neighbour(shared->agent, 0, &link));
        assert_true(link.version == 1 && info_of(old).refused == 0);
        assert_true(shared->weights[0] == 1 && shared->variance[0] == 2 && shared->base[1] == 4 && vector[COUNT - 1] == 4);
    }
}

static void test_misuse_changes_nothing(void **state) {
    site *at = &net.sites[0];
    void *data[4];
    (void)state;
    reset(0, 1);
    assert_int_equal(try_start(NULL, options_of(0), (st_sharing_options){.share = -1}), ST_E_ARGUMENT);
    assert_int_equal(try_start(NULL, options_of(0), (st_sharing_options){.piece = ST_AGENT_PIECE + 1}), ST_E_ARGUMENT);
    start(0, (st_sharing_options){.piece = 0});
    list_data(at, data);
    assert_int_equal(st_agent_read(at->agent, "STgm", 4), ST_E_STATE);
    assert_int_equal(st_agent_end_step(at->agent, data), ST_E_STATE);
    at->weights[0] = 1;
    at->variance[1] = 1e30;
    assert_int_equal(st_agent_begin_step(at->agent, data, 1, 0), ST_E_RANGE);
    assert_true(sum_of(0, 0) == 0);
    at->variance[1] = 0;
    CHECK(st_agent_begin_step(at->agent, data, 1, 0));
    assert_int_equal(st_agent_begin_step(at->agent, data, 1, 0), ST_E_STATE);
    assert_true(sum_of(0, 0) == UINT64_C(1) << 32);
}

static void test_any_allocation_may_fail(void **state) {
    (void)state;
    for (int64_t nth = 1, has_failed = 1; has_failed; nth++) {
        st_failing_host failing;
        st_context *context;
        st_failing_host_open(&failing, 0);
        CHECK(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = 1, .host = &failing.host},
                                &context));
        failing.fail_at = failing.events + nth;
        reset(0, 2);
        net.sites[0].weights[0] = 2;
        for (int i = 0; i < 2; i++)
            while (try_start(context, options_of(i), (st_sharing_options){.piece = 9, .takes_back = 1}) == ST_E_MEMORY) continue;
        for (int turn = 0; turn < 30; turn++) {
            const st_status status = try_step(turn % 2, 0);
            assert_true(status == ST_OK || status == ST_E_MEMORY);
        }
        assert_true(net.sites[0].weights[0] == 1 && net.sites[1].weights[0] == 1);
        reset(0, 0);
        st_context_destroy(context);
        has_failed = failing.failures > 0;
        assert_true(st_failing_host_close(&failing));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_conversions_match_those_of_the_compiler),
        cmocka_unit_test(test_pieces_conserve_totals_on_a_faulty_network),
        cmocka_unit_test(test_weights_travel_as_float32_until_settling),
        cmocka_unit_test(test_an_array_that_is_unfrozen_spreads),
        cmocka_unit_test(test_shares_set_the_weights_of_sites),
        cmocka_unit_test(test_a_paused_agent_stops_slowing_the_others),
        cmocka_unit_test(test_an_uneven_finish_is_noticed_directly_and_through_relays),
        cmocka_unit_test(test_both_of_two_agents_notice_16_or_so_missed_steps),
        cmocka_unit_test(test_an_early_delay_does_not_hide_an_uneven_finish),
        cmocka_unit_test(test_a_common_end_is_even_at_any_pace_and_after_a_pause),
        cmocka_unit_test(test_a_neighbour_that_left_early_is_an_uneven_finish),
        cmocka_unit_test(test_a_restarted_agent_adopts_a_trained_model),
        cmocka_unit_test(test_taking_back_restores_a_large_statistic),
        cmocka_unit_test(test_version_1_gets_all_arrays_in_order),
        cmocka_unit_test(test_misuse_changes_nothing),
        cmocka_unit_test(test_any_allocation_may_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
