/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* node_reads.c - describes all that the backward pass reads at one node, so that a caller can compare two computation graphs. */
#include <string.h>

#include "autograd/pass.h"
#include "autograd/primitive_support.h"
#include "autograd/region.h"
#include "base/struct_size.h"
#include "spiraltorch/gradient_callbacks.h"
#include "tuner/hash_bytes.h"

_Static_assert(ST_NODE_NUMBERS == 2 * ST_MAP_OPERANDS, "a real and an imaginary part for each operand");

static uint64_t hash_integers(uint64_t hash, const int64_t *integers, int64_t count) {
    return st_hash_bytes(hash, integers, (size_t)count * sizeof *integers);
}

static uint64_t hash_region(uint64_t hash, const st_region *region) {
    if (region->listed > 0) return hash_integers(hash, region->places, region->listed);
    const st_layout *layout = &region->layout;
    hash = hash_integers(hash, &layout->first, 1);
    hash = hash_integers(hash, layout->shape, layout->axes);
    return hash_integers(hash, layout->strides, layout->axes);
}

/* The numbers of an elementwise operation are listed instead of hashed, because they are often computed, and so may be rounded. */
static void list_numbers(const st_value *value, st_node_reads *reads) {
    const struct st_map_params *map = &value->params.map;
    for (int32_t i = 0; i < ST_MAP_OPERANDS; i++) {
        const int is_number = i >= value->input_count || value->inputs[i] == NULL;
        if (!is_number || !(value->reads & ST_READS_INPUT(i))) continue;
        reads->numbers[reads->number_count++] = map->real[i];
        reads->numbers[reads->number_count++] = map->imag[i];
    }
}

static void describe_operation(const st_value *value, st_node_reads *reads) {
    const st_operation *operation = value->operation;
    const st_callback *callback = st_callback_of(value);
    reads->settings = st_hash_bytes(reads->settings, operation->name, strlen(operation->name));
    if (callback != NULL) {
        reads->callback_user = callback->user;
    } else if (operation->rule == st_map_rule) {
        reads->settings = hash_integers(reads->settings, (int64_t[]){value->params.map.op, value->params.map.common}, 2);
        list_numbers(value, reads);
    } else {
        reads->settings = st_hash_bytes(reads->settings, &value->params, sizeof value->params);
    }
    if (operation->keeps == ST_KEEPS_REGION) reads->settings = hash_region(reads->settings, value->kept);
    if (operation->passes_to != NULL) reads->passes_to = operation->passes_to(value);
}

st_status st_value_node_reads(const st_value *value, st_node_reads *reads) {
    if (value == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is NULL, or the result of a failed operation");
    if (ST_CHECK_SIZE(st_node_reads, reads, "reads") != ST_OK) return ST_E_ARGUMENT;
    *reads = (st_node_reads){.struct_size = reads->struct_size, .passes_to = -1};
    reads->settings = hash_integers((uint64_t)value->tensor.dtype, value->tensor.shape, value->tensor.axes);
    if (value->has_history && value->operation != NULL) describe_operation(value, reads);
    return ST_OK;
}

st_value *st_value_node_operand(st_value *value, int32_t input) {
    if (value == NULL || !value->has_history || value->operation == NULL || input < -1 || input >= value->input_count) return NULL;
    if (input == -1) return st_reads_result(value) ? value : NULL;
    if (value->inputs[input] == NULL) return NULL;
    const int gave_positions = input == 0 && value->operation->keeps == ST_KEEPS_POSITIONS;
    return gave_positions || st_reads_input(value, input) ? value->inputs[input] : NULL;
}
