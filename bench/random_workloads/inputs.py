# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random inputs: their shape, dtype, kind of data, memory layout and container."""
from __future__ import annotations

import importlib
import importlib.util
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa

from random_workloads import parquet
from random_workloads.case import Case, NDArray

st = importlib.import_module("spiraltorch")
torch = importlib.import_module("torch")
xr = importlib.import_module("xarray")

# The numbers are weights.
TABLE_DTYPES = {"float64": 42, "float32": 26, "int64": 12, "int32": 6, "uint8": 5, "uint16": 4, "int16": 3}
DTYPES = TABLE_DTYPES | {"float16": 2}
KINDS_OF_DATA = {"normal": 22, "uniform": 8, "lognormal": 10, "outliers": 6, "counts": 8, "prices": 8, "random walk": 5, "seasonal": 5,
                 "ratings": 5, "half zeros": 5, "mostly zeros": 4, "saturated": 3, "steps": 4, "ascending": 3, "descending": 1,
                 "nearly sorted": 3}

VALUE_RANGES = {"uint8": 255, "uint16": 16_000, "int16": 16_000, "int32": 1e6, "int64": 1e9, "float16": 8}
RELATIVE_TOLERANCES = {"float16": 4e-3, "float32": 2e-6}
MAX_TABLE_COLUMNS = 300


@dataclass
class Input:
    """`x` is the object that every library gets. Peers convert it with the `to_` methods, as part of their time."""

    x: Any
    values: NDArray  # the same elements in C order, with NaN for missing ones
    axis: int | None  # None: all axes together
    has_nan: bool  # whether NaNs were drawn; a small input may still have none
    is_from_parquet: bool = False  # then NaN in `values` stands for a null, and integers with nulls are float64 there

    def __post_init__(self) -> None:
        self.length = self.values.size if self.axis is None else self.values.shape[self.axis]
        self.slices = self.values.size // self.length
        self.nan = "omit" if self.has_nan else "propagate"
        is_table = self.values.ndim <= 2 and self.slices <= MAX_TABLE_COLUMNS and self.values.dtype != "float16"
        self.is_columns = is_table and self.axis == 0  # so data frame libraries can do the work
        is_reversed = isinstance(self.x, (np.ndarray, xr.DataArray)) and min(np.asarray(self.x).strides) < 0
        self.suits_torch = self.values.dtype != "uint16" and not is_reversed

    def to_numpy(self) -> Any:
        x = self.x
        if type(x) is np.ndarray:
            return x if x.dtype.isnative else x.astype(self.values.dtype)
        if isinstance(x, list):
            return np.array(x)
        if isinstance(x, np.ma.MaskedArray):
            return x.filled(np.nan)
        if isinstance(x, xr.DataArray):
            return x.values.astype(self.values.dtype, copy=False)
        if isinstance(x, (pd.Series, pd.DataFrame)) and self.is_from_parquet and self.has_nan:
            return x.to_numpy(self.values.dtype, na_value=np.nan)
        if isinstance(x, (pd.DataFrame, pa.Table)) and self.is_from_parquet:
            return np.asarray(x, self.values.dtype)
        return x.numpy() if isinstance(x, (torch.Tensor, st.Tensor)) else x.to_numpy()

    def numpy_forms(self) -> dict[str, Callable[[], Any]]:
        """Return the conversions that are worth trying before a sort, by the prefix of the peer's name."""
        if self.values.itemsize >= 4:
            return {"": self.to_numpy}
        return {"": self.to_numpy, "float32 ": lambda: widened(self.to_numpy())}

    def to_torch(self) -> Any:
        return self.x if isinstance(self.x, torch.Tensor) else torch.from_numpy(self.to_numpy())

    def to_pandas(self) -> Any:
        return self.x if isinstance(self.x, (pd.Series, pd.DataFrame)) else pandas_of(self.to_numpy())

    def to_polars(self) -> Any:
        if isinstance(self.x, (pl.Series, pl.DataFrame)):
            return self.x
        if isinstance(self.x, (pa.ChunkedArray, pa.Table)):
            return pl.from_arrow(self.x, rechunk=False)
        if self.is_from_parquet:
            return pl.from_pandas(self.x, rechunk=False)
        return polars_of(self.to_numpy(), self.has_nan)


def optional_peer(module: str) -> Any:
    """Return None if it is not installed. The tests run without the peers that only benchmarks use."""
    return importlib.import_module(module) if importlib.util.find_spec(module) else None


def widened(array: NDArray) -> NDArray:
    """Bottleneck has no fast code for 8 and 16 bits, and neither have NumPy's sorts on most CPUs."""
    return array if array.itemsize >= 4 else array.astype("float32")


def pandas_of(values: NDArray) -> Any:
    return pd.Series(values, copy=False) if values.ndim == 1 else pd.DataFrame(values, copy=False)


def polars_of(values: NDArray, has_nan: bool) -> Any:
    if values.ndim == 1:
        return pl.Series(values, nan_to_null=has_nan)
    return pl.DataFrame(values, orient="row", nan_to_null=has_nan)


def along(axis: int, part: slice) -> tuple[slice, ...]:
    """Return the index that applies a slice to one axis."""
    return (slice(None),) * axis + (part,)


def generate(rng: np.random.Generator, kind: str, shape: Sequence[int]) -> NDArray:
    """Return float64 data whose pattern runs along the last axis."""
    noise, position = rng.standard_normal(shape), np.arange(shape[-1])
    generators: dict[str, Callable[[], NDArray]] = {
        "normal": lambda: noise,
        "uniform": lambda: rng.random(shape),
        "lognormal": lambda: np.exp(1.5 * noise),
        "outliers": lambda: 100 + noise * np.where(rng.random(shape) < 0.02, 30, 1),
        "counts": lambda: np.floor(rng.exponential(6, shape)),
        "prices": lambda: np.round(100 + 0.05 * noise.cumsum(-1), 2),
        "random walk": lambda: noise.cumsum(-1),
        "seasonal": lambda: 10 * np.sin(2 * np.pi * position / 288) + noise,
        "ratings": lambda: rng.integers(1, 6, shape).astype("float64"),
        "half zeros": lambda: np.maximum(noise, 0),
        "mostly zeros": lambda: np.maximum(noise - 1.65, 0),
        "saturated": lambda: np.clip(noise, -1, 1),
        "steps": lambda: np.where(rng.random(shape) < 0.02, noise, 0).cumsum(-1) + noise[..., :1],
        "ascending": lambda: np.abs(noise).cumsum(-1),
        "descending": lambda: -np.abs(noise).cumsum(-1),
        "nearly sorted": lambda: position + 5 * noise,
    }
    return generators[kind]()


def draw_values(case: Case, shape: Sequence[int], axis: int = 0, dtypes: Mapping[str, int] = DTYPES, nan_chance: float = 0.25) -> NDArray:
    """Return an array in C order with a pattern along `axis`. Set the case's size, and its tolerance for computed results."""
    case.record("shape", "x".join(map(str, shape)))
    if case.from_parquet:
        dtypes = {dtype: weight for dtype, weight in dtypes.items() if dtype in TABLE_DTYPES}
    dtype, kind = case.choose_trait("dtype", dtypes), case.choose_trait("data", KINDS_OF_DATA)
    values = generate(case.rng, kind, [*shape[:axis], *shape[axis + 1:], shape[axis]])
    if dtype in VALUE_RANGES and kind not in ("counts", "ratings"):
        values = (values - values.min()) * (VALUE_RANGES[dtype] / (np.ptp(values) or 1))
    case.elements = values.size
    case.tolerance = RELATIVE_TOLERANCES.get(dtype, 1e-12) * np.abs(values).max()
    if case.from_parquet:
        typed = np.moveaxis(values, -1, axis).astype(dtype, order="C")
        return parquet.with_nulls(case, typed) if nan_chance > 0 else typed
    if dtype.startswith("float") and case.chance(nan_chance):
        share: Any = case.choose_trait("NaN", [0.001, 0.02, 0.3, "region"])
        if share == "region":  # like the land on a map of the ocean, or the years before a series begins
            values[:len(values) // 3] = np.nan
        else:
            values[case.rng.random(values.shape, "float32") < share] = np.nan
    return np.moveaxis(values, -1, axis).astype(dtype, order="C")


def add_infinities(case: Case, values: NDArray) -> None:
    """Sometimes make a few floats infinite, as divisions by zero do."""
    if case.traits["dtype"].startswith("float") and case.chance(0.15):
        count = case.choose_trait("infinities", [1, 3])
        values.flat[case.rng.integers(values.size, size=count)] = case.rng.choice([np.inf, -np.inf], count)


def draw_layout(case: Case, values: NDArray, for_tensor: bool = False) -> NDArray:
    """Return an equal array with a random memory layout."""
    weights = {"C": 70, "strided": 7}
    if values.ndim > 1:
        weights |= {"Fortran": 12, "cropped": 6}
    if not for_tensor:
        weights |= {"reversed": 3, "big-endian": 3}
    layouts: dict[str, Callable[[], NDArray]] = {
        "C": lambda: values,
        "strided": lambda: np.stack([values] * 3, -1)[..., 1],  # a column of a table, or a channel of an image
        "Fortran": lambda: np.asfortranarray(values),
        "cropped": lambda: np.pad(values, [(0, 0)] * (values.ndim - 1) + [(1, 2)])[..., 1:-2],
        "reversed": lambda: values[::-1].copy()[::-1],
        "big-endian": lambda: values.astype(values.dtype.newbyteorder(">")),
    }
    return layouts[case.choose_trait("layout", weights)]()


def usual_containers(values: NDArray, axis: int | None) -> dict[str, int]:
    """Return the weights of the containers in which such data is commonly held."""
    weights = {"NumPy": 60, "xarray": 4}
    if values.dtype != "uint16":
        weights |= {"torch.Tensor": 7, "st.Tensor": 3}
    if values.dtype == "float16":
        return weights
    is_table = values.ndim == 2 and values.shape[1] <= min(MAX_TABLE_COLUMNS, len(values)) and axis is not None
    if values.ndim == 1 or is_table:
        weights |= {"pandas": 20, "polars": 10}
    if values.ndim == 1:
        weights |= {"Arrow": 3, "nullable pandas": 3}
    if values.ndim == 1 and values.size < 100_000 and values.itemsize == 8:
        weights["list"] = 3
    return weights


def draw_container(case: Case, values: NDArray, axis: int | None, weights: Mapping[str, int] | None = None) -> Input:
    if case.from_parquet:
        return Input(parquet.read_back(case, values, weights or usual_containers(values, axis)), values, axis, "nulls" in case.traits, True)
    has_nan = "NaN" in case.traits
    containers: dict[str, Callable[[], Any]] = {
        "NumPy": lambda: draw_layout(case, values),
        "masked": lambda: np.ma.MaskedArray(values, np.isnan(values), copy=True),
        "xarray": lambda: xr.DataArray(draw_layout(case, values)),
        "torch.Tensor": lambda: torch.from_numpy(draw_layout(case, values, for_tensor=True)),
        "st.Tensor": lambda: st.from_numpy(draw_layout(case, values, for_tensor=True)),
        "pandas": lambda: pandas_of(values).copy(),
        "nullable pandas": lambda: pd.Series(pd.array(values)),
        "polars": lambda: polars_of(values, has_nan),
        "Arrow": lambda: pa.chunked_array([pa.array(part, from_pandas=True) for part in np.array_split(values, 4)]),
        "list": values.tolist,
    }
    name = case.choose_trait("container", weights or usual_containers(values, axis))
    return Input(containers[name](), values, axis, has_nan)


def draw_shape(case: Case, min_length: int = 3) -> tuple[list[int], int]:
    """Return a shape of one to three axes with about the case's number of elements, and the axis to work along."""
    if case.from_parquet:
        columns = case.choose({1: 80, 2: 10, 5: 10})
        return [max(case.elements // columns, min_length), columns][:1 + (columns > 1)], 0
    dimensions = case.choose({1: 40, 2: 45, 3: 15})
    if dimensions == 1:
        return [case.elements], 0
    length = case.log_uniform(min_length, case.elements // 2 ** (dimensions - 1))
    slices = max(case.elements // length, 2)
    shape = [slices]
    if dimensions == 3:
        first = case.log_uniform(2, slices // 2)
        shape = [first, max(slices // first, 2)]
    axis = case.choose_trait("axis", range(dimensions))
    shape.insert(axis, length)
    return shape, axis


def draw_slices(case: Case, min_length: int = 3, dtypes: Mapping[str, int] = DTYPES, nan_chance: float = 0.25) -> tuple[Input, int]:
    """Draw the input and the axis of a function that needs an axis."""
    shape, axis = draw_shape(case, min_length)
    return draw_container(case, draw_values(case, shape, axis, dtypes, nan_chance), axis), axis


def draw_sample(case: Case, min_length: int = 3, nan_chance: float = 0.25, may_have_infinities: bool = False) -> Input:
    """Draw the input of a statistic. It may be masked, or be reduced over all axes."""
    shape, pattern_axis = draw_shape(case, min_length)
    values = draw_values(case, shape, pattern_axis, nan_chance=nan_chance)
    if may_have_infinities:
        add_infinities(case, values)
    axis: int | None = pattern_axis
    if values.ndim > 1 and not case.from_parquet and case.chance(0.1):
        axis = case.record("axis", None)
    weights = usual_containers(values, axis)
    if "NaN" in case.traits:
        weights["masked"] = 10
    return draw_container(case, values, axis, weights)
