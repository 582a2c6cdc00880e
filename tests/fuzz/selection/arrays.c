/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrays.c - see arrays.h. Data consists of segments, each of which follows one of a few patterns. */
#include "arrays.h"

enum { MAX_PATTERNS = 3, PALETTE = 16, MARKER = 0x5a };

typedef enum distribution { UNIFORM, HEAVY_TAILS, ANY_BITS, FEW_VALUES, NEAR_TIES, RAMP, ORGAN_PIPE, ZEROS, EXTREMES } distribution;

/* What replaces some elements of a distribution. */
typedef enum intruder { NOTHING, NOT_A_NUMBER, ONE_VALUE, EXTREME } intruder;

typedef struct pattern {
    distribution distribution;
    double scale, center, noise, direction;
    uint64_t palette[PALETTE], varying_bits;
    int64_t palette_size, ramp_length, max_run;
    intruder intruder;
    int64_t intruders_per_64k;
} pattern;

/* ---- Elements ---- */

static double draw_uniform(fuzz_case *test) { return (double)(int64_t)draw_bits(test) * 0x1p-63; }

/* For x from -1 to 1. Integers are rounded, and wrap around beyond their range. */
static uint64_t element_near(const element_type *type, const pattern *shape, double x) {
    const double value = (x + shape->center) * shape->scale;
    if (type->is_float) return bits_of(type, value);
    const uint64_t integer = (uint64_t)(int64_t)fmax(fmin(value, 0x1p62), -0x1p62);
    return (type->is_unsigned ? integer + type->sign : integer) & type->mask;
}

/* Zeros, denormals, infinities and the ends of the range, with their neighbors. No NaN. */
static uint64_t draw_extreme(fuzz_case *test, const element_type *type) {
    const uint64_t largest = type->is_float ? type->infinity : type->sign - 1, distance = (uint64_t)draw(test, 0, 3) / 2;
    return (draw(test, 0, 1) ? largest - distance : distance) | (draw(test, 0, 1) ? type->sign : 0);
}

static uint64_t draw_nan(fuzz_case *test, const element_type *type) {
    if (!type->is_float) return draw_extreme(test, type);
    const uint64_t payloads[] = {type->nan, 1, type->mask, draw_bits(test) | 2};
    return (type->infinity | payloads[draw(test, 0, 3)]) & (draw(test, 0, 1) ? type->mask : type->mask >> 1);
}

/* Clears an exponent bit, so that only a pattern that asks for NaN has any. */
static uint64_t without_nan(const element_type *type, uint64_t bits) { return is_nan(type, bits) ? bits ^ type->sign >> 1 : bits; }

static uint64_t draw_regular(fuzz_case *test, const element_type *type, const pattern *shape, int64_t position) {
    switch (shape->distribution) {
        case UNIFORM: return element_near(type, shape, draw_uniform(test));
        case HEAVY_TAILS: return element_near(type, shape, draw_uniform(test) / (double)draw(test, 1, 1024));
        case ANY_BITS: return without_nan(type, draw_bits(test) & type->mask);
        case FEW_VALUES: return shape->palette[draw(test, 0, shape->palette_size - 1)];
        case NEAR_TIES:
            return without_nan(type, shape->palette[draw(test, 0, shape->palette_size - 1)] ^ (draw_bits(test) & shape->varying_bits));
        case ZEROS: return draw(test, 0, 7) == 0 ? element_near(type, shape, draw_uniform(test)) : draw_bits(test) & type->sign;
        case EXTREMES: return draw_extreme(test, type);
        default: break;
    }
    const double ramp = 2 * (double)(position % shape->ramp_length) / (double)shape->ramp_length - 1;
    return element_near(type, shape,
                        shape->direction * (shape->distribution == RAMP ? ramp : fabs(ramp)) + shape->noise * draw_uniform(test));
}

static uint64_t draw_element(fuzz_case *test, const element_type *type, const pattern *shape, int64_t position) {
    if (shape->intruder == NOTHING || draw(test, 0, 65535) >= shape->intruders_per_64k) return draw_regular(test, type, shape, position);
    if (shape->intruder == ONE_VALUE) return shape->palette[0];
    return shape->intruder == EXTREME ? draw_extreme(test, type) : draw_nan(test, type);
}

static pattern choose_pattern(fuzz_case *test, const element_type *type, int64_t period) {
    pattern shape = {.distribution = (distribution)choose(test, UNIFORM, EXTREMES), .ramp_length = period, .max_run = 1};
    if (choose_one_in(test, 5)) shape.distribution = (distribution)choose(test, RAMP, ORGAN_PIPE); /* trends make algorithms hand over */
    shape.scale = ldexp(1, (int)choose(test, 1, type->is_float ? 12 : 8 * type->size - 1));
    shape.center = choose_one_in(test, 3) ? (double)choose(test, -4, 4) : 0;
    shape.noise = choose_one_in(test, 2) ? ldexp(1, (int)choose(test, -12, -1)) : 0;
    shape.direction = choose_one_in(test, 2) ? -1 : 1;
    shape.palette_size = choose_size(test, PALETTE);
    shape.varying_bits = type->mask >> choose(test, 1, 8 * type->size - 1);
    for (int i = 0; i < PALETTE; i++)
        shape.palette[i] = draw(test, 0, 3) == 0 ? draw_extreme(test, type) : element_near(type, &shape, draw_uniform(test));
    if (choose_one_in(test, 3)) shape.ramp_length = choose_size(test, period);
    if (choose_one_in(test, 4)) shape.max_run = choose_size(test, 4096);
    if (choose_one_in(test, 2)) shape.intruder = (intruder)choose(test, NOT_A_NUMBER, EXTREME);
    shape.intruders_per_64k = choose_size(test, 32768);
    if (choose_one_in(test, 3)) shape.intruders_per_64k = 65536 - shape.intruders_per_64k + 1;
    describe("; distribution %d, intruder %d in %ld of 65536, runs to %ld", shape.distribution, shape.intruder, shape.intruders_per_64k,
             shape.max_run);
    return shape;
}

const uint64_t *choose_data(fuzz_case *test, int64_t count, int64_t period) {
    const element_type type = type_of(test->dtype);
    const int64_t pattern_count = choose_one_in(test, 2) ? choose(test, 2, MAX_PATTERNS) : 1;
    const int64_t segment = choose_one_in(test, 2) ? choose_size(test, count) : period;
    pattern patterns[MAX_PATTERNS];
    for (int64_t i = 0; i < pattern_count; i++) patterns[i] = choose_pattern(test, &type, period);
    uint64_t *data = case_allocate(test, count, sizeof *data);
    for (int64_t at = 0; at < count;) {
        const pattern *shape = &patterns[draw(test, 0, pattern_count - 1)];
        for (const int64_t end = min_of(at + segment, count); at < end;) {
            const uint64_t bits = draw_element(test, &type, shape, at % period);
            for (int64_t run = draw(test, 1, shape->max_run); run > 0 && at < end; run--) data[at++] = bits;
        }
    }
    return data;
}

/* ---- Inputs ---- */

/* Gaps hold random bits, so that reading one changes the result. */
void *choose_storage(fuzz_case *test, int64_t first, int64_t last) {
    const element_type type = type_of(test->dtype);
    if (choose_one_in(test, 3)) first -= choose(test, 1, 15);
    char *block = case_allocate(test, last - first + 1, (size_t)type.size);
    for (int64_t i = 0; i <= last - first; i++) store_element(&type, block, i, draw_bits(test));
    return block - first * type.size;
}

static void choose_strides(fuzz_case *test, matrix *input) {
    const int64_t step = choose_one_in(test, 5) ? choose(test, 2, 3) : 1, padding = choose_one_in(test, 4) ? choose(test, 1, 9) : 0;
    const int is_transposed = choose_one_in(test, 4);
    input->row_stride = is_transposed ? step : input->cols * step + padding;
    input->col_stride = is_transposed ? input->rows * step + padding : step;
    if (choose_one_in(test, 16)) input->row_stride = choose(test, 0, 3);
    if (choose_one_in(test, 64)) input->col_stride = 0;
    if (choose_one_in(test, 12)) input->row_stride = -input->row_stride;
    if (choose_one_in(test, 12)) input->col_stride = -input->col_stride;
}

matrix choose_layout(fuzz_case *test, int64_t rows, int64_t cols) {
    matrix input = {.type = type_of(test->dtype), .rows = rows, .cols = cols};
    choose_strides(test, &input);
    describe("; %ld x %ld with strides %ld, %ld", rows, cols, input.row_stride, input.col_stride);
    const int64_t down = (rows - 1) * input.row_stride, across = (cols - 1) * input.col_stride;
    input.origin = choose_storage(test, min_of(down, 0) + min_of(across, 0), max_of(down, 0) + max_of(across, 0));
    const uint64_t *data = choose_data(test, rows * cols, cols);
    for (int64_t row = 0; row < rows; row++)
        for (int64_t col = 0; col < cols; col++)
            store_element(&input.type, input.origin, row * input.row_stride + col * input.col_stride, *data++);
    return input;
}

matrix choose_matrix(fuzz_case *test, int64_t elements) {
    const int64_t cols = choose_one_in(test, 2) ? choose_size(test, elements) : elements / choose_size(test, min_of(elements, 7));
    return choose_layout(test, elements / cols, cols);
}

st_chunk interleave_rows(fuzz_case *test, const matrix *input) {
    const int64_t count = input->rows * input->cols;
    void *column = case_allocate(test, count, (size_t)input->type.size);
    for (int64_t i = 0; i < count; i++) store_element(&input->type, column, i, matrix_at(input, i % input->rows, i / input->rows));
    return (st_chunk){.data = column, .length = count, .stride = 1};
}

const int32_t *interleaved_codes(fuzz_case *test, const matrix *input) {
    int32_t *codes = case_allocate(test, input->rows * input->cols, sizeof *codes);
    for (int64_t i = 0; i < input->rows * input->cols; i++) codes[i] = (int32_t)(i % input->rows);
    return codes;
}

/* ---- Outputs ---- */

static uint64_t marker_of(const output *result) { return MARKER * (UINT64_MAX / 0xff) & result->type.mask; }

output choose_output(fuzz_case *test, const char *name, st_dtype dtype, int64_t rows, int64_t cols, output_layout layout) {
    output result = {.name = name, .type = type_of(dtype), .row_stride = cols, .col_stride = 1};
    const int64_t padding = layout != PACKED && choose_one_in(test, 4) ? choose(test, 1, 3) : 0;
    result.row_stride += padding;
    if (layout == ANY_STRIDES && choose_one_in(test, 3)) {
        result.row_stride = choose(test, 1, 2);
        result.col_stride = rows * result.row_stride + padding;
    }
    result.size = (rows - 1) * result.row_stride + (cols - 1) * result.col_stride + 1;
    result.data = memset(case_allocate(test, result.size, (size_t)result.type.size), MARKER, (size_t)(result.size * result.type.size));
    return result;
}

uint64_t take_output(const output *result, int64_t row, int64_t col) {
    const int64_t at = row * result->row_stride + col * result->col_stride;
    const uint64_t bits = load_element(&result->type, result->data, at);
    store_element(&result->type, result->data, at, marker_of(result));
    return bits;
}

static void expect(const output *result, int64_t row, int64_t col, uint64_t expected, int accepts_any_nan) {
    const uint64_t bits = take_output(result, row, col);
    expected &= result->type.mask;
    if (bits == expected || (accepts_any_nan && is_nan(&result->type, bits) && is_nan(&result->type, expected))) return;
    mismatch("%s[%ld][%ld] is %.17g (%#lx) instead of %.17g (%#lx)", result->name, row, col, value_of(&result->type, bits), bits,
             value_of(&result->type, expected), expected);
}

void expect_bits(const output *result, int64_t row, int64_t col, uint64_t expected) { expect(result, row, col, expected, 0); }

void expect_value(const output *result, int64_t row, int64_t col, uint64_t expected) { expect(result, row, col, expected, 1); }

void expect_no_other_writes(const output *result) {
    for (int64_t at = 0; at < result->size; at++)
        if (load_element(&result->type, result->data, at) != marker_of(result))
            mismatch("%s was written at offset %ld, which is not a result", result->name, at);
}
