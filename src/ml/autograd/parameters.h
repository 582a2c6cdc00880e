/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parameters.h - the internal state of a model. */
#ifndef ST_AUTOGRAD_PARAMETERS_H
#define ST_AUTOGRAD_PARAMETERS_H

#include "autograd/tape.h"
#include "checkpoint/stored_tensor.h"
#include "spiraltorch/model.h"

enum { ST_NAME_BYTES = 256 };

typedef struct st_parameter {
    st_value value; /* must be the first member */
    char name[ST_NAME_BYTES];
    int is_loaded; /* loaded from a file; st_model_add still has to set its training options */
} st_parameter;

struct st_model {
    const st_resources *resources;
    uint64_t seed;
    st_accelerator *device;    /* of all parameters; NULL: the CPU */
    st_parameter **parameters; /* each has a stable address */
    size_t count, bytes;       /* bytes of the list */
    st_stored_tensor *kept;    /* loaded tensors of other dtypes; the model owns their elements */
    size_t kept_count, kept_bytes;
};

#endif
