/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * kernels.h - the loops that touch every element, as one table per instruction set.
 *
 * A kernel reads elements `stride` apart and turns each into its key (rank/order.h). Element i has index (first + i), and
 * is entered with that index XOR mask: mask is all ones where a row is ranked from its far end.
 */
#ifndef ST_CPU_KERNELS_H
#define ST_CPU_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "cpu/topk/batch.h"
#include "rank/entry.h"
#include "rank/order.h"
#include "rank/scanner.h"

/* Digits that `histogram` counts: the top bits of a key, or all of a shorter key. */
enum { ST_DIGIT_BITS = ST_SCANNER_DIGIT_BITS, ST_DIGITS = 1 << ST_DIGIT_BITS };

typedef enum st_entry_type { ST_NARROW_ENTRIES, ST_WIDE_ENTRIES, ST_CARRIED_ENTRIES } st_entry_type;

/* Those of `count` elements whose keys lie in [low, high]. Narrow entries hold keys of up to 32 bits, and carried ones need a stride of 1. */
typedef struct st_collection {
    const st_order *order;
    const void *elements;
    ptrdiff_t stride;
    size_t count;
    uint64_t first, mask, low, high;
    st_entry_type type;
    size_t limit; /* entries after which a kernel may stop */
} st_collection;

/* The rows that rank_by_bytes takes, and the room that it needs besides a byte for each element. */
enum { ST_MIN_BYTE_COLUMNS = 64, ST_MAX_BYTE_COLUMNS = 1 << 17, ST_BYTE_PADDING = 256 };

/* Columns that a sample reads at a time: four cache lines of 32-bit elements, which memory gives as one burst. */
enum { ST_SAMPLE_PIECE = 64 };

/* The one place of `width` from `first` on that scattered_keys reads, which no period in the data follows; width is below 2^32. */
static inline size_t st_cpu_sampled(size_t first, size_t width) {
    uint64_t mixed = ((uint64_t)first + 1) * 0x9e3779b97f4a7c15u;
    mixed = (mixed ^ mixed >> 32) * 0x9e3779b97f4a7c15u;
    return first + (size_t)((mixed >> 32) * width >> 32);
}

/* A sample has one of every `step` whole pieces of a row. Its elements are dealt out in turn to `groups` groups. */
typedef struct st_row_sample {
    const void *elements;
    ptrdiff_t stride;
    size_t count, step;
    size_t groups, rank; /* a power of two, from one piece up to the sample's size; 0 < rank <= groups */
} st_row_sample;

/* The first column of the piece that is read of those from piece `first` on. */
static inline size_t st_cpu_sampled_piece(size_t first, size_t step, size_t count) {
    const size_t left = count / ST_SAMPLE_PIECE - first;
    return st_cpu_sampled(first, step < left ? step : left) * ST_SAMPLE_PIECE;
}

typedef struct st_cpu_kernels {
    st_isa isa;
    /*
     * Appends the entries to `out` in order, and returns how many; out has room for job->count. If they exceed the limit, it may stop, and
     * lower job->count to the elements that it has finished.
     */
    size_t (*collect)(st_collection *job, void *out);
    size_t (*collect_carried)(const st_order *order, const void *elements, size_t count, uint64_t first, uint64_t mask,
                              uint64_t low, uint64_t high, st_carried *out);
    /*
     * The same without a limit, for the `blocks` blocks of `block` contiguous elements that `numbers` names in ascending order. block is a
     * power of two from 64 to 4096, and the row has fewer than 2^32 elements; out has room for all of their elements.
     */
    size_t (*collect_blocks)(const st_collection *job, size_t block, const uint32_t *numbers, size_t blocks, void *out);
    /*
     * The column of a rank of contiguous elements, whatever the job's range. Returns SIZE_MAX if the data does not suit
     * it, as with many infinities. `next` is a row to prefetch, or NULL. The portable table has no such kernel.
     */
    size_t (*rank_by_bytes)(const st_collection *job, size_t rank, const void *next, void *room);
    /* Writes the first job->limit contiguous elements in the range, and their indices without the mask. Returns how many there are. */
    size_t (*copy_range)(const st_collection *job, const st_cpu_outputs *to);
    const st_batch_kernels *batch; /* NULL in the portable table */
    /* The keys of `count` elements, into as many words. */
    void (*keys)(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, uint64_t *keys);
    /* The same for one of each `step` elements that follow each other. */
    void (*scattered_keys)(const st_order *order, const void *elements, ptrdiff_t stride, size_t step, size_t count, uint64_t *keys);
    /* How many keys lie in [low, high]. */
    size_t (*count)(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, uint64_t low, uint64_t high);
    /* Adds to counts[key >> shift]; the caller chooses shift so that the digit is below ST_DIGITS. */
    void (*histogram)(const st_order *order, const void *elements, ptrdiff_t stride, size_t count, uint32_t shift,
                      uint64_t counts[ST_DIGITS]);
    /*
     * A key that the least keys of at least `rank` of a sample's groups, and of few more, do not exceed; room for `groups` words.
     * *is_crowded: the keys up to it come from so few pieces that the row is not shuffled, and the sample says little about it.
     */
    uint64_t (*bound)(const st_order *order, const st_row_sample *sample, uint64_t *room, int *is_crowded);
    /*
     * One pass over `blocks` blocks of `block` elements: sets *high to a key that at least hi elements do not exceed, and lists
     * the blocks that may hold one of the hi best. Returns how many are listed. There are at least 4 hi, and at least 64,
     * elements in as many cache lines as there are blocks; list has room for blocks + 1, room for st_cpu_promising_words.
     */
    size_t (*promising_blocks)(const st_order *order, const void *elements, size_t block, size_t blocks, size_t hi,
                               uint64_t *high, uint32_t *list, uint64_t *room);
    /*
     * Lists the blocks with a key up to `high`, from the minima that promising_blocks left in `room`. Returns how many are listed.
     * Where NaN ranks last, the minima do not tell it from the worst number, so `high` must include both or neither.
     */
    size_t (*blocks_up_to)(const st_order *order, size_t blocks, uint64_t high, uint32_t *list, const uint64_t *room);
    /* The position of the first NaN; count where there is none. */
    size_t (*find_nan)(const st_order *order, const void *elements, ptrdiff_t stride, size_t count);
    /*
     * Writes the elements and the columns of ascending narrow entries that were collected with mask 0. An element comes from its key, and
     * is read again only where others have the same key.
     */
    void (*emit)(const st_order *order, const void *elements, ptrdiff_t stride, const st_narrow *entries, size_t count,
                 const st_cpu_outputs *to);
    /* entry.h's st_narrow_select and st_narrow_sort. */
    void (*select_narrow)(st_narrow *entries, size_t count, size_t k);
    void (*sort_narrow)(st_narrow *entries, size_t count);
    /* Brings the k <= count first to the front, ascending; of the others nothing is said. */
    void (*sort_first_narrow)(st_narrow *entries, size_t count, size_t k);
    /*
     * The same, sooner where entries are many or share their last key, with room for `count` more; by_buckets: whether many go by way
     * of buckets. NULL where there is none such.
     */
    void (*sort_first_apart_narrow)(st_narrow *entries, size_t count, size_t k, st_narrow *room, int by_buckets);
    int by_buckets; /* what is sooner on this processor */
} st_cpu_kernels;

/* 64-bit words that promising_blocks needs: a cache line a block, and no more groups than that has keys. */
static inline size_t st_cpu_promising_words(size_t blocks) { return 16 * blocks; }

/* How many least keys a bound may let through where `rank` must pass: to look for a closer one takes longer. */
static inline size_t st_cpu_enough(size_t rank) { return rank + rank / 32 + 2; }

/* Fills the table with the kernels of the highest set in `isas`, a mask as in st_processor. */
void st_cpu_kernels_fill(uint32_t isas, st_cpu_kernels *kernels);

/* What st_cpu_kernels_fill starts from: the kernels for single rows. */
extern const st_cpu_kernels st_topk_kernels_portable, st_topk_kernels_simd128, st_topk_kernels_avx2, st_topk_kernels_avx512;

#endif
