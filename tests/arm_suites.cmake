# SPDX-License-Identifier: AGPL-3.0-or-later
# arm_suites.cmake - the tests of a cross build for ARM64, which the target arm_tests builds. qemu is about ten times slower than the host,
# so these are only rank_check and the programs that compare each *_neon*.c and *_simd128.c file with a scalar reference.
# tests/structure/test_arm_suite.py requires each such file to be named in the comment beside its program.

file(STRINGS property/rank_hash.txt rank_hash)
st_add_test(arm/rank_hash COMMAND rank_check --hash ${rank_hash})
st_add_rank_check(arm 900 SHARD 450)
add_custom_target(arm_tests DEPENDS rank_check)

if(NOT CMOCKA_LIBRARY)
    st_add_skipped(arm/programs "needs cmocka for ARM64 (-DST_FETCH_CMOCKA=ON)")
    return()
endif()

# st_add_arm(CPU FOLDER NAME): the program test_NAME of tests/FOLDER, on one of qemu's CPU models.
function(st_add_arm cpu folder name)
    add_dependencies(arm_tests ${folder}_test_${name})
    st_add_cmocka(arm/${cpu} ${folder} ONLY "^test_${name}$" ENV QEMU_CPU=${cpu})
endfunction()

# The Cortex-A72 implements ARMv8.0, the baseline of the wheels: any later instruction raises SIGILL.
st_add_arm(cortex-a72 kernel kernels)          # topk_kernels_simd128.c
st_add_arm(cortex-a72 kernel one_rank)         # its byte select and ordered copy
st_add_arm(cortex-a72 kernel batch_kernels)    # batch_kernels_simd128.c
st_add_arm(cortex-a72 kernel word_sort)        # narrow_sorter_simd128.c
st_add_arm(cortex-a72 kernel row_sort)         # its kernels for 64-bit rows
st_add_arm(cortex-a72 kernel run_statistics)   # multiselect_*_simd128.c
st_add_arm(cortex-a72 kernel run_rank)         # argmax_simd128.c, entry_sort_simd128.c
st_add_arm(cortex-a72 kernel rank_axis)        # strided_kernels_simd128.c
st_add_arm(cortex-a72 kernel long_argmax)      # the streams of argmax_simd128.c
st_add_arm(cortex-a72 kernel quantile_kernels) # quantile_kernels_simd128.c
st_add_arm(cortex-a72 unit rolling)            # these, on windows
st_add_arm(cortex-a72 unit lane_methods)       # tree_kernels_simd128.c, lane_kernels_simd128.c
st_add_arm(cortex-a72 unit buckets)            # bucket_kernels_simd128.c
st_add_arm(cortex-a72 unit rankdata)           # rankdata_kernels_simd128.c
st_add_arm(cortex-a72 unit filter)             # window_filter_kernels_simd128.c
st_add_arm(cortex-a72 unit filter_methods)     # its pivots and networks
st_add_arm(cortex-a72 unit sigma_clip)         # clip_kernels_simd128.c
st_add_arm(cortex-a72 kernel weight_kernels)   # weight_kernels_simd128.c
st_add_arm(cortex-a72 kernel hamming_kernels)  # hamming_kernels_neon.c
st_add_arm(cortex-a72 unit sparse)             # the AArch64 code of product_kernels.inc
st_add_arm(cortex-a72 kernel fft_kernels)      # that of fft_kernels.inc
st_add_arm(cortex-a72 unit delimited)          # scan_kernels_neon.c
st_add_arm(cortex-a72 unit scan)               # its marks and numbers
st_add_arm(cortex-a72 property nearest_laws)   # filter_kernels_neon.c, exact_kernels_neon.c
st_add_arm(cortex-a72 property nearest_trees)  # filter_kernels_neon.c
st_add_arm(cortex-a72 property first_pass)     # the fallback for code_kernels_neon_dot.c
st_add_arm(cortex-a72 unit matmul)             # matmul_kernels_neon.c
st_add_arm(cortex-a72 unit unpacked_matmul)    # unpacked_kernels_neon.c
st_add_arm(cortex-a72 unit processor)          # processor.c
if(ST_BUILD_ML)
    st_add_arm(cortex-a72 unit images)       # conv_kernels_neon.c
    st_add_arm(cortex-a72 unit plain_floats) # fp_env.c
    st_add_arm(cortex-a72 unit real_kernels) # the AArch64 code of real_kernels.inc and real_functions.h
endif()

# The Neoverse N1 has the dot product extension, so its kernel must not be skipped.
st_add_arm(neoverse-n1 property first_pass) # code_kernels_neon_dot.c
set_tests_properties(arm/neoverse-n1/test_first_pass PROPERTIES FAIL_REGULAR_EXPRESSION "has no dotprod")
