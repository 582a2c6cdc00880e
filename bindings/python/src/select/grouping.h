/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* grouping.h - the engine calls for the groups of one column, which _select/groups.py makes for offsets= and the rare cases of by=. */
#ifndef ST_PY_GROUPING_H
#define ST_PY_GROUPING_H

#include "common/binding.h"
#include "select/table_groups.h"

extern PyMethodDef st_py_group_functions[], st_py_key_functions[];

#endif
