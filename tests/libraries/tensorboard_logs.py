# SPDX-License-Identifier: AGPL-3.0-or-later
"""Logs every kind of summary, and reads the files with TensorBoard's own loader."""
import io
import pickle
import sys
from pathlib import Path

import numpy
import PIL.Image
import torch
from matplotlib.figure import Figure
from tensorboard.backend.event_processing.event_file_loader import LegacyEventFileLoader
from tensorboard.plugins.hparams.plugin_data_pb2 import HParamsPluginData
from tensorboard.util.tensor_util import make_ndarray
from torch.utils.tensorboard.writer import SummaryWriter

LOGS = Path(sys.argv[1], "logs")


def random(*shape):
    return torch.from_numpy(numpy.random.default_rng(0).random(shape, "float32"))


def pixels(content):
    return numpy.array(PIL.Image.open(io.BytesIO(content)))


def described(value):
    kind, plugin = value.WhichOneof("value"), value.metadata.plugin_data
    if plugin.plugin_name == "hparams":
        return str(HParamsPluginData.FromString(plugin.content))
    if kind == "tensor":
        return [plugin.plugin_name, plugin.content, make_ndarray(value.tensor).tolist()]
    if kind == "histo":
        return [[field.name, numpy.array(item)] for field, item in value.histo.ListFields()]
    if kind == "image":
        return [value.image.height, value.image.width, value.image.colorspace, pixels(value.image.encoded_image_string)]
    return str(value)


figure = Figure((1, 1))
figure.add_subplot().plot([1, 3, 2])
with SummaryWriter(LOGS, purge_step=2) as writer:
    writer.add_scalar("loss", torch.ones(1, requires_grad=True) / 4, torch.tensor(3))
    writer.add_scalars("both/sets", {"train": 1, "test": torch.tensor(2)}, 4)
    writer.add_histogram("default", random(50) - 0.5, 1)
    writer.add_histogram("merged", random(5, 10).requires_grad_(), bins=23, max_bins=5)
    writer.add_histogram("halves", torch.arange(4).bfloat16(), bins="auto")
    writer.add_histogram_raw("raw", 1, 2, 2, 3, 5, [1, 2], [1, 1])
    writer.add_image("color", 2 * random(3, 4, 5) - 0.5)
    writer.add_image("gray", (255 * random(4, 5)).byte(), dataformats="HW")
    writer.add_images("batch", random(11, 1, 4, 5))
    writer.add_image_with_boxes("boxes", random(3, 9, 9), torch.tensor([[1, 2, 6, 7]]))
    writer.add_figure("figure", figure)
    writer.add_audio("sound", random(1, 20), sample_rate=8000)
    writer.add_text("note", "größe", 7)
    writer.add_pr_curve("curve", torch.arange(30) % 2, random(30), num_thresholds=5)
    writer.add_pr_curve_raw("counts", *random(6, 3).numpy(), num_thresholds=3)
    writer.add_mesh("mesh", random(1, 3, 3), colors=torch.ones(1, 3, 3).int(), faces=torch.tensor([[[0, 1, 2]]]))
    writer.add_custom_scalars({"group": {"lines": ["Multiline", ["a", "b"]], "band": ["Margin", ["a", "b", "c"]]}})
    writer.add_hparams({"lr": 0.1, "kind": "sgd", "nesterov": True, "none": None}, {"score": torch.tensor(0.5)}, run_name="trial")
    writer.add_embedding(torch.arange(6.0).reshape(3, 2), ["a", "b", "c"], random(3, 1, 2, 2), 5, "in/out")
writer.add_scalar("after closing", 1)
writer.close()

results = {}
for path in LOGS.rglob("events*"):
    for event in LegacyEventFileLoader(str(path)).Load():
        results |= {(str(path.parent.relative_to(LOGS)), value.tag, event.step): described(value) for value in event.summary.value}
        if event.HasField("session_log"):
            results["purged"] = event.step
results |= {str(path.relative_to(LOGS)): path.read_bytes() for path in LOGS.rglob("*.tsv")}
results |= {"sprite": pixels(next(LOGS.rglob("sprite.png")).read_bytes()),
            "projector": sorted((LOGS / "projector_config.pbtxt").read_text(encoding="utf-8").split())}
Path(sys.argv[1], "results.pickle").write_bytes(pickle.dumps(results))
