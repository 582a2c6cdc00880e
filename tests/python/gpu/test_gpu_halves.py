# SPDX-License-Identifier: AGPL-3.0-or-later
"""float16 and bfloat16 on a GPU, where two elements share a word."""

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
half_sums = pytest.importorskip("half_sums")
F, counts = st.nn.functional, st.accelerator.counts
pytestmark = pytest.mark.parametrize("dtype", ["float16", "bfloat16"])


def test_an_element_takes_two_bytes(device, dtype):
    x = st.randn(1 << 16).to(dtype)
    before = counts()
    there = x.to(device)
    assert counts().used_bytes - before.used_bytes == (counts() - before).uploaded_bytes == 2 << 16
    assert st.equal(there[1:-2].cpu(), x[1:-2]) and there[77].item() == x[77].item()


def test_writes_leave_their_neighbors(device, dtype):
    def write(x):
        x[:, 1:4] *= 2
        x[3] = x[0]
        x[:, 6] = 0.5
        x[st.tensor([4, 1]), st.tensor([1, 5])] = 9
        x[2] = x[:, :5].amax(0)[2]
        return st.cat([x[1], x.flatten()[1:4], x.t().flatten()])

    x = st.randn(5, 7).to(dtype)
    assert st.equal(write(x.to(device)).cpu(), write(x))


def test_the_bits_can_be_viewed_as_another_dtype(device, dtype):
    x = st.randn(6).to(dtype)
    there = x.to(device) * 1
    with st.accelerator.allow_fallback(True):
        for other in st.int16, st.float16, st.bfloat16, st.int32:
            assert st.equal(there.view(other).cpu().view(st.int16), x.view(st.int16))
        assert st.equal((there.view(st.int16) + 0).cpu(), x.view(st.int16)) and st.equal((there + 0).cpu(), x)


@pytest.mark.parametrize("rows", [1, 3, 20])
def test_weights_are_read_without_a_copy(device, dtype, rows):
    weight, tokens = st.randn(500, 64).to(dtype), st.randint(0, 500, (rows,))
    there = weight.to(device)
    st.accelerator.empty_cache()
    before = counts()
    with st.no_grad():
        found = F.linear(F.embedding(tokens.to(device), there).float(), there)
        assert counts().reserved_bytes - before.reserved_bytes < 2 * weight.numel() and (counts() - before).waits == 0
        expected = F.linear(F.embedding(tokens, weight).float(), weight)
    numpy.testing.assert_allclose(found.numpy(force=True), expected.numpy(), 1e-5, 1e-4)


def test_an_embedding_rejects_a_negative_index(device, dtype):
    with pytest.raises(IndexError, match="-1"):
        F.embedding(st.tensor([-1]), st.zeros(4, 2, dtype=dtype, device=device))


@pytest.mark.parametrize("name", half_sums.CASES)
def test_sums_by_index_are_rounded_once(device, dtype, name):
    half_sums.check(name, dtype, device)
