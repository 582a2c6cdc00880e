/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_sort.c - a most-significant-digit radix sort that ends in sorting networks. Values move with their indices, within the outputs, so
 * no value is fetched from a random place in a long row.
 *
 * A part of the row is scaled to coarse keys between its own bounds. A long part is distributed into buckets by their first digit. A short
 * one, a leaf, is sorted by them as in word_sort.h. Buckets, and unsorted runs of equal coarse keys, are the next parts. In decimal:
 *
 *     row        7312  7945  7310  7000  7950
 *     digits        3     9     3     0     9     (element - 7000) / 100
 *     buckets    7000  7312  7310 | 7945  7950    neighboring digits share a bucket until it is full
 *     leaves     7000  7310  7312 | 7945  7950    the second is in order already, as tied elements always are
 *
 * Each level divides either the length of a part or the distance of its bounds by some hundreds. So there are at most about a dozen
 * levels, whatever the data. Only the first reads the input. It stores the digits that it counts, so a changing input is harmless.
 */
#include "cpu/sort/row_sort.h"

#if !defined(__wasm__)
#include <string.h>

#include "base/cancellation.h"
#include "base/inline.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/sort/pairs.h"
#include "cpu/sort/row_sort_kernels.h"

enum {
    MAX_INSERTED = ST_SORT_LANES, /* parts of up to this many elements are sorted by insertion */
    MAX_LEAF = 16384,             /* and those of up to this many by a network */
    BUCKET_LENGTH = 504           /* the usual capacity of a bucket. It nearly fills a network; a power of two would alias in caches */
};

enum {
    FULL_BUCKETS = 256,                               /* buckets get a larger capacity if a part would fill more than this many */
    MAX_SPIKES = 1024,                                /* the most spikes (see is_spike) in a part */
    MIN_SPIKE = 24,                                   /* the fewest elements of a spike */
    MAX_BUCKETS = 2 * (FULL_BUCKETS + MAX_SPIKES) + 1 /* each bucket may be half full, and a spike adds up to two more */
};

enum {
    MIN_DIGIT_BITS = 10,
    MAX_DIGIT_BITS = 15,
    ELEMENTS_PER_DIGIT = 16 /* within those limits, digits get enough bits that each value has at most about this many elements */
};

enum { CACHE_LINE = 64 }; /* bytes; also the alignment of every buffer */

/* Elements between checks for cancellation. */
enum { CHUNK = 1 << 14 };

enum {
    SAMPLES = 16,                           /* the elements of a sample */
    SAMPLE_OFFSETS = 4,                     /* they are evenly spaced, but shifted by one of this many offsets */
    MIN_SAMPLED = SAMPLE_OFFSETS * SAMPLES, /* shorter parts are not sampled */
    SAMPLED_LEVELS = 3                      /* samples may narrow the bounds of parts that total this many times the row's length */
};

/* Ranks [start, start + count). */
typedef struct part {
    uint32_t start, count;
} part;

/* One thread's tables. It has its own cache line. */
typedef struct stripe {
    _Alignas(CACHE_LINE) st_sort_bounds bounds;
    int is_unordered;
    uint32_t *counts; /* by digit */
    uint32_t *places; /* the next rank of each bucket */
    uint32_t *matrix, *words;
} stripe;

/* Sorts one part at a time, with a thread for each of its stripes. */
typedef struct sorter {
    const st_row_sort *row;
    const st_row_sort_kernels *kernels;
    pairs sorted; /* the whole row: in the outputs, where they can hold it */
    stripe *stripes;
    size_t stripe_count;
    st_bits64 *spare_values; /* a copy of the current part */
    uint32_t *spare_columns;
    uint16_t *digits;
    part *pending; /* a stack of disjoint parts, each longer than MAX_INSERTED */
    size_t pending_count;
    part *worker_stacks;
    size_t sampling_budget; /* in elements */
    part current;
    int is_input; /* whether the current part is still in the input, and not in `sorted` */
    st_sort_bounds bounds;
} sorter;

static int digit_bits(size_t count) {
    int bits = MIN_DIGIT_BITS;
    while (bits < MAX_DIGIT_BITS && count >> bits > ELEMENTS_PER_DIGIT) bits++;
    return bits;
}

/* ---- Passes over the current part ---- */

/* Processes positions [first, end) of the part. */
typedef void pass_step(const sorter *s, stripe *own, size_t first, size_t end);

typedef struct pass {
    const sorter *sorter;
    pass_step *step;
} pass;

static void run_stripe(void *argument, int64_t item, int32_t worker) {
    const pass *p = argument;
    const sorter *s = p->sorter;
    const size_t end = s->current.count * (size_t)(item + 1) / s->stripe_count;
    size_t first = s->current.count * (size_t)item / s->stripe_count;
    (void)worker;

    for (; end - first >= CHUNK + ST_SORT_LANES; first += CHUNK) { /* the last step needs a whole vector */
        p->step(s, s->stripes + item, first, first + CHUNK);
        if (st_is_stopped()) return;
    }

    p->step(s, s->stripes + item, first, end);
}

/* Returns 0 if the call is canceled. */
static __attribute__((noinline)) int run_pass(const sorter *s, pass_step *step) {
    pass p = {s, step};
    if (s->stripe_count == 1) {
        run_stripe(&p, 0, 0);
    } else if (!st_pool_run_stoppable(s->row->pool, (int32_t)s->stripe_count, (int64_t)s->stripe_count, run_stripe, &p)) {
        return 0;
    }
    return !st_is_stopped();
}

static const st_bits64 *current_values(const sorter *s) {
    return s->is_input ? (const st_bits64 *)s->row->elements : s->sorted.values + s->current.start;
}

static void copy_to_spare(const sorter *s, size_t first, size_t end) {
    const pairs from = pairs_from(s->sorted, s->current.start);
    uint32_t *const columns = s->spare_columns;
    s->kernels->copy(current_values(s) + first, end - first, s->spare_values + first);

    if (s->is_input) return; /* its positions are its columns */
    for (size_t i = first; i < end; i++) columns[i] = get_index(from, i);
}

/* ---- Parts that are in order, or in reverse ---- */

static void check_ascending(const sorter *s, stripe *own, size_t first, size_t end) {
    if (!own->is_unordered) own->is_unordered = s->kernels->find_descent(s->row->order, current_values(s), st_max(first, 1), end) < end;
}

static void check_descending(const sorter *s, stripe *own, size_t first, size_t end) {
    const st_order reversed = st_order_reversed(*s->row->order);
    if (!own->is_unordered) own->is_unordered = s->kernels->find_descent(&reversed, current_values(s), st_max(first, 1), end) < end;
}

/* Whether `check` finds the current part in order in every stripe. Returns 0 if the call is canceled. */
static int is_ordered(const sorter *s, pass_step *check) {
    for (size_t i = 0; i < s->stripe_count; i++) s->stripes[i].is_unordered = 0;
    check(s, s->stripes, 0, MAX_INSERTED); /* usually decides, without waking a thread */
    if (s->stripes[0].is_unordered || !run_pass(s, check)) return 0;

    for (size_t i = 0; i < s->stripe_count; i++) {
        if (s->stripes[i].is_unordered) return 0;
    }
    return 1;
}

static void copy_ascending(const sorter *s, stripe *own, size_t first, size_t end) {
    const pairs to = s->sorted;
    (void)own;
    s->kernels->copy(current_values(s) + first, end - first, to.values + first);
    for (size_t i = first; i < end; i++) set_index(to, i, i);
}

static void copy_reversed(const sorter *s, stripe *own, size_t first, size_t end) {
    const st_bits64 *const from = current_values(s);
    const size_t last = s->current.count - 1;
    const pairs to = s->sorted;
    (void)own;
    for (size_t i = first; i < end; i++) set_pair(to, i, from[last - i], last - i);
}

/* After copy_reversed, puts each run of ties back into the order of the row. */
static void restore_ties(const sorter *s) {
    const st_order reversed = st_order_reversed(*s->row->order);
    const size_t count = s->current.count;
    const pairs in = s->sorted;

    for (size_t at = 1; at < count && (at = s->kernels->find_tie(&reversed, in.values, at, count)) < count;) {
        const size_t end = s->kernels->find_descent(&reversed, in.values, at, count);
        for (size_t low = at - 1, high = end - 1; low < high; low++, high--) {
            const uint64_t value = in.values[low];
            set_pair(in, low, in.values[high], count - 1 - high);
            set_pair(in, high, value, count - 1 - low);
        }
        if ((at - 2) / CHUNK != end / CHUNK && st_is_stopped()) return;
        at = end + 1;
    }
}

/* ---- Bounds ---- */

static void widen_bounds(st_sort_bounds *bounds, st_sort_bounds other) {
    bounds->least = st_min(bounds->least, other.least);
    bounds->greatest = st_max(bounds->greatest, other.greatest);
}

static uint64_t sample_at(const sorter *s, const st_bits64 *values, size_t i) {
    ST_INVARIANT(s->current.count >= MIN_SAMPLED);
    return values[s->current.count / SAMPLES * i + i % SAMPLE_OFFSETS];
}

/* The few floats nearest to zero would take most coarse keys. If a sample has hardly any, they share the key of zero instead. */
static st_sort_bounds without_tiny_floats(sorter *s, const st_bits64 *values, st_sort_bounds bounds) {
    enum {
        MIN_CROWDED = 2048, /* shorter parts keep their bounds */
        MAX_TINY = 2        /* the most elements of the sample that may be below the new bounds */
    };
    const uint64_t kept = (uint64_t)31 << 50; /* 7.75 binades, which are under 8 with the margins */
    if (s->current.count < MIN_CROWDED || bounds.greatest <= bounds.least + kept) return bounds;

    size_t tiny = 0;
    for (size_t i = 0; i < SAMPLES; i++) tiny += (sample_at(s, values, i) & INT64_MAX) < bounds.greatest - kept;
    if (tiny > MAX_TINY) return bounds;

    s->sampling_budget -= s->current.count;
    return (st_sort_bounds){.least = bounds.greatest - kept, .greatest = bounds.greatest};
}

/*
 * Integers are scaled linearly, so a sentinel or a heavy tail would give most of them one coarse key. This narrows the bounds to around
 * the second least and second greatest keys of a sample. A sample can mislead, so this has a budget.
 */
static st_sort_bounds without_outliers(sorter *s, const st_bits64 *values, st_sort_bounds bounds) {
    enum {
        REACH = 4,         /* the new bounds extend this many times the sample's spread beyond it, on either side */
        MIN_NARROWING = 64 /* the bounds change only if they are over this many times as wide as that spread */
    };
    const int is_float = s->row->order->negative_zero != 0;
    if (s->current.count < MIN_SAMPLED || s->current.count > s->sampling_budget) return bounds;
    if (is_float) return without_tiny_floats(s, values, bounds);

    /* `outer` gets the extreme keys of the sample, and `inner` the second least and second greatest. */
    st_sort_bounds outer = {.least = UINT64_MAX};
    st_sort_bounds inner = outer;
    for (size_t i = 0; i < SAMPLES; i++) {
        const uint64_t key = st_key_of(s->row->order, sample_at(s, values, i));
        widen_bounds(&inner, (st_sort_bounds){.least = st_max(key, outer.least), .greatest = st_min(key, outer.greatest)});
        widen_bounds(&outer, (st_sort_bounds){.least = key, .greatest = key});
    }

    const uint64_t spread = st_max(inner.greatest - inner.least, SAMPLES);
    if (spread >= (bounds.greatest - bounds.least) / MIN_NARROWING) return bounds;

    s->sampling_budget -= s->current.count;
    return (st_sort_bounds){.least = inner.least - st_min(REACH * spread, inner.least - bounds.least),
                            .greatest = inner.greatest + st_min(REACH * spread, bounds.greatest - inner.greatest),
                            .has_outliers = 1};
}

/* ---- Leaves ---- */

/* Sorts ranks [start, end) now if they are few, and otherwise later. */
static void add_part(sorter *s, size_t start, size_t end) {
    if (end <= s->row->window.lo || start >= s->row->window.hi) return; /* none of them is wanted */
    if (end - start > MAX_INSERTED) {
        ST_INVARIANT(s->pending_count < s->row->length / MAX_INSERTED);
        s->pending[s->pending_count++] = (part){(uint32_t)start, (uint32_t)(end - start)};
        return;
    }

    for (size_t at = 1; at < end - start; at++) insert_pair(s->row->order, pairs_from(s->sorted, start), at);
}

static void sort_leaf(sorter *s) {
    const st_order *const order = s->row->order;
    const size_t count = s->current.count;
    const pairs to = pairs_from(s->sorted, s->current.start);
    const uint32_t position_mask = UINT32_MAX >> __builtin_clz(s->current.count - 1);
    const st_bits64 *const values = s->spare_values;
    const uint32_t *const columns = s->is_input ? NULL : s->spare_columns;
    uint32_t *const words = s->stripes->words;

    copy_to_spare(s, 0, count);
    const st_sort_bounds bounds = without_outliers(s, values, s->kernels->find_bounds(order, values, count));
    s->kernels->sort_words(order, bounds, values, count, position_mask, s->stripes->matrix, words);
    s->kernels->gather(values, columns, words, position_mask, count, &(st_cpu_outputs){(void *)to.values, to.indices, to.index_size});

    /* Only elements with equal coarse keys can still be out of order. */
    for (size_t at = 1; (at = s->kernels->find_descent(order, to.values, at, count)) < count;) {
        const uint32_t word = words[at];
        size_t start = at;
        while (start > 0 && (words[start - 1] ^ word) <= position_mask) start--;
        while (at < count && (words[at] ^ word) <= position_mask) at++;
        ST_INVARIANT(at - start > 1 && at - start < count);
        add_part(s, s->current.start + start, s->current.start + at);
    }
}

/* ---- Buckets ---- */

static void measure_stripe(const sorter *s, stripe *own, size_t first, size_t end) {
    widen_bounds(&own->bounds, s->kernels->find_bounds(s->row->order, current_values(s) + first, end - first));
}

static void count_digits(const sorter *s, stripe *own, size_t first, size_t end) {
    uint16_t *const digits = s->digits;
    uint32_t *const counts = own->counts;
    s->kernels->find_digits(s->row->order, s->bounds, current_values(s) + first, end - first, digit_bits(s->current.count), digits + first);
    if (!s->is_input) copy_to_spare(s, first, end); /* the buckets will overwrite the part */
    _Pragma("GCC unroll 4") for (size_t i = first; i < end; i++) counts[digits[i]]++;
}

/* Adds the counts of all stripes to those of the first. */
static uint32_t *sum_counts(const sorter *s, size_t digits) {
    uint32_t *const totals = s->stripes[0].counts;
    for (size_t i = 1; i < s->stripe_count; i++) {
        for (size_t digit = 0; digit < digits; digit++) totals[digit] += s->stripes[i].counts[digit];
    }
    return totals;
}

/* Divides the bucket of digits [first, end) among the stripes, in their order, which keeps the sort stable. */
static void place_bucket(const sorter *s, size_t bucket, part ranks, size_t first, size_t end) {
    ST_INVARIANT(bucket < MAX_BUCKETS);
    uint32_t place = ranks.start + ranks.count;
    for (size_t i = s->stripe_count - 1; i > 0; i--) {
        for (size_t digit = first; digit < end; digit++) place -= s->stripes[i].counts[digit];
        s->stripes[i].places[bucket] = place;
    }
    s->stripes[0].places[bucket] = ranks.start;
}

/* A frequent digit before an unused one is probably a single value. In a bucket of its own, that needs no sorting. */
static int is_spike(const uint32_t *total, size_t min_spike) { return total[0] >= min_spike && total[1] == 0; }

/* Replaces the first stripe's counts with each digit's bucket, and returns the number of buckets. */
static size_t assign_buckets(const sorter *s, size_t digits) {
    const size_t capacity = st_max(BUCKET_LENGTH, s->current.count / FULL_BUCKETS + 1);
    const size_t min_spike = st_max(MIN_SPIKE, s->current.count / MAX_SPIKES + 1);
    uint32_t *const table = sum_counts(s, digits);

    /* Add digits to the current bucket, and close it when it is full, and before and after a spike. */
    part ranks = {s->current.start, 0};
    uint32_t bucket = 0;
    size_t first = 0;
    int follows_spike = 0;
    for (size_t digit = 0; digit < digits; digit++) {
        const int stands_alone = is_spike(table + digit, min_spike);
        if ((stands_alone || follows_spike || ranks.count + table[digit] > capacity) && ranks.count > 0) {
            place_bucket(s, bucket++, ranks, first, digit);
            ranks = (part){ranks.start + ranks.count, 0};
            first = digit;
        }
        follows_spike = stands_alone;
        ranks.count += table[digit];
        table[digit] = bucket;
    }

    ST_INVARIANT(ranks.start + ranks.count == s->current.start + s->current.count);
    place_bucket(s, bucket, ranks, first, digits);
    return bucket + 1;
}

/* Moves the elements at positions [first, end) of the part, with their columns, to the next free ranks of their buckets. */
INLINE void scatter_as(size_t index_size, const sorter *s, uint32_t *places, size_t first, size_t end) {
    enum {
        AHEAD_BYTES = 32, /* the prefetch distance within a bucket */
        GROUP = 4         /* elements that are loaded before any of them is stored */
    };
    const pairs to = {s->sorted.values, s->sorted.indices, index_size};
    const int is_input = s->is_input;
    const st_bits64 *const values = is_input ? current_values(s) : s->spare_values;
    const uint32_t *const columns = s->spare_columns;
    const uint32_t *const buckets = s->stripes[0].counts;
    const uint16_t *const digits = s->digits;
    size_t i = first;

    /* Loads may wait for the addresses of all earlier stores, so those of a group come first. */
    for (; i + GROUP <= end; i += GROUP) {
        size_t ranks[GROUP];
        uint64_t held[GROUP];
        for (size_t j = 0; j < GROUP; j++) ranks[j] = buckets[digits[i + j]];
        for (size_t j = 0; j < GROUP; j++) ranks[j] = places[ranks[j]]++;
        for (size_t j = 0; j < GROUP; j++) held[j] = values[i + j];
        for (size_t j = 0; j < GROUP; j++) {
            /* The hardware does not prefetch so many streams. */
            __builtin_prefetch((char *)(to.values + ranks[j]) + AHEAD_BYTES, 1);
            __builtin_prefetch((char *)to.indices + ranks[j] * index_size + AHEAD_BYTES, 1);
            set_pair(to, ranks[j], held[j], is_input ? i + j : columns[i + j]);
        }
    }

    for (; i < end; i++) set_pair(to, places[buckets[digits[i]]]++, values[i], is_input ? i : columns[i]);
}

static void scatter(const sorter *s, stripe *own, size_t first, size_t end) {
    if (s->sorted.index_size == 4) {
        scatter_as(4, s, own->places, first, end);
    } else {
        scatter_as(8, s, own->places, first, end);
    }
}

/* One level of the radix sort: divides the current part into buckets, and adds those as new parts. */
static void distribute(sorter *s) {
    const size_t digits = (size_t)1 << digit_bits(s->current.count);
    s->bounds = (st_sort_bounds){.least = UINT64_MAX};
    for (size_t i = 0; i < s->stripe_count; i++) {
        s->stripes[i].bounds = s->bounds;
        memset(s->stripes[i].counts, 0, (digits + 1) * sizeof(uint32_t)); /* is_spike reads one more */
    }

    /* Find the bounds, by which the elements are scaled to digits. */
    if (!run_pass(s, measure_stripe)) return;
    for (size_t i = 0; i < s->stripe_count; i++) widen_bounds(&s->bounds, s->stripes[i].bounds);
    s->bounds = without_outliers(s, current_values(s), s->bounds);

    /* Count the digits, group them into buckets, and move the elements. */
    if (!run_pass(s, count_digits)) return;
    const size_t buckets = assign_buckets(s, digits);
    if (!run_pass(s, scatter)) return;

    /* The first bucket ends on top of the stack, so that memory is read forward. */
    const uint32_t *const ends = s->stripes[s->stripe_count - 1].places;
    for (size_t i = buckets; i-- > 0;) add_part(s, i == 0 ? s->current.start : ends[i - 1], ends[i]);
}

/* ---- Frequent keys ---- */

/* Writes the input's elements with keys in [low, high] from a rank on. Returns the next rank. */
static size_t copy_key_range(const sorter *s, uint64_t low, uint64_t high, size_t rank) {
    const size_t length = s->row->length;
    for (size_t first = 0; first < length && rank < length && !st_is_stopped(); first += CHUNK) {
        const pairs to = pairs_from(s->sorted, rank);
        const st_collection range = {.order = s->row->order,
                                     .elements = current_values(s) + first,
                                     .stride = 1,
                                     .count = st_min(CHUNK, length - first),
                                     .first = first,
                                     .low = low,
                                     .high = high,
                                     .limit = length - rank};
        rank += s->row->kernels->copy_range(&range, &(st_cpu_outputs){(void *)to.values, to.indices, to.index_size});
    }
    return rank;
}

/* Writes the keys of a sample in order: all if they are few, and otherwise the frequent ones. Returns their number. */
static size_t find_frequent_keys(const sorter *s, uint64_t keys[SAMPLES]) {
    enum {
        FEW_KEYS = 4,              /* if the sample has at most this many distinct keys, all of them are taken */
        FREQUENT = 5,              /* otherwise those that it has this many times, */
        SHORT_ROW = 8192,          /* or in a row of up to this many elements, */
        FREQUENT_IN_SHORT_ROW = 10 /* this many times */
    };

    for (size_t i = 0; i < SAMPLES; i++) keys[i] = st_key_of(s->row->order, sample_at(s, current_values(s), i));
    s->row->kernels->sort_narrow(keys, SAMPLES);
    size_t distinct = 1;
    for (size_t i = 1; i < SAMPLES; i++) distinct += keys[i] != keys[i - 1];

    const size_t frequent = s->current.count <= SHORT_ROW ? FREQUENT_IN_SHORT_ROW : FREQUENT;
    size_t count = 0;
    for (size_t start = 0, end = 0; start < SAMPLES; start = end) {
        while (end < SAMPLES && keys[end] == keys[start]) end++;
        if (distinct <= FEW_KEYS || end - start >= frequent) keys[count++] = keys[start];
    }
    return count;
}

/*
 * Counting is slow if a few counters take most increments. So SIMD passes copy each frequent key, and each gap beside them. Returns 0 if
 * there is none, or if the input changed.
 */
static int split_at_frequent_keys(sorter *s) {
    if (s->stripe_count > 2) return 0; /* it runs on one thread */

    uint64_t keys[SAMPLES];
    const size_t count = find_frequent_keys(s, keys);
    if (count == 0) return 0;

    /* The gap before each key is a new part. The key's own elements tie, so they need no sorting. */
    size_t rank = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t low = i == 0 ? 0 : keys[i - 1] + 1;
        const size_t gap_end = low < keys[i] ? copy_key_range(s, low, keys[i] - 1, rank) : rank;
        add_part(s, rank, gap_end);
        rank = copy_key_range(s, keys[i], keys[i], gap_end);
    }

    /* The gap after the last key. If fewer elements were copied than the row has, another thread has changed it. */
    const size_t end = keys[count - 1] < UINT64_MAX ? copy_key_range(s, keys[count - 1] + 1, UINT64_MAX, rank) : rank;
    add_part(s, rank, end);
    if (end < s->row->length) s->pending_count = 0; /* the caller starts over */
    return end == s->row->length;
}

/* ---- Scheduling ---- */

/* Sorts the current part, except for the parts that it adds. */
static void sort_current(sorter *s) {
    ST_INVARIANT(s->current.count > MAX_INSERTED);
    if (is_ordered(s, check_ascending)) {
        if (s->is_input) run_pass(s, copy_ascending); /* any other part is in its place already */
    } else if (s->is_input && is_ordered(s, check_descending)) {
        /* This and the frequent keys copy from one array to another, and take positions for columns. So they need the input. */
        if (run_pass(s, copy_reversed)) restore_ties(s);
    } else if (!s->is_input || !split_at_frequent_keys(s)) {
        (s->current.count <= MAX_LEAF ? sort_leaf : distribute)(s);
    }

    s->is_input = 0;
}

static void sort_pending(sorter *s) {
    while (s->pending_count > 0 && !st_is_stopped()) {
        s->current = s->pending[--s->pending_count];
        sort_current(s);
    }
}

static size_t worker_share(const sorter *team) { return team->row->length / team->stripe_count; }

/* One worker sorts a pending part, in its share of the spare arrays. */
static void sort_bucket(void *argument, int64_t item, int32_t worker) {
    const sorter *team = argument;
    const size_t offset = (size_t)worker * worker_share(team);
    ST_INVARIANT((size_t)worker < team->stripe_count && team->pending[item].count <= worker_share(team));

    sorter own = *team;
    own.stripes += worker;
    own.stripe_count = 1;
    own.spare_values += offset;
    own.spare_columns += offset;
    own.digits += offset;
    own.pending = team->worker_stacks + offset / MAX_INSERTED;
    own.pending[0] = team->pending[item];
    own.pending_count = 1;
    own.sampling_budget = SAMPLED_LEVELS * (size_t)own.pending[0].count;

    sort_pending(&own);
}

static void sort_pending_in_parallel(sorter *team) {
    /* A part that exceeds a worker's share is distributed again by all of them. */
    for (size_t i = 0; i < team->pending_count; i++) {
        while (i < team->pending_count && team->pending[i].count > worker_share(team)) {
            team->current = team->pending[i];
            team->pending[i] = team->pending[--team->pending_count];
            sort_current(team);
        }
    }

    if (st_pool_run_stoppable(team->row->pool, (int32_t)team->stripe_count, (int64_t)team->pending_count, sort_bucket, team))
        team->pending_count = 0;
}

/* ---- Scratch memory ---- */

/* Without a base, it only counts bytes. */
typedef struct arena {
    char *base;
    size_t used;
} arena;

static void *take(arena *from, size_t count, size_t size) {
    const size_t at = from->used;
    from->used += st_round_up(count * size, CACHE_LINE);
    return from->base == NULL ? NULL : from->base + at;
}

/* `whole_outputs` names the outputs that can hold the whole row. The others use scratch memory. Returns the bytes used. */
static size_t lay_out(sorter *s, void *scratch, size_t length, int32_t whole_outputs, int workers) {
    arena memory = {scratch, 0};

    /* Each thread's tables. A row that is a single leaf needs none for buckets. */
    s->stripe_count = st_row_sort_threads(length, workers);
    s->stripes = take(&memory, s->stripe_count, sizeof(stripe));
    for (size_t i = 0; i < s->stripe_count; i++) {
        const size_t words = st_sort_words_capacity(st_min(length, MAX_LEAF));
        stripe own = {.matrix = take(&memory, words, sizeof(uint32_t))};
        own.words = take(&memory, words, sizeof(uint32_t));
        if (length > MAX_LEAF) {
            own.counts = take(&memory, ((size_t)1 << digit_bits(length)) + 1, sizeof(uint32_t));
            own.places = take(&memory, MAX_BUCKETS, sizeof(uint32_t));
        }
        if (scratch != NULL) s->stripes[i] = own;
    }

    /* The arrays that the threads share. */
    s->pending = take(&memory, length / MAX_INSERTED, sizeof(part));
    s->worker_stacks = take(&memory, length / MAX_INSERTED, sizeof(part));
    s->digits = take(&memory, length, sizeof(uint16_t));
    s->spare_columns = take(&memory, length, sizeof(uint32_t));
    s->spare_values = take(&memory, length, sizeof(st_bits64));

    if (!(whole_outputs & ST_OUT_VALUES)) s->sorted.values = take(&memory, length, sizeof(st_bits64));
    if (!(whole_outputs & ST_OUT_INDICES)) {
        s->sorted.indices = take(&memory, length, sizeof(uint32_t));
        s->sorted.index_size = sizeof(uint32_t);
    }
    return memory.used;
}

size_t st_row_sort_bytes(size_t length, st_window window, int32_t outputs, int workers) {
    sorter unused;
    return lay_out(&unused, NULL, length, window.hi - window.lo == length ? outputs : 0, workers);
}

static void copy_window(const sorter *s, stripe *own, size_t first, size_t end) {
    const pairs from = pairs_from(s->sorted, s->current.start);
    const uint32_t *const columns = from.indices;
    const pairs to = {(void *)s->row->to.values, s->row->to.indices, s->row->to.index_size};
    (void)own;

    if (to.values != NULL) s->kernels->copy(from.values + first, end - first, to.values + first);
    if (to.indices == NULL) return;
    for (size_t i = first; i < end; i++) set_index(to, i, columns[i]);
}

int st_sort_row(const st_row_sort *row) {
    ST_INVARIANT(row->order->bits == 64 && st_suits_row_sort(row->length, row->window));
    const size_t width = row->window.hi - row->window.lo;
    sorter s = {.row = row,
                .kernels = st_row_sort_kernels_for(row->kernels->isa),
                .sorted = {(void *)row->to.values, row->to.indices, row->to.index_size},
                .current = {0, (uint32_t)row->length},
                .sampling_budget = SAMPLED_LEVELS * row->length,
                .is_input = 1};
    if (s.kernels == NULL) return 0;

    /* If the window is the whole row, the sort runs directly in the outputs. */
    int32_t whole_outputs = 0;
    if (width == row->length && row->to.values != NULL) whole_outputs |= ST_OUT_VALUES;
    if (width == row->length && row->to.indices != NULL) whole_outputs |= ST_OUT_INDICES;
    lay_out(&s, row->scratch, row->length, whole_outputs, row->workers);

    sort_current(&s);
    if (s.stripe_count == 1) {
        sort_pending(&s);
    } else {
        sort_pending_in_parallel(&s);
    }

    /* Otherwise it ran in scratch memory, from which the window is copied. */
    if (width == row->length || st_is_stopped()) return 1;
    s.current = (part){(uint32_t)row->window.lo, (uint32_t)width};
    run_pass(&s, copy_window);
    return 1;
}
#endif
