/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuning.c - what a tuner's findings say about the device that they were made on. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/context_state.h"
#include "spiraltorch/tune.h"
#include "table/identity.h"

st_status st_survey_device_of(const st_context *context, const char *device, st_survey_device *found) {
    ST_PLAIN_FLOATS;
    int32_t position;
    if (context == NULL || found == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", context == NULL ? "context" : "found");
    st_status status = ST_CHECK_SIZE(st_survey_device, found, "found");
    if (status == ST_OK) status = st_device_find(context, device, &position);
    if (status != ST_OK) return status;
    const st_registered *registered = &context->registry.items[position];
    st_survey_device own = {.struct_size = sizeof own};
    const st_device_identity identity = st_identity_of(registered);
    own.sg = identity.caps.subgroup;
    memcpy(own.backend, identity.backend, sizeof own.backend);
    memcpy(own.device, identity.device, sizeof own.device);
    memcpy(own.driver, identity.driver, sizeof own.driver);
    memcpy(own.isa, identity.isa, sizeof own.isa);
    memcpy(own.kernel_hash, identity.kernel_hash, sizeof own.kernel_hash);
    *found = own;
    return ST_OK;
}
