/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * library_formulas.h - quantiles with the rounding of NumPy, SciPy and numbagg, as formulas for the engine. The GIL is not required.
 *
 * A result is NaN only if its row has no quantile. Where the library's arithmetic would meet infinities, it has its own results and
 * warnings. Such a result is marked as +inf, and the caller passes its row to the library.
 */
#ifndef ST_PY_LIBRARY_FORMULAS_H
#define ST_PY_LIBRARY_FORMULAS_H

#include <stdatomic.h>

#include "spiraltorch/quantile_formula.h"

/* For the neighbors a and b, and the weight w of b. */
typedef enum st_py_arithmetic {
    ST_PY_FROM_NEARER,   /* NumPy's quantiles: a + (b - a) w or b - (b - a) (1 - w), where the difference has the input's dtype */
    ST_PY_MEAN,          /* NumPy's medians and SciPy's midpoints: (a + b) / 2 */
    ST_PY_WEIGHTED_MEAN, /* SciPy's quantiles: (1 - w) a + w b, at ranks that count from 1 */
    ST_PY_FROM_LOWER     /* numbagg: a + (b - a) w */
} st_py_arithmetic;

typedef struct st_py_formula {
    st_py_arithmetic arithmetic;
    int32_t method;
    st_dtype dtype;
    st_dtype result, ranks; /* the dtypes of the result and of fractional ranks: float64, or dtype if that is a float */
    int marks_overflow;     /* otherwise, finite neighbors whose sum or difference overflows give the correct number */
    int allows_f16c;        /* see float16_x86.h */
    atomic_int has_marks;   /* an output */
} st_py_formula;

/* Whether the engine's own formula gives the same results, which are then never marked. */
int st_py_formula_is_native(const st_py_formula *formula);

/* Whether the formula can locate quantiles among so many elements, which depends on the method and on the precision of ranks. */
int st_py_formula_can_place(const st_py_formula *formula, int64_t count);

/* The callbacks, which refer to *formula. */
st_quantile_formula st_py_formula_callbacks(st_py_formula *formula);

#endif
