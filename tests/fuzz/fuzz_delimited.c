/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_delimited.c - any bytes as delimited text. The first three bytes choose the options. A file read in small pieces by three threads,
 * by the portable scan, and a pipe give the same numbers, texts and end; messages are clean and memory is bounded.
 */
#define _GNU_SOURCE /* memfd_create */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "delimited/delimited_internal.h"
#include "failing_host.h"
#include "two_sources.h"

enum { MOST = ST_MOST_OF_A_PIPE, PEAK = 24 << 20 };

static uint64_t mix(uint64_t sum, const void *data, size_t bytes) {
    for (size_t i = 0; i < bytes; i++) sum = (sum ^ ((const unsigned char *)data)[i]) * 0x100000001b3u;
    return sum;
}

static uint64_t mix_texts(st_delimited *reader, int64_t at, int32_t columns, uint64_t sum) {
    for (int32_t which = ST_TEXT_NUMBER; which < columns; which++) {
        const char *text;
        int64_t length;
        require(st_delimited_text(reader, at, which, &text, &length) == ST_OK && length >= 0);
        sum = mix(mix(sum, text, (size_t)length), &length, sizeof length);
    }
    return sum;
}

/* What was read, as a sum; where it failed that of the line with the first mistake. */
static uint64_t read_all(const char *path, const st_delimited_options *options, const st_delimited_tuning *tuning) {
    st_failing_host failing;
    st_failing_host_open(&failing, 0);
    st_delimited *reader = NULL;
    st_delimited_info info = {.struct_size = sizeof info};
    uint64_t sum = 0;
    st_status status = st_delimited_open_tuned(&failing.host, path, options, tuning, &reader);
    if (status == ST_OK) require(st_delimited_get_info(reader, &info) == ST_OK);
    while (status == ST_OK) {
        st_delimited_block block = {.struct_size = sizeof block};
        status = st_delimited_next(reader, &block);
        if (status != ST_OK || block.count == 0) break;
        require(block.count > 0 && block.count <= 65536);
        for (int64_t i = 0; i < block.count; i++) {
            const uint32_t rest = block.rests != NULL ? block.rests[i] : 0;
            sum = mix(mix(mix(sum, &block.values[i], sizeof(double)), &rest, sizeof rest), &block.records[i], sizeof(int64_t));
            sum = mix_texts(reader, i, info.show_count + info.by_count, sum);
        }
    }
    if (status == ST_OK) {
        require(st_delimited_get_info(reader, &info) == ST_OK);
        sum = mix(mix(sum, &info.records, sizeof info.records), &info.repeated_headers, sizeof info.repeated_headers);
    } else {
        require(status == ST_E_FORMAT || status == ST_E_ARGUMENT);
        for (const char *at = st_last_message(); *at != '\0'; at++) require((unsigned char)*at >= 0x20 && *at != 0x7f);
        const char *line = strstr(st_last_message(), ", line ");
        sum = status == ST_E_FORMAT && line != NULL ? mix(1, line, 7 + strspn(line + 7, "0123456789")) : 2;
    }
    st_delimited_close(reader);
    require(failing.peak_bytes < PEAK);
    require(st_failing_host_close(&failing));
    return sum;
}

static int32_t is_cut(void) { return 1; }

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes) {
    static const char delimiters[] = {0, 0, 0, 0, ',', ';', '\t', ' '};
    static const char *const columns[] = {NULL, "1", "2", "a", "b", "3", "x y", "a\"b"};
    static const char *const shows[] = {NULL, "1", "2", "b,2-"};
    static const int32_t cells[] = {ST_CELLS_NUMBERS, ST_CELLS_UNITS, ST_CELLS_DATES, ST_CELLS_DURATIONS};
    static const char *const comments[] = {NULL, NULL, "#", "//"};
    if (bytes < 3 || bytes > MOST) return 0;
    const int has_dates = cells[data[1] / 16 % 4] == ST_CELLS_DATES;
    const st_delimited_options options = {
        .struct_size = sizeof options,
        .delimiter = delimiters[data[0] % 8],
        .column = has_dates && data[2] % 4 == 1 ? "b,a" : columns[data[0] / 8 % 8],
        .show = shows[data[0] / 64],
        .header = data[1] % 3,
        .comment = comments[data[1] / 4 % 4],
        .cells = cells[data[1] / 16 % 4],
        .missing = data[1] / 64 % 2,
        .is_series = data[1] / 128,
        .time_format = has_dates && data[2] % 4 == 2 ? "%d %b %H:%M" : NULL,
        .nan_is_missing = data[2] / 4 % 4 == 1,
        .skips_totals = data[2] / 4 % 4 == 2,
        .skip_lines = data[2] % 4 == 3,
        .line_limit = data[2] / 4 % 4 == 3 ? 8 : 0,
    };
    st_processor processor;
    st_processor_detect(&processor);
    const st_isa best = st_processor_best(&processor);
    const two_sources sources = two_sources_open(data + 3, bytes - 3);
    const uint64_t sum = read_all(sources.file_path, &options, &(st_delimited_tuning){.isa = best, .threads = 1, .piece_bytes = 1 << 16});
    require(sum == read_all(sources.file_path, &options, &(st_delimited_tuning){.threads = 1, .piece_bytes = 1 + data[2] / 16}));
    require(sum ==
            read_all(sources.file_path, &options, &(st_delimited_tuning){.isa = best, .threads = 3, .piece_bytes = 1 + data[2] / 16}));
    require(sum == read_all(sources.pipe_path, &options, &(st_delimited_tuning){.isa = best, .threads = 3, .piece_bytes = 1 << 16}));
    st_delimited_options interrupted = options; /* drops an incomplete last line */
    interrupted.is_cut = is_cut;
    read_all(sources.file_path, &interrupted, &(st_delimited_tuning){.isa = best, .threads = 1, .piece_bytes = 1 + data[2] / 16});
    two_sources_close(&sources);
    return 0;
}
