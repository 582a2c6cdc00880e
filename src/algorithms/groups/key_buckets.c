/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_buckets.c - encodes many distinct keys by radix partitioning, so that each hash table fits the cache of one core.
 *
 *   1. Each morsel, a run of rows, sorts its keys into buckets by their hash. A row remembers the position of its key.
 *   2. Each bucket encodes its keys from all morsels. Its codes are added to the number of keys in earlier buckets.
 *   3. Each row fetches the number at its position, and each morsel lists the rows in which a key first appears.
 *   4. These lists give each number its code, which then replaces it in all rows.
 *
 * A key that equals the one before it in its bucket shares that position:
 *
 *     keys       a x a a y b a       buckets    a b a | x y
 *     positions  0 3 0 0 4 1 2       numbers    0 1 0 | 2 3
 *     codes      0 1 0 0 2 3 0
 *
 * A frequent key is nearly alone in its bucket, so most of its rows are dropped, and buckets have similar sizes however skewed the keys.
 */
#include "base/fast_paths.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "groups/key_encoder.h"
#include "groups/key_source.h"
#include "rank/element_bits.h"
#include "spiraltorch/sample.h"

enum { MORSEL = 1 << 14, MIN_BUCKET_BITS = 6, MAX_BUCKET_BITS = 10, MAX_BUCKETS = 1 << MAX_BUCKET_BITS, ROWS_PER_BUCKET = 1 << 16 };

/* Added to a number where its key first appears. */
static const uint32_t FIRST = UINT32_C(1) << 31;

/* A thread's scratch memory. */
typedef struct scratch {
    st_key_encoder *encoder;
    entry latest[MAX_BUCKETS];
    uint64_t latest_words[MAX_BUCKETS];
    uint32_t cursors[MAX_BUCKETS];
    uint16_t tags[MORSEL]; /* of each row: twice its bucket, plus 1 if it needs a new position */
    int32_t numbers[MORSEL];
} scratch;

typedef struct bucket_job {
    const st_key_source *source;
    int32_t *codes;
    int64_t *first_rows;
    uint64_t seeds[2];
    unsigned bucket_bits;
    size_t buckets, morsels;
    size_t width;     /* of a key: an entry, or a word for integers without nulls */
    char *keys;       /* by position, with room for MORSEL in each morsel. A bucket's numbers later overwrite its keys */
    uint16_t *starts; /* buckets + 1 for each morsel: the first position of each bucket */
    int64_t *bases;   /* by bucket: its number of keys, and then that of all earlier buckets */
    int64_t *firsts;  /* by morsel: the number of keys that first appear in it, and then that of all earlier morsels */
    int32_t *table;   /* by number: its code */
    scratch *scratches;
} bucket_job;

/* ---- Sorting a morsel ---- */

enum { ROWS_PER_PREFETCH = 32 };

INLINE int has_words(int32_t layout, size_t size, const bucket_job *job) {
    return layout == ST_KEYS_FIXED && size != 0 && job->width == sizeof(uint64_t);
}

/* Prefetches what place_rows will write for some rows, which it does in random order. */
INLINE void prefetch_outputs(const bucket_job *job, int64_t first, size_t count) {
    for (size_t at = 0; at < count * job->width; at += 64) __builtin_prefetch(job->keys + (size_t)first * job->width + at, 1);
    for (size_t i = 0; i < count; i += 64 / sizeof *job->codes) __builtin_prefetch(job->codes + first + i, 1);
}

INLINE uint16_t tag_of_row(scratch *own, size_t bucket, uint32_t is_new) {
    own->cursors[bucket] += is_new;
    return (uint16_t)(2 * bucket + is_new);
}

/* The hash is Dietzfelbinger's multiply-shift. */
INLINE void tag_words(size_t size, const bucket_job *job, const char *items, size_t count, uint16_t *tags, scratch *own) {
    const uint64_t factor = job->seeds[0] | 1;
    const unsigned shift = 64 - job->bucket_bits;
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) {
        const uint64_t word = st_load_bits(size, items + i * size);
        const size_t bucket = (size_t)(word * factor >> shift);
        tags[i] = tag_of_row(own, bucket, own->latest_words[bucket] != word);
        own->latest_words[bucket] = word;
    }
}

INLINE st_status tag_rows(int32_t layout, size_t size, const bucket_job *job, st_key_column keys, int64_t first, scratch *own) {
    uint16_t *const tags = own->tags + first % MORSEL;
    const uint64_t seeds[2] = {job->seeds[0], job->seeds[1]};
    const unsigned shift = 32 - job->bucket_bits;
    for (size_t start = 0; start < (size_t)keys.length; start += ROWS_PER_PREFETCH) {
        const size_t count = st_min((size_t)keys.length - start, ROWS_PER_PREFETCH);
        prefetch_outputs(job, first + (int64_t)start, count);
        if (has_words(layout, size, job)) {
            tag_words(size, job, (const char *)keys.items + start * size, count, tags + start, own);
            continue;
        }
        for (size_t i = start; i < start + count; i++) {
            entry key;
            if (!read_key(layout, size, &keys, i, &key)) return fail_outside_buffers(first + (int64_t)i);
            const uint32_t bucket = hash_of(seeds, key) >> shift;
            tags[i] = tag_of_row(own, bucket, !are_equal(key, own->latest[bucket]));
            own->latest[bucket] = key;
        }
    }
    return ST_OK;
}

INLINE size_t position_of_row(scratch *own, size_t tag) { return (own->cursors[tag / 2] += tag % 2) - 1; }

INLINE st_status place_rows(int32_t layout, size_t size, const bucket_job *job, st_key_column keys, int64_t first, scratch *own) {
    const uint16_t *const tags = own->tags + first % MORSEL;
    void *const sorted = job->keys + (size_t)(first - first % MORSEL) * job->width;
    int32_t *const positions = job->codes + first;
    if (has_words(layout, size, job)) {
#pragma GCC unroll 4
        for (size_t i = 0; i < (size_t)keys.length; i++) {
            const size_t position = position_of_row(own, tags[i]);
            ((uint64_t *)sorted)[position] = st_load_bits(size, (const char *)keys.items + i * size);
            positions[i] = (int32_t)position;
        }
        return ST_OK;
    }
    for (size_t i = 0; i < (size_t)keys.length; i++) {
        const size_t position = position_of_row(own, tags[i]);
        if (!read_key(layout, size, &keys, i, (entry *)sorted + position)) return fail_outside_buffers(first + (int64_t)i);
        positions[i] = (int32_t)position;
    }
    return ST_OK;
}

typedef st_status slice_step(const bucket_job *job, const st_key_column *keys, int64_t first, scratch *own);

static st_status tag_slice(const bucket_job *job, const st_key_column *keys, int64_t first, scratch *own) {
    if (keys->layout == ST_KEYS_ENTRIES) return tag_rows(ST_KEYS_ENTRIES, 0, job, *keys, first, own);
    RETURN_FOR_LAYOUT(keys, tag_rows, job, *keys, first, own);
}

static st_status place_slice(const bucket_job *job, const st_key_column *keys, int64_t first, scratch *own) {
    if (keys->layout == ST_KEYS_ENTRIES) return place_rows(ST_KEYS_ENTRIES, 0, job, *keys, first, own);
    RETURN_FOR_LAYOUT(keys, place_rows, job, *keys, first, own);
}

static int64_t end_of(const bucket_job *job, int64_t morsel) {
    return (size_t)morsel + 1 < job->morsels ? (morsel + 1) * MORSEL : job->source->count;
}

static st_status run_step(const bucket_job *job, int64_t morsel, slice_step *step, scratch *own) {
    st_status status = ST_OK;
    for (int64_t first = morsel * MORSEL; first < end_of(job, morsel) && status == ST_OK;) {
        const st_key_column keys = st_key_slice(job->source, first, end_of(job, morsel));
        status = step(job, &keys, first, own);
        first += keys.length;
    }
    return status;
}

static uint16_t *starts_of(const bucket_job *job, size_t morsel) { return job->starts + morsel * (job->buckets + 1); }

static st_status sort_morsel(void *argument, int64_t item, int32_t worker) {
    const bucket_job *job = argument;
    scratch *own = &job->scratches[worker];
    uint16_t *const starts = starts_of(job, (size_t)item);
    for (size_t i = 0; i < job->buckets; i++) {
        own->latest[i] = unused_entry();
        own->latest_words[i] = i == 0 ? UINT64_C(1) << 63 : 0; /* a word of another bucket, whatever the odd factor */
        own->cursors[i] = 0;
    }
    const st_status status = run_step(job, item, tag_slice, own);
    starts[0] = 0;
    for (size_t i = 0; i < job->buckets; i++) {
        starts[i + 1] = (uint16_t)(starts[i] + own->cursors[i]);
        own->cursors[i] = starts[i];
    }
    return status == ST_OK ? run_step(job, item, place_slice, own) : status;
}

/* ---- Numbering ---- */

/* Returns the keys of one bucket in one morsel. */
static char *slice_of(const bucket_job *job, size_t morsel, size_t bucket, size_t *count) {
    const uint16_t *const start = starts_of(job, morsel) + bucket;
    *count = (size_t)(start[1] - start[0]);
    return job->keys + (morsel * MORSEL + start[0]) * job->width;
}

static st_status encode_slice(const bucket_job *job, char *keys, size_t count, scratch *own) {
    const st_key_column words = {sizeof words, ST_KEYS_FIXED, (int64_t)count, keys, .item_size = sizeof(uint64_t)};
    uint32_t next = (uint32_t)st_key_encoder_count(own->encoder);
    const st_status status = job->width == sizeof(entry)
                                 ? st_key_encoder_add_entries(own->encoder, (const entry *)(void *)keys, count, own->numbers)
                                 : st_key_encoder_add_column(own->encoder, &words, 0, own->numbers);
    if (status != ST_OK) return status;
    uint32_t *const numbers = (uint32_t *)own->numbers;
    for (size_t i = 0, end = (size_t)st_key_encoder_count(own->encoder); next < end; i++) {
        const uint32_t is_first = numbers[i] == next;
        numbers[i] += is_first * FIRST;
        next += is_first;
    }
    memcpy(keys, numbers, count * sizeof *numbers);
    return ST_OK;
}

static st_status encode_bucket(void *argument, int64_t item, int32_t worker) {
    enum { SLICES_AHEAD = 3 };
    const bucket_job *job = argument;
    scratch *own = &job->scratches[worker];
    st_status status = own->encoder == NULL ? st_key_encoder_open(job->source->host, &own->encoder) : ST_OK;
    if (status == ST_OK) st_key_encoder_clear(own->encoder);
    for (size_t morsel = 0; morsel < job->morsels && status == ST_OK; morsel++) {
        size_t count;
        const char *next = slice_of(job, st_min(morsel + SLICES_AHEAD, job->morsels - 1), (size_t)item, &count);
        for (size_t at = 0; at < count * job->width; at += 64) __builtin_prefetch(next + at, 1);
        __builtin_prefetch(starts_of(job, st_min(morsel + 2 * SLICES_AHEAD, job->morsels - 1)) + item);
        char *keys = slice_of(job, morsel, (size_t)item, &count);
        status = encode_slice(job, keys, count, own);
    }
    job->bases[item] = st_key_encoder_count(own->encoder);
    return status;
}

/* A morsel's list of first rows takes the place of its keys. */
static uint16_t *list_of(const bucket_job *job, int64_t morsel) {
    return (uint16_t *)(void *)(job->keys + (size_t)morsel * MORSEL * job->width);
}

static st_status fetch_numbers(void *argument, int64_t item, int32_t worker) {
    const bucket_job *job = argument;
    const uint16_t *const starts = starts_of(job, (size_t)item);
    const size_t width = job->width, count = (size_t)(end_of(job, item) - item * MORSEL);
    const char *const keys = job->keys + (size_t)item * MORSEL * width;
    uint32_t *const numbers = (uint32_t *)job->scratches[worker].numbers, *const codes = (uint32_t *)job->codes + item * MORSEL, any = 0;
    uint16_t *const list = list_of(job, item);
    size_t listed = 0;
    for (size_t bucket = 0; bucket < job->buckets; bucket++) {
        const uint32_t base = (uint32_t)job->bases[bucket];
        const size_t first = starts[bucket], length = starts[bucket + 1] - first;
        for (size_t i = 0; i < length; i++) any |= numbers[first + i] = base + (uint32_t)integer_at(4, keys + first * width, i);
    }
    for (size_t i = 0; any < FIRST && i < count; i++) codes[i] = numbers[codes[i]];
    for (size_t i = 0; any >= FIRST && i < count; i++) {
        uint32_t *const number = &numbers[codes[i]];
        const uint32_t is_first = *number / FIRST;
        codes[i] = *number %= FIRST; /* later rows may have the same position */
        list[listed] = (uint16_t)i;
        listed += is_first;
    }
    job->firsts[item] = (int64_t)listed;
    return ST_OK;
}

static st_status assign_codes(void *argument, int64_t item, int32_t worker) {
    const bucket_job *job = argument;
    const uint16_t *list = list_of(job, item);
    (void)worker;
    for (int64_t code = job->firsts[item], end = job->firsts[item + 1]; code < end; code++) {
        const int64_t row = job->first_rows[code] = item * MORSEL + *list++;
        job->table[job->codes[row]] = (int32_t)code;
    }
    return ST_OK;
}

static st_status replace_numbers(void *argument, int64_t item, int32_t worker) {
    const bucket_job *job = argument;
    const int32_t *const table = job->table;
    int32_t *const codes = job->codes;
    (void)worker;
#pragma GCC unroll 4
    for (int64_t row = item * MORSEL, end = end_of(job, item); row < end; row++) codes[row] = table[codes[row]];
    return ST_OK;
}

/* Replaces each count by the sum of those before it, and returns the total. */
static int64_t exclusive_sums(int64_t *counts, size_t length) {
    int64_t total = 0;
    for (size_t i = 0; i < length; i++) {
        const int64_t count = counts[i];
        counts[i] = total;
        total += count;
    }
    return total;
}

static st_status order_numbers(bucket_job *job, int64_t count) {
    const st_key_source *source = job->source;
    job->table = st_allocate(source->host, (size_t)count * sizeof *job->table);
    if (job->table == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld keys", (long long)count);
    job->firsts[job->morsels] = exclusive_sums(job->firsts, job->morsels);
    st_status status = st_run_tasks(source->workers, (int64_t)job->morsels, assign_codes, job);
    if (status == ST_OK) status = st_run_tasks(source->workers, (int64_t)job->morsels, replace_numbers, job);
    st_release(source->host, job->table, (size_t)count * sizeof *job->table);
    return status;
}

static st_status run_steps(bucket_job *job, int64_t *count) {
    const st_workers workers = job->source->workers;
    st_status status = st_run_tasks(workers, (int64_t)job->morsels, sort_morsel, job);
    if (status == ST_OK) status = st_run_tasks(workers, (int64_t)job->buckets, encode_bucket, job);
    if (status != ST_OK) return status;
    *count = exclusive_sums(job->bases, job->buckets);
    if (*count > INT32_MAX) return st_fail(ST_E_CAPACITY, "keys: more than %d are distinct", INT32_MAX);
    status = st_run_tasks(workers, (int64_t)job->morsels, fetch_numbers, job);
    return status == ST_OK ? order_numbers(job, *count) : status;
}

static st_status allocate_and_run(bucket_job *job, int64_t *count) {
    const st_key_source *source = job->source;
    const uint64_t rows = (uint64_t)source->count, threads = (uint64_t)source->workers.threads;
    const uint64_t bytes = rows * job->width + threads * sizeof *job->scratches + (job->buckets + job->morsels + 1) * sizeof(int64_t) +
                           job->morsels * (job->buckets + 1) * sizeof *job->starts;
    job->keys = bytes > PTRDIFF_MAX ? NULL : st_allocate(source->host, (size_t)bytes);
    if (job->keys == NULL) return st_fail(ST_E_MEMORY, "no memory to encode %lld keys", (long long)source->count);
    job->scratches = (scratch *)(void *)(job->keys + rows * job->width);
    job->bases = (int64_t *)(void *)(job->scratches + threads);
    job->firsts = job->bases + job->buckets;
    job->starts = (uint16_t *)(void *)(job->firsts + job->morsels + 1);
    for (size_t i = 0; i < threads; i++) job->scratches[i].encoder = NULL;
    const st_status status = run_steps(job, count);
    for (size_t i = 0; i < threads; i++) st_key_encoder_close(job->scratches[i].encoder);
    st_release(source->host, job->keys, (size_t)bytes);
    return status;
}

st_status st_encode_key_buckets(const st_key_source *source, st_key_codes *result) {
    bucket_job job = {.source = source,
                      .codes = result->codes,
                      .first_rows = result->first_rows,
                      .seeds = {st_fresh_seed(), st_fresh_seed()},
                      .width = st_has_word_keys(source) ? sizeof(uint64_t) : sizeof(entry),
                      .bucket_bits = MIN_BUCKET_BITS,
                      .morsels = (size_t)((source->count - 1) / MORSEL + 1)};
    while (job.bucket_bits < MAX_BUCKET_BITS && source->count >> job.bucket_bits > ROWS_PER_BUCKET) job.bucket_bits++;
    job.buckets = (size_t)1 << job.bucket_bits;
    ST_NOTE_PATH("keys/buckets");
    return allocate_and_run(&job, &result->count);
}
