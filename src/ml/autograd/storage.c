/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* storage.c - values that share memory with other values or with the caller. See storage.h. */
#include "autograd/storage.h"

#include <string.h>

#include "autograd/device/mirror.h"
#include "autograd/device/placement.h"
#include "autograd/locks.h"
#include "autograd/primitive_support.h"
#include "autograd/value_layout.h"
#include "base/struct_size.h"
#include "spiraltorch/shared_values.h"
#include "spiraltorch/value_devices.h"
#include "spiraltorch/value_views.h"

/* ---- the list of saved values ----------------------------------------------------------------------------------------- */

static void link_saved(st_value *value, st_storage *storage) {
    st_graph *graph = value->tape->graph;
    const int is_taken = st_lock_take(graph, &graph->lock);
    if (value->saved_link == NULL) {
        value->next_saved = storage->saved;
        if (storage->saved != NULL) storage->saved->saved_link = &value->next_saved;
        value->saved_link = &storage->saved;
        storage->saved = value;
    }
    st_lock_leave(&graph->lock, is_taken);
}

static void unlink_saved(st_value *value) {
    st_graph *graph = value->tape->graph;
    if (!value->is_saved) return;
    const int is_taken = st_lock_take(graph, &graph->lock);
    if (value->saved_link != NULL) {
        *value->saved_link = value->next_saved;
        if (value->next_saved != NULL) value->next_saved->saved_link = value->saved_link;
        value->saved_link = NULL;
    }
    st_lock_leave(&graph->lock, is_taken);
}

/* This sets the flag and then reads the storage, and st_storage_of does the reverse, so one of two racing threads links the value. */
void st_mark_saved(st_value *value) {
    if (value == NULL || value->tape == NULL || value->is_saved) return;
    value->is_saved = 1;
    st_storage *storage = value->storage;
    if (storage != NULL) link_saved(value, storage);
}

/* ---- the list of all values of a storage ------------------------------------------------------------------------------ */

static void link_sharer(st_value *value, st_storage *storage) {
    st_graph *graph = value->tape->graph;
    const int is_taken = st_lock_take(graph, &graph->lock);
    value->next_sharer = storage->sharers;
    if (storage->sharers != NULL) storage->sharers->sharer_link = &value->next_sharer;
    value->sharer_link = &storage->sharers;
    storage->sharers = value;
    st_lock_leave(&graph->lock, is_taken);
}

static void unlink_sharer(st_value *value) {
    st_graph *graph = value->tape->graph;
    const int is_taken = st_lock_take(graph, &graph->lock);
    *value->sharer_link = value->next_sharer;
    if (value->next_sharer != NULL) value->next_sharer->sharer_link = value->sharer_link;
    st_lock_leave(&graph->lock, is_taken);
}

/* ---- storages --------------------------------------------------------------------------------------------------------- */

st_storage *st_storage_of(st_value *value) {
    st_storage *storage = value->storage;
    if (storage != NULL) return storage;
    st_storage *made = st_tape_alloc(value->tape, "view", sizeof *made);
    if (made == NULL) return NULL;
    *made = (st_storage){.holders = 1, .first = value->tensor.elements, .bytes = st_bytes_of(value), .owned = value->owned, .owner = value};
    made->created = st_tape_tick(value->tape);
    if (!atomic_compare_exchange_strong(&value->storage, &storage, made)) {
        st_tape_free(value->tape, made);
        return storage;
    }
    link_sharer(value, made);
    if (value->is_saved) link_saved(value, made);
    return made;
}

static void drop_storage(st_tape *tape, st_storage *storage) {
    if (atomic_fetch_sub_explicit(&storage->holders, 1, memory_order_acq_rel) > 1) return;
    if (storage->release != NULL) storage->release(storage->user);
    st_tape_free(tape, storage->owned);
    st_tape_free(tape, storage);
}

/* Ends a value's ties to its storage, except for its reference. */
static void leave_storage(st_value *value, st_storage *storage) {
    unlink_saved(value);
    unlink_sharer(value);
    if (storage->owner == value) storage->owner = NULL;
}

void st_drop_version(st_value *value) {
    if (value->version != NULL && atomic_fetch_sub(&value->version->holders, 1) == 1) st_tape_free(value->tape, value->version);
    value->version = NULL;
}

void st_elements_free(st_value *value) {
    st_storage *storage = value->storage;
    st_drop_version(value);
    if (value->gaps != NULL) st_tape_free(value->tape, value->gaps->dense);
    st_tape_free(value->tape, value->gaps);
    if (storage == NULL) {
        st_tape_free(value->tape, value->owned);
        return;
    }
    leave_storage(value, storage);
    drop_storage(value->tape, storage);
}

void st_value_changed(st_value *value) {
    if (value != NULL && value->device != NULL) st_mirror_outdate(st_block_of(value), 0);
    if (value == NULL || value->tape == NULL || st_is_error_value(value)) return;
    st_storage *storage = value->storage;
    const uint64_t now = st_tape_tick(value->tape);
    if (storage != NULL) atomic_store_explicit(&storage->written, now, memory_order_release);
    atomic_store(value->version != NULL ? &value->version->changed : storage != NULL ? &storage->changed : &value->changed, now);
}

/* ---- strided access --------------------------------------------------------------------------------------------------- */

char *st_elements_of(const st_value *x) { return x->gaps != NULL ? x->gaps->elements : x->tensor.elements; }

void st_strides_of(const st_value *x, int64_t strides[ST_TENSOR_AXES]) {
    if (x->gaps != NULL)
        memcpy(strides, x->gaps->strides, sizeof x->gaps->strides);
    else
        st_dense_strides(x->tensor.axes, x->tensor.shape, strides);
}

static int update_dense_copy(st_value *value, st_gaps *gaps) {
    const st_storage *storage = value->storage;
    const uint64_t version = storage->written;
    const int seems_current = gaps->dense != NULL && gaps->copied == version;
    if (seems_current && !storage->is_lent) return 1;
    /* Other threads may be reading the copy, so it is written only if the lent elements have in fact changed. */
    const int compares = seems_current && value->tape->graph->is_shared;
    const size_t bytes = st_bytes_of(value);
    void *copy = gaps->dense == NULL || compares ? st_tape_alloc(value->tape, "view", bytes) : gaps->dense;
    if (copy == NULL) return 0;
    st_copy_strided(value->tape, st_size_of(value), value->tensor.axes, value->tensor.shape, gaps->strides, gaps->elements, copy);
    if (compares) {
        if (memcmp(gaps->dense, copy, bytes) != 0) memcpy(gaps->dense, copy, bytes);
        st_tape_free(value->tape, copy);
    } else if (gaps->dense == NULL) {
        st_point_tensor(&value->tensor, copy);
        gaps->dense = copy;
    }
    gaps->copied = version;
    return 1;
}

int st_make_dense(st_value *value) {
    st_gaps *gaps = value->gaps;
    const st_status status = value->device != NULL ? st_mirror_fetch(st_block_of(value)) : ST_OK;
    if (status != ST_OK && value->tape != NULL) st_tape_adopt_error(value->tape, "download", status);
    if (status != ST_OK) return 0;
    if (gaps == NULL) return 1;
    const int is_taken = st_lock_take(value->tape->graph, &gaps->lock), is_made = update_dense_copy(value, gaps);
    st_lock_leave(&gaps->lock, is_taken);
    return is_made;
}

void st_write_back(st_value *value) {
    const st_gaps *gaps = value->gaps;
    if (value->device != NULL) st_mirror_outdate(st_block_of(value), 0);
    if (gaps == NULL) return;
    st_move_strided(value->tape, st_size_of(value), value->tensor.axes, value->tensor.shape, gaps->dense, NULL, gaps->elements,
                    gaps->strides);
    st_value_changed(value);
}

/* ---- views ------------------------------------------------------------------------------------------------------------ */

static st_value *view_of(st_tape *tape, const char *name, st_storage *storage, st_dtype dtype, int32_t axes, const int64_t *shape,
                         const int64_t *strides, char *elements) {
    st_value *value = st_new_value(tape, name, dtype, axes, shape, elements);
    if (value == NULL) return st_error_value(tape);
    value->reads = ST_READS_SOME;
    atomic_fetch_add_explicit(&storage->holders, 1, memory_order_relaxed);
    atomic_init(&value->storage, storage);
    link_sharer(value, storage);
    if (st_count_of(value) < 2 || st_is_dense(axes, shape, strides)) return value;
    value->gaps = st_tape_alloc(tape, name, sizeof *value->gaps);
    if (value->gaps == NULL) return st_abandon_result(value);
    *value->gaps = (st_gaps){.elements = elements};
    memcpy(value->gaps->strides, strides, (size_t)axes * sizeof *strides);
    st_point_tensor(&value->tensor, NULL); /* until st_make_dense */
    return value;
}

st_value *st_alias(const char *name, st_value *x, st_dtype dtype, int32_t axes, const int64_t *shape, const int64_t *strides,
                   int64_t first) {
    st_storage *storage = st_storage_of(x);
    char *elements = st_elements_of(x);
    if (storage == NULL) return st_error_value(x->tape);
    if (elements != NULL && first != 0) elements += first * st_tensor_dtype_size(dtype);
    st_value *view = view_of(x->tape, name, storage, dtype, axes, shape, strides, elements);
    if (st_is_error_value(view)) return view;
    view->device = x->device;
    view->version = x->version;
    if (view->version != NULL) view->version->holders++;
    return view;
}

st_value *st_same_elements(const char *name, st_value *x) {
    int64_t strides[ST_TENSOR_AXES];
    st_strides_of(x, strides);
    return st_alias(name, x, x->tensor.dtype, x->tensor.axes, x->tensor.shape, strides, 0);
}

st_value *st_record_view(const st_operation *operation, st_value *x, int32_t axes, const int64_t *shape, const int64_t *strides,
                         int64_t first) {
    st_value *value = st_alias(operation->name, x, x->tensor.dtype, axes, shape, strides, first);
    if (st_is_error_value(value)) return value;
    st_connect(value, operation, 1, &x, st_call_of(x->tape)->mode.recording);
    value->is_lasting = 1;
    return value;
}

st_value *st_value_share(st_value *x) {
    st_tape *tape;
    st_value *result;
    return st_inputs_placed("share", 1, 1, &x, &tape, &result) ? st_same_elements("share", x) : result;
}

static st_status refuse_address(const st_value *value) {
    return st_fail(ST_E_DEVICE, "the elements are on %s, and have no address on the host; move them to the CPU", st_value_device(value));
}

st_status st_value_view(const st_value *value, st_dtype *dtype, void **elements, st_view *view) {
    if (value == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is NULL, or the result of a failed operation");
    if (elements != NULL && value->device != NULL) return refuse_address(value);
    if (dtype != NULL) *dtype = value->tensor.dtype;
    if (elements != NULL) *elements = st_elements_of(value);
    if (view == NULL) return ST_OK;
    st_view_init(view, value->tensor.axes, value->tensor.shape);
    if (value->gaps != NULL) st_strides_of(value, view->strides);
    return ST_OK;
}

st_status st_value_storage(const st_value *value, st_storage_info *info) {
    if (value == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is NULL, or the result of a failed operation");
    if (ST_CHECK_SIZE(st_storage_info, info, "info") != ST_OK) return ST_E_ARGUMENT;
    const st_value *place = value->successor != NULL ? value->successor : value;
    const st_storage *storage = place->storage;
    const int is_foreign = (storage != NULL ? storage->owned : place->owned) == NULL && st_count_of(place) > 0;
    info->first = storage != NULL ? storage->first : place->tensor.elements;
    info->bytes = (int64_t)(storage != NULL ? storage->bytes : st_bytes_of(place));
    info->offset = (int64_t)((uintptr_t)st_elements_of(place) - (uintptr_t)info->first);
    info->version = st_version_of(place);
    info->written = storage != NULL ? storage->written : 0;
    info->sharers = (storage != NULL ? storage->holders : 1) + (is_foreign || value->gradient_of != NULL);
    info->is_lent = storage != NULL && storage->is_lent;
    info->is_shared = info->sharers > 1;
    info->is_superseded = value->successor != NULL;
    return ST_OK;
}

/* ---- preserving saved values ------------------------------------------------------------------------------------------ */

/* Returns a reference to a saved value that is no variable, or NULL. A value that another thread is freeing has no holders. */
static st_value *next_to_preserve(st_graph *graph, const st_storage *storage) {
    const int is_taken = st_lock_take(graph, &graph->lock);
    st_value *value = storage->saved;
    for (; value != NULL; value = value->next_saved) {
        int64_t holders = value->wants_gradient && !value->has_history ? 0 : value->holders;
        while (holders > 0 && !atomic_compare_exchange_weak(&value->holders, &holders, holders + 1)) continue;
        if (holders > 0) break;
    }
    st_lock_leave(&graph->lock, is_taken);
    return value;
}

/* Returns a contiguous copy of the elements in a block of its own. An error is stored on the tape. */
static void *take_copy(st_value *value) {
    st_ndarray from, to;
    if (value->gaps != NULL && value->device == NULL) {
        if (!st_make_dense(value)) return NULL;
        void *dense = value->gaps->dense;
        value->gaps->dense = NULL;
        st_point_tensor(&value->tensor, NULL);
        return dense;
    }
    st_strided_of(value, &from);
    st_block_like(value, st_tape_alloc_like(value->tape, "write", value), &to);
    if (to.data != NULL) st_placed_copy(value->tape, "write", &from, &to);
    return to.data;
}

static int move_to_copy(st_value *value) {
    st_tape *tape = value->tape;
    st_value *successor = st_same_elements("write", value);
    if (st_is_error_value(successor)) return 0;
    if (successor->is_temporary) st_value_retain(successor);
    successor->keeps_address = value->keeps_address || value->gradient_of != NULL; /* that leaf still points to this memory */
    void *copy = take_copy(value);
    if (st_tape_failed(tape)) {
        st_tape_free(tape, copy);
        st_value_drop(successor);
        return 0;
    }
    value->changed = st_version_of(value);
    st_elements_free(value);
    value->storage = NULL;
    value->gaps = NULL;
    value->owned = copy;
    st_point_tensor(&value->tensor, copy);
    if (value->successor == NULL)
        value->successor = successor;
    else
        st_value_drop(successor); /* the storage was that of an earlier copy */
    return 1;
}

int st_storage_preserve(st_tape *tape, st_storage *storage) {
    int is_moved = 1;
    for (st_value *value; is_moved && (value = next_to_preserve(tape->graph, storage)) != NULL; st_value_drop(value))
        is_moved = move_to_copy(value);
    return is_moved;
}

/* ---- other elements --------------------------------------------------------------------------------------------------- */

void st_swap_elements(st_value *value, st_value *view) {
    st_storage *storage = value->storage;
    st_gaps *gaps = value->gaps;
    st_own_version *version = value->version;
    if (storage != NULL) leave_storage(value, storage);
    unlink_sharer(view);
    st_point_tensor(&value->tensor, view->tensor.elements);
    value->storage = view->storage;
    value->gaps = view->gaps;
    value->version = view->version;
    view->storage = storage;
    view->gaps = gaps;
    view->version = version;
    view->owned = value->owned;
    value->owned = NULL;
    value->keeps_address = 0;
    link_sharer(value, value->storage);
    if (storage != NULL) link_sharer(view, storage);
    if (value->is_saved) link_saved(value, value->storage);
    st_value_drop(value->successor);
    value->successor = NULL;
}

/* ---- the caller's memory ---------------------------------------------------------------------------------------------- */

/* Describes memory that is to be borrowed as a storage. Returns what is wrong with it, or NULL. */
static const char *describe_loan(const st_tape *tape, st_dtype dtype, char *elements, const st_view *view, st_storage *storage) {
    const int64_t size = st_tensor_dtype_size(dtype);
    int64_t count = 0, span[2] = {0, -1};
    if (!st_tape_takes(tape, dtype)) return "dtype is not one that this tape takes";
    if (ST_CHECK_INITIALIZED(st_view, view, "view") != ST_OK) return "view is NULL, or does not come from st_view_init";
    if (view->dimensions < 0 || view->dimensions > ST_TENSOR_AXES) return "view has more axes than a tensor can";
    if ((uintptr_t)elements % (uintptr_t)size != 0) return "elements are not aligned to their size";
    st_layout layout = {.axes = view->dimensions};
    memcpy(layout.shape, view->extents, sizeof view->extents);
    memcpy(layout.strides, view->strides, sizeof view->strides);
    if (st_shape_check("view", view->dimensions, view->extents, size, &count) != ST_OK ||
        (count > 0 && (elements == NULL || !st_layout_span(&layout, span) || span[1] > INT64_MAX / 64 || span[0] < INT64_MIN / 64)))
        return "view has sizes that cannot fit in memory";
    storage->first = count > 0 ? elements + span[0] * size : elements;
    storage->bytes = (size_t)((span[1] - span[0] + 1) * size);
    return NULL;
}

st_value *st_tape_borrow(st_tape *tape, st_dtype dtype, void *elements, const st_view *view, void (*release)(void *user), void *user) {
    st_storage loan = {.holders = 1, .release = release, .user = user, .is_lent = 1}, *storage = NULL;
    const char *fault = tape != NULL ? describe_loan(tape, dtype, elements, view, &loan) : NULL;
    if (fault != NULL) st_tape_set_error(tape, "borrow", ST_E_ARGUMENT, "%s", fault);
    if (tape != NULL && !st_tape_failed(tape)) storage = st_tape_alloc(tape, "borrow", sizeof *storage);
    if (storage == NULL) {
        if (release != NULL) release(user);
        return tape != NULL ? st_error_value(tape) : NULL;
    }
    *storage = loan;
    storage->created = st_tape_tick(tape);
    st_value *value = view_of(tape, "borrow", storage, dtype, view->dimensions, view->extents, view->strides, elements);
    drop_storage(tape, storage);
    return value;
}

st_storage *st_checked_storage(st_value *value, st_status *status) {
    const st_status before = st_call_of(value->tape)->status;
    st_storage *storage = st_storage_of(value);
    *status = storage != NULL ? ST_OK : st_fail(ST_E_MEMORY, "no memory to share the elements of a value");
    st_call_of(value->tape)->status = before;
    return storage;
}

st_status st_value_lend(st_value *value) {
    st_status status;
    if (value == NULL || value->tape == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is not on a tape");
    if (value->device != NULL) return refuse_address(value);
    st_storage *storage = st_checked_storage(value, &status);
    if (storage == NULL) return status;
    if (!storage->is_lent) storage->is_lent = 1;
    value->keeps_address = 1;
    return ST_OK;
}

/* ---- moving a storage to other memory --------------------------------------------------------------------------------- */

static void leave_behind(st_value *value, st_storage *storage, st_storage *former) {
    leave_storage(value, storage);
    storage->holders--;
    former->holders++;
    value->storage = former;
    link_sharer(value, former);
    if (value->is_saved) link_saved(value, former);
}

/* Points a value at its position in a copy of its storage's memory. */
static void point_into(st_value *value, const st_storage *storage, char *memory) {
    char *elements = memory + (st_elements_of(value) - storage->first);
    st_value *leaf = value->gradient_of;
    if (leaf != NULL && !leaf->is_staged) st_point_tensor(&leaf->gradient, elements);
    if (value->gaps != NULL)
        value->gaps->elements = elements;
    else
        st_point_tensor(&value->tensor, elements);
}

/* `former` takes over the old memory, and the values that must stay on it. */
static void relocate(st_tape *tape, st_storage *storage, st_storage *former, char *memory, void (*release)(void *user), void *user) {
    st_graph *graph = tape->graph;
    memcpy(memory, storage->first, storage->bytes);

    const int is_taken = st_lock_take(graph, &graph->lock);
    *former = *storage;
    former->holders = 1;
    former->saved = former->sharers = NULL;
    former->owner = NULL;
    for (st_value *value = storage->sharers, *next; value != NULL; value = next) {
        next = value->next_sharer;
        /* A value that another thread is freeing has read its storage already. */
        if (value->keeps_address && value->holders > 0)
            leave_behind(value, storage, former);
        else
            point_into(value, storage, memory);
    }
    storage->first = memory;
    storage->owned = NULL;
    storage->release = release;
    storage->user = user;
    storage->is_lent = 1;
    st_lock_leave(&graph->lock, is_taken);
    drop_storage(tape, former);
}

static st_status check_relocation(const st_value *value, const void *memory, int64_t bytes) {
    st_storage_info info = {.struct_size = sizeof info};
    if (value == NULL || value->tape == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is not on a tape");
    if (value->device != NULL) return refuse_address(value);
    st_value_storage(value, &info);
    if (info.bytes == 0 || bytes != info.bytes)
        return st_fail(ST_E_ARGUMENT, "bytes: is %lld; it must be the size of the storage, %lld, and above 0", (long long)bytes,
                       (long long)info.bytes);
    if (memory == NULL || (uintptr_t)memory % 16 != 0) return st_fail(ST_E_ARGUMENT, "memory is NULL, or not aligned to 16 bytes");
    return ST_OK;
}

st_status st_value_relocate(st_value *value, void *memory, int64_t bytes, void (*release)(void *user), void *user) {
    st_status status = check_relocation(value, memory, bytes);
    st_storage *storage = NULL, *former = NULL;
    if (status == ST_OK) storage = st_checked_storage(value->successor != NULL ? value->successor : value, &status);
    if (storage != NULL && (former = st_tape_try_alloc(value->tape, sizeof *former)) == NULL)
        status = st_fail(ST_E_MEMORY, "no memory to move the elements of a value");
    if (former == NULL) {
        if (release != NULL) release(user);
        return status;
    }

    /* This reference keeps the storage alive even if all of its values stay behind. */
    storage->holders++;
    relocate(value->tape, storage, former, memory, release, user);
    drop_storage(value->tape, storage);
    return ST_OK;
}
