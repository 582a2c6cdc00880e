/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_convert.h - converts vectors to the dtype of an index. */
#ifndef ST_INDEX_INDEX_CONVERT_H
#define ST_INDEX_INDEX_CONVERT_H

#include "base/resources.h"
#include "spiraltorch/index.h"

/*
 * Writes validated vectors contiguously, in another dtype. Floats are rounded once, to nearest even. Returns ST_E_ARGUMENT, naming the
 * element, if a finite number would become infinite or an integer dtype cannot hold a number exactly.
 */
st_status st_index_convert(const st_resources *resources, const st_index_vectors *vectors, st_dtype dtype, char *to);

#endif
