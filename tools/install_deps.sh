#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# install_deps.sh [PART...] - installs the Debian packages that the build and the quick tests need, and those of the named parts of
# test.sh. The part `peers` stands for the libraries and data of optional features, and `chromium` for the browser of `web`.
# Needs no network if nothing is missing.
set -u
cd "$(dirname "$0")/.." || exit 1
. tools/packages.sh
. tools/build_tools.sh

# A failure of apt is an error. A user who may not run it goes on with what the machine has.
try_packages() { need_packages "$@" || [ $? -eq 2 ]; }

need_build_tools || exit 1
try_packages g++ pkgconf libjansson-dev libcmocka-dev python3 python3-venv libopenblas-dev zlib1g-dev git || exit 1
# redis-tools includes the server, and unlike redis-server starts no service.
need_packages libhiredis-dev redis-tools locales mandoc python3-dev python3-pip libvulkan1 \
    mesa-vulkan-drivers || echo "The tests that need these packages will be skipped."
[ $# -gt 0 ] || exit 0

packages=ccache
for part in "$@"; do
    case $part in
    peers) more="dataset-fashion-mnist ferret-datasets scid-spell-data libhwy-dev liburing-dev libpng-dev libfreetype-dev fonts-dejavu-core
        wordnet-base libzmq3-dev" ;;
    cli) more="valgrind xz-utils zstd" ;;
    scaling) more="valgrind" ;;
    mpi | openmpi) more="mpich libmpich-dev" ;;
    spark) more=default-jre-headless ;;
    lint) more="clang-format-22 clang-tidy-22 shellcheck libfftw3-dev libmpich-dev r-base-core" ;;
    firefox) more=firefox-esr ;;
    r) more="r-base-core make r-cran-xts r-cran-lubridate r-cran-bit64 clang-22" ;;
    r-checks) more="r-base-core make r-cran-matrixstats qpdf devscripts clang-22 libclang-rt-22-dev gcc-aarch64-linux-gnu
        libc6-dev-arm64-cross qemu-user-static r-bioc-sparsematrixstats r-bioc-biobase" ;;
    swiftshader | chromium) more=chromium ;;
    fuzz) more="clang-22 libclang-rt-22-dev" ;;
    arm | macos) more="clang-22 gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user-static xz-utils" ;;
    windows)
        more="wine wine64 xvfb xauth"
        command -v cargo >/dev/null || more="$more cargo-web" # for naga
        ;;
    *) more= ;;
    esac
    packages="$packages $more"
done
# shellcheck disable=SC2086 # a list of words
try_packages $packages
