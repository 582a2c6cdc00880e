/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_save.c - saves an index by appending a part. It writes a new file instead if there is none, or if a quarter of the old rows are
 * removed. Existing mappings of the old file stay valid. An appended part has the format of its file, and a new file has the latest.
 */
#define _GNU_SOURCE /* ftruncate and fsync under -std=c17 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "index/index_format.h"
#include "io/lock_file.h"
#include "io/system_error.h"
#include "io/whole_file.h"

/*
 * Bytes that are written at once, to a multiple of as many in the file: Linux keeps them as one large page then, and maps it as one.
 * Without that the first search of a mapped file takes half as long again as others.
 */
enum { BUFFER = 1 << 21 };

/* ---- bytes ------------------------------------------------------------------------------------------------------------------------ */

/* Writes a part through a buffer, and hashes what goes by. After a failure it does nothing. */
typedef struct part_writer {
    const st_whole_file *whole;
    int64_t at; /* where the buffer goes */
    st_hash64 hash;
    st_status status;
    size_t used;
    char *buffer; /* followed by the scratch space for codes */
} part_writer;

static void flush(part_writer *writer) {
    if (writer->status == ST_OK) writer->status = st_whole_file_write(writer->whole, writer->at, writer->buffer, writer->used);
    writer->at += (int64_t)writer->used;
    writer->used = 0;
}

static void put(part_writer *writer, const void *bytes, size_t count) {
    const char *from = bytes;
    while (count > 0 && writer->status == ST_OK) {
        const size_t room = BUFFER - (size_t)(writer->at % BUFFER), now = count < room - writer->used ? count : room - writer->used;
        memcpy(writer->buffer + writer->used, from, now);
        writer->used += now;
        from += now;
        count -= now;
        if (writer->used < room) continue;
        st_hash64_add(&writer->hash, writer->buffer, room);
        flush(writer);
    }
}

/* Ends what began at a multiple of the alignment at another one. */
static void align(part_writer *writer) {
    static const char zeros[ST_INDEX_ALIGNMENT];
    put(writer, zeros, (ST_INDEX_ALIGNMENT - writer->used % ST_INDEX_ALIGNMENT) % ST_INDEX_ALIGNMENT);
}

/* ---- a part ----------------------------------------------------------------------------------------------------------------------- */

/* Rows side by side in a block. */
typedef struct row_run {
    const st_index_block *block;
    int32_t span;
    int64_t at, count;
} row_run;

/* The next rows from *row on that are there; *row moves behind them. 0: none is left. */
static int next_run(const st_index_state *state, int64_t *row, row_run *run) {
    for (; *row < state->rows; (*row)++) {
        st_index_place place = st_index_place_of(state, *row);
        const st_index_span *span = &state->spans[place.span];
        if (st_index_is_gone(state, place)) continue;
        *run = (row_run){.block = span->block, .span = place.span, .at = place.at};
        while (place.at < span->count && !st_index_is_gone(state, place)) place.at++;
        run->count = place.at - run->at;
        *row += run->count;
        return 1;
    }
    return 0;
}

static void put_names(part_writer *writer, const st_index_state *state, int64_t first) {
    row_run run;
    uint64_t place = 0;
    for (int64_t row = first; next_run(state, &row, &run);)
        for (int64_t i = 0; i < run.count; i++) {
            put(writer, &place, sizeof place);
            place += strlen(st_index_block_name(run.block, run.at + i)) + 1;
        }
    align(writer);
    for (int64_t row = first; next_run(state, &row, &run);)
        for (int64_t i = 0; i < run.count; i++) {
            const char *name = st_index_block_name(run.block, run.at + i);
            put(writer, name, strlen(name) + 1);
        }
    align(writer);
}

/* What goes into a part: rows from `first` on, and ids that are removed from the parts before. */
typedef struct part_plan {
    const st_index_state *state;
    int64_t first;
    const int64_t *removed;
    st_file_format format;
    st_part_head head;
} part_plan;

/* Plans a part that continues a file with the rows from `first` on. The head gets its runs when it is written. */
static part_plan plan_part(const st_index_state *state, int64_t first, const st_index_file *file) {
    part_plan plan = {
        .state = state,
        .format = file->format,
        .first = first,
        .removed = file->dropped,
        .head = {.removed = file->dropped_count, .next_id = state->next_id, .ascends = state->ascends, .before = file->check}};
    row_run run;
    for (int64_t row = first; next_run(state, &row, &run);) {
        plan.head.rows += run.count;
        for (int64_t i = 0; i < run.count && state->shape.has_names; i++)
            plan.head.text_bytes += (int64_t)strlen(st_index_block_name(run.block, run.at + i)) + 1;
    }
    return plan;
}

/* Whether the format of a part can store its ids. */
static int has_storable_ids(const part_plan *plan) {
    row_run run;
    for (int64_t row = plan->first; next_run(plan->state, &row, &run);)
        for (int64_t i = 0; i < run.count; i++)
            if (!st_version_has_id(plan->format.version, run.block->ids[run.at + i])) return 0;
    return 1;
}

/* ---- codes ------------------------------------------------------------------------------------------------------------------------ */

typedef enum code_section { COUNT_RUNS, CODES, STARTS, CENTERS } code_section;

/* Blocks from a file without codes are encoded as they are written, with one center for this many rows. */
enum { ENCODED_TOGETHER = 1 << 15 };

/* Scratch space for that: a center, the one before it, and a code. */
static size_t scratch_size(const st_row_shape *shape) {
    return 2 * (size_t)shape->cols * sizeof(float) + st_code_size((size_t)shape->cols);
}

/* A walk through the rows of a part, in pieces that have one center. */
typedef struct code_walk {
    const st_index_state *state;
    float *scratch;
    const float *center; /* of the current piece */
    int32_t span;        /* with `group`, the rows that the last computed center is for */
    int64_t group;
} code_walk;

/* Sets the center for the rows of a run from `row` on, and lowers *end to the end of its rows. Returns whether the center changed. */
static int move_center(code_walk *walk, const row_run *run, int64_t row, int64_t *end) {
    const st_row_shape *shape = &walk->state->shape;
    const float *before = walk->center;
    if (run->block->codes.rows != NULL) {
        walk->center = st_index_center_at(shape, run->block, row, end);
    } else {
        const st_code_source source = st_index_code_source(shape, run->block);
        const int64_t group = row / ENCODED_TOGETHER, first = group * ENCODED_TOGETHER, left = walk->state->spans[run->span].count - first;
        const int64_t count = left < ENCODED_TOGETHER ? left : ENCODED_TOGETHER;
        float *mean = before == walk->scratch ? walk->scratch + shape->cols : walk->scratch;
        if (first + count < *end) *end = first + count;
        if ((run->span != walk->span || group != walk->group) && st_code_center(&source, first, count, before, mean)) walk->center = mean;
        walk->span = run->span;
        walk->group = group;
    }
    return before == NULL || !st_code_same_center((size_t)shape->cols, before, walk->center);
}

static void put_codes(part_writer *writer, const code_walk *walk, const st_index_block *block, int64_t row, int64_t end) {
    const st_code_source source = st_index_code_source(&walk->state->shape, block);
    const size_t size = st_code_size(source.cols);
    uint8_t *code = (uint8_t *)(walk->scratch + 2 * source.cols);
    if (block->codes.rows != NULL) put(writer, block->codes.rows + (size_t)row * size, (size_t)(end - row) * size);
    for (; block->codes.rows == NULL && row < end && writer->status == ST_OK; row++) {
        st_code_row(&source, row, walk->center, code);
        put(writer, code, size);
    }
}

/* Writes one section of a part's codes, and returns the number of runs. */
static int32_t put_code_section(part_writer *writer, const part_plan *plan, code_section section) {
    code_walk walk = {.state = plan->state, .scratch = (float *)(void *)(writer->buffer + BUFFER), .span = -1};
    row_run run;
    int64_t written = 0;
    int32_t runs = 0;
    for (int64_t next = plan->first; plan->format.has_codes && next_run(plan->state, &next, &run);)
        for (int64_t row = run.at, end; row < run.at + run.count; written += end - row, row = end) {
            end = run.at + run.count;
            const int is_new = move_center(&walk, &run, row, &end);
            runs += is_new;
            if (section == CODES) put_codes(writer, &walk, run.block, row, end);
            if (section == STARTS && is_new) put(writer, &written, sizeof written);
            if (section == CENTERS && is_new) put(writer, walk.center, (size_t)plan->state->shape.cols * sizeof *walk.center);
        }
    align(writer);
    return runs;
}

/* ---- the sections of a part ------------------------------------------------------------------------------------------------------- */

static void put_rows(part_writer *writer, const part_plan *plan) {
    const size_t size = plan->state->shape.row_bytes;
    row_run run;
    for (int64_t row = plan->first; next_run(plan->state, &row, &run);)
        put(writer, run.block->vectors + (size_t)run.at * size, (size_t)run.count * size);
    align(writer);
    for (int64_t row = plan->first; plan->state->shape.metric == ST_NEAREST_COSINE && next_run(plan->state, &row, &run);)
        put(writer, run.block->squares + run.at, (size_t)run.count * sizeof *run.block->squares);
    align(writer);
    for (int64_t row = plan->first; next_run(plan->state, &row, &run);)
        put(writer, run.block->ids + run.at, (size_t)run.count * sizeof *run.block->ids);
    align(writer);
    if (plan->state->shape.has_names) put_names(writer, plan->state, plan->first);
}

/* Writes a part at byte `at`. is_synced: what is before its record is on the disk before that. *file then knows the part. */
static st_status write_part(const st_host *host, const st_whole_file *whole, const part_plan *plan, int64_t at, int is_synced,
                            st_index_file *file) {
    const size_t bytes = BUFFER + (plan->format.has_codes ? scratch_size(&plan->state->shape) : 0);
    part_writer writer = {.whole = whole, .at = at, .buffer = st_allocate(host, bytes)};
    st_part_head head = plan->head;
    if (writer.buffer == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to write it", whole->name);
    head.runs = put_code_section(&writer, plan, COUNT_RUNS);
    st_part_head_seal(&head);
    st_part_record record = {.head = head.check};
    st_hash64_begin(&writer.hash, 0);
    put(&writer, &head, sizeof head);
    put_rows(&writer, plan);
    put(&writer, plan->removed, (size_t)plan->head.removed * sizeof *plan->removed);
    align(&writer);
    for (code_section section = CODES; section <= CENTERS; section++) (void)put_code_section(&writer, plan, section);
    record.body = st_hash64_end(&writer.hash, writer.buffer, writer.used);
    flush(&writer);
    record.size = writer.at + (int64_t)sizeof record - at;
    st_part_record_seal(&record);
    if (writer.status == ST_OK && is_synced && fsync(whole->file) != 0)
        writer.status = st_fail_system(errno, "%s: cannot flush it to disk", whole->name);
    if (writer.status == ST_OK) writer.status = st_whole_file_write(whole, writer.at, &record, sizeof record);
    if (writer.status == ST_OK && is_synced && fsync(whole->file) != 0)
        writer.status = st_fail_system(errno, "%s: cannot flush it to disk", whole->name);
    st_release(host, writer.buffer, bytes);
    if (writer.status != ST_OK) return writer.status;
    file->end = at + record.size;
    file->check = record.check;
    file->rows += plan->head.rows;
    file->gone += plan->head.removed;
    return ST_OK;
}

/* ---- a whole file ----------------------------------------------------------------------------------------------------------------- */

/* Whether a state has removed rows in a mapped file, or lacks codes that a new file has. */
static int is_outdated(const st_index_state *state) {
    for (int32_t i = 0; i < state->span_count; i++) {
        const st_index_span *span = &state->spans[i];
        if (span->block->mapping != NULL && span->gone > 0) return 1;
        if (span->block->codes.rows == NULL && st_index_has_codes(&state->shape)) return 1;
    }
    return 0;
}

/* Makes a new file the index's own, and loads the index from it if that is an improvement. */
static st_status take_file(st_index *index, const char *path, st_index_file *written) {
    const st_host *host = &index->resources->host;
    st_index_file file;
    st_index_state *state;
    const st_status status = st_index_keep_path(host, path, written);
    if (status != ST_OK) return status;
    const st_index_options options = {.path = path, .no_first_pass = !index->state->shape.wants_codes};
    if (is_outdated(index->state) && st_index_load(host, &options, ST_LARGE_PART, &state, &file) == ST_OK) {
        if (file.check == written->check) {
            state->compactions = index->state->compactions + 1;
            st_index_set_state(index, state);
        } else {
            st_index_state_release(host, state); /* another program was faster to replace it */
        }
        st_index_file_forget(host, &file);
    }
    written->known = index->state->rows;
    st_index_file_forget(host, &index->file);
    index->file = *written;
    return ST_OK;
}

static st_status write_whole(st_index *index, const char *path) {
    const st_host *host = &index->resources->host;
    const st_index_state *state = index->state;
    const st_file_format format = {ST_INDEX_VERSION, st_index_has_codes(&state->shape)};
    const st_index_header header = st_index_header_of(&state->shape, format);
    st_index_file file = {.format = format, .end = (int64_t)sizeof header, .check = header.check};
    st_whole_file whole;
    st_status status = st_whole_file_create(host, path, 1, &whole);
    if (status != ST_OK) return status;
    status = st_whole_file_write(&whole, 0, &header, sizeof header);
    if (status == ST_OK && state->shape.dtype != 0) {
        const part_plan plan = plan_part(state, 0, &file);
        status = write_part(host, &whole, &plan, file.end, 0, &file);
    }
    /* The copy has a new checksum, which must not cover up damage in the file that its rows came from. */
    if (status == ST_OK) status = st_index_verify_mapping(state);
    if (status == ST_OK)
        status = st_whole_file_commit(host, &whole, file.end);
    else
        st_whole_file_discard(host, &whole);
    return status == ST_OK ? take_file(index, path, &file) : status;
}

/* ---- another part ----------------------------------------------------------------------------------------------------------------- */

static st_status fail_changed(const char *name) {
    return st_fail(ST_E_STATE, "%s: another program has changed it since; load it again, or save to another file", name);
}

/* Whether an open file, which nobody else writes to, still ends as the index knows it, but for parts that were not finished. */
static st_status check_unchanged(const st_index *index, int opened, const char *name) {
    const st_index_file *file = &index->file;
    struct stat there, here;
    uint64_t check = 0;
    if (stat(file->path, &there) != 0 || fstat(opened, &here) != 0 || there.st_ino != here.st_ino || there.st_dev != here.st_dev ||
        here.st_size < file->end ||
        pread(opened, &check, sizeof check, (off_t)(file->end - (int64_t)sizeof check)) != (ssize_t)sizeof check || check != file->check)
        return fail_changed(name);
    if (here.st_size == file->end) return ST_OK;
    const int goes_on = st_index_goes_on(&index->resources->host, &index->state->shape, opened, here.st_size, file);
    return goes_on ? fail_changed(name) : ST_OK;
}

static st_status append_part(st_index *index, int opened, const part_plan *plan, const char *name) {
    st_whole_file whole = {.file = opened};
    st_index_file *file = &index->file;
    memcpy(whole.name, name, sizeof whole.name);
    /* An unfinished part is off the disk first: else a crash could leave its bytes in the new one, which looks like damage. */
    if (lseek(opened, 0, SEEK_END) != file->end && (ftruncate(opened, (off_t)file->end) != 0 || fsync(opened) != 0))
        return st_fail_system(errno, "%s: cannot be written to", name);
    const int64_t end = file->end;
    const st_status status = write_part(&index->resources->host, &whole, plan, end, 1, file);
    if (status != ST_OK) {
        (void)!ftruncate(opened, (off_t)end); /* a part without its record does no harm, but takes room */
        return status;
    }
    file->known = index->state->rows;
    file->dropped_count = 0;
    return ST_OK;
}

/* To the index's own file, which is locked. */
static st_status save_again(st_index *index, int opened, const char *name) {
    const st_index_file *file = &index->file;
    const st_status status = check_unchanged(index, opened, name);
    if (status != ST_OK) return status;
    const part_plan plan = plan_part(index->state, file->known, file);
    const int64_t gone = file->gone + plan.head.removed, rows = file->rows + plan.head.rows;
    const int is_bare = file->end == (int64_t)sizeof(st_index_header); /* its header knows no vectors */
    if (plan.head.rows + plan.head.removed == 0 && !is_bare) return ST_OK;
    if (is_bare || gone >= (rows + 3) / 4 || !has_storable_ids(&plan)) return write_whole(index, file->path);
    return append_part(index, opened, &plan, name);
}

/* ---- saving ----------------------------------------------------------------------------------------------------------------------- */

/* Locks a file that is there against others who save to it. -1 in *opened: there is none, or none that must be locked. */
static st_status lock(const char *path, const char *name, int is_own, int *opened) {
    struct stat about;
    *opened = -1;
    if (stat(path, &about) != 0 || !S_ISREG(about.st_mode)) return ST_OK;
    const int taken = st_lock_take(path, opened);
    if (taken < 0 && is_own) return st_fail_system(errno, "%s: cannot be written to", name);
    if (taken != 0) return ST_OK;
    return st_fail(ST_E_STATE, "%s: another program is writing to it; try again", name);
}

static st_status save(st_index *index, const char *path) {
    char whole[PATH_MAX], name[ST_SHOWN_PATH_BYTES];
    const char *own = index->file.path;
    int opened;
    if (path == NULL && own == NULL) return st_fail(ST_E_ARGUMENT, "path: the index has no file yet; name one");
    st_show_path(name, path == NULL ? own : path);
    if (path != NULL && path[0] != '\0' && realpath(path, whole) != NULL) path = whole;
    const int is_own = own != NULL && (path == NULL || strcmp(path, own) == 0);
    if (is_own) path = own;
    st_status status = lock(path, name, is_own, &opened);
    if (status != ST_OK) return status;
    status = is_own && opened >= 0 ? save_again(index, opened, name) : write_whole(index, path);
    st_lock_give(opened);
    return status;
}

st_status st_index_save(st_index *index, const char *path) {
    ST_PLAIN_FLOATS;
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
    return st_fail(ST_E_UNSUPPORTED, "index files are little-endian, and are not supported on this big-endian processor");
#endif
    st_status status = st_index_begin_change(index);
    if (status != ST_OK) return status;
    status = save(index, path);
    st_index_end_change(index);
    return status;
}
