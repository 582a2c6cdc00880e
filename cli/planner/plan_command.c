/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plan_command.c - how a request would be run, on this machine or for hardware that is elsewhere. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "support/caps_option.h"
#include "support/choice_json.h"
#include "commands.h"
#include "io/array_file.h"
#include "io/input.h"
#include "support/options.h"
#include "planner/plan_shaders.h"
#include "planner/plan_terminal.h"
#include "rank/rank_setup.h"
#include "io/sink_forms.h"
#include "spiraltorch/spiraltorch.h"

/* ---- printing ---------------------------------------------------------------------------------------------------- */

static int print_explanation(st_context *context, const st_rank_request *request, const st_plan_place *place,
                             int32_t json, int32_t shows_all) {
    char *text = NULL;
    uint64_t length = 16383;
    st_status status = ST_E_CAPACITY;
    for (int tries = 0; tries < 2 && status == ST_E_CAPACITY; tries++) {
        free(text);
        text = malloc((size_t)length + 1);
        if (!text) return st_cli_fail("plan", "out of memory");
        status = st_plan_explain_for(context, request, place, json, text, length + 1, &length);
    }
    if (status == ST_OK && !json && isatty(STDOUT_FILENO)) {
        st_plan_show_explanation(text, shows_all);
    } else if (status == ST_OK) {
        fputs(text, stdout);
        if (length == 0 || text[length - 1] != '\n') {
            putchar('\n');
        }
    }
    free(text);
    return st_exit_status("plan", status);
}

static void print_choice(const st_choice *choice) {
    for (int32_t i = 0; i < st_choice_field_count(); i++) {
        const st_choice_field *field = st_choice_field_at(i);
        printf(" %s=%d", field->name, (int)st_cli_choice_value(choice, field));
    }
}

static void format_ns(double ns, char text[32]) {
    double whole = (double)(int64_t)(ns < 1e15 ? ns + 0.5 : 0);
    st_format_element(ST_F64, ns < 1e15 ? &whole : &ns, text);
}

static int print_line(st_context *context, const st_rank_request *request, const st_plan_place *place) {
    static const char *const sources[] = {"fallback", "table", "softlogic", "dsl", "caller"};
    st_plan plan = {.struct_size = sizeof plan};
    st_rules_cost cost = {.struct_size = sizeof cost};
    st_status status = st_plan_for(context, request, place, &plan);
    status = status == ST_OK ? st_plan_rules_cost(context, request, place, &cost) : status;
    if (status != ST_OK) {
        return st_input_fail("plan", status);
    }
    printf("%s ", plan.kernel);
    print_choice(&plan.choice);
    char predicted[32];
    format_ns(plan.predicted_ns, predicted);
    printf("  predicted %s ns, from %s\n", predicted,
           plan.source >= 0 && plan.source < 5 ? sources[plan.source] : "elsewhere");
    fflush(stdout); /* the warning comes behind it */
    if (cost.factor > 1) {
        fprintf(stderr, "spiraltorch plan: %s:%d makes this plan %.1f times as slow as the default, by estimate\n", cost.rules,
                (int)cost.line, cost.factor);
    }
    return ST_CLI_OK;
}

static int print_families_json(const st_plan_family *families, int32_t count) {
    st_json_writer json;
    st_json_start(&json, st_sink_json_print, NULL);
    st_json_begin_array(&json);
    for (int32_t i = 0; i < count; i++) {
        st_json_begin_object(&json);
        st_json_member_string(&json, "kernel", families[i].kernel);
        st_json_member_number(&json, "predicted_ns", families[i].predicted_ns);
        st_choice_json(&json, "choice", &families[i].choice);
        st_json_end_object(&json);
    }
    st_json_end_array(&json);
    return st_sink_json_finish("plan", &json);
}

/* The kernels that could run the request, the fastest expected first. */
static int print_families(st_context *context, const st_rank_request *request, const st_plan_place *place, int32_t json) {
    enum { MOST = 256 };
    int32_t count = 0;
    st_plan_family *families = calloc(MOST, sizeof *families);
    if (!families) return st_cli_fail("plan", "out of memory");
    st_status status = st_plan_families(context, request, place, families, MOST, &count);
    int result = st_exit_status("plan", status);
    if (status == ST_OK && json) {
        result = print_families_json(families, count);
    }
    for (int32_t i = 0; status == ST_OK && !json && i < count; i++) {
        char predicted[32];
        format_ns(families[i].predicted_ns, predicted);
        printf("%-28s %12s ns ", families[i].kernel, predicted);
        print_choice(&families[i].choice);
        putchar('\n');
    }
    free(families);
    return result;
}

/* What rules of this machine name it by. */
static int print_identity(st_context *context, const st_rank_request *request, const st_plan_place *place) {
    char identity[256];
    const st_status status = st_plan_identity(context, request, place, identity);
    if (status != ST_OK) {
        return st_input_fail("plan", status);
    }
    puts(identity);
    return ST_CLI_OK;
}

static int print_shaders(st_context *context, const st_rank_request *request, const st_plan_place *place) {
    st_plan plan = {.struct_size = sizeof plan};
    const st_status status = st_plan_for(context, request, place, &plan);
    return status == ST_OK ? st_plan_shaders_print(&plan) : st_input_fail("plan", status);
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

typedef struct wish {
    int32_t kind, nan_rule, descending, unsorted, explain, all, json, candidates, identity, wgsl;
    int32_t has_kind, has_rows, has_cols, has_k, has_lo, has_hi, has_batch;
    int64_t rows, cols, k, lo, hi, batch, threads;
    const char *dtype, *device, *caps;
} wish;

static int check(const wish *want) {
    if (want->all && !want->explain) {
        return st_cli_usage("plan", "--all: requires --explain; add it, or leave --all out");
    }
    if (want->identity) { /* a device has one, whatever the request */
        return want->explain || want->json || want->candidates || want->wgsl
                   ? st_cli_usage("plan", "--identity: prints only the identity; leave out --explain, --json, --candidates and --wgsl")
                   : ST_CLI_OK;
    }
    if (want->candidates && want->explain) {
        return st_cli_usage("plan", "--candidates: lists kernels in place of a plan; leave out --explain");
    }
    if (want->wgsl && (want->explain || want->json || want->candidates)) {
        return st_cli_usage("plan", "--wgsl: prints only shaders; leave out --explain, --json and --candidates");
    }
    const char *missing = !want->has_kind ? "--kind" : !want->has_rows ? "--rows" : !want->has_cols ? "--cols" : NULL;
    int is_window = want->has_kind && ST_TOPK + want->kind == ST_WINDOW;
    int is_fft = want->has_kind && ST_TOPK + want->kind == ST_FFT;
    int is_matmul = want->has_kind && ST_TOPK + want->kind == ST_MATMUL;
    if (!missing && is_window) {
        missing = !want->has_lo ? "--lo" : !want->has_hi ? "--hi" : NULL;
    } else if (!missing && !want->has_k && !is_fft) {
        missing = "-k";
    }
    if (missing) {
        return st_cli_usage("plan", "%s: missing; as in spiraltorch plan --kind topk --rows 8 --cols 65536 -k 64",
                            missing);
    }
    if (!is_window && (want->has_lo || want->has_hi || want->descending)) {
        return st_cli_usage("plan", "--%s: requires --kind window; leave it out",
                            want->has_lo   ? "lo"
                            : want->has_hi ? "hi"
                                           : "descending");
    }
    if (want->has_batch && !is_matmul) {
        return st_cli_usage("plan", "--batch: requires --kind matmul; leave it out");
    }
    if (is_matmul && (want->wgsl || want->unsorted || want->nan_rule)) {
        return st_cli_usage("plan", "--%s: cannot be combined with --kind matmul; leave it out",
                            want->wgsl ? "wgsl" : want->unsorted ? "unsorted" : "nan");
    }
    if (is_fft && want->has_k) {
        return st_cli_usage("plan", "-k: an FFT has no k; leave it out");
    }
    if (is_window && want->has_k) {
        return st_cli_usage("plan", "-k: a window is given by --lo and --hi; leave -k out");
    }
    if (!is_window && !is_matmul && want->k > want->cols) {
        return st_cli_usage("plan", "-k: %lld is more than --cols %lld; give at most %lld", (long long)want->k,
                            (long long)want->cols, (long long)want->cols);
    }
    if (is_window && (want->lo > want->hi || want->hi > want->cols)) {
        return st_cli_usage("plan", "--hi: %lld is not between --lo %lld and --cols %lld", (long long)want->hi,
                            (long long)want->lo, (long long)want->cols);
    }
    return ST_CLI_OK;
}

/* Takes the shape and dtype from FILE, if there is one. */
static int take_file(st_array_file *file, wish *want) {
    if (file->path && (want->has_rows || want->has_cols || want->identity)) {
        return st_cli_usage("plan", "--%s: cannot be combined with a FILE; leave one of them out",
                            want->has_rows ? "rows" : want->has_cols ? "cols" : "identity");
    }
    const int status = st_array_file_read("plan", "--dtype", want->dtype, 0, file);
    if (status != ST_CLI_OK || !file->path) {
        return status;
    }
    if (want->has_k && want->k > file->cols) {
        return st_cli_usage("plan", "-k: %lld is more than the %lld elements along the axis of %s", (long long)want->k,
                            (long long)file->cols, file->path);
    }
    want->has_kind = want->has_rows = want->has_cols = 1;
    want->rows = file->rows;
    want->cols = file->cols;
    want->dtype = st_dtype_name(file->dtype);
    return ST_CLI_OK;
}

static int answer(const wish *want, st_context *context, const st_rank_request *request, const st_plan_place *place) {
    if (want->identity) {
        return print_identity(context, request, place);
    }
    if (want->wgsl) {
        return print_shaders(context, request, place);
    }
    if (want->candidates) {
        return print_families(context, request, place, want->json);
    }
    return want->explain || want->json ? print_explanation(context, request, place, want->json, want->all)
                                       : print_line(context, request, place);
}

int st_cli_plan(int argc, char **argv) {
    wish want = {0};
    st_array_file file = {.path = NULL};
    const st_option options[] = {
        {"kind", 0, ST_OPTION_WORD, "KIND", "the operation: topk, midk, bottomk, window, fft (R transforms of length C), or matmul (R "
                                            "x K times K x C, on a GPU)",
         &want.kind, 0, 0, st_setup_kinds(), &want.has_kind},
        {"rows", 0, ST_OPTION_NUMBER, "R", "number of rows", &want.rows, 0, INT64_MAX, NULL, &want.has_rows},
        {"cols", 0, ST_OPTION_NUMBER, "C", "number of elements per row", &want.cols, 0, INT64_MAX, NULL, &want.has_cols},
        {"k", 'k', ST_OPTION_NUMBER, "K", "number of elements to select per row", &want.k, 0, INT64_MAX, NULL, &want.has_k},
        st_array_file_axis_option(&file),
        {"lo", 0, ST_OPTION_NUMBER, "LO", "window: first rank", &want.lo, 0, INT64_MAX, NULL, &want.has_lo},
        {"hi", 0, ST_OPTION_NUMBER, "HI", "window: the rank after the last", &want.hi, 0, INT64_MAX, NULL,
         &want.has_hi},
        {"descending", 0, ST_OPTION_FLAG, NULL, "window: count ranks from the largest element", &want.descending, 0, 0,
         NULL, NULL},
        {"batch", 0, ST_OPTION_NUMBER, "N", "matmul: number of products in the batch; default: 1",
         &want.batch, 1, INT32_MAX, NULL, &want.has_batch},
        {"dtype", 0, ST_OPTION_TEXT, "DTYPE", "element type; default: f32", &want.dtype, 0, 0, NULL, NULL},
        {"nan", 0, ST_OPTION_WORD, "RULE", "where NaN ranks: greatest (default), least, last, error", &want.nan_rule, 0,
         0, st_setup_nan_rules, NULL},
        {"unsorted", 0, ST_OPTION_FLAG, NULL, "plan for results in index order", &want.unsorted, 0, 0, NULL, NULL},
        {"threads", 0, ST_OPTION_NUMBER, "N", "maximum number of threads; default: ST_NUM_THREADS, or all CPUs",
         &want.threads, 1, 4096, NULL, NULL},
        {"device", 0, ST_OPTION_TEXT, "ID", "the device: auto (default), or an id from spiraltorch devices",
         &want.device, 0, 0, NULL, NULL},
        {"caps", 0, ST_OPTION_TEXT, "CAPS",
         "describe a device, which need not be present, as BACKEND:LANES[,sg],WORKGROUP[,smem=BYTES][,identity=TEXT]",
         &want.caps, 0, 0, NULL, NULL},
        {"explain", 0, ST_OPTION_FLAG, NULL, "explain how the plan was chosen", &want.explain, 0, 0, NULL, NULL},
        {"all", 0, ST_OPTION_FLAG, NULL, "with --explain: list the fields without effect on a terminal too, as in a pipe", &want.all, 0, 0,
         NULL, NULL},
        {"candidates", 0, ST_OPTION_FLAG, NULL,
         "list the kernels that could run the request, with their expected times and configurations", &want.candidates, 0, 0, NULL, NULL},
        {"identity", 0, ST_OPTION_FLAG, NULL,
         "print the string that device(\"...\") matches in rules, and that --caps takes; needs no request",
         &want.identity, 0, 0, NULL, NULL},
        {"wgsl", 0, ST_OPTION_FLAG, NULL, "print the WGSL shaders of a GPU plan", &want.wgsl, 0, 0, NULL, NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON value, with the explanation", &want.json, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = "plan",
        .usage = "--kind KIND --rows R --cols C -k K [options] | FILE -k K [options]",
        .about = "Shows the kernel and the kernel configuration (Choice) for a request. --explain adds what the rules,\n"
                 "the tuning table and the cost model proposed, the adjustments to the device, and the expected time.\n"
                 "With a .npy FILE, the request has the shape and dtype of that array, and --kind defaults to topk.\n",
        .examples = "  spiraltorch plan --kind topk --rows 8 --cols 65536 -k 64\n"
                    "  spiraltorch plan data.npy -k 8 --explain\n"
                    "  spiraltorch plan --kind bottomk --rows 1000 --cols 60000 -k 10 --explain\n"
                    "  spiraltorch plan --kind window --rows 1 --cols 1000000 --lo 100 --hi 200 --descending --json\n"
                    "  spiraltorch plan --kind topk --rows 8 --cols 65536 -k 64 --caps wgpu:32,sg,256,smem=32768\n"
                    "  spiraltorch plan --kind topk --rows 8 --cols 65536 -k 64 --candidates\n"
                    "  spiraltorch plan --kind fft --rows 1024 --cols 16384 --explain\n"
                    "  spiraltorch plan --kind matmul --rows 512 --cols 768 -k 3072 --caps wgpu:32,sg,256\n"
                    "  spiraltorch plan --kind fft --rows 1024 --cols 16384 --caps wgpu:32,sg,256 --wgsl\n",
        .options = options,
        .option_count = (int32_t)(sizeof options / sizeof options[0]),
        .operand = "FILE",
        .operands_high = 1,
    };
    int status = st_options_read(&command, argc, argv, &file.path);
    status = status == ST_CLI_OK ? take_file(&file, &want) : status;
    st_plan_target target;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK + want.kind, want.rows, want.cols, want.k);
    status = status == ST_CLI_OK ? st_caps_option("plan", want.device, want.caps, &target) : status;
    status = status == ST_CLI_OK ? check(&want) : status;
    status = status == ST_CLI_OK ? st_options_dtype("plan", "--dtype", want.dtype, &request.dtype) : status;
    if (status != ST_CLI_OK) {
        return status;
    }
    request.lo = want.lo;
    request.hi = want.has_batch ? want.batch : want.hi;
    request.descending = want.descending;
    request.nan_rule = want.nan_rule;
    request.order = want.unsorted ? ST_UNSORTED : ST_SORTED;
    if (want.identity) {
        st_rank_request_init(&request, ST_TOPK, 1, 1, 1);
    }
    st_context *context = NULL;
    /* What is wrong with rules and tables the explanation says itself, and the JSON. */
    st_host host = st_setup_host("plan", 0);
    if (want.explain || want.json) host.warn = NULL;
    status = st_setup_context("plan", st_setup_context_options(want.threads, &host, 0), want.device, &context);
    status = status == ST_CLI_OK ? answer(&want, context, &request, &target.place) : status;
    st_context_destroy(context);
    return status;
}
