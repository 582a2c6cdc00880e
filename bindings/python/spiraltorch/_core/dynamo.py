# SPDX-License-Identifier: AGPL-3.0-or-later
"""Python substitutes for the selection functions, for ``torch.compile`` and strict ``torch.export``, which cannot trace C.

Importing PyTorch's compiler takes seconds. An import hook therefore registers the substitutes only after something else has imported it.
"""
from __future__ import annotations

from .import_hooks import AfterImport

TYPE_CHECKING = False  # importing typing would slow down `import spiraltorch`
if TYPE_CHECKING:
    import typing

COMPILER = "torch._dynamo"
_hooks: list[AfterImport] = []  # at most one, even after a reload: a substitute cannot be registered twice


def install_hook() -> None:
    """Register the substitutes now if the compiler is loaded, or else when it is imported. Called by ``import spiraltorch``."""
    if not _hooks:
        _hooks.append(AfterImport(COMPILER, register_substitutes))


def register_substitutes() -> None:
    """Register the substitutes with the compiler."""
    import importlib

    from .._supported_versions import objection_to_age

    torch: typing.Any = importlib.import_module("torch")
    if objection_to_age("torch"):  # an error would fail the program's own import of the compiler; each call causes a graph break instead
        return
    from .. import _engine
    from ..torch import _axis, _pass_on

    def select(x: typing.Any, kind: str, descending: bool, axes: int = 0, *, device: str | None = None, out: object = None,
               **words: typing.Any) -> typing.Any:
        are_integers = all(isinstance(words.get(name, 0), (int, torch.SymInt)) for name in ("k", "lo", "hi"))
        if not isinstance(x, torch.Tensor) or not are_integers or out is not None or device not in (None, "auto"):
            torch._dynamo.graph_break()  # abandons the substitute, so that the compiler calls the real function eagerly
        return _pass_on(x, kind, descending, axes, **words)

    def topk(x: typing.Any, k: int, dim: int | typing.Sequence[int] | None = -1, largest: bool = True, sorted: bool = True, *,
             axis: typing.Any = ..., **words: typing.Any) -> typing.Any:
        return select(x, "topk", largest, k=k, dim=_axis(dim, axis), sorted=sorted, **words)

    def top_k(x: typing.Any, k: int, /, *, axis: typing.Any = -1, mode: str = "largest", **words: typing.Any) -> typing.Any:
        if mode not in ("largest", "smallest"):
            torch._dynamo.graph_break()
        return select(x, "topk", mode == "largest", k=k, dim=axis, **words)

    def midk(x: typing.Any, k: int, dim: int | None = -1, sorted: bool = True, *, axis: typing.Any = ...,
             **words: typing.Any) -> typing.Any:
        return select(x, "midk", False, k=k, dim=_axis(dim, axis), sorted=sorted, **words)

    def bottomk(x: typing.Any, k: int, dim: int | None = -1, sorted: bool = True, **words: typing.Any) -> typing.Any:
        return topk(x, k, dim, False, sorted, **words)

    def topk2d(x: typing.Any, k: int, **words: typing.Any) -> typing.Any:
        return select(x, "topk", True, 2, k=k, **words)

    def midk2d(x: typing.Any, k: int, **words: typing.Any) -> typing.Any:
        return select(x, "midk", False, 2, k=k, **words)

    def bottomk2d(x: typing.Any, k: int, **words: typing.Any) -> typing.Any:
        return select(x, "bottomk", False, 2, k=k, **words)

    def rank_window(x: typing.Any, lo: int, hi: int, dim: int | typing.Sequence[int] | None = -1, descending: bool = False,
                    sorted: bool = True, *, axis: typing.Any = ..., **words: typing.Any) -> typing.Any:
        return select(x, "window", descending, lo=lo, hi=hi, dim=_axis(dim, axis), sorted=sorted, **words)

    for function in (topk, top_k, midk, bottomk, topk2d, midk2d, bottomk2d, rank_window):
        torch.compiler.substitute_in_graph(getattr(_engine, function.__name__), skip_signature_check=True)(function)
