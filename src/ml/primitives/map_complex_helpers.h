/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map_complex_helpers.h - the helpers of elementwise_list.h for complex numbers. complex64 is also computed in double precision. */
#ifndef ST_PRIMITIVES_MAP_COMPLEX_HELPERS_H
#define ST_PRIMITIVES_MAP_COMPLEX_HELPERS_H

#include <complex.h>
#include <math.h>

#include "base/inline.h"

typedef double _Complex T;

INLINE int is_nan(T x) { return x != x; }
INLINE int is_inf(T x) { return fabs(creal(x)) == (double)INFINITY || fabs(cimag(x)) == (double)INFINITY; }

INLINE T fn_conj(T x) { return conj(x); }
INLINE T fn_cube(T x) { return x * x * x; }
INLINE T fn_sqrt(T x) { return csqrt(x); }
INLINE T fn_pow(T x, T y) { return y == 0 ? 1 : x == 0 && creal(y) > 0 ? 0 : cpow(x, y); }
INLINE T fn_exp(T x) { return cexp(x); }
INLINE T fn_log(T x) { return clog(x); }
INLINE T fn_sin(T x) { return csin(x); }
INLINE T fn_cos(T x) { return ccos(x); }
INLINE T fn_tanh(T x) { return ctanh(x); }

#endif
