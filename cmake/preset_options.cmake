# SPDX-License-Identifier: AGPL-3.0-or-later
# preset_options.cmake - prints the cache variables of a configure preset as options, for a CMake that is too old for CMakePresets.json.
#     cmake -DPRESET=NAME -P cmake/preset_options.cmake
cmake_minimum_required(VERSION 3.22)
file(READ "${CMAKE_CURRENT_LIST_DIR}/../CMakePresets.json" document)
string(JSON count LENGTH "${document}" configurePresets)
math(EXPR last "${count} - 1")
foreach(index RANGE ${last})
    string(JSON name GET "${document}" configurePresets ${index} name)
    string(JSON preset_${name} GET "${document}" configurePresets ${index})
endforeach()

# A parent's options come first, so that the preset's own override them.
set(options "")
set(name ${PRESET})
while(name)
    string(JSON count LENGTH "${preset_${name}}" cacheVariables)
    math(EXPR last "${count} - 1")
    foreach(index RANGE ${last})
        string(JSON variable MEMBER "${preset_${name}}" cacheVariables ${index})
        string(JSON value GET "${preset_${name}}" cacheVariables ${variable})
        list(PREPEND options "-D${variable}=${value}")
    endforeach()
    string(JSON name ERROR_VARIABLE has_no_parent GET "${preset_${name}}" inherits)
endwhile()
execute_process(COMMAND "${CMAKE_COMMAND}" -E echo ${options})
