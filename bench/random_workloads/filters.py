# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random median filters of signals, images and volumes."""
from __future__ import annotations

import math
from typing import Any

import bottleneck as bn
import numpy as np
import scipy.ndimage
from numpy.lib.stride_tricks import sliding_window_view

from random_workloads.case import Case, NDArray
from random_workloads.inputs import TABLE_DTYPES, Input, along, draw_container, draw_values, optional_peer, st, widened
from random_workloads.windows import MAX_WORK

cv2 = optional_peer("cv2")

IMAGE_DTYPES = {"uint8": 8, "uint16": 4, "float32": 5, "float64": 3, "int16": 1}
IMAGE_SIDES = [3, 3, 3, 5, 5, 7, 9, 15, 31]
SIDES = {"signal": [3, 5, 9, 21, 101, 1001], "lines": [3, 5, 17, 31], "image": IMAGE_SIDES, "RGB": IMAGE_SIDES, "volume": [3, 3, 5]}
PAD_MODES: dict[str, Any] = {"reflect": "symmetric", "nearest": "edge", "constant": "constant"}  # NumPy's names for SciPy's modes


def draw_window(case: Case) -> tuple[str, list[int], str]:
    """Return the form of the input, the window's size along each axis, and the border mode."""
    form = case.choose_trait("form", {"signal": 5, "lines": 2, "image": 9, "RGB": 2, "volume": 3})
    side = case.choose(SIDES[form])
    sizes = {"signal": [side], "lines": case.choose([[1, side], [side, 1]]), "image": [side, side], "RGB": [side, side, 1],
             "volume": [side, side, side]}
    case.record("window", "x".join(map(str, sizes[form])))
    return form, sizes[form], case.choose_trait("mode", {"reflect": 4, "nearest": 4, "constant": 1})


def draw_input(case: Case, form: str, size: list[int], dtype: str, nan_chance: float) -> Input:
    stretch = case.choose([1, 1.15, 1.33, 0.75, 3])
    proportions = {"signal": [1.0], "volume": [1 / stretch, 1, stretch]}.get(form, [1 / stretch, stretch])
    channels = [3] if form == "RGB" else []
    edge = (case.elements / math.prod(channels)) ** (1 / len(proportions))
    shape = [max(round(edge * proportion), 2 * max(size)) for proportion in proportions] + channels
    values = draw_values(case, shape, min(1, len(shape) - 1), {dtype: 1}, nan_chance)
    case.tolerance = 0
    return draw_container(case, values, None, {"NumPy": 1})


def pad(array: NDArray, size: list[int], mode: str) -> Any:
    return np.pad(array, [(side // 2, side // 2) for side in size], PAD_MODES[mode])


def sorted_windows(array: NDArray, size: list[int], mode: str) -> NDArray:
    """Return a row for each element."""
    windows = sliding_window_view(pad(widened(array), size, mode), size).copy().reshape(array.size, -1)
    windows.sort()
    return windows


def opencv_filter(image: NDArray, side: int, mode: str) -> Any:
    if mode == "nearest":
        return cv2.medianBlur(image, side)
    margin, border = side // 2, cv2.BORDER_REFLECT if mode == "reflect" else cv2.BORDER_CONSTANT
    padded = cv2.copyMakeBorder(image, margin, margin, margin, margin, border)
    return cv2.medianBlur(padded, side)[margin:-margin, margin:-margin]


def bottleneck_filter(array: NDArray, size: list[int], mode: str) -> Any:
    """For windows along one axis. A window with NaN gives NaN."""
    side = max(size)
    axis = size.index(side)
    return bn.move_median(widened(pad(array, size, mode)), side, axis=axis)[along(axis, slice(side - 1, None))]


def median_filter(case: Case) -> None:
    form, size, mode = draw_window(case)
    side, area = max(size), math.prod(size)
    has_one_axis = side == area
    dtype = case.choose(TABLE_DTYPES if has_one_axis else IMAGE_DTYPES)
    suits_opencv = form in ("image", "RGB") and (dtype == "uint8" or (side <= 5 and dtype != "float64"))
    if not suits_opencv and not has_one_axis:
        case.elements = min(case.elements, MAX_WORK // area)
    data = draw_input(case, form, size, dtype, nan_chance=0)
    case.ours = lambda: st.median_filter(data.x, size, mode=mode)
    if suits_opencv and cv2:
        case.add_peer("OpenCV", lambda: opencv_filter(data.to_numpy(), side, mode))
    if has_one_axis:
        case.add_peer("Bottleneck*", lambda: bottleneck_filter(data.to_numpy(), size, mode))
    if form == "signal" or not case.peers or case.elements * area < 500_000:
        case.add_peer("SciPy", lambda: scipy.ndimage.median_filter(data.to_numpy(), size, mode=mode))
    if not suits_opencv and not has_one_axis:
        case.add_peer("np.sort*", lambda: sorted_windows(data.to_numpy(), size, mode)[:, area // 2])


def median_filter_with_nan(case: Case) -> None:
    """The filters of SciPy and OpenCV are undefined for NaN."""
    form, size, mode = draw_window(case)
    area = math.prod(size)
    case.elements = min(case.elements, MAX_WORK // area)
    data = draw_input(case, form, size, case.choose(["float32", "float64"]), nan_chance=1)
    nan = case.choose_trait("nan", {"omit": 3, "propagate": 1})

    def by_sorting_windows() -> Any:
        windows = sorted_windows(data.to_numpy(), size, mode)
        medians = windows[:, area // 2].copy()
        with_nan = np.flatnonzero(np.isnan(windows[:, -1]))
        if nan == "omit":
            counts = area - np.isnan(windows[with_nan]).sum(1)
            medians[with_nan] = windows[with_nan, counts // 2]
        else:
            medians[with_nan] = np.nan
        return medians

    case.ours = lambda: st.median_filter(data.x, size, mode=mode, nan=nan)
    case.add_peer("np.sort*", by_sorting_windows)
    if max(size) == area and nan == "propagate":
        case.add_peer("Bottleneck*", lambda: bottleneck_filter(data.to_numpy(), size, mode))
