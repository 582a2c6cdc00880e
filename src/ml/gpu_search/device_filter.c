/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * device_filter.c - the GPU's product and selection, and the proof that they have missed no row.
 *
 * Let d be the value v of nearest.h, negated for dot and cosine so that smaller is nearer. For a slab with center c and scale s, the GPU
 * computes the score offset - q' x' of every row in f32. In exact arithmetic, d = base + unit * score:
 *
 *              q'                  base                      unit
 *     l2       s (q - c)           |q - c|^2                 2 / s^2
 *     cosine   s (q / |q| - c)     |q / |q| - c|^2 / 2 - 1   1 / s^2
 *     dot      q / |q|             -q c                      |q| / s
 *
 * GPUs may round in either direction and flush subnormals, so an operation has a relative error of u = 2^-23 or an absolute one of 2^-126.
 * In any order of summation, a term passes through fewer than n = cols + 16 roundings, including those of its factors. The terms'
 * magnitudes add up to at most |q'| L + L^2 / 2, where L is the slab's longest x' (Cauchy-Schwarz). A score is therefore wrong by at most
 * n u / (1 - n u) times that, plus n 2^-120 (1 + |q'| + L). Double precision, here and in v itself, adds less than n 2^-48 times the
 * magnitude of d's terms. Together these give each selected row an interval that contains its d.
 *
 * The GPU selects the m > k lowest scores of each slab. Let B be the k-th lowest upper end among the selected rows that the query allows.
 * A row that was not selected scores at least as high as the last one of its slab. If every slab's last row has a lower end above B, the
 * k nearest are therefore among the outliers and the selected rows whose lower end is at most B, whatever the ties.
 */
#include "gpu_search/device_filter.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "nearest/search_state.h"
#include "spiraltorch/rank.h"

/* m is k + k / 8 + SPARE, plus the longest list of rows that a query excludes, up to MOST_EXCLUDED. */
enum { SPARE = 22, MOST_K = 2048, MOST_EXCLUDED = 1024 };

/* Limits of a batch: its queries, and their selected rows and outliers. */
enum { MOST_BATCH = 256, MOST_ENTRIES = 1 << 21 };

/* Every query is compared exactly with every outlier. That pays for at most this many, plus this share of the rows. */
enum { FEW_OUTLIERS = 1024, ROWS_PER_OUTLIER = 32 };

/* d is within base + unit * score +- error. unit is 0 if the GPU cannot serve the query. */
typedef struct score_map {
    double base, unit, error;
} score_map;

struct st_device_filter {
    const st_mirrored *database;
    const st_nearest_search *search;
    st_accelerator *device;
    size_t width, selected; /* m, and the rows that a query selects from all slabs */
    size_t outlier_count;
    st_candidate_lists lists;
    st_accel_buffer **masked; /* per range: its offsets with ST_ABSENT for rows that no query searches; NULL without such filters */
    st_accel_buffer *scores, *positions, *values;
    /* Host arrays, all in `memory`. */
    int64_t *outliers, *host_positions;
    float *host_values, *staged;
    double *queries, *norms;
    score_map *maps; /* by range, then by query */
    st_wide *upper_ends;
    char *memory;
    size_t bytes;
};

static size_t width_in(const st_device_filter *filter, const st_slab_range *range) { return st_min(filter->width, (size_t)range->count); }

/* ---- preparing ---- */

/* Assigns the host arrays, and returns their size. With a NULL `memory` it only measures. */
static size_t lay_out(st_device_filter *filter, size_t outliers, size_t longest_range, char *memory) {
    const size_t batch = filter->lists.batch, cols = filter->search->cols, ranges = filter->database->range_count;
    size_t used = 0;
    filter->masked = st_take_space(memory, &used, ranges, sizeof(st_accel_buffer *));
    filter->outliers = st_take_space(memory, &used, outliers, sizeof *filter->outliers);
    filter->host_positions = st_take_space(memory, &used, batch * filter->selected, sizeof *filter->host_positions);
    filter->host_values = st_take_space(memory, &used, batch * filter->selected, sizeof *filter->host_values);
    filter->staged = st_take_space(memory, &used, batch * cols > longest_range ? batch * cols : longest_range, sizeof *filter->staged);
    filter->queries = st_take_space(memory, &used, batch * cols, sizeof *filter->queries);
    filter->norms = st_take_space(memory, &used, batch, sizeof *filter->norms);
    filter->maps = st_take_space(memory, &used, ranges * batch, sizeof *filter->maps);
    filter->upper_ends = st_take_space(memory, &used, filter->search->k, sizeof *filter->upper_ends);
    filter->lists.is_proved = st_take_space(memory, &used, batch, sizeof *filter->lists.is_proved);
    filter->lists.rows = st_take_space(memory, &used, batch * (filter->selected + outliers), sizeof *filter->lists.rows);
    filter->lists.ends = st_take_space(memory, &used, batch, sizeof *filter->lists.ends);
    return used;
}

/* Applies the filters that all queries share to a range, and collects the outliers that pass them. */
static st_status mask_range(st_device_filter *filter, size_t number) {
    enum { AT_ONCE = 256 };
    const st_slab_range *range = &filter->database->ranges[number];
    const st_searched *searched = &filter->search->searched;
    const int has_filter = searched->has_search || searched->leave_out.count > 0;
    const int64_t end = range->first + range->count;
    if (!has_filter && range->slab->outliers == 0) return ST_OK;
    for (int64_t row = 0; row < range->count; row++) filter->staged[row] = ST_ABSENT;
    for (int64_t at = range->first; at < end;) {
        int64_t rows[AT_ONCE];
        const size_t count = st_searched_rows(searched, &at, end, AT_ONCE, rows);
        for (size_t i = 0; i < count; i++) {
            const float offset = filter->staged[rows[i] - range->first] = range->slab->host_offsets[rows[i] - range->first];
            if (offset == ST_ABSENT) filter->outliers[filter->outlier_count++] = rows[i];
        }
    }
    if (!has_filter) return ST_OK;
    const st_status status = st_accel_take(filter->device, ST_F32, range->count, 1, &filter->masked[number]);
    return status == ST_OK ? st_accel_upload(filter->device, filter->masked[number], ST_F32, 0, range->count, filter->staged) : status;
}

static size_t choose_width(const st_nearest_search *search) {
    size_t excluded = 0;
    for (int64_t query = 0; search->own_leave_out != NULL && query < search->request.queries; query++)
        if (search->own_leave_out[query].count > excluded) excluded = search->own_leave_out[query].count;
    return search->k + search->k / 8 + SPARE + st_min(excluded, MOST_EXCLUDED);
}

static st_status prepare(st_device_filter *filter) {
    const st_mirrored *database = filter->database;
    const st_nearest_search *search = filter->search;
    size_t rows = 0, outliers = 0, longest = 0;
    if (search->k > MOST_K || search->own_search != NULL) return ST_OK;
    filter->width = choose_width(search);
    for (size_t i = 0; i < database->range_count; i++) {
        const st_slab_range *range = &database->ranges[i];
        rows += (size_t)range->count;
        outliers += (size_t)range->slab->outliers;
        if ((size_t)range->count > longest) longest = (size_t)range->count;
        filter->selected += width_in(filter, range);
    }
    if (rows == 0 || outliers > FEW_OUTLIERS + rows / ROWS_PER_OUTLIER) return ST_OK;
    const size_t batch =
        st_min(st_min(MOST_BATCH, (size_t)search->request.queries), MOST_ENTRIES / (filter->selected + outliers + search->cols) + 1);
    filter->lists.batch = batch;
    filter->bytes = lay_out(filter, outliers, longest, NULL);
    filter->memory = st_allocate(&database->rows->resources->host, filter->bytes);
    if (filter->memory == NULL) return st_fail(ST_E_MEMORY, "no memory for the %zu bytes of a search's workspace", filter->bytes);
    (void)lay_out(filter, outliers, longest, filter->memory);
    for (size_t i = 0; i < database->range_count; i++) filter->masked[i] = NULL;
    st_status status = st_accel_take(filter->device, ST_F32, (int64_t)(batch * longest), 0, &filter->scores);
    if (status == ST_OK) status = st_accel_take(filter->device, ST_I64, (int64_t)(batch * filter->selected), 0, &filter->positions);
    if (status == ST_OK) status = st_accel_take(filter->device, ST_F32, (int64_t)(batch * filter->selected), 0, &filter->values);
    for (size_t i = 0; i < database->range_count && status == ST_OK; i++) status = mask_range(filter, i);
    return status;
}

st_status st_device_filter_open(const st_mirrored *database, const st_nearest_search *search, st_device_filter **filter,
                                const st_candidate_lists **lists) {
    st_device_filter *made = *filter = st_allocate_zeroed(&database->rows->resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a search");
    made->database = database;
    made->search = search;
    made->device = database->rows->device;
    *lists = &made->lists;
    return prepare(made);
}

void st_device_filter_close(st_device_filter *filter) {
    if (filter == NULL) return;
    const st_host *host = &filter->database->rows->resources->host;
    for (size_t i = 0; filter->masked != NULL && i < filter->database->range_count; i++) st_accel_give(filter->device, filter->masked[i]);
    st_accel_give(filter->device, filter->scores);
    st_accel_give(filter->device, filter->positions);
    st_accel_give(filter->device, filter->values);
    st_release(host, filter->memory, filter->bytes);
    st_release(host, filter, sizeof *filter);
}

/* ---- on the device ---- */

/* Writes -q' for a slab, and returns the map from its scores to d. q has norm 1 unless the metric is l2; `norm` is the original one. */
static score_map place_query(const st_device_rows *rows, const st_slab *slab, const double *q, double norm, float *to) {
    const int is_dot = rows->metric == ST_NEAREST_DOT;
    const double s = slab->scale, longest = slab->longest, n = (double)rows->cols + 16, nu = n * 0x1p-23;
    double squares = 0, with_center = 0, center_squares = 0, magnitude;
    for (int64_t col = 0; col < rows->cols; col++) {
        const double moved = is_dot ? q[col] : (q[col] - slab->center[col]) * s;
        to[col] = (float)-moved;
        squares += moved * moved;
        with_center += q[col] * slab->center[col];
        center_squares += slab->center[col] * slab->center[col];
    }
    const double length = sqrt(squares);
    score_map map;
    if (is_dot) {
        map = (score_map){.base = -norm * with_center, .unit = norm / s};
        magnitude = norm * (sqrt(center_squares) + longest / s);
    } else {
        const int is_cosine = rows->metric == ST_NEAREST_COSINE;
        map.unit = (is_cosine ? 1 : 2) / (s * s);
        map.base = map.unit * squares / 2 - is_cosine;
        magnitude = map.unit * (length + longest) * (length + longest) + is_cosine;
    }
    const double terms = length * longest + (is_dot ? 0 : longest * longest / 2);
    map.error = 1.01 * map.unit * (nu / (1 - nu) * terms + n * 0x1p-120 * (1 + length + longest)) + n * 0x1p-48 * magnitude;
    if (isfinite(norm) && length < 1e12 && magnitude < 1e300 && nu < 0.5) return map;
    memset(to, 0, (size_t)rows->cols * sizeof *to);
    return (score_map){.unit = 0};
}

/* Queues the product and the selection for one range. The results go to the positions and values from `offset` on. */
static st_status select_in_range(st_device_filter *filter, size_t number, int64_t queries, st_accel_buffer *placed, int64_t offset) {
    const st_slab_range *range = &filter->database->ranges[number];
    const int64_t cols = (int64_t)filter->search->cols, rows = range->count, width = (int64_t)width_in(filter, range);
    st_accel_buffer *offsets = filter->masked[number] != NULL ? filter->masked[number] : range->slab->offsets;
    const st_accel_array q = st_accel_contiguous(placed, ST_F32, 3, (const int64_t[]){queries, 1, cols});
    const st_accel_array x = st_accel_contiguous(range->slab->vectors, ST_F32, 3, (const int64_t[]){1, rows, cols});
    const st_accel_array bias = st_accel_contiguous(offsets, ST_F32, 3, (const int64_t[]){1, rows, 1});
    const st_accel_array out = st_accel_contiguous(filter->scores, ST_F32, 3, (const int64_t[]){queries, rows, 1});
    const st_accel_array scores = st_accel_contiguous(filter->scores, ST_F32, 2, (const int64_t[]){queries, rows});
    st_accel_array positions = st_accel_contiguous(filter->positions, ST_I64, 2, (const int64_t[]){queries, width});
    st_accel_array values = st_accel_contiguous(filter->values, ST_F32, 2, (const int64_t[]){queries, width});
    positions.offset = values.offset = offset;
    st_accel_indexed selected = {.frame = scores, .count = 1, .axes = {{.index = &positions, .size = rows, .stride = 1}}};
    selected.frame.shape[1] = width;
    selected.frame.strides[1] = 0;
    st_status status = st_accel_product(filter->device, &(st_accel_product_call){.a = &q, .b = &x, .out = &out, .bias = &bias});
    if (status == ST_OK) status = st_accel_select(filter->device, &scores, 0, 0, &positions);
    return status == ST_OK ? st_accel_gather(filter->device, &selected, &values) : status;
}

static st_status select_rows(st_device_filter *filter, size_t count) {
    const st_mirrored *database = filter->database;
    const size_t cols = filter->search->cols;
    int64_t offset = 0;
    st_status status = ST_OK;
    for (size_t i = 0; i < database->range_count && status == ST_OK; i++) {
        st_accel_buffer *placed = NULL;
        for (size_t query = 0; query < count; query++)
            filter->maps[i * count + query] = place_query(database->rows, database->ranges[i].slab, filter->queries + query * cols,
                                                          filter->norms[query], filter->staged + query * cols);
        status = st_accel_take(filter->device, ST_F32, (int64_t)(count * cols), 1, &placed);
        if (status == ST_OK) status = st_accel_upload(filter->device, placed, ST_F32, 0, (int64_t)(count * cols), filter->staged);
        if (status == ST_OK) status = select_in_range(filter, i, (int64_t)count, placed, offset);
        st_accel_give(filter->device, placed);
        offset += (int64_t)(count * width_in(filter, &database->ranges[i]));
    }
    if (status == ST_OK) status = st_accel_download(filter->device, filter->positions, ST_I64, 0, offset, filter->host_positions);
    return status == ST_OK ? st_accel_download(filter->device, filter->values, ST_F32, 0, offset, filter->host_values) : status;
}

/* ---- the proof ---- */

/* The rows that one query has selected from one range, by ascending score. */
typedef struct selection {
    score_map map;
    const int64_t *positions;
    const float *scores;
    size_t count; /* without the absent ones */
    int is_all;   /* the range has no other rows to search */
} selection;

/* *offset is where the range's results begin, and moves to those of the next. */
static selection selection_of(const st_device_filter *filter, size_t range, size_t query, size_t queries, size_t *offset) {
    const size_t width = width_in(filter, &filter->database->ranges[range]), at = *offset + query * width;
    selection found = {filter->maps[range * queries + query], filter->host_positions + at, filter->host_values + at, width, 0};
    while (found.count > 0 && found.scores[found.count - 1] > ST_ABSENT / 2) found.count--;
    found.is_all = found.count < width || (int64_t)width == filter->database->ranges[range].count;
    *offset += queries * width;
    return found;
}

static double end_of(const selection *found, size_t i, double side) {
    return found->map.base + found->map.unit * (double)found->scores[i] + side * found->map.error;
}

/* Computes B for query `query` of a batch that begins with `first`, and returns whether it proves the result. */
static int find_bound(const st_device_filter *filter, size_t first, size_t query, size_t queries, double *bound) {
    const st_order order = st_order_of(ST_F64, 0, ST_NAN_LAST);
    st_best lowest = {filter->upper_ends, 0};
    double unselected = (double)INFINITY;
    uint64_t bits;
    for (size_t range = 0, offset = 0; range < filter->database->range_count; range++) {
        const selection found = selection_of(filter, range, query, queries, &offset);
        if (found.map.unit == 0) return 0;
        if (!found.is_all) unselected = fmin(unselected, end_of(&found, found.count - 1, -1));
        for (size_t i = 0; i < found.count; i++) {
            const int64_t row = filter->database->ranges[range].first + found.positions[i];
            const double upper = end_of(&found, i, 1);
            memcpy(&bits, &upper, sizeof bits);
            if (st_is_own_row(filter->search, first + query, row))
                st_offer(&lowest, filter->search->k, (st_wide){st_key_of(&order, bits), (uint64_t)row});
        }
    }
    *bound = (double)INFINITY;
    if (lowest.count < filter->search->k) return isinf(unselected) != 0;
    bits = st_bits_of(&order, lowest.rows[0].key);
    memcpy(bound, &bits, sizeof bits);
    return *bound < unselected;
}

/* Writes a proved query's candidates, and returns their count. */
static int64_t list_candidates(const st_device_filter *filter, size_t first, size_t query, size_t queries, double bound, int64_t *rows) {
    int64_t count = 0;
    for (size_t range = 0, offset = 0; range < filter->database->range_count; range++) {
        const selection found = selection_of(filter, range, query, queries, &offset);
        for (size_t i = 0; i < found.count && end_of(&found, i, -1) <= bound; i++) {
            const int64_t row = filter->database->ranges[range].first + found.positions[i];
            if (st_is_own_row(filter->search, first + query, row)) rows[count++] = row;
        }
    }
    for (size_t i = 0; i < filter->outlier_count; i++)
        if (st_is_own_row(filter->search, first + query, filter->outliers[i])) rows[count++] = filter->outliers[i];
    return count;
}

st_status st_device_filter_run(st_device_filter *filter, size_t first, size_t count) {
    const st_nearest_search *search = filter->search;
    const size_t bytes = search->cols * (size_t)st_dtype_size(search->query_dtype);
    for (size_t query = 0; query < count; query++)
        filter->norms[query] = sqrt(st_read_vector(filter->database->rows, search->query_dtype, search->queries + (first + query) * bytes,
                                                   1, search->request.metric != ST_NEAREST_L2, filter->queries + query * search->cols));
    const st_status status = select_rows(filter, count);
    if (status != ST_OK) return status;
    st_candidate_lists *lists = &filter->lists;
    int64_t used = 0, *end = lists->ends;
    for (size_t query = 0; query < count; query++) {
        double bound = 0;
        lists->is_proved[query] = (uint8_t)find_bound(filter, first, query, count, &bound);
        if (!lists->is_proved[query]) continue;
        used += list_candidates(filter, first, query, count, bound, lists->rows + used);
        *end++ = used;
    }
    return ST_OK;
}
