#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_clusters.sh - installs Open MPI and PySpark (600 MB) from PyPI, pinned by version and hash, into a virtual environment in the cache
# directory. Debian's Open MPI would replace MPICH as the system's mpicc. Needs no network if they are installed. Prints the environment.
# With the argument gpu-libraries, it installs the CUDA builds of JAX, Numba and CuPy into another one.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
name=${1:-clusters}
folder=$ST_CACHE/$name
requirements=tests/requirements-$name.txt
# The tests add these packages to the reference environment.
python=$(sh tools/get_interpreter.sh "$(cat .python-version)")
wanted="$python $(cksum <"$requirements")"

if [ "$(cat "$folder/installed" 2>/dev/null)" != "$wanted" ]; then
    "$python" -m venv --clear --system-site-packages --without-pip "$folder" >&2
    "$folder/bin/python" -m pip install -q --disable-pip-version-check --no-cache-dir --no-compile --require-hashes --use-pep517 --no-deps \
        -r "$requirements" >&2
    echo "$wanted" >"$folder/installed"
fi
echo "$folder"
