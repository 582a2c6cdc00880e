#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tunes a few float32 top-k requests on a GPU, and prints the times of the default and the tuned plans as Markdown. Installs nothing.

usage: python3 bench/tuning/gpu_tuning.py [--device ID] [--budget SECONDS]        with `spiraltorch` on the PATH
"""
from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))

import report

SHAPES, KS = "37x1500,300x90,64x4096,1x50000", "3,16"


def describe(plan: dict[str, Any]) -> list[report.Cell]:
    return [f"`{plan['kernel'].partition('/')[2]}`, {plan['choice']['wg']} threads", plan["ns"] / 1e6]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--device", default="wgpu:0")
    parser.add_argument("--budget", default="30", metavar="SECONDS")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        done = subprocess.run(["spiraltorch", "tune", "--device", options.device, "--kinds", "topk", "--dtypes", "f32", "--shapes", SHAPES,
                               "-k", KS, "--budget", options.budget, "--out", f"{scratch}/table.json", "--json"], stdout=subprocess.PIPE)
    if done.returncode != 0:
        raise SystemExit(done.returncode)
    result = json.loads(done.stdout)
    gains = sorted(result["gains"], key=lambda gain: (gain["rows"], gain["k"]))
    report.print_table(["Shape", "k", "Default plan", "Time (ms)", "Tuned plan", "Time (ms)", "Speedup"],
                       [[f"{gain['rows']} x {gain['cols']:,}", gain["k"], *describe(gain["before"]), *describe(gain["after"]),
                         float(gain["speedup"])] for gain in gains])
    mean = report.geometric_mean(gain["speedup"] for gain in gains)
    print(f"Tuning took {report.number(result['seconds'])} s, and improved {result['changed']} of the {result['cells']} requests "
          f"that it reached. The geometric mean of the speedups is {report.number(mean)}x.")


if __name__ == "__main__":
    main()
