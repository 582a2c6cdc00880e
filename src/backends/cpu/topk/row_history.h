/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_history.h - what the rows of a call have shown to one thread, and the threshold that this suggests for its next row.
 *
 * Rows of one array tend to be alike. If they are sorted, or many elements tie with the k-th, the k-th key can be guessed without a pass
 * over the row. A guess only decides the speed: a row for which it fails is selected again without it.
 */
#ifndef ST_CPU_ROW_HISTORY_H
#define ST_CPU_ROW_HISTORY_H

#include "cpu/select.h"

typedef enum st_row_pattern {
    ST_ROWS_UNSEEN, /* the next row is probed */
    ST_ROWS_SHUFFLED,
    ST_ROWS_SORTED, /* in either direction: the k-th element is k from an end */
    ST_ROWS_TIED    /* many elements have `key`, which is the k-th or close to it */
} st_row_pattern;

/* Why a row did not finish in the kernel of its plan. */
typedef enum st_switch_cause {
    ST_SWITCH_NONE,
    ST_SWITCH_GUESSED,     /* its threshold was guessed, so the filter was enough */
    ST_SWITCH_UNBATCHED,   /* a kernel for many rows at once could not decide it */
    ST_SWITCH_OVER_BUDGET, /* the filter, heap or radix kernel took too many candidates */
} st_switch_cause;

/* Zeroed at the start of a call. */
struct st_row_history {
    st_row_pattern pattern;
    int is_over_budget; /* whether a row exceeded its kernel's budget, so that the following ones start in the `lanes` kernel */
    uint64_t key;       /* of the k-th element of the last row */
    size_t column;      /* and its column */
    uint32_t pause;     /* rows to go before the next guess */
    uint16_t failures;
    uint16_t has_repeated;     /* whether the row before the last had `key` too */
    uint16_t has_missed_bytes; /* for one_rank.c: whether the search by bytes did not suit the last row */
    uint16_t byte_pause;       /* rows to go before that search is tried again */

    st_batch_history batch;
    int has_stopped_batches; /* whether a batch left most of its rows, so that the following ones are ranked one by one */

    /* For traces: the number of rows that switched, the highest st_switch_cause among them, and the first row with that cause. */
    int64_t switched_rows;
    st_switch_cause cause;
    const void *elements;
    size_t length;
};

/* Each thread's history has cache lines of its own. */
enum { ST_HISTORY_BYTES = 128 };
_Static_assert(sizeof(st_row_history) <= ST_HISTORY_BYTES, "a history fits its cache lines");

/* Sets the pattern of an unseen call from a few elements of its first row, of which ranks [0, hi) are wanted. */
void st_history_probe(st_row_history *history, const st_cpu_row *row, size_t hi);

/* Guesses a key that the first hi elements of the row do not exceed, and few others. Returns 0 if there is no reason to. */
int st_history_guess(st_row_history *history, const st_cpu_row *row, size_t hi, uint64_t *bound);

/* Notes that a guess let too few or too many elements pass. Each failure quadruples the pause before the next. */
void st_history_note_failure(st_row_history *history);

/* Notes the column of rank hi - 1 in a finished row. */
void st_history_note_result(st_row_history *history, const st_cpu_row *row, size_t hi, size_t column);

/* Counts `rows` rows from this one on as switched. */
static inline void st_history_note_switch(st_row_history *history, const st_cpu_row *row, st_switch_cause cause, int64_t rows) {
    history->switched_rows += rows;
    if (cause <= history->cause) return;
    history->cause = cause;
    history->elements = row->elements;
    history->length = row->length;
}

#endif
