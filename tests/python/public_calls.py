# SPDX-License-Identifier: AGPL-3.0-or-later
"""The public functions that compute with tensors, and valid arguments for each, which are found by trial.

Arguments are dicts in which NumPy arrays stand for tensors. A function whose arguments cannot be guessed needs an entry in GIVEN.
"""

import contextlib
import functools
import inspect
import itertools
import re
import warnings

import numpy

import spiraltorch as st
from spiraltorch import zspace
from spiraltorch._tensor.operators import table

REFUSALS = (TypeError, ValueError, RuntimeError, LookupError, AttributeError, ArithmeticError, BufferError, AssertionError)
SHAPES = (3, 3), (3,), (3, 3, 3), (3, 3, 3, 3), (3, 3, 3, 3, 3), ()
NO_COMPUTATION = re.compile(r"\.(set_|get_(?!total)|use_|manual_seed|seed|initial_seed|explain|tune|plan|cuda|share_memory|prev_fast_len)")


def numbers(*shape, seed=0):
    """Return distinct numbers between 0 and 1. Square matrices are positive definite, and rows of three lie in the unit ball."""
    found = numpy.random.default_rng(seed).uniform(0.05, 0.2, shape)
    return numpy.array(found + 0.5 * numpy.eye(3) if shape[-2:] == (3, 3) else found, "float32")


INDICES, LISTS = numpy.array([2, 0, 1]), [(0, [1], [2])]
MATRIX, IMAGES, PIVOTS = numbers(3, 3), numbers(1, 3, 3, 3), numpy.array([1, 2, 3], "int32")
# By a pattern of names, the arguments that cannot be guessed. The first match counts.
GIVEN = {
    r"Tensor.addbmm_": {"x": MATRIX},
    r"Tensor.(apply|map)_": {"callable": lambda *elements: sum(elements)},
    r".*\.(clamp|clip)_?": {"min": 0.1},
    r".*\.(index|scatter)_reduce_?": {"reduce": "amax", "dim": 0},
    r".*\.scatter_?": {"src": MATRIX, "dim": 0},
    r".*pool3d_with_indices": {"args": [IMAGES, 2]},
    r".*_with_indices": {"args": [IMAGES[0], 2]},
    r"fft.i?fht": {"args": [MATRIX, 0.1, 0.5]},
    r"functional.affine_grid": {"theta": numbers(1, 2, 3), "size": (1, 1, 2, 2)},
    r"functional.expert_linear": {"weight": IMAGES[0], "experts": INDICES},
    r"functional.fold": {"x": MATRIX, "output_size": (1, 3), "kernel_size": 1},
    r"functional.fractional_max_pool.d": {"output_size": 2},
    r"functional.glu|st.view_as_complex.*": {"x": numbers(3, 2)},
    r"functional.(interpolate|upsample.*)": {"scale_factor": 2.0},
    r"functional.multi_head_attention_forward": {
        "embed_dim_to_check": 3,
        "num_heads": 1,
        "in_proj_weight": numbers(9, 3),
        "in_proj_bias": numbers(9),
        "bias_k": None,
        "bias_v": None,
        "add_zero_attn": False,
        "dropout_p": 0.1,
        "out_proj_bias": numbers(3),
    },
    r"functional.threshold_": {"args": [MATRIX, 0.1, 0.5]},
    r".*\.ranking_(loss|quality)": {"lists": LISTS},
    r"linalg.lu_solve": {"pivots": PIVOTS},
    r"st.lu_(solve|unpack)": {"LU_pivots": PIVOTS},
    r"st.can_cast": {"from_": st.float32, "to": st.float32},
    r"st.einsum": {"args": ["ij,jk", MATRIX, MATRIX]},
    r"st.(imag|view_as_real.*|istft)": {"x": MATRIX.astype("complex64")},
    r"st.stft": {"return_complex": True},
    r"st.(max|min)": {"given": [numbers(3)]},
    r"st.(median|quantile)_filter": {"size": 2},
    r"st.(narrow|unfold)_copy": {"args": [0, 1, 1]},
    r".*\.squeeze_?": {"dim": 0},
    r".*quantile": {"q": 0.3},
    r"st.sample": {"seed": 1},
    r"st.sparse_coo_tensor": {"indices": INDICES[None]},
    r"distributions..*(Bernoulli|nomial|Categorical.*|Geometric)": {"probs": numbers(3)},
    r"distributions.MultivariateNormal": {"scale_tril": numpy.tril(MATRIX)},
    r"st.normal": {"mean": MATRIX, "std": MATRIX},
    r"st.arange": {"start": 0.1, "end": 3.0},
    r"st.randint": {"high": 3, "size": (3,)},
    r"st.randint_like": {"high": 3},
    r"st.split_with_sizes_copy": {"args": [(1, 2)]},
}


def _hypergrad(wave, curvature=-1.0, lr=0.1, momentum=0.9, memory=0.9):
    tape = zspace.Hypergrad(3, 3, curvature, lr, "adam", momentum=momentum, memory=memory)
    tape.accumulate_wave(wave)
    return tape.apply(numbers(3, 3))


def _fold(relation, coherence=1.0, tension=0.5):
    ring = zspace.FractalScheduler(1, 3, 3)
    ring.push(relation, coherence, tension)
    return ring.fold()


def _of_distribution(cls):
    def use(*args, **keywords):
        distribution = cls(*args, **keywords, validate_args=False)  # validation waits, as in PyTorch
        return distribution.log_prob(distribution.sample())

    parameters = inspect.signature(cls).parameters.values()
    use.__signature__ = inspect.Signature([each for each in parameters if each.name != "validate_args"])
    return use


def _scipy_takes_tensors():
    with contextlib.suppress(ImportError, *REFUSALS):  # it may be missing or too old
        st.fft.dct(st.ones(3))
        return True
    return False


def _functions():
    found = {f"st.{name}": each for name, each in table.FUNCTIONS.items()}
    found |= {f"Tensor.{name}": getattr(st.Tensor, name) for name in table.METHODS if name not in table.FUNCTIONS}
    for module in st, st.nn.functional, st.linalg, st.special, st.fft, st.poincare, st.lorentz, zspace:
        prefix = module.__name__.rpartition(".")[2].replace("spiraltorch", "st")
        for name in module.__all__:
            if inspect.isroutine(each := getattr(module, name)):
                first = next(iter(inspect.signature(each).parameters), "")
                if module is not st or first in ("x", "queries", "logits", "chunks"):
                    found[f"{prefix}.{name}"] = each
    for name, cls in vars(st.distributions).items():
        if inspect.isclass(cls) and isinstance(getattr(cls, "arg_constraints", None), dict) and cls.arg_constraints:
            found[f"distributions.{name}"] = _of_distribution(cls)
    if not _scipy_takes_tensors():
        found = {name: each for name, each in found.items() if "Call scipy.fft" not in (each.__doc__ or "")}
    found["zspace.Topos"] = lambda x, saturation=0.3: zspace.Topos(saturation=saturation).rewrite(x)
    found["zspace.WaveEncoder"] = lambda curvature=-1.0, temperature=1.0: zspace.WaveEncoder(curvature, temperature).encode_z_space("sea")
    found |= {"zspace.Hypergrad": _hypergrad, "zspace.FractalScheduler": _fold, "utils.get_total_norm": st.nn.utils.get_total_norm}
    return {name: each for name, each in sorted(found.items()) if not NO_COMPUTATION.search(name) and not re.search(r"\._[a-z]", name)}


FUNCTIONS = _functions()


@functools.cache
def parameters_of(name):
    parameters = inspect.signature(FUNCTIONS[name]).parameters.values()
    return [each for each in parameters if each.kind is not each.VAR_KEYWORD and not each.name.startswith("_")]


def converted(arguments, convert=st.tensor):
    """Return arguments with tensors in place of the arrays."""
    if isinstance(arguments, dict):
        return {key: converted(each, convert) for key, each in arguments.items()}
    if isinstance(arguments, list):
        return [converted(each, convert) for each in arguments]
    return convert(arguments) if isinstance(arguments, numpy.ndarray) else arguments


def call(name, arguments):
    """Call a function with converted arguments, and always with the same random numbers."""
    positional, keywords = [], dict(arguments)
    for each in itertools.takewhile(lambda each: each.name in keywords and each.kind is not each.KEYWORD_ONLY, parameters_of(name)):
        positional += keywords.pop(each.name) if each.kind is each.VAR_POSITIONAL else [keywords.pop(each.name)]
    st.manual_seed(0)
    return FUNCTIONS[name](*positional, **keywords)


def is_accepted(name, arguments):
    with contextlib.suppress(*REFUSALS), warnings.catch_warnings(action="ignore"):
        call(name, converted(arguments))
        return True
    return False


def _guesses(parameter, shape, seed):
    array, annotation = numbers(*shape, seed=seed), str(parameter.annotation)
    tensors = [array, numbers(3, seed=seed), INDICES, numpy.resize(INDICES, shape), array > 0.12]
    if parameter.kind is parameter.VAR_POSITIONAL:
        return [[array, array / 2], [array], [3, 3], [1, 0], [0], []]
    if re.match(r"(float|Number)", annotation):
        return [0.13 + 0.2 * seed, 2.5]
    if re.match(r"(int|Dims|Sizes|typing.Sequence\[int)", annotation) or parameter.name in ("k", "dim", "dims", "window", "size", "shape"):
        return [2, 1, 0, 3, 4, (3, 3), (1, 0), (3,)]
    return tensors if annotation == "Tensor" else [*tensors, [array, array / 2], 0.13 + 0.2 * seed, 1]


@functools.cache
def arguments_of(name):
    """Return valid required arguments of a function, or None."""
    given = next((each for pattern, each in GIVEN.items() if re.fullmatch(pattern, name)), {})
    required = [each for each in parameters_of(name) if each.default is each.empty and each.name not in given]
    for limit, shape in itertools.product((1, 300), SHAPES):
        for guess in itertools.islice(itertools.product(*(_guesses(each, shape, seed) for seed, each in enumerate(required))), limit):
            arguments = given | {each.name: value for each, value in zip(required, guess, strict=True)}
            if is_accepted(name, arguments):
                return arguments
    return None


def with_each_argument(name):
    """Yield the name of each parameter that may take a floating-point tensor, with arguments in which it is an array or a list of them."""
    base = arguments_of(name)
    shapes = dict.fromkeys([(3,), *(each.shape for each in base.values() if isinstance(each, numpy.ndarray))])
    for parameter in parameters_of(name):
        value = base.get(parameter.name, parameter.default)
        if isinstance(value, bool) or parameter.name in ("out", "device", "dtype", "generator"):
            continue
        if parameter.kind is parameter.VAR_POSITIONAL:
            guesses = [value]
        elif isinstance(value, (numpy.ndarray, list)):
            guesses = [value, 0.37, [numpy.array(each) for each in numbers(3)]]
        else:
            guesses = [0.37, -0.37, 2.37, *(numbers(*shape, seed=9) for shape in shapes if value is None)]
        for guess in guesses:
            guess = numpy.array(guess, "float32") if isinstance(guess, float) else guess
            if getattr(guess[-1] if isinstance(guess, list) and guess else guess, "dtype", None) == "float32":
                yield parameter.name, base | {parameter.name: guess}
