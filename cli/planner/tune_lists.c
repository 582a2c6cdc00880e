/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tune_lists.c - turns the comma-separated lists of `spiraltorch tune` into the options of a survey. */
#include "planner/tune_lists.h"

#include <stdlib.h>

#include "bench/lists.h"
#include "spiraltorch/rank.h"

/* A cell's input and outputs: the grid stays with what a few caches hold; a shape from the command line may take more. */
enum { GRID_BYTES = 128 << 20, MOST_BYTES = 256 << 20 };

/* Fills the array for `what`, unless text is NULL. */
static int read_list(const char *option, int what, const char *text, plan_lists *lists) {
    const int most = what == ST_LIST_K || what == ST_LIST_SHAPES ? MOST_ENTRIES : MOST_SERIES;
    st_survey_options *options = &lists->options;
    st_list list = {NULL, 0};
    int status = text ? st_list_read("tune", option, what, text, &list) : ST_CLI_OK;
    if (status == ST_CLI_OK && list.count > most) {
        status = st_cli_usage("tune", "%s: %lld entries are too many; give up to %d", option, (long long)list.count, most);
    }
    for (int64_t i = 0; status == ST_CLI_OK && i < list.count; i++) {
        const st_list_entry entry = list.entries[i];
        switch (what) {
        case ST_LIST_TUNED_KINDS: lists->kinds[options->kind_count++] = (int32_t)entry.first; break;
        case ST_LIST_DTYPES: lists->dtypes[options->dtype_count++] = (st_dtype)entry.first; break;
        case ST_LIST_THREADS: lists->threads[options->thread_count++] = (int32_t)entry.first; break;
        case ST_LIST_K: lists->k[options->k_count++] = entry.first; break;
        default:
            lists->shapes[2 * i] = entry.first;
            lists->shapes[2 * i + 1] = entry.second;
            options->shape_count++;
        }
    }
    free(list.entries);
    return status;
}

/* Bytes of a cell's input and two sets of outputs; 0 where their number overflows. */
static int64_t cell_bytes(const st_survey_cell *cell) {
    const int64_t size = st_dtype_size(cell->dtype);
    const int64_t arrays = cell->kind == ST_FFT ? 6 : 1; /* a transform's three, of complex numbers */
    int64_t input, outputs;
    if (__builtin_mul_overflow(cell->rows, cell->cols, &input) || __builtin_mul_overflow(input, size * arrays, &input) ||
        __builtin_mul_overflow(cell->rows, cell->k, &outputs) || __builtin_mul_overflow(outputs, 2 * (size + 8), &outputs) ||
        __builtin_add_overflow(input, outputs, &input)) {
        return 0;
    }
    return input;
}

static int has_kind(const plan_lists *lists, int32_t kind) {
    for (int32_t i = 0; i < lists->options.kind_count; i++) {
        if (lists->kinds[i] == kind) {
            return 1;
        }
    }
    return 0;
}

/* The three matrices of a product must fit as well. */
static int check_products(const plan_lists *lists) {
    for (int32_t i = 0; i < lists->options.shape_count; i++) {
        for (int32_t j = 0; j < lists->options.k_count; j++) {
            const double rows = (double)lists->shapes[2 * i], cols = (double)lists->shapes[2 * i + 1], k = (double)lists->k[j];
            if (sizeof(float) * (rows * k + k * cols + rows * cols) > MOST_BYTES) {
                return st_cli_usage("tune", "--shapes: matmul of %.0fx%.0f with k %.0f takes more than %d MiB; give a smaller shape or k",
                                    rows, cols, k, (int)(MOST_BYTES >> 20));
            }
        }
    }
    return ST_CLI_OK;
}

/* Shapes from the command line are refused where they do not fit; the grid leaves such cells out by itself. */
static int check_shapes(const plan_lists *lists) {
    const int32_t kind = has_kind(lists, ST_FFT) ? ST_FFT : ST_TOPK;
    if (has_kind(lists, ST_MATMUL)) {
        const int status = check_products(lists);
        if (status != ST_CLI_OK || lists->options.kind_count == 1) {
            return status;
        }
    }
    for (int32_t i = 0; i < lists->options.shape_count; i++) {
        for (int32_t d = 0; d < lists->options.dtype_count; d++) {
            st_survey_cell cell = {kind, lists->dtypes[d], 1, lists->shapes[2 * i], lists->shapes[2 * i + 1], 1};
            for (int32_t j = 0; j < lists->options.k_count; j++) {
                cell.k = lists->k[j] > cell.k && lists->k[j] <= cell.cols ? lists->k[j] : cell.k;
            }
            const int64_t bytes = cell_bytes(&cell);
            if (bytes == 0 || bytes > MOST_BYTES) {
                return st_cli_usage("tune", "--shapes: %lldx%lld of %s takes more than %d MiB with its outputs; use fewer rows, "
                                    "which gives the same information", (long long)cell.rows, (long long)cell.cols,
                                    st_dtype_name(cell.dtype), (int)(MOST_BYTES >> 20));
            }
        }
    }
    return ST_CLI_OK;
}

static int check_file(const st_array_file *file, const plan_lists *lists) {
    for (int32_t i = 0; i < lists->options.k_count; i++) {
        if (lists->k[i] > file->cols) {
            return st_cli_usage("tune", "-k: %lld is more than the %lld elements along the axis of %s", (long long)lists->k[i],
                                (long long)file->cols, file->path);
        }
    }
    return ST_CLI_OK;
}

int st_tune_read_lists(const settings *chosen, const char *threads, plan_lists *lists) {
    st_survey_options *options = &lists->options;
    *options = (st_survey_options){.struct_size = sizeof *options, .most_bytes = GRID_BYTES, .kinds = lists->kinds,
                                   .dtypes = lists->dtypes, .threads = lists->threads, .shapes = lists->shapes, .k = lists->k};
    int status = read_list("--kinds", ST_LIST_TUNED_KINDS, chosen->kinds ? chosen->kinds : "topk,midk,bottomk", lists);
    if (status == ST_CLI_OK) status = read_list("--dtypes", ST_LIST_DTYPES, chosen->dtypes ? chosen->dtypes : "f32,f64,f16,u8", lists);
    if (status == ST_CLI_OK) status = read_list("--threads", ST_LIST_THREADS, threads, lists);
    if (status == ST_CLI_OK) status = read_list("-k", ST_LIST_K, chosen->k, lists);
    if (status == ST_CLI_OK) status = read_list("--shapes", ST_LIST_SHAPES, chosen->shapes, lists);
    if (!threads) options->thread_count = 1; /* one series, for any number of them */
    int selects = 0;
    for (int32_t i = 0; i < options->kind_count; i++) {
        selects |= lists->kinds[i] != ST_FFT;
    }
    if (status == ST_CLI_OK && chosen->k && !selects) {
        return st_cli_usage("tune", "-k: an FFT has no k; leave it out");
    }
    if (status != ST_CLI_OK) {
        return status;
    }
    return chosen->file.path ? check_file(&chosen->file, lists) : check_shapes(lists);
}

int st_tune_enable_kinds(const plan_lists *lists, st_tuner *tuner) {
    if (!has_kind(lists, ST_MATMUL)) {
        return ST_CLI_OK;
    }
#ifdef ST_WITHOUT_ML
    (void)tuner;
    return st_cli_fail("tune", "--kinds: matmul is " ST_WITHOUT_ML);
#else
    return st_tuner_enable_matmul(tuner) == ST_OK ? ST_CLI_OK : st_cli_fail("tune", "--%s", st_last_message());
#endif
}
