# SPDX-License-Identifier: AGPL-3.0-or-later
"""Z-space rejects shapes and row indices that have no right reading, and reports a solution that rounding spoils."""
import numpy
import pytest

import spiraltorch as st
from spiraltorch.zspace import FractalScheduler, Hypergrad, conjugate_gradient, ranking_loss, ranking_quality

pytestmark = pytest.mark.filterwarnings("error")
NUMBERS = numpy.arange(24, dtype="float32") / 100
POINTS = NUMBERS.reshape(6, 4)


def accumulated(method, *arguments):
    tape = Hypergrad(6, 4)
    getattr(tape, method)(*arguments)
    return tape.gradient().tolist()


def stepped(method, weights):
    tape = Hypergrad(6, 4)
    tape.accumulate_wave(POINTS)
    return getattr(tape, method)(weights.copy()).ravel().tolist()


def pushed(relation):
    ring = FractalScheduler(1, 6, 4)
    ring.push(relation)
    return ring.pop().relation.tolist()


MATRIX_CALLS = [
    ("wave", lambda x: accumulated("accumulate_wave", x)),
    ("prediction", lambda x: accumulated("accumulate_pair", x, 2 * POINTS)),
    ("target", lambda x: accumulated("accumulate_pair", 2 * POINTS, x)),
    ("gradients", lambda x: accumulated("accumulate_rows", range(6), x)),
    ("weights", lambda x: stepped("apply", x)),
    ("weights", lambda x: stepped("apply_and_reset", x)),
    ("relation", pushed),
]


@pytest.mark.parametrize("name, call", MATRIX_CALLS)
def test_shapes_that_mix_up_rows_are_rejected(name, call):
    expected = call(POINTS)
    for shape in ((24,), (1, 24), (24, 1), (1, 6, 4), (2, 3, 4), (6, 2, 2), (6, 4, 1)):
        assert call(NUMBERS.reshape(shape)) == expected
    for shape in ((4, 6), (3, 8), (12, 2), (4, 3, 2), (1, 4, 6)):
        with pytest.raises(ValueError, match=rf"^{name}: has shape .* expected \(6, 4\). Transpose it"):
            call(NUMBERS.reshape(shape))
    with pytest.raises(ValueError, match=rf"^{name}: has shape \(4, 5\); expected \(6, 4\)"):
        call(numpy.zeros((4, 5), "float32"))


def test_a_complex_wave_has_half_the_columns():
    wave = NUMBERS.view("complex64")
    for shape in ((12,), (12, 1), (6, 2), (6, 2, 1), (3, 2, 2)):
        assert accumulated("accumulate_wave", wave.reshape(shape)) == POINTS.tolist()
    with pytest.raises(ValueError, match="^wave"):
        accumulated("accumulate_wave", wave.reshape(2, 6))


@pytest.mark.parametrize("library", ["spiraltorch", "torch"])
def test_a_complex_wave_may_be_a_tensor(library):
    wave = POINTS.view("complex64")
    tensor = pytest.importorskip(library).tensor
    for each in tensor(wave), tensor(wave.T.copy()).T, tensor(wave.conj()).conj():
        assert accumulated("accumulate_wave", each) == POINTS.tolist()


def test_gradients_follow_the_axes_of_their_rows():
    rows = numpy.arange(6).reshape(2, 3)
    for shape in ((2, 3, 4), (6, 4), (24,)):
        assert accumulated("accumulate_rows", rows, NUMBERS.reshape(shape)) == POINTS.tolist()
    with pytest.raises(ValueError, match="^gradients"):
        accumulated("accumulate_rows", rows, NUMBERS.reshape(3, 2, 4))


INDEX_CALLS = [
    ("rows", lambda rows: accumulated("accumulate_rows", rows, POINTS[:2])),
    ("lists", lambda rows: ranking_loss(POINTS, [(5, rows, [3])]).losses.tolist()),
    ("lists", lambda rows: ranking_loss(POINTS, [(5, [3], rows)]).losses.tolist()),
    ("lists", lambda rows: ranking_quality(POINTS, [(5, rows, [])])),
    ("lists", lambda rows: st.nn.functional.ranking_loss(st.tensor(POINTS), [(5, rows, [3])]).item()),
]


@pytest.mark.parametrize("name, call", INDEX_CALLS)
@pytest.mark.parametrize("library", ["builtins", "numpy", "spiraltorch", pytest.param("torch", marks=pytest.mark.torch)])
def test_masks_and_fractions_as_indices_are_rejected(name, call, library):
    def convert(values):
        array, module = numpy.array(values), pytest.importorskip(library)
        return {"builtins": values, "numpy": array}[library] if library in ("builtins", "numpy") else module.from_numpy(array)

    expected = call([1, 0])
    assert call(convert([1, 0])) == call(convert([1.0, 0.0])) == expected
    for values, text in (([True, False], "Booleans"), ([1.9, 0.0], "row indices must not have fractions")):
        with pytest.raises(ValueError, match=f"^{name}: {text}"):
            call(convert(values))


@pytest.mark.parametrize("name", ["matrix", "preconditioner"])
def test_a_number_from_a_callback_is_rejected(name):
    arguments = {"matrix": 2 * numpy.eye(2), name: numpy.sum}
    with pytest.raises(ValueError, match=f"^{name}: the function returned one number"):
        conjugate_gradient(b=[1.0, 1.0], **arguments)
    assert conjugate_gradient(lambda v: 2 * v[0], [1.0]).x.tolist() == [0.5]


def true_residual(matrix, b, x):
    return numpy.linalg.norm(b - matrix @ x.astype("float64")) / numpy.linalg.norm(b.astype("float64"))


def nearly_singular(eigenvalue):
    """The eigenvalues are 1 and the given one."""
    rotation = numpy.array([[0.6, -0.8], [0.8, 0.6]])
    return rotation @ numpy.diag([1, eigenvalue]) @ rotation.T


@pytest.mark.parametrize("dtype", ["float32", "int32", "float16"])
@pytest.mark.parametrize("eigenvalue", [3e-7, 7e-4])
def test_rounding_that_matters_is_in_the_residual(dtype, eigenvalue):
    matrix, b = nearly_singular(eigenvalue), numpy.array([3, -1], dtype)
    exact = conjugate_gradient(matrix, b.astype("float64"))
    found = conjugate_gradient(matrix, b)

    assert exact.converged and not found.converged
    assert found.x.dtype == "float32" and (found.x == exact.x.astype("float32")).all()
    assert found.residual == pytest.approx(true_residual(matrix, b, found.x)) and found.residual > 1e-5


def test_rounding_within_the_tolerance_is_converged():
    found = conjugate_gradient(nearly_singular(7e-4), numpy.array([3, -1], "float32"), tolerance=1e-3)
    assert found.converged and 1e-5 < found.residual < 1e-3


def test_ordinary_rounding_is_silent():
    matrix, b = nearly_singular(3e-3), numpy.array([3, -1], "float32")
    found = conjugate_gradient(matrix, b)
    assert found.converged and found.residual <= 1e-8 and 1e-6 < true_residual(matrix, b, found.x) < 1e-5
    assert conjugate_gradient(matrix, 0 * b, [1.0, 2.0]).residual == 0


def test_a_solution_beyond_float32_has_an_infinite_residual():
    with numpy.errstate(over="ignore"):
        assert conjugate_gradient(1e-40 * numpy.eye(2), numpy.ones(2, "float32")).residual == numpy.inf


def test_a_file_is_pushed_up_to_its_first_invalid_patch(tmp_path):
    patches = numpy.ones((5, 4), "float32")
    patches[3, 3] = numpy.nan
    numpy.save(tmp_path / "patches.npy", patches)
    ring = FractalScheduler(8, 1, 1)
    with pytest.raises(st.Error, match="patch 3"):
        ring.push_file(tmp_path / "patches.npy")
    assert ring.counts().pushed == 3
