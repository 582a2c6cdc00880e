/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plan_cache.c - a set-associative table of sequence-locked slots, by the exact request. */
#include "engine/plan_cache.h"

#include <stdatomic.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "plan/cache_slot.h"

enum { SETS = 256, WAYS = 4, ANSWER_WORDS = (sizeof(st_plan_answer) + 7) / 8 };

struct set {
    _Atomic uint32_t next; /* the way that the next answer goes to, modulo WAYS */
    _Atomic uint64_t slots[WAYS][1 + ST_PLAN_KEY_WORDS + ANSWER_WORDS];
};

struct st_plan_cache {
    st_host host;
    struct set sets[SETS];
    st_cell_cache cells;
};

static uint64_t pair(int32_t high, int32_t low) { return (uint64_t)(uint32_t)high << 32 | (uint32_t)low; }

/* Where st_plan_key_of puts cols, k, lo, hi and row_stride. */
enum { FIRST_SIZE_WORD = 5, SIZE_WORDS = 5 };

st_plan_key st_plan_key_of(const st_rank_request *request, int32_t position, const st_device_caps *caps) {
    uint64_t bandwidth;
    memcpy(&bandwidth, &caps->bandwidth, sizeof bandwidth);
    return (st_plan_key){{pair(request->kind, request->dtype), pair(request->index_dtype, request->nan_rule),
                          pair(request->order, request->outputs), pair(request->descending, request->threads),
                          (uint64_t)request->rows, (uint64_t)request->cols, (uint64_t)request->k, (uint64_t)request->lo,
                          (uint64_t)request->hi, (uint64_t)request->row_stride, (uint64_t)request->col_stride,
                          pair(position, caps->backend), pair(2 * (int32_t)caps->architecture + caps->subgroup, caps->lanes),
                          pair(caps->max_workgroup, caps->compute_units), (uint64_t)caps->shared_mem, (uint64_t)caps->l2_cache,
                          (uint64_t)caps->l3_cache, bandwidth}};
}

/* Three chains side by side, since each step of one waits for the step before. */
static uint64_t hash_of(const st_plan_key *key) {
    enum { CHAIN = ST_PLAN_KEY_WORDS / 3 };
    _Static_assert(3 * CHAIN == ST_PLAN_KEY_WORDS, "every word is in a chain");
    uint64_t first = 0, second = 0, third = 0;
    for (int i = 0; i < CHAIN; i++) {
        first = st_mix_word(first, key->words[i]);
        second = st_mix_word(second, key->words[CHAIN + i]);
        third = st_mix_word(third, key->words[2 * CHAIN + i]);
    }
    return st_mix_word(st_mix_word(first, second), third);
}

static size_t set_of(const st_plan_key *key) { return (size_t)(hash_of(key) >> 32) % SETS; }

st_cell_memo st_plan_cache_cells(st_plan_cache *cache, const st_plan_key *key) {
    st_plan_key shared = *key;
    memset(&shared.words[FIRST_SIZE_WORD], 0, SIZE_WORDS * sizeof shared.words[0]);
    return (st_cell_memo){.cache = &cache->cells, .hash = ST_HAS_CELLS ? hash_of(&shared) : 0};
}

st_status st_plan_cache_create(const st_host *host, st_plan_cache **out) {
    st_plan_cache *cache = st_allocate_zeroed(host, sizeof *cache);
    if (cache == NULL) return st_fail(ST_E_MEMORY, "no memory for the plan cache");
    cache->host = *host;
    *out = cache;
    return ST_OK;
}

void st_plan_cache_destroy(st_plan_cache *cache) {
    if (cache == NULL) return;
    const st_host host = cache->host;
    st_release(&host, cache, sizeof *cache);
}

st_plan_cache *st_default_plan_cache(void) {
    static st_plan_cache cache;
    return &cache;
}

int st_plan_cache_find(const st_plan_cache *cache, const st_plan_key *key, st_plan_answer *answer) {
    const struct set *set = &cache->sets[set_of(key)];
    uint64_t words[ANSWER_WORDS];
    for (int way = 0; way < WAYS; way++)
        if (st_slot_read(set->slots[way], key->words, ST_PLAN_KEY_WORDS, words, ANSWER_WORDS)) {
            memcpy(answer, words, sizeof *answer);
            return 1;
        }
    return 0;
}

void st_plan_cache_keep(st_plan_cache *cache, const st_plan_key *key, const st_plan_answer *answer) {
    struct set *set = &cache->sets[set_of(key)];
    _Atomic uint64_t *slot = set->slots[atomic_fetch_add_explicit(&set->next, 1, memory_order_relaxed) % WAYS];
    uint64_t words[ANSWER_WORDS] = {0};
    memcpy(words, answer, sizeof *answer);
    st_slot_write(slot, key->words, ST_PLAN_KEY_WORDS, words, ANSWER_WORDS);
}
