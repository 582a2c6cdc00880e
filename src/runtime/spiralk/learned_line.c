/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learned_line.c - formats and parses learned rules. */
#define _GNU_SOURCE /* gmtime_r and timegm */
#include "spiralk/learned_line.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/min_max.h"
#include "device/choice_fields.h"
#include "rank/call_form.h"
#include "rank/request.h"
#include "spiraltorch/number.h"

int32_t st_octave(int64_t size) { return size <= 1 ? 0 : 64 - __builtin_clzll((uint64_t)size - 1); }

void st_learned_device(const char *identity, uint64_t kernel_hash, char device[ST_BUCKET_DEVICE_BYTES]) {
    snprintf(device, ST_BUCKET_DEVICE_BYTES, "%.238s %016" PRIx64, identity, kernel_hash);
    for (char *at = device; *at != '\0'; at++)
        if (*at == '"' || (unsigned char)*at < ' ') *at = '\'';
}

static const char programs_mark[] = " SPIRAL_HEUR ";

void st_append_programs(char device[ST_BUCKET_DEVICE_BYTES], uint32_t programs_hash) {
    enum { KERNEL_HASH_BYTES = 17, MARK_BYTES = sizeof programs_mark + 8 }; /* with the space, and with the NUL */
    if (programs_hash == 0) return;
    const size_t length = strlen(device);
    const size_t kept = st_min(length, ST_BUCKET_DEVICE_BYTES - MARK_BYTES - strlen(st_form_suffix(ST_FORM_FLAGS)));

    /* A long key loses the end of its identity, and keeps the kernel hash. */
    if (kept < length) memmove(device + kept - KERNEL_HASH_BYTES, device + length - KERNEL_HASH_BYTES, KERNEL_HASH_BYTES);
    snprintf(device + kept, MARK_BYTES, "%s%08" PRIx32, programs_mark, programs_hash);
}

uint32_t st_programs_in(const char *device) {
    const char *mark = strstr(device, programs_mark);
    return mark == NULL ? 0 : (uint32_t)strtoul(mark + strlen(programs_mark), NULL, 16);
}

st_bucket st_bucket_of(const st_rank_request *resolved, const char *identity, uint64_t kernel_hash) {
    st_bucket bucket;
    memset(&bucket, 0, sizeof bucket);
    bucket.kind = resolved->kind;
    bucket.bytes = (int32_t)st_dtype_size(resolved->dtype);
    bucket.threads = resolved->threads;
    bucket.rows = st_octave(resolved->rows);
    bucket.cols = st_octave(resolved->cols);
    bucket.kept = st_octave(st_request_width(resolved));
    st_learned_device(identity, kernel_hash, bucket.device);
    return bucket;
}

int st_bucket_compare(const st_bucket *a, const st_bucket *b) {
    const int32_t one[] = {a->kind, a->bytes, a->threads, a->rows, a->cols, a->kept};
    const int32_t other[] = {b->kind, b->bytes, b->threads, b->rows, b->cols, b->kept};
    for (size_t i = 0; i < sizeof one / sizeof one[0]; i++)
        if (one[i] != other[i]) return one[i] < other[i] ? -1 : 1;
    return strcmp(a->device, b->device);
}

int st_learned_matches(const st_learned_line *rule, const st_choice *choice) {
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if ((rule->fields >> field & 1) && st_choice_get(&rule->choice, field) != st_choice_get(choice, field)) return 0;
    return 1;
}

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

static const char *const kinds[] = {[ST_TOPK] = "topk",
                                    [ST_MIDK] = "midk_kind",
                                    [ST_BOTTOMK] = "bottomk_kind",
                                    [ST_WINDOW] = "!topk && !midk_kind && !bottomk_kind",
                                    [ST_FFT] = "fft"};

/* These return the smallest and the largest size in an octave. Octave i is the interval (2^(i-1), 2^i]. */
static int64_t octave_from(int32_t octave) { return octave == 0 ? 1 : ((int64_t)1 << (octave - 1)) + 1; }
static int64_t octave_to(int32_t octave) { return (int64_t)1 << octave; }

enum { TIME_BYTES = 24 };

static void write_time(int64_t seconds, char text[TIME_BYTES]) {
    const time_t when = (time_t)seconds;
    struct tm parts;
    if (gmtime_r(&when, &parts) == NULL || strftime(text, TIME_BYTES, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0) text[0] = '\0';
}

size_t st_learned_write(const st_learned_line *line, char text[ST_LEARNED_BYTES]) {
    const st_bucket *bucket = &line->bucket;
    char learned[TIME_BYTES], undone[TIME_BYTES], prefix[TIME_BYTES + sizeof "# undone "] = "", others[256], kept[64] = "";
    size_t used = 0;
    int32_t first = -1;
    others[0] = '\0';
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        if (!(line->fields >> field & 1)) continue;
        if (first < 0)
            first = field;
        else
            used += (size_t)snprintf(others + used, sizeof others - used, " && %s == %d", st_choice_field_at(field)->spelling,
                                     st_choice_get(&line->choice, field));
    }
    if (first < 0) first = 0;
    write_time(line->learned, learned);
    write_time(line->undone, undone);
    if (line->undone != 0) snprintf(prefix, sizeof prefix, "# undone %s ", undone);
    if (bucket->kind != ST_FFT)
        snprintf(kept, sizeof kept, " && band(k, %lld, %lld)", (long long)octave_from(bucket->kept), (long long)octave_to(bucket->kept));
    const int length =
        snprintf(text, ST_LEARNED_BYTES,
                 "%ssoft(%s, %d, %d.%02d, %s && eb == %d && threads == %d && band(r, %lld, %lld) && band(c, %lld, %lld)"
                 "%s && device(\"%s\")%s) # learned %s n %lld gain %.2f e %.3g",
                 prefix, st_choice_field_at(first)->spelling, st_choice_get(&line->choice, first), line->weight / 100, line->weight % 100,
                 kinds[bucket->kind], bucket->bytes, bucket->threads, (long long)octave_from(bucket->rows),
                 (long long)octave_to(bucket->rows), (long long)octave_from(bucket->cols), (long long)octave_to(bucket->cols), kept,
                 bucket->device, others, learned, (long long)line->pairs, line->gain, line->bet);
    /* The program's locale may have a decimal comma, with which the line would not be read as a learned one. */
    for (char *at = strrchr(text, '#'); at != NULL && *at != '\0'; at++)
        if (*at == ',') *at = '.';
    return (size_t)length;
}

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

/* A cursor for parsing a line. `at` becomes NULL at the first mismatch, and all later steps then do nothing. */
typedef struct reading {
    const char *at;
} reading;

static int skip(reading *text, const char *word) {
    const size_t length = strlen(word);
    if (text->at == NULL || strncmp(text->at, word, length) != 0) return 0;
    text->at += length;
    return 1;
}

static void expect(reading *text, const char *word) {
    if (!skip(text, word)) text->at = NULL;
}

static int64_t integer(reading *text, int64_t most) {
    int64_t value = 0;
    const char *first = text->at;
    while (text->at != NULL && *text->at >= '0' && *text->at <= '9') {
        const int over = __builtin_mul_overflow(value, (int64_t)10, &value) || __builtin_add_overflow(value, *text->at - '0', &value);
        text->at = over || value > most ? NULL : text->at + 1;
    }
    if (text->at == first) text->at = NULL;
    return value;
}

/* Parses a number as printf writes it in the C locale, such as 0.22, 1.43e+03 or inf, whatever the current locale is. */
static double real(reading *text) {
    char digits[32];
    if (text->at == NULL) return 0;
    const size_t count = st_min(strspn(text->at, "0123456789.e+-inf"), sizeof digits - 1);
    memcpy(digits, text->at, count);
    digits[count] = '\0';
    double value = 0;
    text->at = st_parse_element(digits, ST_F64, &value) == ST_OK ? text->at + count : NULL;
    return value;
}

static int64_t time_of(reading *text) {
    struct tm parts = {.tm_isdst = 0};
    parts.tm_year = (int)integer(text, 9999) - 1900;
    expect(text, "-");
    parts.tm_mon = (int)integer(text, 12) - 1;
    expect(text, "-");
    parts.tm_mday = (int)integer(text, 31);
    expect(text, "T");
    parts.tm_hour = (int)integer(text, 23);
    expect(text, ":");
    parts.tm_min = (int)integer(text, 59);
    expect(text, ":");
    parts.tm_sec = (int)integer(text, 60);
    expect(text, "Z");
    return text->at == NULL ? 0 : (int64_t)timegm(&parts);
}

static void field_value(reading *text, const char *between, st_learned_line *line) {
    for (int32_t field = 0; field < ST_FIELDS && text->at != NULL; field++) {
        const st_choice_field *about = st_choice_field_at(field);
        const size_t length = strlen(about->spelling);
        if (strncmp(text->at, about->spelling, length) != 0 || strncmp(text->at + length, between, strlen(between)) != 0) continue;
        text->at += length + strlen(between);
        st_choice_set(&line->choice, field, (int32_t)integer(text, about->high));
        line->fields |= (uint32_t)1 << field;
        return;
    }
    text->at = NULL;
}

static int32_t octave_between(reading *text, const char *before) {
    expect(text, before);
    integer(text, INT64_MAX);
    expect(text, ", ");
    const int64_t most = integer(text, INT64_MAX);
    expect(text, ")");
    return st_octave(most);
}

static void read_bucket(reading *text, st_bucket *bucket) {
    for (int32_t kind = ST_TOPK; kind <= ST_FFT && bucket->kind == 0; kind++)
        if (skip(text, kinds[kind])) bucket->kind = kind;
    if (bucket->kind == 0) text->at = NULL;
    expect(text, " && eb == ");
    bucket->bytes = (int32_t)integer(text, 8);
    expect(text, " && threads == ");
    bucket->threads = (int32_t)integer(text, 1 << 20);
    bucket->rows = octave_between(text, " && band(r, ");
    bucket->cols = octave_between(text, " && band(c, ");
    bucket->kept = bucket->kind == ST_FFT ? 0 : octave_between(text, " && band(k, ");
    expect(text, " && device(\"");
    const char *end = text->at == NULL ? NULL : strchr(text->at, '"');
    if (end == NULL || (size_t)(end - text->at) >= sizeof bucket->device) {
        text->at = NULL;
        return;
    }
    memcpy(bucket->device, text->at, (size_t)(end - text->at));
    text->at = end;
    expect(text, "\")");
}

int st_learned_read(const char *text, size_t length, st_learned_line *line) {
    char copy[ST_LEARNED_BYTES], again[ST_LEARNED_BYTES];
    memset(line, 0, sizeof *line);
    if (length >= sizeof copy || memchr(text, '\0', length) != NULL) return 0;
    memcpy(copy, text, length);
    copy[length] = '\0';
    reading from = {copy};
    if (skip(&from, "# undone ")) {
        line->undone = time_of(&from);
        expect(&from, " ");
    }
    expect(&from, "soft(");
    field_value(&from, ", ", line);
    expect(&from, ", ");
    const int64_t whole = integer(&from, 1000000);
    expect(&from, ".");
    line->weight = (int32_t)(100 * whole + integer(&from, 99));
    expect(&from, ", ");
    read_bucket(&from, &line->bucket);
    while (skip(&from, " && ")) field_value(&from, " == ", line);
    expect(&from, ") # learned ");
    line->learned = time_of(&from);
    expect(&from, " n ");
    line->pairs = integer(&from, INT64_MAX);
    expect(&from, " gain ");
    line->gain = real(&from);
    expect(&from, " e ");
    line->bet = real(&from);
    /* Accept the line only if formatting the parsed rule reproduces it byte for byte. Any other line was edited by hand. */
    return from.at != NULL && *from.at == '\0' && st_learned_write(line, again) == length && memcmp(again, copy, length) == 0;
}
