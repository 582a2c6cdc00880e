/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tape.c - tapes: their creation, stored errors, memory and threads, and the validation of an operation's inputs. */
#include "autograd/tape.h"

#include <stdarg.h>
#include <stdio.h>

#include "autograd/device/mirror.h"
#include "autograd/device/placement.h"
#include "autograd/locks.h"
#include "autograd/pass.h"
#include "autograd/storage.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "spiraltorch/shared_values.h"

/* ---- tapes ------------------------------------------------------------------------------------------------------------ */

st_call *st_thread_call(void) {
    static _Thread_local st_call call = {.mode = {.recording = 1, .training = 1}};
    return &call;
}

void st_tape_options_init(st_tape_options *options) {
    if (options != NULL) *options = (st_tape_options){.struct_size = sizeof *options, .dtype = ST_F32, .training = 1};
}

st_status st_tape_create(st_context *context, const st_tape_options *given, st_tape **tape) {
    ST_PLAIN_FLOATS;
    st_tape_options options;
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "tape is NULL; give the address of a pointer");
    *tape = NULL;
    st_tape_options_init(&options);
    if (given != NULL) {
        if (ST_CHECK_INITIALIZED(st_tape_options, given, "options") != ST_OK) return ST_E_ARGUMENT;
        options = *given;
    }
    if (options.dtype != ST_F32 && options.dtype != ST_F64)
        return st_fail(ST_E_ARGUMENT, "options.dtype: %d; tapes calculate in ST_F32 or ST_F64", options.dtype);
    if (options.rewrite != NULL && options.dtype != ST_F32)
        return st_fail(ST_E_ARGUMENT, "options.rewrite: it takes f32, and the tape calculates in f64");
    const st_resources *resources = st_resources_of(context);
    st_graph *graph = st_allocate_zeroed(&resources->host, sizeof *graph);
    if (graph == NULL) return st_fail(ST_E_MEMORY, "no memory for a tape");
    for (int i = 0; i < 2; i++) {
        const st_dtype dtype = i == 0 ? ST_F32 : ST_F64;
        graph->tapes[i] = (st_tape){graph, resources, options, st_real_kernels_for(resources->isa, dtype), (size_t)st_dtype_size(dtype)};
        graph->tapes[i].options.dtype = dtype;
    }
    graph->call.mode.recording = graph->call.mode.training = options.training;
    graph->arena.host = &resources->host;
    graph->arena.keeps_steps = !options.held; /* st_tape_clear frees a whole step, which the next one needs again */
    graph->devices = context;
    graph->clock = (uint64_t)1 << 32; /* st_value_set_data counts down from the numbers of leaves */
    *tape = st_tape_for(graph->tapes, options.dtype);
    return ST_OK;
}

st_status st_tape_create_shared(st_context *context, st_tape **tape) {
    st_tape_options options;
    st_tape_options_init(&options);
    options.held = options.any = 1;
    const st_status status = st_tape_create(context, &options, tape);
    if (tape != NULL && *tape != NULL) (*tape)->graph->is_shared = 1;
    return status;
}

void st_tape_destroy(st_tape *tape) {
    if (tape == NULL) return;
    st_graph *graph = tape->graph;
    st_tape_clear(tape);
    for (st_value *value = graph->first; value != NULL; value = value->after) {
        if (value->operation != NULL && value->operation->release != NULL) value->operation->release(value);
        st_hooks_free(value);
        st_elements_free(value);
    }
    st_arena_destroy(&graph->arena, st_mirror_free);
    st_release(&tape->resources->host, graph, sizeof *graph);
}

void st_tape_clear(st_tape *tape) {
    if (tape == NULL) return;
    st_call_of(tape)->status = ST_OK;
    /* Newest first, because a value holds its inputs. */
    while (!tape->options.held && tape->graph->last != NULL) st_value_drop(tape->graph->last);
}

void st_tape_at_fork(st_tape *tape, int32_t moment) {
    if (tape == NULL) return;
    if (moment == ST_FORK_PREPARE) {
        st_lock_take(tape->graph, &tape->graph->lock);
        return;
    }
    tape->graph->forks += moment == ST_FORK_CHILD;
    st_lock_leave(&tape->graph->lock, 1);
}

void st_tape_set_training(st_tape *tape, int32_t training) {
    if (tape == NULL) return;
    st_call_mode *mode = &st_call_of(tape)->mode;
    mode->recording = mode->training = training;
}

void st_tape_set_recording(st_tape *tape, int32_t recording) {
    if (tape != NULL) st_call_of(tape)->mode.recording = recording;
}

void st_tape_set_retaining(st_tape *tape, int32_t retaining) {
    if (tape != NULL) st_call_of(tape)->mode.retains = retaining;
}

st_context *st_tape_use_threads_of(st_tape *tape, st_context *context) {
    if (tape == NULL) return NULL;
    st_call *call = st_call_of(tape);
    st_context *const before = call->workers;
    call->workers = context;
    if (context != NULL && !atomic_load_explicit(&tape->graph->borrows_threads, memory_order_relaxed)) tape->graph->borrows_threads = 1;
    return before;
}

int st_tape_takes(const st_tape *tape, st_dtype dtype) {
    if (dtype == ST_F32 || dtype == ST_F64) return dtype == tape->options.dtype || tape->graph->is_shared;
    return st_tensor_dtype_size(dtype) > 0;
}

/* ---- errors ----------------------------------------------------------------------------------------------------------- */

st_status st_tape_status(const st_tape *tape) {
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "tape is NULL; create one with st_tape_create");
    const st_call *call = st_call_of(tape);
    return call->status == ST_OK ? ST_OK : st_message_set(call->status, call->message);
}

static st_value *error_value_of(st_call *call, st_tape *tape) {
    call->error.tape = tape;
    call->error.tensor.resources = tape->resources;
    call->error.is_error = 1;
    return &call->error;
}

st_value *st_error_value(st_tape *tape) { return error_value_of(st_call_of(tape), tape); }

st_value *st_tape_set_error(st_tape *tape, const char *name, st_status status, const char *format, ...) {
    st_call *call = st_call_of(tape);
    if (call->status == ST_OK) {
        const int used = snprintf(call->message, sizeof call->message, "%.100s: ", name);
        va_list arguments;
        va_start(arguments, format);
        vsnprintf(call->message + used, sizeof call->message - (size_t)used, format, arguments);
        va_end(arguments);
        call->status = status;
    }
    return error_value_of(call, tape);
}

st_value *st_tape_adopt_error(st_tape *tape, const char *name, st_status status) {
    char message[ST_MESSAGE_BYTES];
    st_message_copy(message);
    return st_tape_set_error(tape, name, status, "%s", message[0] != '\0' ? message : st_status_name(status));
}

/* ---- inputs ----------------------------------------------------------------------------------------------------------- */

static st_tape *tape_of_inputs(int32_t count, st_value *const *inputs) {
    st_tape *found = NULL;
    for (int32_t i = 0; i < count; i++) {
        const st_value *input = inputs[i];
        if (input == NULL || input->tape == NULL || (found != NULL && input->tape->graph != found->graph)) continue;
        if (input->tensor.dtype == ST_F32 || input->tensor.dtype == ST_F64) return input->tape;
        if (found == NULL) found = input->tape;
    }
    return found;
}

/* The checks that do not concern devices. It is inlined, because small operations spend much of their time here. */
__attribute__((always_inline)) static inline int check_inputs(const char *name, int32_t required, int32_t count, st_value *const *inputs,
                                                              st_tape **tape, st_value **result) {
    *result = NULL;
    *tape = tape_of_inputs(count, inputs);
    if (*tape == NULL) {
        st_fail(ST_E_ARGUMENT, "%s: no input is on a tape; parameters get there by st_tape_use", name);
        return 0;
    }
    st_call *call = st_call_of(*tape);
    *result = error_value_of(call, *tape);
    for (int32_t i = 0; i < count; i++) {
        const st_value *input = inputs[i];
        if (input == NULL && i >= required) continue;
        if (input == NULL)
            st_tape_set_error(*tape, name, ST_E_ARGUMENT, "input %d is NULL; give a value", i);
        else if (input->tape != NULL && input->tape->graph != (*tape)->graph)
            st_tape_set_error(*tape, name, ST_E_ARGUMENT, "input %d is on another tape", i);
        else if (st_is_error_value(input))
            st_tape_set_error(*tape, name, ST_E_STATE, "input %d was made before the tape was cleared", i);
    }
    return call->status == ST_OK;
}

int st_inputs_anywhere(const char *name, int32_t required, int32_t count, st_value *const *inputs, st_tape **tape, st_value **result) {
    return check_inputs(name, required, count, inputs, tape, result);
}

int st_inputs_placed(const char *name, int32_t required, int32_t count, st_value *const *inputs, st_tape **tape, st_value **result) {
    return check_inputs(name, required, count, inputs, tape, result) &&
           (st_device_of(count, inputs) == NULL || st_check_devices(*tape, name, count, inputs));
}

int st_inputs_any(const char *name, int32_t required, int32_t count, st_value *const *inputs, st_tape **tape, st_value **result) {
    return st_inputs_placed(name, required, count, inputs, tape, result) &&
           (st_device_of(count, inputs) == NULL || st_fall_back(*tape, name, count, inputs, 0));
}

int st_inputs_fused(const char *name, int32_t required, int32_t count, st_value *const *inputs, uint32_t indices, st_tape **tape,
                    st_value **result) {
    if (!st_inputs_placed(name, required, count, inputs, tape, result)) return 0;
    const int is_on_cpu = st_device_of(count, inputs) == NULL;
    for (int32_t i = 0; i < count; i++) {
        if (inputs[i] == NULL) continue;
        const st_dtype dtype = inputs[i]->tensor.dtype, own = (*tape)->options.dtype;
        if (dtype != own && !(dtype == ST_I64 && indices >> (i < 31 ? i : 31) & 1)) {
            st_tape_set_error(*tape, name, ST_E_ARGUMENT, "input %d has elements of %s; the tape's are %s", i, st_tensor_dtype_name(dtype),
                              st_dtype_name(own));
            return 0;
        }
        if (is_on_cpu && !st_make_dense(inputs[i])) return 0;
    }
    return 1;
}

int st_inputs_ready(const char *name, int32_t required, int32_t count, st_value *const *inputs, uint32_t indices, st_tape **tape,
                    st_value **result) {
    return st_inputs_fused(name, required, count, inputs, indices, tape, result) &&
           (st_device_of(count, inputs) == NULL || st_fall_back(*tape, name, count, inputs, 1));
}

int32_t st_axis_of(st_tape *tape, const char *name, const st_value *x, int32_t axis) {
    const int32_t counted = axis < 0 ? axis + x->tensor.axes : axis;
    if (counted >= 0 && counted < x->tensor.axes) return counted;
    st_tape_set_error(tape, name, ST_E_ARGUMENT, "axis %d; the value has %d axes", axis, x->tensor.axes);
    return -1;
}

/* ---- memory ----------------------------------------------------------------------------------------------------------- */

/* Leaves the arena's lock, and then returns what the arena has evicted. */
static void unlock_arena(st_graph *graph, int is_taken) {
    st_chunk *evicted = st_arena_take_evicted(&graph->arena);
    st_lock_leave(&graph->lock, is_taken);
    if (evicted != NULL) st_chunks_release(graph->arena.host, evicted);
}

static void *try_alloc(st_graph *graph, size_t size, bool is_reserved) {
    if (size == 0) return NULL;
    const int is_taken = st_lock_take(graph, &graph->lock);
    void *memory = is_reserved ? st_arena_reserve(&graph->arena, size) : st_arena_alloc(&graph->arena, size);
    unlock_arena(graph, is_taken);
    return memory;
}

static void *alloc(st_tape *tape, const char *name, size_t size, bool is_reserved) {
    void *memory = try_alloc(tape->graph, size, is_reserved);
    if (memory == NULL && size > 0) st_tape_set_error(tape, name, ST_E_MEMORY, "no memory for %zu bytes", size);
    return memory;
}

void *st_tape_try_alloc(st_tape *tape, size_t size) { return try_alloc(tape->graph, size, false); }
void *st_tape_alloc(st_tape *tape, const char *name, size_t size) { return alloc(tape, name, size, false); }

void *st_tape_alloc_like(st_tape *tape, const char *name, const st_value *like) {
    return alloc(tape, name, st_bytes_of(like), st_lives_on_device(like));
}

void st_tape_free(st_tape *tape, void *memory) {
    if (memory == NULL) return;
    void *mirror = atomic_load_explicit(st_attachment_of(memory), memory_order_relaxed);
    const bool is_touched = mirror == NULL || st_mirror_was_on_host(memory);
    if (mirror != NULL) st_mirror_free(&tape->resources->host, mirror);
    const int is_taken = st_lock_take(tape->graph, &tape->graph->lock);
    st_arena_free(&tape->graph->arena, memory, is_touched);
    unlock_arena(tape->graph, is_taken);
}

void st_tape_trim_arena(st_tape *tape) {
    const int is_taken = st_lock_take(tape->graph, &tape->graph->lock);
    st_arena_trim(&tape->graph->arena);
    unlock_arena(tape->graph, is_taken);
}

/* ---- threads ---------------------------------------------------------------------------------------------------------- */

/* The approximate CPU cycles of one chunk of st_tape_parallel_for. Less work than this is not worth waking a thread for. */
enum { PIECE_CYCLES = 1 << 15 };

typedef struct shared {
    size_t count, piece;
    void (*run)(void *argument, size_t first, size_t end);
    void *argument;
} shared;

static void run_piece(void *argument, int64_t item, int32_t worker) {
    const shared *all = argument;
    (void)worker;
    const size_t first = (size_t)item * all->piece, end = first + all->piece;
    all->run(all->argument, first, end < all->count ? end : all->count);
}

void st_tape_parallel_for(const st_tape *tape, size_t count, double cost, void (*run)(void *argument, size_t first, size_t end),
                          void *argument) {
    size_t piece = (size_t)(PIECE_CYCLES / cost) + 1;
    if (count == 0) return;
    shared all = {.count = count, .piece = piece, .run = run, .argument = argument};
    st_resources_run(st_tape_workers(tape), (int64_t)((count + piece - 1) / piece), run_piece, &all);
}

int st_multiply(st_tape *tape, const char *name, const st_product *product) {
    const st_resources *workers = st_tape_workers(tape);
    const size_t bytes = st_product_workspace(workers, workers->threads, product);
    void *workspace = st_tape_alloc(tape, name, bytes);
    if (workspace == NULL && bytes > 0) return 0;
    st_product_run(workers, workers->threads, product, workspace);
    st_tape_free(tape, workspace);
    return 1;
}
