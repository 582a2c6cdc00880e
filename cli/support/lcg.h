/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lcg.h - the linear congruential generator of Knuth's MMIX, used by check and bench. */
#ifndef ST_CLI_SUPPORT_LCG_H
#define ST_CLI_SUPPORT_LCG_H

#include <stdint.h>

/* Advances the state, and returns it. Its low bits have short periods. */
static inline uint64_t st_cli_lcg_next(uint64_t *state) { return *state = *state * 6364136223846793005u + 1442695040888963407u; }

#endif
