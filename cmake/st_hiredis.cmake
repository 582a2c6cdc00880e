# SPDX-License-Identifier: AGPL-3.0-or-later
# st_hiredis.cmake - hiredis, which writes and reads what is said to Redis, where pkg-config finds it. Without it machines share nothing
# of what they learn.
option(ST_HIREDIS "Share tuning results through Redis, if hiredis is found" ON)
set(ST_HIREDIS_FOUND OFF)
if(ST_HIREDIS AND "online" IN_LIST components)
    st_find_optional(HIREDIS hiredis>=0.14 hiredis.h "redisReaderCreate()")
    if(HIREDIS_FOUND)
        set(ST_HIREDIS_FOUND ON)
        list(JOIN HIREDIS_LDFLAGS " " hiredis_libraries)
        string(APPEND ST_PC_LIBRARIES " ${hiredis_libraries}")
        st_define(ST_HIREDIS="${HIREDIS_VERSION}" src/runtime/online/redis_link.c src/runtime/engine/version.c)
        st_use_headers("${HIREDIS_INCLUDE_DIRS}" src/runtime/online/redis_link.c)
    else()
        message(STATUS "hiredis not found (Debian: libhiredis-dev and pkgconf): tuning results are not shared through Redis")
    endif()
endif()

# Looking up a name with a deadline is glibc's alone, and part of libc from 2.34 on; elsewhere Redis is reached by numeric addresses.
include(CheckSymbolExists)
set(CMAKE_REQUIRED_DEFINITIONS -D_GNU_SOURCE)
check_symbol_exists(getaddrinfo_a netdb.h ST_HAS_GETADDRINFO_A)
unset(CMAKE_REQUIRED_DEFINITIONS)
if(ST_HAS_GETADDRINFO_A)
    set_property(SOURCE src/runtime/online/dns_lookup.c APPEND PROPERTY COMPILE_DEFINITIONS ST_HAS_GETADDRINFO_A)
endif()
