/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* skipped_rules.c - notes the rules that would have applied with a different request, device or environment variable. */
#include <stdio.h>
#include <string.h>

#include "plan/explain.h"
#include "rank/kinds.h"
#include "spiralk/program.h"

/* The line of the statement that a node belongs to: nodes stand in the order of the program. */
static int32_t line_of(const st_spiralk *program, int32_t node) {
    int32_t line = 0;
    for (int32_t i = 0; i < program->statement_count; i++) {
        const st_statement *statement = &program->statements[i];
        const int32_t last = statement->kind == ST_STATEMENT_HARD ? statement->value : statement->condition;
        line = statement->line;
        if (last >= node) break;
    }
    return line;
}

/* The keys of device("...") that do not fit, however a rule goes on from there. */
static void note_other_devices(const st_rule_text *text, const char *key, st_decision *decision) {
    const st_spiralk *program = text->program;
    int32_t count = 0;
    int32_t first = -1;
    for (int32_t i = 0; i < program->node_count; i++) {
        const st_node *node = &program->nodes[i];
        if (node->operation != ST_OP_DEVICE || strncmp(key, program->keys + node->a, (size_t)node->b) == 0) continue;
        first = first < 0 ? i : first;
        count++;
    }
    if (count == 0) return;
    const st_node *node = &program->nodes[first];
    char more[40] = "";
    if (count > 1) snprintf(more, sizeof more, ", as are %d more", count - 1);
    st_note(decision, "%s:%d is for another device, \"%.*s\"%s; this one is \"%s\"", text->name, line_of(program, first),
            node->b < 80 ? node->b : 80, program->keys + node->a, more, key);
}

static int has_soft_rules(const st_spiralk *program) {
    return program->of_kind[ST_STATEMENT_SOFT] + program->of_kind[ST_STATEMENT_PENALTY] > 0;
}

static void note_not_for_matmul(const st_rule_text *text, st_decision *decision) {
    int32_t count = 0, line = 0;
    for (int32_t i = 0; i < text->program->statement_count; i++)
        if (!text->program->statements[i].reads_matmul && count++ == 0) line = text->program->statements[i].line;
    if (count > 0) st_note(decision, "%s:%d does not mention matmul, so it is skipped (%d skipped in all)", text->name, line, count);
}

/* What keeps the table's entries from the request: all of them may be for something else, or only for other columns and k. */
static void note_table(const st_plan *plan, const st_sources *sources, st_decision *decision) {
    const st_table *table = sources->table->table;
    const st_rank_request *request = &plan->request;
    st_table_result found;
    const int is_matmul = st_is_matmul(request->kind);
    const char *other = is_matmul ? ", but for other shapes, and never for a batch" : ", but for other columns or k";
    int32_t akin = 0, unrelated = 0;
    if (table == NULL || table->count == 0) return;
    st_table_find(sources->table, request, sources->has_lengths, &plan->caps, &found);
    if (found.measured != NULL || found.hint != NULL) return;
    for (int32_t i = 0; i < table->count; i++) {
        const st_table_entry *entry = &table->entries[i];
        if (st_is_of_other_kind(entry, plan->caps.backend)) {
            unrelated++;
            continue;
        }
        akin += (entry->kind == request->kind || (entry->kind == 0 && !is_matmul)) && entry->sg == plan->caps.subgroup &&
                (entry->dtype == 0 || st_dtype_size(entry->dtype) == st_dtype_size(request->dtype)) &&
                (entry->threads == 0 || entry->threads == request->threads);
    }
    if (unrelated > 0)
        st_note(decision, "%d of the table's %d entries are ignored, because they are for %s", unrelated, table->count,
                plan->caps.backend == ST_BACKEND_CPU ? "GPUs" : "CPUs");
    if (unrelated == table->count) return;
    st_note(decision, "the table has no entry for this request: %d of its %d match its kind, dtype and number of threads%s", akin,
            table->count, akin > 0 ? other : "");
}

void st_note_unheard(const st_registered *device, const st_plan *plan, const st_sources *sources, st_decision *decision) {
    const st_rule_book *rules = sources->rules;
    char key[256];
    int32_t soft = 0;
    const int is_known = st_device_key(device, &plan->caps, sources->identity, key) == ST_OK;
    if (is_known) st_append_form(key, sizeof key, st_form_of(&plan->request, sources->has_lengths));
    for (int32_t i = 0; i < rules->count; i++) {
        if (!(rules->texts[i].kinds >> plan->request.kind & 1)) continue;
        soft |= has_soft_rules(rules->texts[i].program);
        if (st_is_matmul(plan->request.kind)) note_not_for_matmul(&rules->texts[i], decision);
        if (is_known) note_other_devices(&rules->texts[i], key, decision);
    }
    if (soft && !rules->soft) st_note(decision, "soft rules are ignored because SPIRAL_HEUR_SOFT is off");
    note_table(plan, sources, decision);
}
