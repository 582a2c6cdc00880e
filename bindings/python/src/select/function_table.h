/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* function_table.h - the table of spiraltorch_python.h, through which other extensions call the engine. */
#ifndef ST_PY_FUNCTION_TABLE_H
#define ST_PY_FUNCTION_TABLE_H

#include "common/binding.h"

/* Returns a capsule of the table. The first call creates its context. */
PyObject *st_py_function_table(PyObject *module, PyObject *unused);

#endif
