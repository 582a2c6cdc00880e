/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_text.c - top-k of text input of unknown length, over all records or per group. */
#include "rank/rank_text.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "rank/group_table.h"
#include "rank/similar_keys.h"
#include "rank/unit_warnings.h"
#include "support/options.h"

typedef struct text_run {
    st_rank_job *job;
    st_running_topk_rules rules;
    st_texts_wanted wanted; /* with each number */
    int has_groups;
    int64_t lo;
    st_running_topk keeper;
    st_groups groups;
    int32_t nan_first; /* one came out before a number */
} text_run;

/* ---- reading ------------------------------------------------------------------------------------------------------ */

static int no_memory(const text_run *run) {
    return st_cli_fail(run->job->command, "out of memory for %lld groups", (long long)run->groups.count);
}

static int add_to_group(text_run *run, st_running_topk *keeper, const st_input_block *block, int64_t at) {
    const st_running_topk_rules *rules = &run->rules;
    const double value = ((const double *)block->elements)[at];
    const uint32_t rest = block->rests ? block->rests[at] : 0;
    st_entries *list = &keeper->entries;
    if (!st_running_topk_wants(rules, keeper, value, rest)) return ST_CLI_OK;
    int status = st_running_topk_add(rules, keeper, value, rest, block->records[at]);
    const int is_in = status == ST_CLI_OK && list->count > 0 && list->records[list->count - 1] == block->records[at];
    if (!is_in || run->wanted.count == 0) return status;
    char *text = st_texts_copy(&run->job->input, at, &run->wanted, &status);
    return text && st_entries_set_text(list, list->count - 1, text) != 0 ? no_memory(run) : status;
}

static int add_batch(text_run *run, const st_input_block *block, int64_t first) {
    const int count = st_group_batch_size(block, first);
    int32_t groups[ST_GROUP_BATCH];
    int status = st_groups_of_records(&run->groups, &run->job->input, first, count, groups);
    if (status != ST_CLI_OK) return status;
    if (st_groups_reserve_keepers(&run->groups) != 0) return no_memory(run);
    st_running_topk *keepers = run->groups.keepers;
    const double *values = (const double *)block->elements + first, sign = run->rules.descending ? 1 : -1;
    int candidates[ST_GROUP_BATCH] = {0}, found = 0;
    /* Each loop has independent cache misses, which overlap. The first drops the numbers that are clearly behind their group's limit. */
    for (int i = 0; i < count; i++) {
        const st_running_topk *keeper = &keepers[groups[i]];
        candidates[found] = i;
        found += !keeper->has_limit | !(sign * values[i] < sign * keeper->limit);
    }
    for (int j = 0; j < found; j++) {
        const st_entries *list = &keepers[groups[candidates[j]]].entries;
        if (list->count == 0) continue;
        __builtin_prefetch(list->values, 1);
        __builtin_prefetch(list->values + list->count, 1);
        __builtin_prefetch(list->records + list->count, 1);
    }
    for (int j = 0; j < found && status == ST_CLI_OK; j++)
        status = add_to_group(run, &keepers[groups[candidates[j]]], block, first + candidates[j]);
    return status;
}

static int read_all(text_run *run) {
    for (;;) {
        st_input_block block;
        int status = st_input_next(&run->job->input, &block);
        if (status != ST_CLI_OK || block.count == 0) return status;
        if (!run->has_groups) status = st_running_topk_add_block(&run->rules, &run->keeper, &block, &run->wanted);
        for (int64_t i = 0; run->has_groups && i < block.count && status == ST_CLI_OK; i += ST_GROUP_BATCH)
            status = add_batch(run, &block, i);
        if (status != ST_CLI_OK) return status;
    }
}

/* ---- giving ------------------------------------------------------------------------------------------------------- */

/* Either makes the table's columns wide enough for a row, or prints it. */
static int give_row(text_run *run, st_running_topk *keeper, const char *name, int is_measured) {
    st_text_out *out = &run->job->text_out;
    int64_t count = 0;
    int status = st_running_topk_cut(&run->rules, keeper);
    if (status != ST_CLI_OK) return status;
    int64_t *order = st_running_topk_order(&run->rules, keeper, run->lo, run->job->order == ST_SORTED, &count, &status);
    if (!order) return status;
    if (is_measured) {
        st_text_out_measure(out, name, &keeper->entries, order, count);
    } else {
        run->nan_first |= count > 0 && run->rules.is_nan_first && isnan(keeper->entries.values[order[0]]);
        status = st_text_out_piece(out, name, &keeper->entries, order, count);
        if (status == ST_CLI_OK) status = st_text_out_end_row(out, name);
    }
    free(order);
    return status;
}

static int give_all(text_run *run) {
    if (!run->has_groups) return give_row(run, &run->keeper, NULL, 0);
    int status = ST_CLI_OK;
    for (int pass = run->job->text_out.is_terminal ? 0 : 1; pass < 2; pass++) {
        for (int64_t i = 0; i < run->groups.count && status == ST_CLI_OK; i++)
            status = give_row(run, &run->groups.keepers[i], st_groups_name(&run->groups, i).fields, pass == 0);
    }
    return status;
}

/* ---- the whole ---------------------------------------------------------------------------------------------------- */

void st_text_note_missing(st_rank_job *job) {
    const st_input *input = &job->input;
    const char *several = input->missing == 1 ? "" : "s";
    const char *of = input->unread_in ? " of " : "", *file = input->unread_in ? input->unread_in : "";
    if (input->unread == 0 && input->missing > 0) {
        st_job_note(job, "left out %lld record%s without a number in %s; --missing error rejects them", (long long)input->missing, several,
                    input->about.column);
    } else if (input->unread == input->missing && input->missing > 0) {
        st_job_note(job, "left out %lld record%s without a number in %s, the first in line %lld%s%s", (long long)input->missing, several,
                    input->about.column, (long long)input->first_unread, of, file);
    } else if (input->missing > 0) {
        st_job_note(job,
                    "left out %lld records without a number in %s; %lld of them have other text there or too many fields, the first in "
                    "line %lld%s%s",
                    (long long)input->missing, input->about.column, (long long)input->unread, (long long)input->first_unread, of, file);
    }
    if (input->beyond > 1) {
        st_job_note(job, "%lld integers are beyond 64 bits; those that round to the same double count as equal", (long long)input->beyond);
    }
    if (input->ends_in_total) st_job_note(job, "the last record looks like a total, but is ranked like any other");
}

void st_text_notes(st_rank_job *job, int is_nan_first) {
    st_text_note_missing(job);
    st_text_note_units(job, job->text_out.options.prefix != NULL);
    if (job->input.records == 0) st_job_note(job, "%s has no numbers", job->input.name);
    if (is_nan_first && !job->nan_given) st_job_note(job, "NaN ranks above all numbers; --nan last puts it after them");
}

int st_job_text(st_rank_job *job) {
    text_run run = {.job = job};
    int64_t hi = 0;
    int32_t descending = 0;
    if (st_job_is_middle(job)) return st_job_middle(job);
    st_job_window(job, 0, &run.lo, &hi, &descending);
    st_running_topk_rules_start(&run.rules, job, hi, descending);
    st_text_out_wanted(&job->text_out, &run.wanted);
    run.has_groups = job->input.about.by_count > 0;
    run.rules.least = run.has_groups ? 4 : 1024;
    int status = read_all(&run);
    if (status == ST_CLI_OK) status = st_note_similar_keys(job, &run.groups);
    if (status == ST_CLI_OK) status = give_all(&run);
    if (status == ST_CLI_OK) st_text_notes(job, run.nan_first);
    st_entries_free(&run.keeper.entries);
    st_groups_free(&run.groups);
    return status;
}
