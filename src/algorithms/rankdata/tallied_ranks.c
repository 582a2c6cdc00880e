/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tallied_ranks.c - ranks keys with many ties in two passes, by counting each distinct key.
 *
 * The first pass counts. Running totals over the distinct keys, in ascending order, turn the counts into ranks, which the second pass looks
 * up. Keys in a narrow range index the tallies directly. Others are found in a hash table with linear probing.
 *
 *     keys      7  3  7  7  5        distinct   3  5  7
 *                                    counts     1  1  3
 *     ranks     4  1  4  4  2        average    1  2  4
 *
 * For several threads, the slice is cut into shards of consecutive elements, each with a table of its own.
 */
#include <string.h>

#include "base/fast_paths.h"
#include "base/inline.h"
#include "base/min_max.h"
#include "rankdata/slice_ranks.h"

/* More tallies would not stay in a cache. */
enum { MAX_TALLIES = 1 << 19 };

/*
 * The hash table is tried if one slot in EXPECTED_LOAD would be used. It is given up when half of them are, or when keys collide more than
 * MAX_PROBES times on average.
 */
enum { EXPECTED_LOAD = 4, MAX_PROBES = 2 };

/* Passing over this many tallies of a range takes as long as sorting one element. */
enum { TALLIES_PER_ELEMENT = 4 };

size_t st_tally_count(size_t count) {
    if (count <= ST_MAX_PAIRWISE) return 0;
    return st_round_up(st_min(count, MAX_TALLIES / TALLIES_PER_ELEMENT) * TALLIES_PER_ELEMENT, ST_KEY_PADDING);
}

/* A power of two, and at most `count`. A slot takes two tallies. */
static size_t slot_count(size_t count) { return (size_t)1 << (63 - __builtin_clzll(st_min(count, MAX_TALLIES / 2))); }

/* ---- Shards ---- */

typedef struct counting {
    const st_slice *slice;
    size_t shards, width; /* shard s has `width` tallies from s * width on */
    /* The tally of element i is tallies[indices[i] - least]. For ordinal ranks, it is `step` further on for each shard before its own. */
    const uint64_t *indices;
    uint64_t least;
    size_t step;
    size_t distinct[ST_MAX_SLICE_THREADS]; /* the keys in each shard's hash table; 0 if it was given up */
} counting;

static size_t shard_start(const counting *job, int64_t shard) {
    return job->shards <= 1 ? job->slice->count * (size_t)shard : (size_t)((uint64_t)job->slice->count * (uint64_t)shard / job->shards);
}

/* Returns 0 if the call was canceled. */
static int run_shards(counting *job, void (*work)(void *argument, int64_t shard, int32_t worker)) {
    if (job->shards > 1) return st_pool_run_stoppable(job->slice->job->pool, job->slice->threads, (int64_t)job->shards, work, job);
    work(job, 0, 0);
    return 1;
}

/* Turns the tallies of the next key, one for each shard that has it, into ranks. Each is `bias` more than its count. */
INLINE void assign_ranks(st_rank_counter *counter, st_tally *const *tallies, size_t shards, size_t bias) {
    size_t total = 0;
    for (size_t i = 0; i < shards; i++) total += (size_t)tallies[i]->count - bias;
    double rank = st_count_run(counter, total);
    for (size_t i = 0; i < shards; i++) {
        const int64_t count = (int64_t)(tallies[i]->count - bias);
        tallies[i]->rank = rank;
        rank += counter->step * (double)count;
    }
}

static void look_up_block(const st_slice *slice, size_t first, size_t end, int32_t worker, void *argument) {
    const uint64_t *indices = ((const counting *)argument)->indices, least = ((const counting *)argument)->least;
    (void)worker;
    for (size_t i = first; i < end; i++) slice->ranks[i] = slice->tallies[indices[i] - least].rank;
}

static void number_shard(void *argument, int64_t shard, int32_t worker) {
    const counting *job = argument;
    st_tally *tallies = job->slice->tallies + (size_t)shard * job->step;
    const uint64_t *indices = job->indices, least = job->least;
    const size_t end = shard_start(job, shard + 1);
    double *ranks = job->slice->ranks;
    (void)worker;
    for (size_t i = shard_start(job, shard); i < end; i++) ranks[i] = tallies[indices[i] - least].rank++;
}

static void look_up(counting *job) {
    if (job->slice->job->request.ties == ST_TIES_ORDINAL)
        run_shards(job, number_shard);
    else
        st_slice_blocks(job->slice, look_up_block, job);
}

/* ---- A handful of distinct keys ---- */

/* Increments of the same tally wait for each other, so it is faster to make a SIMD pass over each block for each of so few keys. */
enum { MAX_LISTED = 5 };

typedef struct key_list {
    size_t length;
    uint64_t keys[MAX_LISTED];
    double ranks[MAX_LISTED];
    size_t counts[ST_MAX_SLICE_THREADS][MAX_LISTED];
} key_list;

/* Lists the keys of the sample and the bounds. Returns 0 if they are too many. */
static int list_keys(const st_slice *slice, key_list *list) {
    list->keys[0] = slice->bounds.least;
    list->length = 1;
    for (size_t i = 0; i <= slice->samples; i++) {
        const uint64_t key = i < slice->samples ? slice->sample[i] : slice->bounds.greatest;
        if (key == list->keys[list->length - 1]) continue;
        if (list->length == MAX_LISTED) return 0;
        list->keys[list->length++] = key;
    }
    return 1;
}

static void count_listed(const st_slice *slice, size_t first, size_t end, int32_t worker, void *argument) {
    key_list *list = argument;
    for (size_t i = 0; i < list->length; i++)
        list->counts[worker][i] += slice->job->kernels->count_equal(slice->keys + first, end - first, list->keys[i]);
}

static void set_listed(const st_slice *slice, size_t first, size_t end, int32_t worker, void *argument) {
    const key_list *list = argument;
    const double lowest = list->ranks[0];
    (void)worker;
    for (size_t i = first; i < end; i++) slice->ranks[i] = lowest;
    for (size_t i = 1; i < list->length; i++)
        slice->job->kernels->set_ranks(slice->keys + first, end - first, list->keys[i], list->ranks[i], slice->ranks + first);
}

/* Returns 0 if the sample has too many keys, or has missed one. */
static double rank_by_listing(const st_slice *slice) {
    key_list list;
    if (slice->samples == 0 || slice->job->request.ties == ST_TIES_ORDINAL || !list_keys(slice, &list)) return 0;
    memset(list.counts, 0, (size_t)slice->threads * sizeof *list.counts);
    if (!st_slice_blocks(slice, count_listed, &list)) return 0;
    st_rank_counter counter = st_rank_counter_of(slice);
    size_t total = 0;
    for (size_t i = 0; i < list.length; i++) {
        size_t count = 0;
        for (int32_t worker = 0; worker < slice->threads; worker++) count += list.counts[worker][i];
        list.ranks[i] = st_count_run(&counter, count);
        total += count;
    }
    if (total < slice->count) return 0;
    st_slice_blocks(slice, set_listed, &list);
    return counter.last;
}

/* ---- A narrow range ---- */

static void count_range(void *argument, int64_t shard, int32_t worker) {
    const counting *job = argument;
    const uint64_t *keys = job->slice->keys, least = job->least;
    const size_t end = shard_start(job, shard + 1);
    st_tally *tallies = job->slice->tallies + (size_t)shard * job->width;
    (void)worker;
    memset(tallies, 0, job->width * sizeof *tallies);
    for (size_t i = shard_start(job, shard); i < end; i++) tallies[keys[i] - least].count++;
}

/* The keys that occur are listed first, because a branch on empty tallies would be unpredictable. */
INLINE double rank_range(const st_slice *slice, size_t width, size_t shards) {
    st_rank_counter counter = st_rank_counter_of(slice);
    st_tally *tallies = slice->tallies, *of_key[ST_MAX_SLICE_THREADS];
    uint64_t *present = slice->words;
    size_t distinct = 0;
    for (size_t i = 0; i < width; i++) {
        uint64_t any = 0;
        for (size_t shard = 0; shard < shards; shard++) any |= tallies[shard * width + i].count;
        present[distinct] = i;
        distinct += any != 0;
    }
    for (size_t i = 0; i < distinct; i++) {
        for (size_t shard = 0; shard < shards; shard++) of_key[shard] = &tallies[shard * width + present[i]];
        assign_ranks(&counter, of_key, shards, 0);
    }
    return counter.last;
}

static double rank_by_range(const st_slice *slice, size_t width, size_t tallies) {
    ST_NOTE_PATH("ranks/range");
    counting job;
    job.slice = slice;
    job.shards = slice->threads == 1 ? 1 : st_min((size_t)slice->threads, tallies / width);
    job.width = job.step = width;
    job.indices = slice->keys;
    job.least = slice->bounds.least;
    if (!run_shards(&job, count_range)) return 0;
    const double last = job.shards == 1 ? rank_range(slice, width, 1) : rank_range(slice, width, job.shards);
    look_up(&job);
    return last;
}

/* ---- Few distinct keys ---- */

/* Estimates the number of distinct keys from the sample: A. Chao, "Nonparametric estimation of the number of classes" (1984). */
static size_t estimate_distinct(const st_slice *slice) {
    const uint64_t *sample = slice->sample;
    size_t seen = 1, twice_or_more = 0, three_times_or_more = 0;
    for (size_t i = 1, run = 1; i < slice->samples; i++) {
        run = run * (sample[i] == sample[i - 1]) + 1;
        seen += run == 1;
        twice_or_more += run == 2;
        three_times_or_more += run == 3;
    }
    const size_t once = seen - twice_or_more, twice = twice_or_more - three_times_or_more;
    return seen + once * once / (2 * twice + 2);
}

/* A tally is 0 in an unused slot, and otherwise one more than the count. The keys follow the tallies of all shards. */
typedef struct hash_table {
    st_tally *tallies, *keys;
    size_t slots;
    int shift;
} hash_table;

static hash_table table_of(const counting *job, size_t shard) {
    st_tally *tallies = job->slice->tallies + shard * job->width;
    return (hash_table){tallies, tallies + job->shards * job->width, job->width, 64 - __builtin_ctzll(job->width)};
}

/* A shard's list of its distinct keys. The ranks are written only after its last use. */
static uint64_t *distinct_keys_of(const counting *job, size_t shard) {
    return (uint64_t *)(void *)job->slice->ranks + shard * job->width / 2;
}

/* Fibonacci hashing. Floats often differ only in their high bits, so those are folded down first. */
static size_t home_of(const hash_table *table, uint64_t key) {
    return (size_t)((key ^ key >> 32) * UINT64_C(0x9e3779b97f4a7c15) >> table->shift);
}

/* Finds the slots of a batch first, so that no lookup waits for the address of a tally's store. Writes them to slice->words. */
static void count_by_hashing(void *argument, int64_t shard, int32_t worker) {
    enum { BATCH = 256 };
    counting *job = argument;
    const hash_table table = table_of(job, (size_t)shard);
    const size_t start = shard_start(job, shard), stop = shard_start(job, shard + 1), first_slot = (size_t)shard * table.slots;
    const uint64_t *keys = job->slice->keys;
    uint64_t *slots = job->slice->words, *distinct_keys = distinct_keys_of(job, (size_t)shard);
    uint64_t probes_left = (uint64_t)MAX_PROBES * (stop - start);
    st_tally *all_tallies = job->slice->tallies;
    size_t distinct = 0;
    (void)worker;
    job->distinct[shard] = 0;
    memset(table.tallies, 0, table.slots * sizeof *table.tallies);
    for (size_t first = start; first < stop; first += BATCH) {
        const size_t end = st_min(first + BATCH, stop);
        for (size_t i = first; i < end; i++) {
            const uint64_t key = keys[i];
            size_t slot = home_of(&table, key);
            for (; table.tallies[slot].count != 0 && table.keys[slot].count != key; slot = (slot + 1) & (table.slots - 1))
                if (probes_left-- == 0) return;
            slots[i] = first_slot + slot;
            if (table.tallies[slot].count != 0) continue;
            if (distinct == table.slots / 2) return;
            table.keys[slot].count = distinct_keys[distinct++] = key;
            table.tallies[slot].count = 1;
        }
        for (size_t i = first; i < end; i++) all_tallies[slots[i]].count++;
    }
    job->distinct[shard] = distinct;
}

/* Finds a key's tally in each shard that has one. Returns their number. */
static size_t find_tallies(const counting *job, uint64_t key, st_tally **tallies) {
    size_t found = 0;
    for (size_t shard = 0; shard < job->shards; shard++) {
        const hash_table table = table_of(job, shard);
        size_t slot = home_of(&table, key);
        while (table.tallies[slot].count != 0 && table.keys[slot].count != key) slot = (slot + 1) & (table.slots - 1);
        if (table.tallies[slot].count != 0) tallies[found++] = &table.tallies[slot];
    }
    return found;
}

/* The shards have `slots` in all. Returns 0 if a table is given up. */
static double rank_by_hashing(const st_slice *slice, size_t slots, size_t estimate) {
    counting job;
    job.slice = slice;
    job.indices = slice->words;
    job.least = job.step = 0;
    for (job.shards = 1; job.shards < (size_t)slice->threads && estimate * EXPECTED_LOAD * 2 * job.shards <= slots;) job.shards *= 2;
    job.width = slots / job.shards;
    if (!run_shards(&job, count_by_hashing)) return 0;
    uint64_t *keys = distinct_keys_of(&job, 0);
    size_t listed = 0;
    for (size_t shard = 0; shard < job.shards; shard++) {
        if (job.distinct[shard] == 0) return 0;
        memmove(keys + listed, distinct_keys_of(&job, shard), job.distinct[shard] * sizeof *keys);
        listed += job.distinct[shard];
    }
    slice->job->sorts.sort_narrow(keys, listed);
    st_rank_counter counter = st_rank_counter_of(slice);
    st_tally *of_key[ST_MAX_SLICE_THREADS];
    for (size_t i = 0; i < listed; i++)
        if (i == 0 || keys[i] != keys[i - 1]) assign_ranks(&counter, of_key, find_tallies(&job, keys[i], of_key), 1);
    look_up(&job);
    return counter.last;
}

double st_rank_by_tallies(const st_slice *slice) {
    const size_t tallies = st_tally_count(slice->count), slots = slot_count(slice->count);
    const uint64_t range = slice->bounds.greatest - slice->bounds.least;
    uint64_t frequent;
    const double last = rank_by_listing(slice);
    if (last > 0) ST_NOTE_PATH("ranks/listed");
    if (last > 0) return last;
    if (range < tallies) return rank_by_range(slice, (size_t)range + 1, tallies);
    if (slice->samples == 0) return 0;
    const size_t estimate = estimate_distinct(slice);
    if (estimate > slots / EXPECTED_LOAD) return 0;
    if (st_find_frequent_key(slice, slice->samples / 3 * 2, &frequent)) return 0; /* so few others are left that sorting them is faster */
    ST_NOTE_PATH("ranks/hashed");
    return rank_by_hashing(slice, slots, estimate);
}
