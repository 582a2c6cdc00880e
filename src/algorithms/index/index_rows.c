/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_rows.c - looks up rows by number, id and name. */
#include <string.h>

#include "base/bisect.h"
#include "base/fail.h"
#include "base/hash64.h"
#include "base/invariant.h"
#include "index/index_state.h"

/* ---- by number ------------------------------------------------------------------------------------------------------------------ */

st_index_place st_index_place_of(const st_index_state *state, int64_t row) {
    int32_t low = 0, high = state->span_count;
    while (high - low > 1) {
        const int32_t middle = low + (high - low) / 2;
        if (state->spans[middle].first <= row)
            low = middle;
        else
            high = middle;
    }
    return (st_index_place){low, row - state->spans[low].first};
}

/* ---- by a table ----------------------------------------------------------------------------------------------------------------- */

static const char *name_at(const st_index_state *state, st_index_place place) {
    return st_index_block_name(state->spans[place.span].block, place.at);
}

static uint64_t key_of_name(const char *name) { return st_hash64_of(name, strlen(name), 0); }

uint64_t st_index_key_of(const st_index_state *state, st_index_place place) {
    return state->shape.has_names ? key_of_name(name_at(state, place)) : (uint64_t)state->spans[place.span].block->ids[place.at];
}

st_status st_index_start_tail(const st_host *host, st_index_state *state, int64_t first, int64_t more) {
    st_key_table *tail;
    const st_status status = st_key_table_create(host, 2 * (state->rows - first + more), &tail);
    if (status != ST_OK) return status;
    for (int64_t row = first; row < state->rows; row++) {
        const st_index_place place = st_index_place_of(state, row);
        if (!st_index_is_gone(state, place)) st_key_table_add(tail, (uint64_t)state->spans[place.span].block->ids[place.at], row - first);
    }
    st_key_table_release(host, state->tail);
    state->tail = tail;
    state->tail_first = first;
    return ST_OK;
}

st_status st_index_need_table(const st_host *host, st_index_state *state, int64_t more) {
    st_key_table *table, *before = state->table;
    if (state->tail != NULL && st_key_table_room(state->tail) < state->rows - state->tail_first + more) {
        ST_INVARIANT(more > 0); /* so the state is unpublished */
        if (st_index_start_tail(host, state, state->tail_first, more) != ST_OK) return ST_E_MEMORY;
    }
    if (state->ascends && !state->shape.has_names) return ST_OK;
    if (before != NULL && st_key_table_room(before) >= state->rows + more) return ST_OK;
    const st_status status = st_key_table_create(host, state->rows + more + (state->rows + more) / 2, &table);
    if (status != ST_OK) return status;
    for (st_index_place place = {0, 0}; place.span < state->span_count; place.span++)
        for (place.at = 0; place.at < state->spans[place.span].count; place.at++)
            if (!st_index_is_gone(state, place))
                st_key_table_add(table, st_index_key_of(state, place), state->spans[place.span].first + place.at);
    /* Another thread may have been faster. */
    st_key_table_release(host, atomic_compare_exchange_strong(&state->table, &before, table) ? before : table);
    return ST_OK;
}

/* The newest row of a key that the state has. A name shares its key with others now and then. */
static int find_key(const st_index_state *state, uint64_t key, const char *name, st_index_place *place) {
    const st_key_table *table = state->table;
    for (int64_t row = st_key_table_newest(table, key); row >= 0; row = st_key_table_older(table, row)) {
        if (row >= state->rows) continue;
        *place = st_index_place_of(state, row);
        if (name == NULL || strcmp(name, name_at(state, *place)) == 0) return !st_index_is_gone(state, *place);
    }
    return 0;
}

int st_index_find_name(const st_index_state *state, const char *name, st_index_place *place) {
    return state->shape.has_names && state->rows > 0 && find_key(state, key_of_name(name), name, place);
}

/* ---- by ids that ascend --------------------------------------------------------------------------------------------------------- */

/* The first of ascending ids that is not below `id`. From `near` on steps double until they are beyond it. */
static int64_t first_from(const int64_t *ids, int64_t count, int64_t id, int64_t near) {
    int64_t low = 0, high = count;
    if (ids[near] >= id) {
        high = near;
    } else {
        low = near + 1;
        for (int64_t step = 1; count - low > step; step *= 2) {
            if (ids[low + step] >= id) {
                high = low + step;
                break;
            }
            low += step + 1;
        }
    }
    return st_bisect(ids, low, high, id);
}

/* Of the spans that begin before row `end`, the last whose first id is not above `id`, or the first one. */
static int32_t span_from(const st_index_state *state, int64_t end, int64_t id) {
    int32_t low = 0, high = state->span_count;
    while (high - low > 1) {
        const int32_t middle = low + (high - low) / 2;
        if (state->spans[middle].first < end && state->spans[middle].block->ids[0] <= id)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static int64_t rows_before(const st_index_span *span, int64_t end) {
    return end - span->first < span->count ? end - span->first : span->count;
}

/* Searches the rows before `end`, of which there is at least one. */
static int find_ascending(const st_index_state *state, int64_t end, int64_t id, st_index_place *place) {
    const st_index_span *span = &state->spans[place->span];
    int64_t count = rows_before(span, end);
    if (place->at >= count || id < span->block->ids[0] || id > span->block->ids[count - 1]) {
        *place = (st_index_place){span_from(state, end, id), 0};
        span = &state->spans[place->span];
        count = rows_before(span, end);
    }
    /* Where none is missing, an id says where it is. */
    const uint64_t guess = (uint64_t)id - (uint64_t)span->block->ids[0];
    if (guess < (uint64_t)count && span->block->ids[guess] == id)
        place->at = (int64_t)guess;
    else
        place->at = first_from(span->block->ids, count, id, place->at);
    if (place->at < count && span->block->ids[place->at] == id) return !st_index_is_gone(state, *place);
    place->at = 0;
    return 0;
}

int st_index_find_id(const st_index_state *state, int64_t id, st_index_place *place) {
    if (state->rows == 0 || id == -1) return 0;
    if (!state->ascends) return find_key(state, (uint64_t)id, NULL, place);
    if (state->tail == NULL) return find_ascending(state, state->rows, id, place);
    for (int64_t at = st_key_table_newest(state->tail, (uint64_t)id); at >= 0; at = st_key_table_older(state->tail, at)) {
        if (state->tail_first + at >= state->rows) continue; /* a row of a later state */
        *place = st_index_place_of(state, state->tail_first + at);
        return !st_index_is_gone(state, *place);
    }
    return state->tail_first > 0 && find_ascending(state, state->tail_first, id, place);
}

/* ---- for callers ------------------------------------------------------------------------------------------------------------------ */

int32_t st_index_get(st_index *index, int64_t id, void *elements) {
    if (index == NULL) return 0;
    const st_host *host = &index->resources->host;
    st_index_state *state = st_index_hold_state(index);
    st_index_place place = {0, 0};
    const int found = st_index_need_table(host, state, 0) == ST_OK && st_index_find_id(state, id, &place);
    if (found && elements != NULL)
        memcpy(elements, st_index_vector(&state->shape, state->spans[place.span].block, place.at), state->shape.row_bytes);
    st_index_state_release(host, state);
    return found;
}

static void copy_vectors(const st_index_state *state, const int64_t *ids, int64_t count, char *elements, uint8_t *found) {
    const size_t size = state->shape.row_bytes;
    st_index_place place = {0, 0};
    for (int64_t i = 0; i < count; i++) {
        const int exists = st_index_find_id(state, ids[i], &place);
        if (found != NULL) found[i] = (uint8_t)exists;
        if (exists && elements != NULL)
            memcpy(elements + (size_t)i * size, st_index_vector(&state->shape, state->spans[place.span].block, place.at), size);
    }
}

st_status st_index_get_many(st_index *index, const int64_t *ids, int64_t count, void *elements, uint8_t *found) {
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    if (count < 0 || (ids == NULL && count > 0))
        return st_fail(ST_E_ARGUMENT, ids == NULL ? "ids is NULL, and count is %lld" : "count is %lld", (long long)count);
    const st_host *host = &index->resources->host;
    st_index_state *state = st_index_hold_state(index);
    st_status status = st_index_check_mapping(state);
    if (status == ST_OK) status = st_index_need_table(host, state, 0);
    if (status == ST_OK) copy_vectors(state, ids, count, elements, found);
    st_index_state_release(host, state);
    return status;
}

st_status st_index_ids(st_index *index, int64_t *ids, int64_t capacity, int64_t *count) {
    if (index == NULL || count == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", index == NULL ? "index" : "count");
    st_index_state *state = st_index_hold_state(index);
    st_status status = st_index_check_mapping(state);
    *count = state->rows - state->gone;
    if (status == ST_OK && ids != NULL && capacity < *count)
        status = st_fail(ST_E_CAPACITY, "capacity is %lld, and the index has %lld ids", (long long)capacity, (long long)*count);
    for (st_index_place place = {0, 0}; status == ST_OK && ids != NULL && place.span < state->span_count; place.span++)
        for (place.at = 0; place.at < state->spans[place.span].count; place.at++)
            if (!st_index_is_gone(state, place)) *ids++ = state->spans[place.span].block->ids[place.at];
    st_index_state_release(&index->resources->host, state);
    return status;
}

int64_t st_index_find(st_index *index, const char *name) {
    if (index == NULL || name == NULL) return -1;
    const st_host *host = &index->resources->host;
    st_index_state *state = st_index_hold_state(index);
    st_index_place place = {0, 0};
    const int found = st_index_need_table(host, state, 0) == ST_OK && st_index_find_name(state, name, &place);
    const int64_t id = found ? state->spans[place.span].block->ids[place.at] : -1;
    st_index_state_release(host, state);
    return id;
}

const char *st_index_name(st_index *index, int64_t id) {
    if (index == NULL) return NULL;
    st_index_state *state = st_index_hold_state(index);
    st_index_place place = {0, 0};
    const char *name = state->shape.has_names && st_index_find_id(state, id, &place) ? name_at(state, place) : NULL;
    st_index_state_release(&index->resources->host, state); /* the index holds the text as well */
    return name;
}
