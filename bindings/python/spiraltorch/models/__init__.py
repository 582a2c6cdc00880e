# SPDX-License-Identifier: AGPL-3.0-or-later
"""Pretrained models from the Hugging Face Hub or a local directory: GPT-2, BERT (including MiniLM) and timm's ResNets.

    model = spiraltorch.models.load("sentence-transformers/all-MiniLM-L6-v2")
    vectors = model.embed(["A cat sleeps.", "Prices rose."])

Loading by name requires the huggingface_hub package, text input requires tokenizers, and image input requires Pillow. See
docs/ml/pretrained-models.md.
"""
from __future__ import annotations

import os
import typing
import warnings

from .. import _moved
from .._core import devices, placement
from ..nn.parameter import unset_parameters
from ._source import Source
from .bert import Bert
from .family import Config, Family
from .gpt2 import GPT2
from .resnet import DEPTHS, ResNet

__all__ = ["GPT2", "Bert", "ResNet", "load"]

_moved.bind_old_submodules(__name__)


def _family_of(config: typing.Mapping[str, typing.Any]) -> typing.Type[Family]:
    kind = config.get("model_type")
    if kind in ("gpt2", "bert"):
        return GPT2 if kind == "gpt2" else Bert
    if "architecture" in config and config["architecture"] in list(DEPTHS):
        return ResNet
    raise ValueError(f"is a model of the family {config.get('architecture', kind)!r:.60}; there are gpt2, bert, and timm's "
                     f"{', '.join(DEPTHS)}")


def load(name: typing.Union[str, "os.PathLike[str]"], *, revision: typing.Optional[str] = None,
         device: typing.Any = None) -> typing.Any:
    """Load a pretrained GPT2, Bert or ResNet, and return it in eval mode. Code that ships with a model is never run.

    name: a Hub name such as "distilbert/distilgpt2", which huggingface_hub downloads and caches; or a directory with config.json and either
        model.safetensors or pytorch_model.bin.
    revision: a branch, tag or commit on the Hub. It is resolved once, so all files come from the same commit.
    device: where the model is to compute, such as "wgpu" or "cuda". The default is that of ``get_default_device``.

    Raises OSError if a file is unavailable. Raises ValueError if the architecture is unsupported, or the weights do not match config.json.
    """
    device = devices.or_default(device)
    placement.resolve(device)  # before any download
    source = Source(name, revision)
    config = source.json("config.json")
    try:
        family = _family_of(config)
        with unset_parameters(), devices.CPU:
            model = family(Config(config))
    except (ValueError, MemoryError) as mistake:
        raise ValueError(f"{source}: config.json: {mistake}") from None
    model.take_companions(source)  # before the weights, so that a cache with weights has every other file, too
    weights = source.weights()
    try:
        passed = model.load_state_dict(model.own_weights(weights), strict=False, assign=True)
        if passed.missing_keys:
            raise ValueError(f"{passed.missing_keys[0]}: is missing")
    except ValueError as mistake:
        raise ValueError(f"{source}: its weights are not those that config.json describes: {mistake}") from None
    if passed.unexpected_keys:
        warnings.warn(f"{source}: {type(model).__name__} has no parameter for {', '.join(passed.unexpected_keys[:4])}"
                      f"{' and others' * (len(passed.unexpected_keys) > 4)}, which are left out", stacklevel=2)
    return model.to(device).eval()
