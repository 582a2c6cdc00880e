/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* thread_setting.h - changes to the number of threads that can be undone. Implemented in context.c. */
#ifndef ST_PY_THREAD_SETTING_H
#define ST_PY_THREAD_SETTING_H

#include "common/binding.h"

/* Like set_num_threads, but 0 stands for the default, and the previous setting is returned. */
PyObject *st_py_swap_threads(PyObject *module, PyObject *number);

/*
 * Sets whether this thread runs a Dask or Spark task, and returns the previous value. Their schedulers already run one task per CPU, so
 * calls from a task use one thread, unless set_num_threads or ST_NUM_THREADS gave a number.
 */
PyObject *st_py_set_in_task(PyObject *module, PyObject *flag);

#endif
