/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_quantiles.h - the CPU's dedicated quantile kernels, for short rows and for a few quantiles of long rows. */
#ifndef ST_CPU_RUN_QUANTILES_H
#define ST_CPU_RUN_QUANTILES_H

#include "base/processor.h"
#include "spiraltorch/backend.h"
#include "spiraltorch/quantile_formula.h"

typedef struct st_quantile_run {
    st_isa isa;
    int uses_network;                   /* otherwise sampling. A network takes up to ST_NETWORK_MAX_COLS columns */
    const st_quantile_request *request; /* validated, with at least one row and result */
    const void *input;
    const double *q;
    const st_quantile_formula *formula; /* NULL: that of the method */
    const int64_t *ranks; /* ascending, in place of q; or NULL. A row that NaN leaves unanswered gets NaN as its last result */
    void *values;
    int has_nan, gave_up; /* outputs. If sampling gave up, the values are unspecified */
} st_quantile_run;

/* A NaN that is refused propagates. Errors: ST_E_MEMORY, and ST_E_STATE if the call was canceled. */
st_status st_cpu_run_quantiles(st_quantile_run *run, const st_backend_services *services);

/* The smallest browser modules have only sampling. */
int st_cpu_has_networks(void);

#endif
