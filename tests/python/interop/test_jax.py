# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selections and quantiles under JAX's jit, vmap and grad have the values of eager calls, and the derivatives of JAX's own functions."""
import numpy as np
import pytest

import spiraltorch as st

jax = pytest.importorskip("jax")
jax.config.update("jax_platforms", "cpu")
jnp = jax.numpy

X = np.random.default_rng(0).normal(0, 9, (3, 4, 10)).astype("f4")
WITH_NAN = np.where(X > 12, np.nan, X)


def calls(x):
    return [st.topk(x, 3), st.topk(x, 2, 0, False, False), st.bottomk(x, 5, None, nan="least"), st.top_k(x, 2, axis=-2, mode="smallest"),
            st.midk(x, 2), st.rank_window(x, 2, 5, descending=True), st.topk(x, 0), st.topk(x.reshape(2, -1), 2, lengths=[1, 5]),
            st.median(x), st.median(x, -1, True, method="linear"),
            st.quantile(x, [0.1, 0.77], (0, -1), nan="omit"), st.quantile(x, 0.3, axis=0, method="hazen", keepdims=True)]


def assert_same(found, expected):
    assert jax.tree.structure(found) == jax.tree.structure(expected)
    for ours, theirs in zip(jax.tree.leaves(found), map(jnp.asarray, jax.tree.leaves(expected)), strict=True):
        assert (ours.dtype, ours.shape) == (theirs.dtype, theirs.shape)
        np.testing.assert_array_equal(np.asarray(ours, "f8"), np.asarray(theirs, "f8"))


@pytest.mark.parametrize("dtype", ["float32", "bfloat16", "int16"])
def test_jit(dtype):
    x = jnp.asarray(X if dtype == "int16" else WITH_NAN, dtype)
    assert_same(jax.jit(calls)(x), calls(x))


def test_vmap():
    expected = jax.tree.map(lambda *parts: np.stack(parts), *(calls(X[:, i]) for i in range(4)))
    assert_same(jax.jit(jax.vmap(calls, 1))(X), expected)


def test_without_buffer_callback(monkeypatch):
    monkeypatch.setattr("spiraltorch._jax.buffer_callback", None)
    x = X[:2]  # no other test has compiled this shape
    lowered = jax.jit(calls).lower(x)
    assert "buffer_python" not in lowered.as_text()
    assert_same(lowered.compile()(x), calls(x))


def test_only_the_cpu_shares_its_buffers():
    traced = jax.jit(lambda x: st.topk(x, 2)).trace(X)
    assert "buffer_python_cpu_callback" in traced.lower().as_text()
    with pytest.raises(ValueError, match="platform cuda") as caught:  # unlike buffer_callback, pure_callback needs the device for that
        traced.lower(lowering_platforms=("cuda",))
    assert "pure_callback_lowering" in [entry.name for entry in caught.traceback]


@pytest.mark.parametrize(("x", "ours", "theirs"), [
    (X, lambda x: st.topk(x, 3).values, lambda x: jax.lax.top_k(x, 3)[0]),
    (X, lambda x: st.median(x, 0, method="lower"), lambda x: jnp.sort(x, 0)[1]),
    (X, lambda x: st.median(x, 0), lambda x: jnp.median(x, 0)),
    (WITH_NAN, lambda x: st.quantile(x, [0.3, 1], 1, nan="omit"), lambda x: jnp.nanquantile(x, jnp.array([0.3, 1]), 1))])
def test_derivatives(x, ours, theirs):
    def derivatives(function):
        gradient = jax.vmap(jax.grad(lambda x: (function(x) ** 3).sum()))
        return jax.jit(lambda x: jax.jvp(gradient, (x,), (X,)))(x)

    np.testing.assert_allclose(derivatives(ours), derivatives(theirs), rtol=1e-4, atol=1e-4)


def test_short_rows_without_jit():
    def total(x, length):
        return st.bottomk(x, 2, lengths=length).values.sum()

    assert jax.vmap(jax.grad(total))(np.array([[3, 1, 2], [5, 4, 0]], "f4"), np.array([3, 1])).tolist() == [[0, 1, 1], [1, 0, 0]]


def test_a_missing_row_has_no_gradient():
    gradient = jax.jit(jax.grad(lambda x: jnp.nansum(st.median(x, 1) ** 2)))
    assert gradient(np.array([[1, np.nan, 2], [5, 3, 1]], "f4")).tolist() == [[0, 0, 0], [0, 6, 0]]


def test_gradients_under_shard_map():
    mesh, by_row = jax.sharding.Mesh(jax.devices()[:1], "rows"), jax.sharding.PartitionSpec("rows")
    sharded = jax.shard_map(lambda x: 2 * st.topk(x, 1).values + st.median(x, 1, True), mesh=mesh, in_specs=by_row, out_specs=by_row)
    assert jax.jit(jax.grad(lambda x: sharded(x).sum()))(np.array([[3, 1, 7]], "f4")).tolist() == [[1, 0, 2]]


@pytest.mark.parametrize(("call", "name"), [
    (lambda x: st.topk(x, 1, lengths=x[..., 0]), "lengths"), (lambda x: st.topk(x, 1, lengths=np.ones(12, int)), "lengths"),
    (lambda x: st.topk(x, 1, lengths=np.full((3, 4), 2**32 + 1)), "lengths"), (lambda x: st.topk(x.sum(), 1), "x"),
    (lambda x: st.topk(x, 11), "k"), (lambda x: st.topk(x, x.argmax()), "k"), (lambda x: st.topk(x, 1, 3), "dim"),
    (lambda x: st.topk(x, 1, nan="drop"), "nan"), (lambda x: st.topk(x, 1, device="wgpu"), "device"), (lambda x: st.topk(x * 1j, 1), "x"),
    (lambda x: st.topk(x, 1, lengths=[1]), "lengths"), (lambda x: st.quantile(x, 2), "q"),
    (lambda x: st.median(x, weights=x), "weights"), (st.rankdata, "x"), (st.mad, "x"),
    (lambda x: st.rolling_median(x, 3), "x")])
def test_errors_name_the_argument_while_tracing(call, name):
    with pytest.raises((TypeError, ValueError), match=f"^{name}: "):
        jax.eval_shape(call, X)


@pytest.mark.parametrize("q", [0.25, [0.25, 0.5]])
def test_q_may_be_a_concrete_array(q):
    points = jnp.asarray(q)
    assert_same(jax.jit(lambda x: st.quantile(x, points, -1))(X), st.quantile(X, q, -1))
    assert_same(st.quantile(jnp.asarray(X), points, -1), st.quantile(X, q, -1))
    assert_same(jax.grad(lambda x: st.quantile(x, points).sum())(X), jax.grad(lambda x: st.quantile(x, q).sum())(X))


def test_q_may_be_traced():
    def total(x, q):
        return st.quantile(x, q, -1).sum()

    points = np.array([0.25, 0.5], "f4")
    assert_same(jax.jit(lambda x: st.quantile(x, jnp.array([0.25, 0.5]), -1))(X), st.quantile(X, points, -1))
    assert_same(jax.vmap(lambda q: st.quantile(X, q, -1))(points), st.quantile(X, points, -1))
    assert_same(jax.grad(jax.jit(total))(X, points), jax.grad(total)(X, points))
    with pytest.raises(TypeError, match="q: has no derivative"):
        jax.grad(total, 1)(X, points)
    with pytest.raises(Exception, match="q: 50.0 is not in 0 to 1"):  # JAX wraps the errors of callbacks
        jax.jit(total)(X, 50.0).block_until_ready()


def test_rows_without_elements():
    assert_same(jax.jit(lambda x: st.quantile(x, [0.1, 0.9], 1, nan="omit"))(X[:, :0]), np.full((2, 3, 10), np.nan, "f4"))
    with pytest.raises(ValueError, match="no elements"):
        jax.jit(st.median)(X[:, :0])
