#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# quickstart.sh - builds the CLI and the shared library, and runs them on real data. Installs what is missing with apt.
set -eu
cd "$(dirname "$0")"
. tools/packages.sh

need_packages cmake ninja-build gcc libc6-dev pkgconf libjansson-dev libhiredis-dev zlib1g-dev dataset-fashion-mnist
need_packages python3-pip libvulkan1 || echo "Without them, WebGPU may be unavailable."
echo "Building (build/release) ..."
log=$(mktemp)
build() {
    cmake --preset release -DST_BUILD_EXAMPLES=ON -DST_FETCH_WGPU=ON &&
        cmake --build build/release -j "$(nproc)" --target spiraltorch spiraltorch_shared knn_fashion
}
if ! build >"$log" 2>&1; then
    cat "$log"
    rm -f "$log"
    exit 1
fi
rm -f "$log"

[ -n "${XDG_RUNTIME_DIR:-}" ] || export NODEVICE_SELECT=1 # else Mesa looks for a desktop, and complains
PATH=$(pwd)/build/release:$(pwd)/build/release/examples:$PATH
mkdir -p build/quickstart
cd build/quickstart

step() { # EXPLANATION COMMAND
    printf '\n# %s\n$ %s\n' "$1" "$2"
    eval "$2"
}

step "The devices of this machine." "spiraltorch devices"

if command -v dpkg-query >/dev/null 2>&1; then # a removed package that left files has no size
    step "Top-k of text from a pipe: the largest packages here, in KiB." \
        "dpkg-query -W -f '\${Installed-Size}\\t\${Package}\\n' | grep '^[0-9]' | spiraltorch topk -k 5 -c 1 --show 2"
fi

step "Classify 1,000 images of clothes by their nearest neighbors, and keep some distances." "knn_fashion --distances distances.npy"

step "Select the 10 smallest of each row, compared with a heap and a sort. A ratio of 1 is as fast as reading the data." \
    "spiraltorch bench distances.npy --kinds bottomk -k 10 --against heap,qsort --reps 5"

step "The plan that was chosen for this data, and why." "spiraltorch plan distances.npy --kind bottomk -k 10 --explain"

step "Measure the other plans on this data. With --install, later calls would use the winner." \
    "spiraltorch tune distances.npy --kinds bottomk -k 10,1000 --budget 10"

printf '\nThe CLI is build/release/spiraltorch. Continue with docs/getting-started/cli.md or python.md.\n'
