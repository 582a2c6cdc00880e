#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# run.sh x86_64|aarch64 [CONFIGURATIONS] - builds the library, the program and rank_check for macOS with zig, in build/macos-*, and runs
# 1000 random configurations by loader.c: on this x86-64, or under qemu (Debian: qemu-user-static gcc-aarch64-linux-gnu).
set -eu
cd "$(dirname "$0")/../.."
case ${1-} in
x86_64) compiler=cc emulator= ;;
aarch64) compiler=aarch64-linux-gnu-gcc emulator='qemu-aarch64-static -L /usr/aarch64-linux-gnu' ;;
*) echo "usage: tests/macos/run.sh x86_64|aarch64 [CONFIGURATIONS]" && exit 2 ;;
esac
folder=build/macos-$1
. tools/cache.sh
export PKG_CONFIG_LIBDIR=/nonexistent
cmake -G Ninja -S . -B "$folder" -DCMAKE_TOOLCHAIN_FILE="$PWD/cmake/zig.cmake" -DST_ZIG="$(tools/get_zig.sh)" -DST_ZIG_TARGET="$1-macos.11.0" \
    -DCMAKE_BUILD_TYPE=Release -DST_BUILD_SHARED=OFF -DST_WARNINGS_AS_ERRORS=ON >/dev/null
cmake --build "$folder" -j "$(nproc)" --target spiraltorch rank_check
$compiler -O1 -rdynamic tests/macos/*.c -Wl,--no-as-needed -lm -o "$folder/loader"
$emulator "$folder/loader" "$folder/tests/property/rank_check" --configs "${2:-1000}"
$emulator "$folder/loader" "$folder/tests/property/rank_check" --hash "$(cat tests/property/rank_hash.txt)"
