/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * method.h - the table of the methods by which GPUs select. docs/internals/gpu-kernels.md shows how to add one.
 *
 * A Choice's mk and mkd name a general method, which serves any request. Special methods stand before it in the table, and take the calls
 * that they serve. Only the files of methods/ know a method by name. Other code asks st_gpu_method_of, and reads the row.
 */
#ifndef ST_GPU_PLAN_METHOD_H
#define ST_GPU_PLAN_METHOD_H

#include "device/choice_fields.h"
#include "device/normalise.h"
#include "gpu_plan/composer.h"
#include "rank/request.h"

/* What a method can do, or needs. */
enum {
    ST_METHOD_FIRST_RANKS = 1,     /* it serves only topk and bottomk */
    ST_METHOD_LANES = 2,           /* it needs subgroups of a known size */
    ST_METHOD_COUNTS_NAN = 4,      /* it serves st_gpu_layout.quantiles */
    ST_METHOD_SHARES_PASSES = 8,   /* it serves st_gpu_layout.windows */
    ST_METHOD_THREAD_PER_ROW = 16, /* it finds all of a row's quantiles in one run, */
    ST_METHOD_REPEATS_SEARCH = 32, /* though each takes a search of its own */
    ST_METHOD_SERIAL = 64,         /* one thread may have to insert every element */
    ST_METHOD_NO_SHARED_TILE = 128 /* its tiles are in registers, and need not fit in shared memory */
};

/* A selection on a device. */
typedef struct st_gpu_call {
    const st_rank_request *request;
    const st_choice *choice;
    const st_device_caps *caps;
    /* These are known only when a program is composed. */
    uint32_t needs;      /* ST_METHOD_* */
    bool spans_bindings; /* no binding holds a row */
} st_gpu_call;

/* The flags of a probe, beside ST_CASE_* of spiraltorch/measure.h. */
enum {
    ST_PROBE_TWO_PASSES = 4,
    ST_PROBE_LONG_PIECES = 8, /* its rows have two pieces */
    ST_PROBE_UNSORTED = 16,
    ST_PROBE_GPU_ONLY = 32,
    ST_PROBE_PORTABLE = 64 /* it is for CUDA and HIP, with ST_MKD_PORTABLE */
};

/* A small selection that runs some of a method's kernels, for `spiraltorch check` and for the self-check. */
typedef struct st_gpu_probe_shape {
    const char *name;
    int32_t kind, rows, cols, k, flags;
    int32_t threads;            /* or 0 for the planner's */
    void (*fill)(void *floats); /* writes an input of float32 for `spiraltorch check`; may be NULL */
} st_gpu_probe_shape;

/* Functions may be NULL, except for `estimate` and `compose`. Those that return a time or steps get no empty request. */
struct st_gpu_method {
    const char *name;  /* in a plan, after the backend's */
    uint32_t backends; /* of a handwritten kernel: a bit for each ST_BACKEND_* that has it. 0: all. */
    int32_t mk, mkd;   /* with ST_MKD_AUTO, it serves every strategy of the family */
    uint32_t traits;   /* ST_METHOD_* */

    bool (*serves)(const st_gpu_call *call); /* NULL: it is a general method */
    bool (*splits)(const st_gpu_call *call); /* whether workgroups share a row, given that the Choice has two passes */

    /* The least static shared memory that it needs. */
    int64_t (*shared_bytes)(const st_gpu_call *call);
    /* Adjusts the default sizes of its family, whether it serves the call or not. `choice` is the call's own. */
    void (*size)(const st_gpu_call *call, st_choice *choice);
    /* Like `size`, but for a further candidate, which also competes to be the default. Returns false if it has none. */
    bool (*propose)(const st_gpu_call *call, st_choice *choice);

    double (*estimate)(const st_gpu_call *call); /* in nanoseconds */
    st_status (*compose)(st_gpu_composer *composer);

    /* For st_gpu_explain: what each field does, if not the usual. `explain` may then replace the line. */
    const char *effects[ST_FIELD_CTILE + 1];
    void (*explain)(const st_gpu_call *call, int32_t field, char line[96]);

    const st_gpu_probe_shape *probes; /* they end with one that has no name */
    /* Changes a contiguous row so that the method needs its slow path. */
    void (*mislead)(const st_rank_request *request, void *row);
};

/* The methods in the order in which they are asked, followed by NULL. */
extern const st_gpu_method *const st_gpu_methods[];

/* The method that runs a call. */
const st_gpu_method *st_gpu_method_of(const st_gpu_call *call);

static inline const st_gpu_method *st_gpu_method_of_plan(const st_plan *plan) {
    return st_gpu_method_of(&(st_gpu_call){.request = &plan->request, .choice = &plan->choice, .caps = &plan->caps});
}

static inline bool st_gpu_is_empty(const st_rank_request *request) { return request->rows == 0 || st_request_width(request) == 0; }

/* The functions of planner.h, for selections. */
bool st_gpu_selection_legal(int32_t kind, int32_t mk, int32_t mkd);
void st_gpu_selection_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes);
int32_t st_gpu_selection_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity);
st_choice st_gpu_selection_fallback(const st_rank_request *request, const st_device_caps *caps);

/* Gives a Choice the family and the passes of a method's probe. */
void st_gpu_choose_probe(const st_gpu_method *method, const st_gpu_probe_shape *probe, st_choice *choice);

#endif
