# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the public classes that version 0.3.0 added, in the format of samples.py. Only record.py reads them."""
from samples import DATA, IMAGE, LABELS, LAYER, SEQUENCE, STEP, TARGETS

TWO_ROWS = "it(grid(2, 4), grid(2, 4) ** 2)"
THREE_ROWS = "it(grid(2, 4), grid(2, 4) ** 2, grid(2, 4).abs())"
SIGNS = "it(grid(2, 4), grid(2, 4).cos(), st.tensor([1, -1]))"
LAYERS = {
    LAYER: """AlphaDropout(0.25).eval(); CELU(0.5); ELU(0.5); GLU(); GRUCell(4, 2); Hardshrink(); Hardsigmoid(); Hardswish();
        Hardtanh(-0.5, 0.5); LogSigmoid(); Mish(); PReLU(4); RNNCell(4, 2); RReLU().eval(); ReLU6(); SELU(); Softmin(1); Softplus(2);
        Softshrink(); Softsign(); SyncBatchNorm(4).eval(); Tanhshrink(); Threshold(0.1, 2); Unflatten(1, (2, 2))""",
    SEQUENCE: """Fold((2, 3), (1, 2)); GroupNorm(1, 2); LocalResponseNorm(2); TransformerEncoderLayer(4, 2, 4).eval();
        TransformerEncoder(st.nn.TransformerEncoderLayer(4, 2, 4), 1, enable_nested_tensor=False).eval()""",
    IMAGE: """ChannelShuffle(2); FeatureAlphaDropout(0.25).eval(); PixelUnshuffle(2); Softmax2d(); Unfold(3); Upsample(3, mode='bicubic');
        UpsamplingBilinear2d(3); UpsamplingNearest2d(3)""",
    TARGETS: "HuberLoss(delta=0.25); KLDivLoss(reduction='sum'); MultiLabelSoftMarginLoss(); PoissonNLLLoss(); SoftMarginLoss()",
    LABELS: "AdaptiveLogSoftmaxWithLoss(4, 4, [2], 2.0); LinearCrossEntropyLoss(4, 4); MultiMarginLoss(2)",
    TWO_ROWS: "Bilinear(4, 4, 1); CosineSimilarity(); PairwiseDistance(1)",
    THREE_ROWS: "GaussianNLLLoss(eps=0.1); TripletMarginLoss(0.5); TripletMarginWithDistanceLoss(margin=0.5)",
    SIGNS: "CosineEmbeddingLoss(0.1)",
    "it(grid(2), grid(2) ** 2, st.tensor([1, -1]))": "MarginRankingLoss(0.1)",
    "it(grid(2), st.tensor([1, -1]))": "HingeEmbeddingLoss(0.5)",
    "it(grid(1, 3), st.tensor([[2, -1, 0]]))": "MultiLabelMarginLoss()",
    "it(grid(3, 1, 4).log_softmax(2), st.tensor([[1, 2]]), [3], [2])": "CTCLoss()",
    "it(st.tensor([[1, 3]]))": "EmbeddingBag(4, 2, mode='max')",
    "it(grid(2, 1, 4), grid(3, 1, 4))": """Transformer(4, 2, 1, 1, 4, batch_first=False).eval(); TransformerDecoderLayer(4, 2, 4).eval();
        TransformerDecoder(st.nn.TransformerDecoderLayer(4, 2, 4), 1).eval()""",
    "list(it.parameters())": "ParameterDict({'a': st.nn.Parameter(grid(2))}); ParameterList([st.nn.Parameter(grid(2))])",
    "it(grid(2, 4)).shape": "LazyLinear(2)",
    "it(grid(1, 1, 4, 4)).shape": "FractionalMaxPool2d(2, 2)",
    "it(grid(1, 1, 4, 4, 4)).shape": "FractionalMaxPool3d(2, 2)",
}
for axes in (1, 2, 3):
    signal, point = f"grid(1, 2{', 2' * axes})", f"1, 1{', 1' * axes}"
    LAYERS[f"it({signal})"] = """AdaptiveAvgPool#d(1); AdaptiveMaxPool#d(1); AvgPool#d(2); BatchNorm#d(2); CircularPad#d(1);
        ConstantPad#d(1, 2); Conv#d(2, 1, 2); ConvTranspose#d(2, 1, 2); Dropout#d(0.25).eval(); InstanceNorm#d(2, affine=True);
        LPPool#d(2, 2); MaxPool#d(2); ReflectionPad#d(1); ReplicationPad#d(1); ZeroPad#d(1)""".replace("#", str(axes))
    LAYERS[f"it({signal}).shape"] = """LazyBatchNorm#d(); LazyConv#d(1, 2); LazyConvTranspose#d(1, 2);
        LazyInstanceNorm#d()""".replace("#", str(axes))
    LAYERS[f"it(grid({point}), st.ones({point}).long())"] = f"MaxUnpool{axes}d(2)"

NORMAL = "st.distributions.Normal(grid(2), 2)"
DISTRIBUTIONS = {
    "it.log_prob(st.tensor(0.25))": f"""Beta(2, 3); Cauchy(1, 2); Chi2(3); Exponential(2); Gamma(2, 3); Gumbel(1, 2); HalfCauchy(2);
        HalfNormal(2); Laplace(1, 2); LogNormal(1, 2); Normal(1, 2); RelaxedBernoulli(st.tensor(0.5), 0.25); StudentT(5); Uniform(0, 2);
        VonMises(1, 2); MixtureSameFamily(st.distributions.Categorical(logits=grid(2)), {NORMAL});
        TransformedDistribution({NORMAL}, st.distributions.ExpTransform())""",
    "it.log_prob(st.tensor(1.0))": "Bernoulli(0.25); Binomial(3, 0.25); Geometric(0.25); NegativeBinomial(3, 0.25); Poisson(2)",
    "it.log_prob(st.tensor([0.25, 0.75]))": f"""Dirichlet(grid(2) + 2); Independent({NORMAL}, 1);
        MultivariateNormal(grid(2), st.eye(2) * 2); LowRankMultivariateNormal(grid(2), grid(2, 1), st.ones(2));
        RelaxedOneHotCategorical(st.tensor(0.5), logits=grid(2))""",
    "it.log_prob(st.tensor([0.0, 1]))": """Multinomial(1, logits=grid(2)); OneHotCategorical(logits=grid(2));
        OneHotCategoricalStraightThrough(logits=grid(2))""",
    "it(grid(2, 2).abs())": """AbsTransform(); AffineTransform(1, 2); ComposeTransform([st.distributions.ExpTransform()]); ExpTransform();
        IndependentTransform(st.distributions.ExpTransform(), 1); LowerCholeskyTransform(); PowerTransform(2); SigmoidTransform();
        SoftmaxTransform(); SoftplusTransform(); StickBreakingTransform(); TanhTransform()""",
}
CONSTRAINTS = """greater_than(0); greater_than_eq(0); half_open_interval(0, 1); independent(st.distributions.constraints.positive, 1);
    integer_interval(0, 1); interval(0, 1); less_than(0); multinomial(2)"""
SGD = "(o := st.optim.SGD([st.nn.Parameter(grid(2))], 0.1, 0.9))"
DECAY = "st.optim.lr_scheduler.ExponentialLR(o, 0.5)"
SCHEDULERS = f"""ConstantLR(o); CosineAnnealingLR(o, 4); CosineAnnealingWarmRestarts(o, 4); CyclicLR(o, 0.1, 0.5, 2); ExponentialLR(o, 0.5);
    LambdaLR(o, abs); LinearLR(o); MultiStepLR(o, [1]); MultiplicativeLR(o, abs); OneCycleLR(o, 0.5, 10); PolynomialLR(o);
    ChainedScheduler([{DECAY}]); SequentialLR(o, [{DECAY}, {DECAY}], [1])"""
SCHEDULED = "it.optimizer.step(), it.step(), it.get_last_lr()"
SEEDED = "generator=st.Generator().manual_seed(7)"
DATASETS = f"""BatchSampler(range(3), 2, False); ConcatDataset([[5], [6]]); DistributedSampler([5, 6, 7], 2, 1, False);
    StackDataset([5], [6]); Subset({DATA}, [3, 1]); SubsetRandomSampler([5, 6, 7], {SEEDED}); WeightedRandomSampler([1, 3], 4, {SEEDED})"""
SIZES = "hidden_size=4, num_attention_heads=2, num_hidden_layers=1, intermediate_size=4, vocab_size=8, max_position_embeddings=8"
MODELS = f"""Llama(dict({SIZES})); MPNet(dict({SIZES})); Roberta(dict({SIZES}));
    DistilBert(dict(dim=4, n_heads=2, n_layers=1, hidden_dim=4, vocab_size=8, max_position_embeddings=4))"""
TYPES = "ByteTensor, CharTensor, ShortTensor, IntTensor, HalfTensor".split(", ")


def family(module, calls, use, form="{}"):
    """Samples for calls of a module's classes, separated by semicolons. form wraps each call."""
    return {f"{module}.{call.partition('(')[0]}": (form.format(f"st.{module}.{call}"), use) for call in map(str.strip, calls.split(";"))}


SAMPLES = {
    **{name: sample for use, calls in LAYERS.items()
       for name, sample in family("nn", calls, use, "{}" if "Lazy" in calls else "filled({})").items()},
    **{name: sample for use, calls in DISTRIBUTIONS.items() for name, sample in family("distributions", calls, use).items()},
    **family("distributions.constraints", CONSTRAINTS, "it.check(grid(2, 2))"),
    **family("optim", ";".join(f"{name}([st.nn.Parameter(grid(2, 2) / 2)], lr=0.1)" for name in
                               "ASGD Adafactor Adagrad Adamax Muon NAdam RAdam RMSprop Rprop".split()), STEP, "stepped({})"),
    **family("optim.lr_scheduler", SCHEDULERS, SCHEDULED, SGD + " and {}"),
    **family("optim.lr_scheduler", "ReduceLROnPlateau(o, patience=0)", "it.step(1), it.step(2), it.get_last_lr()", SGD + " and {}"),
    **family("optim.swa_utils", "SWALR(o, 0.5)", SCHEDULED, SGD + " and {}"),
    **family("optim.swa_utils", "AveragedModel(filled(st.nn.Linear(4, 2)))", LAYER),
    **family("utils.data", DATASETS, "list(it)"),
    **family("models", MODELS, "it(st.tensor([[3, 5, 2]]))", "filled({}).eval()"),
    **family("nn.utils.prune", "CustomFromMask(st.tensor([[1, 0], [0, 1]])); Identity(); L1Unstructured(1); LnStructured(1, 2, 0); "
             "RandomStructured(1, 0); RandomUnstructured(1)", "it.compute_mask(grid(2, 2), st.ones(2, 2)).sum()"),
    **{name: (f"st.{name}('text')", "str(it)") for name in ("cuda.OutOfMemoryError", "linalg.LinAlgError")},
    "narrow_tensors": (", ".join(f"st.{name}([1, 2])" for name in TYPES), "[(str(each.dtype), each) for each in it]"),
    "Tensor.bfloat16": ("grid(2, 2).bfloat16()", "str(it.dtype), it.float()"),
    "Tensor.complex64": ("st.complex(grid(2), grid(2) ** 2)", "it.real, it.imag"),
    "Tensor.meta": ("st.empty(2, 3, device='meta')", "it.shape, it.is_meta"),
    "sparse.SparseTensor": ("st.sparse_coo_tensor([[0, 1], [1, 0]], [2.0, 3], (2, 2))", "it.to_dense()"),
    "UntypedStorage": ("grid(2).untyped_storage()", "it.nbytes()"),
    "TypedStorage": ("grid(2).storage()", "len(it)"),
    "finfo": ("st.finfo(st.float16)", "it.eps"),
    "iinfo": ("st.iinfo(st.int8)", "it.max"),
    "layout": ("st.strided", "it is st.strided"),
    "memory_format": ("st.channels_last", "it is st.channels_last"),
    "IndexFilter": ("st.Index(grid(3, 4).numpy()).filter([0, 2])", None),
    "accelerator.allow_fallback": ("st.accelerator.allow_fallback(True)", None),
    "autograd.Function": ("st.autograd.Function()", None),
    "causal.Plan": ("st.causal.replay((STORED / 'causal.record').read_bytes())[-1]", "it.order"),
    "distributed.ReduceOp": ("st.distributed.ReduceOp.MAX", "it is st.distributed.ReduceOp.MAX"),
    "nn.Buffer": ("st.nn.Buffer(grid(2)),", "it[0] * 2"),
    "nn.LinearCrossEntropyOptions": ("st.nn.LinearCrossEntropyOptions()", None),
    "nn.UninitializedBuffer": ("st.nn.UninitializedBuffer()", None),
    "nn.UninitializedParameter": ("st.nn.UninitializedParameter()", None),
    "nn.utils.parametrize.ParametrizationList": ("st.nn.utils.parametrize.register_parametrization(filled(st.nn.Linear(4, 2)), 'bias', "
                                                 "st.nn.Tanh()).parametrizations.bias", "it()"),
    "optim.LBFGS": ("st.optim.LBFGS([st.nn.Parameter(grid(2))], history_size=3)", "it.param_groups[0]['history_size']"),
    "utils.data.ChainDataset": ("st.utils.data.ChainDataset([])", "list(it)"),
    "utils.hooks.RemovableHandle": ("st.nn.Tanh().register_forward_hook(print)", None),
}
