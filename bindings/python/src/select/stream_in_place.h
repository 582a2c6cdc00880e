/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* stream_in_place.h - stream_quantile of arrays that are all mapped at once, which the library can read as the chunks of one column. */
#ifndef ST_PY_STREAM_IN_PLACE_H
#define ST_PY_STREAM_IN_PLACE_H

#include "common/binding.h"
#include "spiraltorch/quantile_stream.h"

/*
 * Returns the quantiles of a list or tuple of plain arrays, with `dims` axes. Returns None if the stream must run: for other chunks, for
 * what it words an error for, and if the column would take more memory than the stream does.
 */
PyObject *st_py_stream_in_place(st_py_state *state, st_py_context *context, PyObject *chunks, const st_quantile_stream_options *options,
                                int32_t dims);

#endif
