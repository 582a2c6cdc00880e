# shellcheck shell=sh disable=SC2034 # the scripts that source this file use its variables
# SPDX-License-Identifier: AGPL-3.0-or-later
# web_sources.sh - sourced from the repository root: the sources and flags of the WebAssembly modules. build_web.sh links the package from
# them, and tests/wasm/build.sh the C tests, so that these test the code that browsers get.
here=$(pwd)
work=$here/build/web
zig=$(tools/get_zig.sh)
. tools/cache.sh
version=$(sed -n 's/^project(spiraltorch VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)

# zig caches objects by the absolute paths and timestamps of their sources. So all checkouts compile one copy, one at a time.
sources_copy=$work/sources
if command -v flock >/dev/null; then
    exec 9>"$ST_CACHE/web-sources.lock"
    flock 9
    sources_copy=$ST_CACHE/web-sources
fi

# Embed the WGSL kernels as st_wgsl.cmake does, but also without empty lines, and without the spaces that separate no two words or operators.
# Lines that start with @ keep theirs, because kernel_text.c reads its directives by them.
spaces='/^@/!{ s/ *([][,;:(){}]) */\1/g; s/([[:alnum:]_]) ([=<>+*/%&|^!])/\1\2/g; s/([=<>+*/%&|^]) ([[:alnum:]_])/\1\2/g; }'
# shellcheck disable=SC2016 # for sed
braces='$!N; /^[^@].*\n}$/s/\n//' # a closing brace joins the line before it
mkdir -p "$work/texts"
printf '#include "gpu_plan/kernel.h"\nconst struct st_gpu_file st_gpu_files[] = {\n' >"$work/texts.new"
for text in kernels/select/*/*.wgsl kernels/fft/*.wgsl kernels/view/*.wgsl; do
    name=$(basename "$text" .wgsl)
    case $name in merge | offsets_64 | scan_lanes | team_lanes) continue ;; esac # the package runs neither merges nor bands, nor on CUDA
    sed -E -e 's, *//.*,,; s/^ *//; /^$/d' -e "$spaces" "$text" | sed -e :a -e "$braces" -e ta -e 'P;D' >"$work/texts/new"
    cmp -s "$work/texts/new" "$work/texts/$name.wgsl" || cp "$work/texts/new" "$work/texts/$name.wgsl"
    printf '{"%s.wgsl", (const char[]){\n#embed "texts/%s.wgsl"\n, 0}},\n' "$name" "$name"
done >>"$work/texts.new"
echo '{}};' >>"$work/texts.new"
cmp -s "$work/texts.new" "$work/texts.c" || cp "$work/texts.new" "$work/texts.c"

# Exclude modules that browsers do not need, kernels for other CPUs, and drivers that are loaded at run time.
library=$(find src -name '*.c' | sort | grep -vE '^src/(core/windows|backends/buckets|runtime/online|algorithms)/|/(random_seed|fft_calls|window_run|online_tuning|fft_online_tuning|resident_tuning)\.c$|/(gpu_verdicts|site_packages)\.c$|/native/|_(avx2|avx512|neon)(_[a-z0-9_]+)?\.c$' |
    grep -vE '^src/ml/(autograd|bilevel|checkpoint|gpu_search|mesh|primitives|pure|rule_fit|select_ops)/')
fast='/backends/cpu/|/rank/entry\.c|/spectral/fft_kernels_' # optimized for speed; everything else for size
planning='/cpu/([a-z]+/)?(cpu_backend|cpu_fft_model|model|row_history|run_room|run_statistics|switch_report)\.c$' # also for size
quantiles='/(run_quantiles|quantile_kernels_[a-z0-9]+)\.c$'
# Sources that differ by module. ST_BROWSER omits file access, ST_SMALL keeps only CPU selection, and ST_JANSSON enables tuning tables.
# st_variable is an inline function that depends on ST_BROWSER.
differing=$(grep -rlE '(ST_(BROWSER|SMALL|JANSSON)|st_variable)\b' src --include='*.c' | sort)
kernels=$(echo "$library" | grep -E "$fast" | grep -vE "$planning")
common=$(echo "$library" | grep -vxF "$kernels
$differing")
# CPU selection needs none of these files, so ST_SMALL builds skip them to save compile time.
large='^src/(core/(io|spectral|tensor)|backends/(gpu|simt|wgpu)|ml)/|/(base/view|engine/gpus)\.c$|/cpu_fft_model\.c$|/gpu_plan/(methods/|[^a])' # but absent_gpus.c
core='web/src/selection.c web/src/quantiles.c'
# The vector index without its files.
search=$(find src/algorithms/nearest src/algorithms/index -name '*.c' | sort |
    grep -vE '_(avx2|avx512|neon)(_[a-z]+)?\.c$|/(code|filter)_kernels_portable\.c$' |
    grep -vE '/index_(file|history|lock|rebase|refresh|replay|save|transaction)\.c$')
rolling=$(find src/algorithms/rolling -name '*.c' ! -name '*_avx2.c' | sort)
# The warnings of the native build are errors, because they find what a 32-bit size_t truncates. The version of zig is pinned.
warnings="$(sed -n 's/^ *set(warnings \(-Wall .*\))$/\1/p' cmake/st_compile.cmake) -Wno-enum-float-conversion -Werror"
warnings="$warnings -Wno-gnu-statement-expression-from-macro-expansion" # in the macros of WASI's libc
# shellcheck disable=SC2089 # the quotes are passed to zig literally
flags="-std=gnu23 $warnings -include web/src/posix_stubs.h -ffp-contract=off -DST_VERSION_TEXT=\"$version\" -DST_ISAS_TEXT=\"portable\"
    -DST_COMPONENTS_TEXT=\"browser\" -DST_WITHOUT_BUCKETS"
# All modules share one libc. It is built with atomics enabled, as shared memory requires, but uses none. The library's own sources are
# compiled separately for each feature set.
processor=mvp+mutable_globals+sign_ext+nontrapping_fptoint+bulk_memory+atomics
simd='-Xclang -target-feature -Xclang +simd128'
alone='-Xclang -target-feature -Xclang -atomics'
# Unrolling loops of unknown length makes the modules a twentieth larger, and no faster.
for_speed='-O3 -fno-slp-vectorize -fno-math-errno -mllvm -unroll-runtime=false -mllvm -unroll-allow-partial=false'
includes='-I include -I src/core -I src/backends -I src/runtime -I src/algorithms -I src/ml -I web/src'

# copy_sources [PATH...]: brings the copy up to date with the library, and with these other files and folders.
copy_sources() {
    "${ST_PYTHON:-python3}" tools/mirror_files.py "$sources_copy" include src web/src build/web/texts build/web/texts.c "$@"
}

# run_zig COMMAND ARGUMENT...: runs build-exe or build-lib in the copy. All outputs use the same --name, because it is part of zig's cache
# key.
run_zig() (
    cd "$sources_copy" || exit
    command=$1
    shift
    # shellcheck disable=SC2086 # word splitting is intended
    "$zig" "$command" --name spiraltorch -target wasm32-wasi "-mcpu=$processor" -O ReleaseSmall -fno-strip -lc $includes "$@"
)

# library_arguments FEATURES DEFINITIONS SOURCES: prints zig's arguments for the library and a module's extra sources, each with its flags.
library_arguments() (
    all_flags="$flags $1" sources=$3 left_out='^$'
    # shellcheck disable=SC2089 # the quotes are passed to zig literally
    definitions="$2 -DST_WITHOUT_ONLINE=\"absent\""
    case $definitions in *ST_SMALL*) left_out=$large definitions="$definitions -DST_WITHOUT_GPU=\"absent\"" ;; esac
    # A module has the 128-bit selection kernels or the portable ones.
    case $all_flags in *+simd128*) unused='/cpu/.*_portable\.c$' ;; *) unused='_simd128\.c$' ;; esac
    own_kernels=$(echo "$sources" | tr ' ' '\n' | grep -E '/(code|filter|slide)_kernels_' || true)
    sources=$(echo "$sources" | tr ' ' '\n' | grep -vE '/(code|filter|slide)_kernels_')
    # Only modules with rolling windows have the sorting networks for quantiles.
    case $sources in *rolling*) networks= ;; *) networks='-DST_WITHOUT_NETWORKS -Wno-unused-function' ;; esac
    printf '%s\n' \
        "-cflags $all_flags -- $sources web/src/posix_stubs.c web/src/printf_strtod.c" \
        "-cflags $all_flags -Wno-c23-extensions -- build/web/texts.c" \
        "-cflags $all_flags -- $(echo "$common" | grep -vE "$left_out")" \
        "-cflags $all_flags $for_speed -- $(echo "$kernels" | grep -vE "$left_out|$unused|$quantiles") $own_kernels" \
        "-cflags $all_flags $for_speed $networks -- $(echo "$kernels" | grep -E "$quantiles" | grep -vE "$unused")" \
        "-cflags $all_flags $definitions -- $(echo "$differing" | grep -vE "$left_out")"
)
