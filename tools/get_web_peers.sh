#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_web_peers.sh [esbuild | lint] - installs the browser package's test tools into the cache directory: TypeScript, bundlers, Vitest,
# ONNX Runtime Web, TensorFlow.js and pyright; or only esbuild, which builds the package; or the tools of tools/lint.py. From npm, pinned by
# version and hash. Needs no network if they are already there. Prints the directory as the last line.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
folder=$ST_CACHE/web-${1:-peers}
pins=tests/web/peers
[ "${1:-}" != lint ] || pins=tools/javascript_lint
case $(node --version 2>/dev/null) in
'' | v[0-9].* | v1[0-9].* | v2[0-5].*)
    echo "Node 26 or later is required, which Debian 12 lacks. Put it on the PATH: take it from nodejs.org, or conda-forge's nodejs." >&2
    exit 1
    ;;
esac
mkdir -p "$folder"
if ! cmp -s "$pins/package-lock.json" "$folder/installed" || [ ! -d "$folder/node_modules" ]; then
    cp "$pins/package.json" "$pins/package-lock.json" "$folder/"
    if ! (cd "$folder" && npm ci --no-bin-links --ignore-scripts --no-audit --no-fund ${1:+--omit=dev}) >"$folder.log" 2>&1; then
        cat "$folder.log" >&2
        exit 1
    fi
    cp "$pins/package-lock.json" "$folder/installed"
fi
echo "$folder"
