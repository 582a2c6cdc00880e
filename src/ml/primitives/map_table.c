/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map_table.c - properties of the elementwise operators, and the rules of type promotion. */
#include "primitives/map_table.h"

#include "base/inline.h"
#include "primitives/map_macros.h"

/* The preprocessor cannot change case, so the compiler does it for each character of a name. */
#define CHARACTER(text, i) ((text "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0")[i])
#define LOWER_1(text, i) (char)(CHARACTER(text, i) + (CHARACTER(text, i) >= 'A' && CHARACTER(text, i) <= 'Z' ? 'a' - 'A' : 0))
#define LOWER_4(text, i) LOWER_1(text, i), LOWER_1(text, (i) + 1), LOWER_1(text, (i) + 2), LOWER_1(text, (i) + 3)
#define LOWER_12(text, i) LOWER_4(text, i), LOWER_4(text, (i) + 4), LOWER_4(text, (i) + 8)
#define ENTRY(NAME, N, CLASS, ...) {{LOWER_12(#NAME, 0), LOWER_12(#NAME, 12)}, N, ST_CLASS_##CLASS},
const st_map_entry st_map_entries[ST_MAP_COUNT] = {ST_ELEMENTWISE_LIST(ENTRY)};

const char *st_map_name(int32_t op) { return op >= 0 && op < ST_MAP_COUNT ? st_map_entries[op].name : NULL; }

/* Here every operator computes the union of its operands' bits, so a derivative folds to the constant set of what it reads. */
#define UNION_1 a
#define UNION_2 (a | b)
#define UNION_3 (a | b | c)
#define UNION_4 (a | b | c | d)
#define DEFINE(NAME, N, ...)                                                                                                               \
    __attribute__((unused)) INLINE uint32_t NAME(PARAMETERS_##N(uint32_t)) { return ST_READS_COMPUTED | UNION_##N; }
ST_ELEMENTWISE_LIST(DEFINE)

#define K(number) ST_READS_COMPUTED
#define FIXED ST_READS_FIXED
#define CASE(OP, OPERAND, DERIVATIVE)                                                                                                      \
    case (OP) * ST_MAP_OPERANDS + (OPERAND): return DERIVATIVE;
#define CASES(NAME, N, CLASS, EXPRESSION, ...) EACH_DERIVATIVE_##N(CASE, ST_MAP_##NAME, __VA_ARGS__)

uint32_t st_map_reads(int32_t op, int32_t operand) {
    const uint32_t a = 1, b = 2, c = 4, d = 8, y = 1u << ST_OPERAND_Y, g = 1u << ST_OPERAND_G;
    switch (op * ST_MAP_OPERANDS + operand) {
        ST_ELEMENTWISE_LIST(CASES) /* NOLINT(bugprone-branch-clone) */
        default: return ST_READS_FIXED;
    }
}

static st_dtype promote_integers(st_dtype a, st_dtype b) {
    if (st_is_storage_only(a) || st_is_storage_only(b)) return ST_I64;
    if (st_tensor_dtype_size(a) == st_tensor_dtype_size(b)) return ST_I16; /* i8 and u8 */
    return st_tensor_dtype_size(a) > st_tensor_dtype_size(b) ? a : b;
}

st_dtype st_promote_types(st_dtype a, st_dtype b) {
    if (a == 0 || b == 0 || a == b) return a != 0 ? a : b;
    const st_category of_a = st_category_of(a), of_b = st_category_of(b);
    const int is_double = a == ST_F64 || b == ST_F64 || a == ST_C128 || b == ST_C128;
    if (of_a == ST_CATEGORY_COMPLEX || of_b == ST_CATEGORY_COMPLEX) return is_double ? ST_C128 : ST_C64;
    if (of_a != of_b) return of_a > of_b ? a : b;
    if (of_a == ST_CATEGORY_FLOAT) return is_double ? ST_F64 : ST_F32;
    return promote_integers(a, b);
}

st_dtype st_promote_weak(st_dtype strong, st_dtype weak) {
    if (strong == 0 || weak == 0) return strong != 0 ? strong : weak;
    if (st_category_of(weak) <= st_category_of(strong)) return strong;
    if (st_category_of(strong) == ST_CATEGORY_FLOAT) return strong == ST_F64 ? ST_C128 : ST_C64;
    return weak;
}
