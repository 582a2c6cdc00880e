/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * view_copies.c - makes a copy behave like the view that the program asked for.
 *
 * Results are row-major here, while PyTorch's keep the strides of their operands. So `view` has to copy in valid programs:
 *
 *     y = x.t() * 2
 *     flat = y.t().view(-1)     a copy, which is linked to y.t()
 *     flat[0] = 5               the copy is written back to y.t()
 *     y += 1
 *     flat.sum()                the copy is read from y.t() again
 *
 * The link is a detached Value of the copy's memory, which knows the source. Each tensor on that memory refers to it: the copy, its views,
 * and aliases such as `data`. They never count as current, so each use passes through st_py_follow_source. Other tensors pay nothing for
 * that. The link is cut once nothing else holds the source.
 *
 * Each exchange copies all elements, so a write to a copy keeps the GIL. A GPU replay writes to memory without announcing it, so copies on
 * a GPU read their sources again after one. They also do so after a recording has begun, which makes that read a part of its replays.
 */
#include <stdlib.h>

#include "common/grad_mode.h"
#include "tensor/tensor_errors.h"
#include "tensor/value_object.h"

struct st_py_source {
    st_py_value *view; /* a private view of the elements that were copied, or NULL once the link is cut */
    st_value *viewed;  /* the program's own view of them, if the copy's graph holds it; otherwise NULL */
    st_py_value *copy; /* the result of `view`, which carries the gradient; borrowed, or NULL */
    /* The two memories when they last had the same elements. */
    st_storage_info of_source, of_copy;
    uint64_t replays;    /* state->replays at that time */
    uint64_t generation; /* that of the source's base at that time */
};

static st_storage_info storage_of(const st_py_value *object) { return st_py_storage_info(object->value); }
static int is_variable(const st_value *value) { return st_value_wants_gradient(value) && st_value_is_leaf(value); }

/* Returns the source of a tensor's memory, or NULL if it has none. */
static struct st_py_source *source_of(const st_py_value *object) {
    return object->link != NULL && object->link->source->view != NULL ? object->link->source : NULL;
}

static void note_exchange(const st_py_value *link) {
    link->source->of_source = storage_of(link->source->view);
    link->source->of_copy = storage_of(link);
    link->source->replays = link->state->replays;
    link->source->generation = st_py_root_of(link->source->view)->generation;
}

/* ---- making and cutting links ----------------------------------------------------------------------------------------- */

void st_py_share_link(st_py_value *alias, const st_py_value *object) {
    if (alias->link != NULL || source_of(object) == NULL) return;
    alias->link = st_py_own(Py_NewRef((PyObject *)object->link));
    alias->checked = UINT64_MAX;
}

/* Clears a reference at the end of the running call, whose borrowed values Python code must not free. Keeps it if memory runs out. */
static void clear_later(st_py_value **reference) {
    st_py_loan *loan = st_py_loan_create((*reference)->state, (PyObject *)*reference);
    if (loan == NULL) {
        PyErr_Clear();
        return;
    }
    Py_CLEAR(*reference);
    st_py_loan_end(loan);
}

void st_py_drop_link(st_py_value *object) {
    if (object->link != NULL && object->link->source->copy == object) object->link->source->copy = NULL;
    Py_CLEAR(object->link);
}

void st_py_take_link(st_py_value *object, st_py_value *other) {
    st_py_value *before = object->link;
    if (before != NULL && before == other->link && other->base == object) return;
    if (before != NULL && before->source->copy == object) before->source->copy = NULL;
    object->link = NULL;
    st_py_share_link(object, other);
    if (source_of(object) != NULL) st_py_root_of(source_of(object)->view); /* object may have been that view's base */
    Py_XDECREF((PyObject *)before);
}

void st_py_free_source(st_py_value *link) {
    st_value_release(link->source->viewed);
    Py_XDECREF((PyObject *)link->source->view);
    PyMem_Free(link->source);
}

int st_py_visit_link(const st_py_value *object, visitproc visit, void *arg) {
    Py_VISIT((PyObject *)object->link);
    if (object->source != NULL) Py_VISIT((PyObject *)object->source->view);
    return 0;
}

PyObject *st_py_value_as_view_of(PyObject *self, PyObject *other) {
    st_py_value *copy = st_py_own(self), *viewed = st_py_own(other);
    if (st_py_value_argument(copy->state, other, "source") == NULL) return NULL;
    if (copy->count == 0) return Py_NewRef(self);
    if (st_py_share_storage(copy, viewed)) {
        st_py_share_link(copy, viewed);
        return Py_NewRef(self);
    }
    if (copy->link != NULL || copy->count != viewed->count || copy->dtype != viewed->dtype)
        return st_py_tensor_error("ArgumentError", "source: this tensor is not a new copy of it");

    st_py_value *view = st_py_own(st_py_link_view(st_py_detached_value(viewed), other));
    st_py_value *link = view != NULL ? st_py_own(st_py_detached_value(copy)) : NULL;
    if (link != NULL && (link->source = PyMem_Calloc(1, sizeof *link->source)) == NULL) PyErr_NoMemory();
    if (link == NULL || link->source == NULL) {
        Py_XDECREF((PyObject *)link);
        Py_XDECREF((PyObject *)view);
        return NULL;
    }

    /* The view gets its graph only when an exchange needs it, by being out of date. */
    view->generation--;
    view->checked = UINT64_MAX;
    *link->source = (struct st_py_source){.view = view, .copy = copy};
    if (viewed->base != NULL && st_value_wants_gradient(copy->value)) st_value_hold(link->source->viewed = viewed->value);
    note_exchange(link);
    copy->link = link;
    copy->checked = UINT64_MAX;
    return Py_NewRef(self);
}

/* Whether anything but the link may read or write the source. */
static int is_held(const struct st_py_source *source) {
    const st_py_value *base = source->view->base;
    const st_storage_info storage = storage_of(base != NULL ? base : source->view);
    if (source_of(source->view) != NULL || (base != NULL && Py_REFCNT((PyObject *)base) > 1)) return 1;

    /* A view that the program still has would hold the base. */
    const int has_viewed = base != NULL && source->viewed != NULL && st_py_storage_info(source->viewed).first == storage.first;
    return storage.sharers > 1 + (base != NULL) + has_viewed;
}

static void cut(struct st_py_source *source) {
    clear_later(&source->view);
    st_value_release(source->viewed);
    source->viewed = NULL;
}

/* ---- exchanges -------------------------------------------------------------------------------------------------------- */

/* Returns a new reference to x in the shape of `like`. */
static st_value *shaped_like(st_value *x, const st_py_value *like) {
    int64_t sizes[ST_TENSOR_AXES];
    for (int32_t axis = 0; axis < like->axes; axis++) sizes[axis] = like->sizes[axis];
    return st_value_reshape(x, like->axes, sizes);
}

/* Returns a detached alias to write to. Backward passes reject a write to one side exactly if they reject that to the other. */
static st_value *alias_for_write(st_value *x, int is_checked) { return is_checked ? st_value_share(x) : st_value_data(x); }

/*
 * Copies the source's elements. After a recorded write, the copy is derived from the source again, in any grad mode, like a view. After any
 * other, only its elements may change: such a write can end at any time in another thread, while calls are using the copy's values.
 */
static int read_source(st_py_value *link, int is_recorded) {
    st_py_state *state = link->state;
    st_py_value *view = link->source->view, *copy = link->source->copy;
    st_value *elements = st_py_current(view);
    if (elements == NULL) return -1;
    const st_storage_info before = storage_of(view);
    const int is_checked = before.version != link->source->of_source.version;
    const int is_derived = is_recorded && copy != NULL && st_value_wants_gradient(elements) && !is_variable(copy->value);

    st_tape_set_recording(state->tape, is_derived);
    st_value *memory = alias_for_write(link->value, is_checked), *target = shaped_like(memory, view);
    st_value *written = st_value_write(memory, target, elements, NULL);
    st_value *derived = is_derived ? st_value_rebase(copy->value, written) : NULL;
    st_tape_set_recording(state->tape, st_py_records());
    st_value_release(written);
    st_value_release(target);
    st_value_release(memory);
    if (st_py_check(state, st_tape_status(state->tape)) < 0) return -1;

    if (is_derived) {
        st_py_rebind(copy, derived);
        state->writes++;
    }
    note_exchange(link);
    link->source->of_source = before; /* another thread's write may have ended meanwhile */
    return 0;
}

static int is_outdated(const struct st_py_source *source) {
    const st_py_value *view = source->view;
    return storage_of(view).written != source->of_source.written || (view->is_on_gpu && source->replays != view->state->replays);
}

int st_py_follow_source(st_py_value *object) {
    struct st_py_source *source = source_of(object);
    if (source != NULL) {
        st_py_root_of(source->view); /* forgets a base that has moved to other memory */
        if (source->view->link != NULL) {
            if (Py_EnterRecursiveCall(" in a chain of view() calls that had to copy; use reshape()")) return -1;
            const int outcome = st_py_follow_source(source->view);
            Py_LeaveRecursiveCall();
            if (outcome < 0) return -1;
        }
        while (is_outdated(source))
            if (read_source(object->link, st_py_root_of(source->view)->generation != source->generation) < 0) return -1;
        if (!is_held(source)) cut(source);
    }
    if (source_of(object) != NULL) return 0;
    if (object->link->source->copy == object) object->link->source->copy = NULL;
    clear_later(&object->link);
    return 0;
}

/* Whether two elements of a tensor may have one address: some axis has a stride within the span of the finer axes. */
static int may_overlap(const st_py_value *object) {
    for (int32_t axis = 0; axis < object->axes; axis++) {
        const int64_t step = llabs(object->steps[axis]);
        int64_t span = 0;
        for (int32_t other = 0; other < object->axes; other++)
            if (other != axis && llabs(object->steps[other]) <= step) span += llabs(object->steps[other]) * (object->sizes[other] - 1);
        if (object->sizes[axis] > 1 && step <= span) return 1;
    }
    return 0;
}

int st_py_prepare_write(st_py_value *target) {
    int is_tracked = st_py_records();
    st_py_value *object = target;
    for (const struct st_py_source *source; (source = source_of(object)) != NULL; object = source->view) {
        is_tracked = is_tracked && st_py_root_of(object) == source->copy;
        if (is_tracked && is_variable(st_py_root_of(source->view)->value))
            return PyErr_Format(PyExc_RuntimeError, "changing a view of a tensor that requires a gradient in place; do it under no_grad()"),
                   -1;
        if (may_overlap(source->view))
            return st_py_tensor_error("ArgumentError", "writing to a view() of a tensor whose elements share memory, as after expand; "
                                                       "clone() that tensor first, or use reshape()"),
                   -1;
    }

    /* Writes through an exported array are not announced, and writing back must not undo them. */
    const struct st_py_source *source = source_of(target);
    if (source == NULL || !storage_of(source->view).is_lent) return 0;
    const st_storage_info own = storage_of(target->link);
    return own.is_lent || own.written != source->of_copy.written ? 0 : read_source(target->link, 0);
}

static int write_back(st_py_value *link, int is_recorded) {
    st_py_state *state = link->state;
    st_py_value *view = link->source->view;
    const int is_checked = storage_of(link).version != link->source->of_copy.version;
    if (st_py_current(view) == NULL) return -1;

    st_tape_set_recording(state->tape, is_recorded);
    st_value *memory = is_recorded ? st_value_rebase(link->value, link->source->copy->value) : st_value_share(link->value);
    st_value *elements = shaped_like(memory, view), *target = is_recorded ? NULL : alias_for_write(view->value, is_checked);
    if (!is_recorded) st_value_release(st_value_write(target, target, elements, NULL));
    st_tape_set_recording(state->tape, st_py_records());
    int outcome = st_py_check(state, st_tape_status(state->tape));
    if (outcome == 0) outcome = is_recorded ? st_py_write_elements(view, elements, NULL, view->count) : st_py_note_write(view);
    st_value_release(target);
    st_value_release(elements);
    st_value_release(memory);
    if (outcome < 0 || link->source->view == NULL) return outcome;

    /* Later uses of the copy must count toward the gradient of the source's new value. */
    if (is_recorded) return read_source(link, 1);
    note_exchange(link);
    return 0;
}

int st_py_write_back(st_py_value *object, int is_recorded) {
    const struct st_py_source *source = source_of(object);
    if (source == NULL || storage_of(object->link).written == source->of_copy.written) return 0;

    /* Python code that runs meanwhile may cut the link. */
    PyObject *link = Py_NewRef((PyObject *)object->link), *view = Py_NewRef((PyObject *)source->view);
    const int outcome = write_back(st_py_own(link), is_recorded && object == source->copy);
    Py_DECREF(view);
    Py_DECREF(link);
    return outcome;
}
