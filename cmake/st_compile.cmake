# SPDX-License-Identifier: AGPL-3.0-or-later
# st_compile.cmake - the flags that every file of the project is compiled and linked with.

# Optimised for users, with line numbers for those who look inside; never -DNDEBUG, since src/ has no assert to remove.
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O3 -g")
set(CMAKE_C_FLAGS_RELEASE "-O3")
set(CMAKE_C_FLAGS_DEBUG "-O0 -g3")

# A project that has this one as a part may name no build type, and may calculate as it likes. Results here do not depend on it.
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES AND NOT CMAKE_C_FLAGS MATCHES "(^| )-O")
    string(APPEND CMAKE_C_FLAGS " -O3")
endif()
string(REPLACE "-Ofast" "-O3" CMAKE_C_FLAGS "${CMAKE_C_FLAGS}")
set(plain_arithmetic -fno-fast-math)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU") # Clang takes the second as well, and vectorises no loop after it
    list(APPEND plain_arithmetic -fno-unsafe-math-optimizations)
endif()

# Warnings are for those who work on this project: others may have made each of theirs an error, and pip does not show them.
set(warnings -w)
if(PROJECT_IS_TOP_LEVEL AND (ST_WARNINGS_AS_ERRORS OR NOT SKBUILD))
    set(warnings -Wall -Wextra -Wpedantic -Wshadow -Wconversion)
    if(CMAKE_C_COMPILER_ID STREQUAL "Clang")
        list(APPEND warnings -Wno-enum-float-conversion) # enumerators are how C names integers
    endif()
endif()

add_library(st_link INTERFACE)
add_library(st_compile INTERFACE)
target_link_libraries(st_compile INTERFACE st_link)
target_link_options(st_compile INTERFACE ${plain_arithmetic}) # with fast arithmetic a program would begin with denormals as zero
target_compile_options(st_compile INTERFACE
    ${warnings}
    ${plain_arithmetic}
    -ffp-contract=off # one rounding for each operation, so that every instruction set gives the same bits
    # GCC takes half as long again to say where optimised code keeps each variable. Only a Debug build has more than line numbers.
    $<$<AND:$<C_COMPILER_ID:GNU>,$<NOT:$<CONFIG:Debug>>>:-fno-var-tracking>
    $<$<BOOL:${ST_WARNINGS_AS_ERRORS}>:-Werror>)

# These passes take a seventh of GCC's time, and x86-64 processors, which reorder instructions themselves, gain little from them.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64|amd64)$")
    target_compile_options(st_compile INTERFACE -fno-schedule-insns2 -fno-gcse -fno-gcse-after-reload -fno-rerun-cse-after-loop -fno-ipa-icf)
endif()
if(CMAKE_SIZEOF_VOID_P EQUAL 4)
    target_compile_definitions(st_compile INTERFACE _FILE_OFFSET_BITS=64)
endif()

if(ST_SANITIZE)
    target_compile_options(st_compile INTERFACE
        -fsanitize=${ST_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
    target_link_options(st_link INTERFACE -fsanitize=${ST_SANITIZE})
endif()
if(ST_BUILD_FUZZ)
    if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
        message(FATAL_ERROR "ST_BUILD_FUZZ: libFuzzer requires clang; configure with --preset fuzz")
    endif()
    target_compile_options(st_compile INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(ST_CHECK_INVARIANTS)
    target_compile_definitions(st_compile INTERFACE ST_CHECK_INVARIANTS)
endif()
if(ST_COVERAGE)
    target_compile_options(st_compile INTERFACE --coverage)
    target_link_options(st_link INTERFACE --coverage)
endif()

# st_define(NAME[=VALUE] FILE...): defines a macro for these files alone, so that an option or a newly installed package does not make the
# others compile again.
function(st_define definition)
    set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_DEFINITIONS "${definition}")
endfunction()

# st_header_flags(RESULT DIRECTORIES): the flags for a list of another library's include directories.
function(st_header_flags result directories)
    list(REMOVE_ITEM directories ${CMAKE_C_IMPLICIT_INCLUDE_DIRECTORIES} "")
    list(TRANSFORM directories PREPEND -isystem)
    set(${result} "${directories}" PARENT_SCOPE)
endfunction()

# st_use_headers(DIRECTORIES FILE...): gives those flags to these files alone.
function(st_use_headers directories)
    st_header_flags(flags "${directories}")
    set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS ${flags})
endfunction()
