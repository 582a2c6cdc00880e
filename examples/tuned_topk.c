/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuned_topk.c - plans a top-k from device caps and a SpiralK rule, tunes it, and runs it on WebGPU, or else on the CPU: tuned_topk */
#include <stdio.h>
#include <string.h>

#include <spiraltorch/spiraltorch.h>

enum { ROWS = 8, COLS = 4096, K = 16 };
static float scores[ROWS][COLS], best[ROWS][K];
static int64_t columns[ROWS][K];

static st_status plan_and_run(st_context *context, st_device_caps caps) {
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = scores, .values = best, .indices = columns};
    st_plan plan;
    st_status status = st_plan_rank(context, ST_TOPK, ROWS, COLS, K, &caps, &plan); /* this works even if the device is absent */
    if (status == ST_OK) printf("planned for %s: %s\n", plan.device, plan.kernel);
    if (status == ST_OK) status = st_tune(context, &plan, &buffers, 2); /* about 2 seconds; later runs find the stored result */
    if (status == ST_OK) status = st_execute_rank(context, &plan, &buffers);
    if (status == ST_OK) printf("ran on %s: %s\nlargest: %g in column %d\n", plan.device, plan.kernel, best[0][0], (int)columns[0][0]);
    return status;
}

int main(void) {
    const char *rule = "soft(mk, radix, 0.2, c >= 4096 && k >= 16)"; /* a preference, which a measurement can outweigh */
    st_context *context = NULL;
    for (int i = 0; i < ROWS * COLS; i++) scores[i / COLS][i % COLS] = (float)(i * 7919 % 10007);

    st_status status = st_context_create(NULL, &context);
    if (status == ST_OK) status = st_context_set_rules(context, "rule", rule, strlen(rule));
    if (status == ST_OK) status = plan_and_run(context, st_caps_wgpu(32, 1, 256)); /* 32 lanes, subgroups, workgroups of 256 */
    if (status == ST_E_DEVICE) status = plan_and_run(context, st_caps_cpu());
    if (status != ST_OK) fprintf(stderr, "tuned_topk: %s\n", st_last_message());
    st_context_destroy(context);
    return status != ST_OK;
}
