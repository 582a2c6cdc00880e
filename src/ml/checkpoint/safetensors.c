/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* safetensors.c - parses and formats the JSON header of a .safetensors file. */
#include "checkpoint/safetensors.h"

#include <stdlib.h>
#include <string.h>

#include "base/checked.h"
#include "base/default_json_parser.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "spiraltorch/json.h"

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

static st_status format_error(const st_stored_tensor *tensor, const char *what) {
    char name[ST_SHOWN_PATH_BYTES];
    return st_fail(ST_E_FORMAT, "tensor \"%s\": %s", st_show_path(name, tensor->name), what);
}

/* Reads a JSON array of up to `most` non-negative integers into `numbers`. Returns their count, or -1 if the value is anything else. */
static int32_t read_integers(const st_json_parser *parser, const st_json_value *list, int32_t most, int64_t *numbers) {
    st_json_value item = {0};
    if (list->type != ST_JSON_ARRAY || list->integer > most) return -1;
    for (int64_t i = 0; i < list->integer; i++) {
        if (parser->next(parser->user, list, &item) != ST_OK || item.type != ST_JSON_INTEGER || item.integer < 0) return -1;
        numbers[i] = item.integer;
    }
    return (int32_t)list->integer;
}

/* Accepts any well-formed type name, even an unknown one, because the format may get new types. Those have a dtype of 0. */
static st_status read_type(const char *text, st_stored_tensor *tensor) {
    const st_stored_type *type = st_stored_type_named(text);
    const size_t length = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    if (length == 0 || text[length] != '\0' || length >= sizeof tensor->type) {
        char name[ST_SHOWN_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
        return st_fail(ST_E_FORMAT, "tensor \"%s\" has dtype %s, which is unknown", st_show_path(name, tensor->name),
                       st_show_path(shown, text));
    }
    memcpy(tensor->type, text, length + 1);
    tensor->dtype = type != NULL ? type->dtype : 0;
    return ST_OK;
}

/* Checks that a tensor's byte range is inside the file and, if its dtype is known, matches its shape. */
static st_status check_size(const st_stored_tensor *tensor, const int64_t offsets[2], uint64_t data_bytes) {
    const st_stored_type *type = st_stored_type_named(tensor->type);
    int64_t bytes = type != NULL ? type->size : 1;
    for (int32_t axis = 0; axis < tensor->axes; axis++)
        if (!st_multiply_i64(bytes, tensor->shape[axis], &bytes)) return format_error(tensor, "its shape has more elements than a file");
    if (offsets[1] < offsets[0] || (type != NULL && offsets[1] - offsets[0] != bytes))
        return format_error(tensor, "its data_offsets do not match its shape");
    return (uint64_t)offsets[1] > data_bytes ? format_error(tensor, "it extends past the file's end") : ST_OK;
}

static st_status read_tensor(const st_json_parser *parser, const st_json_value *from, uint64_t data_bytes, st_stored_tensor *tensor) {
    st_json_value field = {0};
    int64_t offsets[2];
    int has_offsets = 0;
    st_status status = ST_OK;
    tensor->axes = -1;
    if (strlen(from->key) >= sizeof tensor->name)
        return st_fail(ST_E_FORMAT, "a tensor's name has %zu bytes; names have up to %zu", strlen(from->key), sizeof tensor->name - 1);
    memcpy(tensor->name, from->key, strlen(from->key) + 1);
    if (from->type != ST_JSON_OBJECT) return format_error(tensor, "it is not an object with dtype, shape and data_offsets");
    for (int64_t i = 0; i < from->integer; i++) {
        status = parser->next(parser->user, from, &field);
        if (status == ST_OK && strcmp(field.key, "dtype") == 0 && field.type == ST_JSON_STRING) status = read_type(field.text, tensor);
        if (status != ST_OK) return status;
        if (strcmp(field.key, "shape") == 0) {
            tensor->axes = read_integers(parser, &field, ST_TENSOR_AXES, tensor->shape);
            if (tensor->axes < 0) return format_error(tensor, "its shape is not a list of up to 8 sizes");
        } else if (strcmp(field.key, "data_offsets") == 0) {
            has_offsets = read_integers(parser, &field, 2, offsets) == 2;
        }
    }
    if (tensor->type[0] == '\0' || tensor->axes < 0 || !has_offsets)
        return format_error(tensor, "it lacks a dtype, a shape or two data_offsets");
    status = check_size(tensor, offsets, data_bytes);
    if (status != ST_OK) return status;
    tensor->begin = (uint64_t)offsets[0];
    tensor->end = (uint64_t)offsets[1];
    return ST_OK;
}

/* Compares pointers to tensors. Those without elements may share an offset; their names make the order the same with every qsort. */
static int by_offset(const void *left, const void *right) {
    const st_stored_tensor *a = *(const st_stored_tensor *const *)left, *b = *(const st_stored_tensor *const *)right;
    if (a->begin != b->begin) return a->begin < b->begin ? -1 : 1;
    if (a->end != b->end) return a->end < b->end ? -1 : 1;
    return strcmp(a->name, b->name);
}

/* Every byte after the header must belong to one tensor. The tensors keep the order of the header. */
static st_status check_ranges(const st_host *host, const st_stored_tensor *tensors, size_t count, uint64_t data_bytes) {
    const size_t bytes = (count + 1) * sizeof(const st_stored_tensor *);
    const st_stored_tensor **sorted = st_allocate(host, bytes);
    st_status status = ST_OK;
    uint64_t at = 0;
    if (sorted == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %zu tensors", count);
    for (size_t i = 0; i < count; i++) sorted[i] = &tensors[i];
    qsort(sorted, count, sizeof(const st_stored_tensor *), by_offset);
    for (size_t i = 0; i < count && status == ST_OK; i++) {
        if (sorted[i]->begin != at)
            status = format_error(sorted[i], sorted[i]->begin > at ? "there is a gap before it" : "it overlaps the one before");
        at = sorted[i]->end;
    }
    st_release(host, sorted, bytes);
    if (status != ST_OK || at == data_bytes) return status;
    return st_fail(ST_E_FORMAT, "%llu bytes at the end belong to no tensor", (unsigned long long)(data_bytes - at));
}

static st_status read_all(const st_json_parser *parser, const st_json_value *root, uint64_t data_bytes, st_stored_tensor *tensors,
                          size_t *count) {
    st_json_value item = {0};
    st_status status = root->type == ST_JSON_OBJECT ? ST_OK : st_fail(ST_E_FORMAT, "the header is not an object");
    for (int64_t i = 0; i < root->integer && status == ST_OK; i++) {
        status = parser->next(parser->user, root, &item);
        if (status == ST_OK && strcmp(item.key, "__metadata__") != 0) status = read_tensor(parser, &item, data_bytes, &tensors[(*count)++]);
    }
    return status;
}

st_status st_safetensors_parse(const st_host *host, const char *text, size_t length, uint64_t data_bytes, st_stored_tensor **tensors,
                               size_t *count, size_t *bytes) {
    const st_json_parser *parser = st_own_json_parser();
    st_json_value root = {0};
    st_json_mistake mistake = {0};
    *tensors = NULL;
    *count = *bytes = 0;
    if (parser == NULL) return st_fail(ST_E_UNSUPPORTED, "this build reads no JSON; build it with jansson");
    st_status status = parser->parse(parser->user, text, length, &root, &mistake);
    if (status == ST_E_FORMAT) {
        char what[ST_SHOWN_PATH_BYTES]; /* it quotes the text */
        return st_fail(status, "the header is not valid JSON: %s", st_show_text(what, sizeof what, mistake.what, strlen(mistake.what)));
    }
    if (status != ST_OK) return status;
    /* root.integer is the number of JSON members. It is less than the header's length in bytes, which bounds this allocation. */
    const size_t size = ((size_t)root.integer + 1) * sizeof **tensors;
    *tensors = st_allocate_zeroed(host, size);
    status = *tensors == NULL ? st_fail(ST_E_MEMORY, "no memory for a list of %lld tensors", (long long)root.integer)
                              : read_all(parser, &root, data_bytes, *tensors, count);
    parser->release(parser->user, &root);
    if (status == ST_OK) status = check_ranges(host, *tensors, *count, data_bytes);
    *bytes = size;
    if (status == ST_OK || *tensors == NULL) return status;
    st_release(host, *tensors, size);
    *tensors = NULL;
    return status;
}

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

typedef struct growing {
    const st_host *host;
    void *text;
    size_t length, bytes;
} growing;

static int32_t append(void *user, const char *text, uint64_t bytes) {
    growing *to = user;
    if (st_grow(to->host, &to->text, &to->bytes, to->length + (size_t)bytes) != ST_OK) return -1;
    memcpy((char *)to->text + to->length, text, (size_t)bytes);
    to->length += (size_t)bytes;
    return 0;
}

st_status st_safetensors_print(const st_host *host, const st_stored_tensor *tensors, size_t count, char **text, size_t *length,
                               size_t *bytes) {
    growing to = {.host = host};
    st_json_writer json;
    int refused = append(&to, "        ", 8);
    st_json_start(&json, append, &to);
    st_json_begin_object(&json);
    st_json_key(&json, "__metadata__");
    st_json_begin_object(&json);
    st_json_member_string(&json, "format", "pt"); /* libraries that load PyTorch models require this entry */
    st_json_end_object(&json);
    for (size_t i = 0; i < count; i++) {
        st_json_key(&json, tensors[i].name);
        st_json_begin_object(&json);
        st_json_member_string(&json, "dtype", tensors[i].type);
        st_json_key(&json, "shape");
        st_json_begin_array(&json);
        for (int32_t axis = 0; axis < tensors[i].axes; axis++) st_json_integer(&json, tensors[i].shape[axis]);
        st_json_end_array(&json);
        st_json_key(&json, "data_offsets");
        st_json_begin_array(&json);
        st_json_integer(&json, (int64_t)tensors[i].begin);
        st_json_integer(&json, (int64_t)tensors[i].end);
        st_json_end_array(&json);
        st_json_end_object(&json);
    }
    st_json_end_object(&json);
    refused |= st_json_finish(&json) != ST_OK;
    while (!refused && to.length % 8 != 0) refused = append(&to, " ", 1);
    *text = to.text;
    *length = to.length;
    *bytes = to.bytes;
    if (refused) {
        if (to.text != NULL) st_release(host, to.text, to.bytes);
        *text = NULL;
        return st_fail(ST_E_MEMORY, "no memory for a list of tensors");
    }
    for (int i = 0; i < 8; i++) (*text)[i] = (char)((uint64_t)(to.length - 8) >> 8 * i);
    return ST_OK;
}
