/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * value_data.c - access to the elements and the gradient of a value that bypasses autograd, like `data` and `grad` of PyTorch's tensors.
 *
 * A recorded operation relies on the dtypes, shapes and devices of its inputs. So if new elements differ in these, or if a record must
 * still read the old ones, they go to a new value, the heir, and a conversion passes the gradient between the two:
 *
 *     a result:   x -> old -> heir -> later operations
 *     a leaf:     heir -> old -> earlier operations       the old leaf becomes a result, and the heir is dated before it
 */
#include "autograd/locks.h"
#include "autograd/pass.h"
#include "autograd/primitive_support.h"
#include "autograd/storage.h"
#include "base/fp_env.h"
#include "spiraltorch/shared_values.h"

static st_value *succession_rule(st_value *y, st_value *dy, int32_t input) { return st_as_dtype(dy, y->inputs[input]->tensor.dtype); }
static const st_operation succession_operation = {.name = "set_data", .rule = succession_rule};

/* Validates the two arguments of a public function. */
static int check_pair(const char *name, st_value *value, st_value *other, st_value **result) {
    st_tape *tape;
    if (!st_inputs_anywhere(name, 2, 2, (st_value *[]){value, other}, &tape, result)) return 0;
    if (value->tape != NULL && other->tape != NULL && tape->options.held) return 1;
    st_tape_set_error(tape, name, ST_E_ARGUMENT, "the values must be on a tape with the option `held`");
    return 0;
}

static int are_alike(const st_value *a, const st_value *b) {
    return a->tensor.dtype == b->tensor.dtype && a->device == b->device && st_same_shape(a, b);
}

static int have_same_elements(const st_value *a, const st_value *b) {
    st_ndarray first, second;
    st_strided_of(a, &first);
    st_strided_of(b, &second);
    return a->device == b->device && a->storage == b->storage && st_strided_is_same(&first, &second);
}

/* Returns a detached view of x to accumulate in. It is a copy if elements repeat, or if `like` has another dtype or device. */
static st_value *as_gradient_of(const char *name, st_value *x, const st_value *like) {
    st_ndarray array;
    st_strided_of(x, &array);
    const st_scope scope = st_scope_open(x->tape);
    st_value *gradient = st_same_elements(name, x);
    if (x->tensor.dtype != like->tensor.dtype || (x->gaps != NULL && st_strided_may_repeat(&array)))
        gradient = st_value_convert(gradient, like->tensor.dtype);
    if (x->device != like->device) gradient = st_value_move(gradient, like->device);
    return st_scope_return(x->tape, scope, gradient);
}

st_value *st_value_data(st_value *x) {
    st_value *view = st_value_share(x);
    if (view == NULL || st_is_error_value(view)) return view;
    st_own_version *version = st_tape_alloc(view->tape, "data", sizeof *version);
    if (version == NULL) return st_abandon_result(view);
    *version = (st_own_version){.holders = 1};
    st_drop_version(view);
    view->version = version;
    return view;
}

st_status st_value_assign_gradient(st_value *value, st_value *gradient) {
    ST_PLAIN_FLOATS;
    st_value *result;
    if (!check_pair("grad", value, gradient, &result)) return result != NULL ? st_tape_status(result->tape) : ST_E_ARGUMENT;
    if (value->has_history || !st_has_gradient(value->tensor.dtype))
        return st_fail(ST_E_ARGUMENT, "value is not a floating-point leaf, so it has no gradient");
    if (!are_alike(value, gradient)) return st_fail(ST_E_ARGUMENT, "gradient must have the value's shape, dtype and device");
    ST_LOCK_VALUE(value);
    if (gradient == value->shared_gradient) return ST_OK;
    result = as_gradient_of("grad", gradient, value);
    if (!st_is_error_value(result)) st_gradient_attach(value, result);
    st_value_release(result);
    return st_tape_status(value->tape);
}

/* ---- new elements ----------------------------------------------------------------------------------------------------- */

static int is_still_read(const st_value *value) {
    return value->keepers > 0 || (value->has_history && !value->is_spent && st_reads_result(value));
}

/* Gives a value the elements of a new view, which then has the old ones. A gradient stays that of its leaf. */
static void swap_in(st_value *value, st_value *view) {
    st_value *leaf = value->gradient_of;
    if (leaf == NULL) {
        st_swap_elements(value, view);
        return;
    }
    ST_LOCK_VALUE(leaf);
    const int is_attached = leaf->shared_gradient == value;
    if (is_attached) st_gradient_forget(leaf);
    st_swap_elements(value, view);
    if (is_attached) st_gradient_attach(leaf, value);
}

/* Moves a leaf's gradient to its heir, which has its shape. */
static void bequeath_gradient(st_value *leaf, st_value *heir) {
    st_value *gradient;
    if (st_value_share_gradient(leaf, &gradient) != ST_OK || gradient == NULL) return;
    st_value *fitted = as_gradient_of("data", gradient, heir);
    if (!st_is_error_value(fitted)) st_gradient_attach(heir, fitted);
    st_value_release(fitted);
    st_value_release(gradient);
}

static void succeed_leaf(st_value *leaf, st_value *heir, int is_connected) {
    ST_LOCK_VALUE(leaf);
    const int8_t wants_gradient = leaf->wants_gradient;
    if (is_connected) bequeath_gradient(leaf, heir);
    if (st_tape_failed(leaf->tape)) return;
    st_gradient_forget(leaf);
    st_gradient_free(leaf);
    heir->hooks = atomic_exchange(&leaf->hooks, NULL);
    heir->was_variable = leaf->was_variable;
    if (is_connected && (wants_gradient || leaf->was_variable)) {
        heir->number = leaf->number - 1;
        heir->wants_gradient = 1; /* a frozen leaf may be unfrozen before the backward pass */
        st_connect(leaf, &succession_operation, 1, &heir, 1);
        leaf->reads = ST_READS_SOME;
        leaf->is_lasting = 1;
    }
    heir->wants_gradient = wants_gradient;
}

st_value *st_value_set_data(st_value *value, st_value *source) {
    ST_PLAIN_FLOATS;
    st_value *result;
    if (!check_pair("data", value, source, &result)) return result;
    if (value->wants_gradient && !st_has_gradient(source->tensor.dtype))
        return st_tape_set_error(value->tape, "data", ST_E_ARGUMENT,
                                 "has elements of %s, but the tensor requires a gradient; detach it first",
                                 st_tensor_dtype_name(source->tensor.dtype));
    if (value->successor == NULL && have_same_elements(value, source)) return st_value_hold(value), value;
    const int is_gradient = value->gradient_of != NULL && st_same_shape(value, source);
    const int stays = is_gradient || (are_alike(value, source) && !is_still_read(value));
    st_value *elements = is_gradient ? as_gradient_of("data", source, value) : NULL;
    result = st_value_data(elements != NULL ? elements : source);
    st_value_release(elements);
    if (st_is_error_value(result)) return result;
    result->version->changed = st_version_of(value);
    if (stays) {
        if (result->device == NULL && !st_make_dense(result)) return st_abandon_result(result);
        swap_in(value, result);
        st_value_release(result);
        st_value_hold(value);
        return st_result_or_error(value);
    }
    const int is_connected = st_same_shape(value, result) && st_has_gradient(result->tensor.dtype);
    if (!value->has_history)
        succeed_leaf(value, result, is_connected);
    else if (is_connected)
        st_connect(result, &succession_operation, 1, &value, 1);
    else
        result->wants_gradient = 1;
    return st_result_or_error(result);
}
