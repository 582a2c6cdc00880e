/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* checksums.h - the inner loop of _partitioned/checksums.py. */
#ifndef ST_PY_CHECKSUMS_H
#define ST_PY_CHECKSUMS_H

#include "common/binding.h"

/* Takes a matrix of float32, float64, int64 or uint64, the kind of its dtype ("f", "i" or "u"), and one uint64 per row to add to. */
PyObject *st_py_add_checksums(PyObject *module, PyObject *arguments);

#endif
