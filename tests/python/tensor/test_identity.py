# SPDX-License-Identifier: AGPL-3.0-or-later
"""Parameters, gradients and views keep their identity as in PyTorch. Each program runs on both libraries, and must give the same."""
import gc
import sys
import weakref

import numpy
import pytest

import spiraltorch as st

PROGRAMS = []


def compared(program):
    PROGRAMS.append(program)
    return program


def filled(torch, module):
    with torch.no_grad():
        for number, each in enumerate(module.parameters()):
            each.copy_(torch.arange(float(each.numel())).reshape(each.shape) * 0.25 - 0.5 + number)
    return module


def ramp(torch, *shape):
    return (torch.arange(float(numpy.prod(shape))).reshape(shape) - 1.5).requires_grad_()


# ---- freezing -----------------------------------------------------------------------------------------------------------


@compared
def frozen_in_one_of_two_forward_passes(torch):
    results = []
    for create_graph in False, True:
        critic, x = filled(torch, torch.nn.Linear(3, 1)), ramp(torch, 2, 3)
        own = critic(x.detach() * 2).sum()
        critic.requires_grad_(False)
        actor = critic(x).square().sum()
        critic.requires_grad_(True)
        results += torch.autograd.grad(actor, [x, critic.weight], retain_graph=True, allow_unused=True)
        results += torch.autograd.grad(own + actor, [x, *critic.parameters()], retain_graph=True, create_graph=create_graph)
        (own + actor).backward()
        results += [critic.weight.grad, critic.bias.grad, x.grad]
    return results


@compared
def frozen_among_many_inputs(torch):
    parts = [torch.ones(2, requires_grad=number % 3 == 0) for number in range(9)]
    table = torch.ones(3, 2)
    loss = torch.cat(parts).square().sum() + (table[torch.tensor([0, 2])] * parts[0]).sum()
    for each in (*parts, table):
        each.requires_grad_()
    (loss + parts[1].sum()).backward()
    return [each.grad for each in (*parts, table)]


# ---- conversions --------------------------------------------------------------------------------------------------------


@compared
def conversion_keeps_objects_hooks_and_ties(torch):
    model, calls = filled(torch, torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.Linear(2, 2))), []
    model[1].weight = model[0].weight
    parameters = list(model.parameters())
    removed = parameters[1].register_hook(lambda gradient: gradient * 0)
    parameters[0].register_hook(lambda gradient: calls.append(gradient.element_size()) or gradient * 2)
    model(ramp(torch, 3, 2)).sum().backward()
    model.requires_grad_(False).double().requires_grad_(True)
    removed.remove()
    model(ramp(torch, 3, 2).double()).sum().backward()
    norm = torch.nn.utils.clip_grad_norm_(parameters, 1.0)
    is_same = [a is b for a, b in zip(parameters, model.parameters(), strict=True)]
    return [is_same, model[1].weight is model[0].weight, calls, norm, *(each.grad for each in model.parameters())]


@compared
def optimizers_follow_a_conversion(torch):
    model = filled(torch, torch.nn.Linear(2, 1))
    optimizer = torch.optim.SGD(model.parameters(), 0.125, momentum=0.5)
    for convert in model.float, model.double, model.double:
        optimizer.zero_grad()
        convert()(ramp(torch, 3, 2).to(model.weight.dtype)).sum().backward()
        optimizer.step()
    return list(model.parameters())


# ---- data ---------------------------------------------------------------------------------------------------------------


@compared
def writes_through_data(torch):
    layer, convolution = filled(torch, torch.nn.Linear(3, 2)), filled(torch, torch.nn.Conv2d(1, 1, 2))
    results = []
    for forward, weight in (layer, layer.weight), (convolution, convolution.weight), (lambda x: x[0] * layer.weight, layer.weight):
        for write in "w.data.mul_(2)", "w.data[0] = 3", "w.data = w.data + 1", "w.data -= 1":
            x = ramp(torch, 1, 2, 3)
            loss = forward(x).sum()
            exec(write, {"w": weight})
            loss.backward()
            results += [x.grad, weight.grad.clone(), weight.data.clone()]
    return results


@compared
def binarized_training(torch):
    layer = filled(torch, torch.nn.Linear(3, 2))
    optimizer = torch.optim.Adam(layer.parameters(), 0.11)
    for _ in range(3):
        x, real = ramp(torch, 2, 3), layer.weight.data.clone()
        hidden = x.tanh()
        hidden.data, layer.weight.data = hidden.data.sign(), real.sign()
        loss = layer(hidden).square().sum()
        layer.weight.data = real
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
    return [x.grad, *layer.parameters()]


@compared
def checked_writes_are_still_rejected(torch):
    def is_rejected(saved, write):
        x = ramp(torch, 2)
        loss = (x * saved).sum()
        with torch.no_grad():
            write()
        try:
            loss.backward()
        except RuntimeError:
            return True
        return False

    w = ramp(torch, 2)
    data = w.data
    results = [is_rejected(w, lambda: w.add_(1)), is_rejected(data, lambda: data.view(1, 2).add_(1)), is_rejected(data, lambda: w.add_(1))]
    w.data = torch.ones(2)
    return [*results, is_rejected(w.view(2), lambda: w.add_(1))]


@compared
def writes_through_data_reach_strided_views(torch):
    w, x = ramp(torch, 3, 2), ramp(torch, 2, 2)
    loss = torch.nn.functional.linear(x, w.t().t()[::2]).sum()
    w.data.mul_(3)
    loss.backward()
    return [x.grad]


@compared
def kept_views(torch):
    w = ramp(torch, 4)
    views, optimizer = [w.view(2, 2).t(), w[1::2], w.view(2, 2).diagonal(), w.expand(2, 4)], torch.optim.SGD([w], 0.0625)
    for _ in range(3):
        optimizer.zero_grad()
        ((views[0] @ views[0]).sum() + sum(view.square().sum() for view in views)).backward()
        optimizer.step()
    return [w, *views]


@compared
def vectors_and_arrays(torch):
    layer, vector, array = torch.nn.Linear(2, 1), torch.arange(3.0), numpy.ones(2, "float32")
    torch.nn.utils.vector_to_parameters(vector, layer.parameters())
    tensors = [torch.Tensor(array), torch.FloatTensor(array), torch.DoubleTensor(array)]
    vector += 1
    array += 1
    return [*layer.parameters(), *tensors]


# ---- gradients ----------------------------------------------------------------------------------------------------------


@compared
def assigned_gradients(torch):
    results = []
    for part in "flat[1:5].view(2, 2)", "flat[::2].view(2, 2)", "flat[:4].view(2, 2).t()":
        for assign in "w.grad = part", "w.grad.data = part", "w.grad.set_(part)":
            w, flat = ramp(torch, 2, 2), torch.ones(8)
            w.grad, optimizer = torch.zeros(2, 2), torch.optim.SGD([w], 0.5)
            names = {"torch": torch, "w": w, "flat": flat, "part": eval(part), "optimizer": optimizer, "utils": torch.nn.utils}
            for change in (assign, "(w @ w).sum().backward()", "flat.mul_(2)", "optimizer.step()", "utils.clip_grad_norm_([w], 9)",
                           "utils.clip_grad_value_([w], 4)", "utils.clip_grad_norm_([w], 2, 1)", "optimizer.zero_grad(False)",
                           "w[torch.tensor([1])].sum().backward()", "optimizer.zero_grad(True)", "w.sum().backward()"):
                exec(change, names)
                results += [flat.clone(), w.data.clone(), None if w.grad is None else w.grad.clone()]
    return results


@compared
def views_of_a_gradient_follow_it(torch):
    w = ramp(torch, 2, 2)
    w.square().sum().backward()
    transposed = w.grad.t()
    first = transposed.softmax(1)
    w.square().sum().backward()
    w.grad *= 1
    return [first, transposed.softmax(1)]


@compared
def set_keeps_a_parameter_in_its_optimizer(torch):
    w = ramp(torch, 2)
    optimizer = torch.optim.SGD([w], 0.5)
    for _ in range(2):
        w.sum().backward()
        optimizer.step()
        with torch.no_grad():
            w.set_(w * 2)
    return [w, w.grad]


def assert_like_pytorch(program):
    expected, found = program(pytest.importorskip("torch")), program(st)
    for number, (a, b) in enumerate(zip(found, expected, strict=True)):
        if hasattr(b, "detach"):
            numpy.testing.assert_allclose(a.tolist(), b.tolist(), 1e-5, 1e-5, err_msg=f"result {number}")
        else:
            assert a == b, number


@pytest.mark.torch
@pytest.mark.parametrize("program", PROGRAMS)
def test_programs_match_pytorch(program):
    assert_like_pytorch(program)


# ---- without PyTorch ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", [st.float64, st.bfloat16])
def test_a_conversion_between_forward_and_backward_keeps_gradients(kind):
    model, reference, calls = filled(st, st.nn.Linear(2, 2)), filled(st, st.nn.Linear(2, 2)), []
    model.weight.register_hook(calls.append)
    (reference(ramp(st, 3, 2)).square().sum() * 2).backward()
    first = model(ramp(st, 3, 2)).square().sum()
    model.requires_grad_(False).half().to(kind).requires_grad_(True)
    loss = first + model(ramp(st, 3, 2).to(kind)).float().square().sum()
    assert st.autograd.grad(first, model.bias, retain_graph=True)[0].dtype is kind
    loss.backward()
    assert len(calls) == 1 and model.weight.grad.dtype is kind
    for found, expected in zip(model.parameters(), reference.parameters(), strict=True):
        numpy.testing.assert_allclose(found.grad.tolist(), expected.grad.tolist(), 1e-2)


def test_a_conversion_frees_each_tensor_as_it_goes():
    arrays, model, alive = [numpy.ones(2, "float32") for _ in range(4)], st.nn.Sequential(*(st.nn.Module() for _ in range(4))), []
    for number, child in enumerate(model):
        elements = st._engine.borrow(arrays[number])
        child.weight = st.nn.Parameter(st.zeros(2)) if number % 2 else st.nn.Buffer(st.zeros(2))
        child.weight.data = elements
    references = [weakref.ref(array) for array in arrays]
    del arrays, elements
    gc.collect()
    model._apply(lambda x: alive.append(sum(each() is not None for each in references)) or x.double())
    assert alive == [4, 3, 2, 1]


def test_assigned_tensors_share_their_memory():
    layer, flat, array = st.nn.Linear(1, 1), st.zeros(2), numpy.zeros(1, "float32")
    st.nn.utils.vector_to_parameters(flat, layer.parameters())
    layer.bias.grad = gradient = st.zeros(1)
    x = st.Tensor(array)
    layer(x).backward()
    flat += 1
    array += 1
    assert [each.tolist() for each in (gradient, layer.bias.grad, layer.bias, x)] == [[1], [1], [1], [1]]


def test_assignments_that_do_not_fit():
    w, ones = ramp(st, 2), st.ones(1)
    with pytest.raises(ValueError, match="shape, dtype and device"):
        w.grad = st.zeros(2, dtype=st.float64)
    with pytest.raises(ValueError, match="data: has elements of i64, but the tensor requires a gradient"):
        w.data = st.arange(2)
    w.grad = ones.expand(2)
    w.sum().backward()
    assert w.grad.tolist() == [2, 2] and ones.tolist() == [1] and w.tolist() == [-1.5, -0.5]


def test_an_earlier_state_dict_keeps_its_precision():
    model = st.nn.Sequential(st.nn.Linear(3, 3), st.nn.Linear(3, 3))
    model[1].weight = weight = model[0].weight
    state, expected = model.state_dict(), weight.tolist()
    assert model.half().float()[0].weight is weight and weight.tolist() != expected
    model.load_state_dict(state)
    assert weight.tolist() == expected and state["0.weight"].data_ptr() == state["1.weight"].data_ptr()


def test_asarray_shares_the_version_of_its_argument():
    x = st.ones(2)
    y = st.asarray(x, requires_grad=True).square().sum()
    x.mul_(2)
    with pytest.raises(RuntimeError, match="changed in place"):
        y.backward()


def test_a_tensor_keeps_the_extension_and_its_state_alive():
    """At exit, the collector may otherwise free the state before the last tensor."""
    engine = st._engine
    st.tensor([1.0])  # imports the modules of tensors, which refer to it too
    gc.collect()
    before = sys.getrefcount(engine)
    tensor = st.tensor([1.0])
    assert any(each is engine for each in gc.get_referents(tensor))
    del tensor
    assert sys.getrefcount(engine) == before
