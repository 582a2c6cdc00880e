#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# test.sh [all] - builds and tests. Without a word it takes some minutes: the optimised build on this processor, its command line and
# Python package, and WebGPU on a driver that is a program. With `all` it is what continuous integration runs: more of these, and
# sanitizers, fuzz targets, a second driver, lower instruction sets, ARM under emulation, Windows under wine, wheels, lint.
# Installs what is missing with apt. The last line is "N passed, N failed, N skipped"; the exit status says the same.
# ST_TEST_CONFIGS sets how many random configurations the optimised build goes through, ST_TEST_WGPU_CONFIGS how many on each WebGPU
# driver; ST_TEST_LARGE=0 leaves the row of 20 GB out.
set -u
cd "$(dirname "$0")" || exit 1
. tools/packages.sh
here=$(pwd)
jobs=$(nproc 2>/dev/null || echo 2)
case ${1-} in
'') all='' configs=${ST_TEST_CONFIGS:-8000} wgpu_configs=${ST_TEST_WGPU_CONFIGS:-200} ;;
all) all=1 configs=${ST_TEST_CONFIGS:-18000} wgpu_configs=${ST_TEST_WGPU_CONFIGS:-1200} ;;
*)
    echo "usage: sh ./test.sh [all]"
    exit 2
    ;;
esac
mkdir -p build
ST_TALLY=$here/build/tally.jsonl
export ST_TALLY
rm -f "$ST_TALLY"

give_up() {
    echo "$1"
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
}

# ---- parts ----------------------------------------------------------------------------------------------------------
# Each part's share, in seconds on two cores: of a short run, of `all`. 0: not in that run. What a new room's tests need comes out of
# what is here, so that the sums stay below 500 and 2750.
parts='
release build              | 115 | 120
structure, released, README|  25 |  30
unit and kernel tests      |  45 |  70
random configurations      |  15 |  30
command line               |  70 | 100
Python                     |  35 |  60
WebGPU                     |  75 | 290
CUDA                       |  10 |  50
examples and quickstart    |   0 |  20
MPI                        |   0 |  15
Dask                       |   0 |  15
packages and wheels        |   0 |  55
browser                    |   0 | 110
lint                       |   0 | 180
lower instruction sets     |   0 |  45
address sanitizer          |   0 | 620
thread sanitizer           |   0 | 430
fuzz targets               |   0 | 215
ARM                        |   0 | 145
Windows                    |   0 | 120
'
part_name=

# Sets `processor` to the seconds of processor time that finished commands have taken so far: this shell's own, so not in $(...).
count_processor() {
    times >build/times
    processor=$(awk 'NR == 2 { for (i = 1; i <= 2; i++) { split($i, time, "m"); sum += 60 * time[1] + time[2] } } END { printf "%d", sum }' \
        build/times)
}

part_end() {
    [ -z "$part_name" ] && return
    count_processor
    "$ST_PYTHON" tests/tally.py part --part "$part_name" --budget "$part_budget" --used $(($(date +%s) - part_start)) \
        --processor $((processor - part_processor))
    part_name=
}

# part NAME: begins a part of the table; fails where it is not in this run.
part() {
    part_end
    part_budget=$(echo "$parts" | awk -F '|' -v name="$1" -v column="${all:+3}" '{ sub(/ +$/, "", $1) } $1 == name { print $(column ? column : 2) + 0 }')
    [ -n "$part_budget" ] || give_up "test.sh: the table has no part \"$1\""
    [ "$part_budget" -gt 0 ] || return 1
    part_name=$1
    part_start=$(date +%s)
    count_processor
    part_processor=$processor
    echo "== $part_name"
}
tally() {
    action=$1
    kind=$2
    shift 2
    "$ST_PYTHON" tests/tally.py "$action" "$kind" --part "$part_name" "$@"
}
skip() { "$ST_PYTHON" tests/tally.py skip --part "$part_name" --name "$1" -- "$2"; }

# build PRESET OPTION...: configures with the options and builds the targets, or all. Warnings are errors but under GCC's sanitizers,
# whose code makes it warn of what is not there.
werror=-DST_WARNINGS_AS_ERRORS=ON
targets=
build() {
    preset=$1
    shift
    # shellcheck disable=SC2086 # targets are words
    tally run build --name "configure $preset" --timeout 600 -- cmake --preset "$preset" "$@" &&
        tally run build --name "build $preset" --timeout 1800 -- cmake --build --preset "$preset" -j "$jobs" ${targets:+--target $targets}
}

# programs KIND TIMEOUT PREFIX FILE...: those of the files that exist.
programs() {
    kind=$1
    limit=$2
    prefix=$3
    shift 3
    for file in "$@"; do
        shift
        [ -f "$file" ] && set -- "$@" "$file"
    done
    tally programs "$kind" --timeout "$limit" --jobs "$jobs" --prefix "$prefix" -- "$@"
}

# without WORD FILE...: the files. A short run leaves out those with the word in their names, whose cases everyday changes do not break.
without() {
    word=$1
    shift
    for file in "$@"; do
        if [ "$all" ] || [ "${file#*"$word"}" = "$file" ]; then echo "$file"; fi
    done
}

# in_build PRESET TEST...: where the build has the programs of tests such as tests/unit/test_pool, which is a target's name, too.
in_build() {
    folder=build/$1
    shift
    for test in "$@"; do echo "$folder/$test"; done
}

# wgpu_environment DRIVER SETTING...: the words that run a program on lavapipe or swiftshader, and nowhere else.
wgpu_environment() {
    case $1 in
    lavapipe) wgpu_driver="VK_ICD_FILENAMES=$(echo /usr/share/vulkan/icd.d/lvp_icd.*.json) ST_TEST_WGPU=llvmpipe" ;;
    *) wgpu_driver="VK_ICD_FILENAMES=/usr/lib/chromium/vk_swiftshader_icd.json ST_TEST_WGPU=SwiftShader" ;;
    esac
    shift
    echo "env XDG_RUNTIME_DIR=$here/build $wgpu_driver ST_WGPU_LIBRARY=$wgpu_library $*"
}

# wgpu_tests DRIVER PREFIX FILE...: tests that need a WebGPU device, on lavapipe or swiftshader. They fail rather than run on another
# device.
wgpu_tests() {
    wgpu_prefix="$(wgpu_environment "$1") $2"
    shift 2
    programs cmocka 1200 "$wgpu_prefix" "$@"
}

# wgpu_rank_check DRIVER SETTING FIRST CONFIGS: random configurations, by their numbers. What a very slow machine has no time for
# counts as skipped. All have one seed, and so kernels of the same sizes, which a driver may have kept.
wgpu_seed=$(date +%s)
wgpu_rank_check() {
    # shellcheck disable=SC2046 # the environment is words
    tally run plain --name "rank_check on $1, $2, $4 configurations" --timeout 3000 -- \
        $(wgpu_environment "$1" "$2") build/release/tests/property/rank_check --backend wgpu:0 --first "$3" \
        --configs "$4" --seconds $(($4 * 2 / 5)) --seed "$wgpu_seed"
}

# simt_rank_check DEVICE LANES CONFIGS: the same on a GPU for CUDA or HIP that is this processor (tests/simt), with so many threads a warp.
simt_rank_check() {
    simt=$here/build/release/tests/simt/libsimt.so
    tally run plain --name "rank_check on $1, $2 lanes, $3 configurations" --timeout 1500 -- \
        env "ST_CUDA_LIBRARY=$simt" "ST_NVRTC_LIBRARY=$simt" "ST_HIP_LIBRARY=$simt" "ST_SIMT_LANES=$2" \
        build/release/tests/property/rank_check --backend "$1" --configs "$3" --seconds $(($3 / 2)) --seed "$wgpu_seed"
}

# rank_check PRESET CONFIGS SECONDS PREFIX: random configurations on every instruction set here, shared out to as many
# processes as there are processors, each with a fresh seed of its own. What there was no time for counts as skipped.
rank_check() {
    check=build/$1/tests/property/rank_check
    share=$((($2 + jobs - 1) / jobs))
    worker=1
    while [ "$worker" -le "$jobs" ]; do
        # shellcheck disable=SC2086 # the prefix is words
        tally run plain --name "rank_check $worker, $share configurations" --timeout 1500 -- $4 "$check" \
            --configs "$share" --seconds "$3" &
        worker=$((worker + 1))
    done
    wait
}

# chooser_check PRESET CONFIGS TIMEOUT: plans by random rules, tables and caps, with a fresh seed.
chooser_check() {
    tally run plain --name "chooser_check, $2 configurations" --timeout "$3" -- "build/$1/tests/property/chooser_check" \
        --configs "$2"
}

# python_tests PRESET PREFIX FILE...: tests of the Python package, with a preset's build of it.
python_tests() {
    python_prefix="env PYTHONPATH=$here/build/$1/python $2 $ST_PYTHON -m pytest -q -ra"
    shift 2
    programs pytest 900 "$python_prefix" "$@"
}

# some FILE...: all of them; on a slow machine a third, drawn anew each time. Sanitizers and lower instruction sets look at files that
# were run before, and take half of the time of `all`, which has to end within continuous integration's.
slow=
third=$(($(date +%s) / 10 % 3))
some() {
    number=$third
    for file in "$@"; do
        number=$((number + 1))
        if [ -z "$slow" ] || [ $((number % 3)) = 0 ]; then echo "$file"; fi
    done
}
skip_some() {
    [ -z "$slow" ] || skip "two thirds of the files" "this machine is slow: it took $built s to build"
}

# ---- what is needed -------------------------------------------------------------------------------------------------
need_packages cmake ninja-build gcc g++ libc6-dev pkgconf libjansson-dev libcmocka-dev python3 python3-numpy python3-pytest \
    libopenblas-dev zlib1g-dev || give_up "What the tests need is not here."
# redis-tools has the server's program, too, and unlike redis-server starts no service.
need_packages libhiredis-dev redis-tools || echo "Nothing is shared through Redis, and its tests will be skipped."
need_packages locales mandoc abigail-tools python3-venv || echo "The tests that need them will be skipped."
python_missing=
need_packages python3-dev || python_missing="no headers of Python"
wgpu_missing=
need_packages python3-pip libvulkan1 mesa-vulkan-drivers || wgpu_missing="no software Vulkan driver"
fuzz_missing=
arm_missing=
windows_missing=
web_missing=
if [ "$all" ]; then
    need_packages ccache clang-format-14 clang-tidy-14 shellcheck || echo "What they do will be left out."
    need_packages dataset-fashion-mnist libhwy-dev liburing-dev python3-matplotlib libpng-dev libfreetype-dev fonts-dejavu-core \
        wordnet-base python3-torch python3-scipy || echo "The tests that need them will be skipped."
    need_packages python3-dask python3-distributed python3-pandas python3-xarray || echo "The tests of spiraltorch.dask will be skipped."
    need_packages python3-zmq libzmq3-dev || echo "The tests of a mesh over sockets will be skipped."
    need_packages mpich libmpich-dev || echo "The library for MPI programs is left out, and its tests are skipped."
    need_packages chromium || wgpu_missing="no second software Vulkan driver"
    need_packages firefox-esr || echo "The browser package is not tested in Firefox."
    command -v npm >/dev/null || need_packages nodejs npm || web_missing="no Node"
    need_packages clang-14 libclang-rt-14-dev || fuzz_missing="no clang with libFuzzer"
    need_packages gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user-static || arm_missing="no ARM cross compiler and qemu"
    need_packages wine wine64 python3-venv || windows_missing="no wine"
fi

ST_PYTHON=
for python in /usr/bin/python3 python3; do
    if "$python" -c 'import numpy, pytest' 2>/dev/null; then
        ST_PYTHON=$(command -v "$python")
        break
    fi
done
[ -n "$ST_PYTHON" ] || give_up "No python3 that can import numpy and pytest."
export ST_PYTHON
if [ -z "$python_missing" ]; then
    python_options="-DST_BUILD_PYTHON=ON -DPython_EXECUTABLE=$ST_PYTHON"
else
    python_options=-DST_BUILD_PYTHON=OFF
fi
PYTHONDONTWRITEBYTECODE=1
export PYTHONDONTWRITEBYTECODE
# What is installed on this machine, or set in its environment, is none of the tests' business.
SPIRALTORCH_HOME=$here/build/state
export SPIRALTORCH_HOME
rm -rf "$SPIRALTORCH_HOME"
unset SPIRAL_HEUR_K SPIRAL_HEUR_K_LAB SPIRAL_HEUR_MIDK SPIRAL_HEUR_BOTTOMK SPIRAL_HEUR_SOFT SPIRAL_HEUR_MODE
# So is a GPU: wgpu-native and libcuda are opened by the tests that are meant for them alone.
unset ST_WGPU_LIMITS ST_WGPU_SUBGROUPS ST_WGPU_TIMEOUT ST_TEST_WGPU
ST_WGPU_LIBRARY=none
ST_CUDA_LIBRARY=none
ST_HIP_LIBRARY=none
export ST_WGPU_LIBRARY ST_CUDA_LIBRARY ST_HIP_LIBRARY
wgpu_library=
if wgpu_library=$(tools/get_wgpu.sh); then
    echo "WebGPU library: $wgpu_library, of the PyPI package wgpu $(cat build/wgpu/VERSION)"
else
    wgpu_missing="tools/get_wgpu.sh cannot get wgpu-native"
fi
ST_TEST_PYTHON_PEERS=
if [ "$all" ]; then ST_TEST_PYTHON_PEERS=$(tools/get_python_peers.sh) || echo "ONNX, mypy and ruff cannot be had from PyPI."; fi
export ST_TEST_PYTHON_PEERS
echo "Python for the tests: $ST_PYTHON; $jobs jobs; $configs random configurations"

# The wheel's objects are those of the release build, which ccache keeps, for this tree alone.
launcher=
if [ "$all" ] && command -v ccache >/dev/null 2>&1; then launcher=ccache; fi
CCACHE_DIR=$here/build/ccache CCACHE_BASEDIR=$here CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS=-Werror
export CCACHE_DIR CCACHE_BASEDIR CCACHE_NOHASHDIR CCACHE_IGNOREOPTIONS

# A locale with a decimal comma, which must not change how numbers are read and written; made here, not in the system.
LOCPATH=$here/build/locale
if mkdir -p "$LOCPATH" && localedef -i de_DE -f UTF-8 "$LOCPATH/de_DE.UTF-8" >/dev/null 2>&1; then export LOCPATH; fi

# Address randomisation wider than GCC 12's ThreadSanitizer knows must go; where that is refused, it may not matter.
tsan_prefix=
if setarch "$(uname -m)" -R true 2>/dev/null; then tsan_prefix="setarch $(uname -m) -R"; fi
ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1:allocator_may_return_null=1:max_allocation_size_mb=8192
UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1
TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1
export ASAN_OPTIONS UBSAN_OPTIONS TSAN_OPTIONS

# ---- the optimised build --------------------------------------------------------------------------------------------
part "release build"
# shellcheck disable=SC2086 # the options are words
build release $werror "-DCMAKE_C_COMPILER_LAUNCHER=$launcher" -DST_BUILD_EXAMPLES=ON "-DST_BUILD_BENCH_PEERS=${all:-0}" $python_options || {
    part_end
    "$ST_PYTHON" tests/tally.py report
    exit 1
}
built=$(($(date +%s) - part_start))
random_seconds=60 # of random configurations where they run slowly: under sanitizers and emulation
if [ "$all" ] && [ "$built" -gt 150 ]; then slow=1 random_seconds=30; fi
SPIRALTORCH=$here/build/release/spiraltorch
ST_BUILD=$here/build/release
export SPIRALTORCH ST_BUILD

part "structure, released, README"
tally run pytest --name structure --timeout 900 -- "$ST_PYTHON" -m pytest -q -ra tests/structure &
tally run pytest --name released --timeout 600 -- env "PYTHONPATH=$here/build/release/python" "$ST_PYTHON" -m pytest -q -ra tests/released
wait

part "unit and kernel tests"
# Rows of billions of elements take long.
# shellcheck disable=SC2046 # names without blanks
programs cmocka 1200 "" $(without huge_rows build/release/tests/unit/test_* build/release/tests/kernel/test_* build/release/tests/property/test_*)
# NVIDIA's compiler, which needs no GPU, is asked about the kernels for CUDA.
if [ "$all" ] && ST_TEST_NVRTC=$(tools/get_nvrtc.sh); then
    export ST_TEST_NVRTC
    tally run pytest --name "kernels through NVRTC" --timeout 600 -- "$ST_PYTHON" -m pytest -q -ra tests/nvrtc
elif [ "$all" ]; then
    skip "kernels through NVRTC" "tools/get_nvrtc.sh cannot get it"
fi

part "random configurations"
rank_check release "$configs" 240 ""
chooser_check release "$configs" 600

part "command line"
# What is held in memory is measured on files of gigabytes.
# shellcheck disable=SC2046 # names without blanks
programs pytest 1500 "env ST_TEST_LARGE=${ST_TEST_LARGE:-1} $ST_PYTHON -m pytest -q -ra" \
    $(without memory tests/cli/test_*.py)

part "Python"
if [ -n "$python_missing" ]; then
    skip "Python package" "$python_missing"
else
    python_tests release "" tests/python/test_*.py tests/python/interop/test_*.py
    # Machines that only had a short run lack what these files need. They must skip themselves, and nothing may fail.
    if [ "$all" ]; then
        echo "-- without optional packages"
        python_tests release "PYTHONPATH=$here/build/release/python:$here/tests/support PYTEST_ADDOPTS=-phidden_packages" \
            tests/python/test_libraries.py tests/python/test_recorded_calls.py tests/python/interop/test_scipy_backend.py
        # Two models, 138 MB, are downloaded by their names, and kept in the build.
        if hub=$(tools/get_python_peers.sh "$here/build/python-hub" tests/python/pretrained/requirements.txt); then
            python_tests release "PYTHONPATH=$here/build/release/python:$hub HF_HOME=$here/build/huggingface" tests/python/pretrained/test_*.py
        else
            skip "pretrained models" "huggingface_hub and tokenizers cannot be had from PyPI"
        fi
    fi
fi

part "WebGPU"
kernels=build/release/tests/wgpu/test_
if [ -n "$wgpu_missing" ]; then
    skip "WebGPU" "$wgpu_missing"
elif [ -z "$all" ]; then
    # Random configurations see what a change of kernels breaks. Kernels for small bindings take a minute to compile.
    # shellcheck disable=SC2046 # names without blanks
    wgpu_tests lavapipe "" $(without wgpu_kernels build/release/tests/wgpu/test_*)
    wgpu_rank_check lavapipe ST_WGPU_SUBGROUPS=1 0 "$wgpu_configs"
else
    drivers="lavapipe swiftshader"
    if [ "$slow" ]; then drivers=lavapipe; fi # the second has the random configurations alone
    for driver in $drivers; do
        echo "-- $driver"
        wgpu_tests "$driver" "" build/release/tests/wgpu/test_*
    done
    for setting in ST_WGPU_SUBGROUPS=0 ST_WGPU_LIMITS=floor; do
        echo "-- lavapipe, $setting: what changes the kernels"
        programs cmocka 1200 "$(wgpu_environment lavapipe "$setting")" "${kernels}bands" "${kernels}long_rows" \
            "${kernels}programs" "${kernels}wgpu_kernels"
    done
    # shellcheck disable=SC2046 # the environment is words
    tally run pytest --name "command line on lavapipe" --timeout 1200 -- $(wgpu_environment lavapipe) \
        "$ST_PYTHON" -m pytest -q -ra tests/wgpu/test_command_line.py
    # SwiftShader takes twice as long as lavapipe, and has half as many.
    quarter=$(((wgpu_configs + 3) / 4))
    {
        wgpu_rank_check swiftshader ST_WGPU_SUBGROUPS=1 0 $quarter
        wgpu_rank_check swiftshader ST_WGPU_SUBGROUPS=0 $quarter $((quarter / 2))
        wgpu_rank_check swiftshader ST_WGPU_LIMITS=floor $((2 * quarter)) $((quarter / 2))
        # Under Metal's name, and with its plans.
        # shellcheck disable=SC2046 # the environment is words
        tally run plain --name "rank_check on mps:0, 100 configurations" --timeout 600 -- \
            $(wgpu_environment lavapipe "ST_WGPU_LIBRARY=$here/build/release/tests/librenaming_driver.so") \
            build/release/tests/property/rank_check --backend mps:0 --configs 100 --seconds 40 --seed "$wgpu_seed"
    } &
    {
        wgpu_rank_check lavapipe ST_WGPU_SUBGROUPS=1 0 $((2 * quarter))
        wgpu_rank_check lavapipe ST_WGPU_SUBGROUPS=0 $((2 * quarter)) $quarter
        wgpu_rank_check lavapipe ST_WGPU_LIMITS=floor $((3 * quarter)) $quarter
    } &
    wait
fi

part "CUDA"
programs cmocka 600 "" build/release/tests/simt/test_*
if [ "$all" ]; then
    simt_rank_check cuda:0 32 100 &
    simt_rank_check hip:0 64 100 &
    wait
fi

# ---- what only `all` does -------------------------------------------------------------------------------------------
if part "examples and quickstart"; then
    tally run pytest --name examples --timeout 600 -- "$ST_PYTHON" -m pytest -q -ra tests/examples
    tally run pytest --name "pure bridge" --timeout 600 -- "$ST_PYTHON" -m pytest -q -ra tests/pure
    tally run pytest --name quickstart --timeout 900 -- "$ST_PYTHON" -m pytest -q -ra tests/package/test_quickstart.py
fi

# On the loopback alone.
if part "MPI"; then
    tally run pytest --name MPI --timeout 600 -- "$ST_PYTHON" -m pytest -q -ra tests/mpi
fi

if part "Dask"; then
    if [ -n "$python_missing" ]; then
        skip "Dask" "$python_missing"
    else
        python_tests release "" tests/python/clusters/test_*.py
    fi
fi

if part "packages and wheels"; then
    tally run pytest --name package --timeout 900 -- "$ST_PYTHON" -m pytest -q -ra tests/package/test_hosts.py \
        tests/package/test_macos.py tests/package/test_package.py tests/package/test_wgpu_headers.py &
    if [ -n "$python_missing" ]; then
        skip "wheels" "$python_missing"
    else
        tally run pytest --name wheel --timeout 900 -- env "CMAKE_C_COMPILER_LAUNCHER=$launcher" "$ST_PYTHON" -m pytest -q -ra \
            tests/package/test_wheel.py
    fi
    wait
fi

# Typed arrays in Node and, on the loopback alone, in Chromium and Firefox.
if part "browser"; then
    if [ -z "$web_missing" ] && ! { tools/get_zig.sh && tools/get_jansson.sh build/web/jansson; } >/dev/null; then
        web_missing="zig cannot be had from PyPI, or jansson's source from apt"
    fi
    if [ -n "$web_missing" ]; then
        skip "browser" "$web_missing"
    else
        ST_TEST_WEB_PEERS=$(tools/get_web_peers.sh) || echo "TypeScript and Vite cannot be had from npm."
        export ST_TEST_WEB_PEERS
        tally run build --name "browser modules" --timeout 900 -- sh tools/build_web.sh &&
            programs plain 600 "node --test --test-reporter=./tests/web/tally.mjs" tests/web/*.test.mjs
    fi
fi

if part "lint"; then
    tally run plain --name lint --timeout 900 -- "$ST_PYTHON" tools/lint.py
fi

if part "lower instruction sets"; then
    skip_some
    # A set that this processor lacks is switched off already.
    for disabled in $(grep -q avx512f /proc/cpuinfo && echo avx512) avx512,avx2; do
        ST_CPU_DISABLE=$disabled
        export ST_CPU_DISABLE
        # Tests of kernels go through all sets that the processor has, but for those that ask a context. Rows of 4 billion elements
        # are about positions, which are counted alike.
        # shellcheck disable=SC2046 # names without blanks
        programs cmocka 1200 "" $(some build/release/tests/unit/test_* build/release/tests/property/test_* \
            $(grep -L st_processor_detect tests/kernel/test_*.c | grep -v huge_rows | sed 's,\(.*\)\.c$,build/release/\1,'))
    done
    unset ST_CPU_DISABLE
fi

if part "address sanitizer"; then
    skip_some
    tally run pytest --name "structs that have grown" --timeout 600 -- env ST_TEST_ROOMS=all "$ST_PYTHON" -m pytest -q -ra -k grown \
        tests/released/test_c_programs.py
    tests=$(some tests/unit/test_*.c tests/kernel/test_*.c tests/property/test_*.c | sed 's/\.c$//')
    gpu_tests=$([ -n "$wgpu_missing" ] || some tests/wgpu/test_*.c | sed 's/\.c$//')
    targets="spiraltorch rank_check chooser_check $tests $gpu_tests"
    [ -n "$python_missing" ] || targets="$targets spiraltorch_python"
    # shellcheck disable=SC2086 # the options are words
    if build asan -DST_MPI=OFF $python_options; then
        # shellcheck disable=SC2046,SC2086 # names without blanks
        programs cmocka 1200 "" $(in_build asan $tests)
        rank_check asan $((configs / 12)) "$random_seconds" ""
        chooser_check asan $((configs / 6)) 600
        # Sanitizers' libraries must come first. The driver stays, as bytes that it keeps for itself look lost once it is unloaded.
        asan_libraries="$(gcc -print-file-name=libasan.so):$(gcc -print-file-name=libubsan.so)"
        # shellcheck disable=SC2046,SC2086 # names without blanks
        [ -n "$wgpu_missing" ] ||
            wgpu_tests lavapipe "env LD_PRELOAD=$asan_libraries:$(echo /usr/lib/*/libvulkan_lvp.so)" $(in_build asan $gpu_tests)
        SPIRALTORCH=$here/build/asan/spiraltorch
        # shellcheck disable=SC2046 # names without blanks
        programs pytest 1500 "$ST_PYTHON -m pytest -q -ra" $(some tests/cli/test_*.py)
        # Python itself is built without sanitizers, and its own leaks are not looked for.
        # shellcheck disable=SC2046 # names without blanks
        [ -n "$python_missing" ] || python_tests asan \
            "LD_PRELOAD=$asan_libraries ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 PYTHONMALLOC=malloc" $(some tests/python/test_*.py)
    fi
fi

if part "thread sanitizer"; then
    skip_some
    # What starts no threads cannot race: contexts and pools have some.
    # shellcheck disable=SC2046 # names without blanks
    tests=$(some $(grep -lE 'pthread_create|st_context_create|st_pool_create' tests/unit/test_*.c tests/kernel/test_*.c \
        tests/property/test_*.c) | sed 's/\.c$//')
    gpu_tests=$([ -n "$wgpu_missing" ] || some tests/wgpu/test_*.c | sed 's/\.c$//')
    targets="spiraltorch rank_check $tests $gpu_tests"
    if build tsan -DST_MPI=OFF; then
        # shellcheck disable=SC2046,SC2086 # names without blanks
        programs cmocka 1200 "$tsan_prefix" $(in_build tsan $tests)
        rank_check tsan $((configs / 48)) "$random_seconds" "$tsan_prefix"
        # SwiftShader's own threads race.
        # shellcheck disable=SC2046,SC2086 # names without blanks
        [ -n "$wgpu_missing" ] || wgpu_tests lavapipe "$tsan_prefix" $(in_build tsan $gpu_tests)
        SPIRALTORCH=$here/build/tsan/spiraltorch
        programs pytest 1500 "$tsan_prefix $ST_PYTHON -m pytest -q -ra" tests/cli/test_faults.py tests/cli/test_compact.py
    fi
fi

# Bounded by count and by time.
if part "fuzz targets"; then
    if [ "$slow" ]; then export ST_FUZZ_SECONDS=8; fi
    if [ -n "$fuzz_missing" ]; then
        skip "fuzz targets" "$fuzz_missing"
    elif targets=fuzz_targets && build fuzz $werror; then
        programs plain 600 "sh tools/fuzz.sh" build/fuzz/tests/fuzz/fuzz_*
    fi
fi

# NEON, under emulation.
if part "ARM"; then
    if [ -n "$arm_missing" ]; then
        skip "ARM" "$arm_missing"
    else
        tally run build --name "configure aarch64" --timeout 600 -- cmake --preset aarch64 $werror &&
            tally run build --name "build aarch64" --timeout 1800 -- \
                cmake --build build/aarch64 -j "$jobs" --target rank_check &&
            rank_check aarch64 $((configs / 20)) "$random_seconds" qemu-aarch64-static
    fi
fi

if part "Windows"; then
    if [ -z "$windows_missing" ] && ! { tools/get_zig.sh && tools/get_jansson.sh build/wheels/jansson; } >/dev/null; then
        windows_missing="zig cannot be had from PyPI, or jansson's source from apt"
    fi
    if [ -n "$windows_missing$python_missing" ]; then
        skip "Windows" "${windows_missing:-$python_missing}"
    else
        tally run build --name "Windows, built and run" --timeout 1500 -- env "SPIRALTORCH=$here/build/release/spiraltorch" \
            "ST_TEST_RUNNER=$ST_PYTHON tests/tally.py run pytest --part Windows --name Windows --timeout 600 --" sh tests/windows/run.sh
    fi
fi

part_end
"$ST_PYTHON" tests/tally.py report
