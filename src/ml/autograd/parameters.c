/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parameters.c - named parameters and their initialization. */
#include "autograd/parameters.h"

#include <math.h>
#include <string.h>

#include "autograd/higher_order.h"
#include "base/fnv.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "base/struct_size.h"

st_status st_model_create(st_context *context, uint64_t seed, st_model **model) {
    ST_PLAIN_FLOATS;
    if (model == NULL) return st_fail(ST_E_ARGUMENT, "model is NULL; give the address of a pointer");
    const st_resources *resources = st_resources_of(context);
    *model = st_allocate_zeroed(&resources->host, sizeof **model);
    if (*model == NULL) return st_fail(ST_E_MEMORY, "no memory for a model");
    (*model)->resources = resources;
    (*model)->seed = seed;
    return ST_OK;
}

void st_model_destroy(st_model *model) {
    if (model == NULL) return;
    const st_host *host = &model->resources->host;
    for (size_t i = 0; i < model->count; i++) {
        st_parameter_close(&model->parameters[i]->value);
        st_release(host, model->parameters[i], sizeof *model->parameters[i]);
    }
    for (size_t i = 0; i < model->kept_count; i++)
        st_release(host, (void *)(uintptr_t)model->kept[i].elements, (size_t)(model->kept[i].end - model->kept[i].begin));
    st_release(host, model->parameters, model->bytes);
    st_release(host, model->kept, model->kept_bytes);
    st_release(host, model, sizeof *model);
}

void st_parameter_options_init(st_parameter_options *options) {
    if (options != NULL) *options = (st_parameter_options){.struct_size = sizeof *options, .dtype = ST_F32, .spread = 1};
}

/* ---- initial values --------------------------------------------------------------------------------------------------- */

/* A number in (0, 1) by a seed and a counter. */
static double draw(uint64_t seed, uint64_t i) { return ((double)(st_random_bits_at(seed, i) >> 11) + 0.5) * 0x1p-53; }

/* Returns the random seed of a parameter: the FNV-1a hash of its name, mixed with the model's seed. */
static uint64_t seed_of(const st_model *model, const char *name) {
    return st_fnv64_extend(ST_FNV64_BASIS ^ model->seed * ST_SPLITMIX_GAMMA, name, strlen(name));
}

static double first_value(const st_parameter_options *options, uint64_t seed, uint64_t i) {
    switch (options->initial) {
        case ST_INITIAL_ONES: return 1;
        case ST_INITIAL_UNIFORM: return options->spread * (2 * draw(seed, i) - 1);
        case ST_INITIAL_NORMAL: /* Box and Muller, 1958 */
            return options->spread * sqrt(-2 * log(draw(seed, 2 * i))) * cos(6.283185307179586 * draw(seed, 2 * i + 1));
        default: return 0;
    }
}

static void fill(const st_model *model, const st_parameter_options *options, st_parameter *parameter) {
    const uint64_t seed = seed_of(model, parameter->name);
    for (size_t i = 0; i < st_count_of(&parameter->value) && options->initial != ST_INITIAL_ZEROS; i++)
        st_set_number(&parameter->value, i, first_value(options, seed, i));
}

/* ---- parameters ------------------------------------------------------------------------------------------------------- */

static st_status check(const char *name, const st_parameter_options *options) {
    if (name == NULL || name[0] == '\0')
        return st_fail(ST_E_ARGUMENT, "name is %s; a parameter needs one", name == NULL ? "NULL" : "empty");
    if (strlen(name) >= ST_NAME_BYTES)
        return st_fail(ST_E_ARGUMENT, "name has %zu bytes; names have up to %d", strlen(name), ST_NAME_BYTES - 1);
    if (ST_CHECK_INITIALIZED(st_parameter_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    if (options->dtype != ST_F32 && options->dtype != ST_F64)
        return st_fail(ST_E_ARGUMENT, "options.dtype: %d; parameters are f32 or f64", options->dtype);
    if (options->initial < ST_INITIAL_ZEROS || options->initial > ST_INITIAL_NORMAL)
        return st_fail(ST_E_ARGUMENT, "options.initial: %d is not a valid ST_INITIAL_...", options->initial);
    if (!isfinite(options->spread)) return st_fail(ST_E_ARGUMENT, "options.spread is %g; it must be finite", options->spread);
    return ST_OK;
}

static st_status fits(const st_parameter *parameter, st_dtype dtype, int32_t axes, const int64_t *shape) {
    const st_tensor *there = &parameter->value.tensor;
    char wanted[ST_SHAPE_TEXT];
    if (there->axes == axes && there->dtype == dtype && (axes == 0 || memcmp(there->shape, shape, (size_t)axes * sizeof *shape) == 0))
        return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s is %s of %s; here it would be %s of %s", parameter->name, ST_SHAPE_OF(there),
                   st_dtype_name(there->dtype), st_shape_text(axes, shape, wanted), st_dtype_name(dtype));
}

static st_status open_touched(const st_host *host, st_value *value) {
    const size_t rows = value->tensor.rows;
    st_touched *touched = st_allocate_zeroed(host, sizeof *touched);
    if (touched == NULL) return st_fail(ST_E_MEMORY, "no memory for a table's rows");
    touched->rows = st_allocate(host, rows * sizeof *touched->rows);
    touched->is = st_allocate_zeroed(host, rows);
    value->touched = touched; /* st_parameter_close frees what is there */
    return (touched->rows == NULL || touched->is == NULL) && rows > 0 ? st_fail(ST_E_MEMORY, "no memory for a table's %zu rows", rows)
                                                                      : ST_OK;
}

st_status st_model_add(st_model *model, const char *name, const st_parameter_options *options, int32_t axes, const int64_t *shape,
                       st_value **parameter) {
    ST_PLAIN_FLOATS;
    st_parameter_options defaults;
    if (parameter == NULL) return st_fail(ST_E_ARGUMENT, "parameter is NULL; give the address of a pointer");
    *parameter = NULL;
    if (model == NULL) return st_fail(ST_E_ARGUMENT, "model is NULL; create one with st_model_create");
    st_parameter_options_init(&defaults);
    if (options == NULL) options = &defaults;
    st_status status = check(name, options);
    if (status != ST_OK) return status;
    st_value *there = st_model_find(model, name);
    if (there != NULL) {
        st_parameter *known = (st_parameter *)(void *)there;
        status = fits(known, options->dtype, axes, shape);
        if (status == ST_OK && known->is_loaded) {
            there->wants_gradient = !options->untrained;
            if (options->by_rows && axes >= 2) status = open_touched(&model->resources->host, there);
            known->is_loaded = 0;
        }
        if (status == ST_OK) *parameter = there;
        return status;
    }
    for (size_t i = 0; i < model->kept_count; i++)
        if (strcmp(model->kept[i].name, name) == 0)
            return st_fail(ST_E_ARGUMENT, "%s has elements of %s in the file that the model was loaded from; parameters are f32 or f64",
                           name, model->kept[i].type);
    const st_host *host = &model->resources->host;
    void *list = model->parameters;
    status = st_grow(host, &list, &model->bytes, (model->count + 1) * sizeof(void *));
    model->parameters = list;
    if (status != ST_OK) return status;
    st_parameter *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a parameter");
    status = st_parameter_open(model->resources, options->dtype, axes, shape, !options->untrained, &made->value);
    if (status == ST_OK && options->by_rows && axes >= 2 && (status = open_touched(host, &made->value)) != ST_OK)
        st_parameter_close(&made->value);
    if (status != ST_OK) {
        st_release(host, made, sizeof *made);
        return status;
    }
    memcpy(made->name, name, strlen(name) + 1);
    fill(model, options, made);
    made->value.device = model->device;
    model->parameters[model->count++] = made;
    *parameter = &made->value;
    return ST_OK;
}

st_value *st_model_find(const st_model *model, const char *name) {
    for (size_t i = 0; model != NULL && name != NULL && i < model->count; i++)
        if (strcmp(model->parameters[i]->name, name) == 0) return &model->parameters[i]->value;
    return NULL;
}

st_value *st_model_at(const st_model *model, int64_t index, const char **name) {
    if (name != NULL) *name = NULL;
    if (model == NULL || index < 0 || (size_t)index >= model->count) return NULL;
    if (name != NULL) *name = model->parameters[index]->name;
    return &model->parameters[index]->value;
}

int64_t st_model_count(const st_model *model) { return model == NULL ? 0 : (int64_t)model->count; }
