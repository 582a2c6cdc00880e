/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* caps_option.h - --caps: hardware that need not be here, as text. */
#ifndef ST_CLI_CAPS_OPTION_H
#define ST_CLI_CAPS_OPTION_H

#include "spiraltorch/plan.h"

/* The device that a plan is for. `place` points into this struct. */
typedef struct st_plan_target {
    st_plan_place place;
    st_device_caps caps;
    char identity[256];
} st_plan_target;

/*
 * Takes --device and --caps, which exclude each other, and may both be NULL.
 * Reads "wgpu:32,sg,256,smem=N,identity=TEXT"; the identity goes on to the end, and is "" where it is not there. Prints what is wrong;
 * returns ST_CLI_OK or the exit status.
 */
int st_caps_option(const char *command, const char *device, const char *caps, st_plan_target *target);

#endif
