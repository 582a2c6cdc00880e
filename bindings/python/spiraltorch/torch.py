# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selections that train: topk, midk and rank_window of PyTorch tensors, with gradients.

>>> import torch
>>> import spiraltorch as st
>>> x = torch.tensor([[1.0, 4.0, 2.0], [6.0, 5.0, 3.0]], requires_grad=True)
>>> values, indices = st.torch.topk(x, 2)
>>> indices.tolist()
[[1, 2], [0, 1]]
>>> (values * torch.tensor([1.0, 10.0])).sum().backward()
>>> x.grad.tolist()
[[0.0, 1.0, 10.0], [1.0, 10.0, 0.0]]

The gradient of an element that was selected is that of its place in the output; of all others it is 0. Higher
derivatives follow, and so do those of forward mode and of torch.func: ``jvp``, ``grad``, ``hessian``, and ``vmap`` of them.
Eager calls go straight to the engine. Others use the operator ``spiraltorch::select``, so that whatever records calls keeps it:
``torch.jit.trace``, ``make_fx``, ``torch.fx`` and ``torch.compile(fullgraph=True)``. What
``spiraltorch.topk`` and its like are given while PyTorch records, they pass on to this operator.
"""
import operator
import typing

import torch
from torch.utils._python_dispatch import _get_current_dispatch_mode_stack

from . import _engine as st
from ._supported_versions import require_supported as _require_supported

if typing.TYPE_CHECKING:
    from ._engine import _Lengths, _NanChoice, _NanRule

_require_supported("torch")

__all__ = ["midk", "rank_window", "topk"]


def topk(x: torch.Tensor, k: int, dim: typing.Optional[int] = -1, largest: bool = True, sorted: bool = True, *,
         nan: "_NanChoice" = "greatest", lengths: "_Lengths" = None, axis: typing.Any = ...) -> "st.TopK[torch.Tensor]":
    """As ``spiraltorch.topk``, with a gradient. The padding of a short row has index -1 and no gradient."""
    if axis is ... and lengths is None and type(k) is int and type(dim) is int and _is_eager(x, None):
        return _eager(x, 0, k, dim, largest, sorted, nan, None)  # the engine checks the arguments
    _check_tensor(x, "topk")
    return _window(x, 0, _integer(k, "k"), _axis(dim, axis), largest, sorted, nan, lengths)


def midk(x: torch.Tensor, k: int, dim: typing.Optional[int] = -1, *, sorted: bool = True, nan: "_NanRule" = "greatest",
         axis: typing.Any = ...) -> "st.TopK[torch.Tensor]":
    """The k middle elements of each row, smallest first: ranks [(n - k) // 2, (n - k) // 2 + k). k 1 is the lower median."""
    _check_tensor(x, "midk")
    return _middle(x, _integer(k, "k"), _axis(dim, axis), sorted, nan, None)


def rank_window(x: torch.Tensor, lo: int, hi: int, dim: typing.Optional[int] = -1, descending: bool = False, *, sorted: bool = True,
                nan: "_NanRule" = "greatest", lengths: "_Lengths" = None, axis: typing.Any = ...) -> "st.TopK[torch.Tensor]":
    """As ``spiraltorch.rank_window``, with a gradient: the elements of ranks [lo, hi) of each row."""
    _check_tensor(x, "rank_window")
    return _window(x, _integer(lo, "lo"), _integer(hi, "hi"), _axis(dim, axis), descending, sorted, nan, lengths)


# ---- arguments, as spiraltorch.topk reads them; what stands for a tensor or a number while PyTorch records is let through ----


def _is_stand_in(value: typing.Any) -> bool:
    return hasattr(type(value), "__torch_function__")


def _check_tensor(x: typing.Any, other: str) -> None:
    if not isinstance(x, torch.Tensor) and not _is_stand_in(x):
        raise TypeError(f"x: expected a PyTorch tensor, got {type(x)}; spiraltorch.{other} takes arrays of any library")
    if isinstance(x, torch.Tensor) and x.is_nested:
        raise ValueError("x: is a nested tensor; give torch.nested.to_padded_tensor(x, 0), and lengths= for its rows")
    if isinstance(x, torch.Tensor) and x.layout != torch.strided:
        raise ValueError(f"x: has the layout {x.layout}; give x.to_dense()")


def _integer(value: typing.Any, name: str) -> typing.Any:
    if isinstance(value, (int, torch.SymInt)) or _is_stand_in(value):
        return value
    try:
        return operator.index(value)
    except TypeError:
        raise TypeError(f"{name}: expected an integer, got {type(value)}") from None


def _axis(dim: typing.Any, axis: typing.Any) -> typing.Any:
    """The one of two names that was given; None: all elements are one row."""
    if axis is ...:
        return dim if dim is None else _integer(dim, "dim")
    if dim != -1 and dim != axis:
        raise ValueError(f"axis: {axis}, but dim is {dim}: they are aliases; give one")
    return axis if axis is None else _integer(axis, "axis")


def _row_axis(x: typing.Any, dim: typing.Any) -> typing.Any:
    """x and the axis of its rows, which is there."""
    if dim is None:
        return x.reshape(-1), 0
    if isinstance(x, torch.Tensor) and isinstance(dim, int):
        if x.dim() == 0:
            raise ValueError("x: is a single element, which has no axis to rank along; give dim=None")
        if not -x.dim() <= dim < x.dim():
            raise ValueError(f"dim: {dim} is not an axis of x, which has {x.dim()}; give {-x.dim()} to {x.dim() - 1}")
    return x, dim


# ---- selections ----


_MAX_INDEXED = 128  # the backward pass of index_select has a cost for each index
_is_compiling = torch.compiler.is_compiling


def _is_eager(x: typing.Any, lengths: typing.Any) -> bool:
    """Return whether nothing records or transforms this call. The operator takes longer than small selections, and imports the compiler."""
    if _is_compiling() or type(x) not in (torch.Tensor, torch.nn.Parameter) or not (lengths is None or type(lengths) is torch.Tensor):
        return False
    has_modes = torch._C._len_torch_dispatch_stack() > 0 or torch.overrides.has_torch_function_unary(x)
    return not (has_modes or torch._C._get_tracing_state() or _is_transformed())


def _eager(x: torch.Tensor, lo: int, hi: int, dim: int, descending: bool, sorted: bool, nan: typing.Any,
           lengths: typing.Any) -> "st.TopK[torch.Tensor]":
    if lo == 0 and lengths is None and not x.is_neg():
        if not x.requires_grad:
            return st.topk(x, hi, dim, descending, sorted, nan=nan)
        values, indices = st.topk(x.data, hi, dim, descending, sorted, nan=nan)  # quicker than detach, which is an operator
        if 0 < hi <= _MAX_INDEXED and indices.numel() == hi and nan != "omit":
            # One row: index_select saves only the indices too, and its backward pass needs no Python.
            return st.TopK(x.index_select(dim, indices.ravel()), indices)
    else:
        values, indices = _forward(x, lo, hi, dim, descending, sorted, nan, lengths)
    return st.TopK(_with_gradient(x, values, indices, dim, lengths is not None or nan == "omit"), indices)


def _window(x: typing.Any, lo: int, hi: int, dim: typing.Optional[int], descending: bool, sorted: bool, nan: str,
            lengths: typing.Any, is_watched: bool = False) -> "st.TopK[torch.Tensor]":
    x, dim = _row_axis(x, dim)
    if not isinstance(nan, str):
        raise TypeError(f"nan: {nan!r} is not one of greatest, least, last, error")
    if lengths is not None and not _is_stand_in(lengths):
        is_of_one_row = isinstance(lengths, (list, tuple)) and len(lengths) == 1 and isinstance(x, torch.Tensor) and x.dim() == 1
        lengths = torch.as_tensor(lengths[0] if is_of_one_row else lengths)
    if not is_watched and _is_eager(x, lengths) and type(lo) is type(hi) is type(dim) is int:
        return _eager(x, lo, hi, dim, descending, sorted, nan, lengths)
    selected = _select(x, lo, hi, dim, descending, sorted, nan, lengths)
    return st.TopK(selected[0], selected[1])  # what torch.fx has in its place cannot be unpacked


def _middle(x: typing.Any, k: int, dim: typing.Optional[int], sorted: bool, nan: str, lengths: typing.Any) -> "st.TopK[torch.Tensor]":
    x, dim = _row_axis(x, dim)
    n = x.shape[dim]
    if isinstance(n, int) and not 0 <= k <= n:  # else it is recorded, and the operator looks at it
        raise ValueError(f"k: {k} is not in 0 to {n}, the elements that are ranked")
    if lengths is None:
        return _window(x, (n - k) // 2, (n + k) // 2, dim, False, sorted, nan, None)
    # Each row has its own middle. In a sorted row, the elements beyond its length come last, with the index -1.
    values, indices = _window(x, 0, n, dim, False, True, nan, lengths)
    counts = (indices >= 0).sum(dim, keepdim=True).movedim(dim, -1)
    steps = counts.new_ones(k).cumsum(0) - 1  # arange would fix the device in a trace
    ranks = ((counts - k).clamp(min=0) // 2 + steps).movedim(-1, dim)
    if not sorted:
        chosen = indices.gather(dim, ranks)
        ranks = ranks.gather(dim, chosen.masked_fill(chosen < 0, n).argsort(dim))
    return st.TopK(values.gather(dim, ranks), indices.gather(dim, ranks))


def _is_recorded() -> bool:
    """Whether a mode of PyTorch's own records operators, or makes up what they give; others only look on."""
    return any(type(mode).__module__.startswith(("torch.fx.", "torch._subclasses.")) for mode in _get_current_dispatch_mode_stack())


def _pass_on(x: typing.Any, kind: str, descending: bool, axes: int, *, k: int = 0, lo: int = 0, hi: int = 0, dim: typing.Optional[int] = -1,
              sorted: bool = True, nan: str = "greatest", lengths: typing.Any = None, device: typing.Optional[str] = None,
              out: typing.Any = None) -> "st.TopK[torch.Tensor]":
    """What spiraltorch.topk and its like are asked while PyTorch records, or of a tensor without memory, as the operator."""
    if out is not None:
        raise ValueError("out: PyTorch tracks this call, and cannot see writes to it; use the return value")
    if device not in (None, "auto"):
        raise ValueError("device: PyTorch tracks this call, so it runs on the device of its tensors; leave it out")
    if axes and isinstance(x, torch.Tensor) and x.dim() != axes:
        raise ValueError(f"x: has {x.dim()} axes; this function takes {axes}, rows and columns")
    if kind == "midk":
        return _middle(x, k, dim, sorted, nan, lengths)
    return _window(x, lo, hi if kind == "window" else k, dim, descending, sorted, nan, lengths, is_watched=True)


# From PyTorch's view nan is any string: its schemas have no other words for it.
def _forward(x: torch.Tensor, lo: int, hi: int, dim: int, descending: bool, sorted: bool, nan: str,
             lengths: typing.Optional[torch.Tensor]) -> typing.Tuple[torch.Tensor, torch.Tensor]:
    if x.requires_grad or x.is_neg() or _forward_level() >= 0:
        x = x.detach().resolve_neg()  # a view that negates lazily has no memory to read
    return _select_plain(x, lo, hi, dim, descending, sorted, nan, lengths)


def _select_plain(x: torch.Tensor, lo: int, hi: int, dim: int, descending: bool, sorted: bool, nan: typing.Any,
                  lengths: typing.Optional[torch.Tensor]) -> typing.Tuple[torch.Tensor, torch.Tensor]:
    if lo == 0:  # TopK and BottomK have kernels of their own
        values, indices = st.topk(x, hi, dim, descending, sorted, nan=nan, lengths=lengths)
    else:
        values, indices = st.rank_window(x, lo, hi, dim, descending, sorted=sorted, nan=nan, lengths=lengths)
    return values, indices


def _fake(x: torch.Tensor, lo: int, hi: int, dim: int, *_: typing.Any) -> typing.Tuple[torch.Tensor, torch.Tensor]:
    shape = list(x.shape)
    shape[dim] = hi - lo
    return x.new_empty(shape), x.new_empty(shape, dtype=torch.int64)


def _batched(info: typing.Any, batched: typing.Tuple[typing.Any, ...], x: torch.Tensor, lo: int, hi: int, dim: int, descending: bool,
             sorted: bool, nan: str, lengths: typing.Optional[torch.Tensor]) -> typing.Any:
    """All rows of vmap in one call: the batch becomes the first axis."""
    x = x.expand(info.batch_size, *x.shape) if batched[0] is None else x.movedim(batched[0], 0)
    if not 1 - x.dim() <= dim < x.dim() - 1:
        raise ValueError(f"dim: {dim} is not an axis of x, which has {x.dim() - 1}")
    dim = dim % (x.dim() - 1) + 1
    if lengths is not None:
        lengths = lengths.expand(info.batch_size, *lengths.shape) if batched[7] is None else lengths.movedim(batched[7], 0)
        lengths = lengths.reshape(x.shape[:dim] + x.shape[dim + 1:])
    return _select(x, lo, hi, dim, descending, sorted, nan, lengths), (0, 0)


_select = torch.library.custom_op("spiraltorch::select", _forward, mutates_args=())
_select.register_fake(_fake)
_select.register_vmap(_batched)
_library = torch.library.Library("spiraltorch", "FRAGMENT")
_library.impl("select", _forward, "CPU")  # custom_op's own kernel takes longer to check the results than a GPU call takes
_library.impl("select", _forward, "CUDA")


# ---- derivatives ----


def _forward_level() -> int:
    return getattr(torch.autograd.forward_ad, "_current_level", -1)


def _is_transformed() -> bool:
    """Whether forward mode or torch.func is at work."""
    return _forward_level() >= 0 or torch._C._functorch.peek_interpreter_stack() is not None


def _below(*arguments: typing.Any) -> typing.Any:
    """The selection without its derivatives."""
    with torch._C._AutoDispatchBelowAutograd():
        values, indices = _select(*arguments)
    return values, indices


class _Select(torch.autograd.Function):
    """The gradient, which needs the places alone: x may be written to before it is asked for."""

    @staticmethod
    def forward(ctx: typing.Any, x: torch.Tensor, selection: typing.Tuple[torch.Tensor, torch.Tensor, int, bool]) -> torch.Tensor:
        values, indices, ctx.dim, ctx.short_rows = selection
        ctx.save_for_backward(indices)
        ctx.shape = x.shape
        return values

    @staticmethod
    def backward(ctx: typing.Any, *gradients: typing.Any) -> typing.Any:
        (indices,), gradient = ctx.saved_tensors, gradients[0]
        if ctx.short_rows:
            gradient = torch.where(indices >= 0, gradient, torch.zeros_like(gradient))
            indices = indices.clamp(min=0)
        # Of operators that have gradients themselves, so that this one's has, too.
        return gradient.new_zeros(ctx.shape).scatter_add_(ctx.dim, indices, gradient), None


def _with_gradient(x: torch.Tensor, values: torch.Tensor, indices: torch.Tensor, dim: int, is_padded: bool) -> typing.Any:
    """Return the selected values, connected to x if it needs a gradient."""
    if not (x.requires_grad and torch.is_grad_enabled()):
        return values
    return _Select.apply(x, (values, indices, dim, is_padded))  # in a tuple, autograd does not take them for inputs


def _follow(x: torch.Tensor, lo: int, hi: int, dim: int, descending: bool, sorted: bool, nan: str,
            lengths: typing.Optional[torch.Tensor] = None) -> typing.Any:
    """The operator where derivatives are followed. All but the plain gradient are those of PyTorch's gather from the places selected."""
    values, indices = _below(x, lo, hi, dim, descending, sorted, nan, lengths)
    is_padded = lengths is not None or nan == "omit"
    if not _is_transformed():
        return _with_gradient(x, values, indices, dim, is_padded), indices
    if not x.is_floating_point():
        return values, indices
    if not is_padded:
        return torch.gather(x, dim, indices), indices
    values = torch.gather(x, dim, indices.clamp(min=0))
    return torch.where(indices >= 0, values, torch.full_like(values, torch.nan if nan == "omit" else 0)), indices


_is_last_key: typing.Dict[int, bool] = {}  # by set of dispatch keys: whether only the device's kernel is below autograd


def _follow_if_needed(keys: typing.Any, x: torch.Tensor, lo: int, hi: int, dim: int, descending: bool, sorted: bool, nan: str,
                      lengths: typing.Optional[torch.Tensor] = None) -> typing.Any:
    """Without derivatives, modes or transforms, skip the second dispatch, which takes as long as a GPU call."""
    bits = keys.raw_repr()
    if bits not in _is_last_key:
        _is_last_key[bits] = (keys & torch._C._after_autograd_keyset).highestPriorityTypeId().name in ("CPU", "CUDA")
    if _is_last_key[bits] and not x.requires_grad and _forward_level() < 0:
        return _select_plain(x, lo, hi, dim, descending, sorted, nan, lengths)
    return _follow(x, lo, hi, dim, descending, sorted, nan, lengths)


for _key in ("AutogradCPU", "AutogradCUDA", "AutogradMeta"):  # custom_op has a rule for gradients alone at the key of all devices
    _library.impl("select", _follow_if_needed, _key, with_keyset=True)
