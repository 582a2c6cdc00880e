# SPDX-License-Identifier: AGPL-3.0-or-later
"""Classifies an image with timm's pretrained ResNet-18, after three kinds of preprocessing with torchvision, and fine-tunes the head.

    python classify_with_timm.py FOLDER

It writes a dict of arrays to FOLDER/results.pickle.
"""
import pickle
import sys
from pathlib import Path

import numpy
import PIL.Image
import timm
import timm.loss
import timm.optim
import torch
from torchvision import transforms
from torchvision.transforms import v2

y, x = numpy.mgrid[:260, :300]
image = PIL.Image.fromarray(numpy.stack([x % 256, (x * y) // 64 % 256, (y // 20 + x // 20) % 2 * 255], -1).astype("uint8"))

model = timm.create_model("resnet18.a1_in1k", pretrained=True).eval()
config = timm.data.resolve_model_data_config(model)
pipelines = [
    timm.data.create_transform(**config),
    transforms.Compose([transforms.ToTensor(), transforms.Resize(256), transforms.CenterCrop(224),
                        transforms.Normalize(config["mean"], config["std"])]),
    v2.Compose([v2.ToImage(), v2.Resize(232, v2.InterpolationMode.BICUBIC), v2.CenterCrop(224), v2.ToDtype(torch.float32, scale=True),
                v2.Normalize(config["mean"], config["std"])]),
]
batch = torch.stack([pipeline(image) for pipeline in pipelines])
with torch.inference_mode():
    logits = model(batch)

model.requires_grad_(False).get_classifier().requires_grad_()
optimizer = timm.optim.create_optimizer_v2(model, "adamw", lr=0.01, weight_decay=0.05)
criterion, losses = timm.loss.LabelSmoothingCrossEntropy(0.1), []
for _ in range(3):
    loss = criterion(model(batch[:, :, :64, :64]), torch.tensor([7, 8, 9]))
    optimizer.zero_grad()
    loss.backward()
    optimizer.step()
    losses.append(loss.item())

results = {"batch": batch.numpy(), "logits": logits.numpy(), "losses": numpy.array(losses)}
Path(sys.argv[1], "results.pickle").write_bytes(pickle.dumps(results))
