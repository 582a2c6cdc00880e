/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_write.c - see index_write.h. It calls no operating system function. */
#include "index/index_write.h"

#include <string.h>

#include "base/fail.h"
#include "base/hash64.h"
#include "base/memory.h"

/*
 * Bytes that are written at once, to a multiple of as many in the file: Linux keeps them as one large page then, and maps it as one.
 * Without that the first search of a mapped file takes half as long again as others.
 */
enum { BUFFER = 1 << 21 };

/* ---- bytes ------------------------------------------------------------------------------------------------------------------------ */

/* Writes a part through a buffer, and hashes what goes by. After a failure it does nothing. */
typedef struct part_writer {
    const st_index_sink *sink;
    int64_t at; /* where the buffer goes */
    st_hash64 hash;
    st_status status;
    size_t used;
    char *buffer; /* followed by the scratch space for codes */
} part_writer;

static void flush(part_writer *writer) {
    if (writer->status == ST_OK) writer->status = writer->sink->write(writer->sink->user, writer->at, writer->buffer, writer->used);
    writer->at += (int64_t)writer->used;
    writer->used = 0;
}

static void put(part_writer *writer, const void *bytes, size_t count) {
    const char *from = bytes;
    while (count > 0 && writer->status == ST_OK) {
        const size_t capacity = BUFFER - (size_t)(writer->at % BUFFER),
                     now = count < capacity - writer->used ? count : capacity - writer->used;
        memcpy(writer->buffer + writer->used, from, now);
        writer->used += now;
        from += now;
        count -= now;
        if (writer->used < capacity) continue;
        st_hash64_add(&writer->hash, writer->buffer, capacity);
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
    int64_t at, count;
} row_run;

/* The next rows from *row on that are there; *row moves behind them. 0: none is left. */
static int next_run(const st_index_state *state, int64_t *row, row_run *run) {
    for (; *row < state->rows; (*row)++) {
        st_index_place place = st_index_place_of(state, *row);
        const st_index_span *span = &state->spans[place.span];
        if (st_index_is_gone(state, place)) continue;
        *run = (row_run){.block = span->block, .at = place.at};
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

/* What goes into a part: the live rows from `first` on, in runs of codes with a center each. */
typedef struct part_plan {
    const st_index_state *state;
    int64_t first;
    int has_codes, recodes;
    st_part_head head;
    int64_t *starts;
    float *centers;
    size_t starts_bytes, centers_bytes;
} part_plan;

/* Plans a part that continues a file, except for its runs. */
static part_plan plan_part(const st_index_state *state, const st_index_file *file, int recodes) {
    part_plan plan = {
        .state = state,
        .first = file->known,
        .has_codes = file->format.has_codes,
        .recodes = recodes,
        .head = {.removed = file->dropped_count, .next_id = state->next_id, .ascends = state->ascends, .before = file->check}};
    row_run run;
    for (int64_t row = plan.first; next_run(state, &row, &run);) {
        plan.head.rows += run.count;
        plan.recodes |= run.block->codes.rows == NULL;
        for (int64_t i = 0; i < run.count && state->shape.has_names; i++)
            plan.head.text_bytes += (int64_t)strlen(st_index_block_name(run.block, run.at + i)) + 1;
    }
    return plan;
}

int64_t st_index_count_unsaved(const st_index_state *state, const st_index_file *file, int *are_storable) {
    row_run run;
    int64_t count = 0;
    if (are_storable != NULL) *are_storable = 1;
    for (int64_t row = file->known; next_run(state, &row, &run); count += run.count)
        for (int64_t i = 0; i < run.count && are_storable != NULL; i++)
            if (!st_version_has_id(file->format.version, run.block->ids[run.at + i])) *are_storable = 0;
    return count;
}

/* ---- codes ------------------------------------------------------------------------------------------------------------------------ */

/* When codes are computed, a center is chosen for this many rows at a time. */
enum { WINDOW = 4096 };

/* Scratch space for that. It is followed by a center, and later holds a code. */
typedef struct code_window {
    double squares[WINDOW];
    const char *rows[WINDOW];
} code_window;

static size_t scratch_size(const st_row_shape *shape) { return sizeof(code_window) + (size_t)shape->cols * sizeof(float); }

static const float *last_center(const part_plan *plan) {
    return plan->head.runs == 0 ? NULL : plan->centers + (plan->head.runs - 1) * plan->state->shape.cols;
}

/* Starts a run at a row of the part, unless the last one has this center. */
static st_status use_center(const st_host *host, part_plan *plan, int64_t row, const float *center) {
    const size_t cols = (size_t)plan->state->shape.cols, runs = (size_t)plan->head.runs;
    void *starts = plan->starts, *centers = plan->centers;
    if (runs > 0 && st_code_same_center(cols, last_center(plan), center)) return ST_OK;
    st_status status = st_grow(host, &starts, &plan->starts_bytes, (runs + 1) * sizeof *plan->starts);
    if (status == ST_OK) status = st_grow(host, &centers, &plan->centers_bytes, (runs + 1) * cols * sizeof *center);
    plan->starts = starts;
    plan->centers = centers;
    if (status != ST_OK) return status;
    plan->starts[runs] = row;
    memcpy(plan->centers + runs * cols, center, cols * sizeof *center);
    plan->head.runs++;
    return ST_OK;
}

static st_status keep_centers(const st_host *host, part_plan *plan) {
    st_status status = ST_OK;
    row_run run;
    int64_t done = 0;
    for (int64_t next = plan->first; status == ST_OK && next_run(plan->state, &next, &run);)
        for (int64_t row = run.at, end; row < run.at + run.count && status == ST_OK; done += end - row, row = end) {
            end = run.at + run.count;
            status = use_center(host, plan, done, st_index_center_at(&plan->state->shape, run.block, row, &end));
        }
    return status;
}

static st_status choose_centers(const st_host *host, part_plan *plan, code_window *window) {
    const st_row_shape *shape = &plan->state->shape;
    const st_code_source source = {shape->dtype, shape->metric, (size_t)shape->cols, NULL, window->squares, window->rows};
    float *mean = (float *)(void *)(window + 1);
    st_status status = ST_OK;
    row_run run;
    int64_t done = 0, count = 0;
    for (int64_t next = plan->first; status == ST_OK && next_run(plan->state, &next, &run);)
        for (int64_t row = run.at; row < run.at + run.count && status == ST_OK; row++) {
            window->rows[count] = st_index_vector(shape, run.block, row);
            if (run.block->squares != NULL) window->squares[count] = run.block->squares[row];
            if (++count < WINDOW && done + count < plan->head.rows) continue;
            if (st_code_center(&source, 0, count, last_center(plan), mean)) status = use_center(host, plan, done, mean);
            done += count;
            count = 0;
        }
    return status;
}

static void put_codes(part_writer *writer, const part_plan *plan, uint8_t *code) {
    const st_row_shape *shape = &plan->state->shape;
    const size_t size = st_code_size((size_t)shape->cols);
    row_run run;
    int64_t done = 0, center = 0;
    for (int64_t next = plan->first; next_run(plan->state, &next, &run);) {
        const st_code_source source = st_index_code_source(shape, run.block);
        if (!plan->recodes) put(writer, run.block->codes.rows + (size_t)run.at * size, (size_t)run.count * size);
        for (int64_t row = run.at; plan->recodes && row < run.at + run.count && writer->status == ST_OK; row++, done++) {
            if (center + 1 < plan->head.runs && plan->starts[center + 1] == done) center++;
            st_code_row(&source, row, plan->centers + center * shape->cols, code);
            put(writer, code, size);
        }
    }
    align(writer);
    put(writer, plan->starts, (size_t)plan->head.runs * sizeof *plan->starts);
    align(writer);
    put(writer, plan->centers, (size_t)(plan->head.runs * shape->cols) * sizeof *plan->centers);
    align(writer);
}

/* ---- the sections of a part ------------------------------------------------------------------------------------------------------- */

static void put_rows(part_writer *writer, const part_plan *plan) {
    const size_t size = plan->state->shape.row_bytes;
    row_run run;
    for (int64_t row = plan->first; next_run(plan->state, &row, &run);) {
        const int64_t step = run.block->table != NULL ? 1 : run.count;
        for (int64_t i = 0; i < run.count; i += step)
            put(writer, st_index_vector(&plan->state->shape, run.block, run.at + i), (size_t)step * size);
    }
    align(writer);
    for (int64_t row = plan->first; plan->state->shape.metric == ST_NEAREST_COSINE && next_run(plan->state, &row, &run);)
        put(writer, run.block->squares + run.at, (size_t)run.count * sizeof *run.block->squares);
    align(writer);
    for (int64_t row = plan->first; next_run(plan->state, &row, &run);)
        put(writer, run.block->ids + run.at, (size_t)run.count * sizeof *run.block->ids);
    align(writer);
    if (plan->state->shape.has_names) put_names(writer, plan->state, plan->first);
}

static int is_first_part(const st_index_file *file) { return file->end == (int64_t)sizeof(st_index_header); }

static st_save_stamp own_stamp(const st_index_sink *sink) {
    return sink->stamp_count > 0 ? sink->stamps[sink->stamp_count - 1] : (st_save_stamp){0};
}

static void put_stamps(part_writer *writer) {
    for (int64_t i = 0; i < writer->sink->stamp_count; i++) {
        const st_save_stamp stamp = writer->sink->stamps[i];
        const uint64_t pair[2] = {(uint64_t)stamp.writer, 0 - stamp.number};
        put(writer, pair, sizeof pair);
    }
}

/* Writes a part whose head is sealed, and returns its record. */
static st_part_record put_part(part_writer *writer, const part_plan *plan, const st_index_file *file) {
    const st_index_sink *sink = writer->sink;
    const int64_t begin = writer->at;
    st_part_record record = {.head = plan->head.check};
    st_hash64_begin(&writer->hash, 0);
    put(writer, &plan->head, sizeof plan->head);
    put_rows(writer, plan);
    if (is_first_part(file)) {
        record.earlier = file->format.history;
        put_stamps(writer);
    } else {
        record.writer = own_stamp(sink).writer;
        put(writer, file->dropped, (size_t)plan->head.removed * sizeof *file->dropped);
    }
    align(writer);
    if (plan->has_codes) put_codes(writer, plan, (uint8_t *)writer->buffer + BUFFER);
    record.body = st_hash64_end(&writer->hash, writer->buffer, writer->used);
    flush(writer);
    record.size = writer->at + (int64_t)sizeof record - begin;
    st_part_record_seal(&record);
    if (writer->status == ST_OK && sink->sync != NULL) writer->status = sink->sync(sink->user);
    if (writer->status == ST_OK) writer->status = sink->write(sink->user, writer->at, &record, sizeof record);
    if (writer->status == ST_OK && sink->sync != NULL) writer->status = sink->sync(sink->user);
    return record;
}

static st_status write_part(const st_host *host, const st_index_state *state, int recodes, const st_index_sink *sink, st_index_file *file) {
    part_plan plan = plan_part(state, file, recodes);
    if (is_first_part(file)) plan.head.removed = 2 * sink->stamp_count;
    const size_t bytes = BUFFER + (plan.has_codes ? scratch_size(&state->shape) : 0);
    part_writer writer = {.sink = sink, .at = file->end, .buffer = st_allocate(host, bytes)};
    if (writer.buffer == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to write it", sink->name);
    if (plan.has_codes)
        writer.status =
            plan.recodes ? choose_centers(host, &plan, (code_window *)(void *)(writer.buffer + BUFFER)) : keep_centers(host, &plan);
    if (writer.status == ST_OK) {
        st_part_head_seal(&plan.head);
        const st_part_record record = put_part(&writer, &plan, file);
        if (writer.status == ST_OK) st_index_file_add_part(file, &plan.head, &record);
        file->failed_check = writer.status == ST_OK ? 0 : record.check;
        file->failed_stamp = own_stamp(sink);
    }
    st_release(host, plan.starts, plan.starts_bytes);
    st_release(host, plan.centers, plan.centers_bytes);
    st_release(host, writer.buffer, bytes);
    if (writer.status != ST_OK) return writer.status;
    file->known = state->rows;
    file->dropped_count = 0;
    st_index_file_drop_base(host, file);
    return ST_OK;
}

st_status st_index_write_changes(const st_host *host, const st_index_state *state, const st_index_sink *sink, st_index_file *file) {
    return write_part(host, state, 0, sink, file);
}

st_status st_index_write_file(const st_host *host, const st_index_state *state, st_file_format format, int recodes,
                              const st_index_sink *sink, st_index_file *file) {
    const st_index_header header = st_index_header_of(&state->shape, format);
    recodes |= state->gone > 0 || state->compactions > 0; /* a center may be a copy of a removed vector */
    *file = (st_index_file){.format = format, .end = (int64_t)sizeof header, .check = header.check};
    const st_status status = sink->write(sink->user, 0, &header, sizeof header);
    return status == ST_OK && state->shape.dtype != 0 ? write_part(host, state, recodes, sink, file) : status;
}
