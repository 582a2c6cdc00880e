/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sorted_ranks.c - ranks keys by sorting them with their positions.
 *
 * A key and its position are packed into one 64-bit word, which the SIMD sort takes. If both do not fit, the key loses its low bits. Words
 * that tie in the rest are packed again, relative to their own least key, and sorted again. In decimal, with two digits for keys:
 *
 *     keys       7312  7045  7318  7000
 *     packed     31|0  04|1  31|2  00|3     (key - 7000) / 10, and the position
 *     sorted     00|3  04|1  31|0  31|2
 *     again                  00|0  06|2     key - 7312
 *     ranks         3     2     4     1
 *
 * A frequent key, such as 0 or NaN, is left out of the sort. For several threads, the words are partitioned by key while they are packed,
 * as in samplesort, and each part is sorted and ranked separately. The partition is stable, so a part with one key is already sorted.
 */
#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "rank/entry.h"
#include "rankdata/slice_ranks.h"

/* Threads get several parts each, because the sizes vary. A part's number must fit a byte. */
enum { PARTS_PER_THREAD = 4, MAX_PARTS = 256, CHUNKS = 128 };

/* A key is frequent if one sample in this many has it. */
enum { FREQUENT_SHARE = 4 };

enum { PREFETCH_DISTANCE = 16 };

static int bit_length(uint64_t value) { return 64 - __builtin_clzll(value); }
static uint64_t low_bits(int bits) { return ((uint64_t)1 << bits) - 1; }
static int is_canceled(size_t count) { return count >= ST_MANY_ENTRIES && st_is_stopped(); }

/* The keys must not all be equal. They start at the word's top bit, where the sort tells words apart fastest. */
static st_word_format format_of(const st_slice *slice, const st_key_bounds *bounds) {
    const int key_bits = bit_length(bounds->greatest - bounds->least), position_bits = bit_length(slice->count - 1);
    const int shift = key_bits + position_bits - 64;
    if (shift <= 0) return (st_word_format){.least = bounds->least, .position_bits = 64 - key_bits};
    return (st_word_format){bounds->least, shift, position_bits, (bounds->differing & low_bits(shift)) != 0};
}

/* room is NULL, or has space for `count` words. */
static void sort_words(const st_slice *slice, uint64_t *words, size_t count, uint64_t *room) {
    const st_cpu_kernels *sorts = &slice->job->sorts;
    if (slice->job->kernels->is_sorted(words, count, 0)) return;
    if (room != NULL && sorts->sort_first_apart_narrow != NULL && (uint64_t)count >> 32 == 0)
        sorts->sort_first_apart_narrow(words, count, count, room, 1);
    else
        sorts->sort_narrow(words, count);
}

/* ---- From sorted words to ranks ---- */

static void rank_words(const st_slice *slice, const st_word_format *format, uint64_t *words, size_t count, st_rank_counter *counter);

/* Of the first `count` of `available` words. More ties tend to follow, so it prefetches beyond them. */
static st_key_bounds bounds_of_words(const uint64_t *keys, const uint64_t *words, size_t count, size_t available, uint64_t positions) {
    const uint64_t first = keys[words[0] & positions];
    st_key_bounds bounds = {first, first, 0};
    for (size_t i = 0; i < count; i++) {
        __builtin_prefetch(keys + (words[st_min(i + 2 * PREFETCH_DISTANCE, available - 1)] & positions));
        const uint64_t key = keys[words[i] & positions];
        bounds.least = key < bounds.least ? key : bounds.least;
        bounds.greatest = key > bounds.greatest ? key : bounds.greatest;
        bounds.differing |= key ^ first;
    }
    return bounds;
}

/* Ranks words that tie in their truncated keys, but whose keys have these bounds. */
static void rank_again(const st_slice *slice, st_key_bounds bounds, uint64_t *words, size_t count, uint64_t positions,
                       st_rank_counter *counter) {
    const st_word_format format = format_of(slice, &bounds);
    for (size_t i = 0; i < count; i++) words[i] = st_word_of(&format, slice->keys[words[i] & positions], words[i] & positions);
    sort_words(slice, words, count, NULL);
    if (!is_canceled(count)) rank_words(slice, &format, words, count, counter);
}

/* Words are ranked in steps of about so many. After a step with MANY_RUNS of ties, a branch on each tie would often be mispredicted. */
enum { STEP = 128, MANY_RUNS = 10 };

/* What a step has ranked. It ends with a whole run. */
typedef struct progress {
    size_t words, tied_runs;
} progress;

/* Ranks the runs that start within a step. */
static progress rank_each_run(const st_slice *slice, const st_word_format *format, uint64_t *words, size_t count,
                              st_rank_counter *counter) {
    const uint64_t positions = low_bits(format->position_bits);
    double *ranks = slice->ranks, last = counter->last;
    size_t end = 0, tied_runs = 0;
    for (size_t at = 0; at < st_min(count, STEP); at = end) {
        const uint64_t word = words[at];
        end = at + 1;
        __builtin_prefetch(ranks + (words[st_min(at + PREFETCH_DISTANCE, count - 1)] & positions), 1);
        if (end == count || (words[end] ^ word) > positions) {
            ranks[word & positions] = ++last;
            continue;
        }
        while (end < count && (words[end] ^ word) <= positions) end++;
        tied_runs++;
        counter->last = last;
        st_key_bounds bounds = {0};
        if (format->is_truncated) bounds = bounds_of_words(slice->keys, words + at, end - at, count - at, positions);
        if (bounds.differing != 0) {
            rank_again(slice, bounds, words + at, end - at, positions, counter);
        } else {
            const double rank = st_count_run(counter, end - at), step = counter->step;
            for (size_t i = at; i < end; i++) ranks[words[i] & positions] = rank + step * (double)(ptrdiff_t)(i - at);
        }
        last = counter->last;
    }
    counter->last = last;
    return (progress){end, tied_runs};
}

/* Whether words of a step tie although their keys differ. */
static int has_false_ties(const uint64_t *keys, const uint64_t *words, uint64_t positions) {
    int found = 0;
    for (size_t i = 0; i < STEP; i++) {
        const int words_tie = (words[i] ^ words[i + 1]) <= positions;
        found |= words_tie & (keys[words[i] & positions] != keys[words[i + 1] & positions]);
    }
    return found;
}

/*
 * Ranks the runs that end within a step, without a branch on the data. Reads STEP + 1 words, and may rank none. It is not inlined, so
 * that its arrays are on the stack only once.
 */
static __attribute__((noinline)) progress rank_short_runs(const st_slice *slice, const st_word_format *format, const uint64_t *words,
                                                          st_rank_counter *counter) {
    const uint64_t positions = low_bits(format->position_bits);
    if (format->is_truncated && has_false_ties(slice->keys, words, positions)) return (progress){0, 0};
    int32_t starts[STEP + 1], runs = 0, tied_runs = 0;
    uint8_t run_of[STEP];
    starts[0] = 0;
    for (int32_t i = 0; i < STEP; i++) {
        __builtin_prefetch(slice->ranks + (words[i] & positions), 1);
        run_of[i] = (uint8_t)runs;
        starts[runs + 1] = i + 1;
        runs += (words[i] ^ words[i + 1]) > positions;
    }
    /* st_count_run in closed form, so that no run waits for the one before it. */
    const st_rank_counter from = *counter;
    double run_ranks[STEP];
    for (int32_t run = 0; run < runs; run++) {
        const int32_t others = starts[run + 1] - starts[run] - 1;
        run_ranks[run] = from.last + (run + 1) + from.weight * (starts[run] - run) + from.share * others;
        tied_runs += others > 0;
    }
    const int32_t ranked = starts[runs];
    ST_INVARIANT(runs <= ranked && ranked <= STEP);
    for (int32_t i = 0; i < ranked; i++) slice->ranks[words[i] & positions] = from.step == 0 ? run_ranks[run_of[i]] : from.last + (i + 1);
    counter->last += runs + from.weight * (ranked - runs);
    return (progress){(size_t)ranked, (size_t)tied_runs};
}

/* The words are sorted. Afterward, only their positions are valid. */
static void rank_words(const st_slice *slice, const st_word_format *format, uint64_t *words, size_t count, st_rank_counter *counter) {
    progress done = {0, 0};
    for (size_t at = 0; at < count; at += done.words) {
        if (done.tied_runs >= MANY_RUNS && count - at > STEP)
            done = rank_short_runs(slice, format, words + at, counter);
        else
            done = rank_each_run(slice, format, words + at, count - at, counter);
        ST_INVARIANT(done.words > 0 || done.tied_runs == 0); /* so the next step advances */
    }
}

/* ---- One thread ---- */

/* The ranks are written only after all sorting that uses this. */
static uint64_t *room_of(const st_slice *slice) { return (uint64_t *)(void *)slice->ranks; }

/* Sorts only the keys below `frequent` and those above it. */
static double rank_around(const st_slice *slice, st_word_format format, uint64_t frequent) {
    const uint64_t *keys = slice->keys;
    const size_t count = slice->count;
    size_t lows;
    const size_t highs = slice->job->kernels->pack_around(keys, count, &format, frequent, slice->words, &lows);
    uint64_t *low = slice->words, *high = low + lows + ST_KEY_PADDING;
    sort_words(slice, low, lows, room_of(slice));
    sort_words(slice, high, highs, room_of(slice));
    if (is_canceled(count)) return 0;
    st_rank_counter counter = st_rank_counter_of(slice);
    rank_words(slice, &format, low, lows, &counter);
    double rank = st_count_run(&counter, count - lows - highs);
    if (counter.step == 0) {
        slice->job->kernels->set_ranks(keys, count, frequent, rank, slice->ranks);
    } else {
        for (size_t i = 0; i < count; i++)
            if (keys[i] == frequent) slice->ranks[i] = rank++;
    }
    rank_words(slice, &format, high, highs, &counter);
    return counter.last;
}

static double rank_alone(const st_slice *slice, const st_word_format *format) {
    st_rank_counter counter = st_rank_counter_of(slice);
    uint64_t frequent;
    if (st_find_frequent_key(slice, slice->samples / FREQUENT_SHARE, &frequent)) return rank_around(slice, *format, frequent);
    slice->job->kernels->pack(slice->keys, 0, slice->count, format, slice->words);
    sort_words(slice, slice->words, slice->count, room_of(slice));
    if (!is_canceled(slice->count)) rank_words(slice, format, slice->words, slice->count, &counter);
    return counter.last;
}

/* ---- Several threads ---- */

typedef struct partition {
    const st_slice *slice;
    st_word_format format;
    size_t parts;                  /* a power of two */
    uint64_t splitters[MAX_PARTS]; /* a binary search tree, with the children of node i at 2 * i and 2 * i + 1, and the root at 1 */
    size_t starts[MAX_PARTS + 1];  /* of the parts' words */
    double lasts[MAX_PARTS];       /* of the parts' counters, and then for dense ranks, the sum of those before */
    uint8_t *part_numbers;         /* of the elements */
    st_tally *cursors;             /* [chunk][part]: first the number of its elements, then where their words go */
} partition;

static size_t chunk_start(const partition *p, int64_t chunk) {
    return st_min(st_round_up(p->slice->count / CHUNKS + 1, ST_KEY_PADDING) * (size_t)chunk, p->slice->count);
}

/* A splitter is the least key that its part may have. One that repeats is raised by one, which gives its key a part of its own. */
static void choose_splitters(partition *p) {
    uint64_t splitter = 0;
    for (size_t part = 1; part < p->parts; part++) {
        const uint64_t key = p->slice->sample[part * p->slice->samples / p->parts];
        splitter = key > splitter ? key : splitter + (splitter < UINT64_MAX);
        p->splitters[(p->parts + part) >> (__builtin_ctzll(part) + 1)] = splitter;
    }
}

/* Several keys descend the tree together, which hides the latency of its loads. The keys are padded to a multiple of them. */
static void count_chunk(void *argument, int64_t chunk, int32_t worker) {
    enum { WAYS = ST_KEY_PADDING };
    const partition *p = argument;
    const uint64_t *keys = p->slice->keys;
    const size_t start = chunk_start(p, chunk), end = chunk_start(p, chunk + 1), parts = p->parts;
    uint8_t *part_numbers = p->part_numbers;
    size_t counts[MAX_PARTS] = {0};
    (void)worker;
    for (size_t at = start; at < end; at += WAYS) {
        size_t nodes[WAYS];
        for (size_t i = 0; i < WAYS; i++) nodes[i] = 1;
        for (size_t level = 1; level < parts; level *= 2) {
#pragma GCC unroll 8
            for (size_t i = 0; i < WAYS; i++) nodes[i] = 2 * nodes[i] + (keys[at + i] >= p->splitters[nodes[i]]);
        }
        for (size_t i = 0; i < WAYS; i++) part_numbers[at + i] = (uint8_t)(nodes[i] - parts);
    }
#pragma GCC unroll 4
    for (size_t i = start; i < end; i++) counts[part_numbers[i]]++;
    for (size_t part = 0; part < parts; part++) p->cursors[(size_t)chunk * parts + part].count = counts[part];
}

static void place_parts(partition *p) {
    size_t start = 0;
    for (size_t part = 0; part < p->parts; part++) {
        p->starts[part] = start;
        for (size_t chunk = 0; chunk < CHUNKS; chunk++) {
            st_tally *cursor = &p->cursors[chunk * p->parts + part];
            const size_t size = (size_t)cursor->count;
            cursor->count = start;
            start += size;
        }
    }
    ST_INVARIANT(start == p->slice->count);
    p->starts[p->parts] = start;
}

/* The places of a batch are found first, so that no load of a cursor waits for the address of a word's store. */
static void pack_chunk(void *argument, int64_t chunk, int32_t worker) {
    enum { BATCH = 128 };
    const partition *p = argument;
    const size_t end = chunk_start(p, chunk + 1);
    uint64_t *cursors[MAX_PARTS], *places[BATCH], words[BATCH];
    (void)worker;
    for (size_t part = 0; part < p->parts; part++) cursors[part] = p->slice->words + p->cursors[(size_t)chunk * p->parts + part].count;
    for (size_t at = chunk_start(p, chunk); at < end; at += BATCH) {
        const size_t some = st_min(BATCH, end - at);
        const uint8_t *part_numbers = p->part_numbers + at;
        p->slice->job->kernels->pack(p->slice->keys, at, at + some, &p->format, words);
#pragma GCC unroll 4
        for (size_t i = 0; i < some; i++) places[i] = cursors[part_numbers[i]]++;
#pragma GCC unroll 4
        for (size_t i = 0; i < some; i++) *places[i] = words[i];
    }
}

static void sort_part(void *argument, int64_t part, int32_t worker) {
    const partition *p = argument;
    const size_t start = p->starts[part];
    (void)worker;
    sort_words(p->slice, p->slice->words + start, p->starts[part + 1] - start, room_of(p->slice) + start);
}

static void rank_part(void *argument, int64_t part, int32_t worker) {
    partition *p = argument;
    const size_t start = p->starts[part];
    st_rank_counter counter = st_rank_counter_of(p->slice);
    (void)worker;
    counter.last = counter.weight * (double)start;
    rank_words(p->slice, &p->format, p->slice->words + start, p->starts[part + 1] - start, &counter);
    p->lasts[part] = counter.last;
}

static void shift_dense_ranks(void *argument, int64_t part, int32_t worker) {
    const partition *p = argument;
    const uint64_t positions = low_bits(bit_length(p->slice->count - 1));
    const double before = p->lasts[part];
    (void)worker;
    for (size_t i = p->starts[part]; i < p->starts[part + 1]; i++) p->slice->ranks[p->slice->words[i] & positions] += before;
}

/* Returns 0 if the call was canceled. */
static int run_phase(partition *p, size_t items, void (*work)(void *argument, int64_t item, int32_t worker)) {
    return st_pool_run_stoppable(p->slice->job->pool, p->slice->threads, (int64_t)items, work, p);
}

static double rank_in_parts(const st_slice *slice, const st_word_format *format) {
    partition p = {.slice = slice, .format = *format, .part_numbers = (uint8_t *)slice->ranks, .cursors = slice->tallies};
    p.parts = (size_t)1 << bit_length((uint64_t)slice->threads * PARTS_PER_THREAD - 1);
    ST_INVARIANT(p.parts <= MAX_PARTS && CHUNKS * p.parts <= st_tally_count(slice->count));
    choose_splitters(&p);
    if (!run_phase(&p, CHUNKS, count_chunk)) return 0;
    place_parts(&p);
    if (!run_phase(&p, CHUNKS, pack_chunk) || !run_phase(&p, p.parts, sort_part) || !run_phase(&p, p.parts, rank_part)) return 0;
    if (slice->job->request.ties != ST_TIES_DENSE) return (double)slice->count;
    double distinct = 0;
    for (size_t part = 0; part < p.parts; part++) {
        const double own = p.lasts[part];
        p.lasts[part] = distinct;
        distinct += own;
    }
    return run_phase(&p, p.parts, shift_dense_ranks) ? distinct : 0;
}

double st_rank_by_sorting(const st_slice *slice) {
    const st_word_format format = format_of(slice, &slice->bounds);
    if (slice->threads > 1) ST_NOTE_PATH("ranks/parts");
    return slice->threads > 1 ? rank_in_parts(slice, &format) : rank_alone(slice, &format);
}
