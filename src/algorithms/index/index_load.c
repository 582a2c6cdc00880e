/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_load.c - loads an index file. Large parts are memory-mapped, so the time to open does not depend on their size. Small parts are
 * copied into contiguous memory, so that searches do not jump between them.
 */
#define _GNU_SOURCE /* realpath and F_DUPFD_CLOEXEC under -std=c17 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/fail.h"
#include "base/memory.h"
#include "index/index_format.h"
#include "io/source.h"
#include "io/system_error.h"

/* A part, and where its vectors came to be. */
typedef struct placed_part {
    st_part_view view;
    int64_t removed; /* ids that this part and those before remove */
    st_index_place place;
} placed_part;

typedef struct loading {
    const st_host *host;
    const char *name;
    const st_source *source;
    st_index_mapping *mapping;
    int is_checked;
    int64_t large; /* bytes of a part that is mapped */
    st_row_shape shape;
    st_file_format format;
    placed_part *parts;
    size_t parts_bytes;
    int32_t count;
    int64_t rows, end; /* end: of the last whole part */
    uint64_t check;
} loading;

/* ---- the file in memory ----------------------------------------------------------------------------------------------------------- */

void st_index_mapping_release(const st_host *host, st_index_mapping *mapping) {
    if (mapping == NULL || atomic_fetch_sub(&mapping->holders, 1) != 1) return;
    if (mapping->size > 0) (void)munmap(mapping->bytes, mapping->size);
    st_source_close(&mapping->source);
    st_release(host, mapping, sizeof *mapping);
}

static st_status map_file(const st_host *host, const st_source *source, st_index_mapping **mapping) {
    st_index_mapping *made = *mapping = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to open it", source->name);
    made->holders = 1;
    if ((uint64_t)source->size > SIZE_MAX) return st_fail(ST_E_MEMORY, "%s: is larger than the address space", source->name);
    if (source->size == 0) return ST_OK;
    void *bytes = mmap(NULL, (size_t)source->size, PROT_READ, MAP_SHARED, source->file, 0);
    if (bytes == MAP_FAILED) return st_fail_system(errno, "%s: cannot be mapped", source->name);
    made->bytes = bytes;
    made->size = (size_t)source->size;
    return ST_OK;
}

/* Has the mapping watch its file up to the end of a part. */
static st_status watch_part(const st_source *source, const st_part_view *part, st_index_mapping *mapping) {
    mapping->end = part->begin - mapping->bytes + part->record.size;
    mapping->check = part->record.check;
    if (mapping->source.owned) return ST_OK;
    const int file = fcntl(source->file, F_DUPFD_CLOEXEC, 0);
    if (file < 0) return st_fail_system(errno, "%s: cannot be kept open", source->name);
    mapping->source = *source;
    mapping->source.file = file;
    mapping->source.owned = 1;
    mapping->source.base = 0; /* as the mapping */
    return ST_OK;
}

/* A state has at most one mapping. NULL: it has none. */
static const st_index_mapping *mapping_of(const st_index_state *state) {
    const st_index_mapping *mapping = NULL;
    for (int32_t i = 0; i < state->span_count && mapping == NULL; i++) mapping = state->spans[i].block->mapping;
    return mapping;
}

/* The record is read by a call: where the file is shorter now, a look at the mapping would be a bus error. */
st_status st_index_check_mapping(const st_index_state *state) {
    const st_index_mapping *mapping = mapping_of(state);
    uint64_t check = 0;
    size_t got;
    if (mapping == NULL) return ST_OK;
    const st_status status = st_source_read(&mapping->source, mapping->end - (int64_t)sizeof check, &check, sizeof check, -1, &got);
    if (status != ST_OK || (got == sizeof check && check == mapping->check)) return status;
    return st_fail(ST_E_STATE, "%s: was truncated or overwritten since it was loaded; load it again, and replace such a file by a rename",
                   mapping->source.name);
}

/* ---- parts ------------------------------------------------------------------------------------------------------------------------ */

static int is_large(const loading *of, const st_part_view *part) { return part->record.size >= of->large; }

/*
 * Whether a file has no more from byte `at` on than a crash leaves, by what was found there. It is read by calls, as the next writer cuts
 * that off at any time.
 */
static int is_left_by_crash(const st_source *source, int64_t at, st_part_finding found) {
    char bytes[64 * ST_INDEX_ALIGNMENT];
    size_t got = sizeof bytes;
    if (found != ST_PART_HEADLESS) return found == ST_PART_UNFINISHED;
    for (; at < source->size && got == sizeof bytes; at += (int64_t)got) {
        if (st_source_read(source, at, bytes, sizeof bytes, -1, &got) != ST_OK) return 0;
        for (size_t i = 0; i + ST_INDEX_ALIGNMENT <= got; i += ST_INDEX_ALIGNMENT)
            if (st_part_is_record(bytes + i)) return 0;
    }
    return 1;
}

/* What was found behind the last whole part. */
static st_status check_end(const loading *of, st_part_finding found) {
    if (of->count == 0 && (of->shape.dtype != 0 || found != ST_PART_UNFINISHED))
        return st_fail(ST_E_FORMAT, "%s: is truncated or damaged in its first part; use another copy of it", of->name);
    if (is_left_by_crash(of->source, of->end, found)) return ST_OK;
    return st_fail(ST_E_FORMAT, "%s: is damaged after byte %lld; use another copy, or truncate it there to recover what was saved before",
                   of->name, (long long)of->end);
}

static st_status fail_damaged(const char *name, int64_t at, const st_part_view *part) {
    return st_fail(ST_E_FORMAT, "%s: is damaged between bytes %lld and %lld", name, (long long)at, (long long)(at + part->record.size));
}

st_status st_index_verify_mapping(const st_index_state *state) {
    const st_index_mapping *mapping = mapping_of(state);
    st_index_header header;
    if (mapping == NULL) return ST_OK;
    const char *name = mapping->source.name;
    const st_status status = st_index_header_read(name, mapping->bytes, mapping->end, &header);
    if (status != ST_OK) return status;
    uint64_t check = header.check;
    for (int64_t at = (int64_t)sizeof header; at < mapping->end;) {
        st_part_view part;
        if (st_part_find(&state->shape, st_file_format_of(&header), mapping->bytes, mapping->end, at, check, &part) != ST_PART_WHOLE)
            return st_fail(ST_E_FORMAT, "%s: is damaged after byte %lld", name, (long long)at);
        if (!st_part_is_sound(&part)) return fail_damaged(name, at, &part);
        check = part.record.check;
        at += part.record.size;
    }
    return ST_OK;
}

static st_status find_parts(loading *of) {
    const char *file = of->mapping->bytes;
    const int64_t size = (int64_t)of->mapping->size;
    int64_t removed = 0;
    for (;; of->count++) {
        void *parts = of->parts;
        const st_status status = st_grow(of->host, &parts, &of->parts_bytes, ((size_t)of->count + 1) * sizeof *of->parts);
        of->parts = parts;
        if (status != ST_OK) return status;
        placed_part *part = &of->parts[of->count];
        const st_part_finding found = st_part_find(&of->shape, of->format, file, size, of->end, of->check, &part->view);
        if (found != ST_PART_WHOLE) return check_end(of, found);
        /* Only a part that stays mapped can be verified later. */
        const int stays_mapped = is_large(of, &part->view) && part->view.head.rows > 0;
        if ((of->is_checked || !stays_mapped) && !st_part_is_sound(&part->view)) return fail_damaged(of->name, of->end, &part->view);
        part->removed = removed += part->view.head.removed;
        of->rows += part->view.head.rows;
        of->check = part->view.record.check;
        of->end += part->view.record.size;
    }
}

/* A part as a block, which can't be written to. */
static st_index_block describe(const loading *of, const st_part_view *part) {
    char *const bytes = of->mapping->bytes;
    const char *const file = bytes;
    st_index_block block = {.room = part->head.rows,
                            .text_room = (size_t)part->head.text_bytes,
                            .text_used = (size_t)part->head.text_bytes,
                            .vectors = bytes + (part->vectors - file),
                            .ids = (int64_t *)(void *)(bytes + ((const char *)part->ids - file)),
                            .text = bytes + (part->text - file)};
    if (part->squares != NULL) block.squares = (double *)(void *)(bytes + ((const char *)part->squares - file));
    if (part->places != NULL) block.places = (uint64_t *)(void *)(bytes + ((const char *)part->places - file));
    if (part->codes != NULL && of->shape.wants_codes)
        block.codes = (st_index_codes){.rows = (uint8_t *)bytes + ((const char *)part->codes - file),
                                       .starts = (int64_t *)(void *)(bytes + ((const char *)part->starts - file)),
                                       .centers = (float *)(void *)(bytes + ((const char *)part->centers - file)),
                                       .run_room = part->head.runs,
                                       .runs = part->head.runs};
    return block;
}

/* ---- the state -------------------------------------------------------------------------------------------------------------------- */

static st_status add_large(const loading *of, placed_part *part, st_index_state *state) {
    const st_status status = watch_part(of->source, &part->view, of->mapping);
    if (status != ST_OK) return status;
    st_index_block *block = st_allocate(of->host, sizeof *block);
    if (block == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to open it", of->name);
    *block = describe(of, &part->view);
    block->holders = 1;
    block->memory = block;
    block->bytes = sizeof *block;
    block->mapping = of->mapping;
    atomic_fetch_add(&of->mapping->holders, 1);
    part->place = (st_index_place){state->span_count, 0};
    state->spans[state->span_count++] = (st_index_span){.block = block, .first = state->rows, .count = part->view.head.rows};
    state->rows += part->view.head.rows;
    return ST_OK;
}

/* Copies the small parts from `first` to before `end` to one block. */
static st_status add_small(const loading *of, int32_t first, int32_t end, st_index_state *state) {
    st_row_shape stored = of->shape;
    int64_t rows = 0, runs = 0;
    size_t text = 0;
    st_index_block *block;
    for (int32_t i = first; i < end; i++) {
        rows += of->parts[i].view.head.rows;
        runs += of->parts[i].view.head.runs;
        text += (size_t)of->parts[i].view.head.text_bytes;
    }
    if (rows == 0) return ST_OK;
    if (!of->format.has_codes) stored.wants_codes = 0; /* loading computes none */
    const st_status status = st_index_block_create(of->host, &stored, rows, text, runs, &block);
    if (status != ST_OK) return status;
    int64_t to = 0;
    for (int32_t i = first; i < end; i++) {
        const st_index_block source = describe(of, &of->parts[i].view);
        st_index_block_copy(&of->shape, &source, 0, source.room, block, to);
        of->parts[i].place = (st_index_place){state->span_count, to};
        to += source.room;
    }
    state->spans[state->span_count++] = (st_index_span){.block = block, .first = state->rows, .count = rows};
    state->rows += rows;
    return ST_OK;
}

/* Where ids ascend none comes twice, and each is found without a look at the others. */
static st_status mark_ascending(const loading *of, st_index_state *state) {
    st_index_place place = {0, 0};
    for (int32_t part = 0; part < of->count; part++)
        for (int64_t i = 0; i < of->parts[part].view.head.removed; i++) {
            if (!st_index_find_id(state, of->parts[part].view.removed[i], &place)) continue;
            const st_status status = st_index_block_need_marks(of->host, state->spans[place.span].block);
            if (status != ST_OK) return status;
            st_index_mark(state, place);
        }
    return ST_OK;
}

/* Marks what later parts remove. An id may come again after it was removed. */
static st_status mark_removed(const loading *of, st_index_state *state) {
    const int64_t removed = of->count == 0 ? 0 : of->parts[of->count - 1].removed;
    st_key_table *table;
    if (removed == 0) return ST_OK;
    if (state->ascends) return mark_ascending(of, state);
    st_status status = st_key_table_create(of->host, removed, &table);
    if (status != ST_OK) return status;
    for (int64_t part = 0, number = 0; part < of->count; part++)
        for (int64_t i = 0; i < of->parts[part].view.head.removed; i++)
            st_key_table_add(table, (uint64_t)of->parts[part].view.removed[i], number++);
    for (int32_t part = 0; part < of->count && status == ST_OK; part++) {
        st_index_place place = of->parts[part].place;
        for (int64_t row = 0; row < of->parts[part].view.head.rows && status == ST_OK; row++, place.at++) {
            st_index_block *block = state->spans[place.span].block;
            if (st_key_table_newest(table, (uint64_t)block->ids[place.at]) < of->parts[part].removed) continue;
            status = st_index_block_need_marks(of->host, block);
            if (status == ST_OK) st_index_mark(state, place);
        }
    }
    st_key_table_release(of->host, table);
    return status;
}

static st_status build(const loading *of, st_index_state **state) {
    st_index_state *made = *state = st_index_state_make(of->host, of->count);
    st_status status = made == NULL ? ST_E_MEMORY : ST_OK;
    if (made == NULL) return status;
    made->shape = of->shape;
    made->change = 1; /* marks are of some change */
    made->ascends = of->shape.has_names || of->count == 0 || of->parts[of->count - 1].view.head.ascends != 0;
    made->next_id = of->count == 0 ? 0 : of->parts[of->count - 1].view.head.next_id;
    for (int32_t i = 0, end; i < of->count && status == ST_OK; i = end) {
        for (end = i; end < of->count && !is_large(of, &of->parts[end].view); end++) continue;
        if (end > i)
            status = add_small(of, i, end, made);
        else if (of->parts[end++].view.head.rows > 0)
            status = add_large(of, &of->parts[i], made);
    }
    if (status == ST_OK) status = mark_removed(of, made);
    if (status != ST_OK) st_index_state_release(of->host, made);
    return status;
}

/* ---- opening ---------------------------------------------------------------------------------------------------------------------- */

st_status st_index_keep_path(const st_host *host, const char *path, st_index_file *file) {
    char whole[PATH_MAX], name[ST_SHOWN_PATH_BYTES];
    const char *kept = realpath(path, whole) == NULL ? path : whole;
    file->path_bytes = strlen(kept) + 1;
    file->path = st_allocate(host, file->path_bytes);
    if (file->path == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to open it", st_show_path(name, path));
    memcpy(file->path, kept, file->path_bytes);
    return ST_OK;
}

static st_status load_source(loading *of, int wants_codes, st_index_state **state, st_index_file *file) {
    st_index_header header;
    st_status status = map_file(of->host, of->source, &of->mapping);
    if (status == ST_OK) status = st_index_header_read(of->name, of->mapping->bytes, (int64_t)of->mapping->size, &header);
    if (status != ST_OK) return status;
    of->shape = st_row_shape_of(&header);
    of->shape.wants_codes = wants_codes;
    file->format = of->format = st_file_format_of(&header);
    of->check = header.check;
    of->end = (int64_t)sizeof header;
    status = find_parts(of);
    if (status == ST_OK) status = build(of, state);
    if (status != ST_OK) return status;
    file->end = of->end;
    file->check = of->check;
    file->rows = file->known = of->rows;
    file->gone = (*state)->gone;
    return ST_OK;
}

st_status st_index_load(const st_host *host, const st_index_options *options, int64_t large, st_index_state **state, st_index_file *file) {
    const char *path = options->path;
    loading of = {.host = host, .is_checked = options->checks, .large = large};
    st_source source;
    *file = (st_index_file){.path = NULL};
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
    return st_fail(ST_E_UNSUPPORTED, "index files are little-endian, and are not supported on this big-endian processor");
#endif
    st_status status = st_source_open_file(path, &source);
    if (status != ST_OK) return status;
    of.name = source.name;
    of.source = &source;
    status = st_index_keep_path(host, path, file);
    if (status == ST_OK) status = load_source(&of, !options->no_first_pass, state, file);
    st_source_close(&source);
    st_index_mapping_release(host, of.mapping);
    st_release(host, of.parts, of.parts_bytes);
    if (status != ST_OK) st_index_file_forget(host, file);
    return status;
}

int st_index_goes_on(const st_host *host, const st_row_shape *shape, int opened, int64_t size, const st_index_file *file) {
    const st_source source = {.file = opened, .seekable = 1, .size = size};
    st_index_mapping *mapping;
    st_part_view part;
    /* Where that can't be seen, the answer is the careful one. */
    const int goes_on =
        map_file(host, &source, &mapping) != ST_OK ||
        !is_left_by_crash(&source, file->end, st_part_find(shape, file->format, mapping->bytes, size, file->end, file->check, &part));
    st_index_mapping_release(host, mapping);
    return goes_on;
}

void st_index_file_forget(const st_host *host, st_index_file *file) {
    st_release(host, file->path, file->path_bytes);
    st_release(host, file->dropped, file->dropped_bytes);
    *file = (st_index_file){.path = NULL};
}
