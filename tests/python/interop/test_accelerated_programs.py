# SPDX-License-Identifier: AGPL-3.0-or-later
"""python -m spiraltorch --accelerate: its report, and the worker processes of its program."""
import multiprocessing
import os
import re
import subprocess
import sys

import pytest

WORK = """
import os, sys
import numpy as np
from numpy import median

def work(seed):
    import spiraltorch
    x = np.arange(100.0) + seed
    return median(x), np.median(x + 0j).real.item(), spiraltorch.get_num_threads()

if __name__ == "__main__":
    np.median([1, 2])
"""
POOLS = {
    **{method: f"""
    import multiprocessing
    multiprocessing.set_forkserver_preload(["main"]) if "{method}" == "forkserver" else None
    with multiprocessing.get_context("{method}").Pool(2) as pool:
        found = pool.map(work, range(4))
""" for method in multiprocessing.get_all_start_methods()},
    "joblib": """
    import joblib
    found = joblib.Parallel(2)(joblib.delayed(work)(seed) for seed in range(4))
""",
    "distributed": """
    import distributed
    with distributed.Client(n_workers=1, threads_per_worker=2, host="127.0.0.1", dashboard_address=None,
                            scheduler_kwargs={"dashboard_address": "127.0.0.1:0"}, worker_dashboard_address="127.0.0.1:0") as client:
        found = client.gather(client.map(work, range(4)))
"""}


def run(folder, program, *options, **variables):
    (folder / "main.py").write_text(program, encoding="utf-8")
    (folder / "temporary").mkdir()
    environment = {name: value for name, value in os.environ.items() if not name.endswith("_NUM_THREADS")}
    done = subprocess.run([sys.executable, "-m", "spiraltorch", "--accelerate", *options, "main.py"], capture_output=True, text=True,
                          timeout=900, cwd=folder, env=environment | {"TMPDIR": str(folder / "temporary")} | variables)
    assert done.returncode == 0, done.stderr
    assert not list((folder / "temporary").glob("spiraltorch*"))
    return done.stdout, [line.removeprefix("spiraltorch: ") for line in done.stderr.splitlines() if line.startswith("spiraltorch: ")]


@pytest.mark.parametrize("pool", POOLS)
def test_workers_are_accelerated_on_one_thread_and_counted(tmp_path, pool):
    if pool in ("joblib", "distributed"):
        pytest.importorskip(pool)
    output, report = run(tmp_path, WORK + POOLS[pool] + "    print([(float(a), b, c) for a, b, c in found])", "--report")
    assert output == f"{[(49.5 + seed, 49.5 + seed, 1) for seed in range(4)]}\n"
    assert "numpy.median: 5 of 9 calls accelerated" in report
    assert sum(bool(re.fullmatch(r"passed on: [\d.]+ s in 4 calls of numpy.median: the dtype is complex128", line)) for line in report) == 1


def test_a_thread_that_waits_to_record_its_call_keeps_later_calls(tmp_path):
    program = """
import multiprocessing, threading, time
import numpy as np
from spiraltorch._accelerate import counts

def work():
    thread = threading.Thread(target=np.median, args=(np.arange(100.0),))
    with counts.on_change.__self__._lock:
        thread.start()
        while thread.is_alive() and not counts.since({}):
            time.sleep(0.01)
        np.median(np.arange(100.0))
    thread.join()

if __name__ == "__main__":
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        pool.apply(work)
"""
    assert run(tmp_path, program, "--report")[1] == ["numpy.median: 2 of 2 calls accelerated"]


def test_workers_of_workers_without_a_report(tmp_path):
    program = """
import concurrent.futures, multiprocessing, subprocess, sys

def describe(depth):
    if depth:
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
            return pool.submit(describe, depth - 1).result()
    import numpy, spiraltorch
    return "_spiraltorch_outcome" in numpy.median.__wrapped__.__code__.co_varnames, spiraltorch.get_num_threads()

if __name__ == "__main__":
    print(*describe(2), flush=True)
    subprocess.run([sys.executable, "-c", "import sys; print('spiraltorch' in sys.modules)"])
"""
    assert run(tmp_path, program, ST_NUM_THREADS="3") == ("True 3\nFalse\n", [])


def test_workers_also_get_the_semantics_that_the_program_chose(tmp_path):
    program = """
import multiprocessing, numpy, spiraltorch

def describe():
    gives_tensors = isinstance(spiraltorch.fft.fftfreq(2), spiraltorch.Tensor)
    return "_spiraltorch_outcome" in numpy.median.__wrapped__.__code__.co_varnames, gives_tensors

if __name__ == "__main__":
    spiraltorch.use_torch_semantics()
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        print(*pool.apply(describe))
"""
    assert run(tmp_path, program) == ("True True\n", [])


def test_a_safe_path_is_left_alone(tmp_path):
    output, _ = run(tmp_path, "import sys; print(sys.path)", PYTHONSAFEPATH="1")
    assert output == subprocess.check_output([sys.executable, "-P", "main.py"], text=True, timeout=900, cwd=tmp_path)


@pytest.mark.parametrize("option", ["--help", "-h"])
def test_the_help_has_the_options_of_the_launcher_and_the_commands(option):
    printed = subprocess.check_output([sys.executable, "-m", "spiraltorch", option], text=True, timeout=900)
    assert printed.index("--accelerate [--report] FILE.py") < printed.index("  topk  ")


def test_the_order_of_the_options(tmp_path):
    (tmp_path / "main.py").write_text("import sys; print(sys.argv)", encoding="utf-8")
    swapped, alone = (subprocess.run([sys.executable, "-m", "spiraltorch", "--report", *options, "main.py", "--report"], text=True,
                                     capture_output=True, timeout=900, cwd=tmp_path) for options in (["--accelerate"], []))
    assert (swapped.stdout, swapped.stderr) == ("['main.py', '--report']\n", "spiraltorch: no calls to accelerate\n")
    assert alone.returncode == 1 and "--accelerate --report main.py" in alone.stderr


def test_the_report_gives_reasons_by_their_time(tmp_path):
    pytest.importorskip("scipy.ndimage")
    program = """
import time
import numpy as np
from scipy import ndimage

class Slow(np.ndarray):
    def partition(self, *arguments, **options):
        time.sleep(0.4)

image = np.random.default_rng(0).random((40, 40))
ndimage.generic_filter(image[:8, :8], lambda window: time.sleep(0.001) or 0, 3)
image[3, 3] = np.nan
ndimage.median_filter(image, 3), ndimage.median_filter(image, 5), np.median(np.ones(3).view(Slow)), np.argsort(np.arange(5000))
try:
    ndimage.median_filter(image, 3, origin=5)
except ValueError:
    pass
"""
    rows = [re.fullmatch(r"passed on: ([\d.]+) s in (.*)", line) for line in run(tmp_path, program, "--report")[1]]
    seconds, reasons = zip(*((float(row[1]), row[2]) for row in rows if row), strict=True)
    assert list(seconds) == sorted(seconds, reverse=True)
    assert seconds[reasons.index("1 call of numpy.median: the input's type is Slow")] >= 0.4
    assert seconds[reasons.index("1 call of scipy.ndimage.generic_filter: the function is neither numpy.median nor numpy.nanmedian "
                                 "itself")] >= 0.06
    assert {"2 calls of scipy.ndimage.median_filter: the input has NaN",
            "1 call of scipy.ndimage.median_filter: this origin= is not supported",
            '1 call of numpy.argsort: the sort is not stable; kind="stable" would be accelerated'} <= set(reasons)
