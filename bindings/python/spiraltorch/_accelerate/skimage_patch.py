# SPDX-License-Identifier: AGPL-3.0-or-later
"""Hooks for scikit-image's rank.median and rank.percentile.

They replace the compiled loops, so the conversions, warnings and errors before those stay scikit-image's. Its windows are truncated at the
borders and skip masked pixels, which is the engine's rule for NaN. An empty window gives 0.
"""
from __future__ import annotations

import functools
import itertools
from collections.abc import Callable
from typing import Any

import numpy as np

from .._core.declined import require
from .._select.accepted_arrays import NDArray
from .._select.filter_windows import Window, window_of
from .._select.slabs import filter_in_slabs, overlaps
from .hooks import hook, install_hooks
from .trials import Private, Samples, scattered

install = functools.partial(install_hooks, "skimage")


def _quantiles(q: float, window: Window, image: NDArray, mask: NDArray | None = None) -> Any:
    if not window.uses_constant and (mask is None or mask.all()):  # an inner slab, whose windows are all complete
        return window.apply(image, q, None, "omit")
    values = image.astype("f4") if mask is None else np.where(mask, image, np.float32(np.nan))
    found = window.apply(values, q, np.array(np.nan, "f4"), "omit")
    return np.fmax(found, 0, out=found)


def _filter(image: NDArray, footprint: NDArray, mask: NDArray | None, out: NDArray, shifts: tuple[Any, ...], q: float) -> None:
    require(image.dtype in (np.uint8, np.uint16) and out.dtype == image.dtype, "out= has another dtype")
    require(out.shape == (*image.shape, 1) and out.flags.c_contiguous and not overlaps(image, out), "this out= is not supported")
    require(mask is None or (mask.shape == image.shape and not overlaps(mask, out)), "this mask= is not supported")
    require(all(type(shift) in (int, bool) and abs(shift) < 128 for shift in shifts), "this shift is not supported")
    window = window_of(image.ndim, None, footprint, "constant", shifts, None)
    filter_in_slabs(functools.partial(_quantiles, q), window, (image,) if mask is None else (image, mask), out[..., 0], 8, mask is None)


def _samples(ndim: int, *quantiles: float) -> Samples:
    """The sparse mask leaves some windows empty."""
    shape = (9, 8, 3)[:ndim]
    noise = scattered(int(np.prod(shape)), 4096).reshape(shape)
    images = (noise % 256).astype("u1"), (noise % 3 * 127).astype("u1"), noise.astype("u2"), (noise % 5).astype("u2")
    footprints = [np.ones((size,) * ndim, "u1") for size in (1, 2, 3)] + [(noise[:5, :4] % 3 > 0).astype("u1")]
    masks = None, (noise % 7 > 1).astype("u1"), (noise % 7 == 0).astype("u1")
    for image, footprint, mask in itertools.product(images, footprints, masks):
        for shifts in ((0, 0), (1, 0), (-1, 1)) if ndim == 2 and len(footprint) > 2 else ((0,) * ndim,):
            arguments, bins = (image, footprint, mask, np.zeros((*shape, 1), image.dtype), *shifts), max(int(image.max()) + 1, 256)
            yield from ([(*arguments, q, 0.0, bins) for q in (*quantiles, 0.1, 0.5, 0.9)] if quantiles else [(*arguments, bins)])


def _hook(module: str, attribute: str, name: str, last_parameters: str, *sample_options: Any) -> Callable[[Callable[..., None]], object]:
    samples = functools.partial(_samples, *sample_options)
    private = Private((0, 26), f"image, footprint, mask, out, shift_x, shift_y, {last_parameters}", samples)
    return hook(f"skimage.filters.rank.{module}", attribute, name=f"skimage.filters.rank.{name}", min_size=0, private=private)


@_hook("generic_cy", "_median", "median", "n_bins", 2)
def _median(image: NDArray, footprint: NDArray, mask: NDArray | None, out: NDArray, shift_x: int, shift_y: int, n_bins: int) -> None:
    _filter(image, footprint, mask, out, (shift_y, shift_x), 0.5)


@_hook("generic_cy", "_median_3D", "median", "shift_z, n_bins", 3)
def _median_3d(image: NDArray, footprint: NDArray, mask: NDArray | None, out: NDArray, shift_x: int, shift_y: int, shift_z: int,
               n_bins: int) -> None:
    require(shift_x == shift_y == shift_z == 0, "the footprint of a volume is shifted")
    _filter(image, footprint, mask, out, (0, 0, 0), 0.5)


@_hook("percentile_cy", "_percentile", "percentile", "p0, p1, n_bins", 2, 0.0, 0.25, 1.0)
def _percentile(image: NDArray, footprint: NDArray, mask: NDArray | None, out: NDArray, shift_x: int, shift_y: int, p0: float, p1: float,
                n_bins: int) -> None:
    _filter(image, footprint, mask, out, (shift_y, shift_x), p0)
