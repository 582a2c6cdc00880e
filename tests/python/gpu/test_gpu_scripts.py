# SPDX-License-Identifier: AGPL-3.0-or-later
"""What PyTorch scripts do around their training on a GPU: timing, statistics, random states, the default device, and losing the GPU."""
import concurrent.futures
import io
import os
import subprocess
import sys
import textwrap
import time
import zipfile

import pytest

numpy = pytest.importorskip("numpy")
st = pytest.importorskip("spiraltorch")


def run_script(device, source, **environment):
    """Run a PyTorch script whose "cuda" is the device. Warnings are errors. Returns False if opening the device timed out."""
    start = f"import spiraltorch\nspiraltorch.as_torch(cuda={device!r})\nimport torch\n"
    done = subprocess.run([sys.executable, "-W", "error::RuntimeWarning", "-c", start + textwrap.dedent(source)], capture_output=True,
                          text=True, timeout=600, check=False, env={**os.environ, **environment})
    if "in as_torch" in done.stderr and "did not finish within" in done.stderr:
        return False
    assert done.returncode == 0, done.stderr
    return True


def test_timed_events_wait_for_the_work(device):
    start, end, x = st.cuda.Event(enable_timing=True), st.mps.Event(enable_timing=True), st.ones(8, device=device)
    with pytest.raises(RuntimeError, match="record them first"):
        start.elapsed_time(end)
    began = time.perf_counter()
    start.record()
    before = st.accelerator.counts()
    with st.cuda.stream(st.cuda.Stream()):
        (x + x).record_stream(st.cuda.current_stream())
    st.cuda.current_stream().record_event().wait()
    assert (st.accelerator.counts() - before).waits == 0
    time.sleep(0.01)
    end.record()
    assert (st.accelerator.counts() - before).waits == 1 and end.query()
    assert 10 <= start.elapsed_time(end) <= (time.perf_counter() - began) * 1000


def test_unknown_properties_are_zero_and_warn(device):
    properties = st.cuda.get_device_properties(device)
    assert properties.name == next(each.name for each in st.devices() if each.id == device)
    assert st.cuda.get_device_capability(device) == (0, 0)
    with pytest.warns(RuntimeWarning, match="unknown"):
        assert properties.total_memory == 0
    with pytest.warns(RuntimeWarning, match="unknown"):
        assert st.cuda.mem_get_info(device) == (0, 0)
    with pytest.raises(ValueError, match="not available"):
        st.cuda.get_device_properties(99)


def test_peaks_random_states_and_the_current_device(device):
    assert run_script(device, """
        cuda = torch.cuda
        cuda.reset_peak_memory_stats()
        torch.ones(1 << 14, device="cuda")
        assert cuda.max_memory_allocated() == 1 << 16
        cuda.reset_peak_memory_stats()
        try:
            cuda.max_memory_allocated(0)
            raise SystemExit("an earlier peak was reported without a warning")
        except RuntimeWarning as warning:
            assert "upper bound" in str(warning)
        torch.ones(1 << 15, device="cuda")
        assert cuda.max_memory_allocated() == cuda.memory_stats()["allocated_bytes.all.peak"] == 1 << 17 <= cuda.max_memory_reserved()
        assert "131,072" in cuda.memory_summary() and torch.mps.current_allocated_memory() == 0

        states = cuda.get_rng_state_all()
        drawn = torch.rand(3, device="cuda").tolist()
        cuda.set_rng_state_all([each.cuda() for each in states])
        with cuda.device(0), torch.device("cuda"):
            assert torch.rand(3).tolist() == drawn and torch.get_default_device() == "cuda:0" and cuda.is_initialized()
    """)


@pytest.mark.parametrize("name, arguments", [
    *((name, (3,)) for name in "arange empty eye ones rand randn randperm scalar_tensor zeros bartlett_window blackman_window "
                               "hamming_window hann_window".split()),
    *((name, ([1.0],)) for name in ("tensor", "as_tensor", "asarray")), ("full", ((2,), 1)), ("randint", (5, (2,))),
    ("linspace", (0, 1, 3)), ("logspace", (0, 1, 3)), ("tril_indices", (2, 2)), ("triu_indices", (2, 2)),
    ("empty_strided", ((2,), (1,))), ("empty_permuted", ((2,), (0,)))])
@pytest.mark.filterwarnings("ignore::RuntimeWarning")
def test_creation_follows_the_default_device(device, name, arguments):
    create = getattr(st, name)
    with st.device(device), st.accelerator.allow_fallback(True):
        assert (create(*arguments).device, create(*arguments, device="cpu").device) == (device, "cpu")
    assert create(*arguments).device == "cpu"


@pytest.mark.parametrize("create", [st.fft.fftfreq, st.fft.rfftfreq])
def test_frequencies_follow_the_default_device(device, create):
    with st.device(device):
        assert (create(4, dtype=st.float32).device, create(4, device="cpu").device) == (device, "cpu")
    assert create(4, dtype=st.float32).device == "cpu"


def test_the_default_device_nests_and_leaves_cpu_operands_alone(device):
    x = st.randn(3, 3)
    st.set_default_device(device)
    try:
        with st.device("cpu"):
            assert st.ones(1).device == st.get_default_device() == "cpu"
        assert st.get_default_device() == device
        layers = st.nn.Sequential(st.nn.Linear(3, 4), st.nn.BatchNorm1d(4), st.nn.MultiheadAttention(4, 2), st.nn.LSTM(4, 2))
        assert {each.device for each in layers.state_dict().values()} == {device}
        stay = st.zeros_like(x), x.new_ones(2), x.matrix_exp(), st.as_tensor([1], None, "cpu"), st.nn.Linear(1, 1, device="cpu").weight
        assert {each.device for each in stay} == {"cpu"}
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            assert pool.submit(st.ones, 1).result().device == "cpu"
        with pytest.raises(ValueError, match="not available"):
            st.set_default_device("wgpu:99")
    finally:
        st.set_default_device(None)
    assert st.ones(1).device == st.nn.Linear(1, 1).weight.device == "cpu"


def test_a_lost_device_is_an_error_and_the_cpu_goes_on(device):
    """A WebGPU device is given up when a wait times out. The emulator of CUDA and HIP can be told to fail a launch."""
    if not next(each.software for each in st.devices() if each.id == device):
        pytest.skip("hardware cannot be made to fail")
    source = f"""
        import ctypes, os
        backend = {device.partition(":")[0].upper()!r}
        x = torch.ones(8, 8, device="cuda")
        if backend != "WGPU":
            ctypes.CDLL(os.environ[f"ST_{{backend}}_LIBRARY"]).simt_fail(b"cuLaunchKernel=719")  # CUDA_ERROR_LAUNCH_FAILED

        def error_of(function):
            try:
                function()
            except spiraltorch.Error as error:
                assert error.status == "ST_E_DEVICE", error
                return str(error)

        def multiply(size):
            ones = torch.ones(size, size, device="cuda")
            return (ones @ ones)[0, 0].item()

        assert any(error_of(lambda: multiply(int(64 * 1.5**step))) for step in range(12))
        for use in (lambda: x + x, x.cpu, x.tolist, x.matrix_exp, lambda: torch.ones(2, device="cuda"),
                    lambda: torch.rand(2).cuda(), lambda: spiraltorch.rolling_median(x, 2), torch.cuda.synchronize):
            assert "was lost" in error_of(use)
        del x
        weight = torch.ones(3, requires_grad=True)
        weight.square().sum().backward()
        torch.optim.SGD([weight], 0.25).step()
        assert weight.tolist() == [0.5] * 3
    """
    assert any(run_script(device, source, ST_WGPU_TIMEOUT=str(0.02 * 3**step)) for step in range(8))  # a busy machine opens it slowly


def test_a_scaler_waits_once_in_a_step(device):
    parameters = [st.nn.Parameter(st.ones(8, device=place)) for place in [device] * 20 + ["cpu"]]
    optimizer, scaler = st.optim.SGD(parameters, lr=0.5), st.amp.GradScaler("cuda")
    for bad in 0, 19, 20, None:
        for number, each in enumerate(parameters):
            each.grad = st.full((8,), float("inf") if number == bad else 1.0, device=each.device)
        before = st.accelerator.counts()
        scaler.unscale_(optimizer)
        scaler.step(optimizer)
        scaler.update()
        assert (st.accelerator.counts() - before).waits == 1
        assert parameters[3].tolist() == [0.5 if bad is None else 1] * 8


def test_files_record_devices_only_in_the_place_of_pytorch(device, tmp_path):
    own, theirs = tmp_path / "own.pt", tmp_path / "theirs.pt"
    st.save({"x": st.ones(2, device=device)}, own, format="pt")
    assert run_script(device, f"""
        def devices(*arguments, **options):
            saved = torch.load({str(theirs)!r}, *arguments, **options)
            assert saved["view"].is_meta or saved["view"].tolist() == [1, 2]
            return [saved[name].device.type for name in ("gpu", "view", "cpu")]

        x = torch.arange(3.0, device="cuda")
        torch.save({{"gpu": x, "view": x[1:], "cpu": torch.ones(1)}}, {str(theirs)!r})
        assert devices() == devices(lambda storage, location: None) == devices(dict(mps="cpu")) == ["cuda", "cuda", "cpu"]
        assert devices("cpu") == devices({{"cuda:0": "cpu"}}) == devices(lambda storage, location: storage) == ["cpu"] * 3
        assert devices("cuda") == devices(dict(cpu="cuda")) == devices(lambda storage, location: storage.cuda(0)) == ["cuda"] * 3
        assert devices({{"cuda:0": "meta"}}) == ["meta", "meta", "cpu"] and torch.load({str(own)!r})["x"].is_cpu

        import os
        if hasattr(os, "fork"):  # as a DataLoader's worker, which cannot use the GPU
            if os.fork() == 0:
                os._exit(devices() != ["cpu"] * 3)
            assert os.wait()[1] == 0

        torch.save(torch.nn.Linear(4, 2).to("cuda"), {str(own)!r})
        model = torch.load({str(own)!r}, weights_only=False)
        model(torch.ones(4, device="cuda")).sum().backward()
        assert model.weight.is_cuda and model.weight.grad.tolist() == [[1] * 4] * 2
    """)
    assert st.load(theirs)["gpu"].is_cpu
    theirs.write_bytes(renamed(theirs, b"cuda:0", b"mtia:7"))
    assert run_script(device, f"assert torch.load({str(theirs)!r})['view'].is_cpu")


def test_files_record_only_names_that_pytorch_knows(device, monkeypatch):
    monkeypatch.setattr("spiraltorch._core.torch_mode.has_torch_name", True)
    x = st.ones(2, device=device)
    st.save(x, file := io.BytesIO(), format="pt")
    assert (str(x.device).encode() in zipfile.ZipFile(file).read("archive/data.pkl")) == (x.device.type in ("cuda", "mps"))


def renamed(path, old, new):
    """Return a zip archive in whose entries one string is replaced by another."""
    with zipfile.ZipFile(path) as source, zipfile.ZipFile(result := io.BytesIO(), "w") as target:
        assert old in source.read("archive/data.pkl")
        for name in source.namelist():
            target.writestr(name, source.read(name).replace(old, new))
    return result.getvalue()
