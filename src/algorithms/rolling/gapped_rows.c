/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gapped_rows.c - windows within groups, or over times on a grid, as windows of one size over a row with gaps.
 *
 * Each element gets a slot, and the other slots are NaN, which all statistics omit. A gap keeps a window from reaching into the previous
 * group. For windows of 3 time units:
 *
 *     group     a  a  a        b  b               slot   0  1  2  3  4  5  6  7
 *     time      1  2  4        1  2               row    5  8  -  6  -  -  9  7
 *     element   5  8  6        9  7
 *
 * Only a piece of that row exists at a time, so a thread's memory grows with the window alone. Integers become doubles, to have a NaN.
 *
 * Interleaved groups share their cache lines. So a long row is cut into bands of columns, and a piece joins the spans that the groups have
 * in one band, each with the neighbors that its windows cover.
 */
#include <math.h>
#include <stdatomic.h>

#include "base/bisect.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "engine/scratch.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rolling/moving_job.h"

enum {
    MIN_SLOTS = 1 << 14,  /* the least length that a piece is planned for, unless the row is shorter */
    SLOTS_PER_WINDOW = 32 /* the same in window lengths, since neighboring pieces overlap by one window */
};

enum {
    MIN_BAND = 1 << 15, /* the fewest columns of a band */
    MAX_BAND = 1 << 17, /* a band with more columns is divided among several work items */
    SPAN_WINDOWS = 6,   /* a band gives the average group a span of at least this many window lengths */
    MIN_SPAN = 128,     /* and of at least this many positions */
    MAX_SPANS = 128     /* the most spans of a piece */
};

enum { CACHE_LINE = 64 }; /* bytes */

/* The quantiles whose results a piece holds at once. */
enum { MAX_QUANTILES = 8 };

/* A work item has the positions of one tile whose columns are in one band. */
typedef struct gapped_job {
    const st_moving_job *moving;
    st_moving_job inner; /* for one piece, without its length and arrays */
    int64_t capacity;    /* the slots of a piece */
    int64_t tile, tiles, band, bands;
    char *scratch;
    uint64_t worker_bytes;
    _Atomic st_status status;
} gapped_job;

/* The windows of the positions [first, end) cover the positions [low, high). */
typedef struct span {
    int64_t low, first, end, high;
    uint32_t *slots; /* by position, from `low` on */
} span;

typedef struct piece {
    int64_t row;
    int64_t length, positions, span_count; /* its slots, and those of them that are used */
    int is_open;                           /* whether the last window reaches beyond the last slot */
    span *spans;
    uint32_t *slots;
    char *elements, *results;
} piece;

static uint64_t lay_out(const gapped_job *job, char *base, piece *part) {
    const int64_t quantiles = st_rolling_min(job->moving->rolling.request.count, MAX_QUANTILES);
    uint64_t used = 0;

    part->spans = st_rolling_reserve(base, &used, MAX_SPANS * sizeof(span));
    part->slots = st_rolling_reserve(base, &used, job->capacity * (int64_t)sizeof(uint32_t));
    part->elements = st_rolling_reserve(base, &used, job->capacity * job->inner.rolling.size);
    part->results = st_rolling_reserve(base, &used, quantiles * job->capacity * (int64_t)sizeof(double));
    return used;
}

/* ---- Slots ---- */

/* The slots from the previous position of the same group to this one. At least 1, even if another thread changes the times. */
static int64_t slots_before(const st_moving_job *job, int64_t position) {
    const int64_t *times = job->bounds.times;
    if (times == NULL) return 1;
    const uint64_t pause = (uint64_t)times[position] - (uint64_t)times[position - 1];
    return pause > (uint64_t)job->grid.reach ? job->grid.gap + 1 : st_rolling_max(st_steps_in(pause, job->grid.per_tick), 1);
}

/* Gives slots to the positions from part->high on, up to `end` or the capacity. Returns the next slot. They are all in one group. */
static int64_t place_run(const gapped_job *job, span *part, int64_t slot, int64_t end) {
    const int64_t capacity = job->capacity;
    uint32_t *slots = part->slots + (part->high - part->low);

    /* Without times, the slots are consecutive. */
    if (job->moving->bounds.times == NULL) {
        const int64_t count = st_rolling_min(end - part->high, capacity - slot);
        for (int64_t i = 0; i < count; i++) slots[i] = (uint32_t)slot + (uint32_t)i;
        part->high += count;
        return slot + count;
    }

    int64_t position = part->high;
    while (slot < capacity) {
        *slots++ = (uint32_t)slot;
        if (++position == end) break;
        slot += slots_before(job->moving, position);
    }
    part->high = position;
    return slot + (position == end);
}

static int64_t slot_of(const span *part, int64_t position) { return part->slots[position - part->low]; }

/* Appends the windows of the positions from `first` up to `end`, as far as they fit. Returns the first position that is left. */
static int64_t add_span(const gapped_job *job, piece *whole, int64_t first, int64_t end) {
    const st_moving_bounds *bounds = &job->moving->bounds;
    const st_window_grid *grid = &job->moving->grid;
    const int64_t whole_row[] = {0, bounds->cols};
    const int64_t after = st_rolling_max(grid->after, 0);
    const int64_t *group = bounds->offsets != NULL ? st_moving_group_of(bounds, first) : whole_row;
    const int64_t limit = st_rolling_min(end + after, bounds->cols);

    /* Extend the span backward over the positions that its first window covers. */
    span part = {.low = first, .first = first, .slots = whole->slots + whole->positions};
    int64_t reach = 0;
    for (int64_t step; part.low > group[0] && (step = slots_before(job->moving, part.low)) <= grid->before - reach; part.low--)
        reach += step;

    /* Spans need no gap if their windows stay inside them. A piece without NaN is faster. */
    const int needs_gap = whole->length > 0 && (whole->is_open || reach < grid->before);
    int64_t slot = whole->length + (needs_gap ? grid->gap : 0);
    if (slot >= job->capacity || whole->span_count == MAX_SPANS) return first;

    /* Assign slots in the first group, and then in each following group that starts before `end`, with a gap before it. */
    part.high = part.low;
    slot = place_run(job, &part, slot, st_rolling_min(group[1], limit));

    while (bounds->offsets != NULL && group[1] < end && slot + grid->gap < job->capacity) {
        group++;
        if (group[1] > part.high) slot = place_run(job, &part, slot + grid->gap, st_rolling_min(group[1], limit));
    }

    part.end = st_rolling_min(end, part.high);
    /* A window that reaches beyond the capacity may lack elements. */
    while (part.high < limit && part.end > first && slot_of(&part, part.end - 1) + after >= job->capacity) part.end--;
    if (part.end <= first) return first;

    whole->length = slot_of(&part, part.high - 1) + 1;
    whole->is_open = slot_of(&part, part.end - 1) + after >= whole->length;
    whole->positions += part.high - part.low;
    whole->spans[whole->span_count++] = part;
    return part.end;
}

/* ---- Moving elements ---- */

/* An array whose element i is number `indices[i]`, or without these `first + i`. */
typedef struct indexed_row {
    const int64_t *indices;
    int64_t first, stride;
} indexed_row;

static indexed_row indexed_from(const st_moving_bounds *bounds, int64_t position, int64_t stride) {
    return (indexed_row){.indices = bounds->columns != NULL ? bounds->columns + position : NULL, .first = position, .stride = stride};
}

INLINE int64_t offset_of(indexed_row row, int64_t i) { return (row.indices != NULL ? row.indices[i] : row.first + i) * row.stride; }

INLINE void spread_sized(int64_t size, const char *from, indexed_row row, const uint32_t *slots, int64_t count, char *to) {
    for (int64_t i = 0; i < count; i++) memcpy(to + slots[i] * size, from + offset_of(row, i) * size, (size_t)size);
}

static void spread(int64_t size, const char *from, indexed_row row, const uint32_t *slots, int64_t count, char *to) {
    switch (size) {
        case 1: spread_sized(1, from, row, slots, count, to); break;
        case 2: spread_sized(2, from, row, slots, count, to); break;
        case 4: spread_sized(4, from, row, slots, count, to); break;
        default: spread_sized(8, from, row, slots, count, to); break;
    }
}

INLINE void collect_sized(int64_t size, const char *from, const uint32_t *slots, int64_t count, char *to, indexed_row row) {
    for (int64_t i = 0; i < count; i++) memcpy(to + offset_of(row, i) * size, from + slots[i] * size, (size_t)size);
}

static void collect(int64_t size, const char *from, const uint32_t *slots, int64_t count, char *to, indexed_row row) {
    switch (size) {
        case 2: collect_sized(2, from, slots, count, to, row); break;
        case 4: collect_sized(4, from, slots, count, to, row); break;
        default: collect_sized(8, from, slots, count, to, row); break;
    }
}

static void collect_integers(int64_t size, const double *from, const uint32_t *slots, int64_t count, char *to, indexed_row row) {
    for (int64_t i = 0; i < count; i++) st_store_bits((size_t)size, (uint64_t)(int64_t)from[slots[i]], to + offset_of(row, i) * size);
}

static void clear_empty_slots(const gapped_job *job, const piece *part) {
    const int64_t size = job->inner.rolling.size;
    const int64_t count = part->positions;
    uint64_t nan;
    st_element_store(job->inner.rolling.request.dtype, &nan, NAN);

    enum { STRETCH = 16 }; /* most have no gap */
    for (int64_t first = 0; first + 1 < count; first += STRETCH) {
        const int64_t last = st_rolling_min(first + STRETCH, count - 1);
        const int64_t start = part->slots[first];
        const int64_t end = part->slots[last];
        /* Clear a stretch whole if it has a gap. The elements are written afterward. */
        if (end - start > last - first) st_rolling_copy(size, end - start, &nan, 0, part->elements + start * size, 1);
    }
}

/* Returns 0 if an integer is too large. */
static int convert_integers(const gapped_job *job, const piece *part) {
    const st_rolling_job *rolling = &job->moving->rolling;
    const double limit = st_inexact_magnitude(job->moving);
    double *converted = (void *)part->results;
    double *elements = (void *)part->elements;
    int is_exact = 1;

    st_quantile_kernels_for(rolling->resources->isa)
        ->interpolate(rolling->request.dtype, elements, NULL, NULL, (size_t)part->length, converted);

    clear_empty_slots(job, part);
    for (int64_t i = 0; i < part->positions; i++) {
        elements[part->slots[i]] = converted[part->slots[i]];
        is_exact &= fabs(converted[part->slots[i]]) < limit;
    }
    return is_exact;
}

/* Fills the slots with their elements, or with NaN. Returns 0 if an integer is too large. */
static int load_piece(const gapped_job *job, const piece *part) {
    const st_rolling_job *rolling = &job->moving->rolling;
    const int is_float = st_is_float(rolling->request.dtype);
    if (is_float)
        clear_empty_slots(job, part);
    else
        memset(part->elements, 0, (size_t)(part->length * rolling->size));

    for (const span *each = part->spans; each < part->spans + part->span_count; each++) {
        const indexed_row row = indexed_from(&job->moving->bounds, each->low, rolling->request.col_stride);
        spread(rolling->size, st_rolling_input(rolling, part->row, 0), row, each->slots, each->high - each->low, part->elements);
    }

    return is_float || convert_integers(job, part);
}

static void store_piece(const gapped_job *job, const piece *part, const char *results, int64_t quantile) {
    const st_rolling_job *rolling = &job->moving->rolling;
    char *to = st_rolling_output(rolling, quantile, part->row, 0);
    for (const span *each = part->spans; each < part->spans + part->span_count; each++) {
        const indexed_row row = indexed_from(&job->moving->bounds, each->first, rolling->request.value_col_stride);
        const uint32_t *slots = each->slots + (each->first - each->low);
        if (st_is_float(rolling->result))
            collect(rolling->result_size, results, slots, each->end - each->first, to, row);
        else
            collect_integers(rolling->result_size, (const void *)results, slots, each->end - each->first, to, row);
    }
}

/* ---- The job ---- */

static st_status run_piece(const gapped_job *job, const piece *part) {
    const st_rolling_job *rolling = &job->moving->rolling;
    if (!load_piece(job, part)) return ST_UNFINISHED;

    st_moving_job inner = job->inner;
    inner.bounds.cols = inner.rolling.request.cols = inner.rolling.outputs = part->length;
    inner.rolling.input = part->elements;
    inner.rolling.values = part->results;

    for (int64_t first = 0; first < rolling->request.count; first += MAX_QUANTILES) {
        inner.rolling.q = rolling->q + first;
        inner.rolling.request.count = st_rolling_min(rolling->request.count - first, MAX_QUANTILES);
        const st_status status = st_run_window_methods(&inner);
        if (status != ST_OK) return status;
        for (int64_t i = 0; i < inner.rolling.request.count; i++)
            store_piece(job, part, st_rolling_output(&inner.rolling, i, 0, 0), first + i);
    }
    return ST_OK;
}

/* Adds the positions [first, end) to the piece, which is run and emptied whenever it is full. */
static st_status add_positions(const gapped_job *job, piece *part, int64_t first, int64_t end) {
    while (first < end && (first = add_span(job, part, first, end)) < end) {
        /* An empty piece has room for a window, unless another thread changes the times. */
        const st_status status = part->span_count > 0 ? run_piece(job, part) : ST_UNFINISHED;
        if (status != ST_OK) return status;
        part->length = part->positions = part->span_count = 0;
    }
    return ST_OK;
}

/* Reading a band in order is several times as fast as waiting for each line where a group first needs it. */
static void prefetch_band(const gapped_job *job, int64_t row, int64_t band) {
    const st_rolling_job *rolling = &job->moving->rolling;
    const int64_t first = band * job->band;
    const int64_t end = st_rolling_min(first + job->band, rolling->outputs);
    const int64_t per_line = CACHE_LINE / st_rolling_max(rolling->size, rolling->result_size);
    for (int64_t col = first; col < end; col += per_line) {
        __builtin_prefetch(st_rolling_input(rolling, row, col), 0, 2);
        __builtin_prefetch(st_rolling_output(rolling, 0, row, col), 0, 2);
    }
}

/* Like add_positions, for those of the positions whose columns are in a band. */
static st_status add_band(const gapped_job *job, piece *part, int64_t first, int64_t end, int64_t band) {
    const st_moving_bounds *bounds = &job->moving->bounds;
    st_status status = ST_OK;
    if (job->tiles == 1) prefetch_band(job, part->row, band);

    for (const int64_t *group = st_moving_group_of(bounds, first); status == ST_OK && group[0] < end; group++) {
        const int64_t high = st_rolling_min(group[1], end);
        const int64_t start = st_bisect(bounds->columns, st_rolling_max(group[0], first), high, band * job->band);
        status = add_positions(job, part, start, st_bisect(bounds->columns, start, high, (band + 1) * job->band));
    }
    return status;
}

/* Items are numbered in memory order, so that consecutive ones share cache lines. */
static void run_item(void *argument, int64_t item, int32_t worker) {
    gapped_job *job = argument;
    const st_rolling_job *rolling = &job->moving->rolling;
    if (atomic_load(&job->status) != ST_OK) return;

    const int is_transposed = st_rolling_is_transposed(rolling);
    const int64_t per_row = job->tiles * job->bands;
    const int64_t number = is_transposed ? item / rolling->request.rows : item % per_row;
    const int64_t first = number % job->tiles * job->tile;
    const int64_t end = st_rolling_min(first + job->tile, rolling->outputs);
    piece part = {.row = is_transposed ? item % rolling->request.rows : item / per_row};
    lay_out(job, job->scratch + (uint64_t)worker * job->worker_bytes, &part);

    st_status status = job->bands > 1 ? add_band(job, &part, first, end, number / job->tiles) : add_positions(job, &part, first, end);
    if (status == ST_OK && part.span_count > 0) status = run_piece(job, &part);
    if (status != ST_OK) atomic_store(&job->status, status);
}

/* Sets the bands and tiles of a row, and the capacity of a piece. Only rows with groups have more than one band. */
static void cut_row(gapped_job *job) {
    const st_moving_bounds *bounds = &job->moving->bounds;
    const int64_t cols = bounds->cols;
    const int64_t window = job->moving->grid.window;
    const int64_t longest = st_rolling_max(MIN_SLOTS, SLOTS_PER_WINDOW * window);
    const int64_t band = st_rolling_max(MIN_BAND, bounds->group_count * st_rolling_max(MIN_SPAN, SPAN_WINDOWS * window));

    job->bands = bounds->offsets != NULL ? st_rolling_max(cols / band, 1) : 1;
    job->band = st_rolling_parts(cols, job->bands);
    job->tile = st_rolling_parts(cols, st_rolling_parts(job->band, job->bands > 1 ? MAX_BAND : longest));
    job->tiles = st_rolling_parts(cols, job->tile);
    job->capacity = 2 * (st_rolling_min(cols, longest) + window); /* so most tiles are one piece */
}

/* Returns the job for one piece: a single contiguous row with windows of one size, on one thread. */
static st_moving_job inner_job(const st_moving_job *moving, int64_t capacity) {
    st_moving_job inner = *moving;
    st_rolling_request *request = &inner.rolling.request;
    inner.bounds = (st_moving_bounds){.before = moving->grid.before, .after = moving->grid.after};
    inner.grid.window = 0;

    request->rows = request->threads = 1;
    request->col_stride = request->value_col_stride = 1;
    request->value_stride = capacity;

    /* Integers become doubles, so that empty slots can be NaN. */
    if (!st_is_float(request->dtype)) {
        request->dtype = inner.rolling.result = ST_F64;
        inner.rolling.size = inner.rolling.result_size = sizeof(double);
    }
    return inner;
}

st_status st_moving_gapped_rows(const st_moving_job *moving) {
    ST_NOTE_PATH(moving->bounds.times != NULL ? "rolling/gapped_times" : "rolling/gapped_groups");
    const st_rolling_job *rolling = &moving->rolling;
    st_context *context = st_context_of(rolling->resources);

    gapped_job job = {.moving = moving};
    cut_row(&job);
    job.inner = inner_job(moving, job.capacity);
    job.worker_bytes = lay_out(&job, NULL, &(piece){0});

    const int64_t items = job.tiles * job.bands * rolling->request.rows;
    const int32_t workers = (int32_t)st_rolling_min(rolling->request.threads, items);
    const double bytes = (double)job.worker_bytes * workers;
    job.scratch = bytes < (double)PTRDIFF_MAX ? st_scratch_acquire(context, (size_t)bytes) : NULL;
    if (job.scratch == NULL)
        return st_fail(ST_E_MEMORY, "no memory for %.0f bytes of scratch; use a smaller window or fewer threads", bytes);

    const int is_done = st_pool_run_stoppable(rolling->resources->pool, workers, items, run_item, &job);
    st_scratch_release(context, job.scratch);

    const st_status status = atomic_load(&job.status);
    if (!is_done || status == ST_E_STATE) return st_stopped();
    return status >= ST_OK ? status : st_fail(status, "no memory for a piece of the row; use a smaller window or fewer threads");
}
