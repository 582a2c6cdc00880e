/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* open_data.c - detects a file's format from its first bytes, and adds the stream filters that decode it. */
#define _GNU_SOURCE /* access */
#include "io/open_data.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/memory.h"
#include "io/decompress.h"
#include "io/npy_header.h"
#include "io/stream_filters.h"
#include "io/unsupported_formats.h"
#include "io/zip_member.h"
#include "spiraltorch/io.h"

enum { PEEK_BYTES = 64, PATH_BYTES = 4096, LIST_BYTES = 200 };

static int packed_kind(const unsigned char *bytes, size_t count) {
    if (count >= 3 && memcmp(bytes, "\x1f\x8b\x08", 3) == 0) return ST_PACKED_GZIP;
    if (count < 4 || memcmp(bytes + 1, "\xb5\x2f\xfd", 3) != 0 || bytes[0] != 0x28) {
        /* A zstd file may also begin with a skippable frame, whose magic number is 0x184D2A50 to 0x184D2A5F. */
        return count >= 4 && (bytes[0] & 0xf0) == 0x50 && memcmp(bytes + 1, "\x2a\x4d\x18", 3) == 0 ? ST_PACKED_ZSTD : 0;
    }
    return ST_PACKED_ZSTD;
}

/* ---- archives ---- */

static int ends_in(const char *text, const char *end) {
    const size_t length = strlen(text), wanted = strlen(end);
    return length >= wanted && strcmp(text + length - wanted, end) == 0;
}

/* Whether a member is called `name` or `name`.npy. NumPy omits the extension from the names of the arrays in an .npz file. */
static int is_named(const st_zip_member *member, const char *name) {
    const size_t length = strlen(name);
    return strncmp(member->name, name, length) == 0 && (member->name[length] == '\0' || strcmp(member->name + length, ".npy") == 0);
}

/* Finds the archive member called `name`. If name is NULL, the archive must contain exactly one file, which is chosen. */
static st_status choose_member(const st_source *source, const char *name, st_zip_member *chosen) {
    st_zip_list list = {0};
    st_zip_member member = {0};
    char names[LIST_BYTES] = "";
    size_t used = 0;
    int count = 0, has_one = 0;
    st_status status = st_zip_open(source, &list);
    for (;;) {
        if (status == ST_OK) status = st_zip_next(&list, &member, &has_one);
        if (status == ST_OK && has_one) status = st_refuse_foreign_archive(source->name, member.name);
        if (status != ST_OK) return status;
        if (!has_one) break;
        if (ends_in(member.name, "/") || strncmp(member.name, "__MACOSX/", 9) == 0) continue; /* folders, and a Mac's notes */
        if (name != NULL && is_named(&member, name)) {
            *chosen = member;
            return ST_OK;
        }
        if (count++ == 0) *chosen = member;
        char shown[64];
        const size_t length = strlen(member.name) - (ends_in(member.name, ".npy") ? 4 : 0);
        st_show_text(shown, sizeof shown, member.name, length);
        if (used + strlen(shown) + 6 < sizeof names)
            used += (size_t)snprintf(names + used, sizeof names - used, "%s%s", used > 0 ? ", " : "", shown);
        else if (used > 0 && names[used - 1] != '.')
            used += (size_t)snprintf(names + used, sizeof names - used, " ...");
    }
    if (name == NULL && count == 1) return ST_OK;
    if (count == 0) return st_fail(ST_E_FORMAT, "%s: is an empty archive", source->name);
    if (name == NULL)
        return st_fail(ST_E_ARGUMENT, "%s: is an archive of %d files; name one, as %s:NAME: %s", source->name, count, source->name, names);
    char shown[64];
    return st_fail(ST_E_ARGUMENT, "%s: has no file \"%s\", but: %s", source->name, st_show_text(shown, sizeof shown, name, strlen(name)),
                   names);
}

static st_status open_member(const st_host *host, const char *name, st_source *source) {
    st_zip_member member = {0};
    if (!source->seekable)
        return st_fail(ST_E_FORMAT, "%s: is a zip archive, which cannot be read from a pipe; give it as a file", source->name);
    st_status status = choose_member(source, name, &member);
    if (status != ST_OK) return status;
    if (member.is_encrypted || (member.method != 0 && member.method != 8))
        return st_fail(ST_E_FORMAT, "%s: its files are %s; unpack it first", source->name,
                       member.is_encrypted ? "encrypted" : "compressed with an unsupported method");
    status = st_zip_narrow(&member, source);
    return status == ST_OK && member.method == 8 ? st_source_decompress(host, ST_PACKED_DEFLATE, member.check, source) : status;
}

/* ---- first bytes ---- */

/* Reads up to PEEK_BYTES from the start of the source, without consuming them. On a pipe, they are pushed back for the next read. */
static st_status peek(const st_host *host, st_source *source, unsigned char bytes[PEEK_BYTES], size_t *count) {
    const st_status status = st_source_read(source, 0, bytes, PEEK_BYTES, -1, count);
    if (status != ST_OK || source->seekable || source->can_restart) return status;
    return st_source_put_back(host, bytes, *count, source);
}

/* Converts the source to UTF-8 if its first bytes are the byte-order mark of UTF-16. */
static st_status decode_utf16(const st_host *host, const unsigned char *bytes, size_t count, st_source *source) {
    const int is_little_endian = count >= 2 && bytes[0] == 0xff && bytes[1] == 0xfe;
    const int is_big_endian = count >= 2 && bytes[0] == 0xfe && bytes[1] == 0xff;
    return is_little_endian || is_big_endian ? st_source_from_utf16(host, is_big_endian, source) : ST_OK;
}

static st_status add_decoders(const st_host *host, const char *member, int data, st_source *source) {
    unsigned char bytes[PEEK_BYTES];
    size_t count = 0;
    st_status status = peek(host, source, bytes, &count);
    if (status != ST_OK) return status;
    const int packed = packed_kind(bytes, count);
    const int is_archive = count >= 4 && (memcmp(bytes, "PK\3\4", 4) == 0 || memcmp(bytes, "PK\5\6", 4) == 0);
    if (packed == 0 && !is_archive && member != NULL) return st_fail(ST_E_FORMAT, "%s: is not a zip archive", source->name);
    if (packed != 0) status = st_source_decompress(host, packed, 0, source);
    if (is_archive) status = open_member(host, member, source);
    if (status == ST_OK && (packed != 0 || is_archive)) status = peek(host, source, bytes, &count);
    if (status == ST_OK) status = st_refuse_foreign(source->name, bytes, count);
    if (status != ST_OK || data != ST_DATA_TEXT) return status;
    if (packed != 0 && count >= ST_NPY_MAGIC_BYTES && memcmp(bytes, st_npy_magic, ST_NPY_MAGIC_BYTES) == 0)
        return st_fail(ST_E_FORMAT, "%s: holds a .npy array, not text; say that its format is npy", source->name);
    return decode_utf16(host, bytes, count, source);
}

/*
 * Splits a path such as "data.npz:name" or "data.zip:name": copies the archive's path to `archive`, and returns the member's name. Returns
 * NULL if the path has another form, or if a file with that exact path exists.
 */
static const char *split_path(const char *path, char archive[PATH_BYTES]) {
    if (path == NULL || access(path, F_OK) == 0) return NULL;
    const char *end = strstr(path, ".npz:");
    if (end == NULL) end = strstr(path, ".zip:");
    if (end == NULL || end + 4 - path >= PATH_BYTES) return NULL;
    memcpy(archive, path, (size_t)(end + 4 - path));
    archive[end + 4 - path] = '\0';
    return end + 5;
}

st_status st_source_open_data(const st_host *host, const char *path, int data, st_source *source) {
    return st_source_open_cuttable(host, path, data, NULL, source);
}

st_status st_source_open_cuttable(const st_host *host, const char *path, int data, int32_t (*is_cut)(void), st_source *source) {
    char archive[PATH_BYTES];
    const char *member = split_path(path, archive);
    st_status status = st_source_open(member != NULL ? archive : path, source);
    if (status != ST_OK) return status;
    source->is_cut = is_cut;
    status = add_decoders(host, member, data, source);
    if (status != ST_OK) st_source_close(source);
    return status;
}

/* ---- for those who choose a reader ---- */

int32_t st_npy_begins(const void *bytes, int64_t count) {
    const unsigned char *from = bytes;
    if (bytes == NULL || count < ST_NPY_MAGIC_BYTES) return 0;
    if (memcmp(bytes, st_npy_magic, ST_NPY_MAGIC_BYTES) == 0) return 1;
    if (count > 30 && memcmp(bytes, "PK\3\4", 4) == 0) { /* the first file's name */
        const int64_t length = from[26] | from[27] << 8;
        return length > 4 && length <= count - 30 && memcmp(from + 30 + length - 4, ".npy", 4) == 0;
    }
    const int packed = packed_kind(from, (size_t)count);
    st_host host;
    st_decompressor *unpacker;
    if (packed == 0 || st_host_resolve(NULL, &host) != ST_OK || st_decompressor_open(&host, packed, "", &unpacker) != ST_OK) return 0;
    char first[ST_NPY_MAGIC_BYTES];
    size_t used = (size_t)count, made = sizeof first;
    int is_end;
    const st_status status = st_decompressor_run(unpacker, bytes, &used, first, &made, &is_end);
    st_decompressor_close(unpacker);
    return status == ST_OK && made == sizeof first && memcmp(first, st_npy_magic, sizeof first) == 0;
}

st_status st_source_read_text(const st_host *host, st_source *source, size_t most, void **text, size_t *size, size_t *count) {
    unsigned char bytes[PEEK_BYTES];
    size_t seen = 0;
    *text = NULL;
    *size = *count = 0;
    st_status status = peek(host, source, bytes, &seen);
    if (status == ST_OK && seen >= 2 && (bytes[0] == 0) != (bytes[1] == 0))
        return st_fail(ST_E_FORMAT, "%s: has a NUL byte; is it UTF-16 without a byte-order mark? Save it as UTF-8, or with the mark",
                       source->name);
    if (status == ST_OK) status = decode_utf16(host, bytes, seen, source);
    return status == ST_OK ? st_source_read_up_to(host, source, most, text, size, count) : status;
}
