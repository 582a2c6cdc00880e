/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kdsl_cost.c - plans with only the given rule program, to estimate the cost of its hard statements. */
#include "planner/kdsl_cost.h"

#include <stdio.h>

#include "io/input.h"
#include "rank/rank_setup.h"
#include "support/options.h"

static int is_asked(const st_cost_wish *want) { return want->has_rows || want->has_cols || want->has_k; }

int st_cost_check(const char *command, st_cost_wish *want) {
    if (!is_asked(want)) {
        if (want->kind != 0 || want->dtype || want->device || want->caps)
            fprintf(stderr, "spiraltorch %s: --kind, --dtype, --device and --caps have no effect without --rows, --cols and -k\n", command);
        return ST_CLI_OK;
    }
    const char *missing = NULL;
    if (!want->has_k && ST_TOPK + want->kind != ST_FFT) missing = "-k";
    if (!want->has_cols) missing = "--cols";
    if (!want->has_rows) missing = "--rows";
    if (missing) {
        return st_cli_usage(command, "%s: missing; as in spiraltorch kdsl check --rows 8 --cols 65536 -k 64 rules.kdsl", missing);
    }
    if (want->k > want->cols && ST_TOPK + want->kind != ST_MATMUL) {
        return st_cli_usage(command, "-k: %lld is more than --cols %lld; give at most %lld", (long long)want->k, (long long)want->cols,
                            (long long)want->cols);
    }
    st_rank_request_init(&want->request, ST_TOPK + want->kind, want->rows, want->cols, want->k);
    const int status = st_caps_option(command, want->device, want->caps, &want->target);
    return status == ST_CLI_OK ? st_options_dtype(command, "--dtype", want->dtype, &want->request.dtype) : status;
}

int st_cost_find(const char *command, const st_cost_wish *want, const st_program_text *text, st_rules_cost *cost) {
    *cost = (st_rules_cost){.struct_size = sizeof *cost, .factor = 1};
    if (!is_asked(want)) {
        return ST_CLI_OK;
    }
    const st_host host = st_setup_host(command, 1); /* the caller prints the warnings of the program */
    const st_context_options options = {.struct_size = sizeof options, .host = &host, .heuristics = ST_HEURISTICS_NONE};
    st_context *context = NULL;
    int status = st_setup_context(command, options, want->device, &context);
    if (status == ST_CLI_OK) status = st_exit_status(command, st_context_set_rules(context, text->name, text->bytes, text->length));
    if (status == ST_CLI_OK) status = st_exit_status(command, st_plan_rules_cost(context, &want->request, &want->target.place, cost));
    st_context_destroy(context);
    return status;
}
