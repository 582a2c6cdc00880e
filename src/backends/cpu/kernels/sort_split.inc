/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sort_split.inc - quicksort and quickselect of narrow entries, once per instruction set, over a base. The includer defines
 * sort_by_words as word_sort.h does, and what partition.inc asks for besides KEY. Splitting by one permutation is from M. Blacher,
 * J. Giesen, L. Kuehne, "Fast and robust vectorized in-place sorting of primitive types", SEA 2021.
 *
 * Up to SPARE entries are split into two places: those below the pivot stay in the caller's, the others go to a spare
 * buffer and, when it is their turn, from there to where they belong. No branch depends on an entry then. Longer ranges are
 * split in place, a block at a time from the end where less room is left.
 *
 * Where the call is stopped (base/cancellation.h), many entries are left in any order.
 *
 * Ranges to split are read at `from` and end up at `to`: from == to, or they are the last entries of the spare buffer.
 */
#include "base/cancellation.h"

#define KEY st_narrow
#define KEY_BEFORE st_narrow_before
#include "cpu/sort/partition.inc"
#undef KEY
#undef KEY_BEFORE

/* Up to BASE entries are sorted instead of split. A sample is taken in rows of ROW entries. */
enum { SPARE = 2048, BASE = 128, ROW = 4, FEWEST_SAMPLES = 8, MOST_SAMPLES = 64 };

/* Whether a network sorts so many entries sooner than a split and two networks. Narrow vectors need more steps, and padding takes time too. */
static int suits_network(size_t count) {
    const size_t always = LANES == 4 ? SPARE / 2 : SPARE, padding = count / (LANES == 4 ? 8 : 4);
    return count <= always || (count <= 2 * SPARE && network_rows((count + LANES - 1) / LANES) * LANES <= count + padding);
}

/* Sorts up to BASE entries, and leaves the spare buffer alone. */
static void sort_base(const st_narrow *from, st_narrow *to, size_t count) {
    st_narrow room[BASE];
    sort_by_words(from, to, count, room);
}

/* Entries below the pivot go to `to`, the others to the end of the spare buffer. Returns how many are below it. */
static size_t split_apart(const st_narrow *from, st_narrow *to, size_t count, st_narrow pivot, st_narrow *spare_end) {
    struct ends ends = {to, spare_end, 0};
    if (from == to)
        sweep_up(from, count, pivot, &ends);
    else
        sweep_down(from, count, pivot, &ends);
    return ends.below;
}

/* Where the call is stopped, many entries stay as they are: then all seem to equal the pivot, and the range counts as done. */
static size_t split(const st_narrow *from, st_narrow *to, size_t count, st_narrow pivot, st_narrow *spare_end) {
    if (count <= SPARE) return split_apart(from, to, count, pivot, spare_end);
    return count >= ST_MANY_ENTRIES && st_is_stopped() ? 0 : divide_in_place(to, count, pivot);
}

/* Where the upper part of a range lies that has been split. */
INLINE const st_narrow *upper_of(const st_narrow *to, size_t front, size_t count, const st_narrow *spare_end) {
    return count > SPARE ? to + front : spare_end - (count - front);
}

static void move(const st_narrow *from, st_narrow *to, size_t count) {
    if (from != to) memcpy(to, from, count * sizeof *to);
}

/* Sorts a sample of rows spread over count > BASE entries; returns its size. */
static size_t take_sample(const st_narrow *entries, size_t count, st_narrow sample[MOST_SAMPLES]) {
    const size_t rows = count < 512 ? 8 : 16, step = count / rows;
    for (size_t i = 0; i < rows; i++) memcpy(sample + i * ROW, entries + i * step + (step - ROW) / 2, ROW * sizeof *sample);
    sort_base(sample, sample, rows * ROW);
    return rows * ROW;
}

/*
 * A pivot with the k-th entry in the smaller of the parts, and close to it. With t of s samples expected before the k-th,
 * their number's deviation is sqrt(t (1 - t / s)), at most 4 of 64 and 2.8 of 32; the margin is a little more.
 */
static st_narrow pivot_beside(const st_narrow *entries, size_t count, size_t k, int always_above) {
    st_narrow sample[MOST_SAMPLES];
    const size_t samples = take_sample(entries, count, sample);
    const size_t before = (size_t)((double)k / (double)count * (double)samples);
    const size_t margin = 1 + (before < samples - before ? before : samples - before) / 8;
    if (k <= count / 2 || always_above) return sample[before + margin < samples ? before + margin : samples / 2];
    return sample[before > margin ? before - margin : 0];
}

/* Splits after which a range is handed to the portable sort, whose worst case is bounded. */
static int budget_of(size_t count) {
    int splits = 8;
    for (; count > 1; count /= 2) splits += 2;
    return splits;
}

/*
 * A sorted sample serves the parts of a range too, until few of it are left. `known`: the samples that lie in the range; at
 * first none.
 */
static void sort_range(const st_narrow *from, st_narrow *to, size_t count, size_t k, st_narrow *spare_end, int budget,
                       const st_narrow *samples, size_t known) {
    st_narrow taken[MOST_SAMPLES];
    while (count > SPARE || !suits_network(count)) {
        if (budget-- == 0) {
            move(from, to, count);
            st_narrow_sort(to, count);
            return;
        }
        if (known < FEWEST_SAMPLES) {
            known = take_sample(from, count, taken);
            samples = taken;
        }
        const st_narrow pivot = samples[known / 2];
        size_t front = split(from, to, count, pivot, spare_end);
        const st_narrow *upper = upper_of(to, front, count, spare_end);
        if (front > 0) {
            if (k > front)
                sort_range(upper, to + front, count - front, k - front, spare_end, budget, samples + known / 2, known - known / 2);
            known /= 2;
            count = front;
            from = to;
        } else { /* the pivot is the least: all that equal it are in place after another split */
            front = pivot == UINT64_MAX ? 0 : split(upper, to, count, pivot + 1, spare_end);
            if (front == 0) {
                move(upper, to, count);
                return;
            }
            from = upper_of(to, front, count, spare_end);
            to += front;
            count -= front;
            if (k <= front) return;
            k -= front;
            known = 0;
        }
    }
    sort_by_words(from, to, count, spare_end - count);
}

/* The k first of the range, ascending; of the others nothing is said. */
static void sort_first_of(const st_narrow *from, st_narrow *to, size_t count, size_t k, st_narrow *spare_end, int budget) {
    /* To part from less than an eighth takes longer than to sort them as well. */
    while (k > 0 && k < count - count / 8 && count > BASE && (k <= count / 2 || count > SPARE)) {
        if (budget == 0) break; /* what is left is sorted, without another split */
        budget--;
        const st_narrow pivot = pivot_beside(from, count, k, 1);
        size_t front = split(from, to, count, pivot, spare_end);
        const st_narrow *upper = upper_of(to, front, count, spare_end);
        if (front == 0) {
            front = pivot == UINT64_MAX ? 0 : split(upper, to, count, pivot + 1, spare_end);
            upper = upper_of(to, front, count, spare_end);
            if (front == 0 || front >= k) {
                move(upper, to + front, count - front);
                return;
            }
            from = upper;
            to += front;
            count -= front;
            k -= front;
        } else if (front >= k) {
            move(upper, to + front, count - front);
            from = to;
            count = front;
        } else {
            sort_first_of(upper, to + front, count - front, k - front, spare_end, budget);
            from = to;
            count = k = front;
        }
    }
    if (k > 0)
        sort_range(from, to, count, k, spare_end, budget, NULL, 0);
    else
        move(from, to, count);
}

static void select_of(const st_narrow *from, st_narrow *to, size_t count, size_t k, st_narrow *spare_end, int budget) {
    while (count > BASE) { /* sorting more would take longer than splitting them */
        if (budget-- == 0) { /* sorted, not selected: where k is all that is left, its last must still be put in place */
            move(from, to, count);
            st_narrow_sort(to, count);
            return;
        }
        const st_narrow pivot = pivot_beside(from, count, k, 0);
        size_t front = split(from, to, count, pivot, spare_end);
        const st_narrow *upper = upper_of(to, front, count, spare_end);
        if (front == 0) {
            front = pivot == UINT64_MAX ? 0 : split(upper, to, count, pivot + 1, spare_end);
            upper = upper_of(to, front, count, spare_end);
            if (front == 0 || front >= k) { /* equal ones up to the k-th */
                move(upper, to + front, count - front);
                return;
            }
        }
        if (front >= k) {
            move(upper, to + front, count - front);
            from = to;
            count = front;
        } else {
            from = upper;
            to += front;
            count -= front;
            k -= front;
        }
    }
    sort_base(from, to, count);
}

static void select_entries(st_narrow *entries, size_t count, size_t k) {
    st_narrow spare[SPARE];
    if (k > 0 && k < count) select_of(entries, entries, count, k, spare + SPARE, budget_of(count));
}

static void sort_entries(st_narrow *entries, size_t count) {
    st_narrow spare[SPARE];
    sort_range(entries, entries, count, count, spare + SPARE, budget_of(count), NULL, 0);
}

static void sort_first_entries(st_narrow *entries, size_t count, size_t k) {
    st_narrow spare[SPARE];
    sort_first_of(entries, entries, count, k, spare + SPARE, budget_of(count));
}
