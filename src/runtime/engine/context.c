/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* context.c - making and freeing a context. */
#include "spiraltorch/context.h"

#include <string.h>

#include "base/default_json_parser.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "gpu_plan/substitutes.h"
#include "engine/cpu_context.h"
#include "engine/online_tuning.h"
#include "engine/slow_rules.h"

/* Rules, and the installed table as each device of the context sees it. */
static st_status load_heuristics(const st_context *context, const st_settings *settings, st_rules *rules, st_tables *tables) {
    st_status status = ST_OK;
#ifdef ST_BROWSER /* which have no files to read them from */
    (void)settings;
    (void)rules;
#else
    if (context->heuristics == ST_HEURISTICS_ALL) status = st_rules_load(&context->resources.host, settings, rules);
    if (status != ST_OK) return status;
    const st_json_parser *parser = context->parser.struct_size != 0 ? &context->parser : NULL;
    if (context->heuristics != ST_HEURISTICS_NONE) st_tables_load(tables, &context->resources.host, parser);
#endif
    for (int32_t position = 0; position < st_discovered_device_count(context) && status == ST_OK; position++)
        status = st_tables_see(tables, &context->registry, position);
    return status;
}

static void drop_heuristics(st_rules *rules, st_tables *tables) {
    st_tables_close(tables);
    st_rule_book_clear(&rules->book);
}

/* Adds GPUs, rules, tables and online tuning to a context that has the CPU. */
static st_status extend(st_context *context, const st_settings *settings) {
    static const st_extensions all = {.decide = st_target_decide,
                                      .warn_of_slow_rule = st_slow_rule_warn,
                                      .discover_gpus = st_gpu_discovery_run,
                                      .plan_windows = st_gpu_plan_shared_windows,
                                      .run_windows = st_gpu_run_windows,
                                      .wishes = st_learner_wishes,
                                      .run_learning = st_learning_run};
    context->extensions = &all;
    st_registry_reset_gpus(&context->registry);
    st_status status = st_gpus_open(&context->resources.host, &settings->options, &context->gpus);
    if (status != ST_OK) return status;
    st_automatic_start(&context->automatic, &settings->priorities);
    context->heuristics = settings->heuristics;
    memcpy(context->table_weights, settings->table_weights, sizeof context->table_weights);
    status = load_heuristics(context, settings, &context->rules, &context->tables);
    if (status == ST_OK) status = st_gpu_verdicts_load(&context->resources.host, context->tables.table, &context->automatic.verdicts);
    /* Priorities that name a GPU ask for one. All others include the CPU, which auto uses until the GPUs are discovered. */
    if (status == ST_OK && settings->priorities.are_named && context->automatic.allows_gpus) status = st_gpus_discover(context);
    if (status == ST_OK) st_learning_open(context, settings);
    return status;
}

st_status st_context_create(const st_context_options *options, st_context **out) {
    return st_context_create_with_parser(options, NULL, out);
}

st_status st_context_create_with_parser(const st_context_options *options, const st_json_parser *parser, st_context **out) {
    ST_PLAIN_FLOATS;
    st_status status;
    st_settings settings;
    st_host host;
    st_json_parser own_parser = {.struct_size = 0};
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; give the address of a pointer");
    *out = NULL;
    if ((status = st_settings_read(options, &settings)) != ST_OK) return status;
    if ((status = st_host_resolve(options == NULL ? NULL : options->host, &host)) != ST_OK) return status;
    if (parser != NULL && (status = st_json_parser_read(parser, &own_parser)) != ST_OK) return status;
    st_context *context = NULL;
    if ((status = st_context_open_cpu(&host, &settings, &context)) != ST_OK) return status;
    context->parser = own_parser;
    status = extend(context, &settings);
    if (status != ST_OK) {
        st_context_destroy(context);
        return status;
    }
    *out = context;
    return ST_OK;
}

void st_context_hold(st_context *context) { atomic_fetch_add(&context->users, 1); }

void st_context_drop(st_context *context) {
    const st_host host = context->resources.host;
    if (atomic_fetch_sub(&context->users, 1) > 1) return;
    st_registry_close(&context->registry);
    st_release(&host, context, sizeof *context);
}

void st_context_destroy(st_context *context) {
    if (context == NULL) return;
    st_gpu_discovery_recover(context);
    st_learning_close(context);
    st_pool_destroy(context->resources.pool); /* first: no worker may be inside a backend that closes */
    st_plan_cache_destroy(context->plans);
    drop_heuristics(&context->rules, &context->tables);
    st_gpus_close(&context->resources.host, &context->gpus);
    st_scratch_close(context);
    st_context_drop(context);
}

void st_context_exchange(st_context *context, st_rules *rules, st_tables *tables, st_plan_cache *plans) {
    st_learner_setup setup;
    const int was_learning = st_learning_pause(context, &setup);
    if (rules != NULL) {
        const st_rules old = context->rules;
        context->rules = *rules;
        *rules = old;
    }
    if (tables != NULL) {
        const st_tables old = context->tables;
        context->tables = *tables;
        *tables = old;
    }
    st_plan_cache_destroy(context->plans);
    context->plans = plans;
    if (was_learning) st_learning_resume(context, &setup);
}

/* What is new is made before what is old goes, so that a failure changes nothing. */
st_status st_context_reload(st_context *context) {
    ST_PLAIN_FLOATS;
    st_settings settings;
    st_status status;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    st_gpu_discovery_recover(context);
    const st_context_options options = {.struct_size = sizeof options, .heuristics = context->heuristics};
    if ((status = st_settings_read(&options, &settings)) != ST_OK) return status;
    const size_t bytes = sizeof(st_rules) + sizeof(st_tables);
    st_rules *rules = st_allocate_zeroed(&context->resources.host, bytes);
    if (rules == NULL) return st_fail(ST_E_MEMORY, "no memory to load rules and tables");
    st_tables *tables = (st_tables *)(rules + 1);
    st_plan_cache *plans = NULL;
    status = load_heuristics(context, &settings, rules, tables);
    if (status == ST_OK) status = st_plan_cache_create(&context->resources.host, &plans);
    if (status == ST_OK) {
        st_learning_close(context); /* its settings are read again too */
        st_context_exchange(context, rules, tables, plans);
        memcpy(context->table_weights, settings.table_weights, sizeof context->table_weights);
    }
    drop_heuristics(rules, tables);
    st_release(&context->resources.host, rules, bytes);
    if (status == ST_OK) st_learning_open(context, &settings);
    return status;
}
