/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fingerprint.c - see spiraltorch/fingerprint.h. */
#include "spiraltorch/fingerprint.h"

#include "autograd/primitive_support.h"
#include "autograd/storage.h"
#include "tuner/hash_bytes.h"

st_status st_value_fingerprint(st_value *value, int reads_lent, uint64_t *fingerprint) {
    if (value == NULL || value->tape == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is not on a tape");
    if (fingerprint == NULL) return st_fail(ST_E_ARGUMENT, "fingerprint is NULL");
    if (value->successor != NULL) value = value->successor;
    st_status status;
    const st_storage *storage = st_checked_storage(value, &status);
    if (storage == NULL) return status;

    const int32_t axes = value->tensor.axes;
    const uint64_t facts[] = {storage->created, storage->written, (uintptr_t)st_elements_of(value), (uint64_t)value->tensor.dtype};
    int64_t strides[ST_TENSOR_AXES];
    st_strides_of(value, strides);
    uint64_t hash = st_hash_bytes(0, facts, sizeof facts);
    hash = st_hash_bytes(hash, value->tensor.shape, (size_t)axes * sizeof *value->tensor.shape);
    hash = st_hash_bytes(hash, strides, (size_t)axes * sizeof *strides);
    *fingerprint = reads_lent && storage->is_lent ? st_hash_bytes(hash, storage->first, storage->bytes) : hash;
    return ST_OK;
}
