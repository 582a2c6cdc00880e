/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * running_topk.h - streaming top-k, in memory for about 2k numbers.
 *
 * Numbers rank by (value, rest, record). Once a keeper (one running top-k) has been cut to its best `hi` entries, the last of them is its
 * limit. A number that does not rank before the limit is skipped. Nearly all numbers are, at the cost of one comparison of doubles.
 */
#ifndef ST_CLI_RANK_RUNNING_TOPK_H
#define ST_CLI_RANK_RUNNING_TOPK_H

#include <stdint.h>

#include "rank/rank_job.h"
#include "text/entries.h"

/* Settings shared by all keepers of a run. */
typedef struct st_running_topk_rules {
    st_rank_job *job; /* provides the context and the NaN rule */
    int64_t hi;       /* the number of best-ranked entries to keep: k for top-k, or the end of a rank window */
    int64_t least;    /* minimum capacity before the first cut, however small hi is */
    int32_t descending;
    int32_t ties; /* keep all entries that tie with the last */
    int32_t is_nan_first;
} st_running_topk_rules;

void st_running_topk_rules_start(st_running_topk_rules *rules, st_rank_job *job, int64_t hi, int32_t descending);

/* The state of one running top-k, called a keeper. A zero-initialized struct is valid and empty. */
typedef struct st_running_topk {
    st_entries entries; /* the candidates so far, in input order rather than rank order */
    int64_t full;       /* count that triggers the next cut; 0 if not yet known */
    double limit;
    uint32_t limit_rest;
    int32_t has_limit;
} st_running_topk;

/* Whether a number ranks before the keeper's limit, or ties with it if rules->ties is set. Returns 1 if there is no limit yet. */
int st_running_topk_wants(const st_running_topk_rules *rules, const st_running_topk *keeper, double value, uint32_t rest);

/* Adds a number that passed that test. These functions print errors, and return an exit status or ST_CLI_OK. */
int st_running_topk_add(const st_running_topk_rules *rules, st_running_topk *keeper, double value, uint32_t rest, int64_t record);

/* Adds a whole block, and copies the text of the entries that survive. */
int st_running_topk_add_block(const st_running_topk_rules *rules, st_running_topk *keeper, const st_input_block *block,
                              const st_texts_wanted *wanted);

/* Keeps at most the best `hi` entries, in record order. */
int st_running_topk_cut(const st_running_topk_rules *rules, st_running_topk *keeper);

/*
 * After a cut, returns the positions of the *count entries from rank lo on, in rank order or in file order. The caller frees the array. On
 * failure, prints the error, sets *status to the exit status, and returns NULL.
 */
int64_t *st_running_topk_order(const st_running_topk_rules *rules, const st_running_topk *keeper, int64_t lo, int is_sorted, int64_t *count,
                               int *status);

#endif
