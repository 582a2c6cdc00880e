# SPDX-License-Identifier: AGPL-3.0-or-later
"""The files of a distribution named "torch", whose only module calls ``as_torch()``.

Nothing in it depends on SpiralTorch's version, so it stays valid when SpiralTorch is upgraded.
"""
from __future__ import annotations

import base64
import hashlib
import io
import json
import zipfile

from .._core import torch_version

# No index accepts a local version, so this cannot be published. It satisfies torch==2.16.0, and sorts after it.
LOCAL_LABEL = "+spiraltorch"
VERSION = torch_version.VERSION.partition("+")[0] + LOCAL_LABEL
INFO_FOLDER = f"torch-{VERSION}.dist-info"
WHEEL_NAME = f"torch-{VERSION}-py3-none-any.whl"

MARK = b"# This is SpiralTorch, not PyTorch."
MODULE = MARK + b''' To undo: python -m spiraltorch --uninstall-as-torch
import os
import sys

try:
    import spiraltorch
except ModuleNotFoundError as error:
    if error.name == "spiraltorch":  # --uninstall-as-torch is gone with it
        steps = ["Remove torch-*+spiraltorch-*.whl from your project's requirements, if it is there. With uv, `uv remove torch` is enough.",
                 "Run: pip uninstall torch && pip install torch"]
        if os.path.isdir(folder := os.path.join(sys.prefix, "spiraltorch-as-torch")):
            config = os.path.join(sys.prefix, "pip.ini" if sys.platform == "win32" else "pip.conf")
            steps[0] = f"Delete {folder}, and the line of {config} that names it. Unset UV_CONSTRAINT if it names it too."
        error.msg += (". In this environment, torch stands for SpiralTorch. Install SpiralTorch again, or return to PyTorch:"
                      + "".join(f"\\n{number}. {step}" for number, step in enumerate(steps, 1)))
    raise


def __getattr__(name):  # for a thread that began to import torch while this module had the name
    return getattr(spiraltorch, name)


del sys.modules["torch"]
spiraltorch.as_torch()
'''

# SpiralTorch itself is no requirement: a reinstallation would look for it in an index, although it may have been built locally.
# transformers needs Jinja for chat templates, and leaves it to PyTorch to require it.
_METADATA = f"""Metadata-Version: 2.1
Name: torch
Version: {VERSION}
Summary: SpiralTorch in place of PyTorch. This is not PyTorch.
License: AGPL-3.0-or-later
Classifier: Private :: Do Not Upload
Requires-Dist: numpy
Requires-Dist: jinja2

`python -m spiraltorch --install-as-torch` or `--write-torch-wheel` made this distribution. It needs the distribution spiraltorch-c.
"""


def _record(name: str, content: bytes) -> str:
    return f"{name},sha256={base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip('=')},{len(content)}\n"


def info_files(installed_from: str | None = None) -> dict[str, bytes]:
    """Return the files of the .dist-info folder, by name: as in the wheel, or as installed from the wheel at a URL."""
    files = {"METADATA": _METADATA.encode(), "top_level.txt": b"torch\n",
             "WHEEL": b"Wheel-Version: 1.0\nGenerator: spiraltorch\nRoot-Is-Purelib: true\nTag: py3-none-any\n"}
    if installed_from is not None:  # `pip freeze` writes the URL (PEP 610), instead of a version that no index has
        origin = json.dumps({"url": installed_from, "archive_info": {}})
        files |= {"INSTALLER": b"spiraltorch\n", "REQUESTED": b"", "direct_url.json": origin.encode()}
    records = [_record("torch.py", MODULE), *(_record(f"{INFO_FOLDER}/{name}", content) for name, content in files.items())]
    return files | {"RECORD": f"{''.join(records)}{INFO_FOLDER}/RECORD,,\n".encode()}


def wheel() -> bytes:
    """Return the distribution as a wheel, from which pip and uv can install it again. The bytes are always the same."""
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        info = {f"{INFO_FOLDER}/{name}": content for name, content in info_files().items()}
        for name, content in {"torch.py": MODULE, **info}.items():
            entry = zipfile.ZipInfo(name)
            entry.create_system, entry.external_attr = 3, 0o100644 << 16  # Unix on every system, because lock files record the hash
            archive.writestr(entry, content)
    return file.getvalue()
