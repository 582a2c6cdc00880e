# SPDX-License-Identifier: AGPL-3.0-or-later
"""Prediction as in the README of Ultralytics, for five tasks and three generations of YOLO, with random weights."""
import torch
from results import calibrate, checkpoints, save
from ultralytics import ASSETS, YOLO

MODELS = ["yolo26n", "yolo11n", "yolov8n-seg", "yolo11n-pose", "yolo26n-obb", "yolo11n-cls"]


def create(folder):
    import cv2

    pixels = torch.from_numpy(cv2.resize(cv2.imread(str(ASSETS / "bus.jpg")), (256, 320))).flip(-1).permute(2, 0, 1)[None] / 255
    for name in MODELS:
        model = YOLO(f"{name}.yaml")
        for layer in model.model.modules():
            if isinstance(layer, torch.nn.BatchNorm2d):  # nearly linear layers: in a random network, errors otherwise grow with depth
                torch.nn.init.constant_(layer.weight, 0.2)
                torch.nn.init.normal_(layer.bias, 0.5, 0.2)
        calibrate(model.model, pixels)
        model.ckpt = {"train_args": {"task": model.task}}
        model.save(folder / f"{name}.pt")


folder = checkpoints(create)
results = {"layers and parameters": YOLO(folder / "yolo11n.pt").info()[:2]}  # the command `yolo predict` prints this summary
for name in MODELS:
    found, = YOLO(folder / f"{name}.pt")(ASSETS / "bus.jpg", imgsz=320, conf=1e-6, max_det=5, verbose=False)
    if found.probs is not None:
        results[name] = found.probs.data.log()
        continue
    boxes = found.obb or found.boxes
    results |= {f"{name} classes": boxes.cls.tolist(), f"{name} logits": boxes.conf.logit(),
                f"{name} boxes": boxes.xyxyxyxyn if found.obb else boxes.xyxyn}
    if found.keypoints:
        results[f"{name} keypoints"] = found.keypoints.xyn
    if found.masks:
        results[f"{name} mask areas"] = found.masks.data.float().mean((1, 2))
    assert found.plot().shape == found.orig_img.shape
save(results)
