# SPDX-License-Identifier: AGPL-3.0-or-later
"""DefaultsWarning: which calls give it, what it names, where it points, and how often it appears."""
import copy
import inspect
import pickle
import re
import warnings

import pytest

import spiraltorch as st
from spiraltorch._inputs import table_defaults

np = pytest.importorskip("numpy")
pd = pytest.importorskip("pandas")

WHOLE, GAPS, KEYS = [1.0, 2.0, 3.0, 4.0], [3.0, None, 4.0, 1.0], np.array([0, 0, 1, 1])
COLUMNS = {
    "pandas": pd.Series,
    "nullable": lambda values: pd.Series(values, dtype="Float64"),
    "polars": lambda values: pytest.importorskip("polars").Series(values),
    "pyarrow": lambda values: pytest.importorskip("pyarrow").chunked_array([values[:1], values[1:]], "float64"),
    "xarray": lambda values: pytest.importorskip("xarray").DataArray(np.array(values, float)),
}
FRAMES = {
    "pandas": pd.DataFrame,
    "polars": lambda columns: pytest.importorskip("polars").DataFrame(columns),
    "pyarrow": lambda columns: pytest.importorskip("pyarrow").table(columns),
}
# Each function with its required arguments.
REDUCTIONS = {"median": (), "nanmedian": (), "quantile": (0.5,), "nanquantile": (0.5,), "trimmed_mean": (0.1,), "mad": (), "iqr": (),
              "sigma_clip": ()}
PROPAGATING = {"median": (), "quantile": (0.5,), "trimmed_mean": (0.1,), "mad": (), "iqr": (), "rankdata": (), "median_filter": (3,),
               "quantile_filter": (0.5, 3), "stream_quantile": (0.5,)}


def caught(call, action="always"):
    with warnings.catch_warnings(record=True) as found:
        warnings.simplefilter(action)
        call()
    return [each for each in found if each.category is st.DefaultsWarning]


def advice(function, *arguments, **words):
    """Return the keywords that the one warning of a call names for a table's result, or an empty string."""
    found = caught(lambda: function(*arguments, **words))
    assert [each.filename for each in found] in ([], [__file__])
    return re.search(r"library, pass (.*?)\. To keep", str(found[0].message))[1] if found else ""


def with_method(name):
    return {"method": "lower"} if name in ("median", "nanmedian") else {}


@pytest.mark.parametrize("library", COLUMNS)
def test_the_lower_median(library):
    x = COLUMNS[library](WHOLE)
    assert advice(st.median, x) == advice(st.nanmedian, x) == advice(st.median, x, by=KEYS, nan="omit") == "method='linear'"
    assert advice(st.median, x, method="lower") == advice(st.nanmedian, x, method="lower") == ""
    assert advice(st.nanmedian, x, interpolation="lower") == advice(st.median, x, weights=np.ones(4)) == ""
    with pytest.warns(st.DefaultsWarning, match="To keep this one without a warning, pass method='lower'"):
        assert st.median(x) == st.nanmedian(x) == 2


@pytest.mark.parametrize("library", FRAMES)
@pytest.mark.parametrize("name", [*REDUCTIONS, "topk", "bottomk"])
def test_the_axis_of_a_frame(name, library):
    function, arguments, words = getattr(st, name), REDUCTIONS.get(name, (1,)), with_method(name)
    frame = FRAMES[library]({"a": WHOLE, "b": WHOLE})
    assert advice(function, frame, *arguments, **words) == "dim=0"
    assert advice(function, FRAMES[library]({"a": WHOLE}), *arguments, **words) == ("" if name in REDUCTIONS else "dim=0")
    for explicit in ({"dim": None}, {"dim": 0}, {"axis": None}, {"dim": -1}, *[{"by": KEYS}] * (not name.startswith("nan"))):
        assert advice(function, frame, *arguments, **words, **explicit) == "", explicit


@pytest.mark.parametrize("library", COLUMNS)
@pytest.mark.parametrize("name", PROPAGATING)
def test_nan_that_propagates(name, library):
    function, arguments, words = getattr(st, name), PROPAGATING[name], with_method(name)
    assert advice(function, COLUMNS[library](GAPS), *arguments, **words) == "nan='omit'"
    assert advice(function, COLUMNS[library](GAPS), *arguments, nan="propagate", **words) == ""
    assert advice(function, COLUMNS[library](WHOLE), *arguments, **words) == ""


@pytest.mark.parametrize("library", COLUMNS)
def test_nan_that_ranks_first(library):
    x = COLUMNS[library](GAPS)
    for call in (st.topk, st.top_k, lambda x, k, **words: st.stream_topk([x], k, **words)):
        assert (advice(call, x, 2), advice(call, x, 2, nan="greatest")) == ("nan='omit'", "")
    assert advice(st.topk, x, 1, by=KEYS) == advice(st.topk, x, 1, offsets=[0, 2, 4]) == "nan='omit'"
    assert advice(st.rank_window, x, 0, 2, descending=True) == "nan='last'"
    assert advice(st.bottomk, x, 4) == advice(st.topk, x, 4, largest=False) == advice(st.rolling_median, x, 2) == ""
    assert advice(st.topk, COLUMNS[library](WHOLE), 2) == ""


def test_other_missing_results():
    assert advice(st.topk, pd.to_datetime(pd.Series(["2020-01-01", None])), 1) == "nan='omit'"
    assert advice(st.quantile, pd.to_timedelta(pd.Series([1, None])), 0.5) == "nan='omit'"
    assert advice(st.topk, pd.to_timedelta(pd.Series([1, 2])), 1) == advice(st.quantile, pd.to_timedelta(pd.Series([0, 0])), 0.5) == ""
    assert advice(st.quantile, pd.Series(GAPS, dtype="f4"), 0.5) == "nan='omit'"
    assert advice(st.topk, pd.Series([2**60 + 1, None], dtype="Int64"), 2) == "nan='omit'"  # a masked result
    assert advice(st.quantile, pd.Series(GAPS), 0.5, by=KEYS) == "nan='omit'"


@pytest.mark.parametrize("rows", [6, 3000])  # C looks at a small result, and Python at a large one
@pytest.mark.parametrize("dtype", ["f4", "f8"])
def test_the_last_element_of_a_result_counts(rows, dtype):
    frame = pd.DataFrame(np.ones((rows, 2), dtype))
    assert advice(st.quantile, frame, [0.1, 0.9], 1) == advice(st.mad, frame, 1) == ""
    frame.iloc[-1, 0] = np.nan
    assert advice(st.quantile, frame, [0.1, 0.9], 1) == advice(st.mad, frame, 1) == "nan='omit'"


def test_one_warning_names_all_keywords():
    frame = pd.DataFrame({"a": GAPS, "b": WHOLE})
    assert advice(st.median, frame) == "method='linear', dim=0, nan='omit'"
    assert advice(st.top_k, frame, 1) == "axis=0, nan='omit'"
    with pytest.warns(st.DefaultsWarning, match=r"median used the lower median, pooled all columns and propagated missing values\. For"):
        st.median(frame)


@pytest.mark.parametrize("name", ["median", "nanmedian", "mad", "iqr"])
def test_a_wrapper_may_copy_the_defaults(name):
    function, x = getattr(st, name), np.array([WHOLE, WHOLE])
    default = inspect.signature(function).parameters["dim"].default
    for copied in (copy.deepcopy(default), pickle.loads(pickle.dumps(default))):
        assert function(x, copied) == function(x, None)


def test_a_stream_of_batches_is_not_read_again():
    table = FRAMES["pyarrow"]({"a": WHOLE, "b": WHOLE})
    with pytest.warns(st.DefaultsWarning, match="pooled all columns"):
        assert st.quantile(table.to_reader(), 0.5) == 2.5


def test_xarray_pools_its_axes_too():
    assert advice(st.quantile, pytest.importorskip("xarray").DataArray(np.ones((2, 2))), 0.5) == ""


@pytest.mark.parametrize("make", [np.array, np.ma.array, list, st.tensor])
def test_arrays_never_warn(make):
    x = make([[1.0, np.nan], [3.0, 4.0]])
    for name, arguments in {**REDUCTIONS, "topk": (1,), "rankdata": ()}.items():
        assert advice(getattr(st, name), x, *arguments) == "", name


def test_our_own_modules_never_warn():
    x = pd.Series(GAPS * 5000)
    with st.accelerate():
        assert not caught(lambda: (x.median(skipna=False), x.rank(), x.nlargest(3), st.numpy.median(x), st.explain(x, 2)))
    inside = {"__name__": "spiraltorch.some_module", "st": st, "x": x}
    assert not caught(lambda: exec("st.median(x); st.topk(x, 1); st.nanmedian(x); st.mad(x); st.stream_quantile(x, 0.5)", inside))


def test_each_line_warns_once():
    x = pd.Series(WHOLE)

    def loop():
        for _ in range(3):
            st.median(x)
            st.median(x)
            with warnings.catch_warnings():  # as in pandas; Python alone would then warn again
                pass

    first, second = caught(loop, "default")
    assert second.lineno == first.lineno + 1
    assert len(caught(loop, "always")) == 6
    for _ in range(2):
        with pytest.raises(st.DefaultsWarning):
            caught(loop, "error")


def test_a_line_that_has_warned_examines_no_more_results(monkeypatch):
    examined = []
    has_missing = table_defaults._has_missing
    monkeypatch.setattr(table_defaults, "_has_missing", lambda result: examined.append(result) or has_missing(result))
    columns = [pd.Series(values) for values in (GAPS, GAPS, GAPS)]
    assert len(caught(lambda: [st.topk(x, 1) for x in columns], "default")) == len(examined) == 1


def test_the_category():
    assert issubclass(st.DefaultsWarning, UserWarning) and pickle.loads(pickle.dumps(st.DefaultsWarning)) is st.DefaultsWarning
    with pytest.raises(st.DefaultsWarning):
        caught(lambda: st.topk(pd.Series(GAPS), 1), "error")


def test_the_filter_of_this_test_suite_matches_the_message():
    with warnings.catch_warnings(record=True) as shown:
        st.median(pd.Series(GAPS))
    assert not shown
