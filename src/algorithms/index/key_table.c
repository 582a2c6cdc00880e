/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* key_table.c - an open-addressing hash table, with a chain of rows for each key. */
#define _GNU_SOURCE /* clock.h */
#include "index/key_table.h"

#include <stdatomic.h>
#include <string.h>

#include "base/checked.h"
#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"

/* A key stays in its place once it has a row; EMPTY ends the way to all others that would stand here. */
typedef struct slot {
    uint64_t key;
    _Atomic int64_t row;
} slot;

enum { EMPTY = -1 };

struct st_key_table {
    atomic_int holders;
    uint64_t seed; /* so that nobody who chooses keys knows where they come to stand */
    uint64_t mask; /* slots, a power of two, less 1 */
    int64_t room;
    size_t bytes;
    int64_t *older; /* of each row */
    slot slots[];
};

st_status st_key_table_create(const st_host *host, int64_t room, st_key_table **table) {
    size_t slots = 8, slot_bytes, older_bytes, bytes = 0;
    while (slots < (size_t)room + (size_t)room / 2 && slots <= SIZE_MAX / 4) slots *= 2;
    st_key_table *made = NULL;
    if (st_multiply_size(slots, sizeof(slot), &slot_bytes) && st_multiply_size((size_t)room, sizeof(int64_t), &older_bytes) &&
        st_add_size(slot_bytes, older_bytes, &bytes) && st_add_size(bytes, sizeof *made, &bytes))
        made = st_allocate(host, bytes);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a lookup table of %lld ids", (long long)room);
    made->holders = 1;
    made->seed = (uint64_t)st_clock_ns() * 0x9e3779b97f4a7c15u ^ (uintptr_t)made;
    made->mask = slots - 1;
    made->room = room;
    made->bytes = bytes;
    made->older = (int64_t *)(void *)(made->slots + slots);
    memset(made->slots, 0xff, slot_bytes); /* EMPTY */
    *table = made;
    return ST_OK;
}

st_key_table *st_key_table_hold(st_key_table *table) {
    if (table != NULL) atomic_fetch_add_explicit(&table->holders, 1, memory_order_relaxed);
    return table;
}

void st_key_table_release(const st_host *host, st_key_table *table) {
    if (table != NULL && atomic_fetch_sub(&table->holders, 1) == 1) st_release(host, table, table->bytes);
}

int64_t st_key_table_room(const st_key_table *table) { return table == NULL ? 0 : table->room; }

/* The slot of a key, or the empty one where it would stand. */
static const slot *slot_of(const st_key_table *table, uint64_t key) {
    uint64_t at = (key ^ table->seed) * 0xd6e8feb86659fd93u;
    at = (at ^ at >> 32) * 0xd6e8feb86659fd93u;
    for (at ^= at >> 32;; at++) {
        const slot *here = &table->slots[at & table->mask];
        if (atomic_load_explicit(&here->row, memory_order_acquire) == EMPTY || here->key == key) return here;
    }
}

void st_key_table_add(st_key_table *table, uint64_t key, int64_t row) {
    slot *here = &table->slots[slot_of(table, key) - table->slots];
    table->older[row] = atomic_load_explicit(&here->row, memory_order_relaxed);
    if (table->older[row] == EMPTY) here->key = key;
    atomic_store_explicit(&here->row, row, memory_order_release);
}

int64_t st_key_table_newest(const st_key_table *table, uint64_t key) {
    return atomic_load_explicit(&slot_of(table, key)->row, memory_order_acquire);
}

int64_t st_key_table_older(const st_key_table *table, int64_t row) { return table->older[row]; }
