# SPDX-License-Identifier: AGPL-3.0-or-later
"""Locates a model's files, in a local directory or on the Hugging Face Hub."""
from __future__ import annotations

import functools
import importlib
import json
import os
import pathlib
import re
import typing
import warnings

from .._core.dtypes import dtype, float32
from .._io import shards
from .._tensor.tensor import Tensor
from ._hub import Snapshot
from ._weights import read_weights, refuse_quantized

# In the order in which transformers looks for them. Saving a model does not delete the files of other formats.
_WEIGHTS = ("model.safetensors", "model.safetensors.index.json", "pytorch_model.bin", "pytorch_model.bin.index.json")


def package(name: str, installed_as: str, purpose: str) -> typing.Any:
    """Import an optional package. If it is missing, the error says how to install it."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        if error.name != name.partition(".")[0]:
            raise
        raise ModuleNotFoundError(f"{purpose} needs the package {installed_as}: pip install {installed_as}", name=error.name) from None


class Source:
    def __init__(self, name: str | os.PathLike[str], revision: str | None = None) -> None:
        self.name, self.revision = os.fspath(name), revision
        self._skipped: set[str] = set()
        self.unavailable: dict[str, bool | None] = {}  # skipped files that are not known to be absent: True if known to exist
        self._weight_files: typing.Sequence[str] = _WEIGHTS
        folder = pathlib.Path(self.name).expanduser()
        self.folder = folder if self.name and folder.is_dir() else None
        if self.folder is None and folder.is_file():
            raise NotADirectoryError(f"{self.name}: is a file; give the folder that has config.json and the weights")
        if self.folder is None and not (isinstance(name, str) and re.fullmatch(r"(\w[\w.-]*/)?\w[\w.-]*", name)):
            raise FileNotFoundError(f'{self.name!r} is not a folder, nor a name such as "distilbert/distilgpt2"')

    def __str__(self) -> str:
        return self.name

    @functools.cached_property
    def _snapshot(self) -> Snapshot:
        hub = package("huggingface_hub", "huggingface_hub", f"{self.name} is not a folder, and loading a model by its name")
        snapshot = Snapshot(hub, self.name, self.revision)
        if "/" in self.name or snapshot.is_cached("config.json"):
            return snapshot
        # Only a few early models, such as gpt2, have no owner in their name. sentence-transformers takes other short names as its own.
        short = Snapshot(hub, f"sentence-transformers/{self.name}", self.revision)
        return short if short.is_cached("config.json") or snapshot.download("config.json") is None else snapshot

    def _cached_weights(self) -> list[str]:
        return [] if self.folder is not None else [file for file in self._weight_files if self._snapshot.is_cached(file)]

    def use_weights(self, file: object) -> None:
        """Take the weights from the file that "transformers_weights" of config.json names, unless that is None."""
        if file is None:
            return
        if not isinstance(file, str) or not re.fullmatch(r"(\w[\w.-]*/)*\w[\w.-]*", file):
            raise ValueError(f"transformers_weights is {file!r:.60}; expected the name of a file in the model's folder")
        self._weight_files = [file]

    def path(self, file: str, is_needed: bool = True, warns: bool = True) -> pathlib.Path | None:
        """The path of one of the model's files, or None if it has no such file.

        Raises PermissionError or ConnectionError if the hub neither delivers the file nor says that it is absent. So that a cached
        model loads offline, a file that is not needed is skipped instead if the weights are cached. Unless the cache shows that it is
        absent, it is then noted in `unavailable`, with a warning. Without `warns`, there is no warning, and no PermissionError either.
        """
        if self.folder is not None:
            return self.folder / file if (self.folder / file).is_file() else None
        if file in self._skipped and not is_needed:
            return None
        may_skip = not is_needed and bool(self._cached_weights())
        try:
            path = self._snapshot.download(file, retry=not may_skip)
            if path is None and not is_needed:
                self._snapshot.note_absence(file)
        except (ConnectionError, PermissionError) as error:
            if not may_skip or (warns and isinstance(error, PermissionError)):
                raise
            exists = self._snapshot.has(file)
            if exists is not False:
                self.unavailable[file] = exists
                if warns:
                    warnings.warn(f"{error}, so it is left out. Load the model once online to complete the cache", stacklevel=1)
            path = None
        if path is None:
            self._skipped.add(file)
        return path

    def missing(self, *files: str, or_unknown: bool = False) -> list[str]:
        """Those of the files that `path` skipped although the model has them. With `or_unknown`, also those that it may have."""
        return [file for file in files if file in self.unavailable and (or_unknown or self.unavailable[file])]

    def json(self, file: str, is_needed: bool = True, kind: type = dict, warns: bool = True) -> typing.Any:
        path = self.path(file, is_needed, warns)
        if path is None and is_needed:
            raise FileNotFoundError(f"{self.name}: has no {file}" if self.folder is not None else
                                    f"{self.name}: is not a folder, and huggingface.co has no {file} under that name; check its spelling, "
                                    "its revision, and whether it needs a login")
        try:
            found = kind() if path is None else json.loads(path.read_bytes())
        except (ValueError, RecursionError) as mistake:
            raise ValueError(f"{self.name}: {file} is not valid JSON: {mistake}") from None
        if not isinstance(found, kind):
            raise ValueError(f"{self.name}: {file} has no {kind.__name__}")
        return found

    def config(self) -> typing.Any:
        """The content of config.json. Raises ValueError if the model has a PEFT adapter, which transformers would apply."""
        try:
            config = self.json("config.json")
        except FileNotFoundError:
            self._refuse_adapter()
            raise
        self._refuse_adapter()
        return config

    def _refuse_adapter(self) -> None:
        if self.path("adapter_config.json", is_needed=False, warns=False) is not None:
            raise ValueError(f"{self.name}: has adapter_config.json, but adapters such as LoRA are not applied; merge it into the weights "
                             "with peft's merge_and_unload(), and save the result to a new folder")

    def _weights_path(self) -> pathlib.Path:
        """The first of the possible files. A cached file is used before a better one only if the hub does not answer."""
        cached = self._cached_weights()
        for file in self._weight_files:
            if path := self.path(file, is_needed=not cached or file in cached, warns=False):
                return path
        names = " nor ".join(self._weight_files)
        raise FileNotFoundError(f"{self.name}: has {'neither' if len(self._weight_files) > 1 else 'no'} {names}")

    def weights(self, matrices: dtype = float32, declares_quantization: bool = False) -> dict[str, Tensor]:
        """The model's tensors by name, with floating-point matrices in the given dtype. Raises ValueError if they are quantized."""
        path = self._weights_path()

        def read_shard(file: str) -> dict[str, Tensor]:
            shard = self.path(file)
            if shard is None:
                raise FileNotFoundError(f"{self.name}: has no {file}, which {path.name} lists")
            tensors = read_weights(shard, matrices)
            refuse_quantized(tensors, declares_quantization)  # before the other shards are downloaded and widened
            return tensors

        weights = {} if path.suffix == ".json" else read_weights(path, matrices)
        try:
            if path.suffix == ".json":
                weights = shards.read(path.read_bytes(), read_shard)[0]
            refuse_quantized(weights, declares_quantization)
        except ValueError as error:
            raise ValueError(f"{self.name}: {path.name}: {error}") from None
        return weights
