/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_layouts.c - maps, reductions, scans, gathers and scatters on strided, overlapping, empty and split arrays, against the CPU. */
#include <math.h>
#include <string.h>

#include "spiraltorch/rank.h"
#include "twins.h"

static void subtract(twin a, twin b, twin out) {
    const twin result = random_twin(ST_F32, 0, 1, out.array.axes, out.array.shape);
    st_strided_map(cpu, &(st_map_call){.op = ST_MAP_SUB,
                                       .derivative = ST_FORWARD,
                                       .type = ST_F32,
                                       .axes = out.array.axes,
                                       .shape = out.array.shape,
                                       .operands = {on_host(a), on_host(b)},
                                       .out = on_host(result)});
    st_strided_copy(cpu, on_host(result), on_host(out));
    OK(st_accel_map(gpu,
                    &(st_accel_map_call){
                        .op = ST_MAP_SUB, .derivative = ST_FORWARD, .type = ST_F32, .operands = {&a.array, &b.array}, .out = &out.array}));
    expect_same("a - b", out, 0, 0);
}

static void test_strides_and_overlaps(void **state) {
    (void)state;
    const twin x = random_twin(ST_F32, -1, 1, SHAPE(90, 90)), y = random_twin(ST_F32, -1, 1, SHAPE(90, 90));
    const twin eight = strided(y, 5000, SHAPE(2, 3, 2, 2, 3, 2, 2, 3), SHAPE(1, -700, 13, 0, 301, -5, 47, 2));
    subtract(strided(x, 8099, SHAPE(90, 90), SHAPE(-1, -90)), strided(x, 7, SHAPE(90), SHAPE(3)), y);
    subtract(eight, random_twin(ST_F32, 0, 1, SHAPE(2, 1, 3)), random_twin(ST_F32, 0, 1, SHAPE(2, 3, 2, 2, 3, 2, 2, 3)));
    subtract(x, y, x);
    subtract(x, strided(x, 0, SHAPE(90, 90), SHAPE(1, 90)), x);
    subtract(strided(x, 0, SHAPE(90), SHAPE(90)), strided(x, 5, SHAPE(1), SHAPE(1)), strided(x, 8011, SHAPE(90), SHAPE(-90)));
    subtract(strided(x, 0, SHAPE(8099), SHAPE(1)), strided(y, 0, SHAPE(8099), SHAPE(1)), strided(x, 1, SHAPE(8099), SHAPE(1)));
    subtract(strided(x, 8100, SHAPE(0, 90), SHAPE(90, 1)), strided(y, 0, SHAPE(90), SHAPE(1)), strided(y, 0, SHAPE(0, 90), SHAPE(90, 1)));
}

static void test_formulas_numbers_and_ramps(void **state) {
    (void)state;
    const twin x = random_twin(ST_F32, -1, 1, SHAPE(70, 60)), out = random_twin(ST_F32, -1, 1, SHAPE(70, 60));
    const st_accel_array ramp = {.offset = -5, .dtype = ST_I64, .axes = 2, .shape = {70, 60}, .strides = {1, -1}},
                         half = st_accel_real(0.5);
    for (int i = 0; i < 70 * 60; i++)
        *element_at(out, SHAPE(70, 60), i) += i / 60 - i % 60 >= 5 ? *element_at(x, SHAPE(70, 60), i) * 0.5f - 1e-2f : 3;
    st_accel_map_call call = {.formula = "pick(b >= K(0), a * f - K(1e-2), K(3))",
                              .type = ST_F32,
                              .operands = {&x.array, &ramp, [5] = &half},
                              .out = &out.array,
                              .add = 1};
    OK(st_accel_map(gpu, &call));
    expect_same("formula", out, 0, 1e-6);

    static const char *const wrong[] = {"a +", "a * c", "a < b", "(a < b) + a", "a b", "ERFC(a)"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        call.formula = wrong[i];
        assert_int_equal(st_accel_map(gpu, &call), ST_E_UNSUPPORTED);
    }
    expect_same("after errors", out, 0, 1e-6);

    const twin wide = random_twin(ST_I64, 0, 1, SHAPE(3));
    const st_accel_array large = st_accel_integer(-0x123456789abcdef);
    for (int i = 0; i < 3; i++) memcpy(wide.memory + 8 * i, &large.offset, 8);
    OK(st_accel_copy(gpu, &large, &wide.array));
    expect_same("fill", wide, 0, 0);
}

static void test_gradient_of_a_broadcast(void **state) {
    (void)state;
    const twin a = random_twin(ST_F32, -1, 1, SHAPE(40, 7, 30)), g = random_twin(ST_F32, -1, 1, SHAPE(40, 7, 30));
    const twin out = random_twin(ST_F32, -1, 1, SHAPE(7, 1));
    st_strided_map(cpu, &(st_map_call){.op = ST_MAP_MUL,
                                       .derivative = 1,
                                       .type = ST_F32,
                                       .axes = 3,
                                       .shape = a.array.shape,
                                       .operands = {on_host(a), [ST_OPERAND_G] = on_host(g)},
                                       .out = on_host(out),
                                       .add = 1});
    OK(st_accel_map(gpu, &(st_accel_map_call){.op = ST_MAP_MUL,
                                              .derivative = 1,
                                              .type = ST_F32,
                                              .operands = {&a.array, [ST_OPERAND_G] = &g.array},
                                              .out = &out.array,
                                              .add = 1}));
    expect_same("gradient", out, 0, 1e-4);
}

static void reduce(int32_t kind, twin x, uint32_t axes) {
    const int is_search = kind == ST_REDUCE_ARGMAX || kind == ST_REDUCE_ARGMIN;
    const st_dtype type = x.array.dtype == ST_F32 ? ST_F32 : ST_I64, dtype = is_search ? ST_I64 : kind >= ST_REDUCE_ANY ? ST_BOOL : type;
    int64_t shape[ST_TENSOR_AXES] = {0};
    for (int32_t axis = 0; axis < x.array.axes; axis++) shape[axis] = axes >> axis & 1 ? 1 : x.array.shape[axis];
    const twin out = random_twin(dtype, 0, 2, x.array.axes, shape), values = random_twin(type, 0, 2, x.array.axes, shape);
    st_strided_reduce(cpu, kind, on_host(x), axes, dtype, out.memory);
    if (is_search) st_strided_reduce(cpu, kind - ST_REDUCE_ARGMAX + ST_REDUCE_MAX, on_host(x), axes, type, values.memory);
    OK(st_accel_reduce(gpu, &(st_accel_reduce_call){.kind = kind,
                                                    .type = type,
                                                    .operands = {&x.array},
                                                    .out = &out.array,
                                                    .values = is_search ? &values.array : NULL,
                                                    .divisor = (double)st_strided_count(on_host(x)) / (double)out.count}));
    expect_same("reduction", out, kind <= ST_REDUCE_PROD || kind == ST_REDUCE_MEAN ? 1e-4 : 0, 0);
    expect_same("extremes", values, 0, 0);
}

static void test_reductions(void **state) {
    (void)state;
    const twin reals = random_twin(ST_F32, 0.99, 1.01, SHAPE(3, 700, 9)), integers = random_twin(ST_I64, -3, 30, SHAPE(3, 700, 9));
    const twin turned = strided(reals, 8, SHAPE(9, 700, 3), SHAPE(-1, 9, 6300));
    float specials[4 * 40];
    for (int i = 0; i < 4 * 40; i++) specials[i] = i < 40 ? -INFINITY : i == 47 || i == 66 ? NAN : i == 90 ? INFINITY : (float)(i % 7);
    for (int32_t kind = ST_REDUCE_SUM; kind <= ST_REDUCE_ALL; kind++) {
        for (uint32_t axes = 0; axes < 8; axes++) {
            reduce(kind, axes % 2 ? reals : turned, axes);
            if (kind != ST_REDUCE_MEAN) reduce(kind, integers, axes);
        }
        reduce(kind, twin_of(ST_F32, specials, SHAPE(4, 40)), 2);
        if (kind <= ST_REDUCE_PROD || kind >= ST_REDUCE_ANY) reduce(kind, random_twin(ST_F32, 0, 1, SHAPE(5, 0)), 2);
    }
}

static void test_scans(void **state) {
    (void)state;
    static const int32_t kinds[] = {ST_REDUCE_SUM, ST_REDUCE_PROD, ST_REDUCE_LOGSUMEXP, ST_SCAN_LINEAR};
    const twin x = random_twin(ST_F32, 0.9, 1.1, SHAPE(3, 37, 1)), factors = random_twin(ST_F32, 0, 1, SHAPE(3, 37, 1));
    const twin out = random_twin(ST_F32, 0, 1, SHAPE(3, 37, 1));
    for (int i = 0; i < 4 * 3 * 2; i++) {
        const int32_t kind = kinds[i % 4], axis = i / 4 % 3;
        st_strided_scan(cpu, kind, on_host(x), kind == ST_SCAN_LINEAR ? on_host(factors) : NULL, axis, i / 12, on_host(out));
        OK(st_accel_scan(gpu, kind, &x.array, kind == ST_SCAN_LINEAR ? &factors.array : NULL, axis, i / 12, &out.array));
        expect_same("scan", out, 1e-5, 0);
    }
}

static void scan(int32_t kind, twin x, const twin *factors, int32_t axis, int reverse, twin out) {
    const twin result = random_twin(out.array.dtype, 0, 1, out.array.axes, out.array.shape);
    st_strided_scan(cpu, kind, on_host(x), factors != NULL ? on_host(*factors) : NULL, axis, reverse, on_host(result));
    st_strided_copy(cpu, on_host(result), on_host(out));
    OK(st_accel_scan(gpu, kind, &x.array, factors != NULL ? &factors->array : NULL, axis, reverse, &out.array));
    expect_same("scan", out, out.array.dtype == ST_F32 ? 1e-5 : 0, 0);
}

/* Lines of several pieces, contiguous or in columns, and in place. */
static void test_long_scans(void **state) {
    (void)state;
    static const int64_t shapes[][3] = {{2, 4097, 1}, {1, 260, 19}, {1, 2048, 1}, {1, 3, 1700}};
    for (int i = 0; i < 8; i++) {
        const int64_t *shape = shapes[i / 2];
        const twin x = random_twin(ST_F32, 0, 1, 3, shape), factors = random_twin(ST_F32, 0.99, 1, 3, shape);
        const twin integers = random_twin(ST_I64, -1e12, 1e12, 3, shape);
        scan(ST_SCAN_LINEAR, x, &factors, 1, i % 2, random_twin(ST_F32, 0, 1, 3, shape));
        scan(ST_REDUCE_LOGSUMEXP, x, NULL, 1, i % 2, random_twin(ST_F32, 0, 1, 3, shape));
        scan(ST_REDUCE_SUM, integers, NULL, 1, i % 2, integers);
    }
    const twin column = random_twin(ST_I64, -9, 9, SHAPE(5000));
    scan(ST_REDUCE_SUM, strided(column, 0, SHAPE(2500), SHAPE(1)), NULL, 0, 0, strided(column, 4999, SHAPE(2500), SHAPE(-2)));
}

/* Neighbors in a word are written by different threads, or not at all. */
static void test_two_byte_elements(void **state) {
    (void)state;
    for (st_dtype dtype = ST_F16; dtype <= ST_BF16; dtype++) {
        const uint64_t used = counts_now().used_bytes;
        const twin x = random_twin(dtype, -1, 1, SHAPE(91, 89)), y = random_twin(dtype, -1, 1, SHAPE(91, 89));
        assert_int_equal(counts_now().used_bytes - used, 2 * 16384);
        subtract(x, y, x);
        subtract(strided(x, 1, SHAPE(8097), SHAPE(1)), strided(y, 2, SHAPE(8097), SHAPE(1)), strided(x, 2, SHAPE(8097), SHAPE(1)));
        subtract(strided(x, 0, SHAPE(8097), SHAPE(1)), strided(y, 8098, SHAPE(8097), SHAPE(-1)), strided(x, 1, SHAPE(8097), SHAPE(1)));
        subtract(strided(x, 0, SHAPE(89, 7), SHAPE(1, 89)), strided(x, 5, SHAPE(7), SHAPE(3)), strided(y, 3, SHAPE(89, 7), SHAPE(91, 1)));
        subtract(strided(x, 0, SHAPE(2000), SHAPE(1)), strided(x, 7, SHAPE(1), SHAPE(1)), strided(y, 8098, SHAPE(2000), SHAPE(-3)));

        uint16_t some[4] = {0};
        OK(st_accel_download(gpu, y.array.buffer, dtype, 8095, 3, some));
        assert_memory_equal(some, y.memory + sizeof some[0] * 8095, 3 * sizeof some[0]);
        assert_int_equal(some[3], 0);
        assert_int_equal(st_accel_upload(gpu, y.array.buffer, dtype, 1, 2, some), ST_E_ARGUMENT);
    }
}

/* Takes the indexed elements, and then puts others there in every way. */
static void index_by(twin frame, twin index, int64_t size, int64_t stride) {
    static const int32_t kinds[] = {ST_REDUCE_SUM, ST_REDUCE_SET, ST_REDUCE_MAX};
    const st_indexed host = {*on_host(frame), *on_host(index), size, stride};
    const st_accel_indexed indexed = {frame.array, 1, 1, {{&index.array, size, stride}}};
    const twin out = random_twin(frame.array.dtype, 0, 1, frame.array.axes, frame.array.shape);
    st_strided_take(cpu, &host, out.memory);
    OK(st_accel_gather(gpu, &indexed, &out.array));
    expect_same("gather", out, 0, 0);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const twin source = random_twin(frame.array.dtype, -99, 99, frame.array.axes, frame.array.shape);
        st_strided_put(cpu, kinds[i], &host, on_host(source));
        OK(st_accel_scatter(gpu, kinds[i], &indexed, &source.array));
        expect_same("scatter", frame, 0, 0);
    }
}

static void test_gather_and_scatter(void **state) {
    (void)state;
    const twin table = random_twin(ST_F32, -1, 1, SHAPE(500, 20)), counts = random_twin(ST_I64, 0, 9, SHAPE(7));
    index_by(strided(table, 0, SHAPE(4, 30, 20), SHAPE(0, 0, 1)), random_twin(ST_I64, -500, 500, SHAPE(4, 30, 1)), 500, 20);
    index_by(strided(table, 19, SHAPE(500, 6), SHAPE(20, 0)), random_twin(ST_I64, 0, 20, SHAPE(500, 6)), 20, -1);
    index_by(strided(counts, 0, SHAPE(4200), SHAPE(0)), random_twin(ST_I64, 0, 7, SHAPE(4200)), 7, 1);
    const twin halves = random_twin(ST_BF16, -1, 1, SHAPE(999, 9));
    index_by(strided(halves, 1, SHAPE(101, 7), SHAPE(0, 1)), random_twin(ST_I64, 0, 999, SHAPE(101, 1)), 999, 9);
}

/* Sums of small integers are exact in any order, but only a stable order leaves the last value of a SET. */
static void test_sorted_scatters(void **state) {
    (void)state;
    const twin table = random_twin(ST_I32, -9, 9, SHAPE(1500, 3));
    index_by(strided(table, 0, SHAPE(2100, 3), SHAPE(0, 1)), random_twin(ST_I64, 5, 7, SHAPE(2100, 1)), 1500, 3);
    index_by(strided(table, 0, SHAPE(33, 32, 3), SHAPE(0, 0, 1)), random_twin(ST_I64, -1500, 1500, SHAPE(33, 32, 1)), 1500, 3);
    index_by(strided(table, 4497, SHAPE(700, 3), SHAPE(0, 1)), random_twin(ST_I64, 0, 20, SHAPE(700, 3)), 1500, -3);
    index_by(strided(table, 0, SHAPE(2, 600, 3), SHAPE(60, 0, 1)), random_twin(ST_I64, 0, 20, SHAPE(2, 600, 1)), 20, 3);

    const st_accel_array ramp = st_accel_contiguous(NULL, ST_I64, SHAPE(1100)), one = st_accel_integer(1);
    const st_accel_indexed beyond = {strided(table, 0, SHAPE(1100), SHAPE(0)).array, 1, 0, {{&ramp, 1000, 1}}};
    for (int i = 0; i < 1000; i++) ((int32_t *)(void *)table.memory)[i]++;
    OK(st_accel_scatter(gpu, ST_REDUCE_SUM, &beyond, &one));
    assert_int_equal(st_accel_finish(gpu), ST_E_RANGE);
    expect_same("after bad indices", table, 0, 0);
}

static void test_several_indices_and_bad_ones(void **state) {
    (void)state;
    const twin table = twin_of(ST_I32, (int32_t[]){0, 1, 2, 10, 11, 12}, SHAPE(2, 3)),
               rows = twin_of(ST_U8, (uint8_t[]){1, 0, 1}, SHAPE(3));
    const twin out = twin_of(ST_I32, (int32_t[]){12, 1, 10}, SHAPE(3)), good = twin_of(ST_I64, (int64_t[]){-1, 1, 0}, SHAPE(3));
    const st_accel_array zero = st_accel_integer(0);
    st_accel_indexed indexed = {strided(table, 0, SHAPE(3), SHAPE(0)).array, 2, 1, {{&rows.array, 2, 3}, {&good.array, 3, 1}}};
    OK(st_accel_copy(gpu, &zero, &out.array));
    OK(st_accel_gather(gpu, &indexed, &out.array));
    expect_same("two indices", out, 0, 0);

    static const int64_t bad[] = {3, -4, (int64_t)1 << 32, INT64_MIN};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        const twin columns = twin_of(ST_I64, &bad[i], SHAPE(1));
        indexed.axes[1].index = &columns.array;
        OK(i % 2 ? st_accel_gather(gpu, &indexed, &out.array) : st_accel_scatter(gpu, ST_REDUCE_SET, &indexed, &zero));
        assert_int_equal(st_accel_finish(gpu), ST_E_RANGE);
        expect_same("after a bad index", table, 0, 0);
    }
}

/* With a limit of 100. Broadcast inputs fit in any binding, so only their positions cut these jobs. */
static void test_what_is_cut_and_what_is_refused(void **state) {
    (void)state;
    const twin x = random_twin(ST_F32, 1, 2, SHAPE(300)), index = random_twin(ST_I64, 0, 3, SHAPE(3, 1));
    const twin out = random_twin(ST_F32, 0, 1, SHAPE(3, 50)), position = random_twin(ST_I64, 0, 1, SHAPE(1));
    uint64_t dispatches = counts_now().dispatches;
    reduce(ST_REDUCE_SUM, strided(x, 0, SHAPE(400, 400), SHAPE(0, 0)), 2);
    assert_int_equal(counts_now().dispatches - dispatches, 4 * 4);

    /* The two rows span 201 elements. */
    const twin rows = strided(x, 0, SHAPE(2, 3), SHAPE(198, 0)), pairs = strided(out, 0, SHAPE(2, 3), SHAPE(3, 1));
    const twin columns = strided(index, 0, SHAPE(3), SHAPE(1));
    dispatches = counts_now().dispatches;
    st_strided_take(cpu, &(st_indexed){*on_host(rows), *on_host(columns), 3, 1}, out.memory);
    OK(st_accel_gather(gpu, &(st_accel_indexed){rows.array, 1, 0, {{&columns.array, 3, 1}}}, &pairs.array));
    assert_int_equal(counts_now().dispatches - dispatches, 2);

    dispatches = counts_now().dispatches;
    const st_accel_array ramp = st_accel_contiguous(NULL, ST_I64, SHAPE(3, 50)), terms = strided(x, 0, SHAPE(201), SHAPE(1)).array;
    const st_accel_indexed table = {strided(x, 0, SHAPE(3, 50), SHAPE(0, 1)).array, 1, 0, {{&index.array, 3, 50}}};
    const st_accel_reduce_call search = {.kind = ST_REDUCE_ARGMAX, .type = ST_F32, .operands = {&terms}, .out = &position.array};
    assert_int_equal(st_accel_copy(gpu, &ramp, &out.array), ST_E_UNSUPPORTED);
    assert_int_equal(st_accel_gather(gpu, &table, &out.array), ST_E_UNSUPPORTED);
    assert_int_equal(st_accel_scatter(gpu, ST_REDUCE_SUM, &table, &out.array), ST_E_UNSUPPORTED);
    assert_non_null(strstr(st_last_message(), "indexed axes"));
    assert_int_equal(st_accel_reduce(gpu, &search), ST_E_UNSUPPORTED);
    assert_int_equal(counts_now().dispatches, dispatches);
    expect_same("gathered", out, 0, 0);
}

/* `x` is a matrix, and the positions are written transposed if lo is odd. */
static void select_ranks(twin x, int descending, int64_t lo, int64_t hi) {
    const int64_t rows = x.array.shape[0];
    const twin found = random_twin(ST_I64, 0, 1, SHAPE(rows, hi - lo)), wanted = random_twin(ST_I64, 0, 1, SHAPE(rows, hi - lo));
    const twin positions = lo % 2 ? strided(found, 0, SHAPE(rows, hi - lo), SHAPE(1, rows)) : found;
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_WINDOW, rows, x.array.shape[1], 0);
    request.dtype = x.array.dtype;
    request.outputs = ST_OUT_INDICES;
    request.descending = descending;
    request.lo = lo;
    request.hi = hi;
    request.row_stride = x.array.strides[0];
    request.col_stride = x.array.strides[1];
    OK(st_plan_request(context, &request, "cpu", NULL, &plan));
    OK(st_execute_rank(context, &plan,
                       &(st_rank_buffers){.struct_size = sizeof(st_rank_buffers), .input = on_host(x)->data, .indices = wanted.memory}));
    st_strided_copy(cpu, on_host(wanted), on_host(positions));
    const uint64_t waits = counts_now().waits;
    OK(st_accel_select(gpu, &x.array, descending, lo, &positions.array));
    assert_int_equal(counts_now().waits, waits);
    expect_same("positions", found, 0, 0);
}

static void test_selection(void **state) {
    (void)state;
    const twin logits = random_twin(ST_F32, -9, 9, SHAPE(2, 50257)), ties = random_twin(ST_I8, -9, 9, SHAPE(40, 30));
    select_ranks(strided(logits, 50257, SHAPE(1, 50257), SHAPE(50257, 1)), 1, 0, 50);
    select_ranks(strided(logits, 3, SHAPE(2, 4096), SHAPE(4096, 1)), 0, 0, 4096);
    select_ranks(strided(logits, 3, SHAPE(2, 6000), SHAPE(6000, 1)), 1, 0, 6000);
    select_ranks(logits, 0, 25128, 25129);
    select_ranks(strided(ties, 0, SHAPE(30, 40), SHAPE(1, 30)), 1, 3, 20);
    const twin stack = random_twin(ST_F32, -9, 9, SHAPE(9, 700));
    const uint64_t dispatches = counts_now().dispatches;
    select_ranks(strided(stack, 0, SHAPE(700, 9), SHAPE(1, 700)), 0, 4, 5);
    assert_int_equal(counts_now().dispatches, dispatches + 1);
    select_ranks(strided(stack, 0, SHAPE(180, 35), SHAPE(1, 180)), 0, 17, 18);
    assert_int_equal(counts_now().dispatches, dispatches + 2); /* also without a copy */
    select_ranks(strided(stack, 8, SHAPE(600, 9), SHAPE(10, -1)), 1, 0, 9);
    for (st_dtype dtype = ST_F16; dtype <= ST_BF16; dtype++) {
        const twin halves = random_twin(dtype, -9, 9, SHAPE(3, 1001));
        select_ranks(strided(halves, 1001, SHAPE(2, 1001), SHAPE(1001, 1)), 1, 0, 20);
        select_ranks(strided(halves, 1, SHAPE(333, 9), SHAPE(1, 333)), 0, 3, 6);
    }
    select_ranks(random_twin(ST_I64, -1e15, 1e15, SHAPE(3, 100)), 0, 0, 100);
    select_ranks(twin_of(ST_F32, (float[]){1, NAN, -INFINITY, 1, 7}, SHAPE(1, 5)), 1, 0, 5);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_strides_and_overlaps),
                                       SMALL_BINDINGS(test_strides_and_overlaps),
                                       FEW_POSITIONS(test_strides_and_overlaps, 1000),
                                       DEVICE_TEST(test_formulas_numbers_and_ramps),
                                       SMALL_BINDINGS(test_formulas_numbers_and_ramps),
                                       DEVICE_TEST(test_gradient_of_a_broadcast),
                                       SMALL_BINDINGS(test_gradient_of_a_broadcast),
                                       FEW_POSITIONS(test_gradient_of_a_broadcast, 500),
                                       DEVICE_TEST(test_reductions),
                                       SMALL_BINDINGS(test_reductions),
                                       FEW_POSITIONS(test_reductions, 9450),
                                       DEVICE_TEST(test_scans),
                                       DEVICE_TEST(test_two_byte_elements),
                                       SMALL_BINDINGS(test_two_byte_elements),
                                       DEVICE_TEST(test_selection),
                                       DEVICE_TEST(test_gather_and_scatter),
                                       SMALL_BINDINGS(test_gather_and_scatter),
                                       FEW_POSITIONS(test_gather_and_scatter, 9990),
                                       DEVICE_TEST(test_long_scans),
                                       SMALL_BINDINGS(test_long_scans),
                                       DEVICE_TEST(test_sorted_scatters),
                                       SMALL_BINDINGS(test_sorted_scatters),
                                       FEW_POSITIONS(test_sorted_scatters, 4499),
                                       FEW_POSITIONS(test_what_is_cut_and_what_is_refused, 100),
                                       DEVICE_TEST(test_several_indices_and_bad_ones)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
