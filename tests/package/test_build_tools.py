# SPDX-License-Identifier: AGPL-3.0-or-later
"""quickstart.sh for a user without root: it takes its tools from the PATH, and stops only for a required one.

The tools are scripts here, and dpkg knows no package. The build ends when CMake is asked to configure it.
"""
import shutil
import subprocess

import pytest
from project_paths import ROOT

MOCKS = {
    "id": 'if [ "$1" = -u ]; then echo 1000; else echo users; fi',
    "sudo": 'echo "sudo $*" >>"$HOME/calls"; exit 1',
    "dpkg-query": "exit 1",
    "cc": "exit 0",
    "ninja": "exit 0",
    "cmake": 'case $1 in --version) echo cmake version 4.4.0 ;; *) echo "cmake${CC:+ with $CC}" >>"$HOME/calls"; exit 1 ;; esac',
}
OLD_CMAKE = "echo cmake version 4.3.2"


def quickstart(folder, variables=(), **changes):
    """Returns the output, and the calls of sudo and of the build. A tool that is changed to None is missing."""
    (folder / "bin").mkdir()
    (folder / "calls").touch()
    shutil.copy(ROOT / "quickstart.sh", folder)
    (folder / "tools").symlink_to(ROOT / "tools")
    for name in ("dirname", "mkdir", "mktemp", "rm", "sed", "tee", "tail", "grep", "date", "cmp", "cp"):
        (folder / "bin" / name).symlink_to(shutil.which(name))
    for name, text in (MOCKS | changes).items():
        if text is not None:
            (folder / "bin" / name).write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
            (folder / "bin" / name).chmod(0o755)
    environment = dict(variables, HOME=str(folder), PATH=str(folder / "bin"))
    done = subprocess.run(["/bin/sh", "quickstart.sh"], cwd=folder, env=environment, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900, check=False)
    return done.stdout, set((folder / "calls").read_text(encoding="utf-8").splitlines())


@pytest.mark.parametrize("changes", [{}, {"dpkg-query": None}], ids=["debian", "no apt"])
def test_it_goes_on_without_optional_packages(tmp_path, changes):
    printed, calls = quickstart(tmp_path, **changes)
    assert calls - {"sudo -n true"} == {"cmake"} and "is required" not in printed
    assert ("apt-get install pkgconf libjansson-dev" in printed) == ("dpkg-query" not in changes)


@pytest.mark.parametrize("other", ["gcc-16", "gcc", "clang-22", "clang"])
def test_it_takes_another_compiler_if_the_default_is_too_old(tmp_path, other):
    printed, calls = quickstart(tmp_path, cc="exit 1", **{other: "exit 0"})
    assert f"cmake with {other}" in calls and "is required" not in printed


def test_it_does_not_replace_the_compiler_that_the_user_named(tmp_path):
    printed, calls = quickstart(tmp_path, {"CC": "gcc"}, gcc="exit 1")
    assert "but CC=gcc is older" in printed and not calls


def test_it_installs_cmake_without_root(tmp_path):
    folder = "$HOME/.cache/spiraltorch/cmake/cmake/data/bin"
    pip = f'case "$*" in *"--target $HOME/.cache/spiraltorch/cmake cmake>="*) mkdir -p {folder}; cp "$HOME/bin/new" {folder}/cmake ;; esac'
    printed, calls = quickstart(tmp_path, cmake=OLD_CMAKE, python3=pip, new=MOCKS["cmake"])
    assert "cmake" in calls and "is required" not in printed and "Installing CMake from PyPI" in printed


@pytest.mark.parametrize(("changes", "message"), [
    ({"cc": None}, "apt-get install clang-22"), ({"cc": "exit 1"}, "GCC 16 or Clang 22 is required"),
    ({"ninja": None}, "Ninja is required"), ({"cmake": None}, "CMake 4.4 or later is required, but the PATH has none"),
    ({"cmake": OLD_CMAKE}, "the PATH has 4.3.2. Without root, run: python3 -m venv env")])
def test_it_names_the_missing_tool(tmp_path, changes, message):
    printed, calls = quickstart(tmp_path, **changes)
    assert message in printed and printed.count("is required") == 1 and "cmake" not in calls


@pytest.mark.parametrize(("compiler", "ninja", "message"), [
    ("cc", "ninja", None), ("clang", "ninja", "although CC is clang"), ("cc", "moved", "moved, which no longer exists")])
def test_it_names_the_tools_of_an_earlier_build(tmp_path, compiler, ninja, message):
    (tmp_path / "build/release").mkdir(parents=True)
    (tmp_path / "build/release/CMakeCache.txt").write_text(
        f"CMAKE_C_COMPILER:FILEPATH={tmp_path}/bin/cc\nCMAKE_MAKE_PROGRAM:FILEPATH={tmp_path}/bin/{ninja}\n", encoding="utf-8")
    printed, calls = quickstart(tmp_path, {"CC": compiler}, clang="true")
    assert f"cmake with {compiler}" in calls and printed.count("rm -r build/release") == bool(message)
    assert message is None or message in printed


def test_a_member_of_the_group_sudo_is_asked_for_the_password(tmp_path):
    _, calls = quickstart(tmp_path, id=MOCKS["id"].replace("users", "users sudo"))
    assert any(call.startswith("sudo env") and "apt-get" in call for call in calls)
