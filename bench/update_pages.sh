#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# update_pages.sh [PAGE...] - installs the peers, builds, measures, and rewrites the tables and charts of docs/benchmarks and the README's
# summary. It needs an otherwise idle machine. --help lists the options.
set -u
cd "$(dirname "$0")/.." || exit 1
. bench/setup.sh

# Report a bad argument before the long installation.
need_packages python3 || exit 1
for argument in "$@"; do
    case $argument in -h | --help | --list) exec python3 bench/update_pages.py "$@" ;; esac
done
python3 bench/update_pages.py --list "$@" >/dev/null || exit

libraries="libjansson-dev libfftw3-dev libopenblas0 libpng-dev libfreetype-dev zlib1g-dev libvulkan1 mesa-vulkan-drivers"
data="dataset-fashion-mnist ferret-datasets wordnet-base shared-mime-info tzdata fonts-dejavu-core"
programs="datamash miller g++-aarch64-linux-gnu qemu-user clang-22 llvm-22 chromium"
command -v java >/dev/null || programs="$programs default-jre-headless"
# shellcheck disable=SC2086 # lists of words
need_packages $libraries $data $programs || echo "The blocks that need these packages will fail."
set_up_benchmarks . || exit 1

export ST_WGPU_LIBRARY=none ST_CUDA_LIBRARY=none ST_HIP_LIBRARY=none # a block that measures a GPU backend names its library
exec python3 bench/update_pages.py "$@"
