/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * clean_labels.c - data cleaning by bilevel optimization. Half of 5,000 Fashion-MNIST images are mislabeled as the next class. A weight
 * for each example is learned by differentiating the loss on 500 clean images through training.
 *
 *     clean_labels [SEED] [PICTURE.png] [small]        small: 2,500 images of 14 x 14
 *
 * The PNG shows the 96 images with the lowest weights, and a red line marks those that were mislabeled. The environment variable FASHION
 * overrides the directory of the four data files, which defaults to that of Debian's dataset-fashion-mnist.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "picture_batches.h"
#include "png_file.h"

enum { MOST = 5000, RIGHT = 500, ROUNDS = 20, ACROSS = 16, DOWN = 6, CELL = 2 * SIDE + 6 };

static const double penalty = 0.01;

/* Pictures as rows, less a grey that makes training quicker, and a row with one 1 for each label. */
typedef struct examples {
    int64_t count;
    st_tensor *pictures, *labels;
} examples;

typedef struct cleaning {
    const examples *training, *right;
} cleaning;

static st_status take(const idx_set *set, const size_t *order, int64_t count, int64_t side, examples *to) {
    const int64_t step = SIDE / side;
    to->count = count;
    st_status status = st_tensor_create_shaped(NULL, ST_F32, 2, (int64_t[]){count, side * side}, NULL, &to->pictures);
    if (status == ST_OK) status = st_tensor_create_shaped(NULL, ST_F32, 2, (int64_t[]){count, CLASSES}, NULL, &to->labels);
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        const size_t number = order != NULL ? order[i] : (size_t)i;
        float *row = st_tensor_data(to->pictures) + i * side * side;
        for (int64_t pixel = 0; pixel < PIXELS; pixel++)
            row[pixel / SIDE / step * side + pixel % SIDE / step] += (set->images[number * PIXELS + (size_t)pixel] - 0.3F) / (float)step;
        st_tensor_data(to->labels)[i * CLASSES + set->labels[number]] = 1;
    }
    return status;
}

/* -log of the chance that softmax regression gives each label. */
static st_value *losses_of(st_tape *tape, st_model *weights, const examples *on) {
    st_value *logs = st_value_log_softmax(st_layer_linear(weights, "classify", st_tape_input(tape, on->pictures), CLASSES));
    return st_value_scale(st_value_sum(st_value_multiply(logs, st_tape_input(tape, on->labels)), 1), -1);
}

static st_value *training_loss(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    st_value *trust = st_value_sigmoid(st_tape_use(tape, st_model_find(hyper, "trust")));
    st_value *loss = st_value_mean(st_value_multiply(losses_of(tape, weights, ((const cleaning *)user)->training), trust), 0);
    (void)step;
    for (int64_t i = 0; i < st_model_count(weights); i++) {
        st_value *w = st_tape_use(tape, st_model_at(weights, i, NULL));
        loss = st_value_add(loss, st_value_scale(st_value_sum(st_value_multiply(w, w), ST_ALL_AXES), penalty / 2));
    }
    return loss;
}

static st_value *right_loss(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)hyper, (void)step, st_value_mean(losses_of(tape, weights, ((const cleaning *)user)->right), 0);
}

static st_status measure(st_context *context, st_model *weights, const examples *test, double *percent) {
    st_tape *tape = NULL;
    const st_tensor *named = NULL;
    st_status status = st_tape_create(context, NULL, &tape);
    if (status == ST_OK)
        status =
            st_value_read(st_value_argmax(st_layer_linear(weights, "classify", st_tape_input(tape, test->pictures), CLASSES), 1), &named);
    *percent = 0;
    for (int64_t i = 0; i < test->count && status == ST_OK; i++)
        *percent +=
            st_tensor_data(test->labels)[i * CLASSES + ((const int64_t *)st_tensor_elements(named))[i]] * 100.0 / (double)test->count;
    st_tape_destroy(tape);
    return status;
}

/* Trains on examples whose trust, before a sigmoid, is `trust`, and learns it for so many rounds. */
static st_status train(st_context *context, cleaning data, float *trust, int rounds, const examples *test, double *percent) {
    const size_t bytes = (size_t)data.training->count * sizeof *trust;
    st_model *weights = NULL, *hyper = NULL;
    st_optimiser *optimiser = NULL;
    st_bilevel *problem = NULL;
    st_value *parameter = NULL;
    const st_tensor *learnt = NULL;
    st_optimiser_options adam;
    st_bilevel_options options;
    st_optimiser_options_init(&adam, ST_OPTIMISER_ADAM);
    adam.rate = 0.5;
    adam.epsilon = 1e-12; /* one example in thousands has a small gradient */
    st_bilevel_options_init(&options, ST_BILEVEL_CG);
    options.inner = training_loss;
    options.outer = right_loss;
    options.user = &data;
    options.rate = 0.3;
    options.tolerance = 0.01;
    st_status status = st_model_create(context, 0, &weights);
    if (status == ST_OK) status = st_model_create(context, 0, &hyper);
    if (status == ST_OK) status = st_model_add(hyper, "trust", NULL, 1, &data.training->count, &parameter);
    if (status == ST_OK) status = st_value_read(parameter, &learnt);
    if (status == ST_OK) memcpy(st_tensor_data(learnt), trust, bytes);
    if (status == ST_OK) status = st_optimiser_create(hyper, &adam, &optimiser);
    if (status == ST_OK) status = st_bilevel_create(weights, hyper, &options, &problem);
    if (status == ST_OK) status = st_bilevel_train(problem, 150);
    for (int round = 0; round < rounds && status == ST_OK; round++) {
        status = st_bilevel_gradient(problem, NULL);
        if (status == ST_OK) status = st_optimiser_step(optimiser);
        if (status == ST_OK) status = st_bilevel_train(problem, 50);
    }
    if (status == ST_OK) memcpy(trust, st_tensor_data(learnt), bytes);
    if (status == ST_OK) status = measure(context, weights, test, percent);
    st_bilevel_destroy(problem);
    st_optimiser_destroy(optimiser);
    st_model_destroy(hyper);
    st_model_destroy(weights);
    return status;
}

static st_status draw(st_context *context, const char *path, const idx_set *set, const size_t *order, int64_t count, const float *trust,
                      const char *is_wrong) {
    static unsigned char pixels[DOWN * CELL][ACROSS * CELL][4];
    float least[ACROSS * DOWN];
    int64_t numbers[ACROSS * DOWN];
    char why[PNG_FILE_WHY];
    const st_status status = st_bottomk(context, ST_F32, trust, 1, count, (int64_t)ACROSS * DOWN, least, numbers);
    if (status != ST_OK) return status;
    memset(pixels, 255, sizeof pixels);
    for (size_t i = 0; i < (size_t)ACROSS * DOWN; i++)
        for (size_t y = 0; y < CELL - 2; y++)
            for (size_t x = 0; x < (size_t)2 * SIDE; x++) {
                unsigned char *pixel = pixels[i / ACROSS * CELL + y + 1][i % ACROSS * CELL + x + 3];
                if (y / 2 < SIDE) memset(pixel, 255 - (int)(255 * set->images[order[numbers[i]] * PIXELS + y / 2 * SIDE + x / 2]), 3);
                if (y / 2 >= SIDE && is_wrong[numbers[i]]) memcpy(pixel, (unsigned char[]){210, 40, 40}, 3);
            }
    return png_file_write(path, ACROSS * CELL, DOWN * CELL, &pixels[0][0][0], why) ? ST_OK : st_apply_message(ST_E_IO, why);
}

static st_status compare(st_context *context, const examples sets[3], float *trust, const char *is_wrong) {
    static const char *const names[] = {"the 500 clean images", "all images", "correct labels (oracle)", "all, with learned weights"};
    st_status status = ST_OK;
    for (int way = 0; way < 4 && status == ST_OK; way++) {
        double percent = 0;
        for (int64_t i = 0; i < MOST; i++) trust[i] = way == 3 ? 0 : way == 2 && is_wrong[i] ? -30 : 30;
        status = train(context, (cleaning){&sets[way == 0], &sets[1]}, trust, way == 3 ? ROUNDS : 0, &sets[2], &percent);
        if (status == ST_OK) printf("%-25s %.1f %% test accuracy\n", names[way], percent);
    }
    double found = 0, wrong = 0, both = 0;
    for (int64_t i = 0; i < sets[0].count; i++) found += trust[i] < 0, wrong += is_wrong[i], both += trust[i] < 0 && is_wrong[i];
    if (status == ST_OK)
        printf("%.0f labels flagged, including %.0f of the %.0f wrong ones: F1 %.3f\n", found, both, wrong, 2 * both / (found + wrong));
    return status;
}

int main(int argc, char **argv) {
    static float trust[MOST];
    static char is_wrong[MOST];
    const int is_small = argc > 3 && strcmp(argv[3], "small") == 0;
    const int64_t count = is_small ? MOST / 2 : MOST, side = is_small ? SIDE / 2 : SIDE;
    idx_set training = {0}, test = {0};
    examples sets[3] = {{0}};
    st_context *context = NULL;
    size_t *order = read_fashion(&training, &test) && training.count >= MOST + RIGHT ? number_pictures(training.count) : NULL;
    st_status status = order != NULL ? st_context_create(NULL, &context) : st_apply_message(ST_E_IO, "it needs 5,500 images");
    for (long seed = argc > 1 ? strtol(argv[1], NULL, 10) % 100 : 1; seed > 0 && status == ST_OK; seed--) shuffle(order, training.count);
    for (int64_t i = 0; i < count && order != NULL; i += 2) {
        is_wrong[i] = 1;
        training.labels[order[i]] = (unsigned char)((training.labels[order[i]] + 1) % CLASSES);
    }
    if (status == ST_OK) status = take(&training, order, count, side, &sets[0]);
    if (status == ST_OK) status = take(&training, order + count, RIGHT, side, &sets[1]);
    if (status == ST_OK) status = take(&test, NULL, (int64_t)test.count, side, &sets[2]);
    if (status == ST_OK) status = compare(context, sets, trust, is_wrong);
    if (status == ST_OK && order != NULL)
        status = draw(context, argc > 2 ? argv[2] : "distrusted.png", &training, order, count, trust, is_wrong);
    if (status != ST_OK) fprintf(stderr, "clean_labels: %s\n", st_last_message());
    for (int i = 0; i < 3; i++) st_tensor_destroy(sets[i].pictures), st_tensor_destroy(sets[i].labels);
    st_context_destroy(context);
    free(order);
    idx_free(&training);
    idx_free(&test);
    return status == ST_OK ? 0 : 1;
}
