/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * planner.h - which Choices a GPU backend has for a request, and what each is named and should cost. It needs no device.
 *
 * The functions pass a request on to the table of selection methods (method.h), or to the model of FFTs or of matrix products.
 */
#ifndef ST_GPU_PLAN_PLANNER_H
#define ST_GPU_PLAN_PLANNER_H

#include "device/caps.h"
#include "device/normalise.h"
#include "device/registry.h"

/* 1 where (mk, mkd) is legal for a kind; the same on all four backends. */
int st_gpu_legal(int32_t kind, int32_t mk, int32_t mkd);

/* Fits a Choice to a device's limits. `changes` may be NULL. */
void st_gpu_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes);

/*
 * Lists the Choices that are worth benchmarking for a request. They are valid, normalized and distinct. Writes up to `capacity` of them,
 * and returns their total number.
 */
int32_t st_gpu_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity);

/* Sets *choice to the default, which is used when there are no measurements. It is valid and normalized. */
void st_gpu_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

/* The name of what runs: the backend's, a slash and the method's, with "_2pass" if rows are split. */
void st_gpu_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]);

/* Predicted nanoseconds. Any Choice with positive sizes is priced, also one that is not normalized. */
double st_gpu_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps);

/* Says what a field of a selection's Choice does. The line begins with "no effect" if the method ignores the field. */
void st_gpu_explain(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, int32_t field, char line[96]);

/*
 * How many of so many rows one program should take, so that it is predicted to last at most 100 ms on an integrated GPU. Longer dispatches
 * stall the display, and may trip the driver's watchdog. All rows on a device with more compute units than such a GPU; units 0: unknown.
 */
int64_t st_gpu_rows_within_watchdog(const st_rank_request *request, const st_choice *choice, int64_t units, int64_t rows);

/* A GPU backend without a device or a self. It plans for any caps as every GPU backend does, and runs nothing. */
st_backend st_absent_gpu_backend(const char *name);

/* Fills all but position 0 with the four GPU backends as absent: they plan, but do not run. Closes no backend. */
void st_registry_reset_gpus(st_registry *registry);

#endif
