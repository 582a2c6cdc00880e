/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * training.c - the training loop, after Nickel and Kiela, "Poincare Embeddings for Learning Hierarchical Representations" (2017). It uses
 * Riemannian Adam instead of SGD, and one set of negatives for all ancestors of a node.
 *
 * The first fifteenth of the epochs is a burn-in with small steps, which establishes the angular layout (negative_sampling.c).
 *
 * The loss is a softmax of -d. It keeps separating pairs that are already in the right order, at the expense of those that are not.
 * Scaling distances by SHARPNESS makes it depend almost only on the order. A ball of smaller curvature has such distances, so points are
 * trained there and then scaled into the requested ball. This is not done below ROOMY dimensions, where points must pass each other to
 * find their angles, and need the long-range gradients.
 */
#define _GNU_SOURCE /* clock_gettime */
#include "embedding/training.h"

#include <math.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "spiraltorch/poincare.h"
#include "zspace/hypergrad.h"

#define SHARPNESS 2.5

enum { ROOMY = 5 };

enum { STEPS = 24 }; /* the target number of batches per epoch; there are more if long lists fill batches early */

enum { POLL_INTERVAL_NS = 100000000 }; /* the minimum time between two checks for cancellation, in nanoseconds */

/* One node of a batch. Its training lists begin at index `start` of the batch's `rows`. */
typedef struct batch_node {
    int64_t anchor, start;
    int32_t lists;
    float loss; /* the lists' sum */
} batch_node;

typedef struct st_training {
    st_blocks blocks;
    const st_embedding_options *options;
    const st_hierarchy *hierarchy;
    st_ranking_call call; /* the loss kernels and their arguments, for the training curvature, which may differ from the requested one */
    st_sampler sampler;
    st_hypergrad *tape;
    st_tensor *points;
    uint64_t random;
    st_draw_turn turn;    /* of the epoch */
    int64_t next_poll_ns; /* the st_clock_ns time of the next check for cancellation */
    int64_t *order;       /* the `anchors` nodes that have training lists, shuffled in every epoch */
    int64_t anchors, most_nodes, most_rows;
    int64_t count; /* the number of nodes in the current batch */
    batch_node *batch;
    st_row_gradients *graded; /* parallel to `batch` */
    int64_t *rows;
    float *gradients; /* parallel to `rows` */
    int64_t epoch;    /* the next epoch to run */
    double rate;      /* the base learning rate, before burn-in and decay */
    double curvature; /* the curvature of the ball that the points are trained in */
} training;

double st_embedding_unit(double curvature) { return curvature > 2 * ST_FLAT_CURVATURE ? 1 : 1 / sqrt(-curvature); }

static void shuffle(training *of) {
    for (int64_t i = of->anchors - 1; i > 0; i--) {
        const int64_t other = st_draw_below(&of->random, i + 1), node = of->order[i];
        of->order[i] = of->order[other];
        of->order[other] = node;
    }
}

/* Samples the training lists of one node of the batch, and computes their loss and gradients while the lists are still in the cache. */
static void grade_item(void *argument, int64_t item, int32_t worker) {
    const training *of = argument;
    const st_hierarchy *from = of->hierarchy;
    batch_node *at = &of->batch[item];
    const size_t cols = of->call.points.cols;
    float *gradients = of->gradients + (size_t)at->start * cols;
    st_node_lists lists = {.rows = of->rows + at->start};
    int64_t begin = 0;
    st_sampler_draw(&of->sampler, at->anchor, (st_draw_turn){of->turn.phase, of->turn.key, worker}, &lists);
    at->loss = 0;
    at->lists = lists.count;
    for (int32_t i = 0; i < lists.count; begin = lists.ends[i++]) {
        const int is_weighted = from->importance != NULL && i == 0 && from->learned[at->anchor] > 0;
        const int64_t negatives = lists.ends[i] - begin - 1 - lists.positives[i];
        at->loss += of->call.kernels->grade(&of->call.points, lists.rows + begin, (size_t)lists.positives[i], (size_t)negatives,
                                            is_weighted ? from->importance + from->above_start[at->anchor] : NULL,
                                            gradients + (size_t)begin * cols);
    }
    of->graded[item] = (st_row_gradients){begin, lists.rows, gradients};
}

/* Fills the batch with as many nodes as fit, starting at order[next]. Returns the index in `order` of the first node that remains. */
static int64_t fill_batch(training *of, int64_t next) {
    int64_t start = 0;
    for (of->count = 0; of->count < of->most_nodes && next < of->anchors; of->count++, next++) {
        const int64_t anchor = of->order[next], needed = st_sampler_room(&of->sampler, anchor);
        if (start + needed > of->most_rows) break;
        of->batch[of->count] = (batch_node){.anchor = anchor, .start = start};
        start += needed;
    }
    return next;
}

/*
 * Checks for cancellation, at most once in POLL_INTERVAL_NS nanoseconds. The caller's callback can take much longer than a batch, for
 * example if it has to wait for Python's GIL.
 */
static st_status poll_cancellation(training *of) {
    const int64_t now = st_clock_ns();
    if (now < of->next_poll_ns) return ST_OK;
    of->next_poll_ns = now + POLL_INTERVAL_NS;
    return st_embedding_ask(of->options);
}

static st_status run_epoch(training *of, double *loss) {
    double sum = 0;
    int64_t lists = 0;
    st_status status = ST_OK;
    shuffle(of);
    of->turn.key = st_random_bits(&of->random);
    for (int64_t next = 0; next < of->anchors;) {
        status = poll_cancellation(of);
        if (status != ST_OK) break;
        next = fill_batch(of, next);
        st_resources_run(of->call.resources, of->count, grade_item, of);
        for (int64_t i = 0; i < of->count; i++) {
            sum += (double)of->batch[i].loss;
            lists += of->batch[i].lists;
        }
        st_hypergrad_accumulate_all(of->tape, of->count, of->graded);
        status = st_hypergrad_apply_and_reset(of->tape, of->points);
        if (status != ST_OK) break;
    }
    *loss = lists > 0 ? sum / (double)lists : 0;
    return status;
}

/*
 * Opens the sampler, lists the nodes to train, and allocates a batch. Its capacity in rows is an eighth more than an average batch needs,
 * plus the rows of the node with the longest lists.
 */
static st_status allocate(training *of) {
    const st_hierarchy *from = of->hierarchy;
    int64_t longest = 0, all = 0;
    st_status status = st_sampler_open(&of->blocks, from, of->options->negatives, of->call.resources->threads, &of->sampler);
    if (status != ST_OK) return status;
    of->order = st_blocks_take(&of->blocks, from->nodes, sizeof *of->order);
    for (int64_t i = 0; i < from->nodes && of->order != NULL; i++) {
        const int64_t needed = st_sampler_room(&of->sampler, i);
        if (needed > 0) of->order[of->anchors++] = i;
        all += needed;
        longest = needed > longest ? needed : longest;
    }
    of->most_nodes = 1 + of->anchors / STEPS;
    of->most_rows = all / STEPS + all / (8 * STEPS) + longest;
    of->batch = st_blocks_take(&of->blocks, of->most_nodes, sizeof *of->batch);
    of->graded = st_blocks_take(&of->blocks, of->most_nodes, sizeof *of->graded);
    of->rows = st_blocks_take(&of->blocks, of->most_rows, sizeof *of->rows);
    of->gradients = st_blocks_take(&of->blocks, of->most_rows, of->call.points.cols * sizeof *of->gradients);
    if (of->blocks.failed) return st_fail(ST_E_MEMORY, "no memory to train %lld nodes", (long long)from->nodes);
    return ST_OK;
}

/* Initializes the points randomly near the origin, and creates the Riemannian Adam optimizer, of->tape. */
static st_status start(training *of, st_context *context) {
    const st_embedding_options *options = of->options;
    const double unit = st_embedding_unit(of->curvature);
    st_hypergrad_options tape_options;
    float *points = st_tensor_data(of->points);
    /* Up to a cap, the rate is inversely proportional to the epochs, so that points can travel equally far in short and long runs. */
    of->rate = unit * fmin(0.12, 15 / (double)options->epochs);
    st_hypergrad_options_init(&tape_options, of->hierarchy->nodes, options->dimension, of->curvature, of->rate);
    tape_options.optimiser = ST_OPTIMISER_ADAM;
    for (int64_t i = 0; i < of->hierarchy->nodes * options->dimension; i++)
        points[i] = (float)(unit * 1e-3 * ((double)(st_random_bits(&of->random) >> 11) * 0x1p-52 - 1));
    return st_hypergrad_create(context, &tape_options, &of->tape);
}

st_status st_training_next(st_training *of, double *loss) {
    const int64_t all = of->options->epochs;
    of->turn.phase = of->epoch < all / 15 ? ST_PHASE_ANGLES : of->epoch < all / 3 ? ST_PHASE_KIN : ST_PHASE_ANCESTORS;
    const double left = 1 - (double)of->epoch / (double)all;
    st_status status = st_hypergrad_set_rate(of->tape, of->turn.phase == ST_PHASE_ANGLES ? of->rate / 10 : of->rate * left);
    if (status == ST_OK) status = run_epoch(of, loss);
    if (status == ST_OK) of->epoch++;
    return status;
}

st_status st_training_shrink(const st_training *of) {
    const float scale = (float)(1 / SHARPNESS);
    float *points = st_tensor_data(of->points);
    if (of->curvature >= of->options->curvature && of->curvature <= of->options->curvature) return ST_OK;
    for (int64_t i = 0; i < of->hierarchy->nodes * of->options->dimension; i++) points[i] *= scale;
    return st_tensor_project_to_poincare(of->points, of->options->curvature, of->points);
}

st_status st_training_open(st_context *context, const st_hierarchy *hierarchy, const st_embedding_options *options, st_tensor *points,
                           st_training **opened) {
    const double sharp = options->curvature / (SHARPNESS * SHARPNESS);
    training *of = st_allocate_zeroed(hierarchy->blocks.host, sizeof *of);
    *opened = of;
    if (of == NULL) return st_fail(ST_E_MEMORY, "no memory for a training run");
    of->blocks.host = hierarchy->blocks.host;
    of->options = options;
    of->hierarchy = hierarchy;
    of->points = points;
    of->random = options->seed;
    of->curvature = sharp < ST_FLAT_CURVATURE && options->dimension >= ROOMY ? sharp : options->curvature;
    st_status status = st_ranking_open(context, points, of->curvature, &of->call);
    if (status == ST_OK) status = allocate(of);
    return status == ST_OK ? start(of, context) : status;
}

void st_training_close(st_training *of) {
    if (of == NULL) return;
    const st_host *host = of->blocks.host;
    st_hypergrad_destroy(of->tape);
    st_blocks_release(&of->blocks);
    st_release(host, of, sizeof *of);
}

st_status st_training_run(st_context *context, const st_hierarchy *hierarchy, const st_embedding_options *options, st_tensor *points,
                          int64_t *epochs, double *loss) {
    training *of;
    st_status status = st_training_open(context, hierarchy, options, points, &of);
    *epochs = 0;
    while (status == ST_OK && *epochs < options->epochs) {
        if ((status = st_training_next(of, loss)) != ST_OK) break;
        ++*epochs;
        if (options->progress != NULL && options->progress(options->user, *epochs, options->epochs, *loss) != 0) break;
    }
    if (status == ST_OK) status = st_training_shrink(of);
    st_training_close(of);
    return status;
}

double st_training_bytes(const st_embedding_options *options, int64_t nodes, int64_t pairs) {
    const double points = (double)nodes * (double)options->dimension * sizeof(float);
    const double rows = 1.5 * ((double)nodes * (2 + (double)options->negatives) + (double)pairs) / STEPS;
    return 6 * points + 100 * (double)nodes + 40 * (double)pairs + rows * (double)(8 + (double)options->dimension * sizeof(float));
}
