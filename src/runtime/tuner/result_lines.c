/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* result_lines.c - checksummed lines, and the text encoding of tuning results. */
#include "tuner/result_lines.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fnv.h"
#include "device/choice_fields.h"

enum { CHECKSUM = 16 };

/*
 * A result is encoded as a list of numbers. It starts with PLAIN_NUMBERS: 6 for the cell, the fields of the winning Choice, the sample
 * count n, 5 statistics, and the number of rivals. Each rival then adds RIVAL_NUMBERS: its Choice, and how far it is behind the winner.
 */
enum { PLAIN_NUMBERS = 6 + ST_FIELDS + 1 + 5 + 1, RIVAL_NUMBERS = ST_FIELDS + 1 };
enum { MOST_NUMBERS = PLAIN_NUMBERS + ST_SURVEY_RIVALS * RIVAL_NUMBERS };

/*
 * The checksum is FNV-1a, which detects accidental damage but not forgery. The values of a forged file still have to pass the same
 * validation as those given to st_survey_record.
 */
static uint64_t checksum_of(const char *text, size_t bytes) { return st_fnv64(text, bytes); }

/* ---- a finding as numbers of 64 bits, and back ---------------------------------------------------------------------- */

static uint64_t bits_of(double value) {
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits;
}

static double number_of(uint64_t bits) {
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static int put_choice(const st_choice *choice, uint64_t *numbers, int at) {
    for (int32_t field = 0; field < ST_FIELDS; field++) numbers[at++] = (uint64_t)(uint32_t)st_choice_get(choice, field);
    return at;
}

static int numbers_of(const st_survey_finding *finding, uint64_t *numbers) {
    const st_survey_cell *cell = &finding->cell;
    const uint64_t first[] = {(uint64_t)cell->kind, (uint64_t)cell->dtype, (uint64_t)cell->threads,
                              (uint64_t)cell->rows, (uint64_t)cell->cols,  (uint64_t)cell->k};
    const double fractions[] = {finding->mean_log_ns, finding->var_log_ns, finding->gain, finding->gain_error, finding->noise};
    memcpy(numbers, first, sizeof first);
    int at = put_choice(&finding->choice, numbers, sizeof first / sizeof first[0]);
    numbers[at++] = (uint64_t)finding->n;
    for (size_t i = 0; i < sizeof fractions / sizeof fractions[0]; i++) numbers[at++] = bits_of(fractions[i]);
    numbers[at++] = (uint64_t)finding->rival_count;
    for (int32_t i = 0; i < finding->rival_count; i++) {
        at = put_choice(&finding->rivals[i].choice, numbers, at);
        numbers[at++] = bits_of(finding->rivals[i].behind);
    }
    return at;
}

static int take_choice(const uint64_t *numbers, int at, st_choice *choice) {
    for (int32_t field = 0; field < ST_FIELDS; field++) st_choice_set(choice, field, (int32_t)(uint32_t)numbers[at++]);
    return at;
}

/*
 * Decodes a result from its list of numbers. Returns 0 if the list has the wrong length. The values are not validated here; that is left to
 * st_finding_is_sound.
 */
static int finding_of(const uint64_t *numbers, int count, st_survey_finding *finding) {
    if (count < PLAIN_NUMBERS || numbers[PLAIN_NUMBERS - 1] > ST_SURVEY_RIVALS ||
        count != PLAIN_NUMBERS + (int)numbers[PLAIN_NUMBERS - 1] * RIVAL_NUMBERS)
        return 0;
    memset(finding, 0, sizeof *finding);
    finding->struct_size = sizeof *finding;
    finding->cell = (st_survey_cell){(int32_t)(uint32_t)numbers[0], (st_dtype)(uint32_t)numbers[1],
                                     (int32_t)(uint32_t)numbers[2], (int64_t)numbers[3],
                                     (int64_t)numbers[4],           (int64_t)numbers[5]};
    int at = take_choice(numbers, 6, &finding->choice);
    finding->n = (int64_t)numbers[at++];
    double *const fractions[] = {&finding->mean_log_ns, &finding->var_log_ns, &finding->gain, &finding->gain_error, &finding->noise};
    for (size_t i = 0; i < sizeof fractions / sizeof fractions[0]; i++) *fractions[i] = number_of(numbers[at++]);
    finding->rival_count = (int32_t)numbers[at++];
    for (int32_t i = 0; i < finding->rival_count; i++) {
        at = take_choice(numbers, at, &finding->rivals[i].choice);
        finding->rivals[i].behind = number_of(numbers[at++]);
    }
    return 1;
}

st_status st_finding_write(const st_whole_file *file, int64_t *size, const st_survey_finding *finding) {
    char line[ST_MOST_LINE];
    uint64_t numbers[MOST_NUMBERS];
    const int count = numbers_of(finding, numbers);
    int length = 0;
    for (int i = 0; i < count; i++) {
        length += snprintf(line + length, (size_t)(ST_MOST_LINE - length), i == 0 ? "%" PRIx64 : " %" PRIx64, numbers[i]);
    }
    return st_line_write(file, size, line, (size_t)length);
}

st_status st_lines_finish(const st_host *host, st_whole_file *file, int64_t size, int64_t count, st_status status) {
    char end[32];
    const int length = snprintf(end, sizeof end, "end %" PRId64, count);
    if (status == ST_OK) status = st_line_write(file, &size, end, (size_t)length);
    if (status == ST_OK) return st_whole_file_commit(host, file, size);
    st_whole_file_discard(host, file);
    return status;
}

/* ---- lines ---------------------------------------------------------------------------------------------------------- */

st_status st_line_write(const st_whole_file *file, int64_t *size, const char *text, size_t bytes) {
    char lead[CHECKSUM + 2];
    snprintf(lead, sizeof lead, "%016" PRIx64 " ", checksum_of(text, bytes));
    st_status status = st_whole_file_write(file, *size, lead, CHECKSUM + 1);
    if (status == ST_OK) status = st_whole_file_write(file, *size + CHECKSUM + 1, text, bytes);
    if (status == ST_OK) status = st_whole_file_write(file, *size + CHECKSUM + 1 + (int64_t)bytes, "\n", 1);
    *size += CHECKSUM + 2 + (int64_t)bytes;
    return status;
}

static int digit_of(char letter) {
    return letter >= '0' && letter <= '9' ? letter - '0' : letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

/*
 * Parses up to `most` hexadecimal numbers of at most 16 digits each, separated by single spaces. Returns their count, or -1 if the text is
 * malformed or has more.
 */
static int read_numbers(const char *text, size_t bytes, int most, uint64_t *numbers) {
    int count = 0;
    for (size_t at = 0; at < bytes; at++) {
        size_t digits = 0;
        if (count == most) return -1;
        numbers[count] = 0;
        for (int digit; at < bytes && (digit = digit_of(text[at])) >= 0; at++, digits++)
            numbers[count] = numbers[count] * 16 + (uint64_t)digit;
        if (digits == 0 || digits > 16 || (at < bytes && text[at] != ' ') || at + 1 == bytes) return -1;
        count++;
    }
    return count;
}

const char *st_line_at(const char *text, size_t bytes, size_t *at, size_t *length) {
    const char *line = text + *at, *end = memchr(line, '\n', bytes - *at);
    uint64_t sum;
    if (end == NULL || end - line < CHECKSUM + 1 || line[CHECKSUM] != ' ' || read_numbers(line, CHECKSUM, 1, &sum) != 1) return NULL;
    *length = (size_t)(end - line) - CHECKSUM - 1;
    *at += (size_t)(end - line) + 1;
    return checksum_of(line + CHECKSUM + 1, *length) == sum ? line + CHECKSUM + 1 : NULL;
}

int st_finding_read(const char *line, size_t length, st_survey_finding *finding) {
    uint64_t numbers[MOST_NUMBERS];
    return finding_of(numbers, read_numbers(line, length, MOST_NUMBERS, numbers), finding);
}

st_status st_findings_check_size(const char *file, size_t bytes) {
    if (bytes <= ST_MOST_FINDING_BYTES) return ST_OK;
    return st_fail(ST_E_FORMAT, "%s: is over %d MiB, the limit for tuning results", file, ST_MOST_FINDING_BYTES >> 20);
}
