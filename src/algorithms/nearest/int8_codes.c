/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* int8_codes.c - quantizes rows and queries. The steps that the comments cite are those of the proof in int8_codes.h. */
#include "nearest/int8_codes.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "rank/entry.h"

#define SLACK 0x1p-20          /* e */
#define LARGEST_SQUARE 0x1p80  /* step 5 */
#define SMALLEST_NORM 0x1p-60F /* step 6 */

/* Columns that are converted at a time, and rows in the sample for a center. */
enum { STRIP = 512, SAMPLE = 64 };

/* ---- arrays of doubles, whose length is a multiple of 16 ------------------------------------------------------------------------------
 */

enum { CHAINS = 8 };

static double add_chains(const double sums[CHAINS]) {
    return ((sums[0] + sums[4]) + (sums[2] + sums[6])) + ((sums[1] + sums[5]) + (sums[3] + sums[7]));
}

static double dot(size_t count, const double *a, const double *b) {
    double sums[CHAINS] = {0};
    for (size_t i = 0; i < count; i += CHAINS)
        for (size_t chain = 0; chain < CHAINS; chain++) sums[chain] += a[i + chain] * b[i + chain];
    return add_chains(sums);
}

static double larger(double a, double b) { return a > b ? a : b; }

static double largest_magnitude(size_t count, const double *values) {
    double largest[CHAINS] = {0};
    for (size_t i = 0; i < count; i += CHAINS)
        for (size_t chain = 0; chain < CHAINS; chain++) largest[chain] = larger(largest[chain], fabs(values[i + chain]));
    for (size_t chain = 1; chain < CHAINS; chain++) largest[0] = larger(largest[0], largest[chain]);
    return largest[0];
}

/* Rounds values / scale to integers, and replaces each value by its rounding error. Returns the sum of the integers' squares. */
static int32_t quantize(size_t count, double *restrict values, double scale, int16_t *restrict integers) {
    const double inverse = 1 / scale, shift = 0x1.8p52;
    int32_t squares = 0;
    for (size_t i = 0; i < count; i++) {
        const double rounded = (values[i] * inverse + shift) - shift;
        integers[i] = (int16_t)(int32_t)rounded;
        values[i] -= rounded * scale;
    }
    for (size_t i = 0; i < count; i++) squares += integers[i] * integers[i];
    return squares;
}

/* The columns of the strip that starts at `col`. */
static size_t strip_width(size_t cols, size_t col) { return cols - col < STRIP ? cols - col : STRIP; }

/* Pads an array with zeros, and returns its new length. */
static size_t pad(size_t count, double *values) {
    for (; count % 16 != 0; count++) values[count] = 0;
    return count;
}

static size_t widen(size_t count, const float *from, double *to) {
    for (size_t i = 0; i < count; i++) to[i] = (double)from[i];
    return pad(count, to);
}

/* Step 2. */
static float raise_norm(double norm) { return (float)(norm * (1 + SLACK)) + SMALLEST_NORM; }

/* The factor that normalizes a vector for cosine, or NaN if step 5 excludes it. */
static double inverse_norm(double squares) { return squares >= 0x1p-200 && squares <= 0x1p200 ? 1 / sqrt(squares) : (double)NAN; }

/* ---- rows -----------------------------------------------------------------------------------------------------------------------------
 */

/* Loads the strip of y that starts at `col`, and returns its padded length. */
static size_t load_strip(const st_code_source *source, int64_t row, size_t col, double *y) {
    const size_t width = strip_width(source->cols, col), size = source->dtype == ST_F32 ? sizeof(float) : sizeof(double);
    const char *from = (source->table != NULL ? source->table[row] : source->vectors + (size_t)row * source->cols * size) + col * size;
    if (source->dtype == ST_F32)
        (void)widen(width, (const float *)(const void *)from, y);
    else
        memcpy(y, from, width * sizeof *y);
    if (source->metric == ST_NEAREST_COSINE) {
        const double factor = source->squares[row] == 0 ? 0 : inverse_norm(source->squares[row]);
        for (size_t i = 0; i < width; i++) y[i] *= factor;
    }
    return pad(width, y);
}

/* The same for r and c. */
static size_t load_centered(const st_code_source *source, int64_t row, size_t col, const float *center, double *restrict r,
                            double *restrict c) {
    const size_t count = load_strip(source, row, col, r);
    (void)widen(strip_width(source->cols, col), center + col, c);
    for (size_t i = 0; i < count; i++) r[i] -= c[i];
    return count;
}

void st_code_row(const st_code_source *source, int64_t row, const float *center, uint8_t *code) {
    const size_t cols = source->cols, depth = st_code_depth(cols);
    double r[STRIP], c[STRIP], squares = 0, product = 0, largest = 0, errors = 0, integer_squares = 0;
    int16_t integers[STRIP];
    st_code_terms terms = {.error = INFINITY};
    for (size_t col = 0; col < cols; col += STRIP) {
        const size_t count = load_centered(source, row, col, center, r, c);
        squares += dot(count, r, r);
        if (source->metric != ST_NEAREST_L2) product += dot(count, r, c);
        largest = larger(largest, largest_magnitude(count, r));
    }
    if (squares <= LARGEST_SQUARE) {
        terms.scale = (float)larger(largest / 127, (double)SMALLEST_NORM);
        for (size_t col = 0; col < cols; col += STRIP) {
            const size_t count = cols <= STRIP ? depth : load_centered(source, row, col, center, r, c);
            integer_squares += quantize(count, r, (double)terms.scale, integers);
            errors += dot(count, r, r);
            for (size_t i = 0; i < count; i++) code[col + i] = (uint8_t)(integers[i] + ST_CODE_ZERO);
        }
        terms.length = raise_norm((double)terms.scale * sqrt(integer_squares));
        terms.error = raise_norm(sqrt(errors));
        terms.offset = (float)(source->metric == ST_NEAREST_L2 ? -squares / 2 * (1 - SLACK) : product);
    } else {
        memset(code, ST_CODE_ZERO, depth);
    }
    memcpy(code + depth, &terms, sizeof terms);
}

/* ---- centers --------------------------------------------------------------------------------------------------------------------------
 */

/* Picks evenly spaced rows, except those with over four times the median norm. Returns their count, which may be 0. */
static size_t take_sample(const st_code_source *source, int64_t first, int64_t count, int64_t *rows) {
    const int64_t wanted = count < SAMPLE ? count : SAMPLE;
    st_wide by_norm[SAMPLE];
    double y[STRIP], squares[SAMPLE];
    size_t usable = 0, kept = 0;
    for (int64_t i = 0; i < wanted; i++) {
        rows[usable] = first + i * count / wanted;
        squares[usable] = 0;
        for (size_t col = 0; col < source->cols; col += STRIP) squares[usable] += dot(load_strip(source, rows[usable], col, y), y, y);
        by_norm[usable].index = usable;
        memcpy(&by_norm[usable].key, &squares[usable], sizeof(double)); /* nonnegative doubles sort like their bits */
        if (squares[usable] <= LARGEST_SQUARE / 2) usable++;
    }
    if (usable == 0) return 0;
    st_wide_sort(by_norm, usable);
    const double most = 16 * squares[by_norm[usable / 2].index];
    for (size_t i = 0; i < usable; i++)
        if (squares[i] <= most) rows[kept++] = rows[i];
    return kept;
}

int st_code_center(const st_code_source *source, int64_t first, int64_t count, const float *current, float *center) {
    int64_t rows[SAMPLE];
    const size_t sampled = take_sample(source, first, count, rows);
    double y[STRIP], c[STRIP], spread = 0, shift = 0;
    for (size_t col = 0; col < source->cols; col += STRIP) {
        const size_t width = strip_width(source->cols, col);
        memset(c, 0, sizeof c);
        for (size_t i = 0; i < sampled; i++) {
            (void)load_strip(source, rows[i], col, y);
            for (size_t j = 0; j < width; j++) c[j] += y[j];
        }
        for (size_t j = 0; j < width; j++) center[col + j] = sampled == 0 ? 0 : (float)(c[j] / (double)sampled);
        for (size_t i = 0; i < sampled && current != NULL; i++) {
            spread += dot(load_centered(source, rows[i], col, center, y, c), y, y);
            shift += dot(load_centered(source, rows[i], col, current, y, c), y, y);
        }
    }
    /* The bound grows with the squared distance from the center. A few rows are always close to their own mean. */
    return current == NULL || (sampled >= SAMPLE / 4 && shift > 1.5 * spread);
}

/* ---- queries --------------------------------------------------------------------------------------------------------------------------
 */

/*
 * Returns the smallest scale that keeps 16-bit sums of `shared` codes in range. The larger of a group's positive and negative sums is half
 * of its absolute values plus its absolute sum. Rounding adds at most 1/2 per code.
 */
static double scale_for_shared_sums(size_t depth, const double *w, size_t shared) {
    const size_t block = 2 * shared;
    double largest = 0;
    for (size_t first = 0; first < depth; first += block)
        for (size_t half = 0; half < 4; half += 2) {
            double sum = 0, magnitudes = 0;
            for (size_t i = first + half; i < first + block; i += 4) {
                sum += w[i] + w[i + 1];
                magnitudes += fabs(w[i]) + fabs(w[i + 1]);
            }
            largest = larger(largest, magnitudes + fabs(sum));
        }
    return largest / (256 - (double)shared);
}

/* Writes w, and sets the weight, base and size. Returns |p| for step 3, or NaN if step 5 excludes the query. */
static double center_query(int32_t metric, size_t cols, const double *query, double squares, const float *center, double *w,
                           st_query_terms *terms) {
    const double factor = metric == ST_NEAREST_COSINE ? inverse_norm(squares) : 1;
    double c[STRIP], product = 0, center_squares = 0;
    for (size_t col = 0; col < cols; col++) w[col] = query[col] * factor;
    const size_t depth = pad(cols, w);
    const double query_squares = dot(depth, w, w);
    for (size_t col = 0; col < cols; col += STRIP) {
        const size_t count = widen(strip_width(cols, col), center + col, c);
        product += dot(count, w + col, c);
        center_squares += dot(count, c, c);
    }
    if (!(query_squares <= LARGEST_SQUARE && center_squares <= LARGEST_SQUARE)) return (double)NAN;
    terms->weight = metric == ST_NEAREST_L2 ? 1 : fabs(product) < 0x1p40 * center_squares ? (float)(product / center_squares) : 0;
    if (fabsf(terms->weight) < SMALLEST_NORM) terms->weight = 0;
    for (size_t col = 0; col < cols; col++) w[col] -= (double)terms->weight * (double)center[col];
    terms->base = metric == ST_NEAREST_L2 ? -dot(depth, w, w) / 2 : product;
    terms->size = metric == ST_NEAREST_L2 ? -terms->base : sqrt(query_squares) * sqrt(center_squares);
    return metric == ST_NEAREST_L2 ? 0 : sqrt(query_squares);
}

st_query_terms st_code_query(int32_t metric, size_t cols, const double *query, double squares, const float *center, st_query_layout layout,
                             double *work, int8_t *codes) {
    const size_t depth = st_code_depth(cols);
    st_query_terms terms = {.base = (double)NAN};
    int16_t integers[STRIP];
    double query_norm = center_query(metric, cols, query, squares, center, work, &terms);
    if (isnan(query_norm)) {
        query_norm = 0;
        memset(work, 0, depth * sizeof *work);
    }
    const double norm = sqrt(dot(depth, work, work));
    const double least_scale = layout.shared == 0 ? 0 : scale_for_shared_sums(depth, work, layout.shared);
    terms.scale = (float)larger(larger(largest_magnitude(depth, work) / 127, least_scale), (double)SMALLEST_NORM);
    for (size_t col = 0; col < depth; col += STRIP) {
        const size_t count = strip_width(depth, col);
        (void)quantize(count, work + col, (double)terms.scale, integers);
        for (size_t i = 0; i < count; i++) terms.sum += integers[i];
        for (size_t i = 0; i < count; i += 4)
            for (size_t j = 0; j < 4; j++) codes[(col + i) / 4 * layout.step + j] = (int8_t)integers[i + j];
    }
    const double error = sqrt(dot(depth, work, work)), slack = SLACK * (norm + error + query_norm); /* step 3 */
    terms.norm = raise_norm(norm + slack);
    terms.error = raise_norm(error + slack);
    return terms;
}

float st_code_limit(int32_t metric, const st_query_terms *terms, double value) {
    const double similarity = metric == ST_NEAREST_L2 ? -value / 2 : value;
    const double limit = similarity - terms->base - 0x1p-34 * (fabs(similarity) + terms->size) - 0x1p-100; /* steps 4 and 6 */
    if (!(limit > -(double)FLT_MAX)) return -INFINITY;
    return limit > (double)FLT_MAX ? FLT_MAX : nextafterf((float)limit, -INFINITY);
}
