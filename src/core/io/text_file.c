/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_file.c - reads a short text file, such as a rule program, into the caller's memory. */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "io/open_data.h"
#include "spiraltorch/io.h"

st_status st_file_read_text(const st_host *host, const char *path, char *text, uint64_t capacity, uint64_t *length) {
    st_host resolved;
    st_source source;
    void *bytes = NULL;
    size_t size = 0, count = 0;
    if (text == NULL || length == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", text == NULL ? "text" : "length");
    st_status status = st_host_resolve(host, &resolved);
    if (status == ST_OK) status = st_source_open(path, &source);
    if (status != ST_OK) return status;
    status = st_source_read_text(&resolved, &source, capacity < SIZE_MAX ? (size_t)capacity : SIZE_MAX, &bytes, &size, &count);
    if (status == ST_OK && count > 0) memcpy(text, bytes, count);
    if (status == ST_OK) *length = count;
    st_release(&resolved, bytes, size);
    st_source_close(&source);
    return status;
}
