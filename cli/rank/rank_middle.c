/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rank_middle.c - rank windows of text that are far from both ends of the order, as for MidK. Memory grows only with the window. One or
 * more passes find the window's bounds, and one more collects the elements between them.
 */
#include <stdlib.h>

#include "rank/group_numbers.h"
#include "rank/rank_text.h"
#include "rank/similar_keys.h"
#include "rank/window_bounds.h"
#include "support/options.h"
#include "support/parallel_tasks.h"

typedef struct middle {
    st_rank_job *job;
    st_texts_wanted wanted; /* with each number */
    int32_t readings;       /* begun so far */
    st_group_numbers numbers;
    const st_group_range *range; /* whose ends are being found */
    st_window_ends *ends;        /* the window's bounds: one entry per group, or a single entry if there are no groups */
} middle;

static int fail_memory(const middle *run) {
    st_cli_fail(run->job->command, "out of memory for the numbers between the window's ends; ask for fewer");
    return ST_CLI_FAILED;
}

/* ---- finding the ends ----------------------------------------------------------------------------------------------------- */

static int refuse_nan(void *argument, int64_t record) {
    const middle *run = argument;
    return run->job->nan_rule == ST_NAN_ERROR ? st_job_nan(run->job, 0, record) : ST_CLI_OK;
}

static int begin(void *argument) {
    middle *run = argument;
    return run->readings++ == 0 ? ST_CLI_OK : st_input_rewind(&run->job->input, "again");
}

static int next(void *argument, st_number_block *block) {
    const middle *run = argument;
    st_input_block read;
    const int status = st_input_next(&run->job->input, &read);
    *block = (st_number_block){.count = read.count, .values = read.elements, .rests = read.rests};
    const int64_t nan = run->job->nan_rule == ST_NAN_ERROR ? st_input_first_nan(ST_F64, read.elements, read.count, 1) : -1;
    return status == ST_CLI_OK && nan >= 0 ? refuse_nan(argument, read.records[nan]) : status;
}

static int streamed(void *argument, int64_t group, const st_number_source *source) {
    const middle *run = argument;
    return st_window_find(run->job, source, run->numbers.tallies[group].nans, &run->ends[group]);
}

static int find_in_slice(void *argument, int64_t first, int64_t last) {
    const middle *run = argument;
    int status = ST_CLI_OK;
    for (int64_t i = first; i < last && status == ST_CLI_OK; i++) {
        st_held_numbers numbers = st_group_range_numbers(run->range, i);
        const st_number_source source = st_held_numbers_source(&numbers);
        status = streamed(argument, run->range->first + i, &source);
    }
    return status;
}

static int held(void *argument, const st_group_range *range) {
    middle *run = argument;
    run->range = range;
    return st_cli_run_slices(run->job->context, range->count, st_group_range_slice(range), find_in_slice, run);
}

static int find_ends(middle *run) {
    st_rank_job *job = run->job;
    if (job->input.about.by_count == 0) {
        const st_number_source source = {begin, next, run};
        run->ends = calloc(1, sizeof *run->ends);
        return run->ends ? st_window_find(job, &source, 0, run->ends) : fail_memory(run);
    }
    const st_group_visitor visitor = {held, streamed, run};
    int status = st_group_numbers_read(&run->numbers, job, refuse_nan, run);
    if (status == ST_CLI_OK) status = st_note_similar_keys(job, &run->numbers.groups);
    if (status != ST_CLI_OK) return status;
    run->ends = calloc((size_t)run->numbers.groups.count + 1, sizeof *run->ends);
    if (run->ends == NULL || st_groups_reserve_keepers(&run->numbers.groups) != 0) return fail_memory(run);
    return st_group_numbers_visit(&run->numbers, &visitor);
}

/* ---- what lies between ---------------------------------------------------------------------------------------------------- */

static int keep(middle *run, st_entries *list, const st_input_block *block, int64_t at) {
    const double value = ((const double *)block->elements)[at];
    int status = ST_CLI_OK;
    if (st_entries_reserve(list, list->count + 1) != 0 ||
        st_entries_add(list, value, block->rests ? block->rests[at] : 0, block->records[at]) != 0)
        return fail_memory(run);
    if (run->wanted.count == 0) return ST_CLI_OK;
    char *text = st_texts_copy(&run->job->input, at, &run->wanted, &status);
    return text && st_entries_set_text(list, list->count - 1, text) != 0 ? fail_memory(run) : status;
}

static int fail_changed(const middle *run) {
    return st_cli_fail(run->job->command, "%s: changed while it was read; copy it first", run->job->input.name);
}

static int gather_block(middle *run, st_entries *row, const st_input_block *block) {
    const int has_groups = run->job->input.about.by_count > 0;
    const double *values = block->elements;
    const double low = row && run->ends->descending ? run->ends->last : run->ends->first;
    const double high = row && run->ends->descending ? run->ends->first : run->ends->last;
    st_groups *groups = &run->numbers.groups;
    const int64_t known = groups->count;
    st_groups_update(groups, &run->job->input);
    if (groups->count != known) return fail_changed(run); /* a group that earlier passes did not see has no window bounds */
    int status = ST_CLI_OK;
    for (int64_t i = 0; i < block->count && status == ST_CLI_OK; i++) {
        /* Fast rejection, which applies to nearly all numbers. A NaN fails both comparisons, and is left to st_window_takes. */
        if (!has_groups && (values[i] < low || values[i] > high)) continue;
        const int32_t group = has_groups ? block->groups[i] : 0;
        if (!st_window_takes(&run->ends[group], values[i], block->rests ? block->rests[i] : 0)) continue;
        status = keep(run, has_groups ? &groups->keepers[group].entries : row, block, i);
    }
    return status;
}

static int gather(middle *run, st_entries *row) {
    const int64_t groups = run->numbers.groups.count;
    int status = st_input_rewind(&run->job->input, "once more");
    while (status == ST_CLI_OK) {
        st_input_block block;
        status = st_input_next(&run->job->input, &block);
        if (status != ST_CLI_OK || block.count == 0) break;
        status = gather_block(run, row, &block);
    }
    for (int64_t i = 0; i < (groups > 0 ? groups : 1) && status == ST_CLI_OK; i++) {
        const st_entries *list = groups > 0 ? &run->numbers.groups.keepers[i].entries : row;
        if (list->count != run->ends[i].count) return fail_changed(run);
    }
    return status;
}

/* ---- the whole ------------------------------------------------------------------------------------------------------------ */

int st_job_is_middle(const st_rank_job *job) {
    enum { MAX_KEPT = 1 << 17 }; /* numbers before the window */
    return job->kind == ST_MIDK || (job->kind == ST_WINDOW && job->lo > MAX_KEPT);
}

int st_job_middle(st_rank_job *job) {
    middle run = {.job = job};
    st_running_topk row = {.has_limit = 0};
    st_running_topk_rules rules;
    st_running_topk_rules_start(&rules, job, job->width, job->kind == ST_WINDOW && job->descending);
    st_text_out_wanted(&job->text_out, &run.wanted);
    int status = find_ends(&run);
    if (status == ST_CLI_OK) status = gather(&run, &row.entries);
    if (status == ST_CLI_OK) status = st_text_give(&rules, 0, &row, &run.numbers.groups);
    st_entries_free(&row.entries);
    st_group_numbers_end(&run.numbers);
    free(run.ends);
    return status;
}
