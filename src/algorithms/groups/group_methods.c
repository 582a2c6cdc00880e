/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * group_methods.c - which method serves rows with group codes. All give the same bits. encode_keys.c chooses how keys become codes.
 *
 * Few groups are sorted in one pass, and many by ranges (keyed_sort.c). Top-k keeps heaps (keyed_heaps.c) or sorts by group. Blocks of
 * columns gather whole rows or single columns a few groups at a time (stacks.c), or else scatter each column to its groups.
 */
#include "groups/group_methods.h"

#include "base/method_switches.h"
#include "base/min_max.h"
#include "groups/keyed_heaps.h"
#include "rank/element_number.h"

/* ---- Constants that were adjusted on one thread of an AMD EPYC (Zen 3), with `python3 bench/methods/run.py --family groups` ---- */

enum {
    MAX_SORTED_RANKED = 200, /* one thread skips the heaps if rows are sorted by group, and groups average at most this many rows */
    MIN_SERIAL_FREQUENT_ROWS = 1 << 19 /* one thread gives frequent groups heaps only from this many rows on; it sorts fewer in its cache */
};

/* Whether one thread gathers contiguous columns without nulls, or scatters them. */
enum {
    TINY_GROUP = 16,  /* up to this mean length of a group, gathering wins even for one column, unless rows are sorted by group */
    LONG_GROUP = 140, /* from this mean length on, scattering wins if rows are sorted by group */
    MIN_SCATTERED_ROWS = 1 << 13 /* with such long groups, scattering also wins from this many rows on if elements have 8 bytes */
};

/* Costs per row, in multiples of the time to read it. These two were adjusted with bench/scaling/run.py instead. */
enum {
    RANGE_COST = 7,     /* of copying all rows to their ranges of groups */
    RARE_RANGE_COST = 2 /* of copying only the rows of rare groups */
};

/* ---- Constants of an unknown CPU and command ---- */

/* Top-k by heaps. */
enum {
    ROWS_PER_ENTRY = 64,    /* heaps larger than ST_SMALL_HEAP, and those of frequent groups, need this many rows per entry */
    FREQUENT_PERCENT = 40,  /* the percentage of the rows that the frequent groups must have to repay their extra pass */
    GROUPS_PER_FREQUENT = 4 /* at most one in this many groups counts as frequent */
};

/* Whether one counting sort serves all groups, or the rows are first divided into ranges of groups. */
enum {
    FEW_SORTED_GROUPS = 1 << 10, /* up to this many groups always take one counting sort */
    MAX_STREAMS = 1 << 14,       /* the most groups that a counting sort writes to at a time, unless it stays in one thread's cache */
    MAX_CACHED_BYTES = 16 << 20, /* the most bytes of elements for which it counts as staying in that cache */
    MIN_ROWS_PER_GROUP = 64      /* with three or more threads, one counting sort needs this many rows per thread and group */
};

/* Skewed keys, whose frequent groups have the lowest codes. */
enum {
    SINGLES = 512,       /* the number of first groups that may each get a range of their own */
    SINGLES_PERCENT = 30 /* the percentage of the rows that these groups must have together */
};

/* Whether the quantiles of a block of columns are found by gathering. */
enum {
    MIN_ROW_BYTES = 16,               /* shorter rows are not worth copying whole */
    MAX_COLUMN_BYTES = 4 << 20,       /* longer columns miss the cache at random when they are gathered, but not when scattered */
    MIN_COLUMNS_PER_THREAD = 2,       /* gathering sorts the rows on one thread, which this many columns per thread make up for */
    MAX_GATHERED_QUANTILES = 1 << 15, /* a request with more quantiles is always scattered */
    MAX_SEARCHES = 16,                /* the most quantiles with indices, since gathering searches a group once for each index */
    SHORT_COLUMN = 1024,              /* MAX_SEARCHES does not apply up to this many rows */
    MAX_BYTES_PER_ROW = 64            /* gathering needs this many bytes per row to fit a size_t, which matters only if that has 32 bits */
};

/* ---- Sorting by group, and top-k ---- */

int st_sorts_in_one_pass(const st_keyed_rows *rows) {
    const int64_t threads = rows->workers.threads;
    const int64_t groups = (int64_t)rows->groups;
    if (groups <= FEW_SORTED_GROUPS || rows->tags != NULL) return 1;

    if (threads == 1) return !st_uses("groups/ranges", groups > MAX_STREAMS && rows->count > MAX_CACHED_BYTES / (int64_t)rows->size);
    /* Ranges take up to twice the work, which two threads do not make up for. */
    return !st_uses("groups/ranges", groups > MAX_STREAMS || (threads > 2 && rows->count / threads / groups < MIN_ROWS_PER_GROUP));
}

uint32_t st_single_groups(const st_keyed_rows *rows) {
    return st_uses("groups/frequent_singles", st_has_frequent_groups(rows, SINGLES, SINGLES_PERCENT)) ? SINGLES : 0;
}

static int64_t mean_length(const st_keyed_rows *rows) { return rows->count / (int64_t)rows->groups; }

int st_tries_heaps(const st_keyed_rows *rows, const st_rank_request *request) {
    if (rows->has_integer_nulls) return 1; /* nothing else can rank them */

    const int is_sorted = rows->workers.threads == 1 && mean_length(rows) <= MAX_SORTED_RANKED && st_seems_sorted_by_group(rows);
    const int64_t kept = st_kept_of(request);
    return st_uses("groups/heaps", !is_sorted && (kept <= ST_SMALL_HEAP || mean_length(rows) / kept >= ROWS_PER_ENTRY));
}

int st_ranks_directly(const st_keyed_rows *rows, const st_rank_request *request) {
    return st_tries_heaps(rows, request) ? !st_uses("groups/ranges", !st_heaps_beat(rows, request, RANGE_COST))
                                         : st_sorts_in_one_pass(rows);
}

size_t st_frequent_heaps(const st_keyed_rows *rows, const st_rank_request *request) {
    const int64_t threads = rows->workers.threads;
    const size_t affordable = (size_t)(rows->count / threads / ROWS_PER_ENTRY / st_kept_of(request));
    const size_t count = st_min(st_min(affordable, ST_MAX_CACHED_GROUPS), rows->groups / GROUPS_PER_FREQUENT);
    if (count == 0 || !st_is_allowed("groups/heaps") || !st_is_allowed("groups/ranges")) return 0;

    /* The extra pass can pay only on a large input, and only if heaps for all groups are not faster anyway. */
    const int is_large = threads > 1 || rows->count >= MIN_SERIAL_FREQUENT_ROWS;
    const int may_pay = is_large && !(st_tries_heaps(rows, request) && st_heaps_beat(rows, request, RARE_RANGE_COST));
    return st_uses("groups/frequent_heaps", may_pay && st_has_frequent_groups(rows, count, FREQUENT_PERCENT)) ? count : 0;
}

/* ---- Blocks of columns ---- */

static int has_nulls(const st_column_block *block) {
    for (int64_t i = 0; i < block->chunk_count; i++)
        if (block->chunks[i].validity != NULL) return 1;
    return 0;
}

int st_block_has_integer_nulls(const st_column_block *block) { return !st_is_float(block->dtype) && has_nulls(block); }

/* Gathering numbers rows in 32 bits, and drops null integers with their positions. */
static int needs_scatter(const st_quantile_request *request, int64_t rows, const st_column_block *block) {
    if (rows == 0 || (uint64_t)rows > st_min(INT32_MAX, SIZE_MAX / MAX_BYTES_PER_ROW) || request->count > MAX_GATHERED_QUANTILES) return 1;
    if (st_block_has_integer_nulls(block) && (block->indices != NULL || request->nan == ST_QUANTILE_NAN_REFUSED)) return 1;
    return block->indices != NULL && request->count > MAX_SEARCHES && rows > SHORT_COLUMN;
}

static int has_adjacent_columns(const st_column_block *block) {
    return block->column_stride == 1 && block->chunk_count == 1 && !has_nulls(block) &&
           block->width >= MIN_ROW_BYTES / st_dtype_size(block->dtype);
}

/* `is_wide` says whether there are at least MIN_COLUMNS_PER_THREAD columns for each thread. */
static int is_gathering_faster(const st_keyed_rows *rows, int is_wide, const st_column_block *block) {
    const int64_t size = st_dtype_size(block->dtype);
    if (rows->count * size > MAX_COLUMN_BYTES) return 0;
    if (rows->workers.threads > 1 || block->chunk_count != 1 || block->chunks->stride != 1 || has_nulls(block)) return is_wide;

    /* The remaining case is one thread, and contiguous columns without nulls. */
    if (!is_wide) return mean_length(rows) <= TINY_GROUP && !st_seems_sorted_by_group(rows);
    return mean_length(rows) < LONG_GROUP || !((size == 8 && rows->count >= MIN_SCATTERED_ROWS) || st_seems_sorted_by_group(rows));
}

st_column_method st_column_method_of(const st_quantile_request *request, const st_keyed_rows *rows, int64_t width,
                                     const st_column_block *block) {
    if (needs_scatter(request, rows->count, block)) return ST_SCATTER;

    const int is_wide = width >= MIN_COLUMNS_PER_THREAD * (int64_t)rows->workers.threads;
    if (has_adjacent_columns(block) && st_uses("groups/gathered_rows", is_wide)) return ST_GATHER_ROWS;
    return st_uses("groups/gathered_columns", is_gathering_faster(rows, is_wide, block)) ? ST_GATHER_COLUMNS : ST_SCATTER;
}
