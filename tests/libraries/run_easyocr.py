# SPDX-License-Identifier: AGPL-3.0-or-later
"""The example in the README of EasyOCR. The detector and the English recognizer have the published architectures, with random weights."""
import cv2
import easyocr
import numpy
import torch
from easyocr import config
from easyocr.craft import CRAFT
from easyocr.model.vgg_model import Model
from results import calibrate, checkpoints, record, save

DETECTOR, RECOGNIZER = config.detection_models["craft"], config.recognition_models["gen2"]["english_g2"]
image = numpy.full((96, 192, 3), 255, "uint8")
for row, line in enumerate(["High tide", "at 18:45"]):
    cv2.putText(image, line, (10, 35 + 45 * row), cv2.FONT_HERSHEY_SIMPLEX, 1, (20, 20, 90), 2)


def create(folder):
    pixels = torch.from_numpy(easyocr.imgproc.normalizeMeanVariance(image)).permute(2, 0, 1)[None]
    detector = calibrate(CRAFT(), pixels)
    with torch.no_grad():  # scores around the thresholds, so that some regions count as text
        scores, head = detector(pixels)[0].flatten(0, 2), detector.conv_cls[-1]
        scale = 0.25 / scores.std(0)
        head.weight *= scale.view(2, 1, 1, 1)
        head.bias.copy_((head.bias - scores.mean(0)) * scale + 0.2)
    torch.save(detector.state_dict(), folder / DETECTOR["filename"])
    recognizer = Model(1, 256, 256, len(RECOGNIZER["characters"]) + 1)
    for parameter in recognizer.parameters():
        if parameter.ndim > 1:
            torch.nn.init.kaiming_normal_(parameter)
    calibrate(recognizer, pixels[:, :1, :64], None)
    torch.save({f"module.{name}": each for name, each in recognizer.state_dict().items()}, folder / RECOGNIZER["filename"])


folder = checkpoints(create)
for entry in DETECTOR, RECOGNIZER:
    entry["md5sum"] = easyocr.utils.calculate_md5(folder / entry["filename"])
# By default, PyTorch rounds the recognizer to int8. SpiralTorch cannot, and EasyOCR then stays with float32.
reader = easyocr.Reader(["en"], model_storage_directory=folder, download_enabled=False, quantize="spiraltorch" in torch.__version__)
regions, characters = record(reader.detector, lambda output: output[0]), record(reader.recognizer)
found = reader.readtext(image)
save({"regions": regions(), "characters": characters(), "texts": [(numpy.round(box).tolist(), text) for box, text, _ in found]})
