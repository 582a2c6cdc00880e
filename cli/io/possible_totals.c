/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* possible_totals.c - see possible_totals.h. */
#include "io/possible_totals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/input.h"
#include "io/input_files.h"
#include "spiraltorch/keys.h"

int st_possible_total_refuse(st_input *input, const st_possible_total *total) {
    st_progress_hide(&input->progress);
    return st_cli_fail(
        input->options.command,
        "%s, line %lld: \"%s\" looks like a total; --total skip leaves out all such rows, and --total keep takes them as data", total->file,
        (long long)total->line, total->text);
}

/* Whether the block has a record of `group` other than its record `except`, which may be -1. */
static int has_group(const st_delimited_block *block, int32_t group, int64_t except) {
    for (int64_t i = 0; i < block->count; i++)
        if (block->codes[i] == group && i != except) return 1;
    return 0;
}

/* Whether the group of the block's record `at` has had no other record. */
static int is_alone(const st_possible_totals *totals, const st_delimited_block *block, int64_t at) {
    return block->codes[at] >= totals->known_groups && !has_group(block, block->codes[at], at);
}

/* Whether a group was set apart for an earlier total. The totals of several files may share one, such as that of the empty key. */
static int follows_total(const st_possible_totals *totals, int32_t group) {
    return (totals->last.is_apart && totals->last.group == group) || (totals->largest.is_apart && totals->largest.group == group);
}

static int remember(st_input *input, const st_delimited_block *block, int64_t at, int key_is_total, st_possible_total *total) {
    const st_possible_totals *const totals = &input->totals;
    const int32_t group = block->codes != NULL ? block->codes[at] : -1;
    const int is_apart = group >= 0 && (key_is_total || follows_total(totals, group) || is_alone(totals, block, at));
    *total = (st_possible_total){.file = st_input_has_files(&input->options) ? input->options.paths[input->file] : input->name,
                                 .record = block->records[at],
                                 .value = block->values[at],
                                 .rest = block->rests != NULL ? block->rests[at] : 0,
                                 .group = group,
                                 .is_apart = is_apart};

    const char *text;
    int64_t length;
    st_status status = st_delimited_line(input->text, at, &total->line);
    if (status == ST_OK) status = st_delimited_text(input->text, at, ST_TEXT_RECORD, &text, &length);
    if (status != ST_OK) return st_input_fail_text(input, status);

    snprintf(total->text, sizeof total->text, "%.*s", (int)length, text);
    for (char *tab = total->text; (tab = strchr(tab, '\t')) != NULL;) *tab = ' ';
    return ST_CLI_OK;
}

/* Decides about a total at the end of its file, or leaves that to the command. */
static int settle(st_input *input, const st_possible_total *total) {
    st_possible_totals *const totals = &input->totals;
    if (total->is_apart && !input->options.ranks_groups) return ST_CLI_OK;

    const int is_in_other_group = input->options.ranks_groups && !total->is_apart;
    if (!input->options.selects || is_in_other_group) return st_possible_total_refuse(input, total);

    st_possible_total *const rows = realloc(totals->rows, ((size_t)totals->count + 1) * sizeof *rows);
    if (rows == NULL) return st_cli_fail(input->options.command, "out of memory");
    totals->rows = rows;
    rows[totals->count++] = *total;
    return ST_CLI_OK;
}

static int watch_largest(st_input *input, const st_delimited_block *block) {
    st_possible_totals *const totals = &input->totals;
    if (block->largest < 0) {
        /* Ordinary records may still join the group that the total has had to itself. */
        if (totals->has_largest && totals->is_largest_alone && has_group(block, totals->largest.group, -1))
            totals->is_largest_alone = totals->largest.is_apart = 0;
        return ST_CLI_OK;
    }

    totals->has_largest = block->largest_is_total;
    if (!totals->has_largest) return ST_CLI_OK;
    totals->is_largest_alone = block->codes != NULL && !block->largest_key_is_total && is_alone(totals, block, block->largest);
    return remember(input, block, block->largest, block->largest_key_is_total, &totals->largest);
}

static int end_file(st_input *input) {
    st_possible_totals *const totals = &input->totals;
    int status = ST_CLI_OK;
    if (totals->has_largest && totals->numbers > 1) status = settle(input, &totals->largest);
    if (totals->has_last && status == ST_CLI_OK) status = settle(input, &totals->last);

    totals->has_largest = totals->has_last = 0;
    totals->numbers = 0;
    totals->checked_files = input->file + 1;
    return status;
}

int st_possible_totals_watch(st_input *input, const st_delimited_block *block) {
    st_possible_totals *const totals = &input->totals;
    if (!input->options.refuses_totals || input->file < totals->checked_files) return ST_CLI_OK;
    if (block->count == 0) return end_file(input);

    int status = watch_largest(input, block);
    totals->has_last = block->ends_in_total;
    if (totals->has_last && status == ST_CLI_OK) status = remember(input, block, block->count - 1, block->key_is_total, &totals->last);

    totals->numbers += block->count;
    if (block->codes != NULL) totals->known_groups = st_key_encoder_count(input->options.text.encoder);
    return status;
}
