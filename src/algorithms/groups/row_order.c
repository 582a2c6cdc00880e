/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_order.c - see row_order.h. A counting sort of the groups by length gives the cursors for a counting sort of the rows. */
#include "groups/row_order.h"

#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"

enum { LONG = ST_MAX_STACKED + 1 };

typedef struct cursor {
    uint32_t place, step; /* while the rows are counted, place is their number */
} cursor;

typedef struct sorting {
    cursor *cursors; /* by code, and one for the skipped rows */
    uint32_t *rows;
    uint32_t spare; /* a place after all rows, where the skipped ones go */
} sorting;

/* Whether all rows of a block have one code, as is usual for sorted keys. Their updates of one cursor would wait for each other. */
static int is_one_group(const st_keyed_block *block) {
    uint32_t differences = block->groups[0] ^ block->groups[block->count - 1];
    if (differences != 0) return 0;
    for (size_t i = 0; i < block->count; i++) differences |= block->groups[i] ^ block->groups[0];
    return differences == 0;
}

static void count_block(void *argument, const st_keyed_block *block) {
    cursor *const cursors = ((const sorting *)argument)->cursors;
    const size_t count = block->count;
    if (is_one_group(block)) {
        cursors[block->groups[0]].place += (uint32_t)count;
        return;
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) cursors[block->groups[i]].place++;
}

/* Places are clamped, because another thread may have changed the codes since they were counted. */
static void place_block(void *argument, const st_keyed_block *block) {
    const sorting job = *(const sorting *)argument;
    const uint32_t count = (uint32_t)block->count, first = (uint32_t)block->first;
    cursor *own = &job.cursors[block->groups[0]];
    if (own->step == 1 && own->place < job.spare && count <= job.spare - own->place && is_one_group(block)) {
        uint32_t *const rows = job.rows + own->place;
        for (uint32_t i = 0; i < count; i++) rows[i] = first + i;
        own->place += count;
        return;
    }
#pragma GCC unroll 4
    for (uint32_t i = 0; i < count; i++) {
        own = &job.cursors[block->groups[i]];
        const uint32_t place = own->place;
        own->place = place + own->step;
        job.rows[st_min(place, job.spare)] = first + i;
    }
}

/* Lists the groups, and turns their counts into cursors. */
static void list_groups(st_row_order *order, cursor *cursors, uint32_t groups) {
    uint32_t members[LONG + 1] = {0}, places[LONG + 1];
    for (uint32_t code = 0; code < groups; code++) members[st_min(cursors[code].place, LONG)]++;
    for (uint32_t length = 0, listed = 0, place = 0; length <= LONG; length++) {
        order->ends[length] = listed;
        places[length] = place;
        listed += members[length];
        place += members[length] * length;
    }
    for (uint32_t code = 0; code < groups; code++) {
        const uint32_t length = cursors[code].place, kind = (uint32_t)st_min(length, LONG);
        cursors[code] = (cursor){.place = places[kind], .step = kind == LONG ? 1 : members[kind]};
        order->groups[order->ends[kind]++] = (st_listed_group){code, length, cursors[code].place, cursors[code].step};
        places[kind] += kind == LONG ? length : 1;
        order->longest = st_max(order->longest, length);
    }
}

st_status st_row_order_sort(const st_keyed_rows *rows, st_row_order *order) {
    const uint64_t groups = rows->groups, count = (uint64_t)rows->count;
    const uint64_t zeroed = (groups + 1) * sizeof(cursor) + (count + 1) * sizeof(uint32_t);
    const uint64_t bytes = groups * sizeof(st_listed_group) + zeroed;
    *order = (st_row_order){.groups = bytes > PTRDIFF_MAX ? NULL : st_allocate(rows->host, (size_t)bytes), .bytes = (size_t)bytes};
    if (order->groups == NULL) return st_fail(ST_E_MEMORY, "no memory to sort %lld rows by group", (long long)rows->count);
    sorting job = {.cursors = (cursor *)(void *)(order->groups + groups), .spare = (uint32_t)count};
    order->rows = job.rows = (uint32_t *)(void *)(job.cursors + groups + 1);
    memset(job.cursors, 0, (size_t)zeroed); /* the rows too, so that each is valid even if the codes change */
    const st_status status = st_keyed_visit(rows, 0, rows->count, count_block, &job);
    if (status != ST_OK) return status;
    list_groups(order, job.cursors, (uint32_t)groups);
    job.cursors[groups] = (cursor){.place = job.spare, .step = 0};
    return st_keyed_visit(rows, 0, rows->count, place_block, &job);
}

void st_row_order_free(const st_host *host, st_row_order *order) {
    st_release(host, order->groups, order->bytes);
    order->groups = NULL;
}
