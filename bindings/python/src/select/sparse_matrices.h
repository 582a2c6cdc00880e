/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sparse_matrices.h - the calls behind _select/sparse.py. */
#ifndef ST_PY_SPARSE_MATRICES_H
#define ST_PY_SPARSE_MATRICES_H

#include "common/binding.h"

extern PyMethodDef st_py_sparse_functions[];

#endif
