# SPDX-License-Identifier: AGPL-3.0-or-later
# While the major version is 0, each minor version has its own ABI. The SONAME carries both, so a program never loads another ABI.
function(st_set_soname library version)
    string(REGEX MATCH "^(0\\.)?[0-9]+" abi_version "${version}")
    set_target_properties(${library} PROPERTIES VERSION ${version} SOVERSION ${abi_version})
endfunction()
