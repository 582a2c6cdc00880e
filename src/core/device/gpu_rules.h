/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_rules.h - which Choices are legal on the GPU backends, and how they are fitted to a device. */
#ifndef ST_DEVICE_GPU_RULES_H
#define ST_DEVICE_GPU_RULES_H

#include "device/normalise.h"

/* The deepest queue of a lane. */
enum { ST_MOST_KL = 32 };

/*
 * What kernels/wgsl has in a workgroup's shared memory. An entry, a key and an index, takes ST_GPU_WIDE_ENTRY bytes for 64-bit types and
 * ST_GPU_ENTRY for all others. Whoever composes programs and whoever fits Choices count by these.
 */
enum {
    ST_GPU_ENTRY = 8,
    ST_GPU_WIDE_ENTRY = 12,
    ST_GPU_BUFFER_BYTES = 2304, /* beside the entries of filter, bitonic, heaps and k-way: histograms, sums, counters */
    ST_GPU_BUFFER_ROOM = 64,    /* entries that filter and bitonic need behind those that they keep */
    ST_GPU_HEAP_BYTES = 16,     /* of a heap, beside its entries; one has an inbox with an entry for each thread */
    ST_GPU_RUN_ROOM = 32,       /* entries that a k-way merge needs behind those that it keeps, */
    ST_GPU_PLACE_BYTES = 4,     /* and what each of its entries takes besides */
    ST_GPU_QUEUE_BYTES = 64,    /* of queues in lanes, beside an entry for every other thread, by which they are handed on */
    ST_GPU_RADIX_BYTES = 4096,  /* of radix selection, beside its entries, */
    ST_GPU_RADIX_ROOM = 64      /* of which it has so many at least */
};

enum { ST_GPU_MAX_NETWORK_COLS = 32 };

/* 1 if each row is sorted by one thread, with a sorting network: the bitonic family does that for short rows. */
static inline int st_gpu_uses_network(const st_rank_request *request, const st_choice *choice) {
    return choice->mk == ST_MK_BITONIC && !choice->use_2ce && request->cols <= ST_GPU_MAX_NETWORK_COLS;
}

static inline int st_gpu_uses_filter(const st_choice *choice) {
    return choice->mk == ST_MK_SHARED && (choice->mkd == ST_MKD_AUTO || choice->mkd == ST_MKD_FILTER);
}

/* Radix select by many workgroups. One workgroup sums the histograms of a row's pieces, which limits their number. */
enum { ST_GPU_MAX_WIDE_PIECES = 256, ST_GPU_MIN_WIDE_COLS = 8192 };

/* Pieces per row that keep a device of so many compute units busy (0: a large device), and each workgroup's loops short. */
int64_t st_gpu_wanted_pieces(int64_t units, int64_t rows, int64_t cols);

/* A device's compute units, or if they are unknown (0) those of a large one, as in st_caps_units. */
static inline int64_t st_gpu_units(int64_t units) { return units > 0 ? units : 128; }

/* Subgroups that keep such a device busy, if each has a short row to itself. */
int64_t st_gpu_enough_subgroups(int64_t units);

/* A radix sort of up to this many entries per row takes one workgroup. */
enum { ST_GPU_MAX_SHORT_SORT = 4096 };

/* Pieces per row if a radix sort of so many entries per row may use many workgroups. 1: it is too short for that. */
int64_t st_gpu_sort_pieces(int64_t units, int64_t rows, int64_t width);

/* The maximum number of pieces if radix select keeps `kept` entries of each piece and merges them. 0: it keeps too many for that. */
int64_t st_gpu_max_merged_pieces(int64_t cols, int64_t kept);

/* 1 if one workgroup merges the entries of these pieces in less time than two dispatches per digit take. */
int st_gpu_merge_is_short(int64_t pieces, int64_t kept);

/* 1 for wgpu, cuda, hip and mps. */
int st_is_gpu(int32_t backend);

/* 1 where (mk, mkd) is legal for a kind; the same on all four. */
int st_gpu_legal(int32_t kind, int32_t mk, int32_t mkd);

/* Candidates that one row must keep, counted from the nearer end of the row. */
int64_t st_gpu_kept(const st_rank_request *request);

/*
 * The least shared memory, in bytes, with which a Choice runs as the family that it names. 0: bitonic in one pass, which sorts in device
 * memory what shared memory does not hold.
 */
int64_t st_gpu_shared_need(const st_rank_request *request, const st_choice *choice);

/*
 * Fits a Choice to GPU caps: the workgroup a multiple of the lanes, shared memory within its budget (too small for shared
 * candidates or two passes: bitonic, one pass), warp queues only where there are subgroups and they hold k, tiles powers of
 * two within limits.
 */
void st_gpu_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes);

#endif
