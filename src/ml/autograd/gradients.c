/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gradients.c - the memory of gradients: where backward kernels accumulate, and how the gradients of leaves are read and cleared. */
#include <string.h>

#include "autograd/device/mirror.h"
#include "autograd/device/placement.h"
#include "autograd/locks.h"
#include "autograd/pass.h"
#include "autograd/primitive_support.h"
#include "autograd/storage.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "spiraltorch/shared_values.h"

/* ---- accumulation ----------------------------------------------------------------------------------------------------- */

void st_gradient_point(st_value *value, void *elements) {
    st_shape_tensor(&value->gradient, value->tensor.resources, value->tensor.dtype, value->tensor.axes, value->tensor.shape, elements);
}

void st_gradient_copy(st_value *leaf, void *block) {
    st_ndarray from;
    st_block_like(leaf, leaf->gradient.elements, &from);
    st_accumulate_placed(leaf->tape, &from, leaf, block, 0);
}

/* Copy on write: a recorded gradient may be read by later backward passes, so accumulate into a copy. Returns 0 if memory runs out. */
static int leave_recorded(st_value *input) {
    const st_value *shared = input->shared_gradient;
    if (shared == NULL || !shared->wants_gradient || input->gradient.elements == NULL) return 1;
    void *copy = st_tape_alloc_like(input->tape, "gradient", input);
    if (copy == NULL) return 0;
    st_gradient_copy(input, copy);
    st_gradient_free(input);
    st_point_tensor(&input->gradient, copy);
    return 1;
}

/* A recorded write may have moved the shared gradient to a copy, but the gradient stays in the memory that it left. */
static st_value *shared_place(const st_value *leaf) {
    return leaf->shared_gradient->successor != NULL ? leaf->shared_gradient->successor : leaf->shared_gradient;
}

static void *gradient_memory(st_tape *tape, st_value *input) {
    if (!leave_recorded(input)) return NULL;
    if (input->gradient.elements == NULL) {
        void *memory =
            input->tape != NULL ? st_tape_alloc_like(tape, "gradient", input) : st_block_allocate(&input->tensor.resources->host, input);
        if (memory == NULL) st_tape_set_error(tape, "gradient", ST_E_MEMORY, "no memory for %zu bytes", st_bytes_of(input));
        st_gradient_point(input, memory);
        input->is_clean = 0;
    }

    /* Hooks may use this memory before the pass reaches the leaf and publishes its gradient, so copies of it must notice the write now. */
    st_storage *storage = input->shared_gradient != NULL ? shared_place(input)->storage : NULL;
    if (storage != NULL) storage->written = st_tape_tick(input->tape);
    return input->gradient.elements;
}

/* A leaf table on a tape allocates its list of touched rows on first use. */
static void open_rows(st_tape *tape, st_value *input) {
    const size_t rows = input->tensor.rows;
    if (input->touched != NULL || input->tape == NULL || input->operation != NULL || input->tensor.axes < 2 || rows < 2) return;
    if (input->gradient_state != ST_NO_GRADIENT) return;
    st_touched *touched = st_tape_alloc(tape, "gradient", sizeof *touched + rows * (sizeof *touched->rows + 1));
    if (touched == NULL) return;
    *touched = (st_touched){.rows = (int64_t *)(touched + 1), .is = (uint8_t *)((int64_t *)(touched + 1) + rows)};
    memset(touched->is, 0, rows);
    input->touched = touched;
}

/* Whether a value keeps its gradient buffer from one training step to the next. Parameters do, and so do leaves with sparse gradients. */
static int keeps_gradient(const st_value *value) { return value->tape == NULL || value->touched != NULL; }

void *st_leaf_gradient(st_tape *tape, st_value *leaf, int *add) {
    *add = keeps_gradient(leaf) ? leaf->gradient_state != ST_NO_GRADIENT : leaf->gradient.elements != NULL;
    void *memory = st_count_of(leaf) > 0 ? gradient_memory(tape, leaf) : NULL;
    if (memory != NULL) leaf->gradient_state = ST_WHOLE_GRADIENT;
    return memory;
}

void *st_node_gradient(st_tape *tape, st_node *node, int *add) {
    if (node->is_direct) return st_leaf_gradient(tape, node->value, add);
    *add = node->buffer != NULL;
    if (!*add) node->buffer = st_tape_alloc_like(node->tape, "gradient", node->value);
    return node->buffer;
}

int st_node_adopt(st_node *node, void *buffer) {
    st_value *value = node->value;
    if (!node->is_direct) {
        if (node->buffer != NULL) return 0;
        node->buffer = buffer;
        return 1;
    }
    if (keeps_gradient(value) || value->gradient.elements != NULL) return 0;
    st_gradient_point(value, buffer);
    value->gradient_state = ST_WHOLE_GRADIENT;
    return 1;
}

void *st_host_gradient(st_tape *tape, st_node *node, int *add) {
    void *memory = st_node_gradient(tape, node, add);
    const st_status status = node->value->device != NULL ? st_mirror_claim(memory, *add) : ST_OK;
    return status == ST_OK ? memory : (st_tape_adopt_error(tape, "gradient", status), NULL);
}

void *st_gradient_for(st_tape *tape, st_value *input, int *add) {
    st_node *node = st_pass_find(st_call_of(tape)->mode.pass, input);
    *add = 0;
    return node != NULL ? st_host_gradient(tape, node, add) : NULL;
}

void *st_gradient_to_add_to(st_value *value, int32_t input) {
    int add;
    void *memory = st_gradient_of(value, input, &add);
    if (memory != NULL && !add) memset(memory, 0, st_bytes_of(value->inputs[input]));
    return memory;
}

int st_gradient_array(st_value *value, int32_t input, st_ndarray *gradient, int *add) {
    st_node *node = input < value->input_count ? st_pass_find(st_call_of(value->tape)->mode.pass, value->inputs[input]) : NULL;
    void *memory = node != NULL ? st_node_gradient(value->tape, node, add) : NULL;
    if (memory != NULL) st_block_like(node->value, memory, gradient);
    return memory != NULL;
}

void *st_gradient_rows(st_tape *tape, st_value *input) {
    st_node *node = st_pass_find(st_call_of(tape)->mode.pass, input);
    if (node == NULL || st_count_of(input) == 0) return NULL;
    const int may_be_sparse = node->is_direct && input->device == NULL;
    if (may_be_sparse) open_rows(tape, input);
    if (!may_be_sparse || input->touched == NULL) {
        int add;
        void *memory = st_host_gradient(tape, node, &add);
        if (memory != NULL && !add) memset(memory, 0, st_bytes_of(input));
        return memory;
    }
    void *memory = gradient_memory(tape, input);
    if (memory == NULL || input->gradient_state != ST_NO_GRADIENT) return memory;
    if (!input->is_clean) memset(memory, 0, st_bytes_of(input));
    input->gradient_state = ST_SOME_ROWS;
    return memory;
}

void st_gradient_pass(st_value *value, st_value *input) {
    st_node *node = st_pass_find(st_call_of(value->tape)->mode.pass, input);
    int add;
    if (node == NULL) return;
    if (value->device == input->device && st_node_adopt(node, value->gradient.elements)) {
        value->gradient.elements = NULL;
        return;
    }
    void *to = st_node_gradient(value->tape, node, &add);
    if (to == NULL) return;
    st_ndarray from;
    st_block_reshaped(value, value->gradient.elements, input->tensor.dtype, input->tensor.axes, input->tensor.shape, &from);
    st_accumulate_placed(value->tape, &from, input, to, add);
}

void st_gradient_make_whole(st_value *leaf) {
    if (leaf->gradient_state == ST_SOME_ROWS) leaf->gradient_state = ST_WHOLE_GRADIENT;
    leaf->is_clean = 0;
}

/* ---- gradients in the memory of a value ------------------------------------------------------------------------------- */

static int is_addressable(const st_value *gradient) {
    const st_storage *storage = gradient->storage;
    if (gradient->device == NULL || storage == NULL) return gradient->gaps == NULL;
    return gradient->gaps == NULL && storage->bytes == st_bytes_of(gradient);
}

void st_gradient_attach(st_value *leaf, st_value *gradient) {
    const int is_staged = st_count_of(leaf) > 0 && !is_addressable(gradient);
    void *elements = is_staged ? st_tape_alloc_like(leaf->tape, "gradient", leaf) : gradient->tensor.elements;
    if (is_staged && elements == NULL) return;
    st_value_retain(gradient);
    st_gradient_forget(leaf);
    st_gradient_free(leaf);
    gradient->gradient_of = leaf;
    leaf->shared_gradient = gradient;
    leaf->is_staged = (int8_t)is_staged;
    leaf->gradient_state = ST_WHOLE_GRADIENT;
    st_gradient_point(leaf, elements);
    st_gradient_refresh(leaf);
}

static st_status copy_staged(st_value *leaf, int publishes) {
    st_ndarray staged, shared;
    st_block_like(leaf, leaf->gradient.elements, &staged);
    st_strided_of(shared_place(leaf), &shared);
    st_placed_copy(leaf->tape, "gradient", publishes ? &staged : &shared, publishes ? &shared : &staged);
    return st_tape_status(leaf->tape);
}

st_status st_gradient_refresh(st_value *leaf) { return leaf->is_staged ? copy_staged(leaf, 0) : ST_OK; }

st_status st_gradient_publish(st_value *leaf) {
    const st_status status = leaf->is_staged ? copy_staged(leaf, 1) : ST_OK;
    if (leaf->shared_gradient != NULL) st_value_changed(shared_place(leaf));
    return status;
}

/* ---- clearing --------------------------------------------------------------------------------------------------------- */

void st_gradient_free(st_value *value) {
    if (value->shared_gradient == NULL || value->is_staged) st_tape_free(value->tape, value->gradient.elements);
    if (value->shared_gradient != NULL) {
        value->shared_gradient->gradient_of = NULL;
        value->is_staged = 0;
        st_value_drop(value->shared_gradient);
    }
    value->shared_gradient = NULL;
    value->gradient.elements = NULL;
}

void st_gradient_forget(st_value *value) {
    if (!keeps_gradient(value)) {
        st_gradient_free(value);
        value->gradient_state = ST_NO_GRADIENT;
        return;
    }
    if (value->shared_gradient != NULL) st_gradient_free(value); /* the next one gets memory of its own, which is not clean */
    st_touched *touched = value->touched;
    const size_t row_bytes = value->tensor.cols * st_size_of(value);
    if (value->gradient_state == ST_SOME_ROWS && value->gradient.elements != NULL)
        for (int64_t i = 0; i < touched->count; i++)
            memset((char *)value->gradient.elements + (size_t)touched->rows[i] * row_bytes, 0, row_bytes);
    value->is_clean = value->gradient_state == ST_SOME_ROWS || (value->is_clean && value->gradient_state == ST_NO_GRADIENT);
    for (int64_t i = 0; touched != NULL && i < touched->count; i++) touched->is[touched->rows[i]] = 0;
    if (touched != NULL) touched->count = 0;
    value->gradient_state = ST_NO_GRADIENT;
}

void st_value_forget_gradient(st_value *value) {
    if (value == NULL || st_is_error_value(value)) return;
    ST_LOCK_VALUE(value);
    st_gradient_forget(value);
}

/* ---- reading and setting ---------------------------------------------------------------------------------------------- */

static int has_gradient(const st_value *value) { return value->gradient_state != ST_NO_GRADIENT && value->gradient.elements != NULL; }

st_status st_value_gradient(const st_value *value, const st_tensor **gradient) {
    if (gradient == NULL) return st_fail(ST_E_ARGUMENT, "gradient is NULL; give the address of a pointer");
    st_status status = st_value_check(value);
    if (status == ST_OK) status = st_gradient_refresh((st_value *)(uintptr_t)value); /* it changes only a cache */
    if (status == ST_OK && value->device != NULL && has_gradient(value)) status = st_mirror_fetch(value->gradient.elements);
    *gradient = status == ST_OK && has_gradient(value) ? &value->gradient : NULL;
    return status;
}

st_value *st_gradient_as_copy(st_value *value) {
    st_value *copy = st_space_on(value->device, value->tape, value->tensor.dtype, value->tensor.axes, value->tensor.shape);
    if (st_is_error_value(copy)) return copy;
    st_gradient_refresh(value);
    st_gradient_copy(value, copy->tensor.elements);
    return st_result_or_error(copy);
}

static st_value *share_gradient(st_value *value) {
    if (value->shared_gradient == NULL) {
        const st_tensor *tensor = &value->gradient;
        st_value *made = st_new_value(value->tape, "gradient", tensor->dtype, tensor->axes, tensor->shape, tensor->elements);
        if (made == NULL) return st_error_value(value->tape);
        made->owned = tensor->elements;
        made->device = value->device;
        made->gradient_of = value;
        if (made->is_temporary) st_value_retain(made);
        value->shared_gradient = made;
        value->gradient_state = ST_WHOLE_GRADIENT; /* any row may be written to */
    }
    st_value_hold(value->shared_gradient);
    return value->shared_gradient;
}

static st_status gradient_as_value(st_value *value, st_value *(*make)(st_value *value), st_value **gradient) {
    if (gradient == NULL) return st_fail(ST_E_ARGUMENT, "gradient is NULL; give the address of a pointer");
    *gradient = NULL;
    const st_status status = st_value_check(value);
    if (status != ST_OK) return status;
    ST_LOCK_VALUE(value);
    if (!has_gradient(value)) return ST_OK;
    if (value->tape == NULL || !value->tape->options.held) return st_fail(ST_E_ARGUMENT, "value is not on a tape with the option `held`");
    st_value *made = make(value);
    if (!st_is_error_value(made)) *gradient = made;
    return st_tape_status(value->tape);
}

st_status st_value_share_gradient(st_value *value, st_value **gradient) { return gradient_as_value(value, share_gradient, gradient); }
st_status st_value_copy_gradient(st_value *value, st_value **gradient) { return gradient_as_value(value, st_gradient_as_copy, gradient); }

st_status st_value_set_gradient(st_value *value, const st_tensor *gradient) {
    ST_PLAIN_FLOATS;
    if (value == NULL || value->tape == NULL || st_is_error_value(value) || !value->wants_gradient || value->has_history)
        return st_fail(ST_E_ARGUMENT, "value is not a variable, so it has no gradient");
    if (gradient == NULL || gradient->dtype != value->tensor.dtype || gradient->rows * gradient->cols != st_count_of(value) ||
        (gradient->row_stride != gradient->cols && gradient->rows > 1))
        return st_fail(ST_E_ARGUMENT, "gradient must have the value's shape and dtype, without gaps between its rows");
    int add;
    ST_LOCK_VALUE(value);
    if (value->shared_gradient != NULL) st_gradient_forget(value); /* existing references keep the old one */
    void *to = st_leaf_gradient(value->tape, value, &add);
    if (to == NULL) return st_count_of(value) == 0 ? ST_OK : st_tape_status(value->tape);
    memmove(to, gradient->elements, st_bytes_of(value));
    st_mirror_outdate(to, 1);
    return ST_OK;
}

/* ---- parameters ------------------------------------------------------------------------------------------------------- */

st_status st_parameter_open(const st_resources *resources, st_dtype dtype, int32_t axes, const int64_t *shape, int trained,
                            st_value *value) {
    int64_t count = 0;
    const st_status status = st_shape_check("shape", axes, shape, st_dtype_size(dtype), &count);
    if (status != ST_OK) return status;
    const size_t bytes = (size_t)(count * st_dtype_size(dtype));
    *value = (st_value){.wants_gradient = trained != 0};
    value->inputs = value->few;
    st_shape_tensor(&value->tensor, resources, dtype, axes, shape, NULL);
    void *elements = st_block_allocate(&resources->host, value);
    if (elements == NULL && bytes > 0) return st_fail(ST_E_MEMORY, "no memory for a parameter's %zu bytes", bytes);
    st_point_tensor(&value->tensor, elements);
    value->tensor.owned = bytes;
    return ST_OK;
}

void st_parameter_close(st_value *value) {
    const st_host *host = &value->tensor.resources->host;
    st_block_release(host, value->tensor.elements, value->tensor.owned);
    st_block_release(host, value->gradient.elements, value->tensor.owned);
    if (value->touched != NULL) {
        const size_t rows = value->tensor.rows;
        st_release(host, value->touched->rows, rows * sizeof(int64_t));
        st_release(host, value->touched->is, rows);
        st_release(host, value->touched, sizeof *value->touched);
    }
}
