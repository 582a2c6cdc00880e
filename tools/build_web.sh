#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build_web.sh - builds the browser and Node package in build/web: spiraltorch-VERSION.tgz for npm, and the web pages in site/.
# The compiler is zig from PyPI, as for the wheels. It recompiles only what changed.
#     tools/build_web.sh [MODULE...]     builds all modules by default
set -eu
cd "$(dirname "$0")/.."
here=$(pwd)
work=$here/build/web
package=$work/package
mkdir -p "$work"

say() { echo "build_web.sh: $*"; }

# ---- zig ------------------------------------------------------------------------------------------------------------
zig=$(tools/get_zig.sh)
. tools/cache.sh
version=$(sed -n 's/^project(spiraltorch VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)

# ---- modules --------------------------------------------------------------------------------------------------------
# Embed the WGSL kernels as st_wgsl.cmake does, but also without empty lines, and without the spaces that separate no two words or operators.
# Lines that start with @ keep theirs, because gpu_source.c reads its directives by them.
spaces='/^@/!{ s/ *([][,;:(){}]) */\1/g; s/([[:alnum:]_]) ([=<>+*/%&|^!])/\1\2/g; s/([=<>+*/%&|^]) ([[:alnum:]_])/\1\2/g; }'
mkdir -p "$work/texts"
for text in kernels/wgsl/*.wgsl; do
    name=$(basename "$text" .wgsl)
    case $name in
    band* | merge) echo ;; # the package runs none of these
    *) sed -E -e 's, *//.*,,; s/^ *//; /^$/d' -e "$spaces" "$text" ;;
    esac >"$work/texts/new"
    cmp -s "$work/texts/new" "$work/texts/$name.wgsl" || cp "$work/texts/new" "$work/texts/$name.wgsl"
    printf 'extern const char st_wgsl_%s[];\nconst char st_wgsl_%s[] = {\n#embed "%s"\n, 0};\n' "$name" "$name" "texts/$name.wgsl"
done >"$work/texts.new"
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
large='^src/(core/(io|spectral|tensor)|backends/(gpu|simt|wgpu)|ml)/|/(base/view|engine/gpus)\.c$|/(cpu_fft|gpu_fft|gpu)_model\.c$|/gpu_(defaults|substitutes)\.c$'
core='web/src/selection.c web/src/quantiles.c'
# The vector index without its files.
search=$(find src/algorithms/nearest src/algorithms/index -name '*.c' | sort |
    grep -vE '_(avx2|avx512|neon)(_[a-z]+)?\.c$|/(code|filter)_kernels_portable\.c$' |
    grep -vE '/index_(file|history|lock|rebase|refresh|replay|save|transaction)\.c$')
rolling=$(find src/algorithms/rolling -name '*.c' ! -name '*_avx2.c' | sort)
# shellcheck disable=SC2089 # the quotes are passed to zig literally
flags="-std=gnu17 -include web/src/posix_stubs.h -ffp-contract=off -DST_VERSION_TEXT=\"$version\" -DST_ISAS_TEXT=\"portable\"
    -DST_COMPONENTS_TEXT=\"browser\" -DST_WITHOUT_BUCKETS"
# All modules share one libc. It is built with atomics enabled, as shared memory requires, but uses none. The library's own sources are
# compiled separately for each feature set.
processor=mvp+mutable_globals+sign_ext+nontrapping_fptoint+bulk_memory+atomics
simd='-Xclang -target-feature -Xclang +simd128'
alone='-Xclang -target-feature -Xclang -atomics'
# Unrolling loops of unknown length makes the modules a twentieth larger, and no faster.
for_speed='-O3 -fno-slp-vectorize -fno-math-errno -mllvm -unroll-runtime=false -mllvm -unroll-allow-partial=false'
linking=

# Jansson parses tuning tables. Its configuration is written here instead of by its configure script.
jansson=build/web/jansson/src
tools/get_library.sh jansson "$work/jansson"
sed 's/@json_inline@/inline/; s/@json_have_localeconv@/0/; s/@[a-z_]*@/1/' "$jansson/jansson_config.h.in" >"$work/config.new"
cmp -s "$work/config.new" "$jansson/jansson_config.h" || cp "$work/config.new" "$jansson/jansson_config.h"
jansson_flags='-include web/src/posix_stubs.h -DHAVE_STDINT_H -DHAVE_UNISTD_H -DHAVE_SYS_TIME_H -DHAVE_GETTIMEOFDAY -DINITIAL_HASHTABLE_ORDER=3'
[ -f "$jansson/jansson_private_config.h" ] || : >"$jansson/jansson_private_config.h"

# zig caches objects by the absolute paths and timestamps of their sources. So all checkouts compile one copy, one at a time.
sources_copy=$work/sources
if command -v flock >/dev/null; then
    exec 9>"$ST_CACHE/web-sources.lock"
    flock 9
    sources_copy=$ST_CACHE/web-sources
fi
"${ST_PYTHON:-python3}" tools/mirror_files.py "$sources_copy" include src web/src build/web/texts build/web/texts.c "$jansson"

# link NAME FLAGS DEFINITION SOURCES [FLAGS SOURCES]: builds one module from the library and the extra sources, with the linker options in
# $linking. A copy with function names stays in build/web/named for profiling; the packaged one is stripped. All modules use the same
# --name, because it is part of zig's cache key.
link() {
    name=$1 all_flags="$flags $2" definition=$3 sources=$4 other_flags=${5:-} others=${6:-}
    left_out='^$'
    # shellcheck disable=SC2089 # the quotes are passed to zig literally
    definition="$definition -DST_WITHOUT_ONLINE=\"absent\""
    case $definition in *ST_SMALL*) left_out=$large definition="$definition -DST_WITHOUT_GPU=\"absent\"" ;; esac
    # A module has the 128-bit selection kernels or the portable ones.
    case $all_flags in *+simd128*) unused='/cpu/.*_portable\.c$' ;; *) unused='_simd128\.c$' ;; esac
    own_kernels=$(echo "$sources" | tr ' ' '\n' | grep -E '/(code|filter|slide)_kernels_' || true)
    sources=$(echo "$sources" | tr ' ' '\n' | grep -vE '/(code|filter|slide)_kernels_')
    # Only modules with rolling windows have the sorting networks for quantiles.
    case $sources in *rolling*) networks= ;; *) networks=-DST_WITHOUT_NETWORKS ;; esac
    say "$name.wasm"
    mkdir -p "$work/named"
    cd "$sources_copy"
    # shellcheck disable=SC2046,SC2086,SC2090 # word splitting is intended
    "$zig" build-exe --name spiraltorch "-femit-bin=$work/named/$name.wasm" -target wasm32-wasi "-mcpu=$processor" \
        -O ReleaseSmall -fno-strip -lc $linking --stack 1048576 -mexec-model=reactor \
        -I include -I src/core -I src/backends -I src/runtime -I src/algorithms -I src/ml -I web/src \
        -cflags $all_flags -- $sources web/src/posix_stubs.c web/src/printf_strtod.c build/web/texts.c $(echo "$common" | grep -vE "$left_out") \
        -cflags $all_flags $for_speed -- $(echo "$kernels" | grep -vE "$left_out|$unused|$quantiles") $own_kernels \
        -cflags $all_flags $for_speed $networks -- $(echo "$kernels" | grep -E "$quantiles" | grep -vE "$unused") \
        -cflags $all_flags $definition -- $(echo "$differing" | grep -vE "$left_out") \
        ${others:+-cflags $other_flags -- $others}
    cd "$here"
    node tools/strip_wasm.mjs "$work/named/$name.wasm" "$work/$name.wasm"
}

# pack: assembles the package directory, a static site for any HTTPS host, and the npm archive.
# shellcheck disable=SC2086 # word splitting is intended
pack() {
    rm -rf "$package"
    mkdir "$package"
    cp web/src/*.js web/src/*.d.ts web/README.md LICENSE "$work"/*.wasm "$package/"
    node tools/write_package_json.mjs "$version" >"$package/package.json"
    # Bundle the same source for require() and for a <script> tag. Both load files relative to the script.
    esbuild="$(tools/get_web_peers.sh esbuild)/node_modules/esbuild/bin/esbuild web/src/spiraltorch.js --bundle --log-level=error"
    node $esbuild --define:import.meta.url=undefined --format=cjs --platform=node "--outfile=$package/spiraltorch.cjs" --supported:dynamic-import=false
    node $esbuild --define:import.meta.url=undefined --format=iife --global-name=spiraltorch --minify "--outfile=$package/spiraltorch.global.js"
    cp web/src/spiraltorch.d.ts "$package/spiraltorch.d.cts"
    rm -rf "$work/site"
    mkdir "$work/site"
    cp -r "$package" "$work/site/spiraltorch"
    cp -r web/index.html web/style.css web/icon.svg web/canvas web/mammals web/mesh web/names web/pictures web/report web/tuner "$work/site/"
    node tools/pack_pictures.mjs "$work/site/pictures/fashion.bin"
    archive=$work/spiraltorch-$version.tgz
    tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$(git log -1 --format=%ct)" --mode=a+r -czf "$archive" package
    say "$archive: $(wc -c <"$archive") bytes"
}

[ $# -gt 0 ] || set -- spiraltorch spiraltorch-plain spiraltorch-threads spiraltorch-threads-extra spiraltorch-all spiraltorch-mesh
# spiraltorch selects on the CPU; spiraltorch-plain does so without SIMD, and spiraltorch-threads with threads. spiraltorch-threads-extra adds
# the vector index and rolling windows. spiraltorch-all has these without threads, and the GPU kernels, FFTs, images and the tuner.
# spiraltorch-mesh has the agent of mesh.js.
for module in "$@"; do
    case $module in
    spiraltorch) link "$module" "$simd $alone" "-DST_BROWSER -DST_SMALL" "$core" ;;
    spiraltorch-plain) link "$module" "$alone" "-DST_BROWSER -DST_SMALL" "$core" ;;
    spiraltorch-threads | spiraltorch-threads-extra)
        case $module in *-extra) extra="web/src/rolling.c $search $rolling" ;; *) extra= ;; esac
        # threads.js creates the memory with this size. threads.c is linked first, so that its locks override those of libc.
        linking='--import-memory --shared-memory --initial-memory=4194304 --max-memory=4294967296 --export=__stack_pointer'
        link "$module" "$simd" "-DST_BROWSER -DST_SMALL" "web/src/threads.c $core $extra"
        linking=
        ;;
    spiraltorch-all)
        link "$module" "$simd $alone" "-DST_BROWSER -DST_JANSSON=\"2.14\" -I $jansson" "$(echo web/src/*.c | sed 's/web.src.\(posix_stubs\|printf_strtod\|threads\|mesh\).c//g') $search $rolling" \
            "$alone $jansson_flags -I $jansson" "$(find "$jansson" -name '*.c' | sort)"
        ;;
    spiraltorch-mesh)
        agent=$(find src/ml/mesh -name '*.c' | sort | grep -vE '/simulation\.c$|_avx2\.c$')
        link "$module" "$simd $alone" "-DST_BROWSER -DST_SMALL" \
            "web/src/selection.c web/src/mesh.c src/ml/zspace/topos.c $agent"
        ;;
    *)
        say "$module: no such module" >&2
        exit 2
        ;;
    esac
done
pack
