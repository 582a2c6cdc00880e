/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sample_select.c - selection by sampling, after Floyd and Rivest (1975), with SIMD passes that only read the row.
 *
 * Two elements of a random sample, a few standard deviations on either side of the wanted rank, bound a range that very likely contains the
 * answer. One pass counts the NaNs and the elements below the range, and copies those inside it. The search repeats on the copy, until so
 * few elements remain that they can all be compared with each other. For the median, rank 500, of 1,001 elements:
 *
 *     elements   sample   below   inside   rank among these
 *        1,001       32     371      305                129
 *          305       32      80       92                 49
 *           92       16      31       34                 18     found by comparing all 34
 *
 * If the counts show that the rank is outside the range, the side that has it is copied instead. If the sample has many copies of a bound,
 * that value is only counted: it is either the answer or excluded from the range, so ties never have to be copied. The sample is spread
 * evenly over the row, so trends in the data do no harm. It affects only the running time. On short rows, sample_shortcuts.h replaces most
 * samples with cheaper guesses.
 *
 * The columns of a tall table share their cache lines. Such a band of rows therefore shares its first pass, which transposes one chunk at a
 * time.
 */
#include "cpu/quantiles/sample_select.h"

#include <math.h>

#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "base/sample_offset.h"
#include "cpu/quantiles/sample_passes.h"
#include "cpu/quantiles/sample_shortcuts.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"

enum {
    FEW = 48,        /* up to this many elements are compared with each other, without a further sample */
    MAX_ROUNDS = 32, /* a search gives up after narrowing its range this many times */
    MAX_ATTEMPTS = 4 /* the sampler gives up on a row after this many failed searches */
};

/*
 * Elements that the search reads. Its few fields are passed in registers, as are those of the arena: on short rows, copying such structs
 * through memory took a tenth of the time.
 */
typedef struct span {
    const char *elements; /* NULL: the caller's row. Only that can be strided, narrower than 32 bits, or contain NaN */
    size_t count;
} span;

static const st_sampler_arena ONLY_COUNT = {NULL, 0};

/* A rank to find. For the caller's row, it is known only after the first pass has counted the NaNs. */
typedef struct target {
    size_t rank; /* UNKNOWN_RANK until then */
    double q;
} target;

static const size_t UNKNOWN_RANK = SIZE_MAX;

typedef struct found_keys {
    int64_t key, next; /* of the rank, and of the next one */
    int has_next;
} found_keys;

static span whole_row(const st_sampler *sampler) { return (span){NULL, sampler->row.count}; }

/* Keys wrap around, which only a row that changes during the call can cause. */
static int64_t step_key(int64_t key, int step) { return (int64_t)((uint64_t)key + (uint64_t)step); }

/* ---- Passes ---- */

static st_range_counts counts_of(const st_range_tally *of) { return (st_range_counts){of->below, of->inside, of->nans}; }

static int run_long_pass(const st_sampler *sampler, const st_filter_kernels *kernels, span from, st_key_range range, st_sampler_arena to,
                         st_range_counts *counts) {
    const st_sampled_row row = from.elements == NULL ? sampler->row : (st_sampled_row){from.elements, 1, from.count, 0};
    st_range_tally sums = {.kernels = kernels, .range = range, .to = to};
    const int is_done = st_long_pass_run(&(st_long_pass){sampler, row, 1, 1, &sums});
    *counts = counts_of(&sums);
    return is_done;
}

/* Counts, and copies the elements in the range to `to` if they fit. Returns 0 if the call was canceled. */
INLINE int run_pass(const st_sampler *sampler, const st_filter_kernels *kernels, span from, st_key_range range, st_sampler_arena to,
                    st_range_counts *counts) {
    ST_INVARIANT(to.next != NULL || range.low <= range.high);

    /* A single call of the kernel needs a short span, and room to copy all of it. */
    if (from.count > ST_SAMPLER_SHORT_ROW || (to.next != NULL && from.count > to.capacity))
        return run_long_pass(sampler, kernels, from, range, to, counts);

    const st_range_counts found =
        kernels->filter(from.elements == NULL ? sampler->row.elements : from.elements, from.count, range, to.next);
    ST_INVARIANT(from.elements == NULL || (found.nans == 0 && found.below + found.inside <= from.count));
    counts->below = found.below;
    counts->inside = found.inside;
    counts->nans = found.nans;
    return 1;
}

/* Sets sampler->point to the ranks around quantile q of the current row, unless it already has them. */
static void locate(st_sampler *sampler, double q) {
    if (sampler->point.q == q && sampler->point.numbers == sampler->numbers) return;

    sampler->point.q = q;
    sampler->point.numbers = sampler->numbers;
    st_formula_place(sampler->spec.formula, sampler->spec.method, q, (int64_t)sampler->numbers, &sampler->point.below,
                     &sampler->point.above, &sampler->point.weight);
}

/* Sets the target's rank from the current row's NaN count. Returns 0 if the row's quantiles are NaN. */
static int set_rank(st_sampler *sampler, size_t nans, target *wanted) {
    sampler->has_nan = nans > 0;
    sampler->numbers = sampler->has_nan && !sampler->spec.omits_nan ? 0 : sampler->row.count - nans;

    /* st_sampler_find_rank: NaNs that rank first shift the rank among the numbers. */
    if (sampler->by_rank.found != NULL) {
        wanted->rank = sampler->by_rank.rank - (sampler->by_rank.nan_is_least ? nans : 0); /* wraps around if it is among them */
        if (wanted->rank >= sampler->numbers) sampler->numbers = 0;
        return sampler->numbers != 0;
    }

    /* An order statistic beyond the row's numbers is NaN. */
    if (sampler->spec.ranks != NULL && (size_t)sampler->point.above >= sampler->numbers) sampler->numbers = 0;
    if (sampler->numbers == 0) return 0;

    if (sampler->spec.ranks == NULL) locate(sampler, wanted->q);
    wanted->rank = (size_t)sampler->point.below;
    ST_INVARIANT(wanted->rank < sampler->numbers);
    return 1;
}

/* A pass that also determines the target's rank. Returns 0 if the search ends. */
INLINE int search_pass(st_sampler *sampler, span from, st_key_range range, st_sampler_arena to, target *wanted, st_range_counts *counts) {
    return run_pass(sampler, sampler->kernels, from, range, to, counts) &&
           (wanted->rank != UNKNOWN_RANK || set_rank(sampler, counts->nans, wanted));
}

/* ---- Bounds from a sample ---- */

static int search(st_sampler *sampler, span from, target wanted, st_sampler_arena memory, found_keys *found);

/* Copies one element from each of `count` equal parts. The offsets are pseudorandom, so no period of the data matches them. */
INLINE void gather_sample(size_t size, st_sampler *sampler, span from, size_t count, char *to) {
    const size_t part = from.count >> __builtin_ctz((unsigned)count);
    const ptrdiff_t step = (from.elements == NULL ? sampler->row.stride : 1) * (ptrdiff_t)size;
    const char *const elements = from.elements == NULL ? sampler->row.elements : from.elements;

    uint64_t random = sampler->random;
    for (size_t i = 0; i < count; i++)
        memcpy(to + i * size, elements + (ptrdiff_t)(i * part + st_sample_offset(&random, part)) * step, size);
    sampler->random = random;
}

/* Takes a sample without NaN from the arena, which has room for twice `count` elements. */
static span take_sample(st_sampler *sampler, span from, size_t count, st_sampler_arena *memory) {
    ST_INVARIANT((count & (count - 1)) == 0 && count <= from.count && 2 * count <= memory->capacity);
    char *sample = st_sampler_take(sampler, memory, count);

    /* Narrow elements are gathered after the sample's space, and widened into it. */
    if (from.elements == NULL && sampler->row.is_narrow) {
        if (sampler->size == 1)
            gather_sample(1, sampler, from, count, memory->next);
        else
            gather_sample(2, sampler, from, count, memory->next);
        sampler->all_kernels->widen(sampler->spec.dtype, memory->next, count, (uint32_t *)(void *)sample);
    } else if (sampler->lane_size == 4) {
        gather_sample(4, sampler, from, count, sample);
    } else {
        gather_sample(8, sampler, from, count, sample);
    }

    /* Only the caller's row can have NaN. A NaN that propagates ends the search after any pass, so it may stay and spoil the bounds. */
    if (from.elements != NULL || !st_is_float(sampler->spec.dtype) || (!sampler->spec.omits_nan && count <= ST_MAX_PICKED))
        return (span){sample, count};
    count = sampler->kernels->filter(sample, count, sampler->all_keys, memory->next).inside;
    return (span){st_sampler_take(sampler, memory, count), count};
}

/* Finds the keys at two ranks of the sample, and counts the elements from one to the other. Returns 0 if a search fails. */
static int keys_at(st_sampler *sampler, span sample, size_t low_rank, size_t high_rank, st_sampler_arena memory, st_picked *picked) {
    ST_INVARIANT(low_rank <= high_rank && high_rank < sample.count);
    if (sample.count <= ST_MAX_PICKED) {
        *picked = sampler->kernels->pick(sample.elements, sample.count, low_rank, high_rank);
        return 1;
    }

    /* A sample that is too large for the kernel is searched recursively. */
    found_keys low, high;
    if (!search(sampler, sample, (target){.rank = low_rank}, memory, &low)) return 0;
    if (!search(sampler, sample, (target){.rank = high_rank}, memory, &high)) return 0;
    picked->keys = (st_key_range){low.key, high.key};
    picked->inside = sampler->kernels->filter(sample.elements, sample.count, picked->keys, NULL).inside;
    return 1;
}

/* The margin on either side of the target, in standard deviations. A miss costs a short span one more pass, but a long one may restart. */
static const double LONG_SPAN_DEVIATIONS = 3.2;     /* for a span of over ST_SAMPLER_SHORT_ROW elements */
static const double LARGE_SAMPLE_DEVIATIONS = 2.2;  /* for a sample of over ST_MAX_PICKED elements */
static const double MEDIUM_SAMPLE_DEVIATIONS = 1.6; /* for a sample of exactly ST_MAX_PICKED */
static const double SMALL_SAMPLE_DEVIATIONS = 1.3;  /* for a smaller sample */

/* Chooses a range that likely contains the target. *has_ties: the sample has many copies of its ends. */
static int guess_range(st_sampler *sampler, span from, const target *wanted, st_sampler_arena memory, st_key_range *range, int *has_ties) {
    *range = sampler->all_keys;
    *has_ties = 0;
    if (from.count <= FEW) return 1;

    const size_t drawn = st_sample_size(&sampler->spec, from.count);
    if (memory.capacity < 2 * drawn) return 0;
    const span sample = take_sample(sampler, from, drawn, &memory);
    if (sample.count == 0) return 1;

    /* Find the target's expected position in the sample, and a margin around it. Each failed attempt widens the margin. */
    const double deviations = (from.count > ST_SAMPLER_SHORT_ROW ? LONG_SPAN_DEVIATIONS
                               : drawn > ST_MAX_PICKED           ? LARGE_SAMPLE_DEVIATIONS
                               : drawn == ST_MAX_PICKED          ? MEDIUM_SAMPLE_DEVIATIONS
                                                                 : SMALL_SAMPLE_DEVIATIONS) +
                              sampler->attempt;
    const double fraction = wanted->rank != UNKNOWN_RANK ? ((double)wanted->rank + 0.5) / (double)from.count : wanted->q;
    const double size = (double)sample.count;
    /* A quantile is a fraction of the numbers, but a rank is a fraction of the whole row, in which NaN comes last. */
    const double center =
        sampler->spec.ranks != NULL ? (double)st_min((size_t)(fraction * (double)drawn), sample.count - 1) + 0.5 : fraction * size;
    const double margin = deviations * sqrt(center * (1 - fraction) + 0.5);

    /* The keys at the ends of the margin bound the range. If the margin extends beyond the sample, that side of the range stays open. */
    const int has_low = center - margin >= 0;
    const int has_high = center + margin < size;
    const size_t low_rank = has_low ? (size_t)(center - margin) : 0;
    const size_t high_rank = has_high ? (size_t)(center + margin) : sample.count - 1;
    st_picked picked;
    if (!keys_at(sampler, sample, low_rank, high_rank, memory, &picked)) return 0;

    /* If the keys enclose more of the sample than their ranks account for, the sample has copies of them. */
    const st_key_range keys = picked.keys;
    const size_t inside = picked.inside;
    const size_t expected = high_rank - low_rank + 1;
    *has_ties = keys.low == keys.high || inside > expected + expected / 2 || (inside == sample.count && inside > expected);
    if (has_low || *has_ties) range->low = keys.low;
    if (has_high || *has_ties) range->high = keys.high;
    return 1;
}

/* ---- The search ---- */

static int contains(const st_range_counts *counts, size_t rank) { return rank >= counts->below && rank - counts->below < counts->inside; }

/* The keys on the side of a range where the rank is. */
static st_key_range side_of(const st_sampler *sampler, st_key_range range, const st_range_counts *counts, size_t rank) {
    if (rank < counts->below) return (st_key_range){sampler->all_keys.low, step_key(range.low, -1)};
    return (st_key_range){step_key(range.high, 1), sampler->all_keys.high};
}

/* For st_sampler_find_rank. The counts are those of the answer's key. The search of the row ends last, after those of its samples. */
static void note_ties(const st_sampler *sampler, st_range_counts counts, size_t rank) {
    sampler->by_rank.found->ties = counts.inside;
    sampler->by_rank.found->ties_below = rank - counts.below;
}

typedef enum progress { ENDED, FOUND, CONTINUES } progress;

/* Counts the copies of each end of the range. Unless one of them is the answer, the new range has the target but neither end. */
static progress exclude_ends(st_sampler *sampler, span from, target *wanted, st_key_range *range, found_keys *found) {
    const st_key_range ends = *range;
    *range = sampler->all_keys;

    for (int64_t key = ends.low;; key = ends.high) {
        st_range_counts counts;
        if (!search_pass(sampler, from, (st_key_range){key, key}, ONLY_COUNT, wanted, &counts)) return ENDED;
        if (contains(&counts, wanted->rank)) {
            *found = (found_keys){key, key, contains(&counts, wanted->rank + 1)};
            if (sampler->by_rank.found != NULL) note_ties(sampler, counts, wanted->rank);
            return FOUND;
        }

        if (wanted->rank < counts.below) {
            range->high = step_key(key, -1);
            return CONTINUES;
        }
        range->low = step_key(key, 1);
        if (key == ends.high) return CONTINUES;
    }
}

/* Finds the key at the target's rank in a span. Returns 0 if the result is NaN, the call was canceled, or this attempt failed. */
static int search(st_sampler *sampler, span from, target wanted, st_sampler_arena memory, found_keys *found) {
    st_key_range bounds = sampler->all_keys; /* of the elements that remain */
    for (int round = 0; round < MAX_ROUNDS; round++) {
        ST_INVARIANT(from.elements == NULL || wanted.rank < from.count);

        /* If few elements remain, compare them all. */
        if (from.elements != NULL && from.count <= FEW) {
            const int has_next = wanted.rank + 1 < from.count;
            const st_key_range keys = sampler->kernels->pick(from.elements, from.count, wanted.rank, wanted.rank + (size_t)has_next).keys;
            ST_INVARIANT(bounds.low <= keys.low && keys.low <= keys.high && keys.high <= bounds.high);
            *found = (found_keys){keys.low, keys.high, has_next};
            if (sampler->by_rank.found == NULL) return 1;
            note_ties(sampler, sampler->kernels->filter(from.elements, from.count, (st_key_range){keys.low, keys.low}, NULL), wanted.rank);
            return 1;
        }

        /* Choose a range: that of the previous row, or one from a sample. Frequent keys at its ends are only counted. */
        st_key_range range;
        st_range_counts counts;
        int has_ties = 0;
        const int may_reuse = wanted.rank == UNKNOWN_RANK && st_may_reuse_range(sampler);
        const int reuses = may_reuse && st_take_last_range(sampler, &range);
        if (!reuses && !guess_range(sampler, from, &wanted, memory, &range, &has_ties)) return 0;
        const progress state = has_ties ? exclude_ends(sampler, from, &wanted, &range, found) : CONTINUES;
        if (state != CONTINUES) return state == FOUND;

        /* Copy the elements in the range. If it missed the target, copy the side that has the target instead. */
        if (!search_pass(sampler, from, range, memory, &wanted, &counts)) return 0;
        if (may_reuse && !has_ties) st_keep_range(sampler, range, reuses, contains(&counts, wanted.rank), counts.inside);
        if (!contains(&counts, wanted.rank)) {
            range = side_of(sampler, range, &counts, wanted.rank);
            if (!search_pass(sampler, from, range, memory, &wanted, &counts)) return 0;
        }
        ST_INVARIANT(from.elements == NULL || contains(&counts, wanted.rank)); /* only the caller's row can change */
        if (!contains(&counts, wanted.rank) || counts.inside > memory.capacity) return 0;

        /* Continue with the copy. */
        bounds = (st_key_range){range.low > bounds.low ? range.low : bounds.low, range.high < bounds.high ? range.high : bounds.high};
        st_survivors kept = {st_sampler_take(sampler, &memory, counts.inside), counts.inside, wanted.rank - counts.below, bounds};
        if (!has_ties) st_narrow_by_interpolation(sampler, FEW, &kept, &memory);
        from = (span){kept.elements, kept.count};
        wanted.rank = kept.rank;
        bounds = kept.bounds;
    }
    return 0;
}

/* Tries again with new samples if the elements in range overflow the arena. */
static int search_row(st_sampler *sampler, target wanted, st_sampler_arena memory, found_keys *found) {
    for (sampler->attempt = 0; sampler->attempt < MAX_ATTEMPTS && sampler->numbers != 0; sampler->attempt++)
        if (search(sampler, whole_row(sampler), wanted, memory, found)) return 1;
    return 0;
}

/* ---- From keys to results ---- */

/* Sets *is_negative to the sign of the zero with this rank. Zeros tie, so they rank in the order of the row. */
static int sign_of_zero(const st_sampler *sampler, size_t rank, int *is_negative) {
    const st_filter_kernels *as_integers = sampler->as_integers;
    const st_key_range zero = {0, 0};
    const st_key_range negative_zero = sampler->negative_zero;
    st_range_counts counts;
    *is_negative = 0;

    /* Without a -0 in the row, the sign is known. */
    if (sampler->lacks_negative_zero) return 1;
    if (!run_pass(sampler, as_integers, whole_row(sampler), negative_zero, ONLY_COUNT, &counts)) return 0;
    if (counts.inside == 0) return 1;

    /* Count the elements below zero, which gives the rank among the zeros. Then scan the row for that zero. */
    if (!run_pass(sampler, sampler->kernels, whole_row(sampler), zero, ONLY_COUNT, &counts)) return 0;
    const st_sampled_row *row = &sampler->row;
    char *const zeros = sampler->buffers + ST_SAMPLER_CHUNK_BYTES;
    for (size_t first = 0, place = rank - counts.below; first < row->count; first += ST_SAMPLER_CHUNK) {
        const size_t count = st_min(ST_SAMPLER_CHUNK, row->count - first);
        const size_t met =
            sampler->kernels->filter(st_sampler_read_chunk(sampler, row, first, count, sampler->buffers), count, zero, zeros).inside;
        if (place < met) {
            *is_negative = as_integers->filter(zeros + place * sampler->lane_size, 1, negative_zero, NULL).inside != 0;
            return 1;
        }
        place -= met;
    }
    return 0;
}

/* Stores the row's element that has this key and rank. */
static int store_element(const st_sampler *sampler, int64_t key, size_t rank, void *to) {
    enum { F16_SHIFT = 13, BF16_SHIFT = 16 }; /* the bits by which widening to float32 shifted the magnitude */
    const st_dtype dtype = sampler->spec.dtype;
    const uint64_t sign = (uint64_t)1 << (8 * sampler->size - 1);

    /* Invert the mapping from elements to keys that quantile_kernels.h describes. */
    uint64_t bits = (uint64_t)key;
    if (st_is_float(dtype)) {
        int is_negative = key < 0;
        if (key == 0 && !sign_of_zero(sampler, rank, &is_negative)) return 0;
        const uint64_t magnitude = (key < 0 ? -bits : bits) >> (dtype == ST_F16 ? F16_SHIFT : dtype == ST_BF16 ? BF16_SHIFT : 0);
        bits = (magnitude & (sign - 1)) | (is_negative ? sign : 0);
    } else if (dtype == ST_U32 || dtype == ST_U64) {
        bits ^= sign;
    }

    st_store_bits(sampler->size, bits, to);
    return 1;
}

/*
 * Finds the key of the rank after the last copy of `key`. A sample cannot bracket it closely if the row has a gap there, so one pass looks
 * for the smallest greater key. Only a row that threads share is searched as for any rank.
 */
static int find_next_key(st_sampler *sampler, int64_t key, size_t rank, st_sampler_arena memory, found_keys *next) {
    const st_sampled_row *row = &sampler->row;
    if (sampler->spec.workers > 1) return search_row(sampler, (target){.rank = rank}, memory, next);

    next->key = sampler->all_keys.high;
    for (size_t first = 0; first < row->count; first += ST_SAMPLER_CHUNK) {
        if (first != 0 && first % ST_SAMPLER_SHORT_ROW == 0 && st_is_stopped()) return 0;
        const size_t count = st_min(ST_SAMPLER_CHUNK, row->count - first);
        const int64_t above = sampler->kernels->successor(st_sampler_read_chunk(sampler, row, first, count, sampler->buffers), count, key);
        if (above < next->key) next->key = above;
    }
    return 1;
}

/* Stores the quantile at sampler->point, given the key of its lower rank. */
static int store_quantile(st_sampler *sampler, const found_keys *found, st_sampler_arena memory, void *to) {
    found_keys next;
    uint64_t below, above;
    const size_t rank = (size_t)sampler->point.below;
    const int interpolates = sampler->point.above != sampler->point.below;

    /* In the simplest case, the result is an element of the row. */
    if (!interpolates && sampler->results == 1 && sampler->result == sampler->spec.dtype && sampler->spec.formula == NULL)
        return store_element(sampler, found->key, rank, to);

    /* Get the elements at both ranks. */
    if (!store_element(sampler, found->key, rank, &below)) return 0;
    above = below;
    if (interpolates) {
        next.key = found->next;
        if (!found->has_next && !find_next_key(sampler, found->key, rank + 1, memory, &next)) return 0;
        if (!store_element(sampler, next.key, rank + 1, &above)) return 0;
    }

    /* Store both of them as neighboring order statistics, or else combine them into the quantile. */
    if (sampler->results == 2) {
        st_store_bits(sampler->size, st_load_bits(sampler->size, &below), to);
        st_store_bits(sampler->size, st_load_bits(sampler->size, &above), (char *)to + sampler->result_step);
    } else {
        st_formula_between(sampler->spec.formula, sampler->spec.dtype, &below, &above, sampler->point.weight, sampler->result, to);
    }
    return 1;
}

/* Finishes a quantile after a search. Without an answer, either the quantile is NaN or the sampler gives up. */
static int finish_quantile(st_sampler *sampler, int is_found, const found_keys *found, st_sampler_arena memory, void *to) {
    if (is_found) return store_quantile(sampler, found, memory, to);

    for (size_t i = 0; i < sampler->results && sampler->numbers == 0; i++)
        st_element_store(sampler->result, (char *)to + (ptrdiff_t)i * sampler->result_step, NAN);
    return sampler->numbers == 0;
}

/* Prepares the search for result i, and returns its approximate fraction of the row. */
INLINE double begin_search(st_sampler *sampler, size_t i, size_t cols) {
    const int64_t *ranks = sampler->spec.ranks;
    sampler->results = st_results_of_search(ranks, sampler->spec.count, i);
    if (ranks == NULL) return sampler->spec.q[i];

    sampler->point.below = (int64_t)st_min((size_t)ranks[i], cols - 1); /* another thread may have changed the ranks */
    const int has_next = sampler->results == 2 && ranks[i + 1] > sampler->point.below && (size_t)sampler->point.below + 1 < cols;
    sampler->point.above = sampler->point.below + has_next;
    return ((double)sampler->point.below + 0.5) / (double)cols;
}

static void begin_row(st_sampler *sampler, const char *elements, ptrdiff_t stride, size_t cols) {
    ST_INVARIANT(cols >= 1 && cols <= sampler->spec.max_cols);
    sampler->row = (st_sampled_row){elements, stride, cols, sampler->size < 4};
    sampler->numbers = cols;
    sampler->lacks_negative_zero = 0;
}

/* Begins a row that is searched on its own. A short one is converted only once. Returns the memory that remains. */
INLINE st_sampler_arena load_row(st_sampler *sampler, const char *elements, ptrdiff_t stride, size_t cols) {
    begin_row(sampler, elements, stride, cols);
    st_sampler_arena memory = sampler->memory;

    if (cols <= ST_SAMPLER_SHORT_ROW && (sampler->row.is_narrow || stride != 1)) {
        char *copy = st_sampler_take(sampler, &memory, cols);
        for (size_t first = 0; first < cols; first += ST_SAMPLER_CHUNK)
            st_sampler_read_chunk(sampler, &sampler->row, first, st_min(ST_SAMPLER_CHUNK, cols - first), copy + first * sampler->lane_size);
        sampler->row = (st_sampled_row){copy, 1, cols, 0};
    }
    return memory;
}

/* Updates the keys of the row's previous quantile for q, if that has the same rank or the next. Returns 0 if q needs a search. */
static int continue_to_neighbor(st_sampler *sampler, double q, found_keys *found) {
    const int64_t previous = sampler->point.below;
    ST_INVARIANT(sampler->spec.ranks == NULL && sampler->numbers > 0);

    locate(sampler, q);
    if (sampler->point.above != sampler->point.below) return 0; /* only a search shows whether the next rank has the same key */
    if (sampler->point.below == previous) return 1;
    if (sampler->point.below != previous + 1 || !found->has_next) return 0;
    *found = (found_keys){.key = found->next};
    return 1;
}

st_sampler_outcome st_sampler_run(st_sampler *sampler, const void *elements, ptrdiff_t stride, size_t cols, void *values,
                                  ptrdiff_t value_stride) {
    const st_sampler_arena memory = load_row(sampler, elements, stride, cols);
    sampler->result_step = sampler->spec.count > 1 ? (ptrdiff_t)(value_stride * st_dtype_size(sampler->result)) : 0;
    found_keys found = {0};
    int is_found = 0;

    for (size_t i = 0; i < sampler->spec.count; i += sampler->results) {
        char *to = (char *)values + (ptrdiff_t)i * sampler->result_step;
        const double q = begin_search(sampler, i, cols);
        const int is_neighbor = is_found && sampler->spec.ranks == NULL && continue_to_neighbor(sampler, q, &found);
        is_found = is_neighbor || search_row(sampler, (target){UNKNOWN_RANK, q}, memory, &found);
        if (!finish_quantile(sampler, is_found, &found, memory, to)) return ST_SAMPLER_GAVE_UP;
    }

    return sampler->has_nan ? ST_SAMPLER_DONE_WITH_NAN : ST_SAMPLER_DONE;
}

int st_sampler_find_rank(st_sampler *sampler, const void *elements, ptrdiff_t stride, size_t cols, size_t rank, int nan_is_least,
                         st_ranked_value *found) {
    const st_sampler_arena memory = load_row(sampler, elements, stride, cols);
    found_keys keys;
    int is_found = 0;

    sampler->by_rank.found = found;
    sampler->by_rank.rank = rank;
    sampler->by_rank.nan_is_least = nan_is_least;
    sampler->lacks_negative_zero = 1;

    for (sampler->attempt = 0; !is_found && sampler->attempt < MAX_ATTEMPTS && sampler->numbers != 0; sampler->attempt++) {
        /* The first attempt assumes that there is no NaN. Later ones know the count. */
        const size_t among_numbers = nan_is_least ? rank - (cols - sampler->numbers) : rank;
        const target wanted = {UNKNOWN_RANK, ((double)among_numbers + 0.5) / (double)sampler->numbers};
        is_found = search(sampler, whole_row(sampler), wanted, memory, &keys);
    }

    sampler->by_rank.found = NULL;
    return is_found && store_element(sampler, keys.key, rank, &found->element);
}

/* ---- Bands of rows ---- */

/* The first pass of a band also counts whatever a row with ties would need further passes for. */
enum { INSIDE, LOW_END, HIGH_END, NEGATIVE_ZEROS, RANGES };

/* One quantile of a band. Threads share its rows before and after the pass. */
typedef struct band_search {
    const st_sampler *sampler;
    st_sampled_row first_row;
    double q;
    st_range_tally tallies[ST_SAMPLER_MAX_BAND * RANGES];
    found_keys found[ST_SAMPLER_MAX_BAND];
    int is_found[ST_SAMPLER_MAX_BAND];
} band_search;

static void begin_band_row(st_sampler *sampler, const band_search *band, size_t row) {
    begin_row(sampler, band->first_row.elements + row * sampler->size, band->first_row.stride, band->first_row.count);
    sampler->attempt = 0;
}

/* Prepares a worker's own sampler for one row. Returns the row's space for survivors, which is also its scratch memory. */
static st_sampler_arena fork_sampler(const band_search *band, size_t row, int32_t worker, st_sampler *own) {
    enum { SLACK = 32 }; /* elements that are left unused, because vectors may be read or written beyond an arena */
    *own = *band->sampler;
    own->spec.pool = NULL;
    own->spec.workers = 1;
    own->buffers += (size_t)worker * own->worker_bytes;
    begin_band_row(own, band, row);

    const st_sampler_arena all = own->survivors;
    return (st_sampler_arena){all.next + row * all.capacity * own->lane_size, all.capacity - SLACK};
}

/* Sets up the tallies of one row for the band's pass. */
static void choose_ranges(void *argument, int64_t row, int32_t worker) {
    band_search *band = argument;
    st_sampler own;
    const st_sampler_arena survivors = fork_sampler(band, (size_t)row, worker, &own);
    st_range_tally *tallies = band->tallies + row * RANGES;

    st_key_range range;
    int has_ties;
    guess_range(&own, whole_row(&own), &(target){UNKNOWN_RANK, band->q}, survivors, &range, &has_ties); /* or keeps all keys */

    /* With ties, the ends of the range are only counted. If zero may be the answer, so are the negative zeros. */
    const int may_be_zero = st_is_float(own.spec.dtype) && has_ties && range.low <= 0 && range.high >= 0;
    const st_key_range between = {step_key(range.low, 1), step_key(range.high, -1)};
    tallies[INSIDE] = (st_range_tally){.kernels = own.kernels, .range = has_ties ? between : range, .to = survivors};
    tallies[LOW_END] = (st_range_tally){.kernels = has_ties ? own.kernels : NULL, .range = {range.low, range.low}};
    tallies[HIGH_END] =
        (st_range_tally){.kernels = has_ties && range.high != range.low ? own.kernels : NULL, .range = {range.high, range.high}};
    tallies[NEGATIVE_ZEROS] = (st_range_tally){.kernels = may_be_zero ? own.as_integers : NULL, .range = own.negative_zero};
}

/* Returns 0 if the row's ranges missed, or its quantiles are NaN. */
static int search_tallies(st_sampler *sampler, double q, const st_range_tally tallies[RANGES], st_sampler_arena memory, found_keys *found) {
    target wanted = {UNKNOWN_RANK, q};
    if (!set_rank(sampler, tallies[INSIDE].nans, &wanted)) return 0;

    /* The answer may be a frequent key at an end of the range. */
    for (int end = LOW_END; end <= HIGH_END; end++) {
        const st_range_counts counts = counts_of(&tallies[end]);
        if (!contains(&counts, wanted.rank)) continue;
        *found = (found_keys){tallies[end].range.low, tallies[end].range.low, contains(&counts, wanted.rank + 1)};
        return 1;
    }

    /* Otherwise search the elements that the pass copied. */
    const st_range_counts counts = counts_of(&tallies[INSIDE]);
    if (!contains(&counts, wanted.rank) || counts.inside > tallies[INSIDE].to.capacity) return 0;
    const span survivors = {tallies[INSIDE].to.next, counts.inside};
    const size_t rank = wanted.rank - counts.below;
    if (!search(sampler, survivors, (target){.rank = rank}, memory, found)) return 0;

    /* Look for the next rank among them too. Finding it later would take another pass over the row. */
    found_keys next;
    if (!found->has_next && rank + 1 < survivors.count && search(sampler, survivors, (target){.rank = rank + 1}, memory, &next))
        *found = (found_keys){found->key, next.key, 1};
    return 1;
}

static void search_survivors(void *argument, int64_t row, int32_t worker) {
    band_search *band = argument;
    st_sampler own;
    const st_range_tally *tallies = band->tallies + row * RANGES;
    st_sampler_arena memory = fork_sampler(band, (size_t)row, worker, &own);
    st_sampler_take(&own, &memory, tallies[INSIDE].inside);
    band->is_found[row] = search_tallies(&own, band->q, tallies, memory, &band->found[row]);
}

/* A row whose ranges missed is searched on its own, by all threads. That reads the band's memory again, so it must be rare. */
static int search_missed_row(st_sampler *sampler, target wanted, found_keys *found) {
    ST_NOTE_PATH("quantile/band_missed");
    return search_row(sampler, wanted, sampler->memory, found);
}

/* A search that ran out of memory is repeated with more. */
static int finish_band_row(st_sampler *sampler, band_search *band, size_t row, void *to) {
    const st_range_tally *tallies = band->tallies + row * RANGES;
    target wanted = {UNKNOWN_RANK, band->q};

    begin_band_row(sampler, band, row);
    sampler->lacks_negative_zero = tallies[NEGATIVE_ZEROS].kernels != NULL && tallies[NEGATIVE_ZEROS].inside == 0;

    found_keys *found = &band->found[row];
    const int is_found = set_rank(sampler, tallies[INSIDE].nans, &wanted) &&
                         (band->is_found[row] || search_tallies(sampler, band->q, tallies, sampler->memory, found) ||
                          search_missed_row(sampler, wanted, found));
    return finish_quantile(sampler, is_found, found, sampler->memory, to);
}

st_sampler_outcome st_sampler_run_band(st_sampler *sampler, const void *elements, ptrdiff_t stride, size_t cols, size_t rows, void *values,
                                       ptrdiff_t value_row_stride, ptrdiff_t value_stride) {
    const st_sampler_spec *spec = &sampler->spec;
    ST_INVARIANT(rows <= spec->max_band && spec->max_band <= ST_SAMPLER_MAX_BAND);
    band_search band = {sampler, .first_row = {elements, stride, cols, sampler->size < 4}};
    int has_nan = 0;
    sampler->result_step = spec->count > 1 ? (ptrdiff_t)(value_stride * st_dtype_size(sampler->result)) : 0;

    for (size_t i = 0; i < spec->count; i += sampler->results) {
        band.q = begin_search(sampler, i, cols);

        /* Choose each row's ranges, filter all rows in one pass, and search each row's survivors. */
        if (!st_pool_run_stoppable(spec->pool, spec->workers, (int64_t)rows, choose_ranges, &band) ||
            !st_long_pass_run(&(st_long_pass){sampler, band.first_row, rows, RANGES, band.tallies}) ||
            !st_pool_run_stoppable(spec->pool, spec->workers, (int64_t)rows, search_survivors, &band))
            return ST_SAMPLER_GAVE_UP;

        for (size_t row = 0; row < rows; row++) {
            char *to = (char *)values + ((ptrdiff_t)row * value_row_stride + (ptrdiff_t)i * value_stride) * st_dtype_size(sampler->result);
            if (!finish_band_row(sampler, &band, row, to)) return ST_SAMPLER_GAVE_UP;
            has_nan |= sampler->has_nan;
        }
    }
    return has_nan ? ST_SAMPLER_DONE_WITH_NAN : ST_SAMPLER_DONE;
}
