# SPDX-License-Identifier: AGPL-3.0-or-later
# suites.cmake - the tests of a native build without sanitizers, and the size of run that each belongs to. A new test file in an existing
# folder needs no entry here. cmake/st_ctest.cmake documents the functions.

# ---- C -----------------------------------------------------------------------------------------------------------------
if(NOT CMOCKA_LIBRARY)
    st_add_skipped(unit/programs "cmocka is not installed (Debian: libcmocka-dev)" SIZE quick)
endif()
st_add_cmocka(unit unit SIZE quick)
st_add_cmocka(kernel kernel EXCEPT huge_rows SIZE quick)
st_add_cmocka(kernel kernel ONLY huge_rows SIZE ci COST 30)
st_add_cmocka(property property SIZE quick)

set(configs 8000)
if(DEFINED ENV{ST_TEST_CONFIGS})
    set(configs $ENV{ST_TEST_CONFIGS})
endif()
st_add_rank_check(property ${configs} SHARD 2000 SIZE quick)
st_add_rank_check(property 10000 FIRST ${configs} SHARD 2000 SIZE ci)
st_add_test(property/chooser_check COMMAND chooser_check --configs ${configs} SIZE quick)
st_add_pytest(property/rank_hash ARGS tests/property PYTHON bare SIZE quick)
st_add_test(property/chooser_check_long COMMAND chooser_check --configs 18000)

# Rows of four billion elements test index arithmetic, which is the same for every instruction set.
foreach(disabled IN ITEMS avx512 avx512,avx2)
    string(REPLACE "," "_" name "isa/without_${disabled}")
    foreach(folder IN ITEMS unit kernel property)
        st_add_cmocka(${name} ${folder} EXCEPT huge_rows ENV ST_CPU_DISABLE=${disabled})
    endforeach()
endforeach()

# ---- GPUs --------------------------------------------------------------------------------------------------------------
if(TARGET simt)
    st_add_cmocka(gpu-sim simt SIZE quick COST 5)
    set(emulated ST_CUDA_LIBRARY=$<TARGET_FILE:simt> ST_NVRTC_LIBRARY=$<TARGET_FILE:simt> ST_HIP_LIBRARY=$<TARGET_FILE:simt>)
    set(on_cuda COST 60 ARGS --backend cuda:0 ENV ${emulated} ST_SIMT_LANES=32)
    set(on_hip COST 60 ARGS --backend hip:0 ENV ${emulated} ST_SIMT_LANES=64)
    foreach(backend IN ITEMS cuda hip)
        st_add_rank_check(gpu-sim/${backend} 50 SIZE ci ${on_${backend}})
        st_add_rank_check(gpu-sim/${backend} 50 FIRST 50 ${on_${backend}})
    endforeach()
    st_add_cmocka(gpu-sim/cuda/tensors accelerator ONLY test_queue SIZE ci COST 10 ENV ${emulated} ST_TEST_DEVICE=cuda:0)
    st_add_cmocka(gpu-sim/cuda/tensors accelerator EXCEPT test_queue COST 60 ENV ${emulated} ST_TEST_DEVICE=cuda:0)
    st_add_cmocka(gpu-sim/hip/tensors accelerator COST 60 ENV ${emulated} ST_TEST_DEVICE=hip:0 ST_SIMT_LANES=64)
else()
    st_add_skipped(gpu-sim/programs "the CUDA and HIP emulator needs Linux on x86-64 or ARM64" SIZE quick)
endif()

st_add_test(setup/nvrtc COMMAND sh tools/get_nvrtc.sh SETUP nvrtc)
st_add_pytest(nvrtc/kernels ARGS tests/nvrtc PYTHON system SIZE ci NEEDS nvrtc COST 20)

set(wgpu_configs 200)
if(DEFINED ENV{ST_TEST_WGPU_CONFIGS})
    set(wgpu_configs $ENV{ST_TEST_WGPU_CONFIGS})
endif()
set(on_wgpu ARGS --backend wgpu:0 COST 40)
set(no_subgroups ST_WGPU_SUBGROUPS=0)
set(minimum_limits ST_WGPU_LIMITS=floor)
st_wgpu_environment(lavapipe lavapipe)
if(lavapipe)
    st_add_cmocka(wgpu wgpu EXCEPT wgpu_kernels SIZE quick COST 10 ENV ${lavapipe})
    st_add_cmocka(wgpu wgpu ONLY wgpu_kernels SIZE ci COST 60 ENV ${lavapipe})
    st_add_pytest(wgpu/cli ARGS tests/wgpu/test_command_line.py PYTHON bare SIZE ci ENV ${lavapipe})
    st_add_rank_check(wgpu ${wgpu_configs} SIZE quick ${on_wgpu} ENV ${lavapipe})
    st_add_rank_check(wgpu 400 FIRST ${wgpu_configs} SHARD 200 ${on_wgpu} ENV ${lavapipe})
    st_add_cmocka(wgpu/tensors accelerator SIZE ci COST 10 ENV ${lavapipe} ${minimum_limits})
    # These two settings change the generated kernels.
    foreach(setting IN ITEMS no_subgroups minimum_limits)
        st_add_cmocka(wgpu/${setting} wgpu ONLY "^test_(bands|long_rows|programs|wgpu_kernels)$" COST 30 ENV ${lavapipe} ${${setting}})
        st_add_rank_check(wgpu/${setting} 100 FIRST 600 SIZE ci ${on_wgpu} ENV ${lavapipe} ${${setting}})
        st_add_rank_check(wgpu/${setting} 200 FIRST 700 ${on_wgpu} ENV ${lavapipe} ${${setting}})
    endforeach()
    # Lavapipe under Metal's name, with Metal's plans.
    if(TARGET renaming_driver)
        st_add_rank_check(wgpu/mps 100 SIZE ci COST 20 ARGS --backend mps:0 ENV ${lavapipe} ST_WGPU_LIBRARY=$<TARGET_FILE:renaming_driver>)
    endif()
else()
    st_add_skipped(wgpu/programs "needs wgpu-native (tools/get_wgpu.sh) and lavapipe (Debian: mesa-vulkan-drivers)" SIZE quick)
endif()
st_wgpu_environment(swiftshader swiftshader)
if(swiftshader)
    st_add_cmocka(swiftshader wgpu COST 30 ENV ${swiftshader})
    st_add_cmocka(swiftshader/tensors accelerator COST 30 ENV ${swiftshader} ${minimum_limits})
    st_add_rank_check(swiftshader 300 ${on_wgpu} ENV ${swiftshader})
    st_add_rank_check(swiftshader/no_subgroups 150 FIRST 300 ${on_wgpu} ENV ${swiftshader} ${no_subgroups})
    st_add_rank_check(swiftshader/minimum_limits 150 FIRST 600 ${on_wgpu} ENV ${swiftshader} ${minimum_limits})
else()
    st_add_skipped(swiftshader/programs "needs wgpu-native (tools/get_wgpu.sh) and SwiftShader (Debian: chromium)")
endif()

# ---- the tree, compatibility, the CLI ----------------------------------------------------------------------------------
st_add_pytest(structure/tree ARGS tests/structure SIZE quick COST 15)
st_add_pytest(released/records ARGS tests/released SIZE quick COST 20)
st_add_pytest(released/all_structs_grown ARGS tests/released/test_c_programs.py -k grown PYTHON bare PARALLEL ENV ST_TEST_ROOMS=all)
st_add_test(lint/files COMMAND "${system_python}" tools/lint.py SIZE ci PARALLEL)

set(large 1) # the sparse row of 20 GB
if(DEFINED ENV{ST_TEST_LARGE})
    set(large $ENV{ST_TEST_LARGE})
endif()
st_add_pytest_files(cli tests/cli/test_*.py EXCEPT "memory|valgrind" SIZE quick)
st_add_pytest_files(cli tests/cli/test_*.py ONLY "memory|valgrind" SIZE ci COST 30 ENV ST_TEST_LARGE=${large})

# ---- Python: one process per folder, because importing PyTorch takes seconds -------------------------------------------
if(TARGET spiraltorch_python)
    foreach(folder IN LISTS python_test_folders ITEMS interop)
        file(GLOB files RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tests/python/${folder}/test_*.py")
        st_add_pytest(python/${folder} ARGS ${files} SIZE quick COST 30)
        # Debian's versions are the oldest that are supported; and without optional packages, tests must skip rather than fail.
        st_add_pytest(oldest/${folder} ARGS ${files} PYTHON system SIZE ci COST 20)
        st_add_pytest(oldest/bare/${folder} ARGS ${files} PYTHON bare SIZE ci COST 10)
    endforeach()
    st_add_pytest(python/opinfo ARGS tests/opinfo SIZE ci COST 90)
    st_add_pytest(oldest/dask ARGS tests/python/clusters PYTHON system COST 20)
    st_add_pytest(dask/clusters ARGS tests/python/clusters SIZE ci COST 30)
    st_add_pytest(models/pretrained ARGS tests/python/pretrained SIZE ci COST 30 ENV "HF_HOME=${test_cache}/huggingface")
    st_add_pytest(docs/site ARGS tests/docs SIZE ci COST 20)
    # The wheel is compiled with the flags of this build, so ccache has its objects.
    st_add_pytest(package/wheel ARGS tests/package/test_wheel.py PYTHON system SIZE ci COST 40
        ENV "CMAKE_C_COMPILER_LAUNCHER=${CMAKE_C_COMPILER_LAUNCHER}")
else()
    st_add_skipped(python/package "the Python package is not built (ST_BUILD_PYTHON; Debian: python3-dev)" SIZE quick)
endif()

# ---- examples, MPI, packaging ------------------------------------------------------------------------------------------
st_add_pytest(examples/programs ARGS tests/examples tests/pure SIZE ci COST 20)
st_add_pytest(examples/quickstart ARGS tests/package/test_quickstart.py PYTHON bare SIZE ci SERIAL) # it reconfigures build/release
st_add_pytest(mpi/programs ARGS tests/mpi SIZE ci PARALLEL)
st_add_test(setup/zig COMMAND sh tools/get_zig.sh SETUP zig)
st_add_pytest_files(package tests/package/test_*.py EXCEPT "^test_(quickstart|wheel)$" PYTHON system SIZE ci NEEDS zig)

# ---- WebAssembly -------------------------------------------------------------------------------------------------------
st_add_test(setup/web_tools COMMAND sh tools/get_web_peers.sh SETUP web_tools)
st_add_test(setup/web COMMAND sh tools/build_web.sh SETUP web NEEDS zig PARALLEL)
file(GLOB web_tests RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/tests/web/*.test.mjs")
foreach(file IN LISTS web_tests)
    get_filename_component(name "${file}" NAME_WE)
    if(name STREQUAL "browser")
        st_add_node(web/browser ${file} SIZE ci NEEDS web PARALLEL ENV ST_TEST_BROWSERS=chromium)
        st_add_node(firefox/browser ${file} NEEDS web PARALLEL ENV ST_TEST_BROWSERS=firefox)
    else()
        st_add_node(web/${name} ${file} SIZE ci NEEDS web web_tools ENV "ST_TEST_WEB_PEERS=${test_cache}/web-peers")
    endif()
endforeach()

# ---- other systems -----------------------------------------------------------------------------------------------------
st_add_pytest(syntax/cross ARGS tests/cross PYTHON bare SIZE ci NEEDS zig PARALLEL)
st_report_path(windows/wine report)
st_add_test(windows/wine COMMAND sh tests/windows/run.sh REPORT "${report}" PARALLEL ENV "ST_TEST_REPORT=${report}")
set_tests_properties(windows/wine PROPERTIES TIMEOUT 3600)
foreach(processor IN ITEMS x86_64 aarch64)
    st_add_test(macos/${processor} COMMAND sh tests/macos/run.sh ${processor} NEEDS zig PARALLEL)
endforeach()
