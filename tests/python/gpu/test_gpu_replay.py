# SPDX-License-Identifier: AGPL-3.0-or-later
"""accelerator.Replay gives what running the function gives, and runs a function that it cannot replay."""
import concurrent.futures
import itertools

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
nn, Replay = st.nn, st.accelerator.Replay


def counted(function):
    def call(*arguments):
        call.runs += 1
        return function(*arguments)

    call.runs = 0
    return call


class Network(nn.Module):
    def __init__(self):
        super().__init__()
        self.table, self.positions, self.unused = nn.Embedding(20, 8), nn.Embedding(5, 8), nn.Linear(2, 2)
        self.layers = nn.Sequential(nn.Flatten(), nn.Linear(32, 16), nn.BatchNorm1d(16), nn.ReLU(), nn.Linear(16, 20))

    def forward(self, tokens, labels):
        x = self.table(tokens[:, 1:] % 20) + self.positions(st.arange(4, device=tokens.device))
        x = nn.functional.scaled_dot_product_attention(x, x, x, is_causal=True)
        logits = self.layers(x)
        return nn.functional.cross_entropy(logits, labels), logits.topk(3).indices


def test_training_gives_the_same_results(device):
    def train(replays):
        st.manual_seed(1)
        model, random, seen = Network().to(device), numpy.random.default_rng(0), []
        optimizer, forward = st.optim.SGD(model.parameters(), 0.1, 0.9), counted(model)
        step = Replay(forward, model.parameters())
        for number, rows in enumerate([6] * 7 + [3] + [6] * 3):
            tokens, labels = random.integers(0, 99, (rows, 5)), random.integers(0, 20, rows)
            labels[:number % 3] = -100
            loss, best = (step if replays else model)(st.tensor(tokens).to(device), st.tensor(labels).to(device))
            if not replays:
                loss.backward()
            nn.utils.clip_grad_norm_(model.parameters(), 0.5)
            optimizer.step()
            optimizer.zero_grad(set_to_none=number % 2 == 0)
            seen += [loss, best]
        return forward.runs, st.cat([each.detach().cpu().float().flatten() for each in (*seen, *model.state_dict().values())])

    runs, results = train(True)
    numpy.testing.assert_allclose(results.numpy(), train(False)[1].numpy(), atol=1e-5)
    assert runs == 5


@pytest.mark.parametrize("is_attention", [False, True])
def test_both_passes_share_a_new_dropout_mask(device, is_attention):
    weight = st.ones(1, 1, 64, 4, device=device, requires_grad=True)

    def drop(x):
        y = nn.functional.scaled_dot_product_attention(x, x, weight, dropout_p=0.5) if is_attention else nn.functional.dropout(weight + x)
        return y.sum(), y

    def run():
        st.manual_seed(2)
        function, results = counted(drop), []
        step = Replay(function, [weight])
        for _ in range(8):
            total, y = step(st.zeros(1, 1, 64, 4, device=device))
            assert total.item() == pytest.approx(weight.grad.sum().item(), 1e-5) and 190 < total.item() < 320
            results.append(str(y.tolist()))
        assert function.runs == 3 and len(set(results)) == 8
        return results

    assert run() == run()


def test_no_layer_gets_an_earlier_mask_of_another(device):
    st.manual_seed(0)
    step, x = Replay(lambda x: tuple(nn.functional.dropout(x) for _ in range(3))), st.ones(64, device=device)
    assert len({str(mask.tolist()) for _ in range(8) for mask in step(x)}) == 24


def test_gradients_outlive_the_next_call(device):
    weight, gradients = st.ones(1, device=device, requires_grad=True), []
    step = Replay(lambda x: (weight * x).sum(), [weight])
    for number in range(7):
        step(st.full((1,), float(number), device=device))
        gradients.append(weight.grad)
    assert [each.item() for each in gradients] == list(range(7))


def test_a_frozen_parameter_stops_moving(device):
    first, second = weights = [st.zeros(1, device=device, requires_grad=True) for _ in range(2)]
    step, optimizer = Replay(lambda x: (x * (first + second)).sum(), weights), st.optim.SGD(weights, 1.0)
    for number in range(10):
        first.requires_grad_(number < 5)
        step(st.ones(1, device=device))
        optimizer.step()
    assert (first.item(), second.item()) == (-5, -10)


def test_every_call_gets_copies_of_the_arguments(device):
    step = Replay(lambda x: x.add_(1))
    for x in [st.zeros(2, device=device), *[st.zeros(1, device=device).expand(2)] * 5, st.zeros(2)]:
        assert step(x).tolist() == [1, 1] and x.tolist() == [0, 0]


def test_a_replay_follows_its_tensors(device):
    weight, offsets, total = st.ones(4, device=device), st.arange(4).to(device), st.zeros(4, device=device)
    function = counted(lambda x: total.add_(st.tensor([1.0, 2, 3, 4]).to(device).mul_(x) * weight + offsets))
    step, expected = Replay(function), numpy.zeros(4)
    changes = {4: lambda: weight.mul_(2), 6: lambda: setattr(weight, "data", weight * 3), 10: lambda: offsets.add_(5)}
    runs = []
    for number in range(14):
        changes.get(number, list)()
        expected += numpy.arange(1, 5) * number * weight.tolist() + offsets.tolist()
        assert step(st.full((1,), float(number), device=device)).tolist() == total.tolist() == expected.tolist()
        runs.append(function.runs)
    assert runs == [1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 6, 6, 6]


@pytest.mark.parametrize("body, between", [
    ("x + flat", "y.add_(1)"), ("x + y.add_(1).sum()", "flat.sum()"), ("flat.add_(x)", "y.mul_(2)"), ("y.add_(1).sum() + flat", "None")])
def test_a_replay_keeps_a_copy_that_view_made_in_step_with_its_source(device, body, between):
    def run(wrap):
        y = st.arange(6.0).view(3, 2).to(device) * 1
        names = {"y": y, "flat": y.t().view(6)}
        function, seen = counted(lambda x: eval(body, {**names, "x": x})), []
        step = wrap(function)
        for number in range(9):
            seen.append(step(st.ones(6, device=device)).tolist())
            if number > 4:
                eval(between, names)
        return function.runs, [*seen, y.tolist(), names["flat"].tolist()]

    runs, results = run(Replay)
    assert results == run(lambda function: function)[1] and runs <= 4


def obstacles(device):
    counter, state, weight = itertools.count(), [st.zeros(3, device=device)], st.ones(3, device=device, requires_grad=True)

    def rebind(x):
        state[0] = state[0] + x
        return state[0]

    def backward(x):
        with st.enable_grad():
            (weight * x).sum().backward()
        return weight.grad

    return {"reads a tensor": lambda x: x * x.sum().item(), "differs": lambda x: x + next(counter),
            "call to call": lambda x: x + st.randn(3, device=device), "falls back": lambda x: x.double().sin(),
            "replaces a tensor|differs": rebind, "backward": backward}


@pytest.mark.filterwarnings("ignore::spiraltorch.accelerator.FallbackWarning")
@pytest.mark.parametrize("words", ["reads a tensor", "differs", "call to call", "falls back", "replaces a tensor|differs", "backward"])
def test_what_cannot_be_replayed_runs_with_a_warning(device, words):
    def run(wrap):
        st.manual_seed(0)
        function = wrap(obstacles(device)[words])
        return [function(st.full((3,), float(number), device=device)).tolist() for number in range(9)]

    with st.accelerator.allow_fallback(True):
        with pytest.warns(RuntimeWarning, match=words):
            found = run(Replay)
        assert found == run(lambda function: function)


def test_an_index_out_of_range_fails_only_its_call(device):
    table = st.arange(10.0).to(device)
    function = counted(lambda index: table[index])
    step = Replay(function)
    for number in range(4):
        assert step(st.tensor([number, 9], device=device)).tolist() == [number, 9]
    with pytest.raises(st.Error, match="index was out of range"):
        step(st.tensor([10, 0], device=device)).tolist()
    assert step(st.tensor([5, 6], device=device)).tolist() == [5, 6] and function.runs == 3


def test_memory_is_reused_and_returned(device):
    def chain(x):
        for _ in range(30):
            x = x + 1
        return x

    x = st.zeros(4096, device=device)
    before, step = st.accelerator.counts().used_bytes, Replay(chain)
    assert [step(x)[0].item() for _ in range(5)] == [30] * 5
    assert st.accelerator.counts().used_bytes - before <= 4 * x.nbytes
    last = step(x)
    del step
    assert st.accelerator.counts().used_bytes - before == x.nbytes and last[0].item() == 30


def test_threads_and_nesting(device):
    weight = st.full((8,), 2.0, device=device)
    inner = Replay(lambda x: x * weight)

    def work(shift):
        outer = Replay(lambda x: inner(x + shift) + weight)
        return [outer(st.full((8,), float(number), device=device))[0].item() for number in range(12)]

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        assert list(pool.map(work, range(3))) == [[2 * (number + shift) + 2 for number in range(12)] for shift in range(3)]


def test_outer_replay_does_not_overwrite_the_arguments_of_an_inner_call(device):
    interruptions = []

    def double(x):
        if interruptions:
            assert pool.submit(outer, interruptions.pop()).result()[0].item() == 201
        return x * 2

    inner = Replay(double)
    outer = Replay(lambda x: inner(x) + 1)
    ones = st.ones(8, device=device)
    assert [outer(ones)[0].item() for _ in range(5)] == [3] * 5
    interruptions.append(ones * 100)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        assert inner(ones)[0].item() == 2 and not interruptions


def test_arguments(device):
    x = st.ones(2, device=device)
    assert [Replay(lambda a: a + 1)(st.ones(1)).item() for _ in range(2)] == [2, 2]
    for call, error, words in [(lambda: Replay(abs)(1), TypeError, "argument 0"), (lambda: Replay(list)(x), TypeError, "returned list"),
                               (lambda: Replay(abs)(x.clone().requires_grad_()), ValueError, "detach"),
                               (lambda: Replay(abs, x), TypeError, "parameters")]:
        with pytest.raises(error, match=words):
            call()
