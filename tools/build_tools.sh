# shellcheck shell=sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build_tools.sh - sourced from the repository root, after packages.sh: finds the compiler, CMake and Ninja, wherever they came from.

has_compiler() { # also the C library's headers, which Debian packages separately
    tools_folder=$(mktemp -d)
    printf '#include <stdio.h>\nint main(void) { return puts(""); }\n' >"$tools_folder/probe.c"
    for tools_compiler in "${CC:-cc}" "${CC:-gcc}" "${CC:-clang}" ''; do
        # shellcheck disable=SC2086 # CC may include options
        [ -z "$tools_compiler" ] || ! $tools_compiler "$tools_folder/probe.c" -o "$tools_folder/probe" >/dev/null 2>&1 || break
    done
    rm -rf "$tools_folder"
    [ -n "$tools_compiler" ]
}
has_ninja() { command -v ninja >/dev/null || command -v ninja-build >/dev/null; }
cmake_version() { cmake --version 2>/dev/null | sed -n '1s/.* version //p'; }

# CMake keeps the tools of a folder's first configuration, whatever CC and the PATH say later.
warn_of_earlier_tools() {
    [ -f build/release/CMakeCache.txt ] || return 0
    tools_compiler=$(sed -n 's/^CMAKE_C_COMPILER:[A-Z]*=//p' build/release/CMakeCache.txt)
    tools_ninja=$(sed -n 's/^CMAKE_MAKE_PROGRAM:[A-Z]*=//p' build/release/CMakeCache.txt)
    if [ -n "${CC:-}" ] && [ -n "$tools_compiler" ] && ! cmp -s "$(command -v "${CC%% *}")" "$(command -v "$tools_compiler")"; then
        echo "build/release keeps its compiler, $tools_compiler, although CC is $CC. To change it, run: rm -r build/release"
    fi
    for tools_program in "$tools_compiler" "$tools_ninja"; do
        [ -z "$tools_program" ] || command -v "$tools_program" >/dev/null ||
            echo "build/release needs $tools_program, which no longer exists. To configure it again, run: rm -r build/release"
    done
}

# Succeeds if a build can start. Otherwise it installs the missing tools with apt, or names them and fails.
need_build_tools() {
    tools_missing=
    [ -n "${CC:-}" ] || has_compiler || tools_missing="gcc libc6-dev"
    [ -n "$(cmake_version)" ] || tools_missing="$tools_missing cmake"
    has_ninja || tools_missing="$tools_missing ninja-build"
    # shellcheck disable=SC2086 # a list of words
    [ -z "$tools_missing" ] || need_packages $tools_missing || true

    tools_status=0 tools_pip="Without root, run: python3 -m venv env && . env/bin/activate && pip install"
    if ! has_compiler; then
        echo "A C compiler is required, but ${CC:+CC=}${CC:-cc} is missing or cannot build a program. Set CC to a working GCC or Clang."
        tools_status=1
    fi
    tools_version=$(cmake_version)
    case $tools_version in
    '' | [0-2].* | 3.[0-9].* | 3.1[0-9].* | 3.2[0-4].*)
        echo "CMake 3.25 or later is required, but the PATH has ${tools_version:-none}. $tools_pip cmake"
        tools_status=1
        ;;
    esac
    if ! has_ninja; then
        echo "Ninja is required, but is not on the PATH. $tools_pip ninja"
        tools_status=1
    fi
    warn_of_earlier_tools
    return "$tools_status"
}
