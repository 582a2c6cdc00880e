# SPDX-License-Identifier: AGPL-3.0-or-later
# The Python package: one extension module on the limited API, which serves Python 3.11 and later, and the .py files beside it.
# <build>/python/spiraltorch can be imported as it is.
set(module_component Development.SABIModule)
if(WIN32 AND CMAKE_CROSSCOMPILING) # tools/build_wheels.sh makes what this machine's Python does not have for Windows
    unset(module_component)
    add_library(Python::SABIModule INTERFACE IMPORTED)
    target_include_directories(Python::SABIModule INTERFACE "${Python_INCLUDE_DIR}")
    target_link_libraries(Python::SABIModule INTERFACE "${ST_PYTHON_IMPORT_LIBRARY}")
endif()
# A cross build uses this machine's Python, which needs no emulator. CMake refuses to run it unless one is named.
if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
    set(CMAKE_CROSSCOMPILING_EMULATOR env)
endif()
find_package(Python 3.11 REQUIRED COMPONENTS Interpreter ${module_component})

file(GLOB_RECURSE binding_sources CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/src/*.c")
# Linked from the library's objects, with what the shared library asks for: an archive of jansson's need not be made for this.
add_library(spiraltorch_python MODULE ${binding_sources} $<TARGET_OBJECTS:spiraltorch_objects>)
target_include_directories(spiraltorch_python PRIVATE src include "${PROJECT_SOURCE_DIR}/include")
target_link_libraries(spiraltorch_python PRIVATE Python::SABIModule)
# Debian's pyconfig.h includes another from /usr/include, where a compiler with its own C library, such as conda's, does not look.
if(Python_INCLUDE_DIRS MATCHES "^/usr/include/python" AND NOT "/usr/include" IN_LIST CMAKE_C_IMPLICIT_INCLUDE_DIRECTORIES)
    target_compile_options(spiraltorch_python PRIVATE -idirafter/usr/include)
endif()
target_link_libraries(spiraltorch_python PRIVATE st_compile Threads::Threads m ${CMAKE_DL_LIBS})
st_link_found(spiraltorch_python JANSSON jansson)
st_link_found(spiraltorch_python HIREDIS hiredis)
# Python keeps functions in slots for data pointers, which POSIX and Windows allow, and ISO C does not.
set_source_files_properties(${binding_sources} PROPERTIES COMPILE_OPTIONS -Wno-pedantic)
# With errno or traps, loops that take roots or choose between two values do not vectorize.
set_property(SOURCE src/tensor/twister.c src/select/library_formulas.c APPEND PROPERTY COMPILE_OPTIONS -fno-math-errno -fno-trapping-math)
if(NOT APPLE AND NOT WIN32)
    set(module_map "${CMAKE_CURRENT_SOURCE_DIR}/src/_engine.map")
    target_link_options(spiraltorch_python PRIVATE "LINKER:--version-script=${module_map}")
    set_target_properties(spiraltorch_python PROPERTIES LINK_DEPENDS "${module_map}")
endif()
execute_process(COMMAND "${Python_EXECUTABLE}" -c "import sysconfig; print(sysconfig.get_config_var('Py_GIL_DISABLED'))"
    OUTPUT_VARIABLE free_threaded OUTPUT_STRIP_TRAILING_WHITESPACE)
set(module_suffix .abi3.so)
if(WIN32)
    set(module_suffix .pyd)
elseif(free_threaded STREQUAL "1")
    set(module_suffix .so)
    target_compile_definitions(spiraltorch_python PRIVATE ST_PY_FREE_THREADED)
endif()
set_target_properties(spiraltorch_python PROPERTIES
    OUTPUT_NAME _engine PREFIX "" SUFFIX "${module_suffix}"
    LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/python/spiraltorch")
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
    # Beside this package is where pip puts NVIDIA's compilers.
    set_target_properties(spiraltorch_python PROPERTIES INSTALL_RPATH "\$ORIGIN/../nvidia/cu13/lib:\$ORIGIN/../nvidia/cuda_nvrtc/lib")
    set_property(TARGET spiraltorch_python APPEND PROPERTY BUILD_RPATH "$<TARGET_PROPERTY:spiraltorch_python,INSTALL_RPATH>")
    # conda's linker would otherwise write an RPATH, which overrides LD_LIBRARY_PATH, instead of a RUNPATH.
    target_link_options(spiraltorch_python PRIVATE LINKER:--enable-new-dtags)
endif()

file(GLOB_RECURSE package_files RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}" CONFIGURE_DEPENDS
    "${CMAKE_CURRENT_SOURCE_DIR}/spiraltorch/*.py" "${CMAKE_CURRENT_SOURCE_DIR}/spiraltorch/*.pyi"
    "${CMAKE_CURRENT_SOURCE_DIR}/spiraltorch/*.pxd" "${CMAKE_CURRENT_SOURCE_DIR}/spiraltorch/py.typed")
# Links to files that were moved or deleted go, and so do their folders, which Python would import as namespace packages.
set(linked_package "${PROJECT_BINARY_DIR}/python/spiraltorch")
file(GLOB_RECURSE linked_files LIST_DIRECTORIES true RELATIVE "${linked_package}" "${linked_package}/*")
foreach(file IN LISTS linked_files)
    if(IS_SYMLINK "${linked_package}/${file}" AND NOT "spiraltorch/${file}" IN_LIST package_files)
        file(REMOVE "${linked_package}/${file}")
    elseif(IS_DIRECTORY "${linked_package}/${file}" AND NOT file MATCHES "__pycache__$"
           AND NOT "spiraltorch/${file}/__init__.py" IN_LIST package_files)
        file(REMOVE_RECURSE "${linked_package}/${file}")
    endif()
endforeach()
foreach(file IN LISTS package_files)
    get_filename_component(folder "${file}" DIRECTORY)
    file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/python/${folder}")
    file(CREATE_LINK "${CMAKE_CURRENT_SOURCE_DIR}/${file}" "${PROJECT_BINARY_DIR}/python/${file}" SYMBOLIC)
endforeach()
# The folder of spiraltorch.get_include().
file(GLOB public_headers CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/include/spiraltorch/*.h")
file(MAKE_DIRECTORY "${linked_package}/include/spiraltorch")
file(CREATE_LINK "${CMAKE_CURRENT_SOURCE_DIR}/include/spiraltorch_python.h" "${linked_package}/include/spiraltorch_python.h" SYMBOLIC)
foreach(header IN LISTS public_headers)
    get_filename_component(name "${header}" NAME)
    file(CREATE_LINK "${header}" "${linked_package}/include/spiraltorch/${name}" SYMBOLIC)
endforeach()

if(NOT ST_INSTALL)
    return()
endif()
install(TARGETS spiraltorch_python LIBRARY DESTINATION spiraltorch COMPONENT python EXCLUDE_FROM_ALL)
install(DIRECTORY include "${PROJECT_SOURCE_DIR}/include" DESTINATION spiraltorch COMPONENT python EXCLUDE_FROM_ALL)
if(SKBUILD) # pip puts a wheel's scripts beside its Python
    install(TARGETS spiraltorch RUNTIME DESTINATION "${SKBUILD_SCRIPTS_DIR}" COMPONENT python EXCLUDE_FROM_ALL)
    if(ST_BUNDLED_LICENSES) # of the libraries that tools/build_wheels.sh links statically
        install(DIRECTORY "${ST_BUNDLED_LICENSES}/" DESTINATION "${SKBUILD_METADATA_DIR}/licenses" COMPONENT python EXCLUDE_FROM_ALL)
    endif()
    option(ST_BUNDLE_WGPU "Put wgpu-native into the wheel, if it is in the directory of its headers" ON)
    if(ST_BUNDLE_WGPU AND ST_WGPU_FOUND AND EXISTS "${wgpu_library}")
        if(CMAKE_SYSTEM_NAME STREQUAL "Linux" AND CMAKE_STRIP) # its local symbols are a sixth of the file
            get_filename_component(name "${wgpu_library}" NAME)
            execute_process(COMMAND "${CMAKE_STRIP}" --strip-unneeded -o "${CMAKE_CURRENT_BINARY_DIR}/${name}" "${wgpu_library}"
                COMMAND_ERROR_IS_FATAL ANY)
            set(wgpu_library "${CMAKE_CURRENT_BINARY_DIR}/${name}")
        endif()
        install(FILES "${wgpu_library}" DESTINATION spiraltorch COMPONENT python EXCLUDE_FROM_ALL)
        install(FILES "${PROJECT_SOURCE_DIR}/tools/wgpu_licenses.txt" DESTINATION "${SKBUILD_METADATA_DIR}/licenses/wgpu-native"
            RENAME LICENSE COMPONENT python EXCLUDE_FROM_ALL)
    endif()
else() # scikit-build-core takes the files from the source tree itself
    foreach(file IN LISTS package_files)
        get_filename_component(folder "${file}" DIRECTORY)
        install(FILES "${file}" DESTINATION "${folder}" COMPONENT python EXCLUDE_FROM_ALL)
    endforeach()
endif()
