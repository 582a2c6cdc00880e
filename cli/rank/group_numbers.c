/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * group_numbers.c - stores (group, number) pairs in memory, then in a file. Data that does not fit in memory is recursively partitioned
 * into files of adjacent groups and similar size. A single group that is too large is streamed from its file.
 */
#include "rank/group_numbers.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "support/options.h"

/* Numbers that are put in order in memory; files that are dealt to at a time, and what each keeps in memory. */
enum { HELD = 1 << 20, PARTS = 64, PART_MEMORY = 1 << 16 };

static int fail_memory(const st_group_numbers *numbers) {
    st_cli_fail(numbers->command, "out of memory for %lld groups", (long long)numbers->groups.count);
    return ST_CLI_FAILED;
}

/* ---- reading -------------------------------------------------------------------------------------------------------------- */

int st_group_numbers_start(st_group_numbers *numbers, const char *command, st_input *input) {
    memset(numbers, 0, sizeof *numbers);
    numbers->command = command;
    numbers->input = input;
    return st_number_spill_start(&numbers->all, command, 1, 1 << 20);
}

static int read_batch(st_group_numbers *numbers, const st_input_block *block, int64_t first, int count,
                      int (*nan)(void *argument, int64_t record), void *argument) {
    int32_t groups[ST_GROUP_BATCH];
    int status = st_groups_of_records(&numbers->groups, numbers->input, first, count, groups);
    if (status != ST_CLI_OK) return status;
    st_group_tally *tallies = st_groups_grow(&numbers->groups, numbers->tallies, sizeof *tallies, &numbers->capacity);
    if (tallies == NULL) return fail_memory(numbers);
    numbers->tallies = tallies;
    const double *values = (const double *)block->elements + first;
    for (int i = 0; i < count; i++) __builtin_prefetch(&tallies[groups[i]], 1);
    for (int i = 0; i < count && status == ST_CLI_OK; i++) {
        st_group_tally *tally = &tallies[groups[i]];
        if (tally->numbers + tally->nans == 0) tally->first_record = block->records[first + i];
        if (isnan(values[i])) {
            tally->nans++;
            if (nan) status = nan(argument, block->records[first + i]);
        } else {
            tally->numbers++;
            status = st_number_spill_one(&numbers->all, values[i], block->rests ? block->rests[first + i] : 0, (uint32_t)groups[i]);
        }
    }
    return status;
}

int st_group_numbers_read(st_group_numbers *numbers, int (*nan)(void *argument, int64_t record), void *argument) {
    for (;;) {
        st_input_block block;
        int status = st_input_next(numbers->input, &block);
        if (status != ST_CLI_OK || block.count == 0) return status;
        for (int64_t i = 0; i < block.count && status == ST_CLI_OK; i += ST_GROUP_BATCH)
            status = read_batch(numbers, &block, i, st_group_batch_size(&block, i), nan, argument);
        if (status != ST_CLI_OK) return status;
    }
}

/* ---- visiting ------------------------------------------------------------------------------------------------------------- */

/* Puts the numbers of groups [first, last) side by side. starts: where each begins, and then where it ends. */
static int put_in_order(const st_group_numbers *numbers, st_number_spill *from, int64_t first, int64_t last, int64_t *starts,
                        double *values, uint32_t *rests, int *has_rests) {
    int status = st_number_spill_rewind(from);
    for (int64_t i = first; i < last; i++) starts[i - first + 1] = starts[i - first] + numbers->tallies[i].numbers;
    while (status == ST_CLI_OK) {
        st_number_block block;
        status = st_number_spill_next(from, &block);
        if (status != ST_CLI_OK || block.count == 0) break;
        *has_rests |= block.rests != NULL;
        for (int64_t i = 0; i < block.count; i++) {
            const int64_t to = starts[block.groups[i] - first]++;
            values[to] = block.values[i];
            if (block.rests) rests[to] = block.rests[i];
        }
    }
    return status;
}

/* Groups [first, last), whose numbers fit in memory. */
static int visit_held(const st_group_numbers *numbers, st_number_spill *from, int64_t first, int64_t last,
                      const st_group_visitor *visitor) {
    int64_t *starts = calloc((size_t)(last - first) + 1, sizeof *starts);
    double *values = malloc(((size_t)from->count + 1) * sizeof *values);
    uint32_t *rests = calloc((size_t)from->count + 1, sizeof *rests);
    int has_rests = 0;
    int status = starts && values && rests ? ST_CLI_OK : fail_memory(numbers);
    if (status == ST_CLI_OK) status = put_in_order(numbers, from, first, last, starts, values, rests, &has_rests);
    for (int64_t i = first; i < last && status == ST_CLI_OK; i++) {
        const int64_t count = numbers->tallies[i].numbers, at = starts[i - first] - count;
        if (count > 0) status = visitor->held(visitor->argument, i, values + at, has_rests ? rests + at : NULL, count);
        if (status == ST_CLI_OK && visitor->end) status = visitor->end(visitor->argument, i);
    }
    free(starts);
    free(values);
    free(rests);
    return status;
}

static int visit_long(st_number_spill *from, int64_t group, const st_group_visitor *visitor) {
    const st_number_source source = st_number_spill_source(from);
    const int status = visitor->gone_through(visitor->argument, group, &source);
    return status == ST_CLI_OK && visitor->end ? visitor->end(visitor->argument, group) : status;
}

/* Parts groups [first, last) so that each part has about as many numbers; part i ends before group ends[i]. Returns how many parts. */
static int part(const st_group_numbers *numbers, int64_t count, int64_t first, int64_t last, int64_t ends[PARTS]) {
    const int64_t fair = count / PARTS + 1, each = fair > HELD / 2 ? fair : HELD / 2;
    int parts = 0;
    int64_t in_part = 0, start = first;
    for (int64_t i = first; i < last; i++) {
        /* So a group that is too large for memory gets a part of its own. */
        if (i > start && in_part + numbers->tallies[i].numbers > each && parts < PARTS - 1) {
            ends[parts++] = start = i;
            in_part = 0;
        }
        in_part += numbers->tallies[i].numbers;
    }
    ends[parts++] = last;
    return parts;
}

static int deal(st_number_spill *from, const int64_t *ends, int parts, st_number_spill *to) {
    int status = st_number_spill_rewind(from);
    while (status == ST_CLI_OK) {
        st_number_block block;
        status = st_number_spill_next(from, &block);
        if (status != ST_CLI_OK || block.count == 0) break;
        for (int64_t i = 0; i < block.count && status == ST_CLI_OK; i++) {
            int low = 0, high = parts - 1;
            while (low < high) {
                const int middle = (low + high) / 2;
                if (block.groups[i] < ends[middle])
                    high = middle;
                else
                    low = middle + 1;
            }
            status = st_number_spill_one(&to[low], block.values[i], block.rests ? block.rests[i] : 0, block.groups[i]);
        }
    }
    return status;
}

/* Visits groups [first, last), and ends the spill with their numbers. */
static int visit(const st_group_numbers *numbers, st_number_spill *from, int64_t first, int64_t last, const st_group_visitor *visitor) {
    if (from->count <= HELD || last - first == 1) {
        const int status = from->count <= HELD ? visit_held(numbers, from, first, last, visitor) : visit_long(from, first, visitor);
        st_number_spill_end(from);
        return status;
    }
    int64_t ends[PARTS];
    st_number_spill to[PARTS];
    const int parts = part(numbers, from->count, first, last, ends);
    int status = ST_CLI_OK;
    memset(to, 0, sizeof to);
    for (int i = 0; i < parts && status == ST_CLI_OK; i++) status = st_number_spill_start(&to[i], numbers->command, 1, PART_MEMORY);
    if (status == ST_CLI_OK) status = deal(from, ends, parts, to);
    st_number_spill_end(from);
    for (int i = 0; i < parts; i++) {
        if (status == ST_CLI_OK) status = visit(numbers, &to[i], i > 0 ? ends[i - 1] : first, ends[i], visitor);
        st_number_spill_end(&to[i]);
    }
    return status;
}

int st_group_numbers_visit(st_group_numbers *numbers, const st_group_visitor *visitor) {
    return numbers->groups.count > 0 ? visit(numbers, &numbers->all, 0, numbers->groups.count, visitor) : ST_CLI_OK;
}

void st_group_numbers_end(st_group_numbers *numbers) {
    st_number_spill_end(&numbers->all);
    st_groups_free(&numbers->groups);
    free(numbers->tallies);
    memset(numbers, 0, sizeof *numbers);
}
