# SPDX-License-Identifier: AGPL-3.0-or-later
"""The example in the README of OpenCLIP, with a vision transformer and a ResNet. They have few layers, and random weights."""
import json

import numpy
import open_clip
import PIL.Image
import torch
from results import calibrate, checkpoints, save

SHRUNK = {"ViT-B-32": {"layers": 2, "width": 192}, "RN50": {"layers": [1, 1, 1, 1], "width": 16}}
y, x = numpy.mgrid[:260, :300]
picture = PIL.Image.fromarray(numpy.stack([x % 256, (x * y) // 64 % 256, (y // 20 + x // 20) % 2 * 255], -1).astype("uint8"))


def create(folder):
    for name, vision in SHRUNK.items():
        config = open_clip.get_model_config(name)
        config["vision_cfg"] |= vision
        config["text_cfg"] |= {"layers": 2, "width": 64}
        (folder / f"small-{name}.json").write_text(json.dumps(config), encoding="utf-8")
        open_clip.add_model_config(folder)
        model, _, preprocess = open_clip.create_model_and_transforms(f"small-{name}")
        calibrate(model.visual, preprocess(picture)[None])
        torch.save(model.state_dict(), folder / f"{name}.bin")


folder, results = checkpoints(create), {}
open_clip.add_model_config(folder)
for name in SHRUNK:
    model, _, preprocess = open_clip.create_model_and_transforms(f"small-{name}", pretrained=str(folder / f"{name}.bin"))
    model.eval()
    image, text = preprocess(picture).unsqueeze(0), open_clip.get_tokenizer(f"small-{name}")(["a pattern", "a ship", "a bird"])
    with torch.no_grad(), torch.autocast("cuda"):
        image_features, text_features = model.encode_image(image), model.encode_text(text)
        results |= {f"{name} image": image_features.clone(), f"{name} text": text_features.clone()}
        image_features /= image_features.norm(dim=-1, keepdim=True)
        text_features /= text_features.norm(dim=-1, keepdim=True)
        results[f"{name} logits"] = 100.0 * image_features @ text_features.T
save(results)
