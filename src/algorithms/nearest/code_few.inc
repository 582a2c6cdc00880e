/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_few.inc - scans codes for a few queries, four rows at a time. The including file defines multiply_few. */
#include <string.h>

#include "base/inline.h"
#include "base/min_max.h"
#include "nearest/code_kernels.h"
#include "nearest/filter_kernels.h"

enum { FEW_ROWS = 4, CACHE_LINE = 64, PREFETCH_DISTANCE = 4096 };

typedef int32_t four_ints __attribute__((vector_size(16)));
typedef float four_floats __attribute__((vector_size(16)));

/* Computes Q.X for four rows and `count` queries, 1 or 2, from `query` on. Unless ahead is NULL, prefetches the four codes that it lists.
 */
INLINE void multiply_few(const st_code_scan *scan, const uint8_t *const *rows, const uintptr_t *ahead, size_t query, size_t count,
                         four_ints *products);

INLINE size_t code_size(const st_code_scan *scan) { return scan->depth + sizeof(st_code_terms); }

/* The code of the scan's row i. The last row also fills the rest of its tile. */
INLINE const uint8_t *code_at(const st_code_scan *scan, size_t i) {
    return scan->codes + scan->numbers[i < scan->rows ? i : scan->rows - 1] * code_size(scan);
}

/* The address to prefetch for row i. After the scan's last row, it guesses that the next scan has the same pattern. */
INLINE uintptr_t address_ahead(const st_code_scan *scan, size_t i) {
    if (i < scan->rows) return (uintptr_t)code_at(scan, i);
    return (uintptr_t)code_at(scan, i - scan->rows) + scan->span * code_size(scan);
}

INLINE void prefetch(uintptr_t address) { __builtin_prefetch((const void *)address); /* NOLINT(performance-no-int-to-ptr) */ }

INLINE st_code_terms terms_of(const st_code_scan *scan, const uint8_t *code) {
    st_code_terms terms;
    memcpy(&terms, code + scan->depth, sizeof terms);
    return terms;
}

/* Adds the scan's row i to a query's candidates, unless either is padding. Returns the number added. */
INLINE size_t add_candidate(const st_code_scan *scan, size_t query, size_t i, float bound) {
    const float negated = -bound;
    uint32_t bits;
    if (i >= scan->rows || query >= scan->queries) return 0;
    memcpy(&bits, &negated, sizeof bits);
    scan->candidates[query * scan->capacity + scan->counts[query]++] = (st_narrow)st_filter_key(bits) << 32 | scan->numbers[i];
    return 1;
}

/* Evaluates the bound for four rows from `first` on, and `count` queries. */
INLINE size_t filter_few(const st_code_scan *scan, size_t first, const uint8_t *const *rows, const uintptr_t *ahead, size_t query,
                         const size_t count) {
    four_ints products[2];
    size_t added = 0;
    multiply_few(scan, rows, ahead, query, count, products);
    const st_code_terms a = terms_of(scan, rows[0]), b = terms_of(scan, rows[1]), c = terms_of(scan, rows[2]), d = terms_of(scan, rows[3]);
    const four_floats scales = {a.scale, b.scale, c.scale, d.scale}, lengths = {a.length, b.length, c.length, d.length};
    const four_floats errors = {a.error, b.error, c.error, d.error}, offsets = {a.offset, b.offset, c.offset, d.offset};
    for (size_t i = query; i < query + count; i++) {
        const four_floats bounds =
            (__builtin_convertvector(products[i - query], four_floats) * scales * scan->scales[i] + offsets * scan->weights[i]) +
            (lengths * scan->errors[i] + errors * scan->norms[i]);
        const four_ints is_below = bounds < scan->limits[i];
        uint64_t halves[2];
        memcpy(halves, &is_below, sizeof halves);
        if ((halves[0] & halves[1]) == UINT64_MAX) continue;
        for (size_t row = 0; row < FEW_ROWS; row++)
            if (!is_below[row]) added += add_candidate(scan, i, first + row, bounds[row]);
    }
    return added;
}

static size_t scan_few(const st_code_scan *scan) {
    const size_t distance = st_round_up(1 + PREFETCH_DISTANCE / code_size(scan), FEW_ROWS);
    size_t added = 0;
    for (size_t first = 0; first < scan->rows && added <= scan->budget; first += FEW_ROWS) {
        const uint8_t *rows[FEW_ROWS];
        uintptr_t ahead[FEW_ROWS];
        for (size_t row = 0; row < FEW_ROWS; row++) {
            rows[row] = code_at(scan, first + row);
            ahead[row] = address_ahead(scan, first + row + distance);
        }
        size_t query = 2 - scan->queries % 2;
        added += query == 1 ? filter_few(scan, first, rows, ahead, 0, 1) : filter_few(scan, first, rows, ahead, 0, 2);
        for (; query < scan->queries; query += 2) added += filter_few(scan, first, rows, NULL, query, 2);
    }
    return added;
}
