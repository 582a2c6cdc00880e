/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* skipped_rules.c - notes the rules that would have applied with a different request, device or environment variable. */
#include <stdio.h>
#include <string.h>

#include "plan/explain.h"
#include "rank/kinds.h"
#include "rank/request.h"
#include "spiralk/program.h"

/*
 * Returns the source line of the statement that contains a syntax tree node. Nodes are numbered in program order, so this is the first
 * statement whose last node is at or after it.
 */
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

/*
 * Adds a note if a program has device("...") conditions that do not match this device's key. Every such condition is counted, whether or
 * not it decides its rule. The note names the first.
 */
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

static int has_entry(const st_plan *plan, const st_sources *sources, const st_device_caps *caps) {
    st_table_result found;
    st_table_find(sources->table, &plan->request, sources->has_lengths, caps, &found);
    return found.measured != NULL || found.hint != NULL;
}

static int matches_kind_dtype_and_threads(const st_table_entry *entry, const st_rank_request *request) {
    if (entry->kind != request->kind && (entry->kind != 0 || st_is_matmul(request->kind))) return 0;
    if (entry->dtype != 0 && st_dtype_size(entry->dtype) != st_dtype_size(request->dtype)) return 0;
    if (entry->exact_dtype && entry->dtype != request->dtype) return 0;
    return entry->threads == 0 || entry->threads == request->threads;
}

static int matches_columns_and_k(const st_table_entry *entry, const st_rank_request *request) {
    const int64_t k = st_request_width(request);
    return entry->cols_min <= request->cols && request->cols <= entry->cols_max && entry->k_min <= k && k <= entry->k_max;
}

/* How many of a table's entries pass each test of a request. Each count is a part of the one before it. */
struct near_misses {
    int32_t for_processor; /* for GPUs if the device is one, and for CPUs if it is one */
    int32_t of_kind;       /* and of its dtype and threads */
    int32_t of_subgroups;
    int32_t of_size;
};

static struct near_misses count_near_misses(const st_table *table, const st_plan *plan) {
    struct near_misses counts = {0};
    for (const st_table_entry *entry = table->entries; entry < table->entries + table->count; entry++) {
        if (st_is_of_other_kind(entry, plan->caps.backend)) continue;
        counts.for_processor++;
        if (!matches_kind_dtype_and_threads(entry, &plan->request)) continue;
        counts.of_kind++;
        if (entry->sg != plan->caps.subgroup) continue;
        counts.of_subgroups++;
        counts.of_size += matches_columns_and_k(entry, &plan->request);
    }
    return counts;
}

static int differs_in_subgroups(const st_plan *plan, const st_sources *sources, const struct near_misses *counts) {
    st_device_caps flipped = plan->caps;
    flipped.subgroup = !flipped.subgroup;
    return counts->of_kind > 0 && (counts->of_subgroups == 0 || has_entry(plan, sources, &flipped));
}

static void note_subgroups(const st_device_caps *caps, st_decision *decision) {
    const char *feature = caps->backend == ST_BACKEND_CPU ? "SIMD" : "subgroups";
    if (caps->subgroup)
        st_note(decision, "the table has no entry for this request: this device has %s, and the closest entries have sg false", feature);
    else
        st_note(decision, "the table has no entry for this request: this device lacks %s, and the closest entries have sg true", feature);
}

/* Why the entries of a request's kind, dtype, threads and subgroups do not apply to it. */
static const char *remaining_mismatch(const st_rank_request *request, const struct near_misses *counts) {
    if (counts->of_kind == 0) return "";
    if (st_is_matmul(request->kind)) return ", but for other shapes, and never for a batch";
    return counts->of_size == 0 ? ", but for other columns or k" : ", but for other rows, strides, order or lengths";
}

/* Notes what keeps the table's entries from the request. */
static void note_table(const st_plan *plan, const st_sources *sources, st_decision *decision) {
    const st_table *table = sources->table->table;
    if (table == NULL || table->count == 0 || has_entry(plan, sources, &plan->caps)) return;

    const struct near_misses counts = count_near_misses(table, plan);
    if (counts.for_processor < table->count)
        st_note(decision, "%d of the table's %d entries are ignored, because they are for %s", table->count - counts.for_processor,
                table->count, plan->caps.backend == ST_BACKEND_CPU ? "GPUs" : "CPUs");
    if (counts.for_processor == 0) return;

    if (differs_in_subgroups(plan, sources, &counts))
        note_subgroups(&plan->caps, decision);
    else
        st_note(decision, "the table has no entry for this request: %d of its %d match its kind, dtype and number of threads%s",
                counts.of_kind, table->count, remaining_mismatch(&plan->request, &counts));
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
