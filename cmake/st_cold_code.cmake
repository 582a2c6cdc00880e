# SPDX-License-Identifier: AGPL-3.0-or-later
# st_cold_code.cmake - lower optimization levels for code without loops over array elements.

set(optimized_sources ${library_sources})
if(TARGET spiraltorch)
    get_target_property(cli_sources spiraltorch SOURCES)
    list(APPEND optimized_sources ${cli_sources})
endif()

# Gives the flags in ARGN to the files whose paths, relative to the project, begin with one of `prefixes` and are not named in `except`.
function(st_lower_optimization prefixes except)
    list(JOIN prefixes "|" prefixes)
    list(JOIN except "|" except)
    foreach(source IN LISTS optimized_sources)
        file(RELATIVE_PATH name "${PROJECT_SOURCE_DIR}" "${source}")
        if(name MATCHES "^(${prefixes})" AND NOT name MATCHES "/(${except})\\.c$")
            set_property(SOURCE "${source}" APPEND PROPERTY COMPILE_OPTIONS "$<$<CONFIG:Release,RelWithDebInfo>:${ARGN}>")
        endif()
    endforeach()
endfunction()

# Code that parses, reports, tunes or submits work to a GPU is optimized for size, in two thirds of the time and space of -O3.
set(cold src/runtime/online/ src/runtime/spiralk/ src/runtime/table/ src/runtime/tuner/ src/backends/gpu/ src/backends/simt/
    src/backends/wgpu/ src/ml/autograd/device/ src/ml/primitives/gpu/ src/ml/rule_fit/ cli/bench/ cli/check/ cli/embed/ cli/picture/
    cli/planner/ cli/support/ src/ml/autograd/map_rule.c)
set(hot "host_[a-z]+" upload_rows packed_view fft_twiddles "bench_(contenders|crew|data|fft|measure|verify)")
st_lower_optimization("${cold}" "${hot}" -Os)

# Code that runs once for each call or file gains nothing from the copies of loops that -O3 makes. Its loops are still vectorized.
set(per_call src/core/device/ src/backends/gpu_plan/ src/core/base/processor.c "src/core/rank/(quantile|request).c"
    "src/backends/cpu/(cpu_fft_model|model|run_rank|run_room|strided/band_plan).c"
    src/core/io/ src/runtime/engine/ src/runtime/plan/ src/algorithms/causal/ src/algorithms/delimited/detect_
    src/algorithms/columns/ src/algorithms/index/ src/ml/checkpoint/ src/ml/gpu_search/ src/ml/pure/ cli/fft/ src/ml/zspace/ball_operations.c
    "src/ml/autograd/(copy|elementwise|shape|take|view)_operations.c" src/ml/autograd/optimiser_state.c)
set(level -O2)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
    list(APPEND level -ftree-vectorize -fvect-cost-model=dynamic)
endif()
st_lower_optimization("${per_call}" "" ${level})
