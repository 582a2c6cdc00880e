/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* methods.h - what the methods share: sizes in shared memory, parts of estimates, and the passes of those that keep a row's first ranks. */
#ifndef ST_GPU_PLAN_METHODS_METHODS_H
#define ST_GPU_PLAN_METHODS_METHODS_H

#include <math.h>

#include "base/min_max.h"
#include "device/caps.h"
#include "gpu_plan/method.h"
#include "gpu_plan/rates.h"
#include "rank/window.h"
#include "spiraltorch/measure.h"

/* The methods that defaults and substitutes are chosen from. */
extern const st_gpu_method st_gpu_filter_method, st_gpu_warp_heap_method, st_gpu_bitonic_method, st_gpu_radix_method;

enum { ST_ON_CUDA_AND_HIP = 1 << ST_BACKEND_CUDA | 1 << ST_BACKEND_HIP };

/* Whether a method is of a Choice's family and strategy, and exists on the device. */
bool st_gpu_is_eligible(const st_gpu_method *method, const st_choice *choice, const st_device_caps *caps);

/* The best Choice of a general method, normalized. It is of another family if the method does not fit the device. */
st_choice st_gpu_default_of(const st_gpu_method *general, const st_rank_request *request, const st_device_caps *caps);

/* The default sizes of a general method in one pass or two, normalized. */
st_choice st_gpu_sized_choice(const st_gpu_method *general, const st_rank_request *request, const st_device_caps *caps, int32_t use_2ce);

/* The least shared memory, in bytes, with which a Choice runs as the method that it names. */
int64_t st_gpu_shared_need(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps);

/* ---- sizes ---- */

enum {
    ST_GPU_BUFFER_BYTES = 2304, /* beside the entries of buffer.wgsl: histograms, sums, counters */
    ST_GPU_BUFFER_ROOM = 64,    /* entries that it needs behind those that it keeps */
    ST_GPU_MAX_QUEUE = 32,      /* the deepest queue of a lane */
    ST_GPU_MAX_LOADS = 8,       /* of a kernel with a queue or a heap, whose registers they take; a few hide what one costs */
    ST_GPU_MAX_NETWORK_COLS = 32
};

/* The bytes of an entry in shared memory: a key of so many bits, and an index. */
static inline uint32_t st_gpu_entry_bytes(uint32_t bits) { return bits == 64 ? 12 : 8; }

static inline int64_t st_gpu_entry_size(const st_rank_request *request) {
    return st_gpu_entry_bytes(8 * (uint32_t)st_dtype_size(request->dtype));
}

/* The ranks that a row must keep, counted from its nearer end. */
static inline int64_t st_gpu_kept(const st_rank_request *request) {
    return (int64_t)st_window_kept(st_window_of(request, (size_t)request->cols), (size_t)request->cols);
}

/* The same, but few enough that their bytes can be counted. */
static inline int64_t st_gpu_kept_for_bytes(const st_rank_request *request) { return st_min_i64(st_gpu_kept(request), INT64_MAX / 64); }

/* A device's compute units, or if they are unknown (0) those of a large one, as in st_caps_units. */
static inline int64_t st_gpu_units(int64_t units) { return units > 0 ? units : 128; }

/* The subgroup size on CUDA and HIP if it divides the workgroup, or else 0. A WebGPU driver may use another than it has reported. */
static inline uint32_t st_gpu_certain_lanes(const st_gpu_composer *composer) {
    const uint32_t lanes = composer->limits->lanes;
    return composer->limits->backend != 0 && lanes >= 32 && (uint32_t)composer->choice->wg % lanes == 0 ? lanes : 0;
}

/* Whether st_gpu_cut_row would cut a call's rows. */
static inline bool st_gpu_cuts_rows(const st_gpu_call *call, int64_t most, int64_t least) {
    const st_rank_request *request = call->request;
    if (call->spans_bindings || !call->choice->use_2ce || st_gpu_is_empty(request)) return call->spans_bindings;
    return st_gpu_piece_cols(call->caps->compute_units, request->rows, request->cols, call->choice->ch, most, least) < request->cols;
}

/* The effects of a method that has no chunks or tiles to size. */
#define ST_GPU_WITHOUT_TILES(why)                                                                                                          \
    [ST_FIELD_CH] = ("no effect: " why), [ST_FIELD_TILE] = ("no effect: " why), [ST_FIELD_CTILE] = ("no effect: " why)

/* ---- estimates. The counts in each method's file are round figures of what its kernels execute on normal data. ---- */

static inline double st_gpu_input_bytes(const st_rank_request *request) {
    return (double)request->rows * (double)request->cols * (double)st_dtype_size(request->dtype);
}

static inline double st_gpu_output_bytes(const st_rank_request *request) {
    return (double)request->rows * (double)st_request_width(request) * (double)(st_dtype_size(request->dtype) + 8);
}

/* A workgroup for each row, with no instructions yet. */
static inline st_gpu_effort st_gpu_for_each_row(const st_gpu_call *call) {
    const double bytes = st_gpu_input_bytes(call->request) + st_gpu_output_bytes(call->request);
    return (st_gpu_effort){.groups = (double)call->request->rows, .threads = call->choice->wg, .bytes = bytes};
}

static inline double st_gpu_levels(double entries) { return ceil(log2(fmax(entries, 1))); }

/* How many of `count` shuffled elements are among the first `kept` of those up to them. */
static inline double st_gpu_insertions(double count, double kept) { return count <= kept ? count : kept * (1 + log(count / kept)); }

/* Adds so many bitonic sorts in shared memory. */
void st_gpu_add_bitonic_sorts(double sorts, double entries, st_gpu_effort *effort);

/* ---- kernels that keep the first ranks of what they read (first_ranks.c) ---- */

/* For st_gpu_kernel.write, if these are kept in shared memory, or in a subgroup's registers. */
void st_gpu_put_buffer(st_gpu_text *text);
void st_gpu_put_queue(st_gpu_text *text);

bool st_gpu_first_ranks_split(const st_gpu_call *call);

/* The time of their one or two passes. `add` gives the effort of workgroups that each read so many columns. */
double st_gpu_first_ranks_ns(const st_gpu_call *call, void (*add)(const st_gpu_call *call, double cols, st_gpu_effort *effort));

/* Adds one dispatch, or one over pieces of rows, and the same over the entries that they kept. */
st_status st_gpu_add_passes(st_gpu_composer *composer, st_gpu_variant variant);

/* ---- parts that two methods share ---- */

/* Rows that a workgroup of lane queues serves. Short rows get few subgroups each, down to one, if enough are left to fill the device. */
int64_t st_gpu_rows_per_queue_group(int64_t units, int64_t rows, int64_t cols, int64_t lanes, int64_t subgroups);

/* Adds a dispatch with a thread for each row, whose length is rounded up to a multiple of `step`. Its rows may be staged. */
st_status st_gpu_add_thread_per_row(st_gpu_composer *composer, const st_gpu_kernel *of_rows, uint32_t step, bool may_stage);

/* 1 if the bitonic method keeps the first ranks of a row's pieces in shared memory, so that it needs no radix selection. */
bool st_gpu_bitonic_merges_pieces(const st_gpu_composer *composer);

/* Adds the sort of the windows that were collected at room_base, with space for a second copy behind them, and writes the outputs. */
st_status st_gpu_add_sort(st_gpu_composer *composer, uint32_t room_base);
double st_gpu_radix_sort_ns(const st_gpu_call *call);
int64_t st_gpu_radix_shared_bytes(const st_gpu_call *call);

/* Whether radix select by many workgroups would cut rows of a request. */
bool st_gpu_is_long_for_radix(const st_rank_request *request);

/* ---- second attempts ---- */

/* The end of a program so far. */
typedef struct st_gpu_mark {
    uint32_t count;
    uint64_t scratch_bytes;
} st_gpu_mark;

static inline st_gpu_mark st_gpu_mark_of(const st_gpu_composer *composer) {
    return (st_gpu_mark){composer->program->count, composer->program->scratch_bytes};
}

/* If a single row did not fit, which the caller cannot cure by taking fewer, drops what was added after a mark, and returns true. */
static inline bool st_gpu_retries(const st_gpu_composer *composer, st_gpu_mark mark, st_status status) {
    if (status != ST_E_CAPACITY || composer->rows > 1) return false;
    composer->program->count = mark.count;
    composer->program->scratch_bytes = mark.scratch_bytes;
    return true;
}

/* One workgroup of radix select needs a little less scratch and fewer dispatches than many, which may just fit. */
st_status st_gpu_compose_in_one_pass(st_gpu_composer *composer);

#endif
