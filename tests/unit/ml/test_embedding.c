/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_embedding.c - places of small hierarchies: what is found in the pairs, how well they are kept, neighbours, and new nodes. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/embedding.h"
#include "spiraltorch/poincare.h"

/* A tree whose inner nodes have three children each, by links to the parents: node i's is (i - 1) / 3. */
enum { TREE = 121, LINKS = TREE - 1, ANCESTORS = 3 + 9 * 2 + 27 * 3 + 81 * 4 };

static st_context *alone; /* with one thread */

static int open_context(void **state) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    (void)state;
    return st_context_create(&options, &alone);
}

static int close_context(void **state) {
    (void)state;
    st_context_destroy(alone);
    return 0;
}

static void make_tree(st_embedding_pair *links) {
    for (int64_t i = 1; i < TREE; i++) links[i - 1] = (st_embedding_pair){i, (i - 1) / 3, 0};
}

static st_embedding_options with_epochs(int64_t epochs) {
    st_embedding_options options;
    st_embedding_options_init(&options);
    options.epochs = epochs;
    return options;
}

static st_embedding_quality train(int64_t nodes, int64_t count, const st_embedding_pair *pairs, const st_embedding_options *options,
                                  st_tensor **points) {
    st_embedding_quality quality = {.struct_size = sizeof quality};
    assert_int_equal(st_embedding_train(alone, nodes, count, pairs, options, points, &quality), ST_OK);
    assert_int_equal(st_tensor_rows(*points), nodes);
    assert_int_equal(st_tensor_cols(*points), options->dimension);
    return quality;
}

static void test_a_tree_is_kept(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    st_tensor *points;
    make_tree(links);
    const st_embedding_options options = with_epochs(200);
    const st_embedding_quality quality = train(TREE, LINKS, links, &options, &points);
    assert_int_equal(quality.pairs, ANCESTORS);
    assert_int_equal(quality.epochs, 200);
    assert_true(quality.mean_rank >= 1 && quality.mean_rank < 1.05);
    assert_true(quality.mean_average_precision > 0.98 && quality.mean_average_precision <= 1);
    assert_true(quality.held_out_rank == 0 && quality.self_pairs == 0 && quality.doubles == 0 && quality.cycle_length == 0);
    assert_true(quality.kin > 0.98 && quality.kin <= 1);
    st_tensor_destroy(points);
}

/*
 * A branch that much is below lies near the middle. What is below a small branch beside it shall be nearer to that than the large
 * branch is.
 */
static void test_large_branches_stay_off_small_ones(void **state) {
    (void)state;
    enum { SMALL = 12, LARGE = 200, NODES = 2 + 2 * SMALL + LARGE };
    st_embedding_pair links[NODES - 1];
    const st_embedding_options options = with_epochs(150);
    st_tensor *points;
    int64_t kept = 0;
    /* 0 is above 1, the large branch, and 2 to 13, the small ones, which have a leaf each: 14 to 25. */
    for (int64_t i = 1; i < NODES; i++) links[i - 1] = (st_embedding_pair){i, i < 2 + SMALL ? 0 : i < 2 + 2 * SMALL ? i - SMALL : 1, 0};
    const st_embedding_quality quality = train(NODES, NODES - 1, links, &options, &points);
    assert_true(quality.mean_rank < 1.05);
    for (int64_t branch = 2; branch < 2 + SMALL; branch++) {
        int64_t neighbours[2];
        assert_int_equal(st_embedding_nearest(alone, points, -1, 1, &branch, 2, neighbours, NULL), ST_OK);
        kept += neighbours[0] + neighbours[1] == branch + SMALL; /* the root, 0, and the leaf */
    }
    assert_true(kept >= SMALL - 1);
    st_tensor_destroy(points);
}

/* Two dimensions, as pictures need them, have their own way to train: the other one ends at a mean rank of 7 here. */
static void test_two_dimensions(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    st_embedding_options options = with_epochs(200);
    st_tensor *points;
    make_tree(links);
    options.dimension = 2;
    const st_embedding_quality quality = train(TREE, LINKS, links, &options, &points);
    print_message("mean rank %g\n", quality.mean_rank);
    assert_true(quality.mean_rank < 1.5);
    st_tensor_destroy(points);
}

/* Ancestors that follow from links, and the same ancestors given by the caller, are the same hierarchy. */
static void test_ancestors_follow_from_links(void **state) {
    (void)state;
    /* 0 <- 1 <- 3, 0 <- 2 <- 3 <- 4: two ways lead from 3 to 0. */
    const st_embedding_pair links[] = {{1, 0, 0}, {2, 0, 0}, {3, 1, 0}, {3, 2, 0}, {4, 3, 0}};
    const st_embedding_pair all[] = {{1, 0, 0}, {2, 0, 0}, {3, 1, 0}, {3, 0, 0}, {3, 2, 0}, {4, 3, 0}, {4, 1, 0}, {4, 2, 0}, {4, 0, 0}};
    st_embedding_options options = with_epochs(30);
    st_tensor *followed, *given;
    assert_int_equal(train(7, 5, links, &options, &followed).pairs, 9);
    options.direct_links = 0;
    assert_int_equal(train(7, 5, links, &options, &given).pairs, 5);
    st_tensor_destroy(given);
    assert_int_equal(train(7, 9, all, &options, &given).pairs, 9);
    assert_memory_equal(st_tensor_data(followed), st_tensor_data(given), 7 * 5 * sizeof(float));
    st_tensor_destroy(followed);
    st_tensor_destroy(given);
}

static void test_what_is_wrong_with_pairs(void **state) {
    (void)state;
    /* The way 5 -> 1 -> 2 -> 3 -> 1 has a cycle of three, and a longer one by 4. */
    const st_embedding_pair pairs[] = {{5, 1, 0}, {1, 2, 0}, {2, 4, 0}, {4, 3, 0}, {2, 3, 0},
                                       {3, 1, 0}, {0, 0, 0}, {1, 2, 0}, {5, 5, 0}, {5, 1, 0}};
    const st_embedding_options options = with_epochs(20);
    st_tensor *points;
    const st_embedding_quality quality = train(6, 10, pairs, &options, &points);
    assert_int_equal(quality.self_pairs, 2);
    assert_int_equal(quality.doubles, 2);
    assert_int_equal(quality.cycle_length, 3);
    assert_int_equal(quality.nodes_on_cycles, 4);
    int64_t sum = 0;
    for (int i = 0; i < 3; i++) {
        const int64_t next = quality.cycle[(i + 1) % 3];
        assert_true((quality.cycle[i] == 1 && next == 2) || (quality.cycle[i] == 2 && next == 3) || (quality.cycle[i] == 3 && next == 1));
        sum += quality.cycle[i];
    }
    assert_int_equal(sum, 6);
    assert_int_equal(quality.pairs, 4 * 3 + 4); /* each of 1 to 4 has the three others above, and 5 all of them */
    st_tensor_destroy(points);
}

/* A node is on a cycle if it reaches itself, which Warshall's algorithm decides. */
static void test_nodes_on_cycles_are_counted_in_random_graphs(void **state) {
    (void)state;
    enum { NODES = 14, MAX_PAIRS = 30 };
    const st_embedding_options options = with_epochs(1);
    st_random random;
    st_random_seed(&random, 1);
    for (int trial = 0; trial < 300; trial++) {
        const int count = 1 + trial % MAX_PAIRS;
        st_embedding_pair pairs[MAX_PAIRS];
        int reaches[NODES][NODES] = {{0}};
        for (int i = 0; i < count; i++) {
            const uint64_t child = st_random_next(&random) % NODES, offset = 1 + st_random_next(&random) % (NODES - 1);
            pairs[i] = (st_embedding_pair){.child = (int64_t)child, .ancestor = (int64_t)((child + offset) % NODES)};
            reaches[child][pairs[i].ancestor] = 1;
        }

        for (int via = 0; via < NODES; via++)
            for (int from = 0; from < NODES; from++)
                for (int to = 0; to < NODES; to++) reaches[from][to] |= reaches[from][via] && reaches[via][to];
        int expected = 0;
        for (int node = 0; node < NODES; node++) expected += reaches[node][node];

        st_tensor *points;
        const st_embedding_quality quality = train(NODES, count, pairs, &options, &points);
        assert_int_equal(quality.nodes_on_cycles, expected);
        assert_int_equal(quality.cycle_length > 0, expected > 0);
        st_tensor_destroy(points);
    }
}

static double distance(const st_tensor *points, int64_t a, int64_t b) {
    const int64_t cols = st_tensor_cols(points);
    float apart;
    assert_int_equal(st_poincare_distance_f32(1, cols, -1, st_tensor_data(points) + a * cols, st_tensor_data(points) + b * cols, &apart),
                     ST_OK);
    return (double)apart;
}

/* Of two parents, the node lies nearer to the one that counts more. Weights that are all the same change nothing. */
static void test_weights(void **state) {
    (void)state;
    enum { NODES = 43 };
    st_embedding_pair pairs[2 * (NODES - 2)];
    const st_embedding_options options = with_epochs(60);
    st_tensor *plain, *even, *uneven;
    for (int64_t i = 2; i < NODES; i++) {
        pairs[2 * i - 4] = (st_embedding_pair){i, i == 2 ? 0 : i % 2, 0};
        pairs[2 * i - 3] = (st_embedding_pair){i, i == 2 ? 1 : i % 2, 0};
    }
    train(NODES, 2 * (NODES - 2), pairs, &options, &plain);
    for (int i = 0; i < 2 * (NODES - 2); i++) pairs[i].weight = 7;
    train(NODES, 2 * (NODES - 2), pairs, &options, &even);
    assert_memory_equal(st_tensor_data(plain), st_tensor_data(even), NODES * 5 * sizeof(float));
    for (int heavy = 0; heavy < 2; heavy++) {
        pairs[heavy].weight = 700;
        pairs[1 - heavy].weight = 7;
        train(NODES, 2 * (NODES - 2), pairs, &options, &uneven);
        assert_true(distance(uneven, 2, heavy) < distance(uneven, 2, 1 - heavy));
        st_tensor_destroy(uneven);
    }
    st_tensor_destroy(plain);
    st_tensor_destroy(even);
}

static void test_pairs_that_are_kept_back(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    st_embedding_options options = with_epochs(60);
    st_tensor *points;
    make_tree(links);
    options.held_out = 0.2;
    const st_embedding_quality quality = train(TREE, LINKS, links, &options, &points);
    /* Each node keeps one pair: so it is somewhat less than a fifth. */
    assert_true((double)quality.pairs > ANCESTORS * 0.7 && (double)quality.pairs < ANCESTORS * 0.9);
    assert_true(quality.held_out_rank > quality.mean_rank && quality.held_out_rank < TREE / 2.0);
    st_tensor_destroy(points);
}

typedef struct heard {
    int64_t calls, stop_at;
    double loss;
} heard;

static int32_t hear(void *user, int64_t epoch, int64_t epochs, double loss) {
    heard *so_far = user;
    assert_int_equal(epoch, ++so_far->calls);
    assert_int_equal(epochs, 40);
    so_far->loss = loss;
    return epoch == so_far->stop_at;
}

static void test_progress_can_stop(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    heard so_far = {.stop_at = 7};
    st_embedding_options options = with_epochs(40);
    st_tensor *points;
    make_tree(links);
    options.progress = hear;
    options.user = &so_far;
    st_embedding_quality quality = train(TREE, LINKS, links, &options, &points);
    assert_true(so_far.calls == 7 && quality.epochs == 7 && quality.loss == so_far.loss && quality.loss > 0);
    st_tensor_destroy(points);
    so_far = (heard){0};
    quality = train(TREE, LINKS, links, &options, &points);
    assert_true(so_far.calls == 40 && quality.epochs == 40);
    st_tensor_destroy(points);
}

static int32_t count_down(void *user) {
    int *questions = user;
    return --*questions == 0;
}

/* The first question comes in the first epoch, and the last ones while neighbours are looked for. */
static void test_a_call_can_be_ended(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    st_embedding_quality quality = {.struct_size = sizeof quality};
    st_embedding_options options = with_epochs(5);
    st_tensor *points;
    int left = 1000000;
    make_tree(links);
    options.stops = count_down;
    options.user = &left;
    assert_int_equal(st_embedding_train(alone, TREE, LINKS, links, &options, &points, &quality), ST_OK);
    st_tensor_destroy(points);
    const int asked = 1000000 - left;
    assert_true(asked >= 3);
    for (int stop_at = 1; stop_at <= 3; stop_at++) {
        left = stop_at;
        assert_int_equal(st_embedding_train(alone, TREE, LINKS, links, &options, &points, &quality), ST_E_STATE);
        assert_null(points);
    }
}

static void test_threads_change_no_bit(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    st_embedding_options options = with_epochs(10);
    st_tensor *expected, *points;
    make_tree(links);
    const st_embedding_quality wanted = train(TREE, LINKS, links, &options, &expected);
    for (int32_t threads = 2; threads < 6; threads += 3) {
        const st_context_options context_options = {.struct_size = sizeof context_options, .threads = threads};
        st_embedding_quality quality = {.struct_size = sizeof quality};
        st_context *context;
        assert_int_equal(st_context_create(&context_options, &context), ST_OK);
        assert_int_equal(st_embedding_train(context, TREE, LINKS, links, &options, &points, &quality), ST_OK);
        assert_memory_equal(st_tensor_data(points), st_tensor_data(expected), TREE * 5 * sizeof(float));
        assert_memory_equal(&quality, &wanted, sizeof quality);
        st_tensor_destroy(points);
        st_context_destroy(context);
    }
    st_tensor_destroy(expected);
}

/* The points at the end have the bits that one call gives; in 5 dimensions they are brought into the ball of the options. */
static void test_epochs_one_by_one(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    st_embedding_options options = with_epochs(30);
    make_tree(links);
    for (options.dimension = 2; options.dimension <= 5; options.dimension += 3) {
        st_tensor *points;
        st_embedding_epochs *epochs;
        int32_t more = 1, count = 0;
        double loss = 0;
        train(TREE, LINKS, links, &options, &points);
        assert_int_equal(st_embedding_open(alone, TREE, LINKS, links, &options, &epochs), ST_OK);
        for (; more; count++) assert_int_equal(st_embedding_next(epochs, &more, &loss), ST_OK);
        assert_int_equal(count, 30);
        assert_true(loss > 0);
        assert_memory_equal(st_tensor_data((st_tensor *)(uintptr_t)st_embedding_points(epochs)), st_tensor_data(points),
                            (size_t)(TREE * options.dimension) * sizeof(float));
        assert_int_equal(st_embedding_next(epochs, &more, &loss), ST_E_STATE);
        st_embedding_close(epochs);
        st_tensor_destroy(points);
    }
    st_embedding_epochs *none;
    assert_int_equal(st_embedding_open(alone, 0, 0, NULL, NULL, &none), ST_E_ARGUMENT);
    assert_null(none);
    st_embedding_close(NULL);
}

static void test_nearest(void **state) {
    (void)state;
    /* On a line; 2 and 3 are in one place, and 5 is far out, where little is much. */
    float line[] = {0, 0.1f, -0.2f, -0.2f, 0.9f, 0.99f};
    const int64_t nodes[] = {0, 3, 4, 0};
    const int64_t wanted[] = {1, 2, 3, 2, 0, 1, 5, 1, 0, 1, 2, 3};
    int64_t neighbours[12];
    double distances[12];
    st_tensor *points;
    assert_int_equal(st_tensor_view(NULL, 6, 1, 1, line, &points), ST_OK);
    assert_int_equal(st_embedding_nearest(alone, points, -1, 4, nodes, 3, neighbours, distances), ST_OK);
    assert_memory_equal(neighbours, wanted, sizeof wanted);
    for (int i = 0; i < 12; i++) {
        const double wanted_distance = fabs(2 * atanh((double)line[nodes[i / 3]]) - 2 * atanh((double)line[wanted[i]]));
        assert_true(fabs(distances[i] - wanted_distance) < 1e-6);
    }
    assert_int_equal(st_embedding_nearest(alone, points, -1, 1, nodes, 5, neighbours, NULL), ST_OK);
    assert_int_equal(neighbours[4], 5);
    assert_int_equal(st_embedding_nearest(alone, points, -1, 1, nodes, 6, neighbours, NULL), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "k is 6"));
    line[3] = 1;
    assert_int_equal(st_embedding_nearest(alone, points, -1, 1, nodes, 5, neighbours, NULL), ST_E_RANGE);
    assert_non_null(strstr(st_last_message(), "row 3"));
    st_tensor_destroy(points);
}

/* A leaf that was left out of the training comes to lie where its ancestors are the nearest of all. */
static void test_a_new_leaf(void **state) {
    (void)state;
    st_embedding_pair links[LINKS];
    const st_embedding_options options = with_epochs(200);
    const int64_t kin[] = {39, 12, 3, 0, 12}; /* above 120 */
    float places[TREE * 5];
    st_tensor *points, *all;
    make_tree(links);
    train(TREE - 1, LINKS - 1, links, &options, &points);
    memcpy(places, st_tensor_data(points), (TREE - 1) * 5 * sizeof(float));
    assert_int_equal(st_embedding_place(alone, points, -1, 5, kin, NULL, places + (size_t)(TREE - 1) * 5), ST_OK);
    assert_memory_equal(places, st_tensor_data(points), (TREE - 1) * 5 * sizeof(float));
    assert_int_equal(st_tensor_view(NULL, TREE, 5, 5, places, &all), ST_OK);
    const int64_t leaf = TREE - 1;
    int64_t neighbours[4], sum = 0;
    assert_int_equal(st_embedding_nearest(alone, all, -1, 1, &leaf, 4, neighbours, NULL), ST_OK);
    for (int i = 0; i < 4; i++) sum += neighbours[i] == 39 || neighbours[i] == 12 || neighbours[i] == 3 || neighbours[i] == 0;
    assert_int_equal(sum, 4);
    st_tensor_destroy(all);
    st_tensor_destroy(points);
}

static void refused(st_status status, st_status wanted, const char *named) {
    assert_int_equal(status, wanted);
    assert_non_null(strstr(st_last_message(), named));
}

static void test_refusals(void **state) {
    (void)state;
    const st_embedding_pair pairs[] = {{1, 0, 0}, {2, 3, 0}, {2, 0, -1}};
    st_embedding_options options = with_epochs(1);
    st_tensor *points = (st_tensor *)(uintptr_t)1;
    refused(st_embedding_train(alone, 3, 2, pairs, &options, &points, NULL), ST_E_ARGUMENT, "pairs[1] is (2, 3)");
    assert_null(points);
    refused(st_embedding_train(alone, 4, 3, pairs, &options, &points, NULL), ST_E_ARGUMENT, "pairs[2]: its weight is -1");
    refused(st_embedding_train(alone, 0, 0, NULL, &options, &points, NULL), ST_E_ARGUMENT, "nodes is 0");
    refused(st_embedding_train(alone, 3, 1, NULL, &options, &points, NULL), ST_E_ARGUMENT, "pairs is NULL");
    refused(st_embedding_train(alone, 3, 1, pairs, &options, NULL, NULL), ST_E_ARGUMENT, "points is NULL");
    refused(st_embedding_train(NULL, 3, 1, pairs, &options, &points, NULL), ST_E_ARGUMENT, "context is NULL");
    options.dimension = 0;
    refused(st_embedding_train(alone, 3, 1, pairs, &options, &points, NULL), ST_E_ARGUMENT, "options.dimension is 0");
    options.dimension = 2000000000;
    refused(st_embedding_train(alone, 1000000, 1, pairs, &options, &points, NULL), ST_E_CAPACITY, "1000000 nodes in 2000000000 dimensions");
    options = with_epochs(1);
    options.held_out = 1;
    refused(st_embedding_train(alone, 3, 1, pairs, &options, &points, NULL), ST_E_ARGUMENT, "options.held_out is 1");
    options.held_out = 0;
    options.curvature = 1;
    refused(st_embedding_train(alone, 3, 1, pairs, &options, &points, NULL), ST_E_ARGUMENT, "options.curvature is 1");
}

/* Every allocation fails once: nothing is lost, and the message is about memory. */
static void test_failing_allocations(void **state) {
    (void)state;
    const st_embedding_pair pairs[] = {{1, 0, 2}, {2, 1, 3}, {3, 1, 4}, {4, 0, 0}};
    const int64_t kin[] = {0, 1};
    st_embedding_options options = with_epochs(2);
    float place[5];
    int done = 0;
    options.held_out = 0.3;
    for (int64_t fail_at = 1; !done; fail_at++) {
        st_failing_host failing;
        st_context *context = NULL;
        st_embedding_quality quality = {.struct_size = sizeof quality};
        st_tensor *points = NULL;
        st_failing_host_open(&failing, fail_at);
        const st_context_options context_options = {.struct_size = sizeof context_options, .host = &failing.host, .threads = 1};
        st_status status = st_context_create(&context_options, &context);
        if (status == ST_OK) status = st_embedding_train(context, 5, 4, pairs, &options, &points, &quality);
        if (status == ST_OK) status = st_embedding_place(context, points, -1, 2, kin, &options, place);
        done = failing.failures == 0;
        assert_int_equal(status, done ? ST_OK : ST_E_MEMORY);
        st_tensor_destroy(points);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tree_is_kept),
        cmocka_unit_test(test_two_dimensions),
        cmocka_unit_test(test_large_branches_stay_off_small_ones),
        cmocka_unit_test(test_ancestors_follow_from_links),
        cmocka_unit_test(test_what_is_wrong_with_pairs),
        cmocka_unit_test(test_nodes_on_cycles_are_counted_in_random_graphs),
        cmocka_unit_test(test_weights),
        cmocka_unit_test(test_pairs_that_are_kept_back),
        cmocka_unit_test(test_progress_can_stop),
        cmocka_unit_test(test_a_call_can_be_ended),
        cmocka_unit_test(test_threads_change_no_bit),
        cmocka_unit_test(test_epochs_one_by_one),
        cmocka_unit_test(test_nearest),
        cmocka_unit_test(test_a_new_leaf),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_failing_allocations),
    };
    return cmocka_run_group_tests(tests, open_context, close_context);
}
