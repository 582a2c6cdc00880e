/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_remove.c - removes vectors by id or name, and logs each request, so that a save can check it against the file. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "index/index_state.h"

enum { MIN_DEDUPLICATED_ENTRIES = 256 };

/* ---- the log ---- */

static st_status log_id(const st_host *host, st_removal_log *log, int64_t id) {
    void *ids = log->ids;
    const st_status status = st_grow(host, &ids, &log->ids_bytes, (log->used.ids + 1) * sizeof id);
    log->ids = ids;
    if (status == ST_OK) log->ids[log->used.ids++] = id;
    return status;
}

static st_status log_name(const st_host *host, st_removal_log *log, const char *name) {
    const size_t bytes = strlen(name) + 1;
    void *names = log->names;
    const st_status status = st_grow(host, &names, &log->names_bytes, log->used.text_bytes + bytes);
    if (status != ST_OK) return status;
    log->names = names;
    memcpy(log->names + log->used.text_bytes, name, bytes);
    log->used.text_bytes += bytes;
    log->used.names++;
    return ST_OK;
}

static st_status drop_duplicate_ids(const st_host *host, st_removal_log *log) {
    const size_t count = log->used.ids;
    st_key_table *seen;
    const st_status status = st_key_table_create(host, (int64_t)count, &seen);
    if (status != ST_OK) return status;
    log->used.ids = 0;
    for (size_t i = 0; i < count; i++) {
        if (st_key_table_newest(seen, (uint64_t)log->ids[i]) >= 0) continue;
        st_key_table_add(seen, (uint64_t)log->ids[i], (int64_t)log->used.ids);
        log->ids[log->used.ids++] = log->ids[i];
    }
    st_key_table_release(host, seen);
    return ST_OK;
}

static st_status drop_duplicate_names(const st_host *host, st_removal_log *log) {
    const struct st_removal_extent before = log->used;
    st_key_table *seen = NULL;
    size_t *offsets = st_allocate(host, before.names * sizeof *offsets); /* of the names that are kept */
    if (offsets == NULL) return st_fail(ST_E_MEMORY, "no memory for the removed ids of an index");
    const st_status status = st_key_table_create(host, (int64_t)before.names, &seen);
    if (status == ST_OK) log->used.names = log->used.text_bytes = 0;
    for (size_t at = 0, bytes; status == ST_OK && at < before.text_bytes; at += bytes) {
        const char *name = log->names + at;
        bytes = strlen(name) + 1;
        const uint64_t hash = st_hash64_of(name, bytes, 0);
        const int64_t earlier = st_key_table_newest(seen, hash);
        if (earlier >= 0 && strcmp(name, log->names + offsets[earlier]) == 0) continue;
        st_key_table_add(seen, hash, (int64_t)log->used.names);
        offsets[log->used.names++] = log->used.text_bytes;
        memmove(log->names + log->used.text_bytes, name, bytes);
        log->used.text_bytes += bytes;
    }
    st_key_table_release(host, seen);
    st_release(host, offsets, before.names * sizeof *offsets);
    return status;
}

/* A reader may remove the same ids after every refresh, and never save. Waiting until the log has doubled keeps the total time linear. */
static st_status drop_duplicates_if_due(const st_host *host, st_removal_log *log) {
    if (st_removal_log_count(log) < 2 * log->distinct + MIN_DEDUPLICATED_ENTRIES) return ST_OK;
    st_status status = log->used.ids > 0 ? drop_duplicate_ids(host, log) : ST_OK;
    if (status == ST_OK && log->used.names > 0) status = drop_duplicate_names(host, log);
    if (status == ST_OK) log->distinct = st_removal_log_count(log);
    return status;
}

void st_removal_log_note_automatic(st_removal_log *log, int64_t first, int64_t end) {
    if (first != log->used.automatic_end) log->used.automatic_first = first;
    log->used.automatic_end = end;
}

void st_removal_log_prune(st_removal_log *log, const st_index_state *state) {
    const struct st_removal_extent before = log->used;
    st_index_place place = {0, 0};
    log->used.ids = log->used.names = log->used.text_bytes = 0;
    for (size_t i = 0; i < before.ids; i++)
        if (!st_index_find_id(state, log->ids[i], &place)) log->ids[log->used.ids++] = log->ids[i];
    for (size_t at = 0, bytes; at < before.text_bytes; at += bytes) {
        bytes = strlen(log->names + at) + 1;
        if (st_index_find_name(state, log->names + at, &place)) continue;
        memmove(log->names + log->used.text_bytes, log->names + at, bytes);
        log->used.text_bytes += bytes;
        log->used.names++;
    }
}

void st_removal_log_clear(const st_host *host, st_removal_log *log) {
    st_release(host, log->ids, log->ids_bytes);
    st_release(host, log->names, log->names_bytes);
    *log = (st_removal_log){0};
}

/* ---- removing ---- */

/* The ids to remove. One of the pointers is NULL. */
typedef struct removal {
    const int64_t *ids;
    const char *const *names;
    int64_t count;
} removal;

static int find(const st_index_state *state, const removal *request, int64_t i, st_index_place *place) {
    return request->names != NULL ? st_index_find_name(state, request->names[i], place) : st_index_find_id(state, request->ids[i], place);
}

/* Logs id i of a request. `place` is its row, or NULL if the index lacks it. */
static st_status log_request(st_index *index, const removal *request, int64_t i, const st_index_place *place) {
    const st_host *host = &index->resources->host;
    st_removal_log *log = &index->removals;
    if (request->names != NULL) return log_name(host, log, request->names[i]);
    const int64_t id = request->ids[i];
    if (index->state->shape.dtype == 0) log->used.ids_predate_vectors = 1;
    if (place == NULL) return id == -1 ? ST_OK : log_id(host, log, id);
    const st_index_span *span = &index->state->spans[place->span];
    if (index->state->shape.has_names) return log_name(host, log, st_index_block_name(span->block, place->at));
    /* Withdrawing an unsaved automatic id says nothing about another writer's vector that got the same number. */
    const int is_automatic = id >= log->used.automatic_first && id < log->used.automatic_end;
    return is_automatic && span->first + place->at >= index->file.known ? ST_OK : log_id(host, log, id);
}

/* Does all that can fail before rows are marked. *next receives a copy of the state, unless there is nothing to mark. */
static st_status prepare(st_index *index, const removal *request, st_index_state **next) {
    const st_host *host = &index->resources->host;
    st_index_state *state = index->state;
    st_index_place place = {0, 0};
    int64_t found = 0;
    if (request->names != NULL && request->count > 0 && state->shape.dtype != 0 && !state->shape.has_names)
        return st_fail(ST_E_ARGUMENT, "names: the index has numbers as ids; remove vectors by these");
    st_status status = st_index_need_table(host, state, 0);
    for (int64_t i = 0; i < request->count && status == ST_OK; i++) {
        const int exists = find(state, request, i, &place);
        found += exists;
        if (exists) status = st_index_block_need_marks(host, state->spans[place.span].block);
        if (status == ST_OK && index->file.path.name != NULL) status = log_request(index, request, i, exists ? &place : NULL);
    }
    if (status == ST_OK) status = st_index_expect_dropped(index, found);
    return status == ST_OK && found > 0 ? st_index_state_copy(host, state, next) : status;
}

/* Marks the rows, publishes `next`, and returns their number. An id that comes twice is gone the second time. */
static int64_t apply(st_index *index, const removal *request, st_index_state *next) {
    st_index_place place = {0, 0};
    next->change++;
    for (int64_t i = 0; i < request->count; i++)
        if (find(next, request, i, &place)) st_index_drop(index, next, place);
    const int64_t count = next->gone - index->state->gone;
    st_index_set_state(index, next);
    st_index_compact_rows(index);
    return count;
}

static st_status remove_rows(st_index *index, const removal *request, int64_t *removed) {
    st_index_state *next = NULL;
    if (request->count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld", (long long)request->count);
    st_status status = st_index_begin_change(index);
    if (status != ST_OK) return status;
    /* A rollback truncates the log, so its entries must stay in place during a transaction. */
    if (index->transaction == NULL) status = drop_duplicates_if_due(&index->resources->host, &index->removals);
    const struct st_removal_extent logged = index->removals.used;
    if (status == ST_OK) status = prepare(index, request, &next);
    if (status == ST_OK) {
        const int64_t count = next != NULL ? apply(index, request, next) : 0;
        if (removed != NULL) *removed = count;
    } else {
        index->removals.used = logged;
    }
    st_index_end_change(index);
    return status;
}

st_status st_index_remove(st_index *index, const int64_t *ids, int64_t count, int64_t *removed) {
    ST_PLAIN_FLOATS;
    if (ids == NULL && count != 0) return st_fail(ST_E_ARGUMENT, "ids is NULL, and count is %lld", (long long)count);
    return remove_rows(index, &(removal){.ids = ids, .count = count}, removed);
}

st_status st_index_remove_names(st_index *index, const char *const *names, int64_t count, int64_t *removed) {
    ST_PLAIN_FLOATS;
    if (names == NULL && count != 0) return st_fail(ST_E_ARGUMENT, "names is NULL, and count is %lld", (long long)count);
    for (int64_t i = 0; i < count; i++)
        if (names[i] == NULL) return st_fail(ST_E_ARGUMENT, "names[%lld] is NULL", (long long)i);
    return remove_rows(index, &(removal){.names = names, .count = count}, removed);
}
