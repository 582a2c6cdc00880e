# SPDX-License-Identifier: AGPL-3.0-or-later
"""Arrays of JAX on several devices. Their number is fixed when JAX starts, so these tests run in a process of their own."""
import os
import subprocess
import sys

import numpy as np
import pytest

import spiraltorch as st

jax = pytest.importorskip("jax")
FLAG = "--xla_force_host_platform_device_count=4"
X = np.random.default_rng(0).standard_normal((8, 8, 12), "f4")
LENGTHS = np.arange(64).reshape(8, 8) % 12


@pytest.mark.long
def test_with_four_devices():
    if os.environ.get("XLA_FLAGS") != FLAG:
        done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", __file__], capture_output=True, text=True,
                              env=os.environ | {"XLA_FLAGS": FLAG, "JAX_PLATFORMS": "cpu"}, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
    else:
        assert jax.device_count() == 4


def sharded(kind, *spec, values=X):
    mesh = jax.make_mesh((2, 2), ("a", "b"), (getattr(jax.sharding.AxisType, kind),) * 2)
    return jax.device_put(values, jax.NamedSharding(mesh, jax.P(*spec)))


def assert_sharded(found, x, *spec):
    assert found.sharding.is_equivalent_to(jax.NamedSharding(x.sharding.mesh, jax.P(*spec)), found.ndim), found.sharding


def assert_same(found, expected):
    for ours, theirs in zip(jax.tree.leaves(found), jax.tree.leaves(expected), strict=True):
        np.testing.assert_array_equal(ours, theirs)


def traceable(x):
    return [st.topk(x, 3), st.bottomk(x, 2, 0), st.topk(x, 2, None), st.topk(x, 2, lengths=LENGTHS), st.median(x), st.median(x, 1, True),
            st.quantile(x, [0.1, 0.7], (0, 2)), st.quantile(x, jax.numpy.array([0.25, 0.5]), 1)]


def eager_only(x):
    return [st.topk(x, 3, nan="error"), st.median(x, -1, weights=np.arange(12.0)), st.mad(x, 2), st.trimmed_mean(x, 0.1), st.rankdata(x),
            st.rolling_median(x, 3), st.median_filter(x, 3), st.band_compact(x, 0, 1).values]


if os.environ.get("XLA_FLAGS") == FLAG:
    @pytest.mark.parametrize("kind", ["Explicit", "Auto"])
    @pytest.mark.parametrize("spec", [(), ("a", None, "b")])
    def test_values(kind, spec):
        x = sharded(kind, *spec)
        found = traceable(x) + eager_only(x)
        assert_same(found, traceable(X) + eager_only(jax.numpy.asarray(X)))
        assert all(each.devices() == x.devices() for each in jax.tree.leaves(found))
        assert_same(jax.jit(traceable)(x), traceable(X))
        with jax.set_mesh(x.sharding.mesh):
            assert_same([jax.jit(traceable)(x), st.median(x=x), st.mad(x)], [traceable(X), st.median(X), st.mad(X)])

    @pytest.mark.parametrize(("kind", "transform"), [("Explicit", jax.jit), ("Explicit", lambda f: f), ("Auto", lambda f: f)])
    def test_other_axes_keep_their_sharding(kind, transform):
        x = sharded(kind, "a", "b")
        assert_sharded(transform(lambda x: st.topk(x, 3).indices)(x), x, "a", "b")
        assert_sharded(transform(lambda x: st.topk(x, 8, 0).values)(x), x, None, "b")
        assert_sharded(transform(lambda x: st.median(x, 0))(x), x, "b")
        assert_sharded(transform(lambda x: st.quantile(x, [0.1, 0.9], 1))(x), x, None, "a")
        assert_sharded(st.mad(x, 2), x, "a", "b")
        assert_sharded(st.rolling_median(x, 3), x, "a", "b")

    @pytest.mark.parametrize(("ours", "theirs"), [(lambda x: st.topk(x, 3).values, lambda x: jax.lax.top_k(x, 3)[0]),
                                                  (lambda x: st.median(x, -1), lambda x: jax.numpy.median(x, -1))])
    def test_gradients_gather_nothing(ours, theirs):
        def gradient(function):
            return jax.grad(lambda x: (function(x) ** 2).sum())

        x, expected = sharded("Explicit", "a", "b"), gradient(theirs)(X)
        with jax.set_mesh(x.sharding.mesh):
            for function in gradient(ours), jax.vmap(gradient(ours)):
                compiled = jax.jit(function).lower(x).compile()
                assert "all-gather" not in compiled.as_text()
                assert_same(compiled(x), expected)
            assert_same(gradient(ours)(x), expected)
            assert_same(jax.jit(gradient(ours))(sharded("Explicit", "a", None, "b")), expected)
            assert_same(jax.jit(jax.shard_map(gradient(ours), out_specs=jax.P("a", "b")))(x), expected)
        assert_same(jax.jit(gradient(ours))(sharded("Auto", "a", "b")), expected)

    def test_results_stay_on_a_single_device():
        x = jax.device_put(X, jax.devices()[2])
        found = [each for each in jax.tree.leaves([traceable(x), eager_only(x)]) if isinstance(each, jax.Array)]
        assert len(found) >= 18 and all(each.devices() == x.devices() for each in found)

    def test_other_arguments_and_errors():
        lengths = sharded("Explicit", "a", values=LENGTHS)
        assert_same(st.topk(sharded("Explicit", "a"), 2, lengths=lengths), st.topk(X, 2, lengths=LENGTHS))
        assert_same(st.topk(X, 2, lengths=lengths), st.topk(X, 2, lengths=LENGTHS))
        row = sharded("Auto", "a", values=X[0, 0].astype(jax.numpy.bfloat16))
        assert_same(st.median(row, by=row > 0).values, st.median(np.asarray(row), by=X[0, 0] > 0).values)
        with pytest.raises(st.Error, match="NaN"):
            st.topk(sharded("Explicit", "a") * np.nan, 1, nan="error")
        with pytest.raises(ValueError, match="k: 13"):
            st.topk(sharded("Explicit", "a"), 13)
