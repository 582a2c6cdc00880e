/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cell_sources.c - finds out whether rules, tables and the results of st_tune are constant on a cell. */
#include "plan/cell_sources.h"

#include "base/fail.h"
#include "device/choice_fields.h"
#include "plan/choose.h"
#include "plan/consensus.h"
#include "spiralk/constancy.h"

/* A result applies to one exact shape. */
static int has_tuned_result(const st_sources *sources, const st_rank_request *least, const st_rank_request *most) {
    for (const st_tuned_result *result = sources->tuned; result != NULL; result = result->next) {
        if (result->position != sources->position || result->rows != least->rows) continue;
        if (result->cols >= least->cols && result->cols <= most->cols && result->k >= least->k && result->k <= most->k) return 1;
    }
    return 0;
}

static int are_tables_constant(const st_cell_planner *planner, const st_rank_request *least, const st_rank_request *most) {
    const st_table_view *view = planner->sources->table;
    if (has_tuned_result(planner->sources, least, most) || !st_table_is_constant(view, least, most, planner->caps)) return 0;
    return !view->has_built_in || st_built_in_is_constant(least, most, planner->device->info.backend, planner->caps);
}

static st_status are_rules_constant(const st_cell_planner *planner, const st_rank_request *least, const st_rank_request *most,
                                    int *is_constant) {
    const st_sources *sources = planner->sources;
    const st_rule_book *book = sources->rules;
    st_spiralk_facts low = {.struct_size = sizeof low}, high = low;
    char key[256];
    st_status status = st_device_key(planner->device, planner->caps, sources->identity, key);
    if (status == ST_OK) st_append_form(key, sizeof key, st_form_of(least, sources->has_lengths));
    if (status == ST_OK) status = st_spiralk_facts_of(least, planner->caps, key, &low);
    if (status == ST_OK) status = st_spiralk_facts_of(most, planner->caps, key, &high);
    if (status != ST_OK) return status;

    const size_t bytes = st_consensus_bytes(book);
    void *workspace = st_rule_memory_take(book, sources->host, bytes);
    if (workspace == NULL) return st_fail(ST_E_MEMORY, "no memory to evaluate the rules");
    *is_constant = 1;
    for (const st_rule_text *text = book->texts; text < book->texts + book->count && *is_constant; text++)
        if (text->kinds >> least->kind & 1) *is_constant = st_program_is_constant(text->program, &low, &high, workspace);
    st_rule_memory_give(book, sources->host, workspace, bytes);
    return ST_OK;
}

static st_status are_sources_constant(const st_cell_planner *planner, const st_rank_request *least, const st_rank_request *most,
                                      int *is_constant) {
    *is_constant = are_tables_constant(planner, least, most);
    return *is_constant && planner->sources->rules->count > 0 ? are_rules_constant(planner, least, most, is_constant) : ST_OK;
}

static st_status decide_by_sources(const st_cell_planner *planner, const st_rank_request *request, st_plan *plan) {
    return st_decide(planner->device, planner->caps, request, planner->sources, NULL, plan, NULL);
}

st_status st_decide_in_cell(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                            const st_sources *sources, const st_cell_memo *memo, st_plan *plan, st_plan_origin *origin) {
    const st_cell_planner planner = {.device = device,
                                     .caps = caps,
                                     .sources = sources,
                                     .memo = memo,
                                     .decide = decide_by_sources,
                                     .is_constant = ST_HAS_CELLS ? are_sources_constant : NULL};
    return st_plan_in_cell(&planner, resolved, plan, origin);
}

st_status st_explain_in_cell(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                             const st_sources *sources, st_plan *plan, st_decision *decision) {
    if (!ST_HAS_CELLS || caps->backend != ST_BACKEND_CPU) return st_decide(device, caps, resolved, sources, NULL, plan, decision);
    st_plan_origin origin;
    st_plan alone;
    st_status status = st_decide_in_cell(device, caps, resolved, sources, NULL, plan, &origin);
    if (status != ST_OK || decision == NULL) return status;

    /* The request's own scores say more than a corner's, if they lead to the same plan. */
    status = st_decide(device, caps, resolved, sources, NULL, &alone, decision);
    if (status != ST_OK || (alone.source == plan->source && st_choice_same(&alone.choice, &plan->choice))) return status;
    status = st_decide(device, caps, &origin.decided, sources, NULL, &alone, decision);
    st_note(decision, "similar requests share one plan, so the proposals and scores are those for %lld columns and k %lld",
            (long long)origin.decided.cols, (long long)origin.decided.k);
    return status;
}
