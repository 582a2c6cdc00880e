/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_blocks.c - allocates the blocks that store rows. */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "index/index_state.h"

enum { CACHE_LINE = 64 };

/* Adds `count` things of `size` bytes to *bytes, up to a whole cache line; *at is where they begin. 0: they are too many. */
static int add_part(size_t count, size_t size, size_t *bytes, size_t *at) {
    size_t more;
    *at = *bytes;
    return st_multiply_size(count, size, &more) && st_add_size(more, CACHE_LINE - 1, &more) &&
           st_add_size(*bytes, more / CACHE_LINE * CACHE_LINE, bytes);
}

st_status st_index_block_create(const st_host *host, const st_row_shape *shape, int64_t room, size_t text_room, int64_t runs,
                                st_index_mapping *mapping, st_index_block **block) {
    const size_t row_bytes = mapping != NULL ? sizeof(const char *) : shape->row_bytes;
    const size_t rows = (size_t)room, has_squares = shape->metric == ST_NEAREST_COSINE;
    const size_t has_codes = (size_t)st_index_has_codes(shape), run_room = has_codes * (size_t)(runs + st_index_most_runs(room));
    size_t bytes = sizeof **block, vectors, squares, ids, places, text, codes, starts, centers;
    char *memory = NULL;
    if (add_part(rows, row_bytes, &bytes, &vectors) && add_part(rows * has_squares, sizeof(double), &bytes, &squares) &&
        add_part(rows, sizeof(int64_t), &bytes, &ids) && add_part(shape->has_names ? rows : 0, sizeof(uint64_t), &bytes, &places) &&
        add_part(text_room, 1, &bytes, &text) && add_part(rows * has_codes, st_code_size((size_t)shape->cols), &bytes, &codes) &&
        add_part(run_room, sizeof(int64_t), &bytes, &starts) && add_part(run_room, (size_t)shape->cols * sizeof(float), &bytes, &centers) &&
        st_add_size(bytes, CACHE_LINE, &bytes))
        memory = st_allocate(host, bytes);
    if (memory == NULL)
        return st_fail(ST_E_MEMORY, "no memory for %lld vectors of %zu bytes in an index", (long long)room, shape->row_bytes);
    char *const aligned = memory + (CACHE_LINE - ((uintptr_t)memory + sizeof **block) % CACHE_LINE) % CACHE_LINE;
    st_index_block *made = *block = (st_index_block *)(void *)memory;
    *made = (st_index_block){.holders = 1, .room = room, .text_room = text_room, .mapping = mapping, .bytes = bytes};
    if (mapping != NULL) {
        atomic_fetch_add(&mapping->holders, 1);
        made->table = (const char **)(void *)(aligned + vectors);
    } else {
        made->vectors = aligned + vectors;
    }
    if (has_squares) made->squares = (double *)(void *)(aligned + squares);
    made->ids = (int64_t *)(void *)(aligned + ids);
    if (shape->has_names) made->places = (uint64_t *)(void *)(aligned + places);
    made->text = aligned + text;
    if (has_codes)
        made->codes = (st_index_codes){.rows = (uint8_t *)aligned + codes,
                                       .starts = (int64_t *)(void *)(aligned + starts),
                                       .centers = (float *)(void *)(aligned + centers),
                                       .run_room = (int64_t)run_room};
    return ST_OK;
}

static size_t bytes_of_marks(const st_index_block *block) { return (size_t)block->room * sizeof(st_mark); }

void st_index_block_release(const st_host *host, st_index_block *block) {
    if (block == NULL || atomic_fetch_sub(&block->holders, 1) != 1) return;
    st_release(host, block->marks, bytes_of_marks(block));
    st_index_mapping_release(host, block->mapping);
    st_index_block_release(host, block->owner);
    st_release(host, block, block->bytes);
}

st_status st_index_block_need_marks(const st_host *host, st_index_block *block) {
    if (block->marks != NULL) return ST_OK;
    st_mark *marks = st_allocate_zeroed(host, bytes_of_marks(block));
    if (marks == NULL) return st_fail(ST_E_MEMORY, "no memory to mark which of %lld vectors are removed", (long long)block->room);
    atomic_store_explicit(&block->marks, marks, memory_order_release);
    return ST_OK;
}

st_status st_index_block_create_view(const st_host *host, const st_index_span *span, uint64_t change, st_index_block **view) {
    st_index_block *const source = span->block, *const made = st_allocate(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory to undo changes to an index");
    *made = (st_index_block){.holders = 1,
                             .room = span->count,
                             .text_room = source->text_used,
                             .text_used = source->text_used,
                             .vectors = source->vectors,
                             .table = source->table,
                             .squares = source->squares,
                             .ids = source->ids,
                             .places = source->places,
                             .text = source->text,
                             .codes = source->codes,
                             .mapping = source->mapping,
                             .owner = source->owner != NULL ? source->owner : source,
                             .bytes = sizeof *made};
    atomic_fetch_add(&made->owner->holders, 1);
    if (made->mapping != NULL) atomic_fetch_add(&made->mapping->holders, 1);
    /* The next block would inherit the center of abandoned rows. */
    while (made->mapping == NULL && made->codes.runs > 0 && made->codes.starts[made->codes.runs - 1] >= span->count) made->codes.runs--;
    if (span->gone > 0 && st_index_block_need_marks(host, made) != ST_OK) {
        st_index_block_release(host, made);
        return ST_E_MEMORY;
    }
    for (int64_t row = 0; span->gone > 0 && row < span->count; row++) {
        const uint64_t mark = source->marks[row];
        if (mark != 0 && mark <= change) made->marks[row] = mark;
    }
    *view = made;
    return ST_OK;
}

const char *st_index_block_name(const st_index_block *block, int64_t row) {
    const uint64_t place = block->places[row];
    return place < block->text_used ? block->text + place : "";
}

void st_index_block_set_name(st_index_block *block, int64_t row, const char *name, size_t bytes) {
    block->places[row] = block->text_used;
    if (bytes > block->text_room - block->text_used) return; /* names of a damaged file lie one over the other */
    memcpy(block->text + block->text_used, name, bytes);
    block->text_used += bytes;
}

void st_index_block_copy_rows(const st_row_shape *shape, const st_index_block *source, int64_t from, int64_t count, st_index_block *target,
                              int64_t to) {
    const size_t size = shape->row_bytes, rows = (size_t)count;
    if (target->table != NULL)
        for (int64_t i = 0; i < count; i++) target->table[to + i] = st_index_vector(shape, source, from + i);
    else if (source->table != NULL)
        for (int64_t i = 0; i < count; i++) memcpy(target->vectors + (size_t)(to + i) * size, source->table[from + i], size);
    else
        memcpy(target->vectors + (size_t)to * size, source->vectors + (size_t)from * size, rows * size);
    memcpy(target->ids + to, source->ids + from, rows * sizeof *target->ids);
    if (target->squares != NULL) memcpy(target->squares + to, source->squares + from, rows * sizeof *target->squares);
    for (int64_t i = 0; i < count && target->places != NULL; i++) {
        const char *name = st_index_block_name(source, from + i);
        st_index_block_set_name(target, to + i, name, strlen(name) + 1);
    }
}

void st_index_block_copy(const st_row_shape *shape, const st_index_block *source, int64_t from, int64_t count, st_index_block *target,
                         int64_t to) {
    st_index_block_copy_rows(shape, source, from, count, target, to);
    st_index_copy_codes(shape, source, from, count, target, to);
}
