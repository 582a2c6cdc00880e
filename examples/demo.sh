#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# demo.sh - one screen of the CLI on real data, timed against sort, a binary heap and quickselect.
#
# usage: sh examples/demo.sh [PATH_TO_CLI]     (default: build/release/spiraltorch)
#
# It writes only to build/quickstart. It reads two Debian packages below $DEMO_DATA (default: /usr/share), or generates random numbers:
#   scid-spell-data   peak FIDE ratings of chess players, compiled by Franz Nagl, Heinz van Saanen and Uwe Klimmek (GPL-2.0-or-later)
#   ferret-datasets   ETOPO5, the relief of the Earth on a 5-minute grid, by NOAA's National Geophysical Data Center
set -eu

fail() {
    echo "demo.sh: $1" >&2
    exit 1
}

root=$(CDPATH='' cd -- "$(dirname -- "$0")/.." && pwd -P)
cli=${1:-$root/build/release/spiraltorch}
[ $# -le 1 ] || fail "usage: sh examples/demo.sh [PATH_TO_CLI]"
if [ ! -f "$cli" ] || [ ! -x "$cli" ]; then
    fail "no CLI at $cli; build it with sh ./quickstart.sh, or give its path"
fi
cli=$(CDPATH='' cd -- "$(dirname -- "$cli")" && pwd -P)/$(basename -- "$cli")
data=${DEMO_DATA:-/usr/share}
case $data in /*) ;; *) data=$PWD/$data ;; esac
mkdir -p "$root/build/quickstart"
cd -P "$root/build/quickstart"
[ "$cli" = "$PWD/spiraltorch" ] || ln -sf "$cli" spiraltorch

# One CPU thread for the CLI and for sort, and none of the user's rules, tuning tables or caches.
export LC_ALL=C ST_NUM_THREADS=1 OMP_NUM_THREADS=1 ST_DEVICE_AUTO_PRIORITIES=cpu
export SPIRALTORCH_HOME="$PWD/home" XDG_CACHE_HOME="$PWD/cache"
unset SPIRAL_HEUR_K SPIRAL_HEUR_K_LAB SPIRAL_HEUR_MIDK SPIRAL_HEUR_SOFT SPIRAL_HEUR_MODE ST_BENCH_WORKER

# ---- data ------------------------------------------------------------------------------------------------------------

players=$data/scid/data/spelling.ssp
relief=$data/ferret-vis/data/etopo5.cdf
elements=$((2161 * 4320))

npy_header() { # DTYPE
    printf '\223NUMPY\001\000\166\000%-117s\n' "{'descr': '$1', 'fortran_order': False, 'shape': ($elements,)}"
}

write_real_data() {
    table=chess.csv group=country column=elo table_text="chess ratings (FIDE, via Scid)"
    array=earth.npy array_text="elevations in meters (float32, NOAA's ETOPO5)"
    # A player's line is like "Carlsen, Magnus #GM NOR [2847] 1990.11.30".
    awk 'BEGIN { print "country,elo" }
         /^[^# ]/ && match($0, / [A-Z][A-Z][A-Z] \[[0-9]+\]/) { print substr($0, RSTART + 1, 3) "," substr($0, RSTART + 6, RLENGTH - 7) }
        ' "$players" >$table
    # The grid is the last variable of the netCDF file, in big-endian float32.
    { npy_header '>f4' && tail -c $((4 * elements)) "$relief"; } >$array
}

write_random_data() {
    table=noise.csv group=group column=value table_text="random numbers"
    array=noise.npy array_text="random int32 numbers"
    awk 'BEGIN { print "group,value"; for (i = 0; i < 400000; i++) printf "g%d,%d\n", 200 * rand(), 3000 * rand() }' >$table
    { npy_header '<i4' && head -c $((4 * elements)) /dev/urandom; } >$array
}

# ---- running and reporting -------------------------------------------------------------------------------------------

# Prints a command, and runs it with its output in a file.
run() { # FILE COMMAND
    printf '$ %s\n' "$2"
    eval "$2" >"$1" 2>notes.txt || { # bench writes its notes on the table to stderr
        cat notes.txt >&2
        return 1
    }
}

# As run, but several times. Sets $ns to the mean CPU time.
run_timed() { # FILE COMMAND REPETITIONS
    printf '$ %s\n' "$2"
    (
        i=0
        while [ $((i += 1)) -le "$3" ]; do eval "$2" >"$1"; done
        times >times.txt
    )
    ns=$(awk -F '[ms ]+' -v runs="$3" 'NR == 2 { printf "%.0f", (60 * ($1 + $3) + $2 + $4) * 1e9 / runs }' times.txt)
}

# Prints, for example, "8.1 times as fast as a heap (4.9 ms vs. 39.7 ms)".
compare() { # NANOSECONDS BASELINE_NANOSECONDS BASELINE_NAME
    awk -v ours="$1" -v theirs="$2" -v name="$3" 'BEGIN {
        if (ours <= 0 || theirs <= 0) printf "too quick to compare to %s", name
        else if (ours <= theirs) printf "%.1f times as fast as %s", theirs / ours, name
        else printf "%.1f times as slow as %s", ours / theirs, name
        format = (ours < 2e7 || theirs < 2e7) ? " (%.1f ms vs. %.1f ms)" : " (%.0f ms vs. %.0f ms)"
        printf format, ours / 1e6, theirs / 1e6
    }'
}

# The nanoseconds of one implementation in the output of bench, which has checked that all answers agree.
bench_ns() { # FILE IMPLEMENTATION
    awk -F '\t' -v name="$2" '$1 == name { print $10 }' "$1"
}

top_kernel() {
    ./spiraltorch plan $array -k 100 | cut -d ' ' -f 1
}

# Computes the percentiles of each group from sort's output, with linear interpolation, and compares them with the CLI's.
percentiles_agree() {
    awk -F '[,\t]' -v column=$column '
        function check_group(   i, position, low, expected) {
            for (i = 1; i <= 3; i++) {
                position = (count - 1) * percent[i] / 100
                low = int(position)
                expected = value[low] + (position - low) * (value[low + 1] - value[low])
                if (!((name, i) in found) || (found[name, i] - expected) ^ 2 > 1e-12) wrong++
            }
            unchecked--
            count = 0
        }
        BEGIN { split("50 90 99", percent, " ") }
        NR == FNR { unchecked++; for (i = 1; i <= 3; i++) found[$1, i] = $(i + 1); next }
        $2 == column { next }
        count > 0 && $1 != name { check_group() }
        { name = $1; value[count++] = $2 }
        END { check_group(); exit wrong || unchecked }' percentiles.tsv sorted.csv
}

# ---- the screen ------------------------------------------------------------------------------------------------------

show_percentiles() {
    echo "1. Exact percentiles per $group of $(($(wc -l <$table) - 1)) $table_text"
    run_timed percentiles.tsv "./spiraltorch quantile -p 50,90,99 -c $column --by $group $table" 3
    quantile_ns=$ns
    awk -F '\t' 'NR <= 2 { printf "  %-4s  p50 %-7g p90 %-7g p99 %g\n", $1, $2, $3, $4 }' percentiles.tsv
    run_timed sorted.csv "LC_ALL=C sort -t, -k1,1 -k2n $table" 1
    percentiles_agree || fail "percentiles.tsv and sorted.csv in build/quickstart disagree"
    echo "  All $(($(wc -l <percentiles.tsv))) groups agree with the percentiles read from sort's output."
    echo "  In CPU time, quantile is $(compare "$quantile_ns" "$ns" sort)."
}

show_selection() {
    echo "2. Top-k and median of $elements $array_text"
    run top.tsv "./spiraltorch topk -k 100 $array"
    run median.tsv "./spiraltorch midk -k 1 $array"
    echo "  Largest: $(awk 'NR <= 3 { printf "%s, ", $4 }' top.tsv)... Median: $(cut -f 4 median.tsv)."
    run bench-top.tsv "./spiraltorch bench $array -k 100 --against heap"
    echo "  Top 100: $(compare "$(bench_ns bench-top.tsv spiraltorch)" "$(bench_ns bench-top.tsv heap)" "a binary heap")."
    run bench-median.tsv "./spiraltorch bench $array --kinds midk -k 1 --against quickselect --reps 3"
    echo "  Median: $(compare "$(bench_ns bench-median.tsv spiraltorch)" "$(bench_ns bench-median.tsv quickselect)" quickselect)."
    echo "  Timed in memory, with identical answers. Both baselines are plain C, no SIMD."
}

show_rule() {
    echo "3. The planner picks a kernel for each call, and a SpiralK rule can steer it"
    run /dev/null "export SPIRAL_HEUR_K='soft(mkd, heap, 2, topk && c > 1000000)'"
    run plan.txt "./spiraltorch plan $array -k 100 --explain"
    sed -n '/^. fallback /,/ by /{s/, wg .*/, .../;s/^/  /;p;}' plan.txt
    run top-rule.tsv "./spiraltorch topk -k 100 $array"
    cmp -s top.tsv top-rule.tsv || fail "top.tsv and top-rule.tsv in build/quickstart disagree"
    echo "  The rule replaces $kernel with $(top_kernel); same answer."
    unset SPIRAL_HEUR_K
}

show_gpus() {
    ./spiraltorch devices --json >devices.json
    gpus=$(awk -v RS='{' -F '"' '/"available": *true/ && /"software": *false/ && $4 != "cpu" {
        for (i = 2; i < NF; i += 2) if ($i == "name") { printf "%s%s (%s)", separator, $4, $(i + 2); separator = ", "; break }
    }' devices.json)
    if [ -n "$gpus" ]; then
        echo "GPUs, not used above: $gpus" | sed 's/^\(.\{77\}\).\{4,\}/\1.../'
    elif grep '^left out:' version.txt | grep -qw gpu; then
        echo "GPUs: left out of this quick build; sh ./quickstart.sh all builds the backends."
    else
        echo "GPUs: none was found; ./spiraltorch devices says why, and lists emulated ones."
    fi
}

if [ -r "$players" ] && [ -r "$relief" ]; then
    write_real_data
else
    echo "Using random data: Debian's scid-spell-data or ferret-datasets is missing."
    write_random_data
fi
./spiraltorch version >version.txt
kernel=$(top_kernel)
echo "$(head -n 1 version.txt) with $(echo "$kernel" | cut -d / -f 2) kernels. Every timing uses 1 CPU thread."
echo "To repeat a command, run it in build/quickstart, with ST_NUM_THREADS=1."
echo
show_percentiles
echo
show_selection
echo
show_rule
echo
show_gpus
echo "Next: docs/guide/cli.md for your own files, c.md or python.md for the"
echo "library, and docs/benchmarks for comparisons with NumPy, PyTorch and Highway."
if grep -q '^left out:' version.txt; then
    echo "For FFT, nearest-neighbor search and ML: sh ./quickstart.sh all"
fi
