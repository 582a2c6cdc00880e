# SPDX-License-Identifier: AGPL-3.0-or-later
"""``share_memory_`` moves a whole storage, with every tensor on it."""
import gc
import multiprocessing
import weakref
from collections.abc import Callable

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn

ALIASES: dict[str, Callable[[st.Tensor], st.Tensor]] = {
    "row": lambda x: x[1], "element": lambda x: x[1, 2], "column": lambda x: x[:, 2], "transposed": lambda x: x.t(),
    "data": lambda x: x.data, "parameter": lambda x: nn.Parameter(x[1:]), "bits": lambda x: x.view(st.int32),
    "assigned": lambda x: st.zeros(3, 4).set_(x), "empty": lambda x: x[:0]}


@pytest.mark.parametrize("through_alias", [False, True])
@pytest.mark.parametrize("name", ALIASES)
def test_every_tensor_of_the_storage_moves(name: str, through_alias: bool) -> None:
    x = st.arange(12.0).view(3, 4)
    alias = ALIASES[name](x)
    alias.tolist()  # which caches an address
    (alias if through_alias else x).share_memory_()
    assert x.is_shared() and alias.is_shared()

    x += 100
    expected = ALIASES[name](st.arange(100.0, 112.0).view(3, 4))
    assert alias.tolist() == expected.tolist() and alias.numpy().tolist() == expected.tolist() and alias.equal(expected)


def test_item_reads_the_new_memory() -> None:
    x = st.zeros(2, dtype=st.int64)
    last = x[1]
    x.share_memory_().fill_(7)
    assert last.item() == 7


def test_a_gradient_accumulates_in_the_new_memory() -> None:
    x = st.ones(3, requires_grad=True)
    (x * 2).sum().backward()
    assert x.grad is not None
    gradient = x.grad.share_memory_()
    (x * 3).sum().backward()
    assert x.grad.is_shared() and gradient.tolist() == [5, 5, 5]


def test_a_graph_outlives_the_move() -> None:
    x = st.tensor([1.0, 2.0], requires_grad=True)
    y = x * 2
    loss, first = (y * y).sum(), y[0]
    x.share_memory_()
    y.share_memory_()
    first *= 10
    assert st.autograd.grad(loss + y.sum(), x)[0].tolist() == [8 + 20, 16 + 2]


def test_an_array_keeps_the_old_memory_only_while_it_lives() -> None:
    source = numpy.ones(1000, "float32")
    x, is_alive = st.from_numpy(source), weakref.ref(source)
    exported = x.numpy()
    del source
    x.share_memory_().zero_()
    assert is_alive() is not None and exported.sum() == 1000 and x.numpy().sum() == 0

    del exported
    gc.collect()
    x.sum()
    assert is_alive() is None


def test_an_optimizer_goes_on_after_its_state_has_moved() -> None:
    def train(shares: bool) -> list[float]:
        x = st.ones(5000, requires_grad=True)
        optimizer = st.optim.Adam([x], 0.1)
        for step in range(4):
            x.grad = st.full((5000,), step + 1.0)
            optimizer.step()
            state = optimizer.state[x]
            if shares and step == 1:
                for each in x, state["exp_avg"], state["exp_avg_sq"]:
                    each.share_memory_()
        return [x[0].item(), state["exp_avg"][0].item()]

    assert train(True) == pytest.approx(train(False))


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.parametrize("method", [each for each in ("fork", "spawn") if each in multiprocessing.get_all_start_methods()])
def test_tied_weights_stay_tied_across_processes(method: str) -> None:
    encoder, decoder = nn.Linear(3, 2), nn.Linear(2, 3)
    decoder.weight.data = encoder.weight.data.t()
    nn.Sequential(encoder, decoder).share_memory()
    child = multiprocessing.get_context(method).Process(target=nn.init.ones_, args=(decoder.weight,))  # type: ignore[attr-defined]
    child.start()
    child.join()
    assert child.exitcode == 0 and encoder.weight.tolist() == [[1] * 3] * 2
