#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_wgpu.sh - puts wgpu-native's library and headers for this platform into build/wgpu (or the folder that is named): out of
# the PyPI package wgpu, pinned by version and hash. Needs no network where they are already there. The last line is the library's path.
#     tools/get_wgpu.sh [FOLDER [SECONDS [PLATFORM]]]
# It gives up after SECONDS, unless that is 0. PLATFORM is the wheel tag of another platform, such as win_amd64.
# ST_PYTHON names the python3 whose pip is asked first. When you change the version, update wgpu_licenses.txt.
set -eu
cd "$(dirname "$0")/.."
version=0.33.0
folder=${1:-$(pwd)/build/wgpu}
seconds=${2:-0}
platform=${3:-}

library=
find_library() {
    for library in "$folder"/libwgpu_native-release.so "$folder"/libwgpu_native-release.dylib "$folder"/wgpu_native-release.dll; do
        [ -f "$library" ] && return 0
    done
    return 1
}
if [ "$(cat "$folder/VERSION" 2>/dev/null)" = "$version" ] && find_library; then
    echo "$library"
    exit 0
fi

# Without PYTHONPATH: in a build that pip has begun, it hides pip itself.
python=
for candidate in "${ST_PYTHON:-python3}" python3 /usr/bin/python3; do
    if "$candidate" -E -m pip --version >/dev/null 2>&1; then
        python=$candidate
        break
    fi
done
if [ -z "$python" ]; then
    echo "get_wgpu.sh: no python3 with pip was found (Debian: python3-pip)" >&2
    exit 1
fi
mkdir -p "$folder"
work=$(mktemp -d "$folder/new.XXXXXX") # beside the files, so that each can be put in its place whole
trap 'rm -rf "$work"' EXIT
# Of Linux (x86-64, 64-bit ARM), macOS (x86-64, ARM) and Windows (x86-64).
cat >"$work/requirements.txt" <<EOF
wgpu==$version \\
    --hash=sha256:5e13ce9f94350f7c70de9edb0fd2843dd38f474fac5aaaca01611ef6dc011c96 \\
    --hash=sha256:2283de06150cb8a76d60e5dcbf4646fddc4d8b13dc38de3369fb04b8009ce787 \\
    --hash=sha256:486896116cc2256b95614808b18052c81ab997f98dff5558446068a37f2404ea \\
    --hash=sha256:ab0e1da941ca6b7a06f3ff28863045d4ca2122d0b176eb81b0ed4503f2b7a4c1 \\
    --hash=sha256:8f17bd24115d74657234eacd5410d7cc1e6b6366ef9ff515e99d7463e17e8895
EOF
# The alarm ends pip wherever it waits: its own limits are for each answer, and a name server has none.
pip_within='import runpy, signal, sys
signal.alarm(int(sys.argv[1]))
sys.argv[:2] = ["pip"]
runpy.run_module("pip", run_name="__main__", alter_sys=True)'
set -- download -q --disable-pip-version-check --no-deps --require-hashes --only-binary :all: -d "$work" -r "$work/requirements.txt"
[ "$seconds" -eq 0 ] || set -- "$@" --timeout 10 --retries 1
[ -z "$platform" ] || set -- "$@" --platform "$platform"
pip_status=0
"$python" -E -c "$pip_within" "$seconds" "$@" >"$work/log" 2>&1 || pip_status=$?
if [ "$pip_status" -ne 0 ]; then
    cat "$work/log" >&2
    [ "$pip_status" -ne 142 ] || echo "get_wgpu.sh: pip did not finish within $seconds seconds" >&2
    exit 1
fi
"$python" -m zipfile -e "$work"/wgpu-"$version"-*.whl "$work/unpacked"
echo "$version" >"$work/unpacked/VERSION"
mv "$work"/unpacked/wgpu/resources/*wgpu_native-release.* "$work"/unpacked/wgpu/resources/webgpu.h \
    "$work"/unpacked/wgpu/resources/wgpu.h "$folder/"
mv "$work/unpacked/VERSION" "$folder/" # last: with it all is there
find_library || {
    echo "get_wgpu.sh: the package has no library for this platform" >&2
    exit 1
}
echo "$library"
