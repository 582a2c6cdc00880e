/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* product_rows.inc - sums rows of a sparse product, and collects their candidates. It follows product_candidates.inc, with its macros. */
#define ABSENT ((REAL) - 0.0)

typedef REAL NAME(reals) __attribute__((vector_size(VECTOR_BYTES), may_alias));

/* Adds the terms of a's entries [start, end). Lists their columns if is_listed is set. Returns their number, or -1 if invalid. */
INLINE int64_t NAME(accumulate)(const st_product *product, int is_64_bit, int64_t start, int64_t end, REAL *restrict sums,
                                KEY *restrict listed, int is_listed) {
    const st_csr *a = &product->a, b = product->b;
    const REAL *data = b.data;
    int64_t terms = 0, from, to;
    for (int64_t i = start; i < end; i++) {
        const REAL factor = ((const REAL *)a->data)[i];
        if (!read_row(&b, is_64_bit, st_csr_index(a->indices, a->index_dtype == ST_I64, i), &from, &to)) return -1;
        if (is_listed && to - from > product->max_listed - terms) return -1; /* another thread changed the matrices */
#pragma GCC unroll 2
        for (int64_t j = from; j < to; j++) {
            const int64_t column = st_csr_index(b.indices, is_64_bit, j);
            if ((uint64_t)column >= (uint64_t)b.cols) return -1;
            sums[column] += factor * data[j] + (REAL)0;
            if (is_listed) listed[terms++] = (KEY)column;
        }
    }
    return terms;
}

/* Makes the entries absent that a mask excludes: among the `terms` listed columns, or among all if `listed` is NULL. */
static void NAME(apply_mask)(const uint8_t *restrict mask, int excludes, int64_t cols, const KEY *listed, int64_t terms,
                             REAL *restrict sums) {
    if (listed == NULL) {
        for (int64_t column = 0; column < cols; column++) sums[column] = (mask[column] != 0) == excludes ? ABSENT : sums[column];
        return;
    }
    for (int64_t i = 0; i < terms; i++) {
        const REAL choices[] = {sums[listed[i]], ABSENT}; /* a branch would often be mispredicted */
        sums[listed[i]] = choices[(mask[listed[i]] != 0) == excludes];
    }
}

/* The same for either filter of a row. */
static void NAME(apply_filter)(const st_product *product, const st_product_scratch *scratch, int excludes, int64_t row, const KEY *listed,
                               int64_t terms) {
    const st_column_filter *filter = excludes ? &product->leave_out : &product->search;
    const int64_t cols = product->b.cols;
    uint8_t *marks = scratch->marks[excludes];
    REAL *sums = scratch->sums;
    if (filter->mask != NULL) {
        NAME(apply_mask)(filter->mask + row * filter->mask_stride, excludes, cols, listed, terms, sums);
    } else if (marks != NULL) {
        if (filter->ends != NULL) mark_list(filter, row, cols, 1, marks);
        NAME(apply_mask)(marks, excludes, cols, listed, terms, sums);
        if (filter->ends != NULL) mark_list(filter, row, cols, 0, marks);
    } else {
        int64_t start, end;
        read_list(filter, row, &start, &end);
        for (int64_t i = start; i < end; i++) {
            const int64_t column = filter->columns[i];
            if ((uint64_t)column < (uint64_t)cols) sums[column] = ABSENT;
        }
    }
}

INLINE void NAME(apply_filters)(const st_product *product, const st_product_scratch *scratch, int64_t row, const KEY *listed,
                                int64_t terms) {
    if (product->search.columns != NULL || product->search.mask != NULL) NAME(apply_filter)(product, scratch, 0, row, listed, terms);
    if (product->leave_out.columns != NULL || product->leave_out.mask != NULL) NAME(apply_filter)(product, scratch, 1, row, listed, terms);
}

/* Turns the listed columns into candidates with keys above `bound`. A repeated column is absent the second time. */
INLINE int64_t NAME(collect_listed)(const st_product_scratch *scratch, int64_t terms, KEY bound) {
    REAL *sums = scratch->sums;
    KEY *keys = scratch->keys, *columns = scratch->columns;
    int64_t count = 0;
    for (int64_t i = 0; i < terms; i++) {
        const KEY column = columns[i], key = NAME(key_of)(sums[column]);
        sums[column] = ABSENT;
        keys[count] = key;
        columns[count] = column;
        count += (key > bound) & (key != NAME(key_of)(ABSENT));
    }
    return count;
}

/* The lanes that are present and may exceed the limit. A limit of NaN excludes nothing. */
INLINE words NAME(may_exceed)(NAME(reals) sums, REAL limit) { return (words)(~KEEP_MASK(sums <= limit) & ((NAME(keys))sums != KEY_MIN)); }

/* Collects candidates with keys above `bound` from the whole accumulator. Columns ascend, so a tie with the k-th best loses. */
static int64_t NAME(collect_all)(const st_product_scratch *scratch, int64_t cols, int64_t k, KEY bound) {
    enum { BLOCK = 8 };
    const NAME(reals) cleared = (NAME(reals))((NAME(keys)){0} + KEY_MIN);
    KEY *keys = scratch->keys, *columns = scratch->columns;
    NAME(reals) *block = scratch->sums;
    REAL limit = NAME(value_of)(bound);
    int64_t count = 0;
    for (int64_t first = 0; first < cols; first += BLOCK * LANES, block += BLOCK) {
        words hits = {0};
        for (int i = 0; i < BLOCK; i++) hits |= NAME(may_exceed)(block[i], limit);
        for (int i = 0, has_hits = is_any_set(hits); has_hits && i < BLOCK; i++) {
            if (!is_any_set(NAME(may_exceed)(block[i], limit))) continue;
            for (int lane = 0; lane < LANES; lane++) {
                const KEY key = NAME(key_of)(block[i][lane]);
                keys[count] = key;
                columns[count] = (KEY)(first + i * LANES + lane);
                count += (key > bound) & (key != NAME(key_of)(ABSENT));
            }
            if (count < 2 * k + 4) continue;
            count = NAME(keep_best)(scratch, count, k);
            bound = keys[k - 1];
            limit = NAME(value_of)(bound);
        }
        for (int i = 0; i < BLOCK; i++) block[i] = cleared;
    }
    return count;
}

INLINE int NAME(row)(const st_product *product, int is_64_bit, const st_product_scratch *scratch, int64_t row, KEY bound) {
    const KEY *keys = scratch->keys, *columns = scratch->columns;
    const int64_t k = product->k;
    int64_t start, end, count;
    if (!read_row(&product->a, product->a.index_dtype == ST_I64, row, &start, &end)) return 0;
    int64_t terms = count_terms(product, is_64_bit, sizeof(REAL), start, end, product->max_listed);
    if (terms < 0) return 0;
    if (terms <= product->max_listed) {
        if ((terms = NAME(accumulate)(product, is_64_bit, start, end, scratch->sums, scratch->columns, 1)) < 0) return 0;
        NAME(apply_filters)(product, scratch, row, columns, terms);
        count = NAME(collect_listed)(scratch, terms, bound);
    } else {
        if (NAME(accumulate)(product, is_64_bit, start, end, scratch->sums, NULL, 0) < 0) return 0;
        NAME(apply_filters)(product, scratch, row, NULL, 0);
        count = NAME(collect_all)(scratch, product->b.cols, k, bound);
    }
    count = NAME(keep_best)(scratch, count, k);
    for (int64_t i = 0; i < k; i++) {
        ((REAL *)product->values)[row * k + i] = i < count ? NAME(value_of)(keys[i]) : 0;
        product->columns[row * k + i] = i < count ? columns[i] : -1;
    }
    return 1;
}

static int NAME(rows)(const st_product *product, st_product_scratch *scratch, int64_t first, int64_t end) {
    const KEY bound = product->threshold == -(double)INFINITY ? KEY_MIN : NAME(key_of)((REAL)product->threshold + (REAL)0);
    if (!scratch->is_cleared) {
        for (int64_t i = 0; i < product->b.cols + ST_PRODUCT_PADDING; i++) ((REAL *)scratch->sums)[i] = ABSENT;
        start_marks(&product->search, product->b.cols, scratch->marks[0]);
        start_marks(&product->leave_out, product->b.cols, scratch->marks[1]);
    }
    scratch->is_cleared = 1;
    for (int64_t row = first; row < end && scratch->is_cleared && !st_is_stopped(); row++)
        scratch->is_cleared =
            product->b.index_dtype == ST_I64 ? NAME(row)(product, 1, scratch, row, bound) : NAME(row)(product, 0, scratch, row, bound);
    return scratch->is_cleared;
}

#undef ABSENT
#undef LANES
#undef KEY_MAX
#undef KEY_MIN
#undef KEY
#undef REAL
#undef NAME
