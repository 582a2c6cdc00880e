/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* show.h - prints what a call gave, so that two runs can be compared. */
#ifndef SHOW_H
#define SHOW_H

#include <stddef.h>
#include <stdint.h>

#include <spiraltorch/spiraltorch.h>

/* A call that must succeed: silent where it does. */
#define MUST(call) show_failure((call), #call)

/* A call that cannot be answered here: prints its name and the name of its status. */
#define REFUSED(call) show_refusal((call), #call)

void show_failure(st_status status, const char *call);
void show_refusal(st_status status, const char *call);

/* One line each: a name, and numbers with five digits. */
void show_float(const char *name, const float *numbers, int64_t count);
void show_double(const char *name, const double *numbers, int64_t count);
void show_int(const char *name, const int64_t *numbers, int64_t count);
void show_one(const char *name, double number);
void show_text(const char *name, const char *text);
void show_tensor(const char *name, const st_tensor *tensor);

/* The subjects, each in a file of its own. */
void use_values(void);
void use_selections(void);
void use_streams(void);
void use_own_device(void);
void use_arrays(void);
void use_tables(void);
void use_rules(void);
void use_tuning(void);
void use_geometry(void);
void use_tensors(void);
void use_patches(void);
void use_learning(void);
void use_pure(void);
void use_wgpu(void);

#endif
