# SPDX-License-Identifier: AGPL-3.0-or-later
"""Older and less common idioms of training scripts. tests/python/tensor/test_as_torch.py runs this after as_torch()."""
import copy
import io
import types

import pytest
import torch
from torch import nn


def test_typed_storage_has_the_elements_of_all_views():
    x = torch.arange(4.0)
    storage = x[2:].storage()
    storage[0] = 7
    assert storage.tolist() == list(storage) == x.tolist() == [7, 1, 2, 3] and storage.size() == 4 and storage.dtype is torch.float32
    assert torch.zeros(0).set_(storage, 1, (2,)).tolist() == [1, 2] and storage.data_ptr() == x.data_ptr()


def test_python_functions_of_elements():
    x = torch.tensor([[0.25, 0.75], [1.0, 0.0]])
    assert x.t().apply_(lambda value: int(value > 0.5)).dtype is torch.float32 and x.tolist() == [[0, 1], [1, 0]]
    assert x.map_(torch.tensor([1.0, 2.0]), lambda a, b: a - b).tolist() == [[-1, -1], [0, -2]]
    with pytest.raises(RuntimeError, match="not differentiable"):
        x.requires_grad_().apply_(abs)


def test_other_import_paths():
    import torch.functional
    from torch.autograd.variable import Variable
    from torch.nn.utils.clip_grad import clip_grad_norm_
    from torch.nn.utils.stateless import functional_call

    assert torch.functional.F is nn.functional and torch.functional.einsum is torch.einsum and isinstance(torch.ones(1), Variable)
    assert functional_call is torch.func.functional_call and clip_grad_norm_ is nn.utils.clip_grad_norm_
    with pytest.warns(UserWarning, match="volatile"):
        assert not Variable(torch.ones(1), volatile=True).requires_grad
    with pytest.warns(UserWarning, match="no anomaly detection"), torch.autograd.detect_anomaly():
        pass


def test_the_type_of_a_parameter():
    file, layer = io.BytesIO(), nn.Linear(2, 2)
    torch.save(layer.bias, file)
    file.seek(0)
    lazy = nn.LazyLinear(1)
    lazy(torch.ones(1, 2))
    on_meta = nn.Linear(2, 2, device="meta").weight
    for parameter in (nn.Parameter(torch.ones(1)), layer.weight, copy.deepcopy(layer).weight, torch.load(file), layer.double().weight,
                      lazy.weight, type(on_meta)(torch.ones(1))):
        assert type(parameter) is nn.Parameter
        assert type(parameter + 1) is type(parameter.data) is type(parameter.clone()) is torch.Tensor


def test_default_tensor_type():
    try:
        torch.set_default_tensor_type(torch.DoubleTensor)
        assert torch.ones(1).dtype is torch.Tensor(2, 3).dtype is torch.arange(2).type(torch.Tensor).dtype is torch.float64
        assert torch.FloatTensor(1).dtype is torch.float32
    finally:
        torch.set_default_tensor_type("torch.FloatTensor")
    assert torch.ones(1).dtype is torch.float32


def test_pooling_with_indices():
    x = torch.tensor([[[1.0, 3.0, 4.0, 2.0]]])
    for values, indices in (nn.functional.max_pool1d_with_indices(x, 2), nn.functional.adaptive_max_pool1d_with_indices(x, 2, False)):
        assert values.tolist() == [[[3, 4]]] and indices.tolist() == [[[1, 2]]]


def test_a_convolution_needs_only_its_instance_attributes():
    """Older meta-learning code copies them to a plain object, and calls the layer's methods on that."""
    layer, x = nn.Conv2d(1, 2, 2), torch.arange(9.0).view(1, 1, 3, 3)
    assert torch.equal(nn.Conv2d._conv_forward(types.SimpleNamespace(**vars(layer)), x, layer.weight, layer.bias), layer(x))


def test_factors_may_come_first():
    x, y = torch.tensor([1.0, 2.0]), torch.tensor([4.0, 8.0])
    assert x.add(2, y).tolist() == torch.add(x, 2, y).tolist() == x.clone().add_(torch.tensor(2.0), y).tolist() == [9, 18]
    assert x.sub(2, y).tolist() == x.clone().sub_(2, y).tolist() == [-7, -14]
    assert x.addcmul(2, x, y).tolist() == x.clone().addcmul_(2, x, y).tolist() == [9, 34]
    assert x.addcdiv(2, y, x).tolist() == x.clone().addcdiv_(2, y, x).tolist() == [9, 10]
    assert torch.ones(1, 1).addmm_(3, -2, x[None], y[:, None]).item() == -37 and torch.ones(1).addmm(3, x[None], y[:, None]).item() == 23
    for wrong in (lambda: x.add(y, 2), lambda: x.add_(2, y, alpha=3)):
        with pytest.raises(TypeError, match="pass the factor once"):
            wrong()


def test_foreach_functions():
    xs, ys = [torch.tensor([1.0]), torch.tensor([3.0, 4.0])], [torch.tensor([2.0]), torch.tensor([1.0, 2.0])]
    assert [norm.item() for norm in torch._foreach_norm(xs)] == [1, 5] and torch._foreach_norm(xs, ord=1)[1].item() == 7
    torch._foreach_add_(xs, ys, alpha=2)
    torch._foreach_addcmul_(xs, ys, ys, [1, -1])
    assert [x.tolist() for x in torch._foreach_maximum(xs, 5)] == [[9], [5, 5]] and xs[1].tolist() == [4, 4]
    with pytest.raises(ValueError, match="one item for each"):
        torch._foreach_mul_(xs, [2])


def test_parts_of_a_size_are_sizes():
    size = torch.ones(2, 3, 4).size()
    assert torch.FloatTensor(size[1:]).shape == (3, 4) and (size[:1] + (5,)).numel() == 10 and str(size) == "torch.Size([2, 3, 4])"
    assert torch.Tensor(size=(2, 1)).shape == torch.ones(1).new(2, 1, device="cpu").shape == (2, 1)


def test_older_spellings():
    x = torch.arange(6).resize(2, 3)
    assert x[[[0, 1], [2, 0]]].tolist() == [2, 3] and reversed(x).tolist() == [[3, 4, 5], [0, 1, 2]]
    assert torch.range(1, 2, 0.5).tolist() == [1, 1.5, 2] and torch.range(0, 1).dtype is torch.float32
    assert torch.vander(torch.tensor([2, 3])).tolist() == [[2, 1], [3, 1]] and torch.equal(torch.chain_matmul(x, x.T, x), x @ x.T @ x)
    assert torch.is_tensor(x.to_sparse()) and len(iter(torch.utils.data.DataLoader(range(5), 2, num_workers=2))) == 3
