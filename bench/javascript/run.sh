#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# run.sh - builds the npm package, installs its peers, and prints its CPU times and sizes as Markdown.
# The first build takes several minutes. The peers are installed in $ST_BENCH_DATA/javascript, by default under build/bench/data.
set -eu
cd "$(dirname "$0")/../.."
peers=${ST_BENCH_DATA:-$PWD/build/bench/data}/javascript
mkdir -p "$peers"

tools/build_web.sh >&2
npm install --prefix "$peers" --save-exact --ignore-scripts --no-audit --no-fund \
    onnxruntime-web@1.31.1 @tensorflow/tfjs@4.22.0 @tensorflow/tfjs-backend-wasm@4.22.0 d3-array@3.2.4 >&2

node bench/javascript/browser.mjs "$peers"
printf '### Index\n\n'
node bench/javascript/browser_index.mjs
printf '### Medians\n\n'
node bench/javascript/browser_statistics.mjs "$peers"
printf '### Download sizes\n\n'
node bench/javascript/browser_sizes.mjs
