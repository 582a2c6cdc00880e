/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuned_topk.c - plans a top-k from device caps and a SpiralK rule, tunes it, and runs it on WebGPU, or else on the CPU: tuned_topk */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <spiraltorch/spiraltorch.h>

enum { ROWS = 8, COLS = 4096, K = 16, TUNING_SECONDS = 2 };

/* A preference, which a measurement can outweigh. */
static const char RULE[] = "soft(mk, radix, 0.2, c >= 4096 && k >= 16)";

static float scores[ROWS * COLS];
static float values[ROWS * K];
static int64_t indices[ROWS * K];

static void check(st_status status) {
    if (status == ST_OK) return;
    fprintf(stderr, "tuned_topk: %s\n", st_last_message());
    exit(EXIT_FAILURE);
}

/* Returns ST_E_DEVICE if this machine lacks the device that the caps describe. */
static st_status plan_and_run(st_context *context, st_device_caps caps) {
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = scores, .values = values, .indices = indices};

    /* Planning works even if the device is absent. */
    st_plan plan = {.struct_size = sizeof plan};
    check(st_plan_rank(context, ST_TOPK, ROWS, COLS, K, &caps, &plan));
    printf("planned for %s: %s\n", plan.device, plan.kernel);

    /* Tuning needs the device. Later runs find the stored result at once. */
    st_status status = st_tune(context, &plan, &buffers, TUNING_SECONDS);
    if (status != ST_OK) return status;

    status = st_execute_rank(context, &plan, &buffers);
    if (status != ST_OK) return status;
    printf("ran on %s: %s\n", plan.device, plan.kernel);
    printf("largest: %g in column %d\n", values[0], (int)indices[0]);
    return ST_OK;
}

int main(void) {
    for (int i = 0; i < ROWS * COLS; i++) scores[i] = (float)(i * 7919 % 10007);

    st_context *context;
    check(st_context_create(NULL, &context));
    check(st_context_set_rules(context, "rule", RULE, strlen(RULE)));

    const st_device_caps gpu = st_caps_wgpu(32, 1, 256); /* 32 lanes, subgroups, workgroups of 256 */
    st_status status = plan_and_run(context, gpu);
    if (status == ST_E_DEVICE) status = plan_and_run(context, st_caps_cpu());
    check(status);

    st_context_destroy(context);
    return EXIT_SUCCESS;
}
