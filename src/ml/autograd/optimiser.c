/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* optimiser.c - optimizer steps (SGD, Adam and its variants, Adadelta) and gradient clipping. */
#include "autograd/optimiser.h"

#include <math.h>

#include "autograd/device/mirror.h"
#include "autograd/locks.h"
#include "autograd/pass.h"
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"

/* Default hyperparameters. */
static const double ADAM_RATE = 1e-3;        /* the learning rate of Adam and its variants */
static const double SGD_RATE = 1e-2;         /* the learning rate of SGD; that of Adadelta is 1 */
static const double MOMENTUM = 0.9;          /* SGD's momentum, and Adam's beta1 */
static const double ADAM_BETA2 = 0.999;      /* the decay of Adam's mean squared gradient */
static const double ADADELTA_RHO = 0.9;      /* the decay of Adadelta's mean squares */
static const double ADAM_EPSILON = 1e-8;     /* keeps Adam's divisor above 0 */
static const double ADADELTA_EPSILON = 1e-6; /* the same for Adadelta */
static const double ADAMW_DECAY = 1e-2;      /* AdamW's weight decay; the other optimizers have none */

void st_optimiser_options_init(st_optimiser_options *options, int32_t kind) {
    if (options == NULL) return;

    const int adam = kind == ST_OPTIMISER_ADAM || kind == ST_OPTIMISER_ADAMW || kind == ST_OPTIMISER_SPARSE_ADAM;
    const int delta = kind == ST_OPTIMISER_ADADELTA;
    *options = (st_optimiser_options){.struct_size = sizeof *options,
                                      .kind = kind,
                                      .rate = adam    ? ADAM_RATE
                                              : delta ? 1
                                                      : SGD_RATE,
                                      .momentum = MOMENTUM,
                                      .memory = delta ? ADADELTA_RHO : ADAM_BETA2,
                                      .epsilon = delta ? ADADELTA_EPSILON : ADAM_EPSILON,
                                      .weight_decay = kind == ST_OPTIMISER_ADAMW ? ADAMW_DECAY : 0};
}

static st_status check_rate(double rate) {
    return rate >= 0 && isfinite(rate) ? ST_OK : st_fail(ST_E_ARGUMENT, "rate: %g; it must be finite and at least 0", rate);
}

st_status st_optimiser_check(const st_optimiser_options *options) {
    if (ST_CHECK_INITIALIZED(st_optimiser_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    if (options->kind < ST_OPTIMISER_PLAIN || options->kind > ST_OPTIMISER_ADADELTA)
        return st_fail(ST_E_ARGUMENT, "options.kind: %d is not a valid ST_OPTIMISER_...", options->kind);
    if (!(options->momentum >= 0 && options->momentum < 1))
        return st_fail(ST_E_ARGUMENT, "options.momentum: %g; it must be in [0, 1)", options->momentum);
    if (!(options->memory >= 0 && options->memory < 1))
        return st_fail(ST_E_ARGUMENT, "options.memory: %g; it must be in [0, 1)", options->memory);
    if (!(options->epsilon >= 0)) return st_fail(ST_E_ARGUMENT, "options.epsilon: %g; it must be at least 0", options->epsilon);
    if (!(options->weight_decay >= 0))
        return st_fail(ST_E_ARGUMENT, "options.weight_decay: %g; it must be at least 0", options->weight_decay);
    if (!(options->largest_norm >= 0))
        return st_fail(ST_E_ARGUMENT, "options.largest_norm: %g; it must be at least 0", options->largest_norm);
    return check_rate(options->rate);
}

static st_status create(const st_resources *resources, const st_model *model, const st_optimiser_options *options,
                        st_optimiser **optimiser) {
    const st_status status = st_optimiser_check(options);
    if (status != ST_OK) return status;

    *optimiser = st_allocate_zeroed(&resources->host, sizeof **optimiser);
    if (*optimiser == NULL) return st_fail(ST_E_MEMORY, "no memory for an optimizer");
    (*optimiser)->resources = resources;
    (*optimiser)->model = model;
    (*optimiser)->options = *options;
    return ST_OK;
}

st_status st_optimiser_create(st_model *model, const st_optimiser_options *options, st_optimiser **optimiser) {
    ST_PLAIN_FLOATS;
    if (optimiser == NULL) return st_fail(ST_E_ARGUMENT, "optimiser is NULL; give the address of a pointer");
    *optimiser = NULL;
    if (model == NULL) return st_fail(ST_E_ARGUMENT, "model is NULL; create one with st_model_create");
    return create(model->resources, model, options, optimiser);
}

void st_optimiser_destroy(st_optimiser *optimiser) {
    if (optimiser == NULL) return;

    const st_host *host = &optimiser->resources->host;
    for (size_t i = 0; i < optimiser->count; i++) {
        if (optimiser->model == NULL) st_value_release(optimiser->memories[i].value); /* st_optimiser_create_for took a reference */
        st_remembered_close(optimiser, &optimiser->memories[i]);
    }
    if (optimiser->memories != NULL) st_release(host, optimiser->memories, optimiser->bytes);
    st_release(host, optimiser, sizeof *optimiser);
}

st_status st_optimiser_set_rate(st_optimiser *optimiser, double rate) {
    ST_PLAIN_FLOATS;
    if (optimiser == NULL) return st_fail(ST_E_ARGUMENT, "optimiser is NULL; create one with st_optimiser_create");
    const st_status status = check_rate(rate);
    if (status == ST_OK) optimiser->options.rate = rate;
    return status;
}

static int is_descent(int32_t kind) { return kind == ST_OPTIMISER_PLAIN || kind == ST_OPTIMISER_MOMENTUM; }

st_status st_optimiser_set_options(st_optimiser *optimiser, const st_optimiser_options *options) {
    ST_PLAIN_FLOATS;
    if (optimiser == NULL) return st_fail(ST_E_ARGUMENT, "optimiser is NULL; create one with st_optimiser_create");
    const st_status status = st_optimiser_check(options);
    if (status != ST_OK) return status;

    const int32_t kind = optimiser->options.kind;
    if (options->kind != kind && !(is_descent(options->kind) && is_descent(kind)))
        return st_fail(ST_E_ARGUMENT, "options.kind: %d; the optimizer's kind is %d, and cannot change", options->kind, kind);
    optimiser->options = *options;
    return ST_OK;
}

/* ---- optimizer state -------------------------------------------------------------------------------------------------- */

static st_status add_value(st_optimiser *optimiser, st_value *value) {
    void *list = optimiser->memories;
    const st_status status = st_grow(&optimiser->resources->host, &list, &optimiser->bytes, (optimiser->count + 1) * sizeof(st_remembered));
    optimiser->memories = list;
    if (status == ST_OK) optimiser->memories[optimiser->count++] = (st_remembered){.value = value};
    return status;
}

st_status st_optimiser_join(st_optimiser *optimiser) {
    st_status status = ST_OK;
    while (optimiser->model != NULL && optimiser->count < optimiser->model->count && status == ST_OK)
        status = add_value(optimiser, &optimiser->model->parameters[optimiser->count]->value);
    return status;
}

/* The kernels exist for f32 and f64. Integers pass, because they never have a gradient. */
static st_status check_dtypes(int64_t count, st_value *const *values) {
    for (int64_t i = 0; i < count; i++) {
        const st_dtype dtype = values[i]->tensor.dtype;
        if (st_has_gradient(dtype) && dtype != ST_F32 && dtype != ST_F64)
            return st_fail(ST_E_ARGUMENT, "values: number %lld has elements of %s; convert it to f32 or f64", (long long)i,
                           st_tensor_dtype_name(dtype));
    }
    return ST_OK;
}

st_status st_optimiser_create_for(int64_t count, st_value *const *values, const st_optimiser_options *options, st_optimiser **optimiser) {
    ST_PLAIN_FLOATS;
    if (optimiser == NULL) return st_fail(ST_E_ARGUMENT, "optimiser is NULL; give the address of a pointer");
    *optimiser = NULL;
    if (count < 1 || values == NULL) return st_fail(ST_E_ARGUMENT, "values: the list is empty; pass at least one value to optimize");

    for (int64_t i = 0; i < count; i++)
        if (values[i] == NULL || (values[i]->tape != NULL && (st_is_error_value(values[i]) || !st_value_is_leaf(values[i]))))
            return st_fail(ST_E_ARGUMENT, "values: number %lld was made by an operation; give parameters and variables", (long long)i);

    st_status status = check_dtypes(count, values);
    if (status == ST_OK) status = create(values[0]->tensor.resources, NULL, options, optimiser);
    if (*optimiser == NULL) return status;

    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        status = add_value(*optimiser, values[i]);
        if (status == ST_OK) st_value_hold(values[i]);
    }

    if (status == ST_OK) return status;
    st_optimiser_destroy(*optimiser);
    *optimiser = NULL;
    return status;
}

int32_t st_optimiser_tensors(int32_t kind) { return kind == ST_OPTIMISER_PLAIN ? 0 : kind == ST_OPTIMISER_MOMENTUM ? 1 : 2; }

/* Allocates a state tensor of zeros, with a parameter's shape and dtype, which the optimizer owns. Returns 0 if memory runs out. */
static int open_tensor(const st_host *host, const st_value *value, st_tensor *tensor) {
    const size_t bytes = st_count_of(value) * (size_t)st_dtype_size(value->tensor.dtype);
    void *elements = st_block_allocate(host, value);
    if (elements == NULL && bytes > 0) return 0;

    *tensor = value->tensor;
    st_point_tensor(tensor, elements);
    tensor->owned = bytes;
    return 1;
}

st_status st_remembered_open(const st_optimiser *optimiser, st_remembered *memory) {
    const st_host *host = &optimiser->resources->host;
    const int32_t wanted = st_optimiser_tensors(optimiser->options.kind);
    if ((wanted < 1 || open_tensor(host, memory->value, &memory->mean)) &&
        (wanted < 2 || open_tensor(host, memory->value, &memory->square)))
        return ST_OK;

    st_remembered_close(optimiser, memory);
    return st_fail(ST_E_MEMORY, "no memory for the optimizer state of %zu elements", st_count_of(memory->value));
}

void st_remembered_close(const st_optimiser *optimiser, st_remembered *memory) {
    const st_host *host = &optimiser->resources->host;
    st_tensor *const tensors[] = {&memory->mean, &memory->square};
    for (int i = 0; i < 2; i++) {
        if (memory->shared[i] == NULL) st_block_release(host, tensors[i]->elements, tensors[i]->owned);
        st_value_release(memory->shared[i]);
        memory->shared[i] = NULL;
        tensors[i]->elements = NULL;
    }
}

void *st_remembered_block(const st_remembered *memory, int32_t which) {
    const st_value *shared = memory->shared[which];
    if (shared != NULL) return shared->device != NULL ? st_block_of(shared) : NULL;
    return which == 0 ? memory->mean.elements : memory->square.elements;
}

/* ---- steps ------------------------------------------------------------------------------------------------------------ */

/* The number of elements that one work item updates. */
enum { PIECE = 1 << 14 };

typedef struct one_step {
    const st_optimiser *optimiser;
    const st_real_kernels *kernels;
    st_value *value;
    const st_remembered *of;
    st_adam adam;
    size_t count, size;
} one_step;

/* Updates `count` elements of a parameter and of its state, from element `first` on. */
static void move(const one_step *s, size_t first, size_t count) {
    const st_optimiser_options *options = &s->optimiser->options;
    const size_t at = first * s->size;
    char *weights = (char *)s->value->tensor.elements + at;
    char *gradient = (char *)s->value->gradient.elements + at;
    char *mean = s->of->mean.elements != NULL && options->kind != ST_OPTIMISER_PLAIN ? (char *)s->of->mean.elements + at : NULL;

    if (is_descent(options->kind))
        s->kernels->descend(count, options->rate, options->momentum, options->weight_decay, options->nesterov, s->of->steps == 1, weights,
                            gradient, mean);
    else if (options->kind == ST_OPTIMISER_ADADELTA)
        s->kernels->adadelta(count, options->rate, options->memory, s->adam.memory_complement, options->epsilon, options->weight_decay,
                             weights, gradient, mean, (char *)s->of->square.elements + at);
    else
        s->kernels->adam(count, &s->adam, weights, gradient, mean, (char *)s->of->square.elements + at);
}

static void move_piece(void *argument, int64_t piece, int32_t worker) {
    const one_step *s = argument;
    const size_t first = (size_t)piece * PIECE;
    (void)worker;
    move(s, first, s->count - first < PIECE ? s->count - first : PIECE);
}

/* Updates one work item's share of the rows that a sparse gradient has touched. */
static void move_rows(void *argument, int64_t piece, int32_t worker) {
    const one_step *s = argument;
    const size_t cols = s->value->tensor.cols;
    const size_t rows = (size_t)s->value->touched->count;
    const size_t each = PIECE / cols + 1; /* rows per work item */
    const size_t first = (size_t)piece * each;
    const size_t end = rows - first < each ? rows : first + each;
    (void)worker;
    for (size_t i = first; i < end; i++) move(s, (size_t)s->value->touched->rows[i] * cols, cols);
}

/* A gradient on a GPU is dense, so the rows that were used are recognized by their elements. */
static void move_nonzero_rows(const one_step *s) {
    const size_t cols = s->value->tensor.cols;
    for (size_t first = 0; first < s->count; first += cols)
        if (s->kernels->squares(cols, (const char *)s->value->gradient.elements + first * s->size) != 0) move(s, first, cols);
}

/*
 * Whether a step may skip the rows that a sparse gradient has not touched. SGD without momentum or weight decay would not change them, and
 * sparse Adam skips them by definition.
 */
static int skips_untouched_rows(const st_optimiser_options *options) {
    return (options->kind == ST_OPTIMISER_PLAIN && options->weight_decay == 0) || options->kind == ST_OPTIMISER_SPARSE_ADAM;
}

/* Multiplies a gradient by a factor, on the host. Of a sparse gradient, only the touched rows are multiplied. */
static void scale_on_host(const st_real_kernels *kernels, const st_value *value, double factor) {
    const size_t cols = value->tensor.cols;
    const size_t size = (size_t)st_dtype_size(value->tensor.dtype);
    const int some = value->gradient_state == ST_SOME_ROWS;
    const int64_t runs = some ? value->touched->count : 1;
    for (int64_t i = 0; i < runs; i++) {
        char *numbers = (char *)value->gradient.elements + (some ? (size_t)value->touched->rows[i] * cols * size : 0);
        kernels->shrink(some ? cols : st_count_of(value), factor, numbers);
    }
}

static st_status scale_gradient(st_value *value, double factor) {
    if (value->device != NULL) {
        st_status status = st_device_scale_gradient(value, factor);
        /* If the device has no kernel, download the gradient and scale it on the host. */
        if (status != ST_E_UNSUPPORTED || (status = st_mirror_claim(value->gradient.elements, 1)) != ST_OK) return status;
    }
    scale_on_host(st_real_kernels_for(value->tensor.resources->isa, value->tensor.dtype), value, factor);
    return ST_OK;
}

static double squares_of(const st_real_kernels *kernels, const st_value *value) {
    const size_t cols = value->tensor.cols;
    const size_t size = (size_t)st_dtype_size(value->tensor.dtype);
    double sum = 0;
    if (value->gradient_state == ST_WHOLE_GRADIENT) return kernels->squares(st_count_of(value), value->gradient.elements);

    for (int64_t i = 0; value->gradient_state == ST_SOME_ROWS && i < value->touched->count; i++)
        sum += kernels->squares(cols, (const char *)value->gradient.elements + (size_t)value->touched->rows[i] * cols * size);
    return sum;
}

static st_value *value_at(const void *first, size_t step, size_t number) {
    return *(st_value *const *)(const void *)((const char *)first + number * step);
}

/*
 * Gradient clipping: scales the gradients of `count` values so that their joint Euclidean norm is at most `largest`. The pointers to the
 * values start at `first`, and are `step` bytes apart. Sets *norm to the norm before clipping.
 */
static st_status limit_norm(size_t count, const void *first, size_t step, double largest, double *norm) {
    st_gradient_sum squares = {.formula = "a"};
    for (size_t i = 0; i < count; i++) {
        st_value *value = value_at(first, step, i);
        ST_LOCK_VALUE(value);
        if (squares.status == ST_OK) squares.status = st_gradient_refresh(value);
        if (!st_gradient_sum_add(&squares, value))
            squares.total += squares_of(st_real_kernels_for(value->tensor.resources->isa, value->tensor.dtype), value);
    }
    st_status status = st_gradient_sum_finish(&squares);
    *norm = sqrt(squares.total);

    static const double NORM_EPSILON = 1e-6; /* avoids a division by 0 */
    const double factor = largest / (*norm + NORM_EPSILON);
    /* The negated comparison also lets a NaN factor through, so that a NaN norm spreads to all gradients. */
    for (size_t i = 0; !(factor >= 1) && i < count && status == ST_OK; i++) {
        st_value *value = value_at(first, step, i);
        ST_LOCK_VALUE(value);
        if (value->gradient_state == ST_NO_GRADIENT) continue;
        status = scale_gradient(value, factor);
        if (status == ST_OK) status = st_gradient_publish(value);
    }
    return status;
}

st_status st_gradients_limit(int64_t count, st_value *const *values, double largest_norm, double *norm) {
    ST_PLAIN_FLOATS;
    if (count < 0 || (count > 0 && values == NULL)) return st_fail(ST_E_ARGUMENT, "values is NULL; give parameters and variables");
    if (!(largest_norm >= 0)) return st_fail(ST_E_ARGUMENT, "largest_norm: %g; it must be at least 0", largest_norm);
    for (int64_t i = 0; i < count; i++)
        if (values[i] == NULL || (values[i]->tape != NULL && st_is_error_value(values[i])))
            return st_fail(ST_E_ARGUMENT, "values: item %lld is not a parameter or variable", (long long)i);

    double found = 0;
    st_status status = check_dtypes(count, values);
    if (status == ST_OK) status = limit_norm((size_t)count, values, sizeof(void *), largest_norm, &found);
    if (status == ST_OK && norm != NULL) *norm = found;
    return status;
}

static st_status step_on_host(const st_optimiser *optimiser, st_remembered *of) {
    st_value *value = of->value;
    const st_optimiser_options *options = &optimiser->options;
    const int some = value->gradient_state == ST_SOME_ROWS;
    /* The caller's own step (st_optimiser_set_step) replaces the built-in one. */
    if (of->step != NULL)
        return of->step(of->user, options->rate, &value->tensor, &value->gradient, some ? value->touched->count : 0,
                        some ? value->touched->rows : NULL);

    const int is_decoupled = options->kind == ST_OPTIMISER_ADAMW; /* its weight decay shrinks the weights, and bypasses the gradient */
    of->steps++;
    one_step s = {.optimiser = optimiser,
                  .kernels = st_real_kernels_for(optimiser->resources->isa, value->tensor.dtype),
                  .value = value,
                  .of = of,
                  .count = st_count_of(value),
                  .size = (size_t)st_dtype_size(value->tensor.dtype),
                  .adam = {.rate = options->rate,
                           .momentum = options->momentum,
                           .memory = options->memory,
                           .epsilon = options->epsilon,
                           .decay = is_decoupled ? options->weight_decay : 0,
                           .pull = is_decoupled ? 0 : options->weight_decay,
                           .momentum_share = 1 - pow(options->momentum, (double)of->steps),
                           .memory_share = 1 - pow(options->memory, (double)of->steps),
                           .momentum_complement = 1 - options->momentum,
                           .memory_complement = 1 - options->memory}};

    const st_resources *workers = value->tape != NULL ? st_tape_workers(value->tape) : optimiser->resources;
    const int64_t each = PIECE / (int64_t)value->tensor.cols + 1;
    if (value->device != NULL && options->kind == ST_OPTIMISER_SPARSE_ADAM && value->tensor.axes > 1)
        move_nonzero_rows(&s);
    else if (some && skips_untouched_rows(options))
        st_resources_run(workers, (value->touched->count + each - 1) / each, move_rows, &s);
    else
        st_resources_run(workers, (int64_t)((s.count + PIECE - 1) / PIECE), move_piece, &s);
    return ST_OK;
}

static st_status step_on_device(const st_optimiser *optimiser, const st_remembered *of) {
    st_ndarray state[2];
    const int32_t count = st_optimiser_tensors(optimiser->options.kind);
    for (int32_t i = 0; i < count; i++)
        if (of->shared[i] != NULL)
            st_strided_of(of->shared[i], &state[i]);
        else
            st_block_like(of->value, st_remembered_block(of, i), &state[i]);

    return st_device_update(of->value, &optimiser->options, of->steps + 1, count, state);
}

static st_status step_parameter(const st_optimiser *optimiser, st_remembered *of) {
    st_value *value = of->value;
    for (int i = 0; i < 2; i++)
        if (of->shared[i] != NULL && of->shared[i]->device != value->device)
            return st_fail(ST_E_DEVICE, "a parameter has moved away from the state that the optimizer shares; share it again");

    st_status status = value->device != NULL && of->step == NULL ? step_on_device(optimiser, of) : ST_E_UNSUPPORTED;
    if (status != ST_E_UNSUPPORTED) {
        of->steps += status == ST_OK;
        return status;
    }

    /* The host takes the step. For a parameter on a device, download its gradient, state and elements first. */
    if (value->device != NULL && value->tape != NULL && !st_count_fallback(value->tape, "optimizer step"))
        return st_tape_status(value->tape);
    status = value->device != NULL ? st_mirror_fetch(value->gradient.elements) : ST_OK;
    for (int i = 0; i < 2 && status == ST_OK; i++) status = st_mirror_claim(st_remembered_block(of, i), 1);
    if (status == ST_OK && value->device != NULL) status = st_mirror_fetch(st_block_of(value));
    if (status != ST_OK) return status;
    if (!st_make_dense(value)) return st_tape_status(value->tape);

    status = step_on_host(optimiser, of);
    st_write_back(value);
    return status;
}

static st_status step_all(st_optimiser *optimiser, int forget) {
    ST_PLAIN_FLOATS;
    if (optimiser == NULL) return st_fail(ST_E_ARGUMENT, "optimiser is NULL; create one with st_optimiser_create");

    st_status status = st_optimiser_join(optimiser);
    /* Allocate any missing state first, so that running out of memory leaves all parameters unchanged. */
    for (size_t i = 0; i < optimiser->count && status == ST_OK; i++) {
        st_remembered *of = &optimiser->memories[i];
        ST_LOCK_VALUE(of->value);
        if (of->value->gradient_state != ST_NO_GRADIENT && of->step == NULL && of->mean.elements == NULL)
            status = st_remembered_open(optimiser, of);
    }
    if (status != ST_OK) return status;

    double norm;
    if (optimiser->options.largest_norm > 0) /* the first member of an st_remembered is the pointer to its value */
        status = limit_norm(optimiser->count, optimiser->memories, sizeof *optimiser->memories, optimiser->options.largest_norm, &norm);

    for (size_t i = 0; i < optimiser->count && status == ST_OK; i++) {
        st_value *value = optimiser->memories[i].value;
        ST_LOCK_VALUE(value);
        if (value->gradient_state == ST_NO_GRADIENT) continue;

        /* The state can still be missing if another thread has produced the first gradient since the loop above. */
        st_remembered *of = &optimiser->memories[i];
        if (of->step == NULL && of->mean.elements == NULL) status = st_remembered_open(optimiser, of);
        if (status == ST_OK) status = st_gradient_refresh(value);
        if (status == ST_OK) status = step_parameter(optimiser, of);

        st_value_changed(value);
        for (int j = 0; j < 2 && of->shared[j] != NULL; j++) st_value_changed(of->shared[j]);
        if (forget) st_gradient_forget(value);
    }
    return status;
}

st_status st_optimiser_step(st_optimiser *optimiser) { return step_all(optimiser, 1); }
st_status st_optimiser_step_and_keep(st_optimiser *optimiser) { return step_all(optimiser, 0); }

void st_optimiser_forget(st_optimiser *optimiser) {
    for (size_t i = 0; optimiser != NULL && i < optimiser->count; i++) st_value_forget_gradient(optimiser->memories[i].value);
}

st_status st_optimiser_set_step(st_optimiser *optimiser, st_value *parameter, void *user,
                                st_status (*step)(void *user, double rate, const st_tensor *weights, const st_tensor *gradient,
                                                  int64_t count, const int64_t *rows)) {
    ST_PLAIN_FLOATS;
    if (optimiser == NULL) return st_fail(ST_E_ARGUMENT, "optimiser is NULL; create one with st_optimiser_create");
    const st_status status = st_optimiser_join(optimiser);
    if (status != ST_OK) return status;

    for (size_t i = 0; i < optimiser->count; i++)
        if (optimiser->memories[i].value == parameter) {
            optimiser->memories[i].user = user;
            optimiser->memories[i].step = step;
            return ST_OK;
        }
    return st_fail(ST_E_ARGUMENT, "parameter does not belong to this optimizer");
}
