/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tables.c - loading the installed table, and looking a table over beside this context's devices. */
#include "engine/tables.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "engine/context_state.h"
#include "engine/tuned_results.h"
#include "table/table_report.h"

static int has_entry_for_lengths(const st_table *table) {
    for (int32_t source = 0; table != NULL && source < table->source_count; source++)
        if (st_form_in(table->entries[table->sources[source]].device) & ST_FORM_LENGTHS) return 1;
    return 0;
}

void st_tables_load(st_tables *tables, const st_host *host, const st_json_parser *parser) {
    const st_status status = st_table_load_installed(host, parser, &tables->table, NULL);
    tables->has_built_in = 1;
    tables->has_lengths = has_entry_for_lengths(tables->table);
    /* Without a state folder there can be no table in it. */
    if (status == ST_OK || status == ST_E_STATE) return;
    snprintf(tables->note, sizeof tables->note, "the installed table is not used: %.450s", st_last_message());
    host->warn(host->user, tables->note);
}

st_status st_tables_see(st_tables *tables, const st_registry *registry, int32_t position) {
    const st_device_identity identity = st_identity_of(&registry->items[position]);
    const st_status status = st_table_view_open(tables->table, &identity, &tables->views[position]);
    tables->views[position].has_built_in = tables->has_built_in;
    return status;
}

void st_tables_close(st_tables *tables) {
    if (ST_HAS_TUNED_RESULTS) st_tuned_close(tables);
    for (size_t i = 0; i < sizeof tables->views / sizeof tables->views[0]; i++) st_table_view_close(&tables->views[i]);
    st_table_close(tables->table);
    tables->table = NULL;
}

static st_status copy_table(const st_host *host, const st_table *table, int32_t trust, st_table **copy) {
    const size_t bytes = (size_t)table->count * sizeof *table->entries;
    st_table_entry *entries = st_allocate(host, bytes);
    if (entries == NULL && bytes > 0) return st_fail(ST_E_MEMORY, "no memory for a table of %d entries", table->count);
    for (int32_t i = 0; i < table->count; i++) {
        entries[i] = table->entries[i];
        entries[i].trusted = trust != 0;
    }
    const st_status status = st_table_build(host, entries, table->count, table->name, copy);
    st_release(host, entries, bytes);
    return status;
}

st_status st_context_set_table(st_context *context, const st_table *table, int32_t trust) {
    ST_PLAIN_FLOATS;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    st_gpu_discovery_recover(context);
    const st_host *host = &context->resources.host;
    st_plan_cache *plans = NULL;
    st_tables *tables = st_allocate_zeroed(host, sizeof *tables);
    if (tables == NULL) return st_fail(ST_E_MEMORY, "no memory for a context's table");
    st_status status = table == NULL ? ST_OK : copy_table(host, table, trust, &tables->table);
    tables->has_lengths = has_entry_for_lengths(tables->table);
    for (int32_t position = 0; position < st_discovered_device_count(context) && status == ST_OK; position++)
        status = st_tables_see(tables, &context->registry, position);
    if (status == ST_OK) status = st_plan_cache_create(host, &plans);
    if (status == ST_OK) st_context_exchange(context, NULL, tables, plans);
    st_tables_close(tables);
    st_release(host, tables, sizeof *tables);
    return status;
}

st_status st_table_report(const st_context *context, const st_table *table, st_table_finding *findings, int64_t capacity,
                          int64_t *count) {
    ST_PLAIN_FLOATS;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (table == NULL) return st_fail(ST_E_ARGUMENT, "table is NULL");
    if (count == NULL) return st_fail(ST_E_ARGUMENT, "count is NULL");
    if (capacity < 0) return st_fail(ST_E_ARGUMENT, "capacity is %lld; it must be at least 0", (long long)capacity);
    if (findings == NULL && capacity > 0)
        return st_fail(ST_E_ARGUMENT, "findings is NULL but capacity is %lld; use capacity 0 to count", (long long)capacity);
    st_status status = st_gpus_discover(context);
    if (status != ST_OK) return status;
    const size_t bytes = (size_t)context->registry.count * sizeof(st_device_identity);
    st_device_identity *here = st_allocate(&context->resources.host, bytes);
    if (here == NULL) return st_fail(ST_E_MEMORY, "no memory for the identities of %d devices", context->registry.count);
    int32_t here_count = 0;
    for (int32_t i = 0; i < context->registry.count; i++)
        if (context->registry.items[i].info.available) here[here_count++] = context->tables.views[i].identity;
    status = st_table_look_over(table, here, here_count, findings, capacity, count);
    st_release(&context->resources.host, here, bytes);
    return status;
}
