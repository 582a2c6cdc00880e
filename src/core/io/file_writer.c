/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* file_writer.c - any bytes as a file, written whole or not at all. */
#include "base/fail.h"
#include "base/memory.h"
#include "io/whole_file.h"
#include "spiraltorch/io.h"

st_status st_file_write(const st_host *host, const char *path, const void *bytes, uint64_t count) {
    st_host resolved;
    st_whole_file whole;
    st_status status = st_host_resolve(host, &resolved);
    if (status != ST_OK) return status;
    if (bytes == NULL && count > 0) return st_fail(ST_E_ARGUMENT, "bytes: is NULL, but count is %llu", (unsigned long long)count);
    if (count > INT64_MAX || count > SIZE_MAX) return st_fail(ST_E_ARGUMENT, "count: a file has at most 2^63 - 1 bytes");
    if ((status = st_whole_file_create(&resolved, path, 1, &whole)) != ST_OK) return status;
    if ((status = st_whole_file_write(&whole, 0, bytes, (size_t)count)) == ST_OK)
        return st_whole_file_commit(&resolved, &whole, (int64_t)count);
    st_whole_file_discard(&resolved, &whole);
    return status;
}

st_status st_file_write_parts(const st_host *host, const char *path, st_status (*next)(void *user, const void **bytes, uint64_t *count),
                              void *user) {
    st_host resolved;
    st_whole_file file;
    st_status status = st_host_resolve(host, &resolved);
    if (status != ST_OK) return status;
    if (next == NULL) return st_fail(ST_E_ARGUMENT, "next: is NULL");
    if ((status = st_whole_file_create(&resolved, path, 1, &file)) != ST_OK) return status;
    for (uint64_t size = 0, count = 0; status == ST_OK; size += count) {
        const void *bytes = NULL;
        count = 0;
        if ((status = next(user, &bytes, &count)) != ST_OK)
            status = st_fail(status, "next: failed after %llu bytes", (unsigned long long)size);
        else if (count == 0)
            return st_whole_file_commit(&resolved, &file, (int64_t)size);
        else if (bytes == NULL || count > INT64_MAX - size || count > SIZE_MAX)
            status = st_fail(ST_E_ARGUMENT, "next: returned NULL, or more than 2^63 - 1 bytes in all");
        else
            status = st_whole_file_write(&file, (int64_t)size, bytes, (size_t)count);
    }
    st_whole_file_discard(&resolved, &file);
    return status;
}
