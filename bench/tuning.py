# SPDX-License-Identifier: AGPL-3.0-or-later
"""What self-tuning finds. Prints the figures of docs/benchmarks/tuning.md.

    tuning.py data [FILE.npy:K ...]    tune on each array, or on generated ones that stand for common kinds of data
    tuning.py online [--rule RULE]     calls until online autotuning replaces a plan that a soft rule has slowed
"""
import argparse
import os
import pathlib
import statistics
import tempfile
import time
from collections.abc import Iterator

import numpy as np

import spiraltorch as st

RUNS, CALLS = 20, 1000


def generated() -> Iterator[tuple[str, np.ndarray, list[int]]]:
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
    for name, values, k in given if files else generated():
        found = st.tune(data=values, k=k, out=folder / "tuner.json", verbose=False, progress=False)
        for row in found.report.splitlines()[-len(k):]:
            print(f"{name:12} {row}")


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


def adopt_online(rule: str, cols: int, k: int, folder: pathlib.Path) -> None:
    values = np.random.default_rng(0).normal(size=(1, cols)).astype("float32")
    (folder / "heur.kdsl").write_text(rule + "\n", encoding="utf-8")
    st.reload()
    found = st.tune(data=values, k=[k], out=folder / "tuner.json", progress=False)
    runs = [calls_until_adoption(values, k, rule, folder / str(run)) for run in range(RUNS)]
    adopted = [calls for calls, kernel in runs if calls <= CALLS and kernel != found.gains[0].kernel_before]
    print(f"another family was adopted within {CALLS} calls in {len(adopted)} of {RUNS} runs")
    if adopted:
        print(f"calls: median {statistics.median(adopted):.0f}, most {max(adopted)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["data", "online"])
    parser.add_argument("files", nargs="*", metavar="FILE.npy:K")
    parser.add_argument("--rule", default="soft(mk, shared, 5, 1)")
    parser.add_argument("--cols", type=int, default=65536)
    parser.add_argument("-k", type=int, default=64)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        os.environ["SPIRALTORCH_HOME"] = folder
        st.reload()
        st.set_num_threads(1)
        if arguments.part == "data":
            tune_arrays(arguments.files, pathlib.Path(folder))
        else:
            adopt_online(arguments.rule, arguments.cols, arguments.k, pathlib.Path(folder))


if __name__ == "__main__":
    main()
