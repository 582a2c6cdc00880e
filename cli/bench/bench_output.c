/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bench_output.c - results as tab-separated lines in a pipe, or JSON, and their notes. bench_terminal.c has the tables. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/bench.h"
#include "bench/bench_terminal.h"
#include "io/sink_forms.h"
#include "support/choice_json.h"
#include "support/terminal.h"

/* ---- lines ------------------------------------------------------------------------------------------------------- */

enum { CELL_BYTES = 320, NOTE_BYTES = 640 };

/* Beyond these a case is worth another run: read limits that differ by as much, or a time so far below them. */
static const double MOST_SPREAD = 1.5, LEAST_RATIO = 0.8;

/* "mk=1,mkd=6,tile=4096": the two that name the kernel, and what else is not 0. */
static void format_choice(const st_choice *choice, char *text, size_t capacity) {
    size_t used = 0;
    text[0] = '\0';
    for (int32_t i = 0; i < st_choice_field_count() && used < capacity; i++) {
        const st_choice_field *field = st_choice_field_at(i);
        const int32_t value = st_cli_choice_value(choice, field);
        if (value != 0 || strcmp(field->name, "mk") == 0 || strcmp(field->name, "mkd") == 0) {
            used += (size_t)snprintf(text + used, capacity - used, "%s%s=%d", used > 0 ? "," : "", field->name, (int)value);
        }
    }
}

static void print_point(const st_bench_case *point) {
    printf("%s\t%s\t%lld\t%lld\t%lld\t%d\t%s\t", st_kind_name(point->kind), st_dtype_name(point->dtype), (long long)point->rows,
           (long long)point->cols, (long long)point->k, (int)point->threads, st_bench_data_name(point->data));
}

/* Below the tables on a terminal; else on standard error. */
static void print_note(const char *text) {
    if (isatty(STDOUT_FILENO)) {
        st_terminal_wrap(text, 0, 0, ST_TERMINAL_WIDTH);
    } else {
        fprintf(stderr, "%s\n", text);
    }
}

/* What the columns have no room for: how a peer of the worker's was called, why one was left out, and why a plan switched; each once. */
static void format_footnote(const st_bench_row *row, char *text, size_t capacity) {
    const st_bench_finding *finding = &row->finding;
    text[0] = '\0';
    if (finding->left_out) {
        snprintf(text, capacity, "%s left out: %s", row->impl, finding->note);
    } else if (finding->trace.switched_rows > 0) {
        snprintf(text, capacity, "%s, data %s: %s switched to %s: %s", row->impl, st_bench_data_name(row->point.data), finding->trace.kernel,
                 finding->trace.next_kernel, finding->trace.reason);
    } else if (row->kernel[0] == '\0' && finding->how[0]) {
        snprintf(text, capacity, "%s (%s): %s; indices %s, %d thread%s", row->impl, row->version, finding->how,
                 finding->index_dtype, (int)finding->threads, finding->threads == 1 ? "" : "s");
    }
}

/* Cases in which the read limit itself cannot be trusted; the rows of one case follow each other. */
static void print_disturbed(const st_bench_rows *rows) {
    for (int64_t r = 0, next; r < rows->count; r = next) {
        double least = rows->list[r].ratio;
        for (next = r + 1; next < rows->count && strcmp(rows->list[next].impl, rows->list[r].impl) != 0; next++) {
            const st_bench_row *row = &rows->list[next];
            least = !row->finding.left_out && row->ratio < least ? row->ratio : least;
        }
        char name[160], text[NOTE_BYTES];
        st_bench_case_name(&rows->list[r].point, name, sizeof name);
        if (rows->list[r].spread > MOST_SPREAD) {
            snprintf(text, sizeof text, "%s: the slowest %s is %.2f times the fastest: the machine was busy; measure again", name,
                     isatty(STDOUT_FILENO) ? "read" : "read_ns", rows->list[r].spread);
            print_note(text);
        } else if (least < LEAST_RATIO) {
            snprintf(text, sizeof text, "%s: a ratio of %.2f is faster than reading: the machine was busy; measure again", name, least);
            print_note(text);
        }
    }
}

static void print_footnotes(const st_bench_rows *rows) {
    char(*known)[NOTE_BYTES] = calloc((size_t)rows->count + 1, sizeof *known);
    int64_t count = 0;
    for (int64_t r = 0; known && r < rows->count; r++) {
        int64_t i = 0;
        format_footnote(&rows->list[r], known[count], sizeof known[count]);
        while (strcmp(known[i], known[count]) != 0) {
            i++;
        }
        if (i == count && known[count][0]) {
            print_note(known[count++]);
        }
    }
    free(known);
    print_disturbed(rows);
}

/* In a pipe the lines are for a program, and what a person should know goes to standard error, if it is worth that. */
static int has_news(const st_bench_rows *rows) {
    for (int64_t r = 0; r < rows->count; r++) {
        const st_bench_row *row = &rows->list[r];
        if (row->finding.left_out || row->is_remote || row->finding.trace.switched_rows > 0) {
            return 1;
        }
    }
    return 0;
}

static void print_line(const st_bench_row *row) {
    char choice[CELL_BYTES] = "-";
    printf("%s\t%s\t", row->impl, row->device);
    print_point(&row->point);
    if (row->finding.left_out) {
        printf("-\t-\t-\t");
    } else {
        printf("%.0f\t%.0f\t%.2f\t", row->ns, row->read_ns, row->ratio);
    }
    if (row->has_choice) {
        format_choice(&row->choice, choice, sizeof choice);
    }
    printf("%.3f\t%s\t%s\n", row->noise, row->version[0] ? row->version : "-", choice);
}

int st_bench_print_rows(const st_bench_rows *rows) {
    if (isatty(STDOUT_FILENO)) {
        st_bench_show_rows(rows);
        print_footnotes(rows);
        return 0;
    }
    for (int64_t r = 0; r < rows->count; r++) {
        print_line(&rows->list[r]);
    }
    if (has_news(rows)) {
        fflush(stdout);
        print_footnotes(rows);
    }
    return 0;
}

int st_bench_print_regret(const st_bench_regret *regret, const char *with) {
    if (isatty(STDOUT_FILENO)) {
        st_bench_show_regret(regret, with);
        return 0;
    }
    for (int64_t r = 0; r < regret->count; r++) {
        const st_bench_regret_case *one = &regret->list[r];
        char chosen[CELL_BYTES], best[CELL_BYTES];
        format_choice(&one->chosen.choice, chosen, sizeof chosen);
        format_choice(&one->best.choice, best, sizeof best);
        print_point(&one->point);
        printf("%.3f\t%.3f\t%.3f\t%s:%s\t%s:%s\n", one->ratio, one->bound, one->noise, one->chosen.kernel, chosen, one->best.kernel, best);
    }
    if (regret->count > 0) {
        printf("regret\t%s\t%lld\t%.3f\t%.3f\t%.3f\t%.3f\n", with, (long long)regret->count, regret->geomean, regret->p95, regret->worst,
               regret->worst_bound);
        printf("noise\t%s\t%lld\t%.3f\t%.3f\t%.3f\n", with, (long long)regret->count, regret->noise_geomean, regret->noise_p95,
               regret->noise_worst);
    }
    return 0;
}

/* ---- JSON -------------------------------------------------------------------------------------------------------- */

static void write_point(st_json_writer *writer, const st_bench_case *point) {
    st_json_member_string(writer, "kind", st_kind_name(point->kind));
    st_json_member_string(writer, "dtype", st_dtype_name(point->dtype));
    st_json_member_integer(writer, "rows", point->rows);
    st_json_member_integer(writer, "cols", point->cols);
    st_json_member_integer(writer, "k", point->k);
    st_json_member_integer(writer, "threads", point->threads);
    st_json_member_string(writer, "data", st_bench_data_name(point->data));
}

static void write_number_or_null(st_json_writer *writer, const char *key, int is_known, double number) {
    if (is_known) {
        st_json_member_number(writer, key, number);
    } else {
        st_json_member_string(writer, key, NULL);
    }
}

/* One that was left out has no times: null. */
static void write_result(st_json_writer *writer, const st_bench_row *row) {
    const st_bench_finding *finding = &row->finding;
    write_number_or_null(writer, "ns", !finding->left_out, row->ns);
    write_number_or_null(writer, "read_ns", !finding->left_out, row->read_ns);
    write_number_or_null(writer, "ratio", !finding->left_out, row->ratio);
    st_json_member_number(writer, "noise", row->noise);
    st_json_member_string(writer, "version", row->version[0] ? row->version : NULL);
    st_json_member_string(writer, "how", finding->how[0] ? finding->how : NULL);
    st_json_member_string(writer, "index_dtype", finding->index_dtype[0] ? finding->index_dtype : NULL);
    st_json_member_integer(writer, "threads_used", finding->threads);
    st_json_member_string(writer, "left_out", finding->left_out ? finding->note : NULL);
    st_json_member_integer(writer, "switched_rows", finding->trace.switched_rows);
    st_json_member_string(writer, "next_kernel", finding->trace.switched_rows > 0 ? finding->trace.next_kernel : NULL);
    st_json_member_string(writer, "switch_reason", finding->trace.switched_rows > 0 ? finding->trace.reason : NULL);
}

int st_bench_json_rows(const st_bench_rows *rows) {
    st_json_writer writer;
    st_json_start(&writer, st_sink_json_print, NULL);
    st_json_begin_array(&writer);
    for (int64_t r = 0; r < rows->count; r++) {
        const st_bench_row *row = &rows->list[r];
        st_json_begin_object(&writer);
        st_json_member_string(&writer, "impl", row->impl);
        st_choice_json(&writer, "choice", row->has_choice ? &row->choice : NULL);
        st_json_member_string(&writer, "kernel", row->has_choice ? row->kernel : NULL);
        st_json_member_string(&writer, "device", row->device);
        write_point(&writer, &row->point);
        write_result(&writer, row);
        st_json_end_object(&writer);
    }
    st_json_end_array(&writer);
    return st_sink_json_finish("bench", &writer);
}

/* A summary of no cases has no numbers: null. */
static void write_summary(st_json_writer *writer, int64_t points, double geomean, double p95, double worst) {
    write_number_or_null(writer, "geomean", points > 0, geomean);
    write_number_or_null(writer, "p95", points > 0, p95);
    write_number_or_null(writer, "worst", points > 0, worst);
}

int st_bench_json_regret(const st_bench_regret *regret, const char *with) {
    st_json_writer writer;
    st_sink_json_object(&writer);
    st_json_member_string(&writer, "with", with);
    st_json_member_string(&writer, "version", st_version());
    st_json_member_integer(&writer, "points", regret->count);
    write_summary(&writer, regret->count, regret->geomean, regret->p95, regret->worst);
    st_json_member_number(&writer, "worst_bound", regret->worst_bound);
    st_sink_member_object(&writer, "noise");
    write_summary(&writer, regret->count, regret->noise_geomean, regret->noise_p95, regret->noise_worst);
    st_json_end_object(&writer);
    st_sink_member_array(&writer, "cases");
    for (int64_t r = 0; r < regret->count; r++) {
        const st_bench_regret_case *one = &regret->list[r];
        st_json_begin_object(&writer);
        write_point(&writer, &one->point);
        st_choice_json(&writer, "chosen", &one->chosen.choice);
        st_json_member_string(&writer, "chosen_kernel", one->chosen.kernel);
        st_choice_json(&writer, "best", &one->best.choice);
        st_json_member_string(&writer, "best_kernel", one->best.kernel);
        st_json_member_number(&writer, "ratio", one->ratio);
        st_json_member_number(&writer, "bound", one->bound);
        st_json_member_number(&writer, "noise", one->noise);
        st_json_end_object(&writer);
    }
    st_json_end_array(&writer);
    st_json_end_object(&writer);
    return st_sink_json_finish("bench", &writer);
}
