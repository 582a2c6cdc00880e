# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors that learn: what operations give beside NumPy, gradients, modules, files."""
import copy
import pickle

import numpy
import pytest
from doc_examples import page_examples

import spiraltorch as torch
import spiraltorch.nn.functional as F
from spiraltorch import nn, optim
from spiraltorch.utils.data import DataLoader, TensorDataset


def random(*shape):
    return numpy.random.default_rng(sum(shape)).standard_normal(shape).astype("float32")


def test_arithmetic_is_numpys():
    a, b = random(3, 4), random(4)
    x, y = torch.tensor(a), torch.from_numpy(b)
    for ours, theirs in [(x + y, a + b), (2 - x, 2 - a), (x * y - 1, a * b - 1), (x / y, a / b), (1 / (x * x + 1), 1 / (a * a + 1)),
                         (-x, -a), (x**3, a**3), ((x * x)**0.5, abs(a)), (x @ y, a @ b), (x @ x.T, a @ a.T), (x.exp(), numpy.exp(a)),
                         (x.sum(), a.sum()), (x.mean(0), a.mean(0)), (x.sum((0, 1)), a.sum()),
                         (x.sum(1, keepdim=True), a.sum(1, keepdims=True)), (x.max(1).values, a.max(1)),
                         (x.softmax(0).sum(0), numpy.ones(4)), (torch.tril(x), numpy.tril(a)),
                         (torch.stack([x, x]), numpy.stack([a, a])), (torch.cat([x, x], 1), numpy.concatenate([a, a], 1))]:
        assert ours.shape == numpy.shape(theirs)
        numpy.testing.assert_allclose(ours.numpy(), theirs, rtol=1e-5, atol=1e-6)


def test_whole_numbers_and_truth():
    x = torch.arange(6).reshape(2, 3)
    assert (x.dtype, (x + 1).tolist(), (x * x).sum().item()) == (torch.int64, [[1, 2, 3], [4, 5, 6]], 55)
    assert ((x > 2).tolist(), (x > 2).dtype) == ([[False] * 3, [True] * 3], torch.bool)
    assert (x == 4).argmax().item() == 4
    assert (x / 2).dtype == torch.float32
    assert x.to(torch.float64).dtype == torch.float64
    assert torch.tensor([1.5, 2.5]).dtype == torch.float32 and torch.tensor(numpy.zeros(2)).dtype == torch.float64


@pytest.mark.parametrize("index", [1, -1, (1, 2), slice(1, 3), (slice(None), 1), (slice(None), slice(1, 3)), [2, 0],
                                   ([0, 2], [1, 1]), (Ellipsis, 1), numpy.array([True, False, True]), (slice(None, None, 2),)])
def test_indices_are_numpys_with_gradients(index):
    data = random(3, 4)
    x = torch.tensor(data, requires_grad=True)
    part = x[index]
    numpy.testing.assert_array_equal(part.detach().numpy(), data[index])
    (part * part).sum().backward()
    expected = numpy.zeros_like(data)
    numpy.add.at(expected, index, 2 * data[index])
    numpy.testing.assert_allclose(x.grad.numpy(), expected)


def test_numbers_keep_the_sign_of_zero():
    x = torch.tensor([1.0, -2.0])
    assert (x / -0.0).tolist() == [-numpy.inf, numpy.inf] and torch.where(x > 0, -0.0, x).tolist()[0].hex() == (-0.0).hex()


def test_powers():
    data = numpy.array([-2, -0.5, 1, 3], "float32")
    x = torch.tensor(data)
    for power in (0, 1, 2, 3, 7, 12, -1, -2, -3):
        numpy.testing.assert_allclose((x**power).numpy(), data**power, rtol=1e-5)
    assert (torch.tensor([0.0, 2.0])**0).tolist() == [1, 1]
    numpy.testing.assert_allclose((torch.tensor([4.0])**1.5).numpy(), [8], rtol=1e-5)


@pytest.mark.parametrize("power, value, slope", [
    (2, [4, 0, 9], [-4, 0, 6]), (torch.tensor(2.0), [4, 0, 9], [-4, 0, 6]), (numpy.int64(2), [4, 0, 9], [-4, 0, 6]),
    (numpy.float32(3), [-8, 0, 27], [12, 0, 27]), (torch.tensor([2, 2, 1]), [4, 0, 3], [-4, 0, 1]), (0, [1, 1, 1], [0, 0, 0]),
    (2.5, [numpy.nan, 0, 3**2.5], [numpy.nan, 0, 2.5 * 3**1.5]), (-1, [-0.5, numpy.inf, 1 / 3], [-0.25, -numpy.inf, -1 / 9])])
def test_powers_have_gradients(power, value, slope):
    x = torch.tensor([-2.0, 0.0, 3.0], requires_grad=True)
    y = x**power
    y.sum().backward()
    numpy.testing.assert_allclose(y.detach().numpy(), numpy.float32(value), rtol=1e-6)
    numpy.testing.assert_allclose(x.grad.numpy(), numpy.float32(slope), rtol=1e-6)


def test_powers_of_whole_numbers():
    x = torch.arange(4)
    assert ((x**2).tolist(), (x**2).dtype, (2**x).tolist()) == ([0, 1, 4, 9], torch.int64, [1, 2, 4, 8])
    assert (x[1:]**-1).tolist() == [1, 0.5, numpy.float32(1 / 3)] and (x**0.5)[1:3].dtype == torch.float32
    numpy.testing.assert_allclose((2.0**x.float()).numpy(), [1, 2, 4, 8])
    base = torch.tensor([0.0, 2.0], requires_grad=True)
    (base**torch.tensor([1.0, 3.0], requires_grad=True)).sum().backward()
    assert base.grad.tolist() == [1, 12]


def test_functions_with_corners():
    x = torch.tensor([-2.0, 0.0, 1.0, 5.0], requires_grad=True)
    for y, value, slope in [(x.abs(), [2, 0, 1, 5], [-1, 0, 1, 1]), (x.clamp(0, 1), [0, 0, 1, 1], [0, 1, 1, 0]),
                            (torch.clamp(x, max=0), [-2, 0, 0, 0], [1, 1, 0, 0]),
                            (torch.minimum(x, torch.ones(4)), [-2, 0, 1, 1], [1, 1, 0.5, 0]),
                            (torch.sin(x), numpy.sin([-2, 0, 1, 5]), numpy.cos([-2, 0, 1, 5])),
                            (torch.cos(x), numpy.cos([-2, 0, 1, 5]), -numpy.sin([-2, 0, 1, 5]))]:
        x.grad = None
        y.sum().backward()
        numpy.testing.assert_allclose(y.detach().numpy(), value, rtol=1e-6)
        numpy.testing.assert_allclose(x.grad.numpy(), slope, rtol=1e-6)
    cut = torch.tensor([-1.0, 0.0], requires_grad=True)
    (cut.relu().sqrt() + cut.clamp(min=0.5).log()).sum().backward()  # the root's gradient at 0 is infinite, and ends there
    assert cut.grad.tolist() == [0, 0]
    whole = torch.arange(4)
    assert (whole.clamp(1, 2).tolist(), whole.clamp(max=1.5).tolist(), torch.minimum(whole, 2 - whole).tolist()) == \
        ([1, 1, 2, 2], [0, 1, 1.5, 1.5], [0, 1, 0, -1])
    with pytest.raises(ValueError, match="clamp: give min, max or both"):
        x.clamp()


def test_comparisons_are_pytorchs():
    x, whole = torch.tensor([1.0, numpy.nan, 0.1]), torch.arange(3)
    assert ((x == x).tolist(), (x != x).tolist()) == ([True, False, True], [False, True, False])
    assert ((x >= 0.1).tolist(), (x <= 0.1).tolist(), (0.5 > x).tolist()) == ([True, False, True], *[[False, False, True]] * 2)
    assert torch.tensor(0.1) == 0.1 and not torch.tensor(0.1) != 0.1  # a number becomes what the tensor has
    assert (whole < 1.5).tolist() == [True, True, False] and (whole == 2**70).tolist() == [False] * 3
    assert (whole.double() > 1).tolist() == [False, False, True] and (whole[whole.double() > 1] + whole).tolist() == [2, 3, 4]
    assert ((x > 0) == True).tolist() == [True, False, True]  # noqa: E712
    assert not numpy.any(x == None)  # noqa: E711
    grid = torch.tensor([[3.0, 7.0, 7.0], [9.0, 1.0, 2.0]])
    assert (grid.argmax().item(), grid.argmax(1).tolist(), grid.argmax(0, keepdim=True).tolist()) == (3, [1, 0], [[1, 0, 0]])


def test_blocks_and_functions_that_record_or_do_not():
    x, modes = torch.ones(1, requires_grad=True), []

    @torch.no_grad()
    def steps():
        try:
            modes.append((yield (x * 2).requires_grad))
        finally:
            modes.append(torch.is_grad_enabled())

    with torch.no_grad():
        assert not (x * 2).requires_grad and torch.enable_grad()(lambda: (x * 2).requires_grad)()
        with torch.inference_mode(False):
            assert torch.is_grad_enabled()
    with torch.set_grad_enabled(False):
        assert not torch.is_grad_enabled()
    going = steps()
    assert next(going) is False and torch.is_grad_enabled()  # here it is the caller's turn
    assert next(going, "the end") == "the end" and modes == [None, False]
    going = steps()
    next(going)
    going.close()
    assert modes == [None, False, False]
    torch.set_grad_enabled(False)
    ended = torch.is_grad_enabled(), torch.set_grad_enabled(True)
    assert not ended[0] and torch.is_grad_enabled()


def test_gradients_go_from_dtype_to_dtype():
    x, y = torch.ones(2, requires_grad=True), torch.ones(2, dtype=torch.float64, requires_grad=True)
    for made, slopes in ((x * y, [1, 1]), (x.double(), [1, None]), (torch.where(y > 0, x, y), [1, 0]),
                         (x.double() * x.double(), [2, None])):
        assert made.dtype == torch.float64
        x.grad = y.grad = None
        made.sum().backward()
        assert [each.grad if each.grad is None else each.grad[1].item() for each in (x, y)] == slopes and x.grad.dtype == torch.float32
    x.grad = y.grad = None
    there = x * 3
    back = (there.double() * there.double() * y).float()  # and both ways meet again
    (back + there + (there.double() * 2).float()).sum().backward()
    assert (x.grad.tolist(), y.grad.tolist(), x.long().tolist()) == ([2 * 3 * 3 + 3 + 6] * 2, [9, 9], [1, 1])
    with torch.no_grad():
        assert not (x * y).requires_grad


def test_masks_and_whole_numbers():
    x = torch.arange(4)
    assert ((x > 0) & (x < 3)).tolist() == [False, True, True, False] and (~(x > 0) | (x == 3)).tolist() == [True, False, False, True]
    numpy.testing.assert_allclose(x.exp().numpy(), numpy.exp(numpy.arange(4)), rtol=1e-6)


@pytest.mark.parametrize("dim", [0, 1])
def test_a_selection_has_a_gradient(dim):
    data = random(5, 6)
    x = torch.tensor(data, requires_grad=True)
    values, indices = x.topk(2, dim)
    numpy.testing.assert_array_equal(values.detach().numpy(), numpy.flip(numpy.sort(data, dim), dim).take([0, 1], dim))
    numpy.testing.assert_array_equal(numpy.take_along_axis(data, indices.numpy(), dim), values.detach().numpy())
    values.sum().backward()
    expected = numpy.zeros_like(data)
    numpy.put_along_axis(expected, indices.numpy(), 1, dim)
    numpy.testing.assert_array_equal(x.grad.numpy(), expected)


def test_gradients_add_up_until_they_are_forgotten():
    x = torch.tensor([1.0, 2.0], requires_grad=True)
    assert x.grad is None
    for times in (1, 2):
        (x * x).sum().backward()
        assert x.grad.tolist() == [2 * times, 4 * times]
    x.grad = torch.ones(2)
    assert x.grad.tolist() == [1, 1]
    x.grad = None
    assert x.grad is None
    y = x * 2
    assert y.requires_grad and not y.is_leaf and not y.detach().requires_grad
    z = (torch.ones(2) * 3).reshape(1, 2).requires_grad_()
    (z * z).sum().backward()
    assert z.is_leaf and z.grad.tolist() == [[6, 6]]
    with torch.no_grad():
        assert not (x * 2).requires_grad
    loss = y.sum()
    loss.backward()
    with pytest.raises(torch.Error, match="run the forward pass again"):
        loss.backward()
    loss = (x * x).sum()
    x.grad = None
    for retain in (True, False):
        loss.backward(retain_graph=retain)
    assert x.grad.tolist() == [4, 8]
    with pytest.raises(torch.Error, match="run the forward pass again"):
        loss.backward()


def test_mistakes_name_the_operation_and_pass():
    x = torch.ones(2, 3)
    with pytest.raises(ValueError, match="matmul: 2 x 3 by 2 x 3"):
        x @ x
    with pytest.raises(ValueError, match="add: 2 x 3 and 4 cannot be broadcast"):
        x + torch.ones(4)
    with pytest.raises(ValueError, match="label 1 is 7"):
        F.cross_entropy(x, torch.tensor([0, 7]))
    with pytest.raises(ValueError, match="must be a single number"):
        torch.ones(2, requires_grad=True).exp().backward()
    with pytest.raises(ValueError, match="is not available; the devices are cpu"):
        x.to("cuda")
    assert (x + x).tolist() == [[2, 2, 2]] * 2


class Network(nn.Module):
    def __init__(self):
        super().__init__()
        self.conv, self.norm = nn.Conv2d(1, 4, 3, padding=1), nn.BatchNorm2d(4)
        self.rest = nn.Sequential(nn.ReLU(), nn.MaxPool2d(2), nn.Flatten(), nn.Dropout(0.1), nn.Linear(4 * 9, 2))

    def forward(self, x):
        return self.rest(self.norm(self.conv(x)))


def test_a_network_learns_and_is_saved(tmp_path):
    """Whether a cross is brighter than its surroundings."""
    torch.manual_seed(3)
    pictures = random(128, 1, 6, 6)
    labels = (pictures[:, 0, 2].sum(1) > pictures[:, 0, 4].sum(1)).astype("int64")
    model = Network()
    optimiser = optim.Adam(model.parameters(), lr=1e-2)
    for _ in range(50):
        for x, y in DataLoader(TensorDataset(torch.tensor(pictures), torch.tensor(labels)), batch_size=32, shuffle=True):
            loss = F.cross_entropy(model(x), y)
            optimiser.zero_grad()
            loss.backward()
            optimiser.step()
    model.eval()
    scores = model(torch.tensor(pictures))
    assert (scores.argmax(1).numpy() == labels).mean() > 0.95
    names = ["conv.weight", "conv.bias", "norm.weight", "norm.bias", "norm.running_mean", "norm.running_var", "norm.num_batches_tracked",
             "rest.4.weight", "rest.4.bias"]
    assert sorted(model.state_dict()) == sorted(names)
    torch.save(model.state_dict(), tmp_path / "model.safetensors")
    other = Network().eval()
    other.load_state_dict(torch.load(tmp_path / "model.safetensors"))
    numpy.testing.assert_array_equal(other(torch.tensor(pictures)).numpy(), scores.numpy())
    with pytest.raises(ValueError, match="rest.4.bias: is not in the state"):
        other.load_state_dict({name: each for name, each in model.state_dict().items() if name != "rest.4.bias"})
    (tmp_path / "wrong.safetensors").write_bytes(b"\x10\0\0\0\0\0\0\0{}")
    with pytest.raises(ValueError, match="not a readable .safetensors file"):
        torch.load(tmp_path / "wrong.safetensors")


def test_copies_and_pickles():
    module = nn.Linear(3, 2)
    for other in (copy.deepcopy(module), pickle.loads(pickle.dumps(module))):
        assert [name for name, _ in other.named_parameters()] == ["weight", "bias"] and other.weight.requires_grad
        assert (other.weight == module.weight).all() and not (other.weight == module.weight + 1).any()
        with torch.no_grad():
            other.weight[0, 0] = 7
        assert module.weight[0, 0].item() != 7
    with pytest.raises(TypeError, match="a tensor with a computation graph"):
        copy.deepcopy(module.weight * 2)


def test_arrays_come_and_go_by_dlpack():
    x = torch.tensor([[1.0, 2.0], [3.0, 4.0]])
    shared = numpy.from_dlpack(x)
    x.numpy()[0, 0] = 7
    assert shared.tolist() == [[7, 2], [3, 4]] and torch.from_dlpack(x.numpy()).tolist() == x.tolist()
    with pytest.raises(BufferError, match="detach"):
        numpy.from_dlpack(torch.ones(2, requires_grad=True))


def test_memory_goes_back():
    """Values that nobody holds end, with cycles of Python's own aside."""
    import gc
    import weakref

    x = torch.ones(1000, requires_grad=True)
    y = x * 2
    alive = weakref.ref(y)
    z = y.exp()
    del y
    assert alive() is None
    z.sum().backward()
    assert abs(x.grad.tolist()[0] - 2 * numpy.exp(2)) < 1e-4
    gc.collect()


def test_the_page_learns():
    blocks = page_examples("training")
    assert len(blocks) >= 3
    for block in blocks:
        exec(compile(block.text, block.source, "exec"), {})
