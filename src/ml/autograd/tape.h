/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tape.h - the internals of tapes and values, and the helpers for implementing operations.
 *
 * An operation validates its inputs (st_inputs_ready or st_inputs_any), creates its result (st_record), computes the elements, and saves
 * what its backward pass needs. The backward pass (pass.h) visits the values that the loss depends on, newest first.
 *
 * Each piece of state has one owner:
 *
 *     st_graph     the arena and the clock, which all values of a tape share
 *     st_tape      a handle on a graph. There is one for f32 and one for f64, with the fused kernels of that dtype
 *     st_call      the stored error and the recording flags: one per graph, or one per thread on a shared tape
 *     st_value     a dtype, a layout, the operation that made it, and a leaf's gradient
 *     st_storage   memory that several values address (storage.h)
 *     st_pass      the gradients in flight during one backward pass (pass.h)
 *
 * device/placement.h explains how values live on GPUs.
 */
#ifndef ST_AUTOGRAD_TAPE_H
#define ST_AUTOGRAD_TAPE_H

#include <stdatomic.h>

#include "autograd/arena.h"
#include "autograd/operation_params.h"
#include "autograd/real_kernels.h"
#include "base/fail.h"
#include "spiraltorch/autograd.h"
#include "spiraltorch/tensor_dtype.h"
#include "tensor/strided_matmul.h"
#include "tensor/tensor.h"

typedef struct st_graph st_graph;
typedef struct st_storage st_storage;
typedef struct st_gaps st_gaps;
typedef struct st_own_version st_own_version;
typedef struct st_pass st_pass;
typedef struct st_node st_node;
typedef struct st_hook_link st_hook_link;
typedef struct st_accelerator st_accelerator;

/* 0, or a token of the thread that holds it (locks.h). */
typedef _Atomic uint64_t st_lock;

/* A differentiable operation needs `rule`, or `back` and `formula`. With both `back` and `rule`, `back` serves unrecorded passes. */
typedef struct st_operation {
    const char *name;
    /* A kernel that adds to the gradients of the inputs that require one (st_gradient_of). */
    void (*back)(st_value *value);
    /* Frees what `kept` refers to. May be NULL. */
    void (*release)(st_value *value);
    /* A backward rule or a decomposition, written in tape operations (higher_order.h). */
    st_value *(*rule)(st_value *y, st_value *dy, int32_t input);
    st_value *(*formula)(const st_value *y, st_value *const *x);
    /* Replaces all of the above for nodes that call user code (callback_operation.c). */
    void (*step)(st_pass *pass, st_node *node);
    /* Whether `back` takes values on a GPU. Otherwise the pass downloads them first. */
    int is_placed;
    /* What `kept` holds, if the parameters and the elements in `reads` do not determine it: an st_region, or positions in input 0. */
    enum { ST_KEEPS_NOTHING_NEW, ST_KEEPS_REGION, ST_KEEPS_POSITIONS } keeps;
    /* Returns the only input that gets a gradient, if that is the result's own, or else -1. May be NULL. */
    int32_t (*passes_to)(const st_value *value);
} st_operation;

/* The rows of a sparse gradient that a step has touched. */
typedef struct st_touched {
    int64_t count, *rows; /* has capacity for all rows */
    uint8_t *is;          /* one flag per row */
} st_touched;

/* Up to this many inputs are stored in the value itself. More need an allocation. */
enum { ST_FEW_INPUTS = 4 };

/*
 * Which elements an operation's backward pass reads: all inputs and the result; only the integer and bool inputs; each of the first two
 * inputs if the other requires a gradient; or those named by the flags added to ST_READS_SOME.
 */
enum { ST_READS_ALL = 0, ST_READS_INDICES, ST_READS_FACTORS, ST_READS_SOME = 4, ST_READS_RESULT = 8 };
#define ST_READS_INPUT(input) (16 << (input)) /* for the first 8 inputs */

/* Whether a gradient is absent, sparse or dense. */
enum { ST_NO_GRADIENT = 0, ST_SOME_ROWS, ST_WHOLE_GRADIENT };

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the members are ordered by purpose */
struct st_value {
    st_tensor tensor;              /* must be the first member */
    st_tape *tape;                 /* for f32 and f64, the handle of that dtype; NULL: a parameter */
    const st_operation *operation; /* the operation that produced the value; NULL for an input, a variable or a parameter */
    uint64_t number;               /* the clock at its creation */
    _Atomic int64_t holders;
    st_value *before, *after; /* the tape's list in creation order; shared tapes keep none */
    st_value *next_temporary;
    int8_t is_error, is_temporary;

    /*
     * The operation's record: what its backward pass needs. It is freed when `pins` reaches 0. The value holds one pin until is_spent is
     * set, and each running backward pass holds another.
     */
    st_value **inputs, *few[ST_FEW_INPUTS];
    uint8_t few_tracked[ST_FEW_INPUTS]; /* see st_tracks */
    int32_t input_count;
    int32_t reads; /* ST_READS_...; an operation may narrow it after st_record */
    _Atomic int32_t pins;
    _Atomic int8_t is_spent;
    int8_t is_lasting;   /* backward passes do not free the record, which saves no elements, as that of a view */
    int8_t keeps_weight; /* the record counts among the `keepers` of input 1 */
    int8_t was_variable;
    int8_t wants_gradient;
    int8_t has_history; /* the result of a recorded operation that requires a gradient */
    void *kept;         /* data saved for the backward pass, in the tape's memory */
    st_operation_params params;

    /* The elements (storage.h). */
    st_accelerator *device;          /* NULL: the CPU */
    void *owned;                     /* memory that the value frees, unless it has a storage */
    _Atomic(st_storage *) storage;   /* NULL: no other value shares the elements */
    st_gaps *gaps;                   /* NULL: contiguous */
    st_own_version *version;         /* NULL: writes are checked against the storage's clock */
    _Atomic int32_t keepers;         /* the records that read these elements even after st_value_set_data */
    _Atomic uint64_t changed;        /* the clock at the last write that the storage does not know of; 0: never */
    _Atomic int8_t is_saved;         /* a backward pass may read the elements */
    _Atomic(st_value *) gradient_of; /* the leaf whose shared_gradient this is, or NULL */
    st_value *next_saved, **saved_link;
    st_value *next_sharer, **sharer_link;
    _Atomic int8_t keeps_address; /* other code has the address of the elements, so st_value_relocate leaves this value behind */
    st_value *successor;          /* after st_storage_preserve moved this value to a copy: a view of its former place */

    /* A leaf's gradient. Other values have one only while their `back` runs. On a shared tape, `lock` guards these members. */
    st_lock lock;
    st_tensor gradient;        /* gradient.elements is NULL if there is none */
    st_value *shared_gradient; /* a value that shares the gradient's elements, or NULL */
    _Atomic int8_t is_staged;  /* kernels cannot address shared_gradient, so `gradient` is a copy (pass.h) */
    st_touched *touched;       /* the rows of a sparse gradient (ST_SOME_ROWS) */
    int8_t gradient_state;     /* ST_..._GRADIENT */
    int8_t is_clean;           /* with `touched`: untouched gradient rows are 0 */
    int8_t is_diverted;        /* the running kernel writes this leaf's gradient to a buffer of the pass */

    _Atomic(st_hook_link *) hooks;
    struct {
        uint64_t stamp;
        int64_t references;
        st_value *next;
    } visit; /* for st_value_visit_callbacks */
};

/* The part of a call's state that a backward pass or a callback changes temporarily. */
typedef struct st_call_mode {
    int32_t recording, training;
    int32_t retains;  /* keep the graph after a backward pass */
    int32_t collects; /* new values are temporaries of a rule */
    st_pass *pass;    /* the running backward pass, or NULL */
} st_call_mode;

typedef struct st_call {
    st_status status; /* the stored error */
    st_call_mode mode;
    st_value *temporaries;
    st_context *workers; /* see st_tape_use_threads_of */
    uint64_t draws;      /* dropout's random counter */
    st_value error;      /* what operations return after a failure */
    char message[ST_MESSAGE_BYTES];
} st_call;

struct st_tape {
    st_graph *graph;
    const st_resources *resources;
    st_tape_options options;        /* `training` is only the initial value; see st_tape_is_training */
    const st_real_kernels *kernels; /* for options.dtype */
    size_t size;                    /* bytes per element of options.dtype */
};

struct st_graph {
    st_tape tapes[2]; /* f32, f64 */
    int32_t is_shared;
    _Atomic int32_t borrows_threads; /* some call has had `workers`; until then, st_tape_workers need not look */
    uint64_t forks;
    st_lock lock; /* guards the arena and the lists of saved values */
    st_arena arena;
    _Atomic uint64_t clock; /* orders creations and writes */
    st_value *first, *last;
    st_context *devices;        /* where GPUs are looked up, or NULL */
    _Atomic uint64_t gpu_forks; /* 1 + `forks` when the first GPU was opened; 0: none was */
    _Atomic uint64_t fallbacks; /* see st_tape_on_fallback */
    st_status (*on_fallback)(void *user, const char *operation);
    void *fallback_user;
    st_call call; /* unless is_shared */
};

/* Whether a gradient goes to an input: it required one when the operation was recorded, and it still does. */
static inline int st_tracks(const st_value *value, int32_t input) {
    const uint8_t *tracked = value->inputs == value->few ? value->few_tracked : (const uint8_t *)(value->inputs + value->input_count);
    return value->inputs[input] != NULL && tracked[input] && value->inputs[input]->wants_gradient;
}

/* ---- tapes ------------------------------------------------------------------------------------------------------------ */

st_call *st_thread_call(void);
static inline st_call *st_call_of(const st_tape *tape) { return tape->graph->is_shared ? st_thread_call() : &tape->graph->call; }
static inline int st_tape_failed(const st_tape *tape) { return st_call_of(tape)->status != ST_OK; }
static inline int st_tape_is_training(const st_tape *tape) { return st_call_of(tape)->mode.training; }
static inline uint64_t st_tape_tick(const st_tape *tape) { return atomic_fetch_add(&tape->graph->clock, 1) + 1; }

/* The resources whose threads this thread's operation uses. Memory always comes from tape->resources. */
static inline const st_resources *st_tape_workers(const st_tape *tape) {
    const st_context *other = atomic_load_explicit(&tape->graph->borrows_threads, memory_order_relaxed) ? st_call_of(tape)->workers : NULL;
    return other != NULL ? st_resources_of(other) : tape->resources;
}

/* The handle for values of a dtype. Dtypes without fused kernels stay on the given one. */
static inline st_tape *st_tape_for(st_tape *tape, st_dtype dtype) {
    return dtype == ST_F32 || dtype == ST_F64 ? &tape->graph->tapes[dtype == ST_F64] : tape;
}

/* Whether a tape takes inputs of a dtype. Unless it is shared, it rejects f32 or f64, whichever is not its own. */
int st_tape_takes(const st_tape *tape, st_dtype dtype);

/* Stores an error unless the tape already has one, and returns the error value. The message starts with the operation's name. */
st_value *st_tape_set_error(st_tape *tape, const char *name, st_status status, const char *format, ...)
    __attribute__((format(printf, 4, 5), cold));
/* For a message: the shape of a tensor or an array as text, which is valid until the end of the enclosing block. */
#define ST_SHAPE_OF(array) st_shape_text((array)->axes, (array)->shape, (char[ST_SHAPE_TEXT]){0})

/* Stores the status that a callback or another function of the library returned, with the thread's last message. */
st_value *st_tape_adopt_error(st_tape *tape, const char *name, st_status status);
st_value *st_error_value(st_tape *tape);
static inline int st_is_error_value(const st_value *value) { return value->is_error; }

/* ---- dtypes, in numbers.c ---------------------------------------------------------------------------------------------- */

static inline int st_is_complex_dtype(st_dtype dtype) { return dtype == ST_C64 || dtype == ST_C128; }
static inline int st_has_gradient(st_dtype dtype) { return (dtype >= ST_F32 && dtype <= ST_BF16) || st_is_complex_dtype(dtype); }
static inline st_dtype st_real_dtype(st_dtype dtype) { return dtype == ST_C64 ? ST_F32 : dtype == ST_C128 ? ST_F64 : dtype; }

/* Read one element of any dtype (the real part of a complex one), or write one of a dtype that has a gradient. */
double st_load_number(st_dtype dtype, const void *element);
void st_store_number(st_dtype dtype, void *element, double number);

/* Reads element i of an array of the tape's dtype. */
static inline double st_number_at(const st_tape *tape, const void *numbers, size_t i) {
    return tape->size == sizeof(float) ? (double)((const float *)numbers)[i] : ((const double *)numbers)[i];
}

/* Copies `count` contiguous elements of a dtype that has a gradient or, with `add`, adds them to `to`. */
void st_accumulate(const st_tape *tape, st_dtype dtype, size_t count, const void *from, void *to, int add);

/* ---- what a backward pass reads ---------------------------------------------------------------------------------------- */

/* Whether the backward pass reads the elements of the result, and those of an input, which is not NULL. */
static inline int st_reads_result(const st_value *value) { return value->reads == ST_READS_ALL || (value->reads & ST_READS_RESULT); }
static inline int st_reads_input(const st_value *value, int32_t input) {
    if (value->reads & ST_READS_SOME) return input < 8 && (value->reads & ST_READS_INPUT(input)) != 0;
    if (value->reads == ST_READS_INDICES) return !st_has_gradient(value->inputs[input]->tensor.dtype);
    if (value->reads == ST_READS_ALL) return 1;
    return input < 2 && value->input_count > 1 && st_tracks(value, 1 - input);
}

/* ---- the life of a value, in value.c ----------------------------------------------------------------------------------- */

/* Count references unconditionally, whereas st_value_hold and st_value_release ignore temporaries. NULL and parameters are allowed. */
static inline void st_value_retain(st_value *value) {
    if (value != NULL && value->tape != NULL && !value->is_error) atomic_fetch_add_explicit(&value->holders, 1, memory_order_relaxed);
}
void st_value_drop(st_value *value);

/*
 * A pin keeps a value's inputs and saved data alive. st_value_pin returns 0 if they have been freed. With `spends`, st_value_unpin also
 * drops the value's own pin, so that they are freed with the last pin.
 */
int st_value_pin(st_value *value);
void st_value_unpin(st_value *value, int spends);

/* Between these calls, new values on a tape with the `held` option are temporaries, and st_scope_close releases them. Scopes nest. */
typedef struct st_scope {
    st_value *outer;
    int32_t collected;
} st_scope;
st_scope st_scope_open(const st_tape *tape);
void st_scope_close(const st_tape *tape, st_scope scope);
/* The same, but returns one of its temporaries as if it had been created outside the scope. */
st_value *st_scope_return(const st_tape *tape, st_scope scope, st_value *result);

/* Returns the error that prevents reading a value, or ST_OK. */
st_status st_value_check(const st_value *value);

/* ---- for models, in gradients.c ---------------------------------------------------------------------------------------- */

/* Initializes a parameter: a value on no tape, whose elements and gradient use host memory. ST_E_MEMORY. */
st_status st_parameter_open(const st_resources *resources, st_dtype dtype, int32_t axes, const int64_t *shape, int trained,
                            st_value *value);
void st_parameter_close(st_value *value);
/* Clears a gradient after it has been used. */
void st_gradient_forget(st_value *parameter);
/* Frees the gradient of a value on a tape. */
void st_gradient_free(st_value *value);
/* Stops treating a leaf's gradient as sparse. */
void st_gradient_make_whole(st_value *leaf);

/* ---- for operations --------------------------------------------------------------------------------------------------- */

/*
 * Validates an operation's inputs, which may have any dtypes and strides: they must be present and on one tape. Inputs from number
 * `required` on may be NULL. On success, sets *tape to the handle of the first f32 or f64 input, if there is one. On failure, stores the
 * error on the tape. *result is always set to the value to return after a failure. Inputs on a GPU are downloaded.
 */
int st_inputs_any(const char *name, int32_t required, int32_t count, st_value *const *inputs, st_tape **tape, st_value **result);

/*
 * Like st_inputs_any for the fused kernels: makes the inputs contiguous, and checks that they have the dtype of *tape. Input i may also be
 * i64 if bit i of `indices` is set; the highest bit covers all later inputs.
 */
int st_inputs_ready(const char *name, int32_t required, int32_t count, st_value *const *inputs, uint32_t indices, st_tape **tape,
                    st_value **result);

/*
 * For operations that can run on a GPU. st_inputs_placed and st_inputs_fused are like st_inputs_any and st_inputs_ready, but leave the
 * inputs as they are if one is on a GPU. st_inputs_anywhere is for those that read no elements, and allows any mix of devices.
 */
int st_inputs_placed(const char *name, int32_t required, int32_t count, st_value *const *inputs, st_tape **tape, st_value **result);
int st_inputs_fused(const char *name, int32_t required, int32_t count, st_value *const *inputs, uint32_t indices, st_tape **tape,
                    st_value **result);
int st_inputs_anywhere(const char *name, int32_t required, int32_t count, st_value *const *inputs, st_tape **tape, st_value **result);

/* The GPU of the first input that is on one, or NULL. Inputs may be NULL. */
static inline st_accelerator *st_device_of(int32_t count, st_value *const *inputs) {
    for (int32_t i = 0; i < count; i++)
        if (inputs[i] != NULL && inputs[i]->device != NULL) return inputs[i]->device;
    return NULL;
}
#define ST_REWRITE_ON_DEVICE "a tape with a `rewrite` callback computes on the CPU only"

/*
 * Creates an uninitialized result on the device of its inputs; dtype 0 is the tape's. Trailing NULL inputs are dropped. Returns the error
 * value on failure.
 */
st_value *st_record(st_tape *tape, const st_operation *operation, int32_t count, st_value *const *inputs, st_dtype dtype, int32_t axes,
                    const int64_t *shape);

/* st_record and st_tape_space, for a result on a given device. NULL is the CPU. */
st_value *st_record_on(st_accelerator *device, st_tape *tape, const st_operation *operation, int32_t count, st_value *const *inputs,
                       st_dtype dtype, int32_t axes, const int64_t *shape);
st_value *st_space_on(st_accelerator *device, st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape);

/*
 * The two halves of st_record. st_new_value creates a value that addresses `elements` without owning them, or stores an error and returns
 * NULL. st_connect makes it the result of an operation, which is recorded if `records` is set; it returns 0 if memory runs out.
 */
st_value *st_new_value(st_tape *tape, const char *name, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements);
int st_connect(st_value *value, const st_operation *operation, int32_t count, st_value *const *inputs, int records);

/* Fills in a tensor's header, or points it at other elements. */
void st_shape_tensor(st_tensor *tensor, const st_resources *resources, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements);
static inline void st_point_tensor(st_tensor *tensor, void *elements) {
    tensor->elements = elements;
    tensor->data = tensor->dtype == ST_F32 ? elements : NULL;
}

/* ---- strided access, in storage.c and value_layout.c ------------------------------------------------------------------- */

/* The first element of x and its strides, which count elements and may be zero or negative; and the strides of a contiguous tensor. */
char *st_elements_of(const st_value *x);
void st_strides_of(const st_value *x, int64_t strides[ST_TENSOR_AXES]);
void st_dense_strides(int32_t axes, const int64_t *shape, int64_t *strides);

/* Makes value->tensor.elements contiguous and current, by a download or a copy if necessary. Returns 0 after storing an error. */
int st_make_dense(st_value *value);
/* Call after writing to value->tensor.elements. If that is a dense copy, it is written back to the view. */
void st_write_back(st_value *value);

/* Copies strided elements of `size` bytes to contiguous memory. */
void st_copy_strided(const st_tape *tape, size_t size, int32_t axes, const int64_t *shape, const int64_t *strides, const void *from,
                     void *to);

/* ---- results, memory and gradients ------------------------------------------------------------------------------------- */

/* Applies the tape's `rewrite` callback to a result, and returns it. */
st_value *st_finish(st_value *value);

/* Releases the result of a failed operation, and returns the error value. The error must already be on the tape. */
static inline st_value *st_abandon_result(st_value *result) {
    st_tape *const tape = result->tape;
    st_value_release(result);
    return st_error_value(tape);
}

/* Allocates tape memory for `kept` or for scratch. If memory runs out, it stores the error and returns NULL. */
void *st_tape_alloc(st_tape *tape, const char *name, size_t size);
void *st_tape_try_alloc(st_tape *tape, size_t size); /* stores no error */
void st_tape_free(st_tape *tape, void *memory);
void st_tape_trim_arena(st_tape *tape); /* returns the cached memory to the host */

/* st_tape_alloc for the block of an array with the dtype, shape and device of a value. */
void *st_tape_alloc_like(st_tape *tape, const char *name, const st_value *like);

/*
 * For `back`: returns an input's contiguous gradient buffer, and sets *add if it must be accumulated into. Returns NULL if the input
 * needs no gradient, or if memory runs out, in which case the error is stored on the tape.
 */
void *st_gradient_for(st_tape *tape, st_value *input, int *add);
static inline void *st_gradient_of(st_value *value, int32_t input, int *add) {
    *add = 0;
    return input < value->input_count ? st_gradient_for(value->tape, value->inputs[input], add) : NULL;
}
/* Like st_gradient_of, for a kernel that always accumulates: a new buffer is cleared. */
void *st_gradient_to_add_to(st_value *value, int32_t input);

/* Like st_gradient_for, but sparse. Always accumulate, and call st_touch on each row first. */
void *st_gradient_rows(st_tape *tape, st_value *input);
static inline void st_touch(st_value *input, int64_t row) {
    st_touched *touched = input->touched;
    if (input->gradient_state != ST_SOME_ROWS || input->is_diverted || touched->is[row]) return;
    touched->is[row] = 1;
    touched->rows[touched->count++] = row;
}
/* Passes a value's gradient to an input with the same number of bytes, adding it to any existing gradient. */
void st_gradient_pass(st_value *value, st_value *input);

static inline size_t st_count_of(const st_value *value) { return value->tensor.rows * value->tensor.cols; }
static inline size_t st_size_of(const st_value *value) { return (size_t)st_tensor_dtype_size(value->tensor.dtype); }
static inline size_t st_bytes_of(const st_value *value) { return st_count_of(value) * st_size_of(value); }
static inline int st_same_shape(const st_value *a, const st_value *b) {
    if (a->tensor.axes != b->tensor.axes) return 0;
    for (int32_t axis = 0; axis < a->tensor.axes; axis++)
        if (a->tensor.shape[axis] != b->tensor.shape[axis]) return 0;
    return 1;
}

/* Normalizes an axis to [0, axes). If it is out of range, stores an error and returns -1. */
int32_t st_axis_of(st_tape *tape, const char *name, const st_value *x, int32_t axis);

/*
 * Calls run(argument, first, end) in parallel on chunks of `count` elements. The chunks do not depend on the number of threads. Small jobs
 * run on the calling thread. cost is the approximate number of cycles per element.
 */
void st_tape_parallel_for(const st_tape *tape, size_t count, double cost, void (*run)(void *argument, size_t first, size_t end),
                          void *argument);

/* Column sums in double precision, written to `to` or, with `add`, added to it. ST_E_MEMORY is stored on the tape. */
void st_column_sums(st_tape *tape, const char *name, size_t rows, size_t cols, const char *dy, char *to, int add);

/* A matrix product that uses the tape's threads and memory. ST_E_MEMORY is stored on the tape. */
int st_multiply(st_tape *tape, const char *name, const st_product *product);

#endif
