/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learned_rule_lookup.c - each learned line is a separate program, compiled when a plan first needs it. */
#include "plan/learned_rule_lookup.h"

#include <stdint.h>
#include <string.h>

#include "rank/kinds.h"
#include "table/identity.h"
#include "table/table.h"

/*
 * Whether the results of online autotuning apply to a request. FFT trials use only contiguous lines. Their results do not carry over to
 * strided lines, for which a different kernel (mk) is several times as fast.
 */
static int is_compared(const st_rank_request *resolved) {
    if (st_is_matmul(resolved->kind)) return 0; /* matrix products are not tuned online */
    return resolved->kind != ST_FFT || resolved->col_stride == 1;
}

#ifdef ST_BROWSER /* which has no learned rules */

st_status st_hear_learned(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                          const st_sources *sources, st_rule_text *learned) {
    (void)device;
    (void)caps;
    (void)resolved;
    (void)sources;
    memset(learned, 0, sizeof *learned);
    return ST_OK;
}

#else

/* Compiles the rule that the caller passed in sources->learned. It is not in the rule book, so the program serves only this one plan. */
static st_status compile_given(const st_sources *sources, st_rule_text *learned) {
    char text[ST_LEARNED_BYTES];
    const size_t length = st_learned_write(sources->learned, text);
    return st_spiralk_compile(sources->host, text, length, &learned->program, NULL);
}

st_status st_hear_learned(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                          const st_sources *sources, st_rule_text *learned) {
    const st_rule_book *book = sources->rules;
    const st_spiralk *program = NULL;
    char key[ST_BUCKET_DEVICE_BYTES];
    int32_t number = 1;
    learned->program = NULL;
    learned->name[0] = '\0';
    learned->before = 0;
    if (sources->learned_from == ST_LEARNED_GIVEN) return compile_given(sources, learned);
    if (book->learned.count == 0 || !is_compared(resolved)) return ST_OK;
    /* Look up the bucket first, because that is faster than building the device's key, which a miss does not need. */
    const int32_t place = st_learned_index_look(&book->learned, resolved);
    if (place < 0) return ST_OK;
    const int skips_own = sources->learned_from == ST_LEARNED_NONE;
    for (int has_lengths = sources->has_lengths - skips_own; has_lengths >= 0 && program == NULL; has_lengths--) {
        st_status status = st_device_key(device, caps, sources->identity, key);
        if (status == ST_OK) st_append_programs(key, book->programs_hash);
        if (status == ST_OK) st_append_form(key, sizeof key, st_form_of(resolved, has_lengths));
        if (status == ST_OK) status = st_learned_index_program(&book->learned, place, key, &program, &number);
        if (status != ST_OK) return status;
    }
    /* Casting away const is safe: the planner only reads the program, as it does the rule book's other programs. */
    learned->program = (st_spiralk *)(uintptr_t)program;
    learned->before = number - 1;
    return ST_OK;
}

#endif

void st_hear_end(const st_sources *sources, st_rule_text *learned) {
    if (sources->learned_from == ST_LEARNED_GIVEN) st_spiralk_free(learned->program);
}

st_shared_wish st_hear_others(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                              const st_sources *sources) {
    st_shared_wish hint = {.weight = 0};
    if (sources->wishes == NULL || sources->identity != NULL || !sources->rules->soft) return hint;
    /*
     * ST_LEARNED_GIVEN means that a new rule is being tested to find its weight. That must ignore the hints from other machines, because
     * the rule also has to work without Redis.
     */
    if (sources->learned_from == ST_LEARNED_GIVEN || !st_same_hardware(caps, &device->info.caps)) return hint;
    if (!is_compared(resolved)) return hint;
    (void)st_wish_board_find(sources->wishes, sources->position, resolved, sources->has_lengths, &hint);
    return hint;
}
