/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tables.c - measured tables. The state folder is one of the test's own. */
#include <string.h>

#include "show.h"

static const char text[] = "[{\"rows\": 8, \"cols_min\": 1, \"cols_max\": 999, \"k_max\": 9, \"sg\": true, \"mk\": 1, \"later\": 0},"
                           " {\"rows\": 8, \"cols_min\": 500, \"cols_max\": 2000, \"k_max\": 9, \"sg\": true, \"mk\": 2, \"tile\": 512}]";

static void use_installed(const st_table *table) {
    st_table *installed = NULL;
    char path[4096];
    MUST(st_table_install(table, 1));
    MUST(st_table_read_installed(NULL, &installed, NULL));
    show_one("installed", st_table_count(installed));
    st_table_close(installed);
    MUST(st_table_installed_path(path));
    show_text("as", strrchr(path, '/'));
    MUST(st_table_read_file(NULL, path, &installed, NULL));
    st_table_close(installed);
    MUST(st_table_remove_installed());
}

void use_tables(void) {
    st_context *context = NULL;
    st_table *table = NULL;
    st_table_entry entry = {.struct_size = sizeof entry};
    st_table_problem problem = {.struct_size = sizeof problem};
    st_table_finding findings[4];
    st_choice choice, middle;
    char name[32], out[8192];
    int64_t count = 0;
    uint64_t length = 0;
    REFUSED(st_table_read_text(NULL, "[{\"rows\": 0}]", 13, "wrong", &table, &problem));
    show_text("field", problem.field);
    MUST(st_table_read_text(NULL, text, strlen(text), "a table", &table, &problem));
    MUST(st_table_at(table, 1, &entry));
    show_int("entry",
             (int64_t[]){entry.number, entry.rows, entry.cols_min, entry.cols_max, entry.k_max, entry.choice.mk, entry.choice.tile}, 7);
    show_one("unknown", (double)st_table_unknown(table, name));
    show_text("such as", name);
    MUST(st_context_create(NULL, &context));
    MUST(st_table_report(context, table, findings, 4, &count));
    for (int64_t i = 0; i < count; i++)
        show_int("finding", (int64_t[]){findings[i].what, findings[i].entry, findings[i].cols_min, findings[i].cols_max}, 4);
    st_context_destroy(context);
    MUST(st_table_json(table, out, sizeof out, &length));
    show_one("as JSON", strlen(out) == length);
    MUST(st_table_header(table, "mine", out, sizeof out, &length));
    show_one("as a header", strstr(out, "mine_choose(") != NULL);
    use_installed(table);
    st_table_close(table);
    MUST(st_choose(8, 1000, 10, 1, &choice));
    MUST(st_choose_midk(8, 1000, 10, 1, &middle));
    show_one("chosen", choice.mk >= 0 && middle.mk >= 0);
}
