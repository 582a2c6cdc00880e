# SPDX-License-Identifier: AGPL-3.0-or-later
# st_jansson.cmake - jansson, which reads JSON, where pkg-config finds it. Without it the Python package alone reads measured tables.
option(ST_JANSSON "Read tuning tables with jansson, if it is found" ON)
set(ST_JANSSON_FOUND OFF)
set(ST_PC_LIBRARIES "")
if(ST_JANSSON)
    st_find_optional(JANSSON jansson>=2.11 jansson.h "json_loadb(NULL, 0, 0, NULL)")
    if(JANSSON_FOUND)
        set(ST_JANSSON_FOUND ON)
        # Not as a required package: who links with the shared library needs nothing of jansson's but its own.
        list(JOIN JANSSON_LDFLAGS " " ST_PC_LIBRARIES)
        string(PREPEND ST_PC_LIBRARIES " ")
        st_define(ST_JANSSON="${JANSSON_VERSION}" src/core/base/default_json_parser.c src/runtime/engine/version.c)
        st_use_headers("${JANSSON_INCLUDE_DIRS}" src/core/base/default_json_parser.c)
    else()
        message(STATUS "jansson not found (Debian: libjansson-dev and pkgconf): only the Python package can read tuning tables")
    endif()
endif()
