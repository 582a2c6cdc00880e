/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouping.h - the engine calls for the groups of one column, which _select/groups.py makes for offsets= and the rare cases of by=. */
#ifndef ST_PY_GROUPING_H
#define ST_PY_GROUPING_H

#include "common/binding.h"
#include "select/table_groups.h"

extern PyMethodDef st_py_group_functions[], st_py_key_functions[];

/* Whether offsets= or by= is given. Each may be NULL. */
static inline int st_py_has_groups(const PyObject *offsets, const PyObject *by) {
    return (offsets != NULL && offsets != Py_None) || (by != NULL && by != Py_None);
}

#endif
