/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_plain_floats.c - no answer depends on the caller's floating-point state: each room that calculates is asked with denormals taken
 * for zero, with other roundings, and with traps, on host threads that begin so, too. The state is the caller's again afterwards.
 */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "base/pool.h"
#include "deadline.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

/* ---- states ----------------------------------------------------------------------------------------------------------- */

/* `flags` were raised before, and must still be. The x87 unit has no part where there is none. */
typedef struct float_state {
    const char *name;
    uint64_t control, flags, x87;
} float_state;

#if defined(__x86_64__)
enum { FLAGS = 0x003f, DIVIDED_BY_ZERO = 0x0004 };
static const float_state plain = {"plain", 0x1f80, 0, 0x037f};
static const float_state states[] = {{"denormals are zero", 0x9fc0, DIVIDED_BY_ZERO, 0x037f},
                                     {"round up", 0x5f80, 0, 0x0b7f},
                                     {"round to zero, 53 bits", 0x7f80, 0, 0x0e7f},
                                     {"traps", 0x0000, DIVIDED_BY_ZERO, 0x0340}};

static void set_state(const float_state *state) {
    const uint32_t sse = (uint32_t)(state->control | state->flags);
    const uint16_t x87 = (uint16_t)state->x87;
    __asm__ volatile("fnclex\n\tfldcw %0\n\tldmxcsr %1" : : "m"(x87), "m"(sse) : "memory");
}

static int is_state(const float_state *state) {
    uint32_t sse;
    uint16_t x87, x87_flags;
    __asm__ volatile("stmxcsr %0\n\tfnstcw %1\n\tfnstsw %2" : "=m"(sse), "=m"(x87), "=m"(x87_flags) : : "memory");
    const int is_trapping = (x87 & FLAGS) != FLAGS;
    return (sse & ~(uint32_t)FLAGS) == state->control && (sse & state->flags) == state->flags && x87 == state->x87 &&
           (!is_trapping || (x87_flags & FLAGS) == 0);
}
#elif defined(__aarch64__)
static const float_state plain = {"plain", 0, 0, 0};
static const float_state states[] = {
    {"denormals are zero", 1 << 24, 0, 0}, {"round up", 1 << 22, 0, 0}, {"round to zero", 3 << 22, 0, 0}, {"traps", 0x9f00, 0, 0}};

static uint64_t read_fpcr(void) {
    uint64_t control;
    __asm__ volatile("mrs %0, fpcr" : "=r"(control));
    return control;
}

static void set_state(const float_state *state) { __asm__ volatile("msr fpcr, %0" : : "r"(state->control) : "memory"); }

/* Most processors have no traps, and keep their bits at 0. */
static int is_state(const float_state *state) { return (read_fpcr() | 0x9f00) == (state->control | 0x9f00); }
#else
static const float_state plain = {"plain", 0, 0, 0}, states[] = {{"plain", 0, 0, 0}};
static void set_state(const float_state *state) { (void)state; }
static int is_state(const float_state *state) { return state == &plain || state == states; }
#endif
enum { STATES = sizeof states / sizeof *states };

/* ---- a host whose threads begin in a state ---------------------------------------------------------------------------- */

typedef struct host_thread {
    pthread_t thread;
    const float_state *state;
    void (*main)(void *);
    void *argument;
} host_thread;

static atomic_int threads_changed;

static void *thread_main(void *record) {
    const host_thread *self = record;
    set_state(self->state);
    self->main(self->argument);
    if (!is_state(self->state)) atomic_fetch_add(&threads_changed, 1);
    set_state(&plain);
    return NULL;
}

static int32_t start_thread(void *user, void **thread, void (*main)(void *), void *argument) {
    host_thread *made = malloc(sizeof *made);
    if (made == NULL) return -1;
    *made = (host_thread){.state = user, .main = main, .argument = argument};
    *thread = made;
    return pthread_create(&made->thread, NULL, thread_main, made);
}

static void join_thread(void *user, void *thread) {
    host_thread *made = thread;
    (void)user;
    pthread_join(made->thread, NULL);
    free(made);
}

static st_host host_of(const float_state *state) {
    return (st_host){
        .struct_size = sizeof(st_host), .user = (void *)(uintptr_t)state, .start_thread = start_thread, .join_thread = join_thread};
}

/* ---- answers ---------------------------------------------------------------------------------------------------------- */

/* All that a room gives, one behind the other; and its first refusal. */
typedef struct answer {
    size_t used;
    st_status status;
    char bytes[1 << 18];
} answer;

static answer expected, found;

static void add(answer *to, const void *bytes, size_t count) {
    if (to->used + count > sizeof to->bytes) count = sizeof to->bytes - to->used;
    memcpy(to->bytes + to->used, bytes, count);
    to->used += count;
}

static int is_fine(answer *to, st_status status) {
    if (to->status == ST_OK) to->status = status;
    return status == ST_OK;
}

static void add_tensor(answer *to, const st_tensor *tensor) {
    if (tensor != NULL) add(to, st_tensor_elements(tensor), (size_t)(st_tensor_count(tensor) * st_dtype_size(st_tensor_dtype(tensor))));
}

/* A third of the numbers are denormal. */
enum { NUMBERS = 1 << 15 };
static float numbers[NUMBERS];
static double wide_numbers[NUMBERS];
static char folder[256], list[300];

/* ---- rooms ------------------------------------------------------------------------------------------------------------ */

static void ask_base(st_context *context, answer *to) {
    static const char *const texts[] = {"0.1",
                                        "1e23",
                                        "4.9406564584124654e-324",
                                        "2.2250738585072011e-308",
                                        "7.0064923216240854e-46",
                                        "0.333333333333333333333333333333333333333"};
    (void)context;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        for (st_dtype dtype = ST_F32; dtype <= ST_BF16; dtype++) {
            uint64_t element = 0;
            char text[32];
            if (!is_fine(to, st_parse_element(texts[i], dtype, &element))) continue;
            add(to, &element, sizeof element);
            add(to, text, (size_t)st_format_element(dtype, &element, text));
        }
}

static float element_of(void *user, int64_t row, int64_t col) { /* callbacks run in the plain state */
    return numbers[row] * numbers[col] * *(const volatile float *)user;
}

static void ask_tensor(st_context *context, answer *to) {
    enum { SIDE = 48 };
    st_tensor *a = NULL, *b = NULL, *out = NULL;
    float third = numbers[NUMBERS - 1];
    double norm = 0;
    if (is_fine(to, st_tensor_from_data(context, SIDE, SIDE, numbers, &a)) &&
        is_fine(to, st_tensor_from_function(context, SIDE, SIDE, element_of, &third, &b)) &&
        is_fine(to, st_tensor_create(context, SIDE, SIDE, &out)) && is_fine(to, st_tensor_matmul(a, b, out))) {
        add_tensor(to, b);
        add_tensor(to, out);
        if (is_fine(to, st_tensor_add_scaled(a, b, third, out))) add_tensor(to, out);
        if (is_fine(to, st_tensor_squared_l2_norm(a, &norm))) add(to, &norm, sizeof norm);
    }
    st_tensor_destroy(a);
    st_tensor_destroy(b);
    st_tensor_destroy(out);
}

static void ask_delimited(st_context *context, answer *to) {
    st_delimited *reader = NULL;
    st_delimited_block block = {.struct_size = sizeof block};
    (void)context;
    if (!is_fine(to, st_delimited_open(NULL, list, NULL, &reader))) return;
    while (is_fine(to, st_delimited_next(reader, &block)) && block.count > 0) add(to, block.values, (size_t)block.count * sizeof(double));
    st_delimited_close(reader);
}

static void ask_spectral(st_context *context, answer *to) {
    static const int64_t extents[] = {6, 60};
    static double output[2 * 6 * 60];
    for (int32_t form = ST_FFT_COMPLEX; form <= ST_FFT_SPECTRAL_DIFFERINT; form++) {
        st_fft_request request;
        st_fft *fft = NULL;
        st_fft_request_init(&request, form, ST_F64, 2, extents);
        request.order = 0.3;
        request.step = 0.1;
        memset(output, 0, sizeof output);
        if (is_fine(to, st_fft_create(context, &request, "cpu", NULL, &fft)) && is_fine(to, st_fft_run(fft, wide_numbers, output, NULL, 0)))
            add(to, output, sizeof output);
        st_fft_destroy(fft);
    }
}

static void ask_autograd(st_context *context, answer *to) {
    st_model *model = NULL;
    st_tape *tape = NULL;
    st_tensor *x = NULL;
    st_optimiser_options options;
    st_optimiser *optimiser = NULL;
    st_optimiser_options_init(&options, ST_OPTIMISER_ADAMW);
    if (!is_fine(to, st_model_create(context, 7, &model)) || !is_fine(to, st_tape_create(context, NULL, &tape)) ||
        !is_fine(to, st_tensor_from_data(context, 64, 32, numbers, &x)))
        return;
    for (int step = 0; step < 3; step++) {
        st_value *input = st_tape_input(tape, x);
        st_value *hidden = st_layer_norm(model, "norm", st_value_gelu(st_layer_linear(model, "first", input, 24)));
        st_value *output = st_value_softmax(st_layer_linear(model, "last", hidden, 32));
        if (!is_fine(to, st_value_backward(st_value_mean_squared_error(output, input)))) break;
        if (optimiser == NULL && !is_fine(to, st_optimiser_create(model, &options, &optimiser))) break;
        if (!is_fine(to, st_optimiser_step(optimiser))) break;
        st_tape_clear(tape);
    }
    for (int64_t i = 0; i < st_model_count(model); i++) {
        const st_tensor *parameter = NULL;
        if (is_fine(to, st_value_read(st_model_at(model, i, NULL), &parameter))) add_tensor(to, parameter);
    }
    st_optimiser_destroy(optimiser);
    st_tape_destroy(tape);
    st_model_destroy(model);
    st_tensor_destroy(x);
}

static void ask_spiralk(st_context *context, answer *to) {
    static const char text[] = "soft(mk, 1, (0.1 + 0.2) * log2(c) / 7, 1)";
    static char workspace[1 << 16];
    const st_spiralk_facts facts = {.struct_size = sizeof facts, .r = 3, .c = 1000, .k = 10, .device = ""};
    st_spiralk *program = NULL;
    st_spiralk_hard hard[64];
    st_spiralk_soft soft[1];
    int32_t count = 0;
    (void)context;
    if (is_fine(to, st_spiralk_compile(NULL, text, sizeof text - 1, &program, NULL)) &&
        is_fine(to, st_spiralk_evaluate(program, &facts, workspace, sizeof workspace, hard, soft, 1, &count)))
        add(to, &soft[0].weight, sizeof soft[0].weight);
    st_spiralk_free(program);
}

static void ask_gpu(st_context *context, answer *to) {
    static const int64_t extent = 1000;
    static char tables[1 << 17];
    const st_dispatch_limits limits = {sizeof limits, 256, 16384, 65535, 256, 0, 1 << 27, 0};
    st_fft_request request;
    st_dispatches *dispatches = NULL;
    uint64_t bytes = 0;
    (void)context;
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 1, &extent);
    if (is_fine(to, st_dispatches_transform(NULL, &request, NULL, &limits, &dispatches)) &&
        is_fine(to, st_dispatches_tables(dispatches, tables, sizeof tables, &bytes)))
        add(to, tables, (size_t)bytes);
    st_dispatches_destroy(dispatches);
}

static void ask_table(st_context *context, answer *to) {
    static const char text[] = "[{\"rows\": 8, \"cols_min\": 1, \"cols_max\": 4096, \"k_max\": 9, \"sg\": true, \"mk\": 1, \"n\": 5,"
                               " \"mean_log_ns\": 8.1, \"var_log_ns\": 1e-7, \"gain\": 0.3, \"gain_error\": 0.01}]";
    static char json[4096];
    st_table *table = NULL;
    uint64_t length = 0;
    (void)context;
    if (is_fine(to, st_table_read_text(NULL, text, sizeof text - 1, "text", &table, NULL)) &&
        is_fine(to, st_table_json(table, json, sizeof json, &length)))
        add(to, json, (size_t)length);
    st_table_close(table);
}

static void ask_zspace(st_context *context, answer *to) {
    enum { ROWS = 40, COLS = 12 };
    static float ways[ROWS * COLS], distances[ROWS];
    st_wave_encoder *encoder = NULL;
    st_hypergrad *tape = NULL;
    st_hypergrad_options options;
    st_tensor *weights = NULL;
    uint8_t colours[1024];
    if (is_fine(to, st_poincare_exp_f32(ROWS, COLS, -1, numbers, numbers + 1000, ways))) add(to, ways, sizeof ways);
    if (is_fine(to, st_lorentz_distance_f32(ROWS, COLS, -1, numbers, ways, distances))) add(to, distances, sizeof distances);
    if (is_fine(to, st_palette_colours(ST_PALETTE_AURORA, colours))) add(to, colours, sizeof colours);
    st_hypergrad_options_init(&options, 2, 8, -1, 0.05);
    if (is_fine(to, st_wave_encoder_create(context, -1, 0.7, &encoder)) && is_fine(to, st_hypergrad_create(context, &options, &tape)) &&
        is_fine(to, st_tensor_create(context, 2, 8, &weights)) && is_fine(to, st_hypergrad_absorb_text(tape, encoder, "waves", 5)) &&
        is_fine(to, st_hypergrad_apply(tape, weights)))
        add_tensor(to, weights);
    st_tensor_destroy(weights);
    st_hypergrad_destroy(tape);
    st_wave_encoder_destroy(encoder);
}

static void ask_cpu(st_context *context, answer *to) {
    enum { K = 50 };
    static const int64_t shapes[][2] = {{1, 64}, {64, 512}, {1, NUMBERS}};
    static float values[64 * K];
    static int64_t indices[64 * K];
    for (size_t i = 0; i < 3; i++) {
        const int64_t rows = shapes[i][0], cols = shapes[i][1];
        const size_t count = (size_t)(rows * K);
        if (!is_fine(to, st_topk(context, ST_F32, numbers, rows, cols, K, values, indices))) continue;
        add(to, values, count * sizeof *values);
        add(to, indices, count * sizeof *indices);
        if (is_fine(to, st_midk(context, ST_F32, numbers, rows, cols, K, values, NULL))) add(to, values, count * sizeof *values);
    }
}

static void ask_plan(st_context *context, answer *to) {
    static char text[1 << 14];
    const st_device_caps caps = st_caps_cuda(32, 1024);
    st_rank_request request;
    uint64_t length = 0;
    st_rank_request_init(&request, ST_TOPK, 7, 100000, 100);
    if (is_fine(to, st_plan_explain(context, &request, NULL, &caps, 1, text, sizeof text, &length))) add(to, text, (size_t)length);
    if (is_fine(to, st_plan_explain(context, &request, "cpu", NULL, 0, text, sizeof text, &length))) add(to, text, (size_t)length);
}

static int32_t take_time(void *user, int32_t candidate, double *ns) {
    (void)user;
    *ns = wide_numbers[NUMBERS - 1] * (candidate + 3);
    return ST_RACE_RIGHT;
}

static int32_t take_times(void *user, int32_t candidate, int64_t repetitions, double *ns) {
    (void)take_time(user, candidate, ns);
    *ns *= (double)repetitions;
    return ST_RACE_RIGHT;
}

static void ask_learn(st_context *context, answer *to) {
    static float normal[2000];
    const st_race_options options = {.struct_size = sizeof options, .candidates = 3, .seed = 1};
    const st_race_calls calls = {sizeof calls, NULL, take_time, take_times};
    st_race_standing standings[3] = {{.state = 0}};
    st_race_result result = {.struct_size = sizeof result};
    (void)context;
    if (is_fine(to, st_unit_normal(ST_F32, 2, 1000, normal))) add(to, normal, sizeof normal);
    if (!is_fine(to, st_race(&options, &calls, standings, &result))) return;
    add(to, &result.mean_log_ns, sizeof result.mean_log_ns);
    for (int i = 0; i < 3; i++) add(to, &standings[i].log_ns, sizeof standings[i].log_ns);
}

static void ask_nearest(st_context *context, answer *to) {
    enum { QUERIES = 20, ROWS = 900, COLS = 24, K = 7 };
    static int64_t indices[QUERIES * K];
    static double values[QUERIES * K];
    for (int32_t metric = ST_NEAREST_L2; metric <= ST_NEAREST_COSINE; metric++) {
        st_nearest_request request;
        st_nearest_request_init(&request, QUERIES, ROWS, COLS, K);
        request.metric = metric;
        if (!is_fine(to, st_nearest(context, &request, numbers + 300, numbers, indices, values))) continue;
        add(to, indices, sizeof indices);
        add(to, values, sizeof values);
    }
}

static void ask_engine(st_context *context, answer *to) {
    static const double q[] = {0.1, 0.5, 0.9};
    static float values[16 * 3];
    for (int32_t method = ST_QUANTILE_LINEAR; method <= ST_QUANTILE_NORMAL_UNBIASED; method++) {
        st_quantile_request request;
        st_quantile_request_init(&request, 16, 200, 3);
        request.method = method;
        if (is_fine(to, st_quantiles(context, &request, numbers, q, values))) add(to, values, sizeof values);
    }
}

static void ask_embedding(st_context *context, answer *to) {
    enum { NODES = 31 };
    st_embedding_pair pairs[NODES - 1];
    st_embedding_options options;
    st_embedding_quality quality = {.struct_size = sizeof quality};
    st_tensor *points = NULL;
    for (int64_t i = 1; i < NODES; i++) pairs[i - 1] = (st_embedding_pair){.child = i, .ancestor = (i - 1) / 2};
    st_embedding_options_init(&options);
    options.epochs = 4;
    options.direct_links = 1;
    if (is_fine(to, st_embedding_train(context, NODES, NODES - 1, pairs, &options, &points, &quality))) {
        add_tensor(to, points);
        add(to, &quality.mean_average_precision, sizeof quality.mean_average_precision);
    }
    st_tensor_destroy(points);
}

static void ask_sampling(st_context *context, answer *to) {
    enum { ROWS = 24, COLS = 1000 };
    static int64_t tokens[ROWS];
    static double logs[ROWS];
    st_sampling sampling;
    st_sample_request request;
    st_sampling_init(&sampling);
    sampling.temperature = 0.7;
    sampling.top_p = 0.9;
    sampling.seed = 5;
    st_sample_request_init(&request, ROWS, COLS, &sampling);
    if (!is_fine(to, st_sample(context, &request, numbers, tokens, logs))) return;
    add(to, tokens, sizeof tokens);
    add(to, logs, sizeof logs);
}

/* ---- the same answer in every state ----------------------------------------------------------------------------------- */

typedef struct room {
    const char *name;
    void (*ask)(st_context *context, answer *to);
} room;

/* A context of its own, so that nothing is remembered from another state. */
static void ask(const room *of, const float_state *state, answer *to) {
    const st_host host = host_of(state);
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 2,
                                        .host = &host,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = "none"};
    st_context *context = NULL;
    to->used = 0;
    to->status = ST_OK;
    set_state(state);
    if (is_fine(to, st_context_create(&options, &context))) of->ask(context, to);
    st_context_destroy(context);
    const int is_kept = is_state(state);
    set_state(&plain);
    if (!is_kept) fail_msg("%s: the caller's state is another afterwards", state->name);
    if (to->status != ST_OK) fail_msg("%s: %s", state->name, st_last_message());
}

static void test_room(void **state) {
    const room *of = *state;
    if (of->ask == ask_table && strstr(st_features(), "jansson: no") != NULL) {
        print_message("skipped: this build has no jansson, and reads no tables\n");
        skip();
    }
    ask(of, &plain, &expected);
    assert_true(expected.used > 0);
    for (int i = 0; i < STATES; i++) {
        ask(of, &states[i], &found);
        if (found.used != expected.used || memcmp(found.bytes, expected.bytes, found.used) != 0)
            fail_msg("%s: another answer than in the plain state", states[i].name);
    }
}

static atomic_int present, unlike_plain;

/* Waits until both threads are here, so that one is the host's. */
static void meet(void *argument, int64_t item, int32_t worker) {
    (void)argument, (void)item, (void)worker;
    atomic_fetch_add(&present, 1);
    ST_WAIT_UNTIL(atomic_load(&present) >= 2, sched_yield());
    if (!is_state(&plain)) atomic_fetch_add(&unlike_plain, 1);
}

static void test_host_threads(void **state) {
    (void)state;
    for (int i = 0; i < STATES; i++) {
        const st_host given = host_of(&states[i]);
        st_host host;
        st_pool *pool;
        atomic_store(&present, 0);
        assert_int_equal(st_host_resolve(&given, &host), ST_OK);
        assert_int_equal(st_pool_create(&host, 2, &pool), ST_OK);
        st_pool_run(pool, 2, 2, meet, NULL);
        st_pool_destroy(pool);
        assert_int_equal(present, 2);
        assert_int_equal(unlike_plain, 0);
        assert_int_equal(threads_changed, 0);
    }
}

static int set_up(void **state) {
    st_random random;
    char text[32 * 400];
    size_t used = 0;
    (void)state;
    st_random_seed(&random, 314159);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, numbers, NUMBERS);
    for (size_t i = 0; i < NUMBERS; i += 3) st_random_fill(&random, ST_F32, ST_DATA_DENORMALS, &numbers[i], 1);
    for (size_t i = 0; i < NUMBERS; i++) wide_numbers[i] = i % 3 == 0 ? (double)numbers[i] * 0x1p-900 : (double)numbers[i] / 3;
    numbers[NUMBERS - 1] = 1 / 3.0f;
    wide_numbers[NUMBERS - 1] = 1000 / 3.0;
    for (size_t i = 0; i < 400; i++) {
        used += (size_t)st_format_element(ST_F64, &wide_numbers[i], text + used);
        text[used++] = '\n';
    }
    st_temporary_folder(folder);
    snprintf(list, sizeof list, "%s/numbers.txt", folder);
    st_put_file(list, text, used);
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    set_state(&plain);
    st_remove_folder(folder);
    return 0;
}

static const room rooms[] = {{"base", ask_base},         {"tensor", ask_tensor},     {"delimited", ask_delimited},
                             {"spectral", ask_spectral}, {"autograd", ask_autograd}, {"spiralk", ask_spiralk},
                             {"gpu", ask_gpu},           {"table", ask_table},       {"zspace", ask_zspace},
                             {"backends/cpu", ask_cpu},  {"plan", ask_plan},         {"learn", ask_learn},
                             {"nearest", ask_nearest},   {"engine", ask_engine},     {"embedding", ask_embedding},
                             {"sampling", ask_sampling}};
enum { ROOMS = sizeof rooms / sizeof *rooms };

int main(void) {
    struct CMUnitTest tests[ROOMS + 1] = {cmocka_unit_test(test_host_threads)};
    for (size_t i = 0; i < ROOMS; i++)
        tests[i + 1] = (struct CMUnitTest){.name = rooms[i].name, .test_func = test_room, .initial_state = (void *)(uintptr_t)&rooms[i]};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
