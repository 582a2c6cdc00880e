/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* choice_changes.c - normalization with a record of each change, for explanations. */
#include <stddef.h>

#include "device/choice_fields.h"
#include "gpu_plan/planner.h"
#include "device/normalise.h"

/* Why a backend that keeps no record of its own changed a field. */
static void record_difference(const st_backend *backend, const st_device_caps *caps, const st_choice *before,
                              const st_choice *after, st_changes *changes) {
    st_choice held = *before;
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const int32_t from = st_choice_get(before, field), to = st_choice_get(after, field);
        if (field == ST_FIELD_MK || field == ST_FIELD_MKD)
            st_change_field(&held, field, to, changes, "%s has no kernel for mk %s with mkd %s", backend->name,
                            st_mk_name(before->mk), st_mkd_name(before->mkd));
        else if (from == 0 && field != ST_FIELD_USE_2CE)
            st_change_field(&held, field, to, changes, "it was not decided");
        else if (field == ST_FIELD_WG && from > caps->max_workgroup)
            st_change_field(&held, field, to, changes, "%s has at most %d workers", backend->name, caps->max_workgroup);
        else if (field == ST_FIELD_TILE || field == ST_FIELD_CTILE)
            st_change_field(&held, field, to, changes, "%s kernels take a power of two within their limits", backend->name);
        else
            st_change_field(&held, field, to, changes, "the limits of the %s kernels", backend->name);
    }
}

void st_choice_normalise(const st_backend *backend, const st_rank_request *request, const st_device_caps *caps,
                         st_choice *choice, st_changes *changes) {
    st_choice_apply_common_rules(request, choice, changes);
    if (changes != NULL && st_is_gpu(caps->backend)) st_gpu_normalise(request, caps, choice, changes);
    const st_choice before = *choice;
    backend->normalise(backend->self, request, caps, choice);
    if (changes != NULL) record_difference(backend, caps, &before, choice, changes);
}
