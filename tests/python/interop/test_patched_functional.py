# SPDX-License-Identifier: AGPL-3.0-or-later
"""Layers look up nn.functional at each call, as PyTorch's do, so that a patch of it reaches them."""
import dis
import inspect

import pytest

st = pytest.importorskip("spiraltorch")
pytest.importorskip("numpy")

IMAGE, SEQUENCE = "t.randn(2, 4, 4, 4)", "t.randn(3, 2, 4)"
CLASSES = "t.randn(2, 4), t.tensor([1, 3])"
PAIR = "t.rand(2, 4), t.rand(2, 4)"
# A layer, its inputs, and the functions that it calls.
CALLS = [
    ("Linear(4, 2)", IMAGE, "linear"), ("LazyLinear(2)", IMAGE, "linear"), ("Bilinear(4, 4, 2)", PAIR, "bilinear"),
    ("Embedding(4, 2)", "t.tensor([1])", "embedding"), ("EmbeddingBag(4, 2)", "t.tensor([[1]])", "embedding_bag"),
    *((f"{name}{dims}d({sizes})", f"t.randn(2, {'4, ' * (dims + 1)})", function.format(dims)) for dims in (1, 2, 3)
      for name, sizes, function in [("Conv", "4, 2, 1", "conv{}d"), ("Conv", "4, 2, 3, padding=1, padding_mode='reflect'", "pad conv{}d"),
                                    ("ConvTranspose", "4, 2, 1", "conv_transpose{}d"), ("BatchNorm", "4", "batch_norm"),
                                    ("InstanceNorm", "4", "instance_norm"), ("ZeroPad", "1", "pad"), ("AvgPool", "2", "avg_pool{}d"),
                                    ("Dropout", "", "dropout{}d")]),
    ("LayerNorm(4)", IMAGE, "layer_norm"), ("RMSNorm(4)", IMAGE, "rms_norm"), ("GroupNorm(2, 4)", IMAGE, "group_norm"),
    ("LocalResponseNorm(2)", IMAGE, "local_response_norm"), ("Dropout()", IMAGE, "dropout"), ("Softmax2d()", IMAGE, "softmax"),
    ("ReLU()", IMAGE, "relu"), ("LeakyReLU()", IMAGE, "leaky_relu"), ("GELU()", IMAGE, "gelu"), ("SiLU()", IMAGE, "silu"),
    ("Upsample(2)", IMAGE, "interpolate"), ("Sequential(t.nn.ReLU(), t.nn.MaxPool2d(2))", IMAGE, "relu max_pool2d"),
    ("NLLLoss()", CLASSES, "nll_loss"), ("CrossEntropyLoss()", CLASSES, "cross_entropy"), ("MSELoss()", PAIR, "mse_loss"),
    ("L1Loss()", PAIR, "l1_loss"), ("SmoothL1Loss()", PAIR, "smooth_l1_loss"), ("BCELoss()", PAIR, "binary_cross_entropy"),
    ("BCEWithLogitsLoss()", PAIR, "binary_cross_entropy_with_logits"), ("LinearCrossEntropyLoss(4, 4)", CLASSES, "linear_cross_entropy"),
    ("AdaptiveLogSoftmaxWithLoss(4, 4, [2])", CLASSES, "linear log_softmax"),
    ("MultiheadAttention(4, 2, 0.5)", f"{SEQUENCE}, " * 3 + "need_weights=True", "multi_head_attention_forward linear softmax dropout"),
    ("TransformerEncoderLayer(4, 2, 8, activation='gelu')", SEQUENCE, "linear scaled_dot_product_attention layer_norm gelu"),
]


def spy(monkeypatch, library, names):
    """Patch these functions, and return the list that gets the name of each one that is called."""
    def patched(name, original):
        return lambda *arguments, **keywords: calls.append(name) or original(*arguments, **keywords)

    calls = []
    for name in names:
        monkeypatch.setattr(library.nn.functional, name, patched(name, getattr(library.nn.functional, name)))
    return calls


@pytest.fixture(params=["spiraltorch", "torch"])
def library(request):
    """PyTorch runs too, to show that the expectations are its behavior."""
    return pytest.importorskip(request.param, minversion="2.16" if request.param == "torch" else None)


@pytest.mark.parametrize(("layer", "inputs", "functions"), CALLS, ids=[layer for layer, _, _ in CALLS])
def test_a_patch_reaches_the_layer(library, layer, inputs, functions, monkeypatch):
    for names in functions.split(), *([name] for name in functions.split()):
        with monkeypatch.context() as patches:
            calls = spy(patches, library, names)
            eval(f"t.nn.{layer}({inputs})", {"t": library})
        assert list(dict.fromkeys(calls)) == names


def test_patched_attention_gives_the_same_result(monkeypatch):
    layer, x = st.nn.MultiheadAttention(4, 2, batch_first=True), st.randn(2, 3, 4)
    padding = st.tensor([[False, False, True], [False] * 3])
    options = [{"need_weights": True, "key_padding_mask": padding}, {"need_weights": False, "is_causal": True}]
    expected = [layer(x, x, x, **each)[0] for each in options]
    spy(monkeypatch, st, ["linear"])
    st.testing.assert_close([layer(x, x, x, **each)[0] for each in options], expected)


def test_no_layer_binds_a_function_at_import():
    layers = {layer for each in vars(st.nn).values() if inspect.isclass(each) for layer in each.__mro__ if issubclass(layer, st.nn.Module)}
    functions = {id(getattr(st.nn.functional, name)) for name in st.nn.functional.__all__}
    forwards = [inspect.unwrap(layer.forward) for layer in layers if "forward" in vars(layer)]
    bound = {(each.__qualname__, name) for each in forwards for instruction in dis.get_instructions(each)
             if instruction.opname == "LOAD_GLOBAL" and id(each.__globals__.get(name := instruction.argval)) in functions}
    assert len(forwards) > 80 and bound == set()
