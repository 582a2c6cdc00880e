/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * multiselect.inc - multiselect (quickselect for several ranks), instantiated per instruction set and key width. The including file defines
 * PICK (the function name) and the macros of partition.inc; and SORTS_WORDS if keys have 32 bits and a vector_*.h is included.
 *
 * Keys are partitioned around a pivot from a sorted sample, and only parts that contain a requested rank are processed further. Example:
 * the quartiles of 16 keys are ranks 3, 7 and 11. A pivot between ranks 7 and 11 puts 3 and 7 in the lower part, and 11 in the upper. In
 * the upper part, pivots just above and just below rank 11 discard most keys, and the rest is sorted. If many keys equal a pivot, they are
 * removed together.
 */
#include <math.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/invariant.h"
#include "base/sample_offset.h"
#include "cpu/quantiles/multiselect.h"
#include "cpu/sort/partition.inc"

enum {
    SORTED = 128, /* a part with at most this many keys is sorted rather than partitioned */
    APART = 1024  /* fewer keys than this are partitioned through a buffer on the stack, which is faster than in place */
};

enum {
    FEWEST_SAMPLES = 12, /* a part that inherits fewer samples than this takes a new sample */
    MOST_SAMPLES = 256   /* the size of the largest sample */
};

/* A subproblem of the selection: the keys with ranks [start, start + count) in any order, and the requested ranks in that range. */
struct part {
    KEY *keys;
    size_t count;
    int64_t start;
    const int64_t *ranks;    /* the requested ranks, ascending; they count from the start of the row */
    size_t wanted;           /* the length of `ranks` */
    uint64_t *found;         /* output: the key at each requested rank */
    const uint64_t *samples; /* a sorted sample of `keys` */
    size_t known;            /* the length of `samples` */
};

/* Partitions the keys: moves those below the pivot to the front, and returns their number. */
static size_t divide(KEY *keys, size_t count, KEY pivot) {
    if (count >= APART) return divide_in_place(keys, count, pivot);

    KEY upper[APART];
    struct ends ends = {keys, upper + count, 0};
    sweep_up(keys, count, pivot, &ends);
    memcpy(keys + ends.below, upper + ends.below, (count - ends.below) * sizeof *keys);
    return ends.below;
}

static inline int is_partitioned(const KEY *keys, size_t count, size_t front, KEY pivot) {
    size_t misplaced = 0;
    for (size_t i = 0; i < count; i++) misplaced += (keys[i] < pivot) != (i < front);
    return misplaced == 0;
}

static inline int contains_its_ranks(const struct part *part) {
    return part->wanted == 0 || (part->ranks[0] >= part->start && part->ranks[part->wanted - 1] - part->start < (int64_t)part->count);
}

/* Takes one key from each of several equal strata, at a pseudorandom offset, so that no period of the data hides from the sample. */
static void take_sample(struct part *part, const st_picks *picks, uint64_t samples[MOST_SAMPLES]) {
    /* The part sizes, in keys, from which larger samples are taken. */
    enum { LARGE_PART = 1 << 15, MEDIUM_PART = 1 << 12 };
    part->known = part->count >= LARGE_PART ? MOST_SAMPLES : part->count >= MEDIUM_PART ? MOST_SAMPLES / 4 : MOST_SAMPLES / 8;

    const size_t step = part->count / part->known;
    uint64_t random = (uint64_t)part->start + part->count;
    for (size_t i = 0; i < part->known; i++) samples[i] = part->keys[i * step + st_sample_offset(&random, step)];

    picks->sort(samples, part->known);
    part->samples = samples;
}

/*
 * Returns a safety margin, in samples, for a rank whose expected position among the `known` sorted samples is `place`. The actual position
 * is about binomially distributed, and the margin is one sample plus DEVIATIONS standard deviations.
 */
static double margin_at(double place, double known) {
    static const double DEVIATIONS = 1.3;
    return 1 + DEVIATIONS * sqrt(place * (1 - place / known));
}

/*
 * Returns the index of the sample to use as the pivot. If possible, the pivot is just outside the range of the requested ranks, so that one
 * side of the partition can be discarded. Otherwise it divides the requested ranks into two groups of about equal size.
 */
static size_t choose_sample(const struct part *part) {
    /* The expected positions of the first and the last requested rank in the sample. */
    const double known = (double)part->known;
    const double share = known / (double)part->count;
    const double first = (double)(part->ranks[0] - part->start) * share;
    const double last = (double)(part->ranks[part->wanted - 1] - part->start) * share;

    /*
     * Take the side that discards more keys, if that is at least a quarter of them. If the ranks are less than one sample apart, as a
     * single rank is, any gain will do.
     */
    const double below = first - margin_at(first, known);
    const double above = last + margin_at(last, known);
    const double most = below > known - above ? below : known - above;
    if (4 * most >= known || (last - first < 1 && most >= 1)) return (size_t)(below > known - above ? below : above);

    /* Otherwise aim at the center of the wider of the two gaps next to the middle requested rank. */
    const size_t middle = part->wanted / 2;
    const int64_t *rank = part->ranks + middle;
    if (middle == 0) return part->known / 2;
    const int is_later = middle + 1 < part->wanted && rank[1] - rank[0] > rank[0] - rank[-1];
    const double place = ((double)(rank[is_later] - part->start) + (double)(rank[is_later - 1] - part->start)) / 2 * share;
    return place < known - 1 ? (size_t)place : part->known - 1;
}

/* Returns the midpoint of the smallest and the largest key. It exceeds the smallest unless all keys are equal, so it always splits them. */
static KEY midpoint_key(const KEY *keys, size_t count) {
    KEY least = keys[0];
    KEY greatest = keys[0];
    for (size_t i = 1; i < count; i++) {
        least = keys[i] < least ? keys[i] : least;
        greatest = keys[i] > greatest ? keys[i] : greatest;
    }

    return (KEY)(least + (greatest - least) / 2 + (least != greatest));
}

/* Returns how many of the requested ranks are among the part's lowest `count` ranks, by binary search. */
static size_t wanted_before(const struct part *part, size_t count) {
    size_t low = 0;
    size_t high = part->wanted;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if ((size_t)(part->ranks[middle] - part->start) < count)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the part that remains after dropping the first `count` keys, the first `wanted` requested ranks and the first `known` samples. */
static struct part rest_of(const struct part *part, size_t count, size_t wanted, size_t known) {
    return (struct part){part->keys + count,    part->count - count,  part->start + (int64_t)count, part->ranks + wanted,
                         part->wanted - wanted, part->found + wanted, part->samples + known,        part->known - known};
}

#if defined(SORTS_WORDS)
#include "cpu/sort/word_networks.h"

/* Keys of 32 bits can go directly through the sorting networks for words. */
enum {
    VECTORS_PER_RANK = 48, /* with up to this many vectors of keys per requested rank, a network is faster than partitioning */
    MAX_WORDS = 4096       /* the most keys that a network sorts */
};

/* Whether a sample has as many equal pairs as a dozen distinct keys give. A network gains nothing from ties, but partitions remove them. */
static int has_many_ties(const struct part *part) {
    enum { SAMPLES = 16, MIN_EQUAL_PAIRS = 10 };
    KEY sample[SAMPLES];
    for (size_t i = 0; i < SAMPLES; i++) sample[i] = part->keys[i * (part->count / SAMPLES)];

    vec equal = v_zero();
    for (size_t i = 0; i < SAMPLES; i++)
        for (size_t j = 0; j < SAMPLES; j += LANES) equal = v_sub(4, equal, v_same_bits(4, v_splat(4, sample[i]), v_load(sample + j)));
    return v_sum(4, equal) >= SAMPLES + 2 * MIN_EQUAL_PAIRS; /* each key equals itself, and each pair is met twice */
}

/* Whether to sort the part rather than partition it further. */
static int should_sort(const struct part *part) {
    if (part->count <= SORTED) return 1;
    return part->count <= MAX_WORDS && part->count <= VECTORS_PER_RANK * LANES * part->wanted && !has_many_ties(part);
}

/* Not inlined, so that the words are on the stack only once. A part that is deep in the recursion has few of them. */
NOT_INLINE void sort_part(const struct part *part, const st_picks *picks) {
    ST_INVARIANT(part->count <= MAX_WORDS && contains_its_ranks(part));
    const uint32_t rows = (uint32_t)network_rows((part->count + LANES - 1) / LANES);
    vec words[rows];
    (void)picks;

    for (size_t i = part->count / LANES; i < rows; i++) words[i] = ~v_zero(); /* padding, which ranks last */
    memcpy(words, part->keys, part->count * sizeof(KEY));
    for (size_t i = 0; i < rows; i++) words[i] ^= v_splat(4, sign_bit(4)); /* the networks compare signed words */

    sort_matrix(words, rows);
    for (size_t i = 0; i < part->wanted; i++) {
        const uint32_t rank = (uint32_t)(part->ranks[i] - part->start);
        part->found[i] = load_lane(4, (const char *)&words[rank % rows] + sizeof(KEY) * (rank / rows)) ^ sign_bit(4);
    }
}
#else
static int should_sort(const struct part *part) { return part->count <= SORTED; }

static void sort_part(const struct part *part, const st_picks *picks) {
    ST_INVARIANT(part->count <= SORTED && contains_its_ranks(part));
    uint64_t sorted[SORTED];
    for (size_t i = 0; i < part->count; i++) sorted[i] = part->keys[i];
    picks->sort(sorted, part->count);
    for (size_t i = 0; i < part->wanted; i++) part->found[i] = sorted[part->ranks[i] - part->start];
}
#endif

/*
 * Returns how many nested partitions may use a pivot from a sample: about 8 + 2 * log2(count). After that, pivots bisect the range of the
 * keys, which can happen at most once per bit of a key. This bounds the worst case, as the depth limit of introsort does.
 */
static int budget_of(size_t count) {
    enum { BASE_BUDGET = 8 };
    int divisions = BASE_BUDGET;
    for (; count > 1; count /= 2) divisions += 2;
    return divisions;
}

/* Finds the keys at the part's requested ranks. `budget` is the number of sampled pivots that remain (see budget_of). */
static void pick_part(struct part part, const st_picks *picks, int budget) {
    uint64_t taken[MOST_SAMPLES];
    while (part.wanted > 0 && !should_sort(&part)) {
        if (part.count >= ST_MANY_ENTRIES && st_is_stopped()) return;

        /* Choose the pivot. */
        size_t before = 0; /* the samples below the pivot */
        size_t equals = 0; /* the samples equal to the pivot */
        KEY pivot;
        if (budget > 0) {
            budget--;
            if (part.known < FEWEST_SAMPLES) take_sample(&part, picks, taken);
            before = choose_sample(&part);
            ST_INVARIANT(before < part.known);
            pivot = (KEY)part.samples[before];
            while (before > 0 && part.samples[before - 1] == pivot) before--;
            while (before + equals < part.known && part.samples[before + equals] == pivot) equals++;
        } else {
            pivot = midpoint_key(part.keys, part.count);
            part.known = 0;
        }

        /* Partition the keys, and divide the requested ranks and the samples between the two sides. No key is below 0. */
        const size_t front = pivot == 0 ? 0 : divide(part.keys, part.count, pivot);
        ST_INVARIANT(contains_its_ranks(&part) && is_partitioned(part.keys, part.count, front, pivot));
        const size_t wanted = wanted_before(&part, front);
        struct part lower = part;
        struct part upper = rest_of(&part, front, wanted, before + equals);
        lower.count = front;
        lower.wanted = wanted;
        lower.known = before;

        /*
         * If the pivot is the smallest key, the partition made no progress. If the sample has it more than once, it is probably frequent.
         * In both cases, split off the keys that equal the pivot: it is the result for every requested rank among them.
         */
        if (front == 0 || equals > 1) {
            const size_t same = pivot == (KEY)-1 ? upper.count : divide(upper.keys, upper.count, (KEY)(pivot + 1));
            const size_t settled = wanted_before(&upper, same);
            for (size_t i = 0; i < settled; i++) upper.found[i] = pivot;
            upper = rest_of(&upper, same, settled, 0);
        }
        ST_INVARIANT(lower.count < part.count && upper.count < part.count);

        /* Recurse into the smaller side and loop on the larger one, which keeps the depth of the recursion logarithmic. */
        const int is_lower = lower.count < upper.count;
        pick_part(is_lower ? lower : upper, picks, budget);
        part = is_lower ? upper : lower;
    }

    if (part.wanted > 0) sort_part(&part, picks);
}

void PICK(KEY *keys, size_t count, const st_picks *picks, uint64_t *found) {
    pick_part((struct part){.keys = keys, .count = count, .ranks = picks->ranks, .wanted = picks->wanted, .found = found}, picks,
              budget_of(count));
}
