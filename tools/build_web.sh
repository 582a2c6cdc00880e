#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# build_web.sh - builds the browser and Node package in build/web: spiraltorch-VERSION.tgz for npm, and the web pages in site/.
# The compiler is zig from PyPI, as for the wheels. It recompiles only what changed.
#     tools/build_web.sh [MODULE...]     builds all modules by default
set -eu
cd "$(dirname "$0")/.."
. tools/web_sources.sh
package=$work/package
linking=

say() { echo "build_web.sh: $*"; }

# Jansson parses tuning tables. Its configuration is written here instead of by its configure script.
jansson=build/web/jansson/src
tools/get_library.sh jansson "$work/jansson"
sed 's/@json_inline@/inline/; s/@json_have_localeconv@/0/; s/@[a-z_]*@/1/' "$jansson/jansson_config.h.in" >"$work/config.new"
cmp -s "$work/config.new" "$jansson/jansson_config.h" || cp "$work/config.new" "$jansson/jansson_config.h"
jansson_flags='-include web/src/posix_stubs.h -DHAVE_STDINT_H -DHAVE_UNISTD_H -DHAVE_SYS_TIME_H -DHAVE_GETTIMEOFDAY -DINITIAL_HASHTABLE_ORDER=3'
[ -f "$jansson/jansson_private_config.h" ] || : >"$jansson/jansson_private_config.h"

copy_sources "$jansson"

# link NAME FEATURES DEFINITIONS SOURCES [FLAGS SOURCES]: builds one module from the library and the extra sources, with the linker options in
# $linking. A copy with function names stays in build/web/named for profiling; the packaged one is stripped.
link() {
    say "$1.wasm"
    mkdir -p "$work/named"
    # shellcheck disable=SC2046,SC2086 # word splitting is intended
    run_zig build-exe "-femit-bin=$work/named/$1.wasm" $linking --stack 1048576 -mexec-model=reactor $(library_arguments "$2" "$3" "$4") \
        ${6:+-cflags $5 -- $6}
    node tools/strip_wasm.mjs "$work/named/$1.wasm" "$work/$1.wasm"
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
    sh tools/pack_pages.sh "$package" "$work/site"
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
