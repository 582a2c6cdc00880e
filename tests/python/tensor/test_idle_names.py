# SPDX-License-Identifier: AGPL-3.0-or-later
"""Names of PyTorch's that programs ask or set, and that have nothing to do where all is calculated on the CPU."""
import copy
import pickle
import sys
import warnings

import pytest

numpy = pytest.importorskip("numpy")
import spiraltorch as torch  # noqa: E402


def test_a_device_is_its_name():
    cpu, second = torch.device("cpu"), torch.device("cuda", 1)
    assert (cpu, str(cpu), f"{cpu}", cpu.type, cpu.index) == ("cpu", "cpu", "cpu", "cpu", None)
    assert (second, second.type, second.index) == ("cuda:1", "cuda", 1) and torch.device(second) == second
    assert repr(second) == "device(type='cuda', index=1)" and pickle.loads(pickle.dumps(second)).index == 1
    x = torch.ones(2)
    assert x.device == "cpu" and x.device == cpu and x.to(cpu) is x and isinstance(x.device, torch.device)
    for wrong in ("", "cpu:", 0, "Cpu"):
        with pytest.raises(RuntimeError, match="is not a device name; expected a name such as"):
            torch.device(wrong)


def test_dtypes_have_pytorchs_names():
    assert (torch.float, torch.double, torch.long) == (torch.float32, torch.float64, torch.int64)
    assert copy.deepcopy(torch.bool) is torch.bool and pickle.loads(pickle.dumps(torch.long)) is torch.int64
    assert torch.float16.is_floating_point and not torch.long.is_floating_point
    for make in (lambda dtype: torch.zeros(2, dtype=dtype), lambda dtype: torch.tensor([1.0], dtype=dtype), torch.ones(2).to):
        assert make(torch.half).dtype is torch.float16 and make(torch.int).dtype is torch.int32
        with pytest.raises(TypeError, match="uint64'>; tensors have float32"):
            make(numpy.uint64)


def test_there_is_no_accelerator():
    assert not torch.cuda.is_available() and not torch.cuda.is_bf16_supported() and torch.cuda.device_count() == 0
    assert not torch.accelerator.is_available() and torch.accelerator.current_accelerator() is None
    assert not torch.backends.mps.is_available() and not torch.backends.cudnn.is_available() and not torch.backends.cuda.is_built()
    torch.cuda.manual_seed_all(1)
    torch.backends.cuda.matmul.allow_tf32 = torch.backends.cudnn.benchmark = True
    with pytest.raises(ValueError, match="is not available; the devices are cpu"):
        torch.ones(2).to("cuda")


def step(mixed):
    """One step of training as programs write it that mix precisions."""
    torch.manual_seed(3)
    model = torch.nn.Linear(3, 1)
    optimiser, scaler = torch.optim.SGD(model.parameters(), lr=0.1), torch.cuda.amp.GradScaler()
    x = torch.randn(5, 3)
    if mixed:
        with torch.autocast(device_type="cpu", dtype=torch.bfloat16):
            loss = (torch.compile(model, mode="max-autotune")(x)**2).mean()
        scaler.scale(loss).backward()
        scaler.unscale_(optimiser)
        scaler.step(optimiser)
        scaler.update()
    else:
        (model(x)**2).mean().backward()
        optimiser.step()
    return model.weight.tolist()


def test_autocast_warns_once_if_it_is_enabled(monkeypatch):
    monkeypatch.setattr(torch.autocast, "_has_warned", False)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        torch.autocast("cpu", enabled=False), torch.autocast("cpu", torch.float32), torch.cuda.amp.autocast(False)
        with pytest.warns(UserWarning, match="autocast has no effect") as caught:
            torch.autocast("cpu", torch.bfloat16), torch.cuda.amp.autocast()
    assert [warning.filename for warning in caught] == [__file__]


@pytest.mark.filterwarnings("ignore:autocast has no effect")
def test_mixed_precision_and_compiling_change_nothing():
    assert step(True) == step(False)

    @torch.compile(dynamic=True)
    @torch.amp.autocast("cpu")
    def twice(x):
        return x * 2

    assert twice(torch.ones(1)).dtype is torch.float32


def test_a_group_has_one_process(monkeypatch):
    group = torch.distributed
    group.init_process_group(backend="gloo", rank=0, world_size=1)
    assert (group.is_initialized(), group.get_rank(), group.get_world_size()) == (True, 0, 1)
    model = torch.nn.Linear(2, 1)
    wrapped = torch.nn.parallel.DistributedDataParallel(model, device_ids=None)
    with wrapped.no_sync():
        assert wrapped(torch.ones(1, 2)).item() == model(torch.ones(1, 2)).item()
    assert wrapped.module is model and list(wrapped.state_dict()) == ["module.weight", "module.bias"]
    group.destroy_process_group()
    monkeypatch.setenv("WORLD_SIZE", "4")
    monkeypatch.setitem(sys.modules, "mpi4py.MPI", None)
    with pytest.raises(RuntimeError, match="world_size: 4; several processes need mpi4py"):
        group.init_process_group("nccl")
    assert not group.is_initialized()


def test_an_unavailable_device_gives_the_reason():
    missing = next((each for each in torch.devices() if not each.available), None) or pytest.skip("every backend has a device")
    with pytest.raises(ValueError) as caught:
        torch.ones(2).to(missing.id)
    assert str(caught.value).endswith(f"({missing.reason})")


@pytest.mark.parametrize("bad", [float("inf"), float("nan")])
def test_a_scaler_skips_steps_with_gradients_that_are_not_finite(bad):
    weight, unused = torch.ones(2, requires_grad=True), torch.ones(1, requires_grad=True)
    optimizer, scaler = torch.optim.SGD([unused, weight], lr=0.5), torch.amp.GradScaler("cpu")

    def train(scaler, gradient, clips=False):
        optimizer.zero_grad()
        scaler.scale((weight * torch.tensor([1.0, gradient])).sum()).backward()
        if clips:
            scaler.unscale_(optimizer)
            torch.nn.utils.clip_grad_value_([weight], 1)
        scaler.step(optimizer)
        scaler.update()
        return weight.tolist()

    assert train(scaler, bad) == train(scaler, bad, clips=True) == [1, 1] and train(scaler, 2) == [0.5, 0]
    assert scaler.is_enabled() and train(torch.amp.GradScaler(enabled=False), bad)[0] == 0
    assert not any(torch.amp.GradScaler(*device, 2.0, 2.0, 0.5, 100, False).is_enabled() for device in ([], ["cpu"]))


@pytest.mark.parametrize("kind", ["cuda", "ipu", "maia", "mps", "mtia", "vulkan", "xla", "xpu"])
def test_a_tensor_is_on_no_other_type_of_device(kind):
    assert getattr(torch.zeros(1), f"is_{kind}") is False and getattr(torch.eye(2).to_sparse(), f"is_{kind}") is False


def test_the_state_of_a_scaler():
    scaler, other = torch.amp.GradScaler("cpu", 8.0, 3.0, backoff_factor=0.25), torch.cuda.amp.GradScaler(8.0, 4.0)
    scaler.set_growth_interval(7)
    assert scaler.state_dict() == {"scale": 1, "growth_factor": 3, "backoff_factor": 0.25, "growth_interval": 7, "_growth_tracker": 0}
    other.load_state_dict({})
    assert other.get_growth_factor() == 4 and torch.amp.GradScaler(enabled=False).state_dict() == {}
    other.load_state_dict(scaler.state_dict())
    assert (other.get_growth_factor(), other.get_backoff_factor(), other.get_growth_interval()) == (3, 0.25, 7)


def test_errors_of_settings_and_capsules_are_runtime_errors():
    capsule = torch.ones(2).__dlpack__()
    torch.from_dlpack(capsule)
    for call, kind, words in [(lambda: torch.set_num_threads(0), ValueError, "threads"),
                              (lambda: torch.ones(1).to("cdua"), ValueError, "cdua"),
                              (lambda: torch.from_dlpack(capsule), TypeError, "already been consumed")]:
        with pytest.raises(RuntimeError, match=words) as caught:
            call()
        assert isinstance(caught.value, kind)


def test_unknown_device_types():
    assert torch.device("xla:1").index == 1
    with pytest.raises(RuntimeError, match="unknown type"):
        torch.device("foo")
