#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build.sh simd|scalar PROGRAM... - links C tests against the objects of the npm package, into build/wasm-tests/simd or scalar.
# A PROGRAM is a file such as tests/kernel/test_one_rank.c, or rank_check. run.mjs runs the results.
set -eu
cd "$(dirname "$0")/../.."
. tools/web_sources.sh

case ${1-} in
simd) features="$simd $alone" definitions=-DST_BROWSER extra="web/src/fourier.c $search $rolling" ;; # spiraltorch-all, without Jansson
scalar) features=$alone definitions="-DST_BROWSER -DST_SMALL" extra= ;;                               # spiraltorch-plain
*) echo "usage: tests/wasm/build.sh simd|scalar PROGRAM..." >&2 && exit 2 ;;
esac
out=$here/build/wasm-tests/$1
shift
mkdir -p "$out"
copy_sources tests/kernel tests/property tests/support tests/unit tests/wasm

# shellcheck disable=SC2046 # a list of words
run_zig build-lib "-femit-bin=$out/library.a" $(library_arguments "$features" "$definitions" "$extra")

test_flags="-std=gnu23 -O1 -g0 -w -ffp-contract=off $features -D_GNU_SOURCE= -D_WASI_EMULATED_SIGNAL
    -include tests/wasm/include/adapter.h -I tests/wasm/include -I tests/support"
# The other helpers need files, sockets or a GPU.
helpers=$(printf 'tests/support/%s.c\n' allocation_sweep arranged_rows decision default_seed dirty_host expected_ranks failing_host \
    guard_pages random_elements random_table)
# shellcheck disable=SC2086 # a list of words
run_zig build-lib "-femit-bin=$out/support.a" -cflags $test_flags -- $helpers tests/wasm/*.c

for program in "$@"; do
    sources=$program
    [ "$program" != rank_check ] || sources=$(find tests/property -name '*.c' ! -name 'test_*' ! -name 'chooser_*')
    # A function that the package lacks becomes an import, and skips the test that calls it. Tests keep large arrays on the stack.
    # shellcheck disable=SC2086 # a list of words
    run_zig build-exe "-femit-bin=$out/$(basename "$program" .c).wasm" --import-symbols --stack 8388608 \
        -cflags $test_flags -- $sources "$out/support.a" "$out/library.a"
done
