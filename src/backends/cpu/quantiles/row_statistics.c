/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_statistics.c - order statistics of one row. The row is converted to keys, multiselect.inc finds the keys at the requested ranks, and
 * these are converted back. Only signed zeros and NaNs share keys, so those are looked up in the row.
 */
#include "cpu/quantiles/row_statistics.h"

#include <string.h>

#include "base/cancellation.h"
#include "rank/element_bits.h"
#include "spiraltorch/rank.h"

enum {
    CHUNK = 512, /* elements that are processed at a time, in a buffer on the stack */
    FEW = 128    /* rows of up to this many elements are simply sorted */
};

st_row_ranker st_row_ranker_of(const st_cpu_kernels *table, const st_pickers *pickers, st_dtype dtype, int32_t nan_rule) {
    const size_t size = (size_t)st_dtype_size(dtype);
    st_row_ranker ranker = {.pickers = *pickers, .order = st_order_of(dtype, 0, nan_rule), .size = size};
    ranker.as_bits = st_order_of(size == 8 ? ST_U64 : size == 4 ? ST_U32 : size == 2 ? ST_U16 : ST_U8, 0, ST_NAN_GREATEST);
    ranker.kernels = table;
    return ranker;
}

static const char *element_at(const st_row_ranker *ranker, const st_ranked_row *row, size_t column) {
    return row->elements + (ptrdiff_t)column * row->stride * (ptrdiff_t)ranker->size;
}

static size_t count_keys(const st_row_ranker *ranker, const st_ranked_row *row, const st_order *order, uint64_t low, uint64_t high) {
    return ranker->kernels->count(order, row->elements, row->stride, row->cols, low, high);
}

/*
 * Writes results [first, last), which all have the key of zero or all that of NaN. Such a key does not determine the element's bits, so
 * the elements are looked up in the row. As in a stable sort, equal keys rank in the order of their columns.
 */
static void write_ties(const st_row_ranker *ranker, const st_ranked_row *row, size_t first, size_t last) {
    const uint64_t key = row->found[first], zero = ranker->order.flip;
    if (key == zero) { /* usually all zeros of a row have the same sign, which makes the lookup unnecessary */
        const size_t minus = count_keys(ranker, row, &ranker->as_bits, ranker->order.negative_zero, ranker->order.negative_zero);
        const uint64_t bits = minus == 0 ? 0 : ranker->order.negative_zero;
        for (size_t i = first; i < last; i++) st_store_bits(ranker->size, bits, row->values + i * ranker->size);
        if (minus == 0 || minus == count_keys(ranker, row, &ranker->order, zero, zero)) return;
    }
    st_wide equals[CHUNK];
    size_t before = key == 0 ? 0 : count_keys(ranker, row, &ranker->order, 0, key - 1);
    for (size_t at = 0; at < row->cols && first < last; at += CHUNK) {
        const size_t length = row->cols - at < CHUNK ? row->cols - at : CHUNK;
        st_collection job = {&ranker->order, element_at(ranker, row, at), row->stride, length, at, 0, key, key, ST_WIDE_ENTRIES, SIZE_MAX};
        const size_t met = ranker->kernels->collect(&job, equals);
        for (; first < last && (size_t)row->ranks[first] < before + met; first++) {
            const size_t place = (size_t)row->ranks[first] - before;
            if (place < met) memcpy(row->values + first * ranker->size, element_at(ranker, row, (size_t)equals[place].index), ranker->size);
        }
        before += met;
    }
}

static void write_values(const st_row_ranker *ranker, const st_ranked_row *row) {
    const size_t wanted = row->wanted;
    const int is_float = ranker->order.negative_zero != 0;
    for (size_t i = 0; i < wanted; i++) {
        const uint64_t key = row->found[i];
        const uint64_t bits = key == ranker->order.nan_key && is_float ? ranker->order.infinity + 1 : st_bits_of(&ranker->order, key);
        st_store_bits(ranker->size, bits, row->values + i * ranker->size);
        if (!is_float || (key != ranker->order.flip && key != ranker->order.nan_key)) continue;
        const size_t first = i;
        while (i + 1 < wanted && row->found[i + 1] == key) i++;
        write_ties(ranker, row, first, i + 1);
    }
}

static void sort_keys(const st_row_ranker *ranker, const st_ranked_row *row) {
    uint64_t keys[FEW];
    ranker->kernels->keys(&ranker->order, row->elements, row->stride, row->cols, keys);
    ranker->kernels->sort_narrow(keys, row->cols);
    for (size_t i = 0; i < row->wanted; i++) row->found[i] = keys[row->ranks[i]];
}

static void pick_keys(const st_row_ranker *ranker, const st_ranked_row *row) {
    void *keys = row->keys;
    const st_picks picks = {row->ranks, row->wanted, ranker->kernels->sort_narrow};
    if (ranker->order.bits == 64) {
        ranker->kernels->keys(&ranker->order, row->elements, row->stride, row->cols, keys);
        ranker->pickers.of_64(keys, row->cols, &picks, row->found);
        return;
    }
    uint32_t *narrow = keys;
    for (size_t at = 0; at < row->cols; at += CHUNK) {
        uint64_t some[CHUNK];
        const size_t length = row->cols - at < CHUNK ? row->cols - at : CHUNK;
        ranker->kernels->keys(&ranker->order, element_at(ranker, row, at), row->stride, length, some);
        for (size_t i = 0; i < length; i++) narrow[at + i] = (uint32_t)some[i];
    }
    ranker->pickers.of_32(narrow, row->cols, &picks, row->found);
}

int st_row_ranker_run(const st_row_ranker *ranker, const st_ranked_row *row) {
    if (row->cols <= FEW)
        sort_keys(ranker, row);
    else
        pick_keys(ranker, row);
    if (row->cols >= ST_MANY_ENTRIES && st_is_stopped()) return 0;
    write_values(ranker, row);
    return 1;
}
