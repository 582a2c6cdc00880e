/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* weighted_program.h - a SpiralK program whose literal weights can be replaced. */
#ifndef ST_RULE_FIT_WEIGHTED_PROGRAM_H
#define ST_RULE_FIT_WEIGHTED_PROGRAM_H

#include <stddef.h>

#include "plan/rule_book.h"

/* Weights are written with this many steps per unit. */
enum { ST_WEIGHT_STEPS = 1000 };

/* A soft rule or a penalty. */
typedef struct st_weighted_rule {
    int32_t line;
    int32_t is_penalty;
    size_t start, length; /* of the weight in the text; length is 0 unless it is a plain number */
    double weight;        /* that number, or NaN */
} st_weighted_rule;

typedef struct st_weighted_program {
    const st_host *host;
    const char *text; /* the caller's */
    size_t bytes;
    st_rule_book book; /* the text, compiled as heur.kdsl is: learned lines are kept apart */
    int32_t count;
    st_weighted_rule *rules; /* the handwritten ones, in order */
    char *scratch;           /* ST_SPIRALK_BYTES */
} st_weighted_program;

/* Compiles the text, and finds its rules. Close the program even on failure. Errors: ST_E_FORMAT, ST_E_MEMORY. */
st_status st_weighted_program_open(const st_host *host, const char *text, size_t bytes, st_weighted_program *program);
void st_weighted_program_close(st_weighted_program *program);

/*
 * Writes the text with other weights, one for each rule, to `out`. Only plain numbers that differ are replaced. weights may be NULL.
 * Errors: ST_E_CAPACITY.
 */
st_status st_weighted_program_write(const st_weighted_program *program, const float *weights, char *out, size_t capacity, size_t *length);

/* Compiles the text with other weights into a new book, which the caller clears. Errors: ST_E_CAPACITY, ST_E_FORMAT, ST_E_MEMORY. */
st_status st_weighted_program_compile(const st_weighted_program *program, const float *weights, st_rule_book *book);

#endif
