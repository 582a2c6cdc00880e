#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_interpreter.sh VERSION - prints the path of a Python that is newer than Debian 12's, such as 3.13.
# It is taken from the PATH, or from conda-forge if micromamba is on the PATH, or else uv downloads it. Downloads go to the cache directory.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
version=$1
folder=$ST_CACHE/interpreters
export UV_PYTHON_INSTALL_DIR="$folder/uv" UV_HTTP_TIMEOUT="${UV_HTTP_TIMEOUT:-300}"

print_if_working() { # a version manager may have put a command on the PATH that fails
    "$1" -c 'import sys; print(sys.executable)' 2>/dev/null
}
from_conda_forge() {
    print_if_working "$folder/$version/bin/python" && return
    command -v micromamba >/dev/null &&
        micromamba create -q -y -p "$folder/$version" --override-channels -c conda-forge "python=$version" >&2 &&
        print_if_working "$folder/$version/bin/python"
}
from_uv() {
    uv=$(sh tools/get_uv.sh) && "$uv" python install -q --no-bin "$version" >&2 &&
        "$uv" python find --system --managed-python --no-project "$version"
}

print_if_working "python$version" || from_conda_forge || from_uv || {
    echo "Python $version could not be installed. Put python$version or micromamba on the PATH." >&2
    exit 1
}
