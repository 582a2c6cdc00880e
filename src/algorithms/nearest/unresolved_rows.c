/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * unresolved_rows.c - estimates the share of the rows that an l2 scan must compare exactly with a query.
 *
 * The error of the scan's floats grows with the spread of all rows. In dense groups that are far apart, it exceeds the distances within a
 * group, so a query's whole group passes the filter. With five groups of one size, the share is 0.2. The estimate is the share of sampled
 * pairs of a query and a row whose distance is below that error. Rows with NaN or infinity add to it, since every query meets them all.
 */
#include <math.h>

#include "nearest/box_tree.h"
#include "nearest/shortlists.h"
#include "rank/element_number.h"

/* Sampled query i is paired with the SHIFTS sampled rows after row i, cyclically. Row i is paired with the last of these. */
enum { SHIFTS = 23, SAMPLES = 2 * SHIFTS + 1 };

/* The scan sets rare outliers aside, so this many in the sample do not count toward the spread. */
enum { MAX_OUTLIERS = 2 };

/* In one column, the floats resolve only about 2^-8 of the spread. That share is too small for the sample to measure. */
static const double MIN_SHARE_IN_ONE_COLUMN = 0.008;

/* A row that is not finite enters no shortlist, so it costs only this fraction of another unresolved row. */
static const double NON_FINITE_WEIGHT = 0.4;

/* Squared distances. They are NaN if a row is left out or not finite. */
typedef struct sampled_pairs {
    double of_queries[SHIFTS][SAMPLES], of_rows[SAMPLES];
    int is_non_finite[SAMPLES]; /* of each row; 0 if it is left out */
} sampled_pairs;

static double squared(double x) { return x * x; }

static double query_element(const st_nearest_search *search, size_t query, size_t col) {
    const int64_t offset = (int64_t)query * search->request.query_stride + (int64_t)col * search->request.query_col_stride;
    return st_element_load(search->query_dtype, search->queries + offset * search->query_element_size);
}

/* Adds to the distances one column at a time, which needs no copy of the sample. */
static void measure_pairs(const st_part *part, st_row_span span, sampled_pairs *pairs) {
    const st_nearest_search *search = part->search;
    size_t queries[SAMPLES];
    int64_t rows[SAMPLES];
    int is_left_out[SAMPLES];
    for (size_t i = 0; i < SAMPLES; i++) {
        queries[i] = st_sample_at(i, SAMPLES, (size_t)search->request.queries);
        rows[i] = st_span_row(span, st_sample_at(i, SAMPLES, span.count));
        is_left_out[i] = st_row_list_has(&search->searched.leave_out, rows[i]);
    }

    for (size_t col = 0; col < search->cols; col++) {
        double q[SAMPLES], x[2 * SAMPLES];
        for (size_t i = 0; i < SAMPLES; i++) {
            const double element = st_part_element(part, rows[i], col);
            x[i] = x[SAMPLES + i] = is_left_out[i] || isinf(element) ? (double)NAN : element;
            pairs->is_non_finite[i] |= !is_left_out[i] && !isfinite(element);
            q[i] = query_element(search, queries[i], col);
        }

        for (size_t i = 0; i < SAMPLES; i++) pairs->of_rows[i] += squared(x[i + SHIFTS] - x[i]);
        for (size_t shift = 0; shift < SHIFTS; shift++)
            for (size_t i = 0; i < SAMPLES; i++) pairs->of_queries[shift][i] += squared(x[i + 1 + shift] - q[i]);
    }
}

/* Returns the greatest of the rows' distances without those of the outliers. Each row has two. */
static double usual_diameter(const double distances[SAMPLES]) {
    enum { KEPT = 2 * MAX_OUTLIERS + 1 };
    double greatest[KEPT] = {0}; /* descending */
    for (size_t i = 0; i < SAMPLES; i++) {
        if (!(distances[i] > greatest[KEPT - 1])) continue;
        size_t position = KEPT - 1;
        for (; position > 0 && greatest[position - 1] < distances[i]; position--) greatest[position] = greatest[position - 1];
        greatest[position] = distances[i];
    }
    return greatest[KEPT - 1];
}

/* Counts the sampled rows that are not finite, without the duplicates that the scan would drop. */
static size_t count_non_finite(const st_part *part, st_row_span span, const sampled_pairs *pairs) {
    const int drops_duplicates = part->search->enough_copies != SIZE_MAX;
    size_t count = 0;
    uint32_t previous = 0;
    for (size_t i = 0; i < SAMPLES; i++) {
        if (!pairs->is_non_finite[i]) continue;
        const uint32_t number = (uint32_t)(st_span_row(span, st_sample_at(i, SAMPLES, span.count)) - part->first);
        count += count == 0 || !drops_duplicates || !st_are_equal_rows(part, previous, number);
        previous = number;
    }
    return count;
}

double st_unresolved_share(const st_part *part) {
    const st_row_span span = st_searched_span(&part->search->searched, part->first, part->end);
    if (span.count < SAMPLES) return 0;

    sampled_pairs pairs = {.of_rows = {0}};
    measure_pairs(part, span, &pairs);

    /* Squared distances within 4 e of the k-th pass the filter. This is about 4 e of st_tile_error_of, for a query like the rows. */
    const double squared_length = usual_diameter(pairs.of_rows) / 2;
    const double error = squared_length * st_error_after(6 * (double)part->search->cols + 120);

    /* Rows that equal a query do not count, because the scan drops their duplicates. */
    size_t unresolved = 0;
    for (size_t shift = 0; shift < SHIFTS; shift++)
        for (size_t i = 0; i < SAMPLES; i++) unresolved += pairs.of_queries[shift][i] > 0 && pairs.of_queries[shift][i] < error;

    const double non_finite = NON_FINITE_WEIGHT * (double)count_non_finite(part, span, &pairs);
    const double share = ((double)unresolved / SHIFTS + non_finite) / SAMPLES;
    return part->search->cols == 1 ? fmax(share, MIN_SHARE_IN_ONE_COLUMN) : share;
}
