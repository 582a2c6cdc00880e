/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* npz.c - reads and writes .npz archives. */
#include "checkpoint/npz.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "io/array_reader.h"
#include "io/decompress.h"
#include "io/npy_header.h"
#include "io/stream_filters.h"

/* Limits that keep a small, malicious archive from causing huge allocations. */
enum {
    MOST_TENSORS = 1 << 16, /* a directory entry takes few bytes in the file, but far more in memory */
    MOST_PACKED = 1032      /* DEFLATE's maximum compression ratio, which bounds the size that a member's shape may claim */
};

/*
 * Lookup tables for the CRC-32 of zip archives, computed four bytes at a time ("slicing-by-4"). table[n][b] is the CRC remainder of byte b
 * followed by n zero bytes.
 */
typedef struct checker {
    uint32_t table[4][256];
} checker;

static void open_checker(checker *by) {
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t rest = byte;
        for (int bit = 0; bit < 8; bit++) rest = rest >> 1 ^ (rest & 1 ? 0xedb88320u : 0);
        by->table[0][byte] = rest;
    }
    for (int behind = 1; behind < 4; behind++)
        for (int byte = 0; byte < 256; byte++)
            by->table[behind][byte] = by->table[behind - 1][byte] >> 8 ^ by->table[0][by->table[behind - 1][byte] & 255];
}

static uint32_t check(const checker *by, uint32_t before, const void *bytes, size_t count) {
    const unsigned char *at = bytes;
    uint32_t rest = ~before;
    for (; count >= 4; count -= 4, at += 4)
        rest = by->table[3][(rest ^ at[0]) & 255] ^ by->table[2][(rest >> 8 ^ at[1]) & 255] ^ by->table[1][(rest >> 16 ^ at[2]) & 255] ^
               by->table[0][rest >> 24 ^ at[3]];
    for (; count > 0; count--, at++) rest = rest >> 8 ^ by->table[0][(rest ^ *at) & 255];
    return ~rest;
}

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

/* Opens a member of the archive as a .npy array. Error messages call it "archive:member". */
static st_status open_array(const st_npz *archive, const st_zip_member *member, st_dtype dtype, st_array_reader **reader) {
    st_source part = *archive->source;
    char name[64];
    part.owned = 0;
    part.name[sizeof part.name - sizeof name - 2] = '\0';
    const size_t length = strlen(part.name);
    snprintf(part.name + length, sizeof part.name - length, ":%s", st_show_text(name, sizeof name, member->name, strlen(member->name)));
    *reader = NULL;
    if (member->is_encrypted || (member->method != 0 && member->method != 8))
        return st_fail(ST_E_FORMAT, "%s: is %s", part.name, member->is_encrypted ? "encrypted" : "compressed with an unsupported method");
    st_status status = st_zip_narrow(member, &part);
    if (status == ST_OK && member->method == 8) status = st_source_decompress(archive->host, ST_PACKED_DEFLATE, member->check, &part);
    return status == ST_OK ? st_array_open_source(archive->host, &part, dtype, reader) : status;
}

static st_status describe(const st_npz *archive, const st_zip_member *member, st_stored_tensor *tensor) {
    const size_t length = strlen(member->name);
    char name[ST_SHOWN_PATH_BYTES];
    st_array_reader *reader;
    st_array_info info = {.struct_size = sizeof info};
    if (length < 4 || length >= sizeof member->name - 1 || strcmp(member->name + length - 4, ".npy") != 0)
        return st_fail(ST_E_FORMAT, "%s: has %s, which is not a .npy file with a name of up to %d characters", archive->source->name,
                       st_show_path(name, member->name), ST_ZIP_NAME_BYTES - 2);
    st_status status = open_array(archive, member, 0, &reader);
    if (status == ST_E_FORMAT) { /* retry as bf16, which NumPy stores as an opaque 2-byte type */
        char message[ST_MESSAGE_BYTES];
        st_message_copy(message);
        if (open_array(archive, member, ST_BF16, &reader) != ST_OK) return st_message_set(status, message);
    } else if (status != ST_OK) {
        return status;
    }
    st_array_get_info(reader, &info);
    /* Of the types that the reader accepts, only complex128 has no stored type. */
    const st_stored_type *type = st_stored_type_coded(st_array_code(reader));
    st_array_close(reader);
    memset(tensor, 0, sizeof *tensor);
    memcpy(tensor->name, member->name, length - 4);
    if (type == NULL)
        return st_fail(ST_E_UNSUPPORTED, "%s: %s has elements of complex128, which no model has", archive->source->name,
                       st_show_path(name, tensor->name));
    memcpy(tensor->type, type->name, strlen(type->name) + 1);
    tensor->dtype = type->dtype;
    tensor->axes = info.dims;
    memcpy(tensor->shape, info.shape, (size_t)info.dims * sizeof info.shape[0]);
    tensor->end = (uint64_t)info.elements * (uint64_t)type->size; /* no more than the file has, or unpacks to */
    if (member->method == 8 && tensor->end / MOST_PACKED > (uint64_t)member->packed_bytes)
        return st_fail(ST_E_FORMAT, "%s: %s has a shape of more elements than its bytes can hold", archive->source->name,
                       st_show_path(name, tensor->name));
    return ST_OK;
}

static int by_name(const void *left, const void *right) { return strcmp(*(const char *const *)left, *(const char *const *)right); }

static st_status check_names(const st_npz *archive) {
    const size_t bytes = (archive->count + 1) * sizeof(const char *);
    const char **names = st_allocate(archive->host, bytes);
    char name[ST_SHOWN_PATH_BYTES];
    st_status status = ST_OK;
    if (names == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %zu tensors", archive->count);
    for (size_t i = 0; i < archive->count; i++) names[i] = archive->tensors[i].name;
    qsort(names, archive->count, sizeof *names, by_name);
    for (size_t i = 1; i < archive->count && status == ST_OK; i++)
        if (strcmp(names[i - 1], names[i]) == 0)
            status = st_fail(ST_E_FORMAT, "%s: has %s twice", archive->source->name, st_show_path(name, names[i]));
    st_release(archive->host, names, bytes);
    return status;
}

static int by_offset(const void *left, const void *right) {
    const int64_t a = (*(const st_zip_member *const *)left)->offset, b = (*(const st_zip_member *const *)right)->offset;
    return (a > b) - (a < b);
}

/* Members that shared their compressed bytes would multiply what the archive expands to. `end` is the offset of the central directory. */
static st_status check_overlaps(const st_npz *archive, int64_t end) {
    enum { LOCAL_HEADER_BYTES = 30 };
    const size_t bytes = (archive->count + 1) * sizeof(const st_zip_member *);
    const st_zip_member **sorted = st_allocate(archive->host, bytes);
    char name[ST_SHOWN_PATH_BYTES];
    st_status status = ST_OK;
    if (sorted == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %zu tensors", archive->count);
    for (size_t i = 0; i < archive->count; i++) sorted[i] = &archive->members[i];
    qsort(sorted, archive->count, sizeof(const st_zip_member *), by_offset);
    for (size_t i = archive->count; i-- > 0 && status == ST_OK;) {
        if (sorted[i]->offset > end - LOCAL_HEADER_BYTES || sorted[i]->packed_bytes > end - LOCAL_HEADER_BYTES - sorted[i]->offset)
            status = st_fail(ST_E_FORMAT, "%s: %s overlaps what follows it in the archive", archive->source->name,
                             st_show_path(name, sorted[i]->name));
        end = sorted[i]->offset;
    }
    st_release(archive->host, sorted, bytes);
    return status;
}

static st_status list_members(st_npz *archive) {
    st_zip_list list;
    st_zip_member member;
    int has_one = 1;
    st_status status = st_zip_open(archive->source, &list);
    if (status != ST_OK) return status;
    const int64_t directory = list.at;
    while (status == ST_OK) {
        status = st_zip_next(&list, &member, &has_one);
        if (status != ST_OK || !has_one) break;
        if (archive->count == MOST_TENSORS) return st_fail(ST_E_FORMAT, "%s: has over %d files", archive->source->name, MOST_TENSORS);
        void *tensors = archive->tensors, *members = archive->members;
        status = st_grow(archive->host, &tensors, &archive->tensor_bytes, (archive->count + 1) * sizeof *archive->tensors);
        archive->tensors = tensors;
        if (status == ST_OK)
            status = st_grow(archive->host, &members, &archive->member_bytes, (archive->count + 1) * sizeof *archive->members);
        archive->members = members;
        if (status == ST_OK) archive->members[archive->count++] = member;
    }
    return status == ST_OK ? check_overlaps(archive, directory) : status;
}

st_status st_npz_open(st_npz *archive) {
    st_status status = list_members(archive);
    for (size_t i = 0; i < archive->count && status == ST_OK; i++) status = describe(archive, &archive->members[i], &archive->tensors[i]);
    return status == ST_OK ? check_names(archive) : status;
}

/* Verifies the CRC-32 of an uncompressed member. Compressed members are verified during decompression instead. */
static st_status check_stored(const st_npz *archive, const st_zip_member *member) {
    st_source part = *archive->source;
    char block[1 << 14];
    checker by;
    uint32_t found = 0;
    st_status status = st_zip_narrow(member, &part);
    open_checker(&by);
    for (int64_t at = 0; status == ST_OK && at < part.size;) {
        size_t got = 0;
        status =
            st_source_read(&part, at, block, part.size - at < (int64_t)sizeof block ? (size_t)(part.size - at) : sizeof block, -1, &got);
        if (status == ST_OK && got == 0) break;
        found = check(&by, found, block, got);
        at += (int64_t)got;
    }
    char name[ST_SHOWN_PATH_BYTES];
    if (status != ST_OK || found == member->check) return status;
    return st_fail(ST_E_FORMAT, "%s: %s is damaged: its checksum does not match", part.name, st_show_path(name, member->name));
}

st_status st_npz_read(const st_npz *archive, const st_stored_tensor *tensor, void *elements) {
    const size_t size = (size_t)st_stored_type_named(tensor->type)->size;
    const st_zip_member *member = &archive->members[tensor - archive->tensors];
    st_array_reader *reader;
    st_status status = member->method == 0 ? check_stored(archive, member) : ST_OK;
    if (status == ST_OK) status = open_array(archive, member, tensor->dtype, &reader);
    if (status != ST_OK) return status;
    char *to = elements;
    for (uint64_t left = tensor->end; left > 0 && status == ST_OK;) {
        const void *block;
        int64_t count = 0;
        status = st_array_next(reader, &block, &count);
        if (status == ST_OK && (count == 0 || (uint64_t)count > left / size))
            status = st_fail(ST_E_FORMAT, "%s: changed while it was read", archive->source->name);
        if (status != ST_OK) break;
        memcpy(to, block, (size_t)count * size);
        to += (size_t)count * size;
        left -= (uint64_t)count * size;
    }
    st_array_close(reader);
    return status;
}

void st_npz_close(st_npz *archive) {
    if (archive->tensors != NULL) st_release(archive->host, archive->tensors, archive->tensor_bytes);
    if (archive->members != NULL) st_release(archive->host, archive->members, archive->member_bytes);
    archive->tensors = NULL;
    archive->members = NULL;
    archive->count = 0;
}

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

typedef struct zip_writer {
    const st_host *host;
    const st_whole_file *whole;
    int64_t at; /* bytes written so far */
    void *list; /* the zip central directory, which is written last */
    size_t list_length, list_bytes;
    size_t count;
} zip_writer;

typedef struct record {
    unsigned char bytes[64];
    size_t count;
} record;

static void put(record *to, uint64_t number, int bytes) {
    for (; bytes-- > 0; number >>= 8) to->bytes[to->count++] = (unsigned char)number;
}

/*
 * Appends the fields that a member's local header and its central directory entry have in common, from "version needed to extract" to
 * "extra field length".
 */
static void put_facts(record *to, uint32_t checked, uint64_t bytes, size_t name) {
    put(to, 20, 2);
    put(to, 1 << 11, 2);  /* names are UTF-8 */
    put(to, 0, 2);        /* no compression */
    put(to, 0x210000, 4); /* a fixed timestamp, 1980-01-01 00:00, so that the same model always gives an identical file */
    put(to, checked, 4);
    put(to, bytes, 4);
    put(to, bytes, 4);
    put(to, name, 2);
    put(to, 0, 2);
}

static st_status list_file(zip_writer *writer, const record *entry, const char *name, size_t length) {
    const size_t at = writer->list_length;
    const st_status status = st_grow(writer->host, &writer->list, &writer->list_bytes, at + entry->count + length);
    if (status != ST_OK) return status;
    memcpy((char *)writer->list + at, entry->bytes, entry->count);
    memcpy((char *)writer->list + at + entry->count, name, length);
    writer->list_length += entry->count + length;
    writer->count++;
    return ST_OK;
}

static st_status write_member(zip_writer *writer, const st_stored_tensor *tensor) {
    char name[ST_STORED_NAME_BYTES + 4], header[ST_NPY_WRITTEN_LIMIT];
    const size_t length = (size_t)snprintf(name, sizeof name, "%s.npy", tensor->name);
    const st_stored_type *type = st_stored_type_named(tensor->type);
    checker by;
    if (type == NULL)
        return st_fail(ST_E_ARGUMENT, "%s: a tensor has elements of %s, which NumPy does not support; save it as .safetensors",
                       writer->whole->name, tensor->type);
    const size_t head = st_npy_print_code(type->code, tensor->axes, tensor->shape, header), data = (size_t)(tensor->end - tensor->begin);
    if (length > ST_ZIP_NAME_BYTES - 2)
        return st_fail(ST_E_ARGUMENT, "%s: a name has %zu bytes; in an .npz archive names have up to %d", writer->whole->name, length - 4,
                       ST_ZIP_NAME_BYTES - 6);
    if (writer->count >= 0xffff || (uint64_t)writer->at + writer->list_length + head + data > UINT32_MAX - 1024)
        return st_fail(ST_E_ARGUMENT, "%s: an .npz archive has up to 65,535 arrays and 4 GB; save it as .safetensors", writer->whole->name);
    open_checker(&by);
    const uint32_t checked = check(&by, check(&by, 0, header, head), tensor->elements, data);
    record local = {.count = 0}, entry = {.count = 0};
    put(&local, 0x04034b50, 4);
    put_facts(&local, checked, head + data, length);
    put(&entry, 0x02014b50, 4);
    put(&entry, 20, 2); /* "version made by": zip 2.0 */
    put_facts(&entry, checked, head + data, length);
    put(&entry, 0, 2 + 2 + 2 + 4); /* zeros for the comment length, the disk number, and the internal and external attributes */
    put(&entry, (uint64_t)writer->at, 4);
    st_status status = list_file(writer, &entry, name, length);
    const struct {
        const void *bytes;
        size_t count;
    } parts[] = {{local.bytes, local.count}, {name, length}, {header, head}, {tensor->elements, data}};
    for (int i = 0; i < 4 && status == ST_OK; i++) {
        if (parts[i].count > 0) status = st_whole_file_write(writer->whole, writer->at, parts[i].bytes, parts[i].count);
        writer->at += (int64_t)parts[i].count;
    }
    return status;
}

static st_status write_directory(zip_writer *writer) {
    record end = {.count = 0};
    put(&end, 0x06054b50, 4);
    put(&end, 0, 2 + 2); /* one disk */
    put(&end, writer->count, 2);
    put(&end, writer->count, 2);
    put(&end, writer->list_length, 4);
    put(&end, (uint64_t)writer->at, 4);
    put(&end, 0, 2); /* no comment */
    st_status status = writer->list_length == 0 ? ST_OK : st_whole_file_write(writer->whole, writer->at, writer->list, writer->list_length);
    writer->at += (int64_t)writer->list_length;
    if (status == ST_OK) status = st_whole_file_write(writer->whole, writer->at, end.bytes, end.count);
    writer->at += (int64_t)end.count;
    return status;
}

st_status st_npz_write(const st_host *host, st_stored_tensor *tensors, size_t count, const st_whole_file *whole, int64_t *size) {
    zip_writer writer = {.host = host, .whole = whole};
    st_status status = ST_OK;
    for (size_t i = 0; i < count && status == ST_OK; i++) status = write_member(&writer, &tensors[i]);
    if (status == ST_OK) status = write_directory(&writer);
    *size = writer.at;
    st_release(host, writer.list, writer.list_bytes);
    return status;
}
