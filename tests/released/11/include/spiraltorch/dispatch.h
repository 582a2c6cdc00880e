/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * dispatch.h - exports a selection plan, an FFT or the ND indexer as a list of GPU compute dispatches with their WGSL source. It is for
 * programs that drive the device themselves, such as web pages. No device is needed to create the list.
 *
 * Every kernel has the entry point main and one bind group, numbered by ST_BINDING_*. NUMBERS is a uniform buffer. The others are storage
 * arrays of 32-bit words, and INPUT and LISTS are read-only. Run the dispatches in order; each must see the writes of the previous one. A
 * kernel whose source mentions subgroups needs that feature. In browsers, prefix it with "enable subgroups;" and "diagnostic(off,
 * subgroup_uniformity);".
 */
#ifndef SPIRALTORCH_DISPATCH_H
#define SPIRALTORCH_DISPATCH_H

#include <stdint.h>

#include "choice.h"
#include "device.h"
#include "export.h"
#include "fft.h"
#include "host.h"
#include "rank.h"
#include "status.h"
#include "view.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
    ST_BINDING_INPUT = 0,   /* the input rows, with the request's strides */
    ST_BINDING_NUMBERS = 1, /* st_dispatch.numbers */
    ST_BINDING_LISTS = 2,   /* FFT tables, or a selection's lengths; if there are none, bind any other buffer */
    ST_BINDING_VALUES = 3,  /* contiguous output rows of the input's dtype */
    ST_BINDING_INDICES = 4, /* contiguous output rows of the request's index dtype */
    ST_BINDING_SCRATCH = 5, /* st_dispatches_scratch bytes; need not be initialized */
    ST_BINDING_STATE = 6    /* ST_STATE_WORDS words */
};

/*
 * The words of STATE. Initialize them to 0, ~0, ~0, 0 before the first dispatch. After the last one, FLAGS contains ST_AVOID_* bits. If
 * any is set, discard the outputs and create the dispatches again with those bits in st_dispatch_limits.avoid. With ST_NAN_ERROR, NAN_ROW
 * and NAN_COLUMN locate the first NaN, or are ~0 if there is none.
 */
enum { ST_STATE_FLAGS = 0, ST_STATE_NAN_ROW = 1, ST_STATE_NAN_COLUMN = 2, ST_STATE_WORDS = 4 };

enum {
    ST_AVOID_LANES = 1, /* the subgroup size differed from limits.lanes */
    ST_AVOID_LOOPS = 2  /* the driver terminated loops early */
};

/* A device's WebGPU limits. Except for lanes and avoid, no field may be below the minimum that WebGPU guarantees. */
typedef struct st_dispatch_limits {
    uint32_t struct_size;      /* sizeof(st_dispatch_limits) */
    uint32_t invocations;      /* maxComputeInvocationsPerWorkgroup */
    uint32_t shared_bytes;     /* maxComputeWorkgroupStorageSize */
    uint32_t groups;           /* maxComputeWorkgroupsPerDimension */
    uint32_t offset_alignment; /* minStorageBufferOffsetAlignment */
    uint32_t lanes;            /* the subgroup size, if it is fixed; 0: do not use subgroups */
    uint64_t binding_bytes;    /* maxStorageBufferBindingSize */
    uint32_t avoid;            /* the ST_AVOID_* bits that earlier runs on this device reported in word ST_STATE_FLAGS; initially 0 */
} st_dispatch_limits;

typedef struct st_dispatches st_dispatches;

/*
 * Creates the dispatches for a GPU plan (from st_plan_request with the GPU's caps). They cover as many rows from first_row on as the
 * limits allow; st_dispatches_rows returns the count. Call again for the remaining rows, and use the same buffers. host may be NULL for
 * libc. Free *dispatches with st_dispatches_destroy.
 * Errors: ST_E_ARGUMENT (names the field), ST_E_UNSUPPORTED (not even one row fits), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_dispatches_create(const st_host *host, const st_plan *plan, const st_dispatch_limits *limits, int64_t first_row,
                                      st_dispatches **dispatches);

/*
 * Where a selection's arrays begin in their buffers. Offsets are in bytes, and need only the alignment of an element. The input's offset is
 * that of the lowest element that its strides reach.
 */
typedef struct st_dispatch_layout {
    uint32_t struct_size; /* sizeof(st_dispatch_layout) */
    int32_t has_lengths;  /* 1: LISTS has a 32-bit length for each row, as st_memory_buffers.lengths does */
    uint64_t input_offset, lengths_offset, values_offset, indices_offset;
} st_dispatch_layout;

/*
 * st_dispatches_create for arrays at these offsets, and for rows with lengths. The parts of an st_dispatch count from the start of their
 * buffers. Bind LISTS from its start to the last length. layout may be NULL for no offsets and no lengths.
 * Errors: as for st_dispatches_create; ST_E_UNSUPPORTED also if the lengths do not fit a binding. Thread-safe.
 */
ST_API st_status st_dispatches_rank(const st_host *host, const st_plan *plan, const st_dispatch_layout *layout,
                                    const st_dispatch_limits *limits, int64_t first_row, st_dispatches **dispatches);

/*
 * Creates the dispatch that does st_view_index (view.h). Word p of INDICES becomes the element of position p, and word p of VALUES its
 * segment. outputs selects them with ST_OUT_INDICES and ST_OUT_VALUES. It covers as many positions from `first` on as the limits allow;
 * st_dispatches_rows returns the count. host and *dispatches are as for st_dispatches_create.
 * Errors: ST_E_ARGUMENT (names the field), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_dispatches_view(const st_host *host, const st_view *view, int64_t segment_length, int32_t outputs,
                                    const st_dispatch_limits *limits, int64_t first, st_dispatches **dispatches);

/*
 * Creates the dispatches for an f32 FFT (fft.h) of form COMPLEX or REAL. choices has one kernel configuration per axis, as in ST_FFT
 * plans, or is NULL to let the cost model choose. Bind the two arrays to INPUT and VALUES, each starting at the lowest element that its
 * view reaches. Bind the output of st_dispatches_tables to LISTS. st_dispatches_rows returns the number of 1-D transforms along the first
 * axis. host and *dispatches are as for st_dispatches_create.
 * Errors: ST_E_ARGUMENT (names the field), ST_E_UNSUPPORTED (no kernels for the request, or it does not fit), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_dispatches_transform(const st_host *host, const st_fft_request *request, const st_choice *choices,
                                         const st_dispatch_limits *limits, st_dispatches **dispatches);

/*
 * Writes the contents of LISTS for an FFT, and always sets *bytes to their size, which is 0 for selections. To query only the size, pass
 * NULL and a capacity of 0. FFTs of the same shape share their tables, in both directions.
 * Errors: ST_E_CAPACITY (the tables do not fit), ST_E_ARGUMENT, ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_dispatches_tables(const st_dispatches *dispatches, void *tables, uint64_t capacity, uint64_t *bytes);

/* Frees the dispatches. NULL is allowed. */
ST_API void st_dispatches_destroy(st_dispatches *dispatches);

/* The number of rows covered, the number of dispatches (0 if there is no work), and the size of SCRATCH in bytes. All are 0 for NULL. */
ST_API int64_t st_dispatches_rows(const st_dispatches *dispatches);
ST_API int32_t st_dispatches_count(const st_dispatches *dispatches);
ST_API uint64_t st_dispatches_scratch(const st_dispatches *dispatches);

/* The byte range of a buffer that a dispatch binds. If bytes is 0, the binding is unused, so bind any other buffer. */
typedef struct st_dispatch_part {
    uint64_t offset, bytes;
} st_dispatch_part;

/* One dispatch. Its pointers refer to memory that the st_dispatches owns. */
typedef struct st_dispatch {
    uint32_t struct_size; /* sizeof(st_dispatch), set by the caller */
    uint32_t groups[2];   /* workgroups in x and y */
    uint32_t numbers_bytes;
    const void *numbers; /* contents of NUMBERS; the binding size is numbers_bytes rounded up to 16 */
    const void *key;     /* cache key of key_bytes bytes: equal keys mean equal WGSL source */
    uint32_t key_bytes;
    char kernel[32]; /* kernel name, for messages */
    /* The byte ranges to bind as ST_BINDING_INPUT, _VALUES and _INDICES. The SCRATCH and STATE buffers are always bound in full. */
    st_dispatch_part input, values, indices;
} st_dispatch;

/* Fills *dispatch with the dispatch at a 0-based position. Errors: ST_E_ARGUMENT. Thread-safe. */
ST_API st_status st_dispatches_at(const st_dispatches *dispatches, int32_t position, st_dispatch *dispatch);

/*
 * Writes a dispatch's NUL-terminated WGSL source, and always sets *length to its length without the NUL.
 * Errors: ST_E_CAPACITY (the source does not fit), ST_E_ARGUMENT. Thread-safe.
 */
ST_API st_status st_dispatches_text(const st_dispatches *dispatches, int32_t position, char *text, uint64_t capacity, uint64_t *length);

/*
 * Lists the valid kernel configurations worth benchmarking on a GPU with these caps, as st_rank_candidates does for a local device. Assign
 * one to plan.choice before st_dispatches_create, which adapts any valid configuration to the limits.
 * Errors: ST_E_ARGUMENT and ST_E_CAPACITY, as for st_rank_candidates. Thread-safe.
 */
ST_API st_status st_dispatch_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity,
                                        int32_t *count);

#ifdef __cplusplus
}
#endif

#endif
