/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* merge.h - spiraltorch.merge: combines the top-k results of parts into the top-k of the whole. */
#ifndef ST_PY_MERGE_H
#define ST_PY_MERGE_H

#include "common/binding.h"

PyObject *st_py_merge(PyObject *module, PyObject *arguments, PyObject *words);

#endif
