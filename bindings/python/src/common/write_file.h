/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* write_file.h - atomic writes of files. */
#ifndef ST_PY_WRITE_FILE_H
#define ST_PY_WRITE_FILE_H

#include "common/binding.h"

/* write_file(path, parts): writes an iterable of contiguous buffers as a file. If the iterable raises, the old file stays. */
PyObject *st_py_write_file(PyObject *module, PyObject *arguments);

#endif
