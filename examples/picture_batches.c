/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* picture_batches.c - loads Fashion-MNIST images in batches. */
#include "picture_batches.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int read_set(const char *folder, const char *name, size_t limit, idx_set *set) {
    char images[1024], labels[1024];
    snprintf(images, sizeof images, "%s/%s-images-idx3-ubyte.gz", folder, name);
    snprintf(labels, sizeof labels, "%s/%s-labels-idx1-ubyte.gz", folder, name);
    if (!idx_read(images, labels, limit, set)) return 0;
    if (set->pixels == PIXELS) return 1;
    fprintf(stderr, "%s: images of %zu pixels; expected 28 x 28\n", images, set->pixels);
    return 0;
}

int read_fashion(idx_set *training, idx_set *test) {
    const char *folder = getenv("FASHION"), *limit = getenv("FASHION_PICTURES");
    const size_t pictures = limit != NULL ? (size_t)atoi(limit) : SIZE_MAX;
    if (folder == NULL) folder = "/usr/share/datasets/fashion-mnist";
    return read_set(folder, "train", pictures, training) && read_set(folder, "t10k", pictures, test);
}

st_status open_batch(st_context *context, int64_t count, picture_batch *batch) {
    *batch = (picture_batch){.count = count};
    batch->pictures = malloc((size_t)count * PIXELS * sizeof *batch->pictures);
    batch->labels = malloc((size_t)count * sizeof *batch->labels);
    if (batch->pictures == NULL || batch->labels == NULL) return ST_E_MEMORY;
    const st_status status =
        st_tensor_view_shaped(context, ST_F32, 4, (int64_t[]){count, 1, SIDE, SIDE}, batch->pictures, &batch->picture_tensor);
    return status == ST_OK ? st_tensor_view_shaped(context, ST_I64, 1, &count, batch->labels, &batch->label_tensor) : status;
}

void close_batch(const picture_batch *batch) {
    st_tensor_destroy(batch->picture_tensor);
    st_tensor_destroy(batch->label_tensor);
    free(batch->pictures);
    free(batch->labels);
}

void take_batch(const idx_set *set, const size_t *order, size_t first, const picture_batch *batch) {
    for (size_t i = 0; i < (size_t)batch->count; i++) {
        const size_t picture = order != NULL ? order[first + i] : first + i;
        memcpy(batch->pictures + i * PIXELS, set->images + picture * PIXELS, PIXELS * sizeof(float));
        batch->labels[i] = set->labels[picture];
    }
}

size_t *number_pictures(size_t count) {
    size_t *order = malloc((count + 1) * sizeof *order);
    for (size_t i = 0; i < count && order != NULL; i++) order[i] = i;
    return order;
}

void shuffle(size_t *order, size_t count) {
    static uint64_t state = 1; /* of Knuth's MMIX generator */
    for (size_t i = count; i > 1; i--) {
        state = state * 6364136223846793005u + 1442695040888963407u;
        const size_t other = (size_t)(state >> 33) % i, kept = order[i - 1];
        order[i - 1] = order[other];
        order[other] = kept;
    }
}
