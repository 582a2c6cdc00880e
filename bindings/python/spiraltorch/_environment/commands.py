# SPDX-License-Identifier: AGPL-3.0-or-later
"""Makes the running Python's environment use SpiralTorch as ``torch``, and undoes that. Also writes the wheel for a project.

An installed distribution satisfies requirements, but an upgrade or a reinstallation would replace it with PyTorch. So a constraints file
ties "torch" to a local wheel, and the environment's pip configuration names that file. uv has no configuration for one environment.
"""
from __future__ import annotations

import configparser
import importlib.metadata
import importlib.util
import os
import sys
import sysconfig
from pathlib import Path

from . import changes, distribution, pip_settings

_FOLDER, _CONSTRAINTS = "spiraltorch-as-torch", "constraints.txt"  # in the environment's root, where `pip uninstall torch` leaves them


class Refusal(Exception):
    """The environment cannot be changed, for a reason that the user can remove."""


def _is_ours(module: Path) -> bool:
    return module.is_file() and module.read_bytes().startswith(distribution.MARK)


def _check_environment() -> None:
    for found in importlib.metadata.distributions(name="torch"):
        if not str(found.version).endswith(distribution.LOCAL_LABEL):
            raise Refusal(f"PyTorch {found.version} is installed in {found.locate_file('')}; uninstall it, or use a new environment")
    spec = importlib.util.find_spec("torch")
    if spec is not None and spec.origin is not None and not _is_ours(Path(spec.origin)):
        raise Refusal(f"`import torch` finds {spec.origin}; remove it, or use a new environment")
    if sys.prefix == sys.base_prefix and Path(sysconfig.get_path("stdlib"), "EXTERNALLY-MANAGED").exists():
        raise Refusal("this Python is managed by the system; use a virtual environment")
    if importlib.util.find_spec("numpy") is None:
        raise Refusal("tensors need NumPy; install it first")


def _own_settings(path: Path) -> str:
    """Return the pip configuration without our entry. Latin-1 keeps the bytes of any encoding."""
    text = path.read_bytes().decode("latin-1") if path.exists() else ""
    return pip_settings.without_constraint(text, f"{_FOLDER}/{_CONSTRAINTS}")


def _removal(packages: Path) -> dict[Path, changes.Content]:
    """Return the changes that remove our distribution, of any version."""
    paths = list(packages.glob(f"torch-*{distribution.LOCAL_LABEL}.dist-info"))
    if _is_ours(packages / "torch.py"):
        paths += [*packages.glob("__pycache__/torch.*.pyc"), packages / "torch.py"]
    return dict.fromkeys(paths)


def install() -> str:
    """Install the distribution, or bring it up to date, and return a message. Raises Refusal or OSError, and then changes nothing."""
    _check_environment()
    packages, folder, config = Path(sysconfig.get_path("purelib")), Path(sys.prefix, _FOLDER), Path(sys.prefix, pip_settings.FILE_NAME)
    if config.is_symlink():
        raise Refusal(f"{config} is a link, so other environments may use it too; replace it with a copy")
    settings, constraints = _own_settings(config), (folder / _CONSTRAINTS).as_uri()
    try:
        hidden, settings = pip_settings.hidden_constraints(settings), pip_settings.with_constraint(settings, constraints)
    except configparser.Error as error:
        raise Refusal(f"pip's configuration cannot be extended: {error}") from None
    wheel = (folder / distribution.WHEEL_NAME).as_uri()
    lines = ["# Keeps SpiralTorch in PyTorch's place. Written by `python -m spiraltorch --install-as-torch`; do not edit.",
             f"torch @ {wheel}", *(f"-c {url}" for url in hidden), ""]
    # If the process is killed between two steps, the environment still works, and either command completes it.
    changes.apply({folder: {_CONSTRAINTS: "\n".join(lines).encode(), distribution.WHEEL_NAME: distribution.wheel()},
                   **_removal(packages), packages / "torch.py": distribution.MODULE,
                   packages / distribution.INFO_FOLDER: distribution.info_files(wheel), config: settings.encode("latin-1")})
    message = (f"In {sys.prefix}, torch {distribution.VERSION} now stands for SpiralTorch.\n"
               f"To keep uv from replacing it when it upgrades or reinstalls: UV_CONSTRAINT={constraints}\n")
    if constraints not in os.environ.get("PIP_CONSTRAINT", constraints) or "PIP_CONFIG_FILE" in os.environ:
        message += "PIP_CONSTRAINT or PIP_CONFIG_FILE is set, and takes precedence for pip: add that URL to any constraints there.\n"
    if importlib.util.find_spec("jinja2") is None:
        message += "It requires Jinja, as PyTorch does, and chat templates fail without it: pip install jinja2\n"
    return message + "To undo: python -m spiraltorch --uninstall-as-torch"


def uninstall() -> str:
    """Remove all that ``install`` has added, and return a message. PyTorch stays, if it has been installed since."""
    config = Path(sys.prefix, pip_settings.FILE_NAME)
    settings = _own_settings(config).encode("latin-1")
    restored = {config: settings or None} if config.exists() and settings != config.read_bytes() else {}
    if changes.apply({**restored, **_removal(Path(sysconfig.get_path("purelib"))), Path(sys.prefix, _FOLDER): None}):
        return f"In {sys.prefix}, torch no longer stands for SpiralTorch."
    return f"In {sys.prefix}, torch does not stand for SpiralTorch. Nothing was changed."


def write_wheel(folder: Path) -> str:
    """Write the distribution's wheel into a folder, which is created if needed, and return a message. The environment stays as it is."""
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / distribution.WHEEL_NAME
    earlier = [each for each in folder.glob(f"torch-*{distribution.LOCAL_LABEL}-py3-none-any.whl") if each != path]
    if path.is_dir():
        raise Refusal(f"{path} is a folder; remove it")
    changes.apply({path: distribution.wheel(), **dict.fromkeys(earlier)})
    return (f"Wrote {path}, which stands for SpiralTorch.\n"
            "Pass it to `uv add` or `pip install`, together with SpiralTorch's own wheel.\n"
            "In SpiralTorch's source tree, docs/reference/builds.md has the recipes.")
