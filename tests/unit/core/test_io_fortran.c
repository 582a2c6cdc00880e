/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_io_fortran.c - .npy in Fortran order: every element at its place, by blocks, by ranges, and out of pipes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/io.h"
#include "temporary_file.h"

static char folder[256], path[300];

static int open_folder(void **state) {
    (void)state;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/array", folder);
    return 0;
}

static int close_folder(void **state) {
    (void)state;
    st_remove_folder(folder);
    return 0;
}

typedef struct array_shape {
    int dims;
    int64_t axes[4];
} array_shape;

/* Elements count up in C order; they are stored with the first axis fastest, or so that the bytes are swapped too. */
static char *make_file(const array_shape *shape, size_t size, int is_big, size_t *total, int64_t *count) {
    char dict[160], axes[80] = "";
    *count = 1;
    for (int i = 0; i < shape->dims; i++) {
        snprintf(axes + strlen(axes), sizeof axes - strlen(axes), "%lld,", (long long)shape->axes[i]);
        *count *= shape->axes[i];
    }
    const int length =
        snprintf(dict, sizeof dict, "{'descr': '%cu%zu', 'fortran_order': True, 'shape': (%s), }\n", is_big ? '>' : '<', size, axes);
    *total = 10 + (size_t)length + (size_t)*count * size;
    char *file = malloc(*total);
    assert_non_null(file);
    memcpy(file, "\x93NUMPY\1\0", 8);
    file[8] = (char)length;
    file[9] = 0;
    memcpy(file + 10, dict, (size_t)length);
    unsigned char *data = (unsigned char *)file + 10 + length;
    for (int64_t element = 0; element < *count; element++) {
        int64_t rest = element, stride = *count, place = 0;
        for (int axis = shape->dims - 1; axis >= 0; axis--) {
            stride /= shape->axes[axis];
            place += rest % shape->axes[axis] * stride;
            rest /= shape->axes[axis];
        }
        for (size_t byte = 0; byte < size; byte++)
            data[(size_t)place * size + (is_big ? size - 1 - byte : byte)] = (unsigned char)((uint64_t)element >> 8 * byte);
    }
    return file;
}

static void assert_counts(const void *elements, int64_t first, int64_t count, size_t size) {
    for (int64_t i = 0; i < count; i++) {
        uint64_t element = 0;
        memcpy(&element, (const char *)elements + (size_t)i * size, size); /* the low bytes, on a little-endian machine */
        const uint64_t wanted = size == 8 ? (uint64_t)(first + i) : (uint64_t)(first + i) & (((uint64_t)1 << 8 * size) - 1);
        if (element != wanted) fail_msg("element %lld is %llu", (long long)(first + i), (unsigned long long)element);
    }
}

static void assert_blocks(const char *name, int64_t total, size_t size) {
    st_array_reader *reader = NULL;
    int64_t done = 0, count = 1;
    assert_int_equal(st_array_open(NULL, name, NULL, &reader), ST_OK);
    while (count > 0) {
        const void *elements;
        assert_int_equal(st_array_next(reader, &elements, &count), ST_OK);
        assert_counts(elements, done, count, size);
        done += count;
    }
    assert_int_equal(done, total);
    st_array_close(reader);
}

static void assert_ranges(int64_t total, size_t size) {
    st_array_reader *reader = NULL;
    assert_int_equal(st_array_open(NULL, path, NULL, &reader), ST_OK);
    for (int64_t i = 0; i < 40; i++) {
        const int64_t first = i * 7919 % total, left = total - first, count = i % 4 == 0 ? left : i * i * 31 % (left + 1);
        char *elements = malloc((size_t)count * size + 1);
        assert_non_null(elements);
        assert_int_equal(st_array_read_at(reader, first, count, elements), ST_OK);
        assert_counts(elements, first, count, size);
        free(elements);
    }
    st_array_close(reader);
}

static void every_shape(void **state) {
    (void)state;
    /* Long columns and short ones, more of both than are read at once, and several axes. */
    static const array_shape shapes[] = {{2, {2, 3}},       {2, {3, 2}},        {2, {70000, 3}},  {2, {3, 70000}},   {2, {900, 1100}},
                                         {3, {50, 40, 30}}, {3, {2, 300, 500}}, {3, {300, 1, 7}}, {4, {5, 1, 7, 3}}, {4, {11, 12, 13, 14}}};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        for (size_t size = 1; size <= 8; size *= 2) {
            size_t bytes;
            int64_t count;
            char *file = make_file(&shapes[i], size, i % 2 == 1 && size > 1, &bytes, &count);
            st_put_file(path, file, bytes);
            assert_blocks(path, count, size);
            assert_ranges(count, size);
            st_test_pipe pipe;
            st_pipe_open(&pipe, file, bytes, 65536);
            assert_blocks(pipe.path, count, size);
            st_pipe_close(&pipe);
            free(file);
        }
    }
}

/* 40 MB, of which a block at a time is held. */
static void large_arrays_are_not_held(void **state) {
    (void)state;
    static const array_shape wide = {2, {1000, 10000}};
    size_t bytes;
    int64_t count, done = 0;
    char *file = make_file(&wide, 4, 0, &bytes, &count);
    st_put_file(path, file, bytes);
    free(file);
    st_failing_host failing;
    st_failing_host_open(&failing, 0);
    st_array_reader *reader = NULL;
    assert_int_equal(st_array_open(&failing.host, path, NULL, &reader), ST_OK);
    for (int64_t got = 1; got > 0; done += got) {
        const void *elements;
        assert_int_equal(st_array_next(reader, &elements, &got), ST_OK);
        assert_counts(elements, done, got, 4);
    }
    assert_int_equal(done, count);
    st_array_close(reader);
    assert_true(failing.peak_bytes < 18 << 20);
    assert_true(st_failing_host_close(&failing));
}

static void cut_pipes(void **state) {
    (void)state;
    static const array_shape small = {2, {300, 20}};
    size_t bytes;
    int64_t count;
    char *file = make_file(&small, 8, 0, &bytes, &count);
    st_test_pipe pipe;
    st_pipe_open(&pipe, file, bytes - 1, 65536);
    st_array_reader *reader = NULL;
    const void *elements;
    assert_int_equal(st_array_open(NULL, pipe.path, NULL, &reader), ST_OK);
    assert_int_equal(st_array_next(reader, &elements, &count), ST_E_FORMAT);
    assert_non_null(strstr(st_last_message(), "truncated"));
    st_array_close(reader);
    st_pipe_close(&pipe);
    free(file);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_shape),
        cmocka_unit_test(large_arrays_are_not_held),
        cmocka_unit_test(cut_pipes),
    };
    return cmocka_run_group_tests(tests, open_folder, close_folder);
}
