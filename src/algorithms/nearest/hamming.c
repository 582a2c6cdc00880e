/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * hamming.c - searches packed bits. The distances are exact integers, so no row is compared twice.
 *
 * With AVX2 or AVX-512, several queries share a chunk that is transposed into panels: see bit_panel_kernels.h. Otherwise each query is
 * compared with the rows in place, by population counts.
 */
#include <string.h>

#include "base/dispatch.h"
#include "base/inline.h"
#include "base/method_switches.h"
#include "base/min_max.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "nearest/bit_panel_kernels.h"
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

static st_wide ranked_row(const st_nearest_search *search, int64_t row, uint64_t distance) {
    return (st_wide){st_key_of_value(search, (double)distance), (uint64_t)row};
}

/* The best rows of a query of the group, or NULL in a radius search. */
static st_best *best_of(const st_searcher *searcher, size_t query) {
    return searcher->part->search->is_within ? NULL : &searcher->best[query];
}

/* Returns a vector's bytes, copied to `space` unless they are contiguous. */
static const char *contiguous(const char *from, int64_t stride, size_t count, char *space) {
    if (stride == 1) return from;
    for (size_t i = 0; i < count; i++) space[i] = from[(int64_t)i * stride];
    return space;
}

/* The same for a query of the search. */
static const char *contiguous_query(const st_nearest_search *search, size_t query, char *space) {
    const st_nearest_request *request = &search->request;
    return contiguous(search->queries + (int64_t)query * request->query_stride, request->query_col_stride, search->cols, space);
}

/* ---- rows in place -------------------------------------------------------------------------------------------------------------- */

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
        st_keep_row(searcher, ranked_row(search, part->first + numbers[i], distance), best);
    }
}

void st_compare_bits(st_searcher *searcher, size_t query, const uint32_t *numbers, size_t count, st_best *best) {
    static const uint32_t only_row = 0;
    const st_part *part = searcher->part;
    const st_nearest_request *request = &part->search->request;
    const size_t bytes = part->search->cols;
    st_bit_rows rows = {.query = contiguous_query(part->search, query, (char *)searcher->query),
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

/* ---- panels --------------------------------------------------------------------------------------------------------------------- */

/* The transposition uses SIMD only for rows of at least this many bytes, so shorter rows are padded. */
enum { SQUARE_BYTES = 16 };

/* NULL if the instruction set has none. */
static const st_bit_panel_kernel *panel_kernel_of(const st_nearest_search *search) {
    return ST_FOR_ISA(search->resources->isa, NULL, NULL, &st_bit_panels_avx2, &st_bit_panels_avx512);
}

static size_t padded_bytes(const st_nearest_search *search) { return st_max(search->cols, SQUARE_BYTES); }

void st_plan_bit_panels(st_part *part) {
    const st_nearest_search *search = part->search;
    if (panel_kernel_of(search) == NULL || search->request.queries < ST_BIT_TILE || search->cols > ST_MAX_BIT_ROW_BYTES) return;
    part->chunk = st_round_up(part->chunk, ST_MAX_BIT_PANEL_ROWS);
    /* The padding of the last panel's rows is transposed too. One more panel holds the gathered rows. */
    part->bit_panel_bytes = part->chunk * search->cols + ST_MAX_BIT_PANEL_ROWS * (SQUARE_BYTES + padded_bytes(search));
}

/* Copies rows in pieces of a constant size, of which the last may overlap the one before it. A piece of 1 allows any column stride. */
INLINE void copy_rows(size_t piece, const st_part *part, const uint32_t *numbers, size_t count, char *to) {
    const st_part source = *part; /* which the stores cannot change */
    const int64_t row_stride = part->search->request.row_stride, col_stride = piece == 1 ? part->search->request.col_stride : 1;
    const size_t last = part->search->cols - piece, to_stride = padded_bytes(part->search);
    for (size_t i = 0; i < count; i++, to += to_stride) {
        const char *row = st_part_row(&source, numbers[i], row_stride);
        for (size_t at = 0; at < last; at += piece) memcpy(to + at, row + (int64_t)at * col_stride, piece);
        memcpy(to + last, row + (int64_t)last * col_stride, piece);
    }
}

/* Copies rows to a stride of padded_bytes. For short rows, a call of memcpy would take longer than the search. */
static void gather_rows(const st_part *part, const uint32_t *numbers, size_t count, char *to) {
    const size_t run = part->search->request.col_stride == 1 ? part->search->cols : 1; /* contiguous bytes */
    if (run >= 16)
        copy_rows(16, part, numbers, count, to);
    else if (run >= 8)
        copy_rows(8, part, numbers, count, to);
    else if (run >= 4)
        copy_rows(4, part, numbers, count, to);
    else
        copy_rows(1, part, numbers, count, to);
}

/*
 * Transposes the chunk's rows into panels of `height` rows, and fills the last with rows of zeros. The padding of short rows lands behind
 * their panel, where the next one overwrites it.
 */
static void fill_panels(st_searcher *searcher, size_t rows, size_t height) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const st_nearest_request *request = &search->request;
    const st_quantile_kernels *kernels = st_quantile_kernels_for(search->resources->isa);
    const size_t bytes = search->cols, padded = padded_bytes(search);
    const int is_matrix = part->table == NULL && request->col_stride == 1 && bytes == padded;
    char *const panels = (char *)searcher->panels, *const gathered = panels + part->bit_panel_bytes - height * padded;
    for (size_t first = 0; first < rows; first += height) {
        const uint32_t *numbers = searcher->numbers + first;
        const size_t count = st_min(rows - first, height);
        const char *from = gathered;
        ptrdiff_t stride = (ptrdiff_t)padded;
        if (is_matrix && count == height && numbers[height - 1] - numbers[0] == height - 1) {
            from = st_part_row(part, numbers[0], request->row_stride);
            stride = (ptrdiff_t)request->row_stride;
        } else {
            gather_rows(part, numbers, count, gathered);
            memset(gathered + count * padded, 0, (height - count) * padded);
        }
        kernels->transpose[0](from, stride, height, padded, panels + first * bytes, (ptrdiff_t)height);
    }
}

/* ---- hits ----------------------------------------------------------------------------------------------------------------------- */

/*
 * From this k on, a query's hits go to its shortlist, because selecting in it now and then is faster than a heap (on Zen 5). An entry has
 * the distance in its high half. After a selection, `checked` is k, and the k-th best entry stays at position k - 1.
 */
enum { MIN_SHORTLIST_K = 4 };

static void prune(const st_nearest_search *search, st_shortlist *list) {
    search->select(list->entries, list->count, search->k);
    list->count = list->checked = search->k;
}

/* limit_of for a query of the group, lowered by its shortlist, for rows from the part's row `number` on. */
static int16_t tile_limit(const st_searcher *searcher, size_t query, uint32_t number) {
    const st_part *part = searcher->part;
    const st_shortlist *list = &searcher->lists[query];
    const uint64_t of_best = limit_of(part->search, best_of(searcher, query), part->first + number);
    const size_t limit = of_best < INT16_MAX ? (size_t)of_best : INT16_MAX;
    if (list->checked == 0) return (int16_t)limit;
    const st_narrow worst = list->entries[list->checked - 1];
    return (int16_t)st_min(limit, (size_t)(worst >> 32) + (number < (uint32_t)worst ? 1 : 0));
}

/* Keeps a hit of a query of the group. Returns whether that may have lowered the query's limit. */
static int keep_hit(st_searcher *searcher, size_t query, uint32_t number, uint64_t distance) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    if (search->is_within || search->k < MIN_SHORTLIST_K) {
        st_keep_row(searcher, ranked_row(search, part->first + number, distance), best_of(searcher, query));
        return !search->is_within;
    }

    if (st_has_own_rows(search) && !st_is_own_row(search, searcher->taken, part->first + number)) return 0;
    st_shortlist *list = &searcher->lists[query];
    list->entries[list->count++] = distance << 32 | number;
    if (list->count < part->capacity) return 0;
    prune(search, list);
    return 1;
}

/* Keeps the hits of a query of the group among a panel's first `count` rows, and lowers its limit. */
static void keep_hits(st_searcher *searcher, size_t query, const st_bit_hits *hits, const uint32_t *numbers, size_t count, int16_t *limit) {
    searcher->taken = searcher->first + query;
    for (size_t word = 0; word * 64 < count; word++) {
        for (uint64_t bits = hits->rows[word]; bits != 0; bits &= bits - 1) {
            const size_t row = word * 64 + (size_t)__builtin_ctzll(bits);
            if (row >= count) break;
            const int16_t distance = hits->distances[row % 2][row / 2];
            if (distance >= *limit) continue; /* an earlier hit has lowered it */
            if (keep_hit(searcher, query, numbers[row], (uint64_t)distance)) *limit = tile_limit(searcher, query, numbers[row]);
        }
    }

    /* A small k has more spare entries than this, which would leave the limit loose for many panels. */
    st_shortlist *list = &searcher->lists[query];
    if (list->count < 2 * searcher->part->search->k) return;
    prune(searcher->part->search, list);
    *limit = tile_limit(searcher, query, numbers[count - 1]);
}

void st_settle_bits(st_searcher *searcher, size_t query) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    st_shortlist *list = &searcher->lists[query];
    if (list->count > search->k) prune(search, list);
    for (size_t i = 0; i < list->count; i++) {
        const st_narrow entry = list->entries[i];
        st_offer(&searcher->best[query], search->k, ranked_row(search, part->first + (uint32_t)entry, entry >> 32));
    }
    list->count = list->checked = 0;
}

/* ---- searching a chunk ---------------------------------------------------------------------------------------------------------- */

static void search_in_place(st_searcher *searcher, size_t rows, size_t query) {
    st_compare_bits(searcher, searcher->first + query, searcher->numbers, rows, best_of(searcher, query));
}

/* Compares the chunk's panels with up to ST_BIT_TILE queries of the group. */
static void search_tile(st_searcher *searcher, const st_bit_panel_kernel *kernel, size_t rows, const size_t *queries, size_t count) {
    const st_nearest_search *search = searcher->part->search;
    const size_t height = kernel->panel_rows;
    st_bit_tile tile = {.panels = (const uint8_t *)searcher->panels, .bytes = search->cols, .panel_count = (rows + height - 1) / height};
    for (size_t q = 0; q < count; q++) {
        char *space = (char *)searcher->query + q * search->cols; /* a query of doubles has space for eight of bytes */
        tile.queries[q] = (const uint8_t *)contiguous_query(search, searcher->first + queries[q], space);
        tile.limits[q] = tile_limit(searcher, queries[q], searcher->numbers[0]);
    }
    for (size_t q = count; q < ST_BIT_TILE; q++) tile.queries[q] = tile.queries[0]; /* their limit of 0 allows no hit */

    st_bit_hits hits[ST_BIT_TILE];
    for (size_t panel = kernel->scan(&tile, 0, hits); panel < tile.panel_count; panel = kernel->scan(&tile, panel + 1, hits)) {
        const size_t first = panel * height;
        for (size_t q = 0; q < count; q++)
            keep_hits(searcher, queries[q], &hits[q], searcher->numbers + first, st_min(rows - first, height), &tile.limits[q]);
    }
}

static void search_panels(st_searcher *searcher, const st_bit_panel_kernel *kernel, size_t rows) {
    ST_NOTE_PATH("nearest/bit_panels");
    fill_panels(searcher, rows, kernel->panel_rows);
    for (size_t query = 0; query < searcher->count;) {
        size_t queries[ST_BIT_TILE], count = 0;
        for (; query < searcher->count && count < ST_BIT_TILE; query++)
            if (searcher->roles[query] == ST_SCANNED) queries[count++] = query;
        if (count == 1) search_in_place(searcher, rows, queries[0]); /* a tile takes about as long as two queries in place */
        if (count > 1) search_tile(searcher, kernel, rows, queries, count);
    }
}

/* Whether the group has a full tile of scanned queries, and the chunk is large enough to repay the first panel, whose rows are all hits. */
static int panels_pay(const st_searcher *searcher, size_t rows, size_t height) {
    enum { MIN_CHUNK_BYTES = 4096 }; /* on Zen 5, nearest with k = 1 breaks even here, for rows of 4 to 16 bytes */
    if (rows < height / 2 || rows * padded_bytes(searcher->part->search) < MIN_CHUNK_BYTES) return 0;
    size_t scanned = 0;
    for (size_t query = 0; query < searcher->count && scanned < ST_BIT_TILE; query++) scanned += searcher->roles[query] == ST_SCANNED;
    return scanned == ST_BIT_TILE;
}

void st_search_bits(st_searcher *searcher, size_t rows) {
    const st_bit_panel_kernel *kernel = panel_kernel_of(searcher->part->search);
    const int has_panels = kernel != NULL && searcher->part->bit_panel_bytes > 0;
    if (has_panels && st_uses("nearest/bit_panels", panels_pay(searcher, rows, kernel->panel_rows))) {
        search_panels(searcher, kernel, rows);
        return;
    }
    for (size_t query = 0; query < searcher->count; query++)
        if (searcher->roles[query] == ST_SCANNED) search_in_place(searcher, rows, query);
}
