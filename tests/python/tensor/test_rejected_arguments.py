# SPDX-License-Identifier: AGPL-3.0-or-later
"""Where PyTorch raises and an answer would be wrong or a guess, the call raises. Its valid neighbors keep their results."""
import pytest

np = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
import spiraltorch.nn.functional as F  # noqa: E402
from spiraltorch.nn.utils import prune  # noqa: E402

pytestmark = pytest.mark.filterwarnings("error")
AT = st.tensor([0, 1])
MASK = st.tensor([True, True])


# ---- attention masks ----------------------------------------------------------------------------------------------------


def tokens():
    return st.arange(8.0).reshape(1, 4, 2).cos()


@pytest.mark.parametrize("container", [st.tensor, np.array])
@pytest.mark.parametrize("dtype", ["uint8", "int32", "int64"])
def test_an_integer_mask_is_refused(dtype, container):
    x, mask = tokens(), container([[1, 1, 0, 0]], dtype=dtype)
    with pytest.raises(TypeError, match=r"^attn_mask: .*mask.bool\(\).* True for the keys to attend to"):
        F.scaled_dot_product_attention(x, x, x, attn_mask=mask)


@pytest.mark.parametrize("container", [st.tensor, np.array])
@pytest.mark.parametrize("options", [{}, {"add_zero_attn": True}])
@pytest.mark.parametrize("need_weights", [False, True])
@pytest.mark.parametrize(("name", "rows"), [("key_padding_mask", 1), ("attn_mask", 4)])
def test_multi_head_attention_names_the_integer_mask(name, rows, need_weights, options, container):
    x, layer = tokens(), st.nn.MultiheadAttention(2, 1, batch_first=True, **options)
    mask = np.tile([0, 0, 1, 1], (rows, 1))

    def attended(mask):
        return layer(x, x, x, need_weights=need_weights, **{name: mask})[0]

    with pytest.raises(TypeError, match=f"^{name}: .* True for the keys to ignore"):
        attended(container(mask))
    assert st.allclose(attended(container(mask == 1)), attended(st.tensor(mask) * -1e4), atol=1e-6)


ATTENTIONS = {
    "module": lambda x, mask: st.nn.MultiheadAttention(2, 1, batch_first=True)(x, x, x, attn_mask=mask)[0],
    "unbatched": lambda x, mask: st.nn.MultiheadAttention(2, 1)(x[0], x[0], x[0], attn_mask=mask)[0],
    "encoder": lambda x, mask: st.nn.TransformerEncoderLayer(2, 1, 4, 0.0, batch_first=True, norm_first=True)(x, mask),
    "decoder": lambda x, mask: st.nn.TransformerDecoderLayer(2, 1, 4, 0.0, batch_first=True, norm_first=True)(x, x, mask, mask),
    "function": lambda x, mask: F.scaled_dot_product_attention(x, x, x, mask),
}


@pytest.mark.parametrize("attention", ATTENTIONS.values(), ids=ATTENTIONS)
@pytest.mark.parametrize("hidden", [np.tri(4) == 0, np.eye(4) == 1], ids=["causal", "diagonal"])
@pytest.mark.parametrize("dtype", ["float32", "float64"])
def test_a_square_array_is_a_mask(attention, hidden, dtype):
    def attended(mask):
        st.manual_seed(0)
        return attention(tokens(), mask)

    bias = np.where(hidden, -np.inf, 0).astype(dtype)
    assert attended(hidden).equal(attended(st.tensor(hidden)))
    assert attended(bias).equal(attended(st.tensor(bias, dtype=st.float32)))


def test_multi_head_attention_adds_a_sparse_mask():
    x, bias = tokens()[0], st.eye(4)
    arguments = (x, x, x, 2, 1, st.eye(2).repeat(3, 1), None, None, None, False, 0.0, st.eye(2), None)
    found, expected = (F.multi_head_attention_forward(*arguments, attn_mask=mask)[0] for mask in (bias.to_sparse(), bias))
    assert st.allclose(found, expected, atol=1e-6)


# ---- lost fractions and imaginary parts ---------------------------------------------------------------------------------


def assigned(x, index, value):
    x[index] = value
    return x


WRITES = {
    "scatter": lambda x, values: x.scatter(0, AT, values), "scatter_": lambda x, values: x.scatter_(0, AT, src=values),
    "scatter_add": lambda x, values: st.scatter_add(x, 0, AT, values), "scatter_add_": lambda x, values: x.scatter_add_(0, AT, values),
    "scatter_reduce": lambda x, values: x.scatter_reduce(0, AT, values, "sum"), "index_add": lambda x, values: x.index_add(0, AT, values),
    "index_copy": lambda x, values: x.index_copy(0, AT, values), "put": lambda x, values: x.put(AT, values),
    "index_reduce": lambda x, values: x.index_reduce(0, AT, values, "mean", include_self=False),
    "index_put": lambda x, values: x.index_put((AT,), values), "index_put of a mask": lambda x, values: x.index_put_((MASK,), values),
    "masked_scatter": lambda x, values: x.masked_scatter(MASK, values),
    "assignment": lambda x, values: assigned(x, AT, values), "assignment to a mask": lambda x, values: assigned(x, MASK, values),
    "assignment to a list": lambda x, values: assigned(x, (None, [0, 1]), values),
}


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
def test_a_write_that_drops_a_part_is_refused(write):
    for x, values, words in (st.zeros_like(AT), [1.5, 2.5], "float32, .* its fractions"), (st.zeros(2), [1j, 2], "its imaginary parts"):
        with pytest.raises(TypeError, match=f"^(src|source|values?): has .*{words}"):
            write(x, st.tensor(values))
        assert not x.any()


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
@pytest.mark.parametrize(("target", "source"), [("float32", "int64"), ("float32", "float64"), ("int64", "bool"), ("bool", "int64"),
                                                ("uint8", "int64")])
def test_a_write_that_drops_nothing_is_silent(write, target, source):
    assert write(st.zeros(2, dtype=target), st.ones(2, dtype=source)).tolist() == [1, 1]


@pytest.mark.parametrize("write", [WRITES["index_put"], WRITES["assignment"]])
def test_an_array_of_values_is_refused_too(write):
    with pytest.raises(TypeError, match="has float64"):
        write(st.zeros_like(AT), np.array([1.5, 2.5]))


@pytest.mark.parametrize("sequence", [list, tuple])
def test_an_assigned_sequence_is_checked_like_an_array(sequence):
    assert assigned(st.zeros_like(AT), AT, sequence([1, 2])).tolist() == [1, 2]
    assert assigned(st.zeros_like(AT), AT[:0], sequence()).tolist() == [0, 0]
    with pytest.raises(TypeError, match="fractions"):
        assigned(st.zeros_like(AT), AT, sequence([1.5, 2]))


def test_one_value_is_refused_unless_it_fills_a_mask():
    x, value = st.zeros_like(AT), st.tensor(1.5)
    assert x.index_put((MASK,), value).tolist() == assigned(x.clone(), (None, MASK), value).tolist() == [1, 1]
    for call in (lambda: x.index_put((MASK,), value, accumulate=True), lambda: x.index_put((AT,), value), lambda: assigned(x, AT, value),
                 lambda: assigned(x[None], (AT[:1], MASK), value)):
        with pytest.raises(TypeError, match="fractions"):
            call()


def test_copies_and_numbers_are_converted():
    x, values = st.zeros_like(AT), st.tensor([1.5, 1.5])
    results = [x.scatter(0, AT, 1.5), x.scatter(0, AT, value=values[0]), x.index_fill(0, AT, values[0]), x.slice_scatter(values),
               x.as_strided_scatter(values, (2,), (1,)), x.clone().copy_(values), assigned(x.clone(), AT, 1.5),
               assigned(x.clone(), slice(None), values), assigned(x.clone()[None], st.tensor(0), values)[0]]
    assert [each.tolist() for each in results] == [[1, 1]] * 9


FILLS = {
    "masked_fill": lambda x, value: x.masked_fill(MASK, value), "masked_fill_": lambda x, value: x.masked_fill_(MASK, value),
    "index_fill": lambda x, value: x.index_fill(0, AT, value), "scatter": lambda x, value: x.scatter(0, AT, value=value),
    "assignment": lambda x, value: assigned(x, MASK, value), "full_like": st.full_like,
}


@pytest.mark.parametrize("fill", FILLS.values(), ids=FILLS)
@pytest.mark.parametrize("container", [lambda number: number, st.tensor])
@pytest.mark.parametrize(("dtype", "fitting", "stored", "beyond", "error"), [
    ("uint8", 255.5, 255, 256.0, OverflowError), ("uint8", -0.5, 0, -3.5, OverflowError), ("int8", -128.0, -128, -129.0, OverflowError),
    ("int64", 2.5, 2, 1e19, OverflowError), ("float32", 2.0, 2, 2 + 1j, TypeError),
])
def test_a_fill_value_must_fit(fill, container, dtype, fitting, stored, beyond, error):
    assert fill(st.ones(2, dtype=dtype), container(fitting)).tolist() == [stored] * 2
    with pytest.raises(error):
        fill(st.ones(2, dtype=dtype), container(beyond))


def test_integers_cannot_be_filled_with_nan():
    with pytest.raises(OverflowError, match="nan does not fit"):
        AT.clone().fill_(float("nan"))


def test_a_negative_integer_wraps_around_once_in_uint8():
    x = st.zeros(2, dtype=st.uint8)
    assert x.masked_fill(MASK, -1).tolist() == x.index_fill(0, AT, st.tensor(-1)).tolist() == [255, 255]
    with pytest.raises(OverflowError, match="-300 does not fit in .*uint8"):
        x.masked_fill(MASK, st.tensor(-300))


@pytest.mark.parametrize("call", [
    "st.addr(AT[None], AT[:1], AT, beta=0.5)", "st.addr(AT[None], AT[:1], AT, alpha=1.5)", "st.randn_like(AT)",
    "AT.clone().normal_()", "AT.clone().exponential_()", "AT.clone().log_normal_()", "AT.clone().cauchy_()", "MASK - MASK", "True - MASK",
    "MASK.sub(MASK)", "MASK.clone().sub_(MASK)", "MASK.clone().__isub__(MASK)", "st.rsub(MASK, MASK)", "MASK - MASK.numpy()",
    "st.randn(2, dtype=st.long)",
    "st.trapezoid(MASK)", "st.cumulative_trapezoid(AT, MASK)", "F.hardtanh(MASK, 0.0, 0.5)", "F.threshold(MASK, 0.0, 0.5)",
    "st.nanquantile(AT * 1j, 0.5)", "st.histogram(AT, 2, weight=AT * 1j)", "st.nearest(AT * 1j, np.array([[0.0, 3]]), 1)",
    "AT.masked_fill(MASK, np.array(0.5))", "F.nll_loss(st.eye(2), AT + 0.5, ignore_index=5)",
])
def test_a_dtype_without_the_right_answer_is_refused(call):
    with pytest.raises(RuntimeError, match=r"float\(\)|float32|long\(\)|real"):
        eval(call)


@pytest.mark.parametrize(("call", "expected"), [
    ("st.addr(AT[None], AT[1:], AT, beta=2.0)", [[0, 3]]), ("1 - MASK", [0, 0]), ("MASK - AT", [1, 0]), ("F.relu6(MASK)", [1, 1]),
    ("st.addcmul(MASK, MASK, MASK, value=0.5)", [1.5, 1.5]), ("F.embedding_bag(AT, MASK[:, None], AT[:1], mode='sum')", [[2]]),
    ("F.embedding_bag(AT[None], ~MASK[:, None], mode='max')", [[0]]),
    ("F.pairwise_distance(~MASK, MASK, 1, eps=0.5)", 1), ("F.margin_ranking_loss(~MASK, MASK, AT, reduction='none')", [0, 1]),
    ("F.l1_loss(~MASK, MASK, reduction='sum')", 2), ("st.cross(*st.eye(3).bool()[[1, 0]])", [0, 0, -1]),
    ("F.gaussian_nll_loss(~MASK, MASK, MASK)", 0.5), ("st.addcmul(AT, AT, AT, value=1.5)", [0, 2]),
    ("AT.bincount(st.tensor([0.5 + 1j, 1.5]))", [0.5, 1.5]),
])
def test_right_answers_stay(call, expected):
    assert eval(call).tolist() == expected


def test_pruning_converts_the_mask_of_a_custom_method():
    class Rows(prune.BasePruningMethod):
        PRUNING_TYPE, dim = "structured", 0

        def compute_mask(self, t, default_mask):
            return st.tensor([[0.0], [1.0]])

    assert Rows()._narrowed(st.ones(3, 1), st.tensor([[True], [False], [True]])).tolist() == [[False], [False], [True]]


# ---- indices, divisors and batches --------------------------------------------------------------------------------------


def test_gather_refuses_the_padding_of_a_selection():
    x = st.tensor([[1.0, 2, 3]])
    values, indices = st.topk(x, 2, lengths=[1])
    assert (values.tolist(), indices.tolist()) == ([[1, 0]], [[0, -1]])
    with pytest.raises(IndexError, match=r"index.clamp\(min=0\)"):
        x.gather(1, indices)


def test_a_meta_tensor_or_an_empty_one_divides_by_anything():
    sizes = st.ones(2, dtype=st.long, device="meta")
    assert (sizes // sizes).shape == (5 % sizes).shape == st.fmod(sizes, 0).shape == (2,) and (AT[:0] // 0).shape == (0,)
    with pytest.raises(ZeroDivisionError):
        AT // AT


def test_batch_norm_refuses_to_train_on_one_value_per_channel():
    layer = st.nn.BatchNorm1d(2)
    with pytest.raises(ValueError, match=r"drop_last=True.*eval\(\)"):
        layer(st.ones(1, 2))
    assert layer.running_mean.tolist() == [0, 0] and layer(st.ones(1, 2, 2)).shape == (1, 2, 2) and layer.eval()(st.ones(1, 2)).all()


# ---- labels -------------------------------------------------------------------------------------------------------------


def logits_and_labels(rows):
    count = int(np.prod(rows))
    return st.arange(3.0 * count).reshape(rows[0], 3, *rows[1:]).cos(), (st.arange(count) % 3).reshape(rows)


@pytest.mark.parametrize("loss", [F.cross_entropy, F.nll_loss, st.nn.CrossEntropyLoss(label_smoothing=0.1)])
@pytest.mark.parametrize(("rows", "shape"), [((2, 5), (5, 2)), ((2, 4), (4, 1, 2)), ((2, 4, 5), (2, 5, 4)), ((2, 4, 5), (20, 2))])
def test_labels_with_swapped_axes_are_refused(loss, rows, shape):
    logits, labels = logits_and_labels(rows)
    with pytest.raises(ValueError, match="^target: has shape .* transpose it"):
        loss(logits, labels.reshape(shape))


@pytest.mark.parametrize("loss", [F.cross_entropy, F.nll_loss])
@pytest.mark.parametrize("ignore_index", [-100, -2, 1])
def test_only_ignore_index_may_be_negative(loss, ignore_index):
    logits, labels = st.randn(2, 2), st.tensor([-1, 0])
    assert loss(logits, labels, ignore_index=-1) == loss(logits[1:], labels[1:])
    with pytest.raises(IndexError, match="pass ignore_index=-1"):
        loss(logits, labels, ignore_index=ignore_index)


@pytest.mark.parametrize(("rows", "shape"), [((2, 5), (10,)), ((2, 5), (2, 1, 5)), ((1, 5), (5, 1)), ((2, 4, 5), (2, 20)),
                                             ((2, 20), (2, 4, 5)), ((10,), (5, 2))])
def test_labels_in_the_order_of_the_logits_are_silent(rows, shape):
    logits, labels = logits_and_labels(rows)
    assert F.cross_entropy(logits, labels.reshape(shape)).item() == F.cross_entropy(logits, labels).item()


def test_too_few_labels_are_an_error():
    with pytest.raises(ValueError, match="label"):
        F.nll_loss(st.ones(2, 3, 5), st.zeros(3, 3, dtype=st.int64))
