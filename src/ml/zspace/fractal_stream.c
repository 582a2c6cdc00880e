/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fractal_stream.c - patches out of the rows of an array file, read and checked ahead of their use. */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/show_text.h"
#include "io/array_reader.h"
#include "io/read_ahead.h"
#include "io/uring.h"
#include "zspace/fractal_scheduler.h"

/*
 * Floats have all whole numbers to 2^24. Small patches are read together, and those that the ring keeps are copied into it. Large
 * ones are read one by one into lent rows, which the ring takes as they are: a call for each costs less than the copy.
 */
enum { MOST_DEPTH = 1 << 24, BLOCK_BYTES = 1 << 20, LARGE_BYTES = 32 << 10 };

struct st_fractal_stream {
    const st_host *host;
    st_fractal_scheduler *scheduler;
    st_array_reader *reader;
    st_uring *uring;      /* who reads ahead: the kernel, */
    st_read_ahead *ahead; /* or a thread */
    size_t floats;        /* of a patch */
    int64_t patches;      /* of the file */

    /*
     * A block of small patches is the patches, and then whether all are right: one float, 1 or 0. One of large patches is such a
     * float for each; patch n itself is in lent row n % lent->count.
     */
    size_t block_patches;
    st_fractal_loan *lent; /* NULL: patches are small */

    const float *block; /* the next patch, or whether it is right */
    size_t left;        /* patches from there on */
    int checked;        /* all of them are right */
    int64_t next;       /* the number of the next patch */
    int ended;          /* a block could not be read */

    const float *piece; /* of a pipe: what the reader has given, and was not taken yet */
    size_t piece_floats;
    char name[ST_SHOWN_PATH_BYTES];
};

/* ---- filling blocks: in any thread -------------------------------------------------------------------------------- */

static int is_depth(float depth) { return depth >= 0 && depth <= MOST_DEPTH && depth == (float)(uint32_t)depth; }

/* Whether `count` patches are all right; one pass over all elements costs less than one for each patch. */
static int are_right(const st_fractal_stream *stream, const float *patches, size_t count) {
    const size_t floats = stream->floats;
    int right = st_all_finite(st_fractal_scheduler_context(stream->scheduler), patches, count * floats);
    for (const float *patch = patches; right && patch < patches + count * floats; patch += floats)
        right = patch[0] >= 0 && patch[1] >= 0 && is_depth(patch[2]);
    return right;
}

/* Checks a block while it is in the cache of whoever read it. */
static void check_block(const st_fractal_stream *stream, float *block, size_t patches) {
    block[stream->block_patches * stream->floats] = (float)are_right(stream, block, patches);
}

/* How many patches of a file block `number` has, and which is the first; 0 behind the last. */
static size_t patches_of(const st_fractal_stream *stream, uint64_t number, int64_t *first) {
    *first = (int64_t)(number * stream->block_patches);
    const int64_t left = stream->patches - *first;
    return left <= 0 ? 0 : left < (int64_t)stream->block_patches ? (size_t)left : stream->block_patches;
}

/* Block `number` of a file of large patches. */
static st_status fill_rows(void *argument, uint64_t number, int stop_file, void *block, size_t bytes, size_t *got) {
    (void)stop_file, (void)bytes;
    const st_fractal_stream *stream = argument;
    int64_t first;
    const size_t patches = patches_of(stream, number, &first);
    float *right = block;
    *got = 0;
    for (size_t i = 0; i < patches; i++) {
        const int64_t patch = first + (int64_t)i, floats = (int64_t)stream->floats;
        float *row = stream->lent->rows[(size_t)patch % stream->lent->count];
        const st_status status = st_array_read_at(stream->reader, patch * floats, floats, row);
        if (status != ST_OK) return status;
        right[i] = (float)are_right(stream, row, 1);
    }
    *got = patches * sizeof *right;
    return ST_OK;
}

/* Block `number` of a file of small ones. */
static st_status fill_from_file(void *argument, uint64_t number, int stop_file, void *block, size_t bytes, size_t *got) {
    (void)stop_file, (void)bytes;
    const st_fractal_stream *stream = argument;
    int64_t first;
    const size_t patches = patches_of(stream, number, &first);
    const int64_t floats = (int64_t)stream->floats;
    *got = 0;
    if (patches == 0) return ST_OK;
    const st_status status = st_array_read_at(stream->reader, first * floats, (int64_t)patches * floats, block);
    if (status != ST_OK) return status;
    check_block(stream, block, patches);
    *got = patches * stream->floats * sizeof(float);
    return ST_OK;
}

/*
 * The next block of a pipe, which the reader reads ahead of already. It ends with a whole patch; where the reader fails, the block
 * has the whole patches before, if any, and the next call meets the failure again.
 */
static st_status fill_from_pipe(void *argument, uint64_t number, int stop_file, void *block, size_t bytes, size_t *got) {
    (void)number, (void)stop_file, (void)bytes;
    st_fractal_stream *stream = argument;
    const size_t wanted = stream->block_patches * stream->floats;
    size_t have = 0;
    while (have < wanted) {
        if (stream->piece_floats == 0) {
            const void *piece = NULL;
            int64_t count = 0;
            const st_status status = st_array_next(stream->reader, &piece, &count);
            if (status != ST_OK && have < stream->floats) return status;
            if (status != ST_OK || count == 0) break;
            stream->piece = piece;
            stream->piece_floats = (size_t)count;
        }
        const size_t taken = wanted - have < stream->piece_floats ? wanted - have : stream->piece_floats;
        memcpy((float *)block + have, stream->piece, taken * sizeof(float));
        stream->piece += taken;
        stream->piece_floats -= taken;
        have += taken;
    }
    const size_t patches = have / stream->floats;
    *got = patches * stream->floats * sizeof(float);
    check_block(stream, block, patches);
    return ST_OK;
}

/* ---- opening and closing ------------------------------------------------------------------------------------------ */

static st_status check_shape(st_fractal_stream *stream, st_array_info *info) {
    const st_status status = st_array_get_info(stream->reader, info);
    if (status != ST_OK) return status;
    if (info->dtype != ST_F32)
        return st_fail(ST_E_FORMAT, "%s: holds %s; patches are float32", stream->name, st_dtype_name(info->dtype));
    if (info->dims != 2 || info->shape[1] != (int64_t)stream->floats)
        return st_fail(ST_E_FORMAT,
                       "%s: its rows have %lld elements, in %d axes; a patch of this scheduler is a row of %zu: coherence, tension, "
                       "depth and %zu of the relation, in 2 axes",
                       stream->name, (long long)info->shape[info->dims - 1], info->dims, stream->floats, stream->floats - ST_PATCH_TRAITS);
    stream->patches = info->shape[0];
    return ST_OK;
}

static st_status open_stream(st_fractal_stream *stream, const char *path) {
    const st_array_options options = {.struct_size = sizeof options, .format = ST_FORMAT_NPY};
    st_array_info info = {.struct_size = sizeof info};
    st_status status = st_array_open(stream->host, path, &options, &stream->reader);
    if (status == ST_OK) status = check_shape(stream, &info);
    if (status != ST_OK) return status;
    const size_t patch_bytes = stream->floats * sizeof(float);
    stream->block_patches = patch_bytes < BLOCK_BYTES ? BLOCK_BYTES / patch_bytes : 1;
    const size_t block_bytes = stream->block_patches * patch_bytes;
    /* What one block holds is read before a thread would have started. */
    const int alone = !info.seekable || stream->patches <= (int64_t)stream->block_patches;
    if (info.seekable && patch_bytes >= LARGE_BYTES) {
        stream->lent = st_fractal_lend(stream->scheduler, ST_READ_AHEAD_BLOCKS * stream->block_patches);
        if (stream->lent == NULL) return st_fail(ST_E_MEMORY, "no memory for blocks of %zu bytes", block_bytes);
        return st_read_ahead_open(stream->host, stream->block_patches * sizeof(float), alone ? ST_FILL_ALONE : ST_FILL_ANYWHERE,
                                  fill_rows, stream, &stream->ahead);
    }
    int64_t offset = 0;
    const int file = st_array_file(stream->reader, &offset);
    if (!alone && file >= 0)
        stream->uring = st_uring_open(stream->host, file, offset, stream->patches * (int64_t)patch_bytes, block_bytes, sizeof(float));
    if (stream->uring != NULL) return ST_OK;
    return st_read_ahead_open(stream->host, block_bytes + sizeof(float),
                              alone ? ST_FILL_ALONE : ST_FILL_ANYWHERE, info.seekable ? fill_from_file : fill_from_pipe, stream,
                              &stream->ahead);
}

st_status st_fractal_stream_open(st_fractal_scheduler *scheduler, const char *path, st_fractal_stream **out) {
    ST_PLAIN_FLOATS;
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "stream: is NULL; give the address of a pointer");
    *out = NULL;
    if (scheduler == NULL) return st_fail(ST_E_ARGUMENT, "scheduler: is NULL");
    if (path == NULL) return st_fail(ST_E_ARGUMENT, "path: is NULL; give a file, or \"-\" for standard input");
    st_status status = st_fractal_check_fork(scheduler);
    if (status != ST_OK) return status;
    const st_host *host = &st_resources_of(st_fractal_scheduler_context(scheduler))->host;
    st_fractal_stream *stream = st_allocate_zeroed(host, sizeof *stream);
    if (stream == NULL) return st_fail(ST_E_MEMORY, "no memory for a stream of patches");
    stream->host = host;
    stream->scheduler = scheduler;
    stream->floats = ST_PATCH_TRAITS + (size_t)(st_fractal_scheduler_rows(scheduler) * st_fractal_scheduler_cols(scheduler));
    st_show_path(stream->name, path);
    status = open_stream(stream, path);
    if (status == ST_OK)
        *out = stream;
    else
        st_fractal_stream_close(stream);
    return status;
}

void st_fractal_stream_close(st_fractal_stream *stream) {
    if (stream == NULL) return;
    st_uring_close(stream->uring);
    st_read_ahead_close(stream->ahead);
    if (stream->lent != NULL) st_fractal_give_back(stream->scheduler, stream->lent);
    st_array_close(stream->reader);
    st_release(stream->host, stream, sizeof *stream);
}

/* ---- pushing ------------------------------------------------------------------------------------------------------ */

/* Says what is wrong with a patch that is not right. */
static st_status fail_patch(const st_fractal_stream *stream, const float *patch) {
    char name[ST_SHOWN_PATH_BYTES + 32];
    snprintf(name, sizeof name, "%s: patch %lld", stream->name, (long long)stream->next);
    if (st_patch_check_traits((st_patch_traits){patch[0], patch[1], 0}, name) != ST_OK) return ST_E_FORMAT;
    if (!is_depth(patch[2]))
        return st_fail(ST_E_FORMAT, "%s.depth: %g; depths are integers from 0 to %d", name, (double)patch[2], MOST_DEPTH);
    return st_fail(ST_E_FORMAT, "%s.relation: has an element that is infinite or NaN", name);
}

/* The next patch's row, of those that were lent. */
static float **lent_row(const st_fractal_stream *stream) {
    return stream->lent->rows + (size_t)stream->next % stream->lent->count;
}

/* Goes on behind the next `count` patches of the block. */
static void pass(st_fractal_stream *stream, size_t count) {
    stream->block += count * (stream->lent != NULL ? 1 : stream->floats);
    stream->left -= count;
    stream->next += (int64_t)count;
}

/* How many patches from the next one on are right, as far as that is known at once; at most `most`, which is at least 1. */
static size_t count_right(const st_fractal_stream *stream, int64_t most) {
    const size_t wanted = most < (int64_t)stream->left ? (size_t)most : stream->left;
    size_t right = 0;
    if (stream->lent != NULL)
        while (right < wanted && stream->block[right] > 0) right++;
    else
        right = stream->checked ? wanted : (size_t)are_right(stream, stream->block, 1);
    return right;
}

/* A block that the kernel has read; or else it is read here, since what went wrong may be over, and else gets a name. */
static st_status next_of_kernel(st_fractal_stream *stream, const void **block, size_t *bytes) {
    int good = 0;
    float *patches = st_uring_next(stream->uring, bytes, &good);
    *block = patches;
    if (*bytes == 0) return ST_OK;
    const size_t floats = *bytes / sizeof(float), count = floats / stream->floats;
    if (!good) {
        const st_status status = st_array_read_at(stream->reader, stream->next * (int64_t)stream->floats, (int64_t)floats, patches);
        if (status != ST_OK) return status;
    }
    check_block(stream, patches, count);
    return ST_OK;
}

static st_status next_block(st_fractal_stream *stream) {
    const void *block = NULL;
    size_t bytes = 0;
    const st_status status = stream->uring != NULL ? next_of_kernel(stream, &block, &bytes)
                                                   : st_read_ahead_next(stream->ahead, &block, &bytes);
    if (status != ST_OK || bytes == 0) return status;
    stream->block = block;
    stream->left = bytes / sizeof(float);
    if (stream->lent != NULL) return ST_OK;
    stream->left /= stream->floats;
    stream->checked = stream->block[stream->block_patches * stream->floats] > 0;
    return ST_OK;
}

st_status st_fractal_stream_push(st_fractal_stream *stream, int64_t most, int64_t *pushed) {
    ST_PLAIN_FLOATS;
    if (stream == NULL || pushed == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", stream == NULL ? "stream" : "pushed");
    *pushed = 0;
    if (most < 0) return st_fail(ST_E_ARGUMENT, "most: %lld is negative", (long long)most);
    const st_status whole = st_fractal_check_fork(stream->scheduler);
    if (whole != ST_OK) return whole;
    while (*pushed < most) {
        if (stream->left == 0) {
            const st_status status = stream->ended ? ST_OK : next_block(stream);
            stream->ended = stream->ended || status != ST_OK;
            if (stream->left == 0) return status;
        }
        const size_t count = count_right(stream, most - *pushed);
        if (count == 0) {
            const st_status status = fail_patch(stream, stream->lent != NULL ? *lent_row(stream) : stream->block);
            pass(stream, 1);
            return status;
        }
        if (stream->lent != NULL)
            st_fractal_push_lent(stream->scheduler, lent_row(stream), count);
        else
            st_fractal_push_rows(stream->scheduler, stream->block, count);
        pass(stream, count);
        *pushed += (int64_t)count;
    }
    return ST_OK;
}
