/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * learned_line.h - the format of a learned rule, which is one line of heur.kdsl, such as
 *     soft(mk, 1, 0.31, topk && eb == 4 && threads == 2 && band(r, 5, 8) && band(c, 32769, 65536) && band(k, 33, 64) &&
 *          device("cpu ...") && mkd == 6 && kl == 2) # learned 2026-12-21T10:15:00Z n 21 gain 0.22 e 143
 * The rule favors the winning plan for the bucket in which it won. The statement sets the first field, and the condition names the others.
 * FFT rules have no band for k.
 *
 * A rule outweighs the rules that it was learned against. One that was learned beside programs in SPIRAL_HEUR_* therefore applies only with
 * those. Its device is marked with their hash, as in device("cpu ... SPIRAL_HEUR 1a2b3c4d"), and so is that of its pairs in the log.
 *
 * When a user undoes a rule, it is commented out with the prefix "# undone TIME ". It is not learned again until that expires.
 */
#ifndef ST_SPIRALK_LEARNED_LINE_H
#define ST_SPIRALK_LEARNED_LINE_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/choice.h"
#include "spiraltorch/rank.h"

/*
 * A bucket is a class of requests that share tuning results. They have the same kind, element size, thread count and device. Their rows,
 * columns and k each fall in the same interval (2^(i-1), 2^i], stored as i.
 */
enum { ST_BUCKET_DEVICE_BYTES = 256 };
typedef struct st_bucket {
    int32_t kind, bytes, threads;
    int32_t rows, cols, kept;
    char device[ST_BUCKET_DEVICE_BYTES]; /* see st_learned_device */
} st_bucket;

typedef struct st_learned_line {
    st_bucket bucket;
    st_choice choice;
    uint32_t fields;  /* bit mask of the Choice fields that the rule sets */
    int32_t weight;   /* in hundredths */
    int64_t learned;  /* seconds since 1970 */
    int64_t undone;   /* seconds since 1970; 0: the rule is active */
    int64_t pairs;    /* sample size */
    double gain, bet; /* sequential_test.h */
} st_learned_line;

/* Returns ceil(log2(size)) for size >= 1. */
int32_t st_octave(int64_t size);

/*
 * Builds the argument of a rule's device("..."): the identity (st_spiralk_identity), a space and the kernel hash. SpiralK has no escapes,
 * so double quotes become single quotes.
 */
void st_learned_device(const char *identity, uint64_t kernel_hash, char device[ST_BUCKET_DEVICE_BYTES]);

/* Appends the mark of the variables' programs to a device key that has no form yet. A hash of 0 stands for no programs, and has no mark. */
void st_append_programs(char device[ST_BUCKET_DEVICE_BYTES], uint32_t programs_hash);

/* Returns the hash in a device key's mark, or 0 if it has none. */
uint32_t st_programs_in(const char *device);

/* Returns the bucket of a resolved request on a device. `identity` and `kernel_hash` identify the device, as for st_learned_device. */
st_bucket st_bucket_of(const st_rank_request *resolved, const char *identity, uint64_t kernel_hash);

/* Three-way comparison of buckets. */
int st_bucket_compare(const st_bucket *a, const st_bucket *b);

/* Whether a Choice has the values of all fields that a rule sets. */
int st_learned_matches(const st_learned_line *rule, const st_choice *choice);

/* Formats a rule into `text` as a NUL-terminated line without a newline, and returns its length. */
enum { ST_LEARNED_BYTES = 1024 };
size_t st_learned_write(const st_learned_line *line, char text[ST_LEARNED_BYTES]);

/* Parses a line without its newline. Returns 0 unless st_learned_write could have written it, so an edited rule counts as hand-written. */
int st_learned_read(const char *text, size_t length, st_learned_line *line);

#endif
