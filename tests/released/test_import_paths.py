# SPDX-License-Identifier: AGPL-3.0-or-later
"""The paths that stored pickles name are aliases of today's modules, and new pickles name no private path."""
import importlib
import io
import json
import pickle
import pkgutil
import subprocess
import sys

import pytest

from library import RECORDED

st = pytest.importorskip("spiraltorch", reason="this build has no Python package on PYTHONPATH")
from samples import evaluate  # noqa: E402

# Helpers that pickles need and programs do not. They keep the paths that a release wrote.
PICKLE_HELPERS = {
    "spiraltorch._engine": {"_array"},
    "spiraltorch.models.gpt2": {"_Block", "_Projection", "_Transformer"},
    "spiraltorch.models.bert": {"_Embeddings", "_Layer", "_Output"},
    "spiraltorch.models.resnet": {"_Block"},
    "spiraltorch.models.distilbert": {"_Block"},
    "spiraltorch.models.llama": {"_GatedMLP", "_Layer", "_SelfAttention"},
    "spiraltorch.models.mpnet": {"_Layer"},
    "spiraltorch.nn._state_dict": {"_WithModule"},
    "spiraltorch.nn.lazy": {"_infer_parameters", "_take_shapes"},
    "spiraltorch.part_quantiles": {"Bounds", "Counts", "Sketch", "Zeros"},
    "spiraltorch.tensors": {"_rebuild"},
}


def private_globals(thing):
    """Pickle and unpickle an object. Return the copy, and the package's globals in the pickle that are neither public nor helpers."""
    found = []

    class Unpickler(pickle.Unpickler):
        def find_class(self, module, name):
            result = super().find_class(module, name)
            if module.partition(".")[0] == "spiraltorch" and name not in PICKLE_HELPERS.get(module, ()):
                owner = sys.modules[module]
                exported = dir(owner) if owner is st else getattr(owner, "__all__", ())
                if "._" in module or owner.__name__ != module or name.partition(".")[0] not in exported:
                    found.append(f"{module}.{name}")
            return result

    return Unpickler(io.BytesIO(pickle.dumps(thing))).load(), found


@pytest.mark.parametrize("release", RECORDED, ids=lambda release: release.name)
def test_pickled_instances_name_public_paths(release):
    records = json.loads((release / "objects.json").read_text(encoding="utf-8"))
    found = {name: private_globals(evaluate(record["make"], release))[1] for name, record in records.items()
             if record["pickled"] and not record["needs"]}
    assert len(found) > 50 and {name: paths for name, paths in found.items() if paths} == {}


def test_pickled_functions_and_classes_name_public_paths():
    optional = {"spiraltorch.dask", "spiraltorch.spark", "spiraltorch.torch", "spiraltorch.utils.tensorboard", "spiraltorch.xarray"}
    names = [each.name for each in pkgutil.walk_packages(st.__path__, "spiraltorch.") if "._" not in each.name]
    things = [getattr(st, name) for name in dir(st) if not name.startswith("_") and f"spiraltorch.{name}" not in names]
    for module in map(importlib.import_module, sorted(set(names) - optional)):
        things += [getattr(module, name) for name in module.__all__]
    found = set()
    for thing in filter(callable, things):
        copy, paths = private_globals(thing)
        assert copy is thing
        # The extension's functions belong to its module, in every release.
        found |= {path for path in paths if not path.startswith("spiraltorch._engine.")}
    assert found == set()


def test_a_private_path_is_found():
    from spiraltorch._tensor import indexing

    assert private_globals(indexing.read)[1] == ["spiraltorch._tensor.indexing.read"]


def test_old_paths_are_the_same_modules():
    for old, new in st._moved.MODULES.items():
        assert importlib.import_module(f"spiraltorch.{old}") is sys.modules[f"spiraltorch.{new}"]


@pytest.mark.parametrize("program", [
    "from spiraltorch.making import zeros; assert (zeros(2) + 1).tolist() == [1, 1]",
    "import sys, spiraltorch as st; rebuild = st.ones(1).__reduce__()[0]; assert sys.modules[rebuild.__module__]._rebuild is rebuild",
    "import sys; from spiraltorch.embedding import Embedding; assert 'numpy' not in sys.modules",
])
def test_old_paths_in_a_new_process(program):
    done = subprocess.run([sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
