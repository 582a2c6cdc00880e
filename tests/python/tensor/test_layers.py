# SPDX-License-Identifier: AGPL-3.0-or-later
"""Modules, optimisers and loaders beyond what their results are, which interop/test_same_losses.py compares with PyTorch's."""
import copy
import math
import pickle
from collections import OrderedDict

import numpy
import pytest

import spiraltorch as torch
import spiraltorch.nn.functional as F
from spiraltorch import nn, optim
from spiraltorch.utils.data import DataLoader, Dataset, RandomSampler, TensorDataset


# ---- modules ------------------------------------------------------------------------------------------------------------


def test_what_is_in_a_module():
    shared = nn.Linear(2, 2)
    model = nn.ModuleDict({"a": nn.Sequential(OrderedDict(first=shared, then=nn.ReLU())), "b": shared})
    model.register_buffer("mask", torch.ones(2))
    model.register_buffer("scratch", torch.ones(2), persistent=False)
    assert [name for name, _ in model.named_modules()] == ["", "a", "a.first", "a.then"]
    assert [name for name, _ in model.named_parameters("m")] == ["m.a.first.weight", "m.a.first.bias"]
    assert list(model.parameters(recurse=False)) == [] and [name for name, _ in model.named_buffers()] == ["mask", "scratch"]
    assert sorted(model.state_dict()) == ["a.first.bias", "a.first.weight", "b.bias", "b.weight", "mask"]
    assert model.a.first is model["a"][0] and list(model) == ["a", "b"] and "b" in model and len(model) == 2
    assert model.pop("b") is shared and list(model.keys()) == ["a"]
    for name in ("keys", "training", "x.y", ""):
        with pytest.raises(KeyError, match="choose another"):
            model[name] = shared
    seen = []
    model.apply(lambda module: seen.append(type(module).__name__))
    assert seen == ["Linear", "ReLU", "Sequential", "ModuleDict"]


def test_lists_change():
    layers = nn.ModuleList([nn.Tanh(), nn.ReLU()])
    layers.insert(1, nn.GELU())
    layers.extend([nn.SiLU()])
    layers[-1] = nn.Sigmoid()
    assert [type(each).__name__ for each in layers] == ["Tanh", "GELU", "ReLU", "Sigmoid"]
    assert [name for name, _ in layers.named_children()] == ["0", "1", "2", "3"]
    assert isinstance(layers[:2], nn.ModuleList) and len(nn.Sequential(*layers)[1:]) == 3


def test_a_state_that_fits_in_part():
    model = nn.Linear(2, 3)
    found = model.load_state_dict({"weight": torch.ones(3, 2), "other": torch.ones(1)}, strict=False)
    assert tuple(found) == (["bias"], ["other"]) and model.weight.tolist() == [[1, 1]] * 3
    assert repr(model.load_state_dict(model.state_dict())) == "<All keys matched successfully>"


def test_another_dtype():
    model = nn.ModuleList([nn.Linear(2, 2), nn.BatchNorm1d(2)])
    model.tied = model[0].weight
    assert model.double() is model and {each.dtype for each in model.parameters()} == {torch.float64}
    assert model.tied is model[0].weight and model[1].running_mean.dtype == torch.float64
    assert model[1].num_batches_tracked.dtype == torch.int64
    assert model[1](model[0](torch.ones(3, 2).double())).dtype == torch.float64
    assert model.to("cpu", torch.float32)[0].bias.dtype == torch.float32
    assert nn.Linear(1, 1, dtype=torch.float64).bias.dtype == torch.float64
    for wrong in ("cuda", 0):
        with pytest.raises(ValueError, match="is not available; the devices are cpu"):
            model.to(wrong)
    with pytest.raises(TypeError, match="parameters have float32 or float64"):
        model.to(torch.int64)


def test_buffers_may_be_assigned():
    norm = nn.BatchNorm2d(2).eval()
    norm.running_mean = torch.tensor([1.0, 2.0])
    x = torch.ones(1, 2, 1, 1) * 2
    numpy.testing.assert_allclose(norm(x).detach().numpy().reshape(-1), [1, 0], atol=1e-4)
    assert norm.state_dict()["running_mean"].tolist() == [1, 2]


def test_an_empty_batch():
    norm = nn.BatchNorm2d(2)
    assert norm(torch.zeros(0, 2, 3, 3)).shape == (0, 2, 3, 3) and norm.running_var.tolist() == [1, 1]
    found = norm.eval()(torch.zeros(0, 2, 3, 3, requires_grad=True))
    found.sum().backward()
    assert found.shape == (0, 2, 3, 3)


def test_pickles_of_earlier_releases():
    """Those had some attributes by other names, and others not at all."""
    pool, flat, conv, norm, drop = nn.MaxPool2d(2), nn.Flatten(), nn.Conv2d(1, 2, 3), nn.LayerNorm(4), nn.Dropout(0.5)
    for module, state in ((pool, {"_buffers": {}, "size": 2, "stride": None}), (flat, {"_buffers": {}, "first": 1, "last": -1}),
                          (conv, {"_buffers": {}, "stride": 1, "padding": 0, "weight": conv.weight, "bias": conv.bias}),
                          (norm, {"_buffers": {}, "shape": (4,), "eps": 1e-5, "weight": norm.weight, "bias": norm.bias}),
                          (drop, {"_buffers": {}, "p": 0.5}), (nn.ReLU(), {"_buffers": {}}), (nn.CrossEntropyLoss(), {"_buffers": {}})):
        old = type(module).__new__(type(module))
        old.__setstate__(state)
        assert repr(old) == repr(module)
    assert pickle.loads(pickle.dumps(pool))(torch.ones(1, 1, 4, 4)).shape == (1, 1, 2, 2)
    norm, old = nn.BatchNorm2d(2), nn.BatchNorm2d.__new__(nn.BatchNorm2d)
    old.__setstate__({"_buffers": norm._buffers, **norm._parameters, **norm._buffers})  # release 3 had flags in _buffers instead
    assert len(copy.deepcopy(old).state_dict()) == 5


# ---- order of arguments -------------------------------------------------------------------------------------------------


def test_positional_arguments_have_pytorchs_order():
    assert nn.Conv2d(1, 2, 3, 1, 0, 2).dilation == (2, 2) and len(DataLoader(TensorDataset(torch.arange(5)), 2, False, [4, 1, 0])) == 2
    q, k, v = torch.randn(3, 1, 4, 2)
    masked = F.scaled_dot_product_attention(q, k, v, torch.tril(torch.ones(4, 4)) > 0)
    numpy.testing.assert_allclose(masked.numpy(), F.scaled_dot_product_attention(q, k, v, is_causal=True).numpy(), rtol=1e-5, atol=1e-6)
    group = optim.SGD([torch.ones(1, requires_grad=True)], 0.1, 0.9, 0.2, 0.3).param_groups[0]
    assert (group["dampening"], group["weight_decay"]) == (0.2, 0.3)


def test_positions_that_the_switch_decides():
    params = [torch.ones(1, requires_grad=True)]
    assert optim.SGD(params, 0.1, 0.9, 0.3).param_groups[0]["dampening"] == 0.3
    assert optim.SGD(params, 0.1, 0.9, 0, 0.3).param_groups[0]["weight_decay"] == 0.3
    layer = nn.MultiheadAttention(4, 2, 0.0, False)
    assert layer.in_proj_bias is None and not layer.batch_first
    x = torch.randn(3, 1, 4)
    found, shares = layer(x, x, x)
    assert found.shape == (3, 1, 4) and shares.shape == (1, 3, 3)


def test_what_is_not_supported_is_refused_by_name():
    x = torch.ones(1, 4, 4, 4)
    for name, call in {
            "padding_mode": lambda: nn.ConvTranspose2d(1, 1, 1, padding_mode="reflect"),
            "proj_size": lambda: nn.GRU(2, 2, proj_size=1),
            "reduction": lambda: nn.MSELoss(reduction="all"),
            "size_average": lambda: F.nll_loss(x, x, None, "sum"), "approximate": lambda: F.gelu(x, "fast")}.items():
        with pytest.raises(ValueError, match=name):
            call()


# ---- definitions that the switch changes --------------------------------------------------------------------------------


def test_the_causal_mask_with_fewer_queries_than_keys():
    q, k, v = torch.zeros(1, 2, 1), torch.zeros(1, 4, 1), torch.arange(4).float().reshape(1, 4, 1)
    assert F.scaled_dot_product_attention(q, k, v, is_causal=True).reshape(-1).tolist() == [0, 0.5]
    assert F.scaled_dot_product_attention(k, q, v[:, :2], is_causal=True).reshape(-1).tolist() == [0, 0.5, 0.5, 0.5]


def test_other_definitions():
    x, labels = torch.tensor([[1e-4, 0.0]]), torch.tensor([-5, 1])
    numpy.testing.assert_allclose(nn.RMSNorm(2)(x).detach().numpy(), x.numpy() / math.sqrt(1e-8 / 2 + 2**-23), rtol=1e-5)
    numpy.testing.assert_allclose(F.rms_norm(x, (2,), None, 1e-6).numpy(), x.numpy() / math.sqrt(1e-8 / 2 + 1e-6), rtol=1e-5)
    assert F.cross_entropy(torch.zeros(2, 4), labels, ignore_index=-5).item() == pytest.approx(math.log(4))


def test_attention_with_masks():
    """A mask of True is one that hides, but for scaled_dot_product_attention."""
    torch.manual_seed(4)
    layer, x = nn.MultiheadAttention(4, 2, batch_first=True), torch.randn(2, 3, 4)
    causal = torch.triu(torch.ones(3, 3), 1) > 0
    plain, none = layer(x, x, x, None, False, causal)
    assert none is None
    found, shares = layer(x, x, x, attn_mask=torch.where(causal, -math.inf, 0.0), need_weights=True)
    numpy.testing.assert_allclose(found.detach().numpy(), plain.detach().numpy(), rtol=1e-4, atol=1e-6)
    assert shares[0, 0].tolist() == [1, 0, 0]
    hidden = torch.tensor([[False, False, True]] * 2)
    shorter, _ = layer(x, x[:, :2], x[:, :2])
    with pytest.raises(ValueError, match="key_padding_mask: has shape"):
        layer(x, x, x, key_padding_mask=causal)
    found, _ = layer(x, x, x, key_padding_mask=hidden)
    numpy.testing.assert_allclose(found.detach().numpy(), shorter.detach().numpy(), rtol=1e-4, atol=1e-6)


# ---- optimisers ---------------------------------------------------------------------------------------------------------


def test_parameters_that_stay():
    model = nn.Linear(2, 1)
    model.bias.requires_grad_(False)
    before = model.bias.item()
    optimiser = optim.SGD(model.parameters(), lr=1.0)
    for _ in range(2):
        model(torch.ones(1, 2)).sum().backward()
        optimiser.step()
    assert model.bias.item() == before and len(optimiser.state_dict()["param_groups"][0]["params"]) == 2
    with pytest.raises(ValueError, match="made by an operation"):
        optim.SGD([model.weight * 2], lr=1.0)


def test_groups_of_parameters():
    one, other, later = (torch.ones(1, requires_grad=True) for _ in range(3))
    optimiser = optim.SGD([{"params": [one]}, {"params": other, "lr": 0.5}, {"params": []}], lr=0.1)
    optimiser.add_param_group({"params": [later], "lr": 0})
    (one + other + later).backward()
    optimiser.step()
    numpy.testing.assert_allclose([one.item(), other.item(), later.item()], [0.9, 0.5, 1], rtol=1e-6)
    state = optimiser.state_dict()
    assert [group["params"] for group in state["param_groups"]] == [[0], [1], [], [2]]
    optimiser.param_groups[1]["lr"] = 7
    optimiser.load_state_dict(state)
    assert [group["lr"] for group in optimiser.param_groups] == [0.1, 0.5, 0.1, 0]
    with pytest.raises(ValueError, match="already in another group"):
        optimiser.add_param_group({"params": [one]})


def test_gradients_of_nothing():
    x = torch.ones(1, requires_grad=True)
    optimiser = optim.SGD([x, torch.ones(1, requires_grad=True)], lr=0.5, weight_decay=1.0)
    (x * 2).backward()
    optimiser.zero_grad(set_to_none=False)
    assert x.grad.tolist() == [0] and optimiser.param_groups[0]["params"][1].grad is None
    optimiser.step()
    assert x.item() == 0.5
    optimiser.zero_grad()
    assert x.grad is None


def test_rates_by_epoch():
    optimiser = optim.Adadelta([torch.ones(1, requires_grad=True)], lr=1.0)
    scheduler = optim.lr_scheduler.StepLR(optimiser, step_size=2, gamma=0.5)
    rates = []
    for _ in range(5):
        rates.append(scheduler.get_last_lr()[0])
        optimiser.step()
        scheduler.step()
    assert rates == [1, 1, 0.5, 0.5, 0.25]
    saved = optimiser.state_dict(), scheduler.state_dict()
    optimiser.load_state_dict(saved[0])
    later = optim.lr_scheduler.StepLR(optimiser, step_size=2, gamma=0.5, last_epoch=scheduler.last_epoch - 1)
    later.load_state_dict(saved[1])
    later.step()
    assert later.get_last_lr() == [0.125]


def test_gradients_are_clipped():
    one, other, none = torch.zeros(2, requires_grad=True), torch.zeros(1, requires_grad=True), torch.zeros(1, requires_grad=True)
    for norm_type, norm in ((2.0, 5.0), (math.inf, 4.0), (1.0, 7.0)):
        one.grad, other.grad = torch.tensor([3.0, 0.0]), torch.tensor([4.0])
        assert nn.utils.clip_grad_norm_([one, other, none], 100.0, norm_type).item() == norm
        assert nn.utils.clip_grad_norm_((each for each in (one, other)), norm / 2, norm_type).item() == norm
        numpy.testing.assert_allclose([*one.grad.tolist(), *other.grad.tolist()], [1.5, 0, 2], rtol=1e-5)
    one.grad = torch.tensor([math.inf, 1])
    with pytest.raises(RuntimeError, match="nothing was changed"):
        nn.utils.clip_grad_norm_(one, 1.0, error_if_nonfinite=True)


@pytest.mark.parametrize("dtype", [torch.complex64, torch.complex128])
@pytest.mark.parametrize("norm_type, norm", [(2, 13), (1, 17), (math.inf, 12)])
def test_complex_gradients_are_clipped_by_their_magnitudes(dtype, norm_type, norm):
    weights, bias = torch.zeros(2, dtype=dtype, requires_grad=True), torch.zeros(1, requires_grad=True)
    weights.grad, bias.grad = torch.tensor([3 - 4j, 0], dtype=dtype), torch.tensor([12.0])
    assert nn.utils.get_total_norm([weights.grad, bias.grad], norm_type).item() == norm
    assert nn.utils.clip_grad_norm_([weights, bias], norm / 2, norm_type).item() == norm
    numpy.testing.assert_allclose([*weights.grad.tolist(), *bias.grad.tolist()], [1.5 - 2j, 0, 6], rtol=1e-5)


def test_first_values():
    torch.manual_seed(2)
    weight = nn.Conv2d(16, 32, 3).weight
    for fill, deviation in ((lambda: nn.init.xavier_uniform_(weight, 2.0), 2 * math.sqrt(2 / (48 * 9))),
                            (lambda: nn.init.kaiming_normal_(weight, nonlinearity="relu"), math.sqrt(2 / (16 * 9))),
                            (lambda: nn.init.normal_(weight, 1.0, 0.02), 0.02)):
        assert fill() is weight and weight.detach().numpy().std() == pytest.approx(deviation, rel=0.03)
    rows = nn.init.orthogonal_(weight, nn.init.calculate_gain("relu")).detach().numpy().reshape(32, -1)
    numpy.testing.assert_allclose(rows @ rows.T, 2 * numpy.eye(32), atol=1e-5)
    assert (nn.init.constant_(weight, 3) == 3).all() and not nn.init.zeros_(weight).any()
    with pytest.raises(ValueError, match="at least 2"):
        nn.init.xavier_normal_(torch.ones(3))


# ---- loaders ------------------------------------------------------------------------------------------------------------


class Words(Dataset):
    def __getitem__(self, index):
        return {"x": torch.tensor([index, index]), "pair": (index, float(index)), "word": "abc"[index % 3]}

    def __len__(self):
        return 7


def test_batches_of_anything():
    first, *_, last = DataLoader(Words(), batch_size=3, num_workers=2, pin_memory=True)
    assert (first["x"].tolist(), first["word"]) == ([[0, 0], [1, 1], [2, 2]], ["a", "b", "c"])
    assert [each.tolist() for each in first["pair"]] == [[0, 1, 2], [0, 1, 2]] and last["x"].shape == (1, 2)
    words = DataLoader(Words(), batch_sampler=[[0, 2], [1]], collate_fn=lambda items: [each["word"] for each in items])
    assert list(words) == [["a", "c"], ["b"]]
    with pytest.raises(ValueError, match="shuffle"):
        DataLoader(Words(), shuffle=True, sampler=[1])


def test_samplers():
    torch.manual_seed(5)
    all_of_them = [int(x) for (x,) in DataLoader(TensorDataset(torch.arange(9)), shuffle=True)]
    assert sorted(all_of_them) == list(range(9)) != all_of_them
    endless = DataLoader(Words(), batch_size=50, sampler=RandomSampler(Words(), replacement=True, num_samples=10**10))
    assert set(next(iter(endless))["pair"][0].tolist()) == set(range(7)) and len(endless) == 2 * 10**8
    assert len(list(RandomSampler(range(5), num_samples=12))) == 12


@pytest.mark.parametrize("terms, cols", [(5, 64), (397, 96), (800, 1090)])
def test_one_row_has_the_bits_that_it_has_among_others(terms, cols):
    """It goes another way, which reads the right factor where it lies, in either direction."""
    x, weight, bias = torch.randn(3, terms), torch.randn(terms, cols), torch.randn(cols)
    turned = weight.T.contiguous()
    for product in (lambda rows: rows @ weight, lambda rows: F.linear(rows, turned), lambda rows: F.linear(rows, turned, bias)):
        assert product(x[1:2]).tolist() == product(x).tolist()[1:2]


def test_a_forgotten_sigmoid_is_refused():
    for x, target, name in [([1.5, -0.5], [1.0, 0.0], "x"), ([0.5, 0.5], [2.0, 0.0], "target")]:
        with pytest.raises(ValueError, match=f"{name}: has NaN or numbers outside of 0 to 1"):
            nn.BCELoss()(torch.tensor(x), torch.tensor(target))


def test_the_median_of_a_tensor():
    x = torch.tensor([[3.0, 1.0, 2.0, 4.0], [5.0, 5.0, 7.0, 0.0]])
    assert x.median().item() == 3 and [each.tolist() for each in x.median(1)] == [[2, 5], [2, 0]]
