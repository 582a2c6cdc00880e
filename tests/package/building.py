# SPDX-License-Identifier: AGPL-3.0-or-later
"""What tests of packages build with. ST_BUILD names the build that they install."""
import os
import re
import subprocess
from pathlib import Path

from project_paths import BUILD, ROOT  # noqa: F401 - test_package.py imports BUILD from here

HERE = Path(__file__).resolve().parent
VERSION = re.search(r"project\(spiraltorch VERSION ([0-9.]+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8")).group(1)
OUTSIDE = HERE / "outside/outside.c"
SONAME = "libspiraltorch.so." + ".".join(VERSION.split(".")[:2])
EXPECTED = f"largest: 5 at 4, 4 at 2\nsmallest: -1 at 1\nversion {VERSION}\n"


def run(command, folder=None, **environment):
    """What a command prints, which must end well; the folder is where it runs."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=900, check=False, cwd=folder,
                          env={**os.environ, **{name: str(value) for name, value in environment.items()}})
    assert done.returncode == 0, f"{command}\n{done.returncode}\n{done.stdout}\n{done.stderr}"
    return done.stdout


def link_median_program(folder, *options):
    """Links the first program of docs/guide/c.md with the build's static library, checks its output, and returns its path."""
    page = (ROOT / "docs/guide/c.md").read_text(encoding="utf-8")
    (folder / "median.c").write_text(re.search(r"^```c\n(.*?)^```", page, re.M | re.S)[1], encoding="utf-8")
    run(["cc", "-O2", "median.c", f"-I{ROOT}/include", BUILD / "libspiraltorch.a", *options, "-lm", "-pthread", "-o", "median"], folder)
    assert run([folder / "median"]) == "median 4, top 2: 9 5\n"
    return folder / "median"
