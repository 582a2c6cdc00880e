/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_load.c - builds a state from the bytes of an index file. It calls no operating system function.
 *
 * A large part becomes a block that points into the mapping, so the time to open does not depend on its size. Consecutive small parts are
 * verified and become one scattered block: their vectors stay in the mapping, and the rest is copied, so that a search scans their codes in
 * one piece. If the small parts together are smaller than a large one, their vectors are copied too.
 */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "index/index_format.h"

/* The rows of a scattered block must have 31-bit numbers. */
enum { MAX_SCATTERED_ROWS = 1 << 30 };

/* A part, and where its vectors came to be. */
typedef struct placed_part {
    st_part_view view;
    int64_t removed; /* ids that this part and those before remove */
    int32_t runs;    /* of its codes, without one that continues the last run of the parts before */
    st_index_place place;
} placed_part;

typedef struct loading {
    const st_host *host;
    const char *name;
    st_index_mapping *mapping;
    st_file_reader reader; /* for what is not settled */
    st_index_file *file;   /* knows the parts that were found so far */
    int is_checked;
    int64_t large;       /* bytes of a part that gets a block of its own */
    int64_t small_bytes; /* of all other parts */
    st_row_shape shape;
    const float *center; /* of the last run so far */
    placed_part *parts;
    size_t parts_bytes;
    int32_t count;
} loading;

/* ---- the file in memory ----------------------------------------------------------------------------------------------------------- */

void st_index_mapping_release(const st_host *host, st_index_mapping *mapping) {
    if (mapping != NULL && atomic_fetch_sub(&mapping->holders, 1) == 1) mapping->close(host, mapping);
}

static int read_mapping(const void *user, int64_t at, void *to, size_t count) {
    const st_index_mapping *mapping = user;
    size_t got = 0;
    if (mapping->read == NULL) {
        memcpy(to, mapping->bytes + at, count);
        return 1;
    }
    memset(to, 0, count);
    return mapping->read(&mapping->source, at, to, count, -1, &got) == ST_OK;
}

/* Has the mapping watch its file up to the end of a part. */
static void watch_part(const st_part_view *part, st_index_mapping *mapping) {
    mapping->end = part->begin - mapping->bytes + part->record.size;
    mapping->check = part->record.check;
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
    if (mapping == NULL || mapping->read == NULL) return ST_OK;
    const st_status status = mapping->read(&mapping->source, mapping->end - (int64_t)sizeof check, &check, sizeof check, -1, &got);
    if (status != ST_OK || (got == sizeof check && check == mapping->check)) return status;
    return st_fail(ST_E_STATE, "%s: was truncated or overwritten since it was loaded; load it again, and replace such a file by a rename",
                   mapping->source.name);
}

/* ---- parts ------------------------------------------------------------------------------------------------------------------------ */

static int is_large(const loading *of, const st_part_view *part) { return part->record.size >= of->large; }

/* What was found behind the last whole part. */
static st_status check_end(const loading *of, st_part_finding found) {
    if (of->count == 0 && (of->shape.dtype != 0 || found != ST_PART_UNFINISHED))
        return st_fail(ST_E_FORMAT, "%s: is truncated or damaged in its first part; use another copy of it", of->name);
    if (st_part_is_left_by_crash(&of->reader, of->file->end, found)) return ST_OK;
    return st_fail(ST_E_FORMAT, "%s: is damaged after byte %lld; use another copy, or truncate it there to recover what was saved before",
                   of->name, (long long)of->file->end);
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

/* The next writer may cut off an unfinished part at any time, so the mapping is read only where a part is known to be complete. */
static st_part_finding find_next_part(const loading *of, st_part_view *part) {
    const st_index_mapping *mapping = of->mapping;
    const st_index_file *file = of->file;
    if (mapping->read != NULL && file->end >= mapping->settled) {
        const st_part_finding found = st_part_find_frame(&of->shape, file->format, &of->reader, file->end, file->check, part);
        if (found != ST_PART_WHOLE) return found;
    }
    return st_part_find(&of->shape, file->format, mapping->bytes, of->reader.size, file->end, file->check, part);
}

static void count_runs(loading *of, placed_part *part) {
    const st_part_view *view = &part->view;
    part->runs = view->head.runs;
    if (part->runs == 0 || is_large(of, view) || !of->shape.wants_codes) return;
    if (of->center != NULL && st_code_same_center((size_t)of->shape.cols, of->center, view->centers)) part->runs--;
    of->center = view->centers + (view->head.runs - 1) * of->shape.cols;
}

/* Small parts are too short for the processor to detect a stream. Addresses after the mapping are harmless. */
static void prefetch(const void *base, int64_t offset, int64_t count) {
    enum { MAX_BYTES = 8192 };
    for (int64_t at = 0; at < count && at < MAX_BYTES; at += ST_INDEX_ALIGNMENT)
        __builtin_prefetch((const void *)((uintptr_t)base + (uintptr_t)(offset + at))); /* NOLINT(performance-no-int-to-ptr) */
}

/* Lists the stamps of the part that was just added. Those of the first part are then hidden from the code that removes ids. */
static st_status take_stamps(const loading *of, st_part_view *part) {
    st_stamp_list *list = &of->file->stamps;
    if (of->count > 0) return st_stamp_list_add(of->host, list, st_appended_stamp(of->file, &part->record));
    st_status status = ST_OK;
    for (int64_t i = 0; i + 1 < part->head.removed && status == ST_OK; i += 2)
        status = st_stamp_list_add(of->host, list, (st_save_stamp){part->removed[i], 0 - (uint64_t)part->removed[i + 1]});
    part->head.removed = 0;
    return status;
}

static st_status find_parts(loading *of) {
    for (;; of->count++) {
        void *parts = of->parts;
        st_status status = st_grow(of->host, &parts, &of->parts_bytes, ((size_t)of->count + 1) * sizeof *of->parts);
        of->parts = parts;
        if (status != ST_OK) return status;
        placed_part *part = &of->parts[of->count];
        const st_part_finding found = find_next_part(of, &part->view);
        if (found != ST_PART_WHOLE) return check_end(of, found);
        prefetch(part->view.begin, part->view.record.size, part->view.record.size); /* the next part is probably like this one */
        const int is_lazy = !of->is_checked && is_large(of, &part->view) && part->view.head.rows > 0;
        if (!is_lazy && !st_part_is_sound(&part->view)) return fail_damaged(of->name, of->file->end, &part->view);
        if (!is_large(of, &part->view)) of->small_bytes += part->view.record.size;
        count_runs(of, part);
        st_index_file_add_part(of->file, &part->view.head, &part->view.record);
        status = take_stamps(of, &part->view);
        if (status != ST_OK) return status;
        part->removed = of->file->gone;
    }
}

static st_index_block describe(const loading *of, const st_part_view *part) {
    return st_part_block(&of->shape, part, of->mapping->bytes + (part->begin - of->mapping->bytes));
}

/* ---- the state -------------------------------------------------------------------------------------------------------------------- */

static st_status add_large(const loading *of, placed_part *part, st_index_state *state) {
    st_index_block *block = st_allocate(of->host, sizeof *block);
    if (block == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to open it", of->name);
    watch_part(&part->view, of->mapping);
    *block = describe(of, &part->view);
    block->holders = 1;
    block->bytes = sizeof *block;
    block->mapping = of->mapping;
    atomic_fetch_add(&of->mapping->holders, 1);
    part->place = (st_index_place){state->span_count, 0};
    state->spans[state->span_count++] = (st_index_span){.block = block, .first = state->rows, .count = part->view.head.rows};
    state->rows += part->view.head.rows;
    return ST_OK;
}

/* Makes one block of the small parts from `first` on, and sets *end to the part after them. */
static st_status add_small(const loading *of, int32_t first, int32_t *end, st_index_state *state) {
    st_row_shape stored = of->shape;
    int64_t rows = 0, runs = 1;
    size_t text = 0;
    st_index_block *block;
    for (*end = first; *end < of->count && !is_large(of, &of->parts[*end].view) && rows < MAX_SCATTERED_ROWS; ++*end) {
        rows += of->parts[*end].view.head.rows;
        runs += of->parts[*end].runs;
        text += (size_t)of->parts[*end].view.head.text_bytes;
    }
    if (rows == 0) return ST_OK;
    if (!of->file->format.has_codes) stored.wants_codes = 0; /* loading computes none */
    st_index_mapping *mapping = of->small_bytes < of->large ? NULL : of->mapping;
    const st_status status = st_index_block_create(of->host, &stored, rows, text, runs, mapping, &block);
    if (status != ST_OK) return status;
    if (block->mapping != NULL) watch_part(&of->parts[*end - 1].view, of->mapping);
    int64_t to = 0;
    for (int32_t i = first; i < *end; i++) {
        const st_part_view *ahead = &of->parts[*end - i > 4 ? i + 4 : i].view;
        const char *copied = ahead->squares != NULL ? (const char *)ahead->squares : (const char *)ahead->ids;
        prefetch(copied, 0, (const char *)ahead->starts - copied);
        st_index_block source = describe(of, &of->parts[i].view);
        /* Two centers at one address need no second comparison. */
        if (of->parts[i].runs == 0 && block->codes.runs > 0)
            source.codes.centers = block->codes.centers + (block->codes.runs - 1) * stored.cols;
        if (source.room > 0) st_index_block_copy(&of->shape, &source, 0, source.room, block, to);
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
        end = i + 1;
        if (!is_large(of, &of->parts[i].view))
            status = add_small(of, i, &end, made);
        else if (of->parts[i].view.head.rows > 0)
            status = add_large(of, &of->parts[i], made);
    }
    if (status == ST_OK) status = mark_removed(of, made);
    if (status != ST_OK) st_index_state_release(of->host, made);
    return status;
}

st_status st_index_parse(const st_host *host, st_index_mapping *mapping, const st_index_options *options, int64_t large,
                         st_index_state **state, st_index_file *file) {
    const int64_t size = (int64_t)mapping->size;
    loading of = {.host = host,
                  .name = mapping->source.name,
                  .mapping = mapping,
                  .reader = {read_mapping, mapping, size},
                  .file = file,
                  .is_checked = options->checks,
                  .large = large};
    st_index_header header;
    *file = (st_index_file){0};
    st_status status = st_index_header_read(of.name, mapping->bytes, size, &header);
    if (status != ST_OK) return status;
    of.shape = st_row_shape_of(&header);
    of.shape.wants_codes = !options->no_first_pass;
    *file = (st_index_file){.format = st_file_format_of(&header), .end = (int64_t)sizeof header, .check = header.check};
    status = find_parts(&of);
    if (status == ST_OK) status = build(&of, state);
    st_release(host, of.parts, of.parts_bytes);
    if (status != ST_OK) {
        st_index_file_forget(host, file);
        return status;
    }
    file->known = file->rows;
    file->gone = (*state)->gone;
    return ST_OK;
}

void st_index_file_drop_base(const st_host *host, st_index_file *file) {
    st_index_state_release(host, file->base);
    file->base = NULL;
}

void st_index_file_forget(const st_host *host, st_index_file *file) {
    st_index_file_drop_base(host, file);
    st_release(host, file->path.name, file->path.bytes);
    st_release(host, file->dropped, file->dropped_bytes);
    st_release(host, file->stamps.stamps, file->stamps.bytes);
    *file = (st_index_file){0};
}
