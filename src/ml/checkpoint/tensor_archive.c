/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor_archive.c - reads and writes named tensors in .safetensors and .npz files. */
#include "checkpoint/tensor_archive.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/narrow_float.h"
#include "base/show_text.h"
#include "base/utf8.h"
#include "checkpoint/safetensors.h"
#include "io/whole_file.h"
#include "tensor/tensor.h"

enum { HEADER_LIMIT = 100000000 }; /* bytes; the format's own */

static int ends_in(const char *path, const char *ending) {
    const size_t length = strlen(path), wanted = strlen(ending);
    return length >= wanted && strcmp(path + length - wanted, ending) == 0;
}

static st_status check_path(const char *path) {
    if (path == NULL || path[0] == '\0') return st_fail(ST_E_ARGUMENT, "path is %s; name a file", path == NULL ? "NULL" : "empty");
    if (!ends_in(path, ".safetensors") && !ends_in(path, ".npz"))
        return st_fail(ST_E_ARGUMENT, "path: the name must end in .safetensors or .npz");
    return ST_OK;
}

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

void st_stored_tensor_fill(st_stored_tensor *tensor, const char *name, const char *type, int32_t axes, const int64_t *shape,
                           const void *elements, size_t bytes) {
    memset(tensor, 0, sizeof *tensor);
    memcpy(tensor->name, name, strlen(name) + 1);
    memcpy(tensor->type, type, strlen(type) + 1);
    tensor->axes = axes;
    if (axes > 0) memcpy(tensor->shape, shape, (size_t)axes * sizeof *shape);
    tensor->elements = elements;
    tensor->end = bytes;
}

/* A stable sort by decreasing element size, so that every tensor is aligned. */
static void set_places(st_stored_tensor *tensors, size_t count) {
    uint64_t at = 0;
    for (int32_t size = 8; size > 0; size /= 2)
        for (size_t i = 0; i < count; i++) {
            const st_stored_type *type = st_stored_type_named(tensors[i].type);
            const uint64_t bytes = tensors[i].end - tensors[i].begin;
            if ((type != NULL ? type->size : 1) != size) continue;
            tensors[i].begin = at;
            tensors[i].end = at += bytes;
        }
}

static st_status write_safetensors(const st_host *host, st_stored_tensor *tensors, size_t count, const st_whole_file *whole,
                                   int64_t *size) {
    char *text = NULL;
    size_t length = 0, bytes = 0;
    set_places(tensors, count);
    st_status status = st_safetensors_print(host, tensors, count, &text, &length, &bytes);
    if (status != ST_OK) return status;
    status = st_whole_file_write(whole, 0, text, length);
    *size = (int64_t)length;
    for (size_t i = 0; i < count && status == ST_OK; i++) {
        const size_t taken = (size_t)(tensors[i].end - tensors[i].begin);
        status = st_whole_file_write(whole, (int64_t)(length + tensors[i].begin), tensors[i].elements, taken);
        *size += (int64_t)taken;
    }
    st_release(host, text, bytes);
    return status;
}

/* A .safetensors file must give a name back unchanged: its header is UTF-8, and reserves one name. */
static st_status check_name(const char *name) {
    char shown[ST_SHOWN_PATH_BYTES];
    uint32_t code;
    if (strcmp(name, "__metadata__") == 0)
        return st_fail(ST_E_ARGUMENT, "the name __metadata__ is reserved in a .safetensors file; rename the tensor, or use .npz");
    for (size_t at = 0, length = strlen(name); at < length;) {
        const int bytes = st_utf8_next((const unsigned char *)name + at, length - at, &code);
        if (bytes <= 0) return st_fail(ST_E_ARGUMENT, "the name \"%s\" is not UTF-8; rename the tensor", st_show_path(shown, name));
        at += (size_t)bytes;
    }
    return ST_OK;
}

st_status st_tensor_archive_write(const st_host *host, const char *path, st_stored_tensor *tensors, size_t count) {
    st_whole_file whole;
    int64_t size = 0;
    st_status status = check_path(path);
    for (size_t i = 0; i < count && status == ST_OK && !ends_in(path, ".npz"); i++) status = check_name(tensors[i].name);
    if (status == ST_OK) status = st_whole_file_create(host, path, 1, &whole);
    if (status != ST_OK) return status;
    status = (ends_in(path, ".npz") ? st_npz_write : write_safetensors)(host, tensors, count, &whole, &size);
    if (status == ST_OK) return st_whole_file_commit(host, &whole, size);
    st_whole_file_discard(host, &whole);
    return status;
}

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

/* Prefixes the message of an ST_E_FORMAT or ST_E_UNSUPPORTED error with the file's name. Returns `status`. */
static st_status name_file(const st_tensor_archive *archive, st_status status) {
    char message[ST_MESSAGE_BYTES];
    if (status != ST_E_FORMAT && status != ST_E_UNSUPPORTED) return status;
    st_message_copy(message);
    return st_fail(status, "%s: %s", archive->source.name, message);
}

static st_status open_safetensors(st_tensor_archive *archive) {
    const st_host *host = archive->host;
    unsigned char begin[8];
    uint64_t length = 0;
    size_t got = 0;
    st_status status = st_source_read(&archive->source, 0, begin, sizeof begin, -1, &got);
    if (status != ST_OK) return status;
    for (int i = 0; i < 8; i++) length |= (uint64_t)begin[i] << 8 * i;
    const uint64_t size = (uint64_t)archive->source.size;
    if (got < sizeof begin || length > HEADER_LIMIT || length > size - sizeof begin)
        return st_fail(ST_E_FORMAT, "%s is not a .safetensors file: its header length exceeds the file size or 100 MB",
                       archive->source.name);
    char *text = st_allocate(host, (size_t)length + 1);
    if (text == NULL) return st_fail(ST_E_MEMORY, "no memory for a header of %llu bytes", (unsigned long long)length);
    status = st_source_read(&archive->source, sizeof begin, text, (size_t)length, -1, &got);
    if (status == ST_OK && got != length) status = st_fail(ST_E_IO, "%s: the file became shorter while it was read", archive->source.name);
    archive->data_at = sizeof begin + length;
    if (status == ST_OK)
        status = name_file(archive, st_safetensors_parse(host, text, (size_t)length, size - archive->data_at, &archive->tensors,
                                                         &archive->count, &archive->tensor_bytes));
    st_release(host, text, (size_t)length + 1);
    return status;
}

static st_status open_npz(st_tensor_archive *archive) {
    archive->npz = (st_npz){.host = archive->host, .source = &archive->source};
    const st_status status = st_npz_open(&archive->npz);
    archive->tensors = archive->npz.tensors;
    archive->count = archive->npz.count;
    return status;
}

st_status st_tensor_archive_open(const st_host *host, const char *path, st_tensor_archive *archive) {
    *archive = (st_tensor_archive){.host = host};
    st_status status = check_path(path);
    if (status == ST_OK) status = st_source_open_file(path, &archive->source);
    if (status != ST_OK) return status;
    status = ends_in(path, ".npz") ? open_npz(archive) : open_safetensors(archive);
    if (status != ST_OK) st_tensor_archive_close(archive);
    return status;
}

void st_tensor_archive_close(st_tensor_archive *archive) {
    if (archive->npz.host != NULL)
        st_npz_close(&archive->npz);
    else if (archive->tensors != NULL)
        st_release(archive->host, archive->tensors, archive->tensor_bytes);
    archive->tensors = NULL;
    st_source_close(&archive->source);
}

const st_stored_tensor *st_tensor_archive_find(const st_tensor_archive *archive, const char *name) {
    for (size_t i = 0; i < archive->count; i++)
        if (strcmp(archive->tensors[i].name, name) == 0) return &archive->tensors[i];
    return NULL;
}

st_status st_tensor_archive_read(const st_tensor_archive *archive, const st_stored_tensor *tensor, void *elements) {
    const size_t bytes = (size_t)(tensor->end - tensor->begin);
    size_t got = 0;
    if (archive->npz.host != NULL) return st_npz_read(&archive->npz, tensor, elements);
    if (bytes == 0) return ST_OK;
    const st_status status = st_source_read(&archive->source, (int64_t)(archive->data_at + tensor->begin), elements, bytes, -1, &got);
    if (status != ST_OK || got == bytes) return status;
    return st_fail(ST_E_IO, "%s: the file became shorter while it was read", archive->source.name);
}

/* Widens in place: narrow elements are read into the end of the buffer, so the write position never overtakes the read position. */
st_status st_tensor_archive_read_numbers(const st_tensor_archive *archive, const st_stored_tensor *tensor, const st_tensor *to) {
    const size_t bytes = (size_t)(tensor->end - tensor->begin), count = to->rows * to->cols;
    const size_t room = count * (size_t)st_dtype_size(to->dtype);
    char *elements = to->elements, name[ST_SHOWN_PATH_BYTES];
    if (count == 0) return ST_OK;
    if (bytes > room) return st_fail(ST_E_ARGUMENT, "%s has numbers of f64, and the model's are f32", st_show_path(name, tensor->name));
    const char *place = elements + (room - bytes);
    const st_status status = st_tensor_archive_read(archive, tensor, elements + (room - bytes));
    if (status != ST_OK || tensor->dtype == to->dtype) return status;
    for (size_t i = 0; i < count; i++) {
        float number;
        uint16_t half;
        if (tensor->dtype == ST_F32) {
            memcpy(&number, place + i * sizeof number, sizeof number);
        } else {
            memcpy(&half, place + i * sizeof half, sizeof half);
            number = (float)st_narrow_widen(half, tensor->dtype == ST_F16 ? &st_binary16 : &st_bfloat16);
        }
        if (to->dtype == ST_F64)
            ((double *)(void *)elements)[i] = (double)number;
        else
            ((float *)(void *)elements)[i] = number;
    }
    return ST_OK;
}
