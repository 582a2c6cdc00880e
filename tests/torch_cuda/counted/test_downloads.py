# SPDX-License-Identifier: AGPL-3.0-or-later
"""Functions that compute on the host reject another library's GPU array, or warn once that they download it."""

import warnings

import numpy
import pytest
from cuda_without_gpu import take_counts

import spiraltorch as st
import spiraltorch.numpy
import spiraltorch.transformers
from spiraltorch._core import downloads


class Converting:
    """A GPU array that NumPy can convert, as those of Numba and JAX."""

    def __init__(self, tensor):
        self.tensor, self.__cuda_array_interface__ = tensor, tensor.__cuda_array_interface__

    def __array__(self, dtype=None, copy=None):
        return self.tensor.cpu().numpy()


DOWNLOADING = {
    "rfft": lambda x: st.fft.rfft(x),
    "fftn": lambda x: st.fft.fftn(x),
    "frft": lambda x: st.fft.frft(x, 0.5),
    "rfft_converting": lambda x: st.fft.rfft(Converting(x)),
    "no_axes": lambda x: st.fft.fftn(Converting(x), axes=(), out=numpy.empty(x.shape)),
    "fftshift": lambda x: st.fft.fftshift(Converting(x)),
    "dct": lambda x: st.fft.dct(Converting(x)),
    "poincare": lambda x: st.poincare.distance(x, x),
    "booleans": lambda x: st.median_filter(x.new_tensor([True, False, True], dtype=bool), 3),
    "offsets": lambda x: st.median(numpy.arange(9.0), offsets=x.new_tensor([0, 4, 9], dtype=int)),
    "numpy_median": lambda x: st.numpy.median(Converting(x), overwrite_input=True),
    "numpy_percentile": lambda x: st.numpy.nanpercentile(Converting(x), 30),
    "numpy_top_k": lambda x: st.numpy.top_k(Converting(x), 2),
    "sampler": lambda x: st.transformers.Sampler(ids := x.new_zeros((4, 1), dtype=int, device="cpu"))(ids, x),
}


@pytest.fixture
def x(torch, monkeypatch):
    monkeypatch.setattr(downloads, "_warned", set())
    return torch.zeros(4, 16).cuda()


@pytest.mark.parametrize("name", DOWNLOADING)
def test_a_download_warns_once_at_the_callers_line(x, name):
    take_counts()
    with warnings.catch_warnings(record=True) as warned:
        warnings.simplefilter("always")
        DOWNLOADING[name](x), DOWNLOADING[name](x)
    assert take_counts()["bytes_downloaded"] > 0
    assert [(each.category, each.filename) for each in warned] == [(st.accelerator.FallbackWarning, __file__)]
    assert "is on a GPU, and is downloaded" in str(warned[0].message)


@pytest.mark.filterwarnings("error")
def test_host_arrays_give_no_warning(x):
    for array in (x.cpu(), x.cpu().numpy(), x.tolist(), st.zeros(4, 16)):
        assert st.fft.rfft(array).shape == (4, 9) and st.numpy.median(array) == 0


@pytest.mark.filterwarnings("error")
def test_no_warning_if_numpy_does_not_download(x):
    class Computing(Converting):
        """As CuPy's arrays."""

        def __array_function__(self, function, types, args, kwargs):
            return self

    array = Computing(x)
    assert st.numpy.median(array) is array
    with pytest.raises(TypeError, match="cpu"):
        st.numpy.median(x)


def test_operators_say_that_they_do_not_take_it(x):
    with pytest.raises(TypeError, match="^sort: takes SpiralTorch's tensors, but got a GPU array of torch; use that library's sort"):
        st.sort(x)
    with pytest.raises(TypeError, match="^argsort: .* GPU array"):
        st.argsort(Converting(x))
    with pytest.raises(TypeError, match=r"^sort: expected a spiraltorch\.Tensor, but got torch\.Tensor; convert it"):
        st.sort(x.cpu())


@pytest.mark.parametrize("name", ["lengths", "weights"])
def test_the_advice_names_the_argument_to_download(x, name):
    with pytest.raises(st.Error, match=rf"{name}: is on cuda:0.* such as {name}\.cpu\(\)"):
        st.median(x.cpu() if name == "weights" else x, 1, **{name: x if name == "weights" else x[:, 0].int()})


@pytest.mark.parametrize("options", [{}, {"dim": 0}, {"by": [0, 0, 1, 1]}], ids=["all", "axis", "groups"])
def test_the_error_for_weights_names_both_copies(torch, options):
    x = torch.ones(4, device="cuda")
    with pytest.raises(st.Error, match="both x and weights"):
        st.median(x, weights=x, **options)
