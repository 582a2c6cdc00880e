/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * train_fashion.c - trains a classifier on Fashion-MNIST, and saves it.
 *
 *     train_fashion [--device ID] [mlp|cnn|experts] [EPOCHS] [FILE.safetensors]
 *
 * ID is "cpu", which is the default, or a GPU such as "wgpu:0" or "cuda:0".
 * The environment variable FASHION overrides the directory of the four data files, which defaults to that of Debian's
 * dataset-fashion-mnist.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "picture_batches.h"

enum { BATCH = 64, EXPERTS = 16 };

static const char *device = "cpu";

/* The batch's images on the device. The labels are integers, which may stay on the CPU. */
static st_value *images_of(st_tape *tape, const picture_batch *batch) {
    st_value *images = st_tape_input(tape, batch->picture_tensor);
    return strcmp(device, "cpu") == 0 ? images : st_value_to(images, device);
}

/*
 * Scores of the classes for each picture. What a network puts into *beside is added to the loss. `step` counts the batches of all epochs,
 * and selects the dropout mask. So a run that resumes from saved files gets the masks of an uninterrupted one.
 */
typedef st_value *network(st_model *model, st_value *images, uint64_t step, st_value **beside);

static st_value *mlp(st_model *model, st_value *images, uint64_t step, st_value **beside) {
    (void)step;
    (void)beside;
    st_value *rows = st_value_reshape(images, 2, (int64_t[]){-1, PIXELS});
    return st_layer_linear(model, "fc2", st_value_relu(st_layer_linear(model, "fc1", rows, 256)), CLASSES);
}

static st_value *cnn(st_model *model, st_value *images, uint64_t step, st_value **beside) {
    (void)beside;
    st_value *lines = st_value_max_pool2d(st_value_relu(st_layer_conv2d(model, "conv1", images, 32, 3, 1, 1)), 2, 2);
    st_value *shapes = st_value_max_pool2d(st_value_relu(st_layer_conv2d(model, "conv2", lines, 64, 3, 1, 1)), 2, 2);
    st_value *features = st_value_reshape(shapes, 2, (int64_t[]){-1, 64 * 7 * 7});
    return st_layer_linear(model, "fc", st_value_dropout_with(features, 0.3, step), CLASSES);
}

/* A gate scores all experts, and the two best look at a picture. Beside the loss stands how unevenly the gate uses them. */
static st_value *experts(st_model *model, st_value *images, uint64_t step, st_value **beside) {
    (void)step;
    st_value *rows = st_value_reshape(images, 2, (int64_t[]){-1, PIXELS}), *picked;
    st_value *scores = st_layer_linear(model, "gate", rows, EXPERTS), *best = st_value_topk(scores, 2, &picked);
    st_value *hidden = st_value_relu(st_layer_experts(model, "wide", rows, picked, EXPERTS, 32));
    st_value *answers = st_layer_experts(model, "narrow", hidden, picked, EXPERTS, CLASSES);
    st_value *shares = st_value_mean(st_value_softmax(scores), 0);
    *beside = st_value_scale(st_value_sum(st_value_multiply(shares, shares), ST_ALL_AXES), 0.01 * EXPERTS);
    return st_value_sum(st_value_multiply(answers, st_value_reshape(st_value_softmax(best), 3, (int64_t[]){-1, 2, 1})), 1);
}

static st_status train_epoch(st_tape *tape, st_model *model, st_optimiser *optimiser, network *run, const idx_set *set, size_t *order,
                             const picture_batch *to, int epoch) {
    st_status status = ST_OK;
    uint64_t step = (uint64_t)(epoch - 1) * (set->count / BATCH);
    shuffle(order, set->count);
    st_tape_set_training(tape, 1);
    for (size_t first = 0; first + BATCH <= set->count && status == ST_OK; first += BATCH) {
        st_value *beside = NULL;
        take_batch(set, order, first, to);
        st_tape_clear(tape);
        st_value *scores = run(model, images_of(tape, to), ++step, &beside);
        st_value *loss = st_value_cross_entropy(scores, st_tape_input(tape, to->label_tensor));
        status = st_value_backward(beside == NULL ? loss : st_value_add(loss, beside));
        if (status == ST_OK) status = st_optimiser_step(optimiser);
    }
    return status;
}

static size_t largest(const float *scores) {
    size_t best = 0;
    for (size_t i = 1; i < CLASSES; i++) best = scores[i] > scores[best] ? i : best;
    return best;
}

static st_status count_right(st_tape *tape, st_model *model, network *run, const idx_set *set, const picture_batch *to, size_t *right) {
    st_status status = ST_OK;
    *right = 0;
    st_tape_set_training(tape, 0);
    for (size_t first = 0; first + BATCH <= set->count && status == ST_OK; first += BATCH) {
        const st_tensor *scores = NULL;
        st_value *beside;
        take_batch(set, NULL, first, to);
        st_tape_clear(tape);
        status = st_value_read(run(model, images_of(tape, to), 0, &beside), &scores);
        for (size_t i = 0; i < BATCH && status == ST_OK; i++)
            *right += largest(st_tensor_data(scores) + i * CLASSES) == set->labels[first + i];
    }
    return status;
}

static st_status train(st_context *context, network *run, int epochs, const idx_set *training, const idx_set *test, const char *path) {
    picture_batch pictures;
    st_tape *tape = NULL;
    st_model *model = NULL;
    st_optimiser *optimiser = NULL;
    st_optimiser_options options;
    st_optimiser_options_init(&options, ST_OPTIMISER_ADAM);
    size_t *order = number_pictures(training->count), right = 0;
    const size_t looked_at = test->count / BATCH * BATCH; /* whole batches alone */
    st_status status = open_batch(context, BATCH, &pictures);
    if (order == NULL) status = ST_E_MEMORY;
    if (status == ST_OK) status = st_tape_create(context, NULL, &tape);
    if (status == ST_OK) status = st_model_create(context, 1, &model);
    if (status == ST_OK) status = st_model_to(model, device);
    if (status == ST_OK) status = st_optimiser_create(model, &options, &optimiser);
    for (int epoch = 1; epoch <= epochs && status == ST_OK; epoch++) {
        st_optimiser_set_rate(optimiser, options.rate * (epochs - epoch + 1) / epochs);
        status = train_epoch(tape, model, optimiser, run, training, order, &pictures, epoch);
        if (status == ST_OK) status = count_right(tape, model, run, test, &pictures, &right);
        if (status == ST_OK) printf("epoch %d: %.1f %% test accuracy\n", epoch, 100.0 * (double)right / (double)looked_at);
        fflush(stdout);
    }
    if (status == ST_OK && path != NULL) status = st_model_save(model, path);
    if (status == ST_OK && path != NULL) printf("Saved the model to %s\n", path);
    st_optimiser_destroy(optimiser);
    st_tape_destroy(tape);
    st_model_destroy(model);
    close_batch(&pictures);
    free(order);
    return status;
}

static network *find_network(const char *name) {
    static const struct {
        const char *name;
        network *run;
    } networks[] = {{"mlp", mlp}, {"cnn", cnn}, {"experts", experts}};
    for (size_t i = 0; i < sizeof networks / sizeof networks[0]; i++)
        if (strcmp(networks[i].name, name) == 0) return networks[i].run;
    return NULL;
}

int main(int count, char **arguments) {
    if (count > 2 && strcmp(arguments[1], "--device") == 0) {
        device = arguments[2];
        arguments += 2;
        count -= 2;
    }

    network *run = find_network(count > 1 ? arguments[1] : "mlp");
    const int epochs = count > 2 ? atoi(arguments[2]) : 5;
    idx_set training = {0}, test = {0};
    st_context *context = NULL;
    if (run == NULL || epochs < 1) {
        fprintf(stderr, "usage: train_fashion [--device ID] [mlp|cnn|experts] [EPOCHS] [FILE.safetensors]\n");
        return 2;
    }
    int failed = !read_fashion(&training, &test);
    if (!failed && (st_context_create(NULL, &context) != ST_OK ||
                    train(context, run, epochs, &training, &test, count > 3 ? arguments[3] : NULL) != ST_OK)) {
        fprintf(stderr, "train_fashion: %s\n", st_last_message());
        failed = 1;
    }
    st_context_destroy(context);
    idx_free(&training);
    idx_free(&test);
    return failed;
}
