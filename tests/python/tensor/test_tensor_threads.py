# SPDX-License-Identifier: AGPL-3.0-or-later
"""Tensors in several threads, and in a forked child."""
import os
import subprocess
import sys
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
        y.register_hook(lambda _: pool.submit(lambda: (x * 3).sum().backward()).result(timeout=900))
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


def run_python(program, **variables):
    environment = {name: value for name, value in os.environ.items() if name not in ("ST_NUM_THREADS", "OMP_NUM_THREADS")} | variables
    return subprocess.run([sys.executable, "-c", program], env=environment, stdout=subprocess.PIPE, text=True, check=True).stdout.split()


@pytest.mark.skipif(not os.path.isdir("/proc/self/task"), reason="counts threads in /proc")
def test_the_number_of_threads_applies_to_existing_tensors():
    """Workers start at their first use, so a call with more of them shows in the process's threads."""
    started = run_python("""if True:
        import os, spiraltorch as st
        st.set_num_threads(8)
        x, before = st.ones(2), len(os.listdir("/proc/self/task"))
        st.set_num_threads(1)
        w, images = st.nn.Parameter(st.ones(512, 512)), st.ones(8, 8, 32, 32, requires_grad=True)
        optimizer = st.optim.Adam([w])
        for threads in (1, 3):
            st.set_num_threads(threads)
            attended = st.nn.functional.scaled_dot_product_attention(images, images, st.conv2d(images, st.ones(8, 8, 3, 3), padding=1))
            ((w @ w).exp().sort(1)[0].topk(5)[0].sum() + attended.sum()).backward()
            optimizer.step()
            print(len(os.listdir("/proc/self/task")) - before)
        """, OPENBLAS_NUM_THREADS="1")
    assert started == ["0", "2"]


def test_the_number_of_threads_may_change_during_calls(model):
    x, before = st.randn(130, 256), st.get_num_threads()
    expected = bits(model, x)
    model[0].weight.register_hook(lambda _: st.set_num_threads(3))
    try:
        with ThreadPoolExecutor(2) as pool:
            results = [pool.submit(bits, model, x) for _ in range(12)]
            for number, result in enumerate(results):
                st.set_num_threads(1 + number % 4)
                assert result.result() == expected
    finally:
        st.set_num_threads(before)


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_a_child_computes_after_the_number_of_threads_has_changed():
    assert run_python("""if True:
        import os, signal, spiraltorch as st
        x = st.ones(512, 512)
        st.set_num_threads(3)
        x @ x
        if os.fork() == 0:
            signal.alarm(900)
            for threads in (1, 2, 3):
                print((x @ x).min().item(), st.get_num_threads(), flush=True)
                st.set_num_threads(threads)
        else:
            print(os.wait()[1], (x @ x).min().item())
        """, PYTHONWARNINGS="ignore") == ["512.0", "3", "512.0", "1", "512.0", "2", "0", "512.0"]


def test_threads_use_lazily_imported_modules_at_once():
    assert run_python("""if True:
        import spiraltorch as st
        from concurrent.futures import ThreadPoolExecutor
        print(*(module.__name__ for module in ThreadPoolExecutor(3).map(lambda name: getattr(st, name), ["nn", "optim", "models"])))
        """) == ["spiraltorch.nn", "spiraltorch.optim", "spiraltorch.models"]


def test_a_thread_within_an_import_does_not_wait_for_another_lazy_import(tmp_path):
    """The other thread may need the module that this one is importing."""
    (tmp_path / "uses_nn.py").write_text("import spiraltorch as st\nname = st.nn.Linear.__name__")
    assert run_python(f"""if True:
        import sys
        from concurrent.futures import ThreadPoolExecutor
        from spiraltorch._core.import_lock import load_attribute
        sys.path.append({str(tmp_path)!r})
        print(load_attribute(lambda name: ThreadPoolExecutor(1).submit(__import__, name).result(60), "uses_nn").name)
        """) == ["Linear"]


def test_omp_num_threads_lowers_the_default():
    program = """if True:
        import os, spiraltorch as st
        for value in ("", "1", "1,4", "4000", "0", "many", "1.5"):
            os.environ["OMP_NUM_THREADS"] = value
            st.reload()
            print(st.get_num_threads())
        os.environ.update(OMP_NUM_THREADS="1", ST_NUM_THREADS="3")
        st.reload()
        print(st.get_num_threads())
        """
    cpus, *others = run_python(program)
    assert others == ["1", "1", cpus, cpus, cpus, cpus, "3"]
