/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * stacks.c - see stacks.h. A panel is a run of columns that fits the cache. A batch is a run of listed groups (row_order.h). Each pair of
 * a batch's group and a panel's column is a lane. The elements of the lanes are gathered into a small buffer, in one of two layouts:
 *
 * - Groups of one length form a stack, in which plane j has row j of every lane. That is the layout of an image stack, so the sorting
 *   networks of st_quantiles take one lane per SIMD lane, without a transposition.
 * - Other groups are packed one lane after another, for st_group_quantiles.
 *
 *     codes     0 1 0 1 2 2 2        stack of groups 0 and 1   plane 0   5 1  2 8        packed group 2   7 3 6 | 2 0 4
 *     column a  5 2 9 4 7 3 6                                  plane 1   9 3  4 6
 *     column b  1 8 3 6 2 0 4
 *
 * If the columns are adjacent in memory, the panel's part of a row is copied whole, and every group goes to a stack. Otherwise the columns
 * are gathered one by one. A column with chunks, nulls or a stride is first staged: copied to contiguous memory, with NaN for null floats.
 */
#include "groups/stacks.h"

#include <math.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "cpu/strided_copy.h"
#include "rank/element_number.h"
#include "rank/validity.h"
#include "spiraltorch/groups.h"

/* A panel and a batch fit an L2 cache together. Fewer lanes than MIN_STACK_LANES do not pay for a call of their own. */
enum { PANEL_BYTES = 1 << 20, BATCH_BYTES = 128 << 10, MIN_STACK_LANES = 8, CACHE_LINE = 64 };

/* Limits on the columns of a panel, and on the lanes and the results of a batch. */
enum { MAX_COLUMNS = 64, MAX_LANES = 4096, MAX_RESULTS = 1 << 15 };

/* One column of a panel. */
typedef struct column {
    const char *elements;   /* contiguous, unless whole rows are gathered */
    const uint8_t *is_null; /* of integers, or NULL */
    char *values;
    int64_t *indices;
} column;

/* What all threads share. */
typedef struct plan {
    st_stack_job job;
    st_dtype dtype;
    size_t size, result_size;
    size_t panel_width, stripes; /* a work item is one stripe of the listed groups, for one panel */
    size_t max_lanes, capacity;  /* of a batch; capacity counts elements */
    size_t staged_bytes;         /* of a column, or 0 if none is staged */
    int selects;                 /* the method gives elements */
    char *scratch;
    size_t worker_bytes;
} plan;

/* A thread's panel and buffers. */
typedef struct worker {
    const plan *plan;
    size_t width;
    column columns[MAX_COLUMNS]; /* only the first, if whole rows are gathered */
    char *elements, *results, *staged;
    int64_t *offsets;
    uint32_t *rows;
} worker;

/* The lane of group g and column c is g * width + c in a stack, and c * count + g if it is packed. */
typedef struct batch {
    const st_listed_group *groups;
    size_t count;
    int is_stack;
} batch;

/* ---- Panels ---- */

static int needs_staging(const st_column_block *block) {
    return block->chunk_count != 1 || block->chunks->stride != 1 || block->chunks->validity != NULL;
}

INLINE void store_nans(size_t size, const st_chunk *chunk, uint64_t nan, char *to) {
    const uint8_t *const validity = chunk->validity;
    const int64_t first = chunk->validity_offset, length = chunk->length;
    int64_t row = 0;
    for (; row < length && (first + row) % 8 != 0; row++)
        if (st_is_null(validity, first + row)) st_store_bits(size, nan, to + (size_t)row * size);
    for (; row + 64 <= length; row += 64) { /* one branch for each null, and not for each row */
        uint64_t valid = 0;
        for (int i = 0; i < 8; i++) valid |= (uint64_t)validity[(first + row) / 8 + i] << 8 * i;
        for (uint64_t nulls = ~valid; nulls != 0; nulls &= nulls - 1)
            st_store_bits(size, nan, to + (size_t)(row + __builtin_ctzll(nulls)) * size);
    }
    for (; row < length; row++)
        if (st_is_null(validity, first + row)) st_store_bits(size, nan, to + (size_t)row * size);
}

static void flag_nulls(const st_chunk *chunk, uint8_t *is_null) {
    static const uint8_t of_nibble[16][4] = {{1, 1, 1, 1}, {0, 1, 1, 1}, {1, 0, 1, 1}, {0, 0, 1, 1}, {1, 1, 0, 1}, {0, 1, 0, 1},
                                             {1, 0, 0, 1}, {0, 0, 0, 1}, {1, 1, 1, 0}, {0, 1, 1, 0}, {1, 0, 1, 0}, {0, 0, 1, 0},
                                             {1, 1, 0, 0}, {0, 1, 0, 0}, {1, 0, 0, 0}, {0, 0, 0, 0}};
    const uint8_t *const validity = chunk->validity;
    const int64_t first = chunk->validity_offset, length = chunk->length;
    if (validity == NULL) {
        memset(is_null, 0, (size_t)length);
        return;
    }
    int64_t row = 0;
    for (; row < length && (first + row) % 8 != 0; row++) is_null[row] = (uint8_t)st_is_null(validity, first + row);
    for (const uint8_t *byte = validity + (first + row) / 8; row + 8 <= length; row += 8, byte++) {
        memcpy(is_null + row, of_nibble[*byte % 16], 4);
        memcpy(is_null + row + 4, of_nibble[*byte / 16], 4);
    }
    for (; row < length; row++) is_null[row] = (uint8_t)st_is_null(validity, first + row);
}

static void stage(const plan *all, const st_column_block *block, int64_t number, char *to, column *staged) {
    uint8_t *is_null = all->job.has_integer_nulls ? (uint8_t *)to + all->job.rows * all->size : NULL;
    uint64_t nan = 0;
    if (st_is_float(all->dtype)) st_element_store(all->dtype, &nan, NAN);
    nan = st_element_bits(&nan, (uint32_t)all->size * 8);
    staged->elements = to;
    staged->is_null = is_null;
    for (const st_chunk *chunk = block->chunks; chunk < block->chunks + block->chunk_count; chunk++) {
        if (chunk->length == 0) continue;
        const char *from = (const char *)chunk->data + number * block->column_stride * (int64_t)all->size;
        if (is_null != NULL && block->chunk_count == 1 && chunk->stride == 1) /* only the flags are new */
            staged->elements = from;
        else
            st_copy_strided(all->size, from, (ptrdiff_t)chunk->stride, (size_t)chunk->length, to, 1);
        if (is_null != NULL) {
            flag_nulls(chunk, is_null);
            is_null += chunk->length;
        } else if (chunk->validity != NULL) {
            store_nans(all->size, chunk, nan, to);
        }
        to += (size_t)chunk->length * all->size;
    }
}

static void open_panel(worker *own, size_t first) {
    const plan *all = own->plan;
    const st_column_block *const *next = all->job.blocks;
    int64_t number = (int64_t)first; /* within the block */
    own->width = st_min(all->panel_width, all->job.width - first);
    for (size_t c = 0; c < (all->job.gathers_rows ? 1 : own->width); c++, number++) {
        while (number >= (*next)->width) number -= (*next++)->width;
        const st_column_block *block = *next;
        const int64_t output = number * block->value_column_stride;
        column *each = &own->columns[c];
        *each = (column){.values = (char *)block->values + output * (int64_t)all->result_size};
        if (block->indices != NULL) each->indices = block->indices + output;
        if (!all->job.gathers_rows && needs_staging(block))
            stage(all, block, number, own->staged + c * all->staged_bytes, each);
        else
            each->elements = (const char *)block->chunks->data + number * block->column_stride * (int64_t)all->size;
    }
}

/* ---- Gathering ---- */

/* Returns the rows of a stack, plane by plane. They are in that order already if the batch has all groups of its length. */
static const uint32_t *rows_of_stack(const worker *own, batch some) {
    const st_listed_group first = *some.groups;
    const uint32_t *rows = own->plan->job.order->rows + first.first;
    if (first.step == some.count) return rows;
    for (size_t j = 0; j < first.length; j++) memcpy(own->rows + j * some.count, rows + j * first.step, some.count * sizeof *rows);
    return own->rows;
}

static void gather_rows(const worker *own, const uint32_t *rows, size_t count) {
    enum { AHEAD = 16, PIECE = 16, MAX_INLINED = 256 };
    const size_t bytes = own->width * own->plan->size;
    const ptrdiff_t step = (ptrdiff_t)own->plan->job.blocks[0]->chunks->stride * (ptrdiff_t)own->plan->size;
    const char *const panel = own->columns->elements;
    char *to = own->elements;
    for (size_t i = 0; i < count; i++, to += bytes) {
        const char *from = panel + (ptrdiff_t)rows[i] * step, *later = panel + (ptrdiff_t)rows[st_min(i + AHEAD, count - 1)] * step;
        __builtin_prefetch(later);
        __builtin_prefetch(later + st_min(bytes - 1, CACHE_LINE));
        if (bytes < PIECE || bytes > MAX_INLINED) {
            memcpy(to, from, bytes);
            continue;
        }
        for (size_t at = 0; at + PIECE < bytes; at += PIECE) memcpy(to + at, from + at, PIECE);
        memcpy(to + bytes - PIECE, from + bytes - PIECE, PIECE);
    }
}

INLINE void gather_of_size(size_t size, const char *from, const uint32_t *rows, size_t row_step, size_t count, char *to, size_t to_step) {
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) memcpy(to + i * to_step * size, from + (size_t)rows[i * row_step] * size, size);
}

static void gather(size_t size, const char *from, const uint32_t *rows, size_t row_step, size_t count, char *to, size_t to_step) {
    switch (size) {
        case 1: gather_of_size(1, from, rows, row_step, count, to, to_step); break;
        case 2: gather_of_size(2, from, rows, row_step, count, to, to_step); break;
        case 4: gather_of_size(4, from, rows, row_step, count, to, to_step); break;
        default: gather_of_size(8, from, rows, row_step, count, to, to_step); break;
    }
}

/* A null is stored too, and then overwritten, because a branch on it would be unpredictable. */
INLINE size_t gather_valid_of_size(size_t size, column from, const uint32_t *rows, st_listed_group group, char *to) {
    size_t kept = 0;
#pragma GCC unroll 4
    for (size_t j = 0; j < group.length; j++) {
        const size_t row = rows[j * group.step];
        memcpy(to + kept * size, from.elements + row * size, size);
        kept += 1U - from.is_null[row];
    }
    return kept;
}

/* Gathers the integers of a group that are not null, and returns their number. */
static size_t gather_valid(size_t size, column from, const uint32_t *rows, st_listed_group group, char *to) {
    switch (size) {
        case 1: return gather_valid_of_size(1, from, rows, group, to);
        case 2: return gather_valid_of_size(2, from, rows, group, to);
        case 4: return gather_valid_of_size(4, from, rows, group, to);
        default: return gather_valid_of_size(8, from, rows, group, to);
    }
}

static void gather_stack(const worker *own, batch some) {
    const size_t size = own->plan->size, count = some.count * some.groups->length;
    const uint32_t *rows = rows_of_stack(own, some);
    if (own->plan->job.gathers_rows)
        gather_rows(own, rows, count);
    else
        for (size_t c = 0; c < own->width; c++)
            gather(size, own->columns[c].elements, rows, 1, count, own->elements + c * size, own->width);
}

static void gather_packed(const worker *own, batch some) {
    const size_t size = own->plan->size;
    const int omits = own->plan->job.request->nan == ST_QUANTILE_NAN_OMITTED;
    int64_t *offset = own->offsets;
    *offset = 0;
    for (size_t c = 0; c < own->width; c++) {
        const column *from = &own->columns[own->plan->job.gathers_rows ? 0 : c]; /* then only empty groups are packed */
        for (const st_listed_group *group = some.groups; group < some.groups + some.count; group++, offset++) {
            const uint32_t *rows = own->plan->job.order->rows + group->first;
            char *to = own->elements + (size_t)*offset * size;
            size_t kept = group->length;
            if (from->is_null != NULL)
                kept = gather_valid(size, *from, rows, *group, to);
            else if (kept > 0)
                gather(size, from->elements, rows, group->step, kept, to, 1);
            offset[1] = *offset + (omits || kept == group->length ? (int64_t)kept : 0); /* a null that propagates empties its group */
        }
    }
}

/* ---- Results ---- */

static size_t lane_of(const worker *own, batch some, size_t g, size_t c) { return some.is_stack ? g * own->width + c : c * some.count + g; }

INLINE void store_values_of_size(size_t size, const worker *own, batch some, const char *results, size_t first) {
    const size_t group_stride = (size_t)own->plan->job.request->value_row_stride * size;
    const size_t result_step = lane_of(own, some, 1, 0) * size;
    for (size_t c = 0; c < own->width; c++) {
        const char *from = results + lane_of(own, some, 0, c) * size;
        char *const to = own->columns[c].values + first * size;
        for (size_t g = 0; g < some.count; g++) memcpy(to + some.groups[g].code * group_stride, from + g * result_step, size);
    }
}

/* Copies one quantile of every lane. `first` is its offset among the results of a group. */
static void store_values(const worker *own, batch some, const char *results, size_t first) {
    const plan *all = own->plan;
    const size_t size = all->result_size;
    if (all->job.gathers_rows) {
        for (size_t g = 0; g < some.count; g++) {
            char *to = own->columns->values + (first + some.groups[g].code * (size_t)all->job.request->value_row_stride) * size;
            st_copy_strided(size, results + lane_of(own, some, g, 0) * size, (ptrdiff_t)lane_of(own, some, 0, 1), own->width, to,
                            (ptrdiff_t)all->job.blocks[0]->value_column_stride);
        }
        return;
    }
    switch (size) {
        case 1: store_values_of_size(1, own, some, results, first); break;
        case 2: store_values_of_size(2, own, some, results, first); break;
        case 4: store_values_of_size(4, own, some, results, first); break;
        default: store_values_of_size(8, own, some, results, first); break;
    }
}

/* Returns the position of the first element that has the wanted bits under a mask, or `count`. */
INLINE size_t find_of_size(size_t size, const char *elements, size_t step, size_t count, uint64_t mask, uint64_t wanted) {
    enum { MAX_BRANCHLESS = 16 }; /* a mispredicted exit costs more than reading so many */
    size_t found = count;
    if (count <= MAX_BRANCHLESS) {
        for (size_t j = count; j-- > 0;) found = (st_load_bits(size, elements + j * step * size) & mask) == wanted ? j : found;
        return found;
    }
    for (found = 0; found < count && (st_load_bits(size, elements + found * step * size) & mask) != wanted;) found++;
    return found;
}

INLINE void store_indices_of_size(size_t size, const worker *own, batch some, const char *results, size_t first) {
    const st_stack_job *job = &own->plan->job;
    const st_order order = st_order_of(own->plan->dtype, 0, ST_NAN_GREATEST);
    const int is_float = st_is_float(own->plan->dtype);
    for (size_t g = 0; g < some.count; g++) {
        const st_listed_group group = some.groups[g];
        for (size_t c = 0; c < own->width; c++) {
            int64_t *indices = own->columns[job->gathers_rows ? 0 : c].indices;
            if (indices == NULL) continue;
            if (job->gathers_rows) indices += (int64_t)c * job->blocks[0]->value_column_stride;
            const size_t lane = lane_of(own, some, g, c), step = some.is_stack ? some.count * own->width : 1;
            const char *elements = own->elements + (some.is_stack ? lane : (size_t)own->offsets[lane]) * size;
            size_t found = group.length;
            if (own->plan->selects) {
                const uint64_t bits = st_load_bits(size, results + lane * size), magnitude = bits & order.mask >> 1;
                const uint64_t mask = is_float && magnitude == 0 ? order.mask >> 1 : order.mask; /* -0 equals +0 */
                if (magnitude <= order.infinity) found = find_of_size(size, elements, step, group.length, mask, bits & mask);
            }
            int64_t *index = indices + first + group.code * (size_t)job->request->value_row_stride;
            *index = found < group.length ? (int64_t)job->order->rows[group.first + found * group.step] : -1;
        }
    }
}

static void store_indices(const worker *own, batch some, const char *results, size_t first) {
    switch (own->plan->size) {
        case 1: store_indices_of_size(1, own, some, results, first); break;
        case 2: store_indices_of_size(2, own, some, results, first); break;
        case 4: store_indices_of_size(4, own, some, results, first); break;
        default: store_indices_of_size(8, own, some, results, first); break;
    }
}

/* ---- Batches ---- */

static st_status run_batch(const worker *own, batch some) {
    const st_stack_job *job = &own->plan->job;
    const size_t lanes = some.count * own->width;
    st_quantile_request request;
    ST_INVARIANT(lanes <= own->plan->max_lanes);
    st_quantile_request_init(&request, (int64_t)lanes, some.groups->length, job->request->count);
    request.dtype = own->plan->dtype;
    request.method = job->request->method;
    request.nan = job->request->nan;
    request.threads = 1;
    request.device = "cpu";
    request.row_stride = request.value_row_stride = 1;
    request.value_stride = (int64_t)lanes;
    st_status status;
    if (some.is_stack) {
        request.col_stride = (int64_t)lanes;
        gather_stack(own, some);
        status = st_quantiles(job->context, &request, own->elements, job->q, own->results);
    } else {
        gather_packed(own, some);
        status = st_group_quantiles(job->context, &request, own->offsets, own->elements, job->q, own->results);
    }
    int has_indices = 0;
    for (size_t c = 0; c < (job->gathers_rows ? 1 : own->width); c++) has_indices |= own->columns[c].indices != NULL;
    for (size_t i = 0; i < (size_t)request.count && status == ST_OK; i++) {
        const char *results = own->results + i * lanes * own->plan->result_size;
        store_values(own, some, results, i * (size_t)job->request->value_stride);
        if (has_indices) store_indices(own, some, results, i * (size_t)job->request->value_stride);
    }
    return status;
}

/* Returns how many of the listed groups [first, end) form a stack with the first, or 0 if that one is packed. */
static size_t stackable(const worker *own, size_t first, size_t end) {
    const st_stack_job *job = &own->plan->job;
    const size_t length = job->order->groups[first].length;
    if (length == 0 || job->has_integer_nulls) return 0;
    if (length > ST_MAX_STACKED) return (size_t)job->gathers_rows;
    const size_t alike = st_min(job->order->ends[length], end) - first;
    return job->gathers_rows || alike * own->width >= MIN_STACK_LANES ? alike : 0;
}

static batch next_batch(const worker *own, size_t first, size_t end) {
    enum { WHOLE_VECTORS = 16 };
    const plan *all = own->plan;
    const st_listed_group *groups = all->job.order->groups;
    const size_t max_groups = all->max_lanes / own->width, max_rows = BATCH_BYTES / all->size / own->width;
    batch some = {.groups = groups + first, .count = stackable(own, first, end)};
    if (some.count > 0) {
        size_t fitting = st_min(st_max(max_rows / groups[first].length, 1), max_groups);
        if (fitting > WHOLE_VECTORS) fitting -= fitting % WHOLE_VECTORS;
        return (batch){.groups = some.groups, .count = st_min(some.count, fitting), .is_stack = 1};
    }
    size_t rows = groups[first].length;
    for (some.count = 1; some.count < st_min(end - first, max_groups); some.count++) {
        rows += some.groups[some.count].length;
        if (rows > max_rows || stackable(own, first + some.count, end) > 0) break;
    }
    return some;
}

/* ---- Threads ---- */

static void *reserve(char *scratch, size_t *used, size_t bytes) {
    const size_t at = *used;
    *used += st_round_up(bytes, CACHE_LINE);
    return scratch == NULL ? NULL : scratch + at;
}

/* Sets a worker's buffers, and returns their size. scratch may be NULL. */
static size_t lay_out(const plan *all, char *scratch, worker *own) {
    size_t used = 0;
    own->plan = all;
    own->elements = reserve(scratch, &used, all->capacity * all->size);
    own->results = reserve(scratch, &used, all->max_lanes * (size_t)all->job.request->count * all->result_size);
    own->offsets = reserve(scratch, &used, (all->max_lanes + 1) * sizeof *own->offsets);
    own->rows = reserve(scratch, &used, st_min(all->job.rows, st_max(BATCH_BYTES / all->size, ST_MAX_STACKED)) * sizeof *own->rows);
    own->staged = reserve(scratch, &used, all->panel_width * all->staged_bytes);
    return used;
}

/* Returns the first listed group of a stripe. Stripes have about equally many rows. */
static size_t stripe_start(const plan *all, size_t stripe) {
    const size_t groups = (size_t)all->job.request->rows;
    if (stripe == all->stripes) return groups;
    const size_t wanted = (size_t)st_stripe_start((int64_t)all->job.rows, (int64_t)all->stripes, (int64_t)stripe);
    size_t first = 0;
    for (size_t rows = 0; first < groups && rows < wanted; first++) rows += all->job.order->groups[first].length;
    return first;
}

static st_status run_item(void *argument, int64_t item, int32_t number) {
    const plan *all = argument;
    const size_t stripe = (size_t)item % all->stripes, end = stripe_start(all, stripe + 1);
    worker own;
    lay_out(all, all->scratch + (size_t)number * all->worker_bytes, &own);
    open_panel(&own, (size_t)item / all->stripes * all->panel_width);
    st_status status = ST_OK;
    for (size_t first = stripe_start(all, stripe); first < end && status == ST_OK;) {
        const batch some = next_batch(&own, first, end);
        status = st_is_stopped() ? st_stopped() : run_batch(&own, some);
        first += some.count;
    }
    return status;
}

/* Columns are gathered from the cache, so all of a panel must fit it. Rows are read once, so only its longest group must. */
static size_t panel_width_of(const plan *all) {
    enum { MAX_ROW_BYTES = 2048 };
    const st_stack_job *job = &all->job;
    size_t width = st_min(PANEL_BYTES / all->size / job->rows, MAX_COLUMNS);
    if (job->gathers_rows) {
        const size_t bytes = st_min(PANEL_BYTES / 2 / st_max(job->order->longest, 1), MAX_ROW_BYTES);
        width = st_max(bytes / CACHE_LINE, 1) * CACHE_LINE / all->size;
    }
    width = st_max(st_min(width, MAX_RESULTS / (size_t)job->request->count), 1);
    const size_t panels = (job->width - 1) / width + 1, even = (job->width - 1) / panels + 1;
    if (!job->gathers_rows) return even;
    return st_min(st_round_up(even, CACHE_LINE / all->size), st_min(width, job->width)); /* whole cache lines, if they fit */
}

static void make_plan(plan *all) {
    const st_stack_job *job = &all->job;
    const size_t groups = (size_t)job->request->rows, width = all->panel_width = panel_width_of(all);
    const size_t max_groups = st_min(MAX_LANES, MAX_RESULTS / (size_t)job->request->count) / st_max(width, 1);
    all->max_lanes = st_min(st_max(max_groups, 1), groups) * width;
    all->capacity = st_min(st_max(BATCH_BYTES / all->size / st_max(width, 1), job->order->longest), job->rows) * width;
    all->capacity = st_max(all->capacity, st_min(BATCH_BYTES / all->size, job->rows * width)); /* for a narrower last panel */
    for (size_t i = 0, columns = 0; columns < job->width && !job->gathers_rows; columns += (size_t)job->blocks[i++]->width)
        if (needs_staging(job->blocks[i])) all->staged_bytes = st_round_up(job->rows * (all->size + (size_t)job->has_integer_nulls), 8);
}

st_status st_stack_quantiles(const st_stack_job *job) {
    enum { ITEMS_PER_THREAD = 2 };
    const st_dtype dtype = job->blocks[0]->dtype;
    plan all = {.job = *job,
                .dtype = dtype,
                .size = (size_t)st_dtype_size(dtype),
                .result_size = (size_t)st_dtype_size(st_quantile_dtype(dtype, job->request->method)),
                .selects = st_quantile_dtype(ST_I64, job->request->method) == ST_I64};
    worker model;
    make_plan(&all);
    /* Each thread has space for the longest group, and all together should not need more than the input's size. */
    const st_workers workers =
        st_workers_for(job->workers, (int64_t)(job->width / all.panel_width * job->rows), (int64_t)job->order->longest + 1);
    const size_t threads = (size_t)workers.threads, panels = (job->width - 1) / all.panel_width + 1;
    all.stripes = threads == 1 ? 1 : (ITEMS_PER_THREAD * threads - 1) / panels + 1;
    all.worker_bytes = lay_out(&all, NULL, &model);
    const uint64_t bytes = (uint64_t)all.worker_bytes * threads + CACHE_LINE;
    char *memory = bytes > PTRDIFF_MAX ? NULL : st_allocate(job->host, (size_t)bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory to gather groups of up to %zu rows; use fewer threads", job->order->longest);
    all.scratch = memory + -(uintptr_t)memory % CACHE_LINE;
    const st_status status = st_run_tasks(workers, (int64_t)(panels * all.stripes), run_item, &all);
    st_release(job->host, memory, (size_t)bytes);
    return status;
}
