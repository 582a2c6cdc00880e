/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_filter.c - reusable sets of ids. A filter caches the rows that its ids had in the last state that it met. Until the index is
 * compacted, rows keep their numbers, so a later state only needs a look at the rows that were added or removed.
 *
 * A search takes the cache out of the filter while it updates and copies it. Another search that finds none makes its own, and never waits.
 */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "index/index_search.h"

typedef struct cached_rows {
    uint64_t compactions, change; /* of the state */
    int64_t state_rows, state_gone;
    size_t count;
    int64_t rows[]; /* ascending, with room for all ids of the filter */
} cached_rows;

struct st_index_filter {
    const st_host *host;
    const st_index *origin;
    int64_t count;
    int64_t *ids;        /* or, with names, the offset of each one in text */
    char *text;          /* NULL unless the ids are strings */
    st_key_table *table; /* positions in `ids`, by the keys of st_index_key_of */
    size_t text_bytes;
    _Atomic(cached_rows *) cache;
};

static size_t ids_bytes(const st_index_filter *filter) { return ((size_t)filter->count + 1) * sizeof *filter->ids; }
static size_t cache_bytes(const st_index_filter *filter) { return sizeof(cached_rows) + ids_bytes(filter); }

/* ---- making and freeing ---- */

static st_status copy_names(st_index_filter *filter, const char *const *names) {
    filter->text_bytes = 1;
    for (int64_t i = 0; i < filter->count; i++) {
        if (names[i] == NULL) return st_fail(ST_E_ARGUMENT, "names[%lld] is NULL", (long long)i);
        if (!st_add_size(filter->text_bytes, strlen(names[i]) + 1, &filter->text_bytes)) filter->text_bytes = SIZE_MAX;
    }
    filter->text = st_allocate(filter->host, filter->text_bytes);
    if (filter->text == NULL) return st_fail(ST_E_MEMORY, "no memory for a filter of %lld ids", (long long)filter->count);
    size_t used = 0;
    for (int64_t i = 0; i < filter->count; i++) {
        const size_t length = strlen(names[i]);
        memcpy(filter->text + used, names[i], length + 1);
        filter->ids[i] = (int64_t)used;
        used += length + 1;
        st_key_table_add(filter->table, st_hash64_of(names[i], length, 0), i);
    }
    return ST_OK;
}

static st_status fill(st_index_filter *filter, const int64_t *ids, const char *const *names) {
    filter->ids = st_allocate(filter->host, ids_bytes(filter));
    if (filter->ids == NULL) return st_fail(ST_E_MEMORY, "no memory for a filter of %lld ids", (long long)filter->count);
    const st_status status = st_key_table_create(filter->host, filter->count + 1, &filter->table);
    if (status != ST_OK) return status;
    if (names != NULL) return copy_names(filter, names);
    for (int64_t i = 0; i < filter->count; i++) {
        filter->ids[i] = ids[i];
        st_key_table_add(filter->table, (uint64_t)ids[i], i);
    }
    return ST_OK;
}

st_status st_index_filter_open(st_index *index, const int64_t *ids, const char *const *names, int64_t count, st_index_filter **filter) {
    ST_PLAIN_FLOATS;
    if (index == NULL || filter == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", index == NULL ? "index" : "filter");
    *filter = NULL;
    if (count < 0 || (uint64_t)count > SIZE_MAX / 64)
        return st_fail(ST_E_ARGUMENT, "count is %lld, which is out of range", (long long)count);
    if (count > 0 && (ids == NULL) == (names == NULL)) return st_fail(ST_E_ARGUMENT, "ids and names: give one of them");
    st_index_filter *made = st_allocate_zeroed(&index->resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a filter");
    made->host = &index->resources->host;
    made->origin = index->origin;
    made->count = count;
    const st_status status = fill(made, ids, names);
    if (status == ST_OK)
        *filter = made;
    else
        st_index_filter_close(made);
    return status;
}

void st_index_filter_close(st_index_filter *filter) {
    if (filter == NULL) return;
    st_release(filter->host, atomic_load(&filter->cache), cache_bytes(filter));
    st_key_table_release(filter->host, filter->table);
    st_release(filter->host, filter->text, filter->text_bytes);
    st_release(filter->host, filter->ids, ids_bytes(filter));
    st_release(filter->host, filter, sizeof *filter);
}

st_status st_index_filter_check(const st_index_filter *filter, const st_index *index, const st_index_state *state, const char *name) {
    if (filter == NULL) return ST_OK;
    if (filter->origin != index->origin) return st_fail(ST_E_ARGUMENT, "%s: the filter belongs to another index; make one for this", name);
    if (filter->count == 0 || state->shape.dtype == 0 || (filter->text != NULL) == (state->shape.has_names != 0)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s: the filter has %s as ids, and the index has %s", name, filter->text != NULL ? "strings" : "numbers",
                   filter->text != NULL ? "numbers" : "strings");
}

int64_t st_index_filter_count(const st_index_filter *filter) { return filter == NULL ? 0 : filter->count; }

/* ---- rows ---- */

static st_status look_up_all(const st_index_filter *filter, const st_index_state *state, cached_rows *cache) {
    st_index_place place = {0, 0};
    st_row_list sorted;
    int64_t count = 0;
    for (int64_t i = 0; i < filter->count; i++)
        if (filter->text != NULL ? st_index_find_name(state, filter->text + filter->ids[i], &place)
                                 : st_index_find_id(state, filter->ids[i], &place))
            cache->rows[count++] = state->spans[place.span].first + place.at;
    const st_status status = st_row_list_make(filter->host, cache->rows, count, &sorted);
    if (status != ST_OK) return status;
    cache->count = sorted.count;
    if (sorted.count > 0) memcpy(cache->rows, sorted.rows, sorted.count * sizeof *sorted.rows);
    st_row_list_free(filter->host, &sorted);
    return ST_OK;
}

static int has_row(const st_index_filter *filter, const st_index_state *state, st_index_place place) {
    int64_t at = st_key_table_newest(filter->table, st_index_key_of(state, place));
    if (filter->text == NULL) return at >= 0;
    const char *name = st_index_block_name(state->spans[place.span].block, place.at);
    while (at >= 0 && strcmp(name, filter->text + filter->ids[at]) != 0) at = st_key_table_older(filter->table, at);
    return at >= 0;
}

static void follow_changes(const st_index_filter *filter, const st_index_state *state, cached_rows *cache) {
    if (cache->state_gone != state->gone) {
        size_t kept = 0;
        for (size_t i = 0; i < cache->count; i++)
            if (!st_index_is_gone(state, st_index_place_of(state, cache->rows[i]))) cache->rows[kept++] = cache->rows[i];
        cache->count = kept;
    }
    /* Only a corrupt file can have more live rows with these ids than there are ids. */
    for (int64_t row = cache->state_rows; row < state->rows && cache->count < (size_t)filter->count; row++) {
        const st_index_place place = st_index_place_of(state, row);
        if (!st_index_is_gone(state, place) && has_row(filter, state, place)) cache->rows[cache->count++] = row;
    }
}

st_status st_index_filter_rows(st_index_filter *filter, const st_index_state *state, st_row_list *list) {
    cached_rows *cache = atomic_exchange(&filter->cache, NULL);
    st_status status = ST_OK;
    if (cache != NULL && cache->compactions == state->compactions && cache->change <= state->change &&
        state->rows - cache->state_rows <= filter->count) {
        follow_changes(filter, state, cache);
    } else {
        if (cache == NULL) cache = st_allocate(filter->host, cache_bytes(filter));
        if (cache == NULL) return st_fail(ST_E_MEMORY, "no memory for a filter of %lld ids", (long long)filter->count);
        status = look_up_all(filter, state, cache);
    }
    if (status == ST_OK) {
        cache->compactions = state->compactions;
        cache->change = state->change;
        cache->state_rows = state->rows;
        cache->state_gone = state->gone;
        memcpy(list->rows + list->count, cache->rows, cache->count * sizeof *cache->rows);
        list->count += cache->count;
        cache = atomic_exchange(&filter->cache, cache);
    }
    st_release(filter->host, cache, cache_bytes(filter));
    return status;
}
