/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mixture_of_experts.c - multiplies each row by the matrices of its experts. The rows of one expert are gathered into a contiguous block,
 * so that a single matrix product handles them all. The results are then scattered back.
 */
#include <string.h>

#include "autograd/higher_order.h"
#include "autograd/inverse_index.h"
#include "autograd/matrix.h"
#include "base/fp_env.h"
#include "spiraltorch/selection.h"

/*
 * The state of one forward or backward pass. `places` is the number of entries in the indices, each of which routes a row of x to an
 * expert. Each row of x has `share` of these entries.
 */
typedef struct passing {
    st_tape *tape;
    const st_value *x, *weight, *bias;
    st_inverse_index users; /* of experts */
    size_t places, share, inputs, outputs;
    char *xs, *ys;   /* input rows, and output rows or their gradients, grouped by expert in the order of users.places */
    char *by_xs;     /* the gradient of xs; NULL: not needed */
    char *by_weight; /* gradients; NULL: not wanted */
    char *by_bias;
    char *workspaces;
    size_t workspace; /* of each worker */
} passing;

/* The arguments for gathering rows into groups by expert, or for scattering them back to their original order. */
typedef struct moving {
    const passing *p;
    const char *from;
    char *to;
    size_t share, bytes; /* of a row */
} moving;

static void gather_some(void *argument, size_t first, size_t end) {
    const moving *m = argument;
    for (size_t i = first; i < end; i++)
        memcpy(m->to + i * m->bytes, m->from + (size_t)m->p->users.places[i] / m->share * m->bytes, m->bytes);
}

static void scatter_some(void *argument, size_t first, size_t end) {
    const moving *m = argument;
    for (size_t i = first; i < end; i++) memcpy(m->to + (size_t)m->p->users.places[i] * m->bytes, m->from + i * m->bytes, m->bytes);
}

static void gather_rows(const passing *p, const void *from, size_t share, size_t cols, char *to) {
    moving m = {p, from, to, share, cols * p->tape->size};
    st_tape_parallel_for(p->tape, (size_t)p->users.starts[p->users.count], (double)m.bytes / 16 + 8, gather_some, &m);
}

static void scatter_rows(const passing *p, const char *from, size_t cols, void *to) {
    moving m = {p, from, to, 1, cols * p->tape->size};
    st_tape_parallel_for(p->tape, (size_t)p->users.starts[p->users.count], (double)m.bytes / 16 + 8, scatter_some, &m);
}

/* ---- products --------------------------------------------------------------------------------------------------------- */

/* An expert's three products: the forward product, and the gradients of its rows and its matrix. */
static st_product product_of(const passing *p, size_t user, int kind) {
    const size_t size = p->tape->size, first = (size_t)p->users.starts[user], rows = (size_t)p->users.starts[user + 1] - first;
    const size_t matrix = (size_t)p->users.rows[user] * p->outputs * p->inputs * size;
    char *xs = p->xs + first * p->inputs * size, *ys = p->ys + first * p->outputs * size;
    const st_matrix x = st_matrix_at(xs, rows, p->inputs), dy = st_matrix_at(ys, rows, p->outputs);
    const st_matrix weight = st_matrix_at((const char *)p->weight->tensor.elements + matrix, p->outputs, p->inputs);
    if (kind == 0) return st_product_of(p->tape, x, st_transposed(weight), ys, p->bias != NULL);
    if (kind == 1) return st_product_of(p->tape, st_transposed(dy), x, p->by_weight == NULL ? NULL : p->by_weight + matrix, 1);
    return st_product_of(p->tape, dy, weight, p->by_xs == NULL ? NULL : p->by_xs + first * p->inputs * size, 0);
}

static void add_bias(const passing *p, size_t user) {
    const size_t bytes = p->outputs * p->tape->size;
    const char *bias = (const char *)p->bias->tensor.elements + (size_t)p->users.rows[user] * bytes;
    for (int64_t i = p->users.starts[user]; i < p->users.starts[user + 1]; i++) memcpy(p->ys + (size_t)i * bytes, bias, bytes);
}

static void run_forward(void *argument, int64_t user, int32_t worker) {
    const passing *p = argument;
    const st_product product = product_of(p, (size_t)user, 0);
    if (p->bias != NULL) add_bias(p, (size_t)user);
    st_product_run(p->tape->resources, 1, &product, p->workspaces + (size_t)worker * p->workspace);
}

static void run_back(void *argument, int64_t user, int32_t worker) {
    const passing *p = argument;
    const size_t bytes = p->outputs * p->tape->size;
    if (p->by_bias != NULL)
        for (int64_t i = p->users.starts[user]; i < p->users.starts[user + 1]; i++)
            p->tape->kernels->add_scaled(p->outputs, 1, p->ys + (size_t)i * bytes, p->by_bias + (size_t)p->users.rows[user] * bytes, 1);
    for (int kind = 1; kind <= 2; kind++) {
        if ((kind == 1 ? p->by_weight : p->by_xs) == NULL) continue;
        const st_product product = product_of(p, (size_t)user, kind);
        st_product_run(p->tape->resources, 1, &product, p->workspaces + (size_t)worker * p->workspace);
    }
}

/* Runs experts in parallel, each on one thread. */
static int run_experts(passing *p, int first_kind, int last_kind, void (*run)(void *argument, int64_t item, int32_t worker)) {
    const st_resources *workers = st_tape_workers(p->tape);
    for (size_t user = 0; user < p->users.count; user++)
        for (int kind = first_kind; kind <= last_kind; kind++) {
            const st_product product = product_of(p, user, kind);
            const size_t bytes = st_product_workspace(p->tape->resources, 1, &product);
            p->workspace = bytes > p->workspace ? bytes : p->workspace;
        }
    p->workspace = (p->workspace + 63) / 64 * 64;
    p->workspaces = st_tape_alloc(p->tape, "expert_linear", p->workspace * (size_t)workers->threads);
    if (p->workspaces == NULL && p->workspace > 0) return 0;
    st_resources_run(workers, (int64_t)p->users.count, run, p);
    st_tape_free(p->tape, p->workspaces);
    return 1;
}

/* ---- the operation ---------------------------------------------------------------------------------------------------- */

/* Initializes a pass: groups the indices by expert, and allocates the output rows. Returns 0 if memory runs out. */
static int open_passing(st_tape *tape, const st_value *x, const st_value *weight, const st_value *bias, const st_value *indices,
                        passing *p) {
    *p = (passing){.tape = tape, .x = x, .weight = weight, .bias = bias};
    p->places = st_count_of(indices);
    p->share = x->tensor.rows > 0 ? p->places / x->tensor.rows : 1;
    p->inputs = x->tensor.cols;
    p->outputs = (size_t)weight->tensor.shape[1];
    if (!st_inverse_index_find(tape, "expert_linear", p->places, indices->tensor.elements, (size_t)weight->tensor.shape[0], &p->users))
        return 0;
    p->ys = st_tape_alloc(tape, "expert_linear", (p->places * p->outputs + 1) * tape->size);
    return p->ys != NULL;
}

static char *take_inputs(const passing *p) { return st_tape_alloc(p->tape, "expert_linear", (p->places * p->inputs + 1) * p->tape->size); }

static void close_passing(const passing *p) {
    st_tape_free(p->tape, p->by_xs);
    st_tape_free(p->tape, p->ys);
    st_tape_free(p->tape, p->users.memory);
}

/* Adds to each row of the gradient of x the contributions of all its experts, serially and in the order of the experts. */
static void add_to_x(const passing *p, char *to) {
    const size_t bytes = p->inputs * p->tape->size, count = (size_t)p->users.starts[p->users.count];
    for (size_t i = 0; i < count; i++)
        p->tape->kernels->add_scaled(p->inputs, 1, p->by_xs + i * bytes, to + (size_t)p->users.places[i] / p->share * bytes, 1);
}

static void back_expert_linear(st_value *value) {
    st_value *x = value->inputs[0], *weight = value->inputs[1], *bias = value->inputs[2];
    st_tape *tape = value->tape;
    passing p;
    if (open_passing(tape, x, weight, NULL, value->inputs[3], &p)) {
        p.xs = value->kept;
        gather_rows(&p, value->gradient.elements, 1, p.outputs, p.ys);
        char *by_x = st_gradient_to_add_to(value, 0);
        if (by_x != NULL) p.by_xs = take_inputs(&p);
        p.by_weight = st_gradient_rows(tape, weight);
        p.by_bias = bias == NULL ? NULL : st_gradient_rows(tape, bias);
        for (size_t user = 0; user < p.users.count; user++) {
            for (size_t row = 0; p.by_weight != NULL && row < p.outputs; row++)
                st_touch(weight, p.users.rows[user] * (int64_t)p.outputs + (int64_t)row);
            if (p.by_bias != NULL) st_touch(bias, p.users.rows[user]);
        }
        if (!st_tape_failed(tape) && run_experts(&p, 1, 2, run_back) && by_x != NULL) add_to_x(&p, by_x);
    }
    close_passing(&p);
}

static const st_operation expert_linear_operation = {
    .name = "expert_linear", .back = back_expert_linear, .formula = st_expert_linear_formula};

static int fits(st_tape *tape, const st_value *x, const st_value *weight, const st_value *bias, const st_value *indices) {
    const int32_t axes = x->tensor.axes;
    const int64_t *shape = weight->tensor.shape, *rows = indices->tensor.elements;
    if (axes < 1 || weight->tensor.axes != 3 || x->tensor.cols != weight->tensor.cols)
        st_tape_set_error(tape, "expert_linear", ST_E_ARGUMENT,
                          "x is %s and weight %s; weight is experts x outputs x inputs, with as many inputs as x's last axis",
                          ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&weight->tensor));
    else if (bias != NULL && (bias->tensor.axes != 2 || bias->tensor.shape[0] != shape[0] || bias->tensor.shape[1] != shape[1]))
        st_tape_set_error(tape, "expert_linear", ST_E_ARGUMENT, "bias is %s and weight %s; bias is experts x outputs",
                          ST_SHAPE_OF(&bias->tensor), ST_SHAPE_OF(&weight->tensor));
    int fit = indices->tensor.dtype == ST_I64 && (indices->tensor.axes == axes - 1 || indices->tensor.axes == axes);
    for (int32_t axis = 0; fit && axis < axes - 1; axis++) fit = indices->tensor.shape[axis] == x->tensor.shape[axis];
    if (!fit || indices->tensor.axes == ST_TENSOR_AXES)
        st_tape_set_error(tape, "expert_linear", ST_E_ARGUMENT,
                          "x is %s and indices %s of %s; they are i64, one or several for each row of x", ST_SHAPE_OF(&x->tensor),
                          ST_SHAPE_OF(&indices->tensor), st_dtype_name(indices->tensor.dtype));
    for (size_t i = 0; !st_tape_failed(tape) && i < st_count_of(indices); i++)
        if (rows[i] < -1 || rows[i] >= shape[0])
            st_tape_set_error(tape, "expert_linear", ST_E_ARGUMENT, "index %zu is %lld; there are %lld experts", i, (long long)rows[i],
                              (long long)shape[0]);
    return !st_tape_failed(tape);
}

st_value *st_value_expert_linear(st_value *x, st_value *weight, st_value *bias, st_value *indices) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, weight, bias, indices};
    int64_t shape[ST_TENSOR_AXES];
    passing p;
    if (indices == NULL) { /* bias alone may be missing */
        st_value *const others[] = {x, weight, indices};
        st_inputs_ready("expert_linear", 3, 3, others, 0, &tape, &result);
        return result;
    }
    if (!st_inputs_ready("expert_linear", 2, 4, inputs, 8, &tape, &result) || !fits(tape, x, weight, bias, indices)) return result;
    memcpy(shape, indices->tensor.shape, sizeof shape);
    shape[indices->tensor.axes] = weight->tensor.shape[1];
    result = st_record(tape, &expert_linear_operation, 4, inputs, 0, indices->tensor.axes + 1, shape);
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    int is_done = open_passing(tape, x, weight, bias, indices, &p);
    if (is_done) result->kept = p.xs = take_inputs(&p); /* the backward pass needs them in the same order */
    is_done = p.xs != NULL;
    if (is_done) {
        gather_rows(&p, x->tensor.elements, p.share, p.inputs, p.xs);
        if (p.users.starts[p.users.count] < (int64_t)p.places) memset(result->tensor.elements, 0, st_count_of(result) * tape->size);
        is_done = run_experts(&p, 0, 0, run_forward);
        if (is_done) scatter_rows(&p, p.ys, p.outputs, result->tensor.elements);
    }
    close_passing(&p);
    if (!is_done) return st_abandon_result(result);
    if (!result->wants_gradient) {
        st_tape_free(tape, result->kept);
        result->kept = NULL;
    }
    return st_finish(result);
}
