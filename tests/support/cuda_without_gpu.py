# SPDX-License-Identifier: AGPL-3.0-or-later
"""Real PyTorch CUDA tensors without a GPU, through tests/torch_cuda/runtime_shim.c. A process has one driver, chosen before PyTorch loads:

emulator   runs our kernels, as late as CUDA allows. PyTorch's own kernels do nothing, except inside `pytorch_kernels_on_cpu`.
counting   runs nothing and counts every call, for launches, allocations, waits and host time.

usage: python tests/support/cuda_without_gpu.py emulator|counting ARGUMENTS    run `python ARGUMENTS` on that driver
"""

import collections
import contextlib
import ctypes
import functools
import importlib
import importlib.metadata
import os
import sys
import warnings
from collections.abc import Callable, Iterator
from typing import Any

from project_paths import BUILD

SHIM = BUILD / "tests/torch_cuda/libruntime_shim.so"
DRIVERS = {"emulator": BUILD / "tests/simt/libsimt.so", "counting": BUILD / "tests/torch_cuda/libcounting_driver.so"}
_WITHOUT_LAUNCHES = ("aten::empty", "aten::resize", "aten::set_", "aten::is_set_to", "aten::_local_scalar_dense")


def environment(driver: str) -> dict[str, str]:
    """Return the variables that put a new process on the driver."""
    library = str(DRIVERS[driver])
    settings = {"LD_PRELOAD": str(SHIM), "ST_CUDA_LIBRARY": library, "ST_NVRTC_LIBRARY": library}
    if driver == "counting":  # its kernels are empty: they would fail the check, and must not be stored
        settings.update(ST_SELF_CHECK="0", ST_KERNEL_CACHE="0")
    return settings


def obstacle(driver: str) -> str | None:
    """Return why this process cannot use the driver, or None."""
    if not (SHIM.exists() and DRIVERS[driver].exists()):
        return "the targets runtime_shim, counting_driver and simt are not built"

    try:
        needs = importlib.metadata.requires("torch") or []
    except importlib.metadata.PackageNotFoundError:
        needs = []
    if not any("-cu13" in each for each in needs):
        return "needs PyTorch for CUDA 13"

    if "torch" in sys.modules and os.environ.get("ST_CUDA_LIBRARY") != str(DRIVERS[driver]):
        return "needs a process of its own, since PyTorch is already loaded"
    return None


def start(driver: str) -> Any:
    """Put this process and its children on the driver, and return the module torch."""
    os.environ.update(environment(driver))
    ctypes.CDLL(str(SHIM), ctypes.RTLD_GLOBAL)
    importlib.import_module("spiraltorch").reload()

    torch = importlib.import_module("torch")
    # pytest prints the tensors of a failed assertion, and printing needs PyTorch's kernels.
    torch.Tensor.__repr__ = lambda x: f"CUDA {on_host(x)!r}" if type(x) is torch.Tensor and x.is_cuda else torch._tensor_str._str(x)
    return torch


def compile_with_inductor(function: Callable[..., Any]) -> Any:
    """Return torch.compile(function). Triton cannot run here, so the function may only have operators that Inductor calls as they are."""
    # Inductor asks Triton's driver for a cache key even then.
    importlib.import_module("torch.utils._triton").triton_hash_with_backend = lambda: "no Triton"  # type: ignore[attr-defined]
    options = {"compile_threads": 1, "force_disable_caches": True}
    return sys.modules["torch"].compile(function, fullgraph=True, options=options)


def take_counts() -> collections.Counter[str]:
    """Return the counting driver's calls since the last time, by name."""
    take, count = ctypes.CDLL(str(DRIVERS["counting"])).counting_take, ctypes.c_uint64()
    take.restype = ctypes.c_char_p
    counts: dict[str, int] = {}
    while (name := take(ctypes.c_size_t(len(counts)), ctypes.byref(count))) is not None:
        counts[name.decode()] = count.value
    return +collections.Counter(counts)


def counts_of(call: Callable[[], object], warm_ups: int = 2) -> collections.Counter[str]:
    """Return the driver calls of a repeated call. Our launches are cuLaunchKernel, and PyTorch's are torch_launch and torch_memset."""
    for _ in range(warm_ups):
        call()
    take_counts()
    call()
    return take_counts()


def waits(counts: collections.Counter[str]) -> int:
    return sum(count for name, count in counts.items() if name.endswith("Synchronize"))


def on_host(tensor: Any) -> Any:
    """Return a CPU tensor over a CUDA tensor's memory, without waiting. The memory of both drivers is the host's."""
    torch, storage = sys.modules["torch"], tensor.untyped_storage()
    if tensor.numel() == 0:
        return torch.empty(tensor.shape, dtype=tensor.dtype)

    memory = torch.frombuffer((ctypes.c_char * storage.nbytes()).from_address(storage.data_ptr()), dtype=torch.uint8)
    return torch.empty(0, dtype=tensor.dtype).set_(memory.untyped_storage(), tensor.storage_offset(), tensor.shape, tensor.stride())


def _run_on_cpu(operator: Any, *args: Any, **kwargs: Any) -> Any:
    torch = sys.modules["torch"]
    torch.cuda.current_stream().synchronize()
    originals: dict[int, tuple[Any, Any]] = {}  # by the id of the copy

    def download(tensor: Any) -> Any:
        copy = on_host(tensor).clone() if tensor.is_cuda else tensor
        originals[id(copy)] = tensor, copy
        return copy

    def upload(copy: Any) -> Any:
        tensor = originals[id(copy)][0] if id(copy) in originals else torch.empty_like(copy, device="cuda")
        if tensor.is_cuda:  # out= may have to grow
            on_host(tensor if tensor.shape == copy.shape else tensor.resize_(copy.shape)).copy_(copy)
        return tensor

    args, kwargs = torch.utils._pytree.tree_map_only(torch.Tensor, download, (args, kwargs))
    result = operator(*args, **(kwargs | {"device": "cpu"} if "device" in kwargs else kwargs))
    return torch.utils._pytree.tree_map_only(torch.Tensor, upload, result)


@contextlib.contextmanager
def pytorch_kernels_on_cpu() -> Iterator[None]:
    """Replace PyTorch's CUDA kernels by its CPU kernels, so that whole programs run on the emulator. They wait, and cannot be captured."""
    torch = sys.modules["torch"]
    has_kernel = torch._C._dispatch_has_kernel_for_dispatch_key
    names = [name for name in torch._C._dispatch_get_all_op_names() if has_kernel(name, "CUDA") and has_kernel(name, "CPU")]

    library = torch.library.Library("aten", "IMPL")
    others = torch.library.Library("torchvision", "IMPL")

    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "(?s).*Overriding a previously registered kernel")
        for name in [*names, "aten::copy_"]:
            space, _, rest = name.partition("::")
            base, _, overload = rest.partition(".")
            operator = getattr(getattr(getattr(torch.ops, space), base), overload or "default")
            if space in ("aten", "torchvision") and not operator.is_view and not name.startswith(_WITHOUT_LAUNCHES):
                (library if space == "aten" else others).impl(rest, functools.partial(_run_on_cpu, operator), "CUDA")

    # A program under test may replace some of these kernels in turn, which torch.library allows only once.
    torch.library._impls -= library._op_impls
    library._op_impls.clear()

    try:
        yield
    finally:
        library._destroy()
        others._destroy()


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] not in DRIVERS:
        sys.exit(__doc__)
    path = os.pathsep.join([str(BUILD / "python"), os.path.dirname(os.path.abspath(__file__))])
    os.execve(sys.executable, [sys.executable, *sys.argv[2:]], os.environ | environment(sys.argv[1]) | {"PYTHONPATH": path})
