/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* agent.c - creates and destroys agents, and converts their values between floating point and fixed point. */
#include "mesh/agent.h"

#include <math.h>
#include <string.h>

#include "autograd/device/mirror.h"
#include "autograd/parameters.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "spiraltorch/sample.h"

void st_agent_options_init(st_agent_options *options, uint64_t id) {
    if (options != NULL) *options = (st_agent_options){.struct_size = sizeof *options, .id = id, .damping = 1, .part = 1};
}

/* ---- numbers ------------------------------------------------------------------------------------------------------------------ */

static size_t count_of(const st_tensor *tensor) { return tensor->rows * tensor->cols; }

static double float_at(const st_tensor *tensor, size_t place) {
    return tensor->dtype == ST_F32 ? (double)tensor->data[place] : ((const double *)tensor->elements)[place];
}

static st_status check_tensor(const st_tensor *tensor, const char *name, size_t count) {
    if (tensor == NULL || (tensor->dtype != ST_F32 && tensor->dtype != ST_F64))
        return st_fail(ST_E_ARGUMENT, "%s: give a tensor of f32 or f64", name);
    if (count == 0 || count_of(tensor) == count) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s: has %zu numbers, and the agent %zu", name, count_of(tensor), count);
}

double st_agent_bounded(const st_topos *topos, double change) {
    float number = (float)change;
    return st_topos_rewrite_slice(topos, "change", 1, &number) != ST_OK || number == (float)change ? change : (double)number;
}

/*
 * Checks, or with `adds` adds, a tensor to the values from number `first` on. Of a model's parameter that is what it has more than at the
 * last step.
 */
static st_status add_tensor(st_agent *agent, const st_tensor *tensor, size_t first, const st_topos *topos, int adds) {
    for (size_t row = 0, at = first; row < tensor->rows && agent->values != NULL; row++)
        for (size_t col = 0; col < tensor->cols; col++, at++) {
            double change = float_at(tensor, row * tensor->row_stride + col) - (agent->last != NULL ? agent->last[at] : 0);
            if (topos != NULL) change = st_agent_bounded(topos, change);
            if (!adds && !(fabs(change) <= 0x1p29 && fabs((double)(int64_t)agent->values[at] * ST_AGENT_UNIT + change) <= 0x1p28))
                return st_fail(ST_E_RANGE, "number %zu would change by %g; an agent's values must be finite, and at most 2^28 in magnitude",
                               at, change);
            if (adds) agent->values[at] += (uint64_t)(int64_t)(change / ST_AGENT_UNIT + copysign(0.5, change));
        }
    return ST_OK;
}

/* A move that comes late can be larger than a variance that has shrunk since: that stays as it is meanwhile. */
static void write_tensor(const st_agent *agent, size_t first, st_tensor *tensor, int is_variance) {
    for (size_t row = 0, at = first; row < tensor->rows; row++)
        for (size_t col = 0; col < tensor->cols; col++, at++) {
            const double number = (double)(int64_t)agent->values[at] * ST_AGENT_UNIT;
            if (is_variance && number < 0) continue;
            if (tensor->dtype == ST_F32)
                tensor->data[row * tensor->row_stride + col] = (float)number;
            else
                ((double *)tensor->elements)[row * tensor->row_stride + col] = number;
        }
}

static void free_numbers(st_agent *agent) {
    const st_host *host = &agent->resources->host;
    st_release(host, agent->values, agent->limbs * sizeof *agent->values);
    st_release(host, agent->last, agent->count * sizeof *agent->last);
    st_release(host, agent->sizes, agent->count * sizeof *agent->sizes);
    st_release(host, agent->chosen, agent->part * sizeof *agent->chosen);
    agent->values = NULL, agent->last = NULL, agent->sizes = NULL, agent->chosen = NULL;
    agent->count = agent->limbs = 0;
}

/* A number of a part takes 12 bytes, and one of all 8: from two thirds on all are fewer. */
st_status st_agent_allocate_totals(st_agent *agent, size_t count, size_t wide) {
    const st_host *host = &agent->resources->host;
    const size_t part = (size_t)ceil(agent->options.part * (double)count);
    if (count == 0 || count > UINT32_MAX) return st_fail(ST_E_ARGUMENT, "%zu numbers; an agent has 1 to 2^32 - 1", count);
    agent->count = count;
    agent->limbs = count + wide;
    agent->part = 3 * part < 2 * count ? part : count;
    agent->values = st_allocate_zeroed(host, agent->limbs * sizeof *agent->values);
    if (agent->model != NULL) agent->last = st_allocate_zeroed(host, count * sizeof *agent->last);
    if (agent->part < count) agent->sizes = st_allocate(host, count * sizeof *agent->sizes);
    if (agent->part < count) agent->chosen = st_allocate(host, agent->part * sizeof *agent->chosen);
    if (agent->values && (agent->last || !agent->model) && (agent->part == count || (agent->sizes && agent->chosen))) return ST_OK;
    free_numbers(agent);
    return st_fail(ST_E_MEMORY, "no memory for an agent of %zu numbers", count);
}

/* ---- its life ----------------------------------------------------------------------------------------------------------------- */

st_status st_agent_open(st_context *context, const st_agent_options *options, st_agent **agent) {
    if (ST_CHECK_INITIALIZED(st_agent_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    if (!(options->damping >= 1e-6 && options->damping <= 1))
        return st_fail(ST_E_ARGUMENT, "options.damping: %g; it must be from 1e-6 to 1", options->damping);
    if (!(options->part > 0 && options->part <= 1))
        return st_fail(ST_E_ARGUMENT, "options.part: %g; it must be above 0, and at most 1", options->part);
    const st_resources *resources = st_resources_of(context);
    st_agent *made = *agent = st_allocate(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for an agent");
    *made = (st_agent){.resources = resources, .context = context, .options = *options, .life = st_fresh_seed() | 1, .tolerance = -1};
    if (context != NULL || options->part == 1) return ST_OK;
    const st_context_options alone = {
        .struct_size = sizeof alone, .threads = 1, .wgpu_library = "none", .cuda_library = "none", .hip_library = "none"};
    const st_status status = st_context_create(&alone, &made->own_context);
    made->context = made->own_context;
    return status;
}

st_status st_agent_hand_over(st_status status, st_agent **agent) {
    if (status == ST_OK) return ST_OK;
    st_agent_destroy(*agent);
    *agent = NULL;
    return status;
}

st_status st_agent_create(st_context *context, const st_tensor *start, const st_agent_options *options, st_agent **agent) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL; give the address of a pointer");
    *agent = NULL;
    st_status status = check_tensor(start, "start", 0);
    if (status == ST_OK) status = st_agent_open(context, options, agent);
    if (status == ST_OK && *agent != NULL) status = st_agent_allocate_totals(*agent, count_of(start), 0);
    for (int adds = 0; adds < 2 && status == ST_OK && *agent != NULL; adds++) status = add_tensor(*agent, start, 0, NULL, adds);
    return st_agent_hand_over(status, agent);
}

st_status st_agent_create_for(st_model *model, const st_agent_options *options, st_agent **agent) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL; give the address of a pointer");
    *agent = NULL;
    if (model == NULL) return st_fail(ST_E_ARGUMENT, "model is NULL; create one with st_model_create");
    const st_status status = st_agent_open(st_context_of(model->resources), options, agent);
    if (*agent != NULL) (*agent)->model = model;
    return st_agent_hand_over(status, agent);
}

void st_agent_destroy(st_agent *agent) {
    if (agent == NULL) return;
    for (size_t i = 0; i < agent->link_count; i++) st_link_clear(agent, &agent->links[i], 0);
    free_numbers(agent);
    st_release(&agent->resources->host, agent->arrays, agent->array_count * sizeof *agent->arrays);
    st_context_destroy(agent->own_context);
    st_release(&agent->resources->host, agent->links, agent->link_room * sizeof *agent->links);
    st_release(&agent->resources->host, agent, sizeof *agent);
}

/* ---- changes ------------------------------------------------------------------------------------------------------------------ */

st_status st_agent_add(st_agent *agent, const st_tensor *change) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    if (agent->arrays != NULL) return st_fail(ST_E_STATE, "the agent shares arrays; change them, and call st_agent_begin_step");
    if (agent->model != NULL) return st_fail(ST_E_STATE, "the agent has a model; move its parameters, and call st_agent_step");
    st_status status = check_tensor(change, "change", agent->count);
    for (int adds = 0; adds < 2 && status == ST_OK; adds++) status = add_tensor(agent, change, 0, agent->options.topos, adds);
    return status;
}

/* Checks all parameters, then adds all. */
static st_status add_model(st_agent *agent, const st_topos *topos) {
    st_status status = ST_OK;
    for (int adds = 0; adds < 2; adds++)
        for (size_t i = 0, first = 0; i < agent->model->count && status == ST_OK; i++) {
            const st_tensor *tensor = &agent->model->parameters[i]->value.tensor;
            status = add_tensor(agent, tensor, first, topos, adds);
            first += count_of(tensor);
        }
    return status;
}

st_status st_agent_step(st_agent *agent) {
    ST_PLAIN_FLOATS;
    size_t count = 0;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    if (agent->model == NULL) return st_fail(ST_E_STATE, "the agent has no model; give it changes by st_agent_add");
    for (size_t i = 0; i < agent->model->count; i++) count += count_of(&agent->model->parameters[i]->value.tensor);
    const int is_first = agent->count == 0;
    if (!is_first && count != agent->count)
        return st_fail(ST_E_STATE, "the model has %zu numbers, and had %zu at the first step", count, agent->count);
    st_status status = is_first ? st_agent_allocate_totals(agent, count, 0) : ST_OK;
    /* The agent reads and writes host memory, so parameters on a GPU are downloaded, and uploaded again at their next use. */
    for (size_t i = 0; i < agent->model->count && status == ST_OK; i++)
        status = st_mirror_claim(agent->model->parameters[i]->value.tensor.elements, 1);
    if (status == ST_OK) status = add_model(agent, is_first ? NULL : agent->options.topos);
    if (status != ST_OK && is_first) free_numbers(agent);
    for (size_t i = 0, at = 0; i < agent->model->count && status == ST_OK && agent->last != NULL; i++) {
        st_tensor *tensor = &agent->model->parameters[i]->value.tensor;
        write_tensor(agent, at, tensor, strstr(agent->model->parameters[i]->name, "running_var") != NULL);
        for (size_t j = 0; j < count_of(tensor); j++) agent->last[at++] = float_at(tensor, j);
    }
    return status;
}

st_status st_agent_value(const st_agent *agent, st_tensor *value, double *residual) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    if (value != NULL && agent->count == 0) return st_fail(ST_E_STATE, "the agent has no value before its first st_agent_step");
    for (size_t i = 0; i < agent->array_count && value != NULL; i++)
        if (agent->arrays[i].is_frozen || agent->arrays[i].is_statistic)
            return st_fail(ST_E_STATE, "the agent has frozen arrays or statistics; read its arrays after st_agent_end_step");
    const st_status status = value != NULL ? check_tensor(value, "value", agent->count) : ST_OK;
    if (status != ST_OK) return status;
    if (value != NULL) write_tensor(agent, 0, value, 0);
    if (residual != NULL) *residual = 0;
    for (size_t i = 0; i < agent->link_count && residual != NULL; i++)
        if (agent->links[i].is_open) *residual = fmax(*residual, agent->links[i].residual);
    return ST_OK;
}
