# SPDX-License-Identifier: AGPL-3.0-or-later
"""TensorBoard logs, compatible with ``torch.utils.tensorboard``. They need the package tensorboardX or tensorboard."""
from __future__ import annotations

import functools
import importlib
import os
import typing
import warnings

from ..._core.dtypes import bfloat16
from ..._tensor.fallback import map_tensors

__all__ = ["SummaryWriter"]

_Number = typing.Optional[float]


def _import_backend() -> typing.Any:
    """Return the module that writes the files. tensorboardX comes first, because programs may pass options that only it has."""
    for package, module in (("tensorboardX", "tensorboardX"), ("tensorboard", f"{__name__}._native")):
        try:
            importlib.import_module(package)
        except ModuleNotFoundError as error:
            if error.name != package:
                raise
        else:
            return importlib.import_module(module)
    raise ModuleNotFoundError("spiraltorch.utils.tensorboard needs tensorboardX or tensorboard: pip install tensorboard",
                              name="tensorboardX")


_backend = _import_backend()


def _arrays(value: object) -> typing.Any:
    """Replace tensors with arrays, or scalars with numbers. tensorboardX would import PyTorch to convert them."""
    return map_tensors(lambda x: (x.float() if x.dtype is bfloat16 else x).numpy(force=True) if x.ndim else x.item(), value)


def _delegate(name: str) -> typing.Callable[..., typing.Any]:
    @functools.wraps(getattr(_backend.SummaryWriter, name), assigned=("__name__", "__qualname__"))
    def method(self: SummaryWriter, *args: object, **options: object) -> typing.Any:
        return getattr(self._writer, name)(*_arrays(args), **_arrays(options))

    method.__doc__ = f"Like ``{name}`` of PyTorch's writer. It takes tensors or arrays."
    return method


class SummaryWriter:
    """Writes event files for TensorBoard to `log_dir`, by default a new folder in ./runs whose name ends with `comment`.

    Events are written in the background, at the latest after `flush_secs` seconds or `max_queue` events. Call ``close`` at the end, or use
    a ``with`` block. `purge_step` hides the events of an earlier run from that step on.
    """

    def __init__(self, log_dir: str | os.PathLike[str] | None = None, comment: str = "",
                 purge_step: int | None = None, max_queue: int = 10, flush_secs: int = 120, filename_suffix: str = "") -> None:
        self._writer = _backend.SummaryWriter(log_dir and os.fspath(log_dir), comment=comment, purge_step=purge_step,
                                              max_queue=max_queue, flush_secs=flush_secs, filename_suffix=filename_suffix)
        self.log_dir: str = self._writer.logdir

    def __enter__(self) -> SummaryWriter:
        return self

    def __exit__(self, *_: object) -> None:
        self._writer.close()

    def _get_file_writer(self) -> typing.Any:
        """Return the object whose ``add_summary`` takes the results of ``summary.hparams``. Lightning calls this."""
        return self._writer._get_file_writer()

    def get_logdir(self) -> str:
        """Return the folder of the event files."""
        return self.log_dir

    def add_scalar(self, tag: str, scalar_value: typing.SupportsFloat, global_step: _Number = None, walltime: _Number = None,
                   new_style: bool = False) -> None:
        """Log a number, as float32. TensorBoard shows both values of `new_style` alike, so it has no effect."""
        self._writer.add_scalar(tag, *_arrays((scalar_value, global_step)), walltime)

    def add_hparams(self, hparam_dict: dict[str, typing.Any], metric_dict: dict[str, typing.Any], *,
                    run_name: str | None = None, global_step: _Number = None) -> None:
        """Log hyperparameters with the metrics that they gave, in the subfolder `run_name`."""
        self._writer.add_hparams(*_arrays((hparam_dict, metric_dict)), run_name, global_step)

    def add_graph(self, model: object, input_to_model: object = None, verbose: bool = False, use_strict_trace: bool = True) -> None:
        """Warn that no graph is logged. That needs PyTorch's tracer."""
        warnings.warn("add_graph: SpiralTorch cannot trace a model, so the log will have no graph", stacklevel=2)


for _name in ("add_audio add_custom_scalars add_embedding add_figure add_histogram add_histogram_raw add_image add_image_with_boxes "
              "add_images add_mesh add_pr_curve add_pr_curve_raw add_scalars add_text add_video close flush").split():
    setattr(SummaryWriter, _name, _delegate(_name))
