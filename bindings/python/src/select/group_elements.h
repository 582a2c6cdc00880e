/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* group_elements.h - the elements around the quantiles of each group, for hooks that interpolate by another library's formula. */
#ifndef ST_PY_GROUP_ELEMENTS_H
#define ST_PY_GROUP_ELEMENTS_H

#include "common/binding.h"

/* group_elements(x, codes, groups, q, methods, nan): an array of x's dtype and the shape (methods, quantiles, groups). x has one axis,
 * and an int32 code for each element: its group, or -1. methods is a tuple of those that do not interpolate; the codes are sorted once for
 * all of them. An empty group gives NaN, or 0 for integers. */
PyObject *st_py_group_elements(PyObject *module, PyObject *arguments);

#endif
