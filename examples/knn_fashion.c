/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * knn_fashion.c - k-nearest-neighbor classification of Fashion-MNIST by majority vote among 60,000 training images. Prints the accuracy,
 * and draws some test images next to their neighbors.
 *
 *     knn_fashion [--distances FILE.npy] [FOLDER with the four Fashion-MNIST files] [TESTS] [PICTURE.png]
 *
 * --distances also saves the squared distances from up to 32 test images to all training images, as real data for a selection.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "idx_images.h"
#include "spiraltorch/spiraltorch.h"
#ifdef WITH_PNG
#include "png_file.h"
#endif

enum { NEIGHBOURS = 10, CLASSES = 10, SAVED_TESTS = 32 };

/* Of the picture: a Fashion-MNIST image, the pixels that one of its own becomes, its frame, and what is free around that. */
enum { SIDE = 28, SCALE = 2, FRAME = 4, GAP = 3, CELL = SIDE * SCALE + 2 * (FRAME + GAP), WIDTH = (NEIGHBOURS + 1) * CELL };

static double now_seconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

/* The class that most neighbours have; the one with the nearest neighbour where two are level. */
static unsigned vote(const int64_t *neighbours, const unsigned char *labels) {
    unsigned counts[CLASSES] = {0}, best = labels[neighbours[0]] % CLASSES;
    for (int i = 0; i < NEIGHBOURS; i++) counts[labels[neighbours[i]] % CLASSES]++;
    for (int i = 0; i < NEIGHBOURS; i++) {
        const unsigned class = labels[neighbours[i]] % CLASSES;
        if (counts[class] > counts[best]) best = class;
    }
    return best;
}

static int read_sets(const char *folder, long tests, idx_set *train, idx_set *test) {
    static const char *const names[4] = {"train-images-idx3-ubyte.gz", "train-labels-idx1-ubyte.gz", "t10k-images-idx3-ubyte.gz",
                                         "t10k-labels-idx1-ubyte.gz"};
    char paths[4][512];
    for (int i = 0; i < 4; i++) {
        const int length = snprintf(paths[i], sizeof paths[i], "%s/%s", folder, names[i]);
        if (length < 0 || length >= (int)sizeof paths[i]) {
            fprintf(stderr, "knn_fashion: the path FOLDER is too long\n");
            return 0;
        }
    }
    if (!idx_read(paths[0], paths[1], 60000, train) || !idx_read(paths[2], paths[3], (size_t)tests, test)) return 0;
    if (train->pixels == SIDE * SIDE && test->pixels == SIDE * SIDE && train->count >= NEIGHBOURS) return 1;
    fprintf(stderr, "knn_fashion: these are not sets of 28 x 28 pixels\n");
    return 0;
}

/* Finds the neighbours of all tests, and counts the votes that are right. */
static st_status name_all(const idx_set *train, const idx_set *test, int64_t *neighbours) {
    st_context *context = NULL;
    st_nearest_request request;
    st_nearest_request_init(&request, (int64_t)test->count, (int64_t)train->count, (int64_t)train->pixels, NEIGHBOURS);
    st_status status = st_context_create(NULL, &context);
    const double start = now_seconds();
    if (status == ST_OK) status = st_nearest(context, &request, test->images, train->images, neighbours, NULL);
    if (status == ST_OK) {
        const double seconds = now_seconds() - start;
        size_t right = 0;
        for (size_t t = 0; t < test->count; t++) right += vote(neighbours + t * NEIGHBOURS, train->labels) == test->labels[t];
        printf("neighbors:  the %d nearest of %zu images among %zu in %.0f ms (%d threads)\n", NEIGHBOURS, test->count, train->count,
               seconds * 1e3, (int)st_context_threads(context));
        printf("accuracy:   %.3f (%zu of %zu correct by a vote of %d neighbors)\n", (double)right / (double)test->count, right, test->count,
               NEIGHBOURS);
    }
    st_context_destroy(context);
    return status;
}

static float squared_distance(const float *a, const float *b) {
    float sums[SIDE] = {0}, total = 0; /* one sum per column, so that the loop vectorizes */
    for (int row = 0; row < SIDE; row++, a += SIDE, b += SIDE)
        for (int col = 0; col < SIDE; col++) sums[col] += (a[col] - b[col]) * (a[col] - b[col]);
    for (int col = 0; col < SIDE; col++) total += sums[col];
    return total;
}

static int save_distances(const char *path, const idx_set *train, const idx_set *test) {
    const size_t rows = test->count < SAVED_TESTS ? test->count : SAVED_TESTS, cols = train->count;
    float *distances = malloc(rows * cols * sizeof *distances);
    st_npy_writer *writer = NULL;
    st_status status =
        distances != NULL ? st_npy_create(NULL, path, ST_F32, 2, (int64_t[]){(int64_t)rows, (int64_t)cols}, &writer) : ST_E_MEMORY;
    for (size_t col = 0; status == ST_OK && col < cols; col++)
        for (size_t row = 0; row < rows; row++)
            distances[row * cols + col] = squared_distance(test->images + row * test->pixels, train->images + col * train->pixels);
    if (status == ST_OK) status = st_npy_append(writer, distances, (int64_t)(rows * cols));
    if (status == ST_OK)
        status = st_npy_commit(writer);
    else
        st_npy_discard(writer);
    if (status == ST_OK)
        printf("distances:  %s, %zu x %zu\n", path, rows, cols);
    else
        fprintf(stderr, "knn_fashion: %s\n", distances == NULL ? "no memory" : st_last_message());
    free(distances);
    return status == ST_OK;
}

#ifdef WITH_PNG

/* Fills a square from (x, y) on with one colour. */
static void fill(unsigned char *canvas, int x, int y, int side, const unsigned char colour[4]) {
    for (int row = y; row < y + side; row++)
        for (int col = x; col < x + side; col++) memcpy(canvas + (row * WIDTH + col) * 4, colour, 4);
}

static void draw_image(unsigned char *canvas, int line, int place, const float *pixels, const unsigned char frame[4]) {
    const int x = place * CELL + GAP, y = line * CELL + GAP;
    fill(canvas, x, y, CELL - 2 * GAP, frame);
    for (int i = 0; i < SIDE * SIDE; i++) {
        const unsigned char ink = (unsigned char)(255 - 255 * pixels[i]);
        fill(canvas, x + FRAME + i % SIDE * SCALE, y + FRAME + i / SIDE * SCALE, SCALE, (const unsigned char[]){ink, ink, ink, 255});
    }
}

/* A line for the first test of each class: the test, and its neighbours, framed in green where they are of its class, else in red. */
static int draw_neighbours(const char *path, const idx_set *train, const idx_set *test, const int64_t *neighbours) {
    static const unsigned char white[] = {255, 255, 255, 255}, green[] = {64, 160, 96, 255}, red[] = {208, 64, 56, 255};
    static unsigned char canvas[CLASSES * CELL * WIDTH * 4];
    char why[PNG_FILE_WHY];
    memset(canvas, 255, sizeof canvas);
    for (int class = 0; class < CLASSES; class++) {
        size_t t = 0;
        while (t < test->count && test->labels[t] != class) t++;
        if (t == test->count) continue;
        draw_image(canvas, class, 0, test->images + t * test->pixels, white);
        for (int i = 0; i < NEIGHBOURS; i++) {
            const size_t near = (size_t)neighbours[t * NEIGHBOURS + (size_t)i];
            draw_image(canvas, class, 1 + i, train->images + near * train->pixels, train->labels[near] == class ? green : red);
        }
    }
    if (png_file_write(path, WIDTH, CLASSES * CELL, canvas, why)) {
        printf("picture:    %s\n", path);
        return 1;
    }
    fprintf(stderr, "knn_fashion: %s\n", why);
    return 0;
}

#else

static int draw_neighbours(const char *path, const idx_set *train, const idx_set *test, const int64_t *neighbours) {
    (void)train, (void)test, (void)neighbours;
    fprintf(stderr, "knn_fashion: no %s: this needs a build with libpng's headers\n", path);
    return 0;
}

#endif

int main(int argc, char **argv) {
    const int has_distances = argc > 2 && strcmp(argv[1], "--distances") == 0;
    const char *distances = has_distances ? argv[2] : NULL;
    if (has_distances) argc -= 2, argv += 2;
    const char *folder = argc > 1 ? argv[1] : "/usr/share/datasets/fashion-mnist";
    const long tests = argc > 2 ? strtol(argv[2], NULL, 10) : 1000;
    idx_set train = {0}, test = {0};
    int64_t *neighbours = NULL;
    int is_done = 0;
    if (tests < 1 || tests > 10000) {
        fprintf(stderr, "knn_fashion: TESTS is %s: use 1 to 10000\n", argv[2]);
        return 2;
    }
    if (read_sets(folder, tests, &train, &test)) {
        neighbours = malloc(test.count * NEIGHBOURS * sizeof *neighbours);
        is_done = neighbours != NULL && name_all(&train, &test, neighbours) == ST_OK;
        if (!is_done) fprintf(stderr, "knn_fashion: %s\n", neighbours == NULL ? "no memory" : st_last_message());
        if (is_done && has_distances) is_done = save_distances(distances, &train, &test);
        if (is_done && argc > 3) is_done = draw_neighbours(argv[3], &train, &test, neighbours);
    }
    free(neighbours);
    idx_free(&train);
    idx_free(&test);
    return is_done ? 0 : 1;
}
