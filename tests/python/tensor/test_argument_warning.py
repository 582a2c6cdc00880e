# SPDX-License-Identifier: AGPL-3.0-or-later
"""ArgumentWarning: a call that is probably a mistake keeps its result, and says so. No call that PyTorch accepts gives it."""
import pickle

import pytest

np = pytest.importorskip("numpy")
import spiraltorch as st  # noqa: E402
import spiraltorch.nn.functional as F  # noqa: E402
from spiraltorch.nn.utils import prune  # noqa: E402

pytestmark = pytest.mark.filterwarnings("error")
AT = st.tensor([0, 1])
MASK = st.tensor([True, True])


def warned(call, match):
    """Return the result of a call that gives exactly one warning, at the caller's line."""
    with pytest.warns(st.ArgumentWarning, match=match) as caught:
        result = call()
    assert [(each.category, each.filename) for each in caught] == [(st.ArgumentWarning, __file__)]
    return result


def test_the_category_is_public():
    assert issubclass(st.ArgumentWarning, UserWarning) and "ArgumentWarning" in st.__all__
    assert st.ArgumentWarning.__module__ == "spiraltorch"
    assert type(pickle.loads(pickle.dumps(st.ArgumentWarning("text")))) is st.ArgumentWarning


# ---- attention masks ----------------------------------------------------------------------------------------------------


def tokens():
    return st.arange(8.0).reshape(1, 4, 2).cos()


@pytest.mark.parametrize("container", [st.tensor, np.array])
@pytest.mark.parametrize("dtype", ["uint8", "int32", "int64"])
def test_an_integer_mask_is_added_to_the_scores(dtype, container):
    x, mask = tokens(), container([[1, 1, 0, 0]], dtype=dtype)
    found = warned(lambda: F.scaled_dot_product_attention(x, x, x, attn_mask=mask), "^attn_mask: .* True for the keys to attend to")
    assert st.allclose(found, F.scaled_dot_product_attention(x, x, x, attn_mask=st.tensor([[1.0, 1, 0, 0]])), atol=1e-6)


@pytest.mark.parametrize("container", [st.tensor, np.array])
@pytest.mark.parametrize("options", [{}, {"add_zero_attn": True}])
@pytest.mark.parametrize("need_weights", [False, True])
@pytest.mark.parametrize(("name", "rows"), [("key_padding_mask", 1), ("attn_mask", 4)])
def test_multi_head_attention_names_the_integer_mask(name, rows, need_weights, options, container):
    x, layer = tokens(), st.nn.MultiheadAttention(2, 1, batch_first=True, **options)
    mask = np.tile([0, 0, 1, 1], (rows, 1))

    def attended(mask):
        return layer(x, x, x, need_weights=need_weights, **{name: mask})[0]

    found = warned(lambda: attended(container(mask)), f"^{name}: .* True for the keys to ignore")
    assert st.allclose(found, attended(st.tensor(mask).float()), atol=1e-6)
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

WRITES = {
    "scatter": lambda x, values: x.scatter(0, AT, values), "scatter_": lambda x, values: x.scatter_(0, AT, src=values),
    "scatter_add": lambda x, values: st.scatter_add(x, 0, AT, values), "scatter_add_": lambda x, values: x.scatter_add_(0, AT, values),
    "scatter_reduce": lambda x, values: x.scatter_reduce(0, AT, values, "sum"), "index_add": lambda x, values: x.index_add(0, AT, values),
    "index_copy": lambda x, values: x.index_copy(0, AT, values), "put": lambda x, values: x.put(AT, values),
    "index_reduce": lambda x, values: x.index_reduce(0, AT, values, "mean", include_self=False),
    "index_put": lambda x, values: x.index_put((AT,), values), "index_put of a mask": lambda x, values: x.index_put_((MASK,), values),
    "masked_scatter": lambda x, values: x.masked_scatter(MASK, values),
}


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
def test_a_write_that_drops_a_part_warns(write):
    found = warned(lambda: write(st.zeros_like(AT), st.tensor([1.5, 2.5])), "^(src|source|values): has .*float32, so its fractions")
    assert (found.tolist(), found.dtype) == ([1, 2], st.int64)
    assert warned(lambda: write(st.zeros(2), st.tensor([1.5 + 1j, 2.5])), "its imaginary parts").tolist() == [1.5, 2.5]


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
@pytest.mark.parametrize(("target", "source"), [("float32", "int64"), ("float32", "float64"), ("int64", "bool"), ("bool", "int64"),
                                                ("uint8", "int64")])
def test_a_write_that_drops_nothing_is_silent(write, target, source):
    assert write(st.zeros(2, dtype=target), st.ones(2, dtype=source)).tolist() == [1, 1]


def test_an_array_of_values_warns_too():
    assert warned(lambda: st.zeros_like(AT).index_put((AT,), np.array([1.5, 2.5])), "^values: has float64").tolist() == [1, 2]


def test_one_value_warns_unless_it_fills_a_mask():
    x, value = st.zeros_like(AT), st.tensor(1.5)
    assert x.index_put((MASK,), value).tolist() == [1, 1]
    assert warned(lambda: x.index_put((MASK,), value, accumulate=True), "^values: ").tolist() == [1, 1]
    assert warned(lambda: x.index_put((AT,), value), "^values: ").tolist() == [1, 1]


def test_assignments_and_numbers_are_silent():
    x, values = st.zeros_like(AT), st.tensor([1.5, 1.5])
    results = [x.scatter(0, AT, 1.5), x.scatter(0, AT, value=values[0]), x.index_fill(0, AT, values[0]), x.slice_scatter(values),
               x.as_strided_scatter(values, (2,), (1,)), x.clone().copy_(values)]
    x[AT] = values
    assert [each.tolist() for each in (*results, x)] == [[1, 1]] * 7


def test_bincount_takes_any_weights_but_a_histogram_warns_of_complex_ones():
    weights = st.tensor([0.5 + 1j, 1.5])
    assert AT.bincount(weights).tolist() == [0.5, 1.5] and AT[:0].bincount(st.ones(0), 1).tolist() == [0]
    assert warned(lambda: st.histogram(AT, 2, weight=weights), "^weight: ").hist.tolist() == [0.5, 1.5]


def test_pruning_converts_the_mask_of_a_custom_method():
    class Rows(prune.BasePruningMethod):
        PRUNING_TYPE, dim = "structured", 0

        def compute_mask(self, t, default_mask):
            return st.tensor([[0.0], [1.0]])

    assert Rows()._narrowed(st.ones(3, 1), st.tensor([[True], [False], [True]])).tolist() == [[False], [False], [True]]


def test_float_labels_beside_ignore_index_warn():
    assert warned(lambda: F.nll_loss(-st.eye(2), st.tensor([0.5, 1.5]), ignore_index=5), "^target: .* fractions").item() == 1


def test_selections_warn_of_complex_numbers():
    x = st.tensor([1 + 5j, 3])
    assert warned(lambda: st.nanquantile(x, 0.5), "^x: .* imaginary parts").item() == 2
    assert warned(lambda: st.nearest(x, np.array([[0.0, 3]]), 1), "^queries: ").values.tolist() == [1]
    assert warned(lambda: st.nearest(np.array([0.0, 3]), x[None], 1), "^database: ").values.tolist() == [1]


# ---- labels -------------------------------------------------------------------------------------------------------------


def logits_and_labels(rows):
    count = int(np.prod(rows))
    return st.arange(3.0 * count).reshape(rows[0], 3, *rows[1:]).cos(), (st.arange(count) % 3).reshape(rows)


@pytest.mark.parametrize("loss", [F.cross_entropy, F.nll_loss, st.nn.CrossEntropyLoss(label_smoothing=0.1)])
@pytest.mark.parametrize(("rows", "shape"), [((2, 5), (5, 2)), ((2, 4), (4, 1, 2)), ((2, 4, 5), (2, 5, 4)), ((2, 4, 5), (20, 2))])
def test_labels_with_swapped_axes_warn(loss, rows, shape):
    logits, labels = logits_and_labels(rows)
    assert warned(lambda: loss(logits, labels.reshape(shape)), "^target: has shape .* transpose it").item() == loss(logits, labels).item()


@pytest.mark.parametrize(("rows", "shape"), [((2, 5), (10,)), ((2, 5), (2, 1, 5)), ((1, 5), (5, 1)), ((2, 4, 5), (2, 20)),
                                             ((2, 20), (2, 4, 5)), ((10,), (5, 2))])
def test_labels_in_the_order_of_the_logits_are_silent(rows, shape):
    logits, labels = logits_and_labels(rows)
    assert F.cross_entropy(logits, labels.reshape(shape)).item() == F.cross_entropy(logits, labels).item()


def test_too_few_labels_are_only_an_error():
    with pytest.raises(ValueError, match="label"):
        F.nll_loss(st.ones(2, 3, 5), st.zeros(3, 3, dtype=st.int64))
