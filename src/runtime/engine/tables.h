/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tables.h - the installed table in a context, seen from each of its devices. */
#ifndef ST_ENGINE_TABLES_H
#define ST_ENGINE_TABLES_H

#include <stdatomic.h>

#include "device/registry.h"
#include "table/tuned_result.h"

/* views[position] is for the device at that position of the registry, and finds nothing where no table is. */
typedef struct st_tables {
    st_table *table; /* NULL: none is installed, or it cannot be read */
    int32_t has_built_in; /* 0: the context uses no tables, or only the one from st_context_set_table */
    int32_t has_lengths;  /* 1: some entry was measured on calls with lengths */
    char note[512];  /* why the installed table is not used; "" where it is, or where none is installed */
    st_table_view views[ST_REGISTRY_MOST];
    _Atomic(st_tuned_result *) tuned; /* the newest; see tuned_results.h */
} st_tables;

/* Reads the installed table, by a parser; NULL: the build's own. What is wrong with it is said once, by the host's warn, and kept as the note. */
void st_tables_load(st_tables *tables, const st_host *host, const st_json_parser *parser);

/* Opens the view of a device that has just got its position. ST_E_MEMORY. */
st_status st_tables_see(st_tables *tables, const st_registry *registry, int32_t position);

void st_tables_close(st_tables *tables);

#endif
