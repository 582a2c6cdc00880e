# SPDX-License-Identifier: AGPL-3.0-or-later
"""Replaces PyTorch's CUDA kernels of topk, kthvalue, median and quantile, as torch_patch.py does for the CPU. ROCm has the same key.

Nothing here waits for the device or copies to it, so every call can be captured in a graph. Who answers a call depends only on its
arguments, never on timings or the batch size: ties then break alike in eager mode, in a graph, in a recomputation and on every rank.
The exception is a kind of call that runs out of memory the first time, which then stays with PyTorch in this process.
"""

from __future__ import annotations

import functools
import itertools
import types
from collections.abc import Callable
from typing import Any

from .. import _engine
from .._core.declined import DECLINING_ERRORS, Declined, reason_of, require
from . import counts
from .torch_patch import float32_rank_dtype, original_kernel, replace_kernels, torch

# For shorter rows PyTorch's top-k mostly needs two launches, and the way through Python would cost what the kernel saves.
MIN_LENGTH = 8192
MAX_K = 2048  # the limit of the filter kernel
_TOO_SHORT = f"the rows have fewer than {MIN_LENGTH:,} elements"
_TOO_MANY = f"k is over {MAX_K:,}"
_NEEDS_COPY = "the layout would need a copy"
_NO_MEMORY = "the GPU was out of memory in the first call of this shape, dtype and k"
_BACKEND = "hip" if torch.version.hip else "cuda"
_MAX_KINDS = 4096  # far more than lie between a call and its recomputation
_declined_kinds: set[tuple[Any, ...]] = set()  # of calls whose first one ran out of memory


# ---- The rule: each returns why PyTorch keeps a call, or "". They are flat, since short rows pay for every Python call ----


def _layout_rule(x: Any, dim: int | None) -> str:
    """The engine copies x unless one stride reaches all rows, or without `dim` all elements. A batch of one counts as a larger one."""
    if x.is_contiguous() and dim in (None, -1, x.dim() - 1):
        return ""
    axes = [axis for axis, size in enumerate(x.shape) if size > 1]
    if dim is not None:
        axes = sorted({0, *axes} - {dim % x.dim()})
    return "" if all(x.stride(outer) == x.shape[inner] * x.stride(inner) for outer, inner in itertools.pairwise(axes)) else _NEEDS_COPY


def _median_rule(x: Any, dim: int | None = None, keepdim: bool = False) -> str:
    return _TOO_SHORT if x.numel() < MIN_LENGTH or (dim is not None and x.shape[dim] < MIN_LENGTH) else _layout_rule(x, dim)


def _kthvalue_rule(x: Any, k: int, dim: int = -1, keepdim: bool = False) -> str:
    return _TOO_SHORT if x.shape[dim] < MIN_LENGTH else _layout_rule(x, dim)


def _topk_rule(x: Any, k: int, dim: int = -1, largest: bool = True, sorted: bool = True) -> str:
    if x.shape[dim] < MIN_LENGTH:
        return _TOO_SHORT
    return _TOO_MANY if k > MAX_K else _layout_rule(x, dim)


def _quantile_rule(x: Any, q: Any, dim: int | None = None, keepdim: bool = False) -> str:
    if type(x) is not torch.Tensor and type(x) is not torch.nn.Parameter:  # first, since comparing a symbolic size would specialize a graph
        return "the input is a subclass, or is being compiled"
    if x.requires_grad:
        return "the input needs a gradient"
    return "q is on the device" if isinstance(q, torch.Tensor) else _median_rule(x, dim)


@functools.cache
def _obstacle(index: int) -> str:
    """Return why a GPU is left to PyTorch, or "". Says so once, because the user has asked for it."""
    device = f"{_BACKEND}:{index}"
    try:
        _engine._gpu_state(device)
        has_failed = any(gpu["id"] == device and "its last check failed" in gpu["reason"] for gpu in _engine._gpu_devices())
        reason = f"{device} has failed 'spiraltorch check {device}', and must pass it first" if has_failed else ""
    except (ValueError, _engine.Error) as error:
        reason = getattr(error, "message", str(error))
    if reason:
        counts.stay_off(device, f"torch on {device}", reason)
    return reason


# ---- The operators ----


def _topk(x: Any, k: int, dim: int = -1, largest: bool = True, sorted: bool = True) -> Any:
    return _engine.topk(x, k, dim, largest)  # always sorted, as on the CPU


def _kthvalue(x: Any, k: int, dim: int = -1, keepdim: bool = False) -> Any:
    values, indices = _engine.rank_window(x, k - 1, k, dim)
    return (values, indices) if keepdim else (values.squeeze_(dim), indices.squeeze_(dim))


def _median(x: Any) -> Any:
    return _engine.quantile(x, 0.5, method="lower")


def _median_along(x: Any, dim: int, keepdim: bool = False) -> Any:
    value, index = _kthvalue(x, (x.shape[dim] + 1) // 2, dim, keepdim)
    if not x.is_floating_point():
        return value, index
    # A row with a NaN must give its first one. So do max and top-1, on the device. Along an outer axis, max takes up to 0.5 GiB of scratch.
    top, top_index = x.max(dim, keepdim) if x.stride(dim) == 1 else (each.view_as(value) for each in _engine.topk(x, 1, dim))
    has_nan = top.isnan()
    return torch.where(has_nan, top, value, out=value), torch.where(has_nan, top_index, index, out=index)


@functools.lru_cache(256)
def _neighbors(q: float, count: int, dtype: Any, interpolation: str) -> tuple[Any, float | None]:
    """Return the points of the elements that PyTorch takes for q, as `rounded_ranks.neighbors` does, and the weight if there are two."""
    from .._select import rounded_ranks  # it needs NumPy, which the other kernels do not

    require(dtype in (torch.float32, torch.float64), "the dtype is neither float32 nor float64")
    require(0 <= q <= 1, "this q= is not supported")  # rounding could hide that
    rank_dtype = float32_rank_dtype() if dtype is torch.float32 else dtype
    require(rank_dtype is not None, "this version of PyTorch rounds its ranks in an unknown way")
    rounded = torch.tensor([q], dtype=dtype, device="cpu").to(rank_dtype)
    points, weights = rounded_ranks.neighbors(_engine.as_numpy(rounded), count, interpolation)
    return (points.item(), None) if weights is None else (tuple(points.tolist()), weights.item())


def _quantile(x: Any, q: float, dim: int | None = None, keepdim: bool = False, *, interpolation: str = "linear") -> Any:
    points, weight = _neighbors(q, x.numel() if dim is None else x.shape[dim], x.dtype, interpolation)
    found: Any = _engine.quantile(x, points, dim, keepdim=keepdim, method="nearest")
    return found if weight is None else torch.lerp(found[0], found[1], weight)  # PyTorch's own rounding


_OPERATORS: dict[str, tuple[Callable[..., str], Callable[..., Any]]] = {
    "topk": (_topk_rule, _topk),
    "kthvalue": (_kthvalue_rule, _kthvalue),
    "median": (_median_rule, _median),
    "median.dim": (_median_rule, _median_along),
    "quantile": (_quantile_rule, _quantile),
    "quantile.scalar": (_quantile_rule, _quantile),
}


def _counting_compilation(name: str, on_engine: Callable[..., Any], x: Any, *args: Any, **kwargs: Any) -> Any:
    device = f"{_BACKEND}:{x.get_device()}"
    before = _engine._gpu_state(device)[1]
    result = on_engine(x, *args, **kwargs)
    if (seconds := _engine._gpu_state(device)[1] - before) > 0:
        counts.add(name, counts.COMPILING, 1, seconds)
    return result


@functools.lru_cache(_MAX_KINDS)
def _history_of(kind: tuple[Any, ...]) -> types.SimpleNamespace:
    """Return what is known of a kind of call. Only recent kinds are remembered, since a service may never stop meeting new shapes."""
    return types.SimpleNamespace(has_fitted=False)


def _within_memory(name: str, kind: tuple[Any, ...], run: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    """Run a call, unless the first of its kind ran out of memory. Later ones raise, since a recomputation must break ties alike."""
    require(kind not in _declined_kinds, _NO_MEMORY)
    history = _history_of(kind)
    try:
        result = run(*args, **kwargs)
    except (MemoryError, torch.OutOfMemoryError) as error:
        if history.has_fitted:
            raise torch.OutOfMemoryError(f"{name} in SpiralTorch: {error}") from error
        _declined_kinds.add(kind)
        counts.stay_off("GPU memory", f"{name} of shape {list(args[0].shape)}", _NO_MEMORY)
        raise Declined(_NO_MEMORY) from None
    history.has_fitted = True
    return result


def _kernel(name: str) -> Callable[..., Any]:
    """Return a kernel that gives the engine what the rule allows. The original takes all that the engine rejects, and raises errors."""
    rule, on_engine = _OPERATORS[name]
    public_name, original = f"torch.{name.partition('.')[0]} (GPU)", original_kernel(name, "CUDA")
    timed = functools.partial(_counting_compilation, public_name, on_engine)
    short_calls = counts.tally_of(public_name, _TOO_SHORT)

    def kernel(*args: Any, **kwargs: Any) -> Any:
        x = args[0]
        try:
            reason = rule(*args) or _obstacle(x.get_device())
            if not reason:
                given = (x.detach(), *args[1:]) if x.requires_grad else args
                kind = name, x.get_device(), x.shape, x.dtype, args[1] if name in ("topk", "kthvalue") else None
                result = _within_memory(public_name, kind, timed if counts.is_timing else on_engine, given, kwargs)
                counts.add(public_name)
                return result
        except (*DECLINING_ERRORS, ImportError) as error:
            reason = reason_of(error)
            if isinstance(error, _engine.Error):
                reason = "the engine failed on this GPU"
                device = f"{_BACKEND}:{x.get_device()}"
                counts.stay_off(device, f"torch on {device}", error.message)
        if reason is _TOO_SHORT and not counts.is_timing and counts.on_change is None:
            short_calls[0] += 1  # saves a Python call
            return original(*args, **kwargs)
        finish = counts.pass_on(public_name, reason)
        try:
            return original(*args, **kwargs)
        finally:
            if finish is not None:
                finish()

    return kernel


def install() -> Callable[[], None]:
    """Register the kernels, and return the function that restores PyTorch's. No GPU is touched before its first long row."""
    if not torch.backends.cuda.is_built():
        counts.stay_off("GPUs", "torch on GPUs", "this PyTorch is built for neither CUDA nor ROCm")
        return lambda: None
    _obstacle.cache_clear()
    return replace_kernels("CUDA", _OPERATORS, _kernel)
