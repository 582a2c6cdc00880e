/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * grouping.c - see grouping.h. Each column is read in order and scattered to one buffer, which stays in the cache from column to column.
 * Gathering would read every cache line of a column several times, and first from main memory.
 */
#include "groups/grouping.h"

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/memory.h"

static st_status allocate_arrays(st_grouping *grouping) {
    const uint64_t length = (uint64_t)grouping->length, groups = (uint64_t)grouping->groups;
    const uint64_t bytes = (groups + 1 + length) * sizeof(int64_t) + length * sizeof(uint32_t);
    grouping->offsets = bytes > PTRDIFF_MAX ? NULL : st_allocate(&grouping->host, (size_t)bytes);
    if (grouping->offsets == NULL) return st_fail(ST_E_MEMORY, "no memory to sort %lld rows by group", (long long)length);
    grouping->bytes = (size_t)bytes;
    grouping->elements = (char *)(grouping->offsets + groups + 1);
    grouping->positions = (uint32_t *)(void *)(grouping->offsets + groups + 1 + length);
    return ST_OK;
}

st_status st_grouping_open(const st_host *host, const int32_t *codes, int64_t length, int64_t groups, st_grouping **grouping) {
    static const uint64_t zero = 0;
    st_host resolved;
    if (grouping == NULL) return st_fail(ST_E_ARGUMENT, "grouping is NULL");
    *grouping = NULL;
    if (length < 0 || length > INT64_MAX >> 4 || groups < 0 || groups > INT32_MAX)
        return st_fail(ST_E_ARGUMENT, "length is %lld and groups %lld; one is negative or too large", (long long)length, (long long)groups);
    const st_chunk zeros = {.data = &zero, .length = length}; /* a pass needs values */
    st_keyed_rows rows = {.host = &resolved, .chunks = &zeros, .chunk_count = 1, .codes = codes, .dtype = ST_U64};
    st_status status = st_host_resolve(host, &resolved);
    if (status == ST_OK) status = st_keyed_rows_check(&rows, groups);
    if (status == ST_OK) status = st_keyed_pass(&rows, NULL, NULL);
    if (status != ST_OK) return status;
    st_grouping *made = st_allocate(&resolved, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a grouping");
    *made = (st_grouping){.host = resolved, .codes = codes, .length = length, .groups = groups};
    if (length <= UINT32_MAX) status = allocate_arrays(made);
    if (status == ST_OK)
        *grouping = made;
    else
        st_grouping_close(made);
    return status;
}

void st_grouping_close(st_grouping *grouping) {
    if (grouping == NULL) return;
    const st_host host = grouping->host;
    st_release(&host, grouping->offsets, grouping->bytes);
    st_release(&host, grouping, sizeof *grouping);
}

typedef struct arranging {
    const uint32_t *positions;
    char *elements;
    size_t size;
} arranging;

INLINE void scatter(size_t size, arranging job, const st_keyed_block *block) {
    const uint32_t *const positions = job.positions + block->first;
    const uint64_t *const bits = block->bits;
    const size_t count = block->count;
    for (size_t i = 0; i < count; i++) __builtin_prefetch(job.elements + positions[i] * size, 1);
    for (size_t i = 0; i < count; i++) st_store_bits(size, bits[i], job.elements + positions[i] * size);
}

static void scatter_block(void *argument, const st_keyed_block *block) {
    const arranging job = *(const arranging *)argument;
    switch (job.size) {
        case 1: scatter(1, job, block); break;
        case 2: scatter(2, job, block); break;
        case 4: scatter(4, job, block); break;
        default: scatter(8, job, block); break;
    }
}

st_status st_grouping_arrange(st_grouping *grouping, const st_keyed_rows *rows) {
    if (!grouping->is_sorted) {
        const st_sort_target target = {.offsets = grouping->offsets,
                                       .end = grouping->offsets + grouping->groups,
                                       .elements = grouping->elements,
                                       .positions = grouping->positions};
        const st_status status = st_counting_sort(rows, &target);
        grouping->is_sorted = status == ST_OK;
        return status;
    }
    ST_NOTE_PATH("groups/shared_sort");
    arranging job = {grouping->positions, grouping->elements, rows->size};
    return st_keyed_pass(rows, scatter_block, &job);
}
