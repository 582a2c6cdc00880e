# SPDX-License-Identifier: AGPL-3.0-or-later
# st_wheel.cmake - flags that keep a wheel small. It contains the library twice: in the extension module and in the CLI.

# Each copy keeps only the functions that it calls. Linux needs no unwind tables, because C++ exceptions never pass through the library.
if(APPLE)
    target_link_options(st_link INTERFACE LINKER:-dead_strip)
else()
    target_compile_options(st_compile INTERFACE -ffunction-sections -fdata-sections)
    target_link_options(st_link INTERFACE LINKER:--gc-sections)
endif()
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
    target_compile_options(st_compile INTERFACE -fno-asynchronous-unwind-tables)
endif()

# Code that parses, reports, tunes or submits work to a GPU is optimized for size. Files with loops over array elements are not.
set(cold_folders src/runtime/online src/runtime/spiralk src/runtime/table src/runtime/tuner src/backends/gpu src/backends/simt
    src/backends/wgpu src/ml/autograd/device src/ml/primitives/gpu src/ml/rule_fit cli/bench cli/embed cli/picture cli/planner cli/support)
set(hot_files "host_[a-z]+" upload_rows packed_view fft_twiddles "bench_(contenders|crew|data|fft|measure|verify)")
list(JOIN cold_folders "|" cold_folders)
list(JOIN hot_files "|" hot_files)
get_target_property(cold_sources spiraltorch SOURCES)
list(APPEND cold_sources ${library_sources})
list(FILTER cold_sources INCLUDE REGEX "/(${cold_folders})/")
list(FILTER cold_sources EXCLUDE REGEX "/(${hot_files})\\.c$")
set_property(SOURCE ${cold_sources} APPEND PROPERTY COMPILE_OPTIONS -Os)
