/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * merge.c - the k first of the union of partial selections.
 *
 * Parts in rank order, as selections leave them, are merged two at a time into the output, from its far end. Halving finds how many
 * of the k first come from A and how many from B; then the later of both parts' last entries goes to the last free place. That place
 * is never before an entry of A that is still to be read, so that A may be the output itself:
 *
 *     A, the output: 1 4 6 9     B: 2 3 5 8     k = 4: two of A, two of B
 *     1 4 . 4    1 4 3 4    1 2 3 4
 *
 * Nothing is allocated. Other parts, and output in the order of indices, are gathered, selected and sorted.
 */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "rank/carried.h"
#include "rank/order.h"
#include "rank/streaming.h"
#include "spiraltorch/rank.h"

enum { BLOCK = 512 }; /* entries that are looked at together */

/* Entries in rank order: of a part, or of the output as far as it is merged. */
typedef struct ranked {
    const char *values;
    const int64_t *indices;
    size_t count;
} ranked;

/* The functions of a hot loop get the width of an element as a constant. */
#define FOR_ONE_WIDTH static inline __attribute__((always_inline))

FOR_ONE_WIDTH uint64_t element_at(const ranked *from, size_t i, uint32_t bits) {
    uint64_t element = 0;
    memcpy(&element, from->values + i * (bits / 8), bits / 8);
    return element;
}

FOR_ONE_WIDTH uint64_t key_at(const st_order *order, const ranked *from, size_t i, uint32_t bits) {
    return st_key_of(order, element_at(from, i, bits));
}

/* The order with its width as a constant. */
FOR_ONE_WIDTH st_order order_of_width(const st_order *order, uint32_t bits) {
    st_order same = *order;
    same.bits = bits;
    same.mask = UINT64_MAX >> (64 - bits);
    return same;
}

/* Whether a's entry i comes before b's entry j. */
FOR_ONE_WIDTH int is_before(const st_order *order, const ranked *a, size_t i, const ranked *b, size_t j, uint32_t bits) {
    const uint64_t key_a = key_at(order, a, i, bits), key_b = key_at(order, b, j, bits);
    if (__builtin_expect(key_a == key_b, 0)) return a->indices[i] < b->indices[j];
    return key_a < key_b;
}

/* How many of the `count` first entries of the union are a's. */
FOR_ONE_WIDTH size_t share_of(const st_order *order, const ranked *a, const ranked *b, size_t count, uint32_t bits) {
    size_t low = count > b->count ? count - b->count : 0, high = count < a->count ? count : a->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (is_before(order, a, middle, b, count - middle - 1, bits))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Writes the `count` first entries of the union; values and indices may be NULL, or those of a. */
FOR_ONE_WIDTH void merge_of_width(const st_order *any, const ranked *a, const ranked *b, size_t count, char *values, int64_t *indices,
                                  uint32_t bits) {
    const st_order order = order_of_width(any, bits);
    size_t of_a = share_of(&order, a, b, count, bits), of_b = count - of_a;
    while (of_a > 0 && of_b > 0) {
        const uint64_t last_a = element_at(a, of_a - 1, bits), last_b = element_at(b, of_b - 1, bits);
        const uint64_t index_a = (uint64_t)a->indices[of_a - 1], index_b = (uint64_t)b->indices[of_b - 1];
        const uint64_t key_a = st_key_of(&order, last_a), key_b = st_key_of(&order, last_b);
        size_t a_is_later = key_a > key_b;
        if (__builtin_expect(key_a == key_b, 0)) a_is_later = index_a > index_b;
        /* The choice is a mask: a branch would be guessed wrong half of the time. */
        const uint64_t chosen = (uint64_t)0 - a_is_later, element = last_b ^ ((last_a ^ last_b) & chosen);
        const size_t to = of_a + of_b - 1;
        if (values != NULL) memcpy(values + to * (bits / 8), &element, bits / 8);
        if (indices != NULL) indices[to] = (int64_t)(index_b ^ ((index_a ^ index_b) & chosen));
        of_a -= a_is_later;
        of_b -= 1 - a_is_later;
    }
    const ranked *rest = of_a > 0 ? a : b;
    const size_t left = of_a + of_b;
    if (values != NULL && left > 0) memmove(values, rest->values, left * (bits / 8));
    if (indices != NULL && left > 0) memmove(indices, rest->indices, left * sizeof *indices);
}

static void merge_two(const st_order *order, const ranked *a, const ranked *b, size_t count, char *values, int64_t *indices) {
    switch (order->bits) {
        case 8: merge_of_width(order, a, b, count, values, indices, 8); break;
        case 16: merge_of_width(order, a, b, count, values, indices, 16); break;
        case 32: merge_of_width(order, a, b, count, values, indices, 32); break;
        default: merge_of_width(order, a, b, count, values, indices, 64); break;
    }
}

/* Whether entries come one after the other, as the C type itself compares; never where one of them is NaN. Equal ones are rare. */
#define DEFINE_RISES(NAME, TYPE)                                                                                                           \
    static int NAME(const TYPE *elements, const int64_t *indices, size_t count, int descending) {                                          \
        for (size_t i = 1; i < count; i++) {                                                                                               \
            const TYPE before = elements[i - (size_t)!descending], after = elements[i - (size_t)descending];                               \
            if (!(before < after) && !(before == after && indices[i - 1] < indices[i])) return 0;                                          \
        }                                                                                                                                  \
        return 1;                                                                                                                          \
    }
DEFINE_RISES(rises_f32, float)
DEFINE_RISES(rises_f64, double)
DEFINE_RISES(rises_i32, int32_t)
DEFINE_RISES(rises_i64, int64_t)
DEFINE_RISES(rises_u32, uint32_t)
DEFINE_RISES(rises_u64, uint64_t)

/* Narrow elements are mostly equal to others, and are left to the full comparison. */
static int rises(const st_merge_request *request, const ranked *part, size_t from, size_t to) {
    const void *elements = part->values + from * (size_t)st_dtype_size(request->dtype);
    const int64_t *indices = part->indices + from;
    switch (request->dtype) {
        case ST_F32: return rises_f32(elements, indices, to - from, request->descending);
        case ST_F64: return rises_f64(elements, indices, to - from, request->descending);
        case ST_I32: return rises_i32(elements, indices, to - from, request->descending);
        case ST_I64: return rises_i64(elements, indices, to - from, request->descending);
        case ST_U32: return rises_u32(elements, indices, to - from, request->descending);
        case ST_U64: return rises_u64(elements, indices, to - from, request->descending);
        default: return 0;
    }
}

/* Whether entries [from, to) come after those before them, with no NaN where that is an error. */
FOR_ONE_WIDTH int continues_of_width(const st_order *any, const ranked *part, size_t from, size_t to, int nan_is_error, uint32_t bits) {
    const st_order order = order_of_width(any, bits);
    uint64_t before = from > 0 ? key_at(&order, part, from - 1, bits) : 0;
    for (size_t i = from; i < to; i++) {
        const uint64_t key = key_at(&order, part, i, bits);
        if (key <= before && i > 0 && (key < before || part->indices[i] < part->indices[i - 1])) return 0;
        if (nan_is_error && key == order.nan_key) return 0;
        before = key;
    }
    return 1;
}

static int continues(const st_order *order, const ranked *part, size_t from, size_t to, int nan_is_error) {
    switch (order->bits) {
        case 8: return continues_of_width(order, part, from, to, nan_is_error, 8);
        case 16: return continues_of_width(order, part, from, to, nan_is_error, 16);
        case 32: return continues_of_width(order, part, from, to, nan_is_error, 32);
        default: return continues_of_width(order, part, from, to, nan_is_error, 64);
    }
}

/* Whether a part is in rank order, with no filler in it, and no NaN where that is an error. */
static int is_ranked(const st_merge_request *request, const st_order *order, const ranked *part) {
    const int nan_is_error = request->nan_rule == ST_NAN_ERROR && order->infinity != UINT64_MAX;
    for (size_t from = 0; from < part->count; from += BLOCK) {
        const size_t to = part->count - from < BLOCK ? part->count : from + BLOCK, first = from > 0 ? from - 1 : 0;
        int64_t signs = 0;
        for (size_t i = from; i < to; i++) signs |= part->indices[i];
        if (signs < 0) return 0;
        if (to - first > 1 && rises(request, part, first, to)) continue;
        if (!continues(order, part, from, to, nan_is_error)) return 0;
    }
    return 1;
}

/* A part's entries up to the filler that ends it, found by halving. */
static ranked ranked_part(const st_merge_request *request, int32_t part) {
    size_t low = 0, high = (size_t)request->widths[part];
    const int64_t *indices = request->indices[part];
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (indices[middle] >= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return (ranked){request->values[part], indices, low};
}

/*
 * Whether the parts can be merged two at a time: all in rank order, filler at their ends alone, and not so many narrow ones that the
 * output would be moved again and again.
 */
static int can_merge(const st_merge_request *request, const st_order *order, const void *values, const int64_t *indices) {
    if (request->order == ST_UNSORTED || (request->parts > 2 && (values == NULL || indices == NULL))) return 0;
    const size_t k = (size_t)request->k;
    size_t total = 0, moved = 0;
    for (int32_t i = 0; i < request->parts; i++) {
        const ranked part = ranked_part(request, i);
        for (size_t j = part.count; j < (size_t)request->widths[i]; j++)
            if (part.indices[j] >= 0) return 0;
        if (!is_ranked(request, order, &part)) return 0;
        total += part.count;
        moved += total < k ? total : k;
    }
    return moved / 8 <= total;
}

/* Merges parts in rank order into the output, which may be one of them; returns how many entries it has. */
static size_t merge_ranked(const st_merge_request *request, const st_order *order, char *values, int64_t *indices) {
    const size_t k = (size_t)request->k;
    ranked merged = {0};
    int32_t first = request->parts > 1 ? 0 : -1; /* or the part that is the output: it must be read before it is written */
    for (int32_t i = 1; i < request->parts; i++)
        if (request->widths[i] > 0 && (request->values[i] == values || request->indices[i] == indices)) first = i;
    if (first >= 0) merged = ranked_part(request, first);
    for (int32_t i = 0; i < request->parts; i++) {
        if (i == first) continue;
        const ranked part = ranked_part(request, i);
        const size_t count = merged.count + part.count < k ? merged.count + part.count : k;
        merge_two(order, &merged, &part, count, values, indices);
        merged = (ranked){values, indices, count};
    }
    return merged.count;
}

/* Appends the entries of one part, up to `total` of all: widths may have changed since they were added up. */
static st_status gather(const st_merge_request *request, const st_order *order, int32_t part, size_t total, st_carried *entries,
                        size_t *count) {
    const size_t size = order->bits / 8;
    const char *values = request->values[part];
    const int64_t *indices = request->indices[part];
    for (int64_t i = 0; i < request->widths[part] && *count < total; i++) {
        if (indices[i] < 0) continue;
        const uint64_t bits = st_element_bits(values + (size_t)i * size, order->bits);
        if (request->nan_rule == ST_NAN_ERROR && (bits & (order->mask >> 1)) > order->infinity)
            return st_fail(ST_E_NAN, "values[%d]: element %lld is NaN, and the NaN policy is error", part, (long long)i);
        entries[(*count)++] = (st_carried){st_key_of(order, bits), (uint64_t)indices[i], bits};
    }
    return ST_OK;
}

/* Merges parts in any order; *merged is how many entries the output has. */
static st_status merge_gathered(const st_host *host, const st_merge_request *request, const st_order *order, void *values, int64_t *indices,
                                size_t *merged) {
    size_t total = 0, bytes = 0, count = 0;
    for (int32_t part = 0; part < request->parts; part++)
        if (!st_add_size(total, (size_t)request->widths[part], &total)) total = SIZE_MAX;
    if (!st_multiply_size(total, sizeof(st_carried), &bytes)) return st_fail(ST_E_MEMORY, "widths: the parts do not fit in memory");
    st_carried *entries = st_allocate(host, bytes);
    if (entries == NULL && bytes > 0) return st_fail(ST_E_MEMORY, "no memory for %zu entries", total);
    st_status status = ST_OK;
    for (int32_t part = 0; part < request->parts && status == ST_OK; part++) status = gather(request, order, part, total, entries, &count);
    if (status == ST_OK) {
        *merged = (size_t)request->k < count ? (size_t)request->k : count;
        if (*merged > 0) st_carried_window(entries, count, 0, *merged, request->order == ST_UNSORTED, 0);
        st_carried_emit(entries, *merged, order->bits, 0, values, indices);
    }
    st_release(host, entries, bytes);
    return status;
}

st_status st_merge_partials(const st_host *host, const st_merge_request *request, void *values, int64_t *indices) {
    if (request->k == 0) return ST_OK;
    const size_t k = (size_t)request->k, size = (size_t)st_dtype_size(request->dtype);
    const st_order order = st_order_of(request->dtype, request->descending, request->nan_rule);
    size_t merged = 0;
    if (can_merge(request, &order, values, indices)) {
        merged = merge_ranked(request, &order, values, indices);
    } else {
        const st_status status = merge_gathered(host, request, &order, values, indices, &merged);
        if (status != ST_OK) return status;
    }
    if (values != NULL) memset((char *)values + merged * size, 0, (k - merged) * size);
    for (size_t i = merged; indices != NULL && i < k; i++) indices[i] = -1;
    return ST_OK;
}
