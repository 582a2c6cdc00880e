/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sample_passes.c - lays out a sampler's memory, and filters long rows in chunks that stay in the cache, for all ranges at once. */
#include "cpu/quantiles/sample_passes.h"

#include <math.h>

#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/strided_copy.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"

enum { ITEM = 8 * ST_SAMPLER_CHUNK };

const char *st_sampler_read_chunk(const st_sampler *sampler, const st_sampled_row *from, size_t first, size_t count, char *buffer) {
    ST_INVARIANT(count <= ST_SAMPLER_CHUNK && first + count <= from->count);
    const size_t size = from->is_narrow ? sampler->size : sampler->lane_size;
    const char *elements = from->elements + (ptrdiff_t)first * from->stride * (ptrdiff_t)size;
    if (from->stride != 1 && !from->is_narrow) st_copy_strided(size, elements, from->stride, count, buffer, 1);
    if (!from->is_narrow) return from->stride == 1 ? elements : buffer;
    uint16_t gathered[ST_SAMPLER_CHUNK];
    if (from->stride != 1) {
        st_copy_strided(size, elements, from->stride, count, gathered, 1);
        elements = (const char *)gathered;
    }
    sampler->all_kernels->widen(sampler->spec.dtype, elements, count, (uint32_t *)(void *)buffer);
    return buffer;
}

static void tally_chunk(const st_sampler *sampler, st_range_tally *sums, const char *chunk, size_t count, char *kept) {
    const st_range_counts counts = sums->kernels->filter(chunk, count, sums->range, sums->to.next == NULL ? NULL : kept);
    const size_t at = atomic_fetch_add_explicit(&sums->inside, counts.inside, memory_order_relaxed);
    if (sums->to.next != NULL && at + counts.inside <= sums->to.capacity)
        memcpy(sums->to.next + at * sampler->lane_size, kept, counts.inside * sampler->lane_size);
    atomic_fetch_add_explicit(&sums->below, counts.below, memory_order_relaxed);
    if (counts.nans != 0) atomic_fetch_add_explicit(&sums->nans, counts.nans, memory_order_relaxed);
}

/* Whether an item is filtered in place and all at once, which lets the kernel read it as several streams. */
static int is_streamed(const st_long_pass *pass) {
    return pass->ranges == 1 && pass->from.stride == 1 && !pass->from.is_narrow && pass->from.count > ST_SAMPLER_SHORT_ROW;
}

/* The elements of each row that a thread takes at a time. */
static size_t item_size(const st_long_pass *pass) {
    if (is_streamed(pass)) return ST_SAMPLER_SHORT_ROW;
    return pass->rows >= 4 ? ST_SAMPLER_CHUNK * 2 : ITEM;
}

static void filter_item(void *argument, int64_t item, int32_t worker) {
    const st_long_pass *pass = argument;
    const st_sampler *sampler = pass->sampler;
    ST_INVARIANT(worker < sampler->spec.workers);
    const size_t size = sampler->size, start = (size_t)item * item_size(pass), end = st_min(start + item_size(pass), pass->from.count);
    char *const buffer = sampler->buffers + (size_t)worker * sampler->worker_bytes, *const kept = buffer + ST_SAMPLER_CHUNK_BYTES;
    char *const band = kept + ST_SAMPLER_CHUNK_BYTES;
    if (is_streamed(pass)) {
        tally_chunk(sampler, pass->tallies, pass->from.elements + start * sampler->lane_size, end - start, buffer);
        return;
    }
    for (size_t first = start; first < end; first += ST_SAMPLER_CHUNK) {
        const size_t count = st_min(ST_SAMPLER_CHUNK, end - first);
        if (pass->rows > 1)
            sampler->all_kernels->transpose[st_size_class(size)](pass->from.elements + (ptrdiff_t)(first * size) * pass->from.stride,
                                                                 pass->from.stride, count, pass->rows, band,
                                                                 (ptrdiff_t)(ST_SAMPLER_CHUNK_BYTES / size));
        for (size_t row = 0; row < pass->rows; row++) {
            const st_sampled_row copy = {pass->rows > 1 ? band + row * ST_SAMPLER_CHUNK_BYTES : NULL, 1, count, pass->from.is_narrow};
            const char *chunk = pass->rows > 1 ? st_sampler_read_chunk(sampler, &copy, 0, count, buffer)
                                               : st_sampler_read_chunk(sampler, &pass->from, first, count, buffer);
            for (size_t i = row * pass->ranges; i < (row + 1) * pass->ranges; i++)
                if (pass->tallies[i].kernels != NULL) tally_chunk(sampler, &pass->tallies[i], chunk, count, kept);
        }
    }
}

int st_long_pass_run(st_long_pass *pass) {
    const st_sampler_spec *spec = &pass->sampler->spec;
    const size_t items = (pass->from.count - 1) / item_size(pass) + 1, short_items = (pass->from.count - 1) / ITEM + 1;
    const size_t workers = st_min((size_t)spec->workers, (short_items * pass->rows + 3) / 4);
    return st_pool_run_stoppable(spec->pool, (int32_t)workers, (int64_t)items, filter_item, pass);
}

/* ---- Setup ---- */

enum { HEADER_BYTES = (sizeof(st_sampler) + 63) / 64 * 64 };

static size_t lane_size_of(st_dtype dtype) { return st_dtype_size(dtype) == 8 ? 8 : 4; }

/* In elements, a multiple of 16. A short row may be copied, and then lose few elements in each of its first rounds. */
static size_t arena_capacity(size_t cols) { return (4 * st_min(cols, ST_SAMPLER_SHORT_ROW) + cols / 8 + 512) / 16 * 16; }

/* For each row of a band: its survivors, and room to search them. The range of a longer row holds a smaller fraction of it. */
static size_t survivor_capacity(const st_sampler_spec *spec) {
    const size_t cols = spec->max_cols;
    if (spec->ranks == NULL || spec->max_band == 0) return (st_min(cols / 5, (1 << 17) + cols / 24) + 8192) / 16 * 16;
    /* The sample is searched here too. Its range holds up to about 3.2 / sqrt(drawn) of the row, and this leaves half as much again. */
    const size_t drawn = st_sample_size(spec, cols), survivors = (size_t)(4.8 * (double)cols / sqrt((double)drawn));
    return st_round_up(st_max(3 * drawn, survivors), 16);
}

static size_t worker_bytes(const st_sampler_spec *spec) {
    const size_t streamed = spec->max_cols > ST_SAMPLER_SHORT_ROW ? ST_SAMPLER_SHORT_ROW * lane_size_of(spec->dtype) : 0;
    return st_max((2 + spec->max_band) * ST_SAMPLER_CHUNK_BYTES, streamed + ST_MAX_VECTOR_BYTES);
}

size_t st_sampler_bytes(const st_sampler_spec *spec) {
    if (spec->max_cols > SIZE_MAX / 32) return SIZE_MAX;
    const size_t elements = spec->max_band * survivor_capacity(spec) + arena_capacity(spec->max_cols);
    return HEADER_BYTES + (size_t)spec->workers * worker_bytes(spec) + elements * lane_size_of(spec->dtype) + ST_MAX_VECTOR_BYTES;
}

const st_filter_kernels *st_filter_kernels_of(const st_quantile_kernels *all, st_dtype dtype) {
    switch (dtype) {
        case ST_F64: return &all->filter_f64;
        case ST_I64: return &all->filter_i64;
        case ST_U64: return &all->filter_u64;
        case ST_U32: return &all->filter_u32;
        default: return st_is_float(dtype) ? &all->filter_f32 : &all->filter_i32;
    }
}

st_sampler *st_sampler_init(const st_sampler_spec *spec, void *scratch) {
    const size_t lane_size = lane_size_of(spec->dtype);
    const int64_t infinity = lane_size == 8 ? 0x7ff0000000000000 : 0x7f800000, largest = lane_size == 8 ? INT64_MAX : INT32_MAX;
    const st_quantile_kernels *kernels = st_quantile_kernels_for(spec->isa);
    char *const buffers = (char *)scratch + HEADER_BYTES, *const survivors = buffers + (size_t)spec->workers * worker_bytes(spec);
    const size_t capacity = survivor_capacity(spec);
    st_sampler *sampler = scratch;
    *sampler =
        (st_sampler){.spec = *spec,
                     .results = 1,
                     .all_kernels = kernels,
                     .kernels = st_filter_kernels_of(kernels, spec->dtype),
                     .result = st_formula_dtype(spec->formula, spec->dtype, spec->method),
                     .size = (size_t)st_dtype_size(spec->dtype),
                     .lane_size = lane_size,
                     .all_keys = st_is_float(spec->dtype) ? (st_key_range){-infinity, infinity} : (st_key_range){-largest - 1, largest},
                     .buffers = buffers,
                     .worker_bytes = worker_bytes(spec),
                     .as_integers = lane_size == 8 ? &kernels->filter_i64 : &kernels->filter_i32,
                     .negative_zero = {-largest - 1, -largest - 1},
                     .survivors = {survivors, capacity},
                     .memory = {survivors + spec->max_band * capacity * lane_size, arena_capacity(spec->max_cols)}};
    return sampler;
}
