# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.numpy against NumPy, and the NumPy side of accelerate()."""
import pickle
import subprocess
import sys
import warnings
import weakref

import numpy as np
import pytest
from doc_examples import page_examples, run_docstring, run_examples

import spiraltorch as st
import spiraltorch.numpy

METHODS = ["linear", "lower", "higher", "midpoint", "nearest", "inverted_cdf", "averaged_inverted_cdf", "closest_observation",
           "interpolated_inverted_cdf", "hazen", "weibull", "median_unbiased", "normal_unbiased"]


def recorded(function, *args, **kwargs):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        return function(*args, **kwargs), [(str(warning.message), warning.category) for warning in caught]


def assert_as_numpy(name, *args, **kwargs):
    (found, ours), (wanted, theirs) = (recorded(getattr(module, name), *args, **kwargs) for module in (st.numpy, np))
    assert (type(found), found.dtype, found.shape, ours) == (type(wanted), wanted.dtype, wanted.shape, theirs), (name, args, kwargs)
    np.testing.assert_array_equal(found, wanted, err_msg=repr((name, args, kwargs)))


@pytest.mark.parametrize("name", sorted(set(st.numpy.__all__) - {"top_k"}))
@pytest.mark.parametrize("dtype", ["f8", ">f8", "f4", "f2", "i8", "i2", "u1"])
def test_random_calls(name, dtype):
    random = np.random.default_rng(0)
    for _ in range(40):
        a = (random.random(random.integers(1, 9, random.integers(1, 4))) * 100).astype(dtype)
        if a.dtype.kind == "f" and random.random() < 0.5:
            a[random.random(a.shape) < 0.3] = np.nan
        options = {"axis": [None, 0, -1, tuple(range(a.ndim))[::2]][random.integers(4)], "keepdims": bool(random.integers(2))}
        if "median" in name:
            assert_as_numpy(name, a, **options)
            continue
        scale = 100 if "percentile" in name else 1
        q = [0.3 * scale, scale, np.float64(0.5), [0, 1], random.random(3) * scale][random.integers(5)]
        assert_as_numpy(name, a, q, method=METHODS[random.integers(13)], **options)


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("dtype", ["f4", "f2"])
def test_ranks_near_a_boundary(dtype, method):
    """With 1,001 or 1,000 elements, these ranks are integers or halves only up to rounding. The data shows all digits of a fraction."""
    for q in (99.9, 99.85, 29, 57.3, 0.1):
        a = np.tile(np.arange(1001) - round(q * 10), (3, 1)).astype(dtype)
        with_nan = a.copy()
        with_nan[1, 0] = with_nan[2] = np.nan
        options = {"method": method}
        for form in (lambda q: q, np.float64, np.array, lambda q: [q]):
            assert_as_numpy("percentile", a[0], form(q), **options)
            assert_as_numpy("quantile", a.T, form(q / 100), axis=0, keepdims=True, **options)
        assert_as_numpy("nanpercentile", with_nan, q, axis=1, **options)


@pytest.mark.parametrize("method", METHODS[:5])
def test_float32_quantiles_are_accelerated(method):
    a = np.arange(2001, dtype="f4")
    with st.accelerate() as handle:
        np.percentile(a, 99.9, method=method), np.percentile(a, 99, method=method), np.nanquantile(a, 0.999, method=method)
    assert handle.calls == {"numpy.nanquantile": (1, 0), "numpy.percentile": (2, 0)}


@pytest.mark.parametrize("dtype", ["f4", ">f8"])
def test_a_first_slice_of_nans_decides_the_dtype(dtype):
    assert_as_numpy("nanquantile", np.array([[np.nan, np.nan], [1, 2]], dtype), [0.5], axis=1)


@pytest.mark.parametrize("name", ["median", "nanmedian"])
@pytest.mark.parametrize("a", [[1, 2, 3, 4], [np.inf, 1.0], [-np.inf, np.inf], [1.7e308, 1.7e308], [1.7e308], [], [True, False], [1j, 2],
                               [2 ** 62 + 1, 2 ** 62 + 1025], np.float32(2), np.array([1, 2], "m8[s]").view("i8"), np.ma.array([1.0, 5.0])])
def test_edge_cases(name, a):
    assert_as_numpy(name, a)


def test_large_integers_stay_exact_at_the_ends():
    assert st.numpy.quantile(np.array([2 ** 62 + 1, 2 ** 62 + 3]), [0, 1]).tolist() == [2 ** 62 + 1, 2 ** 62 + 3]


@pytest.mark.parametrize("arguments", [(1.5,), (0.5, 2), (0.5, (0, 0)), (0.5, 0.0), (0.5, None, None, False, "cubic"), ("a",)])
def test_errors_are_those_of_numpy(arguments):
    with pytest.raises((TypeError, ValueError)) as theirs:
        np.quantile(np.ones((2, 2)), *arguments)
    with pytest.raises(theirs.type) as ours:
        st.numpy.quantile(np.ones((2, 2)), *arguments)
    assert str(ours.value) == str(theirs.value)


def test_a_warning_names_the_caller():
    with st.accelerate(), pytest.warns(RuntimeWarning, match="All-NaN") as caught:
        st.numpy.nanmedian([np.nan]), st.numpy.nanquantile([np.nan], 0.5)
    assert [warning.filename for warning in caught] == [__file__] * 2


def test_handles_nest_count_and_restore():
    function = np.median.__wrapped__
    code = function.__code__
    with st.accelerate() as outer:
        with st.accelerate() as inner:
            np.median([1, 2]), np.median([True, False])
        assert np.percentile([1, 3], 50) == 2 and function.__code__ is not code
    assert function.__code__ is code and np.median([1, 2]) == 1.5
    assert inner.calls == {"numpy.median": (1, 1)} and outer.calls == {"numpy.median": (1, 1), "numpy.percentile": (1, 0)}
    assert inner.report() == "numpy.median: 1 of 2 calls accelerated"


def test_array_function_tables_and_pickles_work():
    with st.accelerate():
        table = {np.median: "handled"}

        class Custom:
            def __array_function__(self, function, types, args, kwargs):
                return table[function]

        assert np.median(Custom()) == "handled" and np.median.__name__ == "median"
        pickled = pickle.dumps(np.median)
    assert np.median(Custom()) == "handled" and pickle.loads(pickled) is np.median


def test_weak_keys_stay_the_same():
    """Numba looks up a function by a weak reference if it has one, and may fill its table before or after the switch."""
    def key(function):
        try:
            return weakref.ref(function)
        except TypeError:
            return function

    original = np.median
    with st.accelerate():
        assert np.median is original and key(np.median) in {key(original)} and key(original) in {key(np.median)}


def test_the_script_is_the_main_module_until_exit(tmp_path):
    (tmp_path / "main.py").write_text("import atexit, pickle, sys\nclass Result: pass\nprint(sys.argv, __file__, __spec__)\n"
                                      "atexit.register(lambda: print(len(pickle.dumps(Result()))))\n")
    plain, *others = (subprocess.run([sys.executable, *options, "main.py", "-x"], cwd=tmp_path, capture_output=True, text=True)
                      for options in ([], ["-m", "spiraltorch"], ["-m", "spiraltorch", "--accelerate"]))
    assert [done.stdout for done in others] == [plain.stdout] * 2
    assert others[0].stderr.count("\n") == 1 and "--accelerate main.py" in others[0].stderr and others[1].stderr == ""


@pytest.mark.parametrize("target", [["-m", "job"], ["-mjob.__main__"], ["-m", "absent"]])
def test_a_module_runs_as_without_the_flag(tmp_path, target):
    (tmp_path / "job").mkdir()
    (tmp_path / "job/__main__.py").write_text("import atexit, sys\nprint(sys.argv, sys.path, __name__, __spec__.name)\n"
                                              "atexit.register(lambda: print(sys.modules['__main__'].__file__))\nsys.exit(3)\n")
    plain, fast = (subprocess.run([sys.executable, *options, *target, "--report", "-m"], cwd=tmp_path, capture_output=True, text=True)
                   for options in ([], ["-m", "spiraltorch", "--accelerate"]))
    assert (fast.returncode, fast.stdout, fast.stderr) == (plain.returncode, plain.stdout, plain.stderr)


def test_the_command_patches_numpy_when_the_script_imports_it(tmp_path):
    (tmp_path / "main.py").write_text("import sys\nassert not {'numpy', 'torch'} & set(sys.modules)\n"
                                      "from numpy import median\nprint(median([1, 2]), sys.argv[1:])\n")
    done = subprocess.run([sys.executable, "-m", "spiraltorch", "--accelerate", "--report", tmp_path / "main.py", "-x"],
                          capture_output=True, text=True)
    assert (done.stdout, done.stderr) == ("1.5 ['-x']\n", "spiraltorch: numpy.median: 1 of 1 calls accelerated\n")
    for flag in ("--accelerate", "--accelerate-gpu"):
        done = subprocess.run([sys.executable, "-m", "spiraltorch", flag], capture_output=True, text=True)
        assert done.returncode == 1 and f"{flag} needs a script" in done.stderr


@pytest.mark.parametrize(("options", "words"), [(["--report"], "--report needs --accelerate"), (["--accelerate", "-u"], "but got -u"),
                                                (["--accelerate", "--reprot"], "but got --reprot; use it as in")])
def test_the_command_names_a_misplaced_option(options, words):
    done = subprocess.run([sys.executable, "-m", "spiraltorch", *options, "main.py"], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and words in done.stderr


def test_after_as_torch_only_numpy_is_patched():
    code = ("import spiraltorch as st, numpy; st.as_torch(); handle = st.accelerate(); import torch\n"
            "torch.topk(torch.randn(999), 2); numpy.median([1]); print(*handle.calls)")
    assert subprocess.run([sys.executable, "-W", "error", "-c", code], capture_output=True, text=True).stdout == "numpy.median\n"


def test_documentation():
    assert run_docstring(st.numpy).failed == 0
    assert run_docstring(st.accelerate).failed == 0
    assert run_examples(page_examples("accelerate")).failed == 0


@pytest.mark.parametrize("library", ["pandas", "polars"])
@pytest.mark.parametrize("dtype", ["Int8", "Int64", "Float32"])
@pytest.mark.parametrize("items", [[4, 1, 9, 2], [4, None, 9, 2]])
def test_nullable_series(library, dtype, items):
    module = pytest.importorskip(library)
    series = module.Series(items, dtype=dtype if library == "pandas" else getattr(module, dtype))
    for name, *arguments in [("median",), ("nanmedian",), ("quantile", 0.25), ("nanpercentile", [25, 50])]:
        found, expected = (getattr(each, name)(series, *arguments) for each in (st.numpy, np))
        assert found.dtype == expected.dtype and np.array_equal(found, expected, equal_nan=True)


def test_overwrite_input_spares_the_storage_that_pandas_shares():
    series = pytest.importorskip("pandas").Series([3, 1, 2], dtype="m8[s]")
    for median in (np.median, st.numpy.median):
        with pytest.raises(ValueError, match="read-only"):
            median(series[:], overwrite_input=True)
    assert series.dt.seconds.tolist() == [3, 1, 2]
