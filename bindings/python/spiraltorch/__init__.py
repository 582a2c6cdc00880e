# SPDX-License-Identifier: AGPL-3.0-or-later
"""SpiralTorch: exact, deterministic top-k, medians, quantiles and rank windows for arrays of NumPy, torch and others.

Arrays go in as they are, of NumPy, torch, any library with DLPack, or the buffer protocol; results are arrays of the same
library. No other package is needed, and none is imported. Equal values come lowest index first, on every device and for
every number of threads; NaN, -0 and ties have a defined place. Twelve dtypes, up to 8 axes, any strides.

>>> import numpy, spiraltorch as st
>>> values, indices = st.topk(numpy.array([3.0, 1.0, 4.0, 1.0, 5.0]), 2)
>>> values.tolist(), indices.tolist()
([5.0, 4.0], [4, 2])

With NumPy there are tensors that learn, by PyTorch's names, so that a script may begin with ``import spiraltorch as torch``: ``tensor``,
``zeros``, ``randn``, ``no_grad``, ``save``, ``load`` and others, and the modules ``nn``, ``optim``, ``utils.data`` and ``fft``.
"""
from __future__ import annotations

import os as _os
import sys as _sys

from . import _engine, _moved, kdsl
from ._core import dynamo as _dynamo
from ._engine import (
    Array,
    Band,
    Candidates,
    Error,
    Sample,
    TopK,
    __version__,
    band_compact,
    bottomk2d,
    candidates,
    get_num_threads,
    logprobs,
    merge,
    midk2d,
    nearest,
    product_topk,
    quantile,
    rank_window,
    reload,
    rolling_quantile,
    sample,
    set_num_threads,
    stream_quantile,
    stream_topk,
    top_k,
    topk,
    topk2d,
    trimmed_mean,
    within,
)
from .planning import Device, Plan, devices, explain, plan
from .statistics import median, rolling_median
from .tuning import Tuning, tune

TYPE_CHECKING = False  # typing's own would have it imported
if TYPE_CHECKING:
    from . import (
        accelerator as accelerator, amp as amp, backends as backends, cuda as cuda, dask as dask, distributed as distributed,
        distributions as distributions, fft as fft, lorentz as lorentz, models as models, nn as nn, optim as optim, poincare as poincare,
        torch as torch, transformers as transformers, utils as utils, xarray as xarray, zspace as zspace,
    )
    from ._core.devices import compile as compile, device as device
    from ._core.dtypes import (
        bfloat16 as bfloat16, dtype as dtype, float16 as float16, float32 as float32, float64 as float64, int64 as int64,
    )
    from ._core.grad_mode import (
        enable_grad as enable_grad, inference_mode as inference_mode, is_grad_enabled as is_grad_enabled, no_grad as no_grad,
        set_grad_enabled as set_grad_enabled,
    )
    from ._core.torch_mode import as_torch as as_torch
    from ._hyperbolic.embedding import Embedding, embed, load_embedding
    from ._io.serialization import load as load, save as save
    from ._search.index import Index, Neighbours
    from ._select.partial_quantile import PartialQuantile
    from ._select.sketch import QuantileSketch
    from ._tensor.base import Size as Size
    from ._tensor.creation import (
        arange as arange, cat as cat, empty as empty, empty_like as empty_like, eye as eye, from_numpy as from_numpy, full as full,
        full_like as full_like, ones as ones, ones_like as ones_like, stack as stack, tensor as tensor, zeros as zeros,
        zeros_like as zeros_like,
    )
    from ._tensor.dlpack import from_dlpack as from_dlpack
    from ._tensor.functions import (
        add as add, all as all, allclose as allclose, any as any, bmm as bmm, chunk as chunk, diag as diag, div as div, eq as eq,
        equal as equal, flatten as flatten, flip as flip, gather as gather, ge as ge, gt as gt, is_tensor as is_tensor, le as le,
        log1p as log1p, log_softmax as log_softmax, lt as lt, max as max, mean as mean, min as min, mm as mm, mul as mul, narrow as narrow,
        ne as ne, neg as neg, norm as norm, numel as numel, permute as permute, reshape as reshape, split as split, squeeze as squeeze,
        std as std, sub as sub, sum as sum, t as t, transpose as transpose, unsqueeze as unsqueeze, var as var,
    )
    from ._tensor.legacy_types import DoubleTensor as DoubleTensor, FloatTensor as FloatTensor, LongTensor as LongTensor
    from ._tensor.ops import matmul as matmul, where as where
    from ._tensor.pointwise import (
        abs as abs, argmax as argmax, clamp as clamp, cos as cos, exp as exp, log as log, maximum as maximum, minimum as minimum,
        pow as pow, relu as relu, sigmoid as sigmoid, sin as sin, softmax as softmax, sqrt as sqrt, tanh as tanh, tril as tril,
        triu as triu,
    )
    from ._tensor.random import (
        get_rng_state as get_rng_state, set_rng_state as set_rng_state, Generator as Generator, manual_seed as manual_seed,
        multinomial as multinomial, rand as rand, rand_like as rand_like, randint as randint, randn as randn, randn_like as randn_like,
        randperm as randperm,
    )
    from ._tensor.tensor import Tensor as Tensor
    from .amp import autocast as autocast

    double, float, long = float64, float32, int64
del TYPE_CHECKING


def _warn_of_namesake() -> None:
    """A distribution called spiraltorch, an older one or another project's, has its files where those of spiraltorch-c are."""
    try:
        beside = _os.listdir(_os.path.dirname(_os.path.dirname(__file__)))
    except OSError:  # in an archive, perhaps
        return
    for name in beside:
        if name.startswith("spiraltorch-") and name.endswith("-info"):
            import warnings

            warnings.warn(f"{name.rpartition('.')[0]} is installed in the same folder as spiraltorch-c, and one has overwritten the other: "
                          "pip uninstall spiraltorch spiraltorch-c, then install spiraltorch-c again", stacklevel=3)


_warn_of_namesake()

# A child has none of its parent's threads, and makes its own at its first call.
if hasattr(_os, "register_at_fork"):
    _os.register_at_fork(after_in_child=_engine._after_fork)

_dynamo.install_hook()


# Names that need no other package, but that most programs do without, and where they are.
_SELDOM = {"Index": "_search.index", "Neighbours": "_search.index", "PartialQuantile": "_select.partial_quantile",
           "QuantileSketch": "_select.sketch", **dict.fromkeys(("Embedding", "embed", "load_embedding"), "_hyperbolic.embedding")}

# By PyTorch's names, and where they are.
_LEARNING = {name: module for module, names in {
    "_core.devices": "compile device",
    "_core.dtypes": "bfloat16 bool double dtype float float16 float32 float64 int64 long",
    "_core.grad_mode": "enable_grad inference_mode is_grad_enabled no_grad set_grad_enabled",
    "_core.torch_mode": "as_torch",
    "_io.serialization": "load save",
    "_tensor.base": "Size",
    "_tensor.creation": "arange cat empty empty_like eye from_numpy full full_like ones ones_like stack tensor zeros zeros_like",
    "_tensor.dlpack": "from_dlpack",
    "_tensor.functions": "add all allclose any bmm chunk diag div eq equal flatten flip gather ge gt is_tensor le log1p log_softmax lt "
                         "max mean min mm mul narrow ne neg norm numel permute reshape split squeeze std sub sum t transpose unsqueeze "
                         "var",
    "_tensor.legacy_types": "DoubleTensor FloatTensor LongTensor",
    "_tensor.ops": "matmul where",
    "_tensor.pointwise": "abs argmax clamp cos exp log maximum minimum pow relu sigmoid sin softmax sqrt tanh tril triu",
    "_tensor.random": "Generator get_rng_state set_rng_state manual_seed multinomial rand rand_like randint randn randn_like randperm",
    "_tensor.tensor": "Tensor",
    "amp": "autocast",
}.items() for name in names.split()}
_ELSEWHERE = {"bool": "bool_", "double": "float64", "float": "float32", "long": "int64"}  # under names that Python's own do not have
# Modules, each with a package that it needs.
_MODULES = {"dask": "dask", "xarray": "xarray", "torch": "torch", "transformers": "torch", "causal": "threading", "on_cuda": "math",
            **dict.fromkeys("accelerator amp autograd backends bilevel cuda distributed distributions fft lorentz mesh models nn optim "
                            "poincare return_types utils zspace".split(), "numpy")}


def __getattr__(name: str) -> object:
    """What needs other packages is loaded when it is asked for: torch and dask these packages, and tensors that learn NumPy."""
    import importlib

    if name in _SELDOM:
        return globals().setdefault(name, getattr(_moved.load(_SELDOM[name]), name))
    needed = _MODULES.get(name, "numpy")
    try:
        if name in _MODULES or name in _moved.MODULES:
            return importlib.import_module("." + name, __name__)
        if name in _LEARNING:
            module = _moved.load(_LEARNING[name])
            found = globals()[name] = getattr(module, _ELSEWHERE.get(name, name))  # the next time Python finds it by itself
            return found
    except ModuleNotFoundError as error:
        if error.name == needed:
            error.msg = f"spiraltorch.{name} needs {needed}, which is not here"
        raise
    if not name.startswith("_") and name in _operators(name):
        return globals().setdefault(name, _operators(name)[name])
    from ._core.exports import not_implemented

    raise not_implemented(_sys.modules[__name__], name)


def _operators(wanted: str = "") -> "dict[str, object]":
    """Return the functions of the operator table. It is not loaded without NumPy, or when Python is about to import a submodule."""
    from importlib.util import find_spec

    if (wanted and find_spec(f"{__name__}.{wanted}") is not None) or ("numpy" not in _sys.modules and find_spec("numpy") is None):
        return {}
    functions: "dict[str, object]" = _moved.load("_tensor.operators.table").FUNCTIONS
    return functions


def __dir__() -> "list[str]":
    """With what is loaded when it is asked for, where the package that it needs is there."""
    from importlib.util import find_spec

    there = {each for each in set(_MODULES.values()) if each in _sys.modules or find_spec(each) is not None}
    return sorted({*globals(), *__all__, *(name for name, needed in _MODULES.items() if needed in there),
                   *(_LEARNING if "numpy" in there else ()), *_operators()})


__all__ = [
    "Array",
    "Band",
    "Candidates",
    "Device",
    "Embedding",
    "Error",
    "Index",
    "Neighbours",
    "PartialQuantile",
    "Plan",
    "QuantileSketch",
    "Sample",
    "TopK",
    "Tuning",
    "__version__",
    "band_compact",
    "bottomk2d",
    "candidates",
    "devices",
    "embed",
    "explain",
    "get_num_threads",
    "kdsl",
    "load_embedding",
    "logprobs",
    "median",
    "merge",
    "midk2d",
    "nearest",
    "plan",
    "product_topk",
    "quantile",
    "rank_window",
    "reload",
    "rolling_median",
    "rolling_quantile",
    "sample",
    "set_num_threads",
    "stream_quantile",
    "stream_topk",
    "top_k",
    "topk",
    "topk2d",
    "trimmed_mean",
    "tune",
    "within",
]
