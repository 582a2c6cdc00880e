/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plan_shaders.c - prints a plan's dispatches and kernels, as a browser would run them. */
#include "planner/plan_shaders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/input.h"
#include "support/options.h"

static uint32_t at_least(int64_t value, uint32_t least) { return value > least ? (uint32_t)value : least; }

static st_dispatch_limits limits_of(const st_device_caps *caps) {
    return (st_dispatch_limits){.struct_size = sizeof(st_dispatch_limits),
                                .invocations = at_least(caps->max_workgroup, 128),
                                .shared_bytes = at_least(caps->shared_mem, 16384),
                                .groups = 65535,
                                .offset_alignment = 256,
                                .lanes = caps->subgroup ? (uint32_t)caps->lanes : 0,
                                .binding_bytes = 1u << 27};
}

/* Creates the dispatches of a plan. An FFT plan is taken to be a complex transform of each row of a contiguous rows x cols array. */
static st_status make(const st_plan *plan, st_dispatches **dispatches) {
    const st_dispatch_limits limits = limits_of(&plan->caps);
    const int64_t extents[] = {plan->request.rows, plan->request.cols};
    st_fft_request request;
    if (plan->request.kind != ST_FFT) return st_dispatches_create(NULL, plan, &limits, 0, dispatches);
    st_fft_request_init(&request, ST_FFT_COMPLEX, (int32_t)plan->request.dtype, 2, extents);
    return st_dispatches_transform(NULL, &request, &plan->choice, &limits, dispatches);
}

/* Returns the position of the first dispatch with the same WGSL source as the one at `position`, which may be `position` itself. */
static int32_t first_with_same_source(const st_dispatches *dispatches, int32_t position) {
    st_dispatch dispatch = {.struct_size = sizeof dispatch}, other = dispatch;
    int32_t earlier = 0;
    (void)st_dispatches_at(dispatches, position, &dispatch);
    for (; earlier < position; earlier++)
        if (st_dispatches_at(dispatches, earlier, &other) == ST_OK && memcmp(other.key, dispatch.key, dispatch.key_bytes) == 0) break;
    return earlier;
}

static void print_list(const st_plan *plan, const st_dispatches *dispatches) {
    const int32_t count = st_dispatches_count(dispatches);
    printf("// %s: %d dispatch%s", plan->kernel, (int)count, count == 1 ? "" : "es, one after the other");
    if (plan->request.kind != ST_FFT && st_dispatches_rows(dispatches) < plan->request.rows)
        printf(", for the first %lld rows", (long long)st_dispatches_rows(dispatches));
    putchar('\n');
    for (int32_t i = 0; i < count; i++) {
        st_dispatch dispatch = {.struct_size = sizeof dispatch};
        (void)st_dispatches_at(dispatches, i, &dispatch);
        printf("// %d: %u x %u workgroups of %s", (int)i + 1, dispatch.groups[0], dispatch.groups[1], dispatch.kernel);
        if (first_with_same_source(dispatches, i) < i) printf(", as in %d", (int)first_with_same_source(dispatches, i) + 1);
        putchar('\n');
    }
}

/* The directives that WGSL requires at the top of a shader that uses subgroup operations. */
static const char subgroups[] = "enable subgroups;\ndiagnostic(off, subgroup_uniformity);\n";

static st_status print_text(const st_dispatches *dispatches, int32_t position) {
    uint64_t length = 0;
    (void)st_dispatches_text(dispatches, position, NULL, 0, &length);
    char *text = malloc((size_t)length + 1);
    if (text == NULL) return ST_E_MEMORY;
    const st_status status = st_dispatches_text(dispatches, position, text, length + 1, &length);
    if (status == ST_OK) printf("\n// ---- %d ----\n%s%s", (int)position + 1, strstr(text, "subgroup") != NULL ? subgroups : "", text);
    free(text);
    return status;
}

int st_plan_shaders_print(const st_plan *plan) {
    st_dispatches *dispatches = NULL;
    if (plan->caps.backend == ST_BACKEND_CPU || plan->caps.backend == ST_BACKEND_CALLER)
        return st_cli_usage("plan",
                            "--wgsl: the plan is for %s, which has no shaders; select a GPU with --device, or describe one with "
                            "--caps wgpu:32,sg,256",
                            plan->device);
    st_status status = make(plan, &dispatches);
    if (status != ST_OK) return st_input_fail("plan", status);
    print_list(plan, dispatches);
    for (int32_t i = 0; i < st_dispatches_count(dispatches) && status == ST_OK; i++)
        if (first_with_same_source(dispatches, i) == i) status = print_text(dispatches, i);
    st_dispatches_destroy(dispatches);
    return status == ST_OK ? ST_CLI_OK : status == ST_E_MEMORY ? st_cli_fail("plan", "out of memory") : st_input_fail("plan", status);
}
