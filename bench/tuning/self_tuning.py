# SPDX-License-Identifier: AGPL-3.0-or-later
"""Measures what self-tuning finds on one thread, and prints Markdown tables, such as those of docs/benchmarks/topk.md.

    self_tuning.py data [FILE.npy:K ...]    tune on each array, or on Fashion-MNIST and generated arrays
    self_tuning.py online [--rule RULE]     calls until online autotuning replaces a plan that a soft rule has slowed
    self_tuning.py fit                      the regret of harmful programs before and after fitting their weights
    self_tuning.py rule [--rule RULE]       the time with and without a rule; needs spiraltorch on the PATH
"""
import argparse
import gzip
import itertools
import os
import pathlib
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1]))

import numpy as np
from report import number, print_table, progress
from selection.topk import run_bench

import spiraltorch as st

RUNS, CALLS = 20, 1000
FASHION = pathlib.Path("/usr/share/datasets/fashion-mnist/t10k-images-idx3-ubyte.gz")
HARMFUL_PROGRAMS = [
    "soft(mk, warp, -3, 1); soft(mk, shared, -2, topk); soft(mk, radix, -4, midk_kind)",
    "soft(mk, radix, 3, k > 16); soft(mk, bitonic, 5, c > 1000 && k <= 16); soft(mk, shared, 1, c > 10000)",
    "soft(mk, radix, 10, 1); soft(mk, bitonic, 8, 1); soft(mk, warp, 0.3, k <= 128)",
    "soft(mk, shared, 3, 1); soft(mkd, heap, 3, mk == shared); soft(ctile, 1024, 0.5, c > 2000); soft(kl, 2, 0.4, k > 64)",
]
Arrays = Iterator[tuple[str, np.ndarray, list[int]]]  # a name, the array, and the values of k


def fashion() -> Arrays:
    if not FASHION.exists():
        progress("Fashion-MNIST is skipped: apt install dataset-fashion-mnist")
        return
    pixels = np.frombuffer(gzip.decompress(FASHION.read_bytes()), np.uint8, offset=16).reshape(-1, 784)
    yield "Fashion-MNIST pixels", pixels, [8, 64]
    unit = (pixels / np.linalg.norm(pixels, axis=1, keepdims=True)).astype("float32")
    yield "Fashion-MNIST cosine similarities", unit[:128] @ unit.T, [10, 100]


def generated() -> Arrays:
    rng = np.random.default_rng(0)
    for shape in ((1, 1 << 20), (256, 4096)):
        normal = rng.normal(size=shape)
        kinds = {"normal": normal, "four values": rng.integers(0, 4, shape), "counts": rng.zipf(2.0, shape),
                 "99% zeros": np.abs(normal) * (rng.random(shape) < 0.01), "random walk": normal.cumsum(-1),
                 "ascending": np.sort(normal), "masked": np.where(rng.random(shape) < 0.9, -np.inf, normal)}
        for name, values in kinds.items():
            yield name, values.astype("float32"), [8, 256]


def tune_arrays(files: list[str], folder: pathlib.Path) -> None:
    given = ((path, np.load(path), [int(k) for k in ks.split(",")]) for path, _, ks in (file.rpartition(":") for file in files))
    rows, count = [], 0
    for name, values, k in given if files else itertools.chain(fashion(), generated()):
        progress(f"Tuning on {name}, {values.shape}")
        gains = st.tune(data=values, k=k, out=folder / "tuner.json", verbose=False, progress=False).gains
        count += len(gains)
        rows += [(name, f"{gain.rows}x{gain.cols}", gain.k, gain.before_ns / 1e3, gain.after_ns / 1e3, gain.speedup,
                  f"{number(gain.low)} to {number(gain.high)}") for gain in gains if gain.verdict == "faster"]
    print(f"Tuning found a plan that is significantly faster than the default in {len(rows)} of {count} cases.\n")
    if rows:
        print_table(["Data", "Shape", "k", "Default, µs", "Tuned, µs", "Speedup", "99% interval"], rows)


def calls_until_adoption(values: np.ndarray, k: int, rule: str, folder: pathlib.Path) -> tuple[int, str]:
    """Return the number of calls until a rule is learned, or CALLS + 1, and the kernel that it selects."""
    folder.mkdir()
    rules = folder / "heur.kdsl"
    rules.write_text(rule + "\n", encoding="utf-8")
    size = rules.stat().st_size
    os.environ.update(SPIRALTORCH_HOME=str(folder), ST_SELF_REWRITE="1")
    st.reload()
    calls = 0
    while calls < CALLS and rules.stat().st_size == size:
        for _ in range(10):
            st.topk(values, k)
        calls += 10
        time.sleep(0.0005)  # on one core, this lets the tuner's thread run
    del os.environ["ST_SELF_REWRITE"]
    st.reload()
    return calls if rules.stat().st_size > size else CALLS + 1, st.plan(len(values), values.shape[1], k).kernel


def adopt_online(rule: str, requests: list[tuple[int, int]], folder: pathlib.Path) -> None:
    (folder / "heur.kdsl").write_text(rule + "\n", encoding="utf-8")
    rows = []
    for cols, k in requests:
        values = np.random.default_rng(0).normal(size=(1, cols)).astype("float32")
        os.environ["SPIRALTORCH_HOME"] = str(folder)
        st.reload()
        gain = st.tune(data=values, k=[k], out=folder / "tuner.json", verbose=False, progress=False).gains[0]
        runs = [calls_until_adoption(values, k, rule, folder / f"{cols}-{k}-{run}") for run in range(RUNS)]
        adopted = [calls for calls, kernel in runs if calls <= CALLS and kernel != gain.kernel_before]
        rows.append((f"1x{cols}, k = {k}", gain.speedup, len(adopted), statistics.median_low(adopted) if adopted else None))
    print_table(["Request", "Speedup of the best plan", f"Adopted within {CALLS:,} calls, of {RUNS} runs", "Median calls"], rows)


def fit_weights(folder: pathlib.Path) -> None:
    st.tune(kinds=["topk", "midk"], dtypes=["float32"], threads=[1], budget=15, out=folder / "tuner.json", verbose=False, progress=False)
    fits = {program: st.kdsl.fit(program, folder / "tuner.json.state") for program in HARMFUL_PROGRAMS}
    print_table(["Harmful program", "Regret before", "Regret after", "Regret without rules"],
                [[f"`{program}`", fit.before.regret, fit.after.regret, fit.without_rules.regret] for program, fit in fits.items()])
    fit = fits[HARMFUL_PROGRAMS[0]]
    print(f"The weights were fitted on {fit.training} results, and the regrets are those of {fit.held_out} others.")


def compare_rule(rule: str, folder: pathlib.Path) -> None:
    (folder / "rules.kdsl").write_text(rule + "\n", encoding="utf-8")
    random = np.random.default_rng(0)
    normal = random.normal(size=(16, 16384))
    descending = np.sort(normal)[:, ::-1]
    rows = []
    for name, values in {"nearly descending": descending + random.normal(0, 0.1, normal.shape), "descending": descending,
                         "random order": normal}.items():
        np.save(folder / "scores.npy", values.astype("float32"))
        records = run_bench("-k 100 --threads 1 --reps 41 --rules", str(folder / "rules.kdsl"), str(folder / "scores.npy"))
        found = {record["impl"]: record for record in records}
        plain, ruled = found["spiraltorch"], found["spiraltorch:rules"]
        rows.append([name, plain["kernel"], plain["ns"] / 1e3, ruled["kernel"], ruled["ns"] / 1e3, plain["ns"] / ruled["ns"]])
    print_table(["Scores", "Default kernel", "Time, µs", "Kernel with the rule", "Time, µs", "Speedup"], rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["data", "online", "fit", "rule"])
    parser.add_argument("files", nargs="*", metavar="FILE.npy:K")
    parser.add_argument("--rule", help="a SpiralK rule for the parts online and rule")
    parser.add_argument("--request", type=int, nargs=2, action="append", metavar=("COLS", "K"), help="for the part online; may be repeated")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        os.environ["SPIRALTORCH_HOME"] = folder
        st.reload()
        st.set_num_threads(1)
        if arguments.part == "data":
            tune_arrays(arguments.files, pathlib.Path(folder))
        elif arguments.part == "online":
            requests = arguments.request or [(65536, 128), (1 << 20, 1024)]
            adopt_online(arguments.rule or "soft(mk, shared, 5, 1)", requests, pathlib.Path(folder))
        elif arguments.part == "fit":
            fit_weights(pathlib.Path(folder))
        else:
            compare_rule(arguments.rule or "soft(mk, shared, 2, topk && band(k, 50, 200) && c >= 10000)", pathlib.Path(folder))


if __name__ == "__main__":
    main()
