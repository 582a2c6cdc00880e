/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * passes.h - any window of a row that is too long to hold but can be read several times, such as the median of a file: a
 * few counting passes close in on the window, and one more gathers it. The row may lie in parts on several machines.
 * sketch.h needs one pass alone, and is not exact.
 */
#ifndef SPIRALTORCH_PASSES_H
#define SPIRALTORCH_PASSES_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "stream.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_passes st_passes;

/*
 * Opens a selection of options->lo .. options->hi of a row of options->length elements, which must be known, at least hi.
 * Memory is O(hi - lo) and at most `candidates` entries of 24 bytes more (0: 2^18); fewer passes with more.
 * *passes is the caller's, for st_passes_close. ST_E_ARGUMENT, ST_E_MEMORY. One thread at a time; the context must outlive it.
 */
ST_API st_status st_passes_open(st_context *context, const st_stream_options *options, int64_t candidates, st_passes **passes);

/*
 * Opens the same selection for one of several parts of the row, each with its own process and its own st_passes: this one holds
 * `count` elements, the first of which is element `first` of the row. Parts are numbered in the order of their elements; options, parts
 * and candidates are the same for all, and options->length is the whole row's. All go through the same passes, and sum their counts
 * after each:
 *
 *     int32_t more;
 *     st_passes_next(passes, &more);
 *     while (more) {
 *         if (more == ST_PASS_ELEMENTS) st_passes_push(passes, mine, count);
 *         st_passes_counts(passes, &counts, &length);
 *         MPI_Allreduce(MPI_IN_PLACE, counts, (int)length, MPI_UINT64_T, MPI_SUM, communicator);
 *         st_passes_next(passes, &more);
 *     }
 *
 * Then st_passes_candidates has this part's share. ST_E_ARGUMENT, ST_E_MEMORY; the rest is as for st_passes_open.
 */
ST_API st_status st_passes_open_part(st_context *context, const st_stream_options *options, int32_t part, int32_t parts, int64_t first,
                                     int64_t count, int64_t candidates, st_passes **passes);

/* What st_passes_next asks for. */
enum {
    ST_PASS_NONE = 0,     /* nothing: the passes are over */
    ST_PASS_ELEMENTS = 1, /* the whole row, or the whole part, is to be pushed (again) from its first element */
    ST_PASS_SUMS = 2      /* several parts alone: nothing is pushed, but st_passes_counts are to be summed once more */
};

/*
 * Ends the pass that was under way, if any, and says whether another is needed: *more is an ST_PASS_*. There are at most 7 in which
 * elements are pushed: the bits of an element over 11, rounded up, and one. Equal numbers need 3, and whole ones below 2^22 at most 4.
 * ST_E_STATE: the pass stopped short, or the elements were not those of the pass before.
 */
ST_API st_status st_passes_next(st_passes *passes, int32_t *more);

/*
 * After the last push of a pass: *length counts of this part, to be replaced by their sums over all parts before st_passes_next. All
 * parts have the same length, at most 4352 or twice the number of parts. The memory stays the passes', until their next call.
 * ST_E_STATE: no pass is under way, or it stopped short.
 */
ST_API st_status st_passes_counts(st_passes *passes, uint64_t **counts, int64_t *length);

/*
 * Takes the next `count` elements of the pass, contiguous and aligned to their element. ST_E_NAN (rule ST_NAN_ERROR) names
 * the index in the row; ST_E_STATE: no pass is under way, or the elements were not those of the pass before; ST_E_ARGUMENT: beyond
 * the length; ST_E_MEMORY: for one of several parts alone.
 */
ST_API st_status st_passes_push(st_passes *passes, const void *elements, int64_t count);

/*
 * Writes the window: hi - lo elements to values (of dtype) and indices; either may be NULL. ST_E_STATE before
 * st_passes_next has said that no more is needed, after the first st_passes_finish, and for one of several parts.
 */
ST_API st_status st_passes_finish(st_passes *passes, void *values, int64_t *indices);

/*
 * What this part has of the elements near the window: *count of them in rank order, their values (of dtype) and indices in the row;
 * either may be NULL, and both, to learn how many they are. *before elements of the row come before those of all parts: the window is
 * ranks [lo - before, hi - before) of what st_rank_merge makes of them. All parts together have at most `candidates` more than the window.
 * ST_E_STATE before st_passes_next has said that no more is needed, and after st_passes_finish.
 */
ST_API st_status st_passes_candidates(st_passes *passes, int64_t *count, int64_t *before, void *values, int64_t *indices);

/* Frees at any point. NULL is allowed. */
ST_API void st_passes_close(st_passes *passes);

#ifdef __cplusplus
}
#endif

#endif
