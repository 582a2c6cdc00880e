/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* constancy.h - proves that a program says the same for a whole range of requests. */
#ifndef ST_SPIRALK_CONSTANCY_H
#define ST_SPIRALK_CONSTANCY_H

#include "spiralk/program.h"

/* The size of the workspace below, which must be aligned for a double. */
size_t st_constancy_bytes(const st_spiralk *program);

/*
 * Returns 1 if the hard values, and the soft rules that can be true, are the same whenever each fact lies between its values in `low` and
 * `high`. Both have the same device. 0 means only that there is no proof. Allocates nothing.
 */
int st_program_is_constant(const st_spiralk *program, const st_spiralk_facts *low, const st_spiralk_facts *high, void *workspace);

#endif
