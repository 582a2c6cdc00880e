/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * strided_indexer.c - the ND indexer lists the elements of a strided view, and the segment of each: strided_indexer [DEVICE]
 *
 * With a device such as wgpu:0 or cuda:0, a kernel writes both lists into its memory.
 */
#include <stdio.h>

#include <spiraltorch/spiraltorch.h>

enum { ROWS = 3, COLS = 4, COUNT = ROWS * COLS };

static st_status index_on_device(const char *device, const st_view *view, uint32_t *elements, uint32_t *segments) {
    const uint64_t bytes = COUNT * sizeof *elements;
    st_context *context = NULL;
    st_memory_place of_elements = {0}, of_segments = {0};
    st_status status = st_context_create(NULL, &context);
    if (status == ST_OK) status = st_memory_create(context, device, bytes, &of_elements.memory);
    if (status == ST_OK) status = st_memory_create(context, device, bytes, &of_segments.memory);
    if (status == ST_OK) status = st_view_index_on(context, view, 0, COUNT, ROWS, &of_elements, &of_segments);
    if (status == ST_OK) status = st_memory_download(of_elements.memory, 0, elements, bytes);
    if (status == ST_OK) status = st_memory_download(of_segments.memory, 0, segments, bytes);
    st_memory_destroy(of_segments.memory);
    st_memory_destroy(of_elements.memory);
    st_context_destroy(context);
    return status;
}

int main(int argc, char **argv) {
    uint32_t elements[COUNT], segments[COUNT];
    int64_t positions;

    /* A row-major matrix, turned a quarter clockwise: each row of the view is a column, read from the bottom up. */
    st_view view;
    st_view_init(&view, 2, (const int64_t[]){COLS, ROWS});
    view.base = COUNT - COLS;
    view.strides[0] = 1;
    view.strides[1] = -COLS;

    st_status status = st_view_check(&view, COUNT, &positions);
    if (status == ST_OK && argc > 1) status = index_on_device(argv[1], &view, elements, segments);
    if (status == ST_OK && argc <= 1) status = st_view_index(&view, 0, positions, ROWS, elements, segments);
    if (status != ST_OK) {
        fprintf(stderr, "strided_indexer: %s\n", st_last_message());
        return 1;
    }
    for (int i = 0; i < COUNT; i += ROWS)
        printf("segment %u: elements %u %u %u\n", segments[i], elements[i], elements[i + 1], elements[i + 2]);
    return 0;
}
