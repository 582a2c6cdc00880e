# SPDX-License-Identifier: AGPL-3.0-or-later
"""Downloads of pretrained weights, like ``torch.hub``. The cache folder is the same as PyTorch's, so both share their files."""
from __future__ import annotations

import hashlib
import importlib
import os
import re
import secrets
import sys
import typing
import warnings
from pathlib import Path
from urllib.parse import urlparse as urlparse  # timm imports it from here

from ._io import serialization

__all__ = ["download_url_to_file", "get_dir", "load", "load_state_dict_from_url", "set_dir"]

_Path = typing.Union[str, "os.PathLike[str]"]
HASH_REGEX = re.compile(r"-([a-f0-9]*)\.")  # the start of the SHA-256 digest, in a name such as resnet18-f37072fd.pth
_TIMEOUT = 60  # seconds without an answer
_folder: str | None = None


class _SilentProgress:
    """The part of tqdm's interface that downloads use."""

    def __init__(self, **options: object) -> None:
        self.n = 0

    def update(self, n: int = 1) -> None:
        """Count `n` more bytes."""
        self.n += n

    def __enter__(self) -> _SilentProgress:
        return self

    def __exit__(self, *_: object) -> None:
        pass


try:
    tqdm: typing.Any = importlib.import_module("tqdm").tqdm
except ImportError:
    tqdm = _SilentProgress


def _get_torch_home() -> str:
    cache = os.environ.get("XDG_CACHE_HOME", os.path.join("~", ".cache"))
    return os.path.expanduser(os.environ.get("TORCH_HOME", os.path.join(cache, "torch")))


def get_dir() -> str:
    """Return the cache folder: the argument of ``set_dir``, or else ``$TORCH_HOME/hub``, by default ``~/.cache/torch/hub``."""
    return os.path.join(_get_torch_home(), "hub") if _folder is None else _folder


def set_dir(d: _Path) -> None:
    """Set the cache folder for this process."""
    global _folder
    _folder = os.path.expanduser(d)


def download_url_to_file(url: str, dst: _Path, hash_prefix: str | None = None, progress: bool = True) -> None:
    """Download a file to the path `dst`, which is replaced only by a complete file. `progress` shows a bar if tqdm is installed.

    Raises RuntimeError if the file's SHA-256 digest does not start with `hash_prefix`, and OSError if the download fails.
    """
    import urllib.request  # only now, because it is slow to import

    partial = Path(f"{os.path.expanduser(dst)}.{secrets.token_hex(8)}.partial")
    request, digest = urllib.request.Request(url, headers={"User-Agent": "spiraltorch.hub"}), hashlib.sha256()
    try:
        with urllib.request.urlopen(request, timeout=_TIMEOUT) as response, partial.open("xb") as file:
            size = int(length) if (length := response.headers.get("Content-Length")) else None
            with tqdm(total=size, disable=not progress, unit="B", unit_scale=True, unit_divisor=1024) as bar:
                while chunk := response.read(1 << 17):
                    digest.update(chunk)
                    bar.update(file.write(chunk))
            if size is not None and file.tell() != size:
                raise OSError(f"url: the download of {url} ended after {file.tell()} of {size} bytes; try again")
        if hash_prefix is not None and not digest.hexdigest().startswith(hash_prefix):
            raise RuntimeError(f"invalid hash value: expected a SHA-256 digest that starts with {hash_prefix}, but {url} has "
                               f"{digest.hexdigest()}")
        partial.replace(os.path.expanduser(dst))
    finally:
        partial.unlink(missing_ok=True)


def load(*args: object, **options: object) -> typing.NoReturn:
    """Raise NotImplementedError. In PyTorch, this downloads the code of a repository and runs it."""
    raise NotImplementedError("torch.hub.load: SpiralTorch does not download code; import the model's class, and load its weights with "
                              "load_state_dict_from_url")


def load_state_dict_from_url(url: str, model_dir: _Path | None = None, map_location: typing.Any = None, progress: bool = True,
                             check_hash: bool = False, file_name: str | None = None, weights_only: bool = True) -> typing.Any:
    """Return ``load`` of the file at `url`. It is kept in `model_dir`, by default ``get_dir()/checkpoints``, and downloaded only once.

    With `check_hash`, the file's name must have the form ``name-DIGEST.ext``, and a download whose SHA-256 digest does not start with
    DIGEST raises RuntimeError. A name without a digest causes a warning. Unlike in PyTorch, `weights_only` is True by default.
    """
    name = os.path.basename(urlparse(url).path) if file_name is None else file_name
    if not name:
        raise ValueError(f"url: {url} does not end with the name of a file; give file_name")
    path = Path(Path(get_dir(), "checkpoints") if model_dir is None else model_dir, name)
    if not path.exists():
        prefix = next(filter(None, HASH_REGEX.findall(name)), None) if check_hash else None
        if check_hash and prefix is None:
            warnings.warn(f"check_hash: the name {name!r} has no digest, so the download is not checked", stacklevel=2)
        path.parent.mkdir(parents=True, exist_ok=True)
        print(f'Downloading: "{url}" to {path}', file=sys.stderr)
        download_url_to_file(url, path, prefix, progress)
    return serialization.load(path, map_location=map_location, weights_only=weights_only)
