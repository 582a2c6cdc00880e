/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map_kernels.inc - expands elementwise_list.h into a scalar function, a kernel and derivative kernels per entry, for the type T. */

/* FOR_class(code) keeps the code if this type has kernels for the class. GRADIENTS_class(code) does so for derivatives. */
#define KEEP(...) __VA_ARGS__
#define DROP(...)
#if defined(IS_INTEGER)
#define IF_INTEGER KEEP
#define IF_INEXACT DROP
#else
#define IF_INTEGER DROP
#define IF_INEXACT KEEP
#endif
#if defined(IS_FLOAT)
#define IF_FLOAT KEEP
#else
#define IF_FLOAT DROP
#endif
#if defined(IS_COMPLEX)
#define IF_ORDERED DROP
#else
#define IF_ORDERED KEEP
#endif

#define FOR_NUMBER KEEP
#define FOR_ORDERED IF_ORDERED
#define FOR_INTEGER IF_INTEGER
#define FOR_REAL IF_FLOAT
#define FOR_ANALYTIC IF_INEXACT
#define FOR_PERIODIC IF_INEXACT
#define FOR_TEST KEEP
#define FOR_ORDER_TEST IF_ORDERED
#define FOR_LOGICAL KEEP

#define GRADIENTS_NUMBER IF_INEXACT
#define GRADIENTS_ORDERED IF_FLOAT
#define GRADIENTS_INTEGER DROP
#define GRADIENTS_REAL IF_FLOAT
#define GRADIENTS_ANALYTIC IF_INEXACT
#define GRADIENTS_PERIODIC IF_INEXACT
#define GRADIENTS_TEST DROP
#define GRADIENTS_ORDER_TEST DROP
#define GRADIENTS_LOGICAL DROP

/* Conditions are joined with & and |, because && and || would branch. */
#if defined(__clang__)
#pragma clang diagnostic ignored "-Wunknown-warning-option"
#pragma clang diagnostic ignored "-Wbitwise-instead-of-logical"
#endif

#define K(number) ((T)(number))
#define FIXED K(0)
#define pick(condition, if_true, if_false) pick_of(condition, (T)(if_true), (T)(if_false))
INLINE T pick_of(int condition, T if_true, T if_false) { return condition ? if_true : if_false; }
INLINE T truth(int condition) { return condition ? K(1) : K(0); }

#define DECLARE(NAME, N, CLASS, ...) FOR_##CLASS(INLINE T NAME(PARAMETERS_##N(T));)
ST_ELEMENTWISE_LIST(DECLARE)

#define DEFINE(NAME, N, CLASS, EXPRESSION, ...) FOR_##CLASS(INLINE T NAME(PARAMETERS_##N(T)) { return (T)(EXPRESSION); })
ST_ELEMENTWISE_LIST(DEFINE)

/* These macros load an operand only where an expression mentions it. For complex numbers, a gradient is conj(f'(z) conj(g)). */
#define a (as[i])
#define b (bs[i])
#define c (cs[i])
#define d (ds[i])
#define y (ys[i])
#define g fn_conj(gs[i])

#define DECLARE_OPERANDS                                                                                                                   \
    const T *as = operands[0], *bs = operands[1], *cs = operands[2], *ds = operands[3];                                                    \
    const T *ys = operands[ST_OPERAND_Y], *gs = operands[ST_OPERAND_G];                                                                    \
    (void)as, (void)bs, (void)cs, (void)ds, (void)ys, (void)gs
#define KERNEL(FUNCTION, EXPRESSION)                                                                                                       \
    static void FUNCTION(size_t count, const void *const *operands, void *restrict out) {                                                  \
        DECLARE_OPERANDS;                                                                                                                  \
        for (size_t i = 0; i < count; i++) ((T *)out)[i] = (EXPRESSION);                                                                   \
    }
#define DERIVATIVE_KERNEL(PREFIX, OPERAND, DERIVATIVE) KERNEL(PREFIX##_##OPERAND, fn_conj(DERIVATIVE))
#define KERNELS_OF(NAME, N, CLASS, EXPRESSION, ...)                                                                                        \
    FOR_##CLASS(KERNEL(map_##NAME, NAME(ARGUMENTS_##N)))                                                                                   \
        GRADIENTS_##CLASS(EACH_DERIVATIVE_##N(DERIVATIVE_KERNEL, derivative_##NAME, __VA_ARGS__))
ST_ELEMENTWISE_LIST(KERNELS_OF)

/*
 * A vectorized `pick` computes both alternatives. The series of f64 are so long that it pays to skip them for each group of elements that
 * all take the other one. Where CONDITION holds, RESULT must have the bits of the formula in elementwise_list.h.
 */
#if defined(IS_F64) && defined(__AVX2__)
enum { SHORTCUT_GROUP = 16 };

static void run_range(st_map_kernel *kernel, size_t first, size_t end, const void *const *operands, T *out) {
    const void *rest[ST_KERNEL_OPERANDS];
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++) rest[i] = operands[i] != NULL ? (const T *)operands[i] + first : NULL;
    kernel(end - first, rest, out + first);
}

#define SHORTCUT(FUNCTION, CONDITION, RESULT)                                                                                              \
    static void shortcut_##FUNCTION(size_t count, const void *const *operands, void *restrict out) {                                       \
        DECLARE_OPERANDS;                                                                                                                  \
        size_t done = 0;                                                                                                                   \
        for (size_t first = 0, end = SHORTCUT_GROUP; end <= count; first = end, end += SHORTCUT_GROUP) {                                   \
            size_t matches = 0;                                                                                                            \
            for (size_t i = first; i < end; i++) matches += (CONDITION);                                                                   \
            if (matches < SHORTCUT_GROUP) continue;                                                                                        \
            if (done < first) run_range(FUNCTION, done, first, operands, out);                                                             \
            for (size_t i = first; i < end; i++) ((T *)out)[i] = (RESULT);                                                                 \
            done = end;                                                                                                                    \
        }                                                                                                                                  \
        run_range(FUNCTION, done, count, operands, out);                                                                                   \
    }
SHORTCUT(map_ELU, a > 0, MUL(a, c))
SHORTCUT(derivative_ELU_0, a > 0, MUL(g, c))
SHORTCUT(map_SOFTPLUS, MUL(a, b) > c, a)
SHORTCUT(derivative_SOFTPLUS_0, MUL(a, b) > c, g)
SHORTCUT(map_MISH, a > 40, a)
SHORTCUT(derivative_MISH_0, (a > 40) & !is_inf(a), g)
SHORTCUT(map_XLOGY, a == 0, pick(is_nan(b), b, 0))

/* The slots below take these instead. */
#define map_ELU shortcut_map_ELU
#define derivative_ELU_0 shortcut_derivative_ELU_0
#define map_SOFTPLUS shortcut_map_SOFTPLUS
#define derivative_SOFTPLUS_0 shortcut_derivative_SOFTPLUS_0
#define map_MISH shortcut_map_MISH
#define derivative_MISH_0 shortcut_derivative_MISH_0
#define map_XLOGY shortcut_map_XLOGY
#endif

#undef a
#undef b
#undef c
#undef d
#undef y
#undef g

#define DERIVATIVE_SLOT(PREFIX, OPERAND, DERIVATIVE) PREFIX##_##OPERAND,
#define MAP_SLOTS(NAME, N, CLASS, EXPRESSION, ...)                                                                                         \
    FOR_##CLASS(.map[ST_MAP_##NAME] = map_##NAME, )                                                                                        \
        GRADIENTS_##CLASS(.derivative[ST_MAP_##NAME] = {EACH_DERIVATIVE_##N(DERIVATIVE_SLOT, derivative_##NAME, __VA_ARGS__)}, )
