#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_newest_python.sh - creates a virtual environment in the cache directory, with the newest supported Python and the packages pinned in
# tests/requirements-newest.txt. Needs no network if it is up to date. Prints the environment's directory.
# If get_interpreter.sh finds no such Python, the script prints nothing and succeeds, so that the tests are skipped.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
version=3.15
folder=$ST_CACHE/newest-python
environment=$folder/environment
wanted="$version $(cksum <tests/requirements-newest.txt)"
export UV_HTTP_TIMEOUT="${UV_HTTP_TIMEOUT:-300}"

if [ "$(cat "$environment/installed" 2>/dev/null)" != "$wanted" ] || [ ! -x "$environment/bin/python" ]; then
    echo "Installing Python $version and tests/requirements-newest.txt into $folder" >&2
    uv=$(sh tools/get_uv.sh)
    rm -rf "$folder"
    python=$(sh tools/get_interpreter.sh "$version") || exit 0
    "$uv" venv -q --python "$python" "$environment" >&2
    "$uv" pip sync -q --compile-bytecode --require-hashes --only-binary :all: --python "$environment/bin/python" \
        tests/requirements-newest.txt >&2
    echo "$wanted" >"$environment/installed"
fi
echo "$environment"
