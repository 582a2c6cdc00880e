/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * train_mesh.c - decentralized training of a softmax regression on Fashion-MNIST, by eight agents with three neighbors each and 10%
 * message loss.
 *
 *     train_mesh [PICTURE.png] [EVERY] [PART]
 *
 * EVERY is the number of steps between gossip rounds, and PART is the fraction of the parameters in a message. Both default to 1. The PNG
 * plots the accuracy of agent 0. In the last run, that agent is disconnected from step 300 to 340. The environment variable FASHION
 * overrides the directory of the four data files, which defaults to that of Debian's dataset-fashion-mnist.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "chart.h"
#include "picture_batches.h"

enum { AGENTS = 8, STEPS = 600, BATCH = 32, LOOK = 10, AWAY = 300, BACK = 340 };
enum { ONE_PLACE, MIXED, BY_CLASS, ONE_AWAY, WAYS };

static const char *const names[WAYS] = {"centralized", "mixed data", "one or two classes each", "mixed, one agent away"};

typedef struct member {
    st_model *model;
    st_optimiser *optimiser;
    st_agent *agent;
} member;

typedef struct study {
    st_context *context;
    st_tape *tape;
    idx_set training, test;
    picture_batch tests;
    long every;
    double part, curves[WAYS][STEPS / LOOK + 1], by_class[WAYS][CLASSES];
} study;

static st_value *scores_of(study *s, st_model *model, const picture_batch *batch) {
    st_tape_clear(s->tape);
    st_value *pictures = st_value_reshape(st_tape_input(s->tape, batch->picture_tensor), 2, (int64_t[]){batch->count, PIXELS});
    return st_layer_linear(model, "classify", pictures, CLASSES);
}

/* In percent: of all test pictures, and of each class. */
static st_status measure(study *s, st_model *model, double *all, double by_class[CLASSES]) {
    const st_tensor *named = NULL;
    double right[CLASSES] = {0}, counts[CLASSES] = {0};
    const st_status status = st_value_read(st_value_argmax(scores_of(s, model, &s->tests), 1), &named);
    for (int64_t i = 0; i < s->tests.count && status == ST_OK; i++) {
        counts[s->tests.labels[i]]++;
        right[s->tests.labels[i]] += ((const int64_t *)st_tensor_elements(named))[i] == s->tests.labels[i];
    }
    *all = 0;
    for (int i = 0; i < CLASSES; i++) *all += 100 * right[i] / (double)s->tests.count, by_class[i] = 100 * right[i] / fmax(counts[i], 1);
    return status;
}

static st_status open_members(study *s, st_mesh *mesh, member *members, uint64_t count) {
    st_optimiser_options descent;
    st_optimiser_options_init(&descent, ST_OPTIMISER_PLAIN);
    st_status status = ST_OK;
    for (uint64_t i = 0; i < count && status == ST_OK; i++) {
        st_agent_options options;
        st_agent_options_init(&options, i);
        options.part = s->part;
        status = st_model_create(s->context, 1, &members[i].model); /* one seed: all begin alike */
        if (status == ST_OK) status = st_optimiser_create(members[i].model, &descent, &members[i].optimiser);
        if (status == ST_OK) status = st_agent_create_for(members[i].model, &options, &members[i].agent);
        if (status == ST_OK) status = st_mesh_register(mesh, members[i].agent);
    }
    for (uint64_t i = 0; i < count && count > 1 && status == ST_OK; i++) { /* a ring, and across it */
        status = st_mesh_connect(mesh, i, (i + 1) % count);
        if (status == ST_OK && i < count / 2) status = st_mesh_connect(mesh, i, i + count / 2);
    }
    return status;
}

/* All pictures in the order in which they are dealt out, each agent's share shuffled. NULL: no memory. */
static size_t *deal(const idx_set *set, int way) {
    size_t *order = number_pictures(set->count), next = 0;
    for (int label = 0; label < CLASSES && order != NULL && way == BY_CLASS; label++)
        for (size_t i = 0; i < set->count; i++)
            if (set->labels[i] == label) order[next++] = i;
    for (size_t i = 0; i < AGENTS && order != NULL; i++) shuffle(order + i * (set->count / AGENTS), set->count / AGENTS);
    return order;
}

static st_status train(study *s, int way, st_mesh *mesh, const member *members, size_t count) {
    const size_t share = s->training.count / count, size = (size_t)BATCH * AGENTS / count;
    size_t *order = deal(&s->training, way);
    picture_batch batch;
    st_status status = open_batch(s->context, (int64_t)size, &batch);
    if (order == NULL) status = st_apply_message(ST_E_MEMORY, "no memory");
    for (size_t step = 1; step <= STEPS && status == ST_OK; step++) {
        if (way == ONE_AWAY && step == AWAY) status = st_mesh_sleep(mesh, 0, (BACK - AWAY) / s->every);
        for (size_t i = 0; i < count && status == ST_OK; i++) {
            take_batch(&s->training, order, i * share + step % (share / size) * size, &batch);
            st_value *scores = scores_of(s, members[i].model, &batch);
            status = st_value_backward(st_value_cross_entropy(scores, st_tape_input(s->tape, batch.label_tensor)));
            if (status == ST_OK) status = st_optimiser_set_rate(members[i].optimiser, 0.1 * (double)(STEPS + 1 - step) / STEPS);
            if (status == ST_OK) status = st_optimiser_step(members[i].optimiser);
            if (status == ST_OK) status = st_agent_step(members[i].agent);
        }
        if (status == ST_OK && step % (size_t)s->every == 0) status = st_mesh_round(mesh);
        for (size_t i = 0; i < count && status == ST_OK; i++) status = st_agent_step(members[i].agent); /* the models get what came */
        if (status == ST_OK && step % LOOK == 0) status = measure(s, members[0].model, &s->curves[way][step / LOOK], s->by_class[way]);
    }
    close_batch(&batch);
    free(order);
    return status;
}

static st_status try_way(study *s, int way) {
    const st_mesh_options network = {.struct_size = sizeof network, .seed = 1, .loss = 0.1};
    const size_t count = way == ONE_PLACE ? 1 : AGENTS;
    member members[AGENTS] = {{0}};
    st_mesh *mesh = NULL;
    double all = 0, worst = 0;
    st_status status = st_mesh_create(s->context, &network, &mesh);
    if (status == ST_OK) status = open_members(s, mesh, members, count);
    if (status == ST_OK) status = train(s, way, mesh, members, count);
    if (status == ST_OK) status = st_mesh_run(mesh, 1e-6, 100000, NULL);
    if (status == ST_OK) status = st_agent_step(members[0].agent);
    if (status == ST_OK) status = measure(s, members[0].model, &all, s->by_class[way]);
    for (int i = 0; i < CLASSES; i++) worst = fmax(worst, s->by_class[ONE_PLACE][i] - s->by_class[way][i]);
    if (status == ST_OK) printf("%-24s %.1f %% after settling; no class more than %.1f below centralized\n", names[way], all, worst);
    st_mesh_destroy(mesh);
    for (size_t i = 0; i < count; i++) {
        st_agent_destroy(members[i].agent);
        st_optimiser_destroy(members[i].optimiser);
        st_model_destroy(members[i].model);
    }
    return status;
}

static st_status draw(const study *s, const char *path) {
    char why[PNG_FILE_WHY] = "no memory";
    chart picture;
    if (!chart_open(&picture, 1, 520)) return st_apply_message(ST_E_MEMORY, why);
    chart_begin(&picture, 0, (chart_axis){0, STEPS, "step", 0}, (chart_axis){0, 90, "test accuracy of agent 0, %", 0}, 1);
    for (int way = WAYS - 1; way >= 0; way--) chart_curve(&picture, s->curves[way], STEPS / LOOK + 1, LOOK, names[way], way);
    const int is_written = chart_write(&picture, path, why);
    chart_close(&picture);
    return is_written ? ST_OK : st_apply_message(ST_E_IO, why);
}

int main(int argc, char **argv) {
    static study s;
    s.every = argc > 2 ? strtol(argv[2], NULL, 10) : 1;
    s.part = argc > 3 ? strtod(argv[3], NULL) : 1;
    if (s.every < 1) return fputs("usage: train_mesh [PICTURE.png] [EVERY] [PART]\n", stderr), 2;
    const int has_pictures = read_fashion(&s.training, &s.test) && s.training.count >= (size_t)BATCH * AGENTS;
    st_status status = has_pictures ? st_context_create(NULL, &s.context) : st_apply_message(ST_E_IO, "it needs 256 images");
    if (status == ST_OK) status = st_tape_create(s.context, NULL, &s.tape);
    if (status == ST_OK) status = open_batch(s.context, (int64_t)s.test.count, &s.tests);
    if (status == ST_OK) take_batch(&s.test, NULL, 0, &s.tests);
    for (int way = 0; way < WAYS && status == ST_OK; way++) {
        s.curves[way][0] = 100.0 / CLASSES; /* a guess */
        status = try_way(&s, way);
    }
    const int after = BACK / LOOK + 1;
    if (status == ST_OK)
        printf("%d steps after it was away: %.1f %%; never away: %.1f %%\n", LOOK, s.curves[ONE_AWAY][after], s.curves[MIXED][after]);
    if (status == ST_OK) status = draw(&s, argc > 1 ? argv[1] : "mesh.png");
    if (status != ST_OK) fprintf(stderr, "train_mesh: %s\n", st_last_message());
    close_batch(&s.tests);
    st_tape_destroy(s.tape);
    st_context_destroy(s.context);
    idx_free(&s.training);
    idx_free(&s.test);
    return status == ST_OK ? 0 : 1;
}
