# SPDX-License-Identifier: AGPL-3.0-or-later
"""The manual's list of fallbacks, apart from PyTorch's operators, which tests/opinfo lists. Run this file to update the manual."""

import pathlib
import re
import warnings

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")
nn, F = st.nn, st.nn.functional
PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/ml/gpu.md"


def step(optimizer, x):
    table = (x / 9).requires_grad_()
    F.embedding(st.tensor([0]), table).sum().backward()
    optimizer([table], 0.1).step()
    return table


def clipped_in_float64(x):
    with st.accelerator.allow_fallback(True), warnings.catch_warnings(action="ignore"):
        parameter = x.double().requires_grad_()
        parameter.grad = x.double()
    return nn.utils.clip_grad_norm_(parameter, 1)


def gradient_of_dense_windows(x):
    signal = x.flatten().repeat(86).requires_grad_()
    signal.unfold(0, 1025, 1).sum().backward()
    return signal.grad


# Each line of the manual, with calls of a 3 x 8 tensor of positive numbers.
FALLBACKS = {
    "any operation on float64 or complex128 tensors, and [some on complex64](#complex-tensors)": [
        lambda x: x.double() + 1,
        lambda x: x.cdouble() + 1,
        lambda x: x.cfloat().sqrt(),
    ],
    "results whose shape depends on the data, as of `x[mask]`, `masked_select`, `to_sparse` and `repeat_interleave` with GPU counts": [
        lambda x: x[x > 0.5],
        lambda x: x.masked_select(x > 0.5),
        lambda x: x.to_sparse().to_dense(),
        lambda x: x.repeat_interleave(x.argmax(1), 0),
    ],
    "`x[mask] = y` with a mask on the GPU, if `y` has a value for each position, or if the index also has another tensor or list": [
        lambda x: x.index_put((x > 0,), x.flatten().flip(0)),
        lambda x: x.index_put((x[:, 0] > 0, st.tensor([1, 0, 5])), st.tensor(0.5)),
    ],
    "`quantile` and the function `st.median`, with weights or for dtypes other than float32": [
        lambda x: st.quantile(x, 0.5, 1, weights=x),
        lambda x: st.quantile(x, 0.5, 1, weights=x[0].cpu()),
        lambda x: st.quantile(x.half(), 0.5),
        lambda x: st.median((x * 9).long(), method="higher"),
    ],
    '`trimmed_mean`, and any selection with `lengths` or `nan="error"`': [
        lambda x: st.trimmed_mean(x, 0.2),
        lambda x: st.topk(x, 2, lengths=[8, 4, 2]).values,
        lambda x: st.topk(x, 2, nan="error").values,
    ],
    "`candidates`, `logprobs`, `nearest`, `within`, `product_topk`, and the rolling and streaming selections": [
        lambda x: st.candidates(x, top_k=2)[0],
        lambda x: st.logprobs(x, x.argmax(-1)),
        lambda x: st.nearest(x, x[:2], 1).values,
        lambda x: st.within(x, x[:2], 20.0)[0],
        lambda x: st.product_topk(x, x[:2], 1).values,
        lambda x: st.product_topk((x * 9).long(), x[:2], 1).values,
        lambda x: st.rolling_median(x, 3),
        lambda x: st.stream_topk(iter(x), 2)[0],
    ],
    "`poisson`": [st.poisson],
    "recurrent layers, `Experts`, `soft_topk`, and `embedding_bag` with `max_norm`": [
        lambda x: nn.LSTM(8, 2).to(x.device)(x)[0],
        lambda x: nn.GRUCell(8, 2).to(x.device)(x),
        lambda x: nn.Experts(2, 8, 3).to(x.device)(x, st.tensor([[0], [1], [0]])),
        lambda x: F.soft_topk(x, 2),
        lambda x: F.embedding_bag(x.argmax(0)[None], x, max_norm=1.0),
    ],
    "the gradient of `unfold`, if more than 1,024 windows share an element": [gradient_of_dense_windows],
    "`rankdata`, and statistics by group": [st.rankdata, lambda x: st.median(x[0], by=[0, 1] * 4).values],
    "`st.poincare`, `st.lorentz`, `Hypergrad` and `SparseAdam`": [
        lambda x: st.poincare.exp(x),
        lambda x: st.lorentz.exp(x),
        lambda x: step(st.optim.Hypergrad, x),
        lambda x: step(st.optim.SparseAdam, x),
    ],
}
# Calls that always download, also under allow_fallback(False).
DOWNLOADS = {
    "mad": st.mad,
    "iqr": st.iqr,
    "sigma_clip": lambda x: st.sigma_clip(x)[0],
    "median_filter": lambda x: st.median_filter(x, 3),
    "offsets": lambda x: st.median(st.arange(8.0), offsets=st.tensor([0, 3, 8], device=x.device)),
    "apply_": lambda x: x.apply_(abs),
    "nms": lambda x: st.ops.torchvision.nms(x[:, :4], x[:, 4], 0.5),
    "roi_align": lambda x: st.ops.torchvision.roi_align(x[None, None], x[:, :5] / 2, 1.0, 2, 2, 2, False),
    "Gamma": lambda x: st.distributions.Gamma(x, x).cdf(x),
    "Beta": lambda x: st.distributions.Beta(x, x).sample(),
    "VonMises": lambda x: st.distributions.VonMises(x, x).sample(),
    "get_total_norm": lambda x: nn.utils.get_total_norm(x.cpu().double().to(x.device)),
    "clip_grad_norm_": clipped_in_float64,
}


def updated_page():
    lines = ";\n".join(f"- {line}" for line in FALLBACKS)
    page, count = re.subn(r"(?<=These fall back:\n\n)(- .*\n)+", f"{lines}.\n", PAGE.read_text(encoding="utf-8"))
    assert count == 1
    return page


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
@pytest.mark.parametrize("line", FALLBACKS)
def test_a_listed_call_falls_back_and_gives_the_cpus_result(device, line):
    x = st.rand(3, 8) + 0.2
    for number, call in enumerate(FALLBACKS[line]):
        there, before = x.to(device) + 0, st.accelerator.counts()
        st.manual_seed(1)
        with st.accelerator.allow_fallback(True):
            found = call(there)
        assert (st.accelerator.counts() - before).fallbacks > 0 and found.device == device, number
        st.manual_seed(1)
        numpy.testing.assert_allclose(found.tolist(), call(x.clone()).tolist(), 1e-5, 1e-6, err_msg=str(number))


@pytest.mark.filterwarnings("ignore::RuntimeWarning")
@pytest.mark.parametrize("dtype, of_values", [("float16", "float16"), ("bfloat16", "float32"), ("int32", "int32"), ("int64", "float32")])
def test_searchsorted_reads_the_converted_sequence(device, dtype, of_values):
    sequence, values = st.tensor([1.0, 3, 5, 7, 9]).to(device).to(dtype), st.tensor([4.0, 8, 0]).to(device).to(of_values)
    with st.accelerator.allow_fallback(True):
        assert st.searchsorted(sequence, values).tolist() == [2, 4, 0]


def test_a_refused_fallback_has_the_public_name(device):
    x = st.ones(2, 3).long().to(device)
    with pytest.raises(st.Error, match=r"^nearest: there is no GPU kernel"):
        st.nearest(x, x, 1)


@pytest.mark.parametrize("name", DOWNLOADS)
def test_a_download_warns_once_and_is_never_refused(device, name, monkeypatch):
    monkeypatch.setattr("spiraltorch._core.placement._warned", set())
    x, results = st.rand(3, 8) + 0.2, []
    with st.accelerator.allow_fallback(False), warnings.catch_warnings(record=True, action="always") as caught:
        warnings.simplefilter("error", st.accelerator.FallbackWarning)
        for place in "cpu", device, device:
            st.manual_seed(1)
            results.append(DOWNLOADS[name](x.to(place) + 0).tolist())
    assert [(each.category, each.filename) for each in caught] == [(st.accelerator.DownloadWarning, __file__)]
    numpy.testing.assert_allclose(results[1], results[0], 1e-5, 1e-6)


def test_a_complex128_gradient_is_downloaded_with_a_warning(device, monkeypatch):
    monkeypatch.setattr("spiraltorch._core.placement._warned", set())
    x = st.ones(2, 2, dtype=st.float64).to(device).requires_grad_()
    gradient = st.tensor([1 + 2j, 3 - 4j], dtype=st.complex128).to(device)
    with st.accelerator.allow_fallback(False), pytest.warns(st.accelerator.DownloadWarning, match="backward of complex128"):
        st.view_as_complex(x).backward(gradient)
    with st.accelerator.allow_fallback(True), warnings.catch_warnings(action="ignore"):
        assert x.grad.tolist() == [[1, 2], [3, -4]]


def test_the_manual_has_the_list():
    assert PAGE.read_text(encoding="utf-8") == updated_page(), f"run {__file__}"


if __name__ == "__main__":
    PAGE.write_text(updated_page(), encoding="utf-8")
