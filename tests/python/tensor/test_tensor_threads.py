# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors in several threads, and in a forked child."""
import os
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn


@pytest.fixture
def model():
    st.manual_seed(0)
    return nn.Sequential(nn.Linear(256, 256), nn.LayerNorm(256), nn.GELU(), nn.Linear(256, 4))


def bits(model, x):
    loss = model(x).pow(2).sum()
    return b"".join(each.numpy().tobytes() for each in (loss, *st.autograd.grad(loss, list(model.parameters()))))


def test_threads_that_share_a_model_give_the_bits_of_one(model):
    batches = [st.randn(130, 256) for _ in range(4)]
    expected = [bits(model, x) for x in batches]

    def run(x):
        with st.no_grad(), pytest.raises(ValueError):  # neither the mode nor the error may reach another thread
            model(x) @ x
        return bits(model, x)

    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(run, batches * 6)) == expected * 6


def test_threads_accumulate_into_one_gradient():
    weight, x = st.ones(200, 200, requires_grad=True), st.ones(2, 200)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: (x @ weight).sum().backward(), range(100)))
    assert numpy.all(weight.grad.numpy() == 200)


def test_a_backward_pass_runs_while_another_waits_in_a_hook():
    x = st.ones(50_000, requires_grad=True)
    y = x * 2
    with ThreadPoolExecutor(1) as pool:
        y.register_hook(lambda _: pool.submit(lambda: (x * 3).sum().backward()).result(timeout=60))
        y.sum().backward()
    assert numpy.all(x.grad.numpy() == 5)


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_a_child_trains_the_model_that_a_thread_was_training_at_the_fork(model):
    x, stop = st.randn(130, 256), threading.Event()
    expected = bits(model, x)

    def train():
        while not stop.is_set():
            model(x).sum().backward()

    thread = threading.Thread(target=train)
    thread.start()
    try:
        for _ in range(10):
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", DeprecationWarning)  # of forking with threads
                child = os.fork()
            if child == 0:
                status = 2
                try:
                    model.zero_grad()
                    model(x).sum().backward()
                    status = int(bits(model, x) != expected)
                finally:
                    os._exit(status)
            assert os.waitpid(child, 0)[1] == 0
    finally:
        stop.set()
        thread.join()
