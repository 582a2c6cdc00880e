# SPDX-License-Identifier: AGPL-3.0-or-later
# st_ctest.cmake - functions that register C, pytest and Node tests with CTest. tests/suites.cmake lists the tests.
#
# A test's name is PART/NAME. Its labels are the part, which `sh ./test.sh PART` selects, and the sizes of run that include it.

set(ST_TEST_PYTHON "" CACHE FILEPATH "A Python with NumPy and pytest; empty: the one that the package is built for, or python3")
set(ST_TEST_PEERS "" CACHE PATH "The virtual environment that tools/get_python_peers.sh creates; empty: test with NumPy and pandas alone")
set(ST_TEST_NEWEST "" CACHE PATH "The virtual environment that tools/get_newest_python.sh creates; empty: skip its tests")

set(test_cache "$ENV{XDG_CACHE_HOME}/spiraltorch")
if("$ENV{XDG_CACHE_HOME}" STREQUAL "")
    set(test_cache "$ENV{HOME}/.cache/spiraltorch")
endif()
set(test_state "${CMAKE_CURRENT_BINARY_DIR}/state")
set(test_reports "${PROJECT_BINARY_DIR}/junit")
cmake_path(SET count_cpu NORMALIZE "${CMAKE_CURRENT_LIST_DIR}/../tools/count_cpu.sh")
cmake_host_system_information(RESULT test_cores QUERY NUMBER_OF_LOGICAL_CORES)

set(system_python "${ST_TEST_PYTHON}")
if(NOT system_python AND Python_EXECUTABLE)
    set(system_python "${Python_EXECUTABLE}")
elseif(NOT system_python)
    set(system_python python3)
endif()

set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES "${CMAKE_CURRENT_LIST_DIR}/st_clear_environment.cmake")
set(environment_file "${CMAKE_CURRENT_LIST_DIR}/../tests/environment.txt")
file(STRINGS "${environment_file}" fixed_variables REGEX "^set ")
string(REGEX MATCHALL "[A-Z_]+=[^ ;]*" fixed_variables "${fixed_variables}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${environment_file}")

# The user's rules, tuning tables and GPUs must not change results. The self-check of GPUs is off unless a test turns it on: others count
# the driver's calls, and each would compile its probes again. A software driver compiles shaders while it is waited for, which on a busy
# machine can take longer than the usual limit of a device.
set(test_environment ${fixed_variables} ST_TEST_ENVIRONMENT_IS_KNOWN=1
    "ST_BUILD=${PROJECT_BINARY_DIR}" "SPIRALTORCH=${PROJECT_BINARY_DIR}/spiraltorch" "ST_PYTHON=${system_python}"
    "ST_TEST_CC=${CMAKE_C_COMPILER}"
    "PYTHONPATH=${PROJECT_BINARY_DIR}/python" PYTHONDONTWRITEBYTECODE=1 "LOCPATH=${test_state}/locale"
    ST_WGPU_LIBRARY=none ST_CUDA_LIBRARY=none ST_HIP_LIBRARY=none ST_SELF_CHECK=0 ST_WGPU_TIMEOUT=3600
    "ST_SIMT_COMPILER=${PROJECT_SOURCE_DIR}/tests/simt/cached_compiler.sh")
set(test_unset ST_TEST_DEVICE ST_TEST_WGPU ST_TEST_PYTHON_PEERS DISPLAY) # a test that needs one of these sets it

set(not_quick_file "${CMAKE_CURRENT_LIST_DIR}/../tests/not_quick.txt")
file(STRINGS "${not_quick_file}" not_quick REGEX "^[a-z]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${not_quick_file}")

# The cmocka programs of a size of run, so that test.sh need not build the others.
add_custom_target(quick_tests)
add_custom_target(ci_tests)

# Empties the state directories, and compiles a locale with a decimal comma, which must not change how numbers are read or written.
add_test(NAME setup/state COMMAND sh -c
    "rm -rf \"$0\" && mkdir -p \"$0/locale\" && { localedef -i de_DE -f UTF-8 \"$0/locale/de_DE.UTF-8\" || true; }" "${test_state}")
set_tests_properties(setup/state PROPERTIES FIXTURES_SETUP state TIMEOUT 300)

# st_add_test(PART/NAME COMMAND word... [options])
#   SIZE quick|ci|all   the smallest run that includes it (default: all); tests/not_quick.txt moves single tests from quick to medium
#   ARGS word...        appended to the command
#   ENV NAME=VALUE...   added to the environment
#   NEEDS fixture...    setup steps that must succeed first
#   SETUP fixture       makes it a setup step, which counts only if it fails
#   REPORT file         the JUnit file that it must write; with CMOCKA, its cases are counted from its output instead
#   COST seconds        a rough duration, for the few tests that should start first
#   PARALLEL, SERIAL    it needs all cores; nothing else may run meanwhile. CTest starts these last, one by one, so `ci` should have few.
# The timeout only catches hangs: it is far above the time on a slow machine.
function(st_add_test name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "CMOCKA;PARALLEL;SERIAL" "SIZE;SETUP;REPORT;COST" "COMMAND;ARGS;ENV;NEEDS")
    if(arg_UNPARSED_ARGUMENTS OR NOT "${arg_SIZE}" MATCHES "^(quick|ci|all|)$")
        message(FATAL_ERROR "st_add_test(${name}): bad arguments: ${arg_UNPARSED_ARGUMENTS} ${arg_SIZE}")
    endif()
    string(REGEX MATCH "^[^/]+" labels "${name}")
    if(arg_SIZE STREQUAL "quick" AND NOT name IN_LIST not_quick)
        list(APPEND labels quick medium ci)
    elseif(arg_SIZE STREQUAL "quick")
        list(APPEND labels medium ci)
    elseif(arg_SIZE STREQUAL "ci")
        list(APPEND labels ci)
    endif()
    if(arg_CMOCKA)
        list(APPEND labels cmocka)
    endif()
    string(MAKE_C_IDENTIFIER "${name}" folder)
    set(changes ${test_environment} "SPIRALTORCH_HOME=${test_state}/${folder}" ${arg_ENV})
    list(TRANSFORM changes REPLACE "^([A-Z_a-z]+)=(.*)$" "\\1=set:\\2")
    list(TRANSFORM test_unset APPEND "=unset:")
    list(PREPEND changes ${test_unset})
    list(APPEND arg_NEEDS state)

    # CTest records only wall time, and it resolves a target's name only as the first word of a command.
    list(GET arg_COMMAND 0 program)
    if(TARGET "${program}") # only then, because changing a list splits its words at semicolons, such as those of a script
        list(POP_FRONT arg_COMMAND)
        list(PREPEND arg_COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:${program}>)
    endif()
    st_report_path(${name} cpu_time)
    cmake_path(REPLACE_EXTENSION cpu_time LAST_ONLY cpu)
    add_test(NAME ${name} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
        COMMAND sh "${count_cpu}" "${cpu_time}" ${arg_COMMAND} ${arg_ARGS})
    set_tests_properties(${name} PROPERTIES
        LABELS "${labels}" TIMEOUT 3600 SKIP_RETURN_CODE 77 ENVIRONMENT_MODIFICATION "${changes}" FIXTURES_REQUIRED "${arg_NEEDS}"
        FIXTURES_SETUP "${arg_SETUP}" ATTACHED_FILES "${arg_REPORT}" RUN_SERIAL ${arg_SERIAL})
    if(arg_COST)
        set_tests_properties(${name} PROPERTIES COST ${arg_COST})
    endif()
    if(arg_PARALLEL)
        set_tests_properties(${name} PROPERTIES PROCESSORS ${test_cores})
    endif()
endfunction()

# st_add_skipped(PART/NAME REASON [options]): stands for tests that this build cannot run, so that the summary says why.
function(st_add_skipped name reason)
    st_add_test(${name} COMMAND sh -c "echo \"$0\" && exit 77" "${reason}" ${ARGN})
endfunction()

function(st_report_path name result)
    string(REPLACE "/" "." file "${name}")
    set(${result} "${test_reports}/${file}.xml" PARENT_SCOPE)
endfunction()

# st_add_cmocka(PREFIX FOLDER [ONLY regex] [EXCEPT regex] [options]): each cmocka program of tests/FOLDER as PREFIX/test_NAME.
function(st_add_cmocka prefix folder)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "ONLY;EXCEPT" "")
    get_property(names DIRECTORY PROPERTY cmocka_programs_${folder})
    if(arg_ONLY)
        list(FILTER names INCLUDE REGEX "${arg_ONLY}")
    endif()
    if(arg_EXCEPT)
        list(FILTER names EXCLUDE REGEX "${arg_EXCEPT}")
    endif()
    foreach(name IN LISTS names)
        st_add_test(${prefix}/${name} COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:${folder}_${name}>
            CMOCKA ${arg_UNPARSED_ARGUMENTS})
        get_test_property(${prefix}/${name} LABELS labels)
        foreach(size IN ITEMS quick ci)
            if(size IN_LIST labels)
                add_dependencies(${size}_tests ${folder}_${name})
            endif()
        endforeach()
    endforeach()
endfunction()

# st_add_pytest(PART/NAME ARGS path... [PYTHON peers|system|bare|newest] [options]): one pytest process.
#   peers    the reference environment (default); without ST_TEST_PEERS it means bare, but with pandas
#   system   ST_TEST_PYTHON and its packages
#   bare     ST_TEST_PYTHON with optional packages hidden
#   newest   ST_TEST_NEWEST: the newest Python, with tests/requirements-newest.txt
function(st_add_pytest name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "PYTHON" "")
    if(arg_PYTHON STREQUAL "system")
        set(pytest "${system_python}" -m pytest)
    elseif(arg_PYTHON STREQUAL "newest")
        set(pytest "${ST_TEST_NEWEST}/bin/python" -m pytest)
    elseif(arg_PYTHON STREQUAL "bare")
        set(pytest "${system_python}" -m pytest --hide-optional-packages)
    elseif(NOT ST_TEST_PEERS)
        set(pytest "${system_python}" -m pytest --hide-optional-packages --keep-package=pandas)
    else()
        set(pytest "${ST_TEST_PEERS}/bin/python" -m pytest)
        file(GLOB packages "${ST_TEST_PEERS}/lib/python3.*/site-packages")
        list(APPEND arg_UNPARSED_ARGUMENTS ENV "ST_TEST_PYTHON_PEERS=${packages}")
    endif()
    st_report_path(${name} report)
    st_add_test(${name} ${arg_UNPARSED_ARGUMENTS} COMMAND ${pytest} -q "--junitxml=${report}" REPORT "${report}")
endfunction()

# st_add_pytest_files(PREFIX GLOB [ONLY regex] [EXCEPT regex] [options]): one pytest process per file, as PREFIX/test_NAME.
function(st_add_pytest_files prefix pattern)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "ONLY;EXCEPT" "")
    file(GLOB files RELATIVE "${PROJECT_SOURCE_DIR}" CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/${pattern}")
    foreach(file IN LISTS files)
        get_filename_component(name "${file}" NAME_WE)
        if((NOT arg_ONLY OR name MATCHES "${arg_ONLY}") AND NOT (arg_EXCEPT AND name MATCHES "${arg_EXCEPT}"))
            st_add_pytest(${prefix}/${name} ${arg_UNPARSED_ARGUMENTS} ARGS ${file})
        endif()
    endforeach()
endfunction()

# st_add_node(PART/NAME FILE [options]): one file for Node's test runner.
function(st_add_node name file)
    st_report_path(${name} report)
    st_add_test(${name} ${ARGN} REPORT "${report}" COMMAND node --test --test-reporter=spec --test-reporter-destination=stdout
        --test-reporter=junit "--test-reporter-destination=${report}" "${file}")
endfunction()

# st_add_rank_check(PREFIX COUNT [FIRST n] [SHARD n] [options]): random configurations FIRST to FIRST + COUNT - 1 of the run's
# seed (ST_TEST_SEED), in processes of SHARD each.
function(st_add_rank_check prefix count)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "FIRST;SHARD" "")
    if(NOT arg_FIRST)
        set(arg_FIRST 0)
    endif()
    if(NOT arg_SHARD)
        set(arg_SHARD ${count})
    endif()
    math(EXPR last "${arg_FIRST} + ${count} - 1")
    foreach(first RANGE ${arg_FIRST} ${last} ${arg_SHARD})
        st_add_test(${prefix}/rank_check_from_${first} ${arg_UNPARSED_ARGUMENTS}
            COMMAND ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:rank_check> --first ${first} --configs ${arg_SHARD})
    endforeach()
endfunction()

# st_wgpu_environment(DRIVER RESULT): the environment in which tests run on lavapipe or swiftshader, and fail on any other device.
# It is empty if wgpu-native or the driver is missing.
function(st_wgpu_environment driver result)
    if(driver STREQUAL "lavapipe")
        file(GLOB icd "/usr/share/vulkan/icd.d/lvp_icd*.json")
        list(FILTER icd INCLUDE REGEX "lvp_icd(\\.${CMAKE_SYSTEM_PROCESSOR})?\\.json$")
        set(device llvmpipe)
    else()
        file(GLOB icd "/usr/lib/chromium/vk_swiftshader_icd.json")
        set(device SwiftShader)
    endif()
    set(library "${wgpu_include}/libwgpu_native-release.so")
    set(${result} "" PARENT_SCOPE)
    if(icd AND TARGET st_wgpu AND EXISTS "${library}")
        set(${result} "VK_ICD_FILENAMES=${icd}" ST_TEST_WGPU=${device} "ST_WGPU_LIBRARY=${library}" "XDG_RUNTIME_DIR=${test_state}"
            "MESA_SHADER_CACHE_DIR=${test_cache}/mesa" PARENT_SCOPE)
    endif()
endfunction()
