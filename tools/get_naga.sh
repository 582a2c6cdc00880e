#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_naga.sh - compiles naga, the shader translator inside wgpu-native, into the cache directory. Needs cargo (Debian 12: cargo-web), and
# no network if this version is already there or on the PATH. Prints the folder of the program.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
version=30.0.1
folder=$ST_CACHE/naga

if [ ! -x "$folder/bin/naga" ] && [ "$(naga --version 2>/dev/null)" = "$version" ]; then
    mkdir -p "$folder/bin"
    cp "$(command -v naga)" "$folder/bin/"
fi
# An unoptimized build compiles several times faster, and the kernels are small.
[ "$("$folder/bin/naga" --version 2>/dev/null)" = "$version" ] ||
    CARGO_PROFILE_DEV_DEBUG=0 cargo install --quiet --debug --locked --force --root "$folder" --version "$version" naga-cli >&2
echo "$folder/bin"
