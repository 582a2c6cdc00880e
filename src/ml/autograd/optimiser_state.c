/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* optimiser_state.c - gets, sets, saves and loads optimizer state. */
#include <inttypes.h>
#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "autograd/device/mirror.h"
#include "autograd/optimiser.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "checkpoint/tensor_archive.h"
#include "spiraltorch/shared_values.h"
#include "spiraltorch/value_devices.h"

static const double MOST_STEPS = 0x1p53; /* doubles count that far */

static st_status check(const st_optimiser *optimiser) {
    return optimiser == NULL ? st_fail(ST_E_ARGUMENT, "optimiser is NULL; create one with st_optimiser_create") : ST_OK;
}

/* ---- for the caller --------------------------------------------------------------------------------------------------- */

static st_status find(const st_optimiser *optimiser, int64_t index) {
    if (index >= 0 && (size_t)index < optimiser->count) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "index: %" PRId64 "; the optimizer has %zu parameters", index, optimiser->count);
}

/* Downloads the state of a parameter that is, or was, on a GPU. */
static st_status fetch(const st_remembered *memory) {
    const st_status status = st_mirror_fetch(st_remembered_block(memory, 0));
    return status == ST_OK ? st_mirror_fetch(st_remembered_block(memory, 1)) : status;
}

st_status st_optimiser_get_state(const st_optimiser *optimiser, int64_t index, int64_t *steps, const st_tensor **mean,
                                 const st_tensor **square) {
    ST_PLAIN_FLOATS;
    st_status status = check(optimiser);
    if (steps != NULL) *steps = 0;
    if (mean != NULL) *mean = NULL;
    if (square != NULL) *square = NULL;
    /* What the model got since the last step was never moved. */
    if (status == ST_OK && optimiser->model != NULL && index >= (int64_t)optimiser->count && index < (int64_t)optimiser->model->count)
        return ST_OK;
    if (status == ST_OK) status = find(optimiser, index);
    if (status == ST_OK && (mean != NULL || square != NULL)) status = fetch(&optimiser->memories[index]);
    if (status != ST_OK) return status;
    const st_remembered *memory = &optimiser->memories[index];
    if (steps != NULL) *steps = memory->steps;
    if (mean != NULL && memory->mean.elements != NULL) *mean = &memory->mean;
    if (square != NULL && memory->square.elements != NULL) *square = &memory->square;
    return ST_OK;
}

static st_status check_tensor(const char *name, const st_tensor *given, const st_value *value, int is_needed) {
    if (!is_needed) return ST_OK;
    if (given == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL, and the optimizer's kind needs it", name);
    const st_tensor *own = &value->tensor;
    if (given->dtype == own->dtype && given->axes == own->axes && (given->row_stride == given->cols || given->rows < 2) &&
        memcmp(given->shape, own->shape, (size_t)own->axes * sizeof *own->shape) == 0)
        return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s is %s of %s; the parameter is %s of %s", name, ST_SHAPE_OF(given), st_dtype_name(given->dtype),
                   ST_SHAPE_OF(own), st_dtype_name(own->dtype));
}

/* Validates a new state for a parameter, and sets *needed to its number of tensors. */
static st_status check_state(st_optimiser *optimiser, int64_t index, int64_t steps, const st_tensor *mean, const st_tensor *square,
                             int32_t *needed) {
    st_status status = check(optimiser);
    if (status == ST_OK) status = st_optimiser_join(optimiser);
    if (status == ST_OK) status = find(optimiser, index);
    if (status != ST_OK) return status;
    const st_remembered *memory = &optimiser->memories[index];
    *needed = steps > 0 ? st_optimiser_tensors(optimiser->options.kind) : 0;
    if (steps < 0 || (double)steps > MOST_STEPS) return st_fail(ST_E_ARGUMENT, "steps: %" PRId64 "; they are counted from 0 on", steps);
    if (memory->step != NULL) return st_fail(ST_E_ARGUMENT, "index: parameter %" PRId64 " has a step of its own, and no state here", index);
    status = check_tensor("mean", mean, memory->value, *needed > 0);
    return status == ST_OK ? check_tensor("square", square, memory->value, *needed > 1) : status;
}

st_status st_optimiser_share_state(st_optimiser *optimiser, int64_t index, int64_t steps, st_value *mean, st_value *square) {
    ST_PLAIN_FLOATS;
    st_value *const given[] = {mean, square};
    int32_t needed = 0;
    st_status status =
        check_state(optimiser, index, steps, mean != NULL ? &mean->tensor : NULL, square != NULL ? &square->tensor : NULL, &needed);
    if (status != ST_OK) return status;
    st_remembered *memory = &optimiser->memories[index], made = {.value = memory->value, .steps = steps};
    st_tensor *const tensors[] = {&made.mean, &made.square};
    for (int32_t i = 0; i < 2 && i < needed && status == ST_OK; i++) {
        if (given[i] == NULL || given[i]->tape == NULL || !given[i]->tape->options.held || given[i]->gaps != NULL ||
            given[i]->device != memory->value->device) {
            status =
                st_fail(ST_E_ARGUMENT, "the state must be contiguous, on the parameter's device, and on a tape with the option `held`");
            break;
        }
        made.shared[i] = st_value_share(given[i]); /* the value itself may get other elements */
        status = st_tape_status(given[i]->tape);
        made.shared[i]->keeps_address = 1;
        *tensors[i] = made.shared[i]->tensor;
        tensors[i]->owned = st_bytes_of(given[i]);
    }
    st_remembered_close(optimiser, status == ST_OK ? memory : &made);
    if (status == ST_OK) *memory = made;
    return status;
}

st_status st_optimiser_set_state(st_optimiser *optimiser, int64_t index, int64_t steps, const st_tensor *mean, const st_tensor *square) {
    ST_PLAIN_FLOATS;
    int32_t needed = 0;
    st_status status = check_state(optimiser, index, steps, mean, square, &needed);
    if (status != ST_OK) return status;
    st_remembered *memory = &optimiser->memories[index], made = {.value = memory->value, .steps = steps};
    if (needed > 0) status = st_remembered_open(optimiser, &made);
    if (status != ST_OK) return status;
    if (made.mean.owned > 0) memcpy(made.mean.elements, mean->elements, made.mean.owned);
    if (made.square.owned > 0) memcpy(made.square.elements, square->elements, made.square.owned);
    st_remembered_close(optimiser, memory);
    *memory = made;
    return ST_OK;
}

/* ---- as a file -------------------------------------------------------------------------------------------------------- */

enum { VERSION = 1, OPTIONS = 9 };
static const char *const option_names[OPTIONS] = {
    "options.version", "options.kind",         "options.rate",         "options.momentum", "options.memory",
    "options.epsilon", "options.weight_decay", "options.largest_norm", "options.nesterov",
};

static void list_options(const st_optimiser_options *options, double numbers[OPTIONS]) {
    const double all[OPTIONS] = {VERSION,          options->kind,         options->rate,         options->momentum, options->memory,
                                 options->epsilon, options->weight_decay, options->largest_norm, options->nesterov};
    memcpy(numbers, all, sizeof all);
}

/* What a tensor of a parameter is called: 0 is how many steps it took, 1 its mean, 2 its square. */
static const char *name_of(const st_optimiser *optimiser, size_t index, int what, char name[ST_STORED_NAME_BYTES]) {
    const int is_descent = st_optimiser_tensors(optimiser->options.kind) < 2, is_delta = optimiser->options.kind == ST_OPTIMISER_ADADELTA;
    const char *const words[] = {"step",
                                 is_descent ? "momentum_buffer"
                                 : is_delta ? "square_avg"
                                            : "exp_avg",
                                 is_delta ? "acc_delta" : "exp_avg_sq"};
    if (optimiser->model != NULL)
        snprintf(name, ST_STORED_NAME_BYTES, "%s.%s", optimiser->model->parameters[index]->name, words[what]);
    else
        snprintf(name, ST_STORED_NAME_BYTES, "%zu.%s", index, words[what]);
    return name;
}

static void add_tensor(st_stored_tensor *to, const char *name, const st_tensor *tensor) {
    st_stored_tensor_fill(to, name, st_stored_type_of(tensor->dtype)->name, tensor->axes, tensor->shape, tensor->elements, tensor->owned);
}

static void add_number(st_stored_tensor *to, const char *name, const double *number) {
    st_stored_tensor_fill(to, name, "F64", 0, NULL, number, sizeof *number);
}

st_status st_optimiser_save(const st_optimiser *optimiser, const char *path) {
    ST_PLAIN_FLOATS;
    st_status status = check(optimiser);
    if (status != ST_OK) return status;
    const st_host *host = &optimiser->resources->host;
    const size_t most = OPTIONS + 3 * optimiser->count, bytes = most * sizeof(st_stored_tensor), step_bytes = most * sizeof(double);
    st_stored_tensor *tensors = st_allocate(host, bytes);
    double options[OPTIONS], *steps = st_allocate(host, step_bytes);
    char name[ST_STORED_NAME_BYTES];
    size_t count = 0;
    if (tensors == NULL || steps == NULL) status = st_fail(ST_E_MEMORY, "no memory for a list of %zu tensors", most);
    list_options(&optimiser->options, options);
    for (; count < OPTIONS && status == ST_OK; count++) add_number(&tensors[count], option_names[count], &options[count]);
    for (size_t i = 0; i < optimiser->count && status == ST_OK; i++) {
        const st_remembered *memory = &optimiser->memories[i];
        const st_tensor *const parts[] = {NULL, &memory->mean, &memory->square};
        /* After a change from PLAIN to MOMENTUM, a parameter has no buffer until its next step, like one that never moved. */
        if (memory->steps == 0 || (optimiser->options.kind == ST_OPTIMISER_MOMENTUM && memory->mean.dtype == 0)) continue;
        status = fetch(memory);
        steps[i] = (double)memory->steps;
        add_number(&tensors[count++], name_of(optimiser, i, 0, name), &steps[i]);
        for (int what = 1; what <= st_optimiser_tensors(optimiser->options.kind); what++)
            add_tensor(&tensors[count++], name_of(optimiser, i, what, name), parts[what]);
    }
    if (status == ST_OK) status = st_tensor_archive_write(host, path, tensors, count);
    st_release(host, tensors, bytes);
    st_release(host, steps, step_bytes);
    return status;
}

/* Finds a tensor of numbers in the shape of `to`, and reads it. *found counts those. */
static st_status read_tensor(const st_tensor_archive *archive, const char *name, const st_tensor *to, size_t *found) {
    char shown[ST_SHOWN_PATH_BYTES];
    const st_stored_tensor *tensor = st_tensor_archive_find(archive, name);
    if (tensor == NULL)
        return st_fail(ST_E_FORMAT, "%s: it has no %s; it is not an optimizer checkpoint, or is incomplete", archive->source.name,
                       st_show_path(shown, name));
    if (tensor->dtype == 0 || tensor->axes != to->axes || memcmp(tensor->shape, to->shape, sizeof tensor->shape) != 0)
        return st_fail(ST_E_ARGUMENT, "%s is %s of %s in the file; here it is %s of %s", st_show_path(shown, name), ST_SHAPE_OF(tensor),
                       tensor->type, ST_SHAPE_OF(to), st_dtype_name(to->dtype));
    ++*found;
    return st_tensor_archive_read_numbers(archive, tensor, to);
}

static st_status read_number(const st_tensor_archive *archive, const char *name, double *number, size_t *found) {
    const st_tensor to = {.elements = number, .dtype = ST_F64, .rows = 1, .cols = 1};
    return read_tensor(archive, name, &to, found);
}

static st_status read_options(const st_optimiser *optimiser, const st_tensor_archive *archive, st_optimiser_options *options,
                              size_t *found) {
    double numbers[OPTIONS] = {0};
    const char *name = archive->source.name;
    st_status status = read_number(archive, option_names[0], &numbers[0], found);
    if (status == ST_OK && numbers[0] != (double)VERSION)
        return st_fail(ST_E_UNSUPPORTED, "%s: has version %g; this release reads %d", name, numbers[0], VERSION);
    for (int i = 1; i < OPTIONS && status == ST_OK; i++) status = read_number(archive, option_names[i], &numbers[i], found);
    if (status != ST_OK) return status;
    if (numbers[1] != optimiser->options.kind)
        return st_fail(ST_E_ARGUMENT, "%s: is of kind %g, and the optimizer of kind %d (ST_OPTIMISER_...)", name, numbers[1],
                       optimiser->options.kind);
    *options = (st_optimiser_options){.struct_size = sizeof *options,
                                      .kind = optimiser->options.kind,
                                      .rate = numbers[2],
                                      .momentum = numbers[3],
                                      .memory = numbers[4],
                                      .epsilon = numbers[5],
                                      .weight_decay = numbers[6],
                                      .largest_norm = numbers[7],
                                      .nesterov = numbers[8] != 0};
    return st_optimiser_check(options);
}

/* What the file has of one parameter. */
static st_status read_memory(const st_optimiser *optimiser, const st_tensor_archive *archive, size_t index, st_remembered *memory,
                             size_t *found) {
    char name[ST_STORED_NAME_BYTES];
    double steps = 0;
    *memory = (st_remembered){.value = optimiser->memories[index].value};
    if (st_tensor_archive_find(archive, name_of(optimiser, index, 0, name)) == NULL) return ST_OK; /* it was never moved */
    st_status status = read_number(archive, name, &steps, found);
    if (status == ST_OK && !(steps >= 1 && steps <= MOST_STEPS && steps == floor(steps)))
        return st_fail(ST_E_FORMAT, "%s: %s is %g, which is not a valid step count", archive->source.name, name, steps);
    if (status == ST_OK) status = st_remembered_open(optimiser, memory);
    if (status != ST_OK) return status;
    memory->steps = (int64_t)steps;
    const int32_t count = st_optimiser_tensors(optimiser->options.kind);
    if (count > 0) status = read_tensor(archive, name_of(optimiser, index, 1, name), &memory->mean, found);
    if (count > 1 && status == ST_OK) status = read_tensor(archive, name_of(optimiser, index, 2, name), &memory->square, found);
    return status;
}

/* Whatever else the file has belongs to a parameter that is not here. */
static st_status refuse_rest(const st_optimiser *optimiser, const st_tensor_archive *archive) {
    char name[ST_STORED_NAME_BYTES], shown[ST_SHOWN_PATH_BYTES];
    for (size_t i = 0; i < archive->count; i++) {
        int is_known = 0;
        for (int option = 0; option < OPTIONS; option++) is_known |= strcmp(archive->tensors[i].name, option_names[option]) == 0;
        for (size_t at = 0; at < 3 * optimiser->count && !is_known; at++)
            is_known = strcmp(archive->tensors[i].name, name_of(optimiser, at / 3, (int)(at % 3), name)) == 0;
        if (!is_known)
            return st_fail(ST_E_ARGUMENT, "%s: has %s, but the optimizer has no such parameter; load the model first", archive->source.name,
                           st_show_path(shown, archive->tensors[i].name));
    }
    return st_fail(ST_E_FORMAT, "%s: has tensors that its kind does not need", archive->source.name);
}

static st_status load(st_optimiser *optimiser, const st_tensor_archive *archive) {
    const st_host *host = &optimiser->resources->host;
    const size_t bytes = (optimiser->count + 1) * sizeof(st_remembered);
    st_remembered *made = st_allocate_zeroed(host, bytes);
    st_optimiser_options options;
    size_t found = 0;
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %zu parameters", optimiser->count);
    st_status status = read_options(optimiser, archive, &options, &found);
    for (size_t i = 0; i < optimiser->count && status == ST_OK; i++) status = read_memory(optimiser, archive, i, &made[i], &found);
    if (status == ST_OK && found < archive->count) status = refuse_rest(optimiser, archive);
    if (status == ST_OK) optimiser->options = options;
    for (size_t i = 0; i < optimiser->count; i++) {
        st_remembered *memory = &optimiser->memories[i];
        if (status == ST_OK && memory->step == NULL) {
            const st_remembered before = *memory;
            *memory = made[i];
            made[i] = before;
        }
        st_remembered_close(optimiser, &made[i]);
    }
    st_release(host, made, bytes);
    return status;
}

st_status st_optimiser_load(st_optimiser *optimiser, const char *path) {
    ST_PLAIN_FLOATS;
    st_tensor_archive archive;
    st_status status = check(optimiser);
    if (status == ST_OK) status = st_optimiser_join(optimiser);
    if (status == ST_OK) status = st_tensor_archive_open(&optimiser->resources->host, path, &archive);
    if (status != ST_OK) return status;
    status = load(optimiser, &archive);
    st_tensor_archive_close(&archive);
    return status;
}
