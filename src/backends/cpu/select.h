/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* select.h - one row, or a segment of one: its ranks [lo, hi) as entries, by one of the kernel families. */
#ifndef ST_CPU_SELECT_H
#define ST_CPU_SELECT_H

#include "cpu/kernels.h"
#include "spiraltorch/choice.h"

/* Kernel families, each at home under one (mk, mkd); docs/tuning/kernel-configuration.md. */
typedef enum st_cpu_family {
    ST_CPU_FILTER,  /* collect what beats a bound into a buffer, cut the buffer back, lower the bound */
    ST_CPU_LANES,   /* the same, with a first bound from the least keys of blocks, or from a sample */
    ST_CPU_HEAP,    /* a heap of the best, whose root is the bound */
    ST_CPU_BITONIC, /* bitonic sorting of chunks, merged into the best */
    ST_CPU_RADIX    /* a histogram of the keys' top digit finds the digits that hold the window */
} st_cpu_family;

st_cpu_family st_cpu_family_of(const st_choice *choice);
const char *st_cpu_family_name(st_cpu_family family);

/*
 * What a selection reads. Ranks are counted in `order`; where mask is all ones, order and indices are complemented, that is,
 * the row is ranked from its far end.
 */
typedef struct st_cpu_row {
    const st_cpu_kernels *kernels;
    st_order order;
    const void *elements;
    const void *next; /* elements that the thread will read after this row, and fetches towards its end; or NULL */
    ptrdiff_t stride; /* in elements */
    size_t length;
    uint64_t first; /* index of the first element */
    uint64_t mask;
    int wide;      /* entries are st_wide, else st_narrow */
    int ascending; /* the window is left in ascending order */
    int unsorted;  /* otherwise, whether it will be wanted in the order of the row */
} st_cpu_row;

/* Those of `count` elements from column `from` on whose keys lie in [low, high], without a limit. */
static inline st_collection st_cpu_collection(const st_cpu_row *row, size_t from, size_t count, uint64_t low, uint64_t high) {
    const char *elements = (const char *)row->elements + (ptrdiff_t)from * row->stride * (ptrdiff_t)(row->order.bits / 8);
    return (st_collection){&row->order, elements, row->stride, count, row->first + from, row->mask, low, high,
                           row->wide ? ST_WIDE_ENTRIES : ST_NARROW_ENTRIES, SIZE_MAX};
}

/* Appends their entries to `out`, which has room for `count`, and returns how many there are. */
static inline size_t st_cpu_collect(const st_cpu_row *row, size_t from, size_t count, uint64_t low, uint64_t high, void *out) {
    st_collection job = st_cpu_collection(row, from, count, low, high);
    return row->kernels->collect(&job, out);
}

static inline uint64_t st_cpu_key_at(const st_cpu_row *row, size_t column) {
    const char *element = (const char *)row->elements + (ptrdiff_t)column * row->stride * (ptrdiff_t)(row->order.bits / 8);
    return st_key_of(&row->order, st_element_bits(element, row->order.bits));
}

static inline size_t st_cpu_entry_size(int wide) { return wide ? sizeof(st_wide) : sizeof(st_narrow); }

/* How a family is shaped, from the Choice. */
typedef struct st_cpu_shape {
    st_cpu_family family;
    size_t block; /* columns per collection (ctile) */
    size_t depth; /* candidate buffer, in multiples of the window (kl) */
} st_cpu_shape;

st_cpu_shape st_cpu_shape_of(const st_choice *choice);

/* A row's scratch: entries first, then 64-bit words (least keys, digit counts). */
typedef struct st_cpu_layout {
    size_t entries;  /* how many */
    size_t spare;    /* entries after them, for sorting */
    size_t words_at; /* in bytes */
    size_t words;
    size_t bytes; /* SIZE_MAX where it overflows */
} st_cpu_layout;

/* What a first bound is read from: every step-th piece, in groups, of whose least keys the one at `rank` is taken. */
typedef struct st_cpu_sample {
    size_t step, groups, rank; /* no groups: there is no bound to be had this way */
} st_cpu_sample;

/* How ranks [lo, hi) of a row are found: the same for all rows of one length, stride and width of keys. */
typedef struct st_cpu_selection {
    st_cpu_shape shape;
    size_t lo, hi;
    st_cpu_layout layout;
    int by_argmax;  /* whether argmax.h's kernel finds the one element */
    int by_value;   /* whether one_rank.h finds the one element, or the last one as a bound */
    int by_ends;    /* whether it finds the first one too */
    int by_copy;    /* whether one_rank.h's st_copy_window suits the window */
    size_t columns; /* of the blocks that give the first bound; 0: the sample gives it */
    st_cpu_sample sample;
    size_t picks;  /* st_cpu_picks */
    size_t budget; /* st_cpu_budget */
} st_cpu_selection;

/* Elements of the sample that bounds ranks [lo, hi) from both sides, for `lanes`; 0 where a bound from one side does as well. */
size_t st_cpu_picks(size_t length, size_t lo, size_t hi);

/*
 * The candidates that a family may take from a row of `size`-byte elements before it gives up, or SIZE_MAX if its time hardly depends on
 * the data. The filter counts those after its first block, the heap its replacements, and radix select the elements of its digits.
 */
size_t st_cpu_budget(st_cpu_family family, size_t size, size_t length, size_t hi);

/* Whether a kernel whose budget runs out after `done` elements hands over. It does not if the rest is too short for a bound. */
int st_cpu_may_hand_over(size_t length, size_t hi, size_t done);

/* The shape that takes over from a family that gives up. */
st_cpu_shape st_cpu_successor(size_t length);

/* Scratch bytes for ranks [lo, hi) of rows of at most `length` elements; SIZE_MAX where it overflows. */
size_t st_cpu_select_bytes(const st_cpu_shape *shape, int wide, size_t length, size_t hi);

/* The selection of ranks [lo, hi), hi <= length, of rows such as this one. */
st_cpu_selection st_cpu_prepare(const st_cpu_row *row, const st_cpu_shape *shape, size_t lo, size_t hi);

/*
 * Finds the ranks that were prepared for, lo < hi, and leaves them at *window, inside scratch, in no order unless the row says
 * so. Returns how many: hi - lo, or fewer where another thread changed the input meanwhile. scratch is aligned to 16 bytes.
 * The history (row_history.h) is read and updated. If it is NULL, the family is kept throughout, and no bound is guessed.
 */
typedef struct st_row_history st_row_history;
size_t st_cpu_select(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *scratch, void **window);

/* The first `wanted` elements among those with keys in [low, high]. Entries are collected from `block` columns at a time. */
typedef struct st_cpu_range {
    uint64_t low, high;
    size_t wanted, block, spare;
    size_t held; /* not 0: so many entries are there already, in column order */
} st_cpu_range;

/* Leaves them sorted in `entries`, which has room for 2 * wanted + block + spare. Returns how many there are, at most `wanted`. */
size_t st_cpu_select_range(const st_cpu_row *row, const st_cpu_range *range, void *entries);

/*
 * Puts `count` entries of the row's window into output order and turns them, in place, into column numbers: by rank (from the
 * far end, reversed), or ascending where unsorted.
 */
uint64_t *st_cpu_columns(const st_cpu_row *row, void *window, size_t count, int unsorted);

/* Selects the `keep` best of `count` entries in place; keep <= count. For the merge of segments. */
void st_cpu_keep(const st_cpu_row *row, void *entries, size_t count, size_t keep);

#endif
