# SPDX-License-Identifier: AGPL-3.0-or-later
"""An operator's error has the class that PyTorch raises, besides the one that earlier releases raised."""
import copy
import pickle

import pytest

import spiraltorch as st
from spiraltorch import nn
from spiraltorch.nn import functional as F

CASES = {
    "broadcast": (lambda x: x + st.ones(4), ValueError, RuntimeError),
    "matmul": (lambda x: x @ x, ValueError, RuntimeError),
    "linear": (lambda x: nn.Linear(4, 1)(x), ValueError, RuntimeError),
    "mixed floats": (lambda x: F.linear(x, x.double()), ValueError, RuntimeError),
    "view": (lambda x: x.view(5), ValueError, RuntimeError),
    "cat": (lambda x: st.cat([x, x.T]), ValueError, RuntimeError),
    "item": (lambda x: x.item(), ValueError, RuntimeError),
    "bool": (bool, ValueError, RuntimeError),
    "backward": (lambda x: x.sum().backward(), ValueError, RuntimeError),
    "conv": (lambda x: nn.Conv1d(5, 1, 1)(x), ValueError, RuntimeError),
    "topk": (lambda x: x.topk(4), ValueError, RuntimeError),
    "negative size": (lambda x: st.zeros(-1), ValueError, RuntimeError),
    "matrix of weights": (lambda x: st.cov(x[0], aweights=x), ValueError, RuntimeError),
    "negative weights": (lambda x: st.cov(x, fweights=[1, -1, 2]), ValueError, RuntimeError),
    "cross": (lambda x: st.linalg.cross(x, x[:, :1]), ValueError, RuntimeError),
    "integer mean": (lambda x: x.mean(dtype=st.int64), ValueError, RuntimeError),
    "in place": (lambda x: x.long().add_(0.5), TypeError, RuntimeError),
    "deepcopy": (lambda x: copy.deepcopy(x.requires_grad_() * 2), TypeError, RuntimeError),
    "overflow": (lambda x: x.char().fill_(300), OverflowError, RuntimeError),
    "memory": (lambda x: st.ones(2**30, 2**28), MemoryError, RuntimeError),
    "gather": (lambda x: x.gather(1, st.tensor([[3]])), IndexError, RuntimeError),
    "scatter": (lambda x: x.scatter(1, st.tensor([[3]]), 1), IndexError, RuntimeError),
    "embedding": (lambda x: F.embedding(st.tensor([2]), x), ValueError, IndexError),
    "integer embedding": (lambda x: F.embedding(st.tensor([2]), x.long()), ValueError, IndexError),
    "label": (lambda x: F.cross_entropy(x, st.tensor([0, 3])), ValueError, IndexError),
}


@pytest.mark.parametrize(("call", "ours", "pytorchs"), CASES.values(), ids=CASES)
def test_error_classes(call, ours, pytorchs):
    with pytest.raises(pytorchs) as caught:
        call(st.ones(2, 3))
    assert isinstance(caught.value, ours) and type(pickle.loads(pickle.dumps(caught.value))) is caught.type
    assert isinstance(caught.value, IndexError) == (IndexError in (ours, pytorchs))
