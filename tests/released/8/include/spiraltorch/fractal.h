/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fractal.h - patches of relations that stream through a ring of fixed size, and are folded into one by their coherence.
 *
 * A patch is a relation (a tensor of the shape that its scheduler has), how coherent it is, its tension, and its depth. A
 * scheduler keeps the newest `capacity` patches: pushing into a full ring recycles the oldest, so that no producer ever
 * waits for a consumer. Everything is allocated when the scheduler is made.
 *
 * The fold of patches i = 1..n, from the oldest to the newest, is a patch again, so that schedulers can feed each other:
 *
 *   relation  = sum(coherence_i * relation_i) / sum(coherence_i), the mean weighted by coherence
 *   tension   = sum(coherence_i * tension_i) / sum(coherence_i)
 *   coherence = sum(coherence_i) / n
 *   depth     = the greatest depth_i
 *
 * Where all coherences are 0, all patches weigh the same. Sums are of doubles, in that order, and rounded to float once: the fold
 * lies between the least and the greatest of what goes in, and has the same bits on every machine and with any number of threads.
 */
#ifndef SPIRALTORCH_FRACTAL_H
#define SPIRALTORCH_FRACTAL_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"
#include "topos.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * The relation is the caller's tensor, which calls read or fill; they keep no pointer to it. Start from st_fractal_patch_init: a patch
 * with a coherence of 0 has no weight beside others.
 */
typedef struct st_fractal_patch {
    uint32_t struct_size; /* sizeof(st_fractal_patch) */
    uint32_t depth;       /* 0 is the outermost */
    float coherence;      /* its weight in a fold: finite, at least 0 */
    float tension;        /* finite, at least 0 */
    st_tensor *relation;  /* finite elements */
} st_fractal_patch;

/* Fills *patch for a relation, with coherence 1, and tension and depth 0. Nothing is checked here. Thread-safe. */
ST_API void st_fractal_patch_init(st_fractal_patch *patch, st_tensor *relation);

typedef struct st_fractal_scheduler st_fractal_scheduler;

/*
 * Makes a scheduler of `capacity` patches whose relations are rows x cols, all of them at least 1. It allocates here and never
 * again: some 8 * rows * cols * (capacity + 1) bytes, half of them so that folding does not hold producers up.
 * The caller gives *scheduler to st_fractal_scheduler_destroy, before the context is destroyed; NULL for a context means libc's
 * memory. ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_fractal_scheduler_create(st_context *context, int64_t capacity, int64_t rows, int64_t cols,
                                             st_fractal_scheduler **scheduler);

/* Frees a scheduler. NULL is allowed. No call may be running on it. */
ST_API void st_fractal_scheduler_destroy(st_fractal_scheduler *scheduler);

/* The shape of its relations; 0 for NULL. */
ST_API int64_t st_fractal_scheduler_rows(const st_fractal_scheduler *scheduler);
ST_API int64_t st_fractal_scheduler_cols(const st_fractal_scheduler *scheduler);

/*
 * Copies a patch into the ring, and recycles the oldest one where the ring is full. Never waits for room. Patches of one thread
 * keep their order. ST_E_ARGUMENT names what is NULL, negative, not finite, or of another shape; the ring is then as it was.
 * Thread-safe, as are all calls below that take a scheduler.
 */
ST_API st_status st_fractal_push(st_fractal_scheduler *scheduler, const st_fractal_patch *patch);

/*
 * Takes the oldest patch out of the ring, into patch->relation and the fields beside it. *taken is 1, or 0 where the ring is
 * empty; the patch is then as it was. ST_E_ARGUMENT.
 */
ST_API st_status st_fractal_pop(st_fractal_scheduler *scheduler, st_fractal_patch *patch, int32_t *taken);

/* How many patches were pushed, and where they are now. */
typedef struct st_fractal_counts {
    uint32_t struct_size; /* sizeof(st_fractal_counts) */
    int64_t pushed;
    int64_t popped;
    int64_t recycled; /* gave way to newer ones */
    int64_t resident; /* in the ring */
} st_fractal_counts;

/* The counts of one moment, at which pushed = popped + recycled + resident. ST_E_ARGUMENT. */
ST_API st_status st_fractal_get_counts(st_fractal_scheduler *scheduler, st_fractal_counts *counts);

/*
 * Folds the patches that are in the ring at one moment, and leaves them there; producers go on meanwhile. The first allocates
 * nothing and fills *folded, relation included; the second makes a tensor of the relation alone, for the caller to destroy.
 * ST_E_STATE: the ring is empty. ST_E_ARGUMENT; the second also ST_E_MEMORY.
 */
ST_API st_status st_fractal_fold_coherence_into(st_fractal_scheduler *scheduler, st_fractal_patch *folded);
ST_API st_status st_fractal_fold_coherence(st_fractal_scheduler *scheduler, st_tensor **relation);

/* ---- patches from a file ------------------------------------------------------------------------------------------- */

typedef struct st_fractal_stream st_fractal_stream;

/*
 * Opens a file of patches: a .npy array of float32, one patch a row: coherence, tension, depth (a whole number to 2^24), and then
 * the relation's rows * cols elements. "-" is standard input. st_npy_create and numpy.save write such files. The shape must be
 * the scheduler's; blocks are read ahead while patches are pushed. Patches of 32 KiB or more are read into memory that the ring
 * takes without a copy: 4 MiB, or that of four patches, which the scheduler keeps for later streams. The caller gives *stream to
 * st_fractal_stream_close, before the scheduler is destroyed. ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY; ST_E_FORMAT: the file is
 * something else.
 */
ST_API st_status st_fractal_stream_open(st_fractal_scheduler *scheduler, const char *path, st_fractal_stream **stream);

/*
 * Pushes the next patches of the file, at most `most`. *pushed, which is set on failure too, is less only at its end. Blocks of
 * patches are pushed at one moment each: to pop them all, ask for no more than there is room for. A pipe's are blocks of
 * 1 MiB too, so this waits until so much has arrived, or the pipe has ended.
 * ST_E_FORMAT names a patch that st_fractal_push would refuse; the next call goes on behind it. Where a file can't be read on, or was
 * cut short, one call says so (ST_E_IO, ST_E_FORMAT), and the next finds the end. One thread at a time.
 */
ST_API st_status st_fractal_stream_push(st_fractal_stream *stream, int64_t most, int64_t *pushed);

/* Closes at any point. NULL is allowed. */
ST_API void st_fractal_stream_close(st_fractal_stream *stream);

/* ---- a blend within bounds ------------------------------------------------------------------------------------------ */

typedef struct st_fractal_envelope st_fractal_envelope;

/*
 * Makes an envelope: a fold of patches that are given one after another, none of which it keeps, and whose values and depths
 * stay within a topos. It allocates here and never again: 12 * rows * cols bytes. The topos and the context must outlive it; the
 * caller gives *envelope to st_fractal_envelope_destroy. ST_E_ARGUMENT, ST_E_MEMORY; ST_E_RANGE: relations of more elements than
 * the topos allows.
 */
ST_API st_status st_fractal_envelope_create(st_context *context, const st_topos *topos, int64_t rows, int64_t cols,
                                            st_fractal_envelope **envelope);

/* Frees an envelope. NULL is allowed. */
ST_API void st_fractal_envelope_destroy(st_fractal_envelope *envelope);

/*
 * Adds a patch, as the topos rewrites its relation: NaN and infinities count as 0, and what is beyond the saturation as the
 * saturation. The patch stays as it was. ST_E_RANGE: it lies deeper than the topos allows, and is not added; ST_E_ARGUMENT as
 * st_fractal_push. One thread at a time.
 */
ST_API st_status st_fractal_envelope_blend(st_fractal_envelope *envelope, const st_fractal_patch *patch);

/* The fold of what was added since it was made or cleared. ST_E_STATE: nothing was. ST_E_ARGUMENT. */
ST_API st_status st_fractal_envelope_read(const st_fractal_envelope *envelope, st_fractal_patch *blended);

/* Forgets all patches. NULL is allowed. */
ST_API void st_fractal_envelope_clear(st_fractal_envelope *envelope);

#ifdef __cplusplus
}
#endif

#endif
