/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_setup.c - the options that all commands share which read an input and give a result. */
#include "rank/rank_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "support/paths.h"

const char st_setup_notes[] =
    "INPUT is a file, or - for standard input. Without INPUT, piped input is read. The formats are:\n"
    "  text    one number per line, or a table with --column; several files are read as one table\n"
    "  .npy    1 to 8 axes, in C or Fortran order; write file.npz:name for an array in an archive\n"
    "  raw     binary in the machine's byte order, with --dtype and --cols\n\n"
    "Delimiters, quotes and headers are detected. Text and .npy may be compressed (.gz, .zst, .zip), and\n"
    "text may be UTF-16 with a byte-order mark. The dtypes are f32 f64 f16 bf16 i8 u8 i16 u16 i32 u32 i64 u64.\n\n"
    "Without -o, each output line has the row, position, index and value. The output is a table on a\n"
    "terminal, and tab-separated in a pipe.\n";

const char *const st_setup_nan_rules[] = {"greatest", "least", "last", "error", NULL};

const char *const *st_setup_kinds(void) {
    static const char *names[ST_MATMUL + 1]; /* NULL ends them */
    for (int32_t kind = ST_TOPK; kind <= ST_MATMUL; kind++) {
        names[kind - ST_TOPK] = st_kind_name(kind);
    }
    return names;
}

void st_setup_start(st_setup *setup, const char *command) {
    memset(setup, 0, sizeof *setup);
    setup->command = command;
    setup->input.command = command;
    setup->axis = -1;
}

int32_t st_setup_options(st_setup *setup, st_option *options) {
    const st_option shared[] = {
        {"axis", 0, ST_OPTION_NUMBER, "N", "the axis of a .npy array to select along; default: -1, the last",
         &setup->axis, -8, 7, NULL, &setup->axis_given},
        {"output", 'o', ST_OPTION_TEXT, "PREFIX",
         "write PREFIX.values.npy and PREFIX.indices.npy, each atomically", &setup->prefix, 0, 0, NULL, NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object", &setup->json, 0, 0, NULL, NULL},
        {"dtype", 0, ST_OPTION_TEXT, "DTYPE", "element type of raw binary; bf16 also reads 2-byte void or uint16 .npy files",
         &setup->dtype, 0, 0,
         NULL, NULL},
        {"cols", 0, ST_OPTION_NUMBER, "N", "number of elements per row of raw binary", &setup->input.cols, 1, INT64_MAX, NULL,
         NULL},
        {"show", 0, ST_OPTION_TEXT, "NAME|N[,...]",
         "text: columns to print instead of the index, such as name,city; 9- is everything from field 9 on",
         &setup->text.options.show, 0, 0, NULL, NULL},
        {"lines", 0, ST_OPTION_FLAG, NULL, "text: print the header and the selected records unchanged", &setup->lines, 0, 0,
         NULL, NULL},
        {"names", 0, ST_OPTION_FLAG, NULL, "print a header line in a pipe too, as on a terminal", &setup->names, 0, 0, NULL,
         NULL},
        {"format", 0, ST_OPTION_WORD, "FORMAT", "input format: auto (default), npy, raw or text", &setup->input.format, 0, 0,
         st_input_formats, NULL},
        {"threads", 0, ST_OPTION_NUMBER, "N", "maximum number of threads; default: ST_NUM_THREADS, or all CPUs",
         &setup->threads, 1, 4096, NULL, &setup->threads_given},
        {"quiet", 'q', ST_OPTION_FLAG, NULL, "no progress and no notes on standard error", &setup->input.quiet, 0, 0,
         NULL, NULL},
    };
    int32_t count = (int32_t)(sizeof shared / sizeof shared[0]);
    memcpy(options, shared, sizeof shared);
    return count + st_text_setup_options(&setup->text, options + count);
}

/* Whether an operand is a number, or a list of numbers, that names no file. */
static int is_stray_number(const char *operand) {
    return operand[strspn(operand, "0123456789.,%")] == '\0' && strpbrk(operand, "0123456789") && access(operand, F_OK) != 0;
}

/* A number in place of an input is probably the value of -p or -k, without the option. */
static int check_operands(const st_setup *setup, const st_command *command, char **operands) {
    while (*operands && !is_stray_number(*operands)) {
        operands++;
    }
    for (int32_t i = 0; *operands && i < command->option_count; i++) {
        if (command->options[i].letter == 'p') {
            return st_cli_fail(command->name, "%s: no such file; give percentiles with -p, from 0 to 100, as in -p 50 for the median%s",
                               *operands, setup->input.quiet ? " (-q means --quiet)" : "");
        }
        if (command->options[i].letter == 'k') {
            return st_cli_fail(command->name, "%s: no such file; give the number of elements with -k, as in -k 5", *operands);
        }
    }
    return ST_CLI_OK;
}

int st_setup_read(st_setup *setup, const st_command *command, int argc, char **argv) {
    const int status = st_options_read(command, argc, argv, NULL);
    setup->input.paths = (const char *const *)(argv + 1);
    setup->input.path = argv[1];
    return status == ST_CLI_OK ? check_operands(setup, command, argv + 1) : status;
}

int st_setup_check(st_setup *setup) {
    int status = st_cli_default_input(setup->command, &setup->input.path);
    if (status == ST_CLI_OK) {
        status = st_text_setup_check(&setup->text, setup->command);
    }
    if (status != ST_CLI_OK) {
        return status;
    }
    setup->text.options.threads = (int32_t)setup->threads;
    setup->text.options.nan_is_missing = !setup->nan_given;
    setup->input.text = setup->text.options;
    setup->input.refuses_totals = !setup->text.has_total;
    setup->input.lines = setup->lines;
    setup->input.text_given = setup->lines ? "lines" : setup->text.given;
    if (st_options_dtype(setup->command, "--dtype", setup->dtype, &setup->input.dtype) != ST_CLI_OK) {
        return ST_CLI_USAGE;
    }
    if (setup->prefix && !*setup->prefix) {
        return st_cli_usage(setup->command,
                            "-o: the prefix is empty; -o best writes best.values.npy and best.indices.npy");
    }
    if (setup->prefix && setup->prefix[st_cli_folder_length(setup->prefix)] == '\0') {
        return st_cli_usage(setup->command, "-o: %s is a folder; -o %sbest writes %sbest.values.npy and others",
                            setup->prefix, setup->prefix, setup->prefix);
    }
    if (setup->prefix && setup->json) {
        return st_cli_usage(setup->command,
                            "--json: prints the result, but -o writes it to files; leave one of them out");
    }
    if (setup->names && (setup->prefix || setup->json)) {
        return st_cli_usage(setup->command, "--names: names the columns of printed lines, and %s has none; leave one of them out",
                            setup->json ? "--json" : "-o");
    }
    const char *printed = setup->input.text.show ? "show" : setup->lines ? "lines" : setup->input.text.by ? "by" : NULL;
    if (setup->prefix && printed) {
        return st_cli_usage(setup->command, "--%s: prints text, but -o writes numbers to files; leave one of them out",
                            printed);
    }
    if (setup->lines && setup->input.text.show) {
        return st_cli_usage(setup->command,
                            "--lines: prints whole records, and --show some of their fields; leave one of them out");
    }
    if (!setup->input.quiet) {
        st_cli_note_prefix(setup->command, setup->prefix);
    }
    setup->input.allows_partial = setup->prefix == NULL;
    return ST_CLI_OK;
}

static void print_warning(void *command, const char *text) {
    if (command) {
        fprintf(stderr, "spiraltorch %s: %s\n", (const char *)command, text);
    }
}

st_host st_setup_host(const char *command, int quiet) {
    return (st_host){.struct_size = sizeof(st_host), .user = quiet ? NULL : (void *)(uintptr_t)command, .warn = print_warning};
}

st_context_options st_setup_context_options(int64_t threads, const st_host *host, int on_cpu) {
    st_context_options options = {.struct_size = sizeof options, .threads = (int32_t)threads, .host = host};
    options.wgpu_library = options.cuda_library = options.hip_library = on_cpu ? "none" : NULL;
    return options;
}

static int check_device(const char *command, const st_context *context, const char *device) {
    if (!device || strcmp(device, "auto") == 0 || strcmp(device, "cpu") == 0) { /* listing devices loads the GPU drivers */
        return ST_CLI_OK;
    }
    char list[256] = "auto", first[64]; /* a backend's name stands for its device 0 */
    snprintf(first, sizeof first, "%s:0", device);
    for (int32_t i = 0; i < st_device_count(context); i++) {
        st_device_info info = {.struct_size = sizeof info};
        if (st_device_at(context, i, &info) != ST_OK) {
            continue;
        }
        if (strcmp(info.id, device) == 0 || strcmp(info.id, first) == 0) {
            return info.available ? ST_CLI_OK
                                  : st_cli_fail(command, "--device: %s cannot run here: %s", info.id, info.reason);
        }
        size_t length = strlen(list);
        snprintf(list + length, sizeof list - length, ", %s", info.id);
    }
    return st_cli_usage(command, "--device: '%s' is not in the list of spiraltorch devices; give one of %s", device,
                        list);
}

int st_setup_context(const char *command, st_context_options options, const char *device, st_context **context) {
    const st_status status = st_context_create(&options, context);
    return status == ST_OK ? check_device(command, *context, device) : st_input_fail(command, status);
}

/* Starting a GPU's driver takes some 50 ms, in which a CPU ranks so many bytes, and most often far more. */
enum { LEAST_FOR_GPU = 64 << 20 };

int st_setup_is_sooner_here(const st_input *input) {
    const st_array_info *info = &input->info;
    const char *named = getenv("ST_DEVICE_AUTO_PRIORITIES"); /* who names devices means them for small inputs, too */
    if (named && *named) {
        return 0;
    }
    return input->is_text || input->is_wav || (info->elements >= 0 && info->elements < LEAST_FOR_GPU / st_dtype_size(info->dtype));
}

int st_setup_open(const st_setup *setup, const char *command, const char *device, st_input *input, st_context **context) {
    const st_host host = st_setup_host(setup->command, setup->input.quiet);
    if (!device || strcmp(device, "auto") == 0) {
        int status = st_input_open(input, &setup->input);
        if (status != ST_CLI_OK) return status;
        return st_setup_context(command, st_setup_context_options(setup->threads, &host, st_setup_is_sooner_here(input)), NULL, context);
    }
    /* The device is checked before a pipe is waited for. */
    int status = st_setup_context(command, st_setup_context_options(setup->threads, &host, strcmp(device, "cpu") == 0), device, context);
    return status == ST_CLI_OK ? st_input_open(input, &setup->input) : status;
}

int st_setup_shape(const st_setup *setup, const st_input *input, st_setup_axes *axes) {
    const st_array_info *info = &input->info;
    if (setup->axis < -info->dims || setup->axis >= info->dims) {
        return st_cli_usage(setup->command, "--axis: %lld is outside the %d axes of %s; give one from %d to %d",
                            (long long)setup->axis, (int)info->dims, input->name, (int)-info->dims,
                            (int)info->dims - 1);
    }
    axes->along = (int32_t)(setup->axis < 0 ? setup->axis + info->dims : setup->axis);
    axes->outer = 1;
    axes->inner = 1;
    axes->cols = info->shape[axes->along];
    int overflows = 0;
    for (int32_t i = 0; i < info->dims; i++) {
        if (i < axes->along) {
            overflows |= info->shape[i] >= 0 && __builtin_mul_overflow(axes->outer, info->shape[i], &axes->outer);
            axes->outer = info->shape[i] < 0 ? -1 : axes->outer;
        } else if (i > axes->along) {
            overflows |= __builtin_mul_overflow(axes->inner, info->shape[i], &axes->inner);
        }
    }
    axes->rows = -1;
    if (axes->outer >= 0) {
        overflows |= __builtin_mul_overflow(axes->outer, axes->inner, &axes->rows);
    }
    if (axes->cols < 0) {
        return st_cli_usage(setup->command,
                            "--axis: %lld needs the number of rows, which is unknown for raw binary from a pipe; "
                            "save it to a file",
                            (long long)setup->axis);
    }
    if (overflows) {
        return st_cli_fail(setup->command, "%s: its shape without axis %d is over 2^63 rows", input->name,
                           (int)axes->along);
    }
    return ST_CLI_OK;
}

int st_setup_text(const st_setup *setup, const st_input *input) {
    if (setup->axis_given && setup->axis != 0 && setup->axis != -1) {
        return st_cli_usage(setup->command, "--axis: %lld, but %s is text, which has one axis; leave it out",
                            (long long)setup->axis, input->name);
    }
    return ST_CLI_OK;
}
