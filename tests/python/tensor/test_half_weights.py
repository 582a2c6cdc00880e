# SPDX-License-Identifier: AGPL-3.0-or-later
"""Products and lookups that read float16 and bfloat16 weights, transposed views and KV caches in place."""
import os
import subprocess
import sys

import half_sums
import numpy
import pytest

import spiraltorch as st
from spiraltorch.nn import functional as F

HALVES = pytest.mark.parametrize("dtype", [st.bfloat16, st.float16], ids=str)


def normal(*shape):
    return st.tensor(numpy.random.default_rng(shape).normal(size=shape).astype("float32"))


@HALVES
@pytest.mark.parametrize("rows", [1, 3, 8, 50])
def test_half_weights_give_the_results_of_their_float32_values(dtype, rows):
    x, weight, bias = normal(rows, 70), normal(70, 70).to(dtype), normal(70).to(dtype)
    assert st.equal(F.linear(x, weight, bias), F.linear(x, weight.float(), bias.float()))
    assert st.equal(x @ weight, x @ weight.float())
    x = x.to(dtype)
    assert st.equal(F.linear(x, weight, bias), F.linear(x.float(), weight.float(), bias.float()).to(dtype))
    assert st.equal(x @ weight, (x.float() @ weight.float()).to(dtype))


@HALVES
def test_gradients_pass_through_half_weights(dtype):
    x, weight = normal(2, 40).requires_grad_(), normal(3, 40).to(dtype)
    F.linear(x, weight).sum().backward()
    numpy.testing.assert_allclose(x.grad.numpy()[0], weight.float().numpy().sum(0), atol=1e-6)


@HALVES
def test_rows_of_a_half_table(dtype):
    table = normal(5, 3).to(dtype)
    rows = F.embedding(st.tensor([[4, 0]]), table)
    assert rows.dtype is dtype and rows.tolist() == [[table.tolist()[4], table.tolist()[0]]]
    for index in (-1, 5):
        with pytest.raises(ValueError, match="the table has 5 rows"):
            F.embedding(st.tensor([index]), table)


def test_a_write_through_numpy_is_seen_by_the_next_product():
    x, weight = st.ones(8, 64), st.ones(96, 64)
    F.linear(x, weight)
    weight.numpy()[:] = 2
    assert F.linear(x, weight).unique().tolist() == [128]


def test_a_column_major_factor():
    x, weight = normal(3, 40), normal(50, 40)
    numpy.testing.assert_allclose((x @ st.from_numpy(weight.numpy().T)).numpy(), x.numpy() @ weight.numpy().T, atol=1e-5)


@pytest.mark.parametrize("queries", [1, 6])
def test_attention_on_the_filled_part_of_a_cache(queries):
    query, key, value = normal(3, queries, 32), normal(3, 20, 32).numpy(), normal(3, 20, 32).cos().numpy()
    views = [st.from_numpy(array[:, :9]) for array in (key, value)]
    copies = [st.tensor(array[:, :9]) for array in (key, value)]
    assert st.equal(*(F.scaled_dot_product_attention(query, *pair, is_causal=True) for pair in (views, copies)))


@pytest.mark.parametrize(("name", "first", "second"), [
    ("addmm", (1, 1), (1, 1)), ("addmv", (1, 1), (1,)), ("addr", (1,), (1,)), ("baddbmm", (1, 1, 1), (1, 1, 1)),
    ("addbmm", (1, 1, 1), (1, 1, 1)),
])
def test_a_scaled_product_is_rounded_once(name, first, second):
    def call(x, factor, dtype, **factors):
        a, b = (st.full(shape, factor, dtype=dtype, requires_grad=True) for shape in (first, second))
        result = getattr(st, name)(st.tensor([x], dtype=dtype), a, b, **factors)
        result.sum().backward()
        assert result.dtype is a.grad.dtype is b.grad.dtype is dtype
        return result.item(), a.grad.item(), b.grad.item()

    assert call(0, 512, st.float16, alpha=1 / 64) == call(1, 512, st.float16, beta=0, alpha=1 / 64) == (4096, 8, 8)
    assert call(-288, 17, st.bfloat16) == (1, 17, 17)


def test_central_differences_are_rounded_once():
    for spacing in 1, st.arange(3).bfloat16():
        derivative, = st.gradient(st.tensor([1, 1024, 2], dtype=st.bfloat16), spacing=[spacing])
        assert derivative.dtype is st.bfloat16 and derivative[1].item() == 0.5


@pytest.mark.parametrize("dtype", ["float16", "bfloat16"])
@pytest.mark.parametrize("name", half_sums.CASES)
def test_sums_by_index_are_rounded_once(name, dtype):
    half_sums.check(name, dtype, "cpu")


@HALVES
@pytest.mark.parametrize("call", [
    lambda x, i, terms: x.index_add_(0, i, terms(60, 50, 40)),
    lambda x, i, terms: x.transpose(0, 1).index_add_(1, i.int(), terms(50, 60, 40)),
    lambda x, i, terms: x.permute(1, 2, 0).index_put_((i % 3, i % 2, -i - 1), terms(60), accumulate=True),
    lambda x, i, terms: x.index_put_((st.cat([i, i - 300]).reshape(2, 60), i[:2, None] % 50), terms(40), accumulate=True),
    lambda x, i, terms: x.permute(1, 0, 2).scatter_add_(1, i.reshape(3, 10, 2), terms(3, 10, 2)),
    lambda x, i, terms: x.index_put_((i[0],), terms(50, 40), accumulate=True),
])
def test_sums_into_a_few_slices_of_a_large_target(call, dtype):
    index = st.tensor(numpy.random.default_rng(0).integers(0, 30, 60) ** 2 % 300)
    target = normal(300, 50, 40).to(dtype)
    expected = call(target.float(), index, lambda *shape: normal(*shape).to(dtype).float()).to(dtype)
    assert st.equal(call(target, index, lambda *shape: normal(*shape).to(dtype)), expected)


@pytest.mark.skipif(not os.path.exists("/proc/self/status"), reason="reads Linux's peak of virtual memory")
def test_a_sum_into_a_few_rows_allocates_no_copy_of_the_table():
    script = """if True:
        import re, numpy, spiraltorch as st
        def peak_after_adding(table):
            table.index_add_(0, st.tensor([7, 1, 7]), st.ones(3, 256, dtype=st.float16))
            return int(re.search(r"VmPeak:\\s*(\\d+) kB", open("/proc/self/status").read())[1])
        table = st.from_numpy(numpy.zeros((2**19, 256), "f2"))
        before = peak_after_adding(st.zeros(100, 256, dtype=st.float16))
        print(peak_after_adding(table) - before, int(table[7, 0]))
    """
    kilobytes, total = map(int, subprocess.check_output([sys.executable, "-c", script]).split())
    assert kilobytes < 100_000 and total == 2
