/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* runtime_without_compiler.c - the symbols of a libamdhip64 without HIPRTC, as in ROCm 7. They can be resolved, but not called. */
#include "simt/driver.h"

/* A function that HIP lacks has an empty name, which leaves only the declaration of a struct. */
/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define SYMBOL(name, tag)                                                                                                                  \
    struct tag {                                                                                                                           \
        char unused;                                                                                                                       \
    } name;
/* NOLINTEND(bugprone-macro-parentheses) */
#define SHARED(result, member, symbol, hip, arguments) SYMBOL(hip, shared_##member)
#define HIP_ONLY(result, member, symbol, hip, arguments) SYMBOL(hip, hip_only_##member)

#pragma GCC visibility push(default)
ST_CUDA_FUNCTIONS(SHARED)
ST_HIP_FUNCTIONS(HIP_ONLY)
#pragma GCC visibility pop
