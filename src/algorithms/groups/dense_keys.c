/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * dense_keys.c - encodes integers from a small range without hashing. A key's cell is its distance from the start of the range, null has
 * the cell after the last, and a table maps cells to codes.
 *
 * One thread fills the table as it goes. With several, the calling thread does that only for a prefix of the rows, and each thread then
 * takes a stripe of the rest:
 *
 *   1. mark     rows with a known key get their code. The others get ~cell, and set that cell's bit in the stripe's bitmap
 *   2. claim    each bit is kept only in the first stripe that has it. The bit counts give each stripe's first new code
 *   3. number   each stripe gives codes to the cells that it has claimed, in the order of their rows
 *   4. replace  every ~cell becomes its code
 *
 *     cells     2 0 2 | 0 3 1 | 3 4 2
 *     marked    {0 2} | {0 1 3} | {2 3 4}        claimed  {0 2} | {1 3} | {4}
 *     codes     0 1 0 | 1 2 3 | 2 4 0
 *
 * No two threads write to the same entry. If the prefix has all keys, as it usually does when they are few, only step 1 has any work.
 *
 * Otherwise those are three passes. So if the threads are few for the range, each stripe instead numbers its keys in a private copy of the
 * prefix's table, as in key_stripes.c.
 */
#include <stdatomic.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "groups/integer_keys.h"
#include "groups/key_source.h"

enum { BLOCK = 256, ROWS_PER_POLL = 1 << 16, WORDS_PER_CLAIM = 1 << 10 };

/* A prefix is used for a table of up to MAX_PREFIX_CELLS. With PREFIX_PER_CELL rows each, uniformly random keys have all appeared. */
enum { MAX_PREFIX_CELLS = 1 << 16, PREFIX_PER_CELL = 12 };

typedef struct stripe {
    uint64_t *marks;
    _Atomic int64_t claimed;
    int64_t first_code;
    int has_cells; /* in place of codes */
} stripe;

typedef struct dense_job {
    const st_key_source *source;
    st_dense_range range;
    st_key_codes *result;
    int32_t *table; /* by cell: its code plus 1, or 0. With bitmaps but no prefix, only the cells that occur are initialized */
    int64_t prefix;
    stripe *stripes;
    int64_t stripe_count;
    size_t words; /* of a bitmap */
} dense_job;

/* ---- Blocks of rows ---- */

/* Returns whether all keys are in the range. */
INLINE int load_cells(size_t size, const st_key_column *keys, size_t first, size_t count, st_dense_range range, uint32_t *restrict cells) {
    uint64_t outside = 0; /* in the top bit */
    if (keys->validity == NULL) {
        for (size_t i = 0; i < count; i++) {
            const uint64_t cell = st_integer_key(size, keys->items, first + i) - range.low;
            outside |= cell | (range.span - 1 - cell);
            cells[i] = (uint32_t)cell;
        }
        return outside >> 63 == 0;
    }
    for (size_t i = 0; i < count; i++) {
        const uint64_t is_valid = (uint64_t)st_is_null(keys->validity, keys->validity_offset + (int64_t)(first + i)) - 1;
        const uint64_t cell = (st_integer_key(size, keys->items, first + i) - range.low) & is_valid;
        outside |= cell | (range.span - 1 - cell);
        cells[i] = (uint32_t)(cell | (range.span & ~is_valid));
    }
    return outside >> 63 == 0;
}

static int load_block(const st_key_column *keys, size_t first, size_t count, st_dense_range range, uint32_t *cells) {
    switch (keys->item_size) {
        case 1: return load_cells(1, keys, first, count, range, cells);
        case 2: return load_cells(2, keys, first, count, range, cells);
        case 4: return load_cells(4, keys, first, count, range, cells);
        default: return load_cells(8, keys, first, count, range, cells);
    }
}

/* Writes the codes of the cells, which are -1 for unknown ones. Lists the positions of those, and returns their number. */
static size_t look_up(const int32_t *table, const uint32_t *cells, size_t count, int32_t *restrict codes, uint8_t *restrict unknown) {
    int32_t signs = 0;
    size_t unknown_count = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) signs |= codes[i] = table[cells[i]] - 1;
    for (size_t i = 0; signs < 0 && i < count; i++) {
        unknown[unknown_count] = (uint8_t)i;
        unknown_count += codes[i] < 0;
    }
    return unknown_count;
}

static void number_block(const dense_job *job, int64_t first, const uint32_t *cells, size_t count) {
    st_key_codes *result = job->result;
    int32_t *const codes = result->codes + first;
    uint8_t unknown[BLOCK] = {0};
    const size_t unknown_count = look_up(job->table, cells, count, codes, unknown);
    for (size_t j = 0; j < unknown_count; j++) {
        int32_t *number = &job->table[cells[unknown[j]]];
        if (*number == 0) {
            result->first_rows[result->count] = first + unknown[j];
            *number = (int32_t)++result->count;
        }
        codes[unknown[j]] = *number - 1;
    }
}

static void mark_block(const dense_job *job, stripe *own, int64_t first, const uint32_t *cells, size_t count) {
    int32_t *const codes = job->result->codes + first;
    uint64_t *const marks = own->marks;
    uint8_t unknown[BLOCK] = {0};
    if (job->prefix == 0) {
        for (size_t i = 0; i < count; i++) codes[i] = ~(int32_t)cells[i];
        for (size_t i = 0; i < count; i++) marks[cells[i] / 64] |= UINT64_C(1) << cells[i] % 64;
    } else {
        count = look_up(job->table, cells, count, codes, unknown);
        for (size_t j = 0; j < count; j++) {
            const uint32_t cell = cells[unknown[j]];
            codes[unknown[j]] = ~(int32_t)cell;
            marks[cell / 64] |= UINT64_C(1) << cell % 64;
        }
    }
    if (count > 0 && !own->has_cells) own->has_cells = 1;
}

/* Whether all keys of a block are equal, as in most blocks of sorted keys. The comparison ends at the first difference. */
static int is_one_run(const st_key_column *keys, size_t first, size_t count) {
    const size_t size = (size_t)keys->item_size;
    const char *items = (const char *)keys->items + first * size;
    return keys->validity == NULL && memcmp(items, items + size, (count - 1) * size) == 0;
}

/* Marks the rows of a stripe, or numbers those of the prefix if it is NULL. */
static st_status read_rows(const dense_job *job, stripe *own, int64_t first, int64_t end) {
    uint32_t cells[BLOCK];
    while (first < end) {
        if (st_is_stopped()) return st_stopped();
        const st_key_column keys = st_key_slice(job->source, first, end - first < ROWS_PER_POLL ? end : first + ROWS_PER_POLL);
        for (size_t at = 0; at < (size_t)keys.length; at += BLOCK) {
            const size_t rows = st_min((size_t)keys.length - at, BLOCK), count = is_one_run(&keys, at, rows) ? 1 : rows;
            if (!load_block(&keys, at, count, job->range, cells)) return ST_E_RANGE;
            if (own == NULL)
                number_block(job, first + (int64_t)at, cells, count);
            else
                mark_block(job, own, first + (int64_t)at, cells, count);
            int32_t *const codes = job->result->codes + first + at;
            const int32_t first_code = codes[0];
            for (size_t i = count; i < rows; i++) codes[i] = first_code;
        }
        first += keys.length;
    }
    return ST_OK;
}

/* ---- The steps for stripes ---- */

static int64_t start_of(const dense_job *job, int64_t number) {
    return job->prefix + st_stripe_start(job->source->count - job->prefix, job->stripe_count, number);
}

static st_status mark(void *argument, int64_t item, int32_t worker) {
    const dense_job *job = argument;
    (void)worker;
    memset(job->stripes[item].marks, 0, job->words * sizeof(uint64_t));
    return read_rows(job, &job->stripes[item], start_of(job, item), start_of(job, item + 1));
}

static st_status claim(void *argument, int64_t item, int32_t worker) {
    const dense_job *job = argument;
    const size_t first = (size_t)item * WORDS_PER_CLAIM, count = st_min(job->words - first, WORDS_PER_CLAIM);
    uint64_t taken[WORDS_PER_CLAIM] = {0};
    (void)worker;
    for (stripe *each = job->stripes; each < job->stripes + job->stripe_count; each++) {
        uint64_t *const marks = each->marks + first;
        int64_t claimed = 0;
        for (size_t i = 0; each->has_cells && i < count; i++) {
            marks[i] &= ~taken[i];
            taken[i] |= marks[i];
            if (marks[i] != 0) claimed += __builtin_popcountll(marks[i]);
        }
        atomic_fetch_add_explicit(&each->claimed, claimed, memory_order_relaxed);
    }
    return ST_OK;
}

static st_status number(void *argument, int64_t item, int32_t worker) {
    const dense_job *job = argument;
    const stripe *own = &job->stripes[item];
    uint64_t *const marks = own->marks;
    const int64_t end = start_of(job, item + 1), end_code = own->first_code + own->claimed;
    (void)worker;
    for (int64_t first = start_of(job, item), code = own->first_code; code < end_code && first < end; first += BLOCK) {
        const int32_t *const codes = job->result->codes + first;
        const size_t count = end - first < BLOCK ? (size_t)(end - first) : BLOCK;
        uint8_t marked[BLOCK] = {0};
        size_t marked_count = 0;
        for (size_t i = 0; i < count; i++) {
            const uint32_t is_cell = codes[i] < 0, cell = (uint32_t)~codes[i] & -is_cell;
            marked[marked_count] = (uint8_t)i;
            marked_count += marks[cell / 64] >> cell % 64 & is_cell;
        }
        for (size_t j = 0; j < marked_count; j++) {
            const uint32_t cell = (uint32_t)~codes[marked[j]];
            const uint64_t bit = UINT64_C(1) << cell % 64;
            if ((marks[cell / 64] & bit) == 0) continue; /* an earlier row of this block has the same key */
            marks[cell / 64] ^= bit;
            job->result->first_rows[code] = first + marked[j];
            job->table[cell] = (int32_t)++code;
        }
    }
    return ST_OK;
}

static st_status replace(void *argument, int64_t item, int32_t worker) {
    const dense_job *job = argument;
    const int32_t *const table = job->table;
    int32_t *const codes = job->result->codes;
    const int64_t end = job->stripes[item].has_cells ? start_of(job, item + 1) : 0;
    (void)worker;
    for (int64_t row = start_of(job, item); row < end; row++)
        if (codes[row] < 0) codes[row] = table[~codes[row]] - 1;
    return ST_OK;
}

static st_status run_steps(dense_job *job) {
    const st_workers workers = job->source->workers;
    int has_cells = 0;
    st_status status = st_run_tasks(workers, job->stripe_count, mark, job);
    for (int64_t i = 0; i < job->stripe_count; i++) has_cells |= job->stripes[i].has_cells;
    if (status != ST_OK || !has_cells) return status;
    status = st_run_tasks(workers, (int64_t)((job->words - 1) / WORDS_PER_CLAIM + 1), claim, job);
    for (int64_t i = 0; i < job->stripe_count; i++) {
        job->stripes[i].first_code = job->result->count;
        job->result->count += job->stripes[i].claimed;
    }
    if (status == ST_OK) status = st_run_tasks(workers, job->stripe_count, number, job);
    return status == ST_OK ? st_run_tasks(workers, job->stripe_count, replace, job) : status;
}

/* The bitmaps have at most 32 bits for each row. They are whole cache lines, so that threads do not share one. */
static st_status encode_stripes(dense_job *job) {
    const st_key_source *source = job->source;
    job->words = st_round_up((size_t)job->range.span / 64 + 1, 8) + 8;
    job->stripe_count = st_workers_for(source->workers, source->count, 2 * (int64_t)job->words).threads;
    const size_t count = (size_t)job->stripe_count, bytes = count * (sizeof(stripe) + job->words * sizeof(uint64_t));
    job->stripes = st_allocate(source->host, bytes);
    if (job->stripes == NULL) return st_fail(ST_E_MEMORY, "no memory to encode %lld keys", (long long)source->count);
    for (size_t i = 0; i < count; i++) job->stripes[i] = (stripe){.marks = (uint64_t *)(void *)(job->stripes + count) + i * job->words};
    const st_status status = run_steps(job);
    st_release(source->host, job->stripes, bytes);
    return status;
}

/* ---- Private tables ---- */

/* The first stripe continues with the table of the prefix, so its codes are final. The others start with copies of it. */
typedef struct private_stripe {
    const dense_job *job;
    int32_t *table;   /* by cell, as the job's */
    int32_t *by_code; /* the cell of each of the stripe's codes, and then its final code */
    int64_t known;    /* the number of keys in the prefix */
    int64_t count;    /* of keys, with those */
} private_stripe;

/* Merging the tables is serial, and must take only a fraction of a stripe's time. */
int st_affords_private_tables(const st_key_source *source, st_dense_range range) {
    const uint64_t threads = (uint64_t)source->workers.threads;
    return 2 * (threads - 1) * range.span <= (uint64_t)source->count / threads;
}

static st_status number_privately(void *argument, int64_t item, int32_t worker) {
    private_stripe *own = (private_stripe *)argument + item;
    dense_job job = *own->job;
    const int64_t first = start_of(&job, item), end = start_of(&job, item + 1);
    (void)worker;
    if (item == 0) return read_rows(&job, NULL, first, end);
    st_key_codes result = {job.result->codes, job.result->first_rows + first - own->known, own->known};
    job.result = &result;
    job.table = own->table;
    const st_status status = read_rows(&job, NULL, first, end);
    own->count = result.count;
    /* Cells without a key write to the spare entry before by_code, which saves a branch. */
    for (size_t cell = 0; status == ST_OK && cell <= job.range.span; cell++) own->by_code[job.table[cell] - 1] = (int32_t)cell;
    return status;
}

/* The first rows move to the front of their array, so none is overwritten before it is read. */
static void merge_table(const private_stripe *own, int64_t first) {
    int32_t *const table = own->job->table;
    int64_t *const first_rows = own->job->result->first_rows;
    int64_t count = own->job->result->count;
    ST_INVARIANT(count <= first);
    for (int64_t code = 0; code < own->known; code++) own->by_code[code] = (int32_t)code;
    for (int64_t code = own->known; code < own->count; code++) {
        int32_t *const number = &table[own->by_code[code]];
        const int32_t is_new = *number == 0; /* unpredictable among rare keys */
        first_rows[count] = first_rows[first + code - own->known];
        count += is_new;
        *number += is_new * (int32_t)count;
        own->by_code[code] = *number - 1;
    }
    own->job->result->count = count;
}

/* The first stripe has nothing to replace, so each item is a part of every other one. */
static st_status replace_private_codes(void *argument, int64_t item, int32_t worker) {
    const private_stripe *stripes = argument;
    const dense_job *job = stripes->job;
    (void)worker;
    for (int64_t i = 1; i < job->stripe_count; i++) {
        if (stripes[i].count == stripes[i].known) continue;
        const int64_t length = start_of(job, i + 1) - start_of(job, i), end = st_stripe_start(length, job->stripe_count, item + 1);
        const int32_t *const final_codes = stripes[i].by_code;
        int32_t *const codes = job->result->codes + start_of(job, i);
#pragma GCC unroll 4
        for (int64_t row = st_stripe_start(length, job->stripe_count, item); row < end; row++) codes[row] = final_codes[codes[row]];
    }
    return ST_OK;
}

static st_status encode_with_private_tables(dense_job *job) {
    const st_workers workers = job->source->workers;
    const size_t count = (size_t)workers.threads, cells = (size_t)job->range.span + 1, pitch = 2 * cells + 1;
    const size_t bytes = count * sizeof(private_stripe) + (count - 1) * pitch * sizeof *job->table;
    private_stripe *stripes = st_allocate(job->source->host, bytes);
    if (stripes == NULL) return st_fail(ST_E_MEMORY, "no memory for the tables of %zu threads", count);
    ST_NOTE_PATH("keys/private_tables");
    job->stripe_count = workers.threads;
    stripes[0] = (private_stripe){.job = job};
    for (size_t i = 1; i < count; i++) {
        int32_t *const table = (int32_t *)(void *)(stripes + count) + (i - 1) * pitch;
        memcpy(table, job->table, cells * sizeof *table);
        stripes[i] = (private_stripe){.job = job, .table = table, .by_code = table + cells + 1, .known = job->result->count};
    }
    st_status status = st_run_tasks(workers, job->stripe_count, number_privately, stripes);
    for (int64_t i = 1; i < job->stripe_count && status == ST_OK; i++) merge_table(&stripes[i], start_of(job, i));
    if (status == ST_OK) status = st_run_tasks(workers, job->stripe_count, replace_private_codes, stripes);
    st_release(job->source->host, stripes, bytes);
    return status;
}

/* ---- The prefix ---- */

static int64_t prefix_of(const st_key_source *source, uint64_t cells) {
    const int64_t affordable = source->count / (8 * (int64_t)source->workers.threads), wanted = (int64_t)cells * PREFIX_PER_CELL;
    if (source->workers.threads == 1) return source->count;
    if (cells > MAX_PREFIX_CELLS || wanted / 2 > affordable) return 0;
    return wanted < affordable ? wanted : affordable;
}

st_status st_encode_dense_keys(const st_key_source *source, st_dense_range range, st_key_codes *result) {
    const uint64_t cells = range.span + 1, bytes = cells * sizeof(int32_t);
    dense_job job = {.source = source, .range = range, .result = result, .prefix = prefix_of(source, cells)};
    job.table = bytes > PTRDIFF_MAX ? NULL : st_allocate(source->host, (size_t)bytes);
    if (job.table == NULL) return st_fail(ST_E_MEMORY, "no memory for %llu keys", (unsigned long long)cells);
    const int affords_tables = st_affords_private_tables(source, range);
    if (job.prefix > 0 || affords_tables) memset(job.table, 0, (size_t)bytes);
    result->count = 0;
    st_status status = read_rows(&job, NULL, 0, job.prefix);
    if (status == ST_OK && job.prefix < source->count) status = affords_tables ? encode_with_private_tables(&job) : encode_stripes(&job);
    if (status == ST_OK) ST_NOTE_PATH("keys/dense");
    st_release(source->host, job.table, (size_t)bytes);
    return status;
}
