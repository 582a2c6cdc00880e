/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kdsl_cost.c - plans with only the given rule program, to estimate the cost of its hard statements. */
#include "planner/kdsl_cost.h"

#include "io/input.h"
#include "rank/rank_setup.h"
#include "support/caps_option.h"
#include "support/options.h"

static int is_asked(const st_cost_wish *want) { return want->has_rows || want->has_cols || want->has_k; }

int st_cost_check(const char *command, const st_cost_wish *want) {
    if (!is_asked(want)) {
        return ST_CLI_OK;
    }
    const char *missing = !want->has_rows ? "--rows" : !want->has_cols ? "--cols" : !want->has_k ? "-k" : NULL;
    if (missing) {
        return st_cli_usage(command, "%s: missing; as in spiraltorch kdsl check --rows 8 --cols 65536 -k 64 rules.kdsl", missing);
    }
    if (want->k > want->cols && ST_TOPK + want->kind != ST_MATMUL) {
        return st_cli_usage(command, "-k: %lld is more than --cols %lld; give at most %lld", (long long)want->k, (long long)want->cols,
                            (long long)want->cols);
    }
    if (want->caps && want->device) {
        return st_cli_usage(command, "--caps: describes a device, and --device selects an actual one; leave one of them out");
    }
    if (want->dtype && !st_dtype_from_name(want->dtype)) {
        return st_cli_usage(command, "--dtype: '%s' is not one of f32, f64, f16, bf16, i8, u8, i16, u16, i32, u32, i64, u64", want->dtype);
    }
    return ST_CLI_OK;
}

/* Warnings of the program have been printed already. */
static void say_nothing(void *user, const char *text) {
    (void)user;
    (void)text;
}

int st_cost_find(const char *command, const st_cost_wish *want, const st_program_text *text, st_rules_cost *cost) {
    st_device_caps caps;
    char identity[256];
    st_plan_place place = {.struct_size = sizeof place, .device = want->device};
    *cost = (st_rules_cost){.struct_size = sizeof *cost, .factor = 1};
    if (!is_asked(want)) {
        return ST_CLI_OK;
    }
    if (want->caps) {
        const int status = st_caps_option(command, want->caps, &caps, identity);
        if (status != ST_CLI_OK) {
            return status;
        }
        place.caps = &caps;
        place.identity = *identity ? identity : NULL;
    }
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK + want->kind, want->rows, want->cols, want->k);
    request.dtype = want->dtype ? st_dtype_from_name(want->dtype) : ST_F32;
    const st_host host = {.struct_size = sizeof host, .warn = say_nothing};
    const st_context_options options = {.struct_size = sizeof options, .host = &host, .heuristics = ST_HEURISTICS_NONE};
    st_context *context = NULL;
    st_status found = st_context_create(&options, &context);
    int status = found == ST_OK ? st_setup_device(command, context, want->device) : ST_CLI_OK;
    if (found == ST_OK && status == ST_CLI_OK) {
        found = st_context_set_rules(context, text->name, text->bytes, text->length);
        found = found == ST_OK ? st_plan_rules_cost(context, &request, &place, cost) : found;
    }
    status = found == ST_OK ? status : st_input_fail(command, found);
    st_context_destroy(context);
    return status;
}
