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

# Succeeds if a build can start. Otherwise it installs the missing tools with apt, or names them and fails.
need_build_tools() {
    tools_missing=
    [ -n "${CC:-}" ] || has_compiler || tools_missing="gcc libc6-dev"
    [ -n "$(cmake_version)" ] || tools_missing="$tools_missing cmake"
    has_ninja || tools_missing="$tools_missing ninja-build"
    # shellcheck disable=SC2086 # a list of words
    [ -z "$tools_missing" ] || need_packages $tools_missing || true

    tools_status=0
    if ! has_compiler; then
        echo "A C compiler is required, but ${CC:-cc} is missing or cannot build a program. Install GCC or Clang, or name one in CC."
        tools_status=1
    fi
    tools_version=$(cmake_version)
    case $tools_version in
    '' | [0-2].* | 3.[0-9].* | 3.1[0-9].* | 3.2[01].*)
        echo "CMake 3.22 or later is required, but the PATH has ${tools_version:-none}. Without root, run: pip install cmake"
        tools_status=1
        ;;
    esac
    if ! has_ninja; then
        echo "Ninja is required, but is not on the PATH. Without root, run: pip install ninja"
        tools_status=1
    fi
    return "$tools_status"
}

# configure_preset NAME OPTION... and build_preset NAME OPTION...: CMake reads CMakePresets.json from version 3.25 on. With these functions,
# the two presets of build/release also work before that.
configure_preset() {
    case $1 in
    release | quickstart)
        tools_options=$(cmake "-DPRESET=$1" -P cmake/preset_options.cmake) || return
        shift
        # shellcheck disable=SC2086 # a list of words
        cmake -G Ninja -S . -B build/release $tools_options "$@"
        ;;
    *) cmake --preset "$@" ;;
    esac
}
build_preset() {
    case $1 in
    release) shift && cmake --build build/release "$@" ;;
    *) cmake --build --preset "$@" ;;
    esac
}
