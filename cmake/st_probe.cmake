# SPDX-License-Identifier: AGPL-3.0-or-later
# st_probe.cmake - optional libraries count as found only if this compiler can use them.
#
# pkg-config and find_path report what the system has. A compiler with a C library of its own, such as conda's, may fail on the system's
# headers, or be unable to link its libraries.

# st_probe(RESULT HEADERS CALL DIRECTORIES LIBRARIES): whether a program with the C expression CALL compiles and links. It is never run.
# Only success is remembered, so that a repaired installation is found by the next configuration.
function(st_probe result headers call directories libraries)
    # The standard headers and strtol fail if DIRECTORIES also hold the headers of another C library.
    set(text "#ifndef _GNU_SOURCE\n#define _GNU_SOURCE\n#endif\n")
    foreach(header IN ITEMS math.h stdio.h stdlib.h ${headers})
        string(APPEND text "#include <${header}>\n")
    endforeach()
    string(APPEND text "int main(int count, char **words) {\n    (void)(${call});\n    return (int)strtol(words[count - 1], NULL, 10);\n}\n")
    string(MD5 key "${text};${directories};${libraries};${CMAKE_C_FLAGS};${CMAKE_EXE_LINKER_FLAGS}")
    if(NOT ST_PROBE_${key})
        set(folder "${PROJECT_BINARY_DIR}/probe")
        file(WRITE "${folder}/probe.c" "${text}")
        st_header_flags(flags "${directories}")
        list(TRANSFORM flags REPLACE "^(.+)$" "\"\\1\"")
        try_compile(ST_PROBE_${key} "${folder}" "${folder}/probe.c" COMPILE_DEFINITIONS -w ${flags}
            LINK_LIBRARIES ${libraries} Threads::Threads m OUTPUT_VARIABLE log)
        if(NOT ST_PROBE_${key})
            list(GET headers -1 header)
            string(MAKE_C_IDENTIFIER "${header}" name)
            file(WRITE "${folder}/${name}.log" "${log}")
            message(STATUS "This compiler cannot use the library of ${header} that was found; see ${folder}/${name}.log. "
                           "A compiler from conda needs conda's build of that library, not the system's.")
        endif()
    endif()
    set(${result} ${ST_PROBE_${key}} PARENT_SCOPE)
endfunction()

# st_find_optional(PREFIX MODULES HEADERS CALL [HEADERS_ONLY]): pkg_search_module with the target PkgConfig::PREFIX, confirmed by st_probe.
# HEADERS_ONLY is for a library that is opened at run time.
function(st_find_optional prefix modules headers call)
    find_package(PkgConfig QUIET)
    if(PkgConfig_FOUND)
        pkg_search_module(${prefix} QUIET IMPORTED_TARGET ${modules})
    endif()
    set(is_usable OFF)
    if(${prefix}_FOUND)
        if("HEADERS_ONLY" IN_LIST ARGN)
            set(libraries "")
        elseif("${CMAKE_EXE_LINKER_FLAGS}" MATCHES "-static( |$)")
            set(libraries ${${prefix}_LDFLAGS}) # the target names the shared library
        else()
            set(libraries PkgConfig::${prefix})
        endif()
        st_probe(is_usable "${headers}" "${call}" "${${prefix}_INCLUDE_DIRS}" "${libraries}")
    endif()
    if(NOT is_usable)
        set(${prefix}_FOUND "" CACHE INTERNAL "") # pkg-config is asked again next time
    endif()
    set(${prefix}_FOUND ${is_usable} PARENT_SCOPE)
    set(${prefix}_LINK_LIBRARIES "${${prefix}_LINK_LIBRARIES}" PARENT_SCOPE) # pkg-config's other results are in the cache
    set(${prefix}_PROBE_HEADERS "${headers}" PARENT_SCOPE) # for st_link_found
    set(${prefix}_PROBE_CALL "${call}" PARENT_SCOPE)
endfunction()
