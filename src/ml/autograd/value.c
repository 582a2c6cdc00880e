/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* value.c - creates, records, reads and frees values. */
#include "autograd/device/mirror.h"
#include "autograd/device/placement.h"
#include "autograd/pass.h"
#include "autograd/storage.h"
#include "base/fp_env.h"
#include "spiraltorch/gradient_callbacks.h"

/* ---- references ------------------------------------------------------------------------------------------------------- */

/* Drops a reference. If it was the last, prepends the value to *ended. */
static void drop_reference(st_value *value, st_value **ended) {
    if (value == NULL || value->tape == NULL || value->is_error) return;
    if (atomic_fetch_sub_explicit(&value->holders, 1, memory_order_acq_rel) > 1) return;

    /* Unlink the value from the tape's list, which shared tapes do not keep. `after` then links the list of ended values. */
    st_graph *graph = value->tape->graph;
    if (!graph->is_shared) {
        *(value->before != NULL ? &value->before->after : &graph->first) = value->after;
        *(value->after != NULL ? &value->after->before : &graph->last) = value->before;
    }
    value->after = *ended;
    *ended = value;
}

/* Frees what a value keeps for its backward pass, and drops its references to its inputs. Inputs that die are prepended to *ended. */
static void free_record(st_value *value, st_value **ended) {
    if (value->operation != NULL && value->operation->release != NULL) value->operation->release(value);
    value->operation = NULL;
    st_tape_free(value->tape, value->kept);
    value->kept = NULL;

    if (value->keeps_weight) value->inputs[1]->keepers--;
    value->keeps_weight = 0;
    for (int32_t i = 0; i < value->input_count; i++) drop_reference(value->inputs[i], ended);
    value->input_count = 0;
    if (value->inputs != value->few) st_tape_free(value->tape, value->inputs);
    value->inputs = value->few;
}

/* Frees a list of values, and the inputs that only they held. It does not recurse, because chains may be long. */
static void free_values(st_value *ended) {
    while (ended != NULL) {
        st_value *value = ended;
        ended = value->after;
        free_record(value, &ended);
        drop_reference(value->successor, &ended);
        st_hooks_free(value);
        st_elements_free(value);
        st_gradient_free(value);
        st_tape_free(value->tape, value->touched);
        st_tape_free(value->tape, value);
    }
}

void st_value_drop(st_value *value) {
    st_value *ended = NULL;
    drop_reference(value, &ended);
    free_values(ended);
}

void st_value_hold(st_value *value) {
    if (value != NULL && !value->is_temporary) st_value_retain(value);
}

void st_value_release(st_value *value) {
    if (value != NULL && !value->is_temporary) st_value_drop(value);
}

int st_value_pin(st_value *value) {
    int32_t pins = atomic_load(&value->pins);
    while (pins > 0 && !atomic_compare_exchange_weak(&value->pins, &pins, pins + 1)) continue;
    return pins > 0;
}

void st_value_unpin(st_value *value, int spends) {
    const int32_t leaving = 1 + (spends && !atomic_exchange(&value->is_spent, 1)); /* the caller's pin, and once, the value's own */
    if (atomic_fetch_sub(&value->pins, leaving) > leaving) return;

    st_value *ended = NULL;
    free_record(value, &ended);
    free_values(ended);
}

static void add_temporary(st_call *call, st_value *value) {
    value->is_temporary = 1;
    value->next_temporary = call->temporaries;
    call->temporaries = value;
}

st_scope st_scope_open(const st_tape *tape) {
    st_call *call = st_call_of(tape);
    const st_scope scope = {call->temporaries, call->mode.collects};
    call->mode.collects = tape->options.held;
    return scope;
}

void st_scope_close(const st_tape *tape, st_scope scope) {
    st_call *call = st_call_of(tape);
    call->mode.collects = scope.collected;
    while (call->temporaries != scope.outer) {
        st_value *value = call->temporaries;
        call->temporaries = value->next_temporary;
        value->is_temporary = 0;
        st_value_drop(value);
    }
}

st_value *st_scope_return(const st_tape *tape, st_scope scope, st_value *result) {
    st_call *call = st_call_of(tape);
    const int is_kept = result->is_temporary != 0;
    if (is_kept) st_value_retain(result);
    st_scope_close(tape, scope);
    if (is_kept && call->mode.collects) add_temporary(call, result);
    return result;
}

/* ---- new values ------------------------------------------------------------------------------------------------------- */

void st_shape_tensor(st_tensor *tensor, const st_resources *resources, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements) {
    *tensor = (st_tensor){.resources = resources,
                          .elements = elements,
                          .data = dtype == ST_F32 ? elements : NULL,
                          .dtype = dtype,
                          .axes = axes,
                          .rows = 1,
                          .cols = axes > 0 ? (size_t)shape[axes - 1] : 1};
    for (int32_t axis = 0; axis < axes; axis++) {
        tensor->shape[axis] = shape[axis];
        if (axis < axes - 1) tensor->rows *= (size_t)shape[axis];
    }
    tensor->row_stride = tensor->cols;
}

st_value *st_new_value(st_tape *tape, const char *name, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements) {
    st_graph *graph = tape->graph;
    st_call *call = st_call_of(tape);
    st_value *value = st_tape_alloc(tape, name, sizeof *value);
    if (value == NULL) return NULL;

    *value = (st_value){.tape = st_tape_for(tape, dtype), .number = st_tape_tick(tape), .holders = 1, .inputs = value->few, .pins = 1};
    st_shape_tensor(&value->tensor, tape->resources, dtype, axes, shape, elements);
    if (call->mode.collects) add_temporary(call, value);

    if (graph->is_shared) return value;
    value->before = graph->last;
    *(graph->last != NULL ? &graph->last->after : &graph->first) = value;
    graph->last = value;
    return value;
}

int st_connect(st_value *value, const st_operation *operation, int32_t count, st_value *const *inputs, int records) {
    int wants = 0;
    while (count > 0 && inputs[count - 1] == NULL) count--;
    for (int32_t i = 0; i < count; i++) wants |= inputs[i] != NULL && inputs[i]->wants_gradient;
    const int is_differentiable = operation->back != NULL || operation->rule != NULL || operation->step != NULL;
    wants = wants && records && is_differentiable && st_has_gradient(value->tensor.dtype);

    if (wants || !value->tape->options.held) {                     /* otherwise, nothing will read the inputs again */
        const size_t bytes = (size_t)count * (sizeof(void *) + 1); /* a pointer and a `tracked` flag per input */
        st_value **list = count > ST_FEW_INPUTS ? st_tape_alloc(value->tape, operation->name, bytes) : value->few;
        if (list == NULL) return 0;
        uint8_t *tracked = count > ST_FEW_INPUTS ? (uint8_t *)(list + count) : value->few_tracked;
        for (int32_t i = 0; i < count; i++) {
            st_value_retain(list[i] = inputs[i]);
            tracked[i] = inputs[i] != NULL && inputs[i]->wants_gradient;
        }
        value->inputs = list;
        value->input_count = count;
    }

    value->operation = operation;
    value->wants_gradient = value->has_history = (int8_t)wants;
    return 1;
}

st_value *st_record_on(st_accelerator *device, st_tape *tape, const st_operation *operation, int32_t count, st_value *const *inputs,
                       st_dtype dtype, int32_t axes, const int64_t *shape) {
    int64_t elements = 0;
    if (dtype == 0) dtype = tape->options.dtype;
    const int64_t size = st_tensor_dtype_size(dtype);
    if (size == 0) return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "dtype %d is not a dtype of tensors", dtype);
    if (st_shape_check("result", axes, shape, size, &elements) != ST_OK) return st_tape_adopt_error(tape, operation->name, ST_E_ARGUMENT);

    st_value *value = st_new_value(tape, operation->name, dtype, axes, shape, NULL);
    if (value == NULL) return st_error_value(tape);
    value->device = device;
    value->owned = st_tape_alloc_like(tape, operation->name, value);
    st_point_tensor(&value->tensor, value->owned);
    if ((value->owned == NULL && elements > 0) || !st_connect(value, operation, count, inputs, st_call_of(tape)->mode.recording))
        return st_abandon_result(value);

    if (!value->wants_gradient) return value;

    /* The backward pass may read the result and the inputs, so in-place writes must preserve their elements. */
    atomic_store_explicit(&value->is_saved, 1, memory_order_relaxed);
    for (int32_t i = 0; i < value->input_count; i++) st_mark_saved(value->inputs[i]);
    return value;
}

st_value *st_record(st_tape *tape, const st_operation *operation, int32_t count, st_value *const *inputs, st_dtype dtype, int32_t axes,
                    const int64_t *shape) {
    return st_record_on(st_device_of(count, inputs), tape, operation, count, inputs, dtype, axes, shape);
}

st_value *st_finish(st_value *value) {
    const st_tape_options *options = &value->tape->options;
    if (options->rewrite != NULL && value->tensor.data != NULL)
        options->rewrite(options->user, (int64_t)st_count_of(value), value->tensor.data);
    return value;
}

static const st_operation input_operation = {.name = "input"};

static st_value *input(st_tape *tape, const char *name, const st_tensor *tensor, int variable) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) {
        st_fail(ST_E_ARGUMENT, "%s: tape is NULL; create one with st_tape_create", name);
        return NULL;
    }
    if (tensor == NULL) return st_tape_set_error(tape, name, ST_E_ARGUMENT, "tensor is NULL; give a tensor");
    if (st_tape_failed(tape)) return st_error_value(tape);

    const st_dtype dtype = tensor->dtype;
    const st_dtype made = dtype == ST_F32 ? tape->options.dtype : dtype; /* an f64 tape widens f32 tensors */
    if (!st_tape_takes(tape, made))
        return st_tape_set_error(tape, name, ST_E_ARGUMENT, "the tensor has elements of f64; the tape calculates in f32");
    if (variable && !st_has_gradient(dtype)) return st_tape_set_error(tape, name, ST_E_ARGUMENT, "integers have no gradient");

    /* A contiguous tensor of the right dtype is used without a copy. Any other is f32, and is copied. */
    st_value *value;
    if (made == dtype && (tensor->row_stride == tensor->cols || tensor->rows <= 1)) {
        value = st_new_value(tape, name, made, tensor->axes, tensor->shape, tensor->elements);
        if (value == NULL) return st_error_value(tape);
    } else {
        value = st_record(tape, &input_operation, 0, NULL, made, tensor->axes, tensor->shape);
        if (st_is_error_value(value)) return value;
        for (size_t row = 0; row < tensor->rows; row++)
            for (size_t col = 0; col < tensor->cols; col++) {
                const float number = tensor->data[row * tensor->row_stride + col];
                if (made == ST_F64)
                    ((double *)value->tensor.elements)[row * tensor->cols + col] = (double)number;
                else
                    value->tensor.data[row * tensor->cols + col] = number;
            }
    }

    value->operation = NULL;
    value->wants_gradient = variable != 0;
    return value;
}

st_value *st_tape_input(st_tape *tape, const st_tensor *tensor) { return input(tape, "input", tensor, 0); }
st_value *st_tape_variable(st_tape *tape, const st_tensor *tensor) { return input(tape, "variable", tensor, 1); }

static st_value *space(st_accelerator *device, st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape, int32_t variable) {
    if (tape == NULL || st_tape_failed(tape)) return tape == NULL ? NULL : st_error_value(tape);
    if (dtype != 0 && (!st_tape_takes(tape, dtype) || (variable && !st_has_gradient(dtype))))
        return st_tape_set_error(tape, "space", ST_E_ARGUMENT, "dtype %d; the tape has %s, and integers without a gradient", dtype,
                                 st_dtype_name(tape->options.dtype));

    st_value *value = st_record_on(device, tape, &input_operation, 0, NULL, dtype, axes, shape);
    if (st_is_error_value(value)) return value;
    value->operation = NULL;
    value->wants_gradient = variable != 0;
    return value;
}

st_value *st_tape_space(st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape, int32_t variable) {
    ST_PLAIN_FLOATS;
    return space(NULL, tape, dtype, axes, shape, variable);
}

st_value *st_space_on(st_accelerator *device, st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape) {
    return space(device, tape, dtype, axes, shape, 0);
}

st_value *st_tape_number(st_tape *tape, double number) {
    ST_PLAIN_FLOATS;
    if (tape == NULL || st_tape_failed(tape)) return tape == NULL ? NULL : st_error_value(tape);
    st_value *value = st_record(tape, &input_operation, 0, NULL, 0, 0, NULL);
    if (!st_is_error_value(value)) tape->kernels->fill(1, number, value->tensor.elements, 0);
    return value;
}

static void back_use(st_value *value) { st_gradient_pass(value, value->inputs[0]); }
static st_value *use_rule(st_value *y, st_value *dy, int32_t input) { return (void)y, (void)input, dy; }
static const st_operation use_operation = {.name = "use", .back = back_use, .rule = use_rule, .is_placed = 1};

st_value *st_tape_use(st_tape *tape, st_value *parameter) {
    ST_PLAIN_FLOATS;
    if (tape == NULL || parameter == NULL) {
        st_fail(ST_E_ARGUMENT, "use: the %s is NULL", tape == NULL ? "tape" : "parameter");
        return tape == NULL ? NULL : st_tape_set_error(tape, "use", ST_E_ARGUMENT, "the parameter is NULL");
    }
    if (st_tape_failed(tape)) return st_error_value(tape);
    if (parameter->tape != NULL) return parameter; /* it is on a tape already */

    const st_tensor *tensor = &parameter->tensor;
    if (!st_tape_takes(tape, tensor->dtype))
        return st_tape_set_error(tape, "use", ST_E_ARGUMENT, "the parameter has elements of %s; the tape's are %s",
                                 st_dtype_name(tensor->dtype), st_dtype_name(tape->options.dtype));
    if (parameter->device != NULL && tape->options.rewrite != NULL)
        return st_tape_set_error(tape, "use", ST_E_UNSUPPORTED, ST_REWRITE_ON_DEVICE);

    st_value *value = st_new_value(tape, "use", tensor->dtype, tensor->axes, tensor->shape, tensor->elements);
    if (value == NULL) return st_error_value(tape);
    value->device = parameter->device;
    st_connect(value, &use_operation, 1, &parameter, st_call_of(tape)->mode.recording);
    return value;
}

st_status st_value_redirect(st_value *value, st_value *original) {
    if (value == NULL || original == NULL || value->tape == NULL || original->tape == NULL || value->tape->graph != original->tape->graph)
        return st_fail(ST_E_ARGUMENT, "value and original are not on one tape");
    if (!value->wants_gradient || !original->wants_gradient || original->number >= value->number)
        return st_fail(ST_E_ARGUMENT, "value and original must require a gradient, and original must be the older one");
    if (value->tensor.dtype != original->tensor.dtype || value->device != original->device || !st_same_shape(value, original))
        return st_fail(ST_E_ARGUMENT, "original has another shape, dtype or device than value");
    if (value->pins > 1) return st_fail(ST_E_ARGUMENT, "a backward pass is running through value");

    st_value_retain(original); /* the old record may have the only reference */
    st_value *ended = NULL;
    free_record(value, &ended);
    free_values(ended);
    st_connect(value, &use_operation, 1, &original, 1);
    st_value_drop(original);
    value->reads = ST_READS_SOME;
    value->pins = 1;
    value->is_spent = 0;
    value->is_lasting = 1;
    return ST_OK;
}

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

st_status st_value_check(const st_value *value) {
    if (value == NULL) return st_fail(ST_E_ARGUMENT, "value is NULL; the first operation had no tape");
    if (value->tape == NULL) return ST_OK;
    if (st_tape_failed(value->tape)) return st_tape_status(value->tape);
    return st_is_error_value(value) ? st_fail(ST_E_STATE, "value was made before the tape was cleared") : ST_OK;
}

st_status st_value_read(const st_value *value, const st_tensor **tensor) {
    if (tensor == NULL) return st_fail(ST_E_ARGUMENT, "tensor is NULL; give the address of a pointer");
    st_status status = st_value_check(value);
    if (status == ST_OK && value->device != NULL) status = st_mirror_fetch(st_block_of(value));
    /* Casting away const is safe: this only fills the cached contiguous copy of a strided view. */
    if (status == ST_OK && !st_make_dense((st_value *)(uintptr_t)value)) status = st_tape_status(value->tape);
    *tensor = status == ST_OK ? &value->tensor : NULL;
    return status;
}

st_status st_value_number(const st_value *value, double *number) {
    ST_PLAIN_FLOATS;
    if (number == NULL) return st_fail(ST_E_ARGUMENT, "number is NULL; give the address of a double");
    st_status status = st_value_check(value);
    if (status != ST_OK) return status;
    if (st_count_of(value) != 1)
        return st_fail(ST_E_ARGUMENT, "the tensor has %zu elements, so it is not a single number", st_count_of(value));
    if (st_is_complex_dtype(value->tensor.dtype)) return st_fail(ST_E_ARGUMENT, "value is complex; read it with st_value_read");

    if (value->device != NULL && (status = st_mirror_fetch(st_block_of(value))) != ST_OK) return status;
    *number = st_load_number(value->tensor.dtype, value->tensor.elements);
    return ST_OK;
}

int32_t st_value_wants_gradient(const st_value *value) { return value != NULL && value->wants_gradient; }

int32_t st_value_is_leaf(const st_value *value) {
    if (value == NULL || value->has_history) return 0;
    /* On a tape with the `held` option, a result without a gradient keeps no record of its inputs. */
    return value->operation == NULL || (value->tape->options.held && value->operation->release == NULL);
}

st_status st_value_want_gradient(st_value *value, int32_t wanted) {
    const st_status status = st_value_check(value);
    if (status != ST_OK) return status;
    if (!st_value_is_leaf(value))
        return st_fail(ST_E_ARGUMENT, "value was made by an operation, which decides whether it has a gradient; detach it first");
    if (wanted && !st_has_gradient(value->tensor.dtype)) return st_fail(ST_E_ARGUMENT, "value has an integer dtype, which has no gradient");

    value->operation = NULL; /* a leaf that an unrecorded operation produced becomes a plain input or variable */
    if (value->wants_gradient) value->was_variable = 1;
    value->wants_gradient = wanted != 0;
    return ST_OK;
}
