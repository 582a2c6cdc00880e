/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learned_rules.c - an index of learned lines, built once when the rule file is read. */
#include "plan/learned_rules.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "rank/call_form.h"
#include "rank/request.h"
#include "spiraltorch/spiralk.h"

static int by_bucket(const void *one, const void *other) {
    const st_learned_place *a = one, *b = other;
    const int32_t left[] = {a->kind, a->bytes, a->threads, a->rows, a->cols, a->kept, a->number};
    const int32_t right[] = {b->kind, b->bytes, b->threads, b->rows, b->cols, b->kept, b->number};
    for (size_t i = 0; i < sizeof left / sizeof left[0]; i++)
        if (left[i] != right[i]) return left[i] < right[i] ? -1 : 1;
    return 0;
}

static int is_same_bucket(const st_learned_place *a, const st_learned_place *b) {
    return a->kind == b->kind && a->bytes == b->bytes && a->threads == b->threads && a->rows == b->rows && a->cols == b->cols &&
           a->kept == b->kept;
}

/* Whether the marker of a learned rule is near the end of a line. This quick test avoids parsing the hand-written lines. */
static int has_mark(const char *text, size_t length) {
    static const char mark[] = ") # learned ";
    const size_t bytes = sizeof mark - 1;
    for (size_t at = length; at >= bytes && at + 128 > length; at--)
        if (memcmp(text + at - bytes, mark, bytes) == 0) return 1;
    return 0;
}

static st_status add(st_learned_index *rules, const st_learned_place *place) {
    void *places = rules->places;
    const st_status status = st_grow(&rules->host, &places, &rules->places_size, ((size_t)rules->count + 1) * sizeof *place);
    if (status != ST_OK) return status;
    rules->places = places;
    rules->places[rules->count++] = *place;
    return ST_OK;
}

st_status st_learned_index_take(const st_host *host, char *text, size_t bytes, st_learned_index *rules) {
    int32_t number = 1;
    rules->host = *host;
    for (size_t at = 0, next; at < bytes; at = next, number++) {
        const char *end = memchr(text + at, '\n', bytes - at);
        size_t length = end != NULL ? (size_t)(end - text) - at : bytes - at;
        next = at + length + 1;
        length -= length > 0 && text[at + length - 1] == '\r';
        st_learned_line line;
        if (!has_mark(text + at, length) || !st_learned_read(text + at, length, &line) || line.undone != 0) continue;
        if (rules->text == NULL) {
            if ((rules->text = st_allocate(host, bytes + 1)) == NULL) return st_fail(ST_E_MEMORY, "no memory for the learned rules");
            rules->text_size = bytes + 1;
            memcpy(rules->text, text, bytes);
            rules->text[bytes] = '\0';
        }
        const st_bucket *bucket = &line.bucket;
        const st_learned_place place = {bucket->kind, bucket->bytes, bucket->threads, bucket->rows,    bucket->cols,
                                        bucket->kept, number,        (uint32_t)at,    (uint32_t)length};
        const st_status status = add(rules, &place);
        if (status != ST_OK) return status;
        rules->has_lengths |= (st_form_in(bucket->device) & ST_FORM_LENGTHS) != 0;
        memset(text + at, ' ', length);
    }
    if (rules->count == 0) return ST_OK;
    qsort(rules->places, (size_t)rules->count, sizeof *rules->places, by_bucket);
    rules->programs = st_allocate_zeroed(host, (size_t)rules->count * sizeof *rules->programs);
    return rules->programs != NULL ? ST_OK : st_fail(ST_E_MEMORY, "no memory for the learned rules");
}

void st_learned_index_clear(st_learned_index *rules) {
    const st_host host = rules->host;
    for (int32_t i = 0; i < rules->count && rules->programs != NULL; i++) st_spiralk_free(atomic_load(&rules->programs[i]));
    if (rules->programs != NULL) st_release(&host, rules->programs, (size_t)rules->count * sizeof *rules->programs);
    if (rules->places != NULL) st_release(&host, rules->places, rules->places_size);
    if (rules->text != NULL) st_release(&host, rules->text, rules->text_size);
    memset(rules, 0, sizeof *rules);
}

int32_t st_learned_index_look(const st_learned_index *rules, const st_rank_request *resolved) {
    const st_learned_place wanted = {.kind = resolved->kind,
                                     .bytes = (int32_t)st_dtype_size(resolved->dtype),
                                     .threads = resolved->threads,
                                     .rows = st_octave(resolved->rows),
                                     .cols = st_octave(resolved->cols),
                                     .kept = st_octave(st_request_width(resolved))};
    int32_t low = 0, high = rules->count;
    while (low < high) { /* binary search for the first entry that is not less than `wanted` */
        const int32_t middle = low + (high - low) / 2;
        if (by_bucket(&rules->places[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < rules->count && is_same_bucket(&rules->places[low], &wanted) ? low : -1;
}

/* Whether the device("...") condition of a learned line has exactly this key. The line must have passed st_learned_read. */
static int names(const char *line, const char *key) {
    static const char before[] = "device(\"";
    const size_t length = strlen(key);
    const char *device = strstr(line, before) + sizeof before - 1; /* every learned line has it */
    return strncmp(device, key, length) == 0 && device[length] == '"';
}

st_status st_learned_index_program(const st_learned_index *rules, int32_t place, const char *key, const st_spiralk **program,
                                   int32_t *number) {
    const st_learned_place *first = &rules->places[place];
    *program = NULL;
    for (; place < rules->count && is_same_bucket(&rules->places[place], first); place++) {
        const char *line = rules->text + rules->places[place].start;
        if (!names(line, key)) continue;
        *number = rules->places[place].number;
        st_spiralk *known = atomic_load(&rules->programs[place]), *made;
        if (known == NULL) {
            const st_status status = st_spiralk_compile(&rules->host, line, rules->places[place].length, &made, NULL);
            if (status != ST_OK) return status;
            if (atomic_compare_exchange_strong(&rules->programs[place], &known, made))
                known = made;
            else
                st_spiralk_free(made); /* another plan was first */
        }
        *program = known;
        return ST_OK;
    }
    return ST_OK;
}
