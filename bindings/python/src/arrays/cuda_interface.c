/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cuda_interface.c - arrays that give their device only by __cuda_array_interface__, such as Numba's. Selections and
 * quantiles then read them by gpu_arrays.h; all other functions reject them.
 */
#include "arrays/arrays.h"

int st_py_cuda_refuse(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    PyObject *interface = PyObject_GetAttr(object, ST_PY_INTERNED(state, __cuda_array_interface__));
    if (interface == NULL) {
        if (!PyErr_ExceptionMatches(PyExc_AttributeError)) return -1;
        PyErr_Clear();
        return 0;
    }
    Py_DECREF(interface);
    array->is_on_gpu = 1;
    return st_py_refuse_device(state, name, "a CUDA device", ".copy_to_host() of Numba");
}
