/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* output_strides.c - see output_strides.h. */
#include "base/output_strides.h"

#include <stddef.h>

#include "base/fail.h"

st_status st_check_output_strides(const char *init, const st_output_axis *axes, int count) {
    const st_output_axis *lost = NULL;
    for (const st_output_axis *axis = axes; axis < axes + count; axis++) {
        if (axis->results <= 0) return ST_OK;
        if (lost == NULL && axis->stride == 0 && axis->results > 1 && !axis->repeats_input) lost = axis;
    }
    if (lost == NULL) return ST_OK;
    const char *const or_start = init != NULL ? ", or start from " : "";
    return st_fail(ST_E_ARGUMENT, "%s is 0, so %lld results would go to one element; set it to the distance between them%s%s", lost->field,
                   (long long)lost->results, or_start, init != NULL ? init : "");
}
