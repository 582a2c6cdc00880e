/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * select.c - selects ranks [lo, hi) of a row: finds a bound, collects what reaches it, and sorts that.
 *
 * The 2 largest of 12 elements, which the family `lanes` reads in blocks of 4:
 *
 *     5 9 8 3 | 1 2 0 4 | 7 6 2 1
 *       9     |       4 | 7          Each block's largest. Two of them reach 7, so the 2 largest elements do: 7 is the bound.
 *       9 8   |         | 7          Two blocks reach the bound. They are read again, and what reaches it is collected.
 *       9 8                          What was collected is sorted, and the first 2 stay.
 *
 * In place of elements the code compares keys, of which the smaller one comes first (rank/order.h). An entry is a key and its column
 * (rank/entry.h). Rows that do not suit blocks get their bound from a sample. A window in the middle gets a bound on either side.
 * A single rank there, such as a median, is found by value (one_rank.h), and so is the bound of a large window.
 * A Choice may name other families, which select.h lists. families.inc has them all.
 *
 * The filter and the heap start without a bound, so on rising data every element is a candidate. Like introsort, they have a budget, and
 * when it is spent, `lanes` takes the rest of the row and the following rows. row_history.h guesses the bound of sorted and tied rows.
 */
#include "cpu/select.h"

#include <math.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/code_size.h"
#include "base/fast_paths.h"
#include "base/checked.h"
#include "cpu/argmax/argmax.h"
#include "cpu/sort/entry_sort.h"
#include "cpu/topk/row_history.h"
#include "cpu/topk/one_rank.h"

/*
 * Columns of the first block that the filter collects from. The block is short, since its bound may be loose, or be the key of most of the
 * row. Where there is a bound and more than a few are wanted, that is rare, and a longer block is worth its start.
 */
enum { FIRST_BLOCK = 512, FIRST_BOUNDED = 2048 };

/* The filter takes so many entries beyond its buffer's usual size before it interrupts a block. */
enum { EXCESS = 512 };

/* Candidates that are held beside the window before it is cut back, where the window is small. */
enum { SLACK = 32 };

/*
 * A sample of one element in `step` has about hi / step of the hi best, with a deviation of the root of that. The bound lies 2.5 deviations
 * and two elements further, so about hi + 2.5 sqrt(hi step) + 2 step elements of the row pass it. Reading the sample and collecting in
 * vain were found to cost least together near step = 2 length^(1/4), whatever hi. Where much of a row is wanted, and so sorted, the bound
 * lies 2 deviations further: one row in 40 is then read again, not one in 160, but fewer elements pass.
 */
static st_cpu_sample sample_of(size_t length, size_t hi, size_t words) {
    st_cpu_sample sample = {1, 0, hi};
    for (double least = 1; least <= (double)length; least *= 16) sample.step *= 2;
    if (sample.step > 8) sample.step -= 3;
    const double mean = (double)hi / (double)sample.step;
    const double further = hi < length / 64 ? 2.5 : 2;
    const size_t rank = (size_t)(mean + further * sqrt(mean * (1 - (double)hi / (double)length))) + 2;
    if (sample.step > 1 && rank < hi) sample.rank = rank;
    const size_t read = length / (ST_SAMPLE_PIECE * sample.step) * ST_SAMPLE_PIECE;
    size_t groups = ST_SAMPLE_PIECE;
    while (groups < 4 * sample.rank && 2 * groups <= read && 2 * groups <= words) groups *= 2;
    /* Groups that hold more than one of the best spoil the bound; a third more groups than that leaves it useful. */
    if (groups <= read && groups <= words && sample.rank <= groups - groups / 4) sample.groups = groups;
    return sample;
}

/*
 * Of a sample of p elements, some 2.5 / sqrt(p) of the row lie between its bounds beside the window: what is sampled and what
 * is collected in vain cost least together near p = (2.5 length)^(2/3).
 */
size_t st_cpu_picks(size_t length, size_t lo, size_t hi) {
    if (lo == 0 || length < 4 * (size_t)FIRST_BLOCK / 3 || length > INT32_MAX) return 0;
    const double picks = cbrt(6.25 * (double)length * (double)length), between = 3 * (double)length / sqrt(picks);
    return (double)lo > 1.5 * between && hi - lo < length / 4 ? (size_t)picks : 0;
}

/* Most blocks of a row, whose least keys are some 128 KiB: what is read again soon should be in L2 still. */
enum { MOST_BLOCKS = 2048, LEAST_BLOCK = 64 };

/* Most elements wanted for which reading their blocks again was found to cost less than what passes a sample's bound in vain. */
enum { MOST_LISTED = 32 };

/* The same in rows that are so many times as long, where the sample would wait for memory. WebAssembly reads blocks too slowly for that. */
#if defined(__wasm__)
enum { MOST_STREAMED = MOST_LISTED, STREAMED_SHARE = 1 };
#else
enum { MOST_STREAMED = 64, STREAMED_SHARE = 2048 };
#endif

/*
 * Columns of a row's blocks, up to `most`; 0 where blocks do not serve. Each block costs some cycles in the pass over all, and some two more
 * for each cache line if it is read again. For a row of so many cache lines the sum is least with blocks of sqrt(2 lines / hi) lines. Rows
 * that fit half of L1 may as well be read again whole. So where more is wanted of them, their blocks are as large as leaves four lanes for
 * each of hi. Streams (base/streams.h) take turns after each block, so it has at most BLOCK_BYTES.
 */
static size_t block_of(size_t length, size_t hi, uint32_t bits, size_t most) {
    enum { L1_LINES = 384, BLOCK_BYTES = 2048 };
    const int line = 9 - __builtin_ctz(bits), least = __builtin_ctz(LEAST_BLOCK); /* logarithms: dividing takes long */
    const size_t lines = length >> line, cost = hi > MOST_LISTED ? lines / 2 : 2 * lines;
    if (most > BLOCK_BYTES * 8 / bits) most = BLOCK_BYTES * 8 / bits;
    if (length > INT32_MAX) return 0; /* positions are 32 bits, and signed where they are gathered from */
    const int is_sparse = hi <= MOST_LISTED || (hi <= MOST_STREAMED && length >= hi * STREAMED_SHARE && bits <= 32);
    if (!is_sparse && lines > L1_LINES / 2) return 0;
    const size_t least_lanes = hi > 16 ? 4 * hi : 64;
    int block = least;
    while ((size_t)2 << block <= most && (length >> (block + 1)) << line >= least_lanes &&
           (!is_sparse || hi << 2 * (block - line) < cost))
        block++;
    const size_t blocks = length >> block;
    return blocks << line >= least_lanes && blocks <= MOST_BLOCKS ? (size_t)1 << block : 0;
}

/* Words for any row of up to `length` columns: least keys, and half a word for each block listed and one more. */
static size_t block_words(size_t length) {
    const size_t blocks = length / LEAST_BLOCK < MOST_BLOCKS ? length / LEAST_BLOCK : MOST_BLOCKS;
    return st_cpu_promising_words(blocks) + blocks / 2 + 1;
}

static size_t power_of_two(size_t least) {
    size_t power = 16;
    while (power < least && power <= SIZE_MAX / 4) power *= 2;
    return power;
}

/* Narrow entries sort faster with as many spare ones. These are provided from MIN_SPARED ranks on, and take 8 MiB at most. */
enum { MIN_SPARED = 128, MAX_SPARE = 1 << 20 };

/* For more ranks than this, a row is long enough for a sample to give a bound. */
enum { MAX_UNBOUNDED = 1 << 13 };

static st_cpu_layout layout_of(const st_cpu_shape *shape, int wide, size_t length, size_t hi) {
    st_cpu_layout layout = {.bytes = SIZE_MAX};
    size_t buffer;
    switch (shape->family) {
        case ST_CPU_LANES:
            layout.words = power_of_two(hi < 32 ? 64 : hi > SIZE_MAX / 4 ? SIZE_MAX / 4 : 2 * hi);
            if (!st_multiply_size(layout.words, shape->depth, &layout.words)) return layout;
            if (layout.words > length) layout.words = length;
            if (layout.words < block_words(length)) layout.words = block_words(length);
            /* fall through */
        case ST_CPU_FILTER:
            if (!st_multiply_size(hi, shape->depth, &buffer) || !st_add_size(buffer, hi + SLACK + shape->block, &layout.entries))
                return layout;
            /* A quarter of a short row may get no bound from a sample. Selecting from all of it once is faster than cutting back. */
            if (shape->family == ST_CPU_LANES && hi >= MIN_SPARED) {
                /* Larger windows keep this minimum, because their scratch also serves shorter rows with smaller windows. */
                const size_t least = 4 * (hi < MAX_UNBOUNDED ? hi : MAX_UNBOUNDED) + shape->block;
                if (layout.entries < least) layout.entries = least;
            }
            /* No more than the row is ever held. */
            if (layout.entries > length + shape->block) layout.entries = length + shape->block;
            break;
        case ST_CPU_HEAP: layout.entries = hi + shape->block; break;
        case ST_CPU_BITONIC: layout.entries = 2 * power_of_two(hi); break;
        case ST_CPU_RADIX:
            layout.words = ST_DIGITS;
            layout.entries = length;
            break;
    }
    layout.spare = wide || hi < MIN_SPARED ? 0 : layout.entries < MAX_SPARE ? layout.entries : MAX_SPARE;
    size_t word_bytes, bytes;
    if (!st_add_size(layout.entries, layout.spare, &buffer) || !st_multiply_size(buffer, st_cpu_entry_size(wide), &layout.words_at) ||
        !st_multiply_size(layout.words, sizeof(uint64_t), &word_bytes) || !st_add_size(layout.words_at, word_bytes, &bytes))
        return layout;
    layout.bytes = bytes;
    return layout;
}

/* Cache lines of the next row that are fetched at a time, where nothing else is asked of memory: a row of blocks has two such places. */
enum { FETCHED = 32 };

static inline void fetch_next(const st_cpu_row *row, size_t from) {
    if (row->next == NULL) return;
    const uintptr_t next = (uintptr_t)row->next; /* whose last lines need not be there */
    for (size_t line = from; line < from + FETCHED; line++) __builtin_prefetch((const void *)(next + 64 * line));
}

/*
 * A row is visited in legs. Only between two of them does anybody ask whether the call is stopped (base/cancellation.h), so that a block costs
 * nothing more. *end: of the present leg.
 */
enum { LEG = 1 << 22 };

static inline size_t first_leg(const st_cpu_row *row) { return row->length < LEG ? row->length : LEG; }

static inline int goes_on(const st_cpu_row *row, size_t done, size_t *end) {
    if (done < *end) return 1;
    if (done == row->length || st_is_stopped()) return 0;
    *end = row->length - done < LEG ? row->length : done + LEG;
    return 1;
}

static size_t first_block(const st_cpu_row *row, size_t hi, int bounded) {
    if (bounded && hi > FIRST_BLOCK / 4) return 2 * hi > FIRST_BOUNDED ? 2 * hi : FIRST_BOUNDED;
    /* Where many elements have the bound's key, the first of them are enough: most often an eighth of a block. */
    if (bounded) return 8 * hi > FIRST_BLOCK ? FIRST_BLOCK : hi > FIRST_BLOCK / 64 ? (8 * hi + 63) / 64 * 64 : FIRST_BLOCK / 8;
    /* To select among wide entries takes so long that for a few of them a worse first bound is better. */
    return row->wide && hi <= 16 ? FIRST_BLOCK / 8 : FIRST_BLOCK;
}

/* A guessed bound is often the key of most elements, so that the first hi columns are enough. */
static size_t first_guessed_block(size_t hi) { return hi < FIRST_BOUNDED ? (hi + 63) / 64 * 64 : hi / 512 * 64; }

/* What a kernel may still spend on a row. */
typedef struct progress {
    size_t budget; /* in candidates, as st_cpu_budget counts them */
    int is_guessed; /* whether the first bound is a guess */
    int has_bound;  /* whether it comes from a sample */
    size_t ties_end; /* if it is the key of many elements, the columns in which the previous row had enough of them; else 0 */
    int has_given_up;
    size_t done; /* elements that it had finished when it gave up, in visiting order */
} progress;

int st_cpu_may_hand_over(size_t length, size_t hi, size_t done) { return done == 0 || (length - done) / 2 >= hi + LEAST_BLOCK; }

/* Charges `candidates` that were found after `done` elements. */
static inline int gives_up(progress *watch, const st_cpu_row *row, size_t hi, size_t done, size_t candidates) {
    if (candidates <= watch->budget) {
        watch->budget -= candidates;
        return 0;
    }
    watch->has_given_up = st_cpu_may_hand_over(row->length, hi, done);
    watch->done = done;
    return watch->has_given_up;
}

/*
 * A block of about a `parts`-th of the row. Blocks are that short where most of one may pass the bound by surprise: if a watched kernel
 * meets a rising stretch, or if the best elements lie together or tie.
 */
static size_t short_block(const st_cpu_row *row, size_t block, size_t parts) {
    enum { MIN_SHORT_BLOCK = 1024 };
    const size_t part = row->length / parts < MIN_SHORT_BLOCK ? MIN_SHORT_BLOCK : row->length / parts / 64 * 64;
    return part < block ? part : block;
}

enum { WATCHED_PARTS = 16, CROWDED_PARTS = 128 };

/* Entries that are kept in front of the scratch of `lanes` when it takes over: hi, in whole cache lines. */
static size_t carried_entries(size_t hi) { return (hi + 7) / 8 * 8; }

static void plan_first_bound(const st_cpu_row *row, st_cpu_selection *selection) {
    const size_t hi = selection->hi;
    if (row->stride == 1) selection->columns = block_of(row->length, hi, row->order.bits, selection->shape.block);
    if (selection->columns == 0) selection->sample = sample_of(row->length, hi, selection->layout.words);
}

/* The column of the row's first element in its order. */
static size_t best_column(const st_cpu_row *row) {
    int64_t column = 0;
    st_argmax(row->kernels->isa, &(st_argmax_rows){.order = &row->order, .elements = row->elements, .col_stride = row->stride, .rows = 1,
                                                   .columns = row->length, .indices = &column, .index_size = sizeof column});
    return (size_t)column;
}

/*
 * Keys of a sample on both sides of a window in the middle. A rank's place in a sample of p has a deviation of up to half the
 * root of p.
 */
static void keys_around(const st_cpu_row *row, const st_cpu_selection *selection, int is_retry, uint64_t *keys, uint64_t *low,
                        uint64_t *high) {
    const double deviations = is_retry ? 8 : 2.5;
    const size_t step = row->length / selection->picks, count = row->length / step;
    const size_t margin = (size_t)(deviations / 2 * sqrt((double)count)) + 1;
    const size_t first = selection->lo / step, last = selection->hi / step + margin + 1;
    row->kernels->scattered_keys(&row->order, row->elements, row->stride, step, count, keys);
    *high = row->order.mask;
    *low = 0;
    if (last < count) {
        row->kernels->select_narrow(keys, count, last);
        *high = keys[last - 1];
    }
    if (first > margin) {
        row->kernels->select_narrow(keys, last < count ? last : count, first - margin);
        *low = keys[first - margin - 1];
    }
}

/*
 * A key that hi elements or somewhat more do not exceed, whatever order the row is in: no two elements of the sample are neighbours, so each
 * costs a cache line. `deviations` as in sample_of.
 */
static uint64_t scattered_bound(const st_cpu_row *row, const st_cpu_selection *selection, double deviations, uint64_t *keys) {
    size_t step = 8 * selection->sample.step;
    while (row->length / step > selection->layout.words) step *= 2;
    const size_t count = row->length / step;
    const double mean = (double)selection->hi / (double)step;
    const size_t rank = (size_t)(mean + deviations * sqrt(mean)) + 2;
    if (rank >= count) return row->order.mask;
    row->kernels->scattered_keys(&row->order, row->elements, row->stride, step, count, keys);
    row->kernels->select_narrow(keys, count, rank);
    return keys[rank - 1];
}

/* The first bound of rows that are too long for blocks beside their window. */
static uint64_t sampled_bound(const st_cpu_row *row, const st_cpu_selection *selection, uint64_t *room, int *is_crowded) {
    const st_cpu_sample *sample = &selection->sample;
    const st_row_sample pieces = {row->elements, row->stride, row->length, sample->step, sample->groups, sample->rank};
    const uint64_t bound = row->kernels->bound(&row->order, &pieces, room, is_crowded);
    return *is_crowded ? scattered_bound(row, selection, 2.5, room) : bound;
}

#define ENTRY st_narrow
#define NAME(function) narrow_##function
#define OPERATION(operation) st_narrow_##operation
#define SELECT(row, entries, count, k) (row)->kernels->select_narrow(entries, count, k)
#define SORT_FIRST(row, entries, count, k, spare) st_entry_sorter_of(row)->sort_narrow(row, entries, count, k, spare)
#define MAKE_ENTRY(key, index) ((key) << 32 | (uint32_t)(index))
#define ENTRY_KEY(entry) ((entry) >> 32)
#define ENTRY_INDEX(entry, mask) (((entry) ^ (mask)) & UINT32_MAX)
#define LAST_ENTRY UINT64_MAX
#include "cpu/families.inc"

#define ENTRY st_wide
#define NAME(function) wide_##function
#define OPERATION(operation) st_wide_##operation
#define SELECT(row, entries, count, k) st_entry_sorter_of(row)->select_wide(row, entries, count, k)
#define SORT_FIRST(row, entries, count, k, spare) st_entry_sorter_of(row)->sort_wide(row, entries, count, k)
#define MAKE_ENTRY(key, index) ((st_wide){key, index})
#define ENTRY_KEY(entry) ((entry).key)
#define ENTRY_INDEX(entry, mask) ((entry).index ^ (mask))
#define LAST_ENTRY ((st_wide){UINT64_MAX, UINT64_MAX})
#include "cpu/families.inc"

static const char *const family_names[] = {"filter", "lanes", "heap", "bitonic", "radix"};

const char *st_cpu_family_name(st_cpu_family family) { return family_names[family]; }

st_cpu_family st_cpu_family_of(const st_choice *choice) {
    switch (choice->mk) {
        case ST_MK_BITONIC: return ST_CPU_BITONIC;
        case ST_MK_WARP: return ST_CPU_LANES;
        case ST_MK_RADIX: return ST_CPU_RADIX;
        default: break;
    }
    return choice->mkd == ST_MKD_HEAP ? ST_CPU_HEAP : ST_CPU_FILTER;
}

st_cpu_shape st_cpu_shape_of(const st_choice *choice) {
    return (st_cpu_shape){st_cpu_family_of(choice), (size_t)choice->ctile, (size_t)choice->kl};
}

static int has_budget(st_cpu_family family) { return family != ST_CPU_LANES && family != ST_CPU_BITONIC; }

/*
 * A budget is the smaller of two limits. One is a few times what shuffled data needs, where about hi ln(length / hi) elements beat the
 * running bound. The other takes about half as long as `lanes` takes for the row.
 */
size_t st_cpu_budget(st_cpu_family family, size_t size, size_t length, size_t hi) {
    if (!has_budget(family) || hi == 0 || hi > SIZE_MAX / 512) return SIZE_MAX;
    if (family == ST_CPU_RADIX) return 2 * hi + length / 4;
    const size_t doublings = (size_t)(64 - __builtin_clzll(length / hi + 1));
    const size_t usual = family == ST_CPU_HEAP ? 32 + 2 * hi * doublings : 256 + 4 * hi * doublings;
    const size_t affordable = family == ST_CPU_HEAP ? 24 + hi / 4 + length / 2048 * size : 128 + 3 * hi + length / 128;
    return usual < affordable ? usual : affordable;
}

st_cpu_shape st_cpu_successor(size_t length) {
    enum { MAX_BLOCK = 16384 };
    return (st_cpu_shape){ST_CPU_LANES, length < MAX_BLOCK ? power_of_two(length < LEAST_BLOCK ? LEAST_BLOCK : length) : MAX_BLOCK, 1};
}

size_t st_cpu_select_bytes(const st_cpu_shape *shape, int wide, size_t length, size_t hi) {
    const size_t own = layout_of(shape, wide, length, hi).bytes;
    if (!has_budget(shape->family) || own == SIZE_MAX) return own;
    const st_cpu_shape successor = st_cpu_successor(length);
    size_t carried, both;
    if (!st_multiply_size(carried_entries(hi), st_cpu_entry_size(wide), &carried) ||
        !st_add_size(carried, layout_of(&successor, wide, length, hi).bytes, &both))
        return SIZE_MAX;
    return own > both ? own : both;
}

st_cpu_selection st_cpu_prepare(const st_cpu_row *row, const st_cpu_shape *shape, size_t lo, size_t hi) {
    st_cpu_selection selection = {
        .shape = *shape, .lo = lo, .hi = hi, .layout = layout_of(shape, row->wide, row->length, hi)};
    selection.budget = st_cpu_budget(shape->family, row->order.bits / 8, row->length, hi);
    if (shape->family != ST_CPU_LANES) return selection;
    selection.by_argmax = hi == 1 && row->mask == 0;
    if (selection.by_argmax) return selection;
    const st_value_search search = st_value_search_of(st_order_dtype(&row->order), row->kernels->rank_by_bytes != NULL && row->stride == 1, row->length);
    selection.by_value = st_suits_value_search(search, row->length, lo, hi);
    selection.by_ends = !ST_SAVES_CODE && st_suits_two_searches(search, row->length, lo, hi);
    selection.by_copy = row->unsorted && row->stride == 1 && st_suits_copy(search, row->length, lo, hi);
    plan_first_bound(row, &selection);
    selection.picks = st_cpu_picks(row->length, lo, hi);
    return selection;
}

size_t st_cpu_select(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *scratch, void **window) {
    if (history != NULL && history->is_over_budget && has_budget(selection->shape.family)) {
        const st_cpu_shape shape = st_cpu_successor(row->length);
        const st_cpu_selection in_lanes = st_cpu_prepare(row, &shape, selection->lo, selection->hi);
        history->switched_rows++;
        return st_cpu_select(row, &in_lanes, history, scratch, window);
    }
    return row->wide ? wide_window(row, selection, history, scratch, window) : narrow_window(row, selection, history, scratch, window);
}

uint64_t *st_cpu_columns(const st_cpu_row *row, void *window, size_t count, int unsorted) {
    return row->wide ? wide_columns(row, window, count, unsorted) : narrow_columns(row, window, count, unsorted);
}

void st_cpu_keep(const st_cpu_row *row, void *entries, size_t count, size_t keep) {
    if (row->wide)
        wide_keep(row, entries, count, keep);
    else
        narrow_keep(row, entries, count, keep);
}

size_t st_cpu_select_range(const st_cpu_row *row, const st_cpu_range *range, void *entries) {
    return row->wide ? wide_range(row, range, entries) : narrow_range(row, range, entries);
}
