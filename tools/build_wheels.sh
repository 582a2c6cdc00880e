#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build_wheels.sh - the source distribution of what is committed and, out of it, the wheels: into build/wheels/dist. docs/internals/packaging.md
# says what they are and need.
#     tools/build_wheels.sh [TARGET...]     without a TARGET: linux-x86_64 linux-aarch64
# TARGETs: linux-x86_64 linux-aarch64 macos-x86_64 macos-arm64 windows-x86_64; the last gives spiraltorch.exe too. A Linux target
# gives two wheels: one with wgpu-native, for glibc 2.28, and one without it, for glibc 2.17. ST_WHEEL_PYTHON is the
# interpreter whose headers are built with: python3, 3.11 or later. A free-threaded one makes wheels for its own version, others one for
# all versions. JANSSON_ARCHIVE and HIREDIS_ARCHIVE may name the source archives of those libraries; else apt fetches Debian's.
set -eu
cd "$(dirname "$0")/.."
. tools/cache.sh
here=$(pwd)
work=$here/build/wheels
python=${ST_WHEEL_PYTHON:-python3}
[ $# -gt 0 ] || set -- linux-x86_64 linux-aarch64
mkdir -p "$work/dist"

say() { echo "build_wheels.sh: $*"; }
fail() {
    echo "build_wheels.sh: $*" >&2
    exit 1
}

# ---- tools, pinned in tools/wheels.txt ------------------------------------------------------------------------------
tools=$ST_CACHE/wheel-tools-$("$python" -c 'import sys; print(sys.implementation.cache_tag + sys.abiflags)')
if ! cmp -s tools/wheels.txt "$tools/wheels.txt"; then
    say "installing the build tools into $tools"
    rm -rf "$tools"
    "$python" -m venv "$tools"
    "$tools/bin/python" -m pip install -q --disable-pip-version-check -r tools/wheels.txt
    cp tools/wheels.txt "$tools/wheels.txt"
fi
PATH=$tools/bin:$PATH
python=$tools/bin/python
zig=$("$python" -c 'import ziglang, os; print(os.path.join(os.path.dirname(ziglang.__file__), "zig"))')
export PATH

# ---- jansson and hiredis, as archives inside the module -------------------------------------------------------------
tools/get_library.sh jansson "$work/jansson"
tools/get_library.sh hiredis "$work/hiredis"

# ---- Python's headers, with 64-bit Linux's pyconfig.h, wherever this system keeps it ----------------------------------
rm -rf "$work/include"
"$python" - "$work/include" <<'EOF'
import pathlib, shutil, sys, sysconfig
headers = pathlib.Path(sysconfig.get_path("include"))
shutil.copytree(headers, sys.argv[1])
own = pathlib.Path(headers.parent, sysconfig.get_config_var("MULTIARCH") or "", headers.name, "pyconfig.h")
shutil.copy(own if own.is_file() else headers / "pyconfig.h", sys.argv[1])
EOF

# ---- the source distribution: of the commit, so that nothing else that lies here is in it -----------------------------
git diff --quiet HEAD || say "uncommitted changes are not included"
rm -rf "$work/source" "$work/tree"
mkdir "$work/source"
git archive HEAD | tar -x -C "$work/source"
[ -z "${ST_DOCS_REPOSITORY_URL:-}" ] || "$python" tools/link_package_page.py "$work/source" "$ST_DOCS_REPOSITORY_URL" "$(git rev-parse HEAD)"
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
"$python" -m build -q --sdist --no-isolation --outdir "$work/dist" "$work/source"
version=$(cd "$work/source" && sed -n 's/^project(spiraltorch VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
sdist=$work/dist/spiraltorch_c-$version.tar.gz
mkdir "$work/tree"
tar -xf "$sdist" -C "$work/tree" --strip-components=1

# ---- wheels -----------------------------------------------------------------------------------------------------------
# The stable interface of 3.11, but where no thread holds a lock for all: that one has no stable interface before 3.15.
abi=$("$python" -c 'import sys, sysconfig
free, name = sysconfig.get_config_var("Py_GIL_DISABLED"), f"cp3{sys.version_info.minor}"
print(f"{name}-{name}t" if free else "cp311-abi3")')

# for_windows: headers and an import library for python3.dll, of the names of the stable interface.
for_windows() {
    [ "$abi" = cp311-abi3 ] || fail "windows-x86_64 must be built with a Python that has a GIL"
    headers=$work/include-windows
    rm -rf "$headers"
    cp -R "$work/include" "$headers"
    cp "$work/tree/src/core/windows/python/pyconfig.h" "$headers/"
    "$python" -c 'import abi3info
print("LIBRARY python3.dll", "EXPORTS", *(s.name for s in abi3info.FUNCTIONS), *(s.name + " DATA" for s in abi3info.DATAS), sep="\n")' \
        >"$work/python3.def"
    "$zig" dlltool -m i386:x86-64 -d "$work/python3.def" -l "$work/libpython3.a"
}

# build_libraries TARGET CMAKE_OPTION...: installs the bundled libraries and their licenses in $folder/prefix. Windows gets no hiredis,
# because the Redis client uses POSIX sockets.
build_libraries() {
    system=${1%%-*}
    shift
    set -- -G Ninja "$@" -DCMAKE_BUILD_TYPE=Release -DCMAKE_POSITION_INDEPENDENT_CODE=ON -DCMAKE_INSTALL_PREFIX="$folder/prefix"
    cmake -S "$work/jansson" -B "$folder/jansson" "$@" -DJANSSON_BUILD_DOCS=OFF -DJANSSON_WITHOUT_TESTS=ON -DJANSSON_EXAMPLES=OFF \
        -DCMAKE_INSTALL_LIBDIR=lib -DCMAKE_POLICY_VERSION_MINIMUM=3.5 &&
        cmake --build "$folder/jansson" --target install &&
        install -D -m 644 "$work/jansson/LICENSE" "$folder/prefix/licenses/jansson/LICENSE" || return
    [ "$system" != windows ] || return 0
    cmake -S "$work/tree/cmake/hiredis" -B "$folder/hiredis" "$@" -DHIREDIS_SOURCE="$work/hiredis" &&
        cmake --build "$folder/hiredis" --target install
}

# prepare PLATFORM: gets wgpu-native for that platform, and builds the other libraries in an empty $folder.
prepare() {
    folder=$work/$target-$abi
    wgpu=$ST_CACHE/wgpu-$1
    rm -rf "$folder"
    tools/get_wgpu.sh "$wgpu" 0 "$1" >/dev/null
    headers=$work/include
    [ "$target" != windows-x86_64 ] || for_windows
    set -- -DCMAKE_TOOLCHAIN_FILE="$work/tree/cmake/zig.cmake" -DST_ZIG="$zig" -DST_ZIG_TARGET="$zig_target"
    toolchain=$*
    build_libraries "$target" "$@" >"$folder.log" 2>&1 || {
        cat "$folder.log" >&2
        fail "$target: the bundled libraries were not built"
    }
}

# build_wheel PLATFORM ON|OFF: one wheel, with or without wgpu-native. A target's second wheel compiles nothing again.
build_wheel() {
    tag=$abi-$1
    say "$target: $tag"
    CMAKE_ARGS=$toolchain PKG_CONFIG_LIBDIR=$folder/prefix/lib/pkgconfig "$python" -m pip wheel --no-deps --no-index --no-build-isolation \
        -w "$folder/dist" -Cwheel.tags="$tag" -Cbuild-dir="$folder/build" -Ccmake.define.ST_WGPU_INCLUDE="$wgpu" \
        -Ccmake.define.ST_BUNDLE_WGPU="$2" -Ccmake.define.Python_INCLUDE_DIR="$headers" \
        -Ccmake.define.ST_PYTHON_IMPORT_LIBRARY="$work/libpython3.a" -Ccmake.define.ST_BUNDLED_LICENSES="$folder/prefix/licenses" \
        "$work/tree" >>"$folder.log" 2>&1 || {
        cat "$folder.log" >&2
        fail "$tag: not built"
    }
    wheel=$folder/dist/spiraltorch_c-$version-$tag.whl
    [ -f "$wheel" ] || fail "$tag: no such wheel was made"
    "$python" tools/recompress_wheel.py "$wheel"
    check_wheel "$@"
}

# check_wheel PLATFORM ON|OFF: by the tools that look inside the module, and by its size; then it may go to the others.
check_wheel() {
    case $1 in
    manylinux*)
        auditwheel show "$wheel" >"$folder/audit.txt"
        grep -q "\"$1\"" "$folder/audit.txt" || {
            cat "$folder/audit.txt" >&2
            fail "$wheel: auditwheel does not confirm the tag $1"
        }
        ;;
    win_amd64)
        "$python" tools/check_imports.py "$folder/build/spiraltorch.exe" "$folder/build/python/spiraltorch/_engine.pyd"
        cp "$folder/build/spiraltorch.exe" "$wgpu/wgpu_native-release.dll" "$work/tree/tools/wgpu_licenses.txt" "$work/dist/"
        ;;
    esac
    grep -q 'jansson: [0-9]' "$folder"/build/python/spiraltorch/_engine*.* || fail "$wheel: has no jansson"
    [ "$1" = win_amd64 ] || grep -q 'hiredis: [0-9]' "$folder"/build/python/spiraltorch/_engine*.so || fail "$wheel: has no hiredis"
    case $abi in *abi3) abi3audit --strict --assume-minimum-abi3 3.11 "$wheel" || fail "$wheel: abi3audit" ;; esac
    has_wgpu=OFF limit=9100000
    case $("$python" -m zipfile -l "$wheel") in *wgpu_native-release*) has_wgpu=ON limit=12600000 ;; esac
    [ "$has_wgpu" = "$2" ] || fail "$wheel: its contents do not match ST_BUNDLE_WGPU=$2"
    bytes=$(wc -c <"$wheel")
    [ "$bytes" -lt "$limit" ] || fail "$wheel has $bytes bytes; the limit is $limit"
    cp "$wheel" "$work/dist/"
    say "$(basename "$wheel"): $bytes bytes"
}

for target in "$@"; do
    case $target in
    linux-x86_64) zig_target=x86_64-linux-gnu.2.17 platform=manylinux_2_28_x86_64 ;;
    linux-aarch64) zig_target=aarch64-linux-gnu.2.17 platform=manylinux_2_28_aarch64 ;;
    macos-x86_64) zig_target=x86_64-macos.11.0 platform=macosx_11_0_x86_64 ;;
    macos-arm64) zig_target=aarch64-macos.11.0 platform=macosx_11_0_arm64 ;;
    windows-x86_64) zig_target=x86_64-windows-gnu platform=win_amd64 ;;
    *) fail "$target: no such target; see the first lines of this file" ;;
    esac
    prepare "$platform"
    build_wheel "$platform" ON
    case $target in linux-*) build_wheel "manylinux_2_17_${target#linux-}" OFF ;; esac
done
