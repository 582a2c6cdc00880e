/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* selections.c - contexts, devices, plans and their execution. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show.h"

static const float rows[2][6] = {{3, -1, 4, 1, 5, 4}, {2, 7, 1, 8, 2, 8}};

static void use_plans(st_context *context) {
    float values[4] = {0};
    int64_t indices[4] = {0};
    uint64_t bytes = 0, length = 0;
    int32_t count = 0;
    char text[8192];
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_WINDOW, 2, 6, 0);
    request.lo = 1;
    request.hi = 3;
    request.descending = 1;
    request.order = ST_UNSORTED;
    MUST(st_plan_request(context, &request, "cpu", NULL, &plan));
    MUST(st_rank_workspace(context, &plan, &bytes));
    void *workspace = malloc((size_t)bytes + 1);
    st_rank_buffers buffers = {.struct_size = sizeof buffers,
                               .input = rows,
                               .values = values,
                               .indices = indices,
                               .workspace = workspace,
                               .workspace_size = bytes};
    MUST(st_execute_rank(context, &plan, &buffers));
    show_float("window", values, 4);
    show_int("at", indices, 4);
    free(workspace);
    MUST(st_rank_candidates(context, &request, "cpu", NULL, 0, &count));
    st_choice *choices = calloc((size_t)count, sizeof *choices);
    MUST(st_rank_candidates(context, &request, "cpu", choices, count, &count));
    show_one("candidates", count > 0);
    MUST(st_plan_with_choice(context, &request, "cpu", &choices[count - 1], &plan));
    show_one("the caller's choice", plan.source == ST_SOURCE_CALLER);
    free(choices);
    buffers.workspace = NULL;
    memset(values, 0, sizeof values);
    MUST(st_rank(context, &request, &buffers));
    show_float("the same", values, 4);
    const st_device_caps caps = st_caps_cuda(32, 1024);
    MUST(st_plan_rank(context, ST_TOPK, 2, 6, 2, &caps, &plan));
    show_text("planned for", plan.device);
    MUST(st_plan_explain(context, &request, "cpu", NULL, 1, text, sizeof text, &length));
    show_one("explained", text[0] == '{' && strlen(text) == length);
    request.hi = 7;
    REFUSED(st_rank(context, &request, &buffers));
}

static void use_band(st_context *context) {
    const float lower = 2, upper = 5;
    int64_t counts[2] = {0};
    float values[12] = {0};
    int32_t indices[12] = {0};
    const st_band_request request = {.struct_size = sizeof request,
                                     .dtype = ST_F32,
                                     .index_dtype = ST_I32,
                                     .rows = 2,
                                     .cols = 6,
                                     .row_stride = 6,
                                     .col_stride = 1,
                                     .lower = &lower,
                                     .upper = &upper};
    const st_band_buffers buffers = {
        .struct_size = sizeof buffers, .input = rows, .counts = counts, .values = values, .indices = indices, .capacity = 12};
    MUST(st_band_compact(context, &request, &buffers));
    show_int("band", counts, 2);
    show_float("of", values, counts[0] + counts[1]);
    show_one("the last at", indices[counts[0] + counts[1] - 1]);
}

void use_selections(void) {
    float values[4];
    int64_t indices[4];
    st_context *context = NULL;
    const st_host host = {.struct_size = sizeof host};
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 2,
                                        .host = &host,
                                        .heuristics = ST_HEURISTICS_TABLE,
                                        .cpu_disable = "avx512",
                                        .wgpu_library = "none"};
    MUST(st_context_create(&options, &context));
    show_one("threads", st_context_threads(context));
    MUST(st_context_reload(context));
    for (int32_t i = 0; i < 5; i++) {
        st_device_info info = {.struct_size = sizeof info};
        MUST(st_device_at(context, i, &info));
        printf("device %s of %s\n", info.id, info.backend);
    }
    show_one("5 devices at least", st_device_count(context) >= 5);
    MUST(st_topk(context, ST_F32, rows, 2, 6, 2, values, indices));
    show_float("topk", values, 4);
    show_int("at", indices, 4);
    MUST(st_midk(context, ST_F32, rows, 2, 6, 2, values, indices));
    show_float("midk", values, 4);
    MUST(st_bottomk(context, ST_F32, rows, 2, 6, 2, values, indices));
    show_float("bottomk", values, 4);
    show_int("at", indices, 4);
    use_plans(context);
    use_band(context);
    st_context_destroy(context);
}
