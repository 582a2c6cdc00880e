/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tuned_results.h - the results that st_tune has added to a context, on top of its table.
 *
 * Other threads plan meanwhile, so the table itself cannot be replaced. Each result is a table of one entry instead, in a list that only
 * grows at its head, and whose nodes never change. Readers need no lock. The list is freed together with the context's table.
 */
#ifndef ST_ENGINE_TUNED_RESULTS_H
#define ST_ENGINE_TUNED_RESULTS_H

#include "engine/planning.h"

/* Browsers have no st_tune, and the download's size matters. */
#ifdef __wasm__
enum { ST_HAS_TUNED_RESULTS = 0 };
#else
enum { ST_HAS_TUNED_RESULTS = 1 };
#endif

/* The number of results so far. It is part of the plan cache's keys, so that a new result outdates the cached plans. Thread-safe. */
static inline uint32_t st_tuned_count(const st_tables *tables) {
    const st_tuned_result *newest = ST_HAS_TUNED_RESULTS ? atomic_load_explicit(&tables->tuned, memory_order_acquire) : NULL;
    return newest == NULL ? 0 : newest->number;
}

/* Adds a target's result. Takes over the table, also on failure. Errors: ST_E_MEMORY. Thread-safe. */
st_status st_tuned_add(st_context *context, const st_target *target, st_table *table);

/* The view that a target is planned with: that of its result, or else of the context's table. Thread-safe. */
const st_table_view *st_view_for(const st_context *context, const st_target *target);

/* Whether a view has an entry that was measured on the target's device, in the target's own form (call_form.h). */
int st_has_measurement(const st_table_view *view, const st_target *target);

/* Frees all results. */
void st_tuned_close(st_tables *tables);

#endif
