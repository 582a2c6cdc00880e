/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * collect.h - appends the entries of the elements whose keys lie in a range, in the order of the row.
 *
 * Sparse hits are found by a scan (mask_scan.h), and only their keys are computed. Where hits are dense, the keys of all elements are
 * computed, and a permutation moves those in the range to the front of each vector. For keys of at most 3:
 *
 *     keys      5 1 8 3      mask 0 1 0 1      keys     1 3 . .
 *     columns   0 1 2 3                        columns  1 3 . .      entries  1|1 3|3 . .
 *
 * Whole vectors are stored, and the next one overwrites the rest. Another thread may change an element after the scan, so in both cases its
 * key decides.
 */
#ifndef ST_CPU_TOPK_COLLECT_H
#define ST_CPU_TOPK_COLLECT_H

#include "cpu/kernels.h"
#include "cpu/topk/mask_scan.h"

enum {
    PIECE = 256, /* elements whose keys are computed at a time */
    DENSE = 3    /* hits are dense if over one in this many elements is a hit */
};

/* Listed columns are 32-bit offsets from an origin, which is at most this far away. */
enum { MAX_ORIGIN_DISTANCE = 1 << 30 };

/* Keys of key_size bytes, and the columns of their elements: origin + positions[i], or origin + i without positions. */
typedef struct key_list {
    const char *keys;
    const uint32_t *positions;
    size_t origin, count;
} key_list;

INLINE size_t column_of(const key_list *list, size_t i) { return list->origin + (list->positions == NULL ? i : list->positions[i]); }

/* Appends entries from list[at] on, without a branch: each is written, and stays if its key is in the range. */
INLINE size_t append_singly(size_t lane, st_entry_type type, st_collection job, key_list list, size_t at, void *out, size_t taken) {
    for (; at < list.count; at++) {
        const size_t column = column_of(&list, at);
        const uint64_t key = load_lane(lane, list.keys + at * lane);
        const uint64_t index = (job.first + column) ^ job.mask;
        if (type == ST_NARROW_ENTRIES) ((st_narrow *)out)[taken] = key << 32 | (uint32_t)index;
        if (type == ST_WIDE_ENTRIES) ((st_wide *)out)[taken] = (st_wide){key, index};
        if (type == ST_CARRIED_ENTRIES) ((st_carried *)out)[taken] = (st_carried){key, index, column};
        taken += key - job.low <= job.high - job.low;
    }
    return taken;
}

/* Appends narrow entries of 4-byte keys, or wide entries of 8-byte keys. Returns the new end. */
INLINE char *append_vector(size_t lane, vec keys, vec indices, size_t count, char *to) {
    const vec low = lane == 4 ? indices : keys;
    const vec high = lane == 4 ? keys : indices;
    v_store(to, v_interleave(lane, low, high, 0));
    v_store(to + VECTOR_BYTES, v_interleave(lane, low, high, 1));
    return to + 2 * lane * count;
}

INLINE size_t append_vectors(size_t lane, st_entry_type type, const st_collection *job, key_list list, void *out, size_t taken) {
    const size_t step = VECTOR_BYTES / lane;
    const uint64_t all = UINT64_MAX >> (64 - 8 * lane);
    const uint64_t span = job->high - job->low;
    const vec start = v_splat(lane, job->low ^ sign_bit(lane));
    const vec end = v_splat(lane, (span + 1) ^ sign_bit(lane));
    const vec first = v_splat(lane, job->first + list.origin);
    const vec mask = v_splat(lane, job->mask);
    const vec advance = v_splat(lane, job->mask == 0 ? step : -(uint64_t)step);
    vec next = v_add(lane, first, v_lane_numbers(lane)) ^ mask;
    char *to = (char *)out + 2 * lane * taken;
    size_t at = 0;

    /* If every key is in the range, as in a sort, nothing needs to be compressed. */
    if (span == all) {
        for (; list.positions == NULL && at + step <= list.count; at += step, next = v_add(lane, next, advance))
            to = append_vector(lane, v_load(list.keys + at * lane), next, step, to);
    } else if (lane == 4 || (list.positions == NULL && step > 2)) {
        _Pragma("GCC unroll 2") for (; at + step <= list.count; at += step, next = v_add(lane, next, advance)) {
            const vec keys = v_load(list.keys + at * lane);
            const vec indices = list.positions == NULL ? next : v_add(lane, first, v_load(list.positions + at)) ^ mask;
            size_t count;
            const vcompressor within = m_compressor(lane, m_less(signed_lane(lane), v_sub(lane, keys, start), end), &count);
            to = append_vector(lane, v_compressed(lane, keys, within), v_compressed(lane, indices, within), count, to);
        }
    }

    /* Scalar code appends whatever the vector loops have left. */
    return append_singly(lane, type, *job, list, at, out, (size_t)(to - (char *)out) / (2 * lane));
}

/* Appends the entries of up to PIECE elements from out[taken] on, and returns the new count. */
NOT_INLINE size_t append(const st_collection *job, size_t origin, const uint32_t *positions, size_t count, void *out, size_t taken) {
    const size_t size = element_size(job->order);
    _Alignas(VECTOR_BYTES) char keys[PIECE * 8], gathered[PIECE * 8 + VECTOR_BYTES];

    /* store_keys needs whole, contiguous vectors. */
    const char *elements = (const char *)job->elements + (ptrdiff_t)origin * job->stride * (ptrdiff_t)size;
    if (positions != NULL || job->stride != 1 || count % LANES != 0) {
        gather_elements(size, elements, job->stride, positions, count, gathered);
        elements = gathered;
    } else if (NEEDS_PREFETCH) {
        st_fetch_ahead(elements, count * size);
    }
    store_keys(job->order, elements, count, keys);

    const key_list list = {keys, positions, origin, count};
    if (job->type == ST_NARROW_ENTRIES) return append_vectors(4, ST_NARROW_ENTRIES, job, list, out, taken);
    if (job->type == ST_WIDE_ENTRIES)
        return size == 8 ? append_vectors(8, ST_WIDE_ENTRIES, job, list, out, taken)
                         : append_singly(4, ST_WIDE_ENTRIES, *job, list, 0, out, taken);

    const size_t end = WITH_WIDE_SIZE(key_size(size), append_singly, ST_CARRIED_ENTRIES, *job, list, 0, out, taken);
    for (st_carried *entry = (st_carried *)out + taken; entry < (st_carried *)out + end; entry++) /* `bits` has the column so far */
        entry->bits = WITH_SIZE(size, load_lane, (const char *)job->elements + entry->bits * size);
    return end;
}

/* The state of one call. Listed hits wait until there are many, because appending has fixed costs. */
typedef struct collector {
    const st_collection *job;
    void *out;
    size_t taken, origin, listed;
    uint32_t positions[PIECE + CHUNK / DENSE + LIST_SLACK];
} collector;

INLINE void start_collector(collector *c, const st_collection *job, void *out) {
    c->job = job;
    c->out = out;
    c->taken = c->origin = c->listed = 0;
}

static void append_listed(collector *c) {
    for (size_t at = 0; at < c->listed; at += PIECE)
        c->taken = append(c->job, c->origin, c->positions + at, st_min(PIECE, c->listed - at), c->out, c->taken);
    c->listed = 0;
}

/* Appends the elements from `at` on, up to `end` or the job's limit. Returns the column at which it stopped. */
static size_t append_range(collector *c, size_t at, size_t end) {
    append_listed(c);
    for (size_t count; at < end && c->taken <= c->job->limit; at += count) {
        count = end - at < LANES ? end - at : st_min(PIECE, (end - at) / LANES * LANES);
        c->taken = append(c->job, at, NULL, count, c->out, c->taken);
    }
    return at;
}

/* Estimates the hits in CHUNK_MASKS masks like these, from the middle mask of each quarter. */
INLINE size_t estimate_hits(const uint64_t *masks, size_t count) {
    enum { PROBED = 4, HALF_PARTS = 2 * PROBED };
    size_t hits = 0;
    UNROLL for (size_t i = 1; i < HALF_PARTS; i += 2) hits += (size_t)__builtin_popcountll(masks[count * i / HALF_PARTS]);
    return hits * (CHUNK_MASKS / PROBED);
}

/* Lists the hits of a chunk, and returns their number. If they are dense, lists nothing and returns SIZE_MAX. */
INLINE size_t list_chunk(collector *c, const uint64_t *masks, size_t count, size_t at, size_t expected) {
    const size_t capacity = count * MASK_BITS / DENSE;
    if (expected > CHUNK / DENSE) return SIZE_MAX;

    /* Flush the list if it might overflow, or if its origin is too far away. */
    if (c->listed > PIECE || at - c->origin > MAX_ORIGIN_DISTANCE) append_listed(c);
    if (c->listed == 0) c->origin = at;

    const size_t found = list_columns(masks, count, (uint32_t)(at - c->origin), expected, capacity, c->positions + c->listed);
    if (found > capacity) return SIZE_MAX;
    c->listed += found;
    return found;
}

/* Appends the elements from `at` on while their hits stay dense, which needs no masks. Returns the column at which it stopped. */
INLINE size_t append_while_dense(collector *c, size_t at) {
    enum { STEP = CHUNK / 4 }; /* elements between checks of the density */
    append_listed(c);

    size_t before;
    do {
        before = c->taken;
        at = append_range(c, at, st_min(at + STEP, c->job->count));
    } while (c->taken - before > STEP / DENSE);
    return at;
}

static size_t collect(st_collection *job, void *out) {
    enum { MIN_PROBED = 4 * CHUNK }; /* in longer rows, a short first span shows whether hits are dense */
    const size_t size = element_size(job->order);
    const size_t count = job->count;
    uint64_t masks[SPAN_MASKS];
    st_hit_test test;
    collector c;
    if (!st_hit_test_of(job->order, job->low, job->high, &test)) return 0;
    start_collector(&c, job, out);
    size_t at = 0;
    size_t found = SIZE_MAX; /* the hits of the previous chunk, if it was listed */

    /* A scan cannot read a strided or very short row, and is useless if every key is in the range. */
    if (job->stride != 1 || count < MASK_BITS || job->high - job->low == job->order->mask) at = append_range(&c, 0, count);

    for (size_t span_start = 0, span_end = 0; at < count && c.taken + c.listed <= job->limit;) {
        /* Scan the next span, and skip it if it has no hit. */
        if (at >= span_end) {
            span_start = at;
            span_end = at + st_min(at == 0 && count > MIN_PROBED ? CHUNK : SPAN, count - at);
            if (!scan(size, &test, (const char *)job->elements + at * size, span_end - at, masks)) at = span_end;
            continue;
        }

        /* List the hits of one chunk of the span. If they are dense, compute all keys instead. */
        const uint64_t *const chunk = masks + (at - span_start) / MASK_BITS;
        const size_t end = st_min(at + CHUNK, span_end);
        const size_t chunk_masks = masks_for(end - at);
        found = list_chunk(&c, chunk, chunk_masks, at, found == SIZE_MAX ? estimate_hits(chunk, chunk_masks) : found);
        at = found == SIZE_MAX ? append_while_dense(&c, at) : end;
    }

    append_listed(&c);
    job->count = at;
    return c.taken;
}

/* Like collect, but reads only the listed blocks, each of `block` elements. */
static size_t collect_blocks(const st_collection *job, size_t block, const uint32_t *numbers, size_t blocks, void *out) {
    const int bits = __builtin_ctzll(block);
    const size_t count = block / MASK_BITS;
    const size_t most = CHUNK >> bits;
    uint64_t masks[CHUNK_MASKS];
    st_hit_test test;
    collector c;
    ST_INVARIANT(block <= CHUNK);
    if (!st_hit_test_of(job->order, job->low, job->high, &test)) return 0;
    start_collector(&c, job, out);

    for (size_t some; blocks > 0; numbers += some, blocks -= some) {
        some = st_min(most, blocks);
        scan_masks(element_size(job->order), &test, &(scan_job){job->elements, count, some, numbers}, masks);

        if (c.listed > PIECE) append_listed(&c);
        uint32_t *const listed = c.positions + c.listed;
        const size_t capacity = some * block / DENSE;
        const size_t found = list_columns(masks, some * count, 0, count > 1 ? 0 : CHUNK_MASKS, capacity, listed);

        /* If the hits are dense, compute all keys of these blocks. */
        if (found > capacity) {
            for (size_t b = 0; b < some; b++) append_range(&c, (size_t)numbers[b] << bits, (size_t)(numbers[b] + 1) << bits);
            continue;
        }

        /* Convert positions among the scanned blocks to columns of the row. */
        for (size_t i = 0; i < found; i++) listed[i] = numbers[listed[i] >> bits] << bits | (listed[i] & ((uint32_t)block - 1));
        c.listed += found;
    }

    append_listed(&c);
    return c.taken;
}

static size_t collect_carried(const st_order *order, const void *elements, size_t count, uint64_t first, uint64_t mask, uint64_t low,
                              uint64_t high, st_carried *out) {
    return collect(&(st_collection){order, elements, 1, count, first, mask, low, high, ST_CARRIED_ENTRIES, SIZE_MAX}, out);
}

#endif
