/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_index.c - any bytes as the file of an index. The first byte says whether checksums are made right, so that what stands behind them
 * is reached as well, whether all is checked, and whether parts are mapped, as large ones are, which nobody has looked through, or
 * scattered. It also says whether the index is loaded from the first part, and then refreshed with the rest.
 */
#define _GNU_SOURCE /* memfd_create */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/hash64.h"
#include "failing_host.h"
#include "index/index_write.h"
#include "require.h"

enum { MOST = 1 << 16, MOST_COLS = 36, K = 3, MAX_LISTED = 256 };
enum { SEALS = 1, CHECKS = 2, MAPS_ALL = 4, SCATTERS = 8, REFRESHES = 16 };

static int64_t whole(int64_t bytes) { return (bytes + ST_INDEX_ALIGNMENT - 1) / ST_INDEX_ALIGNMENT * ST_INDEX_ALIGNMENT; }

/* Makes a file of the bytes that has as many whole parts as they hold. */
static void seal(char *file, int64_t size) {
    st_index_header header;
    if (size < (int64_t)sizeof header) return;
    memcpy(&header, file, sizeof header);
    st_row_shape shape = {.dtype = 1 + (header.dtype & 7), .metric = header.metric & 3, .has_names = header.has_names & 1};
    shape.cols = (header.has_codes & 1 ? MOST_COLS - 3 : 1) + (header.cols & 3);
    const int has_codes = st_codes_suit(shape.dtype, shape.metric, shape.cols);
    const st_file_format format = {.version = has_codes ? ST_INDEX_VERSION : 1 + (header.version & 1), .has_codes = has_codes};
    header = st_index_header_of(&shape, format);
    shape = st_row_shape_of(&header);
    memcpy(file, &header, sizeof header);
    uint64_t before = header.check;
    for (int64_t at = (int64_t)sizeof header; size - at >= 2 * ST_INDEX_ALIGNMENT;) {
        st_part_head head;
        memcpy(&head, file + at, sizeof head);
        head.rows &= 31, head.text_bytes &= 127, head.removed &= 7, head.runs &= has_codes ? 3 : 0;
        head.before = before;
        st_part_head_seal(&head);
        memcpy(file + at, &head, sizeof head);
        const int64_t bytes = (int64_t)sizeof head + whole(head.rows * (int64_t)shape.row_bytes) +
                              whole(shape.metric == ST_NEAREST_COSINE ? head.rows * 8 : 0) + whole(head.rows * 8) +
                              whole(shape.has_names ? head.rows * 8 : 0) + whole(head.text_bytes) + whole(head.removed * 8) +
                              whole(has_codes * head.rows * (int64_t)st_code_size((size_t)shape.cols)) + whole((int64_t)head.runs * 8) +
                              whole(head.runs * shape.cols * 4);
        st_part_record record = {.size = bytes + (int64_t)sizeof record, .head = head.check};
        if (size - at < record.size) return;
        record.body = st_hash64_of(file + at, (size_t)bytes, 0);
        st_part_record_seal(&record);
        memcpy(file + at + bytes, &record, sizeof record);
        before = record.check;
        at += record.size;
    }
}

/* Whatever is in an index, it can be asked and changed. */
static void use(st_index *index) {
    static const char elements[MOST_COLS * 8] = {0, 0, 1, 63, 2};
    const char *const names[] = {"a"};
    int64_t ids[K], id = 1;
    double values[K];
    st_index_info info = {.struct_size = sizeof info};
    st_nearest_request request;
    require(st_index_get_info(index, &info) == ST_OK && info.count >= 0);
    if (info.dtype == 0) return;
    st_nearest_request_init(&request, 1, 0, info.cols, K);
    request.dtype = info.dtype;
    for (int turn = 0; turn < 2; turn++) {
        require(st_index_search(NULL, index, &request, elements, ids, values) == ST_OK);
        for (int i = 0; i < K; i++) {
            const char *name = st_index_name(index, ids[i]);
            (void)st_index_get(index, ids[i], NULL);
            if (name != NULL) (void)st_index_find(index, name);
        }
        st_within *within;
        int64_t count, listed[MAX_LISTED];
        require(st_index_within_open(NULL, index, &request, NULL, elements, 1, &count, &within) == ST_OK);
        st_within_close(within);
        if (st_index_ids(index, listed, MAX_LISTED, &count) == ST_OK) {
            static char vectors[MAX_LISTED * MOST_COLS * 8];
            require(st_index_get_many(index, listed, count, vectors, NULL) == ST_OK);
        }
        request.leave_out = ids;
        request.leave_out_count = 1;
        const st_index_vectors vectors = {.struct_size = sizeof vectors,
                                          .dtype = info.dtype,
                                          .count = 1,
                                          .cols = info.cols,
                                          .elements = elements,
                                          .ids = info.has_names ? NULL : &id,
                                          .names = info.has_names ? names : NULL,
                                          .replaces = 1};
        const st_status status = st_index_add(index, &vectors, NULL);
        require(status == ST_OK || status == ST_E_ARGUMENT); /* it may have counted to the end */
        require(st_index_remove(index, ids, K, NULL) == ST_OK);
    }
}

static st_status discard(void *user, int64_t at, const void *bytes, size_t count) {
    (void)bytes;
    require(at == *(int64_t *)user);
    *(int64_t *)user += (int64_t)count;
    return ST_OK;
}

/* What a merge or a compaction would write. */
static void rewrite(const st_host *host, const st_index *index) {
    int64_t size = 0;
    const st_index_sink sink = {.write = discard, .user = &size, .name = "fuzz"};
    st_index_file written;
    if (st_index_verify_mapping(index->state) != ST_OK) return;
    require(st_index_write_file(host, index->state, index->file.format, 1, &sink, &written) == ST_OK && written.end == size);
}

/* The size of the header and the first part, or `size` if these are damaged. */
static size_t first_save(const char *file, size_t size) {
    st_index_header header;
    st_part_view part;
    if (st_index_header_read("fuzz", file, (int64_t)size, &header) != ST_OK) return size;
    const st_row_shape shape = st_row_shape_of(&header);
    const st_part_finding found = st_part_find(&shape, st_file_format_of(&header), file, (int64_t)size, sizeof header, header.check, &part);
    return found == ST_PART_WHOLE ? sizeof header + (size_t)part.record.size : size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static _Alignas(ST_INDEX_ALIGNMENT) char bytes[MOST];
    st_failing_host failing;
    char path[40];
    if (size < 1 || size > MOST) return 0;
    memcpy(bytes, data + 1, size - 1);
    if (data[0] & SEALS) seal(bytes, (int64_t)size - 1);
    const int file = memfd_create("fuzz", MFD_CLOEXEC);
    const size_t first = data[0] & REFRESHES ? first_save(bytes, size - 1) : size - 1, rest = size - 1 - first;
    require(file >= 0 && write(file, bytes, first) == (ssize_t)first);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    st_failing_host_open(&failing, 0);
    const st_context_options options = {
        .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
    st_context *context;
    st_index *index = NULL;
    st_index_state *state;
    st_index_file about;
    require(st_context_create(&options, &context) == ST_OK && st_index_open(context, NULL, &index) == ST_OK);
    const st_index_options from = {.path = path, .checks = data[0] & CHECKS};
    const int64_t large = data[0] & MAPS_ALL ? 0 : data[0] & SCATTERS ? 1024 : ST_LARGE_PART;
    const st_status status = st_index_load(&failing.host, &from, large, &state, &about);
    require(status == ST_OK || status == ST_E_FORMAT);
    if (status == ST_OK) {
        st_index_adopt(index, state, &about);
        require(write(file, bytes + first, rest) == (ssize_t)rest);
        const st_status refreshed = st_index_refresh(index, NULL);
        require(refreshed == ST_OK || refreshed == ST_E_FORMAT);
        rewrite(&failing.host, index);
        use(index);
    }
    st_index_close(index);
    st_context_destroy(context);
    require(st_failing_host_close(&failing));
    close(file);
    return 0;
}
