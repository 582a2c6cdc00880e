#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# compare.sh - the library against what people use, on this machine: installs the peers, builds, measures, prints a table
# and draws it. bench/README.md says how to read it.
set -u
started=$(pwd)
cd "$(dirname "$0")/.." || exit 1
here=$(pwd)
. bench/setup.sh

usage() {
    cat <<'TEXT'
usage: bench/compare.sh [--quick | --overview] [--out FOLDER]

  --quick          few shapes and repetitions, a minute or two instead of most of an hour
  --overview       only the named workloads of the README's chart, in about three minutes
  --out FOLDER     where JSON, table and pictures go (build/bench/results); files of an earlier run are replaced
  --newest-torch   accepted for compatibility: a current PyTorch is now the default

The compiler comes from apt, the Python peers from PyPI (6 GB), and Highway from conda-forge if
micromamba is on the PATH, otherwise from apt. Ctrl-C ends the measuring, and what was measured is shown.
TEXT
}

quick=
overview=
results=$here/build/bench/results
while [ $# -gt 0 ]; do
    case $1 in
    --quick) quick=1 ;;
    --overview) overview=1 ;;
    --newest-torch) ;;
    --out)
        [ $# -ge 2 ] || { usage >&2; exit 2; }
        case $2 in
        /*) results=$2 ;;
        '')
            echo "bench/compare.sh: --out: '' is no folder; name one, or leave it out" >&2
            exit 2
            ;;
        *) results=$started/$2 ;;
        esac
        shift
        ;;
    -h | --help) usage; exit 0 ;;
    *)
        echo "bench/compare.sh: $1: no such option" >&2
        usage >&2
        exit 2
        ;;
    esac
    shift
done
if [ -n "$quick" ] && [ -n "$overview" ]; then
    echo "bench/compare.sh: --quick and --overview cannot be combined; give one of them" >&2
    exit 2
fi

# ---- what is needed -------------------------------------------------------------------------------------------------
mkdir -p "$results" || {
    echo "bench/compare.sh: --out: $results cannot be made; name a folder that can" >&2
    exit 1
}
if [ -n "$overview" ]; then
    peers='bottleneck|diplib|duckdb|faiss-cpu|jax|opencv-python-headless|pandas|polars|pyarrow'
    set_up_benchmarks "^($peers|reducers|scipy|simsimd|threadpoolctl|transformers|usearch)=" \
        spiraltorch spiraltorch_bench_peers spiraltorch_python || exit 1
    exec python3 bench/overview.py --chart "$results/overview.png" --json "$results/overview.json"
fi
set_up_benchmarks '^(faiss-cpu|jax)=' spiraltorch spiraltorch_bench_peers || exit 1

# ---- measuring ------------------------------------------------------------------------------------------------------
# What an earlier run left, by the names that this script gives, and nobody else's files.
rm -f "$results"/one-[0-9]*x[0-9]*.json "$results"/two-[0-9]*x[0-9]*.json "$results"/data-[0-9]*x[0-9]*.json \
    "$results"/dtypes-[0-9]*x[0-9]*.json "$results"/sweep-[0-9]*.json
status=0
stopped=
measured=
trap 'stopped=1' INT TERM # the program handles its own, and what it measured is kept

# measure NAME OPTION...: one run of the program into NAME.json.
measure() {
    name=$1
    shift
    [ -z "$stopped" ] || return
    echo "== $name: $*" >&2
    spiraltorch bench --json "$@" >"$results/$name.json" || status=1
    if [ -s "$results/$name.json" ]; then
        measured="$measured $name.json"
    else
        rm -f "$results/$name.json"
    fi
}

# shapes NAME THREADS OPTION...: the float32 shapes.
shapes() {
    name=$1
    threads=$2
    shift 2
    measure "$name-1x1048576" --shapes 1x1048576 -k 1,8,64,1024 --threads "$threads" "$@"
    measure "$name-8x65536" --shapes 8x65536 -k 1,8,64,1024,16384 --threads "$threads" "$@"
    measure "$name-1024x4096" --shapes 1024x4096 -k 1,8,64,1024 --threads "$threads" "$@"
    measure "$name-100000x128" --shapes 100000x128 -k 1,8,32,64 --threads "$threads" "$@"
    measure "$name-1024x65536" --shapes 1024x65536 -k 1,8,64,1024,16384 --threads "$threads" "$@"
    measure "$name-1x16777216" --shapes 1x16777216 -k 1,8,64,1024 --threads "$threads" "$@"
    measure "$name-64x1000000" --shapes 64x1000000 -k 1,8,64,1024 --threads "$threads" "$@"
}

# sweep MOST STEP: the library alone, every power of 2 of columns up to 2^MOST; data of 4 MiB; k in powers of 2^STEP.
sweep() {
    power=7
    while [ $power -le "$1" ]; do
        cols=$((1 << power))
        k=1
        list=1
        while [ $((k << $2)) -le $((cols / 4)) ]; do
            k=$((k << $2))
            list=$list,$k
        done
        ST_BENCH_WORKER='' measure "sweep-$cols" --shapes "$((1048576 / cols))x$cols" -k $list --threads 1 --against none
        power=$((power + 1))
    done
}

if [ -n "$quick" ]; then
    measure one-8x65536 --shapes 8x65536 -k 1,64 --threads 1 --reps 3
    measure one-1024x4096 --shapes 1024x4096 -k 64 --threads 1 --reps 3
    measure two-8x65536 --shapes 8x65536 -k 64 --threads 2 --reps 3
    sweep 14 2
else
    shapes one 1
    measure data-8x65536 --shapes 8x65536,1024x4096 -k 64 --threads 1 --data asc,desc,equal,few,neginf,narrow
    measure dtypes-1024x65536 --shapes 1024x65536 -k 64 --threads 1 --dtypes f16,bf16,f64,i64,u8,i8
    shapes two 2
    sweep 20 1
fi

# ---- showing --------------------------------------------------------------------------------------------------------
trap - INT TERM
if [ -z "$measured" ]; then
    echo "bench/compare.sh: nothing was measured" >&2
    exit 1
fi
cd "$results" || exit 1
# shellcheck disable=SC2086 # words on purpose: the names have no blanks
python3 "$here/bench/table.py" $measured | tee table.txt
# shellcheck disable=SC2086
python3 "$here/bench/plot.py" --out . $measured || status=1
echo "All of it is in $results"
exit $status
