#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_test_python.sh - creates a virtual environment in the cache directory, with the PATH's python3 and the packages pinned in
# tests/requirements-quick.txt. Needs no network if it is up to date. Prints the path of its interpreter.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
requirements=tests/requirements-quick.txt
python=$(python3 -c 'import os, sys; sys.version_info >= (3, 11) and print(os.path.realpath(sys.executable))') || python=
if [ -z "$python" ]; then
    echo "The tests need Python 3.11 or later as python3. Put one on the PATH, such as conda-forge's, which needs no root." >&2
    exit 1
fi
# Each interpreter has its own environment, so that checkouts with different ones do not replace each other's.
environment=$ST_CACHE/test-python-$(echo "$python" | cksum | cut -d ' ' -f 1)
wanted="$("$python" --version) $(cksum <"$requirements")"

if [ "$(cat "$environment/installed" 2>/dev/null)" != "$wanted" ]; then
    echo "Installing $requirements into $environment" >&2
    "$python" -m venv --clear "$environment" >&2
    "$environment/bin/python" -m pip install -q --disable-pip-version-check --require-hashes --only-binary :all: -r "$requirements" >&2
    echo "$wanted" >"$environment/installed"
fi
echo "$environment/bin/python"
