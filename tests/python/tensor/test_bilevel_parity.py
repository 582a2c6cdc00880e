# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.bilevel and the C library's st_bilevel_* implement the same methods separately. Both must give the same answers.

The problem is logistic regression in float64, with a learned penalty for each weight. The C side is called through ctypes.
"""
import contextlib
import ctypes
from ctypes import POINTER, byref, c_char_p, c_double, c_int32, c_int64, c_uint32, c_uint64, c_void_p

import numpy as np
import pytest
from project_paths import BUILD

import spiraltorch as st

LIBRARY = BUILD / "libspiraltorch.so"
pytestmark = pytest.mark.skipif(not LIBRARY.exists(), reason="this build has no shared library")

ST_F64, ST_ALL_AXES = 2, 2**31 - 1
METHODS, OPTIMIZERS = {"cg": 0, "neumann": 1, "unrolled": 2}, {"sgd": 1, "adam": 2}
Loss = ctypes.CFUNCTYPE(c_void_p, c_void_p, c_void_p, c_void_p, c_void_p, c_int64)

RANDOM = np.random.default_rng(7)
TRAINING, VALIDATION = RANDOM.normal(size=(2, 12, 4))  # each row is a sample times its label, +1 or -1
WEIGHTS, LOG_PENALTIES = RANDOM.normal(size=(2, 4, 1)) / 2


class ParameterOptions(ctypes.Structure):
    _fields_ = [("struct_size", c_uint32), ("dtype", c_int32), ("initial", c_int32), ("spread", c_double), ("untrained", c_int32),
                ("by_rows", c_int32)]


class Options(ctypes.Structure):
    _fields_ = [("struct_size", c_uint32), ("method", c_int32), ("inner", Loss), ("outer", Loss), ("step", c_void_p), ("user", c_void_p),
                ("dtype", c_int32), ("seed", c_uint64), ("optimiser", c_int32), ("rate", c_double), ("momentum", c_double),
                ("memory", c_double), ("epsilon", c_double), ("rate_of", c_void_p), ("momentum_of", c_void_p), ("first", c_char_p),
                ("tolerance", c_double), ("damping", c_double), ("terms", c_int64), ("last", c_int64), ("every", c_int64)]


class Report(ctypes.Structure):
    _fields_ = [("struct_size", c_uint32), ("outer", c_double), ("slope", c_double), ("residual", c_double), ("ratio", c_double),
                ("iterations", c_int64), ("states", c_int64)]


class CProblem:
    """The problem on the C API. `cleanup` is an ExitStack that frees what is created."""

    def __init__(self, cleanup):
        self.library, self.cleanup = ctypes.CDLL(str(LIBRARY)), cleanup
        self.library.st_last_message.restype = c_char_p
        self.weights, self.w = self.model(WEIGHTS)
        self.hyper, self.h = self.model(LOG_PENALTIES)

    def call(self, name, *arguments):
        if getattr(self.library, f"st_{name}")(*arguments) != 0:
            raise RuntimeError(self.library.st_last_message().decode())

    def output(self, name, *arguments):
        """Return the pointer that a call stores in its last argument."""
        result = c_void_p()
        self.call(name, *arguments, byref(result))
        return result

    def pointer(self, name, *arguments):
        function = getattr(self.library, f"st_{name}")
        function.restype = c_void_p
        return c_void_p(function(*arguments))

    def array(self, value, shape, accessor="value_read"):
        elements = self.pointer("tensor_elements", self.output(accessor, value))
        return np.ctypeslib.as_array(ctypes.cast(elements, POINTER(c_double)), shape)

    def model(self, array):
        model, options = self.output("model_create", None, c_uint64(0)), ParameterOptions()
        self.cleanup.callback(self.library.st_model_destroy, model)
        self.library.st_parameter_options_init(byref(options))
        options.dtype = ST_F64
        parameter = self.output("model_add", model, b"p", byref(options), 2, (c_int64 * 2)(*array.shape))
        self.array(parameter, array.shape)[:] = array
        return model, parameter

    def loss(self, samples, is_penalized):
        def evaluate(user, tape, weights, hyper, step):
            def op(name, *arguments):
                return self.pointer(f"value_{name}", *arguments)

            w = self.pointer("tape_use", c_void_p(tape), self.w)
            x = self.pointer("tape_space", c_void_p(tape), ST_F64, 2, (c_int64 * 2)(*samples.shape), 0)
            self.array(x, samples.shape)[:] = samples
            result = op("scale", op("mean", op("log", op("sigmoid", op("matmul", x, w))), ST_ALL_AXES), c_double(-1))
            if is_penalized:
                penalties = op("exp", self.pointer("tape_use", c_void_p(tape), self.h))
                result = op("add", result, op("mean", op("multiply", penalties, op("multiply", w, w)), ST_ALL_AXES))
            return result.value

        return Loss(evaluate)

    def solve(self, method, steps, settings):
        options, report = Options(), Report(ctypes.sizeof(Report))
        self.library.st_bilevel_options_init(byref(options), METHODS[method])
        assert options.struct_size == ctypes.sizeof(Options)
        options.inner, options.outer = self.loss(TRAINING, True), self.loss(VALIDATION, False)
        for name, value in settings.items():
            setattr(options, name, OPTIMIZERS[value] if name == "optimiser" else value)
        problem = self.output("bilevel_create", self.weights, self.hyper, byref(options))
        self.cleanup.callback(self.library.st_bilevel_destroy, problem)
        self.call("bilevel_train", problem, c_int64(steps))
        self.call("bilevel_gradient", problem, byref(report))
        return self.array(self.w, WEIGHTS.shape).copy(), self.array(self.h, WEIGHTS.shape, "value_gradient").copy(), report


def in_c(method, steps, settings):
    with contextlib.ExitStack() as cleanup:
        return CProblem(cleanup).solve(method, steps, settings)


def in_python(method, steps, settings):
    def inner(w, h):
        return -(st.tensor(TRAINING) @ w).sigmoid().log().mean() + (h.exp() * (w * w)).mean()

    def outer(w, h):
        return -(st.tensor(VALIDATION) @ w).sigmoid().log().mean()

    w, h = st.tensor(WEIGHTS, requires_grad=True), st.tensor(LOG_PENALTIES, requires_grad=True)
    if method == "unrolled":
        settings = {**settings, "steps": steps}
    else:
        st.bilevel.train(inner, w, h, steps, **{name: settings[name] for name in ("rate", "momentum") if name in settings})
        settings = {name: each for name, each in settings.items() if name != "momentum" and (name, method) != ("rate", "cg")}
    gradient, report = st.bilevel.gradient(inner, outer, w, h, method, **settings)
    return w.detach().numpy(), gradient.numpy(), report


@pytest.mark.parametrize(("method", "steps", "settings"), [
    ("cg", 30, {}),  # without settings, the defaults are compared too
    ("cg", 30, {"rate": 0.5, "momentum": 0.5, "damping": 0.3}),
    ("neumann", 30, {"terms": 100}),
    ("neumann", 30, {"rate": 0.5, "terms": 7, "damping": 0.1}),
    ("neumann", 30, {"rate": 0.5, "tolerance": 1e-4}),
    ("unrolled", 20, {}),
    ("unrolled", 20, {"rate": 0.3, "momentum": 0.0}),
    ("unrolled", 20, {"rate": 0.3, "last": 6}),
    ("unrolled", 20, {"optimiser": "adam", "rate": 0.05, "momentum": 0.8}),
])
def test_same_weights_gradient_and_report(method, steps, settings):
    (c_weights, c_gradient, c_report), (weights, gradient, report) = in_c(method, steps, settings), in_python(method, steps, settings)
    assert np.abs(gradient).min() > 1e-6
    np.testing.assert_allclose(weights, c_weights, rtol=1e-10)
    np.testing.assert_allclose(gradient, c_gradient, rtol=1e-8)
    for name in ("outer", "slope", "residual", "ratio"):
        assert getattr(report, name) == pytest.approx(getattr(c_report, name), rel=1e-8, abs=1e-10), name
    assert (report.iterations, report.states) == (c_report.iterations, c_report.states)


@pytest.mark.parametrize(("method", "settings", "message"), [
    ("cg", {"terms": 1}, "residual is"),
    ("neumann", {"terms": 3, "tolerance": 1e-9}, "residual is"),
    ("neumann", {"damping": 300.0}, "series grows"),
    ("neumann", {}, "has not converged: after 100 terms"),
])
def test_same_convergence_failures(method, settings, message):
    with pytest.raises(RuntimeError, match=message):
        in_c(method, 5, settings)
    with pytest.raises(st.bilevel.ConvergenceError, match=message):
        in_python(method, 5, settings)
