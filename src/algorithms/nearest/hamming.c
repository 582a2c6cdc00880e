/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hamming.c - searches packed bits. The distances are exact integers, so rows go straight to a query's best, without a shortlist. */
#include <string.h>

#include "base/dispatch.h"
#include "nearest/hamming_kernels.h"
#include "nearest/search_state.h"

/* The smallest distance that cannot be in the result, for rows from number `row` on. */
static uint64_t limit_of(const st_nearest_search *search, const st_best *best, int64_t row) {
    if (search->is_within) return search->radius < 0 ? 0 : search->radius < 0x1p62 ? (uint64_t)search->radius + 1 : UINT64_MAX;
    if (best->count < search->k) return UINT64_MAX;
    const uint64_t bits = st_bits_of(&search->order, best->rows[0].key);
    double worst;
    memcpy(&worst, &bits, sizeof worst);
    return (uint64_t)worst + ((uint64_t)row < best->rows[0].index ? 1 : 0); /* ties go to the lowest row */
}

/* `numbers` are the rows' numbers in the part. */
static void compare_rows(st_searcher *searcher, const st_bit_rows *rows, const uint32_t *numbers, st_best *best) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    st_hamming_kernel *const kernel = ST_FOR_ISA(search->resources->isa, st_hamming_portable,
                                                 ST_NEON_OR(st_hamming_neon, st_hamming_portable), st_hamming_avx2, st_hamming_avx2);
    for (size_t i = 0; i < rows->count; i++) {
        uint64_t distance;
        i = kernel(rows, i, limit_of(search, best, part->first + numbers[i]), &distance);
        if (i == rows->count) return;
        st_keep_row(searcher, (st_wide){st_key_of_value(search, (double)distance), (uint64_t)(part->first + numbers[i])}, best);
    }
}

/* Returns a vector's bytes, copied to `space` unless they are contiguous. */
static const char *contiguous(const char *from, int64_t stride, size_t count, char *space) {
    if (stride == 1) return from;
    for (size_t i = 0; i < count; i++) space[i] = from[(int64_t)i * stride];
    return space;
}

void st_compare_bits(st_searcher *searcher, size_t query, const uint32_t *numbers, size_t count, st_best *best) {
    static const uint32_t only_row = 0;
    const st_part *part = searcher->part;
    const st_nearest_request *request = &part->search->request;
    const size_t bytes = part->search->cols;
    const char *from = part->search->queries + (int64_t)query * request->query_stride;
    st_bit_rows rows = {.query = contiguous(from, request->query_col_stride, bytes, (char *)searcher->query),
                        .rows = part->rows,
                        .bytes = bytes,
                        .count = count,
                        .stride = request->row_stride,
                        .numbers = numbers};
    searcher->taken = query;
    if (request->col_stride == 1 && part->table == NULL) {
        compare_rows(searcher, &rows, numbers, best);
        return;
    }
    rows.count = 1;
    rows.numbers = &only_row;
    for (size_t i = 0; i < count; i++) {
        rows.rows = contiguous(st_part_row(part, numbers[i], request->row_stride), request->col_stride, bytes, searcher->packed);
        compare_rows(searcher, &rows, numbers + i, best);
    }
}

void st_search_bits(st_searcher *searcher, size_t rows) {
    const st_nearest_search *search = searcher->part->search;
    for (size_t query = 0; query < searcher->count; query++)
        if (searcher->roles[query] == ST_SCANNED)
            st_compare_bits(searcher, searcher->first + query, searcher->numbers, rows, search->is_within ? NULL : &searcher->best[query]);
}
