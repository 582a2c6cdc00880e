/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_io_stages.c - sources that unpack and recode: any offset, any size of reads, hosts that fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "failing_host.h"
#include "io/open_data.h"
#include "io/stream_filters.h"
#include "spiraltorch/context.h"
#include "temporary_file.h"

static char folder[256], path[300];

static int open_folder(void **state) {
    (void)state;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/in", folder);
    return 0;
}

static int close_folder(void **state) {
    (void)state;
    st_remove_folder(folder);
    return 0;
}

/* "value\n" and "12\n" in one .gz of two files: stored blocks, as zlib's level 0 writes them. */
static const unsigned char packed[] = {
    0x1f, 0x8b, 8,    0, 0, 0, 0, 0, 0, 3, 1, 6, 0, 0xf9, 0xff, 'v',  'a', 'l', 'u',  'e',  '\n', 0x7e, 0x85, 0x7e, 0x13, 6, 0, 0,
    0,    0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 1, 3, 0,    0xfc, 0xff, '1', '2', '\n', 0xda, 0xeb, 0x4d, 0xd7, 3,    0,    0, 0};
static const char unpacked[] = "value\n12\n";

static void any_offset(void **state) {
    (void)state;
    if (strstr(st_features(), "gzip: no") != NULL) skip();
    st_host host;
    st_source source;
    char text[16];
    size_t got;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    st_put_file(path, packed, sizeof packed);
    assert_int_equal(st_source_open_data(&host, path, ST_DATA_TEXT, &source), ST_OK);
    assert_true(source.can_restart && !source.seekable && source.size == -1);
    const size_t length = strlen(unpacked);
    for (size_t step = 1; step <= length + 1; step++) { /* forth, back, and beyond the end */
        for (size_t i = 0; i <= length + 2; i++) {
            const size_t at = (i * 7) % (length + 3), left = at < length ? length - at : 0;
            assert_int_equal(st_source_read(&source, (int64_t)at, text, step, -1, &got), ST_OK);
            assert_int_equal(got, step < left ? step : left);
            if (got > 0) assert_memory_equal(text, unpacked + at, got);
        }
    }
    st_source_close(&source);
}

static void utf16_in_any_pieces(void **state) {
    (void)state;
    static const unsigned char text[] = {0xfe, 0xff, 0, 'a', 0, 0xe9, 0x20, 0xac, 0xd8, 0x3d, 0xdc, 0xa9, 0xdc, 0x00, 0, 'b'};
    static const char wanted[] = "\xef\xbb\xbf"
                                 "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x92\xa9\xef\xbf\xbd"
                                 "b";
    st_host host;
    st_source source;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    st_put_file(path, text, sizeof text);
    for (size_t step = 1; step < sizeof wanted; step++) {
        char read[sizeof wanted + 1];
        size_t done = 0, got = 1;
        assert_int_equal(st_source_open_data(&host, path, ST_DATA_TEXT, &source), ST_OK);
        for (; got > 0; done += got) {
            const size_t room = sizeof read - done;
            assert_int_equal(st_source_read(&source, (int64_t)done, read + done, step < room ? step : room, -1, &got), ST_OK);
        }
        assert_int_equal(done, sizeof wanted - 1);
        assert_memory_equal(read, wanted, done);
        st_source_close(&source);
    }
}

static void every_failing_allocation(void **state) {
    (void)state;
    if (strstr(st_features(), "gzip: no") != NULL) skip();
    st_put_file(path, packed, sizeof packed);
    for (int64_t n = 1;; n++) {
        st_failing_host failing;
        st_source source;
        char text[16];
        size_t got = 0;
        st_failing_host_open(&failing, n);
        st_status status = st_source_open_data(&failing.host, path, ST_DATA_TEXT, &source);
        if (status == ST_OK) {
            status = st_source_read(&source, 0, text, sizeof text, -1, &got);
            st_source_close(&source);
        }
        assert_int_equal(status, failing.failures > 0 ? ST_E_MEMORY : ST_OK);
        const int is_last = failing.failures == 0;
        assert_true(st_failing_host_close(&failing));
        if (is_last) break;
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_offset),
        cmocka_unit_test(utf16_in_any_pieces),
        cmocka_unit_test(every_failing_allocation),
    };
    return cmocka_run_group_tests(tests, open_folder, close_folder);
}
