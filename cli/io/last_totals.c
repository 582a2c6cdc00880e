/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* last_totals.c - see last_totals.h. */
#include "io/last_totals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/input.h"
#include "io/input_files.h"
#include "spiraltorch/keys.h"

int st_last_total_refuse(st_input *input, const st_last_total *total) {
    st_progress_hide(&input->progress);
    return st_cli_fail(
        input->options.command,
        "%s, line %lld: \"%s\" looks like a total; --total skip leaves out all such rows, and --total keep takes them as data", total->file,
        (long long)total->line, total->text);
}

/* Whether the group of the block's last record has no other record. */
static int is_alone(const st_last_totals *totals, const st_delimited_block *block) {
    const int32_t group = block->codes[block->count - 1];
    for (int64_t i = 0; i + 1 < block->count; i++)
        if (block->codes[i] == group) return 0;
    return group >= totals->known_groups;
}

static int remember(st_input *input, const st_delimited_block *block) {
    st_last_totals *const totals = &input->totals;
    st_last_total *const total = &totals->pending;
    const int64_t at = block->count - 1;
    const int32_t group = block->codes != NULL ? block->codes[at] : -1;

    /* The totals of several files may share a group, such as that of the empty key. */
    const int follows_total = total->is_apart && total->group == group;
    *total = (st_last_total){.file = st_input_has_files(&input->options) ? input->options.paths[input->file] : input->name,
                             .record = block->records[at],
                             .value = block->values[at],
                             .rest = block->rests != NULL ? block->rests[at] : 0,
                             .group = group,
                             .is_apart = group >= 0 && (block->key_is_total || follows_total || is_alone(totals, block))};

    const char *text;
    int64_t length;
    st_status status = st_delimited_line(input->text, at, &total->line);
    if (status == ST_OK) status = st_delimited_text(input->text, at, ST_TEXT_RECORD, &text, &length);
    if (status != ST_OK) return st_input_fail_text(input, status);

    snprintf(total->text, sizeof total->text, "%.*s", (int)length, text);
    for (char *tab = total->text; (tab = strchr(tab, '\t')) != NULL;) *tab = ' ';
    return ST_CLI_OK;
}

/* Decides about the total at the end of a file, or leaves that to the command. */
static int settle(st_input *input) {
    st_last_totals *const totals = &input->totals;
    const st_last_total *const total = &totals->pending;
    if (total->is_apart && !input->options.ranks_groups) return ST_CLI_OK;

    const int is_in_other_group = input->options.ranks_groups && !total->is_apart;
    if (!input->options.selects || is_in_other_group) return st_last_total_refuse(input, total);

    st_last_total *const rows = realloc(totals->rows, ((size_t)totals->count + 1) * sizeof *rows);
    if (rows == NULL) return st_cli_fail(input->options.command, "out of memory");
    totals->rows = rows;
    rows[totals->count++] = *total;
    return ST_CLI_OK;
}

int st_last_totals_watch(st_input *input, const st_delimited_block *block) {
    st_last_totals *const totals = &input->totals;
    if (!input->options.refuses_totals || input->file < totals->checked_files) return ST_CLI_OK;

    int status = ST_CLI_OK;
    if (block->ends_in_total) status = remember(input, block);
    if (block->count == 0 && totals->has_pending) status = settle(input);
    if (block->count == 0) totals->checked_files = input->file + 1;

    totals->has_pending = block->ends_in_total;
    if (block->codes != NULL) totals->known_groups = st_key_encoder_count(input->options.text.encoder);
    return status;
}
