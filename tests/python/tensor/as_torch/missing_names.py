# SPDX-License-Identifier: AGPL-3.0-or-later
"""Errors for what PyTorch has and SpiralTorch lacks name both SpiralTorch and the supported packages. Probes still find nothing."""
import importlib.machinery
import importlib.util
import pathlib
import sys
import tempfile

import pytest

import torch

from spiraltorch._core.supported_packages import TESTED


def error_of(statement):
    try:
        exec(statement, {"torch": torch, "importlib": importlib})
    except (ImportError, AttributeError) as error:
        assert "SpiralTorch" in str(error) and "the supported packages are accelerate, " in str(error), (statement, error)
        return error
    raise AssertionError(f"{statement} succeeded")


# Before any import statement has named these modules.
for path in ("", ".nn", ".optim", ".optim.lr_scheduler", ".fft", ".utils.data", ".jit", ".cuda", ".nn.init"):
    assert type(error_of(f"torch{path}.lacking")) is AttributeError
for name in ("to_mkldnn", "i0", "q_scale", "is_mkldnn"):
    assert type(error_of(f"torch.ones(1).{name}")) is AttributeError

# Companion packages: one that is installed and needs PyTorch's library, and one that is not installed. Import hooks may clear the cache.
for _ in range(2):
    for name in ("torchaudio", "torchtext"):
        for statement in (f"import {name}", f"import {name}.inner", f"from {name} import inner", f"importlib.import_module({name!r})"):
            error = error_of(statement)
            assert type(error) is ModuleNotFoundError and error.name == name, statement
        assert importlib.util.find_spec(name) is None
    sys.path_importer_cache.clear()

# Packages, plain modules, aliases, placeholders, and modules with a __getattr__ of their own.
for path in ("", ".nn", ".nn.functional", ".nn.modules.linear", ".optim.adam", ".testing", ".utils._pytree", ".utils.flop_counter", "._C",
             ".distributed.fsdp", ".multiprocessing"):
    parent, name = f"torch{path}", f"torch{path}.lacking"
    for statement in (f"import {name}", f"import {name}.inner as inner", f"from {name} import inner", f"importlib.import_module({name!r})"):
        error = error_of(statement)
        assert type(error) is ModuleNotFoundError and error.name == name and str(error).startswith(f"No module named {name!r}"), statement
    error = error_of(f"from {parent} import lacking")
    assert type(error) is ImportError and str(error).startswith("cannot import name 'lacking' from 'torch"), parent
    module = __import__(parent, fromlist=["lacking"])
    assert importlib.util.find_spec(name) is None and not hasattr(module, "lacking") and name not in sys.modules, parent
    exec(f"from {parent} import *", {})

assert importlib.util.find_spec("torch.nn.functional") is not None
try:
    import lacking  # noqa: F401
except ModuleNotFoundError as error:
    assert str(error) == "No module named 'lacking'"


class LaterFinder:
    """A library's own import hook, which supplies a module below torch."""

    def find_spec(self, name, path=None, target=None):
        return importlib.machinery.ModuleSpec(name, None, is_package=True) if name == "torch.supplied" else None


sys.meta_path.append(LaterFinder())
assert importlib.import_module("torch.supplied").__name__ == "torch.supplied"
sys.modules["torch.jit.entered"] = sys  # as during a circular import
from torch.jit import entered  # noqa: E402

assert entered is sys

# An error names the package whose code asked, with the version in its metadata.
for package, requirement, advice in (
    ("transformers", "transformers==99.0", f"pip install transformers=={TESTED['transformers']}"),
    ("whisper", "openai-whisper==1", f"pip install openai-whisper=={TESTED['openai-whisper']}"),
    ("peft", f"peft=={TESTED['peft']}", "that is the tested version"),
    ("unheard_of", "unheard_of==1.2", "the supported packages are"),
):
    name, version = requirement.split("==")
    with tempfile.TemporaryDirectory() as folder:
        metadata = pathlib.Path(folder, f"{name.replace('-', '_')}-{version}.dist-info/METADATA")
        metadata.parent.mkdir()
        metadata.write_text(f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n")
        sys.path.insert(0, folder)
        for statement in ("from torch.nn import lacking", "import torch.lacking", "torch.lacking", "torch.ones(1).i0", "torch.jit.trace()"):
            with pytest.raises((ImportError, AttributeError, NotImplementedError), match=f"{name} {version} asked for it.*{advice}"):
                exec(statement, {"torch": torch, "__name__": f"{package}.inner"})
