/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_groups.c - per-group quantiles of text input. */
#include <math.h>
#include <stdlib.h>

#include "quantile/quantile_job.h"
#include "rank/group_numbers.h"
#include "rank/similar_keys.h"
#include "support/options.h"

typedef struct grouping {
    st_quantile_job *job;
    st_group_numbers numbers;
    double *values; /* the quantiles of a group */
    uint32_t *rests;
} grouping;

static int refuse(void *argument, int64_t record) {
    const grouping *run = argument;
    return run->job->quantiles.nan == ST_QUANTILE_NAN_REFUSED ? st_quantile_refuse_nan(run->job, 0, record) : ST_CLI_OK;
}

static int held(void *argument, int64_t group, const double *values, const uint32_t *rests, int64_t count) {
    const grouping *run = argument;
    (void)group;
    return st_quantile_of_numbers(&run->job->quantiles, values, rests, count, run->values, run->rests);
}

static int gone_through(void *argument, int64_t group, const st_number_source *source) {
    const grouping *run = argument;
    int64_t count;
    (void)group;
    return st_quantile_of_source(&run->job->quantiles, source, run->values, run->rests, &count);
}

static int give(void *argument, int64_t group) {
    const grouping *run = argument;
    st_quantile_job *job = run->job;
    const int64_t count = run->numbers.tallies[group].numbers, nans = run->numbers.tallies[group].nans;
    const int is_nan = count == 0 || (nans > 0 && job->quantiles.nan == ST_QUANTILE_NAN_PROPAGATES);
    for (int32_t i = 0; is_nan && i < job->quantiles.count; i++) {
        run->values[i] = (double)NAN;
        run->rests[i] = 0;
    }
    job->quantiles.nans += nans;
    return st_quantile_out_row(&job->out, st_groups_name(&run->numbers.groups, group).fields, count, run->values, run->rests);
}

int st_quantile_groups(st_quantile_job *job) {
    grouping run = {.job = job};
    const st_group_visitor visitor = {held, gone_through, give, &run};
    run.values = malloc((size_t)job->quantiles.count * sizeof *run.values);
    run.rests = malloc((size_t)job->quantiles.count * sizeof *run.rests);
    int status = run.values && run.rests ? ST_CLI_OK : st_cli_fail(job->rank.command, "out of memory");
    if (status == ST_CLI_OK) status = st_group_numbers_start(&run.numbers, job->rank.command, &job->rank.input);
    if (status == ST_CLI_OK) status = st_group_numbers_read(&run.numbers, refuse, &run);
    if (status == ST_CLI_OK) status = st_note_similar_keys(&job->rank, &run.numbers.groups);
    if (status == ST_CLI_OK) status = st_group_numbers_visit(&run.numbers, &visitor);
    st_group_numbers_end(&run.numbers);
    free(run.values);
    free(run.rests);
    return status;
}
