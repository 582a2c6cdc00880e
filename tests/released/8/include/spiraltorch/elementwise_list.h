/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * elementwise_list.h - the list of elementwise operators. It generates the ST_MAP_* constants of primitives.h, the kernels for every
 * dtype, the gradients of every order, and the Python constants. Only the names, their order and their operands are public API.
 *
 *     X(NAME, number of operands, class, expression, one derivative per operand)
 *
 * The class says which dtypes an operator takes, and what it returns:
 *
 *     NUMBER      all dtypes
 *     ORDERED     all but complex
 *     INTEGER     integers and bool
 *     REAL        floats; integers and bool are converted to the default float dtype
 *     ANALYTIC    like REAL, and also complex
 *     PERIODIC    like ANALYTIC, for operators that take a sine or cosine of `a`; where a float32 `a` is huge, they run in float64
 *     TEST        like NUMBER, and returns bool
 *     ORDER_TEST  like ORDERED, and returns bool
 *     LOGICAL     converts all operands to bool, and returns bool
 *
 * The expression computes the result from the operands a, b, c and d. It keeps to the syntax that C and WGSL share: infix operators, other
 * entries, constants written as K(number), pick(condition, if_true, if_false), truth(condition), and the helpers in
 * src/ml/primitives/map_*_helpers.h. An entry that needs a host_* helper runs only on the CPU.
 *
 * A derivative computes an operand's gradient from the operands, the result y and its gradient g. It consists of entries and constants
 * only, without infix operators. It is compiled into one fused kernel, and also into tape operations for higher-order gradients. Write
 * it as for real numbers; the conjugates of complex gradients are added automatically. FIXED marks an operand that has no gradient.
 *
 * Append new entries at the end, because their positions are the values of the constants.
 */
#ifndef SPIRALTORCH_ELEMENTWISE_LIST_H
#define SPIRALTORCH_ELEMENTWISE_LIST_H

/* clang-format off */
#define ST_ELEMENTWISE_LIST(X)                                                                                                             \
    X(COPY, 1, NUMBER, a, g)                                                                                                               \
    X(NEG, 1, NUMBER, -a, NEG(g))                                                                                                          \
    X(CONJ, 1, NUMBER, fn_conj(a), CONJ(g))                                                                                                \
    X(ADD, 2, NUMBER, a + b, g, g)                                                                                                         \
    X(SUB, 2, NUMBER, a - b, g, NEG(g))                                                                                                    \
    X(MUL, 2, NUMBER, a * b, MUL(g, b), MUL(g, a))                                                                                         \
    X(DIV, 2, ANALYTIC, a / b, DIV(g, b), MUL(NEG(g), DIV(DIV(a, b), b)))                                                                  \
    X(ADD_SCALED, 3, NUMBER, a + b * c, g, MUL(g, c), MUL(g, b))                                                                           \
    X(ADDCMUL, 4, NUMBER, a + d * b * c, g, MUL(g, MUL(c, d)), MUL(g, MUL(b, d)), FIXED)                                                   \
    X(ADDCDIV, 4, ANALYTIC, a + d * b / c, g, MUL(g, DIV(d, c)), MUL(NEG(g), DIV(DIV(MUL(d, b), c), c)), FIXED)                            \
    X(LERP, 3, REAL, pick(ABS(c) < K(0.5), a + c * (b - a), b - (b - a) * (K(1) - c)),                                                     \
      MUL(g, SUB(K(1), c)), MUL(g, c), MUL(g, SUB(b, a)))                                                                                  \
    X(WHERE, 3, NUMBER, pick(a != K(0), b, c), K(0), WHERE(a, g, K(0)), WHERE(a, K(0), g))                                                 \
    /* Comparisons and logic */                                                                                                            \
    X(EQ, 2, TEST, truth(a == b), FIXED, FIXED)                                                                                            \
    X(NE, 2, TEST, truth(a != b), FIXED, FIXED)                                                                                            \
    X(LT, 2, ORDER_TEST, truth(a < b), FIXED, FIXED)                                                                                       \
    X(LE, 2, ORDER_TEST, truth(a <= b), FIXED, FIXED)                                                                                      \
    X(GT, 2, ORDER_TEST, truth(a > b), FIXED, FIXED)                                                                                       \
    X(GE, 2, ORDER_TEST, truth(a >= b), FIXED, FIXED)                                                                                      \
    X(ISNAN, 1, TEST, truth(is_nan(a)), FIXED)                                                                                             \
    X(ISINF, 1, TEST, truth(is_inf(a)), FIXED)                                                                                             \
    X(ISFINITE, 1, TEST, truth(!(is_nan(a) | is_inf(a))), FIXED)                                                                           \
    X(SIGNBIT, 1, ORDER_TEST, truth(has_sign_bit(a)), FIXED)                                                                               \
    X(LOGICAL_NOT, 1, LOGICAL, truth(a == K(0)), FIXED)                                                                                    \
    X(LOGICAL_AND, 2, LOGICAL, truth((a != K(0)) & (b != K(0))), FIXED, FIXED)                                                             \
    X(LOGICAL_OR, 2, LOGICAL, truth((a != K(0)) | (b != K(0))), FIXED, FIXED)                                                              \
    X(LOGICAL_XOR, 2, LOGICAL, truth((a != K(0)) != (b != K(0))), FIXED, FIXED)                                                            \
    X(BITWISE_NOT, 1, INTEGER, ~a, FIXED)                                                                                                  \
    X(BITWISE_AND, 2, INTEGER, a & b, FIXED, FIXED)                                                                                        \
    X(BITWISE_OR, 2, INTEGER, a | b, FIXED, FIXED)                                                                                         \
    X(BITWISE_XOR, 2, INTEGER, a ^ b, FIXED, FIXED)                                                                                        \
    X(SHIFT_LEFT, 2, INTEGER, fn_shift_left(a, b), FIXED, FIXED)                                                                           \
    X(SHIFT_RIGHT, 2, INTEGER, fn_shift_right(a, b), FIXED, FIXED)                                                                         \
    X(GCD, 2, INTEGER, host_gcd(a, b), FIXED, FIXED)                                                                                       \
    /* Signs, rounding and division with a remainder */                                                                                    \
    X(ABS, 1, ORDERED, fn_abs(a), MUL(g, SIGN(a)))                                                                                         \
    X(SIGN, 1, ORDERED, GT(a, K(0)) - LT(a, K(0)), K(0))                                                                                   \
    X(COPYSIGN, 2, REAL, fn_copysign(a, b), MUL(g, MUL(SIGN(a), COPYSIGN(K(1), b))), K(0))                                                 \
    X(NEXTAFTER, 2, REAL, host_nextafter(a, b), WHERE(NE(a, b), g, K(0)), K(0))                                                            \
    X(FLOOR, 1, ORDERED, fn_floor(a), K(0))                                                                                                \
    X(CEIL, 1, ORDERED, -fn_floor(NEG(a)), K(0))                                                                                           \
    X(TRUNC, 1, ORDERED, fn_trunc(a), K(0))                                                                                                \
    X(ROUND, 1, ORDERED, fn_round(a), K(0))                                                                                                \
    X(FRAC, 1, REAL, a - TRUNC(a), g)                                                                                                      \
    X(TRUNC_DIVIDE, 2, ORDERED, TRUNC(fn_divide(a, b)), K(0), K(0))                                                                        \
    X(FMOD, 2, ORDERED, fn_fmod(a, b), g, MUL(NEG(g), TRUNC_DIVIDE(a, b)))                                                                 \
    X(REMAINDER, 2, ORDERED, pick((FMOD(a, b) != K(0)) & ((FMOD(a, b) < K(0)) != (b < K(0))), FMOD(a, b) + b, FMOD(a, b)),                 \
      g, MUL(NEG(g), FLOOR_DIVIDE(a, b)))                                                                                                  \
    X(FLOOR_DIVIDE, 2, ORDERED,                                                                                                            \
      pick(b == K(0), fn_divide(a, b), ROUND(fn_divide(a - FMOD(a, b), b)) - NE(REMAINDER(a, b), FMOD(a, b))), K(0), K(0))                 \
    /* Maxima and clamps. Equal operands share the gradient of a maximum or minimum. A clamp gives it to `a`. */                           \
    X(MAXIMUM, 2, ORDERED, pick((a > b) | is_nan(a), a, b),                                                                                \
      MUL(g, WHERE(LT(a, b), K(0), WHERE(EQ(a, b), K(0.5), K(1)))), MUL(g, WHERE(LT(b, a), K(0), WHERE(EQ(a, b), K(0.5), K(1)))))          \
    X(MINIMUM, 2, ORDERED, pick((a < b) | is_nan(a), a, b),                                                                                \
      MUL(g, WHERE(LT(b, a), K(0), WHERE(EQ(a, b), K(0.5), K(1)))), MUL(g, WHERE(LT(a, b), K(0), WHERE(EQ(a, b), K(0.5), K(1)))))          \
    X(FMAX, 2, ORDERED, pick((a >= b) | is_nan(b), a, b),                                                                                  \
      WHERE(EQ(a, b), MUL(g, K(0.5)), WHERE(LOGICAL_OR(GT(a, b), ISNAN(b)), g, K(0))),                                                     \
      WHERE(EQ(a, b), MUL(g, K(0.5)), WHERE(LOGICAL_OR(GT(a, b), ISNAN(b)), K(0), g)))                                                     \
    X(FMIN, 2, ORDERED, pick((a <= b) | is_nan(b), a, b),                                                                                  \
      WHERE(EQ(a, b), MUL(g, K(0.5)), WHERE(LOGICAL_OR(LT(a, b), ISNAN(b)), g, K(0))),                                                     \
      WHERE(EQ(a, b), MUL(g, K(0.5)), WHERE(LOGICAL_OR(LT(a, b), ISNAN(b)), K(0), g)))                                                     \
    X(CLAMP_MIN, 2, ORDERED, pick((a < b) | is_nan(b), b, a), WHERE(GE(a, b), g, K(0)), WHERE(LT(a, b), g, K(0)))                          \
    X(CLAMP_MAX, 2, ORDERED, pick((a > b) | is_nan(b), b, a), WHERE(LE(a, b), g, K(0)), WHERE(GT(a, b), g, K(0)))                          \
    X(CLAMP, 3, ORDERED, CLAMP_MAX(CLAMP_MIN(a, b), c), WHERE(GE(a, b), WHERE(LE(a, c), g, K(0)), K(0)),                                   \
      WHERE(LT(a, b), WHERE(LT(b, c), g, K(0)), K(0)), WHERE(LOGICAL_OR(GT(a, c), LT(c, b)), g, K(0)))                                     \
    /* Powers, exponentials and logarithms. The derivatives of POW avoid 0 times infinity where the limit is 0. */                         \
    X(SQUARE, 1, NUMBER, a * a, MUL(g, MUL(K(2), a)))                                                                                      \
    X(CUBE, 1, NUMBER, fn_cube(a), MUL(g, MUL(K(3), SQUARE(a))))                                                                           \
    X(RECIPROCAL, 1, ANALYTIC, K(1) / a, MUL(NEG(g), SQUARE(y)))                                                                           \
    X(SQRT, 1, ANALYTIC, fn_sqrt(a), DIV(g, MUL(K(2), y)))                                                                                 \
    X(RSQRT, 1, ANALYTIC, K(1) / SQRT(a), MUL(MUL(K(-0.5), g), MUL(y, SQUARE(y))))                                                         \
    X(POW, 2, NUMBER, fn_pow(a, b),                                                                                                        \
      MUL(g, MUL(b, POW(a, SUB(b, LOGICAL_OR(b, ISFINITE(RECIPROCAL(a))))))),                                                              \
      MUL(g, MUL(POW(a, b), LOG(WHERE(LOGICAL_AND(EQ(a, K(0)), ISFINITE(POW(a, b))), K(1), a)))))                                          \
    X(HYPOT, 2, REAL, fn_hypot(a, b), MUL(g, DIV(a, WHERE(y, y, K(1)))), MUL(g, DIV(b, WHERE(y, y, K(1)))))                                \
    X(EXP, 1, ANALYTIC, fn_exp(a), MUL(g, y))                                                                                              \
    X(EXP2, 1, REAL, fn_pow(K(2), a), MUL(g, MUL(y, K(0.6931471805599453))))                                                               \
    X(EXPM1, 1, REAL, fn_expm1(a), MUL(g, ADD(y, K(1))))                                                                                   \
    X(LOG, 1, ANALYTIC, fn_log(a), DIV(g, a))                                                                                              \
    X(LOG2, 1, REAL, fn_log2(a), DIV(g, MUL(a, K(0.6931471805599453))))                                                                    \
    X(LOG10, 1, REAL, fn_log10(a), DIV(g, MUL(a, K(2.302585092994046))))                                                                   \
    X(LOG1P, 1, REAL, fn_log1p(a), DIV(g, ADD(a, K(1))))                                                                                   \
    X(LOGADDEXP, 2, REAL, MAXIMUM(a, b) + LOG1P(EXP(pick(a == b, K(0), -ABS(a - b)))),                                                     \
      MUL(g, SIGMOID(SUB(a, b))), MUL(g, SIGMOID(SUB(b, a))))                                                                              \
    X(XLOGY, 2, REAL, pick(a == K(0), pick(is_nan(b), b, K(0)), a * LOG(b)),                                                               \
      WHERE(LOGICAL_AND(EQ(a, K(0)), LE(b, K(0))), K(0), XLOGY(g, b)), MUL(g, DIV(a, b)))                                                  \
    /* Trigonometric and hyperbolic functions */                                                                                           \
    X(SIN, 1, PERIODIC, fn_sin(a), MUL(g, COS(a)))                                                                                         \
    X(COS, 1, PERIODIC, fn_cos(a), MUL(g, NEG(SIN(a))))                                                                                    \
    X(TAN, 1, PERIODIC, SIN(a) / COS(a), MUL(g, ADD(K(1), SQUARE(y))))                                                                     \
    X(ATAN2, 2, REAL, fn_atan2(a, b),                                                                                                      \
      MUL(g, DIV(DIV(b, WHERE(LOGICAL_OR(a, b), HYPOT(a, b), K(1))), WHERE(LOGICAL_OR(a, b), HYPOT(a, b), K(1)))),                         \
      MUL(NEG(g), DIV(DIV(a, WHERE(LOGICAL_OR(a, b), HYPOT(a, b), K(1))), WHERE(LOGICAL_OR(a, b), HYPOT(a, b), K(1)))))                    \
    X(ATAN, 1, REAL, ATAN2(a, K(1)), DIV(g, ADD(K(1), SQUARE(a))))                                                                         \
    X(ASIN, 1, REAL, ATAN2(a, SQRT((K(1) - a) * (K(1) + a))), MUL(g, RSQRT(SUB(K(1), SQUARE(a)))))                                         \
    X(ACOS, 1, REAL, ATAN2(SQRT((K(1) - a) * (K(1) + a)), a), MUL(NEG(g), RSQRT(SUB(K(1), SQUARE(a)))))                                    \
    X(COSH, 1, REAL, K(0.5) * EXP(K(0.5) * ABS(a)) * EXP(K(0.5) * ABS(a)) + K(0.5) / SQUARE(EXP(K(0.5) * ABS(a))), MUL(g, SINH(a)))        \
    X(SINH, 1, REAL, COSH(a) * TANH(a), MUL(g, COSH(a)))                                                                                   \
    X(TANH, 1, ANALYTIC, fn_tanh(a), MUL(g, SUB(K(1), SQUARE(y))))                                                                         \
    X(ASINH, 1, REAL,                                                                                                                      \
      COPYSIGN(LOG1P(ABS(a) + pick(ABS(a) > K(1e17), K(0), a * a / (K(1) + SQRT(K(1) + a * a)))) +                                         \
               pick(ABS(a) > K(1e17), K(0.6931471805599453), K(0)), a), DIV(g, HYPOT(a, K(1))))                                            \
    X(ACOSH, 1, REAL,                                                                                                                      \
      LOG1P(a - K(1) + pick(a > K(1e17), K(0), SQRT(a - K(1)) * SQRT(a + K(1)))) + pick(a > K(1e17), K(0.6931471805599453), K(0)),         \
      DIV(g, MUL(SQRT(SUB(ABS(a), K(1))), SQRT(ADD(ABS(a), K(1))))))                                                                       \
    X(ATANH, 1, REAL, COPYSIGN(K(0.5) * LOG1P(K(2) * ABS(a) / (K(1) - ABS(a))), a), DIV(g, SUB(K(1), SQUARE(a))))                          \
    /* Special functions. NDTR is the standard normal CDF; 1.128... is 2 / sqrt(pi). */                                                    \
    X(ERF, 1, REAL, fn_erf(a), MUL(g, MUL(K(1.1283791670955126), EXP(NEG(SQUARE(a))))))                                                    \
    X(ERFC, 1, REAL, host_erfc(a), MUL(g, MUL(K(-1.1283791670955126), EXP(NEG(SQUARE(a))))))                                               \
    X(ERFINV, 1, REAL, host_erfinv(a), MUL(g, DIV(EXP(SQUARE(y)), K(1.1283791670955126))))                                                 \
    X(NORMAL_PDF, 1, REAL, fn_normal_pdf(a), MUL(NEG(g), MUL(a, y)))                                                                       \
    X(NDTR, 1, REAL, fn_normal_cdf(a), MUL(g, NORMAL_PDF(a)))                                                                              \
    X(LGAMMA, 1, REAL, host_lgamma(a), MUL(g, DIGAMMA(a)))                                                                                 \
    X(DIGAMMA, 1, REAL, POLYGAMMA(a, K(0)), MUL(g, POLYGAMMA(a, K(1))))                                                                    \
    X(POLYGAMMA, 2, REAL, host_polygamma(a, b), MUL(g, POLYGAMMA(a, ADD(b, K(1)))), FIXED)                                                 \
    /* Activations. GELU_GATE is (1 + tanh(sqrt(2 / pi) (a + 0.044715 a^3))) / 2 as a sigmoid. Its clamps avoid 0 times infinity. */       \
    X(RELU, 1, ORDERED, pick(a <= K(0), K(0), a), WHERE(GT(y, K(0)), g, K(0)))                                                             \
    X(THRESHOLD, 3, ORDERED, pick(a <= b, c, a), WHERE(LE(a, b), K(0), g), K(0), WHERE(LE(a, b), g, K(0)))                                 \
    X(LEAKY_RELU, 2, REAL, pick(a > K(0), a, a * b), WHERE(GT(a, K(0)), g, MUL(g, b)), WHERE(GT(a, K(0)), K(0), MUL(g, a)))                \
    X(ELU, 4, REAL, pick(a > K(0), a * c, EXPM1(a * d) * (b * c)),                                                                         \
      MUL(g, WHERE(GT(a, K(0)), c, MUL(MUL(MUL(b, c), d), EXP(MUL(CLAMP_MAX(a, K(0)), d))))), FIXED, FIXED, FIXED)                         \
    X(SIGMOID, 1, ANALYTIC, K(1) / (K(1) + EXP(-a)), MUL(g, MUL(y, SUB(K(1), y))))                                                         \
    X(LOG_SIGMOID, 1, REAL, CLAMP_MAX(a, K(0)) - LOG1P(EXP(-ABS(a))), MUL(g, SIGMOID(NEG(a))))                                             \
    X(SOFTPLUS, 3, REAL, pick(a * b > c, a, LOG1P(EXP(a * b)) / b), WHERE(GT(MUL(a, b), c), g, MUL(g, SIGMOID(MUL(a, b)))), FIXED, FIXED)  \
    X(SILU, 1, REAL, a * SIGMOID(a), MUL(g, MUL(SIGMOID(a), ADD(K(1), MUL(a, SUB(K(1), SIGMOID(a)))))))                                    \
    X(MISH, 1, REAL, a * TANH(SOFTPLUS(a, K(1), K(40))),                                                                                   \
      MUL(g, ADD(TANH(SOFTPLUS(a, K(1), K(40))), MUL(MUL(a, SIGMOID(a)), SUB(K(1), SQUARE(TANH(SOFTPLUS(a, K(1), K(40)))))))))             \
    /* Far below 0, where PyTorch's GELUs are 0, these are too. Their tails would become subnormals, which are slow on Intel CPUs. */      \
    X(GELU, 1, REAL, a * pick(a < K(-8.5), K(0), NDTR(a)), MUL(g, GELU_SLOPE(a)))                                                          \
    X(GELU_GATE, 1, REAL,                                                                                                                  \
      GE(a, K(-7.5)) * SIGMOID(K(1.5957691216057308) * CLAMP(a, K(-7.5), K(7.5)) *                                                         \
                               (K(1) + K(0.044715) * CLAMP(a, K(-7.5), K(7.5)) * CLAMP(a, K(-7.5), K(7.5)))),                              \
      MUL(MUL(g, MUL(y, SUB(K(1), y))), MUL(K(1.5957691216057308), ADD(K(1), MUL(K(3 * 0.044715), CLAMP_MAX(SQUARE(a), K(1e4)))))))        \
    X(GELU_TANH, 1, REAL, a * GELU_GATE(a),                                                                                                \
      MUL(g, ADD(GELU_GATE(a), MUL(MUL(MUL(MUL(GELU_GATE(a), SUB(K(1), GELU_GATE(a))), K(1.5957691216057308)), a),                         \
                                   ADD(K(1), CLAMP_MAX(MUL(MUL(K(3 * 0.044715), a), a), K(1e4)))))))                                       \
    X(HARDSIGMOID, 1, REAL, CLAMP(a + K(3), K(0), K(6)) / K(6), WHERE(LT(ABS(a), K(3)), DIV(g, K(6)), K(0)))                               \
    X(HARDSWISH, 1, REAL, a * CLAMP(a + K(3), K(0), K(6)) / K(6),                                                                          \
      WHERE(LE(a, K(-3)), K(0), WHERE(LT(a, K(3)), MUL(g, ADD(DIV(a, K(3)), K(0.5))), g)))                                                 \
    X(HARDTANH, 3, ORDERED, CLAMP(a, b, c), WHERE(GT(a, b), WHERE(LT(a, c), g, K(0)), K(0)), FIXED, FIXED)                                 \
    X(HUBER, 2, REAL, CLAMP(a, -b, b) * (a - K(0.5) * CLAMP(a, -b, b)), MUL(g, CLAMP(a, NEG(b), b)), FIXED)                                \
    /* GELU's derivative, NDTR(a) + a NORMAL_PDF(a). In float32 it is 0 below -8.5. */                                                     \
    X(GELU_SLOPE, 1, REAL, fn_gelu_slope(a), MUL(g, SUB(MUL(K(2), NORMAL_PDF(a)), MUL(a, MUL(a, NORMAL_PDF(a))))))
/* clang-format on */

#endif
