/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* embedding.c - WebAssembly exports for hierarchy.js: trains a hierarchy embedding one epoch at a time. */
#include <stdlib.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

/*
 * Starts training. `pairs` has `count` pairs of node numbers, each a child and then its ancestor. Returns NULL if an argument is invalid or
 * memory runs out.
 */
WEB_EXPORT(embedding_open)
st_embedding_epochs *web_embedding_open(st_context *context, int32_t nodes, int32_t count, const int32_t *pairs, int32_t dimension,
                                        int32_t epochs, double seed) {
    st_embedding_options options;
    st_embedding_epochs *opened = NULL;
    st_embedding_pair *own = calloc((size_t)count + 1, sizeof *own);
    if (own == NULL) return NULL;
    for (int32_t i = 0; i < count; i++) own[i] = (st_embedding_pair){.child = pairs[2 * i], .ancestor = pairs[2 * i + 1]};
    st_embedding_options_init(&options);
    options.dimension = dimension;
    options.epochs = epochs;
    options.seed = (uint64_t)seed;
    (void)st_embedding_open(context, nodes, count, own, &options, &opened);
    free(own);
    return opened;
}

/* Trains one epoch. Returns 1 if more epochs remain, 0 after the last one, or a negative st_status on failure. */
WEB_EXPORT(embedding_next) int32_t web_embedding_next(st_embedding_epochs *epochs) {
    int32_t more = 0;
    const st_status status = st_embedding_next(epochs, &more, NULL);
    return status == ST_OK ? more : status;
}

WEB_EXPORT(embedding_points) const float *web_embedding_points(const st_embedding_epochs *epochs) {
    return st_tensor_data((st_tensor *)(uintptr_t)st_embedding_points(epochs));
}

WEB_EXPORT(embedding_close) void web_embedding_close(st_embedding_epochs *epochs) { st_embedding_close(epochs); }
