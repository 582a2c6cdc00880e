/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dtype_of.h - ST_DTYPE_OF, which lets the compiler supply an array's dtype. */
#ifndef SPIRALTORCH_DTYPE_OF_H
#define SPIRALTORCH_DTYPE_OF_H

#include <stddef.h>

#include "dtype.h"

/* For ST_DTYPE_OF only: the types that have a dtype. */
#define ST_EACH_ELEMENT_TYPE(X)                                                                                                            \
    X(float, ST_F32)                                                                                                                       \
    X(double, ST_F64)                                                                                                                      \
    X(signed char, ST_I8)                                                                                                                  \
    X(unsigned char, ST_U8)                                                                                                                \
    X(short, ST_I16)                                                                                                                       \
    X(unsigned short, ST_U16)                                                                                                              \
    X(int, ST_I32)                                                                                                                         \
    X(unsigned, ST_U32)                                                                                                                    \
    X(long, (sizeof(long) == 8 ? ST_I64 : ST_I32))                                                                                         \
    X(unsigned long, (sizeof(long) == 8 ? ST_U64 : ST_U32))                                                                                \
    X(long long, ST_I64)                                                                                                                   \
    X(unsigned long long, ST_U64)

/*
 * ST_DTYPE_OF(x) is the dtype of the elements of x, which is a pointer, or an array of one or two dimensions. x is not evaluated.
 *
 *     const int counts[] = {4, 1, 3, 9};
 *     const double median = st_median(ST_DTYPE_OF(counts), counts, 4);
 *
 * Other types do not compile, among them void, pointers to pointers, and plain char, whose sign depends on the platform. For 16-bit floats,
 * write ST_F16 or ST_BF16. The macro needs C11 or any C++. With GCC and Clang, C99 is enough.
 */
/* clang-format off */
#ifndef __cplusplus
/* NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is a type */
#define ST_DTYPE_CASE(type, dtype) , type *: (dtype), const type *: (dtype), type (*)[]: (dtype), const type (*)[]: (dtype)
#ifdef __GNUC__
#define ST_DTYPE_OF(x) ((st_dtype)__extension__ _Generic(&(x)[0] ST_EACH_ELEMENT_TYPE(ST_DTYPE_CASE)))
#else
#define ST_DTYPE_OF(x) ((st_dtype)_Generic(&(x)[0] ST_EACH_ELEMENT_TYPE(ST_DTYPE_CASE)))
#endif
#else
#ifdef __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wlong-long"
#endif
extern "C++" {
template <typename T> struct st_dtype_as_size;
template <typename T, size_t N> struct st_dtype_as_size<T[N]> : st_dtype_as_size<T> {};
template <typename T> st_dtype_as_size<T> st_dtype_as_size_of(const T *);
#define ST_DTYPE_CASE(type, dtype) template <> struct st_dtype_as_size<type> { char bytes[dtype]; };
ST_EACH_ELEMENT_TYPE(ST_DTYPE_CASE)
}
#ifdef __GNUC__
#pragma GCC diagnostic pop
#endif
#define ST_DTYPE_OF(x) (static_cast<st_dtype>(sizeof(::st_dtype_as_size_of(x))))
#endif
/* clang-format on */

#endif
