/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_command.c - measured tables: looked over, made into a C header, installed, removed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "commands.h"
#include "io/input.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "io/sink_forms.h"
#include "planner/table_report.h"

/* So many tables are merged in one go. */
enum { MOST_FILES = 64 };

typedef struct wish {
    const char *files[MOST_FILES], *header, *name, *out;
    int32_t merges, install, replaces, trust, installed, removes, json;
} wish;

static int check(const wish *want) {
    if (want->installed && want->removes) {
        return st_cli_usage("table", "--installed cannot be combined with --remove; give one of them");
    }
    const char *alone = want->installed ? "--installed" : want->removes ? "--remove" : NULL;
    const char *others = want->files[0]                  ? "FILE"
                         : want->install                  ? "--install"
                         : want->merges                   ? "--merge"
                         : want->removes && want->header  ? "--header"
                         : want->removes && want->out     ? "--out"
                                                          : NULL;
    if (alone && others) {
        return st_cli_usage("table", "%s: is for the installed table; leave %s out", alone, others);
    }
    if (!alone && !want->files[0]) {
        return st_cli_usage("table", "FILE: missing; give a table such as tuner.json, or --installed");
    }
    if (want->files[1] && !want->merges) {
        return st_cli_usage("table", "'%s': a second table; add --merge to combine them", want->files[1]);
    }
    if ((want->trust || want->replaces) && !want->install) {
        return st_cli_usage("table", "--%s: requires --install", want->trust ? "trust" : "replace");
    }
    if (want->name && !want->header) {
        return st_cli_usage("table", "--name: is the prefix of a header's names; add --header");
    }
    return ST_CLI_OK;
}

/* ---- texts of the table -------------------------------------------------------------------------------------------------- */

static int print_to(const char *path, const char *text, uint64_t length) {
    if (strcmp(path, "-") == 0) {
        fwrite(text, 1, (size_t)length, stdout);
        return ST_CLI_OK;
    }
    return st_exit_status("table", st_file_write(NULL, path, text, length));
}

static st_status make_text(const st_table *table, const wish *want, int is_header, char *text, uint64_t capacity, uint64_t *length) {
    return is_header ? st_table_header(table, want->name, text, capacity, length) : st_table_json(table, text, capacity, length);
}

/* Writes a table as a C header or as JSON, after asking for the length. */
static int write_text(const st_table *table, const wish *want, const char *path, int is_header) {
    uint64_t length = 0;
    st_status status = make_text(table, want, is_header, NULL, 0, &length);
    if (status != ST_OK) {
        return st_input_fail("table", status);
    }
    char *text = malloc((size_t)length + 1);
    if (!text) {
        return st_cli_fail("table", "out of memory");
    }
    status = make_text(table, want, is_header, text, length + 1, &length);
    int done = status == ST_OK ? print_to(path, text, length) : st_input_fail("table", status);
    free(text);
    return done;
}

/* ---- the installed table ----------------------------------------------------------------------------------------- */

static int remove_installed(const char *path, int32_t json) {
    FILE *there = fopen(path, "rb");
    if (there) {
        fclose(there);
    }
    st_status status = st_table_remove_installed();
    if (status != ST_OK) {
        return st_input_fail("table", status);
    }
    if (json) {
        st_json_writer writer;
        st_sink_json_object(&writer);
        st_json_member_string(&writer, "removed", there ? path : NULL);
        st_json_end_object(&writer);
        return st_sink_json_finish("table", &writer);
    }
    printf(there ? "removed %s\n" : "no table is installed; %s does not exist\n", path);
    return ST_CLI_OK;
}

static int none_installed(const char *path, int32_t json) {
    if (!json) {
        printf("no table is installed; %s does not exist\n", path);
        return ST_CLI_OK;
    }
    st_json_writer writer;
    st_sink_json_object(&writer);
    st_json_member_string(&writer, "file", NULL);
    st_json_member_integer(&writer, "entries", 0);
    st_json_end_object(&writer);
    return st_sink_json_finish("table", &writer);
}

static int install(const st_table *table, const wish *want, const char *path, st_table_done *done) {
    st_status status = want->replaces ? st_table_install(table, want->trust) : st_table_add_installed(table, want->trust);
    if (!want->replaces && (status == ST_E_FORMAT || status == ST_E_CAPACITY)) {
        return st_cli_fail("table", "--install: cannot add to the installed table: %s; --replace discards it", st_last_message());
    }

    /* The report is of all installed entries, and how they stand depends on the trust that they were installed with. */
    st_table *installed = NULL;
    if (status == ST_OK) status = st_table_read_installed(NULL, &installed, NULL);
    done->installed = path;
    if (st_table_count(installed) != st_table_count(table)) done->file = path;
    const int shown = status == ST_OK ? st_table_print(installed, done, want->json) : st_input_fail("table", status);
    st_table_close(installed);
    return shown;
}

static int work_on(const st_table *table, const wish *want, const char *path) {
    st_table_done done = {.written = want->out, .header = want->header};
    done.file = want->installed                     ? path
                : want->merges                      ? "merged tables"
                : strcmp(want->files[0], "-") == 0 ? "standard input"
                                                    : want->files[0];
    int status_out = want->out ? write_text(table, want, want->out, 0) : ST_CLI_OK;
    if (status_out == ST_CLI_OK && want->header) {
        status_out = write_text(table, want, want->header, 1);
    }
    if (status_out != ST_CLI_OK || (want->out && strcmp(want->out, "-") == 0) || (want->header && strcmp(want->header, "-") == 0)) {
        return status_out; /* what was asked for on standard output stands there alone */
    }
    return want->install ? install(table, want, path, &done) : st_table_print(table, &done, want->json);
}

/* One table of all files. */
static st_status read_merged(const wish *want, st_table **merged) {
    st_table *tables[MOST_FILES] = {NULL};
    st_status status = ST_OK;
    int32_t count = 0;
    while (status == ST_OK && count < MOST_FILES && want->files[count]) {
        status = st_table_read_file(NULL, want->files[count], &tables[count], NULL);
        count += status == ST_OK;
    }
    if (status == ST_OK) {
        status = st_table_merge(NULL, (const st_table *const *)tables, count, merged);
    }
    for (int32_t i = 0; i < count; i++) {
        st_table_close(tables[i]);
    }
    return status;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

int st_cli_table(int argc, char **argv) {
    wish want = {0};
    const st_option options[] = {
        {"header", 0, ST_OPTION_TEXT, "OUT",
         "write the table as a standalone C header; - is standard output, without the report",
         &want.header, 0, 0, NULL, NULL},
        {"name", 0, ST_OPTION_TEXT, "PREFIX", "the prefix of the header's identifiers; default: st_table", &want.name,
         0, 0, NULL, NULL},
        {"merge", 0, ST_OPTION_FLAG, NULL, "merge several FILEs into one table; if entries conflict, the later file wins",
         &want.merges, 0, 0, NULL, NULL},
        {"out", 'o', ST_OPTION_TEXT, "OUT", "write the table to a file; - is standard output, without the report", &want.out, 0, 0, NULL,
         NULL},
        {"install", 0, ST_OPTION_FLAG, NULL, "add the entries to the installed table, which keeps its others", &want.install,
         0, 0, NULL, NULL},
        {"replace", 0, ST_OPTION_FLAG, NULL, "with --install: discard the installed table and its measurements", &want.replaces,
         0, 0, NULL, NULL},
        {"trust", 0, ST_OPTION_FLAG, NULL, "with --install: treat FILE's entries for this backend as measured on this machine",
         &want.trust, 0, 0, NULL, NULL},
        {"installed", 0, ST_OPTION_FLAG, NULL, "inspect the installed table instead of a FILE", &want.installed, 0, 0, NULL,
         NULL},
        {"remove", 0, ST_OPTION_FLAG, NULL, "remove the installed table", &want.removes, 0, 0, NULL, NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object", &want.json, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = "table",
        .usage = "FILE... [--merge] [-o OUT] [--header OUT [--name PREFIX]] [--install [--replace] [--trust]] [--json]",
        .about = "Inspects, merges and installs the tuning tables that spiraltorch tune writes. Reports a table's\n"
                 "coverage, the devices it was measured on, and its gaps and overlaps. FILE is a JSON array of entries,\n"
                 "or - for standard input.\n\n"
                 "Every plan consults the installed table. An entry applies in full if it matches this device, its driver\n"
                 "and the current kernels, or was installed with --trust. Other entries are hints with little weight.\n"
                 "Of several entries that apply in full, the one with the nearest number of rows wins, even if it was\n"
                 "installed earlier; newly installed entries win ties. To use only FILE's entries, add --replace.\n"
                 "spiraltorch plan --explain shows which entry applied.\n",
        .notes = "The installed table is tuner.json in $SPIRALTORCH_HOME, or in ~/.spiraltorch. spiraltorch tune\n"
                 "--install adds to it too.\n",
        .examples = "  spiraltorch table tuner.json                    # inspect it\n"
                    "  spiraltorch table tuner.json --install          # use it from now on\n"
                    "  spiraltorch table a.json b.json --merge -o c.json\n"
                    "  spiraltorch table --installed\n"
                    "  spiraltorch table tuner.json --header choose.h --name my_gpu\n"
                    "  spiraltorch table --remove\n",
        .options = options,
        .option_count = (int32_t)(sizeof options / sizeof options[0]),
        .operand = "FILE",
        .operands_low = 0,
        .operands_high = MOST_FILES,
    };
    int status = st_options_read(&command, argc, argv, want.files);
    status = status == ST_CLI_OK ? check(&want) : status;
    char path[4096] = "";
    if (status == ST_CLI_OK && (want.install || want.installed || want.removes)) {
        status = st_exit_status("table", st_table_installed_path(path));
    }
    if (status != ST_CLI_OK) {
        return status;
    }
    if (want.removes) {
        return remove_installed(path, want.json);
    }
    st_table *table = NULL;
    st_interrupt_watch();
    st_interrupt_wait_begin(); /* a pipe may never end */
    st_status read = want.installed ? st_table_read_installed(NULL, &table, NULL)
                     : want.merges  ? read_merged(&want, &table)
                                    : st_table_read_file(NULL, want.files[0], &table, NULL);
    st_interrupt_read_end();
    if (read != ST_OK) {
        return st_input_fail("table", read);
    }
    status = table ? work_on(table, &want, path) : none_installed(path, want.json);
    st_table_close(table);
    return status;
}
