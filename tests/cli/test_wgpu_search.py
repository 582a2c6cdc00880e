# SPDX-License-Identifier: AGPL-3.0-or-later
"""Where the CLI looks for wgpu-native in pip's installation schemes. tests/package/test_wheel.py tests a real installation."""
import os
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import mock_wgpu
import pytest
from cli_program import PROGRAM, run

Install = Callable[[str], Path]
SITE = "lib/python3.13/site-packages"


@pytest.fixture(scope="module")
def originals(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if "wgpu: no" in run("version", check=0).out:
        pytest.skip("this build has no wgpu backend")
    folder = tmp_path_factory.mktemp("originals")
    shutil.copy(PROGRAM, folder / "program")
    mock_wgpu.build(folder / "library")
    return folder


@pytest.fixture
def install(originals: Path, tmp_path: Path) -> Install:
    """Puts the mock library into a directory whose name ends in a slash, and the CLI at any other path."""
    def put(name: str) -> Path:
        is_library = name.endswith("/")
        path = tmp_path / name / mock_wgpu.FILE_NAME if is_library else tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if is_library:
            shutil.copy(originals / "library", path)
        else:
            os.link(originals / "program", path)
        return path
    return put


def tried(program: Path, *words: str, **environment: str) -> list[Path]:
    """Return the copies of the mock that a command loads, in order."""
    inherited = {name: value for name, value in os.environ.items() if name not in ("ST_WGPU_LIBRARY", "PYTHONPATH")}
    done = subprocess.run([program, *(words or ["devices"])], input="1\n", capture_output=True, text=True, timeout=900, check=True,
                          cwd=program.parents[1], env={**inherited, "VK_ICD_FILENAMES": os.devnull, **environment})
    return [Path(path) for path in re.findall(r"version asked: (.+)", done.stderr)]


@pytest.mark.parametrize("site", [SITE, "lib/python3.11/dist-packages", "lib64/python3.14t/site-packages", "lib/python/site-packages", "."])
def test_installation_schemes(install: Install, site: str) -> None:
    library = install(f"my [env]/{site}/spiraltorch/")
    assert tried(install("my [env]/bin/spiraltorch")) == [library]


def test_a_copy_of_the_wrong_version_does_not_hide_the_next(install: Install, tmp_path: Path) -> None:
    libraries = [install(f"env/{SITE}/spiraltorch/"), install(f"env/{SITE}/wgpu/resources/"), install("extra/wgpu/resources/")]
    assert tried(install("env/bin/spiraltorch"), PYTHONPATH=f"/nowhere::{tmp_path}/extra") == libraries


def test_a_symbolic_link_to_the_cli(install: Install, tmp_path: Path) -> None:
    library = install(f"env/{SITE}/spiraltorch/")
    (tmp_path / "st").symlink_to(install("env/bin/spiraltorch"))
    assert tried(tmp_path / "st") == [library]


def test_the_variable_takes_precedence(install: Install) -> None:
    install(f"env/{SITE}/spiraltorch/")
    program, named = install("env/bin/spiraltorch"), install("named/")
    assert tried(program, ST_WGPU_LIBRARY=str(named)) == [named]
    assert tried(program, ST_WGPU_LIBRARY="none") == []


def test_cpu_commands_load_nothing(install: Install) -> None:
    install(f"env/{SITE}/spiraltorch/")
    assert tried(install("env/bin/spiraltorch"), "topk", "-k", "1", "-") == []


def test_the_working_directory_and_unrelated_neighbors_are_not_searched(install: Install) -> None:
    install("spiraltorch/")
    install("wgpu/resources/")
    assert tried(install("downloads/spiraltorch"), PYTHONPATH=".:") == []
