# SPDX-License-Identifier: AGPL-3.0-or-later
# st_link_found.cmake - libraries that pkg-config found, and how each kind of the library links with them.

# The program should run wherever it is copied, so it carries the archive of such a library where there is one; users of the installed
# archive link with what spiraltorchConfig.cmake finds there. package: as st_find_optional was told; name: the library's own.
function(st_link_found library package name)
    if(NOT ST_${package}_FOUND)
        return()
    endif()
    get_target_property(kind ${library} TYPE)
    if(kind STREQUAL "STATIC_LIBRARY")
        find_library(${package}_ARCHIVE NAMES lib${name}.a HINTS ${${package}_LIBRARY_DIRS} ${${package}_LIBDIR})
        set(here PkgConfig::${package})
        if(${package}_ARCHIVE)
            st_probe(is_usable "${${package}_PROBE_HEADERS}" "${${package}_PROBE_CALL}" "${${package}_INCLUDE_DIRS}" "${${package}_ARCHIVE}")
            if(is_usable)
                set(here "${${package}_ARCHIVE}")
            endif()
        endif()
        target_link_libraries(${library} PRIVATE $<BUILD_INTERFACE:${here}> $<INSTALL_INTERFACE:spiraltorch::${name}>)
    else()
        target_link_libraries(${library} PRIVATE PkgConfig::${package})
    endif()
endfunction()
