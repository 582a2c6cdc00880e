# SPDX-License-Identifier: AGPL-3.0-or-later
"""Summaries in the formats of TensorBoard's plugins. They have the same contents as PyTorch's."""
from __future__ import annotations

import io
import itertools
import json
import numbers
import typing
import warnings
import wave

import numpy
from tensorboard.compat.proto import summary_pb2
from tensorboard.plugins.custom_scalar import layout_pb2
from tensorboard.plugins.hparams import api_pb2, metadata as hparams_metadata, plugin_data_pb2
from tensorboard.plugins.mesh import metadata as mesh_metadata
from tensorboard.plugins.pr_curve.plugin_data_pb2 import PrCurvePluginData
from tensorboard.util.tensor_util import make_tensor_proto

from .images import Array

Message: typing.TypeAlias = typing.Any

_POSITIVE_EDGES = list(itertools.takewhile(lambda edge: edge < 1e20, itertools.accumulate(itertools.repeat(1.1), float.__mul__,
                                                                                          initial=1e-12)))
_DEFAULT_EDGES = [*(-edge for edge in reversed(_POSITIVE_EDGES)), 0, *_POSITIVE_EDGES]


def of_value(tag: str, **fields: object) -> Message:
    """Return a summary with one value."""
    return summary_pb2.Summary(value=[{"tag": tag, **fields}])


def of_plugin(tag: str, plugin: str, tensor: Array, content: bytes = b"") -> Message:
    """Return a summary with a tensor that the named plugin reads."""
    return of_value(tag, tensor=make_tensor_proto(tensor), metadata={"plugin_data": {"plugin_name": plugin, "content": content}})


def scalar(tag: str, value: Array) -> Message:
    if numpy.size(value) != 1 or isinstance(value, (str, bytes)):
        raise ValueError(f"scalar_value: is a {type(value).__name__} of shape {numpy.shape(value)}; give one number")
    return of_value(tag, simple_value=float(numpy.asarray(value).item()))


def histogram(tag: str, values: Array, bins: Array, max_bins: int | None) -> Message:
    values = numpy.asarray(values, numpy.float64).ravel()
    counts, edges = numpy.histogram(values, _DEFAULT_EDGES if isinstance(bins, str) and bins == "tensorflow" else bins)
    if not counts.any():
        raise ValueError(f"values: none of the {values.size} values of {tag!r} lies in a bin; check for NaN and infinities")
    if max_bins is not None and len(counts) > max_bins:
        starts = numpy.arange(0, len(counts), len(counts) // max_bins)
        counts, edges = numpy.add.reduceat(counts, starts), numpy.append(edges[starts], edges[-1])
    first, last = counts.nonzero()[0][[0, -1]]
    # TensorBoard stores only right edges, so an empty bucket comes first.
    return of_value(tag, histo={"min": values.min(), "max": values.max(), "num": values.size, "sum": values.sum(),
                                "sum_squares": values @ values, "bucket_limit": edges[first:last + 2].tolist(),
                                "bucket": [0, *counts[first:last + 1].tolist()]})


def image(tag: str, picture: typing.Any, content: bytes) -> Message:
    return of_value(tag, image={"height": picture.height, "width": picture.width, "colorspace": len(picture.getbands()),
                                "encoded_image_string": content})


def audio(tag: str, samples: Array, sample_rate: int) -> Message:
    samples = numpy.atleast_1d(numpy.squeeze(samples))
    if samples.ndim != 1:
        raise ValueError(f"snd_tensor: has the shape {samples.shape}; give one channel")
    if abs(samples).max() > 1:
        warnings.warn("snd_tensor: has amplitudes above 1, which are clipped", stacklevel=4)
    file = io.BytesIO()
    with wave.open(file, "wb") as sound:
        sound.setparams((1, 2, sample_rate, len(samples), "NONE", ""))
        sound.writeframes((samples.clip(-1, 1) * 32767).astype(numpy.int16).tobytes())
    return of_value(tag, audio={"sample_rate": sample_rate, "num_channels": 1, "length_frames": len(samples),
                                "encoded_audio_string": file.getvalue(), "content_type": "audio/wav"})


def pr_rows(labels: Array, predictions: Array, thresholds: int, weights: Array) -> list[Array]:
    """Return the true and false positives, the true and false negatives, the precision and the recall at each threshold."""
    buckets, labels = numpy.floor(numpy.asarray(predictions) * (thresholds - 1)), numpy.asarray(labels, numpy.float64)
    true, false = (numpy.histogram(buckets, thresholds, (0, thresholds - 1), weights=share * (1 if weights is None else weights))[0]
                   [::-1].cumsum()[::-1] for share in (labels, 1 - labels))
    return [true, false, false[0] - false, true[0] - true, true / numpy.maximum(true + false, 1e-7), true / max(true[0], 1e-7)]


def pr_curve(tag: str, rows: list[Array], thresholds: int) -> Message:
    return of_plugin(tag, "pr_curves", numpy.stack(rows).astype(numpy.float32),
                     PrCurvePluginData(num_thresholds=thresholds).SerializeToString())


def mesh(tag: str, parts: tuple[Array, Array, Array], config: dict[str, object] | None) -> Message:
    """`parts` are the vertices, the faces and the colors, of which any may be None."""
    given = {kind: numpy.asarray(part, numpy.float32) for kind, part in enumerate(parts, 1) if part is not None}
    components, settings = mesh_metadata.get_components_bitmask(list(given)), json.dumps(config or {}, sort_keys=True)
    return summary_pb2.Summary(value=[
        {"tag": mesh_metadata.get_instance_name(tag, kind), "tensor": make_tensor_proto(part),
         "metadata": mesh_metadata.create_summary_metadata(tag, None, kind, components, part.shape, json_config=settings)}
        for kind, part in given.items()])


def custom_scalars(layout: dict[str, dict[str, typing.Any]]) -> Message:
    def chart(title: str, kind: str, tags: list[str]) -> dict[str, object]:
        if kind != "Margin":
            return {"title": title, "multiline": {"tag": tags}}
        if len(tags) != 3:
            raise ValueError(f"layout: the margin chart {title!r} has {len(tags)} tags; give a value, a lower and an upper bound")
        return {"title": title, "margin": {"series": [dict(zip(("value", "lower", "upper"), tags, strict=True))]}}

    categories = [{"title": name, "chart": [chart(title, *each) for title, each in charts.items()]} for name, charts in layout.items()]
    return of_plugin("custom_scalars__config__", "custom_scalars", layout_pb2.Layout(category=categories).SerializeToString())


def hparams(hparam_dict: dict[str, typing.Any], metric_dict: dict[str, typing.Any]) -> list[Message]:
    """Return the summaries of an experiment, of its start and of its end."""
    infos, values = [], {}
    for name, given in hparam_dict.items():
        value = given.item() if isinstance(given, (numpy.ndarray, numpy.generic)) and given.size == 1 else given
        if value is None:
            continue
        if not isinstance(value, (str, numbers.Real)):
            raise ValueError(f"hparam_dict: {name!r} is a {type(value).__name__}; give a number, a bool or a string")
        # As in PyTorch, a bool is logged as a number.
        values[name] = {"string_value": value} if isinstance(value, str) else {"number_value": float(value)}
        infos.append({"name": name, "type": "DATA_TYPE_STRING" if isinstance(value, str) else "DATA_TYPE_FLOAT64"})
    metrics = [{"name": {"tag": name}} for name in metric_dict]
    contents: dict[str, Message] = {
        hparams_metadata.EXPERIMENT_TAG: {"experiment": {"hparam_infos": infos, "metric_infos": metrics}},
        hparams_metadata.SESSION_START_INFO_TAG: {"session_start_info": {"hparams": values}},
        hparams_metadata.SESSION_END_INFO_TAG: {"session_end_info": {"status": api_pb2.STATUS_SUCCESS}}}
    return [of_value(tag, metadata=hparams_metadata.create_summary_metadata(plugin_data_pb2.HParamsPluginData(**content)))
            for tag, content in contents.items()]
