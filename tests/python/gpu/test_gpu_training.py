# SPDX-License-Identifier: AGPL-3.0-or-later
"""Models train on a GPU as on the CPU, within budgets of dispatches, waits and buffers."""
import copy
import functools
import warnings

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
from stored_generators import PCG_STATE_OF_SEED_5  # noqa: E402

nn, F = st.nn, st.nn.functional


class Block(nn.Module):
    def __init__(self, width, heads):
        super().__init__()
        self.heads, self.before_attention, self.before_mlp = heads, nn.LayerNorm(width), nn.LayerNorm(width)
        self.project, self.mix = nn.Linear(width, 3 * width), nn.Linear(width, width)
        self.mlp = nn.Sequential(nn.Linear(width, 4 * width), nn.GELU("tanh"), nn.Linear(4 * width, width))

    def forward(self, x):
        parts = self.project(self.before_attention(x)).chunk(3, 2)
        query, key, value = (each.reshape(*x.shape[:2], self.heads, -1).transpose(1, 2) for each in parts)
        x = x + self.mix(F.scaled_dot_product_attention(query, key, value, is_causal=True).transpose(1, 2).reshape(x.shape))
        return x + self.mlp(self.before_mlp(x))


class GPT(nn.Module):
    def __init__(self, words=256, positions=32, width=64, heads=4):
        super().__init__()
        self.words, self.positions = (nn.Parameter(st.randn(count, width) * 0.05) for count in (words, positions))
        self.blocks, self.norm = nn.Sequential(Block(width, heads), Block(width, heads)), nn.LayerNorm(width)

    def forward(self, tokens):
        positions = self.positions if tokens.shape[1] == len(self.positions) else self.positions[:tokens.shape[1]]
        return F.linear(self.norm(self.blocks(F.embedding(tokens, self.words) + positions)), self.words).flatten(0, 1)


def train(model, device, x, y, steps, optimizer=st.optim.AdamW, clips=False):
    """Return the trained copy of a model, its losses, and what each step cost."""
    model, losses, costs = copy.deepcopy(model), [], []
    optimizer = optimizer(model.parameters())
    model.to(device)
    st.set_rng_state(st.tensor(PCG_STATE_OF_SEED_5))  # with such a state, the CPU draws dropout's mask as a GPU does
    for _ in range(steps):
        before = st.accelerator.counts(device)
        optimizer.zero_grad()
        loss = F.cross_entropy(model(x.to(device)), y.to(device))
        loss.backward()
        if clips:
            nn.utils.clip_grad_norm_(model.parameters(), 0.1)
        optimizer.step()
        losses.append(loss.item())
        costs.append(st.accelerator.counts(device) - before)
    return model, losses, costs


def assert_trains_alike(model, device, *arguments, **options):
    (ours, losses, costs), (expected, expected_losses, _) = (train(model, each, *arguments, **options) for each in (device, "cpu"))
    numpy.testing.assert_allclose(losses, expected_losses, 1e-4)
    assert all(each.device == device for each in ours.state_dict().values())
    return ours, expected, costs


def test_mlp_step_is_within_its_budget(device):
    model = nn.Sequential(nn.Linear(784, 256), nn.ReLU(), nn.Linear(256, 10))
    costs = assert_trains_alike(model, device, st.randn(64, 784), st.randint(10, (64,)), 12, lambda params: st.optim.AdamW(params, 1e-4))[2]
    for cost in costs[9:]:
        assert cost.dispatches <= 20 and (cost.waits, cost.fallbacks, cost.buffers) == (1, 0, 0), cost


def test_gpt_step_is_within_its_budget(device):
    model, tokens = GPT(), st.randint(256, (8, 33))
    costs = assert_trains_alike(model, device, tokens[:, :-1], tokens[:, 1:].flatten(), 3)[2]
    assert costs[-1].dispatches <= 150 and costs[-1].submissions <= 3 and costs[-1].waits == 1, costs[-1]
    assert sum(each.kernels for each in costs) <= 30
    assert train(model, device, tokens[:, :19], tokens[:, 1:20].flatten(), 1)[2][0].kernels <= 2


def test_two_runs_give_the_same_bits(device):
    model, tokens = GPT(19, 8, 16, 2), st.randint(19, (2, 9))
    first, second = (train(model, device, tokens[:, :-1], tokens[:, 1:].flatten(), 2)[0] for _ in range(2))
    assert all(st.equal(a.cpu(), b.cpu()) for a, b in zip(first.parameters(), second.parameters(), strict=True))


def test_convolutional_network_with_dropout_and_clipping(device):
    model = nn.Sequential(nn.Conv2d(2, 4, 3, padding=1, bias=False), nn.BatchNorm2d(4), nn.ReLU(), nn.MaxPool2d(3, 2, 1),
                          nn.ConvTranspose2d(4, 3, 2, 2), nn.Conv2d(3, 5, 3, 2, 1), nn.MaxPool2d(2), nn.Dropout(0.3),
                          nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(5, 3))
    x = st.randn(4, 2, 9, 8)
    ours, expected, _ = assert_trains_alike(model, device, x, st.randint(3, (4,)), 3, lambda params: st.optim.SGD(params, 0.5), clips=True)
    for name, each in expected.state_dict().items():
        numpy.testing.assert_allclose(ours.state_dict()[name].cpu().numpy(), each.numpy(), 1e-4, 1e-5, err_msg=name)
    numpy.testing.assert_allclose(ours.eval()(x.to(device)).cpu().numpy(), expected.eval()(x).numpy(), 1e-4, 1e-5)


@pytest.mark.parametrize("name, options", [
    ("SGD", {"lr": 0.1, "weight_decay": 0.1}), ("SGD", {"lr": 0.1, "momentum": 0.9, "nesterov": True}),
    ("Adam", {"lr": 0.05, "weight_decay": 0.1}), ("Adadelta", {"lr": 20})])
def test_optimizers(device, name, options):
    optimizer = functools.partial(getattr(st.optim, name), **options)
    assert_trains_alike(nn.Linear(5, 3), device, st.randn(6, 5), st.randint(3, (6,)), 4, optimizer)


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_sparse_adam_leaves_unused_rows(device):
    def trained(where):
        table = st.arange(8.0, device=where).reshape(4, 2).clone().requires_grad_()
        optimizer = st.optim.SparseAdam([table], 0.1)
        for rows in ([0, 1], [2]):
            optimizer.zero_grad()
            F.embedding(st.tensor(rows), table).square().sum().backward()
            optimizer.step()
        return table.tolist()

    with st.accelerator.allow_fallback(True):
        numpy.testing.assert_allclose(trained(device), trained("cpu"), 1e-6)


def test_optimizer_state_is_tensors_on_the_device(device):
    weight = st.ones(3, device=device, requires_grad=True)
    optimizer = st.optim.Adam([weight], betas=(0.5, 0.5))
    (weight * 4).sum().backward()
    optimizer.step()
    state = optimizer.state[weight]
    average, before = state["exp_avg"], st.accelerator.counts(device)
    optimizer.step()
    average.mul_(2)
    optimizer.step()
    assert (st.accelerator.counts(device) - before).waits == 0
    assert (average.device, average.tolist(), state["step"].item()) == (device, [5, 5, 5], 3)
    assert optimizer.state_dict()["state"][0]["exp_avg"].tolist() == [5, 5, 5]


def test_an_expanded_tensor_loads_as_a_view(device, tmp_path):
    torch = pytest.importorskip("torch")
    torch.save(torch.arange(5.0)[2:].expand(1 << 24, 3), tmp_path / "view.pt")
    view = st.load(tmp_path / "view.pt", map_location=device)
    assert view.device == device and view.stride() == (0, 1) and view[-1].tolist() == [2, 3, 4]


def test_tied_weights_load_tied(device, tmp_path):
    weight = nn.Parameter(st.ones(2))
    st.save([weight, weight.data], tmp_path / "tied.pt")
    first, second = st.load(tmp_path / "tied.pt", map_location=device)
    second.add_(1)
    assert first.device == second.device == device and first.tolist() == [2, 2] and first.requires_grad and isinstance(first, nn.Parameter)


def test_training_continues_after_a_move_and_a_checkpoint(device, tmp_path):
    x, first = st.randn(6, 4), nn.Linear(4, 2)

    def trained(places):
        model = copy.deepcopy(first)
        optimizer = st.optim.Adam(model.parameters(), 0.1)
        for number, place in enumerate(places):
            model(x.to(model.weight.device)).square().mean().backward()
            model.to(place)  # with its gradients
            optimizer.step()
            optimizer.zero_grad()
            if number == 1:
                st.save({"model": model.state_dict(), "optimizer": optimizer.state_dict()}, tmp_path / "checkpoint.pt")
                saved = st.load(tmp_path / "checkpoint.pt", map_location=place)
                assert saved["model"]["weight"].device == place
                model.load_state_dict(saved["model"])
                optimizer.load_state_dict(saved["optimizer"])
        return model.weight.tolist()

    numpy.testing.assert_allclose(trained(["cpu", device, device, "cpu"]), trained(["cpu"] * 4), 1e-5, 1e-6)


@pytest.mark.parametrize(
    "dtype, norm_type, checks",
    [
        ("bfloat16", 2, False),
        ("float32", 2, False),
        ("float32", 2, True),
        ("float32", "inf", False),
        ("float32", 1, False),
        ("float32", 0, False),
    ],
)
def test_clipping_downloads_only_the_norm(device, dtype, norm_type, checks):
    gradients = [st.randn(size).to(dtype) for size in (300, 7, 40)]
    there, here = ([st.zeros_like(each).to(place).requires_grad_() for each in gradients] for place in (device, "cpu"))
    for parameter, gradient in zip(there + here, gradients * 2, strict=True):
        parameter.grad = gradient.to(parameter.device) * 1
    before = st.accelerator.counts()
    found, expected = (st.nn.utils.clip_grad_norm_(each, 0.5, norm_type, checks) for each in (there, here))
    cost = st.accelerator.counts() - before
    assert cost.waits == 1 and cost.downloaded_bytes <= 12
    assert found.item() == pytest.approx(expected.item(), 1e-5)
    assert there[0].grad.tolist() == pytest.approx(here[0].grad.tolist(), 1e-2 if dtype == "bfloat16" else 1e-5)


@pytest.mark.parametrize("dtype", ["float32", "bfloat16"])
@pytest.mark.filterwarnings("ignore:overflow")  # of the returned float32
def test_clipping_a_norm_beyond_float32(device, dtype, monkeypatch):
    monkeypatch.setattr("spiraltorch._core.placement._warned", set())
    x = st.zeros(4, dtype=dtype, device=device, requires_grad=True)
    x.grad = st.full((4,), float("inf"), dtype=dtype).to(device)
    with warnings.catch_warnings(action="error"):  # an infinite element is no reason to download
        assert st.nn.utils.get_total_norm(x.grad).isinf()
    x.grad = st.full((4,), 3e38, dtype=dtype).to(device)
    with st.accelerator.allow_fallback(False), pytest.warns(st.accelerator.DownloadWarning):
        st.nn.utils.clip_grad_norm_(x, 100, error_if_nonfinite=True)
    assert x.grad.tolist() == pytest.approx([50] * 4, 1e-2)


def test_clipping_without_gradients_does_not_read_the_limit(device):
    x = st.zeros(2, device=device, requires_grad=True)
    st.nn.utils.clip_grad_value_(x, None)
    assert x.grad is None


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_a_sparse_argument_of_backward_is_a_type_error(device):
    with st.accelerator.allow_fallback(True), pytest.raises(TypeError, match="gradient: expected a tensor"):
        st.ones(2, 2, device=device, requires_grad=True).backward(st.ones(2, 2, device=device).to_sparse())


def test_a_total_norm_works_with_numpy_and_with_tensors_on_either_device(device):
    x, utils = st.ones(2, device=device, requires_grad=True), st.nn.utils
    x.grad = st.tensor([3.0, 4], device=device)
    norms = [utils.clip_grad_norm_(x, 9), utils.clip_grad_norm_(x, 9, error_if_nonfinite=True), utils.get_total_norm(x.grad)]
    assert numpy.mean(norms) == pytest.approx(5)
    for norm in norms:
        assert st.stack([norm, st.tensor(1.0)]).numpy().tolist() == pytest.approx([5, 1])
        assert (x.grad / norm).tolist() == (x.grad.cpu() / norm).tolist() == pytest.approx([0.6, 0.8])


@pytest.mark.parametrize("bad", [float("nan"), float("inf"), -float("inf")])
def test_errors_for_values_out_of_range(device, bad):
    valid, invalid = (st.tensor([0.5, each]).to(device) for each in (1.0, bad))
    for name, arguments in ("x", (invalid, valid)), ("target", (valid, invalid)):
        with pytest.raises(ValueError, match=f"{name}: has NaN or numbers outside"):
            st.nn.functional.binary_cross_entropy(*arguments)
    valid.requires_grad_().grad = invalid
    for norm_type in 2, 3, "inf":
        with pytest.raises(RuntimeError, match=f"gradients is {abs(bad)}; nothing was changed"):
            st.nn.utils.clip_grad_norm_(valid, 0.1, norm_type, error_if_nonfinite=True)
    assert valid.grad[0].item() == 0.5


def test_a_backward_pass_from_a_given_gradient_does_not_wait(device):
    x = st.tensor([[2.0, 3, 4], [5, 0, 6]], device=device, requires_grad=True)
    y, before = x.prod(1), st.accelerator.counts()
    y.backward(x.detach()[:, 0])
    assert (st.accelerator.counts() - before).waits == 0 and x.grad.tolist() == [[24, 16, 12], [0, 150, 0]]
    with pytest.raises(RuntimeError, match="freed"):
        y.backward(y.detach())


def test_a_checkpoint_waits_only_after_a_change_of_mode(device):
    model, x = nn.Sequential(nn.Linear(4, 4), nn.Dropout()).to(device), st.randn(8, 4).to(device)
    for _ in range(2):  # the first step checks the kernels
        before = st.accelerator.counts(device)
        st.utils.checkpoint.checkpoint(model, x).sum().backward()
    assert (st.accelerator.counts(device) - before).waits == 0

    loss = st.utils.checkpoint.checkpoint(model, x).sum()
    model.eval()
    with pytest.raises(RuntimeError, match="other numbers"):
        loss.backward()


def test_a_move_keeps_the_order_of_the_axes(device):
    x = st.arange(24.0).view(2, 3, 4).permute(2, 0, 1)
    there = x.to(device)
    for each in there, there.clone(), st.zeros_like(there), st.rand_like(there), there.cpu():
        assert each.stride() == x.stride()
    assert there.clone().cpu().equal(x)


def test_a_checkpoint_compares_numbers_without_waiting(device):
    x, scales = st.ones(4, device=device, requires_grad=True), [2, 3]
    loss, before = st.utils.checkpoint.checkpoint(lambda x: x * scales.pop(), x).sum(), st.accelerator.counts(device)
    with pytest.raises(RuntimeError, match="other numbers"):
        loss.backward()
    assert (st.accelerator.counts(device) - before).waits == 0


def test_a_tensor_inside_a_checkpoint_gets_its_gradient(device):
    model, x, stored = nn.Sequential(nn.Linear(4, 4), nn.Tanh()).to(device), st.randn(8, 4).to(device), []
    model[0].register_forward_hook(lambda module, args, output: stored.append(output))
    result = st.utils.checkpoint.checkpoint(model, x)
    assert st.autograd.grad(result.sum(), stored[0])[0].allclose(1 - result * result, atol=1e-5)


def test_a_gradient_penalty_gives_zeros_before_a_relu(device):
    model = nn.Sequential(nn.Linear(4, 4), nn.ReLU(), nn.MaxPool1d(2)).to(device)
    x = st.randn(8, 4).to(device).requires_grad_()
    slope, = st.autograd.grad(model(x).sum(), x, create_graph=True)
    curvature, = st.autograd.grad(slope.sum(), x, create_graph=True)
    slope.square().sum().backward()
    assert model[0].weight.grad.any() and all(each.device == device and not each.any() for each in (curvature, model[0].bias.grad))


@pytest.mark.parametrize("kind", ["AdamW", "Adadelta"])
def test_optimizer_state_starts_from_zero_in_used_buffers(device, kind):
    start, gradient = st.randn(100, 200).t(), st.randn(200, 100)  # large enough for reserved pages
    results = []
    for place in ("cpu", device):
        weight = st.nn.Parameter(start.to(place).contiguous())
        weight.grad = gradient.to(place)
        optimizer = getattr(st.optim, kind)([weight])
        used = [st.full((200, 100), 7.0, device=place) for _ in range(4)]
        del used
        for _ in range(2):
            optimizer.step()
        results.append([each.detach().cpu() for each in (weight, *optimizer.state_dict()["state"][0].values())])
    for wanted, found in zip(*results, strict=True):
        assert st.allclose(found, wanted, rtol=1e-4, atol=1e-6)
