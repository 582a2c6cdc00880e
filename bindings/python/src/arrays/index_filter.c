/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_filter.c - see index_filter.h. */
#include "arrays/index_filter.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/layout.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/narrow.h"

static int is_sequence(PyObject *object) { return PyList_Check(object) || PyTuple_Check(object); }

/* Makes room for more numbers, and for one more in any case. */
static int grow(st_py_picked *picked, int64_t more) {
    if (picked->numbers != NULL && picked->room - picked->count >= more) return 0;
    const int64_t room = 2 * picked->count + more + 1;
    int64_t *numbers = realloc(picked->numbers, (size_t)room * sizeof *numbers);
    if (numbers == NULL) return st_py_no_memory();
    picked->numbers = numbers;
    picked->room = room;
    return 0;
}

/* ---- booleans -------------------------------------------------------------------------------------------------------------- */

/* Whether an object's dtype, as text, is that of booleans in NumPy, torch, pandas or polars; 2 for torch. */
static int has_booleans(const st_py_state *state, PyObject *object) {
    static const char *const names[] = {"bool", "boolean", "Boolean", "spiraltorch.bool"};
    PyObject *dtype = PyObject_GetAttr(object, ST_PY_INTERNED(state, dtype));
    PyObject *text = dtype == NULL ? NULL : PyObject_Str(dtype);
    int found = text != NULL && PyUnicode_CompareWithASCIIString(text, "torch.bool") == 0 ? 2 : 0;
    for (int i = 0; i < 4 && text != NULL && found == 0; i++) found = PyUnicode_CompareWithASCIIString(text, names[i]) == 0;
    Py_XDECREF(text);
    Py_XDECREF(dtype);
    PyErr_Clear();
    return found;
}

static int is_boolean(const st_py_state *state, PyObject *object) {
    return PyBool_Check(object) || (!PyLong_Check(object) && !is_sequence(object) && has_booleans(state, object));
}

/* An array of booleans as one of bytes, which shares its memory where it can. A new reference. */
static PyObject *view_bytes(PyObject *object, int is_torch) {
    PyObject *module = PyImport_ImportModule(is_torch ? "torch" : "numpy");
    PyObject *array = module == NULL ? NULL : is_torch ? Py_NewRef(object) : PyObject_CallMethod(module, "asarray", "Os", object, "bool");
    PyObject *bytes = array == NULL ? NULL : PyObject_GetAttrString(module, "uint8");
    PyObject *view = bytes == NULL ? NULL : PyObject_CallMethod(array, "view", "O", bytes);
    Py_XDECREF(bytes);
    Py_XDECREF(array);
    Py_XDECREF(module);
    return view;
}

static int check_length(const st_py_pickable *from, int64_t length) {
    if (length == from->length) return 0;
    if (from->length < 0) {
        PyErr_Format(PyExc_TypeError, "%s: expected integers, got booleans", from->name);
        return -1;
    }
    PyErr_Format(PyExc_ValueError, "%s: got %lld booleans; expected one for each of %lld", from->name, (long long)length,
                 (long long)from->length);
    return -1;
}

static int add_mask(const uint8_t *mask, int64_t length, st_py_picked *picked) {
    if (grow(picked, length) < 0) return -1;
    for (int64_t i = 0; i < length; i++) { /* each is written, and the next one over it where it was none */
        picked->numbers[picked->count] = i;
        picked->count += mask[i] != 0;
    }
    return 0;
}

/* ---- one list -------------------------------------------------------------------------------------------------------------- */

static int refuse_padding(const st_py_pickable *from) {
    PyErr_Format(PyExc_ValueError, "%s: a list has -1; give %lld for the last one, or pass an array, in which -1 is padding", from->name,
                 (long long)from->length - 1);
    return -1;
}

/* Adds what a sequence of numbers, or of booleans alone, picks. */
static int add_sequence(const st_py_state *state, PyObject *list, const st_py_pickable *from, st_py_picked *picked) {
    const Py_ssize_t count = PySequence_Size(list);
    const int64_t before = picked->count;
    int are_booleans = count > 0;
    if (count < 0 || grow(picked, count) < 0) return -1;
    for (Py_ssize_t i = 0; i < count; i++) {
        PyObject *item = PySequence_GetItem(list, i);
        int64_t *const to = &picked->numbers[before + i];
        int failed = item == NULL;
        if (!failed && are_booleans && is_boolean(state, item)) {
            const int truth = PyObject_IsTrue(item);
            *to = truth;
            failed = truth < 0;
        } else if (!failed) {
            are_booleans = 0;
            failed = st_py_read_integer(item, from->name, to) < 0 || (*to == -1 && from->refuses_padding && refuse_padding(from) < 0);
        }
        Py_XDECREF(item);
        if (failed) return -1;
    }
    picked->count += count;
    if (!are_booleans) return 0;
    if (check_length(from, count) < 0) return -1;
    picked->count = before;
    for (Py_ssize_t i = 0; i < count; i++)
        if (picked->numbers[before + i] != 0) picked->numbers[picked->count++] = i;
    return 0;
}

/* ---- arrays ---------------------------------------------------------------------------------------------------------------- */

/* Elements side by side: where they are, or a copy for free(). NULL with an exception. */
static const char *pack(const st_py_array *array, char **copy) {
    const int64_t size = st_dtype_size(array->dtype);
    int64_t strides[ST_PY_MOST_DIMS], elements = 1;
    st_py_packed_strides(array->dims, array->shape, strides);
    for (int32_t i = 0; i < array->dims; i++) elements *= array->shape[i];
    if (st_py_is_packed(array->dims, array->shape, array->strides) || elements == 0) return array->data == NULL ? "" : array->data;
    *copy = malloc((size_t)(elements * size));
    if (*copy == NULL)
        PyErr_NoMemory();
    else
        st_py_copy(array->dims, array->shape, size, array->data, array->strides, *copy, strides);
    return *copy;
}

static int add_numbers(const char *name, st_dtype dtype, const char *from, int64_t count, st_py_picked *picked) {
    if (grow(picked, count) < 0) return -1;
    int64_t *const to = picked->numbers + picked->count;
    if ((dtype == ST_I64 || dtype == ST_U64) && count > 0)
        memcpy(to, from, (size_t)count * sizeof *to);
    else
        for (int64_t i = 0; i < count; i++) to[i] = (int64_t)st_py_load(dtype, from + i * st_dtype_size(dtype));
    for (int64_t i = 0; i < count && dtype == ST_U64; i++) {
        if (to[i] >= 0) continue;
        PyErr_Format(PyExc_ValueError, "%s: %llu is above 2^63 - 1", name, (unsigned long long)to[i]);
        return -1;
    }
    picked->count += count;
    return 0;
}

static int set_ends(const st_py_pickable *from, int64_t lists, st_py_picked *picked) {
    if (from->batch < 0) {
        PyErr_Format(PyExc_TypeError, "%s: expected integers or booleans along one axis", from->name);
        return -1;
    }
    if (lists != from->batch) {
        PyErr_Format(PyExc_ValueError, "%s: got %lld lists; expected one for each %s, of which there are %lld", from->name,
                     (long long)lists, from->each, (long long)from->batch);
        return -1;
    }
    picked->is_for_each = 1;
    picked->ends = malloc((size_t)lists * sizeof *picked->ends + 1);
    if (picked->ends == NULL) PyErr_NoMemory();
    return picked->ends == NULL ? -1 : 0;
}

/* Takes an imported array, whose last axis has what one row picks. */
static int take_array(const st_py_array *array, int has_mask, const st_py_pickable *from, st_py_picked *picked) {
    char *copy = NULL;
    const int64_t width = array->dims == 0 ? 0 : array->shape[array->dims - 1], size = st_dtype_size(array->dtype);
    int64_t lists = 1;
    for (int32_t i = 0; i + 1 < array->dims; i++) lists *= array->shape[i];
    const int is_nested_twice = from->batch < 0 && array->dims > 1;
    const int has_no_integers = width > 0 && st_py_is_float(array->dtype); /* numpy.array([]) has floats */
    if (array->dims == 0 || is_nested_twice || has_no_integers) {
        PyErr_Format(PyExc_TypeError, "%s: expected integers or booleans along an axis, or a list of them for each %s", from->name,
                     from->each);
        return -1;
    }
    if ((has_mask && check_length(from, width) < 0) || (array->dims > 1 && set_ends(from, lists, picked) < 0)) return -1;
    const char *data = pack(array, &copy);
    int failed = data == NULL;
    if (has_mask && (from->kept_masks == ST_PY_ALL_MASKS || (from->kept_masks == ST_PY_MASKS_PER_ROW && lists > 1))) {
        picked->copy = (uint8_t *)copy;
        picked->mask = (const uint8_t *)data;
        picked->mask_stride = array->dims > 1 ? width : 0;
        return failed ? -1 : 0;
    }
    for (int64_t list = 0; list < lists && !failed; list++, data += width * size) {
        failed =
            has_mask ? add_mask((const uint8_t *)data, width, picked) < 0 : add_numbers(from->name, array->dtype, data, width, picked) < 0;
        if (array->dims > 1) picked->ends[list] = picked->count;
    }
    free(copy);
    return failed ? -1 : 0;
}

static int read_list(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked);

/* By way of Python's own numbers: for arrays on a device. */
static int read_by_list(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    PyObject *list = PyObject_CallMethod(given, "tolist", NULL);
    st_py_pickable of_array = *from;
    of_array.refuses_padding = 0;
    const int failed = list == NULL || read_list(state, list, &of_array, picked) < 0;
    Py_XDECREF(list);
    return failed ? -1 : 0;
}

/* Whatever is no sequence. The array stays open where its memory is the mask. */
static int read_array(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    if (PyLong_Check(given) || PyFloat_Check(given) || PyUnicode_Check(given)) {
        PyErr_Format(PyExc_TypeError, "%s: expected integers or booleans, or a list of them for each %s, got %R", from->name, from->each,
                     Py_TYPE(given));
        return -1;
    }
    const int has_mask = has_booleans(state, given);
    picked->held = has_mask ? view_bytes(given, has_mask == 2) : Py_NewRef(given);
    if (picked->held == NULL) return -1;
    if (st_py_array_import(state, picked->held, from->name, 0, &picked->array) < 0) {
        Py_CLEAR(picked->held);
        if (!picked->array.is_on_gpu) return -1;
        PyErr_Clear();
        return read_by_list(state, given, from, picked);
    }
    const int failed = take_array(&picked->array, has_mask != 0, from, picked) < 0;
    if (picked->mask == NULL || picked->copy != NULL) {
        st_py_array_release(&picked->array);
        Py_CLEAR(picked->held);
    }
    return failed ? -1 : 0;
}

/* ---- sparse matrices ------------------------------------------------------------------------------------------------------- */

int st_py_is_sparse(st_py_state *state, PyObject *given) {
    if (is_sequence(given) || PyLong_Check(given) || st_py_numpy_is_array(state, given)) return 0;
    if (PyObject_HasAttrString(given, "tocsr")) return 1;
    PyObject *layout = PyObject_GetAttrString(given, "layout");
    PyObject *text = layout == NULL ? NULL : PyObject_Str(layout);
    const char *name = text == NULL ? NULL : PyUnicode_AsUTF8AndSize(text, NULL);
    const int is_sparse = name != NULL && strstr(name, "torch.sparse_") != NULL;
    Py_XDECREF(text);
    Py_XDECREF(layout);
    PyErr_Clear();
    return is_sparse;
}

/* Reads the ends of the rows' lists. There is one for each row of the matrix, and they ascend to the number of its columns. */
static int read_ends(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    const st_py_pickable alone = {.name = from->name, .each = from->each, .batch = -1, .length = -1};
    st_py_picked ends = {0};
    const int failed = read_array(state, given, &alone, &ends) < 0 || set_ends(from, ends.count, picked) < 0;
    if (!failed && ends.count > 0) memcpy(picked->ends, ends.numbers, (size_t)ends.count * sizeof *ends.numbers);
    st_py_picked_free(&ends);
    return failed ? -1 : 0;
}

/* Each row picks the columns of its entries. A 1-D array serves the whole batch. */
static int read_sparse(st_py_state *state, PyObject *matrix, const st_py_pickable *from, st_py_picked *picked) {
    const st_py_pickable alone = {.name = from->name, .each = from->each, .batch = -1, .length = -1};
    PyObject *columns, *ends;
    PyObject *lists = st_py_call_with("spiraltorch._search.sparse_filters", "columns_of", "(OsLi)", matrix, from->name,
                                      (long long)from->length, from->batch < 0);
    const int failed = lists == NULL || !PyArg_ParseTuple(lists, "OO", &columns, &ends) || read_array(state, columns, &alone, picked) < 0 ||
                       (ends != Py_None && read_ends(state, ends, from, picked) < 0);
    Py_XDECREF(lists);
    return failed ? -1 : 0;
}

/* ---- all that may be given --------------------------------------------------------------------------------------------------- */

/* Whether a sequence has lists, and not numbers. */
static int is_nested(st_py_state *state, PyObject *list) {
    PyObject *first = PySequence_Size(list) > 0 ? PySequence_GetItem(list, 0) : NULL;
    const int nested = first != NULL && !PyLong_Check(first) && (st_py_is_sparse(state, first) || PyObject_Size(first) >= 0);
    Py_XDECREF(first);
    PyErr_Clear();
    return nested;
}

/* Sets and ranges, whose items are read as those of a list. */
static int is_collection(PyObject *object) { return PyAnySet_Check(object) || Py_TYPE(object) == &PyRange_Type; }

/* What one row picks. */
static int add_one(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    const st_py_pickable alone = {
        .name = from->name, .each = from->each, .batch = -1, .length = from->length, .refuses_padding = from->refuses_padding};
    if (is_sequence(given)) return add_sequence(state, given, &alone, picked);
    if (st_py_is_sparse(state, given)) return read_sparse(state, given, &alone, picked);
    if (!is_collection(given)) return read_array(state, given, &alone, picked);
    PyObject *items = PySequence_List(given);
    const int failed = items == NULL || add_sequence(state, items, &alone, picked) < 0;
    Py_XDECREF(items);
    return failed ? -1 : 0;
}

static int read_list(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    if (!is_nested(state, given)) return add_one(state, given, from, picked);
    const Py_ssize_t lists = PySequence_Size(given);
    if (set_ends(from, lists, picked) < 0) return -1;
    for (Py_ssize_t i = 0; i < lists; i++) {
        PyObject *list = PySequence_GetItem(given, i);
        const int failed = list == NULL || add_one(state, list, from, picked) < 0;
        Py_XDECREF(list);
        if (failed) return -1;
        picked->ends[i] = picked->count;
    }
    return 0;
}

int st_py_pick(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    *picked = (st_py_picked){0};
    if (given == NULL || given == Py_None) return 0;
    picked->is_given = 1;
    if (is_sequence(given)) return read_list(state, given, from, picked);
    if (st_py_is_sparse(state, given)) return read_sparse(state, given, from, picked);
    return is_collection(given) ? add_one(state, given, from, picked) : read_array(state, given, from, picked);
}

/* ---- filters ----------------------------------------------------------------------------------------------------------------- */

/* With up to two candidates, a mask of integers is also an ordinary list. */
enum { MIN_MASK_LENGTH = 3 };

/*
 * Whether lists of `width` integers each are a mask or a table of ratings: over half of the integers are 0 or 1, and one of these repeats
 * within a list. Repeats alone prove nothing, since a bootstrap sample has them.
 */
static int looks_like_mask(const int64_t *numbers, const int64_t *ends, int64_t lists, int64_t width) {
    for (int64_t list = 0; list < lists && ends != NULL; list++)
        if (ends[list] != (list + 1) * width) return 0;

    int64_t zeros_and_ones = 0;
    int has_repeat = 0;
    for (int64_t list = 0; list < lists; list++, numbers += width) {
        int64_t zeros = 0, ones = 0;
        for (int64_t i = 0; i < width; i++) {
            zeros += numbers[i] == 0;
            ones += numbers[i] == 1;
        }
        has_repeat |= zeros > 1 || ones > 1;
        zeros_and_ones += zeros + ones;
    }
    return has_repeat && zeros_and_ones > lists * width / 2;
}

int st_py_refuse_mask_as_ids(const char *name, const int64_t *ids, int64_t count, const int64_t *ends, int64_t lists, int64_t vectors) {
    /* A mask by id is longer than the index if vectors have been removed. */
    if (vectors < MIN_MASK_LENGTH || lists == 0 || count / lists < vectors || !looks_like_mask(ids, ends, lists, count / lists)) return 0;
    PyErr_Format(PyExc_ValueError,
                 "%s: looks like a mask, but integers are ids; for a mask, pass the ids that it selects, such as "
                 "index.ids()[mask.astype(bool)], or scipy.sparse.csr_array(mask) for one mask per query; for a list of ids, drop its "
                 "repeats with numpy.unique",
                 name);
    return -1;
}

static void drop_padding(int64_t lists, st_py_picked *picked) {
    int64_t kept = 0;
    for (int64_t list = 0, i = 0; list < lists; list++) {
        for (const int64_t end = picked->is_for_each ? picked->ends[list] : picked->count; i < end; i++) {
            picked->numbers[kept] = picked->numbers[i];
            kept += picked->numbers[i] != -1;
        }
        if (picked->is_for_each) picked->ends[list] = kept;
    }
    picked->count = kept;
}

int st_py_pick_filter(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked) {
    st_py_pickable strictly = *from;
    strictly.refuses_padding = 1;
    if (st_py_pick(state, given, &strictly, picked) < 0) return -1;
    if (picked->count == 0) return 0;

    const int64_t lists = picked->is_for_each ? from->batch : 1;
    const int has_all_entries = from->length >= MIN_MASK_LENGTH && picked->count / lists == from->length;
    if (has_all_entries && looks_like_mask(picked->numbers, picked->ends, lists, from->length)) {
        PyErr_Format(PyExc_ValueError,
                     "%s: looks like a mask, but integers are indices; for a mask, pass booleans, such as %s.astype(bool); for a list of "
                     "indices, drop its repeats with numpy.unique",
                     from->name, from->name);
        return -1;
    }
    drop_padding(lists, picked);
    return 0;
}

int st_py_picked_has_moved(const st_py_state *state, const st_py_picked *picked, const char *name) {
    return picked->held != NULL && st_py_array_check_same(state, &picked->array, name) < 0;
}

/* The shape of a list of numbers, or of lists that were read one after the other. */
static int shape_list(const char *name, const st_py_picked *picked, int64_t length, int32_t *dims, int64_t *shape) {
    int64_t before = 0;
    *dims = picked->is_for_each ? 2 : 1;
    shape[0] = length;
    if (!picked->is_for_each) return 0;
    shape[1] = picked->ends[0];
    for (int64_t i = 0; i < length; before = picked->ends[i++]) {
        if (picked->ends[i] - before == shape[1]) continue;
        PyErr_Format(PyExc_ValueError, "%s: has lists of several lengths", name);
        return -1;
    }
    return 0;
}

int st_py_pick_shaped(st_py_state *state, PyObject *given, const char *name, st_py_picked *picked, int32_t *dims, int64_t *shape) {
    *picked = (st_py_picked){.is_given = 1};
    *dims = 0;
    if (PyLong_Check(given)) {
        picked->count = 1;
        return grow(picked, 1) < 0 ? -1 : st_py_read_integer(given, name, &picked->numbers[0]);
    }
    if (is_sequence(given)) {
        const st_py_pickable from = {.name = name, .each = "row", .batch = PySequence_Size(given), .length = -1};
        return read_list(state, given, &from, picked) < 0 ? -1 : shape_list(name, picked, from.batch, dims, shape);
    }
    if (st_py_array_import(state, given, name, 0, &picked->array) < 0) return -1;
    const st_py_array *array = &picked->array;
    char *copy = NULL;
    int failed = st_py_is_float(array->dtype);
    if (failed) PyErr_Format(PyExc_TypeError, "%s: expected integers, got %s", name, st_py_dtype_name(array->dtype));
    const char *data = failed ? NULL : pack(array, &copy);
    *dims = array->dims;
    memcpy(shape, array->shape, sizeof array->shape);
    failed = data == NULL || add_numbers(name, array->dtype, data, st_py_array_elements(array, name), picked) < 0;
    free(copy);
    st_py_array_release(&picked->array);
    return failed ? -1 : 0;
}

void st_py_picked_free(st_py_picked *picked) {
    if (picked->held != NULL) st_py_array_release(&picked->array);
    Py_CLEAR(picked->held);
    free(picked->copy);
    free(picked->numbers);
    free(picked->ends);
    *picked = (st_py_picked){0};
}

const int64_t *st_py_picked_row(const st_py_picked *picked, int64_t row, int64_t *count) {
    *count = 0;
    if (picked->mask != NULL) return NULL;
    const int64_t first = picked->is_for_each && row > 0 ? picked->ends[row - 1] : 0;
    *count = (picked->is_for_each ? picked->ends[row] : picked->count) - first;
    return picked->numbers == NULL ? NULL : picked->numbers + first;
}
