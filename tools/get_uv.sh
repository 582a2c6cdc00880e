#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_uv.sh - installs a pinned version of uv from PyPI into the cache directory. Needs no network if it is already there.
# Prints the path of uv. ST_PYTHON names the interpreter whose pip is used.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
package=uv==0.14.1
uv=$ST_CACHE/$package/bin/uv
[ -x "$uv" ] || "${ST_PYTHON:-/usr/bin/python3}" -m pip install -q --disable-pip-version-check --root-user-action ignore --upgrade \
    --only-binary :all: --target "$ST_CACHE/$package" "$package" >&2
echo "$uv"
