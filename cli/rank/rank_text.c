/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_text.c - top-k of text input of unknown length, over all records or per group. */
#include "rank/rank_text.h"

#include <stdlib.h>

#include "rank/argument_notes.h"
#include "rank/group_topk.h"
#include "rank/similar_keys.h"
#include "rank/unit_warnings.h"
#include "support/options.h"

/* The minimum number of entries that a running top-k buffers before its first cut. It is small with groups, as each has its own buffer. */
enum { MIN_BUFFER_PER_GROUP = 4, MIN_BUFFER_UNGROUPED = 1024 };

typedef struct text_run {
    st_rank_job *job;
    const st_running_topk_rules *rules;
    int64_t lo;
    st_groups *groups;
} text_run;

/* ---- reading ------------------------------------------------------------------------------------------------------ */

static int read_row(const st_running_topk_rules *rules, const st_texts_wanted *wanted, st_running_topk *row) {
    int status = ST_CLI_OK;
    for (st_input_block block; status == ST_CLI_OK && (status = st_input_next(&rules->job->input, &block)) == ST_CLI_OK && block.count > 0;)
        status = st_running_topk_add_block(rules, row, &block, wanted);
    return status == ST_CLI_OK ? st_running_topk_cut(rules, row) : status;
}

/* A total that is among the best records is either printed, or shifts the ranks of a window. */
static int check_totals(st_input *input, const st_running_topk *row, const st_groups *groups) {
    for (int32_t i = 0; i < input->totals.count; i++) {
        const st_possible_total *total = &input->totals.rows[i];
        const st_running_topk *keeper = total->group < 0 ? row : &groups->keepers[total->group];
        if (st_entries_have(&keeper->entries, total->record)) return st_possible_total_refuse(input, total);
    }
    return ST_CLI_OK;
}

/* ---- output ------------------------------------------------------------------------------------------------------- */

static int64_t *order_row(text_run *run, const st_running_topk *keeper, int64_t *count, int *status) {
    return st_running_topk_order(run->rules, keeper, run->lo, run->job->order == ST_SORTED, count, status);
}

/* Prints the results of one row or group. If is_measured is set, prints nothing, and only widens the table's columns to fit them. */
static int output_row(text_run *run, st_running_topk *keeper, const char *name, int is_measured) {
    st_text_out *out = &run->job->text_out;
    int64_t count = 0;
    int status = ST_CLI_OK;

    int64_t *order = order_row(run, keeper, &count, &status);
    if (!order) return status;

    if (is_measured) {
        st_text_out_measure(out, name, &keeper->entries, order, count);
    } else {
        status = st_text_out_piece(out, name, &keeper->entries, order, count);
        if (status == ST_CLI_OK) status = st_text_out_end_row(out, name);
    }

    free(order);
    return status;
}

static int format_groups(void *argument, int64_t first, int64_t last, st_line_buffer *buffer) {
    text_run *run = argument;
    int status = ST_CLI_OK;
    for (int64_t i = first; i < last; i++) {
        st_running_topk *keeper = &run->groups->keepers[i];
        int64_t count = 0;
        int64_t *order = order_row(run, keeper, &count, &status);
        if (!order) break;

        st_text_out_format(&run->job->text_out, st_groups_name(run->groups, i).fields, &keeper->entries, order, count, buffer);
        free(order);
        st_entries_free(&keeper->entries);
    }
    return status;
}

static int output_groups(text_run *run) {
    st_rank_job *job = run->job;

    /* Plain lines do not depend on each other, so the groups can be formatted in parallel. */
    if (st_text_out_has_lines(&job->text_out))
        return st_text_out_rows(&job->text_out, job->context, run->groups->count, run->rules->hi, format_groups, run);

    /* On a terminal, pass 0 measures the column widths over all groups. Pass 1 prints. */
    int status = ST_CLI_OK;
    for (int pass = run->job->text_out.is_terminal ? 0 : 1; pass < 2; pass++) {
        for (int64_t i = 0; i < run->groups->count && status == ST_CLI_OK; i++)
            status = output_row(run, &run->groups->keepers[i], st_groups_name(run->groups, i).fields, pass == 0);
    }
    return status;
}

int st_text_give(const st_running_topk_rules *rules, int64_t lo, st_running_topk *row, st_groups *groups) {
    text_run run = {.job = rules->job, .rules = rules, .lo = lo, .groups = groups};
    const int status = run.job->input.about.by_count > 0 ? output_groups(&run) : output_row(&run, row, NULL, 0);
    if (status == ST_CLI_OK) st_text_notes(run.job);
    return status;
}

/* ---- notes and entry point ---------------------------------------------------------------------------------------- */

void st_text_note_missing(st_rank_job *job) {
    const st_input *input = &job->input;
    const char *several = input->missing == 1 ? "" : "s";
    const char *of = input->unread_in ? " of " : "";
    const char *file = input->unread_in ? input->unread_in : "";

    st_note_null_numbers(job);

    /* `missing` counts all skipped records, and `unread` the malformed ones among them. The cases are: none, all or some are malformed. */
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
}

void st_text_notes(st_rank_job *job) {
    st_text_note_missing(job);
    st_text_note_units(job, job->text_out.options.prefix != NULL);

    if (job->input.records == 0) st_job_note(job, "%s has no numbers", job->input.name);
}

int st_job_text(st_rank_job *job) {
    st_running_topk_rules rules;
    st_texts_wanted wanted; /* with each number */
    st_running_topk row = {.has_limit = 0};
    st_groups groups = {0};
    int64_t lo = 0;
    int64_t hi = 0;
    int32_t descending = 0;

    /* A running top-k stores every rank before the window, so windows far from rank 0 take several passes instead. */
    if (st_job_is_middle(job)) return st_job_middle(job);

    st_job_window(job, 0, &lo, &hi, &descending);
    st_running_topk_rules_start(&rules, job, hi, descending);
    st_text_out_wanted(&job->text_out, &wanted);
    const int has_groups = job->input.about.by_count > 0;
    rules.least = has_groups ? MIN_BUFFER_PER_GROUP : MIN_BUFFER_UNGROUPED;

    int status = has_groups ? st_group_topk_read(&rules, &wanted, &groups) : read_row(&rules, &wanted, &row);
    if (status == ST_CLI_OK) status = check_totals(&job->input, &row, &groups);
    if (status == ST_CLI_OK) status = st_note_similar_keys(job, &groups);
    if (status == ST_CLI_OK) status = st_text_give(&rules, lo, &row, &groups);

    st_entries_free(&row.entries);
    st_groups_free(&groups);
    return status;
}
