# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Python package has layers, no import cycle, and an `__all__` in every public module.

Imports are read from the source, those inside functions and `import_module("literal")` included. Those under `if TYPE_CHECKING` never run,
and do not count.
"""
import ast
import graphlib
import importlib.util
import re
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[2] / "bindings/python/spiraltorch"
ROOT = "spiraltorch"

# Top-level modules and subpackages, lowest first. Each may import only from the lines above its own.
LAYERS = """
    _engine _moved _supported_versions multiprocessing wgpu_native
    capi causal kdsl torch
    _core
    _environment _inputs _jax_devices transformers
    _results amp statistics
    _search
    _select
    _partitioned
    _accelerate _jax _statistics dask numpy planning spark
    _gpu
    _tensor tuning xarray
    distributed
    _hyperbolic _io accelerator autograd backends fft linalg mesh on_cuda overrides random return_types sparse special testing
    cuda distributions hub lorentz poincare serialization zspace
    mps nn
    ops optim utils
    _index_maps _torch_internals bilevel func models
    __init__ __main__
"""
LAYER_OF = {unit: number for number, line in enumerate(LAYERS.splitlines()) for unit in line.split()}


def modules_in(folder):
    """Map each module's dotted name to its file. A stub counts only for an extension module."""
    return {".".join((ROOT, *path.relative_to(folder).with_suffix("").parts)).removesuffix(".__init__"): path
            for pattern in ("*.pyi", "*.py") for path in folder.rglob(pattern)}


def runtime_nodes(node):
    is_for_types = isinstance(node, ast.If) and ast.unparse(node.test).removeprefix("typing.") == "TYPE_CHECKING"
    for child in node.orelse if is_for_types else ast.iter_child_nodes(node):
        yield child
        yield from runtime_nodes(child)


def imports_of(name, modules):
    """The modules of the package that a module imports, with the other packages whose __init__ runs on the way."""
    package = name if modules[name].stem == "__init__" else name.rpartition(".")[0]
    targets = set()
    for node in runtime_nodes(ast.parse(modules[name].read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            targets |= {each.name for each in node.names}
        elif isinstance(node, ast.ImportFrom):
            base = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            targets |= {f"{base}.{each.name}" if f"{base}.{each.name}" in modules else base for each in node.names}
        elif isinstance(node, ast.Call) and ast.unparse(node.func).endswith("import_module") and isinstance(node.args[0], ast.Constant):
            targets.add(importlib.util.resolve_name(node.args[0].value, package))

    targets = {each for each in targets if each.partition(".")[0] == ROOT}
    parents = {each.rsplit(".", up)[0] for each in targets for up in range(1, each.count("."))}
    return targets | {each for each in parents if not f"{name}.".startswith(f"{each}.")}


def graph_of(folder):
    modules = modules_in(folder)
    return {name: imports_of(name, modules) for name in modules}


def cycle_in(graph):
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        return error.args[1]
    return []


def unit_of(name):
    return f"{name}.__init__".split(".")[1]


def upward_imports(graph):
    return sorted(f"{name} imports {target}" for name, targets in graph.items() for target in targets
                  if unit_of(target) != unit_of(name) and LAYER_OF[unit_of(target)] >= LAYER_OF[unit_of(name)])


GRAPH = graph_of(PACKAGE)


def test_no_import_cycle():
    assert cycle_in(GRAPH) == []


def test_layers():
    assert {unit_of(name) for name in GRAPH} == set(LAYER_OF)
    assert upward_imports(GRAPH) == []


def test_the_package_uses_no_old_path():
    assert set().union(*GRAPH.values()) - set(GRAPH) == set()


def test_the_extension_imports_modules_that_exist():
    text = "".join(path.read_text(encoding="utf-8") for path in (PACKAGE.parent / "src").rglob("*.c"))
    names = set(re.findall(r'(?:ImportModule\(|st_py_call_in\(|pass_on\(\w+, )"(spiraltorch[\w.]*)"', text))
    assert len(names) > 5 and names - set(GRAPH) == set()


def test_users_of_tensor_functions_import_the_class():
    """Importing _tensor.tensor registers the class with the engine. The modules below it cannot do that without a cycle."""
    users = {unit_of(name) for name, targets in GRAPH.items() if f"{ROOT}._tensor" in targets}
    with_class = {f"{ROOT}._tensor.tensor", *(name for name, targets in GRAPH.items() if f"{ROOT}._tensor.tensor" in targets)}
    assert users <= {unit_of(name) for name, targets in GRAPH.items() if with_class & {name, *targets}}


def test_public_modules_declare_their_names():
    public = {name: path.read_text(encoding="utf-8") for name, path in modules_in(PACKAGE).items() if "._" not in name}
    assert [name for name, text in public.items() if "\n__all__ = " not in text] == []


def test_violations_are_found(tmp_path):
    def graph_with(text):
        (tmp_path / "fft.py").write_text(text, encoding="utf-8")
        return graph_of(tmp_path)

    (tmp_path / "nn").mkdir()
    for name, text in {"__init__": "", "nn/__init__": "from .. import fft", "nn/conv": ""}.items():
        (tmp_path / f"{name}.py").write_text(text, encoding="utf-8")

    for text in ("from . import nn", "def f():\n    from .nn.conv import g", "import spiraltorch.nn",
                 "importlib.import_module('.nn', __package__)", "if TYPE_CHECKING:\n    pass\nelse:\n    from . import nn"):
        graph = graph_with(text)
        assert set(cycle_in(graph)) == {"spiraltorch.fft", "spiraltorch.nn"}, text
        assert "spiraltorch.fft imports spiraltorch.nn" in upward_imports(graph), text

    graph = graph_with("if typing.TYPE_CHECKING:\n    from . import nn")
    assert cycle_in(graph) == upward_imports(graph) == []


def test_use_torch_semantics_decides_only_two_calls():
    """Tensors have one behavior. The switch is for fftfreq, which has no input that names a library, and for a variable of ``load``."""
    readers = {name for name, path in modules_in(PACKAGE).items() if "has_torch_defaults" in path.read_text(encoding="utf-8")}
    assert readers == {f"{ROOT}._core.torch_mode", f"{ROOT}.fft", f"{ROOT}._io.serialization"}
