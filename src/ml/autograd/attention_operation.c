/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * attention_operation.c - attention without storing the score matrix. A thread computes the scores of up to BLOCK queries of one head at a
 * time, and recomputes them in the backward pass, as in FlashAttention (Dao et al., 2022).
 *
 * Sharp attention and ALiBi give tiny weights, and Intel processors take over a hundred cycles for a subnormal product. So the forward pass
 * scales the weights by a power of two, which the division by their sum removes. The backward pass adds to existing gradients, so it drops
 * tiny weights instead. If huge or infinite inputs make either unsafe, the block is computed again with the plain weights.
 */
#include <math.h>
#include <string.h>

#include "autograd/attention.h"
#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "base/fp_env.h"
#include "base/min_max.h"
#include "base/struct_size.h"
#include "spiraltorch/attention.h"

enum { BLOCK = 64 };

/* An array of (batch, heads, positions, features), with strides in elements. `data` is NULL if it is absent. */
typedef struct operand {
    char *data;
    int64_t size, shape[4], strides[4];
} operand;

typedef struct attention {
    const st_tape *tape;
    const struct st_attention_params *params;
    size_t heads, group, queries, keys; /* group: the query heads that share a key head; keys: those that exist */
    int64_t diagonal;
    operand q, k, v, mask, y, dy, dq, dk, dv;
    char *workspaces;
    size_t workspace, scores_bytes;
} attention;

/* ---- operands ---- */

static operand operand_of(const st_value *y, const st_value *like, void *data, const int64_t *strides) {
    operand made = {.data = data, .size = (int64_t)st_size_of(like)};
    int32_t axes = like->tensor.axes;
    memcpy(made.shape, like->tensor.shape, (size_t)axes * sizeof *made.shape);
    if (strides != NULL)
        memcpy(made.strides, strides, (size_t)axes * sizeof *made.strides);
    else
        st_dense_strides(axes, made.shape, made.strides);
    st_split_heads(y, &axes, made.shape, made.strides);
    return made;
}

/* Whether products can read q, k or v where it is, as they do the filled part of a KV cache. */
static int has_rows(const st_value *x) {
    int64_t strides[ST_TENSOR_AXES];
    st_strides_of(x, strides);
    return strides[x->tensor.axes - 1] == 1 && strides[x->tensor.axes - 2] >= x->tensor.shape[x->tensor.axes - 1];
}

static operand view_of(const st_value *y, const st_value *x) {
    int64_t strides[ST_TENSOR_AXES];
    st_strides_of(x, strides);
    return operand_of(y, x, st_elements_of(x), strides);
}

static operand input_of(const st_value *y, const st_value *x) {
    return has_rows(x) ? view_of(y, x) : operand_of(y, x, x->tensor.elements, NULL);
}

static attention attention_of(const st_value *y, st_value *const *x, const st_value *mask) {
    attention a = {.tape = y->tape,
                   .params = &y->params.attention,
                   .diagonal = y->params.attention.diagonal,
                   .q = input_of(y, x[ST_ATTENTION_Q]),
                   .k = input_of(y, x[ST_ATTENTION_K]),
                   .v = input_of(y, x[ST_ATTENTION_V])};
    a.heads = (size_t)a.q.shape[1];
    a.group = a.heads / (size_t)a.k.shape[1];
    a.queries = (size_t)a.q.shape[2];
    a.keys = (size_t)a.k.shape[2];
    if (mask != NULL) a.mask = view_of(y, mask);
    for (int axis = 0; axis < 4; axis++)
        if (a.mask.shape[axis] == 1) a.mask.strides[axis] = 0;
    return a;
}

/* ---- one block of queries ---- */

typedef struct block {
    size_t batch, head, first, rows, keys; /* keys: how many its queries see */
    char *scores, *slopes, *sums, *workspace;
    int has_tiny_weights;
} block;

static char *row_of(const operand *x, const block *b, size_t head, size_t position) {
    return x->data + ((int64_t)b->batch * x->strides[0] + (int64_t)head * x->strides[1] + (int64_t)position * x->strides[2]) * x->size;
}

static st_strided by_queries(const operand *x, const block *b) {
    return (st_strided){row_of(x, b, b->head, b->first), (size_t)x->strides[2], 1, 0};
}
static st_strided by_keys(const attention *a, const operand *x, const block *b) {
    return (st_strided){row_of(x, b, b->head / a->group, 0), (size_t)x->strides[2], 1, 0};
}
static st_strided by_pairs(const char *numbers, const block *b) { return (st_strided){numbers, b->keys, 1, 0}; }
static st_strided transposed(st_strided x) { return (st_strided){x.numbers, x.col, x.row, 0}; }

static void multiply(const attention *a, const block *b, size_t rows, size_t cols, size_t terms, st_strided left, st_strided right,
                     char *out, size_t out_row, int add) {
    const st_product product = {.dtype = a->tape->options.dtype,
                                .add = add,
                                .batches = 1,
                                .rows = rows,
                                .cols = cols,
                                .terms = terms,
                                .a = left,
                                .b = right,
                                .out = out,
                                .out_row = out_row};
    st_product_run(a->tape->resources, 1, &product, b->workspace);
}

/* Computes exp of a block's scores, which are not divided by their sums yet. */
static block score(const attention *a, size_t head, size_t first, st_tiny_weights tiny, int32_t worker) {
    char *memory = a->workspaces + (size_t)worker * a->workspace;
    block b = {.batch = head / a->heads,
               .head = head % a->heads,
               .first = first,
               .rows = a->queries - first < BLOCK ? a->queries - first : BLOCK,
               .scores = memory,
               .slopes = memory + a->scores_bytes,
               .sums = memory + 2 * a->scores_bytes,
               .workspace = memory + 2 * a->scores_bytes + BLOCK * sizeof(double)};
    const int64_t seen = (int64_t)first + a->diagonal, end = seen + (int64_t)b.rows;
    b.keys = end < 1 ? 1 : (uint64_t)end < a->keys ? (size_t)end : a->keys;
    multiply(a, &b, b.rows, b.keys, (size_t)a->q.shape[3], by_queries(&a->q, &b), transposed(by_keys(a, &a->k, &b)), b.scores, b.keys, 0);
    const st_score_mask mask = {a->mask.data != NULL ? row_of(&a->mask, &b, b.head, first) : NULL, a->mask.size == 1, a->mask.strides[2],
                                a->mask.strides[3]};
    b.has_tiny_weights = a->tape->kernels->attend(b.rows, b.keys, seen, a->params->scale, &mask, tiny, b.scores, b.sums);
    return b;
}

/* Applies dropout in place to a number for each pair of the block. The mask is that of dropout on the whole score matrix. */
static void drop(const attention *a, const block *b, char *numbers) {
    const struct st_dropout_params *dropout = &a->params->dropout;
    for (size_t row = 0; dropout->below != 0 && row < b->rows; row++) {
        const uint64_t position = ((uint64_t)(b->batch * a->heads + b->head) * a->queries + b->first + row) * (uint64_t)a->k.shape[2];
        char *line = numbers + row * b->keys * a->tape->size;
        st_drop_elements(a->tape, dropout, position, b->keys, line, line, 0);
    }
}

static void write_outputs(const attention *a, const block *b) {
    const size_t width = (size_t)a->v.shape[3], stride = (size_t)a->y.strides[2];
    char *y = row_of(&a->y, b, b->head, b->first);
    drop(a, b, b->scores);
    multiply(a, b, b->rows, width, b->keys, by_pairs(b->scores, b), by_keys(a, &a->v, b), y, stride, 0);
    a->tape->kernels->divide_rows(b->rows, width, stride, b->sums, y);
}

static int has_finite_outputs(const attention *a, const block *b) {
    for (size_t row = b->first; row < b->first + b->rows; row++)
        if (!a->tape->kernels->all_finite((size_t)a->v.shape[3], row_of(&a->y, b, b->head, row))) return 0;
    return 1;
}

static void attend_head(void *argument, int64_t head, int32_t worker) {
    const attention *a = argument;
    for (size_t first = 0; first < a->queries; first += BLOCK) {
        block b = score(a, (size_t)head, first, ST_SCALE_TINY, worker);
        write_outputs(a, &b);
        if (!b.has_tiny_weights || has_finite_outputs(a, &b)) continue;
        b = score(a, (size_t)head, first, ST_KEEP_TINY, worker);
        write_outputs(a, &b);
    }
}

/* Whether all rows of a head have norms below 2^16, after multiplication by `factor`. */
static int is_moderate(const attention *a, const block *b, const operand *x, size_t head, double factor) {
    for (size_t row = 0; row < (size_t)x->shape[2]; row++) {
        const double squares = a->tape->kernels->squares((size_t)x->shape[3], row_of(x, b, head, row));
        if (!(squares * factor * factor < 0x1p32)) return 0;
    }
    return 1;
}

/* A term of a gradient is a weight times up to three rows. If those are moderate, a weight below 2^-92 adds less than 2^-43. */
static int may_drop_tiny_weights(const attention *a, const block *b) {
    const size_t key_head = b->head / a->group;
    return is_moderate(a, b, &a->q, b->head, a->params->scale) && is_moderate(a, b, &a->k, key_head, a->params->scale) &&
           is_moderate(a, b, &a->v, key_head, 1) && is_moderate(a, b, &a->dy, b->head, 1);
}

static void backward_through_block(const attention *a, const block *b) {
    const size_t width = (size_t)a->k.shape[3], value_width = (size_t)a->v.shape[3], key_head = b->head / a->group;
    const st_strided slopes = by_pairs(b->slopes, b), dy = by_queries(&a->dy, b);
    multiply(a, b, b->rows, b->keys, value_width, dy, transposed(by_keys(a, &a->v, b)), b->slopes, b->keys, 0);
    drop(a, b, b->slopes);
    a->tape->kernels->divide_rows(b->rows, b->keys, b->keys, b->sums, b->scores);
    a->tape->kernels->attend_back(b->rows, b->keys, a->params->scale, b->scores, b->slopes);
    if (a->dv.data != NULL) {
        drop(a, b, b->scores);
        multiply(a, b, b->keys, value_width, b->rows, transposed(by_pairs(b->scores, b)), dy, row_of(&a->dv, b, key_head, 0),
                 (size_t)a->dv.strides[2], 1);
    }
    if (a->dq.data != NULL)
        multiply(a, b, b->rows, width, b->keys, slopes, by_keys(a, &a->k, b), row_of(&a->dq, b, b->head, b->first),
                 (size_t)a->dq.strides[2], 1);
    if (a->dk.data != NULL)
        multiply(a, b, b->keys, width, b->rows, transposed(slopes), by_queries(&a->q, b), row_of(&a->dk, b, key_head, 0),
                 (size_t)a->dk.strides[2], 1);
}

static void backward_through_head(const attention *a, size_t head, int32_t worker) {
    st_tiny_weights tiny = ST_DROP_TINY;
    int is_checked = 0; /* most heads have no tiny weights, and need no check */
    for (size_t first = 0; first < a->queries; first += BLOCK) {
        block b = score(a, head, first, tiny, worker);
        if (b.has_tiny_weights && !is_checked && !may_drop_tiny_weights(a, &b)) {
            tiny = ST_KEEP_TINY;
            b = score(a, head, first, tiny, worker);
        }
        is_checked |= b.has_tiny_weights;
        backward_through_block(a, &b);
    }
}

/* One thread takes all heads of a group, since they add to the same gradients. */
static void backward_through_group(void *argument, int64_t group, int32_t worker) {
    const attention *a = argument;
    for (size_t head = (size_t)group * a->group; head < (size_t)(group + 1) * a->group; head++) backward_through_head(a, head, worker);
}

/* ---- the operation ---- */

/* Runs `count` items with a workspace for each thread. A lack of memory is stored on the tape. */
static void run(st_tape *tape, attention *a, size_t count, void (*item)(void *argument, int64_t item, int32_t worker)) {
    const size_t rows = a->queries < BLOCK ? a->queries : BLOCK;
    const size_t longest = st_max(st_max(a->keys, BLOCK), st_max((size_t)a->k.shape[3], (size_t)a->v.shape[3]));
    const size_t product_bytes = st_product_workspace_up_to(tape->resources, tape->options.dtype, longest);
    a->scores_bytes = (rows * a->keys * tape->size + 63) / 64 * 64;
    a->workspace = (2 * a->scores_bytes + BLOCK * sizeof(double) + product_bytes + 63) / 64 * 64;
    a->workspaces = st_tape_alloc(tape, "attention", (size_t)st_tape_workers(tape)->threads * a->workspace);
    if (a->workspaces == NULL) return;
    st_resources_run(st_tape_workers(tape), (int64_t)count, item, a);
    st_tape_free(tape, a->workspaces);
}

static void back_attention(st_value *y) {
    attention a = attention_of(y, y->inputs, y->input_count > ST_ATTENTION_MASK ? y->inputs[ST_ATTENTION_MASK] : NULL);
    operand *const gradients[] = {&a.dq, &a.dk, &a.dv};
    for (int32_t i = 0; i < 3; i++) *gradients[i] = operand_of(y, y->inputs[i], st_gradient_to_add_to(y, i), NULL);
    a.dy = operand_of(y, y, y->gradient.elements, NULL);
    if (!st_tape_failed(y->tape)) run(y->tape, &a, (size_t)(a.k.shape[0] * a.k.shape[1]), backward_through_group);
}

static const st_operation attention_operation = {.name = "attention", .back = back_attention, .formula = st_attention_formula};

/* With one query per head, the heads of a group become the queries of one head, so that their keys and values are read once. */
static void join_groups(attention *a) {
    operand *const by_query[] = {&a->q, &a->mask, &a->y};
    if (a->queries > 1 || a->group == 1 || a->diagonal + 1 < (int64_t)a->keys || a->q.strides[1] < a->q.shape[3]) return;
    for (int i = 0; i < 3; i++) {
        by_query[i]->strides[2] = by_query[i]->strides[1];
        by_query[i]->strides[1] *= (int64_t)a->group;
    }
    a->heads /= a->group;
    a->queries = a->group;
    a->group = 1;
}

static void attend_on_host(st_value *y, st_value *const *x) {
    attention a = attention_of(y, x, x[ST_ATTENTION_MASK]);
    a.y = operand_of(y, y, y->tensor.elements, NULL);
    if (x[ST_ATTENTION_LENGTH] != NULL) {
        const int64_t length = *(const int64_t *)(const void *)st_elements_of(x[ST_ATTENTION_LENGTH]);
        a.keys = length < 0 ? 0 : length < a.k.shape[2] ? (size_t)length : a.keys;
        a.diagonal -= a.k.shape[2] - (int64_t)a.keys;
    }
    join_groups(&a);
    if (a.keys == 0)
        memset(y->tensor.elements, 0, st_bytes_of(y));
    else
        run(y->tape, &a, (size_t)a.q.shape[0] * a.heads, attend_head);
}

/* Returns whether q, k and v have the tape's dtype, and stores an error if not. */
static int check_dtypes(st_tape *tape, st_value *const *x, int allows_halves) {
    for (int32_t i = ST_ATTENTION_Q; i <= ST_ATTENTION_V; i++) {
        const st_dtype dtype = x[i]->tensor.dtype;
        if (dtype == tape->options.dtype || (allows_halves && i != ST_ATTENTION_Q && (dtype == ST_F16 || dtype == ST_BF16))) continue;
        st_tape_set_error(tape, "attention", ST_E_ARGUMENT, "input %d has elements of %s; the tape's are %s", i,
                          st_tensor_dtype_name(dtype), st_dtype_name(tape->options.dtype));
        return 0;
    }
    return 1;
}

/* Records and computes attention of validated inputs. */
static st_value *attend(st_tape *tape, st_value *const *x, const struct st_attention_params *params) {
    const int32_t axes = x[ST_ATTENTION_Q]->tensor.axes;
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, x[ST_ATTENTION_Q]->tensor.shape, (size_t)axes * sizeof *shape);
    shape[axes - 1] = x[ST_ATTENTION_V]->tensor.shape[axes - 1];
    st_value *y = st_record(tape, &attention_operation, ST_ATTENTION_INPUTS, x, 0, axes, shape);
    if (st_is_error_value(y)) return y;
    y->params.attention = *params;
    if (st_count_of(y) == 0) return y;
    if (y->device != NULL && st_run_on_device(&st_device_attention, y, ST_ATTENTION_INPUTS, x)) return st_result_or_error(y);
    if (!check_dtypes(tape, x, 0)) return st_abandon_result(y);
    for (int32_t i = ST_ATTENTION_Q; i <= ST_ATTENTION_V; i++)
        if (!has_rows(x[i]) && !st_make_dense(x[i])) return st_abandon_result(y);
    attend_on_host(y, x);
    return st_tape_failed(tape) ? st_abandon_result(y) : st_finish(y);
}

static st_value *refuse_shapes(st_tape *tape, st_value *const *x, const char *expected) {
    return st_tape_set_error(tape, "attention", ST_E_ARGUMENT, "q is %s, k %s and v %s; %s", ST_SHAPE_OF(&x[0]->tensor),
                             ST_SHAPE_OF(&x[1]->tensor), ST_SHAPE_OF(&x[2]->tensor), expected);
}

st_value *st_value_attention(st_value *q, st_value *k, st_value *v, int32_t heads, int32_t causal) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[ST_ATTENTION_INPUTS] = {q, k, v};
    if (!st_inputs_placed("attention", 3, 3, inputs, &tape, &result) || !check_dtypes(tape, inputs, 0)) return result;
    if (q->tensor.axes != 3 || k->tensor.axes != 3 || !st_same_shape(k, v) || q->tensor.shape[0] != k->tensor.shape[0] ||
        q->tensor.cols != k->tensor.cols || k->tensor.shape[1] < 1)
        return refuse_shapes(tape, inputs, "each must be batch x positions x features, and k and v must match");
    if (heads < 1 || q->tensor.cols % (size_t)heads != 0 || q->tensor.cols == 0)
        return st_tape_set_error(tape, "attention", ST_E_ARGUMENT, "%d heads; the number of heads must divide the %zu features", heads,
                                 q->tensor.cols);
    const int64_t queries = q->tensor.shape[1], keys = k->tensor.shape[1], width = q->tensor.shape[2] / heads;
    if (causal && queries > keys)
        return st_tape_set_error(tape, "attention", ST_E_ARGUMENT,
                                 "%lld positions of q, and %lld of k: the first query would have no key to attend to", (long long)queries,
                                 (long long)keys);
    return attend(
        tape, inputs,
        &(struct st_attention_params){.heads = heads, .diagonal = causal ? keys - queries : keys, .scale = 1 / sqrt((double)width)});
}

static int have_head_axes(const st_tensor *q, const st_tensor *k, const st_tensor *v) {
    return q->axes == 4 && k->axes == 4 && v->axes == 4 && q->shape[0] == k->shape[0] && q->shape[3] == k->shape[3] &&
           memcmp(k->shape, v->shape, 3 * sizeof *k->shape) == 0 && k->shape[1] > 0 && k->shape[2] > 0 && k->shape[3] > 0 &&
           v->shape[3] > 0 && q->shape[1] > 0 && q->shape[1] % k->shape[1] == 0;
}

static int is_mask(const st_tensor *mask, const st_tensor *q, int64_t keys) {
    int fits = mask->axes == 4 && (mask->dtype == ST_BOOL || mask->dtype == q->dtype);
    for (int32_t axis = 0; axis < 4 && fits; axis++)
        fits = mask->shape[axis] == 1 || mask->shape[axis] == (axis < 3 ? q->shape[axis] : keys);
    return fits;
}

st_value *st_value_scaled_attention(st_value *q, st_value *k, st_value *v, st_value *mask, st_value *length,
                                    const st_attention_options *options) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {q, k, v, mask, length};
    if (!st_inputs_placed("attention", 3, ST_ATTENTION_INPUTS, inputs, &tape, &result)) return result;
    const int records = st_call_of(tape)->mode.recording;
    const int has_gradient = records && (q->wants_gradient || k->wants_gradient || v->wants_gradient);
    if (!check_dtypes(tape, inputs, !has_gradient && q->device != NULL)) return result;
    if (ST_CHECK_SIZE(st_attention_options, options, "options") != ST_OK) return st_tape_adopt_error(tape, "attention", ST_E_ARGUMENT);
    if (!have_head_axes(&q->tensor, &k->tensor, &v->tensor))
        return refuse_shapes(tape, inputs, "expected batch x heads x positions x features, where the heads of k and v divide those of q");
    const int64_t queries = q->tensor.shape[2], keys = k->tensor.shape[2];
    if (mask != NULL && !is_mask(&mask->tensor, &q->tensor, keys))
        return st_tape_set_error(tape, "attention", ST_E_ARGUMENT,
                                 "mask is %s of %s; it must broadcast to batch x heads x %lld x %lld, and be bool or have the dtype of q",
                                 ST_SHAPE_OF(&mask->tensor), st_tensor_dtype_name(mask->tensor.dtype), (long long)queries, (long long)keys);
    if (mask != NULL && records && mask->wants_gradient)
        return st_tape_set_error(tape, "attention", ST_E_ARGUMENT, "mask requires a gradient; detach it, or add it to the scores yourself");
    if (length != NULL && (length->tensor.dtype != ST_I64 || st_count_of(length) != 1 || has_gradient))
        return st_tape_set_error(tape, "attention", ST_E_ARGUMENT, "length must be one i64, and q, k and v must not require gradients");
    if (!(options->dropout >= 0 && options->dropout <= 1))
        return st_tape_set_error(tape, "attention", ST_E_ARGUMENT, "a dropout probability of %g; it must be from 0 to 1", options->dropout);
    const int64_t diagonal = !options->is_causal || options->diagonal > keys ? keys : options->diagonal;
    return attend(tape, inputs,
                  &(struct st_attention_params){.diagonal = diagonal < -queries ? -queries : diagonal,
                                                .scale = options->scale,
                                                .dropout = st_dropout_of(options->dropout, options->draw)});
}
