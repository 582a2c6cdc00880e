#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_gcc.sh VERSION - installs that major version of conda-forge's GCC into the cache directory, with micromamba. Needs no network if it
# is already there. Prints a folder for the PATH, whose cc, gcc, c++, g++ and gcov use the headers and libraries of this Debian system.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
version=${1:?usage: sh tools/get_gcc.sh VERSION, such as 16}
folder=$ST_CACHE/gcc-$version
processor=$(uname -m)

if [ ! -d "$folder/wrappers" ]; then
    command -v micromamba >/dev/null || { echo "get_gcc.sh: micromamba is not on the PATH. See https://mamba.readthedocs.io" >&2 && exit 1; }
    rm -rf "$folder"
    micromamba create -q -y -p "$folder" --override-channels -c conda-forge "gxx_impl_linux-${processor#x86_}=$version" >&2

    # conda's compilers have a C library of their own, and do not know Debian's folders.
    tools=$folder/bin/$processor-conda-linux-gnu system=$processor-linux-gnu
    mkdir "$folder/new"
    for name in gcc g++; do
        printf '#!/bin/sh\nexec "%s" --sysroot=/ -idirafter /usr/include/%s -B/usr/lib/%s "$@"\n' "$tools-$name" "$system" "$system" \
            >"$folder/new/$name"
        chmod +x "$folder/new/$name"
    done
    ln -s gcc "$folder/new/cc"
    ln -s g++ "$folder/new/c++"
    ln -s "$tools-gcov" "$folder/new/gcov"
    mv "$folder/new" "$folder/wrappers"
fi
echo "$folder/wrappers"
