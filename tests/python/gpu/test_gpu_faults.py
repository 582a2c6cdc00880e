# SPDX-License-Identifier: AGPL-3.0-or-later
"""Indices out of range that were computed on the GPU: who gets the error, and what stays usable."""
import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest

import spiraltorch as st
from spiraltorch.nn import functional as F


def out_of_range():
    return pytest.raises(st.Error, match="out of range")


def computed(device, *indices):
    """Indices that only the GPU has."""
    return (st.tensor(indices, dtype="float32").to(device) + 0).long()


def in_new_thread(function):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(function).result()


@pytest.fixture
def x(device):
    yield st.arange(1.0, 5.0).to(device)
    with contextlib.suppress(st.Error):
        st.synchronize()


@pytest.mark.parametrize("index", [-1, -4, -100, 200])
def test_an_embedding_rejects_what_the_cpu_rejects(device, x, index):
    table = st.ones(200, 2).to(device).requires_grad_()
    rows = F.embedding(computed(device, 2, index), table)
    rows.sum().backward()
    with out_of_range():
        rows.tolist()
    assert table.grad.sum(1).tolist() == [2 * (row == 2) for row in range(200)]


def test_indexing_still_wraps(device, x):
    assert x[computed(device, -1, -4)].tolist() == [4, 1]


@pytest.mark.parametrize("index", [-1, -2])
def test_gather_rejects_a_negative_index(device, x, index):
    with out_of_range():
        x.gather(0, computed(device, index, 2)).tolist()


def test_another_thread_neither_gets_nor_takes_the_error(device, x):
    bad = x[computed(device, 9)]
    assert in_new_thread(lambda: x[computed(device, 1)].tolist()) == [2]
    in_new_thread(st.synchronize)
    with out_of_range():
        x.tolist()  # the next wait of the thread that made the mistake
    assert x.tolist() == [1, 2, 3, 4]
    with out_of_range():
        bad.tolist()


def test_the_error_follows_the_data_to_other_threads(device, x):
    bad = in_new_thread(lambda: x[computed(device, 9)] * 2)
    assert x.tolist() == [1, 2, 3, 4]
    assert in_new_thread(x.tolist) == [1, 2, 3, 4]  # it probably has the address of the first thread
    for derived in (bad, bad, bad + x, (bad * x).topk(2).indices, (bad * x).cumsum(0), bad[None] @ x[None]):
        with out_of_range():
            derived.tolist()


def test_each_bad_result_fails_and_no_good_one(device, x):
    """There are more lookups than the device tracks between two waits."""
    indices = computed(device, *(9 if i in (3, 40, 299) else i % 4 for i in range(600)))
    results = [x[indices[i:i + 1]] for i in range(600)]
    with out_of_range():
        st.synchronize()
    for i, result in enumerate(results):
        with out_of_range() if i in (3, 40, 299) else contextlib.nullcontext():
            assert result.item() == i % 4 + 1


def test_a_bad_label(device, x):
    loss = in_new_thread(lambda: F.cross_entropy(x[None], computed(device, 4)))
    assert x.sum().item() == 10
    with pytest.raises(st.Error, match="a class label was out of range"):
        loss.item()


def test_an_in_place_write_fails_until_it_is_reported(device, x):
    in_new_thread(lambda: x.index_add_(0, computed(device, 0, 9), x[:2] * 10))
    with out_of_range():
        x.tolist()
    assert x.tolist() == [11, 2, 3, 4]


@pytest.mark.parametrize("set_to_none", [True, False])
def test_training_goes_on_after_a_bad_batch(device, x, set_to_none):
    model = st.nn.Sequential(st.nn.Embedding(5, 8), st.nn.Linear(8, 3)).to(device)
    optimizer = st.optim.Adam(model.parameters())
    for index in (5, 1, 2, -100, 3, 4):
        optimizer.zero_grad(set_to_none)
        loss = F.cross_entropy(model(computed(device, 0, index)), st.tensor([0, 1]).to(device))
        loss.backward()
        optimizer.step()
        with out_of_range() if index in (5, -100) else contextlib.nullcontext():
            assert loss.item() > 0
