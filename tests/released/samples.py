# SPDX-License-Identifier: AGPL-3.0-or-later
"""An instance of every public class, for record.py, and the comparison of an instance with its record.

A sample is two expressions: one makes the object, and one uses it as `it`. Both are copied into a release's objects.json, so SAMPLES
may change for later releases. The functions that the expressions call must keep their meaning.
"""
import inspect
import math
import warnings

import numpy as np

import spiraltorch as st
from library import Samples

LAYER = "it(grid(2, 4))"
IMAGE = "it(grid(1, 4, 4, 4))"
SEQUENCE = "it(grid(3, 2, 4))"
LABELS = "it(grid(2, 4), st.tensor([1, 3]))"
TARGETS = "it(grid(2, 4).sigmoid(), grid(2, 4).abs())"
STEP = "stepped(it).param_groups[0]['params']"
BLOCK = "it(st.is_grad_enabled)()"
DATA = "st.utils.data.TensorDataset(st.arange(5))"
PARTS = "[np.arange(0.0, 40, 2), np.arange(1.0, 40, 2)]"

# Name: (make, use). If `use` is None, the values depend on the machine, and only the attributes' names are recorded.
SAMPLES = {
    **{f"nn.{make.partition('(')[0]}": (f"filled(st.nn.{make})", use) for make, use in [
        ("AdaptiveAvgPool2d(2)", IMAGE), ("BCELoss(reduction='sum')", TARGETS), ("BCEWithLogitsLoss(pos_weight=st.ones(4) * 2)", TARGETS),
        ("BatchNorm1d(4, momentum=0.2)", LAYER), ("BatchNorm2d(4)", IMAGE), ("Conv2d(4, 2, 2, stride=2, padding=1, groups=2)", IMAGE),
        ("ConvTranspose2d(4, 1, 2)", IMAGE), ("CrossEntropyLoss(label_smoothing=0.1)", LABELS),
        ("DataParallel(st.nn.Linear(4, 2))", LAYER), ("Dropout(0.25).eval()", LAYER), ("Dropout2d(0.25).eval()", IMAGE),
        ("Embedding(4, 2, padding_idx=0)", "it(st.tensor([1, 3]))"), ("Experts(2, 4, 3)", "it(grid(2, 4), st.tensor([[1], [0]]))"),
        ("Flatten(1, 2)", IMAGE), ("GELU('tanh')", LAYER), ("GRU(4, 2)", SEQUENCE), ("Identity()", LAYER), ("L1Loss()", TARGETS),
        ("LSTM(4, 2, bidirectional=True)", SEQUENCE), ("LSTMCell(4, 2)", LAYER), ("LayerNorm(4)", LAYER), ("LeakyReLU(0.2)", LAYER),
        ("Linear(4, 2)", LAYER), ("LogSoftmax(1)", LAYER), ("MSELoss()", TARGETS), ("MaxPool2d(2)", IMAGE), ("Module()", "it.state_dict()"),
        ("ModuleDict({'a': st.nn.Linear(4, 2)})", "it['a'](grid(2, 4))"), ("ModuleList([st.nn.Linear(4, 2)])", "it[0](grid(2, 4))"),
        ("MultiheadAttention(4, 2, batch_first=True)", "it(*[grid(1, 3, 4)] * 3)[0]"), ("NLLLoss(ignore_index=3)", LABELS),
        ("PixelShuffle(2)", IMAGE), ("RMSNorm(4)", LAYER), ("RNN(4, 2, nonlinearity='relu')", SEQUENCE), ("ReLU()", LAYER),
        ("Sequential(st.nn.Linear(4, 2), st.nn.Tanh())", LAYER), ("SiLU()", LAYER), ("Sigmoid()", LAYER),
        ("SmoothL1Loss(beta=0.5)", TARGETS), ("Softmax(0)", LAYER), ("Tanh()", LAYER),
        ("parallel.DistributedDataParallel(st.nn.Linear(4, 2))", LAYER)]},
    **{f"optim.{name}": (f"stepped(st.optim.{name}([st.nn.Parameter(grid(2, 2) / 2)], lr=0.1{options}))", STEP) for name, options in [
        ("SGD", ", momentum=0.9"), ("Adam", ", weight_decay=0.1"), ("AdamW", ""), ("SparseAdam", ""), ("Adadelta", ""), ("Hypergrad", "")]},
    "optim.LRScheduler": ("st.optim.lr_scheduler.StepLR(st.optim.SGD([st.nn.Parameter(grid(2))], 0.1), 1, 0.5)",
                          "it.step(), it.get_last_lr()"),
    "nn.Parameter": ("st.nn.Parameter(grid(2, 2))", "isinstance(it, st.nn.Parameter), it * 2"),
    "Tensor": ("grid(2, 3)", "it @ it.T"),
    "Tensor.int64": ("st.tensor([[1, -2**40]])", "it + 1"),
    "Tensor.bool": ("grid(2, 2) > 0", "~it"),
    "Tensor.float64": ("grid(2, 2).double().requires_grad_()", "it.sum().backward(), it.grad"),
    "typed_tensors": ("st.FloatTensor, st.DoubleTensor, st.LongTensor", "[str(each([1]).dtype) for each in it]"),
    "dtypes": ("st.float32, st.float64, st.int64, st.bool, st.float16, st.bfloat16", "[each.name for each in it], it[0] is st.float32"),
    "dtype": ("st.float64", "it is st.float64"),
    "Size": ("st.Size([2, 3])", "it.numel()"),
    "device_cpu": ("st.device('cpu')", "str(it)"),
    "Generator": ("st.Generator().manual_seed(7)", "st.randperm(8, generator=it)"),
    "no_grad": ("st.no_grad()", BLOCK),
    "enable_grad": ("st.enable_grad()", BLOCK),
    "inference_mode": ("st.inference_mode()", BLOCK),
    "set_grad_enabled": ("st.set_grad_enabled(True)", BLOCK),
    "autocast": ("st.autocast('cpu', enabled=False)", BLOCK),
    "amp.GradScaler": ("st.amp.GradScaler(enabled=False)", "it.scale(grid(2))"),
    "distributions.Categorical": ("st.distributions.Categorical(logits=grid(2, 4))", "it.log_prob(st.tensor([1, 3]))"),
    "data.Dataset": ("st.utils.data.Dataset()", "isinstance(it, st.utils.data.Dataset)"),
    "data.TensorDataset": (DATA, "len(it), it[3]"),
    "data.Sampler": ("st.utils.data.Sampler([5, 6])", "it.data_source"),
    "data.SequentialSampler": ("st.utils.data.SequentialSampler([5, 6])", "list(it)"),
    "data.RandomSampler": ("st.utils.data.RandomSampler([5, 6, 7], generator=st.Generator().manual_seed(7))", "list(it)"),
    "data.DataLoader": (f"st.utils.data.DataLoader({DATA}, 2, drop_last=True)", "list(it)"),
    "data.DataLoader.shuffled": (f"st.utils.data.DataLoader({DATA}, 2, True, generator=st.Generator().manual_seed(7))", "list(it)"),
    "models.Bert": ("filled(st.models.Bert(dict(hidden_size=4, num_attention_heads=2, num_hidden_layers=1, intermediate_size=4, "
                    "vocab_size=8, max_position_embeddings=4))).eval()", "it(st.tensor([[1, 5, 2]]))"),
    "models.GPT2": ("filled(st.models.GPT2(dict(n_embd=4, n_head=2, n_layer=1, vocab_size=8, n_positions=4))).eval()",
                    "it(st.tensor([[1, 5, 2]]))"),
    "models.ResNet": ("without_blocks(st.models.ResNet(dict(architecture='resnet18', num_classes=0))).eval()", "list(it.state_dict())"),
    "Array": ("st.topk(memoryview(b'abc'), 2).values", "it.tolist()"),
    "TopK": ("st.topk(np.float32([1, 3, 2]), 2)", "it"),
    "Band": ("st.band_compact(np.float32([1, 3, 2]), 2, 3)", "it"),
    "Sample": ("st.sample(np.float32([[1, 3, 2]]), top_k=1, seed=1)", "it.tokens"),
    "Candidates": ("st.candidates(np.float32([[1, 3, 2]]), top_k=2)", "it"),
    "Error": ("raised(lambda: st.topk(np.float32([np.nan]), 1, nan='error'))", None),
    "Device": ("st.devices()[0]", None),
    "Plan": ("st.plan(8, 4096, 4, device='cpu')", None),
    "Index": ("st.Index(grid(3, 4).numpy())", "it.search(grid(4).numpy(), 2)"),
    "Neighbours": ("st.Index(grid(3, 4).numpy()).search(grid(4).numpy(), 2)", "it"),
    "QuantileSketch": ("(s := st.QuantileSketch(0.01), s.add(range(100)))[0]", "it.quantile(0.5)"),
    "PartialQuantile": ("st.PartialQuantile([0.25, 0.5])", f"it.finish(b := it.bounds(map(it.sample, {PARTS})), "
                        f"[it.count(part, b) for part in {PARTS}])"),
    "PartialQuantile.messages": (f"(p := st.PartialQuantile(0.5)), (s := [p.sample(part) for part in {PARTS}]), (b := p.bounds(s)), "
                                 f"[p.count(part, b) for part in {PARTS}]",
                                 "it[0].finish(it[2], it[3]), it[0].finish(it[0].bounds(it[1]), it[3])"),
    "Embedding": ("st.embed([('cat', 'animal'), ('dog', 'animal'), ('oak', 'plant')], 2, epochs=2)", None),
    "Embedding.loaded": ("st.load_embedding(STORED / 'places.tsv')", "it.distance('cat', 'dog')"),
    "kdsl.Verdict": ("st.kdsl.eval('soft(mk, 2, 0.5, 1)', 8, 64, 4)", "it"),
    "bilevel.ConvergenceError": ("st.bilevel.ConvergenceError('diverged')", "str(it)"),
    "causal.Graph": ("st.causal.Graph('x')", "it.stage(must=True, name='y')(lambda x: x + 1) and it(1, ceiling=10).value"),
    "causal.LeftBehind": ("st.causal.LeftBehind()", "isinstance(it, Exception)"),
    "mesh.Agent": ("st.mesh.Agent(np.zeros(2), 1, 'tcp://127.0.0.1:*')", None),
    "transformers.Sampler": ("st.transformers.Sampler(__import__('torch').tensor([[5, 7]]), top_k=1, seed=1)",
                             "it(*map(__import__('torch').tensor, ([[5, 7]], [[0.0, 3.0, 1.0]]))).argmax().item()"),
    "zspace.Topos": ("st.zspace.Topos(max_depth=3)", "it.rewrite(np.float32([[0.5, 1e9]]))"),
    "zspace.WaveEncoder": ("st.zspace.WaveEncoder(temperature=0.5)", "it.encode_fixed('abc', 4)"),
    "zspace.Hypergrad": ("st.zspace.Hypergrad(1, 2)", "it.gradient()"),
    "zspace.FractalScheduler": ("st.zspace.FractalScheduler(2, 1, 2)", "it.push(np.float32([[1, 2]])), it.pop()"),
    "zspace.Canvas": ("st.zspace.Canvas(st.zspace.FractalScheduler(2, 1, 2), 2, 1)", None),
}
NEEDS = {"mesh.Agent": "zmq", "transformers.Sampler": "torch"}


# ---- what the expressions call ---------------------------------------------------------------------------------------

def grid(*shape):
    """A float32 tensor of multiples of 1/8 between -1 and 1."""
    return st.tensor(((np.arange(math.prod(shape)) * 7 % 13 - 6) / 8).astype("f4").reshape(shape))


def filled(module):
    """Replaces the random parameters of a module."""
    with st.no_grad():
        for each in module.parameters():
            each.copy_(grid(*each.shape))
    return module


def without_blocks(resnet):
    """The smallest ResNet has 45 MB of weights, too many to store."""
    resnet.conv1 = st.nn.Conv2d(3, 1, 1)
    resnet.layer1 = resnet.layer2 = resnet.layer3 = resnet.layer4 = st.nn.Sequential()
    return filled(resnet)


def stepped(optimizer):
    for each in optimizer.param_groups[0]["params"]:
        each.grad = each.detach() + 0.125
    optimizer.step()
    return optimizer


def raised(function):
    try:
        function()
    except Exception as error:
        return error
    raise AssertionError("nothing was raised")


def evaluate(expression, release, it=None):
    import spiraltorch.nn.parallel  # noqa: F401

    return eval(expression, {**globals(), "STORED": Samples(release, "stored"), "it": it})


# ---- an object as JSON -----------------------------------------------------------------------------------------------

OPAQUE = "<object>"


def plain(value):
    """Numbers, strings and containers of them; anything else is OPAQUE, which matches every value."""
    if isinstance(value, st.Tensor) and value.is_meta:
        return OPAQUE
    if isinstance(value, st.Tensor | np.ndarray | np.generic):
        return plain(value.tolist())
    if isinstance(value, list | tuple):
        return [plain(each) for each in value]
    if isinstance(value, dict):
        return {key: plain(each) for key, each in value.items() if isinstance(key, str)}
    if isinstance(value, float) and not math.isfinite(value):
        return repr(value)
    return value if value is None or isinstance(value, bool | int | float | str) else OPAQUE


def matches(old, new):
    """Whether two results of plain() agree up to rounding. A dict may have gained keys."""
    if isinstance(old, dict):
        return isinstance(new, dict) and all(key in new and matches(each, new[key]) for key, each in old.items())
    if isinstance(old, list):
        return isinstance(new, list) and len(old) == len(new) and all(map(matches, old, new))
    if isinstance(old, float):
        return isinstance(new, int | float) and math.isclose(old, new, rel_tol=1e-4, abs_tol=1e-5)
    return old == OPAQUE or old == new


def attributes(thing):
    """The public attributes of an object, other than methods, with their values."""
    found = {}
    for name in dir(thing):
        if not name.startswith("_"):
            try:
                with warnings.catch_warnings(action="ignore"):
                    value = getattr(thing, name)
            except (AttributeError, ImportError, IndexError, OSError, RuntimeError, ValueError):  # it does not apply to this object
                continue
            if not inspect.isroutine(value):
                found[name] = value
    return found


def is_assignable(thing, name):
    try:
        setattr(thing, name, getattr(thing, name))
    except (AttributeError, RuntimeError, TypeError, ValueError):
        return False
    return True
