# SPDX-License-Identifier: AGPL-3.0-or-later
"""The layers, options and nn.utils that PyTorch's module database (tests/opinfo) leaves out, compared with PyTorch."""
import copy
import pickle

import numpy
import pytest

import spiraltorch as st
from spiraltorch import nn

torch = pytest.importorskip("torch")
pytest.importorskip("torch.nn.utils.prune")

pytestmark = pytest.mark.filterwarnings("ignore:.*(deprecated|nested_tensor|Lazy modules)")


def numbers(*shape):
    return numpy.random.default_rng(sum(shape)).standard_normal(shape).astype("float32")


def tensors_in(result):
    return [x for part in result for x in tensors_in(part)] if isinstance(result, (tuple, list)) else [] if result is None else [result]


def compare(make, *arrays, call=lambda library, layer, *inputs: layer(*inputs)):
    """Build a layer with both libraries, give it one state, and compare the results, the gradients and the state afterward."""
    torch.manual_seed(0)
    theirs, ours, found = make(torch.nn), make(nn), []
    assert list(ours.state_dict()) == list(theirs.state_dict())
    ours.load_state_dict({name: x.numpy().copy() for name, x in theirs.state_dict().items()})
    for library, layer in (torch, theirs), (st, ours):
        inputs = [library.tensor(array, requires_grad=array.dtype.kind == "f") for array in arrays]
        results = tensors_in(call(library, layer, *inputs))
        sum((x * library.tensor(numbers(*x.shape))).sum() for x in results if x.requires_grad).backward()
        gradients = [x.grad for x in (*inputs, *layer.parameters()) if x.requires_grad]
        found.append([x.detach().numpy() for x in (*results, *gradients, *layer.state_dict().values())])
    for expected, actual in zip(*found, strict=True):
        assert actual.shape == expected.shape
        numpy.testing.assert_allclose(actual, expected, rtol=1e-4, atol=2e-5)
    assert repr(ours)


IMAGES, ROWS, LABELS = numbers(2, 4, 6, 4), numbers(5, 6), numpy.array([0, 5, 2, 3, 1])


@pytest.mark.parametrize("source", [
    "Upsample(scale_factor=2, mode='bilinear')", "UpsamplingNearest2d((5, 7))", "UpsamplingBilinear2d(scale_factor=1.5)",
    "PixelUnshuffle(2)", "Unflatten(1, (2, 2))", "Unfold(2, 1, 1, 2)", "Hardsigmoid()", "RReLU().eval()", "AlphaDropout().eval()",
    "Dropout3d().eval()", "FeatureAlphaDropout().eval()", "Conv2d(4, 2, (3, 2), padding='same', padding_mode='reflect')",
    "LPPool2d(2, 2)", "LazyBatchNorm2d()", "LazyInstanceNorm2d()",
])
def test_layers_of_images(source):
    def make(namespace):
        layer = eval(source, dict(vars(namespace)))
        layer((torch if namespace is torch.nn else st).tensor(IMAGES))
        return layer

    compare(make, IMAGES)


@pytest.mark.parametrize("source, arrays", [
    ("CosineSimilarity()", (ROWS, ROWS**2)), ("PairwiseDistance(1.5, keepdim=True)", (ROWS, ROWS**2)),
    ("TripletMarginLoss(swap=True)", (ROWS, ROWS**2, -ROWS)), ("TripletMarginWithDistanceLoss(margin=2.0)", (ROWS, ROWS**2, -ROWS)),
    ("MSELoss(False)", (ROWS, ROWS**2)), ("CrossEntropyLoss(reduce=False)", (ROWS, LABELS)), ("Fold((3, 4), 2)", (numbers(1, 8, 6),)),
    ("EmbeddingBag(6, 3, mode='max', padding_idx=2)", (LABELS, numpy.array([0, 3]))),
    ("AdaptiveLogSoftmaxWithLoss(6, 7, [2, 3, 5], 1.5, True)", (ROWS, LABELS)),
])
def test_layers_of_several_inputs(source, arrays):
    compare(lambda namespace: eval(source, dict(vars(namespace))), *arrays)


def test_sync_batch_norm_in_one_process():
    model, x = nn.Sequential(nn.BatchNorm2d(4)), st.tensor(IMAGES)
    weight, expected = model[0].weight, model(x)
    converted = nn.SyncBatchNorm.convert_sync_batchnorm(model)
    assert type(converted[0]) is nn.SyncBatchNorm and converted[0].weight is weight and converted(x).equal(expected)


def test_all_probabilities_of_the_adaptive_softmax():
    compare(lambda namespace: namespace.AdaptiveLogSoftmaxWithLoss(6, 7, [2, 4], 2), ROWS,
            call=lambda _, layer, x: (layer.log_prob(x), layer.predict(x)))


def test_unpooling_and_transposed_convolution_to_a_given_size():
    def call(library, layer, x):
        return layer(library.nn.MaxUnpool2d(2)(*library.nn.MaxPool2d(2, return_indices=True)(x), x.shape), output_size=(14, 9))

    compare(lambda namespace: namespace.ConvTranspose2d(4, 1, 3, 2), IMAGES, call=call)
    with pytest.raises(ValueError, match="output_size"):
        nn.ConvTranspose1d(1, 1, 3, 2)(st.ones(1, 2), output_size=[7])


@pytest.mark.parametrize("mode", ["reflect", "replicate", "circular"])
def test_padding_of_large_tensors(mode):
    compare(lambda namespace: namespace.Identity(), numbers(2, 30, 40, 30),
            call=lambda library, _, x: library.nn.functional.pad(x.transpose(2, 3), (3, 0, 2, 4), mode))
    x = st.ones(2, 1 << 15, requires_grad=True)
    gradient, = st.autograd.grad(nn.functional.pad(x, (1, 0), mode).square().sum(), x, create_graph=True)
    assert st.autograd.grad(gradient.sum(), x)[0].equal(gradient)


@pytest.mark.parametrize("kind, options", [("LSTM", {}), ("LSTM", {"proj_size": 2}), ("GRU", {}), ("RNN", {"nonlinearity": "relu"})])
def test_packed_sequences(kind, options):
    def call(library, layer, x, hidden):
        rnn = library.nn.utils.rnn
        state = (hidden[..., :layer.proj_size or 3], hidden * 2) if kind == "LSTM" else hidden
        packed, last = layer(rnn.pack_padded_sequence(x, [2, 5, 1, 3], batch_first=True, enforce_sorted=False), state)
        return packed, last, rnn.pad_packed_sequence(packed, True, -1.0, total_length=7)

    compare(lambda namespace: getattr(namespace, kind)(2, 3, 2, bidirectional=True, **options), numbers(4, 6, 2), numbers(4, 4, 3),
            call=call)


def test_lists_of_sequences():
    rnn, sequences = nn.utils.rnn, [st.tensor([1]), st.tensor([2, 3])]
    assert rnn.pad_sequence(sequences, padding_value=9).tolist() == [[1, 2], [9, 3]]
    assert rnn.pad_sequence(sequences, True, padding_side="left").tolist() == [[0, 1], [2, 3]]
    assert [x.tolist() for x in rnn.unpack_sequence(rnn.pack_sequence(sequences, False).double())] == [[1], [2, 3]]
    for lengths in [1, 2], [2, 0], [3, 1], [2]:
        with pytest.raises(ValueError, match="lengths"):
            rnn.pack_padded_sequence(st.ones(2, 2), lengths)


def test_a_transformer_with_masks():
    def call(library, model, source, target):
        is_padding = library.tensor([[False] * 4, [False, False, True, True]])
        return model(source, target, tgt_mask=model.generate_square_subsequent_mask(3), src_key_padding_mask=is_padding,
                     memory_key_padding_mask=is_padding)

    compare(lambda namespace: namespace.Transformer(8, 2, 2, 2, 6, 0.0, "gelu", batch_first=True), numbers(2, 4, 8), numbers(2, 3, 8),
            call=call)


# ---- nn.utils -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("source", [
    "utils.weight_norm(Linear(6, 3))", "utils.weight_norm(Conv1d(5, 3, 2), dim=None)", "utils.weight_norm(Conv1d(5, 3, 2), dim=2)",
    "utils.spectral_norm(Linear(6, 3))", "utils.spectral_norm(ConvTranspose1d(5, 3, 2), n_power_iterations=2)",
    "utils.spectral_norm(Linear(6, 3)).eval()", "utils.parametrizations.spectral_norm(Conv1d(5, 3, 2))",
    "utils.parametrizations.orthogonal(Linear(6, 6))", "utils.parametrizations.orthogonal(Linear(6, 3))",
    "utils.parametrizations.orthogonal(Linear(6, 8), orthogonal_map='cayley')",
    "utils.prune.l1_unstructured(Linear(6, 3), 'weight', 0.5)",
])
def test_derived_weights(source):
    compare(lambda namespace: eval(source, dict(vars(namespace))), ROWS, call=lambda _, layer, x: layer(x) - layer(x * x))


@pytest.mark.parametrize("add, remove", [
    (nn.utils.weight_norm, nn.utils.remove_weight_norm), (nn.utils.spectral_norm, nn.utils.remove_spectral_norm),
    (lambda layer: nn.utils.prune.random_structured(layer, "weight", 1, 0), lambda layer: nn.utils.prune.remove(layer, "weight")),
    *((add, lambda layer: nn.utils.parametrize.remove_parametrizations(layer, "weight"))
      for add in (nn.utils.parametrizations.weight_norm, nn.utils.parametrizations.spectral_norm, nn.utils.parametrizations.orthogonal)),
])
def test_removal_keeps_the_result(add, remove):
    layer, x = add(nn.Linear(6, 3)).eval(), st.tensor(ROWS)
    expected = layer(x)
    assert st.allclose(remove(layer)(x), expected) and type(layer) is nn.Linear and sorted(layer.state_dict()) == ["bias", "weight"]
    with pytest.raises(ValueError, match="weight"):
        remove(layer)


class Doubled(nn.Module):
    calls = 0

    def forward(self, x):
        self.calls += 1
        return x * 2

    def right_inverse(self, x):
        return x / 2


def test_parametrizations_chain_and_invert():
    parametrize, layer = nn.utils.parametrize, nn.Linear(2, 2)
    stored, before = layer.weight, layer.weight.detach()
    parametrize.register_parametrization(layer, "weight", counter := Doubled())
    assert layer.weight.equal(before) and layer.parametrizations.weight.original is stored
    parametrize.register_parametrization(layer, "weight", Doubled())
    layer.weight, counter.calls = st.ones(2, 2), 0
    with parametrize.cached():
        assert layer.weight is layer.weight and counter.calls == 1 and stored.tolist() == [[0.25] * 2] * 2
    for other in copy.deepcopy(layer), pickle.loads(pickle.dumps(layer)):
        assert parametrize.remove_parametrizations(other, "weight", False).weight.equal(stored) and layer.weight.sum().item() == 4
    with pytest.raises(ValueError, match="unsafe"):
        parametrize.register_parametrization(layer, "bias", nn.Unflatten(0, (1, 2)))
    assert not parametrize.is_parametrized(layer, "bias")


def test_both_weight_norms_share_states():
    old, new = nn.utils.weight_norm(nn.Linear(6, 3)), nn.utils.parametrizations.weight_norm(nn.Linear(6, 3))
    new.load_state_dict(old.state_dict())
    assert new(st.tensor(ROWS)).equal(old(st.tensor(ROWS)))


def test_orthogonal_keeps_an_orthogonal_weight():
    layer = nn.Linear(3, 5)
    before = nn.init.orthogonal_(layer.weight).detach()
    assert st.allclose(nn.utils.parametrizations.orthogonal(layer).weight, before, atol=1e-5)


def test_repeated_and_global_pruning():
    def call(library, model, x):
        prune = library.nn.utils.prune
        prune.l1_unstructured(model[0], "weight", 0.25)
        prune.ln_structured(model[0], "weight", 2, 2, 1)
        prune.ln_structured(model[0], "weight", 0.25, 1, 1)
        prune.global_unstructured([(model[0], "weight"), (model[1], "weight")], prune.L1Unstructured, amount=0.3)
        assert prune.is_pruned(model)
        return model(x)

    compare(lambda namespace: namespace.Sequential(namespace.Linear(6, 5), namespace.Linear(5, 3)), ROWS, call=call)
    with pytest.raises(ValueError, match="amount"):
        nn.utils.prune.l1_unstructured(nn.Linear(2, 2), "bias", 3)


def test_vectors_and_clipping():
    layer = nn.utils.skip_init(nn.Linear, 2, 1)
    nn.utils.vector_to_parameters(st.tensor([3.0, 0.0, -4.0]), layer.parameters())
    (nn.utils.parameters_to_vector(layer.parameters()).square().sum() / 2).backward()
    assert nn.utils.get_total_norm([x.grad for x in layer.parameters()]).item() == 5
    nn.utils.clip_grad_value_(layer.parameters(), 3.5)
    assert (layer.weight.grad.tolist(), layer.bias.grad.tolist()) == ([[3, 0]], [-3.5])
    with pytest.raises(ValueError, match="vec: has 2 elements"):
        nn.utils.vector_to_parameters(st.ones(2), layer.parameters())


@pytest.mark.parametrize("kind", [nn.Conv2d, nn.ConvTranspose2d])
def test_a_batch_norm_folds_into_a_convolution(kind):
    model, x = nn.Sequential(kind(4, 6, 2, groups=2), nn.BatchNorm2d(6)), st.tensor(IMAGES)
    nn.init.normal_(model[1].weight)
    model(x)
    assert st.allclose(nn.utils.fuse_conv_bn_eval(*model.eval(), kind is nn.ConvTranspose2d)(x), model(x), atol=1e-5)


def test_gradients_of_a_convolution():
    def call(library, layer, x, gradient):
        options = layer.stride, layer.padding, layer.dilation, layer.groups
        return (library.nn.grad.conv2d_input(x.shape, layer.weight, gradient, *options),
                library.nn.grad.conv2d_weight(x, layer.weight.shape, gradient, *options))

    compare(lambda namespace: namespace.Conv2d(4, 2, 3, 2, 1, groups=2, bias=False), IMAGES, numbers(2, 2, 3, 2), call=call)


def test_weighted_errors():
    x, target, weight = st.tensor([2.0, -4.0]), st.zeros(2), st.tensor([3.0, 1.0])
    assert nn.functional.mse_loss(x, target, weight=weight).item() == 7
    assert nn.functional.l1_loss(x, target, reduction="none", weight=weight).tolist() == [6, 4]


def test_initializers():
    st.manual_seed(0)
    for a, b, mean, deviation in (-1, 1, 0, 0.5396), (9, 20, 9.1085, 0.1073):
        x = nn.init.trunc_normal_(st.empty(20000), a=a, b=b)
        assert a <= x.min().item() <= x.max().item() <= b
        assert (x.mean().item(), x.std().item()) == pytest.approx((mean, deviation), abs=0.02)
    assert nn.init.dirac_(st.empty(6, 2, 3, 2), 2).tolist() == torch.nn.init.dirac_(torch.empty(6, 2, 3, 2), 2).tolist()
    assert nn.init.eye_(st.empty(1, 2)).tolist() == [[1, 0]] and (nn.init.sparse_(st.empty(10, 3), 0.25) == 0).sum(0).tolist() == [3] * 3
