/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map_table.h - properties of the elementwise operators, derived from elementwise_list.h, and the rules of type promotion. */
#ifndef ST_PRIMITIVES_MAP_TABLE_H
#define ST_PRIMITIVES_MAP_TABLE_H

#include "primitives/typed_kernels.h"

typedef enum st_map_class {
    ST_CLASS_NUMBER,
    ST_CLASS_ORDERED,
    ST_CLASS_INTEGER,
    ST_CLASS_REAL,
    ST_CLASS_ANALYTIC,
    ST_CLASS_PERIODIC,
    ST_CLASS_TEST,
    ST_CLASS_ORDER_TEST,
    ST_CLASS_LOGICAL
} st_map_class;

typedef struct st_map_entry {
    char name[25]; /* in lower case */
    int32_t operands;
    st_map_class class_of;
} st_map_entry;

extern const st_map_entry st_map_entries[ST_MAP_COUNT];

/* Further bits of st_map_reads: the operand has no gradient; the derivative is more than a plain `g`. */
enum { ST_READS_FIXED = 1 << ST_KERNEL_OPERANDS, ST_READS_COMPUTED = 2 << ST_KERNEL_OPERANDS };

/* Bit i is set if the derivative with respect to an operand reads kernel operand i. */
uint32_t st_map_reads(int32_t op, int32_t operand);

typedef enum st_category { ST_CATEGORY_BOOL, ST_CATEGORY_INTEGER, ST_CATEGORY_FLOAT, ST_CATEGORY_COMPLEX } st_category;

static inline st_category st_category_of(st_dtype dtype) {
    return dtype <= ST_BF16   ? ST_CATEGORY_FLOAT
           : dtype <= ST_U64  ? ST_CATEGORY_INTEGER
           : dtype == ST_BOOL ? ST_CATEGORY_BOOL
                              : ST_CATEGORY_COMPLEX;
}

/* u16, u32 and u64 can be stored, copied and converted, but have no arithmetic. */
static inline int st_is_storage_only(st_dtype dtype) { return dtype == ST_U16 || dtype == ST_U32 || dtype == ST_U64; }

/* The smallest dtype that holds both, as PyTorch's promote_types. If one is 0, returns the other. */
st_dtype st_promote_types(st_dtype a, st_dtype b);

/* Promotes a dtype with one of lower precedence, which matters only if its category is higher. Either may be 0. */
st_dtype st_promote_weak(st_dtype strong, st_dtype weak);

#endif
