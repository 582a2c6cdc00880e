#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# test.sh - installs what is missing, builds the CMake presets, runs their CTest suites and sums the results.
set -u
cd "$(dirname "$0")" || exit 1
quick_parts="structure released unit kernel property cli python wgpu gpu-sim"
ci_parts="scaling dask lint syntax nvrtc asan web"
package_parts="bare newest examples mpi models package r docs minimal"
other_parts="compilers isa swiftshader firefox openmpi spark r-checks windows macos tsan fuzz arm selection avx512 coverage"

usage() {
    cat <<EOF
usage: sh ./test.sh [quick | medium | ci | all | PART...]
  quick    the default; builds for this machine's CPU, and runs the short tests of: $quick_parts
  medium   also their slower tests, for all instruction sets
  ci       more cases of these, against PyTorch and other libraries (a 6 GB download), and: $ci_parts
  all      every case of these, and: $package_parts
           $other_parts
  PART...  every case of the named parts
The last line is "N passed, N failed, N skipped". ST_TEST_SEED=N repeats a run's random cases. See docs/internals/testing.md.
EOF
    exit "$1"
}
give_up() {
    printf '%s\n0 passed, 1 failed, 0 skipped\n' "$1"
    exit 1
}
wanted() { # whether any of the arguments is a part of this run
    for name in "$@"; do case " $parts " in *" $name "*) return 0 ;; esac; done
    return 1
}

parts="$quick_parts $ci_parts $package_parts $other_parts"
ST_TEST_QUICK=0
case ${*:-quick} in
-h | --help) usage 0 ;;
quick) parts='' labels=quick ST_TEST_LONG=0 ST_TEST_QUICK=1 ;;
medium) parts='' labels=medium ST_TEST_LONG=0 ;;
ci) parts="$quick_parts $ci_parts" labels=ci ST_TEST_LONG=0 ;;
all) labels='.*' ;;
*)
    for part in "$@"; do wanted "$part" || { echo "test.sh: no part is named \"$part\"" && usage 2; } >&2; done
    parts=$* labels=$(echo "$*" | tr ' ' '|')
    ;;
esac
if wanted structure released cli python wgpu gpu-sim examples mpi dask spark models web docs lint nvrtc asan; then parts="$parts peers"; fi
dependencies=$parts
# Of `web`, `ci` has only the C tests in WebAssembly, which need no browser.
if wanted web && [ "$labels" != ci ]; then dependencies="$dependencies chromium"; fi

# The variables that tests do not inherit also affect pip, the build and nproc. The progress display needs TERM.
# shellcheck disable=SC2046 # a list of words
unset PYTHONPATH $(sh tools/variables_to_clear.sh | grep -vx TERM)
# shellcheck disable=SC2086 # a list of words
sh tools/install_deps.sh $dependencies || give_up "The packages that the tests need could not be installed."
ST_PYTHON=$(sh tools/get_test_python.sh) || give_up "The Python environment of the tests could not be made."
. tools/cache.sh
. tools/progress.sh
. tools/build_tools.sh
use_build_tools
export ST_PYTHON ST_TEST_LONG ST_TEST_QUICK ST_TEST_SEED="${ST_TEST_SEED:-$(($(date +%s) % 1000000000))}"
peers=
if wanted peers; then peers=$(sh tools/get_python_peers.sh) || give_up "tests/requirements.txt could not be installed."; fi
newest=
if wanted newest; then newest=$(sh tools/get_newest_python.sh) || give_up "tests/requirements-newest.txt could not be installed."; fi
if wanted windows; then PATH=$(sh tools/get_naga.sh):$PATH || give_up "naga could not be installed."; fi
gcc_folder=
if wanted asan tsan avx512 coverage && ${CC:-cc} --version | grep -q clang; then # they use GCC's runtimes, intrinsics or gcov
    gcc_folder=$(sh tools/get_gcc.sh 16) || give_up "The parts asan, tsan, avx512 and coverage need GCC 16, or micromamba to install it."
fi
mkdir -p build
sh tools/get_wgpu.sh "$ST_CACHE/wgpu" >/dev/null && { diff -r "$ST_CACHE/wgpu" build/wgpu >/dev/null 2>&1 || cp -R "$ST_CACHE/wgpu" build/; }
with_python=$("$ST_PYTHON" -c 'import os, sysconfig; print(os.path.isfile(sysconfig.get_path("include") + "/Python.h"))')
jobs=$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
echo "ST_TEST_SEED=$ST_TEST_SEED, $jobs jobs, Python: ${peers:-$ST_PYTHON}"

# run PRESET OPTION...: builds and tests one preset. Logs and JUnit files go to build/PRESET/junit.
reports=
run() {
    preset=$1 out=$PWD/build/$1/junit reports="$reports build/$1/junit"
    shift
    rm -rf "$out" && mkdir -p "$out"
    echo "$preset: building"
    {
        cmake --preset "$preset" "-DCMAKE_C_COMPILER_LAUNCHER=$(command -v ccache)" "-DST_TEST_PYTHON=$ST_PYTHON" "$@" &&
            cmake --build --preset "$preset" -j "$jobs" ${target:+--target "$target"} && touch "$out/built"
        times >"$out/build.cpu"
    } 2>&1 | tee "$out/build.log" | report_progress "$preset: built"
    [ -f "$out/built" ] || return
    echo "$preset: testing"
    set -- --test-dir "build/$preset" -L "^($labels)\$"
    ctest "$@" --show-only=json-v1 >"$out/plan.json"
    # One more job than cores, because many tests wait for a timer or for another process.
    set -- "$@" -j "$((jobs + 1))" --no-label-summary --output-log "$out/ctest.log" --output-junit "$out/ctest.xml" \
        --test-output-size-passed 2000000 --test-output-size-failed 2000000
    if [ -t 1 ]; then ctest "$@" --progress; else ctest "$@" | report_progress "$preset: ran"; fi </dev/null 2>/dev/null
}
strict=-DST_WARNINGS_AS_ERRORS=ON # not with GCC's sanitizers, which cause false warnings
[ -n "$parts" ] || strict=-DST_WARNINGS_AS_ERRORS=OFF # as in quickstart.sh, whose files need not be compiled again
isas=all target=
if [ "$labels" = quick ]; then
    target=quick_tests
    # The portable kernels are the tests' reference. An earlier build for all instruction sets stays as it is.
    grep -qsx 'ST_ISAS:.*=all' build/release/CMakeCache.txt || isas=portable,native
fi
# shellcheck disable=SC2046 # a list of words
if [ -z "$parts" ] || wanted $(echo "$parts" | sed -E 's/peers|asan|tsan|fuzz|arm|selection|minimal|avx512|coverage//g'); then
    run release $strict "-DST_ISAS=$isas" -DST_BUILD_EXAMPLES=ON \
        "-DST_FETCH_WGPU=$([ -f build/wgpu/VERSION ] && echo ON)" "-DST_TEST_PEERS=$peers" \
        "-DST_BUILD_BENCH_PEERS=${peers:+ON}" "-DST_BUILD_PYTHON=$with_python" "-DPython_EXECUTABLE=$ST_PYTHON" "-DST_TEST_NEWEST=$newest"
fi
if wanted fuzz; then run fuzz $strict; fi
if wanted arm; then run aarch64 $strict; fi
if wanted selection; then run selection $strict -DST_MPI=OFF; fi
if wanted minimal; then run minimal $strict; fi
[ -z "$gcc_folder" ] || export PATH="$gcc_folder:$PATH" CC="$gcc_folder/cc"
[ "$labels" != ci ] || target=ci_tests isas=portable,native
if wanted asan; then
    run asan -DST_MPI=OFF "-DST_ISAS=$isas" "-DST_TEST_PEERS=$peers" "-DST_BUILD_PYTHON=$with_python" "-DPython_EXECUTABLE=$ST_PYTHON"
fi
if wanted tsan; then run tsan -DST_MPI=OFF; fi
if wanted avx512 && [ "$(uname -m)" = x86_64 ]; then run avx512 -DST_MPI=OFF; fi
if wanted coverage; then
    run coverage -DST_MPI=OFF
    cat build/coverage/junit/coverage.txt 2>/dev/null
fi
# shellcheck disable=SC2086 # a list of words
exec "$ST_PYTHON" tools/summarize_tests.py --list build/test_cases.txt --skips build/test_skips.txt --costs build/test_costs.txt $reports
