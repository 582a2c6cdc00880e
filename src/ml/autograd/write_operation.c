/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * write_operation.c - in-place writes, which autograd may record.
 *
 * A recorded write changes the memory, but not the meaning of any value in the graph. Before it, each value of that storage that a
 * backward pass may read moves to a copy of its own elements (st_storage_preserve). That happens once per value, so it costs no more than
 * the operation that saved it. The write's result is a new value on the same memory, which takes the place of the base:
 *
 *     p = out[0]         p is a view of out
 *     q = p * p          the product saves p
 *     out[1] = q         p moves to a copy of one row; out' = write(out, q); the caller derives p' from out' (st_value_rebase)
 *
 * The backward pass hands the written region of the gradient to the source, zeroes it, and passes the same buffer on to the old base.
 */
#include <string.h>

#include "autograd/locks.h"
#include "autograd/pass.h"
#include "autograd/primitive_support.h"
#include "autograd/storage.h"
#include "spiraltorch/value_views.h"

static void back_write(st_value *value) {
    st_tape *tape = value->tape;
    st_ndarray whole, part;
    int add;
    st_block_like(value, value->gradient.elements, &whole);

    /* The written region of the gradient goes to the source. Each step runs on the host if the device cannot do it. */
    if (st_gradient_array(value, 1, &part, &add) &&
        !(st_either_is_placed(&whole, &part) && st_device_region_take(tape, value->kept, &whole, &part, add)))
        st_region_take(tape, value->kept, whole.data, part.data, add);

    /* The old base gets the rest, with zeros where its elements were overwritten. */
    if (whole.device == NULL || !st_device_region_clear(tape, value->kept, &whole)) st_region_clear(tape, value->kept, whole.data);
    st_gradient_pass(value, value->inputs[0]);
}

static st_value *write_rule(st_value *y, st_value *dy, int32_t input) {
    return input == 0 ? st_cleared(dy, y->kept) : st_collect(dy, y->kept, y->inputs[1]);
}

/* A write to all elements in their order leaves nothing of the old base. */
static int32_t write_passes_to(const st_value *value) {
    const st_region *region = value->kept;
    const st_layout *layout = &region->layout;
    const int is_whole = region->listed == 0 && layout->first == 0 && st_is_dense(layout->axes, layout->shape, layout->strides);
    const st_value *source = value->inputs[1];
    return is_whole && st_same_shape(value, source) && value->tensor.dtype == source->tensor.dtype && st_tracks(value, 1) ? 1 : -1;
}

static const st_operation write_operation = {
    .name = "write", .back = back_write, .rule = write_rule, .is_placed = 1, .keeps = ST_KEEPS_REGION, .passes_to = write_passes_to};

/* What a write needs. All of it is acquired before the first element changes. */
typedef struct writing {
    st_tape *tape;
    st_value *target;        /* an alias of the target, which st_storage_preserve leaves in place */
    st_value *source;        /* broadcast to the shape of what is written */
    int64_t count, *offsets; /* the number of elements to write, and their offsets in the target; offsets is NULL for the whole target */
    void *staged;            /* a contiguous copy of the source, or NULL */
} writing;

static int check_write(st_tape *tape, const st_value *base, const st_value *target, const st_value *places, const st_value *source) {
    const char *fault = NULL;
    if (base->tape == NULL || target->tape == NULL || source->tape == NULL || !tape->options.held)
        fault = "base, target and source must be on a tape with the option `held`";
    else if (base->successor != NULL || target->successor != NULL)
        fault = "an earlier write superseded base or target; call st_value_rebase";
    else if (target != base && (base->storage == NULL || base->storage != target->storage ||
                                st_real_dtype(base->tensor.dtype) != st_real_dtype(target->tensor.dtype)))
        fault = "target is not a view of base";
    else if (source->tensor.dtype != target->tensor.dtype)
        fault = "source must have the dtype of target";
    else if (places != NULL && places->tensor.dtype != ST_I64)
        fault = "places must be i64";

    if (fault != NULL) st_tape_set_error(tape, "write", ST_E_ARGUMENT, "%s", fault);
    return fault == NULL;
}

/* Validates the flat indices in `places`, and converts them to element offsets in the target's memory. Returns 0 after an error. */
static int find_offsets(writing *w, st_value *places) {
    const st_layout layout = st_layout_of(w->target);
    const int64_t elements = (int64_t)st_count_of(w->target);
    if (!st_make_dense(places) || (w->offsets = st_tape_alloc(w->tape, "write", (size_t)(w->count + 1) * sizeof(int64_t))) == NULL)
        return 0;

    const int64_t *indices = places->tensor.elements;
    for (int64_t i = 0; i < w->count; i++) {
        if (indices[i] < 0 || indices[i] >= elements) {
            st_tape_set_error(w->tape, "write", ST_E_ARGUMENT, "place %lld is out of range; the target has %lld elements",
                              (long long)indices[i], (long long)elements);
            return 0;
        }
        w->offsets[i] = w->target->gaps == NULL ? indices[i] : st_layout_offset(&layout, indices[i]);
    }
    return 1;
}

/* Makes a contiguous copy of the source if it may overlap the target, or if an indexed write needs one. Returns 0 if memory runs out. */
static int stage_source(writing *w) {
    st_ndarray from, to;
    if (w->count == 0) return 1;
    st_strided_of(w->source, &from);
    st_strided_of(w->target, &to);

    /* Compare addresses and not storages, because borrowed storages may overlap each other. */
    if (!st_strided_may_overlap(&from, &to) && (w->offsets == NULL || w->source->gaps == NULL)) return 1;

    if ((w->staged = st_tape_alloc(w->tape, "write", st_bytes_of(w->source))) == NULL) return 0;
    st_copy_strided(w->tape, st_size_of(w->source), from.axes, from.shape, from.strides, from.data, w->staged);
    return 1;
}

/* Returns 0 if the host has to copy. */
static int copy_on_device(writing *w) {
    st_ndarray from, to;
    st_strided_of(w->source, &from);
    st_strided_of(w->target, &to);

    /* An indexed write always falls back to the host. An error, which is stored on the tape, also counts as done. */
    const int is_done = w->offsets == NULL ? st_device_copy(w->tape, "write", &from, &to, 0)
                                           : !st_arrays_fall_back(w->tape, "write", 2, (const st_ndarray *[]){&from, &to}, 1);
    if (is_done) st_value_changed(w->target);
    return is_done || !stage_source(w);
}

static void copy_elements(const writing *w) {
    const st_layout from = st_layout_of(w->source);
    const st_layout to = st_layout_of(w->target);
    const char *source = w->staged != NULL ? w->staged : st_elements_of(w->source);
    char *target = st_elements_of(w->target);
    const int64_t size = (int64_t)st_size_of(w->target);

    if (w->offsets == NULL)
        st_move_strided(w->tape, (size_t)size, to.axes, to.shape, source, w->staged != NULL ? NULL : from.strides, target, to.strides);
    for (int64_t i = 0; w->offsets != NULL && i < w->count; i++) memcpy(target + w->offsets[i] * size, source + i * size, (size_t)size);
    st_value_changed(w->target);
}

/* A write to a leaf's gradient makes the result its gradient. The memory stays the same. */
static void pass_on_gradient(st_value *base, st_value *result) {
    st_value *leaf = base->gradient_of;
    if (leaf == NULL) return;
    ST_LOCK_VALUE(leaf);
    if (leaf->shared_gradient == base) st_gradient_attach(leaf, result);
}

static st_value *record_write(const writing *w, st_value *base) {
    if (base->wants_gradient && !base->has_history)
        return st_tape_set_error(w->tape, "write", ST_E_ARGUMENT, "base is a variable, which no recorded operation can change in place");

    st_value *result = st_same_elements("write", base);
    if (st_is_error_value(result)) return result;
    result->kept = st_region_between(base, w->target, w->offsets, w->count, 1);
    if (result->kept == NULL || !st_storage_preserve(w->tape, result->storage)) return st_abandon_result(result);

    st_connect(result, &write_operation, 2, (st_value *[]){base, w->source}, 1);
    pass_on_gradient(base, result);
    return result;
}

st_value *st_value_write(st_value *base, st_value *target, st_value *source, st_value *places) {
    st_tape *tape;
    st_value *result;
    st_value *const inputs[] = {base, target, source, places};
    if (!st_inputs_placed("write", 3, 4, inputs, &tape, &result) || !st_check_target(tape, "write", target, 4, inputs) ||
        !check_write(tape, base, target, places, source))
        return result;

    const st_value *like = places != NULL ? places : target;
    const int is_broadcast = !st_same_shape(source, like);
    writing w = {.tape = tape,
                 .target = st_same_elements("write", target),
                 .source = is_broadcast ? st_value_expand(source, like->tensor.axes, like->tensor.shape) : source,
                 .count = (int64_t)st_count_of(like)};

    /* For a target on a device, the source is staged only if the write falls back to the host. */
    if (!st_tape_failed(tape) && (places == NULL || find_offsets(&w, places)) && (target->device != NULL || stage_source(&w))) {
        const int is_recorded = st_call_of(tape)->mode.recording && (base->wants_gradient || source->wants_gradient);
        if (!is_recorded) st_value_hold(base); /* base itself is returned, as a new reference */
        result = is_recorded ? record_write(&w, base) : base;
        if (!st_is_error_value(result) && (target->device == NULL || !copy_on_device(&w))) copy_elements(&w);
        if (!st_is_error_value(result)) result = st_result_or_error(result);
    }

    st_tape_free(tape, w.staged);
    st_tape_free(tape, w.offsets);
    st_value_release(w.target);
    if (is_broadcast) st_value_release(w.source);
    return result;
}
