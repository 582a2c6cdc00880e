/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * running_topk.c - streaming top-k with a threshold and periodic truncation.
 *
 * Example: hi is 2, the order is descending, and the buffer is cut at 4 entries. Cutting 5 1 7 3 leaves 5 7, with limit 5. Of 2 4 9 8, the
 * 2 and 4 are skipped. Cutting 5 7 9 8 leaves 9 8, with limit 8. Even n rising numbers need only n/2 cuts of 4, so the time is linear.
 */
#include "rank/running_topk.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "support/options.h"

/* Lists of up to FEW entries are sorted by insertion sort, which is faster at that size than a call to the library. */
enum { FEW = 48 };

/* A keeper grows to this capacity at its second entry. With many groups, smaller steps spend much of the time in realloc. */
enum { INITIAL_CAPACITY = 8 };

void st_running_topk_rules_start(st_running_topk_rules *rules, st_rank_job *job, int64_t hi, int32_t descending) {
    memset(rules, 0, sizeof *rules);
    rules->job = job;
    rules->hi = hi < ST_JOB_MOST_NUMBERS ? hi : ST_JOB_MOST_NUMBERS;
    rules->descending = descending;
    rules->ties = job->ties;

    rules->is_nan_first = job->nan_rule == ST_NAN_GREATEST ? descending : job->nan_rule == ST_NAN_LEAST && !descending;
    /* With --nan error, NaN ranks first so that it is never skipped. st_running_topk_add then reports it. */
    rules->is_nan_first |= job->nan_rule == ST_NAN_ERROR;
}

/* Compares (value, rest) with (other, other_rest). Returns a negative number if the first ranks earlier, positive if later, 0 for a tie. */
static int compare(const st_running_topk_rules *rules, double value, uint32_t rest, double other, uint32_t other_rest) {
    if (isnan(value) || isnan(other)) {
        const int order = !isnan(value) - !isnan(other); /* -1 if only `value` is NaN, 1 if only `other` is, 0 if both are */
        return rules->is_nan_first ? order : -order;
    }

    const int order = value != other ? (value > other) - (value < other) : (rest > other_rest) - (rest < other_rest);
    return rules->descending ? -order : order;
}

int st_running_topk_wants(const st_running_topk_rules *rules, const st_running_topk *keeper, double value, uint32_t rest) {
    return !keeper->has_limit || compare(rules, value, rest, keeper->limit, keeper->limit_rest) < rules->ties;
}

/* ---- cutting ------------------------------------------------------------------------------------------------------ */

static int no_memory(const st_running_topk_rules *rules, const st_running_topk *keeper) {
    return st_cli_fail(rules->job->command, "out of memory: %lld numbers are in memory; ask for fewer", (long long)keeper->entries.count);
}

static uint32_t rest_of(const st_entries *list, int64_t at) { return list->rests ? list->rests[at] : 0; }

/* Fills `order` with the positions of a short list's entries in rank order, by a stable insertion sort. */
static void sort_few(const st_running_topk_rules *rules, const st_entries *list, int64_t *order) {
    for (int64_t i = 0; i < list->count; i++) {
        int64_t to = i;
        for (; to > 0; to--) {
            const int64_t before = order[to - 1];
            if (compare(rules, list->values[before], rest_of(list, before), list->values[i], rest_of(list, i)) <= 0) break;
            order[to] = before;
        }
        order[to] = i;
    }
}

/*
 * Sets the keeper's limit to the entry of rank hi - 1, the last one to keep. First selects by `value` only. If the entries have rests, a
 * second selection among those with that value determines limit_rest.
 */
static int find_limit(const st_running_topk_rules *rules, st_running_topk *keeper) {
    const st_entries *list = &keeper->entries;
    st_job_rows rows = {.elements = list->values, .rows = 1, .cols = list->count, .row_stride = list->count, .col_stride = 1};
    int64_t index = 0;
    int status = st_job_select_ranks(rules->job, &rows, rules->hi - 1, rules->hi, rules->descending, ST_SORTED, &keeper->limit, &index);
    keeper->limit_rest = 0;
    if (status != ST_CLI_OK || !list->rests || isnan(keeper->limit)) return status;

    /* Collect the rests of the entries with the limit's value, and count the entries that rank before all of them. */
    uint32_t *rests = st_job_allocate(rules->job, list->count, sizeof *rests);
    if (!rests) return ST_CLI_FAILED;
    int64_t before = 0;
    int64_t equal = 0;
    for (int64_t i = 0; i < list->count; i++) {
        if (list->values[i] == keeper->limit) {
            rests[equal++] = list->rests[i];
        } else {
            before += compare(rules, list->values[i], 0, keeper->limit, 0) < 0;
        }
    }

    rows = (st_job_rows){.elements = rests, .rows = 1, .cols = equal, .row_stride = equal, .col_stride = 1, .dtype = ST_U32};
    const int64_t rank = rules->hi - 1 - before;
    status = st_job_select_ranks(rules->job, &rows, rank, rank + 1, rules->descending, ST_SORTED, &keeper->limit_rest, &index);
    free(rests);
    return status;
}

int st_running_topk_cut(const st_running_topk_rules *rules, st_running_topk *keeper) {
    st_entries *list = &keeper->entries;

    /* No selection is needed if all entries stay, or none. */
    if (list->count <= rules->hi || rules->hi == 0) {
        st_entries_cut(list, rules->hi);
        return ST_CLI_OK;
    }

    if (list->count <= FEW) {
        int64_t order[FEW];
        sort_few(rules, list, order);
        keeper->limit = list->values[order[rules->hi - 1]];
        keeper->limit_rest = rest_of(list, order[rules->hi - 1]);
    } else {
        const int status = find_limit(rules, keeper);
        if (status != ST_CLI_OK) return status;
    }
    keeper->has_limit = 1;

    int64_t before = 0;
    int64_t kept = 0;
    for (int64_t i = 0; i < list->count; i++)
        before += compare(rules, list->values[i], rest_of(list, i), keeper->limit, keeper->limit_rest) < 0;

    /* Compact the list. `equal` is the number of ties with the limit that may stay; the earliest records are preferred. */
    int64_t equal = rules->ties ? list->count : rules->hi - before;
    for (int64_t i = 0; i < list->count; i++) {
        const int order = compare(rules, list->values[i], rest_of(list, i), keeper->limit, keeper->limit_rest);
        if (order < 0 || (order == 0 && equal-- > 0)) st_entries_move(list, kept++, i);
    }
    st_entries_cut(list, kept);
    return ST_CLI_OK;
}

/* ---- adding ------------------------------------------------------------------------------------------------------- */

int st_running_topk_add(const st_running_topk_rules *rules, st_running_topk *keeper, double value, uint32_t rest, int64_t record) {
    if (isnan(value) && rules->job->nan_rule == ST_NAN_ERROR) return st_job_nan(rules->job, 0, record);

    if (keeper->full == 0) keeper->full = 2 * rules->hi > rules->least ? 2 * rules->hi : rules->least;
    if (keeper->entries.count >= keeper->full) {
        const int status = st_running_topk_cut(rules, keeper);
        if (status != ST_CLI_OK) return status;

        /* If all ties are kept, a cut may remove few entries. Delay the next cut until the count has doubled, to keep the time linear. */
        if (2 * keeper->entries.count > keeper->full) keeper->full = 2 * keeper->entries.count;

        /* The cut may have tightened the limit, so test the new number again. */
        if (!st_running_topk_wants(rules, keeper, value, rest)) return ST_CLI_OK;
    }

    const int64_t needed = keeper->entries.count + 1;
    const int64_t initial = keeper->full < INITIAL_CAPACITY ? keeper->full : INITIAL_CAPACITY;
    const int failed = st_entries_reserve(&keeper->entries, needed == 2 && initial > needed ? initial : needed) != 0 ||
                       st_entries_add(&keeper->entries, value, rest, record) != 0;
    return failed ? no_memory(rules, keeper) : ST_CLI_OK;
}

/* The prefilter compares runs of this many numbers with the limit, with one branch per run instead of one per number. */
enum { RUN = 32 };

/*
 * The prefilter: skips the runs of values[at, count) in which all numbers rank after the keeper's limit. Returns the index of the first
 * number that was not skipped. has_no_rests says that the values are exact, with all their rests 0.
 */
static int64_t skip_rejected_runs(const st_running_topk_rules *rules, const st_running_topk *keeper, const double *values, int has_no_rests,
                                  int64_t at, int64_t count) {
    double limit = keeper->limit;
    if (!keeper->has_limit) return at;

    /* A tie with the limit comes from a later record, and so loses. Tighten the limit by one ulp, so that ties are skipped too. */
    if (has_no_rests && keeper->limit_rest == 0 && !rules->ties) limit = nextafter(limit, rules->descending ? INFINITY : -INFINITY);

    for (; at + RUN <= count; at += RUN) {
        int behind = 0;
        if (rules->descending) {
            for (int i = 0; i < RUN; i++) behind += values[at + i] < limit;
        } else {
            for (int i = 0; i < RUN; i++) behind += values[at + i] > limit;
        }

        if (behind < RUN) break;
    }
    return at;
}

/* Copies the text to print for the entries from position `from` on, which all came from `block`. */
static int take_texts(const st_running_topk_rules *rules, st_running_topk *keeper, const st_input_block *block, int64_t from,
                      const st_texts_wanted *wanted) {
    st_entries *list = &keeper->entries;
    int64_t at = 0;
    for (int64_t i = from; i < list->count; i++) {
        while (block->records[at] < list->records[i]) at++;

        int status = ST_CLI_OK;
        char *text = st_texts_copy(&rules->job->input, at, wanted, &status);
        if (!text) return status;
        if (st_entries_set_text(list, i, text) != 0) return no_memory(rules, keeper);
    }
    return ST_CLI_OK;
}

/* Returns the position of the list's first entry that came from `block`, or list->count if there is none. */
static int64_t first_of(const st_entries *list, const st_input_block *block) {
    int64_t first = list->count;
    while (first > 0 && list->records[first - 1] >= block->records[0]) first--;
    return first;
}

/*
 * Copying an entry's text costs tens of times as much as cutting costs per entry. So if more than one in this many entries is new, the list
 * is cut first, which avoids copying text that would be discarded.
 */
enum { TEXT_COST_RATIO = 16 };

int st_running_topk_add_block(const st_running_topk_rules *rules, st_running_topk *keeper, const st_input_block *block,
                              const st_texts_wanted *wanted) {
    const double *values = block->elements;
    int status = ST_CLI_OK;

    for (int64_t i = 0, end; i < block->count && status == ST_CLI_OK; i = end) {
        i = skip_rejected_runs(rules, keeper, values, !block->rests, i, block->count);
        end = i + RUN < block->count ? i + RUN : block->count;
        for (; i < end && status == ST_CLI_OK; i++) {
            const uint32_t rest = block->rests ? block->rests[i] : 0;
            if (st_running_topk_wants(rules, keeper, values[i], rest))
                status = st_running_topk_add(rules, keeper, values[i], rest, block->records[i]);
        }
    }
    if (status != ST_CLI_OK || wanted->count == 0) return status;

    /* Copy the text of the new entries while the block is still available. Cut first if many are new; see TEXT_COST_RATIO. */
    int64_t first = first_of(&keeper->entries, block);
    if (keeper->entries.count > rules->hi && (keeper->entries.count - first) * TEXT_COST_RATIO > keeper->entries.count) {
        status = st_running_topk_cut(rules, keeper);
        if (status != ST_CLI_OK) return status;
        first = first_of(&keeper->entries, block);
    }
    return take_texts(rules, keeper, block, first, wanted);
}

/* ---- order -------------------------------------------------------------------------------------------------------- */

typedef struct place {
    uint32_t rest;
    int64_t position;
} place;

static int by_rest(const void *left, const void *right) {
    const place *first = left;
    const place *second = right;
    if (first->rest != second->rest) return first->rest < second->rest ? -1 : 1;
    return (first->position > second->position) - (first->position < second->position);
}

static int by_position(const void *left, const void *right) {
    int64_t first, second;
    memcpy(&first, left, sizeof first);
    memcpy(&second, right, sizeof second);
    return (first > second) - (first < second);
}

/* `order` is sorted by value, with ties in record order. Re-sorts each run of equal values by rest, and then by record. */
static int order_rests(const st_running_topk_rules *rules, const st_entries *list, int64_t *order) {
    const uint32_t flip = rules->descending ? UINT32_MAX : 0; /* inverting the bits reverses the order of the rests */
    for (int64_t i = 0, end; i < list->count; i = end) {
        for (end = i + 1; end < list->count && list->values[order[end]] == list->values[order[i]];) end++;
        if (end == i + 1) continue;

        place *run = st_job_allocate(rules->job, end - i, sizeof *run);
        if (!run) return ST_CLI_FAILED;
        for (int64_t j = i; j < end; j++) run[j - i] = (place){list->rests[order[j]] ^ flip, order[j]};
        qsort(run, (size_t)(end - i), sizeof *run, by_rest);
        for (int64_t j = i; j < end; j++) order[j] = run[j - i].position;
        free(run);
    }
    return ST_CLI_OK;
}

static int sort_many(const st_running_topk_rules *rules, const st_entries *list, int64_t *order) {
    double *values = st_job_allocate(rules->job, list->count, sizeof *values);
    if (!values) return ST_CLI_FAILED;

    const st_job_rows rows = {.elements = list->values, .rows = 1, .cols = list->count, .row_stride = list->count, .col_stride = 1};
    int status = st_job_select_ranks(rules->job, &rows, 0, list->count, rules->descending, ST_SORTED, values, order);
    free(values);
    return status == ST_CLI_OK && list->rests ? order_rests(rules, list, order) : status;
}

int64_t *st_running_topk_order(const st_running_topk_rules *rules, const st_running_topk *keeper, int64_t lo, int is_sorted, int64_t *count,
                               int *status) {
    const st_entries *list = &keeper->entries;
    int64_t *order = st_job_allocate(rules->job, list->count, sizeof *order);
    *status = order ? ST_CLI_OK : ST_CLI_FAILED;
    *count = list->count > lo ? list->count - lo : 0;
    if (!order) return NULL;

    if (list->count <= FEW) {
        sort_few(rules, list, order);
    } else {
        *status = sort_many(rules, list, order);
    }

    if (*status != ST_CLI_OK) {
        free(order);
        return NULL;
    }

    /* Drop the ranks before the window. For unsorted output, restore the order of the file. */
    if (lo > 0) memmove(order, order + (list->count - *count), (size_t)*count * sizeof *order);
    if (!is_sorted) qsort(order, (size_t)*count, sizeof *order, by_position);
    return order;
}
