# SPDX-License-Identifier: AGPL-3.0-or-later
# st_kernels.cmake - flags of the CPU kernels: one file an instruction set, chosen at run time by what the processor has.

# Kernels without optimisation are so slow that sanitizer runs would see little of them.
set(kernel_level -O3)
if(ST_SANITIZE OR ST_BUILD_FUZZ)
    set(kernel_level -O1) # with -O2 they take twice as long to compile, which their runs do not make up for
elseif(ST_COVERAGE)
    set(kernel_level -Og)
endif()

# Clang takes minutes to check them for undefined behaviour, which GCC does in the build for that.
set(kernel_checks "")
if(ST_BUILD_FUZZ)
    set(kernel_checks -fno-sanitize=undefined)
elseif(ST_SANITIZE MATCHES "address")
    # What a wrong pointer reads or writes, the address sanitizer reports. GCC takes half of the time without these.
    set(kernel_checks -fno-sanitize=null,object-size,pointer-overflow)
endif()

# Only what processor.c asks the processor for, and what came to every processor together with it.
set(avx2_flags -mavx2 -mbmi -mbmi2 -mfma -mf16c -mlzcnt -mpopcnt)
set(avx512_flags ${avx2_flags} -mavx512f -mavx512bw -mavx512dq -mavx512vl -mavx512cd -mprefer-vector-width=512)
if("sse42" IN_LIST architecture_isas)
    set(simd128_flags -msse4.2 -mpopcnt)
endif()
# Files named *_vnni.c also get the byte dot products.
set(avx512_vnni_flags -mavx512vnni)
set(avx2_vnni_flags -mavxvnni)
if(ST_EMULATE_AVX512)
    set(avx512_flags ${avx2_flags} -O1 -g0 -w -DST_EMULATED_AVX512 "-include${PROJECT_SOURCE_DIR}/tests/support/emulated_avx512.h")
    set(avx512_vnni_flags -D__AVX512VNNI__)
    set(avx2_vnni_flags -O1 -g0 -w -D__AVXVNNI__ "-include${PROJECT_SOURCE_DIR}/tests/support/emulated_avx_vnni.h")
    set_property(SOURCE src/core/base/processor.c APPEND PROPERTY COMPILE_DEFINITIONS ST_EMULATED_AVX512)
endif()

# The largest kernel files for x86-64 skip passes of GCC that lengthen their compilation without making them faster. Time a file before
# adding it: plain loops, as in the tensor kernels and the portable top-k and FFT, are slower without these passes.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND "avx2" IN_LIST architecture_isas)
    set(skip_minor_passes -fno-predictive-commoning -fno-split-paths -fno-split-loops -fno-tree-loop-distribution -fno-loop-interchange
                          -fno-loop-unroll-and-jam -fno-ipa-cp-clone)
    set(skip_code_motion -fno-tree-pre -fno-code-hoisting -fno-thread-jumps)
    set(keep_scheduling -fschedule-insns2) # st_compile.cmake turns it off, but it interleaves the long chains of exp and sin
    set(skip_peeling --param=max-peel-branches=0) # the remainder of a vectorized loop stays a loop
endif()

# Skylake and its derivatives do not cache the decoded form of a jump that crosses or ends on a 32-byte boundary (Intel's JCC erratum).
# Padding such jumps gains the selection kernels 4 to 6 % there. Clang has the option itself; GCC passes it to the assembler.
if("avx2" IN_LIST architecture_isas AND kernel_level STREQUAL "-O3" AND NOT ST_EMULATE_AVX512)
    set(align_branches -mbranches-within-32B-boundaries)
    if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
        string(PREPEND align_branches "-Wa,")
    endif()
    include(CheckCCompilerFlag)
    check_c_compiler_flag(${align_branches} ST_C_ALIGNS_BRANCHES)
endif()

foreach(source IN LISTS library_sources)
    if(source MATCHES "/backends/cpu/")
        # Single words are gathered into a vector register only to be stored from it: slower wherever it was seen.
        set(flags ${kernel_level} ${kernel_checks} -fno-tree-slp-vectorize)
    elseif(source MATCHES "_kernels_[a-z0-9]+(_vnni|_dot)?\\.c$")
        # Loops that take roots or choose between two values become vector code where nobody asks for errno or traps.
        set(flags ${kernel_level} ${kernel_checks} -fno-math-errno -fno-trapping-math)
        if(source MATCHES "/ml/primitives/")
            list(APPEND flags -fwrapv) # integer tensors wrap around
            if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
                list(APPEND flags -fno-tree-pre) # it turns chains of selects into branches that no longer vectorize
            endif()
        endif()
    else()
        continue()
    endif()
    if(source MATCHES "/cpu/(topk/[a-z]+_kernels|sort/narrow_sorter)_(simd128|avx)|/rolling/tree_kernels_")
        list(APPEND flags ${skip_minor_passes} ${skip_code_motion} ${skip_peeling})
    elseif(source MATCHES "/cpu/quantiles/quantile_|/algorithms/nearest/filter_")
        list(APPEND flags ${skip_minor_passes} ${skip_code_motion})
    elseif(source MATCHES "/core/spectral/fft_kernels_avx")
        list(APPEND flags ${skip_minor_passes} ${skip_code_motion})
    elseif(source MATCHES "/cpu/argmax/argmax_")
        list(APPEND flags ${skip_minor_passes})
    elseif(source MATCHES "/delimited/scan_kernels_")
        list(APPEND flags -fno-tree-slp-vectorize) # as for the selection kernels above
    elseif(source MATCHES "/ml/primitives/f32_")
        list(APPEND flags ${keep_scheduling})
    endif()
    if(ST_C_ALIGNS_BRANCHES AND source MATCHES "/backends/cpu/.*_avx(2|512)\\.c$")
        list(APPEND flags ${align_branches})
    endif()
    # Beside SIMD kernels, the portable ones serve only as a reference, and on old x86 CPUs.
    if(source MATCHES "/cpu/.*_portable\\.c$" AND built_isas MATCHES "neon|sse42|avx")
        list(TRANSFORM flags REPLACE "^-O3$" -O2)
    endif()
    if(source MATCHES "_(portable|simd128|avx2|avx512|neon)(_vnni|_dot)?\\.c$")
        list(APPEND flags ${${CMAKE_MATCH_1}_flags})
        if(CMAKE_MATCH_2)
            list(APPEND flags ${${CMAKE_MATCH_1}${CMAKE_MATCH_2}_flags})
        endif()
        # Line numbers only: describing the variables of inlined templates takes up to a third of the time.
        list(APPEND flags $<$<CONFIG:RelWithDebInfo>:-g1>)
    endif()
    set_property(SOURCE "${source}" APPEND PROPERTY COMPILE_OPTIONS ${flags})
endforeach()
