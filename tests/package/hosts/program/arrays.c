/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrays.c - files of arrays and of text, written and read back in the present folder. */
#include <stdio.h>
#include <string.h>

#include "show.h"

static void use_text(void) {
    static const char lines[] = "name,size\none,1.5\ntwo,2.5\n";
    st_delimited *reader = NULL;
    st_delimited_block block = {.struct_size = sizeof block};
    const st_delimited_options options = {.struct_size = sizeof options, .column = "size", .show = "name"};
    MUST(st_file_write(NULL, "sizes.csv", lines, strlen(lines)));
    MUST(st_delimited_open(NULL, "sizes.csv", &options, &reader));
    MUST(st_delimited_next(reader, &block));
    show_double("sizes", block.values, block.count);
    const char *text;
    int64_t length;
    char name[8];
    MUST(st_delimited_text(reader, block.count - 1, 0, &text, &length));
    snprintf(name, sizeof name, "%.*s", (int)length, text);
    show_text("the last of", name);
    st_delimited_close(reader);
}

void use_arrays(void) {
    const int64_t shape[] = {2, 3};
    const int16_t elements[] = {1, 2, 3, 4, 5, 6}, other = 9;
    int16_t read[2];
    const void *next = NULL;
    int64_t count = 0;
    st_npy_writer *writer = NULL;
    st_array_reader *reader = NULL;
    MUST(st_npy_create(NULL, "array.npy", ST_I16, 2, shape, &writer));
    MUST(st_npy_append(writer, elements, 6));
    MUST(st_npy_write_at(writer, 4, &other, 1));
    MUST(st_npy_commit(writer));
    MUST(st_npy_create(NULL, "array.npy", ST_F64, 2, shape, &writer));
    st_npy_discard(writer);
    const st_array_options options = {.struct_size = sizeof options, .format = ST_FORMAT_NPY};
    MUST(st_array_open(NULL, "array.npy", &options, &reader));
    st_array_info info = {.struct_size = sizeof info};
    MUST(st_array_get_info(reader, &info));
    show_int("dtype, axes, shape", (int64_t[]){info.dtype, info.dims, info.shape[0], info.shape[1], info.elements, info.seekable}, 6);
    MUST(st_array_read_at(reader, 3, 2, read));
    show_int("read", (int64_t[]){read[0], read[1]}, 2);
    st_array_close(reader);
    MUST(st_array_open(NULL, "array.npy", NULL, &reader));
    MUST(st_array_next(reader, &next, &count));
    show_one("in order", (double)count);
    st_array_close(reader);
    REFUSED(st_array_open(NULL, "no such file", NULL, &reader));
    use_text();
    remove("array.npy");
    remove("sizes.csv");
}
