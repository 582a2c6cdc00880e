/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * column_filter.c - selection by sampling (Floyd and Rivest, 1975), with a first pass that reads a column block by block.
 *
 * A sample gives each quantile a range of values that very likely has its rank. While a block is in the cache, the filter kernel of
 * sample_select.c counts its elements below each range, and keeps those inside. The ranks are then found among the kept elements. A bound
 * that is frequent in the sample is a range of its own, which is only counted. For the median of 1,000,000 prices, of which many are 9.99:
 *
 *     range            below     inside    kept
 *     9.99             310,000   170,000   no
 *     10.00 to 10.40   480,000   45,000    yes     rank 500,000 is rank 20,000 of these
 *
 * Ranges that are close together, such as those of the quantiles 0.9 and 0.99, read only what one run over all of them leaves of a block.
 */
#include <math.h>
#include <stdatomic.h>

#include "base/fast_paths.h"
#include "columns/column_input.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "spiraltorch/order_statistics.h"

/* Quantiles that are close together share a search. Each search has up to three ranges, and each range takes a run of the kernel. */
enum { MAX_SEARCHES = 6, MAX_RANGES = 3 * MAX_SEARCHES, MAX_QUANTILES = 16 };

/* The standard deviations on either side of a rank. One rank in 2,000 is outside its range. */
static const double DEVIATIONS = 3.5;

typedef struct range {
    st_key_range keys; /* a single key is only counted */
    size_t joined;     /* it and the next so many ranges are close together; 0 for those next ones */
    _Atomic size_t below, inside;
} range;

typedef struct filter_job {
    const st_column *column;
    const st_quantile_kernels *all_kernels;
    const st_filter_kernels *kernels;
    st_dtype wide; /* what the kernel sees: elements of 1 or 2 bytes are widened to 4 */
    size_t size;   /* of that */
    range ranges[MAX_RANGES];
    size_t range_count;
    size_t block, item; /* their lengths */
    void *scratch;
    char *kept;
    size_t capacity;
    _Atomic size_t kept_count, nans;
} filter_job;

/* ---- Keys, as quantile_kernels.h defines them ---- */

static uint64_t sign_of(const filter_job *job) { return (uint64_t)1 << (8 * job->size - 1); }

static int64_t key_of(const filter_job *job, const char *element) {
    const uint64_t bits = st_load_bits(job->size, element), sign = sign_of(job);
    if (st_is_float(job->wide)) return bits & sign ? -(int64_t)(bits ^ sign) : (int64_t)bits;
    const int is_unsigned = job->wide == ST_U32 || job->wide == ST_U64;
    return (int64_t)((is_unsigned ? bits : bits ^ sign) - sign);
}

/* Writes the element of a key in the column's own dtype. */
static void store_key(const filter_job *job, int64_t key, char *element) {
    const st_dtype dtype = job->column->row.dtype;
    uint64_t bits = (uint64_t)key;
    if (st_is_float(dtype) && key < 0) bits = sign_of(job) | -bits;
    if (dtype == ST_U32 || dtype == ST_U64) bits ^= sign_of(job);
    if (dtype == ST_BF16) bits >>= 16;
    if (dtype == ST_F16) bits = (bits >> 16 & 0x8000) | (bits >> 13 & 0x7fff);
    st_store_bits(job->column->row.size, bits, element);
}

static st_key_range all_keys(const filter_job *job) {
    const int64_t infinity = job->size == 4 ? 0x7f800000 : INT64_C(0x7ff) << 52, greatest = (int64_t)(sign_of(job) - 1);
    return st_is_float(job->wide) ? (st_key_range){-infinity, infinity} : (st_key_range){-greatest - 1, greatest};
}

static const char *widened(const filter_job *job, const char *elements, size_t count, char *buffer) {
    if (job->column->row.size == job->size) return elements;
    job->all_kernels->widen(job->column->row.dtype, elements, count, (uint32_t *)(void *)buffer);
    return buffer;
}

static st_status select_elements(const filter_job *job, const char *elements, size_t length, const int64_t *ranks, size_t count, void *to) {
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, 1, (int64_t)length, (int64_t)count);
    request.dtype = job->wide;
    request.threads = job->column->call.threads;
    request.device = "cpu";
    return st_order_statistics(job->column->context, &request, elements, ranks, to);
}

/* ---- Ranges from a sample ---- */

typedef struct sample {
    const char *elements; /* widened */
    size_t count;
    size_t fillers, numbers; /* null integers, which rank first, and the elements that are neither null nor NaN */
} sample;

/* Writes the lowest and the highest rank of each search among the sample's numbers, where -1 and `numbers` are open ends. */
static size_t plan_searches(const double *q, size_t count, size_t numbers, int64_t ends[2 * MAX_QUANTILES]) {
    size_t written = 0;
    for (size_t i = 0; i < count; i++) {
        const double center = q[i] * (double)numbers, margin = DEVIATIONS * sqrt(center * (1 - q[i])) + 3;
        const int64_t low = (int64_t)fmax(center - margin, -1), high = (int64_t)fmin(center + margin, (double)numbers);
        if (written == 0 || low > ends[written - 1]) {
            ends[written++] = low;
            ends[written++] = high;
        }
        if (high > ends[written - 1]) ends[written - 1] = high;
    }
    return written;
}

static size_t count_inside(const filter_job *job, const sample *drawn, st_key_range keys) {
    return job->kernels->filter(drawn->elements, drawn->count, keys, NULL).inside;
}

/* Appends the part of a range that is above all earlier ones. */
static void add_range(filter_job *job, int64_t low, int64_t high) {
    if (job->range_count > 0) {
        const int64_t covered = job->ranges[job->range_count - 1].keys.high;
        if (high <= covered) return;
        if (low <= covered) low = covered + 1;
    }
    if (low <= high) job->ranges[job->range_count++].keys = (st_key_range){low, high};
}

/* A bound is frequent if its copies would outnumber the `width` elements of the sample that the search has to keep anyway. */
static void add_search(filter_job *job, const sample *drawn, st_key_range keys, size_t width) {
    if (keys.low == keys.high) {
        add_range(job, keys.low, keys.high);
        return;
    }
    const int counts_low = count_inside(job, drawn, (st_key_range){keys.low, keys.low}) > width;
    const int counts_high = count_inside(job, drawn, (st_key_range){keys.high, keys.high}) > width;
    if (counts_low) add_range(job, keys.low, keys.low);
    add_range(job, keys.low, keys.high - counts_high);
    add_range(job, keys.high, keys.high);
}

static st_key_range hull_of(const range *first, size_t count) { return (st_key_range){first->keys.low, first[count - 1].keys.high}; }

static void join_ranges(filter_job *job, const sample *drawn) {
    enum { MIN_SHRINKAGE = 5 };
    for (size_t i = 0, count; i < job->range_count; i += count) {
        count = 1;
        while (i + count < job->range_count &&
               count_inside(job, drawn, hull_of(&job->ranges[i], count + 1)) <= drawn->count / MIN_SHRINKAGE)
            count++;
        job->ranges[i].joined = count - 1;
    }
}

/*
 * One pass of buckets serves all searches, once the column pays for its tables. It takes as long as two to three searches, unless the
 * elements have 4 bytes (Zen 3, bench/order_statistics/columns.py --calls "5 quantiles").
 */
static size_t max_searches(const st_bucket_row *row) {
    enum { LONG_COLUMN = 1 << 19 };
    return row->count < LONG_COLUMN || row->size == 4 ? MAX_SEARCHES : 2;
}

static st_status choose_ranges(filter_job *job, const sample *drawn, const double *q, size_t count) {
    int64_t ends[2 * MAX_QUANTILES], ranks[2 * MAX_SEARCHES];
    uint64_t bounds[2 * MAX_SEARCHES] = {0};
    const size_t end_count = plan_searches(q, count, drawn->numbers, ends);
    if (end_count > 2 * max_searches(&job->column->row)) return ST_E_UNSUPPORTED;
    for (size_t i = 0; i < end_count; i++)
        ranks[i] = (int64_t)st_min(drawn->fillers + (size_t)(ends[i] < 0 ? 0 : ends[i]), drawn->count - 1);
    const st_status status = select_elements(job, drawn->elements, drawn->count, ranks, end_count, bounds);
    if (status != ST_OK) return status;
    for (size_t i = 0; i < end_count; i += 2) {
        st_key_range keys = all_keys(job);
        const int has_fillers = job->column->nulls > 0 && !st_is_float(job->wide);
        if (ends[i] >= 0) {
            keys.low = key_of(job, (const char *)bounds + i * job->size);
        } else if (has_fillers && job->column->row.size < job->size) {
            keys.low = job->column->chunked.filler == 0 ? 0 : -(int64_t)job->column->chunked.filler; /* so that it can be found frequent */
        }
        if ((size_t)ends[i + 1] < drawn->numbers) keys.high = key_of(job, (const char *)bounds + (i + 1) * job->size);
        add_search(job, drawn, keys, (size_t)(ends[i + 1] - ends[i]));
    }
    join_ranges(job, drawn);
    size_t inside = 0;
    for (const range *each = job->ranges; each < job->ranges + job->range_count; each++)
        if (each->keys.low != each->keys.high) inside += count_inside(job, drawn, each->keys);
    const size_t step = job->column->row.count / drawn->count + 1;
    job->capacity = (inside + 8 * (size_t)sqrt((double)inside) + 32) * step;
    return inside <= drawn->count / 2 ? ST_OK : ST_E_UNSUPPORTED;
}

/* Sampling an element takes about as long as keeping ten, so their costs are equal for a sample of about this size. */
static size_t sample_size(size_t rows) {
    const double root = cbrt((double)rows);
    return (size_t)(root * root / 2);
}

static st_status plan(filter_job *job, const double *q, size_t count) {
    const st_bucket_row *row = &job->column->row;
    sample drawn = {.count = sample_size(row->count)};
    char *memory = st_column_allocate(job->column, drawn.count, 8); /* which also holds narrow elements beside their widened copies */
    if (memory == NULL) return ST_E_MEMORY;
    char *own = row->size < job->size ? memory + drawn.count * job->size : memory;
    const size_t nulls = st_bucket_sample(row, drawn.count, 0, drawn.count, own);
    drawn.elements = widened(job, own, drawn.count, memory);
    drawn.fillers = st_is_float(row->dtype) ? 0 : nulls;
    drawn.numbers = count_inside(job, &drawn, all_keys(job)) - drawn.fillers;
    const st_status status = choose_ranges(job, &drawn, q, count);
    st_column_release(job->column, memory, drawn.count, 8);
    return status;
}

/* ---- The pass ---- */

static void keep(filter_job *job, const char *elements, size_t count) {
    const size_t at = atomic_fetch_add_explicit(&job->kept_count, count, memory_order_relaxed);
    if (at + count <= job->capacity) memcpy(job->kept + at * job->size, elements, count * job->size);
}

/* Threads share the counter of kept elements, so these wait until they are many. */
enum { MAX_WAITING_BYTES = ST_COLUMN_BLOCK_BYTES / 4 };

typedef struct scratch {
    char filled[ST_COLUMN_BLOCK_BYTES], widened[ST_COLUMN_BLOCK_BYTES], joined[ST_COLUMN_BLOCK_BYTES + ST_MAX_VECTOR_BYTES];
    char pending[MAX_WAITING_BYTES + ST_COLUMN_BLOCK_BYTES + ST_MAX_VECTOR_BYTES];
} scratch;

/* What one work item has found so far. */
typedef struct tally {
    st_range_counts ranges[MAX_RANGES];
    size_t waiting;
} tally;

static void filter_block(filter_job *job, const char *block, size_t length, scratch *own, tally *sums) {
    for (size_t first = 0, end; first < job->range_count; first = end) {
        st_range_counts hull = {.inside = length};
        const char *elements = block;
        end = first + 1 + job->ranges[first].joined;
        if (end - first > 1) {
            hull = job->kernels->filter(block, length, hull_of(&job->ranges[first], end - first), own->joined);
            elements = own->joined;
        }
        for (size_t i = first; i < end; i++) {
            const st_key_range keys = job->ranges[i].keys;
            const int keeps = keys.low != keys.high;
            st_range_counts found = {0};
            if (hull.inside > 0)
                found = job->kernels->filter(elements, hull.inside, keys, keeps ? own->pending + sums->waiting * job->size : NULL);
            sums->ranges[i].below += hull.below + found.below;
            sums->ranges[i].inside += found.inside;
            sums->ranges[i].nans += hull.nans + found.nans;
            if (keeps) sums->waiting += found.inside;
            if (sums->waiting * job->size <= MAX_WAITING_BYTES) continue;
            keep(job, own->pending, sums->waiting);
            sums->waiting = 0;
        }
    }
}

static void filter_item(void *argument, int64_t item, int32_t worker) {
    filter_job *job = argument;
    const st_bucket_row *row = &job->column->row;
    const size_t start = (size_t)item * job->item, end = st_min(start + job->item, row->count);
    scratch *own = (scratch *)job->scratch + worker;
    tally sums = {.waiting = 0};
    for (size_t first = start; first < end; first += job->block) {
        const size_t count = st_min(job->block, end - first);
        filter_block(job, widened(job, st_chunked_read(row->chunked, first, count, own->filled), count, own->widened), count, own, &sums);
    }
    keep(job, own->pending, sums.waiting);
    atomic_fetch_add_explicit(&job->nans, sums.ranges[0].nans, memory_order_relaxed);
    for (size_t i = 0; i < job->range_count; i++) {
        atomic_fetch_add_explicit(&job->ranges[i].below, sums.ranges[i].below, memory_order_relaxed);
        atomic_fetch_add_explicit(&job->ranges[i].inside, sums.ranges[i].inside, memory_order_relaxed);
    }
}

/* ---- The ranks ---- */

static st_status find_ranks(const filter_job *job, const st_wanted_ranks *wanted, char *values) {
    const size_t size = job->column->row.size;
    int64_t ranks[2 * MAX_QUANTILES]; /* among the kept elements */
    size_t targets[2 * MAX_QUANTILES], count = 0, earlier = 0;
    uint64_t elements[2 * MAX_QUANTILES];
    const range *at = job->ranges, *const end = job->ranges + job->range_count;
    for (size_t i = 0; i < wanted->count; i++) {
        const size_t rank = (size_t)wanted->ranks[i];
        for (; at < end && rank >= at->below + at->inside; at++)
            if (at->keys.low != at->keys.high) earlier += at->inside;
        if (at == end || rank < at->below) return ST_E_UNSUPPORTED;
        if (at->keys.low == at->keys.high) {
            store_key(job, at->keys.low, values + i * size);
            continue;
        }
        targets[count] = i;
        ranks[count++] = (int64_t)(earlier + rank - at->below);
    }
    if (count == 0) return ST_OK;
    if (job->kept_count > job->capacity) return ST_E_UNSUPPORTED;
    const st_status status = select_elements(job, job->kept, job->kept_count, ranks, count, elements);
    for (size_t i = 0; i < count && status == ST_OK; i++)
        store_key(job, key_of(job, (const char *)elements + i * job->size), values + targets[i] * size);
    return status;
}

static st_status filter_and_select(filter_job *job, size_t workers, st_wanted_ranks *wanted, char *values) {
    const st_column *column = job->column;
    const size_t items = (column->row.count - 1) / job->item + 1;
    if (!st_pool_run_stoppable(workers > 1 ? column->call.resources->pool : NULL, (int32_t)workers, (int64_t)items, filter_item, job))
        return st_stopped();
    st_place_ranks(wanted, column->row.count - job->nans);
    return find_ranks(job, wanted, values);
}

static const st_filter_kernels *kernels_of(const st_quantile_kernels *all, st_dtype wide) {
    switch (wide) {
        case ST_F32: return &all->filter_f32;
        case ST_F64: return &all->filter_f64;
        case ST_I32: return &all->filter_i32;
        case ST_U32: return &all->filter_u32;
        case ST_I64: return &all->filter_i64;
        default: return &all->filter_u64;
    }
}

st_status st_column_filter(const st_column *column, const double *q, size_t count, st_wanted_ranks *wanted, char *values) {
    enum { ITEM_BYTES = 1 << 18 };
    if (count > MAX_QUANTILES) return ST_E_UNSUPPORTED;
    filter_job job = {column, st_quantile_kernels_for(column->call.resources->isa), .wide = column->row.dtype};
    if (column->row.size < 4) job.wide = st_is_float(job.wide) ? ST_F32 : ST_I32;
    job.kernels = kernels_of(job.all_kernels, job.wide);
    job.size = (size_t)st_dtype_size(job.wide);
    job.block = ST_COLUMN_BLOCK_BYTES / job.size;
    job.item = ITEM_BYTES / job.size;
    st_status status = plan(&job, q, count);
    if (status != ST_OK) return status;
    const size_t workers = st_column_workers(column), bytes = workers * sizeof(scratch) + job.capacity * job.size + ST_MAX_VECTOR_BYTES;
    char *memory = st_column_allocate(column, bytes, 1);
    if (memory == NULL) return ST_E_MEMORY;
    job.scratch = memory + -(uintptr_t)memory % ST_MAX_VECTOR_BYTES; /* so that no vector straddles two cache lines */
    job.kept = (char *)job.scratch + workers * sizeof(scratch);
    status = filter_and_select(&job, workers, wanted, values);
    st_column_release(column, memory, bytes, 1);
    if (status == ST_OK) ST_NOTE_PATH("column/filter");
    return status;
}
