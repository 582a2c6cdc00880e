/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* self_rewrite.c - a service with a bad soft rule repairs itself. Its files go to a new folder here: self_rewrite [DEVICE] */
#define _GNU_SOURCE /* mkdtemp and setenv */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <spiraltorch/spiraltorch.h>

enum { ROWS = 8, COLS = 4096, K = 16, MAX_CALLS = 5000 };
static float scores[ROWS * COLS], best[ROWS * K];
static const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = scores, .values = best, .indices = (int64_t[ROWS * K]){0}};
static char folder[] = "self_rewrite-XXXXXX", learned[1024];
static st_context *context;
static st_plan plan, untuned; /* a plan with an explicit Choice never takes part in trials */
static void keep_rule(void *text, const st_learned_rule *rule) { snprintf(text, sizeof learned, "%s", rule->text); }
static int fail(const char *why) { return fprintf(stderr, "self_rewrite: %s\n", why) != 0; }

/* Waits a moment for a request, serves it, and returns the time of the call in microseconds. */
static double serve(const st_plan *chosen) {
    struct timespec start, end;
    usleep(1000);
    clock_gettime(CLOCK_MONOTONIC, &start);
    if (st_execute_rank(context, chosen, &buffers) != ST_OK) exit(fail(st_last_message()));
    clock_gettime(CLOCK_MONOTONIC, &end);
    return 1e6 * (double)(end.tv_sec - start.tv_sec) + 1e-3 * (double)(end.tv_nsec - start.tv_nsec);
}

int main(int count, char **arguments) {
    FILE *rules = mkdtemp(folder) != NULL && chdir(folder) == 0 ? fopen("heur.kdsl", "w") : NULL;
    if (rules == NULL || fputs("soft(mk, bitonic, 8, topk)\n", rules) < 0 || fclose(rules) != 0) return fail("cannot write here");
    if (setenv("SPIRALTORCH_HOME", ".", 1) != 0 || setenv("ST_SELF_REWRITE", "1", 1) != 0) return fail("no memory");
    for (int i = 0; i < ROWS * COLS; i++) scores[i] = (float)(i * 7919 % 10007);

    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    if (st_context_create(&(st_context_options){sizeof(st_context_options), .warnings = "stderr"}, &context) != ST_OK ||
        st_plan_request(context, &request, count > 1 ? arguments[1] : "cpu", NULL, &plan) != ST_OK ||
        st_plan_with_choice(context, &request, plan.device, &plan.choice, &untuned) != ST_OK)
        return fail(st_last_message());

    serve(&untuned); /* on a GPU, the first call compiles */
    printf("before: %.0f us a call, with %s\n", serve(&untuned), plan.kernel);
    int calls = 0;
    for (; calls < MAX_CALLS && st_learned_rules(NULL, keep_rule, learned) == ST_OK && learned[0] == '\0'; calls++) serve(&plan);
    if (learned[0] != '\0') printf("after %d calls: %.0f us a call, by %s/heur.kdsl:\n%s\n", calls, serve(&plan), folder, learned);
    st_context_destroy(context);
    return learned[0] != '\0' ? 0 : fail("no rule was learned");
}
