/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* model_file.c - saves and loads a model's parameters. Tensors of other dtypes are preserved unchanged. */
#include <string.h>

#include "autograd/device/mirror.h"
#include "autograd/parameters.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "checkpoint/tensor_archive.h"

static st_status check(const st_model *model) {
    return model == NULL ? st_fail(ST_E_ARGUMENT, "model is NULL; create one with st_model_create") : ST_OK;
}

/* ---- saving ----------------------------------------------------------------------------------------------------------- */

st_status st_model_save(const st_model *model, const char *path) {
    ST_PLAIN_FLOATS;
    st_status status = check(model);
    for (size_t i = 0; status == ST_OK && i < model->count; i++) status = st_mirror_fetch(model->parameters[i]->value.tensor.elements);
    if (status != ST_OK) return status;
    const st_host *host = &model->resources->host;
    const size_t count = model->count + model->kept_count, bytes = (count + 1) * sizeof(st_stored_tensor);
    st_stored_tensor *tensors = st_allocate(host, bytes);
    if (tensors == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %zu tensors", count);
    for (size_t i = 0; i < model->count; i++) {
        const st_tensor *tensor = &model->parameters[i]->value.tensor;
        st_stored_tensor_fill(&tensors[i], model->parameters[i]->name, st_stored_type_of(tensor->dtype)->name, tensor->axes, tensor->shape,
                              tensor->elements, tensor->owned);
    }
    if (model->kept_count > 0) memcpy(tensors + model->count, model->kept, model->kept_count * sizeof *tensors);
    status = st_tensor_archive_write(host, path, tensors, count);
    st_release(host, tensors, bytes);
    return status;
}

/* ---- loading ---------------------------------------------------------------------------------------------------------- */

/*
 * A tensor that has been read, but is staged until the whole file has been validated. It then becomes a new parameter, or its elements are
 * copied into the existing parameter `old`.
 */
typedef struct staged_tensor {
    st_parameter *parameter;
    const st_value *old; /* NULL: there is none */
} staged_tensor;

typedef struct loading {
    st_model *model;
    const st_tensor_archive *archive;
    staged_tensor *staged;
    st_stored_tensor *kept; /* those that are no parameters */
    size_t count, kept_count;
} loading;

static void end_parameter(const st_host *host, st_parameter *parameter) {
    st_parameter_close(&parameter->value);
    st_release(host, parameter, sizeof *parameter);
}

static void end_kept(const st_host *host, const st_stored_tensor *kept) {
    st_release(host, (void *)(uintptr_t)kept->elements, (size_t)(kept->end - kept->begin));
}

static st_status prepare_kept(loading *from, const st_stored_tensor *tensor) {
    const size_t bytes = (size_t)(tensor->end - tensor->begin);
    void *elements = st_allocate(&from->model->resources->host, bytes);
    if (elements == NULL && bytes > 0) return st_fail(ST_E_MEMORY, "no memory for a tensor's %zu bytes", bytes);
    st_stored_tensor *made = &from->kept[from->kept_count++];
    *made = *tensor;
    made->elements = elements;
    return st_tensor_archive_read(from->archive, tensor, elements);
}

static st_status prepare(loading *from, const st_stored_tensor *tensor) {
    const st_model *model = from->model;
    const st_host *host = &model->resources->host;
    const st_value *old = st_model_find(model, tensor->name);
    char name[ST_SHOWN_PATH_BYTES];
    if (strlen(tensor->name) >= ST_NAME_BYTES)
        return st_fail(ST_E_FORMAT, "%s: %s has over %d bytes, the most that a name may have", from->archive->source.name,
                       st_show_path(name, tensor->name), ST_NAME_BYTES - 1);
    if (old == NULL && tensor->dtype == 0) return prepare_kept(from, tensor);
    if (tensor->dtype == 0)
        return st_fail(ST_E_ARGUMENT, "%s has elements of %s in the file, and of %s in the model", st_show_path(name, tensor->name),
                       tensor->type, st_dtype_name(old->tensor.dtype));
    if (old != NULL && (old->tensor.axes != tensor->axes || memcmp(old->tensor.shape, tensor->shape, sizeof tensor->shape) != 0))
        return st_fail(ST_E_ARGUMENT, "%s is %s in the file, and %s in the model", st_show_path(name, tensor->name), ST_SHAPE_OF(tensor),
                       ST_SHAPE_OF(&old->tensor));
    st_parameter *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a parameter");
    const st_dtype dtype = old != NULL ? old->tensor.dtype : tensor->dtype == ST_F64 ? ST_F64 : ST_F32;
    st_status status = st_parameter_open(model->resources, dtype, tensor->axes, tensor->shape, 1, &made->value);
    if (status != ST_OK) {
        st_release(host, made, sizeof *made);
        return status;
    }
    memcpy(made->name, tensor->name, strlen(tensor->name) + 1);
    from->staged[from->count++] = (staged_tensor){made, old};
    return st_tensor_archive_read_numbers(from->archive, tensor, &made->value.tensor);
}

/* Commits a load: existing parameters get their new elements, and new tensors are added to the model, whose lists have been grown. */
static void commit(const loading *from) {
    st_model *model = from->model;
    const st_host *host = &model->resources->host;
    size_t left = 0;
    for (size_t i = 0; i < model->kept_count; i++) /* a tensor in the file replaces a preserved one of the same name */
        if (st_tensor_archive_find(from->archive, model->kept[i].name) != NULL)
            end_kept(host, &model->kept[i]);
        else
            model->kept[left++] = model->kept[i];
    model->kept_count = left;
    for (size_t i = 0; i < from->kept_count; i++) model->kept[model->kept_count++] = from->kept[i];
    for (size_t i = 0; i < from->count; i++) {
        st_parameter *made = from->staged[i].parameter;
        const st_value *old = from->staged[i].old;
        if (old == NULL) {
            made->is_loaded = 1;
            made->value.device = model->device;
            model->parameters[model->count++] = made;
            continue;
        }
        /* Copy into the existing memory, because tapes and callers may still point to it. */
        if (old->tensor.owned > 0) memcpy(old->tensor.elements, made->value.tensor.elements, old->tensor.owned);
        st_mirror_outdate(old->tensor.elements, 1);
        end_parameter(host, made);
    }
}

/* Whether the file has all that the model has. */
static st_status check_names(const loading *from) {
    char name[ST_SHOWN_PATH_BYTES];
    for (size_t i = 0; i < from->model->count; i++)
        if (st_tensor_archive_find(from->archive, from->model->parameters[i]->name) == NULL)
            return st_fail(ST_E_ARGUMENT, "%s: the model's %s is missing from the file", from->archive->source.name,
                           st_show_path(name, from->model->parameters[i]->name));
    return ST_OK;
}

/* Allocates the staging lists and grows the model's lists, so that committing cannot fail. */
static st_status reserve(loading *from, size_t count, size_t kept_count) {
    st_model *model = from->model;
    const st_host *host = &model->resources->host;
    void *parameters = model->parameters, *kept = model->kept;
    st_status status = st_grow(host, &parameters, &model->bytes, (model->count + count + 1) * sizeof(void *));
    model->parameters = parameters;
    if (status == ST_OK && kept_count > 0)
        status = st_grow(host, &kept, &model->kept_bytes, (model->kept_count + kept_count) * sizeof *model->kept);
    model->kept = kept;
    if (status != ST_OK) return status;
    from->staged = st_allocate(host, count * sizeof *from->staged);
    from->kept = st_allocate(host, kept_count * sizeof *from->kept);
    return (from->staged == NULL && count > 0) || (from->kept == NULL && kept_count > 0)
               ? st_fail(ST_E_MEMORY, "no memory for a list of %zu tensors", count + kept_count)
               : ST_OK;
}

static st_status load_all(loading *from) {
    const st_tensor_archive *archive = from->archive;
    const st_host *host = &from->model->resources->host;
    size_t count = 0;
    for (size_t i = 0; i < archive->count; i++) count += archive->tensors[i].dtype != 0;
    st_status status = check_names(from);
    if (status == ST_OK) status = reserve(from, count, archive->count - count);
    for (size_t i = 0; i < archive->count && status == ST_OK; i++) status = prepare(from, &archive->tensors[i]);
    if (status == ST_OK) commit(from);
    for (size_t i = 0; i < from->count && status != ST_OK; i++) end_parameter(host, from->staged[i].parameter);
    for (size_t i = 0; i < from->kept_count && status != ST_OK; i++) end_kept(host, &from->kept[i]);
    st_release(host, from->staged, count * sizeof *from->staged);
    st_release(host, from->kept, (archive->count - count) * sizeof *from->kept);
    return status;
}

st_status st_model_load(st_model *model, const char *path) {
    ST_PLAIN_FLOATS;
    st_tensor_archive archive;
    st_status status = check(model);
    if (status == ST_OK) status = st_tensor_archive_open(&model->resources->host, path, &archive);
    if (status != ST_OK) return status;
    loading from = {.model = model, .archive = &archive};
    status = load_all(&from);
    st_tensor_archive_close(&archive);
    return status;
}
