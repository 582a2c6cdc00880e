/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* contest_table.c - finds and adds contests, and passes their lineups to calls. */
#include "online/contest_table.h"

#include <string.h>

#include "base/memory.h"
#include "device/choice_fields.h"
#include "rank/request.h"

st_contest_key st_contest_key_of(const st_plan *plan, int32_t position, int32_t form) {
    const st_rank_request *request = &plan->request;
    return (st_contest_key){.position = position,
                            .form = form,
                            .kind = request->kind,
                            .bytes = (int32_t)st_dtype_size(request->dtype),
                            .threads = request->threads,
                            .rows = st_octave(request->rows),
                            .cols = st_octave(request->cols),
                            .kept = st_octave(st_request_width(request))};
}

static uint32_t slot_of(const st_contest_key *key) {
    const uint64_t shape = (uint64_t)key->rows << 24 | (uint64_t)key->cols << 16 | (uint64_t)key->kept << 8;
    const uint64_t call = (uint64_t)key->form << 32 | (uint64_t)key->kind << 4 | (uint64_t)key->bytes;
    const uint64_t place = (uint64_t)key->position << 56 | (uint64_t)key->threads << 40;
    return (uint32_t)((shape | call | place) * 0x9e3779b97f4a7c15u >> 52) % ST_CONTEST_SLOTS;
}

st_contest_entry *st_contests_next(const st_contest_table *table, const st_contest_key *key, const st_contest_entry *previous) {
    st_contest_entry *entry =
        previous != NULL ? previous->next_in_slot : atomic_load_explicit(&table->slots[slot_of(key)], memory_order_acquire);
    while (entry != NULL && memcmp(&entry->contest.key, key, sizeof *key) != 0) entry = entry->next_in_slot;
    return entry;
}

st_contest_entry *st_contests_find(const st_contest_table *table, const st_contest_key *key, const st_choice *planned) {
    st_contest_entry *entry = st_contests_next(table, key, NULL);
    while (entry != NULL && !st_choice_same(&entry->contest.plan.choice, planned)) entry = st_contests_next(table, key, entry);
    return entry;
}

int st_contests_have_room(const st_contest_table *table, const st_contest_key *key) {
    int32_t plans = 0;
    for (const st_contest_entry *entry = NULL; (entry = st_contests_next(table, key, entry)) != NULL;) plans++;
    return table->count < ST_MAX_CONTESTS && plans < ST_MAX_PLANS_PER_BUCKET;
}

void st_contests_add(st_contest_table *table, st_contest_entry *entry, const st_contest_key *key, const st_plan *plan) {
    entry->contest.key = *key;
    entry->contest.plan = *plan;
    entry->contest.runner = entry->contest.unlearned = plan->choice;
    st_lineup_write(entry, &(st_lineup){plan->choice, plan->choice});

    entry->older = table->newest;
    table->newest = entry;
    table->count++;

    _Atomic(st_contest_entry *) *slot = &table->slots[slot_of(key)];
    entry->next_in_slot = atomic_load_explicit(slot, memory_order_relaxed);
    atomic_store_explicit(slot, entry, memory_order_release);
}

void st_contests_clear(st_contest_table *table, const st_host *host) {
    while (table->newest != NULL) {
        st_contest_entry *entry = table->newest;
        table->newest = entry->older;
        st_release(host, entry, sizeof *entry);
    }
}

/* This is a sequence lock with two buffers. The writer fills the one that is not in force, and then switches to it. */
void st_lineup_write(st_contest_entry *entry, const st_lineup *lineup) {
    const uint32_t next = atomic_load_explicit(&entry->version, memory_order_relaxed) + 1;
    int32_t words[ST_LINEUP_WORDS];
    memcpy(words, lineup, sizeof words);
    for (int i = 0; i < ST_LINEUP_WORDS; i++) atomic_store_explicit(&entry->lineups[next % 2][i], words[i], memory_order_release);
    atomic_store_explicit(&entry->version, next, memory_order_release);
}

/* A reader starts again only if a write was completed meanwhile, since the next one reuses its buffer. */
st_lineup st_lineup_read(const st_contest_entry *entry) {
    int32_t words[ST_LINEUP_WORDS];
    uint32_t version;
    do {
        version = atomic_load_explicit(&entry->version, memory_order_acquire);
        for (int i = 0; i < ST_LINEUP_WORDS; i++) words[i] = atomic_load_explicit(&entry->lineups[version % 2][i], memory_order_acquire);
    } while (atomic_load_explicit(&entry->version, memory_order_relaxed) != version);

    st_lineup lineup;
    memcpy(&lineup, words, sizeof lineup);
    return lineup;
}
