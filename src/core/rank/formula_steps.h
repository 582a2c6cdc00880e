/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* formula_steps.h - the steps of a quantile for inner loops: by a validated formula, or by the method's own if that is NULL. */
#ifndef ST_RANK_FORMULA_STEPS_H
#define ST_RANK_FORMULA_STEPS_H

#include "rank/quantile_math.h"
#include "spiraltorch/quantile_formula.h"

static inline st_dtype st_formula_dtype(const st_quantile_formula *formula, st_dtype dtype, int32_t method) {
    return formula != NULL ? formula->result : st_quantile_dtype(dtype, method);
}

static inline void st_formula_place(const st_quantile_formula *formula, int32_t method, double q, int64_t n, int64_t *below, int64_t *above,
                                    double *weight) {
    if (formula == NULL || formula->place == NULL) {
        st_quantile_place_unchecked(method, q, n, below, above, weight);
        return;
    }
    formula->place(formula->user, q, n, below, above, weight);
    *below = *below < 0 ? 0 : *below < n ? *below : n - 1;
    *above = *below + (*above > *below && *below + 1 < n);
    if (!(*weight >= 0)) *weight = 0;
}

static inline void st_formula_between(const st_quantile_formula *formula, st_dtype dtype, const void *below, const void *above,
                                      double weight, st_dtype result, void *value) {
    if (formula == NULL)
        st_quantile_between_unchecked(dtype, below, above, weight, result, value);
    else
        formula->combine(formula->user, below, above, &weight, 0, 1, value);
}

#endif
