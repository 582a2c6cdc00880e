/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* devices_command.c - what this machine can run on, and what this program is: devices and version. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "io/input.h"
#include "support/device_json.h"
#include "support/options.h"
#include "support/terminal.h"
#include "io/sink_forms.h"
#include "spiraltorch/spiraltorch.h"

/* ---- devices ----------------------------------------------------------------------------------------------------- */

enum { COLUMNS = 7, CELL = 224, NOTE_WIDTH = 80 };

static void format_bytes(int64_t bytes, char cell[CELL]) {
    if (bytes <= 0) {
        snprintf(cell, CELL, "-");
    } else if (bytes % 1024 == 0) {
        snprintf(cell, CELL, "%lld KiB", (long long)(bytes / 1024));
    } else {
        snprintf(cell, CELL, "%lld B", (long long)bytes);
    }
}

static void format_device(const st_device_info *info, char cells[COLUMNS][CELL]) {
    snprintf(cells[0], CELL, "%s", info->id);
    snprintf(cells[1], CELL, "%s", *info->name ? info->name : "-");
    snprintf(cells[2], CELL, "%s", info->available ? "yes" : "no");
    snprintf(cells[3], CELL, info->caps.lanes > 0 ? "%d" : "-", (int)info->caps.lanes);
    snprintf(cells[4], CELL, info->caps.max_workgroup > 0 ? "%d" : "-", (int)info->caps.max_workgroup);
    format_bytes(info->caps.shared_mem, cells[5]);
    snprintf(cells[6], CELL, "%s", info->reason);
}

/* On a terminal, the note goes under its line. */
static void print_row(char cells[COLUMNS][CELL], const int widths[COLUMNS], int is_heading) {
    const char *note = cells[COLUMNS - 1];
    if (is_heading) st_terminal_bold(1);
    for (int column = 0; column < COLUMNS - 1; column++) printf(column >= 3 ? "%*s  " : "%-*s  ", widths[column], cells[column]);
    if (is_heading) st_terminal_bold(0);
    puts(isatty(STDOUT_FILENO) ? "" : note);
    if (isatty(STDOUT_FILENO) && !is_heading && *note) st_terminal_wrap(note, printf("%*s", widths[0] + 2, ""), widths[0] + 2, NOTE_WIDTH);
}

/* Called twice: to find the widths, and to print. */
static int each_device(const st_context *context, int widths[COLUMNS], int prints) {
    char cells[COLUMNS][CELL] = {"id", "name", "available", "lanes", "workgroup", "shared memory", "note"};
    for (int32_t i = -1; i < st_device_count(context); i++) {
        if (i >= 0) {
            st_device_info info = {.struct_size = sizeof info};
            st_status status = st_device_at(context, i, &info);
            if (status != ST_OK) {
                return st_input_fail("devices", status);
            }
            format_device(&info, cells);
        }
        for (int column = 0; column < COLUMNS; column++) {
            int length = (int)strlen(cells[column]);
            widths[column] = length > widths[column] ? length : widths[column];
        }
        if (prints) print_row(cells, widths, i < 0);
    }
    return ST_CLI_OK;
}

static int print_devices_json(const st_context *context) {
    st_json_writer json;
    st_json_start(&json, st_sink_json_print, NULL);
    st_json_begin_array(&json);
    for (int32_t i = 0; i < st_device_count(context); i++) {
        st_device_info info = {.struct_size = sizeof info};
        st_status status = st_device_at(context, i, &info);
        if (status != ST_OK) {
            return st_input_fail("devices", status);
        }
        st_device_write_json(&json, &info);
    }
    st_json_end_array(&json);
    return st_sink_json_finish("devices", &json);
}

int st_cli_devices(int argc, char **argv) {
    int32_t json = 0;
    const st_option options[] = {
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON array", &json, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = "devices",
        .usage = "[--json]",
        .about = "Lists the devices, and explains why any of them cannot be used. Lanes are the size of a GPU subgroup,\n"
                 "or the number of 32-bit elements in a SIMD register. For the CPU, the workgroup size is the number of\n"
                 "threads.\n",
        .examples =
            "  spiraltorch devices\n  spiraltorch devices --json\n  ST_CPU_DISABLE=avx512 spiraltorch devices\n",
        .options = options,
        .option_count = 1,
    };
    int status = st_options_read(&command, argc, argv, NULL);
    if (status != ST_CLI_OK) {
        return status;
    }
    st_context *context = NULL;
    st_status created = st_context_create(NULL, &context);
    if (created != ST_OK) {
        return st_input_fail("devices", created);
    }
    int widths[COLUMNS] = {0};
    status = json ? print_devices_json(context) : each_device(context, widths, 0);
    if (!json && status == ST_CLI_OK) {
        status = each_device(context, widths, 1);
    }
    st_context_destroy(context);
    return status;
}

/* ---- version ----------------------------------------------------------------------------------------------------- */

/* Features come as lines "name: value". */
static void write_features(st_json_writer *json) {
    st_json_begin_object(json);
    for (const char *line = st_features(); *line;) {
        size_t length = strcspn(line, "\n");
        char text[256];
        snprintf(text, sizeof text, "%.*s", (int)length, line);
        char *colon = strchr(text, ':');
        if (colon) {
            *colon = 0;
            st_json_member_string(json, text, colon[1] == ' ' ? colon + 2 : colon + 1);
        }
        line += length + (line[length] == '\n');
    }
    st_json_end_object(json);
}

int st_cli_version(int argc, char **argv) {
    int32_t json = 0;
    const st_option options[] = {
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object", &json, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = "version",
        .usage = "[--json]",
        .about = "Prints the version, and the optional features that this program was built with.\n",
        .examples = "  spiraltorch version\n  spiraltorch version --json\n",
        .options = options,
        .option_count = 1,
    };
    int status = st_options_read(&command, argc, argv, NULL);
    if (status != ST_CLI_OK) {
        return status;
    }
    if (!json) {
        printf("spiraltorch %s\n%s", st_version(), st_features());
        return ST_CLI_OK;
    }
    st_json_writer writer;
    st_sink_json_object(&writer);
    st_json_member_string(&writer, "version", st_version());
    st_json_key(&writer, "features");
    write_features(&writer);
    st_json_end_object(&writer);
    return st_sink_json_finish("version", &writer);
}
