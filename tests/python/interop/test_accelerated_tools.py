# SPDX-License-Identifier: AGPL-3.0-or-later
"""accelerate() inside other tools: caches, mocks, threads, compilers, Dask and notebooks."""
import concurrent.futures
import inspect
import pickle
import sys
from unittest import mock

import numpy as np
import pytest
from numpy import median
from patience import until

import spiraltorch as st
from spiraltorch._accelerate import hooks

X = np.random.default_rng(0).normal(size=(25, 40, 40))


def test_a_function_keeps_its_identity():
    class Custom:
        def __array_function__(self, function, types, args, kwargs):
            return function is np.median

    def describe():
        return id(np.median), pickle.dumps(median), inspect.getsource(median), np.median(Custom()), median([1, 2, 9])

    expected = describe()
    with st.accelerate() as handle:
        with mock.patch("numpy.ma.median", autospec=True, return_value=7):
            assert np.ma.median(X) == 7
        assert describe() == expected
    assert handle.calls == {"numpy.median": (1, 0)}


@pytest.mark.parametrize("module", ["numpy.ma", "pandas", "scipy.signal", "scipy.stats", "astropy.stats", "numbagg"])
def test_only_compiled_functions_are_wrapped(module):
    pytest.importorskip(module)
    with st.accelerate() as handle:
        assert "has replaced" not in handle.report()
        assert [each for each in hooks._wrappers.values() if inspect.isfunction(getattr(each, "_implementation", each._original))] == []


def test_joblib_keeps_its_cache(tmp_path):
    joblib, ndimage = pytest.importorskip("joblib"), pytest.importorskip("scipy.ndimage")
    joblib.Memory(tmp_path, verbose=0).cache(ndimage.median_filter)(X[0], 3)
    with st.accelerate() as handle:
        cached = joblib.Memory(tmp_path, verbose=0).cache(ndimage.median_filter)
        found = [cached(X[i], 3) for i in (0, 1, 1)]
    assert handle.calls["scipy.ndimage.median_filter"] == (1, 0) and np.array_equal(found[2], ndimage.median_filter(X[1], 3))


def test_threads_call_while_acceleration_starts_and_stops():
    x, interval = X[0, 0].astype("f4"), sys.getswitchinterval()
    sys.setswitchinterval(1e-5)
    try:
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            futures = [pool.submit(lambda: {np.quantile(x, 0.3) for _ in range(300)}) for _ in range(3)]
            for _ in until(lambda: all(future.done() for future in futures)):
                st.accelerate().stop()
    finally:
        sys.setswitchinterval(interval)
    assert [future.result() for future in futures] == [{np.quantile(x, 0.3)}] * 3


def test_numba_compiles_a_hooked_function():
    numba = pytest.importorskip("numba")
    with st.accelerate():
        assert numba.njit(lambda x: np.median(x))(np.arange(4.0)) == 1.5


@pytest.mark.torch
def test_torch_compile_traces_numpy_during_and_after_acceleration():
    torch = pytest.importorskip("torch")
    with st.accelerate():
        assert torch.compile(lambda x: np.median(x) + 1, backend="eager", fullgraph=True)(np.arange(5.0)) == 3
        assert torch.compile(lambda x: np.nanmedian(x) + 1, backend="eager")(np.arange(5.0)) == 3
    assert torch.compile(lambda x: np.median(x) + 2, backend="eager", fullgraph=True)(np.arange(5.0)) == 4


def test_the_blocks_of_a_dask_array():
    da = pytest.importorskip("dask.array")
    medians = da.median(da.from_array(X, (25, 20, 20)), axis=0)
    with st.accelerate() as handle:
        found = medians.compute(scheduler="synchronous")
    assert handle.calls["numpy.median"].accelerated == 4 and np.array_equal(found, np.median(X, 0))


def test_group_medians_count_cells():
    pd = pytest.importorskip("pandas")
    groups = pd.DataFrame(np.random.default_rng(0).normal(size=(40_000, 10))).groupby(np.arange(40_000) // 500)
    with st.accelerate() as handle:
        found = groups.median()
    assert handle.calls["pandas.GroupBy.median"] == (1, 0) and found.equals(groups.median())


def test_a_notebook_loads_the_extension_after_its_imports(tmp_path, monkeypatch):
    pytest.importorskip("ipykernel")
    pytest.importorskip("bottleneck")
    for variable in ("IPYTHONDIR", "JUPYTER_DATA_DIR"):
        monkeypatch.setenv(variable, str(tmp_path))
    use = "print(median([1, 2]), nanmedian([3.0, 1.0] * 10000))"
    cells = ["from numpy import median\nfrom bottleneck import nanmedian", "%load_ext spiraltorch", use, "_ = median([1j])",
             "%unload_ext spiraltorch", use]
    messages = []
    with pytest.importorskip("jupyter_client").run_kernel(startup_timeout=900) as client:
        for cell in cells:
            reply = client.execute_interactive(cell, timeout=900, output_hook=messages.append)["content"]
            assert reply["status"] == "ok", reply
    printed = "".join(each["content"]["text"] for each in messages if each["msg_type"] == "stream").splitlines()
    assert printed.pop(3).endswith("in 1 call of numpy.median: the dtype is complex128")
    assert printed == ["1.5 2.0", "bottleneck.nanmedian: 1 of 1 calls accelerated", "numpy.median: 1 of 2 calls accelerated", "1.5 2.0"]


def test_a_function_that_cloudpickle_sends_by_value_works_without_spiraltorch():
    cloudpickle = pytest.importorskip("cloudpickle")
    with st.accelerate():
        sent = cloudpickle.dumps(np.median.__wrapped__)
    assert b"_spiraltorch_hook_" in sent and b"spiraltorch._" not in sent
    assert pickle.loads(sent)(X, axis=0).tolist() == np.median(X, axis=0).tolist()
