# SPDX-License-Identifier: AGPL-3.0-or-later
"""No public function drops a gradient, downloads a tensor or waits for a GPU, unless it says so or is listed here."""

import contextlib
import functools
import re
import warnings

import pytest
from project_paths import ROOT

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
from public_calls import FUNCTIONS, REFUSALS, arguments_of, call, converted, is_accepted, with_each_argument  # noqa: E402

# Arguments that are meant to get no gradient, as in PyTorch.
DETACHED = {
    *("st.detach(x)", "st.tensor(data)", "Tensor.new_tensor(data)", "Tensor.storage(x)"),  # their purpose is to leave the graph
    *("st.from_numpy(array)", "st.from_dlpack(array)"),
    *("utils.get_total_norm(tensors)", "utils.get_total_norm(norm_type)"),  # these run as under no_grad
    *("functional.embedding(max_norm)", "functional.embedding_bag(max_norm)"),
    "st.histogram(x)",  # only the default edges move with x
}
# Functions that wait once without a fallback. docs/ml/gpu.md lists them.
WAITING = {
    *("Tensor.cpu", "Tensor.__contains__", "st.allclose", "st.equal", "utils.get_total_norm"),  # they return something on the host
    *("functional.binary_cross_entropy", "functional.gaussian_nll_loss", "st.normal", "st.bernoulli", "st.istft"),  # they check a range
    *("st.multinomial", "st.sample", "distributions.Bernoulli", "distributions.Categorical", "distributions.OneHotCategorical"),
    "distributions.OneHotCategoricalStraightThrough",
}
# The modules that may download without placement.on_host, by the reason.
DOWNLOADING = {
    "they implement downloads and fallbacks": "_core/placement _tensor/base _tensor/fallback _tensor/operators/conversions",
    "the caller asks for a copy, a file or a report": "_io/stored_dtypes _tensor/copying _tensor/tensor _tensor/self_check _gpu/report "
    "cuda/__init__ nn/module optim/riemannian testing tuning utils/tensorboard/__init__",
    "they send tensors to other processes": "distributed/__init__ mesh/_weights nn/parallel",
    "they read PyTorch's tensors": "_hyperbolic/arguments _inputs/plain _search/sparse_filters _select/groups fft transformers",
    "the manual lists their waits": "_gpu/sampling _tensor/gpu_multinomial _tensor/quantile _tensor/sampling _tensor/sparse nn/utils/rnn "
    "_tensor/operators/lu bilevel/_implicit bilevel/problem models/_generation models/_text_models models/encoder",
}


def floats_in(result):
    if isinstance(result, (tuple, list)):
        return [each for part in result for each in floats_in(part)]
    if getattr(result, "is_sparse", False):
        return [result.to_dense()]
    return [result] if re.search("float|complex", str(getattr(result, "dtype", type(result)))) else []


def depends_on(name, arguments, parameter):
    def result(factor):
        changed = arguments | {parameter: converted(arguments[parameter], lambda each: numpy.array(each * factor, "float32"))}
        return repr([each.tolist() if hasattr(each, "tolist") else each for each in floats_in(call(name, converted(changed)))])

    return result(1) != result(1.001) != result(1.002)  # a step function changes at most once


def loses_gradient(library, name, arguments, parameter):
    """Whether a result depends on a tracked argument, which gets neither a gradient, nor a warning, nor an error."""
    leaves = []

    def tracked(array):
        leaves.append(library.tensor(array, requires_grad=True))
        return leaves[-1] * 1  # which may be changed in place

    with warnings.catch_warnings(action="ignore"), contextlib.suppress(st.GradientWarning, *REFUSALS):
        warnings.simplefilter("error", st.GradientWarning)
        results = floats_in(call(name, converted(arguments, library.tensor) | {parameter: converted(arguments[parameter], tracked)}))
        for each in results:
            if getattr(each, "requires_grad", False):
                each.abs().sum().backward(retain_graph=True)
        return any(leaf.grad is None for leaf in leaves) and depends_on(name, arguments, parameter)
    return False


def silent_losses(library, names):
    cases = ((name, arguments, parameter) for name in names for parameter, arguments in with_each_argument(name))
    return {f"{name}({parameter})" for name, arguments, parameter in cases if loses_gradient(library, name, arguments, parameter)}


def silent_waits(device, name, arguments):
    """Return how often a call and its backward pass wait for the GPU, unless they declare a fallback or a download."""

    def resident(array, requires_grad):
        if not array.ndim:  # it stands for a number
            return st.tensor(array)
        is_float = array.dtype == "float32"
        x = st.tensor(array, device=device, requires_grad=requires_grad and is_float)
        return x * 1 if is_float else x  # the host has no copy of a product

    most = 0
    for requires_grad in False, True:
        there, before = converted(arguments, functools.partial(resident, requires_grad=requires_grad)), st.accelerator.counts()
        st._core.placement._warned.clear()
        recorder = warnings.catch_warnings(record=True, action="always")
        with recorder as caught, st.accelerator.allow_fallback(True), contextlib.suppress(*REFUSALS):
            for each in floats_in(call(name, there)):
                if getattr(each, "requires_grad", False):
                    each.backward(each.detach(), retain_graph=True)
        cost = st.accelerator.counts() - before
        is_declared = cost.fallbacks or any(each.category is st.accelerator.DownloadWarning for each in caught)
        most = max(most, 0 if is_declared else max(cost.waits, cost.downloaded_bytes > 0))
    return most


def test_every_function_has_valid_arguments():
    assert len(FUNCTIONS) > 900
    assert [name for name in FUNCTIONS if arguments_of(name) is None] == [], "add them to GIVEN in public_calls.py"


def test_no_gradient_is_lost():
    assert silent_losses(st, FUNCTIONS) == DETACHED


def test_no_gradient_of_pytorch_is_lost():
    assert silent_losses(pytest.importorskip("torch"), FUNCTIONS) <= DETACHED


def test_no_function_waits_or_downloads(device, monkeypatch):
    monkeypatch.setattr("spiraltorch._core.placement._warned", set())  # later tests expect their first warning
    waits = {}
    for name in FUNCTIONS:
        base = arguments_of(name)
        optional = [each for key, each in with_each_argument(name) if key not in base and each[key].ndim and is_accepted(name, each)]
        waits[name] = max(silent_waits(device, name, each) for each in [base, *optional])
    assert {name: count for name, count in waits.items() if count} == dict.fromkeys(WAITING, 1)


def test_only_listed_modules_download_by_themselves():
    package = ROOT / "bindings/python/spiraltorch"
    download = re.compile(r'force=True|\.cpu\(\)|to\("cpu"|to_device\(\w+, None')
    found = [path for path in package.rglob("*.py") if download.search(path.read_text(encoding="utf-8"))]
    assert {path.relative_to(package).with_suffix("").as_posix() for path in found} <= set(" ".join(DOWNLOADING.values()).split())


def test_the_error_for_pytorch_follows_its_grad_mode():
    torch = pytest.importorskip("torch")
    points = torch.tensor([[0.3, 0.1]], requires_grad=True)
    with pytest.raises(TypeError, match="geoopt"):
        st.poincare.exp(points)
    found = st.poincare.exp(points.detach())
    with warnings.catch_warnings(action="error"), torch.no_grad():
        assert torch.equal(st.poincare.exp(points), found)
