/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * timing_counts.h - timing statistics (tallies) of one Choice in one bucket: the count, sum and sum of squares of ln(ns per element). The
 * sums are fixed-point integers in units of 2^-20, so totals do not depend on the order of addition.
 *
 * A paired tally compares two Choices, as in sequential_test.h. It stores the number of pairs, the wins of `choice`, and the sum of its
 * gains over `rival`. `choice` is the lexicographically smaller of the two, so pairs accumulate regardless of which was the challenger.
 */
#ifndef ST_ONLINE_TIMING_COUNTS_H
#define ST_ONLINE_TIMING_COUNTS_H

#include <stddef.h>
#include <stdint.h>

#include "online/sequential_test.h"
#include "spiraltorch/choice.h"
#include "spiraltorch/rank.h"

typedef struct st_tally {
    int32_t position;                               /* of the device */
    int32_t kind, bytes, threads, rows, cols, kept; /* as in st_bucket; the kind has the flags of call_form.h */
    st_choice choice;
    int32_t is_paired;
    st_choice rival;            /* 0 where it is not paired */
    int64_t runs, sum, squares; /* paired: pairs, gains, and 0 */
    int64_t wins;
} st_tally;

/* Returns an empty tally for a plan. */
st_tally st_tally_of(const st_plan *plan, int32_t position, int has_lengths);

/* Adds a run to the tally for `key` in a zero-initialized hash table. capacity must be a power of two. Returns 0 if the table is full. */
int st_tally_add(st_tally *tallies, uint32_t capacity, const st_tally *key, double element_ns);

/* The same for a pair of runs of key->choice and a challenger. Ties are not counted. */
int st_tally_add_pair(st_tally *tallies, uint32_t capacity, const st_tally *key, const st_choice *challenger, double incumbent_ns,
                      double challenger_ns);

/* Returns a paired tally's evidence in favor of its Choice, or of its rival. */
st_evidence st_tally_evidence(const st_tally *tally, int is_for_rival);

/* Three-way comparisons: by bucket and Choice, or by bucket only. */
int st_tally_compare(const st_tally *a, const st_tally *b);
int st_tally_compare_buckets(const st_tally *a, const st_tally *b);

/* Format and parse a tally's name, which omits the device. Parsing returns 0 for invalid text. */
enum { ST_TALLY_BYTES = 384 };
size_t st_tally_write(const st_tally *tally, char text[ST_TALLY_BYTES]);
int st_tally_read(const char *text, size_t length, st_tally *tally);

/* Parses an integer of at most 18 digits. Returns 0 for invalid text. */
int st_tally_number(const char *text, size_t length, int64_t *number);

/* Whether the numbers of a tally from another machine are plausible. */
int st_tally_is_sound(const st_tally *tally);

/* The mean, and an upper confidence bound: the mean plus two standard errors. */
double st_tally_mean(const st_tally *tally);
double st_tally_bound(const st_tally *tally);

#endif
