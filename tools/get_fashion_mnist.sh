#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_fashion_mnist.sh - prints a directory that has Fashion-MNIST's test set (MIT license). That is the one that FASHION names, or that of
# Debian's dataset-fashion-mnist. If the files are not there, apt downloads that package into the cache directory, without installing it.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
installed=/usr/share/datasets/fashion-mnist
cached=$ST_CACHE/fashion-mnist

for folder in "${FASHION:-$installed}" "$cached"; do
    if [ -f "$folder/t10k-images-idx3-ubyte.gz" ] && [ -f "$folder/t10k-labels-idx1-ubyte.gz" ]; then
        echo "$folder"
        exit 0
    fi
done

work=$(mktemp -d "$cached.XXXXXX") # on the cache's file system, so that each file appears atomically
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial"
set -- -q -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work" # private lists need no root
if ! (cd "$work" && apt-get "$@" update && apt-get "$@" download dataset-fashion-mnist && dpkg-deb -x ./*.deb .) >"$work/log" 2>&1; then
    cat "$work/log" >&2
    echo "get_fashion_mnist.sh: apt cannot fetch dataset-fashion-mnist. Download t10k-*.gz from" \
        "https://github.com/zalandoresearch/fashion-mnist, and name their directory with FASHION." >&2
    exit 1
fi
mkdir -p "$cached"
mv "$work$installed"/t10k-* "$cached/"
echo "$cached"
