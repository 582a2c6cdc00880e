/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* key_pairs.c - numbers the distinct pairs of two columns of codes. A pair is encoded as the integer first * second_count + second. */
#include <string.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/method_switches.h"
#include "groups/key_source.h"
#include "rank/element_bits.h"

enum { BLOCK = 256, ROWS_PER_ITEM = 1 << 15, MAX_CELLS_PER_ROW = 4 };

typedef struct pairing {
    const int32_t *codes[2];
    int32_t counts[2];
    int64_t length;
    int32_t *pairs;
    st_key_codes result;
    char *keys;
    size_t key_size;
} pairing;

/* Validates a copy, because another thread may be changing the original. */
static st_status read_codes(const pairing *job, int column, int64_t first, size_t count, uint32_t *codes) {
    const uint32_t end = (uint32_t)job->counts[column];
    uint32_t is_invalid = 0;
    memcpy(codes, job->codes[column] + first, count * sizeof *codes);
    for (size_t i = 0; i < count; i++) is_invalid |= codes[i] >= end;
    for (size_t i = 0; is_invalid && i < count; i++)
        if (codes[i] >= end)
            return st_fail(ST_E_ARGUMENT, "%s[%lld] is %d; it must be at least 0 and less than %u", column == 0 ? "first" : "second",
                           (long long)first + (long long)i, (int32_t)codes[i], end);
    return ST_OK;
}

static int64_t end_of(int64_t item, int64_t count) { return count / ROWS_PER_ITEM > item ? (item + 1) * ROWS_PER_ITEM : count; }

static st_status make_keys(void *argument, int64_t item, int32_t worker) {
    const pairing *job = argument;
    const uint32_t factor = (uint32_t)job->counts[1];
    const int64_t end = end_of(item, job->length);
    (void)worker;
    for (int64_t first = item * ROWS_PER_ITEM; first < end; first += BLOCK) {
        const size_t count = end - first < BLOCK ? (size_t)(end - first) : BLOCK;
        char *const keys = job->keys + (size_t)first * job->key_size;
        uint32_t major[BLOCK], minor[BLOCK];
        st_status status = read_codes(job, 0, first, count, major);
        if (status == ST_OK) status = read_codes(job, 1, first, count, minor);
        if (status != ST_OK) return status;
        if (job->key_size == 4)
            for (size_t i = 0; i < count; i++) st_store_bits(4, major[i] * factor + minor[i], keys + i * 4);
        else
            for (size_t i = 0; i < count; i++) st_store_bits(8, (uint64_t)major[i] * factor + minor[i], keys + i * 8);
    }
    return ST_OK;
}

static st_status write_pairs(void *argument, int64_t item, int32_t worker) {
    const pairing *job = argument;
    const uint64_t factor = (uint64_t)job->counts[1];
    (void)worker;
    for (int64_t code = item * ROWS_PER_ITEM, end = end_of(item, job->result.count); code < end; code++) {
        const char *const at = job->keys + (size_t)job->result.first_rows[code] * job->key_size;
        const uint64_t key = job->key_size == 4 ? st_load_bits(4, at) : st_load_bits(8, at);
        job->pairs[2 * code] = (int32_t)(key / factor);
        job->pairs[2 * code + 1] = (int32_t)(key % factor);
    }
    return ST_OK;
}

static st_status number_pairs(const st_resources *resources, pairing *job) {
    const st_workers workers = st_key_workers(resources, job->length);
    const int64_t possible = (int64_t)job->counts[0] * job->counts[1];
    job->key_size = possible < INT32_MAX ? 4 : 8;
    const size_t bytes = (size_t)job->length * (sizeof *job->result.first_rows + job->key_size);
    job->result.first_rows = st_allocate(&resources->host, bytes);
    if (job->result.first_rows == NULL) return st_fail(ST_E_MEMORY, "no memory to combine the keys of %lld rows", (long long)job->length);
    job->keys = (char *)(job->result.first_rows + job->length);
    const st_key_column keys = {sizeof keys, ST_KEYS_FIXED, job->length, job->keys, .item_size = (int64_t)job->key_size};
    const st_key_source source = {&resources->host, workers, &keys, &(int64_t){0}, 1, job->length};
    const int fits_table = job->key_size == 4 && possible / MAX_CELLS_PER_ROW <= job->length;
    const int is_dense = fits_table && st_is_allowed("keys/dense_pairs") && st_is_allowed("keys/dense");
    if (is_dense) ST_NOTE_PATH("keys/dense_pairs");
    st_status status = st_run_tasks(workers, (job->length - 1) / ROWS_PER_ITEM + 1, make_keys, job);
    if (status == ST_OK && is_dense) status = st_encode_dense_keys(&source, (st_dense_range){0, (uint64_t)possible}, &job->result);
    if (status == ST_OK && !is_dense) status = st_encode_source(&source, &job->result);
    if (status == ST_OK) status = st_run_tasks(workers, (job->result.count - 1) / ROWS_PER_ITEM + 1, write_pairs, job);
    st_release(&resources->host, job->result.first_rows, bytes);
    return status;
}

st_status st_encode_pairs(st_context *context, const int32_t *first, int32_t first_count, const int32_t *second, int32_t second_count,
                          int64_t length, int32_t *codes, int32_t *pairs, int64_t *pair_count) {
    ST_PLAIN_FLOATS;
    const st_resources *resources = st_resources_of(context);
    st_stoppable call;
    if (pair_count == NULL) return st_fail(ST_E_ARGUMENT, "pair_count is NULL");
    *pair_count = 0;
    if (length < 0 || length > PTRDIFF_MAX / 32)
        return st_fail(ST_E_ARGUMENT, "length is %lld, which is negative or too large", (long long)length);
    if (length == 0) return ST_OK;
    if (first == NULL || second == NULL || codes == NULL || pairs == NULL)
        return st_fail(ST_E_ARGUMENT, "first, second, codes or pairs is NULL");
    if (first_count < 1 || second_count < 1)
        return st_fail(ST_E_ARGUMENT, "first_count is %d and second_count %d; both must be positive", first_count, second_count);
    pairing job = {.codes = {first, second}, .counts = {first_count, second_count}, .length = length};
    job.pairs = pairs;
    job.result.codes = codes;
    st_stoppable_begin(&call, &resources->stops);
    const st_status status = st_stoppable_end(&call, number_pairs(resources, &job));
    if (status == ST_OK) *pair_count = job.result.count;
    return status;
}
