# SPDX-License-Identifier: AGPL-3.0-or-later
"""A writer of event files. Its methods have the parameters of PyTorch's."""
from __future__ import annotations

import math
import os
import re
import socket
import time
import typing
from pathlib import Path

import numpy
from google.protobuf import text_format
from tensorboard.compat.proto import event_pb2
from tensorboard.plugins.projector.projector_config_pb2 import ProjectorConfig
from tensorboard.summary.writer.event_file_writer import EventFileWriter

from . import images, summary
from .images import Array

_Number: typing.TypeAlias = typing.Optional[float]
_MAX_THRESHOLDS = 127  # PyTorch's limit


class _FileWriter:
    def __init__(self, folder: str, *options: typing.Any) -> None:
        self.events = EventFileWriter(folder, *options)

    def add_summary(self, summary: summary.Message, global_step: _Number = None, walltime: _Number = None) -> None:
        self.add_event(global_step, walltime, summary=summary)

    def add_event(self, step: _Number, walltime: _Number, **fields: object) -> None:
        self.events.add_event(event_pb2.Event(wall_time=time.time() if walltime is None else walltime, step=int(step or 0), **fields))


class SummaryWriter:
    def __init__(self, logdir: str | None, comment: str, purge_step: int | None, max_queue: int, flush_secs: int,
                 filename_suffix: str) -> None:
        self.logdir = logdir or os.path.join("runs", f"{time.strftime('%b%d_%H-%M-%S')}_{socket.gethostname()}{comment}")
        self._options = (max_queue, flush_secs, filename_suffix)
        self._files: dict[str, _FileWriter] = {}
        self._projector = ProjectorConfig()
        file = self._get_file_writer()
        if purge_step is not None:
            file.add_event(purge_step, None, file_version="brain.Event:2")
            file.add_event(purge_step, None, session_log={"status": "START"})

    def __getstate__(self) -> dict[str, object]:
        return {**vars(self), "_files": {}}

    def _get_file_writer(self, subfolder: str = "") -> _FileWriter:
        """Return the open file of a subfolder. After ``close``, this starts a new file."""
        if subfolder not in self._files:
            self._files[subfolder] = _FileWriter(os.path.join(self.logdir, subfolder), *self._options)
        return self._files[subfolder]

    def _add(self, message: summary.Message, step: _Number, walltime: _Number) -> None:
        self._get_file_writer().add_summary(message, step, walltime)

    def flush(self) -> None:
        for file in self._files.values():
            file.events.flush()

    def close(self) -> None:
        while self._files:
            self._files.popitem()[1].events.close()

    def add_scalar(self, tag: str, scalar_value: Array, global_step: _Number = None, walltime: _Number = None) -> None:
        self._add(summary.scalar(tag, scalar_value), global_step, walltime)

    def add_scalars(self, main_tag: str, tag_scalar_dict: dict[str, Array], global_step: _Number = None, walltime: _Number = None) -> None:
        for tag, value in tag_scalar_dict.items():
            self._get_file_writer(f"{main_tag.replace('/', '_')}_{tag}").add_summary(summary.scalar(main_tag, value), global_step, walltime)

    def add_hparams(self, hparam_dict: dict[str, typing.Any], metric_dict: dict[str, Array], name: str | None,
                    global_step: _Number) -> None:
        messages = [*summary.hparams(hparam_dict, metric_dict), *(summary.scalar(*each) for each in metric_dict.items())]
        file = _FileWriter(os.path.join(self.logdir, name or str(time.time())), *self._options)
        for message in messages:
            file.add_summary(message, global_step)
        file.events.close()

    def add_histogram(self, tag: str, values: Array, global_step: _Number = None, bins: Array = "tensorflow", walltime: _Number = None,
                      max_bins: int | None = None) -> None:
        self._add(summary.histogram(tag, values, bins, max_bins), global_step, walltime)

    def add_histogram_raw(self, tag: str, min: float, max: float, num: float, sum: float, sum_squares: float, bucket_limits: Array,
                          bucket_counts: Array, global_step: _Number = None, walltime: _Number = None) -> None:
        if len(bucket_limits) != len(bucket_counts):
            raise ValueError(f"bucket_counts: has {len(bucket_counts)} items; give one for each of the {len(bucket_limits)} limits")
        self._add(summary.of_value(tag, histo={"min": min, "max": max, "num": num, "sum": sum, "sum_squares": sum_squares,
                                               "bucket_limit": bucket_limits, "bucket": bucket_counts}), global_step, walltime)

    def add_image(self, tag: str, img_tensor: Array, global_step: _Number = None, walltime: _Number = None,
                  dataformats: str = "CHW") -> None:
        self.add_image_with_boxes(tag, img_tensor, (), global_step, walltime, 1, dataformats)

    def add_images(self, tag: str, img_tensor: Array, global_step: _Number = None, walltime: _Number = None,
                   dataformats: str = "NCHW") -> None:
        self.add_image(tag, img_tensor, global_step, walltime, dataformats)

    def add_image_with_boxes(self, tag: str, img_tensor: Array, box_tensor: Array, global_step: _Number = None, walltime: _Number = None,
                             rescale: float = 1, dataformats: str = "CHW", labels: str | list[str] | None = None) -> None:
        from PIL import ImageDraw

        picture = images.grid(images.as_batch("img_tensor", img_tensor, dataformats))
        names = [labels] if isinstance(labels, str) else [""] * len(box_tensor) if labels is None else labels
        if len(names) != len(box_tensor):
            raise ValueError(f"labels: has {len(names)} items; give one for each of the {len(box_tensor)} boxes")
        drawing = ImageDraw.Draw(picture)
        for (left, top, right, bottom), name in zip(numpy.asarray(box_tensor).tolist(), names, strict=True):
            drawing.line([(left, top), (left, bottom), (right, bottom), (right, top), (left, top)], "red", 2)
            if name:
                drawing.text((left + 2, top + 2), name, "red")
        picture = picture.resize((int(picture.width * rescale), int(picture.height * rescale)))
        self._add(summary.image(tag, picture, images.encoded(picture)), global_step, walltime)

    def add_figure(self, tag: str, figure: typing.Any, global_step: _Number = None, close: bool = True, walltime: _Number = None) -> None:
        from matplotlib import pyplot
        from matplotlib.backends.backend_agg import FigureCanvasAgg

        pictures = []
        for each in figure if isinstance(figure, list) else [figure]:
            canvas = FigureCanvasAgg(each)
            canvas.draw()
            pictures.append(numpy.array(canvas.buffer_rgba())[..., :3])
            if close:
                pyplot.close(each)
        self.add_image(tag, numpy.stack(pictures), global_step, walltime, "NHWC")

    def add_video(self, tag: str, vid_tensor: Array, global_step: _Number = None, fps: float = 4, walltime: _Number = None) -> None:
        if numpy.ndim(vid_tensor) != 5:
            raise ValueError(f"vid_tensor: has the shape {numpy.shape(vid_tensor)}; expected (N, T, C, H, W)")
        first, *rest = (images.grid(images.as_batch("vid_tensor", frame, "NCHW")) for frame in numpy.swapaxes(vid_tensor, 0, 1))
        content = images.encoded(first, "GIF", save_all=True, append_images=rest, duration=1000 / fps, loop=0)
        self._add(summary.image(tag, first, content), global_step, walltime)

    def add_audio(self, tag: str, snd_tensor: Array, global_step: _Number = None, sample_rate: int = 44100,
                  walltime: _Number = None) -> None:
        self._add(summary.audio(tag, snd_tensor, sample_rate), global_step, walltime)

    def add_text(self, tag: str, text_string: str, global_step: _Number = None, walltime: _Number = None) -> None:
        self._add(summary.of_plugin(f"{tag}/text_summary", "text", [text_string.encode()]), global_step, walltime)

    def add_pr_curve(self, tag: str, labels: Array, predictions: Array, global_step: _Number = None, num_thresholds: int = 127,
                     weights: Array = None, walltime: _Number = None) -> None:
        count = min(num_thresholds, _MAX_THRESHOLDS)
        self._add(summary.pr_curve(tag, summary.pr_rows(labels, predictions, count, weights), count), global_step, walltime)

    def add_pr_curve_raw(self, tag: str, true_positive_counts: Array, false_positive_counts: Array, true_negative_counts: Array,
                         false_negative_counts: Array, precision: Array, recall: Array, global_step: _Number = None,
                         num_thresholds: int = 127, weights: Array = None, walltime: _Number = None) -> None:
        if weights is not None:
            raise ValueError("weights: has no effect on given counts; weight the counts instead")
        rows = [true_positive_counts, false_positive_counts, true_negative_counts, false_negative_counts, precision, recall]
        self._add(summary.pr_curve(tag, rows, min(num_thresholds, _MAX_THRESHOLDS)), global_step, walltime)

    def add_mesh(self, tag: str, vertices: Array, colors: Array = None, faces: Array = None, config_dict: dict[str, object] | None = None,
                 global_step: _Number = None, walltime: _Number = None) -> None:
        self._add(summary.mesh(tag, (vertices, faces, colors), config_dict), global_step, walltime)

    def add_custom_scalars(self, layout: dict[str, dict[str, typing.Any]]) -> None:
        self._add(summary.custom_scalars(layout), None, None)

    def add_embedding(self, mat: Array, metadata: Array = None, label_img: Array = None, global_step: int | None = None,
                      tag: str = "default", metadata_header: list[str] | None = None) -> None:
        if numpy.ndim(mat) != 2:
            raise ValueError(f"mat: has the shape {numpy.shape(mat)}; give one row for each point")
        for name, items in {"metadata": metadata, "label_img": label_img}.items():
            if items is not None and len(items) != len(mat):
                raise ValueError(f"{name}: has {len(items)} items; give one for each of the {len(mat)} points")
        sprites = None if label_img is None else images.as_batch("label_img", label_img, "NCHW")
        step = f"{int(global_step or 0):05}"
        subfolder = step + "/" + re.sub(r"[%/\\]", lambda found: f"%{ord(found[0]):02x}", tag)
        (folder := Path(self.logdir, subfolder)).mkdir(parents=True, exist_ok=True)
        entry = self._projector.embeddings.add(tensor_name=f"{tag}:{step}", tensor_path=f"{subfolder}/tensors.tsv")
        _write_table(folder / "tensors.tsv", numpy.asarray(mat).tolist())
        if metadata is not None:
            _write_table(folder / "metadata.tsv", [metadata_header, *metadata] if metadata_header else [[each] for each in metadata])
            entry.metadata_path = f"{subfolder}/metadata.tsv"
        if sprites is not None:
            side = math.isqrt(len(sprites) - 1) + 1
            images.grid(numpy.pad(sprites, ((0, side**2 - len(sprites)), (0, 0), (0, 0), (0, 0))), side).save(folder / "sprite.png")
            entry.sprite.image_path = f"{subfolder}/sprite.png"
            entry.sprite.single_image_dim.extend([sprites.shape[2], sprites.shape[1]])
        Path(self.logdir, "projector_config.pbtxt").write_text(text_format.MessageToString(self._projector), encoding="utf-8")


def _write_table(path: Path, rows: typing.Iterable[typing.Iterable[object]]) -> None:
    path.write_bytes("".join("\t".join(map(str, row)) + "\n" for row in rows).encode())
