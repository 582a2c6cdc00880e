# SPDX-License-Identifier: AGPL-3.0-or-later
"""Replaces PyTorch's CPU kernels of topk, kthvalue, median, sort and quantile, through torch.library. torch_sort.py has that of sort.

The first four are replaced below autograd, so PyTorch's own backward formulas use the engine's indices. quantile has no formula, because
it is composed of other operators; it is replaced above autograd too, where the engine rejects tensors that need a gradient.
"""
from __future__ import annotations

import functools
import importlib
import warnings
from collections.abc import Callable, Iterable
from typing import Any

from .. import _engine
from .._core.declined import DECLINING_ERRORS, TOO_SMALL, reason_of, require
from . import counts, torch_sort

torch: Any = importlib.import_module("torch")

# Up to this many elements, the engine saves nothing.
MAX_SMALL = 256
_MAX_COPIED = 1 << 18  # elements of an input whose results take at most 4 MiB
_INTERPOLATIONS = ("linear", "lower", "higher", "midpoint", "nearest")


def _outputs(x: Any, k: int, dim: int) -> Any:
    """Return tensors for the results, or None if copying the engine's own is cheaper. See `kernel`."""
    if x.numel() <= _MAX_COPIED:
        return None
    shape = list(x.shape)
    require(0 <= k <= shape[dim], "this k= is not supported")
    shape[dim] = k
    return x.new_empty(shape), x.new_empty(shape, dtype=torch.int64)


def _topk(x: Any, k: int, dim: int = -1, largest: bool = True, sorted: bool = True) -> Any:
    # Always sorted: even with sorted=False, PyTorch puts the k-th value last, and programs read it as a threshold.
    return _engine.topk(x.detach() if x.requires_grad else x, k, dim, largest, True, device="cpu", out=_outputs(x, k, dim))


def _kthvalue(x: Any, k: int, dim: int = -1, keepdim: bool = False, *, nan: Any = "greatest") -> Any:
    require(1 <= k <= x.shape[dim], "this k= is not supported")
    values, indices = _engine.rank_window(x.detach(), k - 1, k, dim, nan=nan, device="cpu", out=_outputs(x, 1, dim))
    return (values, indices) if keepdim else (values.squeeze_(dim), indices.squeeze_(dim))


def _median(x: Any) -> Any:
    return _engine.quantile(x.detach(), 0.5, method="lower", device="cpu")


def _median_along(x: Any, dim: int, keepdim: bool = False) -> Any:
    return _kthvalue(x, (x.shape[dim] + 1) // 2, dim, keepdim, nan="error")  # PyTorch finds the first NaN of a row


@functools.cache
def float32_rank_dtype() -> Any:
    """Return the dtype in which PyTorch computes the ranks of float32 data, or None if unknown. It is first called before any patch."""
    q = torch.tensor(0.99, dtype=torch.float32, device="cpu")
    fraction = torch.arange(-989, 11, dtype=q.dtype, device="cpu").quantile(q.item()).item()  # of the rank, with all its digits
    return next((each for each in (torch.float64, q.dtype) if abs((q.to(each) * 999).item() - 989 - fraction) < 1e-8), None)


def _at_rounded_ranks(x: Any, q: Any, dim: int | None, keepdim: bool, interpolation: str) -> Any:
    """Return the quantiles for the NumPy array q, with ranks that are computed in its dtype."""
    from .._select import rounded_ranks  # it needs NumPy, which the other kernels do not

    points, weights = rounded_ranks.neighbors(q.reshape(-1), x.numel() if dim is None else x.shape[dim], interpolation)
    found: Any = _engine.quantile(x, points, dim, keepdim=keepdim, method="nearest", device="cpu")
    found = found.movedim(0, -1)  # PyTorch's memory order, on which the rounding of lerp depends too
    if weights is not None:
        lower, upper = (each.contiguous() for each in found.chunk(2, -1))
        found = lower.lerp_(upper, torch.from_numpy(weights).to(x.dtype).expand_as(lower).contiguous())
    return found.contiguous().movedim(-1, 0) if q.ndim else found[..., 0]


def _quantile(x: Any, q: Any, dim: int | None = None, keepdim: bool = False, *, interpolation: Any = "linear") -> Any:
    require(type(x) in (torch.Tensor, torch.nn.Parameter), "the input is a subclass")
    require(x.dtype in (torch.float32, torch.float64), "the dtype is neither float32 nor float64")
    if not isinstance(q, torch.Tensor):
        require(0 <= q <= 1, "this q= is not supported")  # rounding could hide that
        q = torch.tensor(q, dtype=x.dtype, device="cpu")
    require(type(q) is torch.Tensor and q.dtype == x.dtype and q.dim() <= 1 and not q.requires_grad, "this q= is not supported")
    require(interpolation in _INTERPOLATIONS, "this interpolation= is not supported")
    points: Any = _engine.as_numpy(q.clone())  # unlike tolist, this rejects a traced q. A tensor that NumPy has seen cannot be resized.
    rank_dtype = float32_rank_dtype() if x.dtype is torch.float32 else x.dtype
    require(rank_dtype is not None, "this version of PyTorch rounds its ranks in an unknown way")
    return _at_rounded_ranks(x, points.astype("f8") if rank_dtype is torch.float64 else points, dim, keepdim, interpolation)


_OPERATORS: dict[str, Callable[..., Any]] = {"topk": _topk, "kthvalue": _kthvalue, "median": _median, "median.dim": _median_along,
                                             "quantile": _quantile, "quantile.scalar": _quantile}


def original_kernel(name: str, key: str) -> Callable[..., Any]:
    """Return PyTorch's kernel of an operator for the dispatch key "CPU" or "CUDA"."""
    keys = torch._C.DispatchKeySet(getattr(torch._C.DispatchKey, key))  # receiving the call's own keys would cost half a microsecond
    return functools.partial(torch.library.get_kernel(f"aten::{name}", key).call_boxed, keys)


def _kernel(name: str) -> Callable[..., Any]:
    """Return a kernel that tries the engine on large inputs. The original kernel takes all that the engine rejects, and raises errors."""
    if name == "sort.stable":
        return torch_sort.kernel_for(original_kernel(name, "CPU"))
    on_engine, public_name, max_small = _OPERATORS[name], f"torch.{name.partition('.')[0]}", MAX_SMALL
    original = original_kernel(name, "CPU")

    def kernel(x: Any, *args: Any, **kwargs: Any) -> Any:
        size, reason = x.numel(), TOO_SMALL
        if type(size) is int and size > max_small:  # comparing a symbolic size would specialize a compiled graph
            try:
                result = on_engine(x, *args, **kwargs)
            except (*DECLINING_ERRORS, ImportError) as error:
                reason = "the input needs a gradient" if x.requires_grad and on_engine is _quantile else reason_of(error)
            else:
                counts.add(public_name)
                # PyTorch cannot resize memory that it did not allocate, as resize_ and out= need.
                if isinstance(result, tuple):
                    return result if size > _MAX_COPIED else (result[0].clone(), result[1].clone())
                return result.clone()
        finish = counts.pass_on(public_name, reason)
        try:
            return original(x, *args, **kwargs)
        finally:
            if finish is not None:
                finish()

    return kernel


def _hide_from_compiler(kernel: Callable[..., Any]) -> None:
    """Keep torch.compile from tracing a kernel that uncompiled code calls. torch.compiler.disable would import the compiler, in seconds."""
    frames = torch._C._dynamo.eval_frame
    if hasattr(frames, "set_code_exec_strategy"):
        frames.set_code_exec_strategy(kernel.__code__, frames._FrameExecStrategy(frames._FrameAction.SKIP, frames._FrameAction.SKIP))


def replace_kernels(key: str, names: Iterable[str], make_kernel: Callable[[str], Callable[..., Any]]) -> Callable[[], None]:
    """Register a kernel for each operator at a dispatch key, and return the function that restores PyTorch's."""
    float32_rank_dtype()
    library = torch.library.Library("aten", "IMPL")
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "(?s).*Overriding a previously registered kernel")
        for name in names:
            kernel = make_kernel(name)
            _hide_from_compiler(kernel)
            for each in (key, f"Autograd{key}") if name.startswith("quantile") else (key,):
                library.impl(name, kernel, each)
    return library._destroy  # type: ignore[no-any-return]


def install() -> Callable[[], None]:
    """Register the kernels, and return the function that restores PyTorch's."""
    return replace_kernels("CPU", [*_OPERATORS, "sort.stable"], _kernel)
