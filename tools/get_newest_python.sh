#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_newest_python.sh - creates a virtual environment in the cache directory, with the newest supported Python and the packages pinned in
# tests/requirements-newest.txt. Needs no network if it is up to date. Prints the environment's directory.
# Debian 12 has no such Python. It is taken from the PATH, or from conda-forge if micromamba is on the PATH, or else uv downloads it.
# If all of these fail, the script prints nothing and succeeds, so that the tests are skipped.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
version=3.15
folder=$ST_CACHE/newest-python
environment=$folder/environment
wanted="$version $(cksum <tests/requirements-newest.txt)"
export UV_PYTHON_INSTALL_DIR="$folder/uv" UV_HTTP_TIMEOUT="${UV_HTTP_TIMEOUT:-300}"

from_path() { # a version manager may have put a command of this name there that fails
    "python$version" -c 'import sys; print(sys.executable)' 2>/dev/null
}
from_conda_forge() {
    command -v micromamba >/dev/null &&
        micromamba create -q -y -p "$folder/conda" --override-channels -c conda-forge "python=$version" >&2 &&
        echo "$folder/conda/bin/python"
}
from_uv() {
    "$uv" python install -q --no-bin "$version" >&2 && "$uv" python find --system --managed-python --no-project "$version"
}

if [ "$(cat "$environment/installed" 2>/dev/null)" != "$wanted" ] || [ ! -x "$environment/bin/python" ]; then
    echo "Installing Python $version and tests/requirements-newest.txt into $folder" >&2
    uv=$(sh tools/get_uv.sh)
    rm -rf "$folder"
    if ! python=$(from_path || from_conda_forge || from_uv); then
        echo "Python $version could not be installed. Put python$version or micromamba on the PATH to run its tests." >&2
        exit 0
    fi
    "$uv" venv -q --python "$python" "$environment" >&2
    "$uv" pip sync -q --compile-bytecode --require-hashes --only-binary :all: --python "$environment/bin/python" \
        tests/requirements-newest.txt >&2
    echo "$wanted" >"$environment/installed"
fi
echo "$environment"
