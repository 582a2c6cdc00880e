/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_compact.c - marks the removed rows of an index, and reclaims them by a later compaction. */
#include "base/memory.h"
#include "index/index_state.h"

void st_index_mark(st_index_state *state, st_index_place place) {
    st_index_span *span = &state->spans[place.span];
    atomic_store_explicit(&span->block->marks[place.at], state->change, memory_order_relaxed);
    span->gone++;
    state->gone++;
}

/* ---- what a file has ---------------------------------------------------------------------------------------------------------------- */

st_status st_index_expect_dropped(st_index *index, int64_t count) {
    st_index_file *file = &index->file;
    void *dropped = file->dropped;
    if (file->path.name == NULL) return ST_OK;
    const st_status status =
        st_grow(&index->resources->host, &dropped, &file->dropped_bytes, (size_t)(file->dropped_count + count) * sizeof *file->dropped);
    file->dropped = dropped;
    return status;
}

void st_index_drop(st_index *index, st_index_state *state, st_index_place place) {
    const st_index_span *span = &state->spans[place.span];
    st_index_file *file = &index->file;
    st_index_mark(state, place);
    if (file->path.name == NULL || span->first + place.at >= file->known) return;
    file->dropped[file->dropped_count++] = span->block->ids[place.at];
    if (file->base != NULL) return;
    file->base = st_index_hold_state(index);
    file->base_known = file->known;
}

/* ---- packing ---------------------------------------------------------------------------------------------------------------------- */

/*
 * Copies the rows of a span that are there to row `to` of a block and behind it, run by run. Returns the row after them. *known counts rows
 * before some row, and becomes their number afterwards.
 */
static int64_t pack_span(const st_index_state *state, int32_t number, st_index_block *target, int64_t to, int64_t before, int64_t *known) {
    const st_index_span *span = &state->spans[number];
    for (st_index_place place = {number, 0}; place.at < span->count;) {
        const int64_t first = place.at;
        while (place.at < span->count && !st_index_is_gone(state, place)) place.at++;
        if (place.at > first) st_index_block_copy(&state->shape, span->block, first, place.at - first, target, to);
        to += place.at - first;
        for (; place.at < span->count && st_index_is_gone(state, place); place.at++) *known -= span->first + place.at < before ? 1 : 0;
    }
    return to;
}

/* Appends the rows of neighbouring spans, up to before `end`, as one block. */
static st_status pack_spans(const st_host *host, const st_index_state *state, int32_t first, int32_t end, st_index_state *next,
                            int64_t before, int64_t *known) {
    st_index_block *block = NULL; /* without rows, nothing is copied */
    int64_t rows = 0, runs = 0, to = 0;
    size_t text = 0;
    for (int32_t i = first; i < end; i++) {
        rows += state->spans[i].count - state->spans[i].gone;
        text += state->spans[i].block->text_used;
        runs += state->spans[i].block->codes.runs;
    }
    if (rows > 0) {
        const st_status status = st_index_block_create(host, &next->shape, rows + rows / 4, text, runs, NULL, &block);
        if (status != ST_OK) return status;
        next->spans[next->span_count++] = (st_index_span){.block = block, .first = next->rows, .count = rows};
    }
    for (int32_t i = first; i < end; i++) to = pack_span(state, i, block, to, before, known);
    next->rows += rows;
    return ST_OK;
}

static int64_t count_gone(const st_index_state *state) {
    int64_t gone = 0;
    for (int32_t i = 0; i < state->span_count; i++) gone += state->spans[i].block->mapping == NULL ? state->spans[i].gone : 0;
    return gone;
}

void st_index_compact_rows(st_index *index) {
    const st_host *host = &index->resources->host;
    const st_index_state *state = index->state;
    st_index_state *next;
    int64_t known = index->file.known;
    const int64_t gone = count_gone(state);
    st_status status = ST_OK;
    if (gone == 0 || gone < (state->rows + 3) / 4 || st_index_state_copy(host, state, &next) != ST_OK) return;
    for (int32_t i = 0; i < next->span_count; i++) st_index_block_release(host, next->spans[i].block);
    st_key_table_release(host, next->table); /* rows get other numbers */
    next->table = NULL;
    st_key_table_release(host, next->tail); /* only removed rows were out of order */
    next->tail = NULL;
    next->compactions++;
    next->span_count = 0;
    next->rows = 0;
    next->gone = state->gone - gone;
    for (int32_t i = 0, end; i < state->span_count && status == ST_OK; i = end) {
        for (end = i; end < state->span_count && state->spans[end].block->mapping == NULL; end++) continue;
        if (end > i) {
            status = pack_spans(host, state, i, end, next, index->file.known, &known);
            continue;
        }
        st_index_span *kept = &next->spans[next->span_count++];
        *kept = state->spans[end++];
        kept->first = next->rows;
        atomic_fetch_add_explicit(&kept->block->holders, 1, memory_order_relaxed);
        next->rows += kept->count;
    }
    if (status != ST_OK) {
        st_index_state_release(host, next);
        return;
    }
    index->file.known = known;
    st_index_set_state(index, next);
}
