/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_attention.c - attention in small bindings, against the same in whole ones, which tests/python/gpu compares with the CPU. */
#include "twins.h"

enum { BATCH = 3, HEADS = 2, WIDTH = 40, PASSES = 4 };

/* Runs the first passes twice. What the first run gives becomes the host's copy, with which the second is compared. */
static void compare(void **state, int64_t queries, int64_t keys, int passes, uint32_t bound) {
    const twin q = random_twin(ST_F32, -1, 1, SHAPE(BATCH, HEADS, queries, WIDTH)),
               k = random_twin(ST_F32, -1, 1, SHAPE(BATCH, 1, keys, WIDTH));
    const twin v = random_twin(ST_F32, -1, 1, 4, k.array.shape), dy = random_twin(ST_F32, -1, 1, 4, q.array.shape);
    const twin mask = random_twin(ST_F32, -2, 2, SHAPE(1, HEADS, queries, keys));
    const twin statistics = random_twin(ST_F32, -1, 1, SHAPE(BATCH, HEADS, queries, ST_ATTENTION_STATISTICS));
    const st_accel_array length = st_accel_integer(keys - 3);
    twin outs[PASSES];
    const uint64_t unsplit = passes == 1 && keys > 128 ? 2 : 1; /* decoding merges pieces of keys */
    st_accel_attention_call call = {.query = &q.array,
                                    .key = &k.array,
                                    .value = &v.array,
                                    .mask = &mask.array,
                                    .length = passes == 1 ? &length : NULL,
                                    .dy = &dy.array,
                                    .statistics = &statistics.array,
                                    .scale = 0.3,
                                    .diagonal = keys - queries,
                                    .dropout = {12345, bound, 1.25},
                                    .keeps_statistics = passes > 1};
    for (int pass = 0; pass < passes; pass++) outs[pass] = random_twin(ST_F32, -1, 1, 4, (pass < ST_ATTENTION_TO_KEYS ? q : k).array.shape);
    for (int is_small = 0; is_small < 2; is_small++) {
        if (is_small) shrink_bindings(state);
        for (call.pass = 0; call.pass < passes; call.pass++) {
            const twin *out = &outs[call.pass];
            const st_accel_array stale = st_accel_real(7);
            call.out = &out->array;
            OK(st_accel_copy(gpu, &stale, call.out));
            const uint64_t before = counts_now().dispatches;
            OK(st_accel_attention(gpu, &call));
            assert_int_equal(counts_now().dispatches - before > unsplit, is_small);
            if (is_small)
                expect_same("attention", *out, 1e-4, 1e-5);
            else
                OK(st_accel_download(gpu, out->array.buffer, ST_F32, 0, out->count, out->memory));
        }
    }
}

static void test_training_with_dropout(void **state) { compare(state, 81, 90, PASSES, UINT32_MAX / 5); }
static void test_decoding_whose_batches_are_split(void **state) { compare(state, 8, 37, 1, 0); }
static void test_decoding_whose_keys_are_split(void **state) { compare(state, 2, 170, 1, 0); }

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_training_with_dropout), DEVICE_TEST(test_decoding_whose_batches_are_split),
                                       DEVICE_TEST(test_decoding_whose_keys_are_split)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
