/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * storage.h - memory that several values address.
 *
 * A value owns its elements alone until it gets a view. It then hands them to a storage, which lives as long as any value addresses it.
 * If x is 3 x 4 with the elements 0 to 11, x[:, 1:3] is
 *
 *     0 [1  2]  3
 *     4 [5  6]  7      first element: 1, strides: 4 and 1
 *     8 [9 10] 11      dense copy: 1 2 5 6 9 10
 *
 * The fused kernels see only contiguous data: st_make_dense makes the dense copy on first use, and refreshes it after the storage changes.
 *
 * The elements of a value on a GPU are in the mirror of this memory (device/mirror.h).
 */
#ifndef ST_AUTOGRAD_STORAGE_H
#define ST_AUTOGRAD_STORAGE_H

#include "autograd/tape.h"

struct st_storage {
    _Atomic int64_t holders;
    char *first; /* the lowest address */
    size_t bytes;
    void *owned;                 /* tape memory to free, or NULL */
    void (*release)(void *user); /* returns borrowed memory; may be NULL */
    void *user;
    uint64_t created;          /* the clock at its creation, which tells it from an earlier storage at the same address */
    _Atomic uint64_t written;  /* the clock at the last write; 0: never */
    _Atomic uint64_t changed;  /* the same, without writes through values that have a version of their own */
    _Atomic int is_lent;       /* external code may write to the elements without notice */
    st_value *saved;           /* the values whose elements a backward pass may read, under the graph's lock */
    st_value *sharers;         /* all values that address it, under the graph's lock */
    _Atomic(st_value *) owner; /* the value that the storage was made for, while it lives */
};

/*
 * A separate version counter for a result of st_value_data and its views: the clock at the last write through them. Such writes do not
 * change the version of the storage's other values, and writes through those do not change this one.
 */
struct st_own_version {
    _Atomic int64_t holders;
    _Atomic uint64_t changed;
};

/* The layout of a non-contiguous view. */
struct st_gaps {
    char *elements; /* the first element */
    int64_t strides[ST_TENSOR_AXES];
    st_lock lock;
    void *dense;     /* the dense copy, or NULL */
    uint64_t copied; /* the storage's `written` at that copy */
};

/* Returns a value's storage, which is created on first use. If memory runs out, it stores the error and returns NULL. */
st_storage *st_storage_of(st_value *value);

/* The same for the argument of a public function that returns a status. It leaves the tape's error alone. */
st_storage *st_checked_storage(st_value *value, st_status *status);

/* st_elements_free frees a value's elements, or drops its reference to their storage. st_drop_version only releases value->version. */
void st_elements_free(st_value *value);
void st_drop_version(st_value *value);

/* Creates a view of x with no gradient. `first` is the offset from the first element of x; it and the strides count elements of dtype. */
st_value *st_alias(const char *name, st_value *x, st_dtype dtype, int32_t axes, const int64_t *shape, const int64_t *strides,
                   int64_t first);
st_value *st_same_elements(const char *name, st_value *x);

/* Like st_alias, for the result of an operation on x. */
st_value *st_record_view(const st_operation *operation, st_value *x, int32_t axes, const int64_t *shape, const int64_t *strides,
                         int64_t first);

/* Exchanges the elements of a value and of a new view with its dtype and shape. Releasing the view then frees the old ones. */
void st_swap_elements(st_value *value, st_value *view);

/* Notes that a backward pass may read a value's elements. NULL and parameters are allowed. */
void st_mark_saved(st_value *value);

/* Moves each saved value of a storage, except variables, to a copy of its elements. Returns 0 if memory runs out, and stores the error. */
int st_storage_preserve(st_tape *tape, st_storage *storage);

/* The clock at the last write to a value's elements that backward passes check; 0: never. */
static inline uint64_t st_version_of(const st_value *value) {
    const st_storage *storage = value->storage;
    const uint64_t own = value->changed;
    const uint64_t shared = value->version != NULL ? value->version->changed : storage != NULL ? storage->changed : 0;
    return own > shared ? own : shared;
}

#endif
