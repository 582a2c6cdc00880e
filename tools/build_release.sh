#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build_release.sh [STEP...] - builds the files of a release, and sorts them by destination in build/dist. It uploads nothing.
# The steps are: wheels npm r bundle collect (default: all). One part alone is built and collected by the step `common` (npm, r and bundle),
# or by the name of a target of build_wheels.sh. ST_RELEASE_TAG, if set, must name the project's version.
set -eu
cd "$(dirname "$0")/.."
version=$(sed -n 's/^project(spiraltorch VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
bundle=spiraltorch-bundle-$version
targets="linux-x86_64 linux-aarch64 macos-x86_64 macos-arm64 windows-x86_64"
export ST_TEST_SEED="${ST_TEST_SEED:-1}"

fail() {
    echo "build_release.sh: $*" >&2
    exit 1
}

pack_bundle() {
    rm -rf "build/$bundle"
    python3 tools/make_bundle.py "build/$bundle"
    tar -C build --sort=name --owner=0 --group=0 --numeric-owner "--mtime=@$(git log -1 --format=%ct)" -czf "build/$bundle.tar.gz" "$bundle"
}

stage_wheels() { # PLATFORM...
    for platform in "$@"; do cp "$wheels/spiraltorch_c-$version-cp311-abi3-$platform.whl" "$staged/pypi"; done
}

# collect PART...: each file is named, so that a missing one stops the part's release, and one of another version stays out.
collect() {
    wheels=build/wheels/dist staged=build/dist.partial
    rm -rf build/dist "$staged"
    mkdir -p "$staged/pypi" "$staged/npm" "$staged/other"
    for part in "$@"; do
        case $part in
        linux-x86_64)
            stage_wheels manylinux_2_17_x86_64 manylinux_2_28_x86_64
            cp "$wheels/spiraltorch_c-$version.tar.gz" "$staged/pypi"
            ;;
        linux-aarch64) stage_wheels manylinux_2_17_aarch64 manylinux_2_28_aarch64 ;;
        macos-x86_64) stage_wheels macosx_11_0_x86_64 ;;
        macos-arm64) stage_wheels macosx_11_0_arm64 ;;
        windows-x86_64)
            stage_wheels win_amd64
            cp "$wheels/spiraltorch.exe" "$wheels/wgpu_native-release.dll" "$wheels/wgpu_licenses.txt" "$staged/other"
            ;;
        common)
            cp "build/web/spiraltorch-$version.tgz" "$staged/npm"
            cp "build/r/spiraltorch_$version.tar.gz" "build/$bundle.tar.gz" "$staged/other"
            ;;
        esac
    done
    mv "$staged" build/dist
    wc -c build/dist/*/*
}

[ "${ST_RELEASE_TAG:-v$version}" = "v$version" ] || fail "the tag is $ST_RELEASE_TAG, but CMakeLists.txt has the version $version"
[ $# -gt 0 ] || set -- wheels npm r bundle collect
# shellcheck disable=SC2086 # $targets is a list of words
for step in "$@"; do
    case $step in
    wheels) sh tools/build_wheels.sh $targets ;;
    npm) sh ./test.sh web ;;
    r)
        sh tools/install_deps.sh r
        sh tools/build_r_package.sh
        ;;
    bundle) pack_bundle ;;
    collect) collect common $targets ;;
    common)
        sh tools/build_release.sh npm r bundle
        collect common
        ;;
    linux-* | macos-* | windows-*)
        sh tools/build_wheels.sh "$step"
        collect "$step"
        ;;
    *) fail "no step is named \"$step\"; use wheels, npm, r, bundle, collect, common, or one of: $targets" ;;
    esac
done
