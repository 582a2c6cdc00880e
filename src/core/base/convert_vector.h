/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* convert_vector.h - __builtin_convertvector for GCC 8, which lacks it. Each lane is converted as by a cast. */
#ifndef ST_BASE_CONVERT_VECTOR_H
#define ST_BASE_CONVERT_VECTOR_H

#if !defined(__clang__) && __GNUC__ < 9
#define __builtin_convertvector(source, type)                                                                                              \
    __extension__({                                                                                                                        \
        const __typeof__(source) source_lanes = (source);                                                                                  \
        type converted_lanes = {0};                                                                                                        \
        for (unsigned each_lane = 0; each_lane < sizeof converted_lanes / sizeof converted_lanes[0]; each_lane++)                          \
            converted_lanes[each_lane] = (__typeof__(converted_lanes[0]))source_lanes[each_lane];                                          \
        converted_lanes;                                                                                                                   \
    })
#endif

#endif
