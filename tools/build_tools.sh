# shellcheck shell=sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build_tools.sh - sourced from the repository root, after packages.sh: finds the compiler, CMake and Ninja, wherever they came from.

# is_supported_compiler COMMAND: also needs the C library's headers, which Debian packages separately.
is_supported_compiler() {
    tools_probe=$(mktemp) tools_result=0
    # shellcheck disable=SC2086 # CC may include options
    $1 -std=gnu23 -include stdio.h cmake/compiler_probe.c -o "$tools_probe" >/dev/null 2>&1 || tools_result=1
    rm -f "$tools_probe"
    return "$tools_result"
}

# Sets CC if it is unset, and CMake's default compiler is too old while another is not.
find_compiler() {
    is_supported_compiler "${CC:-cc}" && return
    [ -z "${CC:-}" ] || return 1
    for tools_compiler in gcc-16 gcc clang-22 clang; do
        is_supported_compiler "$tools_compiler" && export CC="$tools_compiler" && return
    done
    return 1
}

has_ninja() { command -v ninja >/dev/null || command -v ninja-build >/dev/null; }
cmake_version() { cmake --version 2>/dev/null | sed -n '1s/.* version //p'; }
has_cmake() {
    case $(cmake_version) in '' | [0-3].* | 4.[0-3].*) return 1 ;; esac
}

# Puts the CMake that install_cmake has fetched on the PATH, if the PATH's own is missing or too old.
tools_cmake=${XDG_CACHE_HOME:-$HOME/.cache}/spiraltorch/cmake
find_cmake() {
    has_cmake && return
    [ -x "$tools_cmake/cmake/data/bin/cmake" ] && export PATH="$tools_cmake/cmake/data/bin:$PATH" && has_cmake
}

# Debian's CMake is too old, so it comes from PyPI, which needs no root.
install_cmake() {
    python3 -m pip --version >/dev/null 2>&1 || need_packages python3-pip || return
    echo "Installing CMake from PyPI into $tools_cmake"
    PIP_ROOT_USER_ACTION=ignore python3 -m pip install -q --disable-pip-version-check --upgrade --only-binary :all: \
        --target "$tools_cmake" 'cmake>=4.4,<5'
}

say_where_cmake_is() {
    case $(command -v cmake) in
    "$tools_cmake"/*) echo "To run CMake yourself: export PATH=\"$tools_cmake/cmake/data/bin:\$PATH\"" ;;
    esac
}

# For a script that leaves installing to another: selects the tools that need_build_tools has installed.
use_build_tools() {
    find_compiler || true
    find_cmake || true
}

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

# Succeeds if a build can start, and then has set CC and the PATH for it. Installs the missing tools, or else names them and fails.
need_build_tools() {
    tools_missing=
    find_compiler || [ -n "${CC:-}" ] || tools_missing="clang-22 libc6-dev"
    [ -z "$tools_missing" ] || command -v cc >/dev/null || tools_missing="$tools_missing gcc" # the manual compiles programs with cc
    has_ninja || tools_missing="$tools_missing ninja-build"
    # shellcheck disable=SC2086 # a list of words
    [ -z "$tools_missing" ] || need_packages $tools_missing || true
    find_cmake || install_cmake || true

    tools_status=0 tools_pip="Without root, run: python3 -m venv env && . env/bin/activate && pip install"
    if ! find_compiler; then
        echo "GCC 16 or Clang 22 is required, but ${CC:+CC=}${CC:-cc} is older, missing or cannot build a program. Set CC to one." \
            "Without root, get micromamba (https://mamba.readthedocs.io), and run:" \
            "micromamba create -p ~/gcc -c conda-forge gcc && export CC=~/gcc/bin/gcc"
        tools_status=1
    fi
    if ! find_cmake; then
        tools_version=$(cmake_version)
        echo "CMake 4.4 or later is required, but the PATH has ${tools_version:-none}. $tools_pip cmake"
        tools_status=1
    fi
    if ! has_ninja; then
        echo "Ninja is required, but is not on the PATH. $tools_pip ninja"
        tools_status=1
    fi
    warn_of_earlier_tools
    return "$tools_status"
}
