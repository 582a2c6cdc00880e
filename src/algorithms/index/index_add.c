/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_add.c - adds vectors to an index. Every step that can fail happens before the rows become visible to searches. */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/hash64.h"
#include "base/struct_size.h"
#include "index/index_state.h"
#include "nearest/nearest_request.h"
#include "nearest/row_norms.h"

/* A full block up to this size is copied to a larger one. Behind a larger one another begins. */
enum { SMALL_BLOCK = 1 << 24 };

typedef struct addition {
    st_index *index;
    const st_resources *resources; /* its */
    const st_index_vectors *vectors;
    st_index_state *next; /* what the index becomes */
    int64_t known;        /* ids that are there, and are replaced */
    int64_t next_id;
    int32_t ascends;       /* the new ids ascend, and are above all others */
    size_t text;           /* bytes of the names */
    st_index_block *block; /* where the vectors go, from row `at` on */
    int64_t at;
} addition;

/* ---- what is given ---------------------------------------------------------------------------------------------------------------- */

static st_status check_vectors(const st_index_vectors *given, st_index_vectors *own) {
    if (given == NULL) return st_fail(ST_E_ARGUMENT, "vectors is NULL");
    st_nearest_request request, checked;
    st_status status = ST_READ_STRUCT(st_index_vectors, own, given, "vectors");
    if (status != ST_OK) return status;
    if (own->count < 0) return st_fail(ST_E_ARGUMENT, "vectors.count is %lld; it must be at least 0", (long long)own->count);
    if (own->ids != NULL && own->names != NULL) return st_fail(ST_E_ARGUMENT, "vectors.ids and vectors.names: give one of them");
    if (own->stride == 0 && own->col_stride == 0) own->stride = own->cols, own->col_stride = 1;
    st_nearest_request_init(&request, 0, 0, own->cols, 0);
    request.dtype = own->dtype;
    request.row_stride = own->stride;
    request.col_stride = own->col_stride;
    status = st_nearest_check(&request, ST_NEAREST_BLOCKS, NULL, "queries", 1, &checked);
    return status == ST_OK ? st_nearest_check_rows(&checked, own->count, own->elements, "vectors.elements") : status;
}

/* Compares vectors with what the index has, or makes it have such from now on. */
static st_status settle_shape(addition *of) {
    const st_index_vectors *vectors = of->vectors;
    st_row_shape *shape = &of->next->shape;
    if (shape->metric == ST_NEAREST_HAMMING) {
        const st_status status = st_nearest_check_bits(vectors->dtype, vectors->dtype);
        if (status != ST_OK) return status;
    }
    if (shape->dtype == 0) {
        shape->dtype = vectors->dtype;
        shape->cols = vectors->cols;
        shape->row_bytes = (size_t)(vectors->cols * st_dtype_size(vectors->dtype));
        shape->has_names = vectors->names != NULL;
        return ST_OK;
    }
    if (vectors->dtype != shape->dtype && shape->metric == ST_NEAREST_HAMMING)
        return st_fail(ST_E_ARGUMENT, "vectors: their dtype is %s, and that of the index %s; convert them", st_dtype_name(vectors->dtype),
                       st_dtype_name(shape->dtype));
    if (vectors->cols != shape->cols)
        return st_fail(ST_E_ARGUMENT, "vectors: cols is %lld, and the index has vectors of %lld numbers", (long long)vectors->cols,
                       (long long)shape->cols);
    if (shape->has_names && vectors->names == NULL)
        return st_fail(ST_E_ARGUMENT, "vectors: the index has strings as ids; give one as the name of each");
    if (!shape->has_names && vectors->names != NULL)
        return st_fail(ST_E_ARGUMENT, "vectors: have string names, and the index has numbers as ids");
    return ST_OK;
}

/* ---- ids ---------------------------------------------------------------------------------------------------------------------------- */

/* Reads ids that the caller chose. */
static st_status read_ids(addition *of) {
    const int64_t *ids = of->vectors->ids, count = of->vectors->count;
    of->ascends = ids[0] >= of->next_id;
    for (int64_t i = 0; i < count; i++) {
        if (ids[i] == -1) return st_fail(ST_E_ARGUMENT, "ids[%lld] is -1, which marks a missing result; use any other id", (long long)i);
        /* next_id cannot exceed INT64_MAX, so it does not show whether that id is in use. */
        if ((i > 0 && ids[i] <= ids[i - 1]) || ids[i] == INT64_MAX) of->ascends = 0;
        if (ids[i] >= of->next_id) of->next_id = ids[i] == INT64_MAX ? INT64_MAX : ids[i] + 1;
    }
    return ST_OK;
}

static st_status read_names(addition *of) {
    for (int64_t i = 0; i < of->vectors->count; i++) {
        const char *name = of->vectors->names[i];
        if (name == NULL) return st_fail(ST_E_ARGUMENT, "names[%lld] is NULL", (long long)i);
        of->text += strlen(name) + 1;
    }
    return ST_OK;
}

static st_status fail_twice(const addition *of, int64_t first, int64_t second) {
    if (of->vectors->names != NULL)
        return st_fail(ST_E_ARGUMENT, "ids[%lld] and ids[%lld] are both \"%.200s\"", (long long)first, (long long)second,
                       of->vectors->names[first]);
    return st_fail(ST_E_ARGUMENT, "ids[%lld] and ids[%lld] are both %lld", (long long)first, (long long)second,
                   (long long)of->vectors->ids[first]);
}

/* Refuses an id that is given to two of the vectors. */
static st_status check_apart(const addition *of) {
    const st_index_vectors *vectors = of->vectors;
    const st_host *host = &of->resources->host;
    st_key_table *table;
    if (of->ascends) return ST_OK;
    st_status status = st_key_table_create(host, vectors->count, &table);
    if (status != ST_OK) return status;
    for (int64_t i = 0; i < vectors->count && status == ST_OK; i++) {
        const char *name = vectors->names == NULL ? NULL : vectors->names[i];
        /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): vectors without names have ids */
        const uint64_t key = name == NULL ? (uint64_t)vectors->ids[i] : st_hash64_of(name, strlen(name), 0);
        int64_t other = st_key_table_newest(table, key);
        while (other >= 0 && name != NULL && strcmp(name, vectors->names[other]) != 0) other = st_key_table_older(table, other);
        if (other >= 0) status = fail_twice(of, other, i);
        st_key_table_add(table, key, i);
    }
    st_key_table_release(host, table);
    return status;
}

static int find_known(const addition *of, int64_t i, st_index_place *place) {
    if (of->vectors->names != NULL) return st_index_find_name(of->next, of->vectors->names[i], place);
    return st_index_find_id(of->next, of->vectors->ids[i], place);
}

/* Counts ids that are there already, or refuses them. */
static st_status count_known(addition *of) {
    st_index_place place = {0, 0};
    for (int64_t i = 0; i < of->vectors->count; i++) {
        if (!find_known(of, i, &place)) continue;
        of->known++;
        if (of->vectors->replaces) continue;
        if (of->vectors->names != NULL)
            return st_fail(ST_E_ARGUMENT, "ids[%lld]: \"%.200s\" is in the index; remove it first, or replace it", (long long)i,
                           of->vectors->names[i]);
        return st_fail(ST_E_ARGUMENT, "ids[%lld]: %lld is in the index; remove it first, or replace it", (long long)i,
                       (long long)of->vectors->ids[i]);
    }
    return ST_OK;
}

static st_status settle_ids(addition *of) {
    const st_index_vectors *vectors = of->vectors;
    st_status status = ST_OK;
    of->next_id = of->next->next_id;
    if (vectors->ids != NULL) {
        status = read_ids(of);
    } else {
        if (!st_add_i64(of->next_id, vectors->count, &of->next_id))
            return st_fail(ST_E_ARGUMENT, "automatic ids have reached %lld; give explicit ids", (long long)of->next->next_id);
        of->ascends = vectors->names == NULL;
        if (vectors->names != NULL) status = read_names(of);
    }
    if (status == ST_OK) status = check_apart(of);
    return status == ST_OK && !of->ascends ? count_known(of) : status;
}

/* ---- room --------------------------------------------------------------------------------------------------------------------------- */

/* Rows of a block that go over to a larger one, with their marks. */
static st_status move_rows(const st_host *host, const st_row_shape *shape, const st_index_span *span, st_index_block *target) {
    const st_mark *marks = span->block->marks;
    if (marks != NULL) {
        const st_status status = st_index_block_need_marks(host, target);
        if (status != ST_OK) return status;
        for (int64_t i = 0; i < span->count; i++) target->marks[i] = marks[i];
    }
    st_index_block_copy(shape, span->block, 0, span->count, target, 0);
    return ST_OK;
}

st_status st_index_reserve_rows(const st_host *host, st_index_state *next, int64_t count, size_t text) {
    st_index_span *last = next->span_count == 0 ? NULL : &next->spans[next->span_count - 1];
    int64_t kept = 0;
    size_t kept_text = 0;
    if (last != NULL && last->block->mapping == NULL) {
        if (last->block->room - last->count >= count && last->block->text_room - last->block->text_used >= text) return ST_OK;
        if ((size_t)last->count * next->shape.row_bytes <= SMALL_BLOCK) kept = last->count, kept_text = last->block->text_used;
    }
    const int64_t spare = kept > 0 ? kept : next->rows / 2;
    st_index_block *made;
    st_status status = st_index_block_create(host, &next->shape, kept + (count > spare ? count : spare),
                                             kept_text + (text > kept_text ? text : kept_text) + text,
                                             kept > 0 ? last->block->codes.runs : 0, NULL, &made);
    if (status != ST_OK) return status;
    if (kept > 0 && (status = move_rows(host, &next->shape, last, made)) != ST_OK) {
        st_index_block_release(host, made);
        return status;
    }
    if (kept > 0)
        st_index_block_release(host, last->block);
    else
        next->spans[next->span_count++] = (st_index_span){.first = next->rows};
    next->spans[next->span_count - 1].block = made;
    return ST_OK;
}

void st_index_commit_rows(st_index_state *next, int64_t count) {
    const int32_t number = next->span_count - 1;
    st_index_span *last = &next->spans[number];
    for (int64_t i = 0; i < count && next->table != NULL; i++)
        st_key_table_add(next->table, st_index_key_of(next, (st_index_place){number, last->count + i}), next->rows + i);
    for (int64_t i = 0; i < count && next->tail != NULL; i++)
        st_key_table_add(next->tail, (uint64_t)last->block->ids[last->count + i], next->rows + i - next->tail_first);
    if (last->block->codes.rows != NULL) st_index_encode(&next->shape, number > 0 ? last[-1].block : NULL, last->block, last->count, count);
    last->count += count;
    next->rows += count;
}

/* ---- the vectors -------------------------------------------------------------------------------------------------------------------- */

static void copy_elements(const addition *of, char *to) {
    const st_index_vectors *vectors = of->vectors;
    const int64_t size = st_dtype_size(vectors->dtype), cols = vectors->cols;
    const size_t row_bytes = of->next->shape.row_bytes;
    const char *from = vectors->elements;
    for (int64_t row = 0; row < vectors->count; row++, from += vectors->stride * size, to += row_bytes)
        if (vectors->col_stride == 1)
            memcpy(to, from, row_bytes);
        else
            for (int64_t col = 0; col < cols; col++) memcpy(to + col * size, from + col * vectors->col_stride * size, (size_t)size);
}

/* Writes the vectors behind the last one that anybody sees, and makes ready what they need. */
static st_status place_vectors(addition *of) {
    const st_index_vectors *vectors = of->vectors;
    st_index_state *next = of->next;
    of->block = next->spans[next->span_count - 1].block;
    of->at = next->spans[next->span_count - 1].count;
    char *to = of->block->vectors + (size_t)of->at * next->shape.row_bytes;
    st_status status = ST_OK;
    if (vectors->dtype == next->shape.dtype)
        copy_elements(of, to);
    else
        status = st_index_convert(of->resources, vectors, next->shape.dtype, to);
    if (status == ST_OK && of->block->squares != NULL)
        status = st_nearest_measure(of->resources, next->shape.dtype, vectors->count, vectors->cols, to, of->block->squares + of->at);
    for (int32_t span = 0; of->known > 0 && span < next->span_count && status == ST_OK; span++)
        status = st_index_block_need_marks(&of->resources->host, next->spans[span].block);
    if (status == ST_OK) status = st_index_expect_dropped(of->index, of->known);
    if (!of->ascends && vectors->names == NULL) next->ascends = 0;
    return status == ST_OK ? st_index_need_table(&of->resources->host, next, vectors->count) : status;
}

/* Shows the vectors to whoever looks at the next state. */
static void join(addition *of, int64_t *ids) {
    const st_index_vectors *vectors = of->vectors;
    st_index_state *next = of->next;
    st_index_place place = {0, 0};
    for (int64_t i = 0; of->known > 0 && i < vectors->count; i++)
        if (find_known(of, i, &place)) st_index_drop(of->index, next, place);
    for (int64_t i = 0; i < vectors->count; i++) {
        const int64_t id = vectors->ids == NULL ? next->next_id + i : vectors->ids[i];
        of->block->ids[of->at + i] = id;
        if (ids != NULL) ids[i] = id;
        if (vectors->names != NULL) st_index_block_set_name(of->block, of->at + i, vectors->names[i], strlen(vectors->names[i]) + 1);
    }
    st_index_commit_rows(next, vectors->count);
    if (vectors->ids == NULL && vectors->names == NULL) st_removal_log_note_automatic(&of->index->removals, next->next_id, of->next_id);
    next->next_id = of->next_id;
}

static st_status add(st_index *index, const st_index_vectors *vectors, int64_t *ids) {
    const st_host *host = &index->resources->host;
    addition of = {.index = index, .resources = index->resources, .vectors = vectors};
    st_status status = st_index_need_table(host, index->state, 0);
    if (status == ST_OK) status = st_index_state_copy(host, index->state, &of.next);
    if (status != ST_OK) return status;
    of.next->change++;
    status = settle_shape(&of);
    if (status == ST_OK) status = settle_ids(&of);
    if (status == ST_OK) status = st_index_reserve_rows(host, of.next, vectors->count, of.text);
    if (status == ST_OK) status = place_vectors(&of);
    if (status != ST_OK) {
        st_index_state_release(host, of.next);
        return status;
    }
    join(&of, ids);
    st_index_set_state(index, of.next);
    st_index_compact_rows(index);
    return ST_OK;
}

st_status st_index_add(st_index *index, const st_index_vectors *vectors, int64_t *ids) {
    ST_PLAIN_FLOATS;
    st_index_vectors own = {.struct_size = sizeof own};
    st_status status = check_vectors(vectors, &own);
    if (status == ST_OK) status = st_index_begin_change(index);
    if (status != ST_OK) return status;
    if (own.count > 0) status = add(index, &own, ids);
    st_index_end_change(index);
    return status;
}
