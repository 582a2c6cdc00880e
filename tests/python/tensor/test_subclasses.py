# SPDX-License-Identifier: AGPL-3.0-or-later
"""Subclasses of Tensor, and the protocol __torch_function__."""
import copy
import threading

import pytest

pytest.importorskip("numpy")
import spiraltorch as torch  # noqa: E402
from spiraltorch import nn  # noqa: E402
from spiraltorch._tensor.subclasses import DisableTorchFunctionSubclass  # noqa: E402


@pytest.fixture
def Tagged():
    class Tagged(torch.Tensor):
        pass

    return Tagged


def test_results_have_the_subclass(Tagged):
    x, plain = Tagged([[1.0, 2.0], [3.0, 4.0]]), torch.ones(2, 2)
    results = [x, x + 1, 1 - x, plain * x, x[0], x.T, x.data, x.detach(), x.sum(axis=0), x.max(0).indices, *x.chunk(2), *x,
               torch.cat([plain, x]), torch.add(plain, other=x), torch.zeros_like(x), nn.functional.relu(x), nn.Linear(2, 3)(x),
               x.topk(1).values, copy.deepcopy(x)]
    assert [type(each) for each in results] == [Tagged] * len(results)
    assert (plain - x).tolist() == [[0, -1], [-2, -3]] and x.add_(1) is x and type(plain + 1) is torch.Tensor
    assert repr(x) == "Tagged([[2., 3.],\n        [4., 5.]])" and {x: 1}[x] == 1


def test_as_subclass_shares_memory_and_gradients(Tagged):
    leaf = torch.tensor([1.0, 2.0], requires_grad=True)
    leaf.as_subclass(Tagged).square().sum().backward()
    assert type(leaf) is torch.Tensor and leaf.grad.tolist() == [2, 4]
    plain = torch.zeros(2)
    plain.as_subclass(Tagged)[1] = 5
    assert plain.tolist() == [0, 5] and type(plain.as_subclass(Tagged).as_subclass(torch.Tensor)) is torch.Tensor
    made = torch.Tensor._make_subclass(Tagged, leaf * 2, True)
    assert type(made) is Tagged and made.is_leaf and made.requires_grad
    with pytest.raises(TypeError, match="cls: .*expected Tensor or a subclass"):
        plain.as_subclass(int)


def test_the_meta_device(Tagged):
    x = Tagged([[1.0, 2.0]]).to("meta")
    for each in x, x + 1, x.clone(), torch.cat([x, x])[:1], x.float(), copy.deepcopy(x):
        assert isinstance(each, Tagged) and each.is_meta and each.shape == (1, 2)
    assert not isinstance(x.as_subclass(torch.Tensor), Tagged)


def test_a_handler_sees_each_call_once():
    calls = []

    class Logged(torch.Tensor):
        @classmethod
        def __torch_function__(cls, func, types, args=(), kwargs=None):
            calls.append((func, types, len(args), kwargs))
            return super().__torch_function__(func, types, args, kwargs)

        def clone(self):
            return super().clone() + 1

    x = Logged([1.0, 3.0])
    assert torch.std(x, correction=0).item() == 1 and x.clone().tolist() == [2, 4]
    assert calls == [(torch.std, (Logged,), 1, {"correction": 0}), (torch.Tensor.clone, (Logged,), 1, {}),
                     (torch.Tensor.__add__, (Logged,), 2, {})]


def test_the_most_derived_class_decides(Tagged):
    class Derived(Tagged):
        pass

    class Unrelated(torch.Tensor):
        pass

    assert type(torch.mul(Tagged([1.0]), Derived([2.0]))) is Derived
    with pytest.raises(TypeError, match="mul: the __torch_function__ of Tagged and Unrelated returned NotImplemented"):
        torch.mul(Tagged([1.0]), Unrelated([2.0]))
    with pytest.raises(TypeError, match="unsupported operand"):
        Tagged([1.0]) * Unrelated([2.0])


def test_disabling_applies_to_one_thread(Tagged):
    x, types = Tagged([1.0]), []
    with DisableTorchFunctionSubclass():
        thread = threading.Thread(target=lambda: types.append(type(x + 1)))
        thread.start()
        thread.join()
        assert not torch.overrides.has_torch_function([x]) and type(x + 1) is torch.Tensor
    assert types == [Tagged] and torch.overrides.has_torch_function([1, x])


def test_a_function_of_a_library_can_be_intercepted(Tagged):
    def count(x):
        if torch.overrides.has_torch_function_unary(x):
            return torch.overrides.handle_torch_function(count, (x,), x)
        return torch.tensor(len(x))

    assert type(count(Tagged([1.0]))) is Tagged and count(torch.ones(3)).item() == 3


def test_parameters_intercept_only_with_a_handler():
    class Quiet(nn.Parameter):
        pass

    class Doubling(nn.Parameter):
        @classmethod
        def __torch_function__(cls, func, types, args=(), kwargs=None):
            with DisableTorchFunctionSubclass():
                return func(*args, **kwargs) * 2

    assert type(Quiet(torch.ones(1)) + 1) is torch.Tensor and (Doubling(torch.ones(1)) + 1).item() == 4


def test_a_new_parameter_has_no_attributes():
    """accelerate's init_empty_weights passes them to the constructor."""
    for parameter in nn.Parameter(torch.ones(2)), nn.Linear(2, 2).weight:
        moved = type(parameter)(parameter.to("meta"), **vars(parameter), requires_grad=False)
        assert vars(parameter) == {} and moved.is_meta and isinstance(moved, nn.Parameter) and not moved.requires_grad


def test_swap_tensors():
    a, b = nn.Parameter(torch.ones(2)), torch.arange(3)
    a.sum().backward()
    a.note = "a"
    torch.utils.swap_tensors(a, b)
    assert (type(a), a.tolist(), a.requires_grad, a.grad, hasattr(a, "note")) == (torch.Tensor, [0, 1, 2], False, None, False)
    b.sum().backward()
    assert (type(b), b.tolist(), b.grad.tolist(), b.note) == (nn.Parameter, [1, 1], [2, 2], "a")
    for other in b * 2, b.to("meta"):
        with pytest.raises(RuntimeError, match="both must be leaves"):
            torch.utils.swap_tensors(a, other)
