# SPDX-License-Identifier: AGPL-3.0-or-later
"""Import paths and names of earlier releases, which programs and pickles may still use.

An old path is an alias of the same module object, not a copy that re-exports its names, so module state and class identity are shared.
There is no warning: the project promises that old code keeps working.
"""
from __future__ import annotations

import sys

TYPE_CHECKING = False  # importing typing would slow down `import spiraltorch`
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from types import ModuleType

_PREFIX = "spiraltorch."

# Old path: current path, both relative to the package.
MODULES = {
    **{f"_select.{name}": f"_partitioned.{name}" for name in (
        "checksums", "dask_groupby", "dask_topk", "group_messages", "partial_groups", "partial_quantile", "partial_topk", "shards",
        "spark_tasks", "two_pass_quantile", "value_counts")},
    "autograd.gradients": "_tensor.backward",
    "bilevel.implicit": "bilevel._implicit",
    "bilevel.unrolled": "bilevel._unrolled",
    "causal.stages": "causal._stages",
    "causal.workers": "causal._workers",
    "compiling": "_core.dynamo",
    "dask_chunks": "_partitioned.dask_topk",
    "dask_groups": "_partitioned.dask_groupby",
    "drawing": "_tensor.random",
    "elements": "_core.dtypes",
    "embedding": "_hyperbolic.embedding",
    "embedding_picture": "_hyperbolic.plot",
    "exchange": "_tensor.creation",
    "explaining": "_select.explain",
    "files": "_io",
    "files.plain_pickle": "_io.restricted_pickle",
    "files.pt_reading": "_io.torch_load",
    "files.pt_writing": "_io.torch_save",
    "files.safetensors": "_io.safetensors",
    "files.stored_numbers": "_io.stored_dtypes",
    "functions": "_tensor.functions",
    "geometry": "_hyperbolic.arguments",
    "gpu_merging": "_gpu.merge",
    "indexes": "_search.index",
    "indexing": "_tensor.indexing",
    "json_text": "_core.strict_json",
    "making": "_tensor.functions",
    "meaning": "_core.torch_mode",
    "mesh.carrier": "mesh._carrier",
    "mesh.links": "mesh._links",
    "mesh.weights": "mesh._weights",
    "models.source": "models._source",
    "models.text_models": "models._text_models",
    "nn.images": "nn.conv",
    "nn.linear_layers": "nn.linear",
    "nn.norms": "nn.normalization",
    "numpy_calls": "_tensor.numpy_protocol",
    "on_gpu": "_gpu.views",
    "optim.descent": "optim.optimizers",
    "optim.points": "optim.riemannian",
    "part_quantiles": "_partitioned.two_pass_quantile",
    "partial_quantile": "_partitioned.partial_quantile",
    "picture_names": "_hyperbolic.plot_labels",
    "pointwise": "_tensor.functions",
    "positions": "_tensor.legacy_args",
    "recording": "_core.grad_mode",
    "regions": "_partitioned.shards",
    "running": "_core.devices",
    "selections": "_tensor.selection",
    "sketches": "_select.sketch",
    "tables": "_core.dataframes",
    "tensor_files": "_io.serialization",
    "tensor_history": "_tensor.grad_methods",
    "tensor_methods": "_tensor.methods",
    "tensor_numbers": "_tensor.base",
    "tensors": "_tensor.tensor",
    "times": "_select.datetimes",
    "typed_tensors": "_tensor.legacy_types",
    "views": "_tensor.views",
    "wider_quantiles": "_select.quantile_nd",
}

# Old path: {old name: current name}. Importing the old path adds the old names to the module.
NAMES = {
    "compiling": {"tell": "register_substitutes", "await_compiler": "install_hook"},
    "drawing": {"next_draw": "next_dropout_seed"},
    "files.stored_numbers": {"room_for": "allocate"},
    "indexing": {"write_unseen": "write_untracked"},
    "numpy_calls": {"answer": "array_ufunc"},
    "positions": {"earlier_order": "legacy_order"},
    "recording": {"is_followed": "tracks_grad"},
    "regions": {"refuse_nan": "check_no_nan", "refuse_mask": "check_no_mask"},
    "tensor_history": {"History": "GradMethods"},
    "tensor_numbers": {"Numbers": "TensorBase"},
    "views": {"take_over": "rebind"},
}


def load(path: str) -> ModuleType:
    """Import a module by its current path, relative to the package, so that it is ready for use."""
    from importlib import import_module

    if path.startswith("_tensor."):  # the engine cannot return tensors until their class is registered
        import_module(_PREFIX + "_tensor.tensor")
    return import_module(_PREFIX + path)


def bind_old_submodules(package: str) -> None:
    """Make the moved submodules of a package its attributes again, such as ``spiraltorch.nn.images``."""
    from importlib import import_module

    for old in MODULES:
        if (_PREFIX + old).rpartition(".")[0] == package:
            import_module(_PREFIX + old)


class _AliasFinder:
    """Finder and loader of the old paths."""

    def find_spec(self, fullname: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not fullname.startswith(_PREFIX) or fullname.removeprefix(_PREFIX) not in MODULES:
            return None
        from importlib.machinery import ModuleSpec

        return ModuleSpec(fullname, self)  # type: ignore[arg-type] # importlib.abc.Loader is slow to import

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        old = module.__name__.removeprefix(_PREFIX)
        current = load(MODULES[old])
        for old_name, name in NAMES.get(old, {}).items():
            setattr(current, old_name, getattr(current, name))

        vars(module)["__getattr__"] = current.__getattribute__  # for another thread that is waiting on the placeholder
        sys.modules[module.__name__] = current  # import returns this entry, and drops the placeholder
        bind_old_submodules(module.__name__)


# Ahead of the path finder, which would load a second copy of `files.safetensors` from the folder that `files` now stands for.
sys.meta_path.insert(0, _AliasFinder())
