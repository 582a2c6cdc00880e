/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_kernel_text.h - the variants of the tensor kernels, and their WGSL. It needs no device. */
#ifndef ST_PRIMITIVES_GPU_ACCEL_KERNEL_TEXT_H
#define ST_PRIMITIVES_GPU_ACCEL_KERNEL_TEXT_H

#include "primitives/accelerator.h"

/* The files of kernels/tensor that define `run`. */
enum {
    ST_ACCEL_KERNEL_MAP,
    ST_ACCEL_KERNEL_DROPOUT,
    ST_ACCEL_KERNEL_UPDATE,
    ST_ACCEL_KERNEL_REDUCE,
    ST_ACCEL_KERNEL_PRODUCT,
    ST_ACCEL_KERNEL_ROWS,
    ST_ACCEL_KERNEL_ATTENTION_TILES,
    ST_ACCEL_KERNEL_ATTENTION_PIECES,
    ST_ACCEL_KERNEL_DEPTHWISE,
    ST_ACCEL_KERNEL_CACHE_TOKENS,
    ST_ACCEL_KERNEL_GATED_ROW,
    ST_ACCEL_KERNEL_GATHER,
    ST_ACCEL_KERNEL_SCATTER,
    ST_ACCEL_KERNEL_SCATTER_SORTED,
    ST_ACCEL_KERNEL_SCAN,
    ST_ACCEL_KERNEL_FEW_ROWS
};

/* A kernel has up to 7 arrays, each in a slot. Inputs count up from 0, and outputs down from 6. */
enum { ST_SLOTS = 7, ST_SLOT_OUT = 6, ST_SLOT_SECOND = 5, ST_SLOT_THIRD = 4 };

/* What a slot holds. An alias is an input with the very elements of the main output, and is read through that binding. */
enum { ST_ROLE_NONE, ST_ROLE_NUMBER, ST_ROLE_RAMP, ST_ROLE_ALIAS, ST_ROLE_OUTPUT, ST_ROLE_INPUT };

/* All that a kernel's text depends on. No size or stride is among it. It has no padding, and is compared as bytes. */
typedef struct st_accel_variant {
    const char *formula; /* the expression of a map or reduction, */
    int16_t op;          /* or its entry in elementwise_list.h */
    uint16_t threads;
    int8_t derivative;
    uint8_t is_flat; /* no axis group has more than one axis, so a position needs no division */
    uint8_t kernel, kind;
    uint8_t sums, depth; /* of a product's tile; for rows, `sums` elements are in a thread's registers */
    uint8_t type;        /* the compute type */
    struct {
        uint8_t role, dtype, through;
    } slots[ST_SLOTS];
} st_accel_variant;

/* A string under construction. If it does not fit, `length` goes on counting. */
typedef struct st_accel_text {
    char *bytes;
    size_t capacity, length;
} st_accel_text;

void st_accel_text_append(st_accel_text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

/*
 * Appends a variant's WGSL. Binding 0 is the uniform block, and binding 1 the faults. Then come the outputs, and then the inputs, each in
 * the order of their slots. Returns ST_E_UNSUPPORTED if the expression needs the host, or is malformed.
 */
st_status st_accel_kernel_text(const st_accel_variant *variant, st_accel_text *text);

/*
 * Appends `fn evaluate` for a variant's expression, and the entries of elementwise_list.h that it uses. It loads its operands, except in a
 * scan, which passes a, b and c. In accel_expression.c.
 */
st_status st_accel_expression_text(const st_accel_variant *variant, st_accel_text *text);

const char *st_accel_kernel_name(const st_accel_variant *variant);

/* Whether a variant is an elementwise kernel whose threads compute two elements each, because these have two bytes. */
int st_accel_writes_pairs(const st_accel_variant *variant);

#endif
