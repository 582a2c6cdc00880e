/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row.h - the state of one row as it passes through the sampling filters. */
#ifndef ST_SAMPLING_ROW_H
#define ST_SAMPLING_ROW_H

#include "sampling/logit_blocks.h"
#include "spiraltorch/sample.h"

/* One thread's workspace, for rows of a given length. */
typedef struct st_row_workspace {
    st_token_list lists[2];  /* the row's remaining tokens, and the candidates for the last kept token */
    st_token_list ranked;    /* holds positions instead of tokens */
    uint64_t *weights;       /* the weights of the tokens in lists[1]; uses the same memory as ranked.tokens */
    uint64_t *block_weights; /* the kept weight of each block */
    void *changed;           /* the row's logits after penalties and masks */
} st_row_workspace;

/* One row of logits, and the state that the filters (top-k, min-p and top-p) build up for it. */
typedef struct st_row {
    st_context *context;
    const st_sampling *sampling;
    st_row_workspace *room;
    int32_t min_p_last;
    double temperature; /* as used by the filters */
    int64_t number;     /* for messages */
    st_span span;       /* the whole row at first, later possibly a subset with all kept tokens */
    double sum, error;  /* of all weights, as in st_survey */
    st_weighing weighing;
    st_cut cut;
    int32_t has_infinity; /* of the whole row */
} st_row;

/*
 * A tolerance factor for top-p and min-p. Rounding a float64 logit l changes its weight by a relative 2^-53 |l| / temperature at most.
 * Without the factor, a sum that exactly reaches top-p, or a weight that equals min-p, could appear too small.
 */
#define ST_REACHED (1 - 0x1p-44)

/* What is needed to list the tokens of a filtered row. */
typedef struct st_kept {
    st_weighing weighing;
    st_cut cut;
    double sum; /* of the weights, relative to the greatest logit's */
    int64_t count;
    int32_t has_infinity;
} st_kept;

/* Returns ST_E_STATE, to report that another thread changed the logits. */
st_status st_row_changed(const st_row *row);

/*
 * Replaces the row's span with a copy that has the penalties applied, unless they are NULL. Tokens excluded by the mask or the sampling
 * options become -inf.
 */
void st_row_apply_penalties(st_row *row, const uint8_t *mask, const st_penalties *penalties);

/* Applies all filters. Returns ST_E_NAN or ST_E_RANGE if no token can be drawn, or ST_E_MEMORY. */
st_status st_row_filter(st_row *row);

/* Finds the greatest logit. Can return ST_E_NAN or ST_E_RANGE. */
st_status st_row_find_greatest(st_row *row);

/* Finds the top-p cut among the tokens of row->span. */
st_status st_row_cut_top_p(st_row *row);

/* Draws one of the kept tokens. Returns ST_E_STATE if another thread changed the logits. */
st_status st_row_draw(const st_row *row, uint64_t sequence, int64_t *token, double *log_probability);

/* Computes the log probabilities of some tokens over all logits of an unfiltered row. Token -1 gives NaN. */
st_status st_row_log_probabilities(st_row *row, const int64_t *tokens, int64_t count, double *log_probabilities);

/* Count the kept tokens, and write them in rank order from the whole row. Can return ST_E_STATE, as above, or ST_E_MEMORY. */
void st_row_count(const st_row *row, st_kept *kept);
st_status st_row_write(st_row *row, const st_kept *kept, int64_t *tokens, double *probabilities);

/* Sorts `count` logits in descending order, and writes their original positions. */
st_status st_rank_logits(st_context *context, int64_t count, const double *logits, double *ranked, int64_t *places);

#endif
