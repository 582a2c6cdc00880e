# SPDX-License-Identifier: AGPL-3.0-or-later
"""testing.assert_close, make_tensor, print options, DLPack capsules and TensorBoard logs."""
import importlib
import math
import struct
import subprocess
import sys

import numpy
import pytest

import spiraltorch as st
from spiraltorch.testing import assert_close, make_tensor

X = st.tensor([1.0, 2.0, math.inf])


@pytest.mark.parametrize("actual, expected, options", [
    (X + 1e-5 / 2, X, {}), (X.bfloat16() * 1.01, X.bfloat16(), {}), (X.double(), X, {"check_dtype": False}),
    (X * math.nan, X * math.nan, {"equal_nan": True}), ({"a": [1, None, 2.0]}, {"a": (1, None, 2 + 1e-8)}, {}),
    (numpy.float32([1.000001]), numpy.float32([1]), {}), (st.tensor(3), st.tensor(4), {"rtol": 0, "atol": 1}),
    (st.zeros(0), st.zeros(0), {}), (1j, 1e-8 + 1j, {}), (st.eye(2).to_sparse(), st.eye(2), {"check_layout": False})])
def test_close(actual, expected, options):
    assert assert_close(actual, expected, **options) is None


@pytest.mark.parametrize("actual, expected, message", [
    (X + st.tensor([0, 0.5, 0]), X, r"1 / 3 \(33.3%\)\nGreatest absolute difference: 0.5 at index \(1,\)"),
    (X.clamp(max=9), X, "not close"),
    (X * math.nan, X * math.nan, "not close"), (X.double(), X, "dtype"), (X[None], X, "shape"), (1.0, 1.001, "Scalars"),
    (st.tensor([2**60]), st.tensor([2**60 + 1]), "not equal"), ([1], [1, 2], "lengths"), ({"a": 1}, {"b": 1}, "keys"),
    ({"a": [True]}, {"a": [False]}, r"\['a'\]\[0\]"), (st.eye(2).to_sparse(), st.eye(2), "layout")])
def test_not_close(actual, expected, message):
    with pytest.raises(AssertionError, match=message):
        assert_close(actual, expected)


def test_messages_and_misuse():
    with pytest.raises(AssertionError, match="^before Scalars"):
        assert_close(1, 2, msg=lambda text: f"before {text}")
    with pytest.raises(ValueError, match="both"):
        assert_close(X, X, rtol=1)
    for actual, expected in [(X, X.numpy()), (X, X.tolist()), ("a", "a")]:
        with pytest.raises(TypeError, match="cannot compare"):
            assert_close(actual, expected)


def test_make_tensor():
    st.manual_seed(0)
    assert make_tensor(300, dtype=st.uint8, device="cpu", exclude_zero=True).unique().tolist() == list(range(1, 10))
    assert make_tensor((50,), dtype=st.bool, device="cpu").unique().tolist() == [False, True]
    x = make_tensor(4, 5, dtype=st.float32, device="cpu", low=2, high=3, requires_grad=True, noncontiguous=True)
    assert x.shape == (4, 5) and x.is_leaf and x.requires_grad and not x.is_contiguous() and 2 <= x.min() < x.max() < 3
    assert make_tensor(2, dtype=st.complex64, device="cpu").imag.all()


def test_print_options():
    x = st.tensor([1 / 3, 1e-6])
    before = repr(x)
    try:
        st.set_printoptions(precision=2, sci_mode=False)
        assert repr(x) == "tensor([ 0.33,  0.00])"
        st.set_printoptions(threshold=3, edgeitems=1)
        assert (repr(x), repr(st.arange(5))) == ("tensor([3.33e-01, 1.00e-06])", "tensor([0, ..., 4])")
        st.set_printoptions(profile="full", linewidth=10**5)
        assert repr(st.arange(2000)).count(",") == 1999 and "\n" not in repr(st.arange(2000))
        with pytest.raises(ValueError, match="linewidth"):
            st.set_printoptions(linewidth=-1)
    finally:
        st.set_printoptions(profile="default")
    assert repr(x) == before


@pytest.mark.parametrize("dtype", [st.float32, st.int64, st.bool])
def test_dlpack_capsules(dtype):
    x = st.tensor([[1, 0], [1, 1]], dtype=dtype, requires_grad=dtype.is_floating_point)
    capsule = st.utils.dlpack.to_dlpack(x)
    assert_close(st.utils.dlpack.from_dlpack(capsule), x)
    with pytest.raises(TypeError, match="already been consumed"):
        st.from_dlpack(capsule)


def test_tensorboard(tmp_path):
    event = pytest.importorskip("tensorboardX.proto.event_pb2", reason="tensorboardX is not installed").Event
    with importlib.import_module("spiraltorch.utils.tensorboard").SummaryWriter(log_dir=tmp_path) as writer:
        writer.add_scalar("loss", st.tensor(0.5, requires_grad=True), st.tensor(3))
        writer.add_histogram("weights", values=st.arange(5.0, requires_grad=True), global_step=4)
        with pytest.warns(UserWarning, match="no graph"):
            writer.add_graph(st.nn.ReLU(), X)
    data, events = next(tmp_path.glob("events*")).read_bytes(), []
    while data:  # a record is a length, a checksum, the event and another checksum
        length, = struct.unpack_from("<Q", data)
        events, data = [*events, event.FromString(data[12:12 + length])], data[16 + length:]
    _, loss, weights = events
    assert (loss.step, loss.summary.value[0].simple_value, weights.step, weights.summary.value[0].histo.sum) == (3, 0.5, 4, 10)


def test_tensorboard_logs_scalars_without_pillow(tmp_path):
    pytest.importorskip("tensorboard", reason="tensorboard is not installed")
    program = """
import sys
sys.modules["PIL"] = sys.modules["tensorboardX"] = None
from spiraltorch.utils.tensorboard import SummaryWriter
with SummaryWriter(sys.argv[1]) as writer:
    writer.add_scalar("the loss", 0.5)
"""
    subprocess.run([sys.executable, "-c", program, tmp_path], check=True, timeout=900)
    assert b"the loss" in next(tmp_path.glob("events*")).read_bytes()
