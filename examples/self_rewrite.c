/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * self_rewrite.c - a service with a bad soft rule repairs itself: self_rewrite [DEVICE]
 *
 * To use Self-Rewrite, a program only sets ST_SELF_REWRITE=1 before it creates a context. The rest of this file plants the bad rule, in a
 * new folder below the current one, and times the calls.
 */
#define _GNU_SOURCE /* mkdtemp and setenv */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <spiraltorch/spiraltorch.h>

enum { ROWS = 8, COLS = 4096, K = 16, MAX_CALLS = 5000, RULE_BYTES = 1024 };

/* Favors a sorting network, which is slow for rows this long. */
static const char BAD_RULE[] = "soft(mk, bitonic, 8, topk)\n";

static float scores[ROWS * COLS];
static float values[ROWS * K];
static int64_t indices[ROWS * K];

static _Noreturn void die(const char *reason) {
    fprintf(stderr, "self_rewrite: %s\n", reason);
    exit(EXIT_FAILURE);
}

static void check(st_status status) {
    if (status != ST_OK) die(st_last_message());
}

/* Makes a new folder with the bad rule, so that the example leaves ~/.spiraltorch alone. */
static void plant_bad_rule(char *folder) {
    if (mkdtemp(folder) == NULL || chdir(folder) != 0) die("cannot make a folder here");
    if (setenv("SPIRALTORCH_HOME", ".", 1) != 0) die("no memory");

    FILE *rules = fopen("heur.kdsl", "w");
    if (rules == NULL) die("cannot create heur.kdsl");
    if (fputs(BAD_RULE, rules) < 0 || fclose(rules) != 0) die("cannot write heur.kdsl");
}

/* Waits a moment for a request, serves it, and returns the time of the call in microseconds. */
static double serve(st_context *context, const st_plan *plan) {
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = scores, .values = values, .indices = indices};
    struct timespec start;
    struct timespec end;

    usleep(1000);
    clock_gettime(CLOCK_MONOTONIC, &start);
    check(st_execute_rank(context, plan, &buffers));
    clock_gettime(CLOCK_MONOTONIC, &end);

    return 1e6 * (double)(end.tv_sec - start.tv_sec) + 1e-3 * (double)(end.tv_nsec - start.tv_nsec);
}

/* The callback of st_learned_rules. */
static void copy_rule(void *text, const st_learned_rule *rule) { snprintf(text, RULE_BYTES, "%s", rule->text); }

int main(int argc, char **argv) {
    const char *device = argc > 1 ? argv[1] : "cpu";
    char folder[] = "self_rewrite-XXXXXX";
    plant_bad_rule(folder);
    for (int i = 0; i < ROWS * COLS; i++) scores[i] = (float)(i * 7919 % 10007);

    /* A context reads the environment and the rules when it is created. */
    if (setenv("ST_SELF_REWRITE", "1", 1) != 0) die("no memory");
    const st_context_options options = {.struct_size = sizeof options, .warnings = "stderr"};
    st_context *context;
    check(st_context_create(&options, &context));

    st_rank_request request;
    st_plan plan = {.struct_size = sizeof plan};
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    check(st_plan_request(context, &request, device, NULL, &plan));

    /* Time the bad kernel. A plan with an explicit Choice never takes part in trials. */
    st_plan untuned = {.struct_size = sizeof untuned};
    check(st_plan_with_choice(context, &request, plan.device, &plan.choice, &untuned));
    serve(context, &untuned); /* on a GPU, the first call compiles */
    printf("before: %.0f us a call, with %s\n", serve(context, &untuned), plan.kernel);
    fflush(stdout); /* in a pipe too, this line comes before the library's warning */

    /* Serve as usual. The library tries other kernels on these calls, and saves a winner as a rule. */
    char learned[RULE_BYTES] = "";
    int calls = 0;
    while (learned[0] == '\0') {
        if (calls == MAX_CALLS) die("no rule was learned");
        serve(context, &plan);
        calls++;
        check(st_learned_rules(NULL, copy_rule, learned));
    }

    const double microseconds = serve(context, &plan);
    printf("after %d calls: %.0f us a call, by %s/heur.kdsl:\n%s\n", calls, microseconds, folder, learned);
    st_context_destroy(context);
    return EXIT_SUCCESS;
}
