#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_python_peers.sh - creates the reference environment for tests, lint and docs in the cache directory: one virtual environment
# with the packages pinned in tests/requirements.txt (about 6 GB, most of it PyTorch). Needs no network if it is up to date.
# Prints the environment's directory. The version of Python is that of .python-version; get_interpreter.sh finds or installs it.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
version=$(cat .python-version)
environment=$ST_CACHE/python
wanted="$version $(cksum <tests/requirements.txt)"

if [ "$(cat "$environment/installed" 2>/dev/null)" != "$wanted" ] || [ ! -x "$environment/bin/python" ]; then
    echo "Installing tests/requirements.txt into $environment" >&2
    uv=$(sh tools/get_uv.sh)
    python=$(sh tools/get_interpreter.sh "$version")
    "$uv" venv -q --clear --python "$python" "$environment" >&2
    # Tests write no bytecode, so without this each import of PyTorch would compile it again.
    UV_HTTP_TIMEOUT=${UV_HTTP_TIMEOUT:-300} "$uv" pip sync -q --compile-bytecode --require-hashes --only-binary :all: \
        --python "$environment/bin/python" tests/requirements.txt >&2
    echo "$wanted" >"$environment/installed"
fi
echo "$environment"
