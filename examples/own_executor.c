/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* own_executor.c - an executor of one's own, which finds each row's maximum and needs only a name and `run`: own_executor */
#include <math.h>
#include <stdio.h>

#include <spiraltorch/spiraltorch.h>

/* The library's order: NaN is greatest, and of equal elements the first wins. */
static int64_t first_maximum(const float *row, int64_t cols, int64_t stride) {
    int64_t best = 0;
    for (int64_t col = 1; col < cols && !isnan(row[best * stride]); col++)
        if (!(row[col * stride] <= row[best * stride])) best = col;
    return best;
}

/* The request and the buffers are already validated, and their defaults are filled in. */
static st_status run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    const st_rank_request *request = &plan->request;
    (void)self, (void)services;
    if (request->kind != ST_TOPK || request->k != 1 || request->dtype != ST_F32 || request->index_dtype != ST_I64 ||
        request->nan_rule != ST_NAN_GREATEST || buffers->lengths != NULL)
        return st_backend_fail(ST_E_UNSUPPORTED, "argmax finds only the top 1 of whole float32 rows, with the default options");
    for (int64_t i = 0; i < buffers->row_list_count; i++) {
        const float *row = (const float *)buffers->input + (buffers->row_list != NULL ? buffers->row_list[i] : i) * request->row_stride;
        const int64_t best = first_maximum(row, request->cols, request->col_stride);
        if (buffers->values != NULL) ((float *)buffers->values)[i * buffers->values_stride] = row[best * request->col_stride];
        if (buffers->indices != NULL) ((int64_t *)buffers->indices)[i * buffers->indices_stride] = best;
    }
    return ST_OK;
}

static st_status print_top(st_context *context, const char *device, int64_t k) {
    enum { ROWS = 2, COLS = 4 };
    const float input[ROWS][COLS] = {{4, 9, 9, 1}, {2, 7, NAN, 8}};
    float values[ROWS * COLS];
    int64_t indices[ROWS * COLS];
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, k);
    st_status status = st_plan_request(context, &request, device, NULL, &plan);
    if (status == ST_OK) status = st_execute_rank(context, &plan, &buffers);
    if (status == ST_OK)
        printf("%s: %g at %d, %g at %d\n", plan.device, (double)values[0], (int)indices[0], (double)values[k], (int)indices[k]);
    return status;
}

int main(void) {
    const st_backend executor = {.struct_size = sizeof executor, .name = "argmax", .run = run};
    st_context *context = NULL;
    st_status status = st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .warnings = "stderr"}, &context);
    if (status == ST_OK) status = st_register_backend(context, &executor);
    if (status == ST_OK) status = print_top(context, "argmax", 1);
    if (status == ST_OK) status = print_top(context, "cpu", 1);
    if (status == ST_OK && print_top(context, "argmax", 2) == ST_E_UNSUPPORTED) printf("k = 2: %s\n", st_last_message());
    if (status != ST_OK) fprintf(stderr, "own_executor: %s\n", st_last_message());
    st_context_destroy(context);
    return status == ST_OK ? 0 : 1;
}
