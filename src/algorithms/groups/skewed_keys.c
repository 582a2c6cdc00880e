/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * skewed_keys.c - encodes many distinct keys of which a few have most of the rows, as under Zipf's law.
 *
 *   1. The calling thread encodes the first morsel, a run of rows. Its keys include the frequent ones, and fill a direct-mapped cache.
 *   2. All threads look up the other morsels in that cache. A hit is the row's final code, and the key of a miss is copied.
 *   3. The first morsel's distinct keys and the copies form a short column, which is encoded like any other.
 *   4. Its codes are written to the rows that missed.
 *
 *     keys      a b a a | a x b a | y a a x        short column  a b | x | y x
 *     step 2    0 1 0 0 | 0 . 1 0 | . 0 0 .        its codes     0 1 | 2 | 3 2
 *
 * The short column has every key's first row, in order, so its codes are those of the whole column. That also holds for a key that lost its
 * slot to another one, so the cache need not resolve collisions, and a lookup has no branch to mispredict.
 */
#include <stdatomic.h>

#include "base/fast_paths.h"
#include "base/flag_list.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "groups/integer_keys.h"
#include "groups/key_entry.h"
#include "groups/key_source.h"
#include "spiraltorch/sample.h"

enum { MORSEL = 1 << 15, SLOT_BITS = 16, COPIES_PER_THREAD = 1 << 11 };

_Static_assert(MORSEL <= 1 << 16, "rows in a morsel and the codes of the first one have 16 bits");

typedef struct skewed_job {
    const st_key_source *source;
    st_key_codes *result;
    int64_t morsels;
    uint64_t seeds[2];
    uint16_t *slots;     /* by hash: a code, whose key is that position of `copies`. Free slots have code 0 */
    uint16_t *scratches; /* MORSEL for each worker */
    /* The short column. Morsels reserve their parts of `copies` and `rows` in any order: */
    size_t width; /* of a copy: an entry, or a word for integers without nulls */
    size_t capacity;
    _Atomic size_t used;
    char *copies;
    uint16_t *rows;        /* of each copy, in its morsel */
    st_key_column *chunks; /* by morsel */
    int64_t *firsts;       /* by morsel, and one more: its first row in the short column */
    int32_t *codes;
} skewed_job;

/* The rows of a morsel that are not in the cache, ascending. */
typedef struct miss_list {
    uint16_t *rows;
    size_t count;
} miss_list;

INLINE int has_words(int32_t layout, const skewed_job *job) { return layout == ST_KEYS_FIXED && job->width == sizeof(uint64_t); }

static int64_t end_of(const skewed_job *job, int64_t morsel) {
    return morsel + 1 < job->morsels ? (morsel + 1) * MORSEL : job->source->count;
}

/* ---- Looking up rows ---- */

INLINE size_t slot_of_word(uint64_t word) { return (size_t)(word * GOLDEN_RATIO >> (64 - SLOT_BITS)); }
INLINE size_t slot_of_entry(const uint64_t seeds[2], entry key) { return hash_of(seeds, key) >> (32 - SLOT_BITS); }

enum { RUN = ST_MAX_FLAGS, PREFETCH_BYTES = 4096 };

/* Consecutive rows of a chunk. A lookup is a long chain of dependent instructions, so each part has its own loop, in which rows overlap. */
typedef struct key_run {
    size_t start, count;
    int32_t *codes;
    uint8_t *is_missing;
} key_run;

INLINE void look_up_words(size_t size, const skewed_job *job, const void *items, key_run run) {
    const uint64_t *const cached = (const uint64_t *)(const void *)job->copies;
    const uint16_t *const slots = job->slots;
#pragma GCC unroll 4
    for (size_t i = 0; i < run.count; i++) run.codes[i] = slots[slot_of_word(st_integer_key(size, items, run.start + i))];
#pragma GCC unroll 4
    for (size_t i = 0; i < run.count; i++) run.is_missing[i] = cached[run.codes[i]] != st_integer_key(size, items, run.start + i);
}

INLINE void look_up_entries(const skewed_job *job, const entry *keys, key_run run) {
    const entry *const cached = (const entry *)(const void *)job->copies;
    const uint64_t seeds[2] = {job->seeds[0], job->seeds[1]};
    const uint16_t *const slots = job->slots;
    uint16_t hashes[RUN];
    for (size_t i = 0; i < run.count; i++) hashes[i] = (uint16_t)slot_of_entry(seeds, keys[i]);
#pragma GCC unroll 4
    for (size_t i = 0; i < run.count; i++) run.codes[i] = slots[hashes[i]];
    for (size_t i = 0; i < run.count; i++) run.is_missing[i] = !are_equal(keys[i], cached[run.codes[i]]);
}

/* An invalid key becomes one that misses, so it is reported when it is copied. */
INLINE void read_entries(int32_t layout, size_t size, st_key_column column, key_run run, entry *restrict keys) {
    for (size_t i = 0; i < run.count; i++) {
        entry key;
        if (!read_key(layout, size, &column, run.start + i, &key)) key = unused_entry();
        if (tag_of(key) == TAG_LONG) __builtin_prefetch((const void *)(uintptr_t)(key.low + PREFETCH_BYTES));
        keys[i] = key;
    }
}

/* Returns whether it has written entries, which remain to be looked up. */
INLINE int start_rows(int32_t layout, size_t size, const skewed_job *job, const st_key_column *column, key_run run, entry *keys) {
    const uintptr_t ahead = (uintptr_t)column->items + run.start * size + PREFETCH_BYTES;
    for (size_t at = 0; at < RUN * size; at += 64) __builtin_prefetch((const void *)(ahead + at), 0, 2);
    if (size != 0 && has_words(layout, job)) {
        look_up_words(size, job, column->items, run);
        return 0;
    }
    read_entries(layout, size, *column, run, keys);
    return 1;
}

__attribute__((noinline)) static int start_run(const skewed_job *job, const st_key_column *column, key_run run, entry *keys) {
    RETURN_FOR_LAYOUT(column, start_rows, job, column, run, keys);
}

static void look_up_slice(const skewed_job *job, const st_key_column *column, int64_t first, miss_list *misses) {
    entry keys[RUN];
    uint8_t is_missing[RUN], missing[RUN];
    for (size_t start = 0; start < (size_t)column->length; start += RUN) {
        const key_run run = {start, st_min((size_t)column->length - start, RUN), job->result->codes + first + start, is_missing};
        if (start_run(job, column, run, keys)) look_up_entries(job, keys, run);
        const size_t count = st_list_flags(is_missing, run.count, missing);
        for (size_t i = 0; i < count; i++) misses->rows[misses->count++] = (uint16_t)((size_t)first % MORSEL + start + missing[i]);
    }
}

/* ---- Copying the misses ---- */

INLINE st_status copy_rows(int32_t layout, size_t size, const skewed_job *job, int64_t morsel, miss_list misses, void *copies) {
    const int copies_words = size != 0 && has_words(layout, job);
    for (size_t i = 0; i < misses.count;) { /* once for each chunk with a miss */
        const size_t start = misses.rows[i];
        const st_key_column keys = st_key_slice(job->source, morsel * MORSEL + (int64_t)start, end_of(job, morsel));
        for (; i < misses.count && misses.rows[i] - start < (size_t)keys.length; i++) {
            if (copies_words)
                ((uint64_t *)copies)[i] = st_integer_key(size, keys.items, misses.rows[i] - start);
            else if (!read_key(layout, size, &keys, misses.rows[i] - start, (entry *)copies + i))
                return fail_outside_buffers(morsel * MORSEL + misses.rows[i]);
        }
    }
    return ST_OK;
}

/* Makes the misses a chunk of the short column. ST_E_RANGE if that is full. */
static st_status copy_misses(skewed_job *job, int64_t morsel, miss_list misses) {
    ST_INVARIANT(misses.count <= MORSEL);
    const size_t position = atomic_fetch_add_explicit(&job->used, misses.count, memory_order_relaxed);
    if (position + misses.count > job->capacity) return ST_E_RANGE;
    char *const copies = job->copies + position * job->width;
    memcpy(job->rows + position, misses.rows, misses.count * sizeof *misses.rows);
    job->chunks[morsel] = (st_key_column){.layout = job->width == sizeof(entry) ? ST_KEYS_ENTRIES : ST_KEYS_FIXED,
                                          .length = (int64_t)misses.count,
                                          .items = copies,
                                          .item_size = (int64_t)job->width};
    RETURN_FOR_LAYOUT(job->source->chunks, copy_rows, job, morsel, misses, copies);
}

static const uint16_t *rows_of(const skewed_job *job, int64_t morsel) {
    return job->rows + (size_t)((const char *)job->chunks[morsel].items - job->copies) / job->width;
}

/* ---- The steps ---- */

static st_status fill_cache(skewed_job *job) {
    st_key_source prefix = *job->source;
    prefix.count = end_of(job, 0);
    st_status status = st_encode_key_stripes(&prefix, prefix.count, job->result);
    if (status != ST_OK) return status;
    const miss_list distinct = {job->scratches, (size_t)job->result->count};
    for (size_t code = 0; code < distinct.count; code++) distinct.rows[code] = (uint16_t)job->result->first_rows[code];
    if ((status = copy_misses(job, 0, distinct)) != ST_OK) return status;
    ST_INVARIANT(distinct.count > 0 && job->chunks->items == job->copies);
    memset(job->slots, 0, sizeof *job->slots << SLOT_BITS);
    /* Of two keys that collide, the one that appeared first is probably more frequent, so it is written last. */
    for (size_t code = distinct.count; code-- > 0;) {
        const char *const key = job->copies + code * job->width;
        const size_t slot = job->width == sizeof(entry) ? slot_of_entry(job->seeds, load_16(key)) : slot_of_word(st_load_bits(8, key));
        job->slots[slot] = (uint16_t)code;
    }
    return ST_OK;
}

static st_status look_up_morsel(void *argument, int64_t item, int32_t worker) {
    skewed_job *job = argument;
    const int64_t morsel = item + 1;
    miss_list misses = {job->scratches + (size_t)worker * MORSEL, 0};
    for (int64_t first = morsel * MORSEL; first < end_of(job, morsel);) {
        const st_key_column keys = st_key_slice(job->source, first, end_of(job, morsel));
        look_up_slice(job, &keys, first, &misses);
        first += keys.length;
    }
    return copy_misses(job, morsel, misses);
}

/* The first rows of the result are then those in the short column. */
static st_status encode_short_column(const skewed_job *job) {
    job->firsts[0] = 0;
    for (int64_t i = 0; i < job->morsels; i++) job->firsts[i + 1] = job->firsts[i] + job->chunks[i].length;
    const int64_t count = job->firsts[job->morsels];
    const st_workers workers = st_workers_for(job->source->workers, count, COPIES_PER_THREAD);
    const st_key_source column = {job->source->host, workers, job->chunks, job->firsts, job->morsels, count};
    st_key_codes encoded = {job->codes, job->result->first_rows, 0};
    const st_status status = st_encode_rare_keys(&column, &encoded);
    job->result->count = encoded.count;
    return status;
}

static st_status write_codes(void *argument, int64_t item, int32_t worker) {
    const skewed_job *job = argument;
    const uint16_t *const rows = rows_of(job, item);
    const int32_t *const found = job->codes + job->firsts[item];
    int32_t *const codes = job->result->codes + item * MORSEL;
    (void)worker;
    for (int64_t i = 0, count = job->chunks[item].length; i < count; i++) codes[rows[i]] = found[i];
    return ST_OK;
}

/* First rows ascend, so each stripe of them walks through the morsels once. */
static st_status translate_first_rows(void *argument, int64_t item, int32_t worker) {
    const skewed_job *job = argument;
    int64_t *const first_rows = job->result->first_rows;
    const int64_t stripes = job->source->workers.threads, end = st_stripe_start(job->result->count, stripes, item + 1);
    (void)worker;
    for (int64_t morsel = 0, code = st_stripe_start(job->result->count, stripes, item); code < end; morsel++) {
        ST_INVARIANT(morsel < job->morsels && first_rows[code] >= job->firsts[morsel]);
        const uint16_t *const rows = rows_of(job, morsel);
        for (; code < end && first_rows[code] < job->firsts[morsel + 1]; code++)
            first_rows[code] = morsel * MORSEL + rows[first_rows[code] - job->firsts[morsel]];
    }
    return ST_OK;
}

static st_status run_steps(skewed_job *job) {
    const st_workers workers = job->source->workers;
    st_status status = fill_cache(job);
    if (status == ST_OK) status = st_run_tasks(workers, job->morsels - 1, look_up_morsel, job);
    if (status == ST_OK) status = encode_short_column(job);
    if (status == ST_OK) status = st_run_tasks(workers, job->morsels, write_codes, job);
    return status == ST_OK ? st_run_tasks(workers, workers.threads, translate_first_rows, job) : status;
}

st_status st_encode_skewed_keys(const st_key_source *source, st_key_codes *result) {
    enum { MAX_BYTES_PER_ROW = 16 }; /* as keys.h promises */
    skewed_job job = {.source = source,
                      .result = result,
                      .morsels = (source->count - 1) / MORSEL + 1,
                      .seeds = {st_fresh_seed(), st_fresh_seed()},
                      .width = st_has_word_keys(source) ? sizeof(uint64_t) : sizeof(entry)};
    const size_t bytes_per_copy = job.width + sizeof *job.codes + sizeof *job.rows, morsels = (size_t)job.morsels;
    job.capacity = (size_t)source->count / (bytes_per_copy + job.width) * MAX_BYTES_PER_ROW; /* buckets copy the keys once more */
    const uint64_t bytes = (uint64_t)job.capacity * bytes_per_copy + (morsels + 1) * sizeof *job.firsts + morsels * sizeof *job.chunks +
                           (sizeof *job.slots << SLOT_BITS) + (uint64_t)source->workers.threads * MORSEL * sizeof *job.scratches;
    job.copies = bytes > PTRDIFF_MAX ? NULL : st_allocate(source->host, (size_t)bytes);
    if (job.copies == NULL) return st_fail(ST_E_MEMORY, "no memory to encode %lld keys", (long long)source->count);
    job.firsts = (int64_t *)(void *)(job.copies + job.capacity * job.width);
    job.chunks = (st_key_column *)(void *)(job.firsts + morsels + 1);
    job.codes = (int32_t *)(void *)(job.chunks + morsels);
    job.rows = (uint16_t *)(void *)(job.codes + job.capacity);
    job.slots = job.rows + job.capacity;
    job.scratches = job.slots + (1 << SLOT_BITS);
    const st_status status = run_steps(&job);
    if (status == ST_OK) ST_NOTE_PATH("keys/skewed");
    st_release(source->host, job.copies, (size_t)bytes);
    return status;
}
