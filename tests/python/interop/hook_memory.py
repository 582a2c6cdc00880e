# SPDX-License-Identifier: AGPL-3.0-or-later
"""Prints the peak extra memory of hooked calls without and with accelerate(), in multiples of the input, as lines of JSON. Linux only.

usage: python hook_memory.py LIBRARY INPUT [CALL ...]

INPUT is a dtype, and optionally "F" for Fortran order or "nan" for missing values, as in "f4 F".
Each call runs in a forked process, because the engine keeps its workspace. The resident size also has what C code allocates.
"""
from __future__ import annotations

import ctypes
import importlib
import json
import multiprocessing
import re
import sys
import warnings
from pathlib import Path
from typing import Any

import numpy as np

import spiraltorch as st
from spiraltorch._accelerate.hooks import ignoring_cost
from spiraltorch._select import slabs

BYTES = 1 << 22
ALLOWANCE = 0.25
M_MMAP_THRESHOLD, PR_SET_THP_DISABLE = -3, 41

# The calls get a vector x, an image, a stack of 16 frames, and what _names adds.
CALLS = {
    "numpy": """
        np.median(x); np.median(x, overwrite_input=True); np.median(stack, 0); np.median(stack, 0, overwrite_input=True)
        np.median(stack, (0, 2), overwrite_input=True); np.median(image[:, 1:], overwrite_input=True)
        np.median(x[:len(x) // 10 * 10].reshape(-1, 10), 0, overwrite_input=True)
        np.nanmedian(stack, 0); np.nanmedian(x.reshape(64, -1), 1); np.quantile(stack, [0.1, 0.9], 0, overwrite_input=True)
        np.percentile(x, 90); np.nanquantile(image, 0.9, 0); np.nanpercentile(x, [10, 90])
        np.quantile(x, 0.3, weights=keys, method="inverted_cdf"); np.ma.median(masked, 0); np.ma.median(masked)
        np.ma.median(masked, 0, overwrite_input=True); np.argsort(x, kind="stable"); np.argsort(image, 0, kind="stable")
        """ + "np.top_k(x, 10)" * hasattr(np, "top_k"),
    "bottleneck": """
        lib.median(x); lib.median(stack, 0); lib.nanmedian(image, 1); lib.move_median(x, 11); lib.move_median(x, 10)
        lib.move_median(stack, 4, 1, 0); lib.move_median(image, 50, 1); lib.move_median(x, 2)""",
    "numbagg": "lib.nanmedian(stack, axis=0); lib.nanquantile(image, [0.1, 0.9], 1)",
    "scipy.ndimage": """
        lib.median_filter(image, 3); lib.median_filter(stack, (1, 1, 3), output=out); lib.median_filter(stack, (3, 1, 1), output=stack)
        lib.median_filter(stack, (1, 1, 3), output=out[::-1]); lib.percentile_filter(image, 30, (1, 5))
        lib.rank_filter(image, 1, 2); lib.generic_filter(image, np.nanmedian, 2)
        lib.generic_filter(stack, np.median, (1, 3, 1), output=out); lib.median(x, keys, range(100))""",
    "scipy.signal": "lib.medfilt(image, 3); lib.medfilt2d(image)",
    "scipy.stats": """
        lib.quantile(stack, 0.3); lib.median_abs_deviation(x); lib.median_abs_deviation(stack); lib.iqr(stack, 0); lib.trim_mean(x, 0.1)
        lib.trim_mean(stack, 0.1); lib.rankdata(x); lib.rankdata(image, "ordinal", axis=0); lib.mannwhitneyu(x[::2], x[1::2])
        lib.binned_statistic(keys, x, "median"); lib.binned_statistic_2d(keys, keys, x, "median")
        lib.binned_statistic_dd([keys], x, "median")""",
    "astropy.stats": """
        lib.sigma_clip(x); lib.sigma_clip(stack, axis=0); lib.sigma_clip(masked, axis=0); lib.sigma_clip(x, masked=False)
        lib.sigma_clip(stack, axis=0, copy=False); lib.sigma_clip(masked); lib.sigma_clip(x, stdfunc="mad_std")""",
    "skimage.filters.rank": """
        lib.median(image, np.ones((3, 3))); lib.median(stack, np.ones((3, 3, 3)))
        lib.percentile(image, np.ones((5, 5)), mask=image, p0=0.3)""",
    "pandas": """
        series.median(); nullable.median(); series.rank(); nullable.rank(); arrow.rank(); frame.rank(); frame.corr("spearman")
        series.nlargest(5); nullable.nsmallest(5); frame.nlargest(5, 0); frame.nsmallest(5, 0)
        series.groupby(keys).median(); nullable.groupby(keys).median(); frame.groupby(keys[::16]).median(); series.groupby(keys).rank()
        frame.groupby(keys[::16]).rank(); series.groupby(keys).quantile(0.9); frame.groupby(keys[::16]).quantile([0.1, 0.9])
        series.groupby(keys).nlargest(3); series.groupby(keys).nsmallest(3); series.rolling(9).median(); series.rolling(9).quantile(0.3)
        series.rolling(9).rank(); series.expanding().median(); frame.rolling(9).median(); frame.rolling(9).quantile(0.3)
        frame.rolling(9).rank(); nullable.groupby(keys).median(skipna=False); series.groupby(keys).rolling(9).median()
        series.quantile(0.9); frame.quantile(0.9); frame.quantile([0.1, 0.9], axis=1); shifted.corr("spearman")""",
    "torch": """
        x.topk(10); image.topk(image.shape[1] // 2); x.kthvalue(99); x.median(); stack.median(0); x.view(4, -1).median(0); x.quantile(0.3)
        stack.quantile(x.new_tensor([0.1, 0.9]), 0); x.sort(stable=True); image.sort()""",
}


def _names(library: str, kind: str, size: int) -> dict[str, Any]:
    dtype, _, variant = kind.partition(" ")
    rng, lib = np.random.default_rng(0), importlib.import_module(library)
    x = (rng.random(size // np.dtype(dtype).itemsize) * 250).astype(dtype)
    if variant == "nan":
        x[::97] = np.nan
    order: Any = "F" if variant == "F" else "C"
    names = {"x": x, "image": x.reshape(-1, 512, order=order), "stack": x.reshape(16, -1, 128, order=order)}
    if library == "torch":
        return {name: lib.from_numpy(each) for name, each in names.items()}
    if library == "pandas":
        names |= {"series": lib.Series(x), "frame": lib.DataFrame(x.reshape(-1, 16, order=order)), "nullable": lib.Series(lib.array(x)),
                  "arrow": lib.Series(x, dtype=f"{x.dtype}[pyarrow]")}
        names["shifted"] = names["frame"].fillna(0).shift()  # all columns lack the same row
    return names | {"np": np, "lib": lib, "keys": rng.integers(0, 100, x.size), "out": np.ones_like(names["stack"]),
                    "masked": np.ma.MaskedArray(names["stack"], ~(names["stack"] < 240))}


def _anonymous_bytes(field: str) -> int:
    """Pages of code do not count. A forked process maps them again as it runs."""
    status = dict(re.findall(r"(\w+):\s*(\d+) kB", Path("/proc/self/status").read_text(encoding="utf-8")))
    return (int(status[field]) - int(status["RssFile"])) * 1024


def _peak(call: str, small: dict[str, Any], large: dict[str, Any], is_accelerated: bool) -> tuple[float, dict[str, int]]:
    """Return the extra memory, and the number of accelerated calls of each function."""
    def measure() -> None:
        if is_accelerated:
            st.accelerate()
        with ignoring_cost():
            eval(call, small)  # for its imports and caches
        handle = st.accelerate() if is_accelerated else None
        ctypes.CDLL(None).malloc_trim(0)
        Path("/proc/self/clear_refs").write_text("5", encoding="ascii")  # resets the peak
        before = _anonymous_bytes("VmRSS")
        large["result"] = eval(call, large)
        peak = (_anonymous_bytes("VmHWM") - before) / BYTES
        sender.send((round(peak, 2), {name: calls.accelerated for name, calls in handle.calls.items()} if handle else {}))

    receiver, sender = multiprocessing.Pipe(False)
    child = multiprocessing.get_context("fork").Process(target=measure)
    child.start()
    child.join()
    assert child.exitcode == 0, call
    return receiver.recv()  # type: ignore[no-any-return]


def main(library: str, kind: str, *calls: str) -> None:
    """The original is measured only if the hook exceeds the allowance by itself, since it is slow."""
    ctypes.CDLL(None).mallopt(M_MMAP_THRESHOLD, 1 << 16)  # so that freed arrays are not resident
    ctypes.CDLL(None).prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0)
    warnings.simplefilter("ignore")
    st.set_num_threads(1)
    slabs.SPARE_BYTES = slabs.MAX_EXCESS_BYTES = BYTES // 8  # so that these inputs count as large
    small, large = _names(library, kind, 1 << 15), _names(library, kind, BYTES)
    st.accelerate().stop()  # compiles the hooks once for all children
    for call in calls or re.split(r"[;\n]\s*", CALLS[library].strip()):
        flag, counts = _peak(call, small, large, True)
        plain = re.sub(r"np\.\w*median,", "len,", call)  # generic_filter takes the same memory with a faster function
        original = _peak(plain, small, large, False)[0] if flag > ALLOWANCE and any(counts.values()) else None
        print(json.dumps({"call": call, "original": original, "flag": flag, "accelerated": counts}), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
