/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_mesh_arrays.c - agents that share arrays: pieces on a faulty network, frozen arrays, statistics, restarts and version 1. */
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

enum { AGENTS = 4, WEIGHTS = 21, COUNT = WEIGHTS + 6, BYTES = 700, IN_FLIGHT = 512 };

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
    int64_t largest, bytes; /* largest: of the pieces */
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
    sharing.never_waits = 1;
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
            if (sent.bytes[offsetof(st_message_header, kind)] != ST_MANIFEST && sent.size > net.largest) net.largest = sent.size;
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
        assert_true(net.largest <= (int64_t)st_header_bytes(ST_EXTENDED_VERSION) + 4 * 16 + 12 * 8);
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
        assert_int_equal(net.bytes, 2 * ((int)st_header_bytes(ST_EXTENDED_VERSION) + 3 * 16 + WEIGHTS * width + 4 * 8));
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

/* Without take_back, such a link would only be suspended. */
static void test_taking_back_while_a_request_is_open(void **state) {
    void *data[4];
    (void)state;
    reset(0, 2);
    for (int i = 0; i < 2; i++) {
        net.sites[i].variance[0] = 1 + 4 * i;
        start(i, (st_sharing_options){.takes_back = i == 1});
    }
    settle();
    site *asker = &net.sites[1];
    assert_near(asker->variance[0], 3, 1e-6);
    list_data(asker, data);
    net.is_draining = 0;
    CHECK(st_agent_begin_step(asker->agent, data, 0, net.now));
    CHECK(transmit(asker->agent));
    assert_true(st_link_find(asker->agent, 0)->awaits);
    CHECK(st_agent_drop(asker->agent, 0, 1));
    CHECK(st_agent_end_step(asker->agent, data));
    assert_true(asker->variance[0] == 5);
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
    assert_int_equal(try_start(NULL, options_of(0), (st_sharing_options){.patience = -1}), ST_E_ARGUMENT);
    assert_int_equal(try_start(NULL, options_of(0), (st_sharing_options){.rejoins = 1, .always_averages = 1}), ST_E_ARGUMENT);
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
        cmocka_unit_test(test_a_restarted_agent_adopts_a_trained_model),
        cmocka_unit_test(test_taking_back_restores_a_large_statistic),
        cmocka_unit_test(test_taking_back_while_a_request_is_open),
        cmocka_unit_test(test_version_1_gets_all_arrays_in_order),
        cmocka_unit_test(test_misuse_changes_nothing),
        cmocka_unit_test(test_any_allocation_may_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
