/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_format.c - parses and validates the parts of an untrusted index file. */
#include "index/index_format.h"

#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "nearest/nearest_request.h"

_Static_assert(sizeof(st_index_header) == ST_INDEX_ALIGNMENT && sizeof(st_part_head) == ST_INDEX_ALIGNMENT &&
                   sizeof(st_part_record) == ST_INDEX_ALIGNMENT,
               "each has a place of its own in the file");

/* As that of PNG: what takes a file for text changes it. */
static const char file_magic[8] = {'\x89', 'S', 'T', 'I', '\r', '\n', '\x1a', '\n'};
static const char head_magic[8] = {'S', 'T', 'I', ' ', 'p', 'a', 'r', 't'}, record_magic[8] = {'S', 'T', 'I', ' ', 'd', 'o', 'n', 'e'};

static uint64_t check_of(const void *sealed) { return st_hash64_of(sealed, ST_INDEX_ALIGNMENT - sizeof(uint64_t), 0); }

/* ---- the header ----------------------------------------------------------------------------------------------------------------- */

st_index_header st_index_header_of(const st_row_shape *shape, st_file_format format) {
    st_index_header header = {.version = format.version,
                              .dtype = shape->dtype,
                              .metric = shape->metric,
                              .has_names = shape->has_names,
                              .cols = shape->cols,
                              .has_codes = format.has_codes,
                              .salt = shape->dtype == 0 ? format.history.first_saves[0] : 0};
    memcpy(header.magic, file_magic, sizeof header.magic);
    header.check = check_of(&header);
    return header;
}

st_row_shape st_row_shape_of(const st_index_header *header) {
    return (st_row_shape){.dtype = header->dtype,
                          .metric = header->metric,
                          .has_names = header->has_names,
                          .cols = header->cols,
                          .row_bytes = header->dtype == 0 ? 0 : (size_t)(header->cols * st_dtype_size(header->dtype))};
}

st_file_format st_file_format_of(const st_index_header *header) {
    st_file_format format = {.version = header->version, .has_codes = header->has_codes != 0};
    if (header->dtype == 0 && header->salt != 0) st_file_history_add(&format.history, header->salt);
    return format;
}

/* Whether vectors of this kind can be searched. */
static int is_searchable(const st_index_header *header) {
    st_nearest_request request, checked;
    if (header->has_codes != 0 &&
        (header->has_codes != 1 || header->version == 1 || !st_codes_suit(header->dtype, header->metric, header->cols)))
        return 0;
    if (header->dtype == 0) return header->cols == 0 && st_nearest_metric_name(header->metric) != NULL;
    st_nearest_request_init(&request, 0, 0, header->cols, 0);
    request.dtype = header->dtype;
    request.metric = header->metric;
    return header->cols < INT64_MAX / 64 && st_nearest_check(&request, ST_NEAREST_BLOCKS, NULL, "queries", 1, &checked) == ST_OK;
}

st_status st_index_header_read(const char *name, const char *bytes, int64_t size, st_index_header *header) {
    if (size < (int64_t)sizeof *header || memcmp(bytes, file_magic, sizeof file_magic) != 0)
        return st_fail(ST_E_FORMAT, "%s: is not an index; give a file that an index was saved to", name);
    memcpy(header, bytes, sizeof *header);
    if (header->check != check_of(header)) return st_fail(ST_E_FORMAT, "%s: its first 64 bytes are damaged", name);
    if (header->version < 1 || header->version > ST_INDEX_VERSION)
        return st_fail(ST_E_FORMAT, "%s: has version %u, and this release reads versions 1 to %d; update SpiralTorch", name,
                       header->version, ST_INDEX_VERSION);
    if (!is_searchable(header))
        return st_fail(ST_E_FORMAT, "%s: has vectors of a kind that this release does not search; update SpiralTorch", name);
    return ST_OK;
}

/* ---- parts ---------------------------------------------------------------------------------------------------------------------- */

void st_part_head_seal(st_part_head *head) {
    memcpy(head->magic, head_magic, sizeof head->magic);
    head->check = check_of(head);
}

void st_part_record_seal(st_part_record *record) {
    memcpy(record->magic, record_magic, sizeof record->magic);
    record->check = check_of(record);
}

int st_part_is_record(const char *bytes) {
    st_part_record record;
    memcpy(&record, bytes, sizeof record);
    return memcmp(record.magic, record_magic, sizeof record_magic) == 0 && record.check == check_of(&record);
}

static int is_blank(const char *bytes, int64_t count) {
    static const char zeros[ST_INDEX_ALIGNMENT];
    return memcmp(bytes, zeros, (size_t)count) == 0;
}

/* What the bytes are that a file ends with, where they are too few for a head. */
static st_part_finding judge_stub(const char *bytes, int64_t count) {
    const size_t compared = count < (int64_t)sizeof head_magic ? (size_t)count : sizeof head_magic;
    return is_blank(bytes, count) || memcmp(bytes, head_magic, compared) == 0 ? ST_PART_UNFINISHED : ST_PART_DAMAGED;
}

/* The sections of a part in their order, and its record. */
enum { VECTORS, SQUARES, IDS, PLACES, TEXT, REMOVED, CODES, STARTS, CENTERS, RECORD };

/* Computes where each section begins in a part. Returns 0 if the record would not end within `size` bytes. */
static int lay_out(const st_row_shape *shape, st_file_format format, const st_part_head *head, int64_t size, int64_t offsets[RECORD + 1]) {
    const int64_t sections[RECORD][2] = {[VECTORS] = {head->rows, (int64_t)shape->row_bytes},
                                         [SQUARES] = {shape->metric == ST_NEAREST_COSINE ? head->rows : 0, sizeof(double)},
                                         [IDS] = {head->rows, sizeof(int64_t)},
                                         [PLACES] = {shape->has_names ? head->rows : 0, sizeof(uint64_t)},
                                         [TEXT] = {head->text_bytes, 1},
                                         [REMOVED] = {head->removed, sizeof(int64_t)},
                                         [CODES] = {format.has_codes ? head->rows : 0, (int64_t)st_code_size((size_t)shape->cols)},
                                         [STARTS] = {head->runs, sizeof(int64_t)},
                                         [CENTERS] = {head->runs, shape->cols * (int64_t)sizeof(float)}};
    offsets[0] = sizeof *head;
    for (int i = 0; i < RECORD; i++) {
        int64_t bytes;
        if (sections[i][0] < 0 || !st_multiply_i64(sections[i][0], sections[i][1], &bytes) ||
            !st_add_i64(bytes, ST_INDEX_ALIGNMENT - 1, &bytes) ||
            !st_add_i64(offsets[i], bytes / ST_INDEX_ALIGNMENT * ST_INDEX_ALIGNMENT, &offsets[i + 1]))
            return 0;
    }
    return offsets[RECORD] <= size - (int64_t)sizeof(st_part_record);
}

st_part_finding st_part_find_frame(const st_row_shape *shape, st_file_format format, const st_file_reader *reader, int64_t at,
                                   uint64_t before, st_part_view *part) {
    const int64_t left = reader->size - at, whole = ST_INDEX_ALIGNMENT;
    const st_part_head *head = &part->head;
    char bytes[ST_INDEX_ALIGNMENT];
    int64_t offsets[RECORD + 1];
    if (left == 0) return ST_PART_UNFINISHED;
    if (shape->dtype == 0) return ST_PART_DAMAGED; /* nothing is appended to such a file */
    if (!reader->read(reader->user, at, bytes, (size_t)(left < whole ? left : whole))) return ST_PART_DAMAGED;
    if (left < whole) return judge_stub(bytes, left);
    if (is_blank(bytes, whole)) return ST_PART_HEADLESS;
    memcpy(&part->head, bytes, sizeof part->head);
    if (memcmp(head->magic, head_magic, sizeof head_magic) != 0 || head->check != check_of(head) || head->before != before)
        return ST_PART_DAMAGED;
    const int fits = lay_out(shape, format, head, left, offsets);
    if (!reader->read(reader->user, fits ? at + offsets[RECORD] : reader->size - whole, bytes, sizeof bytes)) return ST_PART_DAMAGED;
    if (!fits) return st_part_is_record(bytes) ? ST_PART_DAMAGED : ST_PART_UNFINISHED; /* a record there: bytes before it were lost */
    if (offsets[RECORD] + whole == left && is_blank(bytes, whole)) return ST_PART_UNFINISHED;
    memcpy(&part->record, bytes, sizeof part->record);
    part->removed_offset = offsets[REMOVED];
    const int is_whole =
        head->next_id >= 0 && st_part_is_record(bytes) && part->record.head == head->check && part->record.size == offsets[RECORD] + whole;
    return is_whole ? ST_PART_WHOLE : ST_PART_DAMAGED;
}

int st_part_is_left_by_crash(const st_file_reader *reader, int64_t at, st_part_finding found) {
    char bytes[64 * ST_INDEX_ALIGNMENT];
    if (found != ST_PART_HEADLESS) return found == ST_PART_UNFINISHED;
    for (; at < reader->size; at += (int64_t)sizeof bytes) {
        const size_t count = reader->size - at < (int64_t)sizeof bytes ? (size_t)(reader->size - at) : sizeof bytes;
        if (!reader->read(reader->user, at, bytes, count)) return 0;
        for (size_t i = 0; i + ST_INDEX_ALIGNMENT <= count; i += ST_INDEX_ALIGNMENT)
            if (st_part_is_record(bytes + i)) return 0;
    }
    return 1;
}

/* Whether a part's runs cover its rows. This is checked even if the part is mapped, because it decides which memory a search reads. */
static int has_sound_runs(const st_part_view *part) {
    if (part->codes == NULL || part->head.rows == 0) return part->head.runs == 0;
    for (int32_t run = 1; run < part->head.runs; run++)
        if (part->starts[run] <= part->starts[run - 1]) return 0;
    return part->head.runs > 0 && part->starts[0] == 0 && part->starts[part->head.runs - 1] < part->head.rows;
}

static int read_memory(const void *file, int64_t at, void *to, size_t count) {
    memcpy(to, (const char *)file + at, count);
    return 1;
}

st_part_finding st_part_find(const st_row_shape *shape, st_file_format format, const char *file, int64_t size, int64_t at, uint64_t before,
                             st_part_view *part) {
    const st_file_reader reader = {read_memory, file, size};
    const char *begin = file + at;
    int64_t offsets[RECORD + 1];
    *part = (st_part_view){.begin = begin, .version = format.version};
    const st_part_finding found = st_part_find_frame(shape, format, &reader, at, before, part);
    if (found != ST_PART_WHOLE) return found;
    if (!lay_out(shape, format, &part->head, size - at, offsets)) return ST_PART_DAMAGED;
    part->vectors = begin + offsets[VECTORS];
    if (shape->metric == ST_NEAREST_COSINE) part->squares = (const void *)(begin + offsets[SQUARES]);
    part->ids = (const void *)(begin + offsets[IDS]);
    if (shape->has_names) part->places = (const void *)(begin + offsets[PLACES]);
    part->text = begin + offsets[TEXT];
    part->removed = (const void *)(begin + offsets[REMOVED]);
    if (format.has_codes) part->codes = (const void *)(begin + offsets[CODES]);
    part->starts = (const void *)(begin + offsets[STARTS]);
    part->centers = (const void *)(begin + offsets[CENTERS]);
    /* The last name is ended, so that none goes on behind the text. */
    if (shape->has_names && part->head.rows > 0 && (part->head.text_bytes == 0 || part->text[part->head.text_bytes - 1] != '\0'))
        return ST_PART_DAMAGED;
    return has_sound_runs(part) ? ST_PART_WHOLE : ST_PART_DAMAGED;
}

st_index_block st_part_block(const st_row_shape *shape, const st_part_view *part, char *bytes) {
    const char *const begin = part->begin;
    st_index_block block = {.room = part->head.rows,
                            .text_room = (size_t)part->head.text_bytes,
                            .text_used = (size_t)part->head.text_bytes,
                            .vectors = bytes + (part->vectors - begin),
                            .ids = (int64_t *)(void *)(bytes + ((const char *)part->ids - begin)),
                            .text = bytes + (part->text - begin)};
    if (part->squares != NULL) block.squares = (double *)(void *)(bytes + ((const char *)part->squares - begin));
    if (part->places != NULL) block.places = (uint64_t *)(void *)(bytes + ((const char *)part->places - begin));
    if (part->codes != NULL && shape->wants_codes)
        block.codes = (st_index_codes){.rows = (uint8_t *)bytes + ((const char *)part->codes - begin),
                                       .starts = (int64_t *)(void *)(bytes + ((const char *)part->starts - begin)),
                                       .centers = (float *)(void *)(bytes + ((const char *)part->centers - begin)),
                                       .run_room = part->head.runs,
                                       .runs = part->head.runs};
    return block;
}

void st_index_file_add_part(st_index_file *file, const st_part_head *head, const st_part_record *record) {
    if (file->end > (int64_t)sizeof(st_index_header) && record->size < ST_LARGE_PART) {
        file->small_parts++;
        file->small_bytes += record->size;
    }
    if (file->end == (int64_t)sizeof(st_index_header)) {
        file->format.history = record->earlier;
        file->earlier_saves = record->earlier.saves;
    } else {
        file->gone += head->removed;
    }
    st_file_history_add(&file->format.history, record->check);
    file->end += record->size;
    file->check = record->check;
    file->rows += head->rows;
}

st_status st_stamp_list_add(const st_host *host, st_stamp_list *list, st_save_stamp stamp) {
    void *stamps = list->stamps;
    if (stamp.writer >= 0 || stamp.number == 0 || stamp.number > INT64_MAX) return ST_OK;
    const st_status status = st_grow(host, &stamps, &list->bytes, ((size_t)list->count + 1) * sizeof stamp);
    list->stamps = stamps;
    if (status == ST_OK) list->stamps[list->count++] = stamp;
    return status;
}

static int has_sound_names(const st_part_view *part) {
    const char *at = part->text, *end = part->text + part->head.text_bytes;
    for (int64_t row = 0; row < part->head.rows; row++) {
        if (at == end || part->places[row] != (uint64_t)(at - part->text)) return 0;
        at += strlen(at) + 1;
    }
    return at == end;
}

int st_part_is_sound(const st_part_view *part) {
    const size_t bytes = (size_t)(part->record.size - (int64_t)sizeof part->record);
    if (part->record.body != st_hash64_of(part->begin, bytes, 0)) return 0;
    for (int64_t row = 0; row < part->head.rows; row++) {
        if (!st_version_has_id(part->version, part->ids[row])) return 0;
        if (part->ids[row] >= part->head.next_id && part->head.next_id < INT64_MAX) return 0;
        if (part->head.ascends != 0 && row > 0 && part->ids[row] <= part->ids[row - 1]) return 0;
    }
    return part->places == NULL || has_sound_names(part);
}
