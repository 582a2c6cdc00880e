#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# run.sh [CONFIGURATIONS] - builds the last commit for Windows, and runs under wine rank_check (100 configurations), the kernel tests,
# the program and the wheel. The program is compared with SPIRALTORCH, by default build/release/spiraltorch. ST_WINDOWS_PYTHON names a python.exe with pip;
# else micromamba, where there is one, gets conda-forge's. ST_TEST_REPORT names a JUnit file to write.
set -eu
cd "$(dirname "$0")/../.."
. tools/cache.sh
here=$(pwd)
if ! command -v wine >/dev/null; then
    echo "skipped: wine is not installed (Debian: wine wine64)"
    exit 77
fi
# Wine has Vulkan only on an X display.
if [ -z "${ST_TEST_IN_XVFB-}" ] && command -v xvfb-run >/dev/null; then exec xvfb-run -a env ST_TEST_IN_XVFB=1 sh tests/windows/run.sh "$@"; fi
work=$here/build/windows
build=$here/build/wheels/windows-x86_64-cp311-abi3/build
export WINEPREFIX="$work/wine" WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml=' LC_ALL=C.UTF-8
mkdir -p "$WINEPREFIX"
rm -rf "$WINEPREFIX/drive_c/tests" build/wheels/dist/*win_amd64.whl

# Wine's own services would keep open the pipes of the program that starts them.
trap 'wineserver -k || true' EXIT
{
    wineserver -p || true
    wine cmd /c exit
    if [ -z "${ST_WINDOWS_PYTHON-}" ] && [ ! -f "$ST_CACHE/windows-python/python.exe" ] && command -v micromamba; then
        micromamba create -q -y -p "$ST_CACHE/windows-python" -c conda-forge --platform win-64 python=3.11
    fi
} >"$work/log" 2>&1 </dev/null &

ST_WHEEL_PYTHON=${ST_PYTHON:-python3} CFLAGS=-Werror sh tools/build_wheels.sh windows-x86_64
cmake "$build" -DST_BUILD_TESTS=ON -DST_FETCH_CMOCKA=ON >/dev/null
# test_huge_rows maps 20 GB without using it, which Windows does not allow.
kernel_tests=$(find tests/kernel -name 'test_*.c' ! -name test_huge_rows.c | sed 's|.*/\(.*\)\.c$|kernel_\1|')
# shellcheck disable=SC2086 # a list of words
cmake --build "$build" --target rank_check $kernel_tests | tail -n 20
wait
[ -f "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" ] ||
    "$(sh tools/get_zig.sh)" cc -target x86_64-windows-gnu -O2 -s -shared -nostdlib -ffreestanding tests/windows/bcryptprimitives.c \
        -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"

export ST_TEST_WINDOWS="$here/build/wheels/dist/spiraltorch.exe" ST_TEST_WINDOWS_BUILD="$build" ST_TEST_WINDOWS_CONFIGS="${1:-100}"
export ST_WINDOWS_PYTHON="${ST_WINDOWS_PYTHON:-$ST_CACHE/windows-python/python.exe}" SPIRALTORCH="${SPIRALTORCH:-$here/build/release/spiraltorch}"
"${ST_PYTHON:-python3}" -m pytest -q ${ST_TEST_REPORT:+"--junitxml=$ST_TEST_REPORT"} tests/windows
