/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* primitives.h - the binding of spiraltorch/primitives.h. The operators in spiraltorch/_tensor are composed from these functions. */
#ifndef ST_PY_PRIMITIVES_H
#define ST_PY_PRIMITIVES_H

#include "common/binding.h"

/* Adds the functions, and the dictionaries ELEMENTWISE, REDUCTIONS and FUSED. Returns 0, or -1 with an exception. */
int st_py_add_primitives(PyObject *module);

#endif
