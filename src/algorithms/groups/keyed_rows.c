/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_rows.c - see keyed_rows.h. Each code is read once per pass and checked, because another thread may be changing it. */
#include "groups/keyed_rows.h"

#include <math.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/invariant.h"
#include "base/sample_offset.h"
#include "rank/chunks.h"
#include "rank/element_number.h"
#include "rank/validity.h"

enum { BLOCKS_PER_POLL = 256 };

st_status st_keyed_rows_check(st_keyed_rows *rows, int64_t groups) {
    if (groups > INT32_MAX) return st_fail(ST_E_ARGUMENT, "rows is %lld; codes allow at most %d groups", (long long)groups, INT32_MAX);
    const st_status status = st_chunks_check(rows->chunks, rows->chunk_count, rows->dtype, &rows->count);
    if (status != ST_OK) return status;
    rows->groups = (size_t)groups;
    rows->size = (size_t)st_dtype_size(rows->dtype);
    for (int64_t i = 0; i < rows->chunk_count; i++)
        rows->has_integer_nulls |= rows->chunks[i].validity != NULL && !st_is_float(rows->dtype);
    if (rows->count > 0 && rows->codes == NULL) return st_fail(ST_E_ARGUMENT, "codes is NULL");
    rows->workers = st_workers_for(rows->workers, rows->count, ST_KEYED_ROWS_PER_THREAD);
    if (st_is_float(rows->dtype)) {
        uint64_t nan;
        st_element_store(rows->dtype, &nan, NAN);
        rows->nan_bits = st_element_bits(&nan, (uint32_t)rows->size * 8);
    }
    return ST_OK;
}

/* ---- Samples ---- */

void st_sample_codes(const st_keyed_rows *rows, int64_t count, uint32_t *sample) {
    const int64_t step = rows->count / count;
    uint64_t state = 0;
    ST_INVARIANT(step > 0 && rows->codes != NULL);
    for (int64_t i = 0; i < count; i++)
        sample[i] = (uint32_t)rows->codes[i * step + (int64_t)st_sample_offset(&state, step < INT32_MAX ? (size_t)step : INT32_MAX)];
}

int st_has_frequent_groups(const st_keyed_rows *rows, size_t count, int min_percent) {
    enum { PROBES = 256 };
    uint32_t sample[PROBES];
    int hits = 0;
    if (rows->codes == NULL || rows->count < ST_KEYED_ROWS_PER_THREAD || count > rows->groups / 4) return 0;
    st_sample_codes(rows, PROBES, sample);
    for (int i = 0; i < PROBES; i++) hits += sample[i] < count;
    return 100 * hits >= min_percent * PROBES;
}

int st_seems_sorted_by_group(const st_keyed_rows *rows) {
    enum { PROBES = 256 };
    uint32_t sample[PROBES];
    int descents = 0;
    if (rows->codes == NULL || rows->count < PROBES) return 0;
    st_sample_codes(rows, PROBES, sample);
    for (int i = 1; i < PROBES; i++) descents += sample[i] < sample[i - 1];
    return descents < PROBES / 16;
}

/* ---- Passes ---- */

static st_status load_groups(const st_keyed_rows *rows, st_keyed_block *block) {
    const uint32_t groups = (uint32_t)(rows->groups + rows->later_groups);
    const size_t count = block->count;
    uint32_t is_special = 0;
    memcpy(block->groups, rows->codes + block->first, count * sizeof *rows->codes);
    for (size_t i = 0; i < count; i++) is_special |= block->groups[i] >= groups;
    for (size_t i = 0; is_special && i < count; i++) {
        if (block->groups[i] + 1 > groups)
            return st_fail(ST_E_ARGUMENT, "codes[%lld] is %d; it must be -1 or less than the number of groups, %u",
                           (long long)block->first + (long long)i, (int32_t)block->groups[i], groups);
        block->groups[i] = block->groups[i] < groups ? block->groups[i] : groups;
    }
    return ST_OK;
}

static void load_tags(const st_keyed_rows *rows, st_keyed_block *block) {
    const uint16_t *const tags = rows->tags + block->first;
    const size_t count = block->count;
    const uint32_t first_tag = rows->first_tag;
    for (size_t i = 0; i < count; i++) block->groups[i] = (uint32_t)tags[i] % ST_NULL_TAG - first_tag;
    block->has_nulls = rows->has_integer_nulls;
    for (size_t i = 0; rows->has_integer_nulls && i < count; i++) block->is_null[i] = tags[i] >= ST_NULL_TAG;
}

static void skip_rows(const st_keyed_rows *rows, st_keyed_block *block) {
    const uint32_t extra = (uint32_t)rows->groups;
    if (rows->later_groups > 0) /* signed, because SSE2 has no unsigned comparison */
        for (size_t i = 0; i < block->count; i++) block->groups[i] = (int32_t)block->groups[i] < (int32_t)extra ? block->groups[i] : extra;
    for (size_t i = 0; rows->skips_nulls && block->has_nulls && i < block->count; i++)
        block->groups[i] = block->is_null[i] ? extra : block->groups[i];
    for (size_t i = 0; rows->is_skipped != NULL && i < block->count; i++)
        block->groups[i] = rows->is_skipped[block->groups[i]] ? extra : block->groups[i];
}

INLINE void load_bits(size_t size, const st_chunk *chunk, int64_t start, st_keyed_block *block) {
    const ptrdiff_t step = (ptrdiff_t)chunk->stride * (ptrdiff_t)size, count = (ptrdiff_t)block->count;
    const char *const first = (const char *)chunk->data + start * step;
    block->bits = block->copy;
    if (size == sizeof *block->bits && chunk->stride == 1 && chunk->validity == NULL) {
        block->bits = (const uint64_t *)(const void *)first;
        return;
    }
#pragma GCC unroll 4
    for (ptrdiff_t i = 0; i < count; i++) block->copy[i] = st_load_bits(size, first + i * step);
}

static void load_values(const st_keyed_rows *rows, const st_chunk *chunk, int64_t start, st_keyed_block *block) {
    switch (rows->size) {
        case 1: load_bits(1, chunk, start, block); break;
        case 2: load_bits(2, chunk, start, block); break;
        case 4: load_bits(4, chunk, start, block); break;
        default: load_bits(8, chunk, start, block); break;
    }
    block->has_nulls = chunk->validity != NULL && rows->has_integer_nulls;
    for (size_t i = 0; chunk->validity != NULL && i < block->count; i++) {
        block->is_null[i] = (uint8_t)st_is_null(chunk->validity, chunk->validity_offset + start + (int64_t)i);
        block->copy[i] ^= (block->copy[i] ^ rows->nan_bits) & -(uint64_t)block->is_null[i];
    }
}

static st_status reject_nan(const st_keyed_rows *rows, const st_keyed_block *block) {
    const st_order order = st_order_of(rows->dtype, 0, ST_NAN_GREATEST);
    for (size_t i = 0; i < block->count; i++) {
        const int is_nan = (block->bits[i] & order.mask >> 1) > order.infinity || (block->has_nulls && block->is_null[i]);
        if (is_nan && block->groups[i] < rows->groups + rows->later_groups)
            return st_fail(ST_E_NAN, "row %lld is NaN or null, and the NaN policy is error", (long long)block->first + (long long)i);
    }
    return ST_OK;
}

void st_keyed_reader_init(const st_keyed_rows *rows, st_keyed_reader *reader) {
    *reader = (st_keyed_reader){.rows = rows, .chunk = rows->chunks};
}

/* Codes are copied before anything else is done with a block, so nothing hides their cache misses. */
static void prefetch_codes(const st_keyed_rows *rows, int64_t first) {
    if (first < 0 || first + ST_KEYED_BLOCK > rows->count) return;
    for (size_t i = 0; i < ST_KEYED_BLOCK; i += 64 / sizeof *rows->codes) __builtin_prefetch(rows->codes + first + i, 0, 2);
}

st_status st_keyed_read(st_keyed_reader *reader, int64_t first, int64_t end, int is_backward) {
    const st_keyed_rows *rows = reader->rows;
    st_keyed_block *block = &reader->block;
    const int64_t row = is_backward ? end - 1 : first;
    if (reader->reads++ % BLOCKS_PER_POLL == 0 && st_is_stopped()) return st_stopped();
    while (row < reader->chunk_first) reader->chunk_first -= (--reader->chunk)->length;
    while (row >= reader->chunk_first + reader->chunk->length) reader->chunk_first += (reader->chunk++)->length;
    if (first < reader->chunk_first) first = reader->chunk_first;
    if (end > reader->chunk_first + reader->chunk->length) end = reader->chunk_first + reader->chunk->length;
    const int64_t count = end - first < ST_KEYED_BLOCK ? end - first : ST_KEYED_BLOCK;
    ST_INVARIANT(count > 0 && reader->chunk >= rows->chunks && reader->chunk < rows->chunks + rows->chunk_count);
    block->first = is_backward ? end - count : first;
    block->count = (size_t)count;
    load_values(rows, reader->chunk, block->first - reader->chunk_first, block);
    if (rows->tags != NULL) {
        load_tags(rows, block);
        return ST_OK;
    }
    prefetch_codes(rows, block->first + (is_backward ? -2 : 2) * ST_KEYED_BLOCK);
    st_status status = load_groups(rows, block);
    if (status == ST_OK && rows->rejects_nan) status = reject_nan(rows, block);
    if (status == ST_OK) skip_rows(rows, block);
    return status;
}

st_status st_keyed_visit(const st_keyed_rows *rows, int64_t first, int64_t end, st_keyed_visitor *visit, void *argument) {
    st_keyed_reader reader;
    st_keyed_reader_init(rows, &reader);
    for (; first < end; first += (int64_t)reader.block.count) {
        const st_status status = st_keyed_read(&reader, first, end, 0);
        if (status != ST_OK) return status;
        if (visit != NULL) visit(argument, &reader.block);
    }
    return ST_OK;
}

typedef struct pass {
    const st_keyed_rows *rows;
    int64_t stripes;
    st_keyed_visitor *visit;
    void *argument;
} pass;

static st_status visit_stripe(void *argument, int64_t item, int32_t worker) {
    const pass *job = argument;
    const int64_t count = job->rows->count;
    (void)worker;
    return st_keyed_visit(job->rows, st_stripe_start(count, job->stripes, item), st_stripe_start(count, job->stripes, item + 1), job->visit,
                          job->argument);
}

st_status st_keyed_pass(const st_keyed_rows *rows, st_keyed_visitor *visit, void *argument) {
    enum { STRIPES_PER_THREAD = 4 };
    pass job = {rows, rows->workers.threads > 1 ? (int64_t)rows->workers.threads * STRIPES_PER_THREAD : 1, visit, argument};
    return st_run_tasks(rows->workers, job.stripes, visit_stripe, &job);
}
