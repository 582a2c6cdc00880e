# shellcheck shell=sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# setup.sh - sourced from the repository root by compare.sh and update_pages.sh: installs the peers and builds the benchmarks.
. tools/packages.sh
. tools/cache.sh
highway_version=1.4.0
python_version=3.14 # ONNX Runtime, scikit-image and four more peers have no release for 3.15
venv=$PWD/build/bench/venv

# Debian 12's Highway has no partial sort, which would flatter SpiralTorch, so conda-forge's is preferred.
install_highway() {
    highway=$ST_CACHE/libhwy-$highway_version
    if [ -f "$highway/lib/pkgconfig/libhwy-contrib.pc" ] ||
        { command -v micromamba >/dev/null && micromamba create -q -y -p "$highway" -c conda-forge "libhwy=$highway_version"; }; then
        export PKG_CONFIG_PATH="$highway/lib/pkgconfig${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}"
    else
        need_packages libhwy-dev || echo "Without Highway: vqsort will be missing."
    fi
}

# install_python_peers REGEX: installs NumPy, PyTorch, Matplotlib, and the matching lines of peers/requirements.txt.
install_python_peers() {
    uv=$(sh tools/get_uv.sh) || return
    if [ ! -x "$venv/bin/python$python_version" ]; then
        interpreter=$(sh tools/get_interpreter.sh "$python_version") && "$uv" venv -q --clear --python "$interpreter" "$venv" || return
    fi
    sed 's/ *#.*//' bench/peers/requirements.txt | grep -E -e '^(numpy|torch|matplotlib)=' -e "$1" | while read -r package; do
        grep -qsxF "$package" "$venv/installed" && continue
        echo "Installing $package into $venv"
        case $package in
        numbagg=*) option=--target=$venv/numbagg ;; # Numba needs an older NumPy, which the other benchmarks must not get
        *) option=--constraints=bench/peers/requirements.txt ;;
        esac
        # One at a time, so that an unavailable peer does not block the others.
        if UV_HTTP_TIMEOUT=${UV_HTTP_TIMEOUT:-300} "$uv" pip install -q --compile-bytecode --python "$venv/bin/python" \
            "$option" "$package" </dev/null; then
            echo "$package" >>"$venv/installed"
        else
            echo "$package could not be installed, and will be missing."
        fi
    done
}

# build_benchmarks [TARGET...]: the options and the depth of the directory match test.sh's, so ccache reuses its objects.
build_benchmarks() {
    sh tools/get_wgpu.sh "$ST_CACHE/wgpu" >/dev/null &&
        { diff -r "$ST_CACHE/wgpu" build/wgpu >/dev/null 2>&1 || cp -R "$ST_CACHE/wgpu" build/; }
    echo "Building in $ST_BUILD"
    if ! { cmake --preset release -B "$ST_BUILD" "-DCMAKE_C_COMPILER_LAUNCHER=$(command -v ccache)" -DST_BUILD_TESTS=OFF \
        -DST_BUILD_EXAMPLES=ON -DST_BUILD_BENCH_PEERS=ON -DST_BUILD_PYTHON=ON "-DPython_EXECUTABLE=${ST_PYTHON:-/usr/bin/python3}" \
        "-DST_FETCH_WGPU=$([ -f build/wgpu/VERSION ] && echo ON)" -U '*HIGHWAY*' &&
        cmake --build "$ST_BUILD" ${1:+--target} "$@"; } >build/bench/build.log 2>&1; then
        tail -n 30 build/bench/build.log
        echo "The build failed; see build/bench/build.log."
        return 1
    fi
}

# set_up_benchmarks REGEX [TARGET...]: installs and builds, and exports the environment that bench/README.md describes.
set_up_benchmarks() {
    export ST_BUILD="$PWD/build/bench-release" ST_BENCH_DATA="${ST_BENCH_DATA:-$ST_CACHE/bench-data}"
    mkdir -p build/bench "$ST_BENCH_DATA" || return
    . tools/build_tools.sh
    need_build_tools && need_packages g++ pkgconf python3 python3-dev python3-pip python3-venv ccache || return
    install_highway
    install_python_peers "$1" || return
    shift
    build_benchmarks "$@" || return
    export PATH="$venv/bin:$ST_BUILD:$ST_BUILD/examples:$PATH" PYTHONPATH="$ST_BUILD/python" HF_HOME="${HF_HOME:-$ST_CACHE/huggingface}"
    # A shell splits this into words, so the paths are quoted.
    export ST_BENCH_WORKER="'$venv/bin/python' '$PWD/bench/peers/worker.py' --native '$ST_BUILD/libspiraltorch_bench_peers.so'"
    unset OPENBLAS_CORETYPE OPENBLAS_L2_SIZE # overrides for an old OpenBLAS slow a current one
}
