# SPDX-License-Identifier: AGPL-3.0-or-later
"""peers.py - who else ranks or transforms rows on GPUs, where installed: timed on the same data, ranks compared with torch's."""
import functools
import importlib
import statistics

import numpy


def time_ns(torch, call):
    """The median of nine batches of ten calls, by the device's own clock."""
    times, gpu = [], torch.cuda if torch.cuda.is_available() else torch.mps
    for _ in range(3):
        call()
    for _ in range(9):
        begun, ended = gpu.Event(enable_timing=True), gpu.Event(enable_timing=True)
        begun.record()
        for _ in range(10):
            call()
        ended.record()
        ended.synchronize()
        times.append(begun.elapsed_time(ended) * 1e6 / 10)
    return statistics.median(times)


def of_torch(torch):
    return lambda x, k: torch.topk(x, k, dim=1).values


def of_cub(torch):
    """torch.sort of whole rows, which is CUB's segmented radix sort: what a top-k costs that sorts all."""
    return lambda x, k: torch.sort(x, dim=1, descending=True).values[:, :k]


def of_cupy(torch):
    cupy = importlib.import_module("cupy")

    def call(x, k):
        with cupy.cuda.ExternalStream(torch.cuda.current_stream().cuda_stream):
            found = cupy.partition(cupy.asarray(x), x.shape[1] - k, axis=1)[:, x.shape[1] - k:]
            return torch.as_tensor(found, device=x.device)
    return call


def of_raft(torch):
    select_k = importlib.import_module("pylibraft.matrix").select_k
    handle = importlib.import_module("pylibraft.common").DeviceResources(torch.cuda.current_stream().cuda_stream)

    def call(x, k):
        values, indices = torch.empty(len(x), k, device=x.device), torch.empty(len(x), k, dtype=torch.int64, device=x.device)
        select_k(x, distances=values, indices=indices, select_min=False, handle=handle)
        return values
    return call


def of_flashinfer(torch):
    top_k = importlib.import_module("flashinfer").top_k
    return lambda x, k: top_k(x, k, sorted=True)[0]


MAKERS = {"torch": of_torch, "cub sort": of_cub, "cupy": of_cupy, "raft": of_raft, "flashinfer": of_flashinfer}


class Peers:
    """All that are installed; none where torch has no GPU."""

    def __init__(self):
        self.calls = {}
        try:
            torch = importlib.import_module("torch")
        except ImportError:
            torch = None
        self.device = "cuda" if torch and torch.cuda.is_available() else "mps"
        self.torch = torch if torch and (self.device == "cuda" or torch.backends.mps.is_available()) else None
        for name, maker in MAKERS.items() if self.torch else ():
            try:
                self.calls[name] = maker(self.torch)
                module = importlib.import_module({"cub sort": "torch", "raft": "pylibraft"}.get(name, name))
                print(f"{name}: {module.__name__} {module.__version__}")
            except Exception as error:  # whatever an installation that does not fit this machine says
                print(f"{name}: left out, {type(error).__name__}: {str(error).splitlines()[0] if str(error) else ''}")

    def copy_bandwidth(self):
        """Bytes read and written per nanosecond; None without torch."""
        if not self.torch:
            return None
        source = self.torch.randn(1 << (29 if self.device == "cuda" else 27), device=self.device)
        target = self.torch.empty_like(source)
        return 2 * source.nbytes / time_ns(self.torch, lambda: target.copy_(source))

    def fft_times(self, rows, cols):
        """Nanoseconds of torch.fft, which is cuFFT or hipFFT, for complex lines; none without torch."""
        if not self.torch:
            return {}
        x = self.torch.randn(rows, cols, dtype=self.torch.complex64, device=self.device)
        return {"torch.fft": time_ns(self.torch, lambda: self.torch.fft.fft(x))}

    def order_times(self, kind, rows, cols, k, file):
        """Nanoseconds of torch's median, sort or top-k for a case of resident.c; none without torch, which also lacks mid-k."""
        if not self.torch or (kind == "midk" and k > 1):
            return {}
        x = self.torch.from_numpy(numpy.fromfile(file, numpy.float32)).to(self.device)
        x = x.reshape(cols, rows).T if kind == "stack" else x.reshape(rows, cols)
        if kind != "topk":
            return {"torch": time_ns(self.torch, x.median if rows == 1 else functools.partial(x.median, 1))}
        return {"torch": time_ns(self.torch, functools.partial(x.sort, 1, True) if k == cols else functools.partial(x.topk, k))}

    def times(self, dtype, rows, cols, k, file):
        """Nanoseconds of each peer that answers, and rightly, on the rows of a file."""
        if not self.torch:
            return {}
        host = self.torch.from_numpy(numpy.fromfile(file, numpy.int16 if dtype == "bf16" else numpy.float32))
        x = (host.view(self.torch.bfloat16) if dtype == "bf16" else host).reshape(rows, cols).to(self.device)
        want, found = self.torch.topk(x, k, dim=1).values.float(), {}
        for name, call in self.calls.items():
            try:
                if not self.torch.equal(call(x, k).float().sort(dim=1, descending=True).values, want):
                    print(f"{name}: WRONG for {dtype} {rows} x {cols}, k {k}")
                    continue
                found[name] = time_ns(self.torch, functools.partial(call, x, k))
            except Exception as error:  # a dtype, a k or a size that it does not take
                print(f"{name}: not for {dtype} {rows} x {cols}, k {k}: {type(error).__name__}")
        return found
