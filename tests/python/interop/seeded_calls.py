# SPDX-License-Identifier: AGPL-3.0-or-later
"""Expressions that draw random numbers. T is the library, F its nn.functional, D its distributions and U its utils.data."""
import importlib

FLOATS = ("float16", "bfloat16", "float32", "float64")

# The same bits as PyTorch's.
EXACT = [
    *(f"T.rand({count}, dtype=T.{kind})" for kind in (*FLOATS, "complex64", "complex128") for count in (3, 5000)),
    *(f"T.empty(70, 9, dtype=T.{kind}).{call}" for kind in (*FLOATS, "int64", "int32", "int16", "int8", "uint8", "bool")
      for call in ("random_()", "random_(2)", "random_(1, None)", "bernoulli_(0.3)")),
    *(f"T.randint({bounds}, (700,))" for bounds in ("7", "-5, 9", "2**28 - 1", "2**28", "2**32", "-2**62, 2**62 + 5")),
    *(f"T.randperm({count})" for count in (0, 1, 2, 1000)),
    "T.rand(0)", "T.rand(())", "T.rand(624)", "T.rand_like(x.t())", "T.rand_like(cube.permute(2, 0, 1)[:, :, ::2])",
    "T.rand_like(x[0].expand(3, -1))", "T.rand_like(x.t(), memory_format=T.contiguous_format)", "T.randint_like(x.t(), 3, 9)",
    "T.randint_like(x.t(), 9)", "T.empty(99, dtype=T.int8).random_(-5, to=None)", "T.empty(99, dtype=T.int64).random_(-5, None)",
    "T.empty(99, dtype=T.int64).random_(-2**63, None)",
    "x.t().uniform_()", "x[:, ::2].uniform_()", "x.t().random_(5)", "T.randint(5, (9,), dtype=T.float32)",
    "T.bernoulli(x.sigmoid())", "T.bernoulli(x.double().sigmoid())", "T.bernoulli(x.sigmoid().t())", "T.bernoulli(x, 0.2)",
    "x.t().bernoulli_(x[:, 0].sigmoid())", "x.bernoulli_(T.tensor(0.5))", "T.empty(99).geometric_(0.2)",
    "T.poisson(x.abs() * 9)", "T.poisson(x.double().exp() * 1000)",
    *(f"T.multinomial(x.exp(){part}, {count}, {replacement})" for part in ("", "[0]", ".double()", ".t()")
      for count in (1, 4) for replacement in (False, True)),
    "T.multinomial(x.relu(), 2)", "T.multinomial(T.arange(3000.0), 500, True)",
    *(f"F.{call} == 0" for call in (
        "dropout(x, 0.3)", "dropout(x.t(), 0.3)", "dropout(x.double(), 0.9)", "dropout(x.bfloat16())", "dropout(x, 1)", "dropout(x, 0)",
        "dropout(x.t(), 0.3, inplace=True)", "dropout1d(cube)", "dropout2d(cube[..., None])", "dropout3d(cube[..., None, None])")),
    "list(U.RandomSampler(range(50)))", "list(U.RandomSampler(range(50), True, 70))", "list(U.RandomSampler(range(9), num_samples=20))",
    "list(U.RandomSampler(range(9), True, 64))", "[batch.item() for batch in U.DataLoader(range(9), shuffle=True)]",
    "(lambda sampler: [*sampler, *sampler])(U.RandomSampler(range(20), generator=T.Generator().manual_seed(3)))",
    "list(U.SubsetRandomSampler(range(5, 40)))", "list(U.WeightedRandomSampler(x[0].exp(), 30))",
    "list(U.WeightedRandomSampler(x[0].exp(), 5, False))", "list(U.DistributedSampler(range(31), 2, 1, seed=4))",
    "U.random_split(range(40), [0.8, 0.2])[1].indices", "T.nn.utils.prune.RandomUnstructured(0.4).prune(x) == 0",
    "T.nn.utils.prune.RandomStructured(0.4, 0).prune(x) == 0",
    *(f"D.{call}.sample({shape})" for shape in ("()", "(7,)") for call in (
        "Bernoulli(logits=x)", "Categorical(logits=x)", "OneHotCategorical(logits=cube)", "Multinomial(9, logits=x)",
        "Geometric(logits=x)", "Poisson(x.exp() * 8)", "Binomial(60, logits=x)", "NegativeBinomial(5, logits=x)")),
]

# The same up to rounding.
CLOSE = [
    *(f"T.randn({count}, dtype=T.{kind})" for kind in (*FLOATS, "complex64", "complex128") for count in (1, 7, 15, 16, 17, 1024, 1031)),
    *(f"T.empty(999, dtype=T.{kind}).{call}" for kind in FLOATS for call in (
        "uniform_(-0.3, 0.4)", "normal_(1, 3)", "exponential_(2)", "log_normal_(0, 0.5)", "cauchy_(1, 2)")),
    "T.cat([T.randn(3), T.rand(2), T.randn(20), T.randn(2)])", "T.randn_like(x)", "T.randn_like(x.t())", "x.t().normal_()",
    "T.randn(70001, dtype=T.float16)", "T.normal(x, 2.0)", "T.normal(1.0, x.abs())", "T.normal(x, x.abs())", "T.normal(1, 2, (40,))",
    "F.dropout(x, 0.3)", "F.alpha_dropout(x, 0.3, True)", "F.feature_alpha_dropout(cube, 0.3, True)", "F.rrelu(x, training=True)",
    "F.gumbel_softmax(x)", "F.fractional_max_pool2d(cube[None], 2, (3, 4))",
    *(f"F.scaled_dot_product_attention({inputs}, dropout_p=0.2, is_causal={is_causal})" for is_causal in (False, True) for inputs in (
        "cube, cube, cube", "cube[:, :2], cube, cube", "*[cube[None].transpose(1, 2)] * 3", "*[cube.bfloat16()] * 3",
        "cube[None], *[cube[None, :2]] * 2, enable_gqa=True")),
    *(f"T.nn.init.{call}" for call in (
        "uniform_(x, -1, 2)", "normal_(x, 1, 2)", "xavier_uniform_(cube)", "xavier_normal_(x)", "kaiming_uniform_(x)",
        "kaiming_normal_(cube)", "orthogonal_(x)", "orthogonal_(x.t().contiguous(), 2)", "sparse_(x, 0.5)", "trunc_normal_(x, std=0.02)",
        "trunc_normal_(x)", "trunc_normal_(x, 0, 1, 1, 2)", "trunc_normal_(x.t())", "trunc_normal_(x.t(), 0, 1, 1, 2)")),
    *(f"weights(T.nn.{call})" for call in (
        "Linear(5, 7)", "Bilinear(3, 4, 5)", "Conv1d(4, 6, 3, groups=2)", "Conv2d(3, 4, 3)", "Conv3d(2, 3, 2)", "ConvTranspose2d(4, 6, 3)",
        "Embedding(9, 5, 0)", "EmbeddingBag(9, 5)", "RNN(3, 4, 2)", "LSTM(3, 4, 2, bidirectional=True, proj_size=2)", "GRU(3, 4)",
        "LSTMCell(3, 4)", "GRUCell(3, 4)", "MultiheadAttention(8, 2)", "MultiheadAttention(8, 2, add_bias_kv=True, kdim=3)",
        "Transformer(8, 2, 2, 2, 16)", "AdaptiveLogSoftmaxWithLoss(8, 9, [3, 6], 2.0)", "utils.spectral_norm(T.nn.Linear(5, 20))",
        "utils.parametrizations.spectral_norm(T.nn.Linear(5, 20))")),
    "T.nn.LazyLinear(4)(x)", "T.nn.LazyConv1d(4, 3)(cube)",
    *(f"T.nn.{layer}(8, 6, 3, dropout=0.3, {option}=True)(cube)[0]" for layer in ("LSTM", "GRU")
      for option in ("batch_first", "bidirectional")),
    *(f"F.dropout(T.nn.utils.rnn.pad_packed_sequence(T.nn.utils.rnn.pack_padded_sequence(cube, {arguments}), True)[0])"
      for arguments in ("[6, 4, 4, 1], True", "[4, 6, 1, 4], True, False")),
    "T.nn.LSTM(8, 6, 2, dropout=0.3)(T.nn.utils.rnn.pack_padded_sequence(cube, [6, 4, 4, 1], True))[0].data",
    *(f"T.nn.{call}" for first in (False, True) for call in (
        f"TransformerEncoderLayer(8, 2, 16, batch_first={first}, norm_first=True)(cube)",
        f"Transformer(8, 2, 2, 2, 16, batch_first={first})(cube, cube * 2)",
        f"Dropout()(T.nn.MultiheadAttention(8, 2, 0.2, batch_first={first})(cube, cube, cube)[0])")),
    *(f"D.{call}.sample((3,))" for call in (
        "Normal(x, 2)", "Uniform(x, 9)", "Exponential(x.exp())", "Cauchy(x, 2)", "Laplace(x.double(), 2)", "Gumbel(x.double(), 2)",
        "Gamma(x.exp(), 2)", "Chi2(x.exp())", "Beta(x.exp(), 2)", "Dirichlet(x.exp())", "StudentT(x.exp() + 1)", "LogNormal(x, 1)",
        "HalfNormal(x.exp())", "HalfCauchy(x.exp())", "MultivariateNormal(x, T.eye(20) + 1)", "RelaxedBernoulli(T.tensor(0.5), logits=x)",
        "LowRankMultivariateNormal(x[0], x.t(), x[1].exp())", "RelaxedOneHotCategorical(T.tensor(0.5), logits=x)",
        "MixtureSameFamily(D.Categorical(logits=x), D.Normal(x, 1))")),
]


def evaluate(library, text, seed):
    """Return the value of an expression as a tensor, and the generator's state after it."""
    for name in "nn.utils.prune", "utils.data", "distributions":
        importlib.import_module(f"{library.__name__}.{name}")
    values = library.tensor([(i * 7919 % 401 - 200.5) / 100 for i in range(312)])
    names = {"T": library, "F": library.nn.functional, "D": library.distributions, "U": library.utils.data,
             "x": values[:120].clone().reshape(6, 20), "cube": values[120:].clone().reshape(4, 6, 8),
             "weights": lambda module: library.cat([each.flatten() for each in module.state_dict().values()])}
    library.manual_seed(seed)
    return library.as_tensor(eval(text, names)).detach(), library.get_rng_state()
