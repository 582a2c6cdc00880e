# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.as_torch(), each time in a process of its own: the switch holds for the whole process."""
import pathlib
import subprocess
import sys

import pytest

pytest.importorskip("numpy")


def run(*arguments):
    return subprocess.run([sys.executable, *arguments], capture_output=True, text=True, timeout=900, check=False)


def test_import_torch_finds_this_package_and_its_parts():
    ran = run("-c", "import spiraltorch; spiraltorch.as_torch(); spiraltorch.as_torch()\n"
              "import torch, torch.nn as nn, torch.nn.functional as F, torch.optim as optim\n"
              "from torch.utils.data import DataLoader\n"
              "from torch import Tensor\n"
              "assert torch is spiraltorch and nn is spiraltorch.nn and F is nn.functional and optim is spiraltorch.optim\n"
              "assert str(torch.float) == 'torch.float32'\n"
              "assert DataLoader is spiraltorch.utils.data.DataLoader and Tensor is spiraltorch.Tensor\n"
              "try: import torch.nothing_like_it\n"
              "except ModuleNotFoundError as error: assert error.name == 'torch.nothing_like_it'\n"
              "else: raise AssertionError\n"
              "assert torch.stream_topk([torch.arange(5)], 2).indices.tolist() == [4, 3]  # which asks PyTorch's tensors for more\n")
    assert ran.returncode == 0, ran.stderr


def test_missing_names_say_that_this_is_spiraltorch(tmp_path):
    (tmp_path / "torchaudio").mkdir()
    for file in ("__init__.py", "_C.so"):
        (tmp_path / "torchaudio" / file).touch()
    script = pathlib.Path(__file__).parent / "as_torch" / "missing_names.py"
    ran = run("-c", f"import runpy, sys, spiraltorch; sys.path.insert(0, {str(tmp_path)!r})\n"
              f"spiraltorch.as_torch(); runpy.run_path({str(script)!r})")
    assert ran.returncode == 0, ran.stderr


def test_libraries_find_a_version_of_pytorch(tmp_path):
    for name, files in {"torchcodec": ["__init__.py", "_C.so"], "torchaudio": ["__init__.py"]}.items():
        (tmp_path / name).mkdir()
        for file in files:
            (tmp_path / name / file).touch()
    ran = run("-c", f"import sys; sys.path.insert(0, {str(tmp_path)!r})\n"
              "import importlib.metadata, importlib.util, spiraltorch\n"
              "own = spiraltorch.__version__; spiraltorch.as_torch()\n"
              "import torch, torchaudio\n"
              "assert importlib.metadata.version('torch') == torch.__version__ == '2.16.0+spiraltorch.' + own\n"
              "assert torch.__version__ >= '2.9' and torch.__version__ < (3,) and spiraltorch._engine.__version__ == own\n"
              "assert importlib.util.find_spec('torch') and importlib.util.find_spec('torchcodec') is None\n")
    assert ran.returncode == 0, ran.stderr


def test_placeholders_hide_nothing_that_is_implemented():
    ran = run("-c", "import spiraltorch as st, functools\n"
              "from spiraltorch._core.placeholders import FUNCTIONS, INERT, UNSUPPORTED\n"
              "for path, names in [*UNSUPPORTED.items(), *((path, ' '.join(values)) for path, values in INERT.items())]:\n"
              "    module = functools.reduce(lambda outer, name: getattr(outer, name, None), filter(None, path.split('.')), st)\n"
              "    found = {name: getattr(module, name) for name in names.split() if hasattr(module, name)}\n"
              "    assert found.items() <= ({} if path else FUNCTIONS).items(), path\n")
    assert ran.returncode == 0, ran.stderr


def test_placeholders_replace_no_global_of_any_module():
    ran = run("-c", "import sys, spiraltorch as st, spiraltorch.distributions, spiraltorch.hub, spiraltorch.nn.parallel\n"
              "from spiraltorch._core import placeholders\n"
              "install, placeholders.install = placeholders.install, lambda: None\n"
              "st.as_torch()\n"
              "before = {module: dict(vars(module)) for name, module in sys.modules.items() if name.startswith('spiraltorch')}\n"
              "install()\n"
              "replaced = [(module, name) for module, old in before.items() for name in old if vars(module)[name] is not old[name]]\n"
              "assert not replaced, replaced\n"
              "from torch.nn.parallel.distributed import DistributedDataParallel\n"
              "assert DistributedDataParallel(st.nn.Linear(2, 3))(st.ones(2)).shape == (3,)\n")
    assert ran.returncode == 0, ran.stderr


def test_pytorch_that_is_there_already_is_refused():
    ran = run("-c", "import sys, types; sys.modules['torch'] = real = types.ModuleType('torch')\n"
              "import spiraltorch\n"
              "try: spiraltorch.as_torch()\n"
              "except RuntimeError as error: assert 'already' in str(error)\n"
              "else: raise AssertionError\n"
              "from spiraltorch._core import torch_mode\n"
              "assert sys.modules['torch'] is real and not torch_mode.has_torch_defaults\n")
    assert ran.returncode == 0, ran.stderr


def test_a_program_runs_as_it_is(tmp_path):
    program = tmp_path / "main.py"
    (tmp_path / "beside.py").write_text("import torch\nONE = torch.ones(1)\n")
    program.write_text("import sys\nimport torch\nfrom beside import ONE\n"
                       "if __name__ == '__main__':\n    print(sys.argv, (ONE + 1).item())\n    sys.exit(3)\n")
    ran = run("-m", "spiraltorch", str(program), "--epochs", "2")
    assert (ran.returncode, ran.stdout) == (3, f"{[str(program), '--epochs', '2']} 2.0\n"), ran.stderr
    for arguments, message in (([], "usage: "), (["nothing.py"], "no such file: nothing.py")):
        ran = run("-m", "spiraltorch", *arguments)
        assert ran.returncode == 1 and message in ran.stderr and "Traceback" not in ran.stderr


def test_tensors_are_pytorchs():
    names = ("views.py", "calls.py", "library_calls.py", "script_calls.py")
    ran = run("-m", "spiraltorch", *(str(pathlib.Path(__file__).parent / "as_torch" / name) for name in names))
    assert ran.returncode == 0, ran.stdout + ran.stderr


def test_training_is_the_same():
    """All but the refusals that as_torch() lifts."""
    here = pathlib.Path(__file__).parent
    ran = run("-c", "import sys, pytest, spiraltorch; spiraltorch.as_torch(); sys.exit(pytest.main(sys.argv[1:]))", "-qx", "-p",
              "no:cacheprovider", "-k", "not test_in_place",
              *(str(here / f"test_{name}.py") for name in ("learning", "tensor_numbers", "optimisers")))
    assert ran.returncode == 0, ran.stdout + ran.stderr


@pytest.mark.parametrize("method", ["spawn", *["fork"] * (sys.platform == "linux")])
def test_processes_train_a_shared_model(method):
    ran = run("-m", "spiraltorch", str(pathlib.Path(__file__).parent / "as_torch" / "shared_training.py"), method)
    assert ran.returncode == 0, ran.stderr


POOL = """
import multiprocessing, multiprocessing.spawn, os, sys
import torch
import weights

def look():
    import numpy
    return torch.__name__, weights.is_view, weights.pid != os.getpid(), torch.initial_seed(), numpy.random.rand()

if __name__ == "__main__":
    context = multiprocessing.get_context("forkserver")
    if sys.argv[1] == "weights":
        context.set_forkserver_preload(["weights"])
    elif sys.argv[1] == "main" and sys.version_info < (3, 14):  # their fork server looks for the script under this key, in vain
        prepare = multiprocessing.spawn.get_preparation_data
        multiprocessing.spawn.get_preparation_data = lambda name: {**prepare(name), "main_path": __file__}
    with context.Pool(1, maxtasksperchild=1) as pool:
        first, second = (pool.apply_async(look).get(60) for _ in range(2))
    assert first[:2] == second[:2] == ("spiraltorch", True)
    is_preloaded = first[2]
    assert is_preloaded or (sys.argv[1] == "default" and first[3] != second[3] and first[4] != second[4])
"""
WEIGHTS = """
import os, torch
x, pid = torch.zeros(2, 2), os.getpid()
x[0][1] = 1
is_view = bool(x.any())
"""


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no fork server")
@pytest.mark.parametrize("preload", ["default", "main", "weights"])
def test_the_fork_server_switches_before_it_imports_anything(preload, tmp_path):
    (tmp_path / "main.py").write_text(POOL, encoding="utf-8")
    (tmp_path / "weights.py").write_text(WEIGHTS, encoding="utf-8")
    ran = run("-m", "spiraltorch", str(tmp_path / "main.py"), preload)
    assert (ran.returncode, ran.stderr) == (0, "")


@pytest.mark.parametrize(("code", "has_hint"), [
    ("print(1)", True), ("import sys, torch.nn, torch.optim; sys.argv.clear(); sys.exit()", True), ("import torch; torch.ones(1)", False),
    ("raise SystemExit(3)", False), ("1 / 0", False),
    ("import threading, torch; threading.Timer(0.1, torch.ones, [1]).start()", False)])
def test_a_script_without_tensors_is_told_of_the_flag(code, has_hint, tmp_path):
    (tmp_path / "main.py").write_text(code, encoding="utf-8")
    ran = run("-m", "spiraltorch", str(tmp_path / "main.py"))
    hints = [line for line in ran.stderr.splitlines() if "--accelerate" in line]
    assert len(hints) == has_hint and all(line.endswith(f"--accelerate {tmp_path / 'main.py'}") for line in hints), ran.stderr
