/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sample.h - token sampling for language models: filter logits by min-p, top-k and top-p, then draw one of the remaining tokens.
 *
 * For a row of logits l, token j has the weight exp((l[j] - max(l)) / temperature), rounded to a multiple of 2^-52. Sums of weights are
 * therefore exact, and results are deterministic on every machine and for any number of threads.
 *
 * Tokens are ranked by logit, largest first, and ties go to the lowest token id. The filters apply in this order:
 * - min-p keeps tokens whose weight is at least min_p times the largest weight.
 * - top-k keeps the first top_k tokens.
 * - top-p keeps the shortest prefix whose weight is at least top_p times the total that the earlier filters left.
 *
 * Both thresholds are multiplied by 1 - 2^-44 to allow for rounding in the logits. A token with a logit of -inf is never kept. Tokens with
 * a logit of +inf share all of the weight.
 *
 * This draws one token after another. Two fields mislead at 0: a top_p of 0 keeps only the most likely token, and a step that stays 0
 * repeats the same random number for every token.
 *
 *     st_sampling sampling;
 *     st_sample_request request;
 *     st_sampling_init(&sampling);
 *     sampling.top_p = 0.9;
 *     sampling.seed = st_fresh_seed();
 *     st_sample_request_init(&request, 1, vocabulary_size, &sampling);
 *     for (sampling.step = 0; sampling.step < length; sampling.step++) {
 *         const float *logits = run_model(tokens, sampling.step);
 *         if (st_sample(NULL, &request, logits, &tokens[sampling.step], NULL) != ST_OK) break;
 *     }
 */
#ifndef SPIRALTORCH_SAMPLE_H
#define SPIRALTORCH_SAMPLE_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Sampling parameters for one row. Initialize with st_sampling_init. This struct is used in arrays, so its size will never change. */
typedef struct st_sampling {
    double temperature;       /* at least 0; default 1; 0 is greedy decoding */
    double min_p;             /* in [0, 1]; 0 (default) disables the filter */
    double top_p;             /* in [0, 1]; 1 (default) disables the filter; 0 keeps one token */
    int64_t top_k;            /* 0 (default), -1, or more than the vocabulary size disables the filter */
    uint64_t seed;            /* seed, sequence and step determine the draw; st_fresh_seed gives a random seed */
    uint64_t sequence;        /* distinguishes sequences that share a seed; default 0 */
    uint64_t step;            /* tokens drawn so far; default 0; add 1 after each draw */
    const int64_t *leave_out; /* banned tokens, in any order; NULL (default): none */
    int64_t leave_out_count;
} st_sampling;

/* Sets the default parameters. Thread-safe. */
ST_API void st_sampling_init(st_sampling *sampling);

/* Returns a seed from the operating system's random source, or from the clock if that is unavailable. Thread-safe. */
ST_API uint64_t st_fresh_seed(void);

/* Initialize with st_sample_request_init, which sets the defaults given below. */
typedef struct st_sample_request {
    uint32_t struct_size;        /* sizeof(st_sample_request) */
    st_dtype dtype;              /* a float type; default ST_F32 */
    int32_t threads;             /* maximum threads; 0 (default): the context's setting */
    int32_t min_p_last;          /* 1: apply min-p after top-p instead of first; default 0 */
    int64_t rows, cols;          /* batch size and vocabulary size */
    int64_t row_stride;          /* in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;          /* in elements; default 1; may be negative or 0 */
    const st_sampling *sampling; /* one entry for all rows, or one per row */
    int32_t is_for_each;         /* 1: one entry per row. 0 (default): one shared entry, and row i adds i to its sequence */
} st_sample_request;

/* Initializes *request for contiguous f32 rows that share their sampling parameters. Arguments are not validated. */
ST_API void st_sample_request_init(st_sample_request *request, int64_t rows, int64_t cols, const st_sampling *sampling);

/*
 * Logit biases and penalties for one row. They are applied in double precision, in this order:
 * - Bias: l + b for each token with a bias b.
 * - Repetition penalty: l / repetition if l > 0, otherwise l * repetition, for each prompt or generated token.
 * - Frequency and presence penalties: l - (frequency * count + presence) for each token that was generated `count` times.
 *
 * A zeroed struct has no effect. This struct is used in arrays, so its size will never change.
 */
typedef struct st_penalties {
    const int64_t *prompt, *generated; /* token ids, which may repeat; -1 is padding */
    int64_t prompt_count, generated_count;
    const int64_t *biased; /* distinct token ids; a bias of -inf bans its token */
    const double *biases;
    int64_t bias_count;
    double repetition; /* positive; 0 means 1 */
    double frequency, presence;
} st_penalties;

/*
 * Logit processing that happens before filtering. The caller's logits are not modified. Set struct_size to sizeof(st_logit_changes); all
 * other fields default to 0.
 */
typedef struct st_logit_changes {
    uint32_t struct_size;
    int32_t temperature_last;      /* 1: filter at temperature 1, then sample at the row's temperature */
    const uint8_t *mask;           /* one byte per token; nonzero bans the token; NULL: no mask */
    int64_t mask_stride;           /* row stride of mask in bytes, at least cols; 0: one mask for all rows */
    const st_penalties *penalties; /* shared or per row, like request->sampling; NULL: none */
} st_logit_changes;

/*
 * Samples one token per row. logits points to element (0, 0). Unless log_probabilities is NULL, it receives the natural log of each
 * sampled token's probability after filtering, which is 0 if only one token was kept.
 *
 * A row's result does not depend on the rest of the batch. Each thread needs up to 60 bytes per vocabulary entry. Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field. Also returned if an output overlaps another array. Outputs are unchanged.
 * - ST_E_NAN: names the first row with a NaN logit for a token that is not banned. Outputs are unspecified.
 * - ST_E_RANGE: names the first row with no token to sample. Outputs are unspecified.
 * - ST_E_MEMORY.
 */
ST_API st_status st_sample(st_context *context, const st_sample_request *request, const void *logits, int64_t *tokens,
                           double *log_probabilities);

/*
 * Returns the distribution that st_sample draws from: each row's kept tokens in rank order, and their probabilities, which sum to 1.
 * counts receives the number of tokens per row. tokens and probabilities have `capacity` elements, and the rows are concatenated. To query
 * only the counts, pass NULL for both and a capacity of 0.
 *
 * Errors: those of st_sample, and ST_E_CAPACITY, after which counts is valid but tokens and probabilities are unchanged.
 */
ST_API st_status st_candidates(st_context *context, const st_sample_request *request, const void *logits, int64_t *counts, int64_t *tokens,
                               double *probabilities, int64_t capacity);

/* st_sample and st_candidates with logit processing. changes may be NULL. */
ST_API st_status st_sample_changed(st_context *context, const st_sample_request *request, const st_logit_changes *changes,
                                   const void *logits, int64_t *tokens, double *log_probabilities);
ST_API st_status st_candidates_changed(st_context *context, const st_sample_request *request, const st_logit_changes *changes,
                                       const void *logits, int64_t *counts, int64_t *tokens, double *probabilities, int64_t capacity);

/*
 * Computes the unfiltered log-probabilities of given tokens: the log-softmax of each row at temperature 1. tokens and log_probabilities
 * are contiguous, request->rows x each. Token -1 gives NaN. request->sampling and min_p_last are ignored.
 * Errors: ST_E_ARGUMENT (names the field), and ST_E_NAN and ST_E_RANGE as for st_sample. Thread-safe.
 */
ST_API st_status st_log_probabilities(st_context *context, const st_sample_request *request, const void *logits, int64_t each,
                                      const int64_t *tokens, double *log_probabilities);

#ifdef __cplusplus
}
#endif

#endif
