/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_groups.c - ranks groups by an aggregate of their numbers. Memory grows with the groups, not with the numbers. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "rank/group_numbers.h"
#include "rank/group_sums.h"
#include "rank/rank_text.h"
#include "rank/row_quantiles.h"
#include "rank/similar_keys.h"
#include "support/options.h"

typedef struct group_count {
    int64_t count;
    int64_t record; /* its first */
} group_count;

typedef struct grouping {
    st_rank_job *job;
    st_groups groups;
    group_count *counts; /* by group */
    st_sum *sums;        /* by group, for sum and mean */
    double *percentiles; /* by group, for a percentile */
    uint32_t *rests;     /* of the percentiles */
    st_row_quantiles quantiles;
    int64_t count_capacity, sum_capacity;
    int64_t first; /* the group of the first record */
} grouping;

static int no_memory(const grouping *run) {
    return st_cli_fail(run->job->command, "out of memory for %lld groups", (long long)run->groups.count);
}

static int fail_sum(const grouping *run, int failed, int64_t group) {
    const char *texts = st_groups_name(&run->groups, group).fields;
    int64_t length;
    if (failed == ST_SUM_NO_MEMORY) return no_memory(run);
    const char *name = st_texts_next(&texts, &length);
    return st_cli_fail(run->job->command, "--each: the numbers of '%.*s' add up to more than %s; --each mean does not overflow",
                       (int)(length < 64 ? length : 64), name, run->sums[group].is_whole ? "64 bits hold" : "float64 holds");
}

static int read_block(grouping *run, const st_input_block *block) {
    enum { PREFETCH_DISTANCE = 16 };
    const int has_sums = run->job->each != ST_EACH_COUNT;
    const double *values = block->elements;
    st_groups_update(&run->groups, &run->job->input);
    group_count *counts = st_groups_grow(&run->groups, run->counts, sizeof *counts, &run->count_capacity);
    if (counts == NULL) return no_memory(run);
    run->counts = counts;
    st_sum *sums = has_sums ? st_groups_grow(&run->groups, run->sums, sizeof *sums, &run->sum_capacity) : NULL;
    if (has_sums && sums == NULL) return no_memory(run);
    run->sums = sums;
    for (int64_t i = 0; i < block->count; i++) {
        const int32_t group = block->groups[i];
        if (i + PREFETCH_DISTANCE < block->count) {
            __builtin_prefetch(&counts[block->groups[i + PREFETCH_DISTANCE]], 1);
            if (has_sums) __builtin_prefetch(&sums[block->groups[i + PREFETCH_DISTANCE]], 1);
        }
        if (run->job->nan_rule == ST_NAN_ERROR && isnan(values[i])) return st_job_nan(run->job, 0, block->records[i]);
        if (counts[group].count++ == 0) counts[group].record = block->records[i];
        const uint32_t rest = block->rests ? block->rests[i] : 0;
        const int failed = has_sums ? st_sum_add(&sums[group], values[i], rest) : ST_SUM_OK;
        if (failed) return fail_sum(run, failed, group);
    }
    return ST_CLI_OK;
}

static int read_all(grouping *run) {
    for (;;) {
        st_input_block block;
        int status = st_input_next(&run->job->input, &block);
        if (status != ST_CLI_OK || block.count == 0) return status;
        status = read_block(run, &block);
        if (status != ST_CLI_OK) return status;
    }
}

/* ---- percentiles ---------------------------------------------------------------------------------------------------------- */

static int reject_nan(void *argument, int64_t record) { return st_job_nan(argument, 0, record); }

static int percentile_in_memory(void *argument, const st_group_range *range) {
    grouping *run = argument;
    return st_quantile_of_groups(&run->quantiles, range, &run->percentiles[range->first], &run->rests[range->first]);
}

static int percentile_in_passes(void *argument, int64_t group, const st_number_source *source) {
    grouping *run = argument;
    int64_t count;
    return st_quantile_of_source(&run->quantiles, source, &run->percentiles[group], &run->rests[group], &count);
}

static int find_percentiles(grouping *run, st_group_numbers *numbers) {
    const double q = run->job->percent / 100;
    const st_group_visitor visitor = {percentile_in_memory, percentile_in_passes, run};
    run->quantiles = (st_row_quantiles){.job = run->job, .count = 1, .q = &q, .method = ST_QUANTILE_LINEAR};
    run->counts = st_job_allocate(run->job, numbers->groups.count, sizeof *run->counts);
    run->percentiles = run->counts ? st_job_allocate(run->job, numbers->groups.count, sizeof *run->percentiles) : NULL;
    run->rests = run->percentiles ? st_job_allocate(run->job, numbers->groups.count, sizeof *run->rests) : NULL;
    const int status = run->rests ? st_group_numbers_visit(numbers, &visitor) : ST_CLI_FAILED;
    for (int64_t i = 0; i < numbers->groups.count && status == ST_CLI_OK; i++) {
        const st_group_tally *tally = &numbers->tallies[i];
        run->counts[i] = (group_count){tally->numbers + tally->nans, tally->first_record};
        if (tally->nans > 0) st_quantile_set_nan(&run->quantiles, &run->percentiles[i], &run->rests[i]);
    }
    return status;
}

static int read_percentiles(grouping *run) {
    st_rank_job *job = run->job;
    st_group_numbers numbers;
    int status = st_group_numbers_read(&numbers, job, job->nan_rule == ST_NAN_ERROR ? reject_nan : NULL, job);
    if (status == ST_CLI_OK) status = find_percentiles(run, &numbers);
    run->groups = numbers.groups;
    numbers.groups = (st_groups){0};
    st_group_numbers_end(&numbers);
    return status;
}

/* ---- ranking -------------------------------------------------------------------------------------------------------------- */

/* The reader looks at the first lines only. A header that may be a record is counted if its key turned up further down. */
static int count_doubtful_header(grouping *run) {
    st_delimited_info *about = &run->job->input.about;
    if (about->doubtful_header == 0) return ST_CLI_OK;
    st_texts key = {0};
    int failed = 0;
    for (int32_t i = 0; i < about->by_count && !failed; i++) {
        const char *name = about->names[about->show_count + i];
        failed = st_texts_append(&key, name, (int64_t)strlen(name));
    }
    const int32_t group = st_groups_look_up(&run->groups, key.bytes, key.used);
    free(key.bytes);
    if (failed) return no_memory(run);
    if (group < 0) {
        st_input_note_header(&run->job->input, NULL, about->doubtful_header);
        return ST_CLI_OK;
    }
    if (about->by_count == 1) about->names = &run->job->input.options.text.by; /* the column has no name after all */
    run->first = group;
    for (int64_t i = 0; i < run->groups.count; i++) {
        run->counts[i].record = i == run->first ? 0 : run->counts[i].record + 1;
        run->counts[i].count += i == run->first;
    }
    return ST_CLI_OK;
}

static int has_letter(const char *texts) {
    int64_t length;
    const char *key = st_texts_next(&texts, &length);
    for (int64_t i = 0; i < length; i++)
        if ((unsigned char)key[i] >= 'A') return 1;
    return 0;
}

static int has_space(const char *texts) {
    int64_t length;
    const char *key = st_texts_next(&texts, &length);
    return memchr(key, ' ', (size_t)length) != NULL;
}

/* Lines such as "New York" may be phrases, not two fields. Keys without letters, such as the addresses in a log, are no doubt fields. */
static void note_first_words(const grouping *run) {
    const st_input *input = &run->job->input;
    const st_delimited_options *options = &input->options.text;
    if (input->about.delimiter != ST_DELIMITER_BLANKS || options->delimiter != ST_DELIMITER_AUTO) return;
    if (options->column != NULL || options->bucket != NULL || strcmp(options->by, "1") != 0) return;
    for (int64_t i = 0; i < run->groups.count; i++)
        if (has_space(st_groups_name(&run->groups, i).fields)) return; /* the cells of an aligned table are whole */
    for (int64_t i = 0; i < run->groups.count; i++) {
        if (!has_letter(st_groups_name(&run->groups, i).fields)) continue;
        st_job_note(run->job, "lines were split at whitespace, and their first words counted; --by 1- counts whole lines");
        return;
    }
}

static int number_of(const grouping *run, int64_t group, double *value, uint32_t *rest) {
    if (run->job->each == ST_EACH_SUM) return st_sum_total(&run->sums[group], value, rest);
    if (run->job->each == ST_EACH_MEAN) return st_sum_mean(&run->sums[group], value, rest);
    *value = run->percentiles ? run->percentiles[group] : (double)run->counts[group].count;
    *rest = run->percentiles ? run->rests[group] : 0;
    return ST_SUM_OK;
}

static int ranks_dates(const st_rank_job *job) {
    return job->each == ST_EACH_PERCENTILE && job->input.options.text.cells == ST_CELLS_DATES;
}

/* Returns the texts to print for a group, in a new buffer: its key, its value if that is a date, and its count. NULL if out of memory. */
static char *texts_of(const grouping *run, int64_t group, double value, uint32_t rest) {
    const st_group_name key = st_groups_name(&run->groups, group);
    st_texts texts = {malloc(key.bytes), key.bytes, key.bytes};
    char digits[32];
    if (texts.bytes == NULL) return NULL;
    memcpy(texts.bytes, key.fields, key.bytes);
    int failed = ranks_dates(run->job) && st_texts_append(&texts, digits, st_format_date(value, rest, digits)) != 0;
    if (!failed && run->job->text_out.options.has_group_counts)
        failed = st_texts_append(&texts, digits, st_format_element(ST_I64, &run->counts[group].count, digits)) != 0;
    if (!failed) return texts.bytes;
    free(texts.bytes);
    return NULL;
}

/* Keeps a group with its name, if it is among the best so far. */
static int keep(grouping *run, const st_running_topk_rules *rules, st_running_topk *keeper, int64_t at) {
    st_entries *list = &keeper->entries;
    double value;
    uint32_t rest;
    const int failed = number_of(run, at, &value, &rest);
    if (failed) return fail_sum(run, failed, at);
    if (!st_running_topk_wants(rules, keeper, value, rest)) return ST_CLI_OK;
    const int status = st_running_topk_add(rules, keeper, value, rest, run->counts[at].record);
    if (status != ST_CLI_OK || list->count == 0 || list->records[list->count - 1] != run->counts[at].record) return status;
    char *texts = texts_of(run, at, value, rest);
    return texts && st_entries_set_text(list, list->count - 1, texts) == 0 ? ST_CLI_OK : no_memory(run);
}

/* The columns that name groups are now those that are shown, and what comes out is a number, unless it is a percentile of dates. */
static void show_names(st_rank_job *job) {
    st_input *input = &job->input;
    input->about.show_count = input->about.by_count;
    input->about.by_count = 0;
    input->options.text.cells = input->about.cells = ranks_dates(job) ? ST_CELLS_DATES : ST_CELLS_NUMBERS;
}

static const char *fields_of(const void *entries, int64_t at) { return ((const st_entries *)entries)->texts[at]; }

static int check_totals(const grouping *run, const st_entries *best) {
    st_input *input = &run->job->input;
    for (int32_t i = 0; run->counts != NULL && i < input->totals.count; i++) {
        const st_possible_total *total = &input->totals.rows[i];
        if (st_entries_have(best, run->counts[total->group].record)) return st_possible_total_refuse(input, total);
    }
    return ST_CLI_OK;
}

static int give(grouping *run) {
    st_rank_job *job = run->job;
    st_running_topk_rules rules;
    st_running_topk keeper = {.has_limit = 0};
    int64_t lo = 0, hi = 0, count = 0;
    int32_t descending = 0;
    const int64_t groups = run->groups.count;
    st_job_window(job, job->kind == ST_MIDK && job->k > groups ? job->k : groups, &lo, &hi, &descending);
    st_running_topk_rules_start(&rules, job, hi, descending);
    rules.least = 1024;
    int status = groups > 0 ? keep(run, &rules, &keeper, run->first) : ST_CLI_OK;
    for (int64_t i = 0; i < groups && status == ST_CLI_OK; i++)
        if (i != run->first) status = keep(run, &rules, &keeper, i);
    if (status == ST_CLI_OK) status = st_running_topk_cut(&rules, &keeper);
    if (status == ST_CLI_OK) status = check_totals(run, &keeper.entries);
    int64_t *order = status == ST_CLI_OK ? st_running_topk_order(&rules, &keeper, lo, job->order == ST_SORTED, &count, &status) : NULL;
    const int has_nan_first = order && count > 0 && rules.is_nan_first && isnan(keeper.entries.values[order[0]]);
    if (order && job->input.options.text.bucket && st_sort_by_time(order, count, fields_of, &keeper.entries) != 0) status = no_memory(run);
    if (order && status == ST_CLI_OK) {
        show_names(job);
        status = st_text_out_piece(&job->text_out, NULL, &keeper.entries, order, count);
        if (status == ST_CLI_OK) status = st_text_out_end_row(&job->text_out, NULL);
        if (status == ST_CLI_OK) st_text_notes(job);
        /* Without --nan, no cell is NaN, but a sum of both infinities is. */
        if (status == ST_CLI_OK && has_nan_first && !job->nan_given)
            st_job_note(job, "NaN ranks above all numbers; --nan last puts it after them");
    }
    free(order);
    st_entries_free(&keeper.entries);
    return status;
}

int st_job_groups(st_rank_job *job) {
    grouping run = {.job = job};
    int status = job->each == ST_EACH_PERCENTILE ? read_percentiles(&run) : read_all(&run);
    if (status == ST_CLI_OK) note_first_words(&run);
    if (status == ST_CLI_OK) status = count_doubtful_header(&run);
    if (status == ST_CLI_OK) status = st_note_similar_keys(job, &run.groups);
    if (status == ST_CLI_OK) status = give(&run);
    for (int64_t i = 0; i < run.sum_capacity; i++) st_sum_free(&run.sums[i]);
    st_groups_free(&run.groups);
    free(run.counts);
    free(run.sums);
    free(run.percentiles);
    free(run.rests);
    return status;
}
