# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls of torchvision's transforms, operators, decoders, datasets and models. The tests run this with PyTorch and with SpiralTorch.

    python torchvision_calls.py FOLDER

It writes a dict to FOLDER/results.pickle, with the result of each call as nested lists of type names and arrays, or with its traceback.
Inputs come from NumPy.
"""
import copy
import functools
import pickle
import struct
import sys
import traceback
import warnings
from pathlib import Path

import numpy
import PIL.Image
import torch
import torchvision
from results import calibrate, plain
from torchvision import io, ops, transforms, tv_tensors
from torchvision.transforms import InterpolationMode, v2

FOLDER = Path(sys.argv[1])
CALLS = {}


def random(*shape, seed=0):
    return torch.tensor(numpy.random.default_rng(seed).random(shape, "float32"))


def image():
    return (random(3, 37, 45) * 256).to(torch.uint8)


def picture():
    return PIL.Image.fromarray(image().permute(1, 2, 0).contiguous().numpy())


def sample():
    boxes = tv_tensors.BoundingBoxes([[2.0, 3, 20, 30], [10, 5, 44, 18]], format="XYXY", canvas_size=(37, 45))
    return {"image": tv_tensors.Image(image()), "boxes": boxes, "mask": tv_tensors.Mask(image()[0] // 64), "labels": torch.tensor([1, 2])}


def call(function):
    CALLS[function.__name__] = function


# ---- transforms: the arguments of those that both versions have ----

TRANSFORMS = {
    "AugMix": (), "AutoAugment": (), "CenterCrop": (40,), "ColorJitter": (0.4, 0.4, 0.4, 0.2), "ElasticTransform": (20.0, 2.0),
    "FiveCrop": (9,), "GaussianBlur": (5,), "Grayscale": (3,), "Pad": (3, 0, "symmetric"), "RandAugment": (6,),
    "RandomAdjustSharpness": (2, 1), "RandomAffine": (30, (0.1, 0.2), (0.8, 1.2), 10, InterpolationMode.BILINEAR),
    "RandomAutocontrast": (1,), "RandomCrop": (32, 4, False, 0, "reflect"), "RandomEqualize": (1,), "RandomErasing": (1,),
    "RandomGrayscale": (1,), "RandomHorizontalFlip": (1,), "RandomInvert": (1,), "RandomPerspective": (0.5, 1),
    "RandomPosterize": (3, 1), "RandomResizedCrop": (24,), "RandomRotation": (40,), "RandomSolarize": (100, 1),
    "RandomVerticalFlip": (1,), "Resize": (20,), "TrivialAugmentWide": (),
}
ONLY_V2 = {
    "ClampBoundingBoxes": (), "ConvertBoundingBoxFormat": ("CXCYWH",), "GaussianNoise": (), "JPEG": (70,), "RGB": (),
    "RandomChannelPermutation": (), "RandomIoUCrop": (), "RandomPhotometricDistort": (), "RandomResize": (20, 60),
    "RandomShortestSize": (30,), "RandomZoomOut": (0, (1, 2), 1), "SanitizeBoundingBoxes": (20,), "ScaleJitter": ((40, 40),),
    "ToDtype": (torch.float32, True), "ToPureTensor": (),
}


def transformed(module, name, arguments, make_input):
    return getattr(module, name)(*arguments)(make_input())


for name, arguments in TRANSFORMS.items():
    CALLS[f"v1 {name}"] = functools.partial(transformed, transforms, name, arguments, image)
for name, arguments in {**TRANSFORMS, **ONLY_V2}.items():
    takes_boxes = "Aug" not in name and name not in ("FiveCrop", "Pad", "RandomCrop", "RandomErasing")
    CALLS[f"v2 {name}"] = functools.partial(transformed, v2, name, arguments, sample if takes_boxes else lambda: sample()["image"])


@call
def usual_pipelines():
    old = transforms.Compose([transforms.Resize(32), transforms.ToTensor(), transforms.Normalize([0.5] * 3, [0.2] * 3)])
    new = v2.Compose([v2.ToImage(), v2.Resize(32), v2.ToDtype(torch.float32, scale=True), v2.Normalize([0.5] * 3, [0.2] * 3)])
    return old(picture()), new(picture()), transforms.PILToTensor()(transforms.ToPILImage()(random(3, 4, 5)))


@call
def mixed_batches():
    return [mix(num_classes=3)(random(4, 3, 8, 8), torch.tensor([0, 1, 2, 1])) for mix in (v2.MixUp, v2.CutMix)]


@call
def resized_bytes():
    return [torch.nn.functional.interpolate(image()[None], size, mode=mode, antialias=antialias, align_corners=corners)
            for size in ((11, 20), (37, 90), (80, 45), (1, 1), (3, 200)) for mode in ("bilinear", "bicubic")
            for antialias, corners in ((False, False), (False, True), (True, False))]


@call
def saved_samples():
    torch.save(sample(), FOLDER / "sample.pt")
    torch.save(tv_tensors.KeyPoints([[1, 2]], canvas_size=(3, 4)), FOLDER / "points.pt")
    with torch.serialization.safe_globals([tv_tensors.KeyPoints]):
        points = torch.load(FOLDER / "points.pt")
    loaded = torch.load(FOLDER / "sample.pt", weights_only=False)
    return loaded, loaded["boxes"].canvas_size, loaded["boxes"].format.name, points, points.canvas_size


@call
def types_of_results():
    x, boxes = sample()["image"], sample()["boxes"]
    results = [x + 1, 1 + x, x.clone(), x.to(torch.float32), x.float(), x.detach(), x[0], x.data, torch.stack([x, x]), x.sum(),
               copy.deepcopy(boxes).canvas_size, pickle.loads(pickle.dumps(boxes)), x.add_(1), x,
               repr(x[:1, :1, :2].as_subclass(type(x)))[:6]]
    with tv_tensors.set_return_type("TVTensor"):
        return [*results, x + 1, torch.cat([x, x]), boxes * 2, x.chunk(2)]


# ---- operators ----


def with_gradients(function, *inputs):
    result = function(*(each.requires_grad_() for each in inputs))
    (result * random(*result.shape, seed=9)).sum().backward()
    return result.detach(), [each.grad for each in inputs]


def boxes(count, extent):
    corners = random(count, 2, seed=1) * extent - 2
    return torch.cat([corners, corners + random(count, 2, seed=2) * extent / 2 + 0.5], 1)


def pooled(function, *options):
    rois = torch.cat([(torch.arange(12) % 2)[:, None].float(), boxes(12, 26)], 1)
    pooled = with_gradients(lambda x: function(x, rois, (2, 3), 0.5, *options), random(2, 12, 11, 13))
    return pooled, function(random(1, 6, 4, 4), rois[:0], 1)


for function, *options in [(ops.roi_align, 2), (ops.roi_align, -1), (ops.roi_align, -1, True), (ops.roi_pool,),
                           (ops.ps_roi_align, 2), (ops.ps_roi_align, -1)]:
    CALLS[f"{function.__name__} {options}"] = functools.partial(pooled, function, *options)


@call
def ps_roi_pool():
    """Without the gradient, which torchvision gets wrong at the edges."""
    return pooled(ops.ps_roi_pool)[0][0]


@call
def suppression():
    many, scores = boxes(1200, 100), (random(1200) * 500).floor()
    return [ops.nms(many, scores, threshold) for threshold in (0, 0.3, 0.8)], ops.nms(many[:0], scores[:0], 0.5), \
        ops.batched_nms(many[:300], scores[:300], torch.arange(300) % 3, 0.4), ops.generalized_box_iou(many[:5], many[5:9])


@call
def deformable_convolution():
    def convolve(x, offset, weight, bias, mask=None):
        return ops.deform_conv2d(x, offset, weight, bias, (2, 1), (1, 0), (1, 2), mask)

    return [with_gradients(convolve, random(2, 4, 7, 8), random(2, 24, 4, 6, seed=1) * 6 - 3, random(6, 2, 3, 2), random(6), *mask)
            for mask in ([], [random(2, 12, 4, 6, seed=2)])]


# ---- files, datasets and models ----


@call
def image_files():
    results = []
    for suffix, mode in [("png", "RGB"), ("png", "RGBA"), ("png", "L"), ("png", "P"), ("jpg", "RGB"), ("jpg", "L"), ("gif", "P")]:
        picture().convert(mode).save(path := FOLDER / f"image.{suffix}")
        results += [io.read_image(str(path), wanted) for wanted in (io.ImageReadMode.UNCHANGED, io.ImageReadMode.RGB)]
    io.write_png(image(), str(FOLDER / "written.png"))
    return results, io.decode_image(str(FOLDER / "written.png")), io.decode_jpeg(io.encode_jpeg(image(), 80), io.ImageReadMode.GRAY)


@call
def drawings():
    torchvision.utils.save_image(random(5, 1, 6, 7), FOLDER / "grid.png", nrow=3, normalize=True)
    return numpy.array(PIL.Image.open(FOLDER / "grid.png")), \
        torchvision.utils.draw_bounding_boxes(image(), sample()["boxes"], colors="red"), \
        torchvision.utils.draw_segmentation_masks(image(), image()[:2] > 128, colors=["red", "blue"])


@call
def datasets():
    (raw := FOLDER / "MNIST/raw").mkdir(parents=True)
    for part in "train", "t10k":
        (raw / f"{part}-images-idx3-ubyte").write_bytes(struct.pack(">4i", 2051, 3, 37, 45) + image().numpy().tobytes())
        (raw / f"{part}-labels-idx1-ubyte").write_bytes(struct.pack(">2i3b", 2049, 3, 7, 0, 4))
        (FOLDER / "classes" / part).mkdir(parents=True)
        picture().save(FOLDER / "classes" / part / "0.png")
    sets = (torchvision.datasets.MNIST(FOLDER, transform=transforms.ToTensor()),
            torchvision.datasets.ImageFolder(FOLDER / "classes", v2.Compose([v2.ToImage(), v2.CenterCrop(8)])))
    return [list(torch.utils.data.DataLoader(each, batch_size=2)) for each in sets]


def with_fixed_weights(model):
    """Initializers draw in different ways, so the comparison would depend on them."""
    for seed, weight in enumerate(model.parameters()):
        if weight.ndim > 1:
            weight.data = (random(*weight.shape, seed=seed) - 0.5) * (12 / weight[0].numel()) ** 0.5
        elif weight.min() != weight.max():
            weight.data = random(*weight.shape, seed=seed) / 10
    return model.eval().requires_grad_(False)


def classified(build, size=32):
    model = with_fixed_weights(build())
    for layer in model.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):  # nearly linear layers: in a random network, errors otherwise grow with depth
            layer.weight.fill_(0.2)
            layer.bias.fill_(0.5)
    calibrate(model, random(16, 3, size, size, seed=1))
    return model(random(1, 3, size, size)), list(model.state_dict())


models = torchvision.models
for name, build in {
    "mobilenet": models.mobilenet_v3_small, "shufflenet": models.shufflenet_v2_x0_5,
    "resnet": lambda: models.ResNet(models.resnet.BasicBlock, [1, 1, 1, 1], 5),
    "swin": lambda: models.SwinTransformer([4, 4], 8, [2, 2], [2, 2], [4, 4], num_classes=5),
    "vit": lambda: models.VisionTransformer(32, 8, 2, 2, 16, 32, num_classes=5),
}.items():
    CALLS[name] = functools.partial(classified, build)


@call
def detection():
    backbone = torch.nn.Conv2d(3, 8, 8, 8)
    backbone.out_channels = 8
    anchors = models.detection.anchor_utils.AnchorGenerator(((8, 16),), ((0.5, 1.0),))
    model = models.detection.MaskRCNN(backbone, 3, 40, 50, rpn_anchor_generator=anchors, box_detections_per_img=3)
    return with_fixed_weights(model)([random(3, 37, 45)])


results = {}
warnings.simplefilter("ignore", DeprecationWarning)
for name, function in CALLS.items():
    torch.manual_seed(0)
    try:
        results[name] = plain(function())
    except Exception:
        results[name] = traceback.format_exc()
(FOLDER / "results.pickle").write_bytes(pickle.dumps(results))
