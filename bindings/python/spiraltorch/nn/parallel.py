# SPDX-License-Identifier: AGPL-3.0-or-later
"""Data-parallel training: every process has a copy of the model, and the gradients are averaged."""
from __future__ import annotations

import contextlib
import itertools
import typing
import weakref

from .. import distributed as dist  # under as_torch, `distributed` is a submodule of this one
from .._core.devices import DeviceLike
from .._core.dtypes import uint8
from .._core.grad_mode import is_grad_enabled, no_grad
from .._tensor.creation import tensor, zeros_like
from .._tensor.hooks import RemovableHandle, after_pass
from .._tensor.fallback import map_tensors
from .._tensor.tensor import Tensor
from .module import Module
from .utils.convert_parameters import parameters_to_vector

__all__ = ["DataParallel", "DistributedDataParallel", "data_parallel"]

_DEFAULT_BUCKET_MB = 25
_IDLE_OPTIONS = ("check_reduction", "dim", "find_unused_parameters", "gradient_as_bucket_view", "static_graph")


class DataParallel(Module):
    """Call the wrapped ``module`` with the whole batch, on its own device. See ``data_parallel``."""

    device_ids: typing.Sequence[DeviceLike] | None = None

    def __init__(self, module: Module, device_ids: typing.Sequence[DeviceLike] | None = None, output_device: DeviceLike = None,
                 dim: int = 0, **options: object) -> None:
        super().__init__()
        self.module, self.device_ids, self.output_device, self.dim = module, device_ids, output_device, dim

    def forward(self, *arguments: object, **words: object) -> typing.Any:
        return data_parallel(self.module, arguments, module_kwargs=words)


def data_parallel(module: Module, inputs: object, device_ids: typing.Sequence[DeviceLike] | None = None, output_device: DeviceLike = None,
                  dim: int = 0, module_kwargs: dict[str, object] | None = None) -> typing.Any:
    """Call `module` with `inputs`, a tuple or a single argument. If the module is on a GPU, input tensors are moved there.

    The batch is never split among devices, so `device_ids`, `output_device` and `dim` have no effect.
    """
    args, kwargs = inputs if isinstance(inputs, tuple) else (inputs,), module_kwargs or {}
    first = next(module.parameters(), None) if isinstance(module, Module) else None
    if first is not None and not first.is_cpu:
        args, kwargs = map_tensors(lambda x: x.to(first.device), (args, kwargs))
    return module(*args, **kwargs)


class DistributedDataParallel(DataParallel):
    """Train `module` in all processes of ``spiraltorch.distributed``. With one process, it only calls the module.

    The constructor copies the parameters and buffers of rank 0 to the other ranks, unless `init_sync` is False. It raises RuntimeError if
    their names, shapes or dtypes differ. With `device_ids`, input tensors are moved to the module's device.

    A forward pass outside ``no_sync()`` and ``no_grad()`` makes the next ``backward`` end by averaging the gradients over all ranks, in
    buckets of about `bucket_cap_mb` MiB. With `broadcast_buffers`, it also copies the buffers of rank 0. Unlike in PyTorch, any further
    ``backward`` does so too, unless the latest forward pass was inside ``no_sync()``.

    A parameter may be unused on some ranks; if it is unused on all, its gradient stays None. So `find_unused_parameters` has no effect, and
    neither have `static_graph` and `gradient_as_bucket_view`.
    """

    require_backward_grad_sync = True  # whether a forward pass makes the next backward pass average the gradients
    broadcast_buffers = True
    bucket_bytes_cap = _DEFAULT_BUCKET_MB << 20
    _st_handles: typing.Sequence[RemovableHandle] = ()
    _st_pending: frozenset[str] = frozenset()  # the modes, "train" or "eval", of the forward passes that await an average
    _st_backward_passes = 0  # since the latest average
    _st_was_synchronized = False  # the latest forward pass with gradients was outside no_sync()

    def __init__(self, module: Module, device_ids: typing.Sequence[DeviceLike] | None = None, output_device: DeviceLike = None, *,
                 broadcast_buffers: bool = True, init_sync: bool = True, process_group: object = None,
                 bucket_cap_mb: float | None = None, **options: object) -> None:
        super().__init__(module, device_ids, output_device)
        self.broadcast_buffers = broadcast_buffers
        if bucket_cap_mb is not None:
            self.bucket_bytes_cap = int(bucket_cap_mb * 2**20)
        if dist.get_world_size(process_group) == 1:
            return
        if unknown := [name for name, value in options.items() if name not in _IDLE_OPTIONS and value is not None]:
            raise TypeError(f"{unknown[0]}: this option is not supported; leave it out")
        shared = [*module.named_parameters(), *(module.named_buffers() if broadcast_buffers else ())]
        _check_replicas(shared)
        if init_sync:
            self._st_broadcast([each for _, each in shared])

    def __getstate__(self) -> dict[str, object]:
        transient = ("_st_handles", "_st_pending", "_st_backward_passes", "_st_was_synchronized")
        return {name: each for name, each in vars(self).items() if name not in transient}

    @contextlib.contextmanager
    def no_sync(self) -> typing.Iterator[None]:
        """Run forward passes that request no average, so that gradients accumulate locally. A pending average is not canceled."""
        before, self.require_backward_grad_sync = self.require_backward_grad_sync, False
        try:
            yield
        finally:
            self.require_backward_grad_sync = before

    def forward(self, *arguments: object, **words: object) -> typing.Any:
        """Call the module. This does not communicate, so one rank can evaluate alone."""
        is_training = is_grad_enabled() and dist.get_world_size() > 1
        if is_training:
            if self.module.training:  # an evaluation has ended, and the other ranks may not have run it
                self._st_pending -= {"eval"}
            self._st_renew_hooks()
        output = super().forward(*arguments, **words) if self.device_ids else self.module(*arguments, **words)
        if is_training:
            self._st_was_synchronized = bool(self.require_backward_grad_sync)
            if self._st_was_synchronized:
                self._st_pending |= {"train" if self.module.training else "eval"}
        return output

    def _st_renew_hooks(self) -> None:
        """Parameters can be frozen or replaced at any time, so each forward pass registers the hooks again."""
        for handle in self._st_handles:
            handle.remove()
        finish = weakref.WeakMethod(self._st_finish_backward)  # the parameters must not keep this wrapper alive

        def hook(_: Tensor) -> None:
            if (method := finish()) is not None:
                after_pass(method)

        self._st_handles = [each.register_post_accumulate_grad_hook(hook) for each in self.parameters() if each.requires_grad]

    def _st_finish_backward(self) -> None:
        """A request from before the latest forward pass may be that of an evaluation on this rank alone, so the others must confirm it."""
        self._st_backward_passes += 1
        if not (self._st_pending or self._st_was_synchronized):
            return
        self._st_pending, world = frozenset(), dist._communicator(None)
        try:
            is_agreed = world is None or world.agree_to_average(self._st_backward_passes, self._st_was_synchronized)
        except RuntimeError as error:
            raise RuntimeError(f"DistributedDataParallel could not average the gradients: {error}. Each rank must run the same number "
                               "of backward passes, and each pass must reach a parameter") from None
        if is_agreed:
            self._st_backward_passes = 0
            self._st_synchronize()

    def _st_synchronize(self) -> None:
        parameters = list(self.parameters())
        with no_grad():
            is_used = tensor([each.requires_grad and each._share_gradient() is not None for each in parameters])
            dist.all_reduce(is_used, dist.ReduceOp.MAX)
            for bucket in _buckets(itertools.compress(parameters, is_used.tolist()), self.bucket_bytes_cap):
                flat = parameters_to_vector([zeros_like(each) if (gradient := each.grad) is None else gradient for each in bucket])
                dist.all_reduce(flat, dist.ReduceOp.AVG)
                for each, average in _parts(flat, bucket):
                    if (own := each._st_own_grad()) is None:
                        each.grad = average.clone()
                    else:
                        own.copy_(average)
        if self.broadcast_buffers:
            self._st_broadcast(self.buffers())

    def _st_broadcast(self, tensors: typing.Iterable[Tensor]) -> None:
        tensors = list(tensors)
        with no_grad():
            _broadcast_sparse([each for each in tensors if each.is_sparse])
            for bucket in _buckets((each for each in tensors if not each.is_sparse), self.bucket_bytes_cap):
                flat = parameters_to_vector(bucket)
                before = _bytes_of(flat)
                dist.broadcast(flat, 0)
                after, end = _bytes_of(flat), 0
                for each, source in _parts(flat, bucket) if after != before else ():
                    start, end = end, end + each.nbytes
                    if after[start:end] != before[start:end]:  # a write would invalidate retained graphs that use a constant buffer
                        each.copy_(source)


def _broadcast_sparse(tensors: list[typing.Any]) -> None:
    """Copy sparse tensors from rank 0. The ranks may have different numbers of entries, so they cannot share a bucket."""
    if not tensors:
        return
    by_rank: list[typing.Any] = [None] * dist.get_world_size()
    is_source = dist.get_rank() == 0
    dist.all_gather_object(by_rank, [each.data.cpu() for each in tensors] if is_source else None)
    for each, source in () if is_source else zip(tensors, by_rank[0], strict=True):
        each.copy_(source)


def _check_replicas(named: typing.Iterable[tuple[str, Tensor]]) -> None:
    """Raise RuntimeError on all ranks unless they have the same tensors."""
    layouts: list[typing.Any] = [None] * dist.get_world_size()
    dist.all_gather_object(layouts, [f"{name} ({each.dtype}, shape {tuple(each.shape)})" for name, each in named])
    for rank, layout in enumerate(layouts):
        for expected, found in itertools.zip_longest(layouts[0], layout, fillvalue="nothing"):
            if found != expected:
                raise RuntimeError(f"module: rank {rank} has {found} where rank 0 has {expected}; build the same model on all ranks")


def _buckets(tensors: typing.Iterable[Tensor], capacity: int) -> typing.Iterator[list[Tensor]]:
    """Group tensors of one dtype and device. A bucket is closed once it has `capacity` bytes."""
    open_buckets: dict[object, tuple[list[Tensor], int]] = {}
    for each in tensors:
        key = each.dtype, each.device
        bucket, size = open_buckets.pop(key, ([], 0))
        bucket.append(each)
        if size + each.nbytes >= capacity:
            yield bucket
        else:
            open_buckets[key] = bucket, size + each.nbytes
    yield from (bucket for bucket, _ in open_buckets.values())


def _bytes_of(flat: Tensor) -> bytes:
    """Return the bytes of a vector. Unlike its values, they tell -0 from +0, and a NaN equals itself."""
    return bytes(flat.cpu().view(uint8).numpy())


def _parts(flat: Tensor, bucket: typing.Sequence[Tensor]) -> typing.Iterator[tuple[Tensor, Tensor]]:
    """Yield each tensor of a bucket with its part of `flat`, in its shape."""
    for each, part in zip(bucket, flat.split([each.numel() for each in bucket]), strict=True):
        yield each, part.reshape(each.shape)
