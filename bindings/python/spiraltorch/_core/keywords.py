# SPDX-License-Identifier: AGPL-3.0-or-later
"""The error for an unknown keyword. If another library uses that keyword, the error names ours."""
from __future__ import annotations

import functools
import sys

# The keywords of pandas, polars, SciPy, NumPy, PyArrow and PyTorch, and ours for the same purpose. A function has at most one of these.
_EQUIVALENTS = {
    "nan skipna nan_policy skip_nulls ignore_nan na_option na_position nulls_last": ("nan",),
    "ascending descending reverse largest": ("largest", "descending", "ascending", "mode"),
    "interpolation": ("method",),
    "rng": ("q",),
    "min_samples": ("min_count",),
    "kernel_size ksize": ("size",),
    "axis dim": ("axes", "axis"),
}


def _hint(function: str, keyword: str, parameters: list[str]) -> str:
    ours = next((names for theirs, names in _EQUIVALENTS.items() if keyword in theirs.split()), ())
    name = next((each for each in ours if each in parameters and (each != "mode" or function == "top_k")), None)
    if ours == ("nan",) and function.startswith("rolling_"):
        return "; a window with NaN gives NaN, unless min_count allows it; pass min_count=1 to skip NaN"
    if ours == ("nan",) and (name is None or function.startswith("sigma_")):
        return "; it always omits NaN"
    if name == "nan":
        return f"; use nan=, such as nan={'last' if function.startswith(('midk', 'rank_window')) else 'omit'!r} to skip NaN"
    if function in ("nanmedian", "nanquantile") and keyword in _keywords_of(function[3:]):
        return f"; use {function[3:]}(..., {keyword}=..., nan='omit')"
    return f"; use {name}=" if name else ""


@functools.cache
def _keywords_of(function: str) -> list[str]:
    import inspect  # slow, and needed only for this error

    signature = inspect.signature(getattr(sys.modules["spiraltorch"], function))
    return [name for name, each in signature.parameters.items() if each.kind in (each.POSITIONAL_OR_KEYWORD, each.KEYWORD_ONLY)]


def check_keywords(function: str, keywords: dict[str, object] | tuple[str, ...]) -> None:
    """Raise TypeError for the first keyword that a public function does not have."""
    parameters = _keywords_of(function)
    for keyword in keywords:
        if keyword not in parameters:
            raise TypeError(f"{function}() got an unexpected keyword argument {keyword!r}{_hint(function, keyword, parameters)}")
