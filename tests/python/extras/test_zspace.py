# SPDX-License-Identifier: AGPL-3.0-or-later
"""The learning stack in hyperbolic space: geometry beside formulas, kinds of arrays, texts, tapes, solver, rankings, patches."""
import asyncio
import doctest
import gc
import importlib

import numpy
import pytest
from doc_examples import page_examples, run_examples
from patience import until

import spiraltorch as st
from spiraltorch import lorentz, poincare, zspace


@pytest.mark.parametrize("name", ["poincare", "lorentz", "zspace"])
def test_examples_hold(name):
    found = doctest.testmod(importlib.import_module(f"spiraltorch.{name}"))
    assert found.failed == 0 and found.attempted > 2


def test_the_pages_examples_hold():
    found = run_examples(page_examples("zspace"))
    assert found.failed == 0 and found.attempted > 30


def points(*shape):
    x = numpy.random.default_rng(sum(shape)).normal(size=shape)
    return 0.6 * x / numpy.linalg.norm(x, axis=-1, keepdims=True) * numpy.random.default_rng(1).random((*shape[:-1], 1))


def test_distances_are_those_of_the_formula():
    x, y, c = points(5, 3), points(4, 1, 3), 1.0
    apart = ((x - y)**2).sum(-1)
    expected = numpy.arccosh(1 + 2 * c * apart / ((1 - c * (x * x).sum(-1)) * (1 - c * (y * y).sum(-1))))
    numpy.testing.assert_allclose(poincare.distance(x, y), expected, rtol=1e-12)
    numpy.testing.assert_allclose(lorentz.distance(lorentz.from_poincare(x), lorentz.from_poincare(y)), expected, rtol=1e-10)


@pytest.mark.parametrize("space", [poincare, lorentz])
def test_maps_undo_each_other(space):
    x, y, v = points(6, 4), points(6, 4)[::-1], points(6, 4) / 3
    if space is lorentz:
        x, y = lorentz.from_poincare(x, -2), lorentz.from_poincare(y, -2)
        numpy.testing.assert_allclose(lorentz.from_poincare(lorentz.to_poincare(x, -2), -2), x)
        numpy.testing.assert_allclose(lorentz.height(x, -2), numpy.sqrt(0.5 + (x * x).sum(1)) - numpy.sqrt(0.5))
    numpy.testing.assert_allclose(space.exp(space.log(y, x, -2), x, -2), y, atol=1e-12)
    numpy.testing.assert_allclose(space.transport(space.transport(v, x, y, -2), y, x, -2), v, atol=1e-12)
    numpy.testing.assert_allclose(space.log(space.exp(v, curvature=-2), curvature=-2), v, atol=1e-12)


def test_the_ball():
    x, y = points(7, 3), points(7, 3) / 2
    numpy.testing.assert_allclose(poincare.add(x, -x), 0, atol=1e-15)
    factor = 2 / (1 - (x * x).sum(1))
    numpy.testing.assert_allclose(poincare.conformal_factor(x), factor)
    numpy.testing.assert_allclose(poincare.gradient(y, x), y / factor[:, None]**2)
    assert numpy.linalg.norm(poincare.project([[3.0, 4.0]])) < 1
    numpy.testing.assert_allclose(poincare.midpoint([[0.5, 0], [-0.5, 0]]), 0, atol=1e-15)
    assert poincare.midpoint([[0.5, 0], [-0.5, 0]], [3, 1])[0] > 0.1


@pytest.mark.torch
def test_arrays_of_the_callers_library_come_back():
    torch = pytest.importorskip("torch")
    x = points(3, 2).astype("float32")
    for made, kind in ((st.tensor(x), st.Tensor), (torch.from_numpy(x), torch.Tensor), (x, numpy.ndarray), (x.tolist(), numpy.ndarray)):
        found = poincare.exp(made)
        assert isinstance(found, kind)
        numpy.testing.assert_allclose(numpy.asarray(found), poincare.exp(x), rtol=1e-6)
        assert numpy.asarray(found).dtype == ("float64" if made is not x and isinstance(made, list) else "float32")


@pytest.mark.parametrize("call, error, words", [
    (lambda: poincare.exp([0.1], curvature=1), ValueError, "curvature"),
    (lambda: poincare.exp(0.1), ValueError, "points have an axis"),
    (lambda: poincare.exp([numpy.nan]), st.Error, "row 0"),
    (lambda: poincare.add([0.1, 0.2], [0.1, 0.2, 0.3]), ValueError, "broadcast"),
    (lambda: poincare.exp(["a"]), TypeError, "expected numbers"),
    (lambda: poincare.conformal_factor(st.ones(2, requires_grad=True)), TypeError, "detach"),
    (lambda: zspace.WaveEncoder(temperature=-1), ValueError, "temperature"),
    (lambda: zspace.WaveEncoder().encode(""), ValueError, "empty"),
    (lambda: zspace.WaveEncoder().encode_fixed("a", 0), ValueError, "dim: 0"),
    (lambda: zspace.Hypergrad(1, 2, optimiser="sgd"), ValueError, "plain, momentum, adam"),
    (lambda: zspace.Hypergrad(1, 2).apply(numpy.zeros((1, 2))), ValueError, "float32"),
    (lambda: zspace.Hypergrad(1, 2).accumulate_wave([1.0, 2.0, 3.0]), ValueError, "wave: has shape"),
    (lambda: zspace.Hypergrad(1, 2).accumulate_rows([1], [[1.0, 2.0]]), ValueError, "row"),
    (lambda: zspace.Topos(saturation=-1), ValueError, "saturation"),
    (lambda: zspace.Topos(max_depth=3).allows(4), st.Error, "recursion"),
    (lambda: zspace.conjugate_gradient([[1.0, 0.0], [0.0, -1.0]], [1.0, 1.0]), ValueError, "positive definite"),
    (lambda: zspace.conjugate_gradient(lambda v: 2 * v, [1.0, 1.0, 1.0, 2.0], preconditioner=lambda v: 1 / 0), ZeroDivisionError,
     "division by zero"),
    (lambda: zspace.ranking_loss([[0.1]], [(0, [3], [0])]), ValueError, "3"),
    (lambda: zspace.FractalScheduler(0, 1, 1), ValueError, "capacity"),
    (lambda: zspace.FractalScheduler(1, 1, 1).push([1.0], depth=-1), ValueError, "depth"),
    (lambda: zspace.FractalScheduler(1, 1, 1).push([numpy.inf]), ValueError, "relation"),
    (lambda: zspace.Canvas(zspace.FractalScheduler(1, 1, 1), 2, 2, "red"), ValueError, "there are grey"),
    (lambda: zspace.Canvas(zspace.FractalScheduler(1, 1, 1), 2, 2).draw(), st.Error, "the ring is empty"),
])
def test_refusals_name_the_argument(call, error, words):
    with pytest.raises(error, match=words):
        call()


def test_texts_and_bounds():
    encoder = zspace.WaveEncoder(temperature=0.1)
    for text in ("a", "κύμα 波 🌊", "a\0b"):
        signal = [((ord(letter) % 1024) / 1024 + abs(numpy.sin((i + 1) / len(text)))) * 0.1 for i, letter in enumerate(text)]
        wave = encoder.encode(text).numpy()
        numpy.testing.assert_allclose(wave[:, 0] + 1j * wave[:, 1], numpy.fft.fft(signal), atol=1e-5)
        assert numpy.linalg.norm(encoder.encode_z_space(text).numpy()) < 1
    topos = zspace.Topos(saturation=8)
    tape = zspace.Hypergrad(1, 4, topos=topos, lr=0.1)
    del topos
    gc.collect()  # the tape keeps it
    tape.accumulate_pair([[numpy.inf, 2, -9, 0.5]], numpy.zeros((1, 4)))
    assert tape.gradient().tolist() == [[0, 2, -8, 0.5]]
    tape.reset()
    tape.absorb_text(encoder, "waves")
    numpy.testing.assert_allclose(tape.gradient().numpy()[0], encoder.encode_fixed("waves", 4).numpy())


def test_a_tape_moves_tensors_and_some_rows():
    weights, tape = st.zeros(3, 2), zspace.Hypergrad(3, 2, lr=0.1, optimiser="adam")
    tape.accumulate_rows([2, 2], [[1.0, 0.0], [1.0, 0.0]])
    assert tape.apply(weights) is weights
    moved = weights.numpy()
    assert (moved[:2] == 0).all() and moved[2, 0] < -0.04 and moved[2, 1] == 0
    waves = zspace.Hypergrad(1, 4)
    waves.accumulate_wave(numpy.array([[1 + 2j, 3 - 4j]], "complex64"))
    assert waves.gradient().tolist() == [[1, 2, 3, -4]]


def test_systems_are_solved():
    random = numpy.random.default_rng(5)
    root = random.normal(size=(30, 30))
    matrix, b = root @ root.T + numpy.eye(30), random.normal(size=30)
    kept = []
    for by in (matrix, lambda v: kept.append(v) or matrix @ v):
        found = zspace.conjugate_gradient(by, b, preconditioner=lambda v: v / numpy.diag(matrix))
        assert found.converged and found.residual < 1e-8 and 1 < found.iterations < 300
        numpy.testing.assert_allclose(found.x, numpy.linalg.solve(matrix, b), rtol=1e-4, atol=1e-7)
    assert len(kept) > 1 and numpy.isfinite(kept[0]).all()
    short = zspace.conjugate_gradient(matrix, st.tensor(b), max_iterations=1)
    assert not short.converged and short.residual > 1e-8 and isinstance(short.x, st.Tensor)


def test_patches_stream_from_files(tmp_path):
    patches = numpy.zeros((10, 3 + 4), "float32")
    patches[:, 0] = 1
    patches[:, 2] = numpy.arange(10)
    patches[:, 3:] = numpy.arange(10)[:, None]
    numpy.save(tmp_path / "patches.npy", patches)
    ring = zspace.FractalScheduler(4, 2, 2)
    assert ring.fold() is None and ring.pop() is None
    assert ring.push_file(tmp_path / "patches.npy") == 10
    assert ring.counts() == (10, 0, 6, 4)
    assert ring.fold().relation.tolist() == [[7.5, 7.5]] * 2 and ring.fold().depth == 9
    assert ring.pop().relation.tolist() == [[6, 6]] * 2
    canvas = zspace.Canvas(ring, 3, 2, "aurora", 0, 100)
    del ring
    gc.collect()
    assert canvas.draw().shape == (2, 3, 4) and (canvas.draw()[..., 3] == 255).all()
    with pytest.raises(st.Error, match="missing.npy"):
        zspace.FractalScheduler(4, 2, 2).push_file(tmp_path / "missing.npy")


def test_push_async_evicts_the_oldest_patch():
    async def produce(ring):
        for depth in range(5):
            await ring.push_async([[float(depth)]], 0.9, 0.7, depth)

    ring = zspace.FractalScheduler(2, 1, 1)
    asyncio.run(produce(ring))
    assert ring.counts() == (5, 0, 3, 2)
    assert [ring.pop().depth for _ in range(2)] == [3, 4]
    with pytest.raises(ValueError, match="depth"):
        asyncio.run(ring.push_async([[0.0]], depth=-1))


@pytest.mark.parametrize("options, wanted", [({}, [3, 4]), ({"cooperative": True}, [0, 1, 2, 3, 4])])
def test_a_cooperative_push_lets_the_consumer_run(options, wanted):
    ring, seen = zspace.FractalScheduler(2, 1, 1), []

    async def consume():
        for _ in until(lambda: 4 in seen):
            seen.extend(patch.depth for patch in iter(ring.pop, None))
            await asyncio.sleep(0)

    async def produce():
        consumer = asyncio.create_task(consume())
        for depth in range(5):
            await ring.push_async([[1.0]], depth=depth, **options)
        await consumer

    asyncio.run(produce())
    assert seen == wanted


def test_only_apply_and_reset_clears_the_gradient():
    weights, tape = st.zeros(1, 2), zspace.Hypergrad(1, 2, lr=1.0)
    for _ in range(100):
        tape.accumulate_pair(weights, [[0.3, -0.2]])
        assert tape.apply_and_reset(weights) is weights
    assert weights.tolist()[0] == pytest.approx([0.3, -0.2], abs=1e-4) and tape.gradient().tolist() == [[0, 0]]
    tape.accumulate_wave([[0.5, 0.25]])
    tape.apply(weights)
    with pytest.raises(ValueError, match=r"weights: has shape \(2, 2\); expected \(1, 2\)"):
        tape.apply_and_reset(st.zeros(2, 2))
    assert tape.gradient().tolist() == [[0.5, 0.25]]
