/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bench_terminal.c - see bench_terminal.h. What the rows of a table share goes in its heading, which keeps the tables narrow. */
#include "bench/bench_terminal.h"

#include <stdio.h>
#include <string.h>

#include "support/choice_json.h"
#include "support/terminal.h"

enum { NAME_WIDTH = 32, TEXT_BYTES = 512 };

static void print_paragraph(const char *text) { st_terminal_wrap(text, 0, 0, ST_TERMINAL_WIDTH); }

static void print_heading(const st_bench_case *point, const char *size) {
    char text[TEXT_BYTES];
    snprintf(text, sizeof text, "%s%s %s, %s data, %d thread%s", st_kind_name(point->kind), size, st_dtype_name(point->dtype),
             st_bench_data_name(point->data), (int)point->threads, point->threads == 1 ? "" : "s");
    st_terminal_bold(1);
    print_paragraph(text);
    st_terminal_bold(0);
}

/* How far a ratio of two times is from 1, in either direction. */
static double factor_of(double ratio) { return ratio < 1 ? 1 / ratio : ratio; }

static double percent_of(double ratio) { return 100 * (factor_of(ratio) - 1); }

/* ---- implementations compared ------------------------------------------------------------------------------------ */

static void format_time(double ns, char text[32]) {
    static const char *const units[] = {"ns", "us", "ms", "s"};
    int unit = 0;
    for (; ns >= 999.95 && unit < 3; unit++) ns /= 1000;
    snprintf(text, 32, "%.1f %s", ns, units[unit]);
}

static void print_speedup(const st_bench_row *library, const st_bench_row *other) {
    const double factor = factor_of(other->ns / library->ns);
    if (factor <= library->noise || factor < 1.005) {
        printf("  equal within noise");
        return;
    }
    const int decimals = (factor < 10) + (factor < 2);
    printf("  %.*f times as %s", decimals, factor, other->ns > library->ns ? "fast" : "slow");
}

static void print_row(const st_bench_row *library, const st_bench_row *row) {
    if (strlen(row->impl) > NAME_WIDTH)
        printf("  %.*s\n  %*s", ST_TERMINAL_WIDTH - 2, row->impl, NAME_WIDTH, "");
    else
        printf("  %-*s", NAME_WIDTH, row->impl);
    if (row->finding.left_out) {
        printf("%10s  %11s\n", "-", "-");
        return;
    }
    char time[32];
    format_time(row->ns, time);
    printf("%10s  %11.2f", time, row->ratio);
    if (row != library) print_speedup(library, row);
    putchar('\n');
}

/* The rows of one case, of which the first is the library's own plan. */
static void print_case(const st_bench_row *rows, int64_t count) {
    const st_bench_case *point = &rows->point;
    char text[TEXT_BYTES], size[96], k[32] = "", read[32];
    if (point->kind != ST_FFT) snprintf(k, sizeof k, " (k = %lld)", (long long)point->k);
    snprintf(size, sizeof size, "%s of %lld x %lld", k, (long long)point->rows, (long long)point->cols);
    print_heading(point, size);
    printf("  %-*s%10s  %11s%s\n", NAME_WIDTH, "implementation", "time", "time / read", count > 1 ? "  spiraltorch is" : "");
    const char *ruled = NULL;
    for (int64_t i = 0; i < count; i++) {
        print_row(rows, &rows[i]);
        if (strcmp(rows[i].impl, "spiraltorch:rules") == 0) ruled = rows[i].kernel;
    }
    format_time(rows->read_ns, read);
    snprintf(text, sizeof text, "Device %s; kernel %s; read %s; noise %.0f%%.", rows->device, rows->kernel, read, percent_of(rows->noise));
    st_terminal_wrap(text, printf("  "), 2, ST_TERMINAL_WIDTH);
    if (ruled) printf("  With the rules: kernel %s.\n", ruled);
    putchar('\n');
}

void st_bench_show_rows(const st_bench_rows *rows) {
    if (rows->count == 0) return;
    for (int64_t first = 0, next = 1; first < rows->count; first = next++) {
        while (next < rows->count && strcmp(rows->list[next].impl, rows->list[first].impl) != 0) next++;
        print_case(&rows->list[first], next - first);
    }
    print_paragraph("time: the median for one call. read: the time of a loop that only reads the data. noise: the difference between two "
                    "timings of the same plan.");
}

/* ---- regret ------------------------------------------------------------------------------------------------------ */

static const char *family_of(const st_plan *plan) {
    const char *slash = strrchr(plan->kernel, '/');
    return slash ? slash + 1 : plan->kernel;
}

/* "lanes" if the chosen plan is the best; else "lanes -> filter", or "lanes -> kl=2" if only the configuration differs. */
static void format_plans(const st_plan *chosen, const st_plan *best, char text[TEXT_BYTES]) {
    if (strcmp(chosen->kernel, best->kernel) != 0) {
        snprintf(text, TEXT_BYTES, "%s -> %s", family_of(chosen), family_of(best));
        return;
    }
    int used = snprintf(text, TEXT_BYTES, "%s", family_of(chosen));
    const char *separator = " -> ";
    for (int32_t i = 0; i < st_choice_field_count(); i++) {
        const st_choice_field *field = st_choice_field_at(i);
        const int32_t value = st_cli_choice_value(&best->choice, field);
        if (value == st_cli_choice_value(&chosen->choice, field)) continue;
        used += snprintf(text + used, (size_t)(TEXT_BYTES - used), "%s%s=%d", separator, field->name, (int)value);
        separator = " ";
    }
}

static int is_same_table(const st_bench_case *a, const st_bench_case *b) {
    return a->kind == b->kind && a->dtype == b->dtype && a->threads == b->threads && a->data == b->data;
}

static void print_regret_case(const st_bench_regret_case *one) {
    char shape[48], bound[32] = "-", plans[TEXT_BYTES];
    snprintf(shape, sizeof shape, "%lldx%lld", (long long)one->point.rows, (long long)one->point.cols);
    if (one->bound > 0) snprintf(bound, sizeof bound, "%.2f", one->bound);
    format_plans(&one->chosen, &one->best, plans);
    const int column =
        printf("  %-12s %8lld  %8.2f  %8s %5.0f%%  ", shape, (long long)one->point.k, one->ratio, bound, percent_of(one->noise));
    st_terminal_wrap(plans, column, column, ST_TERMINAL_WIDTH);
}

/* Prints the table that case `first` belongs to, unless an earlier case has printed it. */
static void print_regret_table(const st_bench_regret *regret, int64_t first) {
    const st_bench_case *point = &regret->list[first].point;
    for (int64_t i = first - 1; i >= 0; i--) {
        if (is_same_table(&regret->list[i].point, point)) return;
    }
    print_heading(point, " of");
    printf("  %-12s %8s  %8s  %8s %6s  %s\n", "shape", "k", "slowdown", "at least", "noise", "chosen -> best plan");
    for (int64_t i = first; i < regret->count; i++) {
        if (is_same_table(&regret->list[i].point, point)) print_regret_case(&regret->list[i]);
    }
    putchar('\n');
}

void st_bench_show_regret(const st_bench_regret *regret, const char *with) {
    if (regret->count == 0) return;
    for (int64_t i = 0; i < regret->count; i++) print_regret_table(regret, i);
    print_paragraph(
        "slowdown: the time of the chosen plan divided by that of the best. at least: its lower limit at 95% confidence. noise: "
        "the difference between two timings of the same plan.");
    char bound[48] = "";
    if (regret->worst_bound > 0) snprintf(bound, sizeof bound, " (at least %.3f)", regret->worst_bound);
    printf("\n%lld case%s, planned with %s:\n", (long long)regret->count, regret->count == 1 ? "" : "s", with);
    printf("  %-15s  %14s  %15s  %6s\n", "", "geometric mean", "95th percentile", "worst");
    printf("  %-15s  %14.3f  %15.3f  %6.3f%s\n", "slowdown", regret->geomean, regret->p95, regret->worst, bound);
    printf("  %-15s  %14.3f  %15.3f  %6.3f\n", "same plan twice", regret->noise_geomean, regret->noise_p95, regret->noise_worst);
}
