/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuned_results.c - see tuned_results.h. */
#include "engine/tuned_results.h"

#include "base/memory.h"

static void close_result(st_tuned_result *result) {
    const st_host host = result->table->host;
    st_table_view_close(&result->view);
    st_table_close(result->table);
    st_release(&host, result, sizeof *result);
}

st_status st_tuned_add(st_context *context, const st_target *target, st_table *table) {
    const st_rank_request *request = &target->request;
    st_tuned_result *result = st_allocate(&table->host, sizeof *result);
    if (result == NULL) {
        st_table_close(table);
        return st_fail(ST_E_MEMORY, "no memory for a tuning result");
    }
    *result =
        (st_tuned_result){.position = target->position, .rows = request->rows, .cols = request->cols, .k = request->k, .table = table};
    const st_status status = st_table_view_open(table, &context->tables.views[target->position].identity, &result->view);
    if (status != ST_OK) {
        close_result(result);
        return status;
    }
    result->next = atomic_load(&context->tables.tuned);
    do {
        result->number = result->next == NULL ? 1 : result->next->number + 1;
    } while (!atomic_compare_exchange_weak(&context->tables.tuned, &result->next, result));
    return ST_OK;
}

static st_table_result find(const st_table_view *view, const st_target *target) {
    st_table_result found;
    st_table_find(view, &target->request, target->has_lengths, &target->caps, &found);
    return found;
}

int st_has_measurement(const st_table_view *view, const st_target *target) {
    const st_table_result found = find(view, target);
    return found.measured_standing == ST_STANDING_MEASURED && found.measured->n > 0 &&
           st_form_in(found.measured->device) == st_form_of(&target->request, target->has_lengths);
}

/* As in a table, a call with lengths takes the result for whole rows if it has none of its own. */
const st_table_view *st_view_for(const st_context *context, const st_target *target) {
    const st_rank_request *request = &target->request;
    const st_table_view *table = &context->tables.views[target->position], *of_whole_rows = NULL;
    for (const st_tuned_result *result = atomic_load(&context->tables.tuned); result != NULL; result = result->next) {
        if (result->position != target->position || result->rows != request->rows || result->cols != request->cols ||
            result->k != request->k)
            continue;
        if (st_has_measurement(&result->view, target)) return &result->view;
        if (find(&result->view, target).measured != NULL) of_whole_rows = &result->view;
    }
    return of_whole_rows != NULL && !st_has_measurement(table, target) ? of_whole_rows : table;
}

void st_tuned_close(st_tables *tables) {
    for (st_tuned_result *result = atomic_exchange(&tables->tuned, NULL), *next; result != NULL; result = next) {
        next = result->next;
        close_result(result);
    }
}
