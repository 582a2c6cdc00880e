/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * zip_member.c - parses a zip central directory (PKWARE APPNOTE 6.3). All offsets are checked against the file size.
 *
 * The end record, which a comment may follow, locates the directory. Archives over 4 GiB or 65,535 members also have a ZIP64 end record,
 * found through a locator just before the ordinary one.
 */
#include "io/zip_member.h"

#include <string.h>

#include "base/fail.h"

enum {
    END_BYTES = 22,
    LOCATOR_BYTES = 20,
    ZIP64_END_BYTES = 56,
    ENTRY_BYTES = 46,
    LOCAL_BYTES = 30,
    MOST_COMMENT = 65535,
    ZIP64_FIELD = 1 /* the ID of the ZIP64 extra field, which holds 64-bit sizes and offsets */
};

static uint64_t number_at(const unsigned char *bytes, int count) {
    uint64_t value = 0;
    while (count-- > 0) value = value << 8 | bytes[count];
    return value;
}

static st_status fail_damaged(const st_source *source, const char *what) {
    return st_fail(ST_E_FORMAT, "%s: the zip archive is damaged or truncated: %s", source->name, what);
}

static st_status read_exactly(const st_source *source, int64_t offset, void *buffer, size_t bytes) {
    size_t got = 0;
    if (offset < 0 || offset > source->size - (int64_t)bytes) return fail_damaged(source, "it points beyond its end");
    const st_status status = st_source_read(source, offset, buffer, bytes, -1, &got);
    if (status != ST_OK || got == bytes) return status;
    return fail_damaged(source, "it ends early");
}

/*
 * Searches backward for the end-of-central-directory record, and copies it to `record` and its position to *offset. Consecutive blocks
 * overlap by END_BYTES - 1 bytes, so a record that crosses a block boundary is still found.
 */
static st_status find_end(const st_source *source, unsigned char record[END_BYTES], int64_t *offset) {
    unsigned char block[4096];
    const int64_t least = source->size - END_BYTES - MOST_COMMENT;
    for (int64_t end = source->size; end >= END_BYTES && end > least;) {
        const size_t bytes = end < (int64_t)sizeof block ? (size_t)end : sizeof block;
        const st_status status = read_exactly(source, end - (int64_t)bytes, block, bytes);
        if (status != ST_OK) return status;
        for (size_t i = bytes - END_BYTES + 1; i-- > 0;) {
            if (memcmp(block + i, "PK\5\6", 4) != 0) continue;
            *offset = end - (int64_t)bytes + (int64_t)i;
            if (*offset + END_BYTES + (int64_t)number_at(block + i + 20, 2) != source->size) continue;
            memcpy(record, block + i, END_BYTES);
            return ST_OK;
        }
        if (bytes < sizeof block) break;
        end -= (int64_t)(bytes - END_BYTES + 1);
    }
    return fail_damaged(source, "it has no central directory");
}

st_status st_zip_open(const st_source *source, st_zip_list *list) {
    unsigned char record[END_BYTES] = {0}, locator[LOCATOR_BYTES] = {0}, wide[ZIP64_END_BYTES] = {0};
    int64_t end = 0;
    st_status status = find_end(source, record, &end);
    if (status != ST_OK) return status;
    uint64_t bytes = number_at(record + 12, 4), offset = number_at(record + 16, 4);
    if (offset == UINT32_MAX || bytes == UINT32_MAX || number_at(record + 10, 2) == 0xffff) {
        status = read_exactly(source, end - LOCATOR_BYTES, locator, LOCATOR_BYTES);
        if (status != ST_OK) return status;
        if (memcmp(locator, "PK\6\7", 4) == 0) {
            status = read_exactly(source, (int64_t)number_at(locator + 8, 8), wide, ZIP64_END_BYTES);
            if (status != ST_OK) return status;
            if (memcmp(wide, "PK\6\6", 4) != 0) return fail_damaged(source, "its central directory is not at the recorded offset");
            bytes = number_at(wide + 40, 8);
            offset = number_at(wide + 48, 8);
        }
    }
    if (offset > (uint64_t)end || bytes > (uint64_t)end - offset)
        return fail_damaged(source, "its central directory is not at the recorded offset");
    *list = (st_zip_list){source, (int64_t)offset, (int64_t)(offset + bytes)};
    return ST_OK;
}

/*
 * Reads the ZIP64 extra field, if the extra data in [at, end) has one. It holds the uncompressed size, the compressed size and the offset,
 * in that order, but only those whose 32-bit value in the directory entry is UINT32_MAX.
 */
static st_status read_zip64_field(const st_zip_list *list, int64_t at, int64_t end, st_zip_member *member) {
    int64_t *const numbers[] = {&member->bytes, &member->packed_bytes, &member->offset};
    while (end - at >= 4) {
        unsigned char field[4 + 24] = {0};
        st_status status = read_exactly(list->source, at, field, 4);
        if (status != ST_OK) return status;
        const int64_t bytes = (int64_t)number_at(field + 2, 2);
        at += 4;
        if (bytes > end - at) break;
        if (number_at(field, 2) == ZIP64_FIELD) {
            const size_t wanted = bytes < 24 ? (size_t)bytes : 24;
            status = read_exactly(list->source, at, field + 4, wanted);
            if (status != ST_OK) return status;
            size_t used = 0;
            for (int i = 0; i < 3; i++) {
                if (*numbers[i] != UINT32_MAX || used + 8 > wanted) continue;
                *numbers[i] = (int64_t)(number_at(field + 4 + used, 8) & INT64_MAX);
                used += 8;
            }
            return ST_OK;
        }
        at += bytes;
    }
    return ST_OK;
}

st_status st_zip_next(st_zip_list *list, st_zip_member *member, int *has_one) {
    unsigned char entry[ENTRY_BYTES] = {0};
    *has_one = 0;
    if (list->at >= list->end) return ST_OK;
    st_status status = read_exactly(list->source, list->at, entry, ENTRY_BYTES);
    if (status != ST_OK) return status;
    if (memcmp(entry, "PK\1\2", 4) != 0) return fail_damaged(list->source, "its central directory has an invalid entry");
    const size_t name_bytes = (size_t)number_at(entry + 28, 2);
    const size_t kept = name_bytes < ST_ZIP_NAME_BYTES - 1 ? name_bytes : ST_ZIP_NAME_BYTES - 1;
    memset(member, 0, sizeof *member);
    member->is_encrypted = (entry[8] & 1) != 0;
    member->method = (int)number_at(entry + 10, 2);
    member->check = (uint32_t)number_at(entry + 16, 4);
    member->packed_bytes = (int64_t)number_at(entry + 20, 4);
    member->bytes = (int64_t)number_at(entry + 24, 4);
    member->offset = (int64_t)number_at(entry + 42, 4);
    const int64_t extra = list->at + ENTRY_BYTES + (int64_t)name_bytes, comment = extra + (int64_t)number_at(entry + 30, 2);
    status = read_exactly(list->source, list->at + ENTRY_BYTES, member->name, kept);
    if (status == ST_OK) status = read_zip64_field(list, extra, comment, member);
    if (status != ST_OK) return status;
    list->at = comment + (int64_t)number_at(entry + 32, 2);
    *has_one = 1;
    return ST_OK;
}

st_status st_zip_narrow(const st_zip_member *member, st_source *source) {
    unsigned char header[LOCAL_BYTES] = {0};
    const st_status status = read_exactly(source, member->offset, header, LOCAL_BYTES);
    if (status != ST_OK) return status;
    if (memcmp(header, "PK\3\4", 4) != 0) return fail_damaged(source, "a member is not at the recorded offset");
    const int64_t start = member->offset + LOCAL_BYTES + (int64_t)number_at(header + 26, 2) + (int64_t)number_at(header + 28, 2);
    if (start > source->size || member->packed_bytes > source->size - start) return fail_damaged(source, "a member reaches beyond its end");
    source->base += start;
    source->size = member->packed_bytes;
    source->is_part = 1;
    return ST_OK;
}
