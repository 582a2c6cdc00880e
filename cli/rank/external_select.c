/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * external_select.c - out-of-core selection with sampled splitters.
 *
 * Splitters divide the number line into gaps. A pass over the row counts the numbers in each gap, and those equal to each splitter. This
 * locates every wanted rank: either at a splitter, which answers it, or in a gap. A gap stores its numbers until it is full, and then keeps
 * only a sample of them.
 *
 *   all numbers  ----------|-------------|--|--|-----------------|--|--|-----
 *   splitters              a             b  c  d                 e  f  g
 *                                         the median          the 99th percentile
 *
 * At first there is one gap. When it fills, its numbers are the sample. Splitters are placed around the wanted ranks, as tightly as the
 * sampling error allows, and the pass continues. Most rows therefore take one pass. If the first numbers were not representative, a wanted
 * rank ends up in a gap that has only a sample, and the next pass takes its splitters from that sample.
 */
#include "rank/external_select.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "support/options.h"

enum { HELD = 1 << 20, LEAST_ROOM = 256, BLOCK = 4096 };

/* The numbers between two splitters. */
typedef struct gap {
    int64_t count;
    int64_t first, used, room; /* those that are kept, in the pool */
    int64_t step, skip;        /* one of `step` is kept; so many are passed over before the next */
} gap;

/* Kept numbers. Pages of rests that are all 0 are never written, and so take no memory. */
typedef struct pool {
    double *values;
    uint32_t *rests;
} pool;

typedef struct splitters {
    int32_t count, slots; /* slots: a power of two over count */
    double *values;       /* ascending; free slots are NaN, which nothing is compared to */
    uint32_t *rests;
    int64_t *same;
    gap *gaps; /* one before each splitter, and the last */
    int has_rests;
} splitters;

struct st_external_select {
    st_external_select_options options;
    pool pool;
    splitters split;
    int is_first, has_rests;
    int64_t numbers, nans, total;
    uint64_t random;
    int32_t wanted;
    int64_t *ranks;
    st_narrowed *found;
    char *is_found;
};

static int fail_memory(const st_external_select *narrowing) {
    st_cli_fail(narrowing->options.command, "out of memory for %lld numbers", (long long)narrowing->options.held);
    return ST_CLI_FAILED;
}

/* ---- memory --------------------------------------------------------------------------------------------------------------- */

static int make_pool(const st_external_select *narrowing, pool *made) {
    made->values = malloc((size_t)narrowing->options.held * sizeof *made->values);
    made->rests = calloc((size_t)narrowing->options.held, sizeof *made->rests);
    return made->values && made->rests ? ST_CLI_OK : fail_memory(narrowing);
}

static void free_pool(pool *old) {
    free(old->values);
    free(old->rests);
    *old = (pool){NULL, NULL};
}

static int make_splitters(const st_external_select *narrowing, int32_t most, splitters *made) {
    *made = (splitters){.slots = 1};
    while (made->slots <= most) made->slots *= 2;
    made->values = malloc((size_t)made->slots * sizeof *made->values);
    made->rests = calloc((size_t)made->slots, sizeof *made->rests);
    made->same = calloc((size_t)made->slots, sizeof *made->same);
    made->gaps = calloc((size_t)made->slots + 1, sizeof *made->gaps);
    if (!made->values || !made->rests || !made->same || !made->gaps) return fail_memory(narrowing);
    for (int32_t i = 0; i < made->slots; i++) made->values[i] = (double)NAN;
    return ST_CLI_OK;
}

static void free_splitters(splitters *old) {
    free(old->values);
    free(old->rests);
    free(old->same);
    free(old->gaps);
    *old = (splitters){.count = 0};
}

/* ---- taking numbers ------------------------------------------------------------------------------------------------------- */

static uint64_t next_random(st_external_select *narrowing) {
    uint64_t x = narrowing->random; /* G. Marsaglia, "Xorshift RNGs", 2003 */
    x ^= x << 13;
    x ^= x >> 7;
    x ^= x << 17;
    return narrowing->random = x;
}

/* One of every two neighbours stays, so that what is left is spread evenly over the row, as it was. */
static void thin(st_external_select *narrowing, gap *full) {
    double *values = narrowing->pool.values + full->first;
    uint32_t *rests = narrowing->pool.rests + full->first;
    uint64_t bits = 0;
    for (int64_t i = 0; i < full->used / 2; i++) {
        if (i % 64 == 0) bits = next_random(narrowing);
        const int64_t from = 2 * i + (int64_t)(bits >> i % 64 & 1);
        values[i] = values[from];
        if (narrowing->has_rests) rests[i] = rests[from];
    }
    full->used /= 2;
    full->step *= 2;
}

static inline void keep(st_external_select *narrowing, gap *in, double value, uint32_t rest) {
    in->count++;
    if (in->skip > 0) {
        in->skip--;
        return;
    }
    if (in->used == in->room) thin(narrowing, in);
    narrowing->pool.values[in->first + in->used] = value;
    if (narrowing->has_rests) narrowing->pool.rests[in->first + in->used] = rest;
    in->used++;
    /* Of each next `step` numbers one is kept, on average. */
    if (in->step > 1) in->skip = (int64_t)(next_random(narrowing) % (uint64_t)(2 * in->step - 1));
}

/* Numbers that have no rests, among splitters that have none. */
static void take_plain(st_external_select *narrowing, const double *values, int64_t count) {
    splitters *split = &narrowing->split;
    for (int64_t i = 0; i < count; i++) {
        const double value = values[i];
        int32_t at = 0; /* how many splitters are less */
        for (int32_t half = split->slots / 2; half > 0; half /= 2) at += split->values[at + half - 1] < value ? half : 0;
        if (split->values[at] == value)
            split->same[at]++;
        else if (value == value)
            keep(narrowing, &split->gaps[at], value, 0);
        else
            narrowing->nans++;
    }
}

static inline int is_less(double a, uint32_t a_rest, double b, uint32_t b_rest) { return a < b || (a == b && a_rest < b_rest); }

static void take_exact(st_external_select *narrowing, const double *values, const uint32_t *rests, int64_t count) {
    splitters *split = &narrowing->split;
    for (int64_t i = 0; i < count; i++) {
        const double value = values[i];
        const uint32_t rest = rests ? rests[i] : 0;
        int32_t at = 0;
        for (int32_t half = split->slots / 2; half > 0; half /= 2)
            at += is_less(split->values[at + half - 1], split->rests[at + half - 1], value, rest) ? half : 0;
        if (split->values[at] == value && split->rests[at] == rest)
            split->same[at]++;
        else if (value == value)
            keep(narrowing, &split->gaps[at], value, rest);
        else
            narrowing->nans++;
    }
}

static void take(st_external_select *narrowing, const double *values, const uint32_t *rests, int64_t count) {
    if (rests || narrowing->split.has_rests)
        take_exact(narrowing, values, rests, count);
    else
        take_plain(narrowing, values, count);
}

/* ---- choosing splitters --------------------------------------------------------------------------------------------------- */

typedef struct pair {
    double value;
    uint32_t rest;
} pair;

static int by_number(const void *left, const void *right) {
    const pair *a = left, *b = right;
    return is_less(b->value, b->rest, a->value, a->rest) - is_less(a->value, a->rest, b->value, b->rest);
}

/* The kept numbers of a gap at ascending places of their order. */
static int select_kept(const st_external_select *narrowing, const gap *in, const int64_t *places, int64_t count, pair *found) {
    const double *values = narrowing->pool.values + in->first;
    const uint32_t *rests = narrowing->pool.rests + in->first;
    void *room = malloc((size_t)(narrowing->has_rests ? in->used : count) * sizeof(pair));
    int status = room ? ST_CLI_OK : fail_memory(narrowing);
    if (status == ST_CLI_OK && narrowing->has_rests) {
        pair *pairs = room;
        for (int64_t i = 0; i < in->used; i++) pairs[i] = (pair){values[i], rests[i]};
        qsort(pairs, (size_t)in->used, sizeof *pairs, by_number);
        for (int64_t i = 0; i < count; i++) found[i] = pairs[places[i]];
    } else if (status == ST_CLI_OK) {
        st_order_statistics_request request;
        st_order_statistics_request_init(&request, 1, in->used, count);
        request.dtype = ST_F64;
        request.device = "cpu";
        if (st_order_statistics(narrowing->options.context, &request, values, places, room) != ST_OK)
            status = st_cli_fail(narrowing->options.command, "%s", st_last_message());
        for (int64_t i = 0; i < count && status == ST_CLI_OK; i++) found[i] = (pair){((double *)room)[i], 0};
    }
    free(room);
    return status;
}

/* Adds a splitter, which is not less than the last; the gap after it is closed until it is opened. */
static void add_splitter(splitters *split, double value, uint32_t rest) {
    const int32_t last = split->count - 1;
    if (last >= 0 && split->values[last] == value && split->rests[last] == rest) return;
    split->values[split->count] = value + 0.0; /* of both zeros the positive one */
    split->rests[split->count++] = rest;
    split->has_rests |= rest != 0;
}

/*
 * Adds splitters around the places where wanted ranks should lie among the kept numbers of a gap. The places of a sample stray from those
 * of the row by the square root of their number: six times their standard deviation is too little about once in 10^9.
 */
static int split_gap(const st_external_select *narrowing, const gap *in, const double *places, int32_t count, splitters *split) {
    int64_t *around = calloc((size_t)count * 3, sizeof *around);
    pair *found = malloc((size_t)count * 3 * sizeof *found);
    int status = around && found ? ST_CLI_OK : fail_memory(narrowing);
    int64_t chosen = 0;
    for (int32_t i = 0; i < count && status == ST_CLI_OK; i++) {
        if (i > 0 && places[i] - places[i - 1] < 2) continue; /* the elements below and above a quantile are neighbours */
        const double share = places[i] / (double)in->used;
        const double margin = 6 * sqrt((double)in->used * share * (1 - share)) + 6;
        const double near[] = {places[i] - margin, places[i], places[i] + margin};
        for (int j = 0; j < 3; j++) {
            if (near[j] < 0 || near[j] >= (double)in->used) continue;
            int64_t at = chosen++;
            for (; at > 0 && around[at - 1] > (int64_t)near[j]; at--) around[at] = around[at - 1];
            around[at] = (int64_t)near[j];
        }
    }
    if (status == ST_CLI_OK) status = select_kept(narrowing, in, around, chosen, found);
    for (int64_t i = 0; i < chosen && status == ST_CLI_OK; i++) {
        add_splitter(split, found[i].value, found[i].rest);
        split->gaps[split->count].room = 1;
    }
    free(around);
    free(found);
    return status;
}

/* Parts the pool among the gaps that are open; the others only count. */
static void share_pool(const st_external_select *narrowing, splitters *split) {
    int64_t open = 0, first = 0;
    for (int32_t i = 0; i <= split->count; i++) open += split->gaps[i].room > 0;
    const int64_t room = open > 0 ? narrowing->options.held / open / 2 * 2 : 0;
    for (int32_t i = 0; i <= split->count; i++) {
        gap *each = &split->gaps[i];
        *each = (gap){.first = first, .room = each->room > 0 ? room : 0, .step = 1, .skip = each->room > 0 ? 0 : INT64_MAX};
        first += each->room;
    }
}

/* The first gap is full in the first reading: what it holds is split as if it were the whole row, and taken again. */
static int guess(st_external_select *narrowing) {
    const gap whole = narrowing->split.gaps[0];
    const int32_t count = narrowing->options.ranks(narrowing->options.argument, whole.used, 1, narrowing->ranks);
    double *places = malloc(((size_t)count + 1) * sizeof *places);
    splitters split = {.count = 0};
    pool fresh = {NULL, NULL};
    int status = places ? make_splitters(narrowing, 3 * count + 1, &split) : fail_memory(narrowing);
    narrowing->is_first = 0;
    if (status == ST_CLI_OK && count > 0) {
        for (int32_t i = 0; i < count; i++) places[i] = (double)narrowing->ranks[i];
        split.gaps[0].room = 1;
        status = split_gap(narrowing, &whole, places, count, &split);
        if (status == ST_CLI_OK) status = make_pool(narrowing, &fresh);
        if (status == ST_CLI_OK) {
            pool old = narrowing->pool;
            share_pool(narrowing, &split);
            free_splitters(&narrowing->split);
            narrowing->split = split;
            narrowing->pool = fresh;
            take(narrowing, old.values, narrowing->has_rests ? old.rests : NULL, whole.used);
            fresh = old;
            split = (splitters){.count = 0};
        }
    }
    free_pool(&fresh);
    free_splitters(&split);
    free(places);
    return status;
}

static int push(st_external_select *narrowing, const double *values, const uint32_t *rests, int64_t count) {
    int status = ST_CLI_OK;
    for (int64_t i = 0; rests && !narrowing->has_rests && i < count; i++) narrowing->has_rests = rests[i] != 0;
    if (!narrowing->has_rests) rests = NULL;
    while (count > 0 && status == ST_CLI_OK) {
        int64_t part = count;
        if (narrowing->is_first) {
            const gap *whole = &narrowing->split.gaps[0];
            part = whole->room - whole->used < count ? whole->room - whole->used : count;
        }
        take(narrowing, values, rests, part);
        if (narrowing->is_first && narrowing->split.gaps[0].used == narrowing->split.gaps[0].room) status = guess(narrowing);
        values += part;
        rests = rests ? rests + part : NULL;
        count -= part;
    }
    return status;
}

/* ---- the end of a reading ------------------------------------------------------------------------------------------------- */

static void count_around(const st_external_select *narrowing, const gap *in, int64_t before, st_narrowed *found) {
    const double *values = narrowing->pool.values + in->first;
    const uint32_t *rests = narrowing->pool.rests + in->first;
    found->before = before;
    found->same = 0;
    for (int64_t i = 0; i < in->used; i++) {
        const uint32_t rest = narrowing->has_rests ? rests[i] : 0;
        found->before += is_less(values[i], rest, found->value, found->rest);
        found->same += values[i] == found->value && rest == found->rest;
    }
}

/* Wanted ranks [from, to) lie in a gap that has all of its numbers. before: numbers below it. */
static int find_in(st_external_select *narrowing, const gap *in, int64_t before, int32_t from, int32_t to) {
    int64_t *places = malloc((size_t)(to - from) * sizeof *places);
    pair *found = malloc((size_t)(to - from) * sizeof *found);
    int status = places && found ? ST_CLI_OK : fail_memory(narrowing);
    if (status == ST_CLI_OK) {
        for (int32_t i = from; i < to; i++) places[i - from] = narrowing->ranks[i] - before;
        status = select_kept(narrowing, in, places, to - from, found);
    }
    for (int32_t i = from; i < to && status == ST_CLI_OK; i++) {
        narrowing->found[i] =
            (st_narrowed){.value = found[i - from].value + 0.0, .rest = found[i - from].rest, .rank = narrowing->ranks[i]};
        if (narrowing->options.is_counted) count_around(narrowing, in, before, &narrowing->found[i]);
        narrowing->is_found[i] = 1;
    }
    free(places);
    free(found);
    return status;
}

/* The same where the gap has a sample alone: the next reading splits it, between the splitters on both of its sides. */
static int open_gap(const st_external_select *narrowing, int32_t at, int64_t before, int32_t from, int32_t to, splitters *next) {
    const splitters *split = &narrowing->split;
    const gap *in = &split->gaps[at];
    double *places = malloc((size_t)(to - from) * sizeof *places);
    if (!places) return fail_memory(narrowing);
    for (int32_t i = from; i < to; i++)
        places[i - from] = ((double)(narrowing->ranks[i] - before) + 0.5) / (double)in->count * (double)in->used;
    if (at > 0) add_splitter(next, split->values[at - 1], split->rests[at - 1]);
    next->gaps[next->count].room = 1;
    const int status = split_gap(narrowing, in, places, to - from, next);
    if (at < split->count) add_splitter(next, split->values[at], split->rests[at]);
    free(places);
    return status;
}

/* Finds what can be found, and the splitters that the rest needs. */
static int look(st_external_select *narrowing, splitters *next) {
    const splitters *split = &narrowing->split;
    int64_t before = 0;
    int status = ST_CLI_OK;
    int32_t from = 0;
    for (int32_t at = 0; at <= split->count && status == ST_CLI_OK; at++) {
        const gap *in = &split->gaps[at];
        int32_t to = from;
        while (to < narrowing->wanted && narrowing->ranks[to] < before + in->count) to++;
        while (from < to && narrowing->is_found[from]) from++;
        if (from < to && in->used == in->count)
            status = find_in(narrowing, in, before, from, to);
        else if (from < to)
            status = open_gap(narrowing, at, before, from, to, next);
        before += in->count;
        from = to;
        if (at == split->count) break;
        for (; from < narrowing->wanted && narrowing->ranks[from] < before + split->same[at]; from++) {
            narrowing->found[from] = (st_narrowed){split->values[at], split->rests[at], narrowing->ranks[from], before, split->same[at]};
            narrowing->is_found[from] = 1;
        }
        before += split->same[at];
    }
    return status;
}

static int64_t count_numbers(const splitters *split) {
    int64_t count = split->gaps[split->count].count;
    for (int32_t i = 0; i < split->count; i++) count += split->gaps[i].count + split->same[i];
    return count;
}

/* *more is 1 where the row is to be gone through again. */
static int end_reading(st_external_select *narrowing, int *more) {
    const int64_t numbers = count_numbers(&narrowing->split);
    splitters next = {.count = 0};
    *more = 0;
    if (narrowing->numbers < 0) {
        narrowing->numbers = numbers;
        narrowing->total = numbers + narrowing->nans;
        narrowing->wanted = numbers > 0 ? narrowing->options.ranks(narrowing->options.argument, numbers, 0, narrowing->ranks) : 0;
    }
    if (numbers != narrowing->numbers || numbers + narrowing->nans != narrowing->total)
        return st_cli_fail(narrowing->options.command, "the input changed while it was read; copy it first");
    narrowing->is_first = 0;
    int status = make_splitters(narrowing, 5 * narrowing->wanted + 1, &next);
    if (status == ST_CLI_OK) status = look(narrowing, &next);
    for (int32_t i = 0; i < narrowing->wanted; i++) *more |= !narrowing->is_found[i];
    if (status == ST_CLI_OK && *more) {
        share_pool(narrowing, &next);
        free_splitters(&narrowing->split);
        narrowing->split = next;
        narrowing->nans = 0;
        return ST_CLI_OK;
    }
    free_splitters(&next);
    return status;
}

int st_external_select_read(st_external_select *narrowing, const st_number_source *source) {
    int status = ST_CLI_OK;
    for (int more = 1; more && status == ST_CLI_OK;) {
        status = source->begin(source->argument);
        while (status == ST_CLI_OK) {
            st_number_block block;
            status = source->next(source->argument, &block);
            if (status != ST_CLI_OK || block.count == 0) break;
            status = push(narrowing, block.values, block.rests, block.count);
        }
        if (status == ST_CLI_OK) status = end_reading(narrowing, &more);
        if (narrowing->options.is_ended_by_nan && narrowing->total > narrowing->numbers) break;
    }
    return status;
}

/* ---- opening -------------------------------------------------------------------------------------------------------------- */

int st_external_select_open(const st_external_select_options *options, st_external_select **opened) {
    st_external_select *narrowing = calloc(1, sizeof *narrowing);
    *opened = narrowing;
    if (!narrowing) return st_cli_fail(options->command, "out of memory");
    narrowing->options = *options;
    if (options->held <= 0) narrowing->options.held = HELD;
    const int64_t least = (int64_t)LEAST_ROOM * (4 * options->max_ranks + 2); /* gaps: around each rank, and beside */
    if (narrowing->options.held < least) narrowing->options.held = least;
    narrowing->random = UINT64_C(0x9e3779b97f4a7c15);
    narrowing->numbers = -1;
    narrowing->is_first = 1;
    narrowing->ranks = calloc((size_t)options->max_ranks + 1, sizeof *narrowing->ranks);
    narrowing->found = calloc((size_t)options->max_ranks + 1, sizeof *narrowing->found);
    narrowing->is_found = calloc((size_t)options->max_ranks + 1, 1);
    if (!narrowing->ranks || !narrowing->found || !narrowing->is_found) return fail_memory(narrowing);
    int status = make_pool(narrowing, &narrowing->pool);
    if (status == ST_CLI_OK) status = make_splitters(narrowing, 0, &narrowing->split);
    if (status == ST_CLI_OK) {
        narrowing->split.gaps[0].room = 1;
        share_pool(narrowing, &narrowing->split);
    }
    return status;
}

void st_external_select_close(st_external_select *narrowing) {
    if (!narrowing) return;
    free_pool(&narrowing->pool);
    free_splitters(&narrowing->split);
    free(narrowing->ranks);
    free(narrowing->found);
    free(narrowing->is_found);
    free(narrowing);
}

int64_t st_external_select_numbers(const st_external_select *narrowing) { return narrowing->numbers; }
int64_t st_external_select_nans(const st_external_select *narrowing) { return narrowing->total - narrowing->numbers; }

const st_narrowed *st_external_select_found(const st_external_select *narrowing, int32_t *count) {
    *count = narrowing->wanted;
    return narrowing->found;
}
