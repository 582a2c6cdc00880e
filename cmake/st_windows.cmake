# SPDX-License-Identifier: AGPL-3.0-or-later
# st_windows.cmake - src/core/windows, which has what Windows lacks of POSIX. Other systems do not compile it.
if(NOT WIN32)
    list(FILTER library_sources EXCLUDE REGEX "/src/core/windows/[^/]*$")
    return()
endif()

list(FILTER library_sources EXCLUDE REGEX "/src/runtime/online/dns_lookup\\.c$")
set(ST_HIREDIS OFF) # its sockets are POSIX's
set(empty_headers "${PROJECT_BINARY_DIR}/windows")
file(MAKE_DIRECTORY "${empty_headers}/sys")
foreach(name IN ITEMS dlfcn poll sys/ioctl sys/mman sys/random sys/socket)
    file(CONFIGURE OUTPUT "${empty_headers}/${name}.h" CONTENT "/* src/core/windows/posix.h has it. */\n")
endforeach()
target_include_directories(st_compile SYSTEM INTERFACE "${empty_headers}")
target_compile_options(st_compile INTERFACE "SHELL:-include \"${PROJECT_SOURCE_DIR}/src/core/windows/posix.h\"")
# Numbers are written and read by MinGW's code, which is the same on every Windows. With _GNU_SOURCE as files define it.
target_compile_definitions(st_compile INTERFACE _GNU_SOURCE= _FILE_OFFSET_BITS=64 __USE_MINGW_ANSI_STDIO=1 __USE_MINGW_STRTOX=1)
target_link_libraries(st_link INTERFACE bcrypt ntdll shell32)
