/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pack_panels.c - packs database rows into centered, scaled panels for the tile kernels. Outliers are set aside to keep the error bound
 * tight.
 */
#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "nearest/search_state.h"

/* Rows that are sampled for a center and a scale, at most and per query. A large sample would take much of a single query's time. */
enum { SAMPLE = 64, SAMPLE_PER_QUERY = 8 };

float st_scale_for(double greatest) {
    int exponent;
    if (!(greatest > 0) || !isfinite(greatest)) return 1;
    (void)frexp(greatest, &exponent);
    return ldexpf(1, exponent > 120 ? -120 : exponent < -120 ? 120 : -exponent);
}

/*
 * Whether sampled rows are so close to each other, for their spread, that the products of panels could not tell them apart. The kernels for
 * few queries can, because they take differences.
 */
static int has_tight_clusters(const st_searcher *searcher, int64_t step, int64_t count, double spread, double *previous) {
    const size_t cols = searcher->part->search->cols;
    const double resolution = spread * (double)st_min(cols, ST_FILTER_DEPTH) * 0x1p-19; /* 32 float rounding errors per term */
    for (int64_t i = 0; i < count; i++) {
        const double *row = st_wide_row_at(searcher, (uint32_t)(step * i), searcher->wide);
        double distance = 0;
        for (size_t col = 0; i > 0 && col < cols && distance < resolution; col++)
            distance += (row[col] - previous[col]) * (row[col] - previous[col]);
        if (distance > 0 && distance < resolution) return 1;
        memcpy(previous, row, cols * sizeof *row);
    }
    return 0;
}

static int is_finite_row(const double *row, size_t cols) {
    size_t col = 0;
    while (col < cols && isfinite(row[col])) col++;
    return col == cols;
}

/*
 * Far from the origin, squared norms are so large that their rounding errors hide the distances. So for l2, the sample's mean becomes the
 * center if it is farther from the origin than the rows are from it. Rows that are not finite are ignored, because no tile compares them.
 */
void st_choose_frame(st_part *part, const st_searcher *searcher) {
    const st_nearest_search *search = part->search;
    double *sums = (double *)(void *)searcher->panels; /* the panels are not in use yet, and hold more than two rows of doubles */
    const size_t cols = search->cols;
    const int64_t most = search->request.queries < SAMPLE / SAMPLE_PER_QUERY ? search->request.queries * SAMPLE_PER_QUERY : SAMPLE;
    const int64_t rows = part->end - part->first, count = rows < most ? rows : most;
    double *squares = sums + cols, greatest = 0, offset = 0, spread = 0, finite = 0;
    memset(sums, 0, 2 * cols * sizeof *sums);
    for (int64_t i = 0; i < count; i++) {
        const double *row = st_wide_row_at(searcher, (uint32_t)(rows / count * i), searcher->wide);
        if (!is_finite_row(row, cols)) continue;
        finite++;
        for (size_t col = 0; col < cols; col++) {
            const double x = row[col];
            sums[col] += x;
            squares[col] += x * x;
            greatest = fabs(x) > greatest ? fabs(x) : greatest;
        }
    }
    for (size_t col = 0; finite > 0 && col < cols; col++) {
        const double mean = sums[col] / finite;
        offset += mean * mean;
        spread += squares[col] / finite - mean * mean;
    }
    const int is_small_batch = !part->is_for_few && !part->has_few_rows && search->request.queries <= ST_FEW_QUERIES;
    const int has_floats = !st_has_wide_vectors(search);
    if (is_small_batch && has_floats && search->request.metric == ST_NEAREST_L2)
        part->is_for_few = has_tight_clusters(searcher, rows / count, count, spread, squares);
    const int is_moved = search->request.metric == ST_NEAREST_L2 && !part->is_for_few && offset > spread;
    if (is_moved) greatest = sqrt(spread > 0 ? spread / (double)cols : 0);
    part->scale = st_scale_for(greatest);
    part->kernel_scale = search->is_wide ? 1 : part->scale;
    for (size_t col = 0; col < cols; col++) {
        const double mean = is_moved ? sums[col] / finite : 0;
        part->kernel_centre[col] = search->is_wide ? 0 : (float)mean;
        part->centre[col] = search->is_wide ? mean : (double)(float)mean;
    }
}

/*
 * Zeroes the columns of a panel whose offset is infinite. Their elements may be infinite or NaN, whereas zeros have a finite product with
 * every query, so that the column's value stays infinite.
 */
static void clear_columns(const st_filter_kernel *kernel, size_t depth, const float *offsets, float *panel) {
    for (size_t col = 0; col < kernel->cols; col++)
        if (isinf(offsets[col]))
            for (size_t term = 0; term < depth; term++) panel[term * kernel->cols + col] = 0;
}

/*
 * Returns the factor that normalizes a packed row: 0 for a row of zeros, and NaN if the norm is not finite. `squares` is the row's squared
 * norm as a float. If that is near underflow or overflow, the norm is computed again in double precision.
 */
static double factor_of(const st_searcher *searcher, size_t row, float squares) {
    const st_part *part = searcher->part;
    if (squares > 1e-25F && squares < 1e25F) return 1 / sqrt((double)squares);
    const double *elements = st_wide_row_at(searcher, searcher->numbers[row], searcher->wide);
    const double sum = st_squared_norm(part->search->exact, part->search->cols, elements);
    if (!isfinite(sum)) return (double)NAN;
    return sum == 0 ? 0 : 1 / (sqrt(sum) * (double)part->scale);
}

/* Whether a normalizing factor is safe to apply in float32. One that is too far from 1 would lose precision. */
static int is_usual(double factor) { return factor == 0 || (factor > 1e-18 && factor < 1e18); }

/* For cosine with precomputed squared norms: writes the factors that normalize the rows, and 0 for rows that no tile compares. */
static void factors_of(const st_searcher *searcher, size_t first, size_t count, float *factors) {
    const st_part *part = searcher->part;
    const double done = part->search->is_wide ? (double)part->scale : 1; /* wide rows have already been multiplied by this */
    for (size_t row = 0; row < count; row++) {
        const double square = part->squares[searcher->numbers[first + row]], factor = square == 0 ? 0 : 1 / (sqrt(square) * done);
        factors[row] = is_usual(factor) ? (float)factor : 0;
    }
}

/* The step after packing with those factors: sets each offset to 0, or to infinity for padding and rows that no tile compares. */
static void mark_cosine_outliers(const st_searcher *searcher, size_t first, size_t count, const float *factors, float *panel,
                                 float *offsets) {
    const st_filter_kernel *kernel = searcher->part->search->filter;
    int has_unusual = count < kernel->cols;
    for (size_t col = 0; col < kernel->cols; col++) {
        const int is_zero = factors[col] == 0;
        offsets[col] = col < count && (!is_zero || searcher->part->squares[searcher->numbers[first + col]] == 0) ? 0 : INFINITY;
        has_unusual |= is_zero;
    }
    /* Infinite elements became NaN. */
    if (has_unusual) clear_columns(kernel, searcher->part->search->cols, offsets, panel);
}

/*
 * For cosine: scales the packed rows of a panel to norm 1. On entry, `offsets` has their squared norms. Each is replaced by 0, or by
 * infinity for padding and for a row that cannot be normalized in float32, such as one with a NaN.
 */
static void normalise(const st_searcher *searcher, size_t first, size_t count, float *panel, float *offsets) {
    const st_filter_kernel *kernel = searcher->part->search->filter;
    float factors[ST_FILTER_COLS];
    for (size_t col = 0; col < kernel->cols; col++) {
        const double factor = col < count ? factor_of(searcher, first + col, offsets[col]) : (double)NAN;
        factors[col] = is_usual(factor) ? (float)factor : 0;
        offsets[col] = is_usual(factor) ? 0 : INFINITY;
    }
    clear_columns(kernel, searcher->part->search->cols, offsets, panel);
    kernel->stretch(searcher->part->search->cols, factors, panel);
}

/* A row is an outlier if its squared norm exceeds the mean by this factor, or is so large that products could overflow. */
enum { OUTLIER_RATIO = 64 };
static const float MAX_SQUARED_NORM = 1e30F;

/*
 * Returns the largest squared norm that does not count as an outlier. A single row with a large norm would loosen the error bound of its
 * whole chunk. So rows whose squared norm is more than OUTLIER_RATIO times the mean are compared exactly instead. The mean is then taken
 * again without them. Each such round excludes at most one in OUTLIER_RATIO rows.
 */
static float outlier_threshold(const float *squares, size_t count) {
    enum { MAX_ROUNDS = 8 };
    float most = MAX_SQUARED_NORM;
    for (int round = 0; round < MAX_ROUNDS; round++) {
        double sum = 0;
        size_t usual = 0;
        for (size_t i = 0; i < count; i++)
            if (squares[i] <= most) sum += (double)squares[i], usual++;
        const double bound = usual > 0 ? OUTLIER_RATIO * sum / (double)usual : 0;
        if (bound >= (double)most) break;
        most = (float)bound;
    }
    return most;
}

/* An upper bound on a norm whose squares may have underflowed. */
static double norm_above(const st_nearest_search *search, double squares) { return sqrt(squares + (double)search->cols * 0x1p-149); }

/* compute_offsets for the common chunk without a bias or outliers, in loops that vectorize. Returns 0 and changes nothing for any other. */
static int compute_plain_offsets(st_searcher *searcher, size_t count) {
    enum { CHAINS = 8 };
    const st_nearest_search *search = searcher->part->search;
    float *offsets = searcher->offsets, sums[CHAINS] = {0}, maxima[CHAINS] = {0}, sum = 0, largest = 0;
    if (searcher->part->bias != NULL || count % CHAINS != 0) return 0;
    for (size_t row = 0; row < count; row += CHAINS)
        for (size_t i = 0; i < CHAINS; i++) {
            sums[i] += offsets[row + i];
            maxima[i] = maxima[i] > offsets[row + i] ? maxima[i] : offsets[row + i];
        }
    for (size_t i = 0; i < CHAINS; i++) {
        sum += sums[i];
        if (maxima[i] > largest) largest = maxima[i];
    }
    if (!(sum < MAX_SQUARED_NORM && largest * (float)count <= OUTLIER_RATIO * sum)) return 0;
    const float share = search->request.metric == ST_NEAREST_L2 ? 0.5F : 0;
    for (size_t row = 0; row < count; row++) offsets[row] *= share;
    searcher->longest = norm_above(search, (double)largest);
    searcher->highest = (double)largest * (double)share;
    return 1;
}

/*
 * For l2 and dot: replaces the squared norms in searcher->offsets by the terms that the tile kernel adds to the products. These are half
 * the squared norm for l2, the negated and scaled bias (or 0) for dot, and infinity for an outlier.
 */
static void compute_offsets(st_searcher *searcher, size_t count) {
    const st_part *part = searcher->part;
    const st_filter_kernel *kernel = part->search->filter;
    const float most = outlier_threshold(searcher->offsets, count);
    const double bias_scale = (double)part->scale * (double)searcher->query_scale;
    double longest = 0;
    for (size_t row = 0; row < count; row++) {
        float *offset = &searcher->offsets[row];
        const double square = (double)*offset;
        double added = 0;
        if (part->search->request.metric == ST_NEAREST_L2) added = square / 2;
        if (part->bias != NULL) added = -bias_scale * st_bias_at(part, searcher->numbers[row]);
        const int is_usual = *offset <= most && fabs(added) < 1e30;
        *offset = is_usual ? (float)added : INFINITY;
        if (!is_usual) continue;
        longest = square > longest ? square : longest;
        searcher->highest = fabs(added) > searcher->highest ? fabs(added) : searcher->highest;
    }
    searcher->longest = norm_above(part->search, longest);
    for (size_t row = 0; row < count; row += kernel->cols)
        clear_columns(kernel, part->search->cols, searcher->offsets + row, searcher->panels + row * part->search->cols);
}

int st_are_equal_rows(const st_part *part, uint32_t one, uint32_t other) {
    const st_nearest_request *request = &part->search->request;
    const int64_t size = part->search->element_size, stride = request->row_stride * size, step = request->col_stride * size;
    const char *a = st_part_row(part, one, stride), *b = st_part_row(part, other, stride);
    if (request->col_stride == 1) return memcmp(a, b, (size_t)(request->cols * size)) == 0;
    int64_t col = 0;
    while (col < request->cols && memcmp(a + col * step, b + col * step, (size_t)size) == 0) col++;
    return col == request->cols;
}

/*
 * Whether enough earlier rows equal this one that it cannot be in any result, since ties go to the lowest row numbers. No float comparison
 * could exclude it. A hash of the first, middle and last element selects a slot, which tracks its most frequent row by majority vote.
 */
static int is_superfluous(st_searcher *searcher, uint32_t number) {
    const st_part *part = searcher->part;
    const st_nearest_request *request = &part->search->request;
    const int64_t size = part->search->element_size;
    const char *row = st_part_row(part, number, request->row_stride * size);
    uint32_t hash = 0;
    for (int64_t i = 0; i < 3; i++) {
        uint64_t bits = 0;
        memcpy(&bits, row + i * (request->cols - 1) / 2 * request->col_stride * size, (size_t)size);
        hash = (hash ^ (uint32_t)bits ^ (uint32_t)(bits >> 32)) * 0x9e3779b1u;
    }
    st_repeated *like = &searcher->repeated[hash >> 26];
    if (like->copies == 0) {
        *like = (st_repeated){number, 1};
    } else if (!st_are_equal_rows(part, like->number, number)) {
        like->copies--;
    } else if (like->copies >= part->search->enough_copies) {
        return 1;
    } else {
        like->copies++;
    }
    return 0;
}

/* Looking for duplicates in a chunk costs as much as comparing a few queries. So it needs a full tile, and a sign of duplicates. */
static int looks_for_duplicates(const st_searcher *searcher, size_t rows) {
    const st_part *part = searcher->part;
    if (searcher->count < ST_FEW_TILE || part->bias != NULL || part->search->request.metric == ST_NEAREST_HAMMING) return 0;
    if (searcher->has_ties || !searcher->has_sampled) return 1;
    /* A run of equal rows, such as padding, may begin anywhere. */
    return rows >= 2 && st_are_equal_rows(part, searcher->numbers[rows - 2], searcher->numbers[rows - 1]);
}

size_t st_take_chunk(st_searcher *searcher, int64_t *at, int64_t end) {
    const st_part *part = searcher->part;
    const size_t all = st_searched_rows(&part->search->searched, at, end, part->chunk, searcher->rows);
    uint32_t *numbers = searcher->numbers;
    for (size_t row = 0; row < all; row++) numbers[row] = (uint32_t)(searcher->rows[row] - part->first);
    size_t count = all;
    if (looks_for_duplicates(searcher, all)) {
        count = 0;
        for (size_t row = 0; row < all; row++)
            if (!is_superfluous(searcher, numbers[row])) numbers[count++] = numbers[row];
    }
    searcher->has_sampled |= all > 0;
    /* Hashing a row costs about one exact comparison, and a dropped row saves at most one per query. st_tighten starts it again. */
    searcher->has_ties = (all - count) * searcher->count > all;
    searcher->longest = 1;
    searcher->highest = 0;
    searcher->outlier_count = 0;
    return count;
}

uintptr_t st_address_ahead(const st_nearest_search *search, const float *const *rows) {
    enum { MIN_DISTANCE = 4096 };
    const size_t count = search->filter->cols, row_bytes = search->cols * sizeof(float);
    const uintptr_t first = (uintptr_t)rows[0];
    /* The rows after scattered ones are unknown. */
    if ((uintptr_t)rows[count - 1] - first > (count + count / 8) * row_bytes) return first;
    return first + st_max(count / 2 * row_bytes, MIN_DISTANCE);
}

void st_fill_panels(st_searcher *searcher, size_t count) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const st_filter_kernel *kernel = search->filter;
    const int is_cosine = search->request.metric == ST_NEAREST_COSINE, is_measured = is_cosine && part->squares != NULL;
    float factors[ST_FILTER_COLS];
    for (size_t col = 0; col < kernel->cols; col++) factors[col] = part->kernel_scale;
    for (size_t first = 0; first < count; first += kernel->cols) {
        const float *rows[ST_FILTER_COLS];
        const size_t here = count - first < kernel->cols ? count - first : kernel->cols;
        float *panel = searcher->panels + first * search->cols, *offsets = searcher->offsets + first;
        st_rows_at(searcher, searcher->numbers + first, here, NULL, rows);
        for (size_t col = here; col < kernel->cols; col++) rows[col] = rows[0];
        if (is_measured) factors_of(searcher, first, here, factors);
        kernel->pack(search->cols, rows, st_address_ahead(search, rows), part->kernel_centre, factors, panel, offsets);
        if (is_measured)
            mark_cosine_outliers(searcher, first, here, factors, panel, offsets);
        else if (is_cosine)
            normalise(searcher, first, here, panel, offsets);
        for (size_t col = here; col < kernel->cols; col++) offsets[col] = INFINITY;
    }
    if (!is_cosine && compute_plain_offsets(searcher, count)) return;
    if (!is_cosine) compute_offsets(searcher, count);
    for (size_t row = 0; row < count; row++)
        if (isinf(searcher->offsets[row])) searcher->outliers[searcher->outlier_count++] = searcher->numbers[row];
}
