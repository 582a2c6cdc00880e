/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_model.c - parameters, optimisers beside their formulas, and model files. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

static void assert_says(const char *part) {
    if (strstr(st_last_message(), part) == NULL) fail_msg("\"%s\" does not say \"%s\"", st_last_message(), part);
}

static st_value *vector(st_model *model, const char *name, int64_t count, int32_t initial) {
    st_parameter_options options;
    st_value *parameter;
    st_parameter_options_init(&options);
    options.dtype = ST_F64;
    options.initial = initial;
    assert_int_equal(st_model_add(model, name, &options, 1, &count, &parameter), ST_OK);
    return parameter;
}

static double *numbers(st_value *value) {
    const st_tensor *tensor;
    assert_int_equal(st_value_read(value, &tensor), ST_OK);
    return st_tensor_elements(tensor);
}

/* ---- parameters ------------------------------------------------------------------------------------------------------- */

static void test_first_values_are_drawn_by_seed_and_name(void **state) {
    (void)state;
    enum { COUNT = 20000 };
    st_model *models[2];
    double sum = 0, squares = 0, most = 0;
    for (int i = 0; i < 2; i++) assert_int_equal(st_model_create(NULL, 3, &models[i]), ST_OK);
    vector(models[1], "other", 3, ST_INITIAL_NORMAL); /* what comes before does not matter */
    const double *first = numbers(vector(models[0], "a", COUNT, ST_INITIAL_NORMAL)),
                 *second = numbers(vector(models[1], "a", COUNT, ST_INITIAL_NORMAL));
    assert_memory_equal(first, second, COUNT * sizeof *first);
    for (int i = 0; i < COUNT; i++) {
        sum += first[i];
        squares += first[i] * first[i];
    }
    assert_true(fabs(sum / COUNT) < 0.03 && fabs(squares / COUNT - 1) < 0.05);
    const double *even = numbers(vector(models[0], "b", COUNT, ST_INITIAL_UNIFORM));
    for (int i = 0; i < COUNT; i++) most = fmax(most, fabs(even[i]));
    assert_true(most <= 1 && most > 0.99);
    for (int i = 0; i < 2; i++) st_model_destroy(models[i]);
}

static void test_names_and_shapes(void **state) {
    (void)state;
    st_model *model;
    st_value *first, *again;
    const char *name;
    assert_int_equal(st_model_create(NULL, 0, &model), ST_OK);
    first = vector(model, "a.weight", 3, ST_INITIAL_ONES);
    assert_ptr_equal(vector(model, "a.weight", 3, ST_INITIAL_ONES), first);
    assert_ptr_equal(st_model_find(model, "a.weight"), first);
    assert_null(st_model_find(model, "a"));
    assert_ptr_equal(st_model_at(model, 0, &name), first);
    assert_string_equal(name, "a.weight");
    assert_null(st_model_at(model, 1, &name));
    assert_int_equal(st_model_add(model, "a.weight", NULL, 1, (int64_t[]){4}, &again), ST_E_ARGUMENT);
    assert_says("a.weight is 3 of f64; here it would be 4 of f32");
    assert_int_equal(st_model_add(model, "", NULL, 1, (int64_t[]){4}, &again), ST_E_ARGUMENT);
    assert_int_equal(st_model_add(model, "b", NULL, 1, (int64_t[]){-4}, &again), ST_E_ARGUMENT);
    st_model_destroy(model);
}

/* ---- optimisers ------------------------------------------------------------------------------------------------------- */

/* The formulas as their papers and PyTorch's manual have them, a number at a time. */
typedef struct plain {
    double weight, mean, square;
} plain;

static void step_plainly(const st_optimiser_options *by, int step, double gradient, plain *p) {
    const int beside = by->kind == ST_OPTIMISER_ADAMW;
    if (beside)
        p->weight -= by->rate * by->weight_decay * p->weight;
    else
        gradient += by->weight_decay * p->weight;
    if (by->kind == ST_OPTIMISER_PLAIN) {
        p->weight -= by->rate * gradient;
    } else if (by->kind == ST_OPTIMISER_MOMENTUM) {
        p->mean = step == 1 ? gradient : by->momentum * p->mean + gradient;
        p->weight -= by->rate * (by->nesterov ? gradient + by->momentum * p->mean : p->mean);
    } else if (by->kind == ST_OPTIMISER_ADADELTA) {
        p->mean = by->memory * p->mean + (1 - by->memory) * gradient * gradient;
        const double move = sqrt(p->square + by->epsilon) / sqrt(p->mean + by->epsilon) * gradient;
        p->square = by->memory * p->square + (1 - by->memory) * move * move;
        p->weight -= by->rate * move;
    } else {
        p->mean = by->momentum * p->mean + (1 - by->momentum) * gradient;
        p->square = by->memory * p->square + (1 - by->memory) * gradient * gradient;
        const double mean = p->mean / (1 - pow(by->momentum, step)), square = p->square / (1 - pow(by->memory, step));
        p->weight -= by->rate * mean / (sqrt(square) + by->epsilon);
    }
}

static void test_optimisers(void **state) {
    (void)state;
    for (int kind = ST_OPTIMISER_PLAIN; kind <= ST_OPTIMISER_ADADELTA + 1; kind++) {
        st_model *model;
        st_optimiser *optimiser;
        st_optimiser_options options;
        st_tape_options tape_options;
        st_tape *tape;
        const int nesterov = kind > ST_OPTIMISER_ADADELTA;
        st_optimiser_options_init(&options, nesterov ? ST_OPTIMISER_MOMENTUM : kind);
        options.nesterov = nesterov;
        options.rate = 0.05;
        options.weight_decay = 0.1;
        st_tape_options_init(&tape_options);
        tape_options.dtype = ST_F64;
        assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
        assert_int_equal(st_tape_create(NULL, &tape_options, &tape), ST_OK);
        assert_int_equal(st_optimiser_create(model, &options, &optimiser), ST_OK);
        st_value *x = vector(model, "x", 33, ST_INITIAL_NORMAL);
        plain expected[33];
        for (int i = 0; i < 33; i++) expected[i] = (plain){.weight = numbers(x)[i]};
        for (int step = 1; step <= 5; step++) {
            st_tape_clear(tape);
            st_value *used = st_tape_use(tape, x);
            assert_int_equal(st_value_backward(st_value_sum(st_value_multiply(used, st_value_multiply(used, used)), ST_ALL_AXES)), ST_OK);
            for (int i = 0; i < 33; i++) step_plainly(&options, step, 3 * expected[i].weight * expected[i].weight, &expected[i]);
            assert_int_equal(st_optimiser_step(optimiser), ST_OK);
            for (int i = 0; i < 33; i++)
                if (!(fabs(numbers(x)[i] - expected[i].weight) < 1e-12 * fmax(1, fabs(expected[i].weight))))
                    fail_msg("kind %d, step %d: %.17g, not %.17g", kind, step, numbers(x)[i], expected[i].weight);
        }
        st_optimiser_destroy(optimiser);
        st_tape_destroy(tape);
        st_model_destroy(model);
    }
}

static void test_long_gradients_are_shortened(void **state) {
    (void)state;
    st_model *model;
    st_optimiser *optimiser;
    st_optimiser_options options;
    st_tape *tape;
    st_tape_options tape_options;
    st_tape_options_init(&tape_options);
    tape_options.dtype = ST_F64;
    st_optimiser_options_init(&options, ST_OPTIMISER_PLAIN);
    options.rate = 1;
    options.largest_norm = 0.5;
    assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
    assert_int_equal(st_tape_create(NULL, &tape_options, &tape), ST_OK);
    assert_int_equal(st_optimiser_create(model, &options, &optimiser), ST_OK);
    st_value *x = vector(model, "x", 1, ST_INITIAL_ZEROS), *y = vector(model, "y", 1, ST_INITIAL_ZEROS);
    st_value *sum = st_value_add(st_value_scale(st_tape_use(tape, x), 3), st_value_scale(st_tape_use(tape, y), 4));
    assert_int_equal(st_value_backward(st_value_sum(sum, ST_ALL_AXES)), ST_OK);
    assert_int_equal(st_optimiser_step(optimiser), ST_OK);
    assert_true(fabs(numbers(x)[0] + 0.3) < 1e-6 && fabs(numbers(y)[0] + 0.4) < 1e-6);
    st_optimiser_destroy(optimiser);
    st_tape_destroy(tape);
    st_model_destroy(model);
}

static void test_gradients_are_limited_without_a_step(void **state) {
    (void)state;
    float three[] = {0}, four[] = {0}, fixed[] = {7};
    const int64_t shape[] = {1};
    st_tape *tape;
    st_tensor *tensors[3];
    st_optimiser *optimiser;
    const st_tensor *gradient;
    double norm;
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    float *const elements[] = {three, four, fixed};
    for (int i = 0; i < 3; i++) assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 1, shape, elements[i], &tensors[i]), ST_OK);
    st_value *values[] = {st_tape_variable(tape, tensors[0]), st_tape_variable(tape, tensors[1]), st_tape_input(tape, tensors[2])};
    st_value *sum = st_value_add(st_value_add(st_value_scale(values[0], 3), st_value_scale(values[1], 4)), values[2]);
    assert_int_equal(st_value_backward(st_value_sum(sum, ST_ALL_AXES)), ST_OK);
    for (int again = 0; again < 2; again++) {
        assert_int_equal(st_gradients_limit(3, values, 0.5, &norm), ST_OK);
        assert_true(fabs(norm - (again ? 0.5 : 5)) < 1e-6);
    }
    assert_int_equal(st_value_gradient(values[0], &gradient), ST_OK);
    assert_true(fabsf(st_tensor_data(gradient)[0] - 0.3f) < 1e-6f);
    assert_int_equal(st_gradients_limit(3, values, -1, &norm), ST_E_ARGUMENT);
    /* What has no gradient is held by an optimiser, and stays. */
    assert_int_equal(st_optimiser_create_for(3, values, NULL, &optimiser), ST_E_ARGUMENT);
    st_optimiser_options options;
    st_optimiser_options_init(&options, ST_OPTIMISER_PLAIN);
    options.rate = 1;
    assert_int_equal(st_optimiser_create_for(3, values, &options, &optimiser), ST_OK);
    assert_int_equal(st_optimiser_step(optimiser), ST_OK);
    assert_true(fabsf(three[0] + 0.3f) < 1e-6f && fixed[0] == 7);
    st_optimiser_destroy(optimiser);
    st_tape_destroy(tape);
    for (int i = 0; i < 3; i++) st_tensor_destroy(tensors[i]);
}

/* Rows that a step did not touch are not even looked at: NaN there stays, and does no harm. */
static void test_a_table_moves_where_it_was_touched(void **state) {
    (void)state;
    for (int kind = ST_OPTIMISER_PLAIN; kind <= ST_OPTIMISER_SPARSE_ADAM; kind += ST_OPTIMISER_SPARSE_ADAM) {
        st_model *model;
        st_optimiser *optimiser;
        st_optimiser_options options;
        st_tape *tape;
        st_tensor *indices;
        const int64_t rows[] = {5, 1, 5};
        const st_tensor *table, *gradient;
        assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
        assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
        st_optimiser_options_init(&options, kind);
        options.rate = 0.5;
        options.largest_norm = 1e9;
        assert_int_equal(st_optimiser_create(model, &options, &optimiser), ST_OK);
        assert_int_equal(st_tensor_create_shaped(NULL, ST_I64, 1, (int64_t[]){3}, rows, &indices), ST_OK);
        for (int step = 0; step < 3; step++) {
            st_tape_clear(tape);
            st_value *found = st_layer_embedding(model, "table", st_tape_input(tape, indices), 8, 4);
            st_value *weight = st_model_find(model, "table.weight");
            assert_int_equal(st_value_read(weight, &table), ST_OK);
            float before[8 * 4];
            if (step == 0) st_tensor_data(table)[2 * 4] = NAN;
            memcpy(before, st_tensor_data(table), sizeof before);
            assert_int_equal(st_value_backward(st_value_sum(found, ST_ALL_AXES)), ST_OK);
            assert_int_equal(st_value_gradient(weight, &gradient), ST_OK);
            for (int i = 0; i < 8 * 4; i++) assert_true(st_tensor_data(gradient)[i] == (i / 4 == 5 ? 2 : i / 4 == 1 ? 1 : 0));
            assert_int_equal(st_optimiser_step(optimiser), ST_OK);
            for (int i = 0; i < 8 * 4; i++) {
                const float after = st_tensor_data(table)[i];
                const int moved = before[i] != after && !(isnan(before[i]) && isnan(after));
                assert_int_equal(moved, i / 4 == 5 || i / 4 == 1);
                if (kind == ST_OPTIMISER_PLAIN && moved) assert_true(fabsf(before[i] - after - (i / 4 == 5 ? 1.0f : 0.5f)) < 1e-5f);
            }
        }
        st_tensor_destroy(indices);
        st_optimiser_destroy(optimiser);
        st_tape_destroy(tape);
        st_model_destroy(model);
    }
}

/* ---- files ------------------------------------------------------------------------------------------------------------ */

static void save_and_load(const char *ending) {
    char folder[256], path[300];
    st_model *model, *empty, *other;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/model.%s", folder, ending);
    assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
    assert_int_equal(st_model_create(NULL, 4, &empty), ST_OK);
    assert_int_equal(st_model_create(NULL, 5, &other), ST_OK);
    vector(model, "first \"quoted\"", 7, ST_INITIAL_NORMAL);
    vector(model, "second", 0, ST_INITIAL_NORMAL);
    vector(model, "third", 5, ST_INITIAL_NORMAL);
    assert_int_equal(st_model_save(model, path), ST_OK);
    assert_int_equal(st_model_load(empty, path), ST_OK);
    assert_int_equal(st_model_count(empty), 3);
    assert_memory_equal(numbers(st_model_find(empty, "first \"quoted\"")), numbers(st_model_find(model, "first \"quoted\"")),
                        7 * sizeof(double));
    assert_memory_equal(numbers(st_model_find(empty, "third")), numbers(st_model_find(model, "third")), 5 * sizeof(double));
    /* A parameter that the file lacks, and one of another shape. */
    vector(other, "fourth", 2, ST_INITIAL_ONES);
    assert_int_equal(st_model_load(other, path), ST_E_ARGUMENT);
    assert_says("the model's fourth");
    assert_int_equal(st_model_count(other), 1);
    vector(model, "fourth", 2, ST_INITIAL_ZEROS);
    assert_int_equal(st_model_save(model, path), ST_OK);
    vector(other, "third", 6, ST_INITIAL_ONES);
    assert_int_equal(st_model_load(other, path), ST_E_ARGUMENT);
    assert_says("third is 5 in the file, and 6 in the model");
    assert_true(numbers(st_model_find(other, "fourth"))[0] == 1);
    assert_int_equal(st_model_load(other, "model.pt"), ST_E_ARGUMENT);
    assert_int_equal(st_model_save(other, "/nowhere/model.safetensors"), ST_E_IO);
    st_model_destroy(model);
    st_model_destroy(empty);
    st_model_destroy(other);
    st_remove_folder(folder);
}

static void test_saved_and_loaded(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") == NULL) save_and_load("safetensors");
    save_and_load("npz");
}

static void test_single_tensors(void **state) {
    (void)state;
    static const int64_t shape[] = {2, 3, 4};
    char folder[256], path[300];
    st_tensor *tensor, *loaded, *gaps;
    float numbers_of[24];
    int64_t whole[24];
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/tensor.npy", folder);
    for (int i = 0; i < 24; i++) numbers_of[i] = (float)(whole[i] = i * i);
    for (int32_t axes = 0; axes <= 3; axes++) {
        const st_dtype dtype = axes == 2 ? ST_I64 : ST_F32;
        const void *elements = axes == 2 ? (const void *)whole : numbers_of;
        assert_int_equal(st_tensor_create_shaped(NULL, dtype, axes, shape, elements, &tensor), ST_OK);
        assert_int_equal(st_tensor_save(tensor, path), ST_OK);
        assert_int_equal(st_tensor_load(NULL, path, &loaded), ST_OK);
        assert_int_equal(st_tensor_axes(loaded), axes == 0 ? 1 : axes);
        assert_int_equal(st_tensor_dtype(loaded), dtype);
        assert_int_equal(st_tensor_count(loaded), st_tensor_count(tensor));
        assert_memory_equal(st_tensor_elements(loaded), elements, (size_t)(st_tensor_count(tensor) * st_dtype_size(dtype)));
        st_tensor_destroy(loaded);
        st_tensor_destroy(tensor);
    }
    assert_int_equal(st_tensor_view(NULL, 3, 2, 5, numbers_of, &gaps), ST_OK);
    assert_int_equal(st_tensor_save(gaps, path), ST_OK);
    assert_int_equal(st_tensor_load(NULL, path, &loaded), ST_OK);
    assert_true(st_tensor_data(loaded)[3] == 36 && st_tensor_data(loaded)[4] == 100);
    st_tensor_destroy(loaded);
    st_tensor_destroy(gaps);
    st_put_file(path, "no array", 8);
    assert_int_equal(st_tensor_load(NULL, path, &loaded), ST_E_FORMAT);
    assert_null(loaded);
    assert_int_equal(st_tensor_load(NULL, "/nowhere/tensor.npy", &loaded), ST_E_IO);
    assert_int_equal(st_tensor_load(NULL, NULL, &loaded), ST_E_ARGUMENT);
    st_remove_folder(folder);
}

/* Of an archive, a byte that is not as it was: anything but the right numbers in silence. */
static void test_damaged_archives(void **state) {
    (void)state;
    char folder[256], path[300], file[2048];
    st_model *model, *loaded;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/model.npz", folder);
    assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
    vector(model, "a", 3, ST_INITIAL_NORMAL);
    vector(model, "b", 2, ST_INITIAL_NORMAL);
    assert_int_equal(st_model_save(model, path), ST_OK);
    FILE *from = fopen(path, "rb");
    const size_t size = fread(file, 1, sizeof file, from);
    fclose(from);
    int refused = 0;
    for (size_t i = 0; i < size + size / 7; i++) {
        const size_t at = i < size ? i : (i - size) * 7; /* then files that end there */
        file[at] ^= i < size ? 0x21 : 0;
        st_put_file(path, file, i < size ? size : at);
        file[at] ^= i < size ? 0x21 : 0;
        assert_int_equal(st_model_create(NULL, 3, &loaded), ST_OK);
        if (st_model_load(loaded, path) != ST_OK) {
            refused++;
            assert_int_equal(st_model_count(loaded), 0);
        } else if (st_model_find(loaded, "a") != NULL) {
            assert_memory_equal(numbers(st_model_find(loaded, "a")), numbers(st_model_find(model, "a")), 3 * sizeof(double));
        }
        st_model_destroy(loaded);
    }
    assert_true(refused > (int)(size / 2));
    st_model_destroy(model);
    st_remove_folder(folder);
}

/* Tensors that are no parameters, among them one of a type that came later. */
static void test_other_types_are_kept(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    static const char header[] = "{\"norm.num_batches_tracked\":{\"dtype\":\"I64\",\"shape\":[],\"data_offsets\":[0,8]},"
                                 "\"norm.weight\":{\"dtype\":\"F32\",\"shape\":[2],\"data_offsets\":[8,16]},"
                                 "\"mask\":{\"dtype\":\"BOOL\",\"shape\":[3],\"data_offsets\":[16,19]},"
                                 "\"new\":{\"dtype\":\"F4\",\"shape\":[2,5],\"data_offsets\":[19,24]}}";
    static const char data[] = "\x2a\0\0\0\0\0\0\0\0\0\x80\x3f\0\0\0\x40\1\0\1other";
    char folder[256], path[300], archive[300], file[8 + sizeof header - 1 + sizeof data - 1] = {(char)(sizeof header - 1), 1};
    _Static_assert(sizeof header - 1 >= 256 && sizeof header - 1 < 512, "the length's second byte is 1");
    const char *name;
    st_model *model, *other;
    st_value *weight;
    memcpy(file + 8, header, sizeof header - 1);
    memcpy(file + 8 + sizeof header - 1, data, sizeof data - 1);
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/model.safetensors", folder);
    snprintf(archive, sizeof archive, "%s/model.npz", folder);
    st_put_file(path, file, sizeof file);
    assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
    assert_int_equal(st_model_create(NULL, 3, &other), ST_OK);
    for (int round = 0; round < 3; round++) { /* what is loaded again takes the place of what was there */
        if (st_model_load(model, path) != ST_OK) fail_msg("%s", st_last_message());
        assert_int_equal(st_model_count(model), 1);
        assert_non_null(st_model_at(model, 0, &name));
        assert_string_equal(name, "norm.weight");
        assert_null(st_model_find(model, "mask"));
        assert_int_equal(st_model_save(model, path), ST_OK);
        size_t bytes;
        char *written = st_get_file(path, &bytes);
        assert_non_null(strstr(written + 8, "{\"dtype\":\"F4\",\"shape\":[2,5],"));
        assert_memory_equal(written + bytes - (sizeof data - 1), data, sizeof data - 1);
        free(written);
    }
    assert_int_equal(st_model_add(model, "mask", NULL, 1, (int64_t[]){3}, &weight), ST_E_ARGUMENT);
    assert_says("mask has elements of BOOL in the file");
    assert_int_equal(st_model_add(other, "mask", NULL, 1, (int64_t[]){3}, &weight), ST_OK);
    assert_int_equal(st_model_load(other, path), ST_E_ARGUMENT);
    assert_says("mask has elements of BOOL in the file, and of f32 in the model");
    assert_int_equal(st_model_count(other), 1);
    assert_int_equal(st_model_save(model, archive), ST_E_ARGUMENT);
    assert_says("elements of F4, which NumPy does not support");
    st_model_destroy(model);
    st_model_destroy(other);
    st_remove_folder(folder);
}

/* Headers that are wrong in one thing each, with 8 bytes behind them. */
static void test_wrong_files(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    static const char *const cases[][2] = {
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[2],\"data_offsets\":[0,8]}}", ""},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[1],\"data_offsets\":[0,4]}}", "4 bytes at the end belong to no tensor"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[1],\"data_offsets\":[4,8]}}", "there is a gap before it"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[1],\"data_offsets\":[0,4]},\"b\":{\"dtype\":\"F32\",\"shape\":[2],\"data_offsets\":[0,8]}}",
         "overlaps"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[3],\"data_offsets\":[0,8]}}", "do not match its shape"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[4],\"data_offsets\":[0,16]}}", "past the file's end"},
        {"{\"a\":{\"dtype\":\"I64\",\"shape\":[2],\"data_offsets\":[0,8]}}", "do not match its shape"},
        {"{\"a\":{\"dtype\":\"i64\",\"shape\":[1],\"data_offsets\":[0,8]}}", "has dtype i64, which is unknown"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[-2],\"data_offsets\":[0,8]}}", "its shape is not a list"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[9223372036854775807,8],\"data_offsets\":[0,8]}}", "more elements than a file"},
        {"{\"a\":{\"dtype\":\"F32\",\"shape\":[1],\"data_offsets\":[0,4]},\"a\":{\"dtype\":\"F32\",\"shape\":[1],\"data_offsets\":[4,8]}}",
         "duplicate"},
        {"{\"a\":{\"dtype\":\"F32\",\"data_offsets\":[0,8]}}", "it lacks"},
        {"{\"a\":7}", "it is not an object"},
        {"[]", "not an object"},
        {"{", "not valid JSON"},
        {"{\"a\x7f\":{\"dtype\":\"I\\n\",\"shape\":[1],\"data_offsets\":[0,8]}}", "tensor \"a\\x7f\" has dtype I\\n"},
        {"{\x02", "near '\\x02'"},
    };
    char folder[256], path[300], file[512];
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/model.safetensors", folder);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_model *model;
        const size_t length = strlen(cases[i][0]);
        memset(file, 0, sizeof file);
        file[0] = (char)length;
        memcpy(file + 8, cases[i][0], length);
        st_put_file(path, file, 8 + length + 8);
        assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
        const st_status status = st_model_load(model, path);
        assert_int_equal(status == ST_OK, i == 0);
        if (i > 0) assert_says(cases[i][1]);
        assert_int_equal(st_model_count(model), i == 0);
        st_model_destroy(model);
    }
    st_put_file(path, "short", 5);
    st_model *model;
    assert_int_equal(st_model_create(NULL, 3, &model), ST_OK);
    assert_int_equal(st_model_load(model, path), ST_E_FORMAT);
    st_model_destroy(model);
    st_remove_folder(folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_values_are_drawn_by_seed_and_name),
        cmocka_unit_test(test_names_and_shapes),
        cmocka_unit_test(test_optimisers),
        cmocka_unit_test(test_long_gradients_are_shortened),
        cmocka_unit_test(test_gradients_are_limited_without_a_step),
        cmocka_unit_test(test_a_table_moves_where_it_was_touched),
        cmocka_unit_test(test_saved_and_loaded),
        cmocka_unit_test(test_single_tensors),
        cmocka_unit_test(test_damaged_archives),
        cmocka_unit_test(test_wrong_files),
        cmocka_unit_test(test_other_types_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
