# SPDX-License-Identifier: AGPL-3.0-or-later
"""Runs the recipes for replacing PyTorch as the manual shows them, with packages from PyPI.

One word differs: the path of the checkout becomes that of a wheel built from it, so that the library is compiled only once.
No container runtime is used. Each stage of the Dockerfile runs in an empty folder, with this system's Python as the image's.
"""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from project_paths import CACHE, ROOT
from test_wheel import build, committed, python, sdist, source, wheel  # noqa: F401 - fixtures

pytestmark = [pytest.mark.slow, pytest.mark.network]
PAGE = "".join((ROOT / page).read_text(encoding="utf-8") for page in ("docs/guide/replacing-pytorch.md", "docs/reference/builds.md"))
PROGRAM = """
import importlib.metadata, json
import torch
from sentence_transformers import SentenceTransformer

model = SentenceTransformer("sentence-transformers/all-MiniLM-L6-v2")
vectors = model.encode(["The weather is lovely today.", "It's so sunny outside!", "He drove to the stadium."])
template = "{% for message in messages %}<{{ message.role }}>{{ message.content }}{% endfor %}"
chat = model.tokenizer.apply_chat_template([{"role": "user", "content": "Hello"}], chat_template=template, tokenize=False)
installed = [each.name.lower() for each in importlib.metadata.distributions()]
print(json.dumps([torch.__name__, model.similarity(vectors, vectors)[0].tolist(), chat, installed]))
"""
PINS_TORCH = "torchvision==0.23.0"  # requires torch==2.8.0
SIMILARITIES = [1, 0.6660, 0.1046]  # PyTorch's, as in the quickstart of sentence-transformers


def recipe(heading, language="sh"):
    return re.search(rf"^#+ {heading}\n(?:(?!^#).)*?^```{language}\n(.*?)^```", PAGE, re.M | re.S)[1]


@pytest.fixture
def shell(wheel, tmp_path):  # noqa: F811
    """Runs a script in a folder, as a user whose PATH has Python and uv, and returns its output."""
    uv = subprocess.run(["sh", ROOT / "tools/get_uv.sh"], capture_output=True, text=True, check=True).stdout.strip()
    (programs := tmp_path / "bin").mkdir()
    for name in ("python", "python3"):
        (programs / name).symlink_to(Path(sys.executable).resolve())
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("ST_", "PYTHON", "VIRTUAL_ENV"))}
    variables |= {"ST_CUDA_LIBRARY": "none", "ST_HIP_LIBRARY": "none"}
    variables |= {"PATH": os.pathsep.join([str(programs), str(Path(uv).parent), os.defpath]), "UV_CACHE_DIR": str(CACHE / "uv-cache"),
                  "UV_PYTHON_PREFERENCE": "only-system", "PIP_NO_COMPILE": "0"}  # pip reads this 0 as the value of --compile

    def run(script, folder, checkout="path/to/spiraltorch", built=wheel):
        folder.mkdir(exist_ok=True)
        done = subprocess.run(["sh", "-ec", script.replace(checkout, str(built))], cwd=folder, env=variables, capture_output=True,
                              text=True, timeout=1800, check=False)
        assert done.returncode == 0, f"{script}\n{done.stdout}\n{done.stderr}"
        return done.stdout
    return run


def check(shell, folder, command):
    """The command runs main.py on SpiralTorch, with chat templates, and nothing of PyTorch or NVIDIA is installed."""
    (folder / "main.py").write_text(PROGRAM, encoding="utf-8")
    name, similarities, chat, installed = json.loads(shell(command, folder))
    assert (name, chat) == ("spiraltorch", "<user>Hello") and similarities == pytest.approx(SIMILARITIES, abs=1e-4)
    assert not [each for each in installed if each.startswith(("nvidia", "cuda", "triton"))]
    assert sorted(path.name for path in folder.glob("*/lib/*/site-packages/torch*")) == ["torch-2.16.0+spiraltorch.dist-info", "torch.py"]


def copy_project(folder, copy):
    """Move the project without its environments, so that no path into the original works."""
    for environment in folder.glob(".venv*"):
        shutil.rmtree(environment)
    return folder.rename(copy)


def update(shell, heading, project, wheel):  # noqa: F811
    """Repeat a recipe with another build of the same version, check that it is installed, and return its hash."""
    with zipfile.ZipFile(rebuilt := Path(shutil.copy(wheel, project.parent)), "a") as archive:
        archive.writestr("spiraltorch/rebuilt.txt", "")
    (project / "wheels" / wheel.name).unlink()
    shell(recipe(heading), project, built=rebuilt)
    assert list(project.glob(".venv*/lib/*/site-packages/spiraltorch/rebuilt.txt"))
    return hashlib.sha256(rebuilt.read_bytes()).hexdigest()


def lock_without_pytorch(path):
    locked = path.read_text(encoding="utf-8")
    assert not re.search(r'^name = "(nvidia|cuda|triton)|https://\S+/torch-\d', locked, re.M)
    return locked


def test_uv(shell, wheel, tmp_path):  # noqa: F811
    project = tmp_path / "project"
    shell(recipe("uv"), project)
    locked = lock_without_pytorch(project / "uv.lock")
    shell(recipe("uv"), project)
    assert lock_without_pytorch(project / "uv.lock") == locked
    assert update(shell, "uv", project, wheel) in lock_without_pytorch(project / "uv.lock")
    copy = copy_project(project, tmp_path / "copy")
    shell("uv sync --locked; uv lock --upgrade; uv sync --reinstall-package torch", copy)
    check(shell, copy, "uv run main.py")
    shell(f"! {{ uv add --no-sync {PINS_TORCH} 2> error.txt; }}; grep torch==2.8.0 error.txt", copy)
    with open(copy / "pyproject.toml", "a", encoding="utf-8") as file:
        file.write(recipe("Conflicts and unused packages", "toml"))
    shell(f"uv add --no-sync {PINS_TORCH} openai-whisper", copy)
    assert 'name = "torchvision"\nversion = "0.23.0"' in lock_without_pytorch(copy / "uv.lock")


def test_a_requirements_file(shell, wheel, tmp_path):  # noqa: F811
    project, steps = tmp_path / "project", recipe("A requirements file").splitlines()
    own = {"requirements.txt": "# my service\nsentence-transformers\ntorch==2.16.0\nsix==1.16.0  # not the newest",
           ".venv/lib/python3/site-packages/nvidia_nvtx-1.dist-info/METADATA": "Name: nvidia-nvtx\nVersion: 1\n"}
    for name, text in own.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text, encoding="utf-8")
    shell(recipe("A requirements file") + "pip freeze > frozen.txt\npip install --dry-run --ignore-installed -r frozen.txt", project)
    update(shell, "A requirements file", project, wheel)
    assert {name: (project / name).read_text(encoding="utf-8") for name in own} == own and not (project / ".venv/bin").exists()
    assert "six==1.16.0" in (project / "frozen.txt").read_text(encoding="utf-8").split()
    copy = copy_project(project, tmp_path / "copy")
    shell("\n".join([steps[0], *steps[-2:], f"! pip install {PINS_TORCH} > error.txt 2>&1", "grep ResolutionImpossible error.txt"]), copy)
    check(shell, copy, ".venv-spiraltorch/bin/python main.py")


def test_poetry(shell, wheel, tmp_path):  # noqa: F811
    project, poetry = tmp_path / "project", f"POETRY_KEYRING_ENABLED=false POETRY_CACHE_DIR='{tmp_path}/cache' uvx poetry==2.5.3"
    shell("\n".join(recipe("uv").splitlines()[1:-1]), project)
    settings = recipe("Poetry", "toml").replace("spiraltorch_c-VERSION.whl", wheel.name)
    header = f'[project]\nname = "service"\nversion = "1"\nrequires-python = "=={sys.version_info[0]}.{sys.version_info[1]}.*"\n'
    (project / "pyproject.toml").write_text(settings.replace("[project]\n", header), encoding="utf-8")
    shell(f"{poetry} config --local virtualenvs.in-project true; {poetry} add --lock torchmetrics", project)
    assert str(project) not in lock_without_pytorch(project / "poetry.lock") + (project / "pyproject.toml").read_text(encoding="utf-8")
    copy = copy_project(project, tmp_path / "copy")
    program = "import torch, torchmetrics; print(torch.__name__)"
    assert shell(f"{poetry} install --quiet --no-root; .venv/bin/python -c '{program}'", copy) == "spiraltorch\n"


def test_the_steps_of_a_container(shell, tmp_path):
    context, app, stages = tmp_path / "context", tmp_path / "app", {}
    (context / "spiraltorch").mkdir(parents=True)
    (context / "main.py").write_text(PROGRAM, encoding="utf-8")
    steps = [line.split(" ", 1) for line in recipe("A container", "dockerfile").splitlines() if line]
    for instruction, text in steps[:-1]:
        if instruction == "FROM":  # every stage has the same path, as in containers
            if stages:
                app.rename(list(stages.values())[-1])
            stages[text.split()[-1]] = tmp_path / f"stage {len(stages)}"
            app.mkdir()
        elif instruction == "COPY":
            *option, origin, target = text.split()
            origin = stages[option[0].removeprefix("--from=")] / origin.removeprefix("/app/") if option else context / origin
            subprocess.run(["cp", "-a", origin, app / target], check=True)
        elif instruction == "RUN":
            if not text.startswith("apt-get"):  # this system has a compiler
                shell(text, app, checkout="./source")
        else:
            assert (instruction, text) == ("WORKDIR", "/app")
    assert steps[-1][0] == "CMD" and sorted(path.name for path in app.iterdir()) == ["env", "main.py"]
    shutil.rmtree(stages["build"])
    check(shell, app, " ".join(json.loads(steps[-1][1])))


def test_one_environment(shell, tmp_path):
    project = tmp_path / "project"
    shell(recipe("In one environment") + "pip freeze > frozen.txt\npip install --dry-run --ignore-installed -r frozen.txt", project)
    check(shell, project, ".venv/bin/python main.py")
