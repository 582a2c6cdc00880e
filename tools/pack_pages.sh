#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# pack_pages.sh PACKAGE SITE - copies the demo pages and the built package into the directory SITE. Run it from the repository root.
set -eu
package=$1
site=$2

mkdir -p "$site"
cp -r "$package" "$site/spiraltorch"
cp -r web/index.html web/style.css web/icon.svg web/canvas web/mammals web/mesh web/names web/pictures web/report web/tuner "$site/"
if images=$(sh tools/get_fashion_mnist.sh); then
    node tools/pack_pictures.mjs "$images" "$site/pictures/fashion.bin"
else
    echo "pack_pages.sh: there are no images, so the home page leaves out the image search" >&2
    grep -v 'href="pictures/"' web/index.html >"$site/index.html"
fi
