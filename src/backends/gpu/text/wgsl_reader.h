/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgsl_reader.h - the front end of translate.c: a WGSL tokenizer, and a first pass that locates each declaration. */
#ifndef ST_GPU_WGSL_READER_H
#define ST_GPU_WGSL_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gpu/text/wgsl_origin.h"
#include "spiraltorch/status.h"

/* An identifier, a number or a single other character. An empty token marks the end of the source. */
typedef struct st_wgsl_token {
    const char *blanks; /* preceding whitespace and comments */
    const char *at;
    size_t length;
} st_wgsl_token;

/* Constants and types come first. */
typedef enum st_wgsl_kind {
    ST_WGSL_CONSTANT,
    ST_WGSL_ALIAS,
    ST_WGSL_STRUCT,
    ST_WGSL_SHARED,     /* var<workgroup> */
    ST_WGSL_PRIVATE,    /* var<private> */
    ST_WGSL_UNIFORM,    /* bindings: var<uniform>, */
    ST_WGSL_READ_ONLY,  /* var<storage, read>, */
    ST_WGSL_READ_WRITE, /* var<storage, read_write> */
    ST_WGSL_FUNCTION,
    ST_WGSL_SUPPLIED /* a name defined by kernels/simt/wgsl.h */
} st_wgsl_kind;

typedef struct st_wgsl_declaration {
    st_wgsl_kind kind;
    st_wgsl_token name;
    st_wgsl_origin origin;
    enum { ST_WGSL_LATER, ST_WGSL_BEGUN, ST_WGSL_WRITTEN } state; /* orders constants and types by dependency */
} st_wgsl_declaration;

enum { ST_WGSL_MOST_DECLARATIONS = 1024, ST_WGSL_SLOTS = 2048 };

typedef struct st_wgsl {
    const char *text, *at;                /* the source; the read position */
    st_status status;                     /* the first error; reading stops there */
    const char *counted;                  /* lines have been counted up to here */
    st_wgsl_origin origin;                /* of `counted` */
    const char *workgroup_size;           /* start of the entry point's size arguments; NULL if there is no entry point */
    uint32_t count, slots[ST_WGSL_SLOTS]; /* hash table by name: declaration index + 1 */
    st_wgsl_declaration declarations[ST_WGSL_MOST_DECLARATIONS];
} st_wgsl;

/* Indexes all declarations. On failure, sets the status and a message with the line number. */
void st_wgsl_read(st_wgsl *in, const char *text);

/* Returns the next token, with or without consuming it. */
st_wgsl_token st_wgsl_next(st_wgsl *in);
st_wgsl_token st_wgsl_peek(st_wgsl *in);
bool st_wgsl_is(st_wgsl_token token, const char *text);
bool st_wgsl_is_word(st_wgsl_token token); /* a name or a number */

/* Consumes the expected token, or fails. */
void st_wgsl_expect(st_wgsl *in, const char *text);
st_wgsl_token st_wgsl_expect_name(st_wgsl *in);
void st_wgsl_refuse(st_wgsl *in, st_wgsl_token token, const char *complaint);

/* Returns NULL if the name is neither declared nor defined by wgsl.h. */
st_wgsl_declaration *st_wgsl_declaration_of(st_wgsl *in, st_wgsl_token name);
bool st_wgsl_is_supplied(st_wgsl *in, st_wgsl_token name);

#endif
