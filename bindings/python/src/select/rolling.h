/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.h - spiraltorch.rolling_quantile. */
#ifndef ST_PY_ROLLING_H
#define ST_PY_ROLLING_H

#include "common/binding.h"

PyObject *st_py_rolling_quantile(PyObject *module, PyObject *arguments, PyObject *words);

#endif
