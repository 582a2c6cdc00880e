/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * topos.h - the bounds that a computation stays within: how large its values, its tensors and its recursion may be.
 *
 * A guard checks and reports: where something lies outside, it returns ST_E_RANGE with a message that has the caller's label, and
 * changes nothing. A rewrite makes elements fit: NaN and infinities become 0, and what lies beyond the saturation becomes the
 * saturation, with its sign. A rewritten tensor passes the guard.
 *
 * A topos does not change once it is made, and may be used by many threads at once.
 */
#ifndef SPIRALTORCH_TOPOS_H
#define SPIRALTORCH_TOPOS_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_topos st_topos;

/*
 * Makes a topos of a curvature, from -1e12 to -1e-12. Elements have an absolute value of at most saturation, a positive float; guards
 * let them exceed it by tolerance, for the rounding of whoever computed them. Recursion goes to max_depth, and a tensor has at most
 * max_volume elements, at least 1 each. The caller gives *topos to st_topos_destroy.
 * ST_E_ARGUMENT: a NULL, or a number out of its domain, which the message names; ST_E_MEMORY.
 */
ST_API st_status st_topos_create(st_context *context, double curvature, double tolerance, double saturation, int64_t max_depth,
                                 int64_t max_volume, st_topos **topos);

/* Frees a topos. NULL is allowed. */
ST_API void st_topos_destroy(st_topos *topos);

/* The value that it was made with; 0 for NULL. */
ST_API double st_topos_curvature(const st_topos *topos);
ST_API double st_topos_tolerance(const st_topos *topos);
ST_API double st_topos_saturation(const st_topos *topos);
ST_API int64_t st_topos_max_depth(const st_topos *topos);
ST_API int64_t st_topos_max_volume(const st_topos *topos);

/*
 * Checks that a tensor, or `count` floats at values, has at most max_volume elements, all finite and within the saturation.
 * label says in the message what it is, such as "weights"; NULL: nothing. ST_E_RANGE names the first element that is not;
 * ST_E_ARGUMENT: a NULL, a negative count.
 */
ST_API st_status st_topos_guard_tensor(const st_topos *topos, const char *label, const st_tensor *tensor);
ST_API st_status st_topos_guard_slice(const st_topos *topos, const char *label, int64_t count, const float *values);

/* Checks a depth of recursion, before it is entered, or a number of elements, before they are allocated. Errors as above. */
ST_API st_status st_topos_guard_depth(const st_topos *topos, const char *label, int64_t depth);
ST_API st_status st_topos_guard_volume(const st_topos *topos, const char *label, int64_t volume);

/* Makes all elements fit. ST_E_RANGE: there are more than max_volume, and none was changed; ST_E_ARGUMENT as above. */
ST_API st_status st_topos_rewrite_tensor(const st_topos *topos, const char *label, st_tensor *tensor);
ST_API st_status st_topos_rewrite_slice(const st_topos *topos, const char *label, int64_t count, float *values);

#ifdef __cplusplus
}
#endif

#endif
