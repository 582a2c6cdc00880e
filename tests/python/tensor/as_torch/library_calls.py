# SPDX-License-Identifier: AGPL-3.0-or-later
"""What libraries such as transformers need from ``torch``. tests/python/tensor/test_as_torch.py runs this after as_torch()."""
import numpy
import pytest
import torch
from torch import nn


def test_hints_and_queries_have_their_eager_meaning():
    from torch.nn.attention import SDPBackend, sdpa_kernel

    for decorate in (torch.jit.script, torch.compiler.disable, torch.compiler.disable(recursive=False), torch._dynamo.allow_in_graph):
        assert decorate(abs) is abs
    assert not (torch.jit.is_tracing() or torch.compiler.is_compiling() or torch.is_autocast_enabled("cpu") or torch.version.cuda)
    with sdpa_kernel(SDPBackend.MATH):
        torch._check_tensor_all(torch.ones(2) > 0)
    with pytest.raises(KeyError, match="why"):
        torch._check_with(KeyError, False, lambda: "why")


def test_placeholders_that_would_change_a_result_raise():
    from torch.distributed.tensor import DTensor
    from torch.nn.attention.flex_attention import flex_attention

    assert not isinstance(torch.ones(1), (DTensor, torch.fx.Proxy))
    for function in (DTensor, flex_attention, torch.vmap, torch.jit.trace, torch.library.custom_op("own::twice", mutates_args=())(abs)):
        with pytest.raises(NotImplementedError, match=r"^torch\.[\w.]+: SpiralTorch does not implement"):
            function(abs)


def test_data_takes_another_shape_and_dtype():
    weight = nn.Parameter(torch.ones(2))
    weight.sum().backward()
    weight.data = torch.ones(3, dtype=torch.float64)
    assert isinstance(weight, nn.Parameter) and weight.is_leaf and weight.grad is None
    (weight * 2).sum().backward()
    assert weight.grad.tolist() == [2, 2, 2] and weight.grad.dtype is torch.float64


class Summed:
    """Reads a tensor while it is unpickled."""

    def __init__(self, parts):
        self.parts = parts

    def __setstate__(self, state):
        self.total = sum(part.sum().item() for part in state["parts"])


@pytest.mark.parametrize("protocol", [2, 4])
def test_any_object_is_saved_but_loads_only_on_request(protocol, tmp_path):
    model = nn.Sequential(nn.Linear(2, 2), nn.Linear(2, 2)).half()
    model[1].weight = model[0].weight
    saved = {"model": model, "array": numpy.arange(3), "summed": Summed([torch.arange(4), torch.ones(2)]), "dtype": torch.int8}
    torch.save(saved, tmp_path / "x.pt", pickle_protocol=protocol)
    for options in ({}, {"weights_only": True}):
        with pytest.raises(ValueError, match="nothing in a file is run.*weights_only=False"):
            torch.load(tmp_path / "x.pt", **options)
    found = torch.load(tmp_path / "x.pt", weights_only=False)
    assert found["array"].tolist() == [0, 1, 2] and found["summed"].total == 8 and found["dtype"] is torch.int8
    assert found["model"][0].weight is found["model"][1].weight and len(list(found["model"].parameters())) == 3
    assert torch.equal(found["model"](torch.ones(2).half()), model(torch.ones(2).half()))
    with pytest.raises(Exception, match="pickle"):
        torch.save(lambda: 0, tmp_path / "y.pt")
    assert not (tmp_path / "y.pt").exists()
