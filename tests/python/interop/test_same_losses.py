# SPDX-License-Identifier: AGPL-3.0-or-later
"""One program, two libraries: from the same weights, the first losses are PyTorch's. So is what each layer and each loss makes of the same
numbers, with its gradients and its text."""
import importlib.util
import json
import re
import subprocess
import sys
from pathlib import Path

import numpy
import pytest
from project_paths import ROOT

pytestmark = pytest.mark.torch
theirs = pytest.importorskip("torch")
import spiraltorch as ours  # noqa: E402

EXAMPLE = ROOT / "examples/python/write_definitions.py"
PROGRAMS = Path(__file__).with_name("torch_programs.py")
STEPS = 20

MLP = """
import spiraltorch as torch
import spiraltorch.nn as nn
import spiraltorch.nn.functional as F

def make():
    return nn.Sequential(nn.Linear(20, 32), nn.ReLU(), nn.Linear(32, 5))

def losses(model, x, y):
    optimiser = torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.9, weight_decay=1e-3)
    for _ in range(20):
        loss = F.cross_entropy(model(x), y)
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
        yield loss.item()
"""
CNN = MLP.replace("nn.Sequential(nn.Linear(20, 32), nn.ReLU(), nn.Linear(32, 5))",
                  "nn.Sequential(nn.Conv2d(1, 6, 3, padding=1), nn.BatchNorm2d(6), nn.GELU(), nn.MaxPool2d(2), "
                  "nn.Conv2d(6, 8, 3, stride=2), nn.Tanh(), nn.Flatten(), nn.Linear(32, 5))")
CNN = CNN.replace("torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.9, weight_decay=1e-3)",
                  "torch.optim.AdamW(model.parameters(), lr=1e-2)")


def loaded(text, library):
    space = {"__name__": "program"}
    if library is theirs:
        text = re.sub(r"\bspiraltorch\b", "torch", text).replace("import torch as torch", "import torch")
    exec(compile(text, "program", "exec"), space)
    return space


def same_weights(ours_model, theirs_model):
    state = {name: each.numpy() for name, each in ours_model.state_dict().items()}
    theirs_model.load_state_dict({name: theirs.tensor(each) for name, each in state.items()})


@pytest.mark.parametrize(("text", "shape"), [(MLP, (64, 20)), (CNN, (32, 1, 12, 12))], ids=["mlp", "cnn"])
def test_losses_are_the_same(text, shape):
    random = numpy.random.default_rng(5)
    x, y = random.standard_normal(shape).astype("float32"), random.integers(0, 5, shape[0])
    programs = [loaded(text, library) for library in (ours, theirs)]
    ours.manual_seed(1)  # with some initial weights, rounding differences grow beyond the tolerance
    models = [each["make"]() for each in programs]
    same_weights(*models)
    found = [list(program["losses"](model, library.tensor(x), library.tensor(y)))
             for program, model, library in zip(programs, models, (ours, theirs), strict=True)]
    assert found[0][-1] < found[0][0]
    numpy.testing.assert_allclose(found[0], found[1], atol=1e-4)


def test_a_transformers_losses_are_the_same(monkeypatch):
    text = EXAMPLE.read_text(encoding="utf-8")
    programs = [loaded(text, library) for library in (ours, theirs)]
    for program in programs:
        program.update(LAYERS=2, BATCH=3)
    models = [each["GPT"](30) for each in programs]
    same_weights(*models)
    data = numpy.random.default_rng(2).integers(0, 30, 2000)
    found = []
    for program, model, library in zip(programs, models, (ours, theirs), strict=True):
        starts = numpy.random.default_rng(1)
        monkeypatch.setattr(library, "randint", lambda low, high, size, by=starts, make=library.tensor: make(by.integers(low, high, size)))
        found.append(list(program["train"](model, library.tensor(data), STEPS)))
        monkeypatch.undo()
    numpy.testing.assert_allclose(found[0], found[1], atol=1e-4)


@pytest.fixture(scope="module")
def losses_of_programs():
    """What the programs of torch_programs.py find here, each a list, from a process that runs them as they are."""
    ran = subprocess.run([sys.executable, "-m", "spiraltorch", PROGRAMS], capture_output=True, text=True, timeout=900, check=False)
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout)


@pytest.fixture(scope="module")
def programs():
    """The same file with PyTorch."""
    spec = importlib.util.spec_from_file_location("torch_programs", PROGRAMS)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.mark.filterwarnings("ignore:dropout2d")
@pytest.mark.parametrize("name", ["mnist", "mnist_rnn", "vae", "regression", "reinforce", "actor_critic", "nanogpt", "mingpt"])
def test_programs_for_pytorch_run_as_they_are(name, programs, losses_of_programs):
    expected = getattr(programs, name)()
    assert len(expected) >= 5 and expected[0] != expected[1]
    numpy.testing.assert_allclose(losses_of_programs[name], expected, rtol=1e-4, atol=1e-4)


LAYERS = [
    ("Linear(5, 3, False)", (4, 5)), ("Conv2d(2, 4, (3, 2), (2, 1), (1, 0), bias=False)", (2, 2, 7, 6)),
    ("Conv2d(2, 4, 3, 1, 1, 1, 1, False)", (2, 2, 7, 6)), ("Conv2d(4, 6, 3, padding='same', dilation=2, groups=2)", (2, 4, 7, 8)),
    ("Conv2d(2, 3, 3, (4, 2), (2, 1))", (2, 9, 8)), ("ConvTranspose2d(3, 5, 4, 2, 1)", (2, 3, 4, 3)),
    ("ConvTranspose2d(3, 2, 3, 3, 0, 2, bias=False, dilation=2)", (2, 3, 4, 3)), ("MaxPool2d(3, 2, 1)", (2, 3, 7, 8)),
    ("MaxPool2d((2, 3), ceil_mode=True)", (2, 3, 7, 8)), ("MaxPool2d((2, 2))", (2, 3, 7, 8)), ("MaxPool2d(3, 2, dilation=2)", (3, 7, 8)),
    ("ConvTranspose2d(3, 2, (3, 2), (2, 3), (1, 0), (1, 2))", (2, 3, 4, 3)), ("ConvTranspose2d(3, 2, 3, (1, 2), 2)", (3, 4, 3)),
    ("PixelShuffle(2)", (2, 8, 3, 3)), ("BatchNorm1d(5)", (6, 5)), ("BatchNorm1d(5)", (6, 5, 3)),
    ("BatchNorm2d(3, affine=False)", (4, 3, 2, 2)), ("BatchNorm2d(3, track_running_stats=False)", (4, 3, 2, 2)),
    ("BatchNorm2d(3, momentum=None)", (4, 3, 2, 2)), ("LayerNorm((3, 4))", (2, 3, 4)),
    ("LayerNorm(4, elementwise_affine=False)", (2, 3, 4)), ("LeakyReLU(0.2)", (3, 4)), ("ReLU(inplace=True)", (3, 4)),
    ("Softmax(1)", (3, 4, 2)), ("LogSoftmax(dim=-1)", (3, 4)), ("GELU()", (3, 4)), ("GELU('tanh')", (3, 4)), ("SiLU()", (3, 4)),
    ("Flatten(0, 1)", (3, 4, 2)), ("Dropout(0.0)", (3, 4)), ("Dropout2d(0.0)", (3, 4, 2, 2)), ("LSTM(3, 4)", (5, 2, 3)),
    ("LSTM(3, 4, 2, batch_first=True, bidirectional=True)", (2, 5, 3)), ("LSTM(3, 4, bias=False)", (5, 3)),
    ("GRU(3, 4, num_layers=2)", (5, 2, 3)), ("GRU(3, 4, bidirectional=True, batch_first=True)", (2, 5, 3)),
    ("RNN(3, 4, 2, nonlinearity='relu')", (5, 2, 3)), ("RNN(3, 4)", (5, 2, 3)), ("LSTMCell(3, 4)", (2, 3)), ("LSTMCell(3, 4)", (3,)),
    ("Sequential(nn.Linear(3, 4), nn.ReLU(), nn.ModuleList([nn.Tanh(), nn.Sigmoid()])[0], nn.Sequential(nn.Linear(4, 2)))", (2, 3)),
]
LOSSES = [
    "nll_loss(x.log_softmax(1), t)", "nll_loss(x.log_softmax(1), t, reduction='sum')",
    "nll_loss(x.log_softmax(1), t, w, reduction='none')", "nll_loss(x.log_softmax(1), t, weight=w, ignore_index=2)",
    "cross_entropy(x, t, ignore_index=2)", "cross_entropy(x, t, w, label_smoothing=0.1, ignore_index=1)",
    "cross_entropy(x, t, label_smoothing=0.1, reduction='sum')", "cross_entropy(x, p)",
    "cross_entropy(x, p, w, reduction='none', label_smoothing=0.2)", "cross_entropy(x, t, reduction='none')",
    "mse_loss(x, y, reduction='sum')", "l1_loss(x, y)", "smooth_l1_loss(x, y)", "smooth_l1_loss(x, y, beta=0.3, reduction='none')",
    "binary_cross_entropy(x.sigmoid(), p)", "binary_cross_entropy(x.sigmoid(), p, reduction='sum')",
    "binary_cross_entropy(x.sigmoid(), p, w, reduction='none')",
    "binary_cross_entropy_with_logits(x * 9, p, pos_weight=w, reduction='none')", "binary_cross_entropy_with_logits(x, p, w)",
    "binary_cross_entropy_with_logits(x, p, reduction='sum')",
]


def tensors_in(found):
    return [each for part in found for each in tensors_in(part)] if isinstance(found, (tuple, list)) else [found]


def tried(library, module, x):
    """What a module makes of x in training and after it, and the gradients of a number that all of that goes into."""
    for mode in (True, False):
        module.train(mode)
        given = library.tensor(x, requires_grad="inplace" not in repr(module))
        found = tensors_in(module(given))
        yield from found
        if found[0].requires_grad:
            module.zero_grad()
            sum((each * each * each).sum() * (i + 1) for i, each in enumerate(found)).backward()
            yield from (each.grad for each in (given, *module.parameters()) if each.grad is not None)


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize(("text", "shape"), LAYERS)
def test_layers_are_the_same(text, shape):
    x = numpy.random.default_rng(6).standard_normal(shape).astype("float32")
    modules = [eval("nn." + text, {"nn": library.nn}) for library in (ours, theirs)]
    same_weights(*modules)
    shown = re.sub(r"(affine=\w+), bias=\w+", r"\1", repr(modules[1]))  # which later releases than 1.13 add to norms
    assert repr(modules[0]) == shown
    found = [[each.detach().numpy().copy() for each in tried(library, module, x)]
             for library, module in zip((ours, theirs), modules, strict=True)]
    states = [[(name, each.detach().numpy()) for name, each in module.state_dict().items()] for module in modules]
    assert [name for name, _ in states[0]] == [name for name, _ in states[1]]
    for one, other in zip([*found[0], *(each for _, each in states[0])], [*found[1], *(each for _, each in states[1])], strict=True):
        assert one.shape == other.shape
        numpy.testing.assert_allclose(one, other, rtol=2e-4, atol=2e-5)


@pytest.mark.parametrize(("text", "rest"), [(text, rest) for text in LOSSES for rest in ((), (3,)) if not rest or "binary" not in text])
def test_losses_of_each_kind_are_the_same(text, rest):
    random = numpy.random.default_rng(7)
    x, y = random.standard_normal((2, 6, 4, *rest)).astype("float32")
    given = {"y": y, "p": random.random((6, 4, *rest), "float32"), "w": random.random(4, "float32"), "t": random.integers(0, 4, (6, *rest))}
    found = []
    for library in (ours, theirs):
        leaf = library.tensor(x, requires_grad=True)
        loss = eval("F." + text, {"F": library.nn.functional, "x": leaf, **{name: library.tensor(each) for name, each in given.items()}})
        (loss * loss).sum().backward()
        found.append((loss.detach().numpy(), leaf.grad.numpy()))
    for one, other in zip(*found, strict=True):
        assert one.shape == other.shape
        numpy.testing.assert_allclose(one, other, rtol=2e-4, atol=2e-5)
