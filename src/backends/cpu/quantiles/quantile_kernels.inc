/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_kernels.inc - defines the table KERNELS of quantile_kernels.h. The including file has included one of the vector_*.h headers. */
#include "cpu/quantiles/quantile_convert.inc"
#include "cpu/quantiles/quantile_filter.inc"

#define TYPE ST_I8
#define NAME(x) x##_i8
#include "cpu/quantiles/quantile_network.inc"

#define TYPE ST_I16
#define NAME(x) x##_i16
#include "cpu/quantiles/quantile_network.inc"

#define TYPE ST_I32
#define NAME(x) x##_i32
#include "cpu/quantiles/quantile_network.inc"

#define TYPE ST_I64
#define NAME(x) x##_i64
#include "cpu/quantiles/quantile_network.inc"

#define TYPE ST_F64
#define NAME(x) x##_f64
#include "cpu/quantiles/quantile_network.inc"

#define NETWORK(name) {load_batch_##name, merge_batch_##name, take_rank_##name, take_points_##name, restore_zeros_##name}

#define DEFINE_FILTER(name, type)                                                                                                          \
    static st_range_counts filter_##name(const void *elements, size_t count, st_key_range range, void *to) {                               \
        return to == NULL ? filter(type, 0, elements, count, range, to) : filter(type, 1, elements, count, range, to);                     \
    }                                                                                                                                      \
    static st_picked pick_##name(const void *elements, size_t count, size_t low_rank, size_t high_rank) {                                  \
        return pick(type, elements, count, low_rank, high_rank);                                                                           \
    }                                                                                                                                      \
    static int64_t successor_##name(const void *elements, size_t count, int64_t key) { return successor(type, elements, count, key); }
#define FILTER(name) {filter_##name, pick_##name, successor_##name}

#define DEFINE_TRANSPOSE(size)                                                                                                             \
    static void transpose_##size(const void *from, ptrdiff_t from_stride, size_t rows, size_t cols, void *to, ptrdiff_t to_stride) {       \
        transpose(size, from, from_stride, rows, cols, to, to_stride);                                                                     \
    }

DEFINE_FILTER(i32, ST_I32)
DEFINE_FILTER(u32, ST_U32)
DEFINE_FILTER(f32, ST_F32)
DEFINE_FILTER(i64, ST_I64)
DEFINE_FILTER(u64, ST_U64)
DEFINE_FILTER(f64, ST_F64)
DEFINE_TRANSPOSE(1)
DEFINE_TRANSPOSE(2)
DEFINE_TRANSPOSE(4)
DEFINE_TRANSPOSE(8)

const st_quantile_kernels KERNELS = {.vector_bytes = VECTOR_BYTES,
#ifndef ST_WITHOUT_NETWORKS /* see run_quantiles.c */
                                     .network = {NETWORK(i8), NETWORK(i16), NETWORK(i32), NETWORK(i64)},
                                     .network_f64 = NETWORK(f64),
                                     .interpolate = interpolate,
                                     .interpolate_evenly = interpolate_evenly,
                                     .list_changes = list_changes,
#endif
                                     .filter_i32 = FILTER(i32),
                                     .filter_u32 = FILTER(u32),
                                     .filter_f32 = FILTER(f32),
                                     .filter_i64 = FILTER(i64),
                                     .filter_u64 = FILTER(u64),
                                     .filter_f64 = FILTER(f64),
                                     .transpose = {transpose_1, transpose_2, transpose_4, transpose_8},
                                     .widen = widen};
