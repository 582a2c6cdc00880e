# SPDX-License-Identifier: AGPL-3.0-or-later
"""Random calls as people write them for NumPy and pandas, through spiraltorch.numpy or under the flag."""
from __future__ import annotations

from functools import partial
from typing import Any

import numpy as np

from random_workloads.case import Case, NDArray, to_floats
from random_workloads.groups import Keys, add_statistic
from random_workloads.inputs import TABLE_DTYPES, Input, add_infinities, draw_container, draw_shape, draw_values, st
from random_workloads.ordering import add_selection_peers
from random_workloads.reductions import USUAL_QUANTILES, add_quantile_peers


def draw_numpy_input(case: Case, nan_chance: float) -> Input:
    shape, axis = draw_shape(case)
    values = draw_values(case, shape, axis, nan_chance=nan_chance)
    add_infinities(case, values)
    return draw_container(case, values, axis, {"NumPy": 1})


def without_infinities(result: Any) -> Any:
    return np.nan_to_num(to_floats(result), nan=np.nan, posinf=np.nan, neginf=np.nan)


def matches_numpy(name: str, x: NDArray, arguments: list[Any], axis: Any, result: Any) -> bool:
    """Whether a result is NumPy's. For a quantile that is exactly an element next to an infinity, it may be that element instead of NaN."""
    call = partial(getattr(np, name), x, *arguments, axis=axis)
    expected = call()
    if not name.endswith("median") and np.shape(result) == np.shape(expected):
        lower = call(method="lower")
        is_the_element = (lower == call(method="higher")) & (lower == result)
        expected = np.where(np.isnan(expected) & is_the_element, lower, expected)
    return np.array_equal(result, expected, equal_nan=True)


def add_numpy_quantile(case: Case, module: Any) -> None:
    data = draw_numpy_input(case, nan_chance=0.4)
    name = case.choose({"median": 3, "quantile": 2, "percentile": 3})
    q = [0.5] if name == "median" else case.choose(USUAL_QUANTILES)
    case.record("quantiles", len(q))
    levels = [100 * each for each in q] if name == "percentile" else q
    arguments = [] if name == "median" else [levels if len(q) > 1 else levels[0]]
    name = case.record("function", "nan" * data.has_nan + name)
    axis = case.choose([None, None, 0]) if data.values.ndim == 1 else case.choose([data.axis] * 9 + [[data.axis]])
    case.ours = partial(getattr(module, name), data.x, *arguments, axis=axis)
    add_quantile_peers(case, data, q, "linear")
    if "infinities" in case.traits:
        # These calls keep NumPy's NaN where faster peers interpolate to an infinity. So NumPy checks them, and the peers still count.
        case.is_valid = partial(matches_numpy, name, data.x, arguments, axis)
        case.peers = {label: peer._replace(read=without_infinities) for label, peer in case.peers.items()}


def numpy_quantile(case: Case) -> None:
    add_numpy_quantile(case, st.numpy)


def flag_numpy_quantile(case: Case) -> None:
    case.around_ours = st.accelerate
    add_numpy_quantile(case, np)


def numpy_top_k(case: Case) -> None:
    data = draw_numpy_input(case, nan_chance=0)
    axis = data.axis or 0
    k = case.record("k", max(1, min(case.choose([1, 3, 5, 10, 50, 100]), data.length // 2)))
    mode = case.choose_trait("mode", {"largest": 3, "smallest": 1})
    case.ours = partial(st.numpy.top_k, data.x, k, axis=axis, mode=mode)
    add_selection_peers(case, data, axis, k, mode == "largest", True)


def flag_pandas(case: Case) -> None:
    data = draw_container(case, draw_values(case, [case.elements], 0, TABLE_DTYPES), 0, {"pandas": 1})
    function = case.choose_trait("function", {"nlargest": 2, "median": 1, "groupby.median": 2, "groupby.quantile": 2})
    case.around_ours = st.accelerate
    if function == "nlargest":
        k = case.choose_trait("k", [3, 10, 20])
        case.ours, case.tolerance = lambda: data.x.nlargest(k), 0
        case.add_peer("pandas", case.ours)
        case.add_peer("polars", lambda: data.to_polars().top_k(k), lambda result: -np.sort(-to_floats(result)))
    elif function == "median":
        case.ours = lambda: data.x.median(skipna=True)
        case.add_peer("pandas", case.ours)
        add_quantile_peers(case, data, [0.5], "linear")
    else:
        keys = Keys(case, data)
        add_statistic(case, data, keys, function.removeprefix("groupby."))
        case.ours = lambda: keys.pandas_groups().median() if function == "groupby.median" else keys.pandas_groups().quantile(0.95)
        case.add_peer("pandas", case.ours)
