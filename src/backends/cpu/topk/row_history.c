/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_history.c - probes that read a few elements of a row, and what a finished row says about the next. */
#include "cpu/topk/row_history.h"

/* Shorter rows gain less from a guess than a probe costs. Strided rows are probed without SIMD. */
enum { MIN_GUESSED = 256, MIN_STRIDED = 8192 };

/* The keys at the start of a row that decide which of the other probes are worth their time. */
enum { FIRST_KEYS = 8 };

/* The first columns that are searched for the best key, and the inverse of the share of a row that is searched if they have none. */
enum { FIRST_WINDOW = 128, SEARCHED_PART = 64 };

/* Elements next to a guessed k-th that are checked to be no worse. */
enum { CHECKED = 128 };

enum { FIRST_PAUSE = 4, MAX_FAILURES = 6 };

static const void *element_at(const st_cpu_row *row, size_t column) {
    return (const char *)row->elements + (ptrdiff_t)column * row->stride * (ptrdiff_t)(row->order.bits / 8);
}

static size_t count_up_to(const st_cpu_row *row, size_t from, size_t count, uint64_t high) {
    return row->kernels->count(&row->order, element_at(row, from), row->stride, count, 0, high);
}

/*
 * Whether hi elements with key 0 are likely to come early. Nothing precedes that key, so the scan can end there. It belongs to a NaN that
 * ranks first, or to an integer at the end of its range. Two windows must have it, since a series often has NaN only at its start.
 */
static int has_best_key_early(const st_cpu_row *row, size_t hi) {
    size_t found = 0;
    for (size_t done = 0, size = FIRST_WINDOW; size < row->length - done; done += size, size *= 3) {
        if (done > 0 && found == 0 && done + size > row->length / SEARCHED_PART) break;
        const size_t before = found;
        found += count_up_to(row, done, size, 0);
        if (found >= hi) return 1;
        if (before > 0) return found > before && 1.5 * (double)hi * (double)(done + size) <= (double)found * (double)row->length;
    }
    return 0;
}

/* Whether the best of the row's first keys repeats so often that hi elements are likely to have it, while hardly any are better. */
static int starts_with_ties(const st_cpu_row *row, size_t hi, const uint64_t keys[FIRST_KEYS], uint64_t *best) {
    enum { MIN_TIES = FIRST_WINDOW / 8, MAX_BETTER = 6 };
    *best = keys[0];
    for (size_t i = 1; i < FIRST_KEYS; i++) *best = keys[i] < *best ? keys[i] : *best;
    if (*best == 0) return 0;
    const size_t ties = count_up_to(row, 0, FIRST_WINDOW, *best);
    if (ties < MIN_TIES || hi > row->length / FIRST_WINDOW * ties / 2) return 0;
    size_t better = 0; /* the start says nothing about a row that rises, so the middle and the end are read too */
    for (size_t i = 0; i < 3 && better <= MAX_BETTER; i++)
        better += count_up_to(row, (row->length - FIRST_WINDOW) / 2 * i, FIRST_WINDOW, *best - 1);
    return better <= MAX_BETTER;
}

/* Whether some elements, counted from one end, are in rank order. If so, *bound is the key of the hi-th. */
static int is_sorted_from(const st_cpu_row *row, size_t hi, int from_last, uint64_t *bound) {
    const size_t last = row->length - 1, rest = last - hi;
    const size_t distances[] = {
        0, hi / 2, hi - 1, hi, hi + rest / 64 + 1, hi + rest / 16 + 2, hi + rest / 7, hi + rest / 3, last - rest / 5, last};
    uint64_t previous = 0;
    for (size_t i = 0; i < sizeof distances / sizeof distances[0]; i++) {
        const uint64_t key = st_cpu_key_at(row, from_last ? last - distances[i] : distances[i]);
        if (key < previous) return 0;
        previous = key;
    }
    const size_t column = from_last ? last - (hi - 1) : hi - 1, checked = hi < CHECKED ? hi : CHECKED;
    *bound = st_cpu_key_at(row, column);
    return count_up_to(row, from_last ? column : hi - checked, checked, *bound) == checked;
}

static int is_sorted(const st_cpu_row *row, size_t hi, uint64_t *bound) {
    return is_sorted_from(row, hi, 0, bound) || is_sorted_from(row, hi, 1, bound);
}

static int is_worth_guessing(const st_cpu_row *row, size_t hi) {
    return row->mask == 0 && row->length >= (row->stride == 1 ? MIN_GUESSED : MIN_STRIDED) && hi <= row->length / 2;
}

void st_history_probe(st_row_history *history, const st_cpu_row *row, size_t hi) {
    history->pattern = ST_ROWS_SHUFFLED;
    if (!is_worth_guessing(row, hi)) return;
    uint64_t keys[FIRST_KEYS];
    int rises = 0, falls = 0, repeats = 0;
    row->kernels->keys(&row->order, row->elements, row->stride, FIRST_KEYS, keys);
    for (size_t i = 1; i < FIRST_KEYS; i++) {
        rises |= keys[i] > keys[i - 1];
        falls |= keys[i] < keys[i - 1];
        repeats |= (keys[i] == keys[i - 1]) | (keys[i] == keys[(i + 2) % FIRST_KEYS]);
    }
    if (has_best_key_early(row, hi)) {
        history->pattern = ST_ROWS_TIED;
        history->key = 0;
    } else if (repeats && starts_with_ties(row, hi, keys, &history->key)) {
        history->pattern = ST_ROWS_TIED;
    } else if (!(rises && falls) && is_sorted(row, hi, &history->key)) {
        history->pattern = history->key == st_cpu_key_at(row, row->length / 2) ? ST_ROWS_TIED : ST_ROWS_SORTED;
    }
}

int st_history_guess(st_row_history *history, const st_cpu_row *row, size_t hi, uint64_t *bound) {
    if (!is_worth_guessing(row, hi)) return 0;
    if (history->pattern == ST_ROWS_UNSEEN) {
        st_history_probe(history, row, hi);
    } else if (history->pattern == ST_ROWS_SORTED && !is_sorted(row, hi, &history->key)) {
        history->pattern = ST_ROWS_SHUFFLED;
    }
    *bound = history->key;
    return history->pattern != ST_ROWS_SHUFFLED;
}

void st_history_note_failure(st_row_history *history) {
    history->pattern = ST_ROWS_SHUFFLED;
    history->has_repeated = 0;
    history->pause = (uint32_t)FIRST_PAUSE << 2 * history->failures;
    if (history->failures < MAX_FAILURES) history->failures++;
}

void st_history_note_result(st_row_history *history, const st_cpu_row *row, size_t hi, size_t column) {
    if (history->pause > 0) {
        history->pause--;
        return;
    }
    if (!is_worth_guessing(row, hi)) return;
    /* The first of equal elements win, so with many ties the last rank has an early column. */
    const uint64_t key = st_cpu_key_at(row, column);
    const int is_early = column < row->length / 8 || column < 2 * hi;
    history->column = column;
    if (history->pattern == ST_ROWS_SORTED && column == hi - 1) return; /* its key was guessed from this row, and has not repeated */
    const int was_tied = history->pattern == ST_ROWS_TIED;
    if (key == 0 || (key == history->key && (is_early || was_tied || history->has_repeated))) {
        history->pattern = ST_ROWS_TIED;
    } else {
        history->pattern = column == hi - 1 || column == row->length - hi ? ST_ROWS_SORTED : ST_ROWS_SHUFFLED;
        history->has_repeated = key == history->key;
        if (was_tied) return; /* the next row may have the old key again */
    }
    history->key = key;
}
